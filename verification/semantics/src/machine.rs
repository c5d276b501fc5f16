//! A program as a state machine: states, steps, and observable events.

mod barrier;
mod conflict;
mod crashes;
mod decide;
mod describe;
mod execute;
mod observe;
mod process;
mod queue;
mod siblings;
mod start;
mod steer;
mod tick;

use crate::layout::{ChannelIx, InstanceIx, Layout, Role, SchedulingMode};
use crate::op::{self, Evaluator};
use crate::partial_order_reduction::{GroupIx, Reachability};
use crate::symmetry::Symmetry;
use crate::{Bounds, EvalContext, Event, InterpretError, Store, ValueId};
use execute::StepExecutor;
pub(crate) use execute::{Sent, StepResult};
pub(crate) use process::Arrived;
use suki_ir::{Op, OperatorId, Order, Program, TickId};

/// When an observer sees an output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outputs {
    /// In the step that produces it: as early as possible.
    AtOnce,
    /// At any time from then on: [`Machine::observed`] decides.
    Later,
}

/// The state between two steps: one value for each slot of the layout.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct State(pub(crate) Box<[ValueId]>);

/// A step that is possible in a state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Step {
    /// A client sends the next element of its list.
    Send {
        /// The client.
        client: u32,
    },
    /// An element of a queue is taken: the first one, if the queue is ordered.
    Take {
        /// The queue.
        channel: usize,
        /// Which of its elements.
        position: usize,
    },
    /// An instance runs a tick with all elements that have entered it.
    Tick {
        /// The domain.
        tick: TickId,
        /// The instance.
        instance: usize,
    },
    /// A timer fires, or a random source yields its number at `choice`.
    Beat {
        /// The timer or random source.
        timer: usize,
        /// For a random source: the position of the number.
        choice: usize,
    },
    /// A member crashes, with all its helpers.
    Crash {
        /// Its position in the list of crashes.
        who: usize,
    },
    /// A crashed member restarts with its helpers, with the contents of its disk.
    Restart {
        /// Its position in the list of crashes.
        who: usize,
    },
    /// An element from a crashed sender is lost: the last one, if the queue is ordered.
    Lose {
        /// The queue.
        channel: usize,
        /// Which of its elements.
        position: usize,
    },
}

impl Step {
    /// Whether the program takes this step by itself: no input, no timer, no fault.
    pub fn is_internal(&self) -> bool {
        matches!(self, Step::Take { .. } | Step::Tick { .. } | Step::Lose { .. })
    }
}

/// A nondeterministic decision, described in the same way for source and plan.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Decision {
    /// Its name: the tick, or the kind and location of the operator. `member` is that of the source program.
    pub who: String,
    pub member: u32,
    /// The element taken; none for a tick.
    pub element: Option<ValueId>,
}

/// A part of a step, for traces.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum StepEvent {
    /// An operator that chooses the order of its inputs takes an element.
    Decided { id: OperatorId, position: usize, instance: InstanceIx, element: ValueId },
    /// That element has left the state of the operator unchanged.
    Ignored,
    /// An element of a queue is taken.
    Take { channel: ChannelIx, element: ValueId },
    /// An element of a queue is lost.
    Lose { channel: ChannelIx, element: ValueId },
    /// An instance does a tick.
    Tick { tick: TickId, instance: InstanceIx },
    /// A timer fires.
    TimerFired { timer: usize, choice: usize },
    /// An element is sent to its client, who may observe it later.
    Output { id: OperatorId, from: InstanceIx, element: ValueId },
    /// An observer sees something.
    Observed(Event),
}

/// A program with the bounds of its interpretation.
pub struct Machine<'p> {
    pub(crate) layout: Layout<'p>,
    reachability: Reachability,
    symmetry: Symmetry,
    bounds: Bounds,
    /// The crashes of the bounds that can occur.
    victims: Vec<usize>,
    /// Whether a caller follows single runs, and cannot abandon one in which siblings block one another.
    is_steered: bool,
    outputs: Outputs,
    /// Whether partial-order reduction is used: steps that commute with all others are taken first.
    reduces: bool,
}

impl<'p> Machine<'p> {
    /// Creates the machine of a checked program or plan.
    ///
    /// # Errors
    /// A closure is not known, or the program exceeds the interpreter's limits.
    pub fn new(
        program: &'p Program,
        bounds: Bounds,
        outputs: Outputs,
        context: &mut EvalContext,
    ) -> Result<Self, InterpretError> {
        Self::with_mode(program, bounds, outputs, (SchedulingMode::Interleaved, Role::Program), context)
    }

    /// Creates the machine of a source or a plan in a refinement check.
    pub(crate) fn in_role(
        program: &'p Program,
        bounds: Bounds,
        role: Role,
        context: &mut EvalContext,
    ) -> Result<Self, InterpretError> {
        let outputs = if matches!(role, Role::Plan) { Outputs::AtOnce } else { Outputs::Later };
        Self::with_mode(program, bounds, outputs, (SchedulingMode::Interleaved, role), context)
    }

    /// The machine of a program whose processes take turns.
    pub(crate) fn in_turns(
        program: &'p Program,
        bounds: Bounds,
        context: &mut EvalContext,
    ) -> Result<Self, InterpretError> {
        Self::with_mode(program, bounds, Outputs::AtOnce, (SchedulingMode::Turns, Role::Program), context)
    }

    fn with_mode(
        program: &'p Program,
        bounds: Bounds,
        outputs: Outputs,
        (mode, role): (SchedulingMode, Role),
        context: &mut EvalContext,
    ) -> Result<Self, InterpretError> {
        if program.has_scopes() {
            return Err(InterpretError::needing_compiled_code("the model check does not cover epochs"));
        }
        let layout = Layout::of(program, &bounds, (mode, role), context)?;
        for (port, _) in bounds.inputs.iter().flatten() {
            if !layout.inputs.contains_key(port) {
                return Err(InterpretError::new(format!("unknown input \"{port}\"")));
            }
        }
        let (reachability, symmetry) = match mode {
            SchedulingMode::Interleaved => (Reachability::of(&layout), Symmetry::of(&layout, &bounds)),
            SchedulingMode::Turns => (Reachability::none(&layout), Symmetry::default()),
        };
        let victims = (0..bounds.crashes.len()).collect();
        Ok(Machine { layout, reachability, symmetry, bounds, victims, is_steered: false, outputs, reduces: true })
    }

    /// The same machine without partial-order and symmetry reduction.
    pub fn with_all_interleavings(self) -> Self {
        Machine { reduces: false, ..self.with_names() }
    }

    /// The same machine without symmetry reduction, so that its steps can be shown.
    pub(crate) fn with_names(self) -> Self {
        Machine { symmetry: Symmetry::default(), ..self }
    }

    /// Whether symmetry reduction applies.
    pub(crate) fn is_symmetric(&self) -> bool {
        !self.symmetry.is_empty()
    }

    /// The first state, with its observable events.
    ///
    /// # Errors
    /// Those of closures.
    pub fn start(&self, context: &mut EvalContext) -> Result<(State, Vec<Event>), InterpretError> {
        let mut executor = StepExecutor::new(self, self.initial_state(context)?, context);
        executor.start(None);
        executor.finish().map(|done| (done.state, done.events))
    }

    /// The state before the first elements.
    pub(crate) fn initial_state(&self, context: &mut EvalContext) -> Result<State, InterpretError> {
        let mut state = State(vec![Store::EMPTY; self.layout.len].into());
        self.initialize(&mut state, |_| true, context)?;
        for slot in &self.layout.sent {
            state.0[*slot] = context.store.number(0);
        }
        Ok(state)
    }

    /// Sets the initial state of some instances.
    fn initialize(
        &self,
        state: &mut State,
        is_selected: impl Fn(InstanceIx) -> bool,
        context: &mut EvalContext,
    ) -> Result<(), InterpretError> {
        for ((id, instance), slot) in self.layout.slots.iter().filter(|((_, instance), _)| is_selected(*instance)) {
            let me = context.store.number(self.layout.instances[*instance].member.into());
            state.0[*slot] = op::start(&mut Evaluator { context, operator: &self.layout.operators[id.index()], me })?;
        }
        for (.., slot) in self.layout.timers.iter().filter(|(_, instance, _)| is_selected(*instance)) {
            state.0[*slot] = context.store.number(self.bounds.beats_max.into());
        }
        Ok(())
    }

    /// The possible steps.
    pub fn steps(&self, state: &State, context: &EvalContext) -> Vec<Step> {
        let internal = self.internal(state, context);
        if self.reduces && self.is_starting(state) {
            return internal.into_iter().map(|(_, step)| step).collect();
        }
        if self.reduces
            && !self.may_crash(state, context)
            && self.restarts(state, context).next().is_none()
            && let Some(alone) = self.independent_group(state, context, &internal)
        {
            return internal.into_iter().filter(|(group, _)| *group == Some(alone)).map(|(_, step)| step).collect();
        }
        let sends = (0..self.bounds.inputs.len()).filter(|client| self.next_input(state, *client, context).is_some());
        let sends = sends.map(|client| Step::Send { client: u32::try_from(client).unwrap_or(u32::MAX) });
        let timer_steps = (0..self.layout.timers.len()).flat_map(|timer| self.timer_steps(state, context, timer));
        let crashes = self.crashes(state, context).map(|who| Step::Crash { who });
        let restarts = self.restarts(state, context).map(|who| Step::Restart { who });
        internal
            .into_iter()
            .map(|(_, step)| step)
            .chain(sends)
            .chain(timer_steps)
            .chain(crashes)
            .chain(restarts)
            .collect()
    }

    /// Whether the next step needs a client, a timer or a fault.
    pub fn is_quiet(&self, state: &State, context: &EvalContext) -> bool {
        // Elements that only wait for the siblings of others show a schedule that no process has.
        let is_empty = |slot: usize| state.0[slot] == Store::EMPTY;
        self.layout.channels.iter().all(|channel| is_empty(channel.slot))
            && self.layout.doomed.is_none_or(is_empty)
            && self.internal(state, context).is_empty()
    }

    /// Takes a step; returns the new state and the observable events.
    ///
    /// # Errors
    /// Those of closures.
    pub fn after(
        &self,
        state: &State,
        step: &Step,
        context: &mut EvalContext,
    ) -> Result<(State, Vec<Event>), InterpretError> {
        let done = Self::execute(StepExecutor::new(self, state.clone(), context), step)?;
        Ok((done.state, done.events))
    }

    fn execute(mut executor: StepExecutor, step: &Step) -> Result<StepResult, InterpretError> {
        executor.begin(step)?;
        executor.finish()
    }

    /// Internal steps, with the group of deciders that they belong to.
    fn internal(&self, state: &State, context: &EvalContext) -> Vec<(Option<GroupIx>, Step)> {
        let (mut steps, mut blocked) = (Vec::new(), Vec::new());
        for (ix, channel) in self.layout.channels.iter().enumerate() {
            let list = state.0[channel.slot];
            if list == Store::EMPTY || !self.may_take(state, channel, &context.store) {
                continue;
            }
            let items = context.store.items(list);
            let group = self.reachability.group_of[ix];
            for position in channel.next_positions(&items, &context.store) {
                if self.admits(state, ix, position, &context.store) {
                    steps.push((group, Step::Take { channel: ix, position }));
                } else if self.is_steered && channel.position.is_some() {
                    blocked.push((channel.to, (group, Step::Take { channel: ix, position })));
                }
            }
            if channel.lossy || (channel.position.is_none() && self.is_down(state, channel.from, context)) {
                let lost = channel.lost_positions(&items, &context.store);
                steps.extend(lost.into_iter().map(|position| (group, Step::Lose { channel: ix, position })));
            } else if self.may_leave_gaps(state, channel, context) {
                steps.extend((0..items.len() - 1).map(|position| (group, Step::Lose { channel: ix, position })));
            }
        }
        self.release(blocked, &mut steps);
        for (number, domain) in self.layout.ticks.iter().enumerate().filter(|_| !self.is_starting(state)) {
            let (tick, at) = (TickId::new(number), self.layout.program.ticks[number].at);
            for instance in &self.layout.at[at.index()] {
                let entered = |id: &OperatorId| state.0[self.layout.slots[&(*id, *instance)]] != Store::EMPTY;
                let due = || self.layout.due.get(&(tick, *instance)).is_some_and(|slot| state.0[*slot] != Store::EMPTY);
                if (domain.batches.iter().any(entered) || due()) && !self.awaits_siblings(state, tick, *instance) {
                    let group = self.reachability.group_of_tick.get(&(tick, *instance)).copied();
                    steps.push((group, Step::Tick { tick, instance: *instance }));
                }
            }
        }
        steps
    }

    /// All steps that need no client and no fault, without reduction.
    pub(crate) fn own_steps(&self, state: &State, context: &EvalContext) -> Vec<Step> {
        let internal = self.internal(state, context).into_iter().map(|(_, step)| step);
        internal
            .chain((0..self.layout.timers.len()).flat_map(|timer| self.timer_steps(state, context, timer)))
            .collect()
    }

    fn timer_steps(&self, state: &State, context: &EvalContext, timer: usize) -> Vec<Step> {
        let (id, instance, slot) = self.layout.timers[timer];
        if context.store.as_number(state.0[slot]) == 0
            || self.is_down(state, instance, context)
            || self.is_starting(state)
        {
            return Vec::new();
        }
        let choices = match self.layout.op(id) {
            Op::Random { .. } => self.bounds.randoms.len(),
            _ => 1,
        };
        (0..choices).map(|choice| Step::Beat { timer, choice }).collect()
    }

    /// A group of deciders that nothing can reach except what is in its queues already.
    fn independent_group(
        &self,
        state: &State,
        context: &EvalContext,
        internal: &[(Option<GroupIx>, Step)],
    ) -> Option<GroupIx> {
        let mut reached = vec![false; self.reachability.from_group.len()];
        let mut add = |set: &[bool], but: Option<GroupIx>| {
            for (group, is) in set.iter().enumerate().filter(|(group, _)| Some(*group) != but) {
                reached[group] |= is;
            }
        };
        let mut active: Vec<GroupIx> = internal.iter().filter_map(|(group, _)| *group).collect();
        active.sort_unstable();
        active.dedup();
        for group in &active {
            add(&self.reachability.from_group[*group], Some(*group));
        }
        for (_, step) in internal.iter().filter(|(group, _)| group.is_none()) {
            if let Step::Take { channel, .. } = step {
                add(&self.reachability.from_channel[*channel], None);
            }
        }
        for (id, instance, slot) in &self.layout.timers {
            if context.store.as_number(state.0[*slot]) > 0 && !self.is_down(state, *instance, context) {
                add(&self.reachability.from_source[&(*id, *instance)], None);
            }
        }
        for (client, inputs) in self.bounds.inputs.iter().enumerate() {
            for (port, _) in inputs.iter().skip(self.sent(state, client, context)) {
                let id = self.layout.inputs[port];
                let at = self.layout.at[self.layout.streams[id.index()].at.index()][client];
                add(&self.reachability.from_source[&(id, at)], None);
            }
        }
        active.into_iter().find(|group| !reached[*group])
    }

    fn sent(&self, state: &State, client: usize, context: &EvalContext) -> usize {
        usize::try_from(context.store.as_number(state.0[self.layout.sent[client]])).unwrap_or(usize::MAX)
    }

    pub(crate) fn next_input(
        &self,
        state: &State,
        client: usize,
        context: &EvalContext,
    ) -> Option<&(String, crate::Value)> {
        let input = self.bounds.inputs.get(client)?.get(self.sent(state, client, context))?;
        let is_down = || {
            let at = self.layout.streams[self.layout.inputs[&input.0].index()].at;
            self.is_down(state, self.layout.at[at.index()][client], context)
        };
        (state.0[self.layout.crashed] == Store::EMPTY || !is_down()).then_some(input)
    }

    /// Whether a queue may be emptied at once: it leads to no decider, and no crash can come in between.
    fn is_eager(&self, state: &State, channel: ChannelIx, context: &EvalContext) -> bool {
        let decided = self.reachability.group_of[channel].is_some() || self.layout.channels[channel].lossy;
        if decided || self.layout.mode == SchedulingMode::Turns || self.is_starting(state) {
            return false;
        }
        let ends = [self.layout.channels[channel].from, self.layout.channels[channel].to];
        if self.is_steered && self.layout.is_plan && self.has_queued_siblings(state, ends[1], &context.store) {
            return false;
        }
        // The partitions of a wrong plan can overtake one another in a stream that counts as ordered.
        let is_partition = |end: &InstanceIx| self.layout.program.parts(self.layout.instances[*end].location) > 1;
        let input = &self.layout.streams[self.layout.input(self.layout.channels[channel].id, 0).index()];
        if self.layout.is_plan && input.order != Order::None && ends.iter().any(is_partition) {
            return false;
        }
        let is_affected_now = |instance: &InstanceIx| {
            let crashed_by = &self.layout.instances[*instance].crashed_by;
            crashed_by
                .iter()
                .filter(|who| self.victims.contains(who))
                .any(|who| self.may_crash(state, context) || self.is_crashed(state, *who, context))
        };
        !ends.iter().any(is_affected_now)
    }
}
