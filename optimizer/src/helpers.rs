//! The attributes of a plan's helpers.

use crate::problem::Problem;
use crate::score::Score;
use suki_ir::Program;

/// Marks the partitioned helpers of a decoded `plan` as `#[striped]` and `#[with_root]`, as `score` has priced them.
pub fn configure_helpers(plan: &mut Program, problem: &Problem, score: &Score) {
    for (id, host) in problem.hosts.entries().filter(|(id, _)| score.parts[*id] > 1) {
        // A fault domain has one partitioned helper, and the gateway has no location.
        let helper = plan.location_ids().find(|at| plan.family(*at).0 == host.family && plan.parts(*at) > 1);
        let Some(helper) = helper else { continue };
        let wishes = &mut plan.locations[helper.index()].wishes;
        wishes.striped = problem.keys.find(id).is_some_and(suki_cost_model::KeySpread::is_striped);
        wishes.with_root = score.with_root.contains(&id);
    }
}
