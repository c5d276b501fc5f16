//! Searches a plan breadth first, so that violations are found by a shortest path.

use super::Budget;
use super::source_states::{NextStates, SetId, SourceStates};
use super::violation::{Violation, violation};
use crate::{EvalContext, Event, InterpretError, Machine, State, Step};
use rustc_hash::FxHashMap;

/// The result of a search.
pub(super) enum SearchResult {
    /// All pairs were explored without a violation.
    All { pairs: usize },
    /// A violation.
    Violation(Box<Violation>),
    /// The budget was exceeded.
    TooMany { pairs: usize },
}

/// A state of the plan with the possible source states; its predecessor, and the step from there.
struct Pair {
    state: State,
    set: SetId,
    from: Option<(usize, Step)>,
}

/// Follows the observable events of one step in the source.
pub(super) fn follow_all(
    source_states: &mut SourceStates,
    mut set: SetId,
    events: &[Event],
    context: &mut EvalContext,
) -> Result<NextStates, InterpretError> {
    for event in events {
        match source_states.follow(set, event, context)? {
            NextStates::To(next) => set = next,
            end @ (NextStates::None | NextStates::TooMany) => return Ok(end),
        }
    }
    Ok(NextStates::To(set))
}

/// Explores all pairs, as far as the budget allows.
pub(super) fn search(
    plan: &Machine,
    source_states: &mut SourceStates,
    budget: &Budget,
    context: &mut EvalContext,
) -> Result<SearchResult, InterpretError> {
    let NextStates::To(set) = source_states.start(context)? else { return Ok(SearchResult::TooMany { pairs: 0 }) };
    let (state, events) = plan.start(context)?;
    let set = match follow_all(source_states, set, &events, context)? {
        NextStates::To(set) => set,
        NextStates::None => return violated(plan, source_states, &[], context),
        NextStates::TooMany => return Ok(SearchResult::TooMany { pairs: 0 }),
    };
    let mut pairs = vec![Pair { state: state.clone(), set, from: None }];
    let mut seen = FxHashMap::from_iter([((state, set), 0usize)]);
    let mut at = 0;
    while at < pairs.len() {
        let (state, mut set) = (pairs[at].state.clone(), pairs[at].set);
        if plan.is_quiet(&state, context) && !source_states.may_be_quiet(set, context) {
            return violated(plan, source_states, &path(&pairs, at), context);
        }
        if plan.has_settled_losses(&state, context) {
            let NextStates::To(quiet) = source_states.after_quiet(set, context)? else {
                return Ok(SearchResult::TooMany { pairs: pairs.len() });
            };
            set = quiet;
        }
        for step in plan.steps(&state, context) {
            let (next, events) = plan.after(&state, &step, context)?;
            match follow_all(source_states, set, &events, context)? {
                NextStates::To(set) => {
                    let key = (next, set);
                    if seen.contains_key(&key) {
                        continue;
                    }
                    if pairs.len() >= budget.pairs_max {
                        return Ok(SearchResult::TooMany { pairs: pairs.len() });
                    }
                    seen.insert(key.clone(), pairs.len());
                    pairs.push(Pair { state: key.0, set, from: Some((at, step)) });
                }
                NextStates::None => {
                    let mut steps = path(&pairs, at);
                    steps.push(step);
                    return violated(plan, source_states, &steps, context);
                }
                NextStates::TooMany => return Ok(SearchResult::TooMany { pairs: pairs.len() }),
            }
        }
        at += 1;
    }
    Ok(SearchResult::All { pairs: pairs.len() })
}

fn violated(
    plan: &Machine,
    source_states: &mut SourceStates,
    steps: &[Step],
    context: &mut EvalContext,
) -> Result<SearchResult, InterpretError> {
    Ok(SearchResult::Violation(Box::new(violation(plan, source_states, steps, context)?)))
}

/// The steps that lead to a pair.
fn path(pairs: &[Pair], at: usize) -> Vec<Step> {
    let backwards = std::iter::successors(pairs[at].from.as_ref(), |(from, _)| pairs[*from].from.as_ref());
    let mut steps: Vec<Step> = backwards.map(|(_, step)| step.clone()).collect();
    steps.reverse();
    steps
}
