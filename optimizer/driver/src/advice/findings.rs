//! The reasons why a plan does not partition an operator at its bottleneck:
//! closures outside the checker's subset, and conditions of barriers and combiners.

use crate::{CheckedPlan, CostedProgram};
use serde::Serialize;
use suki_cost_model::role_includes;
use suki_ir::compare::twins;
use suki_ir::{Op, OperatorId, Shape, TickId};
use suki_optimizer::Planner;
use suki_optimizer::saturate::Saturated;
use suki_rewrites::Rejection;
use suki_rewrites::analyses::lineage::{Memo, Unknown};
use suki_rewrites::analyses::{combiner, ticks};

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

/// The part of an operator that a [`Finding`] concerns.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Subject {
    /// The tables of an unkeyed `scan`, which cannot be partitioned without a barrier.
    Table,
    /// The key of a `key_by`, which cannot route.
    Key,
    Barrier,
    Combiner,
    /// A tick that cannot be partitioned by key, for this reason.
    Tick(ticks::Cause),
}

/// The first expression or condition that keeps a mechanism from an operator.
pub(crate) struct Finding {
    pub operator: OperatorId,
    pub subject: Subject,
    pub detail: Unknown,
}

/// All that the rules and their analyses have recorded about the source of a plan.
pub(crate) struct Reasons {
    pub rejections: Vec<(OperatorId, Rejection)>,
    pub findings: Vec<Finding>,
    /// The result of [`harmless`].
    is_harmless: Vec<bool>,
}

/// Returns the reasons for a plan. The first call saturates its source again.
pub(crate) fn reasons(plan: &CheckedPlan) -> &Reasons {
    plan.reasons.get_or_init(|| {
        let is_harmless = harmless(plan);
        let (program, source, goal) = (plan.source(), CostedProgram::source(plan), plan.goal());
        let rate = |id| source.rates.of(id).total;
        let look = |Saturated { encoded, space, .. }: &Saturated| {
            let barriers = encoded.barrier_obstacles(&rate, &|id| !is_harmless[id.index()]);
            let whole_ticks =
                (0..program.ticks.len()).filter_map(|tick| ticks::splits(encoded, TickId::new(tick)).err());
            (encoded.rejections(space), barriers, Vec::from_iter(whole_ticks))
        };
        let (rejections, barriers, whole_ticks) =
            Planner::new(plan.inputs()).ok().flatten().map_or_default(|planner| look(planner.saturated()));
        let is_busy = |id| rate(id) >= combiner::RATE_MIN;
        let scope = combiner::Scope { keeps_closures: goal.keeps_closures, with_keys: true, is_busy: &is_busy };
        let combiners = combiner::obstacles(program, &source.streams, scope, plan.certificate());
        let memo = Memo::of(program);
        let of_closure = |operator: OperatorId| {
            let input = &source.streams[program.operator(operator).inputs.first()?.index()];
            let (subject, detail) = match &program.operator(operator).op {
                Op::Scan { init, step } if input.shape != Shape::Keyed => {
                    (Subject::Table, memo.why_whole(init, step, &input.element, goal.keeps_closures)?)
                }
                // Programs in Rust cannot route by a closure.
                Op::KeyBy(key) if !goal.keeps_closures => (Subject::Key, memo.why_not_routed(key, &input.element)?),
                _ => return None,
            };
            Some(Finding { operator, subject, detail })
        };
        let about = |subject| move |(operator, detail)| Finding { operator, subject, detail };
        let mut findings = Vec::from_iter(program.operator_ids().filter_map(of_closure));
        findings.extend(combiners.into_iter().map(about(Subject::Combiner)));
        findings.extend(barriers.into_iter().map(about(Subject::Barrier)));
        findings.extend(
            whole_ticks.into_iter().filter_map(|it| Some(about(Subject::Tick(it.cause))(it.describe(program)?))),
        );
        Reasons { rejections, findings, is_harmless }
    })
}

/// Returns why the state of a `scan` is not divided. Without a `union`, nothing shows that some of its events are rare, so the
/// conditions of barriers then come second.
pub(crate) fn state_cause(plan: &CheckedPlan, scan: OperatorId) -> Option<&Finding> {
    let input = |id: OperatorId| plan.source().operator(id).inputs.first().copied();
    let has_union = input(scan).and_then(input).is_some_and(|id| plan.source().operator(id).op == Op::Union);
    let about = |subject| reasons(plan).findings.iter().find(|it| it.operator == scan && it.subject == subject);
    about(Subject::Barrier).filter(|_| has_union).or(about(Subject::Table)).or(about(Subject::Barrier))
}

/// Describes the findings that are `wanted`. All but keys count only if the plan leaves their operator whole at a bottleneck.
fn described(plan: &CheckedPlan, wanted: impl Fn(&Finding) -> bool) -> Vec<Unreadable> {
    let (Reasons { findings, is_harmless, .. }, picture) = (reasons(plan), CostedProgram::source(plan).picture());
    let found =
        findings.iter().filter(|it| (it.subject == Subject::Key || !is_harmless[it.operator.index()]) && wanted(it));
    let describe = |Finding { operator: id, detail, .. }: &Finding| {
        let statement = picture.cards[picture.card_of[id.index()]].title.clone();
        let Unknown { expression, reason, fix } = detail.clone();
        Unreadable { statement, operator: plan.source().operator(*id).op.name(), expression, reason, fix }
    };
    found.map(describe).collect()
}

/// Lists the condition that prevents a barrier for each `scan` or tick that the plan leaves whole, and whose state might be shared.
pub fn barrier_obstacles(plan: &CheckedPlan) -> Vec<Unreadable> {
    described(plan, |it| it.subject == Subject::Barrier)
}

/// Lists the reason for each aggregate of a busy stream that the plan neither partitions nor combines.
pub fn combiner_obstacles(plan: &CheckedPlan) -> Vec<Unreadable> {
    described(plan, |it| it.subject == Subject::Combiner)
}

/// Lists the first such expression of each `scan` with tables that the plan leaves whole, and of each key that cannot route.
///
/// It omits a `scan` with rare events if [`barrier_obstacles`] has another cause. Its first such expression may be one that a
/// barrier would allow.
pub fn unreadable(plan: &CheckedPlan) -> Vec<Unreadable> {
    let is_foremost = |it: &Finding| state_cause(plan, it.operator).is_some_and(|cause| cause.detail == it.detail);
    described(plan, |it| it.subject == Subject::Key || it.subject == Subject::Table && is_foremost(it))
}
