//! The operators that keep the bottleneck of a plan from using more machines.

use super::findings::{BOTTLENECK_LOAD_MIN, Finding, Reasons, Subject, reasons, state_cause};
use crate::{CheckedPlan, CostedProgram};
use std::collections::BTreeSet;
use suki_cost_model::{Bound, KeySpread, role_includes};
use suki_ir::compare::twins;
use suki_ir::{Fact, LocationId, Op, OperatorId};
use suki_optimizer::Objective;
use suki_rewrites::Rejection;
use suki_rewrites::analyses::lineage::Unknown;
use suki_rewrites::analyses::{combiner, private_stages, ticks};
use suki_rewrites::language::condition::Condition;

/// The rate, relative to that of the busiest operator at the bottleneck, from which an operator counts as busy.
const BUSY_SHARE_MIN: f64 = 0.1;
/// The least gain of a plan that scales.
const GAIN_MIN: f64 = 1.5;
/// The least gain of a plan that scales, relative to the factor by which its budget exceeds the machines of the source.
const EFFICIENCY_MIN: f64 = 0.25;
/// The load of the hottest partition, relative to the mean, from which declared keys count as an obstacle.
const IMBALANCE_MIN: f64 = 1.5;

/// An operator of the source that limits the throughput of a plan.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Obstacle {
    /// The operator.
    pub operator: OperatorId,
    /// The reason why more machines do not help.
    pub cause: Cause,
    /// The expression or condition behind the cause, if an analysis names one.
    pub detail: Option<Unknown>,
}

/// The reason why an operator limits throughput.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Cause {
    /// The placement rules have rejected it.
    Rejected(Rejection),
    /// No rule supports it, so the program was not rewritten at all.
    Unsupported,
    /// Its `#[in_flight]` limits a cycle.
    Cycle,
    /// Its `#[keys]` or `#[hot_key]` leaves one partition with too much work.
    Skew,
    /// It could run at a receiver of its results, but lacks the `#[public_input]` that lets a plan send its input there.
    PrivateInput,
}

/// Returns whether the gain of a plan is in proportion to its budget.
pub fn scales(plan: &CheckedPlan) -> bool {
    let growth = f64::from(plan.outcome().machines_max) / plan.before().machines.max(1) as f64;
    plan.gain() >= GAIN_MIN.max(growth * EFFICIENCY_MIN)
}

/// Lists the obstacles at the bottleneck of a plan for throughput, the most fundamental first.
///
/// The list is empty if only costs limit the plan, or if it [`scales`] to the end of its budget. The first call saturates the
/// program again, but does not search.
pub fn obstacles(plan: &CheckedPlan) -> Vec<Obstacle> {
    if plan.goal().objective != Objective::Throughput
        || !plan.after().throughput_per_s.is_finite()
        || plan.uses_budget() && scales(plan)
    {
        return Vec::new();
    }
    let (program, source) = (plan.source(), CostedProgram::source(plan));
    let plain = |cause| move |operator| Obstacle { operator, cause, detail: None };
    let with_fact =
        |is: fn(&Fact) -> bool| program.operator_ids().filter(move |id| program.operator(*id).facts.iter().any(is));
    if let Some(operator) = suki_rewrites::unsupported(program, &source.streams) {
        return vec![plain(Cause::Unsupported)(operator)];
    }
    match plan.after().bound {
        Bound::Cycle => with_fact(|fact| matches!(fact, Fact::InFlight(_))).map(plain(Cause::Cycle)).collect(),
        Bound::Cores => Vec::new(),
        Bound::Instance | Bound::Network => {
            let spreads = KeySpread::by_location(program);
            let is_skewed = |id: &OperatorId| {
                let at = source.streams[id.index()].at;
                spreads[at.index()].imbalance(plan.outcome().machines_max) >= IMBALANCE_MIN
                    && is_at_bottleneck(plan, &program.location(at).name)
            };
            let skewed = with_fact(|fact| matches!(fact, Fact::Keys(_) | Fact::HotKey(_))).find(is_skewed);
            let rates = rates_at_bottleneck(plan);
            let private = private_stages(program, &source.streams).into_iter();
            let private =
                private.filter(|id| rates[id.index()].is_some_and(|rate| rate > 0.0)).map(plain(Cause::PrivateInput));
            rejected(plan, &source, &rates).into_iter().chain(skewed.map(plain(Cause::Skew))).chain(private).collect()
        }
    }
}

/// Returns whether the bottleneck is the source's location `name`, or one of its helpers.
pub(crate) fn is_at_bottleneck(plan: &CheckedPlan, name: &str) -> bool {
    let program = plan.program();
    let mut there =
        program.location_ids().filter(|at| role_includes(&plan.after().bottleneck, &program.location(*at).name));
    there.any(|at| program.location(program.root_of(at)).name == name)
}

/// Lists the rejections of the operators that the plan leaves at a bottleneck of one partition.
fn rejected(plan: &CheckedPlan, source: &CostedProgram<'_>, rates: &[Option<f64>]) -> Vec<Obstacle> {
    let Some(busiest) = rates.iter().flatten().copied().reduce(f64::max) else { return Vec::new() };
    let Reasons { rejections, findings, .. } = reasons(plan);
    let mut found: Vec<(OperatorId, Rejection, f64)> =
        rejections.iter().filter_map(|&(id, reason)| Some((id, reason, rates[id.index()]?))).collect();
    let is_busy = |rate: f64| rate >= busiest * BUSY_SHARE_MIN;
    // A rare stream that cannot leave its process holds the busy operators that compute it.
    let has_busy = found.iter().any(|(.., rate)| is_busy(*rate));
    found.retain(|(_, reason, rate)| if has_busy { is_busy(*rate) } else { reason.is_about_channel() });
    found.sort_by(|one, other| one.1.cmp(&other.1).then(other.2.total_cmp(&one.2)));
    let mut seen = BTreeSet::new();
    found.retain(|(id, reason, _)| {
        let tick = source.streams[id.index()].group();
        seen.insert((*reason, tick, (tick.is_none() && !reason.is_about_channel()).then_some(*id)))
    });
    let obstacles = |(id, reason, _): (OperatorId, Rejection, f64)| {
        let tick = |id: OperatorId| {
            let input =
                plan.source().operator(id).inputs.first().filter(|_| plan.source().operator(id).op == Op::AllTicks);
            source.streams[input.unwrap_or(&id).index()].group()
        };
        let related =
            findings.iter().filter(|it| it.operator == id || tick(id).is_some() && tick(it.operator) == tick(id));
        let of_mechanism = related.clone().find(|it| matches!(it.subject, Subject::Combiner | Subject::Barrier));
        let of_tick = related.clone().find(|it| matches!(it.subject, Subject::Tick(_)));
        let is_buffer = |it: OperatorId| plan.source().operator(it).op == Op::DeferTick { init: None };
        let has_buffer = || plan.source().operator_ids().any(|it| is_buffer(it) && tick(it) == tick(id));
        let causes: Vec<&Finding> = match (reason, of_tick.map(|it| it.subject)) {
            (Rejection::State, _) => Vec::from_iter(state_cause(plan, id)),
            (Rejection::Aggregate, _) => Vec::from_iter(of_mechanism),
            // State without a key needs a combiner or a barrier, but neither applies to a buffer.
            (Rejection::Tick, Some(Subject::Tick(ticks::Cause::Unkeyed))) if !has_buffer() => {
                Vec::from_iter(of_mechanism.or(of_tick))
            }
            (Rejection::Tick, _) => of_tick.into_iter().chain(of_mechanism).collect(),
            _ => Vec::new(),
        };
        let cause = Cause::Rejected(reason);
        let mut found = Vec::from_iter(causes.iter().map(|it| Obstacle {
            operator: it.operator,
            cause,
            detail: Some(it.detail.clone()),
        }));
        found.extend(causes.is_empty().then_some(Obstacle { operator: id, cause, detail: None }));
        found
    };
    let mut found: Vec<Obstacle> = found.into_iter().flat_map(obstacles).collect();
    // A combiner gains nothing while the results of one element keep its input in one process.
    if found.first().and_then(|first| first.detail.as_ref()).is_some_and(combiner::was_not_chosen) {
        let together = [Rejection::Promise(Condition::SiblingsTogether), Rejection::NewPacking].map(Cause::Rejected);
        found.sort_by_key(|it| !together.contains(&it.cause));
    }
    found
}

/// Returns for each operator of the source the rate of its elements at a bottleneck of one partition, if it is there.
fn rates_at_bottleneck(plan: &CheckedPlan) -> Vec<Option<f64>> {
    let (planned, program) = (CostedProgram::plan(plan), plan.program());
    let busiest = plan.after().roles.iter().map(|role| role.load).fold(0.0, f64::max);
    let is_bottleneck = |at: LocationId| {
        let mut roles = plan.after().roles.iter().filter(|role| {
            role.parts == 1 && (role.load >= busiest * BOTTLENECK_LOAD_MIN || role.name == plan.after().bottleneck)
        });
        roles.any(|role| role_includes(&role.name, &program.location(at).name))
    };
    let rate = |id: OperatorId| {
        let streams = program.operator(id).inputs.iter().copied().chain([id]);
        let there = streams.filter(|id| is_bottleneck(planned.streams[id.index()].at));
        there.map(|id| planned.rates.of(id).hottest).reduce(f64::max)
    };
    twins(plan.source(), program).forth.into_iter().map(|twin| rate(twin?)).collect()
}
