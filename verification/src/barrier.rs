//! The wiring of barriers.
//!
//! A barrier changes no stream. The checker validates that its operators are connected in one of the known ways, removes them, and
//! checks the remaining plan as usual. `conditions::barrier` then decides whether each barrier protects what it must.

mod gather;
mod sequencer;

use crate::refusal::{Refusal, Side, Site};
use crate::well_formed;
use std::collections::{BTreeMap, BTreeSet};
use suki_certificate::{Certificate, Distribution, Origin};
use suki_ir::barrier::{Gathered, Step, has_barrier};
use suki_ir::check::{Memo, Vocabulary, operators_that_free};
use suki_ir::{Closure, Fact, Op, Operator, OperatorId, Program, Stream, Ty};

pub const RULE: &str = "split-behind-barrier";

/// The partitions that emit a stream which a barrier holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Emitters {
    All,
    /// Only the first one.
    First,
    /// Only the first one while a rare event is handled, and all otherwise.
    FirstForEvents,
    /// All, but the results of some rare events are merged first. See [`Barrier::gathering`].
    Merged,
}

/// A correctly wired barrier, in the IDs of the plan without barriers.
#[derive(Debug)]
pub struct Barrier {
    /// The origin of its versions: one or more `replicate`s whose events reach all partitions in one common order, or a `max` that
    /// learns the maxima of all partitions.
    pub sources: Vec<OperatorId>,
    /// The streams that it holds. Nothing else reads them.
    pub held: BTreeMap<OperatorId, Emitters>,
    /// The filter for the rare events whose results all partitions emit, despite [`Emitters::FirstForEvents`].
    pub unmuted: Option<Closure>,
    /// The operators for [`Emitters::Merged`], numbered as by [`suki_subset::Gathering::operators`].
    pub gathering: Vec<Operator>,
}

/// A plan and its certificate without their barriers.
pub struct Unwired {
    pub plan: Program,
    pub certificate: Certificate,
    pub barriers: Vec<Barrier>,
    /// For each operator, its ID in the original plan.
    pub ids: Vec<OperatorId>,
}

/// Removes the barriers of a plan. Returns `None` if it has none.
pub(crate) fn unwire(plan: &Program, certificate: &Certificate) -> Result<Option<Unwired>, Vec<Refusal>> {
    if !has_barrier(plan) {
        return Ok(None);
    }
    let streams = well_formed::streams(Side::Plan, plan, &Vocabulary::of(plan).open(), &mut Memo::default())?;
    let refuse =
        |id, reason: &str| vec![Refusal::Operator { site: Site::of(Side::Plan, plan, id), reason: reason.into() }];
    let (used, annotated, unmuted, gathering) = Default::default();
    let mut wiring = Wiring { plan, streams: &streams, readers: plan.consumers(), used, annotated, unmuted, gathering };
    let mut found: BTreeMap<OperatorId, Barrier> = BTreeMap::new();
    for hold in plan.operator_ids().filter(|id| plan.operator(*id).op == Op::Barrier(Step::Hold)) {
        let (own, source, held, emitters) =
            wiring.hold(hold).ok_or_else(|| refuse(hold, "its barrier is not wired correctly"))?;
        let new = Barrier { sources: vec![source], held: BTreeMap::new(), unmuted: None, gathering: Vec::new() };
        let barrier = found.entry(own).or_insert(new);
        barrier.gathering.append(&mut wiring.gathering);
        barrier.held.insert(held, emitters);
        barrier.unmuted = wiring.unmuted.take().or(barrier.unmuted.take());
    }
    let malformed =
        || vec![Refusal::Malformed { side: Side::Plan, reason: "the signals of a barrier are read outside it".into() }];
    let mut unpacked = Vec::new();
    for barrier in found.values_mut() {
        let events = barrier.sources[0];
        if certificate.placements.get(events.index()).is_some_and(|it| it.distribution == Distribution::Any) {
            let sequencer =
                wiring.sequencer(events).ok_or_else(|| refuse(events, "its sequencer is not wired correctly"))?;
            barrier.sources = sequencer.channels.iter().map(|(id, _)| *id).collect();
            unpacked.push(sequencer);
        }
    }
    let (plain, ids) = sequencer::remove(plan, &unpacked, &wiring.used).ok_or_else(malformed)?;
    let renumbered = |id: OperatorId| ids.binary_search(&id).ok().map(OperatorId::new);
    let (frees, frees_without) = (operators_that_free(plan), operators_that_free(&plain));
    if certificate.placements.len() != plan.operators.len() {
        let reason = "there is not one placement for each operator".into();
        return Err(vec![Refusal::Entry { list: "placements", index: certificate.placements.len(), reason }]);
    }
    for (id, placement) in plan.operator_ids().zip(&certificate.placements) {
        let operator = plan.operator(id);
        let is_estimate = |fact: &Fact| matches!(fact, Fact::Rate(_) | Fact::Selectivity(_) | Fact::Bytes(_));
        let is_bare =
            (operator.annotation.is_none() || wiring.annotated.contains(&id)) && operator.facts.iter().all(is_estimate);
        match (renumbered(id), wiring.used.contains(&id)) {
            (Some(kept), false) if frees[id.index()] == frees_without[kept.index()] => {}
            (Some(_), false) => return Err(refuse(id, "a barrier changes whether it frees its state")),
            (None, true) if is_bare && placement.rule == RULE && placement.distribution == Distribution::Any => {}
            _ => return Err(refuse(id, "it is no valid part of a barrier")),
        }
    }
    let origin = |origin: &Origin| Some(Origin { plan: renumbered(origin.plan)?, ..*origin });
    let origins = certificate.origins.iter().map(origin).collect::<Option<_>>().ok_or_else(|| {
        vec![Refusal::Entry { list: "origins", index: 0, reason: "an operator of a barrier has an origin".into() }]
    })?;
    let placements = ids.iter().map(|id| certificate.placements[id.index()].clone()).collect();
    let barrier = |Barrier { sources, held, unmuted, gathering }: Barrier| {
        let held = held.into_iter().map(|(id, emitters)| Some((renumbered(id)?, emitters))).collect::<Option<_>>()?;
        Some(Barrier { sources: sources.into_iter().map(renumbered).collect::<Option<_>>()?, held, unmuted, gathering })
    };
    let barriers = found.into_values().map(barrier).collect::<Option<_>>().ok_or_else(malformed)?;
    let certificate = Certificate { origins, placements, ..certificate.clone() };
    Ok(Some(Unwired { plan: plain, certificate, barriers, ids }))
}

struct Wiring<'a> {
    plan: &'a Program,
    streams: &'a [Stream],
    readers: Vec<Vec<OperatorId>>,
    /// The operators that have been recognized as parts of a barrier.
    used: BTreeSet<OperatorId>,
    /// Those among them whose annotations are checked later.
    annotated: BTreeSet<OperatorId>,
    /// [`Barrier::unmuted`] and [`Barrier::gathering`] for the last `barrier_hold`.
    unmuted: Option<Closure>,
    gathering: Vec<Operator>,
}

impl Wiring<'_> {
    /// Recognizes `id` as the operator `op` of a barrier, and returns its inputs.
    fn take<const N: usize>(&mut self, id: OperatorId, op: &Op) -> Option<[OperatorId; N]> {
        let operator = Some(self.plan.operator(id)).filter(|operator| operator.op == *op)?;
        self.used.insert(id);
        operator.inputs.as_slice().try_into().ok()
    }

    fn private(&self, id: OperatorId) -> Option<OperatorId> {
        (self.readers[id.index()].len() == 1).then_some(id)
    }

    /// Follows a `barrier_hold` backwards. Returns the signals of its own partition, their source, and the stream that it holds.
    fn hold(&mut self, hold: OperatorId) -> Option<(OperatorId, OperatorId, OperatorId, Emitters)> {
        let [input, signals] = self.take(hold, &Op::Barrier(Step::Hold))?;
        let [own, received] = self.take(signals, &Op::Union)?;
        let to_all = Op::Replicate { to: self.streams[hold.index()].at };
        self.take(received, &to_all).filter(|sent| *sent == [own])?;
        let source = match self.take(own, &Op::Barrier(Step::Begin)) {
            Some([events]) => self.in_one_order(events, &to_all)?,
            None => self.maximum(own, received)?,
        };
        let (held, emitters) = if let Some(gathered) = Gathered::before(self.plan, hold) {
            self.gathering = self.gathering([gathered.scan(), source, own], input)?;
            (gathered.scan(), Emitters::Merged)
        } else if let Some([held]) = self.take(self.private(input)?, &Op::Barrier(Step::Once)) {
            (held, Emitters::First)
        } else if let Some([held, marks]) = self.take(input, &Op::Barrier(Step::Mute)) {
            let [_, mut end] = self.take(marks, &Op::Union).filter(|[begin, _]| *begin == own)?;
            if let Some([late, early]) = self.take(end, &Op::Union) {
                let [filter] = self.take(early, &Op::Barrier(Step::End))?;
                let op @ Op::Filter(passes) = &self.plan.operator(filter).op else { return None };
                self.take(self.private(filter)?, op).filter(|events| *events == [source])?;
                (end, self.unmuted) = (late, Some(passes.clone()));
            }
            self.take(end, &Op::Barrier(Step::End)).filter(|events| *events == [source])?;
            (held, Emitters::FirstForEvents)
        } else {
            (input, Emitters::All)
        };
        Some((own, source, self.private(held)?, emitters))
    }

    /// Recognizes events that one instance orders and sends to all partitions.
    fn in_one_order(&mut self, events: OperatorId, to_all: &Op) -> Option<OperatorId> {
        let ordered = Some(self.plan.operator(events)).filter(|operator| operator.op == *to_all)?.inputs[0];
        let [_] = self.take(self.private(ordered)?, &Op::ArrivalOrder)?;
        let stream = &self.streams[ordered.index()];
        (stream.order == suki_ir::Order::Total && self.plan.parts(stream.at) == 1).then_some(events)
    }

    /// Recognizes a maximum over all ticks that signals its value, and takes the versions of the `received` signals as candidates.
    fn maximum(&mut self, own: OperatorId, received: OperatorId) -> Option<OperatorId> {
        let [values] = self.take(own, &Op::Barrier(Step::Raise))?;
        let [max] = self.take(self.private(values)?, &Op::AllTicks)?;
        let before =
            |id: OperatorId, op: Op| Some(self.plan.operator(id)).filter(|it| it.op == op).map(|it| it.inputs[0]);
        let candidates = self.private(before(self.private(before(max, Op::Max)?)?, Op::Persist)?)?;
        let [written, batch] = self.take(candidates, &Op::Union)?;
        let [versions] = self.take(self.private(batch)?, &Op::Batch(self.streams[max.index()].clock?))?;
        self.take(versions, &Op::Barrier(Step::Version)).filter(|signals| *signals == [received])?;
        (self.streams[written.index()].element == Ty::path("u64")).then_some(max)
    }
}
