//! The identity and partitioning of operator state, as snapshots record them for other plans and versions of the program.

use crate::{PhysicalPlan, Storage};
use suki_ir::combiner::partial_of;
use suki_ir::old_data::handler_part::{HandlerPart, PartRole};
use suki_ir::state::{Meanings, copied_state, is_spread, key_text};
use suki_ir::{Kind, Op, OperatorId, unique_ids};

/// The key of a [`Route`](suki_ir::state::Route) to the tables of a `scan` that no plan can partition any more.
pub const REFUSED_KEY: &str = "|_| ()";

/// The section with an operator's watermark.
pub const WATERMARK: &str = "until";
/// The section with the elements that wait for the next turn, after a write to a log or a send within the process.
pub const WAITING: &str = "waiting";

/// The descriptions of the state of a plan. They take time to compute, so a back end creates them on demand.
#[derive(Debug)]
pub struct StateLayout(Meanings);

/// One section of an operator's state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct State<'a> {
    /// The name of the operator, or [`WAITING`].
    pub op: &'static str,
    /// The name of the root of its fault domain.
    pub location: &'a str,
    /// The semantic hash of its stream, which does not depend on names or placement.
    pub meaning: u64,
    /// The text of the closure that computes its keys; empty if there is none. A part of a split handler lists its fields here.
    pub key: String,
    /// The side of which every partition has a copy, see [`copied_state`].
    pub copied: Option<u8>,
}

/// The assignment of saved entries to the partitions of a plan that loads them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Partitioning {
    /// Every partition loads every entry.
    Replicated,
    /// The key of an entry determines its partition. Key lineage analysis provides the fields to hash.
    ByKey,
    /// The partition of an entry cannot be determined.
    Unknown,
}

impl StateLayout {
    /// Computes the layout of a plan.
    pub fn of(plan: &PhysicalPlan) -> Self {
        Self(crate::meanings(&plan.program, &plan.streams))
    }

    /// Describes a `section` of an operator's state. The main section has the empty name.
    pub fn state<'a>(&self, plan: &'a PhysicalPlan, id: OperatorId, section: &str) -> State<'a> {
        let PhysicalPlan { program, streams, .. } = plan;
        // An aggregate that merges partial results has the same state as in a plan without a combiner.
        let written = partial_of(program, streams, id).unwrap_or(id);
        let (op, key) = match section {
            WAITING => (WAITING, String::new()),
            _ => (plan.op(written).name(), key_text(program, streams, written)),
        };
        let location = plan.location_name(program.root_of(plan.at(id)));
        // Behind a barrier, every partition has the whole state of an operator that reads only rare events.
        let is_copy = || plan.scope(id).is_none() && program.parts(plan.at(id)) > 1 && !is_spread(program, streams, id);
        let copied = copied_state(program, streams, id).or_else(|| (section != WAITING && is_copy()).then_some(0));
        let stages = plan.stages.as_ref().filter(|_| plan.scope(id).is_some());
        let meaning = stages.map_or_else(|| self.0.get(id), |it| it.meaning(id));
        let (meaning, key) = match HandlerPart::of(plan.op(id)) {
            Some(part) if part.role == PartRole::Hold => (meaning, part.share()),
            Some(part) => (part.meaning, part.share()),
            None => (meaning, key),
        };
        State { op, location, meaning, key, copied }
    }
}

impl PhysicalPlan {
    /// Returns the partitioning of a `section` of an operator's state.
    pub fn partitioning(&self, id: OperatorId, section: &str) -> Partitioning {
        match section {
            WAITING if self.topology.parts(self.at(id)) > 1 => Partitioning::Unknown,
            WAITING | WATERMARK => Partitioning::Replicated,
            _ if self.storage(id) == Storage::Lattice => Partitioning::Replicated,
            _ => Partitioning::ByKey,
        }
    }

    /// Describes for each log the partitions that issue IDs when it is replayed. The text is empty if its replay issues none.
    ///
    /// It is stored beside the log, because only a plan with the same text issues the same IDs again.
    pub fn log_issuers(&self) -> Vec<String> {
        let describe = |log: &crate::Log| {
            let replaying = unique_ids::replaying(&self.program, &log.readers);
            let issuer = |scan: OperatorId| {
                let partitions = self.topology.partitions(self.at(scan));
                let routes = replaying.iter().filter(|id| partitions.count > 1 && self.at(**id) == self.at(scan));
                let keys = routes.filter_map(|id| match self.op(*id) {
                    Op::RecoverPart { key, .. } | Op::Exchange { key, .. } => Some(format!(" by {key}")),
                    op if op.kind() == Kind::Hop => op.closures().first().map(|key| format!(" by {key}")),
                    _ => None,
                });
                format!("version 1, partitions: {}{}{}", partitions.count, partitions.marker(), String::from_iter(keys))
            };
            let scans =
                unique_ids::scans(&self.program).into_iter().filter(|id| replaying.contains(id) && !self.is_keyed(*id));
            Vec::from_iter(std::collections::BTreeSet::from_iter(scans.map(issuer))).join("; ")
        };
        self.topology.logs.iter().map(describe).collect()
    }

    /// Returns whether an operator has a [`WAITING`] section.
    pub fn has_queue(&self, id: OperatorId) -> bool {
        let is_within_process =
            self.is_channel(id) && self.topology.channel(id).is_within_process && !self.has_runs(id);
        is_within_process || self.topology.logs.iter().any(|log| log.id == id)
    }
}
