//! The streams whose siblings may leave a partition, because they can travel in one message.
//!
//! All siblings of an element must arise at one partition, and pass the stream on their way to the observer. So nothing before it is
//! exchanged, and that may be required only where an exchange would be of no use.

use super::{Operators, Origin, Paths};
use crate::encode::logs::reached;
use crate::encode::{Encoded, Observed};
use egg::Id;
use rustc_hash::FxHashSet;
use std::collections::BTreeMap;
use suki_ir::check::Closedness;
use suki_ir::{Kind, Op, OperatorId, Shape};

#[derive(Default)]
pub(in crate::encode) struct Packing {
    /// The streams that may be packed, with and without their order.
    packable: FxHashSet<Id>,
    /// All streams on the paths through them.
    paths: FxHashSet<Id>,
}

impl Packing {
    fn of(encoded: &Encoded) -> Self {
        let (program, subset) = (encoded.program(), encoded.graph.analysis.lineage.subset());
        let can_bind = || ["packed", "partial"].iter().all(|name| subset.can_bind(name));
        // A tick would hold back the end of the input.
        if encoded.siblings.origins.is_empty()
            || program.has_scopes()
            || !(can_bind() && subset.has_standard_vec() && subset.clones_exactly())
        {
            return Self::default();
        }
        let paths = Paths::of(encoded);
        // Inference does not follow the keys of a stream through a list.
        let freeing = program.operator_ids().filter(|id| paths.frees(*id));
        let mut barred = reached(freeing, |id| program.operator(id).inputs.clone());
        let mut candidates = Vec::new();
        for origin in &encoded.siblings.origins {
            let mut observers: BTreeMap<_, Vec<OperatorId>> = BTreeMap::new();
            for end in &origin.ends {
                observers.entry(paths.entered_tick(*end).ok_or(*end)).or_default().push(*end);
            }
            for ends in observers.into_values() {
                let streams = paths.streams_before(&origin.branches, &ends);
                if streams.is_subset(&barred) || !paths.arise_together(origin, &streams, &ends) {
                    barred.extend(streams);
                    continue;
                }
                barred.extend(streams.iter().copied().filter(|id| paths.is_bypassed(*id, origin, &streams, &ends)));
                candidates.push(streams);
            }
        }
        let is_packable = |id: &&OperatorId| !barred.contains(*id) && encoded.can_pack(**id);
        let packable: Operators = candidates.iter().flatten().filter(is_packable).copied().collect();
        let used = candidates.iter().filter(|streams| !streams.is_disjoint(&packable));
        Self { packable: encoded.bags_of(&packable).collect(), paths: encoded.bags_of(used.flatten()).collect() }
    }
}

impl Paths<'_> {
    /// Returns whether every plan that gathers one of `streams` for the observer `ends` has all siblings at one partition.
    fn arise_together(&self, origin: &Origin, streams: &Operators, ends: &[OperatorId]) -> bool {
        let (encoded, at) = (self.encoded, self.encoded.streams()[origin.cause.index()].at);
        let tick = |id: OperatorId| encoded.streams()[id.index()].group();
        let is_divisible = |end: &OperatorId| match self.entered_tick(*end) {
            Some(tick) => encoded.is_divisible(tick),
            None => encoded.class(*end).is_some_and(|order| *encoded.observed(order) != Observed::Total),
        };
        let has_other_reader = |id: &OperatorId| {
            let mut readers = self.readers[id.index()].iter().filter(|it| !streams.contains(*it) && !ends.contains(it));
            tick(*id).is_none() && readers.any(|it| encoded.is_needed(*it) && self.op(*it).kind() != Kind::Sink)
        };
        let is_never_exchanged = || {
            streams.is_subset(&encoded.siblings.aggregated)
                || !streams.iter().any(has_other_reader) && !ends.iter().any(is_divisible)
        };
        // A replicated element has results at every partition. A join may do without replicas only if no plan gains from them.
        let is_combined = encoded.combiners().iter().any(|it| encoded.graph[it.results()].data.stream().family == at);
        let has_replicas = |id: &OperatorId| match (tick(*id), self.op(*id)) {
            (Some(tick), _) => encoded.shared_tick(tick).is_some(),
            (None, Op::Join { .. } | Op::CrossProduct) => is_combined || ends.iter().any(is_divisible),
            (None, _) => encoded.class(*id).is_some_and(|class| encoded.shared_scan(class).is_some()),
        };
        // The source has all first elements of a join before any input. At a partition, an input could arrive between two of them.
        let is_first =
            |id: OperatorId| matches!(self.op(id), Op::SourceIter { .. }) || self.op(id).recovers().is_some();
        let pairs_first_elements = |id: &OperatorId| {
            matches!(self.op(*id), Op::Join { .. } | Op::CrossProduct) && self.upstream([*id]).into_iter().any(is_first)
        };
        // Outside a tick, each branch of a fork could get its own copy of an element.
        (origin.branches.len() == 1 || tick(origin.cause).is_some())
            && !encoded.program().is_lazy(at)
            && is_never_exchanged()
            && !streams.iter().any(|id| has_replicas(id) || pairs_first_elements(id))
    }

    /// Returns whether some siblings reach the observer `ends` without passing `stream`.
    fn is_bypassed(&self, stream: OperatorId, origin: &Origin, streams: &Operators, ends: &[OperatorId]) -> bool {
        let others = |ids: &[OperatorId]| -> Vec<OperatorId> {
            ids.iter().copied().filter(|id| *id != stream && streams.contains(id)).collect()
        };
        let beside = reached(others(&origin.branches), |id| others(&self.readers[id.index()]));
        ends.iter().flat_map(|end| self.inputs(*end)).any(|input| beside.contains(&input))
    }
}

impl Encoded {
    /// Returns whether a plan can collect the results of an operator in a list, and move them without breaking another guarantee.
    fn can_pack(&self, id: OperatorId) -> bool {
        let stream = &self.streams()[id.index()];
        let may_move = |class: Id| {
            self.constraints(class).closedness != Closedness::Open
                && self.is_transparent(class)
                && !self.stays_with_log(class)
                && !self.is_unmoved_for_delivery(class)
        };
        stream.group().is_none()
            && stream.shape == Shape::Collection
            && self.can_name(&stream.element)
            && self.class(id).is_some_and(|class| self.with_forgotten(class).all(may_move))
    }

    fn packing(&self) -> &Packing {
        self.settled.packing.get_or_init(|| Packing::of(self))
    }

    /// Returns whether the siblings in a stream may be gathered, if they travel in one message.
    pub(crate) fn may_pack(&self, stream: Id) -> bool {
        self.packing().packable.contains(&stream)
    }

    /// Returns whether a stream has siblings that must stay at one partition, because a plan may pack them.
    pub(crate) fn is_beside_packing(&self, stream: Id) -> bool {
        self.packing().paths.contains(&stream)
    }
}
