//! A program under the ids of the source.

use crate::operators::{Clock, TermKind, properties};
use crate::refusal::{Refusal, Side, Site};
use suki_ir::check::Vocabulary;
use suki_ir::{Kind, LocationId, OperatorId, Program, Stream, TickId};

/// A program, read with the ids of the source.
pub struct View<'a> {
    /// Which program it is.
    pub side: Side,
    /// The program.
    pub program: &'a Program,
    /// What the source's items declare.
    pub vocabulary: &'a Vocabulary,
    /// Its streams.
    pub streams: &'a [Stream],
    /// The source's id of each location's fault domain.
    pub domains: &'a [LocationId],
    /// The source's id of each tick.
    pub ticks: &'a [TickId],
    /// The source's id of each choice, effect, boundary and feedback hop.
    pub origins: &'a [Option<OperatorId>],
    /// Whether each operator of the source is a feedback variable.
    pub variables: &'a [bool],
    /// Whether the certificate gives each operator of the source as an origin.
    pub is_origin: &'a [bool],
    /// Operators at which the plan loses an order that its logic keeps.
    pub loses_order: Vec<bool>,
}

impl View<'_> {
    /// The origin of an operator that must have one.
    pub fn origin(&self, id: OperatorId) -> Result<OperatorId, Refusal> {
        self.origins[id.index()].ok_or_else(|| {
            let site = Site::of(self.side, self.program, id);
            Refusal::Operator { site, reason: "a choice or effect has no origin".into() }
        })
    }

    /// Returns whether it is an `arrival_order` that only the plan has. It changes no stream, and `send-by-key` must justify it.
    pub fn interleaves(&self, id: OperatorId) -> bool {
        self.origins[id.index()].is_none() && properties(&self.program.operator(id).op).term == TermKind::ArrivalOrder
    }

    /// Whether it is a snapshot of a value of its own tick's atomic region: it reads what earlier ticks made.
    pub(crate) fn is_own_snapshot(&self, id: OperatorId) -> bool {
        let operator = self.program.operator(id);
        let reads = |value: &OperatorId| {
            self.streams[value.index()].atomic.is_some_and(|tick| operator.op.tick() == Some(tick))
        };
        properties(&operator.op).clock == Clock::Read && operator.inputs.first().is_some_and(reads)
    }

    /// Returns whether an operator belongs to a scope. Its term is that of a source, and its inputs are compared separately.
    pub fn is_opaque(&self, id: OperatorId) -> bool {
        suki_ir::scope::is_pinned(self.program, self.streams, id) && self.program.operator(id).op.kind() != Kind::Hop
    }

    /// The feedback variable that a hop is.
    pub fn variable(&self, id: OperatorId) -> Option<OperatorId> {
        let origin = self.origins[id.index()]?;
        let hop = self.program.operator(id).op.kind() == Kind::Hop;
        (hop && self.variables.get(origin.index()) == Some(&true)).then_some(origin)
    }
}

/// The boundary operators of one tick as pairs of the source's id and the own, ascending.
#[derive(Clone, Default)]
pub struct Boundary {
    pub batches: Vec<(OperatorId, OperatorId)>,
    pub deferred: Vec<(OperatorId, OperatorId)>,
}

impl Boundary {
    /// Whose inputs the region is made of: what leaves it is no part of it.
    pub fn kept(&self) -> impl Iterator<Item = OperatorId> + '_ {
        self.batches.iter().chain(&self.deferred).map(|(_, own)| *own)
    }
}

/// The boundary operators of every tick.
pub fn boundaries(view: &View<'_>) -> Result<Vec<Boundary>, Refusal> {
    let mut boundaries = vec![Boundary::default(); view.program.ticks.len()];
    for id in view.program.operator_ids() {
        let operator = view.program.operator(id);
        let Some(boundary) = view.streams[id.index()].group().and_then(|tick| boundaries.get_mut(tick.index())) else {
            continue;
        };
        let list = match properties(&operator.op).term {
            TermKind::Entry if view.is_own_snapshot(id) => &mut boundary.deferred,
            TermKind::Entry => &mut boundary.batches,
            TermKind::Deferred => &mut boundary.deferred,
            _ => continue,
        };
        list.push((view.origin(id)?, id));
    }
    for boundary in &mut boundaries {
        boundary.batches.sort();
        boundary.deferred.sort();
    }
    Ok(boundaries)
}
