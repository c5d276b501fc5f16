//! The wiring of `gather-together`: a tick that packs each batch of a partition into one list, which the receiver unpacks in one step.
//!
//! Packing changes neither the elements nor their order. The checker replaces it by a plain `gather`, which keeps the name of the rule,
//! and checks the remaining plan as usual. `conditions::delivery::siblings` then decides whether the lists have all that they must.

use crate::combiner::closure;
use crate::refusal::{Refusal, Side, Site};
use crate::well_formed;
use std::collections::BTreeSet;
use suki_ir::check::{Memo, Vocabulary, operators_that_free};
use suki_ir::{Fact, Op, Operator, OperatorId, Program, Shape, Stream, TickId};
use suki_rewrites::{Certificate, Distribution, Origin};
use suki_subset::Subset;

pub const RULE: &str = "gather-together";

/// A plan and its certificate without their packing.
pub struct Unpacked {
    pub plan: Program,
    pub certificate: Certificate,
    /// For each operator, its ID in the original plan.
    pub ids: Vec<OperatorId>,
}

/// Removes the packing of a plan. Returns `None` if its certificate claims none.
pub fn remove(plan: &Program, certificate: &Certificate) -> Result<Option<Unpacked>, Vec<Refusal>> {
    let claim = |id: &OperatorId| &certificate.placements[id.index()];
    if certificate.placements.len() != plan.operators.len() || plan.operator_ids().all(|id| claim(&id).rule != RULE) {
        return Ok(None);
    }
    let streams = well_formed::streams(Side::Plan, plan, &Vocabulary::of(plan).open(), &mut Memo::default())?;
    let refuse = |id: OperatorId| {
        let reason = "it is no valid part of a channel that packs its elements".into();
        vec![Refusal::Operator { site: Site::of(Side::Plan, plan, id), reason }]
    };
    let (subset, readers) = (Subset::of(plan), plan.consumers());
    let (unpacking, packing): (BTreeSet<OperatorId>, BTreeSet<OperatorId>) = plan
        .operator_ids()
        .filter(|id| claim(id).rule == RULE)
        .partition(|id| claim(id).distribution == Distribution::One);
    let (mut plain, mut used, mut ticks) = (plan.clone(), BTreeSet::new(), BTreeSet::new());
    for id in unpacking.iter().copied() {
        let (chain, tick) = recognize((plan, &streams), &subset, id).ok_or_else(|| refuse(id))?;
        let operator = &mut plain.operators[id.index()];
        (operator.op, operator.inputs) = (plan.operator(chain[1]).op.clone(), vec![chain[7]]);
        used.extend(&chain[1..7]);
        ticks.insert(tick.index());
    }
    let is_private = |id: &OperatorId| {
        let operator = plan.operator(*id);
        let is_bare = operator.annotation.is_none() && operator.facts.iter().all(|fact| matches!(fact, Fact::Bytes(_)));
        is_bare && readers[id.index()].len() == 1 && claim(id).distribution == Distribution::Any
    };
    if let Some(id) = packing.symmetric_difference(&used).chain(used.iter().filter(|id| !is_private(id))).next() {
        return Err(refuse(*id));
    }
    let malformed = |reason: &str| vec![Refusal::Malformed { side: Side::Plan, reason: reason.into() }];
    let ids: Vec<OperatorId> = plan.operator_ids().filter(|id| !used.contains(id)).collect();
    let renumbered = |id: OperatorId| ids.binary_search(&id).ok().map(OperatorId::new);
    let first = plan.ticks.len().saturating_sub(unpacking.len());
    let operator = |id: &OperatorId| {
        let operator = Some(plain.operator(*id)).filter(|it| it.op.tick().is_none_or(|tick| tick.index() < first))?;
        let inputs = operator.inputs.iter().map(|input| renumbered(*input)).collect::<Option<_>>()?;
        Some(Operator { inputs, ..operator.clone() })
    };
    let are_last = ticks.len() == unpacking.len() && ticks.into_iter().eq(first..plan.ticks.len());
    let operators = ids.iter().map(operator).collect::<Option<_>>().filter(|_| are_last);
    plain.operators = operators.ok_or_else(|| malformed("the channels that pack need the last ticks, one each"))?;
    plain.ticks.truncate(first);
    let frees = operators_that_free(plan);
    if !ids.iter().map(|id| frees[id.index()]).eq(operators_that_free(&plain)) {
        return Err(malformed("packing changes whether an operator frees its state"));
    }
    let origin = |origin: &Origin| Some(Origin { plan: renumbered(origin.plan)?, ..*origin });
    let origins = certificate.origins.iter().map(origin).collect::<Option<_>>().ok_or_else(|| {
        vec![Refusal::Entry { list: "origins", index: 0, reason: "an operator that packs has an origin".into() }]
    })?;
    let placements = ids.iter().map(|id| claim(id).clone()).collect();
    Ok(Some(Unpacked { plan: plain, certificate: Certificate { origins, placements, ..certificate.clone() }, ids }))
}

/// Recognizes the operators from `unpack` back to the stream that is packed, and returns all eight with their tick.
fn recognize(
    (plan, streams): (&Program, &[Stream]),
    subset: &Subset,
    unpack: OperatorId,
) -> Option<([OperatorId; 8], TickId)> {
    let before = |id: &OperatorId| plan.operator(*id).inputs.first().copied();
    let chain: [OperatorId; 8] = Vec::from_iter(std::iter::successors(Some(unpack), before).take(8)).try_into().ok()?;
    let (sent, received) = (&streams[chain[7].index()], &streams[unpack.index()]);
    let tick = streams[chain[5].index()].clock?;
    let init = closure(&format!("|| Vec::<{}>::new()", subset.qualified(&sent.element)));
    let ops = [
        Op::FlatMap(closure("|packed| packed")),
        Op::Gather { to: received.at },
        Op::AllTicks,
        Op::FlatMap(closure("|partial| [partial]")),
        Op::Fold { init, step: closure("|packed, partial| packed.push(partial)") },
        Op::Batch(tick),
        Op::ArrivalOrder,
    ];
    let can_bind = ["packed", "partial"].iter().all(|name| subset.can_bind(name));
    // The end of the input and the commits of a lazy member would have to pass the tick.
    let fits = chain.iter().zip(&ops).all(|(id, op)| plan.operator(*id).op == *op)
        && (can_bind && subset.has_standard_vec() && subset.clones_exactly())
        && (sent.shape == Shape::Collection && sent.group().is_none() && sent.element == received.element)
        && !(plan.has_scopes() || plan.is_lazy(plan.family(received.at)));
    fits.then_some((chain, tick))
}
