//! Extraction: the choice of one plan from a [`Problem`].
//!
//! Throughput is the minimum over the fault domains, and machines are a sum, so the problem nearly separates:
//!
//! 1. `partition` and `scope` cut every network operator into a sending and a receiving half.
//! 2. `labels` finds the Pareto-optimal placements of each domain by dynamic programming, and `cuts` approximates them for
//!    large domains. Neither knows the budget.
//! 3. `frontier` reads off the best throughput of a domain for each number of instances, and `decomposition` combines the
//!    domains. Neighbors are priced at their cheapest, so this yields an upper bound.
//! 4. `sweep` evaluates the most promising combinations as whole plans, for one number of machines after the other.
//! 5. `staircase` applies the objective to the resulting steps. A larger budget only adds steps, so throughput never falls.
//!
//! These steps count a machine for each process. If machines have several cores, `problem::cores` converts the results.
//!
//! If the bound is still far above the best plan, the domains are solved again for the budget alone. `capacity` then drops all
//! placements that cannot be faster than that plan.

mod capacity;
mod climb;
mod cuts;
mod decomposition;
mod fillings;
mod frontier;
mod incremental_plan;
mod labels;
mod metric;
mod partition;
mod scope;
mod sparse_tally;
pub(crate) mod staircase;
mod step;
mod sweep;
mod undivided;
mod undoable_tally;

use crate::goal::{Constraints, Interrupt};
use crate::limits::LABELS_MAX;
use crate::problem::Plan;
use crate::relaxation::Relaxation;
use crate::score::Score;
use crate::stop::Stop;
use staircase::{Staircase, choose, stop};

/// The goal and effort of an extraction.
#[derive(Clone, Copy)]
pub struct Task<'a> {
    /// The objective and limits.
    pub constraints: Constraints,
    /// Returns the median latency of a plan in nanoseconds. It is called only if the constraints need it.
    pub latency_ns: &'a dyn Fn(&Plan, &Score) -> f64,
    /// A signal that ends the search. With one, the search also spends more effort.
    pub interrupt: Option<&'a Interrupt>,
    /// With 0, the search spends the default effort. Any other value adds a sweep with more labels, as `--prove` does.
    pub exact_work_max: u64,
}

impl Task<'_> {
    /// A thorough search for the highest throughput.
    pub const THROUGHPUT: Task<'static> =
        Task { constraints: Constraints::THROUGHPUT, latency_ns: &|_, _| 0.0, interrupt: None, exact_work_max: 1 };
}

/// The result of an extraction.
pub struct Extracted {
    /// The plan.
    pub plan: Plan,
    /// The predicted performance of the plan.
    pub score: Score,
    /// A throughput that no plan within the budget and the latency limit exceeds.
    pub bound_per_s: f64,
    /// A bound on the objective, for all plans within the limits: units per second, nanoseconds or machines.
    pub bound: f64,
    /// The reason why the search ended.
    pub stop: Stop,
}

/// Returns the best plan found, or `None` if the budget does not suffice for any.
pub fn extract(relaxation: &Relaxation, task: &Task) -> Option<Extracted> {
    let Staircase { steps, bounds, has_withheld, ended, .. } = Staircase::of(relaxation, task, LABELS_MAX, true)?;
    let (constraints, budget) = (&task.constraints, relaxation.problem.machines_max());
    let chosen = choose(steps.iter(), constraints, |step| Some((steps[step].found.score.clone(), ())))?;
    let (shape, bound) = (&steps[chosen.position].found.shape, bounds.figure(constraints, budget));
    Some(Extracted {
        plan: shape.plan.clone(),
        stop: stop((&chosen, shape.is_plain), (bound, constraints), (ended, has_withheld)),
        score: chosen.score,
        bound_per_s: bounds.per_s(budget),
        bound,
    })
}
