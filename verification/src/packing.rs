//! The wiring of `gather-together` and `partition-together`: a tick packs each batch into one list, or into one for each key. The
//! receiver unpacks a list in one step.
//!
//! Packing changes neither the elements nor the order of each key. The checker replaces it by a plain `gather` or `exchange`, which keeps
//! the name of the rule, and checks the remaining plan as usual. `conditions::delivery::siblings` then decides whether the lists have all
//! that they must.

use crate::combiner::closure;
use crate::refusal::{Refusal, Side, Site};
use crate::well_formed;
use std::collections::BTreeSet;
use suki_certificate::{Certificate, Distribution, Origin};
use suki_ir::check::{Memo, Vocabulary, operators_that_free};
use suki_ir::{Fact, Op, Operator, OperatorId, Program, Shape, Stream, TickId};
use suki_subset::Subset;

pub const RULE: &str = "gather-together";
pub(crate) const KEYED_RULE: &str = "partition-together";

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
    let is_claimed = |id: &OperatorId| [RULE, KEYED_RULE].contains(&&*claim(id).rule);
    if certificate.placements.len() != plan.operators.len() || !plan.operator_ids().any(|id| is_claimed(&id)) {
        return Ok(None);
    }
    let streams = well_formed::streams(Side::Plan, plan, &Vocabulary::of(plan).open(), &mut Memo::default())?;
    let refuse = |id: OperatorId| {
        let reason = "it is no valid part of a channel that packs its elements".into();
        vec![Refusal::Operator { site: Site::of(Side::Plan, plan, id), reason }]
    };
    let (subset, readers) = (Subset::of(plan), plan.consumers());
    let (unpacking, packing): (BTreeSet<OperatorId>, BTreeSet<OperatorId>) =
        plan.operator_ids().filter(is_claimed).partition(|id| claim(id).distribution != Distribution::Any);
    let (mut plain, mut used, mut ticks) = (plan.clone(), BTreeSet::new(), BTreeSet::new());
    for id in unpacking.iter().copied() {
        let is_keyed = claim(&id).rule == KEYED_RULE;
        let (channel, chain, tick) = recognize((plan, &streams), &subset, id, is_keyed).ok_or_else(|| refuse(id))?;
        let operator = &mut plain.operators[id.index()];
        (operator.op, operator.inputs) = (channel, plan.operator(chain[chain.len() - 1]).inputs.clone());
        used.extend(&chain[1..]);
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

/// Recognizes the operators from `unpack` back to the first one that packs. Returns them with their tick, after the plain channel that
/// they stand for.
fn recognize(
    (plan, streams): (&Program, &[Stream]),
    subset: &Subset,
    unpack: OperatorId,
    is_keyed: bool,
) -> Option<(Op, Vec<OperatorId>, TickId)> {
    let before = |id: &OperatorId| plan.operator(*id).inputs.first().copied();
    let length = if is_keyed { 8 } else { 7 };
    let mut chain = Vec::from_iter(std::iter::successors(Some(unpack), before).take(length + 1));
    let (sent, received) = (&streams[chain.get(length)?.index()], &streams[unpack.index()]);
    chain.pop();
    let (tick, to) = (streams[chain[length - 2].index()].clock?, received.at);
    let init = closure(&format!("|| Vec::<{}>::new()", subset.qualified(&sent.element)));
    let fold = Op::Fold { init, step: closure("|packed, partial| packed.push(partial)") };
    let (channel, ops) = if is_keyed {
        let key_by @ Op::KeyBy(key) = &plan.operator(chain[5]).op else { return None };
        let (unpack, route) = (Op::FlatMap(closure("|(_, packed)| packed")), closure("|(key, _)| key.clone()"));
        let ops = vec![unpack, Op::Exchange { to, key: route }, Op::AllTicks, Op::Entries, fold, key_by.clone()];
        (Op::Exchange { to, key: key.clone() }, ops)
    } else {
        let [unpack, lift] = ["|packed| packed", "|partial| [partial]"].map(|text| Op::FlatMap(closure(text)));
        (Op::Gather { to }, vec![unpack, Op::Gather { to }, Op::AllTicks, lift, fold])
    };
    let ops = ops.into_iter().chain([Op::Batch(tick), Op::ArrivalOrder]);
    let can_bind = ["packed", "partial"].into_iter().chain(is_keyed.then_some("key")).all(|name| subset.can_bind(name));
    // The end of the input and the commits of a lazy member would have to pass the tick.
    let fits = chain.iter().zip(ops).all(|(id, op)| plan.operator(*id).op == op)
        && (can_bind && subset.has_standard_vec() && subset.clones_exactly())
        && (sent.shape == Shape::Collection && sent.group().is_none() && sent.element == received.element)
        && !(plan.has_scopes() || plan.is_lazy(plan.root_of(received.at)));
    fits.then_some((channel, chain, tick))
}
