//! Follows random schedules of a plan in the source.

use super::guided_search::GuidedSearch;
use super::search::{FollowResult, follow_all};
use super::source_states::{NextStates, SourceStates};
use super::violation::violation;
use super::{Budget, Verdict};
use crate::shrink::{Recording, Schedule, shrink};
use crate::{Choices, EvalContext, InterpretError, Machine, Recorded, Seeded, Step};

/// The result of one schedule.
enum ScheduleResult {
    Refined,
    Undecided,
    /// The source cannot do what the plan does after these steps.
    Violated(Vec<Step>),
}

/// Runs the schedules of the budget.
pub(super) fn sample(
    guided_search: &GuidedSearch,
    budget: &Budget,
    pairs: usize,
    context: &mut EvalContext,
) -> Result<Verdict, InterpretError> {
    let source_states = &mut SourceStates::new(guided_search.source, budget.source_states_max);
    let (mut schedules, mut undecided) = (0, 0);
    for schedule in 0..budget.schedules {
        let mut choices = Recording::new(Seeded::new(budget.seed.wrapping_add(schedule as u64)));
        let ended = match run_schedule(guided_search.plan, source_states, budget, &mut choices, context)? {
            // The set of source states is too large. One matching run is enough.
            ScheduleResult::Undecided if guided_search.can_follow(budget, schedule, context)? => {
                ScheduleResult::Refined
            }
            ended => ended,
        };
        match ended {
            ScheduleResult::Refined => schedules += 1,
            ScheduleResult::Undecided => undecided += 1,
            ScheduleResult::Violated(steps) => {
                let first = Schedule { choices: choices.into_taken(), steps: steps.len(), outcome: steps };
                let steps = smallest(guided_search.plan, source_states, budget, first, context)?;
                return Ok(Verdict::Violated(Box::new(violation(guided_search.plan, source_states, &steps, context)?)));
            }
        }
    }
    Ok(Verdict::Sampled { pairs, schedules, undecided })
}

/// Shrinks a schedule that violates refinement.
fn smallest(
    plan: &Machine,
    source_states: &mut SourceStates,
    budget: &Budget,
    first: Schedule<Vec<Step>>,
    context: &mut EvalContext,
) -> Result<Vec<Step>, InterpretError> {
    let shrunk = shrink(first, |choices| {
        let mut choices = Recording::new(Recorded::new(choices));
        Ok(match run_schedule(plan, source_states, budget, &mut choices, context)? {
            ScheduleResult::Violated(steps) => {
                Some(Schedule { choices: choices.into_taken(), steps: steps.len(), outcome: steps })
            }
            ScheduleResult::Refined | ScheduleResult::Undecided => None,
        })
    });
    Ok(shrunk?.outcome)
}

fn run_schedule(
    plan: &Machine,
    source_states: &mut SourceStates,
    budget: &Budget,
    choices: &mut dyn Choices,
    context: &mut EvalContext,
) -> Result<ScheduleResult, InterpretError> {
    let NextStates::To(mut set) = source_states.start(context)? else { return Ok(ScheduleResult::Undecided) };
    let (mut state, mut events) = plan.start(context)?;
    let mut steps = Vec::new();
    for _ in 0..budget.steps_max {
        match follow_all(source_states, set, &events, context)? {
            FollowResult::To(next) => set = next,
            FollowResult::Violated => return Ok(ScheduleResult::Violated(steps)),
            FollowResult::TooMany => return Ok(ScheduleResult::Undecided),
        }
        if plan.is_quiet(&state, context) && !source_states.may_be_quiet(set, context) {
            return Ok(ScheduleResult::Violated(steps));
        }
        if plan.has_settled_losses(&state, context) {
            let NextStates::To(quiet) = source_states.after_quiet(set, context)? else {
                return Ok(ScheduleResult::Undecided);
            };
            set = quiet;
        }
        let possible = plan.steps(&state, context);
        if possible.is_empty() {
            return Ok(ScheduleResult::Refined);
        }
        let step = possible[choices.choose(possible.len())].clone();
        (state, events) = plan.after(&state, &step, context)?;
        steps.push(step);
    }
    Ok(ScheduleResult::Undecided)
}
