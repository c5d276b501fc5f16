//! The wiring of `lock-keys`: a partitioned `scan` whose events lock their keys. `suki_ir::locks` shows its operators.
//!
//! The checker confirms that the scan lists all keys of the program's step, restores that step, and checks the remaining plan as usual. The
//! scan keeps the name of the rule, and `conditions::rows` decides whether its events may overtake each other.

use crate::packing::Unpacked;
use crate::refusal::{Refusal, Side, Site};
use crate::well_formed;
use suki_certificate::{Certificate, Distribution, Origin};
use suki_ir::check::{Memo, Transparency, Vocabulary};
use suki_ir::locks::{LockedScan, Wiring, closure, is_locked};
use suki_ir::{Fact, Op, Operator, OperatorId, Program, Stream};
use suki_subset::Subset;

pub const RULE: &str = "lock-keys";

/// Removes the locks of a plan. Returns `None` if it has none, and its certificate claims none.
pub fn remove(plan: &Program, certificate: &Certificate) -> Result<Option<Unpacked>, Vec<Refusal>> {
    let is_claimed = |id: &OperatorId| certificate.placements[id.index()].rule == RULE;
    if certificate.placements.len() != plan.operators.len() || !plan.operator_ids().any(|id| is_claimed(&id)) {
        return Ok(None);
    }
    let refuse = |id: OperatorId, reason: &str| {
        vec![Refusal::Placement { site: Site::of(Side::Plan, plan, id), rule: RULE.into(), reason: reason.into() }]
    };
    let streams = well_formed::streams(Side::Plan, plan, &Vocabulary::of(plan).open(), &mut Memo::default())?;
    let (wirings, mut plain) = (Wiring::all(plan), plan.clone());
    let added = Vec::from_iter(wirings.iter().flat_map(Wiring::added));
    let is_wired = |id: &OperatorId| added.contains(id) || wirings.iter().any(|wiring| wiring.scan == *id);
    if let Some(id) = plan.operator_ids().find(|id| is_claimed(id) != is_wired(id)) {
        return Err(refuse(id, "it is no valid part of a `scan` with locks"));
    }
    for wiring in &wirings {
        let locked = wiring.bypass(&mut plain).ok_or_else(|| refuse(wiring.scan, "its closures cannot be read"))?;
        let route = &certificate.placements[wiring.order.index()].distribution;
        check((plan, &streams), wiring, &locked, route).map_err(|reason| refuse(wiring.scan, &reason))?;
    }
    let ids = Vec::from_iter(plan.operator_ids().filter(|id| !added.contains(id)));
    let renumbered = |id: OperatorId| ids.binary_search(&id).ok().map(OperatorId::new);
    let operator = |id: &OperatorId| {
        let operator = Some(plain.operator(*id)).filter(|operator| !is_locked(&operator.op))?;
        let inputs = operator.inputs.iter().map(|input| renumbered(*input)).collect::<Option<_>>()?;
        Some(Operator { inputs, ..operator.clone() })
    };
    let origin = |origin: &Origin| Some(Origin { plan: renumbered(origin.plan)?, ..*origin });
    let operators = ids.iter().map(operator).collect::<Option<_>>();
    let (operators, origins) = operators.zip(certificate.origins.iter().map(origin).collect()).ok_or_else(|| {
        vec![Refusal::Malformed { side: Side::Plan, reason: "an operator of a lock is read, or has an origin".into() }]
    })?;
    let placements = ids.iter().map(|id| certificate.placements[id.index()].clone()).collect();
    let certificate = Certificate { origins, placements, ..certificate.clone() };
    Ok(Some(Unpacked { plan: Program { operators, ..plain }, certificate, ids }))
}

/// Checks the closures and the channel of one `scan`, whose events are claimed to have the distribution `route`.
fn check(
    (plan, streams): (&Program, &[Stream]),
    wiring: &Wiring,
    locked: &LockedScan,
    route: &Distribution,
) -> Result<(), String> {
    let (subset, Stream { element, at, .. }) = (Subset::of(plan), &streams[wiring.events.index()]);
    let locking = subset.over(element).locking(locked.init.text(), locked.step.text());
    let locking = locking.map_err(|unknown| format!("its keys cannot be listed: {unknown}"))?;
    let Distribution::Hash(route) = route else { return Err("its events are not partitioned by a key".into()) };
    let [route, keys, tables] = [&route.to_closure_text(), &locking.keys, &locking.table].map(|text| closure(text));
    let expected = LockedScan { route, keys, tables, ..locked.clone() }.op(&subset.qualified(element).to_string());
    if plan.operator(wiring.scan).op != expected {
        return Err("it does not lock the keys that its step may access".into());
    }
    let listed = subset.over(element).check_listed_keys([&locked.init, &locked.step, &locked.keys], &locking.tables);
    listed.map_err(|unknown| format!("it does not lock the entry of `{}`", unknown.expression))?;
    let is_estimate = |fact: &Fact| matches!(fact, Fact::Rate(_) | Fact::Bytes(_));
    let inner = [wiring.start, wiring.union, wiring.scan, wiring.messages, wiring.channel];
    let is_own_channel = matches!(plan.operator(wiring.channel).op, Op::Send { to, .. } if to == *at);
    if !is_own_channel || !inner.iter().all(|id| plan.operator(*id).facts.iter().all(is_estimate)) {
        return Err("its messages do not take a plain channel to its own helper".into());
    }
    let vocabulary = Vocabulary::of(plan);
    let (transparency, sent) = (
        Transparency::of(plan, &vocabulary),
        locking.sent_types(&subset, &vocabulary, [&locked.init, &locked.step], element),
    );
    let opaque = sent.iter().find_map(|ty| transparency.check_channel(ty).err());
    opaque.map_or(Ok(()), |opaque| Err(format!("its events and entries are sent, but {opaque}")))
}
