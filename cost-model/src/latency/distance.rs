//! The time on the link between locations whose members may be in several regions.
//!
//! A request does not wait for all members that it reaches. It waits for as many of the nearest as its `quorum` counts. Without that
//! operator it waits for a majority, which is also the median if each request needs only one member.

use super::waits_for;
use crate::charge::Costs;
use crate::region::Route;
use crate::{LOOPBACK_DELAY_NS, Target};
use std::collections::BTreeSet;
use suki_ir::reach::reached;
use suki_ir::{Kind, LocationId, Op, OperatorId, Program};

/// Returns the median delay of a message from `from` to `to`, between their nearest members.
pub fn link_delay_ns(program: &Program, target: &Target, from: LocationId, to: LocationId) -> f64 {
    let regions = |at| program.location(program.root_of(at)).wishes.regions();
    let delays = regions(from).flat_map(|from| regions(to).map(move |to| between_ns(target, from, to)));
    delays.reduce(f64::min).unwrap_or(target.link.delay_ns_p50)
}

fn between_ns(target: &Target, from: &str, to: &str) -> f64 {
    target.regions.as_ref().and_then(|regions| regions.delay_ns_p50(from, to)).unwrap_or(target.link.delay_ns_p50)
}

/// Returns the delay of those messages of `id` that a request waits for.
pub(super) fn delay_ns(costs: &Costs, id: OperatorId) -> f64 {
    if is_within_machine(costs, id) {
        return LOOPBACK_DELAY_NS;
    }
    let Some(Route { senders, receivers }) = Route::of(costs.program, costs.streams, costs.rates, id) else {
        return costs.target.link.delay_ns_p50;
    };
    let nth = |mut delays: Vec<f64>, rank: usize| {
        delays.sort_by(f64::total_cmp);
        delays[rank.clamp(1, delays.len()) - 1]
    };
    let senders = if senders.len() > 1 && is_answered_by_leader(costs, id) { &senders[..1] } else { &senders };
    let heard = if senders.len() > 1 { awaited_senders(costs, id) } else { 1 };
    let reached = if receivers.len() > 1 { awaited_receivers(costs, id) } else { 1 };
    let lags_ns = lags_ns(costs, id, senders);
    let arrival_ns = |to| {
        nth(senders.iter().zip(&lags_ns).map(|(from, lag)| lag + between_ns(costs.target, from, to)).collect(), heard)
    };
    nth(receivers.into_iter().map(arrival_ns).collect(), reached).max(0.0)
}

/// Returns whether `id` is an exchange whose senders and receivers are all on one machine.
fn is_within_machine(&Costs { program, streams, roles, .. }: &Costs, id: OperatorId) -> bool {
    let operator = program.operator(id);
    let has_ends =
        |machine| [operator.inputs[0], id].iter().all(|it| roles.share_on(machine, streams[it.index()].at) == 1.0);
    operator.op.kind() == Kind::Move && roles.machines.iter().any(has_ends)
}

/// Returns how much later than its [`delay_ns`] each sender received the broadcast that `answer` follows, if there is one.
///
/// The members nearest to the broadcaster need not be those nearest to the receiver, so both channels decide which answers come first.
fn lags_ns(costs: &Costs, answer: OperatorId, senders: &[&str]) -> Vec<f64> {
    let is_cause = |id: &OperatorId| {
        let is_broadcast = matches!(costs.program.operator(*id).op, Op::Broadcast { .. });
        senders.len() > 1 && is_broadcast && downstream(costs, *id).contains(&answer)
    };
    let rate = |id: &OperatorId| costs.rates.of(*id).total;
    let cause = costs.program.operator_ids().filter(is_cause).max_by(|one, other| rate(one).total_cmp(&rate(other)));
    match cause.zip(cause.and_then(|id| Route::of(costs.program, costs.streams, costs.rates, id))) {
        Some((cause, route)) if route.senders.len() == 1 => {
            let counted_ns = delay_ns(costs, cause);
            senders.iter().map(|to| between_ns(costs.target, route.senders[0], to) - counted_ns).collect()
        }
        _ => vec![0.0; senders.len()],
    }
}

/// Returns the number of members whose messages of `id` the receiver needs.
fn awaited_senders(costs: &Costs, id: OperatorId) -> usize {
    let quorums = downstream(costs, id).into_iter().filter_map(|id| match costs.program.operator(id).op {
        Op::Quorum { members, .. } => Some(members as usize),
        _ => None,
    });
    quorums.max().unwrap_or_else(|| majority(costs, sender(costs, id)))
}

/// Returns the number of members that must get a message of `id`, so that enough of them can send the most frequent answer.
fn awaited_receivers(costs: &Costs, id: OperatorId) -> usize {
    let is_broadcast = matches!(costs.program.operator(id).op, Op::Broadcast { .. });
    let answers = downstream(costs, id).into_iter().filter(|id| is_broadcast && leaves(costs, *id));
    match answers.max_by(|one, other| costs.rates.of(*one).total.total_cmp(&costs.rates.of(*other).total)) {
        Some(answer) if is_answered_by_leader(costs, answer) => 1,
        Some(answer) => awaited_senders(costs, answer),
        None => majority(costs, costs.streams[id.index()].at),
    }
}

/// Returns whether `output` follows a broadcast of one member to its own cluster. That member can answer first.
fn is_answered_by_leader(costs: &Costs, output: OperatorId) -> bool {
    let program = costs.program;
    let is_cause = |id: OperatorId| match program.operator(id).op {
        Op::Broadcast { to, .. } => {
            program.root_of(to) == sender(costs, id)
                && costs.rates.of(program.operator(id).inputs[0]).members().round() <= 1.0
                && downstream(costs, id).contains(&output)
        }
        _ => false,
    };
    matches!(program.operator(output).op, Op::Output { .. }) && program.operator_ids().any(is_cause)
}

/// Returns the operators that usually wait for `id`, up to those that leave the fault domain.
fn downstream(costs: &Costs, id: OperatorId) -> BTreeSet<OperatorId> {
    let consumers = costs.program.consumers();
    let waits = |next, id: OperatorId| waits_for(costs, next).contains(&id.index()) && costs.rates.of(next).total > 0.0;
    let waiting = |id: OperatorId| consumers[id.index()].iter().copied().filter(move |next| waits(*next, id));
    reached(waiting(id), |id| waiting(id).filter(move |_| !leaves(costs, id)))
}

fn leaves(costs: &Costs, id: OperatorId) -> bool {
    let op = &costs.program.operator(id).op;
    op.kind() == Kind::Hop || matches!(op, Op::Output { .. })
}

fn sender(costs: &Costs, id: OperatorId) -> LocationId {
    costs.program.root_of(costs.streams[costs.program.operator(id).inputs[0].index()].at)
}

fn majority(costs: &Costs, at: LocationId) -> usize {
    costs.program.members(at) as usize / 2 + 1
}
