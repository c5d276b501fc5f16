//! Decides whether the source can follow a run of the plan, and shrinks a run that it cannot follow.

use super::follow::{Follower, Mismatch};
use super::pair::Pair;
use super::phase::Observation;
use super::plan_run::PlanRun;
use super::script::Action;
use crate::machine::StepEvent;
use crate::refine::witness::is_beside;
use crate::refine::{Budget, TraceRecorder, Violation, ViolationKind, panic};
use crate::{EvalContext, Event, InterpretError};

/// The steps of both programs that shrinking one run may take.
const SHRINK_WORK_MAX: usize = 150_000;
/// The states beside the plan's decisions that a search visits during shrinking.
const SHRINK_STATES_MAX: usize = 500;

/// The result for one run.
pub(super) enum Judgement {
    Matched,
    /// The limit that was reached.
    Undecided(String),
    Violated {
        violation: Box<Violation>,
        is_exhaustive: bool,
    },
}

/// The reason why a run does not match.
enum Failure {
    Mismatch(Mismatch),
    Panic(InterpretError),
}

impl Failure {
    /// Returns whether this failure of a shorter script may replace the `earlier` one.
    fn is_like(&self, earlier: &Self) -> bool {
        match (self, earlier) {
            (Failure::Mismatch(new), Failure::Mismatch(old)) => new.is_exhaustive || !old.is_exhaustive,
            (Failure::Panic(new), Failure::Panic(old)) => {
                new.to_string().split(": ").next() == old.to_string().split(": ").next()
            }
            _ => false,
        }
    }
}

struct Judge<'a, 'p, 'c> {
    pair: &'a mut Pair<'p>,
    context: &'a mut EvalContext<'c>,
    budget: &'a Budget,
    victims: Vec<usize>,
    /// The steps of both programs so far.
    work: usize,
    /// Whether the source has matched all observations of a run without an end, but does not continue like the plan.
    is_unfinished: bool,
}

/// Judges the latest run of the plan.
pub(super) fn judge(
    pair: &mut Pair,
    run: PlanRun,
    budget: &Budget,
    context: &mut EvalContext,
) -> Result<Judgement, InterpretError> {
    let mut judge = Judge { pair, context, budget, victims: run.victims.clone(), work: 0, is_unfinished: false };
    let states_max = budget.source_states_max;
    let Some(first) = judge.failure(&run, states_max, true)? else {
        let limit = format!("the plan was not quiescent after {} steps", run.steps);
        return Ok(if judge.is_unfinished { Judgement::Undecided(limit) } else { Judgement::Matched });
    };
    let limit = judge.limit(&run, &first);
    let script = judge.shrink(run, first)?;
    let run = judge.run(&script);
    let found = match judge.failure(&run, states_max, true)? {
        Some(Failure::Panic(error)) => return Err(error),
        Some(Failure::Mismatch(found)) if found.is_exhaustive || judge.pair.decide_alike() => found,
        _ => {
            return Ok(Judgement::Undecided(limit));
        }
    };
    let is_exhaustive = found.is_exhaustive;
    let closest = match judge.failure(&run, if is_exhaustive { states_max } else { SHRINK_STATES_MAX }, false)? {
        Some(Failure::Mismatch(closest)) if closest.position >= found.position => closest,
        _ => found,
    };
    Ok(Judgement::Violated { violation: Box::new(judge.describe(run, closest)?), is_exhaustive })
}

impl Judge<'_, '_, '_> {
    fn run(&mut self, script: &[Action]) -> PlanRun {
        let mut run = PlanRun::start(self.pair, &self.victims, self.budget.steps_max, self.context);
        script.iter().for_each(|action| run.perform(self.pair, action, self.context));
        run.finish(self.pair, self.context)
    }

    fn failure(&mut self, run: &PlanRun, states_max: usize, prunes: bool) -> Result<Option<Failure>, InterpretError> {
        self.work += run.steps;
        let result = match run.error.clone() {
            Some(error) => Err(panic::with_events(error, &self.pair.plan.machine, run.events.clone(), self.context)),
            None => {
                let mut follower = Follower::new(self.pair, &run.phases, prunes);
                let result = follower.search(2 * run.steps + states_max.max(SHRINK_STATES_MAX), self.context);
                self.work += follower.work;
                result
            }
        };
        let is_open_end = |(phase, observed): (usize, usize)| {
            let is_output = matches!(run.phases[phase].observations.get(observed), Some((Observation::Output(_), _)));
            !run.phases[phase].is_settled && !is_output
        };
        match result {
            Ok(Some(found)) if is_open_end(found.position) => {
                self.is_unfinished = true;
                Ok(None)
            }
            Err(error) if error.is_panic() => Ok(Some(Failure::Panic(error))),
            other => other.map(|mismatch| mismatch.map(Failure::Mismatch)),
        }
    }

    /// Returns the shortest script found that fails like `run`. Removes all actions of a kind, and then ever shorter ranges.
    fn shrink(&mut self, run: PlanRun, failure: Failure) -> Result<Vec<Action>, InterpretError> {
        // A proof that took a large search must remain possible.
        let is_proof = matches!(&failure, Failure::Mismatch(found) if found.is_exhaustive);
        let states_max = std::mem::take(&mut self.work).min(self.budget.source_states_max) * usize::from(is_proof);
        let mut best = (needed(run, &failure), failure);
        type Selection = fn(&Action) -> bool;
        let all_but_requests: Selection = |action| !matches!(action, Action::Send(..));
        let steps: Selection = |action| matches!(action, Action::Step(_));
        let faults: Selection = |action| matches!(action, Action::Crash(_) | Action::Restart(_) | Action::Cut(_));
        let clocks: Selection = |action| matches!(action, Action::Clock(_));
        let drains: Selection = |action| matches!(action, Action::Drain(_));
        let outside: Selection = |action| !matches!(action, Action::Step(_) | Action::Drain(_));
        loop {
            let before = best.0.len();
            for is_removed in [all_but_requests, steps, faults, clocks] {
                let script = best.0.iter().filter(|action| !is_removed(action)).cloned().collect();
                self.try_script(script, &mut best, states_max)?;
            }
            // Requests and timer events go first, because each takes the steps that it causes with it.
            for is_selected in [outside, steps, drains] {
                self.remove_ranges(is_selected, &mut best, states_max)?;
            }
            if best.0.len() == before {
                return Ok(best.0);
            }
        }
    }

    /// Tries to remove consecutive actions among the selected ones.
    fn remove_ranges(
        &mut self,
        is_selected: fn(&Action) -> bool,
        best: &mut (Vec<Action>, Failure),
        states_max: usize,
    ) -> Result<(), InterpretError> {
        let count = |script: &[Action]| script.iter().filter(|action| is_selected(action)).count();
        let mut length = count(&best.0).div_ceil(2);
        while length > 0 {
            let mut at = 0;
            while at < count(&best.0) && self.work < SHRINK_WORK_MAX {
                let (mut script, mut numbers) = (best.0.clone(), 0..);
                script.retain(|action| {
                    !is_selected(action) || numbers.next().is_some_and(|it| !(at..at + length).contains(&it))
                });
                if !self.try_script(script, best, states_max)? {
                    at += length;
                }
            }
            length /= 2;
        }
        Ok(())
    }

    /// Replaces `best` by a shorter script if that fails alike, and returns whether it does.
    fn try_script(
        &mut self,
        script: Vec<Action>,
        best: &mut (Vec<Action>, Failure),
        states_max: usize,
    ) -> Result<bool, InterpretError> {
        if script.len() == best.0.len() || self.work >= SHRINK_WORK_MAX {
            return Ok(false);
        }
        let run = self.run(&script);
        let Some(failure) = self.failure(&run, states_max, true)?.filter(|it| it.is_like(&best.1)) else {
            return Ok(false);
        };
        *best = (needed(run, &failure), failure);
        Ok(true)
    }

    /// Describes a search that has reached its limit: the first event without a match, and the faults before it.
    fn limit(&self, run: &PlanRun, failure: &Failure) -> String {
        let mut text = format!("the search gave up after {} states of the source", self.budget.source_states_max);
        if let Failure::Mismatch(Mismatch { position: (phase, observed), events, .. }) = failure {
            text += &match run.phases[*phase].observations.get(*observed) {
                Some((Observation::Output(event), _)) => format!(", at `{}`", event.short_line(&self.context.store)),
                _ => ", where the plan produces no more output".into(),
            };
            for event in events {
                if let StepEvent::Observed(fault @ (Event::Crash { .. } | Event::Restart { .. })) = event {
                    text += &format!(", after `{}`", fault.line(&self.context.store));
                }
            }
            if run.phases[..=*phase].iter().any(|phase| !phase.lossy_links.is_empty()) {
                text += ", after lost messages";
            }
        }
        text
    }

    /// Describes both runs up to their first difference.
    fn describe(&mut self, mut run: PlanRun, closest: Mismatch) -> Result<Violation, InterpretError> {
        let (source, phase) = (&self.pair.source.machine, &run.phases[closest.position.0]);
        let showable = source.showable(&closest.state, self.context)?;
        let context = &*self.context;
        run.events.truncate(phase.events);
        let mut of_plan = TraceRecorder::of_events(&self.pair.plan.machine, run.events, context);
        let of_source = TraceRecorder::of_events(source, closest.events, context);
        of_plan.segments.truncate(of_source.trace.len() + 1);
        let (flaw, shown, plan, instead) = match phase.observations.get(closest.position.1) {
            Some((Observation::Output(event), _)) => (
                ViolationKind::Impossible(event.clone()),
                Some(event.line(&context.store)),
                of_plan.finish_at_violation(Some(event), context),
                showable.iter().find(|other| is_beside(other, event, context)),
            ),
            _ => (ViolationKind::Withheld, None, of_plan.finish(None, context), showable.first()),
        };
        Ok(Violation {
            flaw,
            trace: of_source.trace.iter().map(|event| event.line(&context.store)).collect(),
            shown,
            source_may_show: showable.iter().map(|event| event.line(&context.store)).collect(),
            plan,
            source: of_source.finish(instead, context),
            run: closest.steps,
        })
    }
}

/// Returns the actions of a run up to the end of the phase that fails.
fn needed(mut run: PlanRun, failure: &Failure) -> Vec<Action> {
    if let Failure::Mismatch(found) = failure {
        run.script.truncate(run.phases[found.position.0].actions);
    }
    run.script
}
