//! The reasons why a plan does not partition an operator at its bottleneck:
//! closures outside the checker's subset, and conditions of barriers and combiners.

use crate::{CheckedPlan, CostedProgram, Options};
use serde::Serialize;
use suki_cost_model::role_includes;
use suki_ir::compare::twins;
use suki_ir::view::Picture;
use suki_ir::{Op, OperatorId, Program, Shape};
use suki_optimizer::alternatives::inspect;
use suki_optimizer::saturate::Saturated;
use suki_rewrites::Rejection;
use suki_rewrites::analyses::combiner;
use suki_rewrites::analyses::lineage::{Memo, Unknown};

/// An expression or operator of the source that prevents partitioning.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Unreadable {
    /// The statement that contains the operator.
    pub statement: String,
    /// The name of the operator, such as `scan`.
    pub operator: &'static str,
    /// The expression, abbreviated.
    pub expression: String,
    /// The reason, as a predicate of the expression.
    pub reason: &'static str,
    /// Advice on what to write instead.
    pub fix: &'static str,
}

/// The load, relative to that of the busiest process, from which a process counts as a bottleneck.
pub(crate) const BOTTLENECK_LOAD_MIN: f64 = 0.8;

/// Returns for each operator of the source whether the plan runs it on several partitions, or away from every bottleneck.
fn harmless(plan: &CheckedPlan) -> Vec<bool> {
    let (planned, back) = (CostedProgram::plan(plan), twins(plan.source(), plan.program()).back);
    let busiest = plan.after().roles.iter().map(|role| role.load).fold(0.0, f64::max);
    let is_bottleneck = |at| {
        let mut roles = plan.after().roles.iter().filter(|role| role.load >= busiest * BOTTLENECK_LOAD_MIN);
        roles.any(|role| role_includes(&role.name, &plan.program().location(at).name))
    };
    let mut found = vec![false; plan.source().operators.len()];
    for (written, stream) in back.iter().zip(planned.streams.iter()) {
        written
            .iter()
            .for_each(|id| found[id.index()] |= plan.program().parts(stream.at) > 1 || !is_bottleneck(stream.at));
    }
    found
}

fn located(program: &Program, picture: &Picture, id: OperatorId, unknown: Unknown) -> Unreadable {
    let statement = picture.cards[picture.card_of[id.index()]].title.clone();
    let Unknown { expression, reason, fix } = unknown;
    Unreadable { statement, operator: program.operator(id).op.name(), expression, reason, fix }
}

/// Describes the `causes` whose operators the plan leaves whole at a bottleneck.
fn at_bottleneck(
    plan: &CheckedPlan,
    source: &CostedProgram<'_>,
    causes: Vec<(OperatorId, Unknown)>,
) -> Vec<Unreadable> {
    let (picture, is_harmless) = (source.picture(), harmless(plan));
    let whole = causes.into_iter().filter(|(id, _)| !is_harmless[id.index()]);
    whole.map(|(id, unknown)| located(plan.source(), &picture, id, unknown)).collect()
}

/// The reasons that the rules record while a program is saturated.
#[derive(Default)]
pub(crate) struct Reasons {
    pub rejections: Vec<(OperatorId, Rejection)>,
    /// The conditions that prevent a barrier, for the operators that the plan leaves whole at a bottleneck.
    pub barriers: Vec<(OperatorId, Unknown)>,
}

/// Returns the reasons for a plan. The first call saturates its source again.
pub(crate) fn reasons<'a>(plan: &'a CheckedPlan, source: &CostedProgram<'_>) -> &'a Reasons {
    plan.reasons.get_or_init(|| {
        let (Options { profile, target, .. }, is_harmless) = (plan.options(), harmless(plan));
        let look = |Saturated { encoded, space, .. }: &Saturated| Reasons {
            rejections: encoded.rejections(space),
            barriers: encoded.barrier_obstacles(&|id| source.rates.of(id).total, &|id| !is_harmless[id.index()]),
        };
        inspect((plan.source(), profile, target), plan.goal(), look).ok().flatten().unwrap_or_default()
    })
}

pub(crate) fn combiner_causes(plan: &CheckedPlan, source: &CostedProgram<'_>) -> Vec<(OperatorId, Unknown)> {
    let is_busy = |id: OperatorId| source.rates.of(id).total >= combiner::RATE_MIN;
    let keeps_closures = plan.goal().keeps_closures || plan.goal().checks_overflow;
    let scope = combiner::Scope { keeps_closures, with_keys: true, is_busy: &is_busy };
    combiner::obstacles(plan.source(), &source.streams, scope, plan.certificate())
}

/// Returns the first expression that keeps the tables of an unkeyed `scan` from being partitioned without a barrier.
fn table_cause(plan: &CheckedPlan, source: &CostedProgram<'_>, id: OperatorId) -> Option<Unknown> {
    let operator = plan.source().operator(id);
    let Op::Scan { init, step } = &operator.op else { return None };
    let input = Some(&source.streams[operator.inputs[0].index()]).filter(|input| input.shape != Shape::Keyed)?;
    Memo::of(plan.source()).why_whole(init, step, &input.element, plan.goal().keeps_closures)
}

/// Returns why the state of a `scan` is not divided. Without a `union`, nothing shows that some of its events are rare, so the
/// conditions of barriers then come second.
pub(crate) fn state_cause(plan: &CheckedPlan, source: &CostedProgram<'_>, scan: OperatorId) -> Option<Unknown> {
    let input = |id: OperatorId| plan.source().operator(id).inputs.first().copied();
    let has_union = input(scan).and_then(input).is_some_and(|id| plan.source().operator(id).op == Op::Union);
    let barrier = reasons(plan, source).barriers.iter().find(|(id, _)| *id == scan).map(|(_, cause)| cause.clone());
    barrier.clone().filter(|_| has_union).or_else(|| table_cause(plan, source, scan)).or(barrier)
}

/// Lists the condition that prevents a barrier for each `scan` or tick that the plan leaves whole, and whose state might be shared.
pub fn barrier_obstacles(plan: &CheckedPlan) -> Vec<Unreadable> {
    let source = CostedProgram::source(plan);
    at_bottleneck(plan, &source, reasons(plan, &source).barriers.clone())
}

/// Lists the reason for each aggregate of a busy stream that the plan neither partitions nor combines.
pub fn combiner_obstacles(plan: &CheckedPlan) -> Vec<Unreadable> {
    let source = CostedProgram::source(plan);
    at_bottleneck(plan, &source, combiner_causes(plan, &source))
}

/// Lists the first such expression of each `scan` with tables that the plan leaves whole, and of each key that cannot route.
///
/// It omits a `scan` with rare events if [`barrier_obstacles`] has another cause. Its first such expression may be one that a
/// barrier would allow.
pub fn unreadable(plan: &CheckedPlan) -> Vec<Unreadable> {
    let (source, is_harmless) = (CostedProgram::source(plan), harmless(plan));
    let (program, picture) = (plan.source(), source.picture());
    let found = program.operator_ids().filter_map(|id| {
        let operator = program.operator(id);
        let input = &source.streams[operator.inputs.first()?.index()];
        let unknown = match &operator.op {
            Op::Scan { .. } if !is_harmless[id.index()] => {
                table_cause(plan, &source, id).filter(|cause| state_cause(plan, &source, id).as_ref() == Some(cause))
            }
            // Programs in Rust cannot route by a closure.
            Op::KeyBy(key) if !plan.goal().keeps_closures => Memo::of(program).why_not_routed(key, &input.element),
            _ => None,
        }?;
        Some(located(program, &picture, id, unknown))
    });
    found.collect()
}
