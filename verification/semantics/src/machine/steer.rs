//! Access for a caller that decides on requests, timer events and faults during a run, instead of stating them as bounds.

use super::execute::StepExecutor;
use super::{Machine, State, Step, StepEvent};
use crate::layout::{ChannelIx, InstanceIx};
use crate::{EvalContext, InterpretError, Store, Value, ValueId};

impl Machine<'_> {
    /// Prepares a run without inputs so far, in which only the `victims` crash. They are positions in the crashes of the bounds.
    pub(crate) fn reset(&mut self, victims: &[usize]) {
        self.bounds.inputs.iter_mut().for_each(Vec::clear);
        self.bounds.crashes_max = victims.len() as u32;
        (self.victims, self.is_steered) = (victims.to_vec(), true);
    }

    /// Appends an element to those that a client sends.
    pub(crate) fn add_input(&mut self, client: u32, (port, element): &(String, Value)) -> Result<(), InterpretError> {
        if !self.layout.inputs.contains_key(port) {
            return Err(InterpretError::new(format!("unknown input \"{port}\"")));
        }
        self.bounds.inputs[client as usize].push((port.clone(), element.clone()));
        Ok(())
    }

    /// Lets each of these timers fire once more.
    pub(crate) fn wind(&self, state: &mut State, timers: &[usize], context: &mut EvalContext) {
        for (_, instance, slot) in timers.iter().map(|timer| self.layout.timers[*timer]) {
            if !self.is_down(state, instance, context) {
                state.0[slot] = context.store.number(context.store.as_number(state.0[slot]) + 1);
            }
        }
    }

    /// Returns an element of a queue.
    pub(crate) fn queued(&self, state: &State, channel: ChannelIx, position: usize, store: &Store) -> ValueId {
        let queue = &self.layout.channels[channel];
        queue.opened(store.component(state.0[queue.slot], position), store).1
    }

    /// Lists the steps that lose a write to disk which was in progress when its process crashed.
    pub(crate) fn lost_writes(&self, state: &State, context: &EvalContext) -> Vec<Step> {
        let mut steps = Vec::new();
        for (channel, queue) in self.layout.channels.iter().enumerate().take_while(|_| !self.layout.disks.is_empty()) {
            let list = state.0[queue.slot];
            if list != Store::EMPTY
                && self.layout.disks.contains_key(&(queue.id, queue.to))
                && self.is_down(state, queue.to, context)
            {
                let positions = queue.lost_positions(&context.store.items(list), &context.store);
                steps.extend(positions.into_iter().map(|position| Step::Lose { channel, position }));
            }
        }
        steps
    }

    /// Returns the first part of an internal step or a timer event. Unlike the step, it identifies its element in other states too.
    pub(crate) fn opening(&self, state: &State, step: &Step, store: &Store) -> Option<StepEvent> {
        let element = |channel, position| self.queued(state, channel, position, store);
        match *step {
            Step::Take { channel, position } => Some(StepEvent::Take { channel, element: element(channel, position) }),
            Step::Lose { channel, position } => Some(StepEvent::Lose { channel, element: element(channel, position) }),
            Step::Tick { tick, instance } => Some(StepEvent::Tick { tick, instance }),
            Step::Beat { timer, choice } => Some(StepEvent::TimerFired { timer, choice }),
            Step::Send { .. } | Step::Crash { .. } | Step::Restart { .. } => None,
        }
    }

    /// Returns the instance at which an internal step or a timer event takes place.
    pub(crate) fn actor(&self, step: &Step) -> Option<InstanceIx> {
        match *step {
            Step::Take { channel, .. } | Step::Lose { channel, .. } => Some(self.layout.channels[channel].to),
            Step::Tick { instance, .. } => Some(instance),
            Step::Beat { timer, .. } => Some(self.layout.timers[timer].1),
            Step::Send { .. } | Step::Crash { .. } | Step::Restart { .. } => None,
        }
    }

    /// Returns whether the elements of a queue reach an operator that chooses their order, without another queue in between.
    pub(crate) fn leads_to_decider(&self, channel: ChannelIx) -> bool {
        self.reachability.group_of[channel].is_some()
    }

    /// Returns the first [`StepEvent::Decided`] of a step, without calling the closures behind it.
    pub(crate) fn first_decision(&self, state: &State, step: &Step, context: &mut EvalContext) -> Option<StepEvent> {
        let mut executor = StepExecutor::new(self, state.clone(), context);
        (executor.decisions, executor.expected, executor.step_events) =
            (Some(Vec::new()), Some(&[][..]), Some(Vec::new()));
        // A closure that fails here fails again when the step is taken.
        let events = Self::execute(executor, step).ok()?.step_events;
        events.into_iter().find(|event| matches!(event, StepEvent::Decided { .. }))
    }

    /// Takes a step, or the first one, and appends its parts to `log`. A step that fails leaves the parts up to the failure.
    pub(crate) fn log_step(
        &self,
        before: Option<(&State, &Step)>,
        log: &mut Vec<StepEvent>,
        context: &mut EvalContext,
    ) -> Result<State, InterpretError> {
        let mut executor = match before {
            Some((state, _)) => StepExecutor::new(self, state.clone(), context),
            None => StepExecutor::new(self, self.initial_state(context)?, context),
        };
        executor.step_events = Some(std::mem::take(log));
        let begun = match before {
            Some((_, step)) => executor.begin(step),
            None => {
                executor.start(None);
                Ok(())
            }
        };
        let result = begun.and_then(|()| executor.complete());
        *log = executor.step_events.unwrap_or_default();
        result.map(|()| executor.state)
    }
}
