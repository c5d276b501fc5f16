//! A search that follows only source runs which make the same decisions as the plan.
//!
//! These are some of all runs. As long as one of them is left in each state of the plan, the source allows what the
//! plan does. If none is left, the result is unknown.

use super::Budget;
use crate::machine::{Decision, StepResult};
use crate::{EvalContext, Event, InterpretError, Machine, State, Step};
use rustc_hash::{FxHashMap, FxHashSet};
use std::collections::VecDeque;
use std::rc::Rc;

/// Source runs that are followed at the same time.
const CANDIDATES_MAX: usize = 16;

/// A source run so far.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Candidate {
    state: State,
    /// Decisions of the plan that the source run has not made yet.
    open: Vec<Vec<Decision>>,
}

/// A state of the plan, with the source runs that match it.
struct PlanState {
    state: State,
    candidates: Vec<Candidate>,
}

/// A plan and its source.
pub(super) struct GuidedSearch<'m, 'p> {
    pub plan: &'m Machine<'p>,
    pub source: &'m Machine<'p>,
}

/// The result of a guided search.
pub(super) struct GuidedResult {
    /// States of the plan (with their source runs) that were matched.
    pub pairs: usize,
    /// Whether these are all.
    pub is_complete: bool,
}

impl GuidedResult {
    /// An incomplete search.
    pub fn of_some(pairs: usize) -> Self {
        GuidedResult { pairs, is_complete: false }
    }
}

impl GuidedSearch<'_, '_> {
    /// Searches the plan breadth first, as far as the budget allows.
    pub fn search(&self, budget: &Budget, context: &mut EvalContext) -> Result<GuidedResult, InterpretError> {
        let mut numbers: FxHashMap<Candidate, u32> = FxHashMap::default();
        let mut seen: FxHashSet<(State, Rc<[u32]>)> = FxHashSet::default();
        let mut open = VecDeque::new();
        let mut is_complete = true;
        let mut next = vec![self.start(context)?];
        loop {
            for plan_state in next.drain(..) {
                if !self.has_match(&plan_state, context) {
                    is_complete = false;
                    continue;
                }
                let number = |candidate: &Candidate| {
                    let count = numbers.len() as u32;
                    *numbers.entry(candidate.clone()).or_insert(count)
                };
                let mut runs: Vec<u32> = plan_state.candidates.iter().map(number).collect();
                runs.sort_unstable();
                if seen.len() >= budget.pairs_max {
                    return Ok(GuidedResult::of_some(seen.len()));
                }
                if seen.insert((plan_state.state.clone(), runs.into())) {
                    open.push_back(plan_state);
                }
            }
            let Some(plan_state) = open.pop_front() else { return Ok(GuidedResult { pairs: seen.len(), is_complete }) };
            for step in self.plan.steps(&plan_state.state, context) {
                next.push(self.after(&plan_state, &step, context)?);
            }
        }
    }

    fn start(&self, context: &mut EvalContext) -> Result<PlanState, InterpretError> {
        let (state, events) = self.plan.start(context)?;
        let first = Candidate { state: self.source.start(context)?.0, open: Vec::new() };
        Ok(PlanState { state, candidates: self.after_events(vec![first], &events, context)? })
    }

    /// Whether a source run is left; if the plan is quiet, one that may be quiet too.
    fn has_match(&self, plan_state: &PlanState, context: &EvalContext) -> bool {
        let is_quiet = self.plan.is_quiet(&plan_state.state, context);
        plan_state.candidates.iter().any(|candidate| !is_quiet || self.is_quiet(candidate, context))
    }

    fn is_quiet(&self, candidate: &Candidate, context: &EvalContext) -> bool {
        self.source.is_quiet(&candidate.state, context) && self.source.has_shown_all(&candidate.state, context)
    }

    /// Takes a step of the plan, and the same decisions in the source.
    fn after(
        &self,
        plan_state: &PlanState,
        step: &Step,
        context: &mut EvalContext,
    ) -> Result<PlanState, InterpretError> {
        let StepResult { state, events, decisions, .. } =
            self.plan.after_with_decisions(&plan_state.state, step, context)?;
        // External steps happen in both.
        let is_outside = matches!(step, Step::Send { .. } | Step::Crash { .. } | Step::Restart { .. });
        let mut moved = Vec::new();
        for mut candidate in plan_state.candidates.iter().cloned() {
            if is_outside {
                candidate.state = self.source.after(&candidate.state, step, context)?.0;
            }
            if !decisions.is_empty() {
                candidate.open.push(decisions.clone());
            }
            moved.extend(self.catch_up(candidate, context)?);
        }
        moved.truncate(CANDIDATES_MAX);
        let mut candidates = self.after_events(moved, &events[usize::from(is_outside)..], context)?;
        if self.plan.has_settled_losses(&state, context) {
            candidates.retain(|candidate| self.is_quiet(candidate, context));
        }
        Ok(PlanState { state, candidates })
    }

    /// The candidates in which these events can be observed.
    fn after_events(
        &self,
        candidates: Vec<Candidate>,
        events: &[Event],
        context: &mut EvalContext,
    ) -> Result<Vec<Candidate>, InterpretError> {
        let mut left = candidates;
        for event in events {
            let Event::Out { port, element } = event else { continue };
            let mut seen = Vec::new();
            for candidate in left {
                if let Some(state) = self.source.observed(&candidate.state, port, *element, context)? {
                    seen.push(Candidate { state, ..candidate });
                }
            }
            left = seen;
        }
        Ok(left)
    }

    /// Makes the open decisions in the source, as far as possible. Decisions of one decider keep their order.
    fn catch_up(&self, candidate: Candidate, context: &mut EvalContext) -> Result<Vec<Candidate>, InterpretError> {
        let mut done: Vec<Candidate> = Vec::new();
        let mut active = vec![candidate];
        while let Some(candidate) = active.pop() {
            let next = self.advance(&candidate, context)?;
            if next.is_empty() && !done.contains(&candidate) {
                done.push(candidate);
            } else if active.len() + done.len() < CANDIDATES_MAX {
                active.extend(next);
            } else {
                active.extend(next.into_iter().take(1));
            }
        }
        Ok(done)
    }

    /// All ways to make the first open decision that is possible.
    fn advance(&self, candidate: &Candidate, context: &mut EvalContext) -> Result<Vec<Candidate>, InterpretError> {
        if candidate.open.is_empty() {
            return Ok(Vec::new());
        }
        let possible = self.source.own_steps(&candidate.state, context);
        for (position, wanted) in candidate.open.iter().enumerate() {
            let same = |earlier: &Vec<Decision>| {
                earlier
                    .iter()
                    .any(|one| wanted.iter().any(|other| (&one.who, one.member) == (&other.who, other.member)))
            };
            if candidate.open[..position].iter().any(same) {
                continue;
            }
            let mut open = candidate.open.clone();
            open.remove(position);
            let mut next: Vec<Candidate> = Vec::new();
            for step in &possible {
                let Some(state) = self.source.after_deciding(&candidate.state, step, wanted, context)? else {
                    continue;
                };
                let candidate = Candidate { state, open: open.clone() };
                if !next.contains(&candidate) {
                    next.push(candidate);
                }
            }
            if !next.is_empty() {
                return Ok(next);
            }
        }
        Ok(Vec::new())
    }
}
