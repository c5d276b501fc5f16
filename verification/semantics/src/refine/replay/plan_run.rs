//! Executes the actions of a script in the plan, and records the run.

use super::pair::{MemberIx, Pair};
use super::phase::{Observation, Phase, PhaseRecorder};
use super::script::Action;
use crate::layout::InstanceIx;
use crate::machine::StepEvent;
use crate::{EvalContext, InterpretError, State, Step};
use std::rc::Rc;

/// The steps of one round of an [endless](Pair::is_endless) plan. The source must continue for as long after the last observation.
pub(super) const ENDLESS_STEPS: usize = 64;

/// A run of the plan. The machines of the pair hold its inputs, so only the latest run can be replayed.
pub(super) struct PlanRun {
    pub state: State,
    /// The actions that were possible.
    pub script: Vec<Action>,
    pub events: Vec<StepEvent>,
    /// The finished phases.
    pub phases: Vec<Phase>,
    /// The members that may crash, as positions in the bounds.
    pub victims: Vec<usize>,
    pub steps: usize,
    /// The failure that has ended the run.
    pub error: Option<InterpretError>,
    steps_max: usize,
    recorder: PhaseRecorder,
    cut: Rc<[(MemberIx, MemberIx)]>,
}

impl PlanRun {
    pub fn start(pair: &mut Pair, victims: &[usize], steps_max: usize, context: &mut EvalContext) -> Self {
        pair.source.machine.reset(victims);
        pair.plan.machine.reset(victims);
        let (script, events, phases, steps, error, recorder, cut) = Default::default();
        let (state, victims) = (State(Box::default()), victims.to_vec());
        let mut run = PlanRun { state, script, events, phases, victims, steps, error, steps_max, recorder, cut };
        run.execute(pair, None, context);
        run
    }

    /// Returns whether a failure or the limit on steps has ended the run.
    pub fn is_over(&self) -> bool {
        self.error.is_some() || self.steps >= self.steps_max
    }

    /// Returns the number of steps at which a round that begins now ends, even if the plan is not quiescent.
    pub(crate) fn end_of_round(&self, pair: &Pair) -> usize {
        if pair.is_endless { self.steps + ENDLESS_STEPS } else { usize::MAX }
    }

    fn is_quiescent(&self, pair: &Pair, context: &EvalContext) -> bool {
        self.possible(pair, &[], context).is_empty()
    }

    /// Lets the plan become quiescent, and ends the last phase.
    pub fn finish(mut self, pair: &Pair, context: &mut EvalContext) -> Self {
        self.drain(pair, &[], context);
        if self.is_over() || !self.is_quiescent(pair, context) {
            self.end_phase(pair, false);
        }
        self
    }

    /// Lists the steps that the instances which are not `paused` can take.
    pub fn possible(&self, pair: &Pair, paused: &[InstanceIx], context: &EvalContext) -> Vec<Step> {
        if self.is_over() {
            return Vec::new();
        }
        let machine = &pair.plan.machine;
        let mut steps = machine.own_steps(&self.state, context);
        machine.finish_siblings_first(&self.state, &mut steps, &context.store);
        steps.extend(machine.lost_writes(&self.state, context));
        steps.retain(|step| match *step {
            _ if machine.actor(step).is_some_and(|actor| paused.contains(&actor)) => false,
            Step::Take { channel, .. } => !self.is_cut(pair, channel),
            Step::Lose { channel, .. } => pair.plan.is_lossy(channel) || !self.is_stray_loss(pair, step, context),
            _ => true,
        });
        steps
    }

    fn is_cut(&self, pair: &Pair, channel: usize) -> bool {
        self.cut.contains(&pair.plan.link(channel)) && pair.plan.is_lossy(channel)
    }

    /// Returns whether a step loses a message without an outage or a crash.
    pub(crate) fn is_stray_loss(&self, pair: &Pair, step: &Step, context: &EvalContext) -> bool {
        let (machine, Step::Lose { channel, .. }) = (&pair.plan.machine, step) else { return false };
        !self.is_cut(pair, *channel) && !machine.is_down(&self.state, machine.layout.channels[*channel].from, context)
    }

    /// Takes one of the [possible](Self::possible) steps.
    pub fn take(&mut self, pair: &Pair, step: &Step, context: &mut EvalContext) {
        self.script.extend(pair.plan.machine.opening(&self.state, step, &context.store).map(Action::Step));
        self.execute(pair, Some(step), context);
    }

    /// Performs an action if it is possible.
    pub fn perform(&mut self, pair: &mut Pair, action: &Action, context: &mut EvalContext) {
        if !matches!(action, Action::Step(_)) {
            while !self.is_over() && pair.plan.machine.is_starting(&self.state) && self.take_first(pair, &[], context) {
            }
        }
        if matches!(action, Action::Cut(_) | Action::Restart(_)) {
            self.drain(pair, &[], context);
        }
        if self.is_over() {
            return;
        }
        match action {
            Action::Step(wanted) => {
                let is_wanted =
                    |step: &Step| pair.plan.machine.opening(&self.state, step, &context.store).as_ref() == Some(wanted);
                let Some(step) = self.possible(pair, &[], context).into_iter().find(is_wanted) else { return };
                self.execute(pair, Some(&step), context);
            }
            Action::Send(client, input) => {
                let added = [&mut pair.source, &mut pair.plan].map(|side| side.machine.add_input(*client, input));
                self.error = added.into_iter().find_map(Result::err);
                self.external(pair, Step::Send { client: *client }, context);
            }
            Action::Clock(clock) => {
                self.recorder.observe(Observation::Clock(*clock));
                pair.plan.machine.wind(&mut self.state, &pair.plan.clocks[*clock], context);
            }
            Action::Drain(paused) => self.drain(pair, paused, context),
            Action::Cut(links) => self.cut = links.clone(),
            Action::Crash(who) => self.external(pair, Step::Crash { who: *who }, context),
            Action::Restart(who) => {
                if !pair.source.machine.layout.recovers[*who]
                    || !self.is_quiescent(pair, context)
                    || !pair.plan.machine.is_crashed(&self.state, *who, context)
                {
                    return;
                }
                self.external(pair, Step::Restart { who: *who }, context);
            }
        }
        self.script.push(action.clone());
    }

    fn external(&mut self, pair: &Pair, step: Step, context: &mut EvalContext) {
        self.recorder.observe(Observation::External(step.clone()));
        self.execute(pair, Some(&step), context);
    }

    /// Takes the first possible step, and returns whether there was one.
    fn take_first(&mut self, pair: &Pair, paused: &[InstanceIx], context: &mut EvalContext) -> bool {
        let first =
            self.possible(pair, paused, context).into_iter().find(|step| !self.is_stray_loss(pair, step, context));
        first.inspect(|step| self.execute(pair, Some(step), context)).is_some()
    }

    fn drain(&mut self, pair: &Pair, paused: &[InstanceIx], context: &mut EvalContext) {
        let end = self.end_of_round(pair);
        while self.steps < end && self.take_first(pair, paused, context) {}
        let is_new = self.phases.is_empty() || !self.recorder.is_empty();
        if is_new && !self.is_over() && self.is_quiescent(pair, context) {
            self.end_phase(pair, true);
        }
    }

    fn end_phase(&mut self, pair: &Pair, is_settled: bool) {
        let phase = std::mem::take(&mut self.recorder).finish();
        // The outage of an endless plan may begin within a phase.
        let cut = if pair.is_endless { Vec::new() } else { self.cut.to_vec() };
        self.phases.push(Phase { is_settled, cut, actions: self.script.len(), events: self.events.len(), ..phase });
    }

    fn execute(&mut self, pair: &Pair, step: Option<&Step>, context: &mut EvalContext) {
        let first = self.events.len();
        context.ids.issued = Some(Vec::new());
        let result = pair.plan.machine.log_step(step.map(|step| (&self.state, step)), &mut self.events, context);
        let issued = context.ids.issued.take().unwrap_or_default();
        self.steps += 1;
        self.recorder.add(&pair.plan, &self.events[first..], issued, &mut context.store);
        match result {
            Ok(state) => self.state = state,
            Err(error) => self.error = Some(error),
        }
    }
}
