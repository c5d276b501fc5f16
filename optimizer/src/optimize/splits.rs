//! Searches the source and each program with split handlers, and keeps the best plan.

use super::{Check, Failure, Purpose, RefusedCandidate};
use crate::goal::{Goal, Objective};
use crate::handlers::can_be_migrated;
use crate::limits::GAIN_MIN;
use crate::outcome::Outcome;
use std::cell::RefCell;
use suki_cost_model::Estimate;
use suki_ir::Program;
use suki_ir::handler_part::splits;

/// A plan with the candidates that were rejected before it.
pub(super) type Planned = Result<(Outcome, Vec<RefusedCandidate>), Failure>;

/// A search in the e-graph of one program, whose plans are compared with the source.
pub(super) type Search<'a> = dyn Fn(&Program, Purpose<'_>, &mut Check<'_>) -> Planned + 'a;

/// Returns the best plan of the `source` and of the `split` programs.
pub(super) fn best(
    source: &Program,
    split: &[Program],
    (goal, purpose): (&Goal, Purpose<'_>),
    search: &Search<'_>,
    check: &mut Check<'_>,
) -> Planned {
    if let Purpose::Budgets { budgets, fused, report } = purpose {
        let best = RefCell::new(vec![None; budgets.len()]);
        let report = |index: usize, found: Estimate| {
            if best.borrow()[index].as_ref().is_none_or(|known| is_better(goal, &found, known)) {
                best.borrow_mut()[index] = Some(found.clone());
                report(index, found);
            }
        };
        let purpose = Purpose::Budgets { budgets, fused, report: &report };
        let planned = search(source, purpose, check);
        split.iter().for_each(|program| drop(search(program, purpose, check)));
        return planned;
    }
    let (whole, mut best) = (search(source, purpose, check), None::<Outcome>);
    for program in split {
        let Ok((found, _)) = search(program, purpose, &mut |_| Ok(())) else { continue };
        let known = best.as_ref().or(whole.as_ref().ok().map(|(outcome, _)| outcome));
        if known.is_none_or(|known| is_better(goal, &found.after, &known.after)) && is_usable(&found, program) {
            best = Some(found);
        }
    }
    let Some(mut outcome) = best else { return whole };
    let Err(objections) = check(&mut outcome) else { return Ok((outcome, Vec::new())) };
    // The caller keeps the verdict of its last check.
    let (fallback, refused) = search(source, purpose, check)?;
    Ok((fallback, [RefusedCandidate::of(&outcome, &objections)].into_iter().chain(refused).collect()))
}

/// Returns whether a plan has all splits of its program, uses helpers, and can be left again.
fn is_usable(outcome: &Outcome, program: &Program) -> bool {
    outcome.plan.is_placed() && splits(&outcome.plan) == splits(program) && can_be_migrated(&outcome.plan)
}

/// Returns whether a plan is so much better that it is worth a split. Both meet the constraints of the goal.
fn is_better(goal: &Goal, found: &Estimate, known: &Estimate) -> bool {
    match goal.objective {
        Objective::Throughput => found.throughput_per_s > known.throughput_per_s * GAIN_MIN,
        Objective::Latency => found.latency_ns_p50 * GAIN_MIN < known.latency_ns_p50,
        Objective::Machines | Objective::Price => found.machines < known.machines,
    }
}
