//! Checks whether a plan refines its source: every trace of the plan is a trace of the source, and whenever the plan is
//! quiet, the source may be quiet after the same trace. After the crash of a client, the source must also continue from such a state.
//!
//! The possible source states after a trace are tracked as a set, while the plan is explored (subset construction). The
//! observed view of each output is part of the source's machine: [`crate::Outputs::Later`].

mod diagram;
mod guided_search;
pub(crate) mod panic;
mod replay;
mod search;
mod side_by_side;
mod source_states;
mod trace_recorder;
mod violation;
mod witness;

pub use diagram::run_diagram;
pub use replay::{Attempt, Coverage, Replayed, Reply, Workload, replay};
pub(crate) use side_by_side::LEGEND;
pub(crate) use trace_recorder::TraceRecorder;
pub use trace_recorder::{Line, Segment};
pub use violation::{Violation, ViolationKind};
pub use witness::RunStep;

use crate::layout::Role;
use crate::{Bounds, EvalContext, InterpretError, Machine};
use guided_search::{GuidedResult, GuidedSearch};
use search::SearchResult;
use suki_ir::{AffinityKind, LocationId, Program};

/// Limits of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budget {
    /// Pairs of a plan state and a set of source states.
    pub pairs_max: usize,
    /// States of the source.
    pub source_states_max: usize,
    /// Random schedules.
    pub schedules: usize,
    /// Steps of each schedule.
    pub steps_max: usize,
    /// The seed of the schedules.
    pub seed: u64,
}

impl Default for Budget {
    fn default() -> Self {
        Budget { pairs_max: 20_000, source_states_max: 50_000, schedules: 200, steps_max: 2_000, seed: 1 }
    }
}

/// The result of a check.
#[derive(Clone, Debug)]
pub enum Verdict {
    /// The plan refines the source within the bounds: all of its behaviour was explored.
    Proven {
        /// Pairs of a plan state and a set of source states.
        pairs: usize,
    },
    /// The behaviour was too large to explore; no violation was found.
    Sampled {
        /// Explored pairs of a plan state and a set of source states.
        pairs: usize,
        /// Random schedules that the source could follow to their end.
        schedules: usize,
        /// Random schedules for which that could not be decided.
        undecided: usize,
    },
    /// The plan has a behaviour that the source does not have.
    Violated(Box<Violation>),
}

impl Verdict {
    /// Whether a violation was found.
    pub fn is_violated(&self) -> bool {
        matches!(self, Verdict::Violated(_))
    }

    /// The verdict in one word, for reports.
    pub fn name(&self) -> &'static str {
        match self {
            Verdict::Proven { .. } => "proven",
            Verdict::Sampled { .. } => "sampled",
            Verdict::Violated(_) => "violated",
        }
    }
}

/// The groups that the plan has fused and that the source or the caller permits. They crash together in both programs.
fn allowed(source: &Program, plan: &Program, wished: &[Vec<String>]) -> Vec<Vec<String>> {
    let name = |program: &Program, at: &LocationId| program.location(*at).name.clone();
    let names = |program: &Program, kind: AffinityKind| -> Vec<Vec<String>> {
        let groups = program.groups(kind);
        groups.iter().map(|group| group.iter().map(|at| name(program, at)).collect()).collect()
    };
    let mut permitted = names(source, AffinityKind::Colocate);
    permitted.extend(wished.iter().cloned());
    let within = |group: &Vec<String>| permitted.iter().any(|all| group.iter().all(|name| all.contains(name)));
    names(plan, AffinityKind::Fuse).into_iter().filter(within).collect()
}

/// Creates the machines of a source and of its plan.
fn machines<'p>(
    source: &'p Program,
    plan: &'p Program,
    bounds: &Bounds,
    context: &mut EvalContext,
) -> Result<[Machine<'p>; 2], InterpretError> {
    let source_bounds = Bounds { fused: allowed(source, plan, &bounds.fused), ..bounds.clone() };
    let source = Machine::in_role(source, source_bounds, Role::SourceOf(plan), context)?;
    let plan_bounds = Bounds { views: source.views(), ..bounds.clone() };
    Ok([source, Machine::in_role(plan, plan_bounds, Role::Plan, context)?])
}

/// Checks whether `plan` refines `source` under `bounds`: by a full search as far as the budget allows, and then by the [`replay`] of
/// random schedules.
///
/// # Errors
/// One of the programs cannot be interpreted.
pub fn refines(
    source: &Program,
    plan: &Program,
    bounds: &Bounds,
    budget: &Budget,
    context: &mut EvalContext,
) -> Result<Verdict, InterpretError> {
    // The full search cannot offer the plan's IDs to the source.
    let explored = if suki_ir::unique_ids::is_mentioned(source) && source != plan {
        Verdict::Sampled { pairs: 0, schedules: 0, undecided: 0 }
    } else {
        match explore(machines(source, plan, bounds, context)?, budget, context) {
            Err(error) if error.is_panic() => {
                let both = machines(source, plan, bounds, context)?.map(Machine::with_names);
                let states_max = budget.source_states_max.max(budget.pairs_max);
                return Err(both.iter().find_map(|it| panic::shortest(it, states_max, context)).unwrap_or(error));
            }
            other => other?,
        }
    };
    let (Verdict::Proven { pairs } | Verdict::Sampled { pairs, .. }) = explored else { return Ok(explored) };
    Ok(match replay(source, plan, bounds, None, budget, context)? {
        Replayed { violation: Some(violation), .. } => Verdict::Violated(violation),
        _ if matches!(explored, Verdict::Proven { .. }) => explored,
        Replayed { matched, undecided, .. } => Verdict::Sampled { pairs, schedules: matched, undecided },
    })
}

/// Explores the states of the plan as far as the budget allows.
fn explore(
    [mut source, mut plan]: [Machine; 2],
    budget: &Budget,
    context: &mut EvalContext,
) -> Result<Verdict, InterpretError> {
    let mut found = searched(&source, &plan, budget, context)?;
    if !matches!(found, SearchResult::All { .. }) && (source.is_symmetric() || plan.is_symmetric()) {
        // Violations and schedules refer to members, so they need a search without symmetry reduction.
        (source, plan) = (source.with_names(), plan.with_names());
        if matches!(found, SearchResult::Violation(_)) {
            let renamed = searched(&source, &plan, budget, context)?;
            found = if matches!(renamed, SearchResult::Violation(_)) { renamed } else { found };
        }
    }
    match found {
        SearchResult::All { pairs } => Ok(Verdict::Proven { pairs }),
        SearchResult::Violation(violation) => Ok(Verdict::Violated(violation)),
        SearchResult::TooMany { pairs } => {
            let guided_search = GuidedSearch { plan: &plan, source: &source };
            // The sets of source states were too large, not the plan.
            let result = if pairs < budget.pairs_max {
                guided_search.search(budget, context)?
            } else {
                GuidedResult::of_some(pairs)
            };
            if result.is_complete {
                return Ok(Verdict::Proven { pairs: result.pairs });
            }
            Ok(Verdict::Sampled { pairs: pairs.max(result.pairs), schedules: 0, undecided: 0 })
        }
    }
}

fn searched(
    source: &Machine,
    plan: &Machine,
    budget: &Budget,
    context: &mut EvalContext,
) -> Result<SearchResult, InterpretError> {
    search::search(plan, &mut source_states::SourceStates::new(source, budget.source_states_max), budget, context)
}
