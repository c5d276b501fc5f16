//! The reasons why a plan does not partition an operator at its bottleneck:
//! closures outside the checker's subset, and conditions of barriers and combiners.

use crate::{CheckedPlan, CostedProgram};
use serde::Serialize;
use suki_cost_model::role_includes;
use suki_ir::compare::twins;
use suki_ir::view::Picture;
use suki_ir::{Op, OperatorId, Program};
use suki_rewrites::lineage::{Memo, Unknown};
use suki_rewrites::{barrier, combiner};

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
const BOTTLENECK_LOAD_MIN: f64 = 0.8;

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

/// Lists the condition that prevents a barrier for each `scan` or tick that the plan leaves whole, and whose state might be shared.
pub fn barrier_obstacles(plan: &CheckedPlan) -> Vec<Unreadable> {
    let (source, is_harmless) = (CostedProgram::source(plan), harmless(plan));
    let found = barrier::obstacles(plan.source(), &source.streams, &|id| source.rates.of(id).total);
    let (picture, whole) = (source.picture(), found.into_iter().filter(|(id, _)| !is_harmless[id.index()]));
    whole.map(|(id, unknown)| located(plan.source(), &picture, id, unknown)).collect()
}

/// Lists the reason for each aggregate of a busy stream that the plan neither partitions nor combines.
pub fn combiner_obstacles(plan: &CheckedPlan) -> Vec<Unreadable> {
    let (source, is_harmless) = (CostedProgram::source(plan), harmless(plan));
    let is_busy = |id: OperatorId| source.rates.of(id).total >= combiner::RATE_MIN;
    let scope = combiner::Scope { keeps_closures: plan.goal().keeps_closures, with_keys: true, is_busy: &is_busy };
    let found = combiner::obstacles(plan.source(), &source.streams, scope, plan.certificate());
    let (picture, whole) = (source.picture(), found.into_iter().filter(|(id, _)| !is_harmless[id.index()]));
    whole.map(|(id, unknown)| located(plan.source(), &picture, id, unknown)).collect()
}

/// Lists the first such expression of each `scan` with tables that the plan leaves whole, and of each key that cannot route.
///
/// It omits a `scan` whose rare events fail a condition of sweeps. Its first such expression may be a valid sweep, and
/// [`barrier_obstacles`] names the invalid one.
pub fn unreadable(plan: &CheckedPlan) -> Vec<Unreadable> {
    let (source, is_harmless) = (CostedProgram::source(plan), harmless(plan));
    let (program, picture, memo) = (plan.source(), source.picture(), Memo::of(plan.source()));
    let mut swept = barrier::obstacles(program, &source.streams, &|id| source.rates.of(id).total);
    swept.retain(|(_, unknown)| unknown.is_about_sweep());
    let found = program.operator_ids().filter(|id| swept.iter().all(|(scan, _)| scan != id)).filter_map(|id| {
        let operator = program.operator(id);
        let input = &source.streams[operator.inputs.first()?.index()];
        let unknown = match &operator.op {
            Op::Scan { init, step } if input.shape != suki_ir::Shape::Keyed && !is_harmless[id.index()] => {
                memo.why_whole(init, step, &input.element, plan.goal().keeps_closures)
            }
            // Programs in Rust route by no closure.
            Op::KeyBy(key) if !plan.goal().keeps_closures => memo.why_not_routed(key, &input.element),
            _ => None,
        }?;
        Some(located(program, &picture, id, unknown))
    });
    found.collect()
}
