//! The throughput that a program in Rust loses because its plans cannot have new closures.

use crate::CheckedPlan;
use crate::explain::BUDGET_OPERATORS_MAX;
use std::collections::BTreeSet;
use suki_ir::blocks::block_field;
use suki_ir::combiner::{KEYED_SUM, LIFT, REKEY, SUM, ZERO};
use suki_ir::compare::twins;
use suki_ir::projection::selects_by_variant;
use suki_ir::{Closure, Kind, OperatorId, Program};
use suki_optimizer::limits::GAIN_MIN;
use suki_optimizer::{Goal, Objective};
use suki_rewrites::analyses::{barrier, combiner};
use suki_rewrites::{Distribution, Key, rules};

/// A rewrite that needs a closure which the program does not have.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct NewClosure {
    /// The name of the rule.
    pub rule: &'static str,
    /// The first operator of the source that reads the results of the new closure.
    pub operator: Option<OperatorId>,
    /// The predicted throughput with new closures, relative to that of the plan.
    pub gain: f64,
}

/// Plans a compiled program again as if it could get new closures, and returns the rewrite that would make it clearly faster.
///
/// Returns `None` for other programs, for other objectives than throughput, and if the program is too large to plan twice.
pub fn new_closure(plan: &CheckedPlan) -> Option<NewClosure> {
    let goal = plan.goal();
    if !goal.keeps_closures
        || goal.objective != Objective::Throughput
        || plan.source().operators.len() > BUDGET_OPERATORS_MAX
    {
        return None;
    }
    let free = plan.request().plan_if_any(&Goal { keeps_closures: false, ..goal.clone() });
    let free = free.ok().flatten()?;
    let gain = Some(free.after().throughput_per_s / plan.after().throughput_per_s).filter(|gain| *gain >= GAIN_MIN)?;
    let (program, mut known) = (free.program(), closures(plan.source()));
    known.extend(closures(plan.program()).into_iter().chain([LIFT, REKEY, ZERO, SUM, KEYED_SUM].map(String::from)));
    let is_route = |id: OperatorId| matches!(program.operator(id).op.kind(), Kind::Hop | Kind::Move | Kind::Source);
    let is_new = |id: &OperatorId| match &free.certificate().placements[id.index()].distribution {
        Distribution::Hash(Key::Closure(key)) if is_route(*id) => {
            !selects_by_variant(key) && block_field(key).is_none()
        }
        _ if is_route(*id) => false,
        _ => program.operator(*id).op.closures().into_iter().any(|closure| !known.contains(&bare(closure))),
    };
    let added = program.operator_ids().filter(is_new).min_by_key(|id| is_route(*id))?;
    let invents = |name: &&str| rules().iter().any(|rule| rule.name == *name && rule.invents_closures());
    let mut used = free.outcome().rules.iter().map(|rule| rule.name);
    let rule = match is_route(added) {
        true => "partition",
        false => {
            used.clone().find(invents).or_else(|| used.find(|name| [combiner::NAME, barrier::NAME].contains(name)))?
        }
    };
    let (back, readers) = (twins(plan.source(), program).back, program.consumers());
    let later = std::iter::successors(Some(added), |id| readers[id.index()].first().copied());
    Some(NewClosure { rule, operator: later.take(back.len()).find_map(|id| back[id.index()]), gain })
}

fn bare(closure: &Closure) -> String {
    closure.with_cost_ns(None).text().to_string()
}

fn closures(program: &Program) -> BTreeSet<String> {
    program.operators.iter().flat_map(|operator| operator.op.closures()).map(bare).collect()
}
