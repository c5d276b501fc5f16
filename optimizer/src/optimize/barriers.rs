//! Plans with barriers.
//!
//! The search does not price the signals of a barrier, so it could prefer one to a better plan. The program is therefore planned
//! once without barriers and once with them, and the better estimate wins.

use super::combiners::{Found, best_of};
use super::{Check, Purpose};
use crate::goal::Goal;
use std::collections::BTreeSet;
use suki_cost_model::{Assumption, Profile, rates};
use suki_ir::barrier::{Step, has_barrier};
use suki_ir::{Fact, Kind, Op, OperatorId, Program, Stream};
use suki_rewrites::barrier::{self, Barriers};
use suki_rewrites::limits::{RAISES_RATE, RARE_RATE_STEPS};

/// Returns the best plan that `search` finds for `program`, with or without barriers.
pub(super) fn search_with_barriers(
    (program, profile): (&Program, &Profile),
    (goal, purpose): (&Goal, Purpose<'_>),
    check: &mut Check<'_>,
    search: &dyn Fn(&Barriers, &mut Check<'_>) -> Found,
) -> Found {
    best_of(search(&Barriers::default(), check), goal, check, || {
        let may_share =
            |op: &Op| matches!(op, Op::Scan { .. } | Op::CrossSingleton | Op::FilterIfSome | Op::FilterIfNone);
        if !program.operators.iter().any(|operator| may_share(&operator.op)) {
            return Vec::new();
        }
        let streams = suki_ir::infer(program).0;
        let rates = std::cell::LazyCell::new(|| rates(program, &streams, profile));
        let barriers = barrier::find(program, &streams, &|id| rates.of(id).total);
        let found = (!barriers.is_empty()).then(|| search(&barriers, &mut |_| Ok(())).ok()).flatten();
        let found = found.filter(|(outcome, _)| purpose.is_hypothetical() || has_barrier(&outcome.plan));
        Vec::from_iter(found.map(|(mut outcome, _)| {
            let raise =
                outcome.plan.operator_ids().find(|id| outcome.plan.operator(*id).op == Op::Barrier(Step::Raise));
            let sentence = format!("the maximum behind a barrier is assumed to change {RAISES_RATE} times per request");
            outcome.assumptions.extend(raise.map(|operator| Assumption { operator, sentence }));
            outcome
        }))
    })
}

/// States the rates of the signals for rare events, in a plan that handles `per_s` units of workload per second.
///
/// Each partition receives a signal from every partition. Timers count here, although the model otherwise takes them to be free.
pub(super) fn state_signal_rates(plan: &mut Program, streams: &[Stream], profile: &Profile, per_s: f64) {
    if !has_barrier(plan) {
        return;
    }
    let (rates, readers) = (rates(plan, streams, profile), plan.consumers());
    for id in plan.operator_ids() {
        if plan.operator(id).op != Op::Barrier(Step::Begin) {
            continue;
        }
        let at = streams[id.index()].at;
        let rate = rates.of(id).total + timer_events_per_s(plan, id) * f64::from(plan.members(at)) / per_s.max(1.0);
        let received = readers[id.index()].iter().filter(|reader| plan.operator(**reader).op.kind() == Kind::Move);
        let received = received.map(|reader| (*reader, rate * f64::from(plan.parts(at))));
        for (id, rate) in received.chain([(id, rate)]).collect::<Vec<_>>() {
            plan.operators[id.index()].facts.push(Fact::Rate((rate * RARE_RATE_STEPS).round() / RARE_RATE_STEPS));
        }
    }
}

/// Returns how often per second the timers fire whose events reach `id` without passing a state.
fn timer_events_per_s(plan: &Program, id: OperatorId) -> f64 {
    let (mut seen, mut open, mut per_s) = (BTreeSet::new(), plan.operator(id).inputs.clone(), 0.0);
    while let Some(id) = open.pop() {
        let operator = plan.operator(id);
        match &operator.op {
            _ if !seen.insert(id) => {}
            Op::Interval { period_ms, .. } | Op::Random { period_ms, .. } => per_s += 1e3 / (*period_ms).max(1) as f64,
            op if *op == Op::ArrivalOrder || matches!(op.kind(), Kind::Stateless | Kind::Hop | Kind::Move) => {
                open.extend(&operator.inputs);
            }
            _ => {}
        }
    }
    per_s
}
