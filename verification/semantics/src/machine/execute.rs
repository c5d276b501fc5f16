//! Executes one step: pushes elements through operators until all of them are in queues.

use super::{Decision, Machine, State, Step, StepEvent};
use crate::layout::{Channel, ChannelIx, InstanceIx, ObserverIx};
use crate::limits::PUSHES_MAX;
use crate::op::{self, Evaluator, addresses};
use crate::origin::Origin;
use crate::{EvalContext, Event, InterpretError, Store, ValueId};
use rustc_hash::FxHashMap;
use suki_ir::{Kind, Op, OperatorId, Shape};

/// The result of a step.
pub(crate) struct StepResult {
    pub state: State,
    pub events: Vec<Event>,
    pub decisions: Vec<Decision>,
    pub step_events: Vec<StepEvent>,
}

/// An element that has left an instance: through a hop or move, to a client, or to a disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Sent {
    /// The hop, move, output or `persist_to`.
    pub id: OperatorId,
    pub from: InstanceIx,
    pub to: InstanceIx,
    /// The element as it arrives.
    pub element: ValueId,
}

/// Executes one step.
pub(super) struct StepExecutor<'m, 'w, 'c> {
    pub machine: &'m Machine<'m>,
    pub state: State,
    pub context: &'w mut EvalContext<'c>,
    pub events: Vec<Event>,
    /// The decisions made, if they are recorded.
    pub decisions: Option<Vec<Decision>>,
    /// The decisions that the step has to make. Execution stops at the first other one, and leaves a meaningless state.
    pub expected: Option<&'m [Decision]>,
    /// The elements sent, if they are recorded.
    pub sent: Option<Vec<Sent>>,
    /// All parts of the step, if they are recorded.
    pub step_events: Option<Vec<StepEvent>>,
    /// Elements that readers still have to take. All results of one element are handled before the next element.
    pub pending: Vec<(OperatorId, usize, InstanceIx, ValueId, Origin)>,
    pushes: usize,
    /// The lane of the element that was taken from a queue last. All pending elements are made of that one.
    pub lane: ValueId,
    /// For each stream that carries the order of an `ordered_by`, the lane of its latest element. Its readers take that before the next.
    key_lanes: FxHashMap<OperatorId, ValueId>,
    /// The origin of the element that is being handled, which its results inherit.
    pub origin: Origin,
    /// The number of origins that the step has created.
    pub origins: u32,
    /// The elements that observers of siblings have taken, as entries of their locks.
    pub arrivals: Vec<(ObserverIx, Origin, ValueId)>,
    /// The instances whose marks or locks may have changed.
    pub touched: Vec<InstanceIx>,
}

impl<'m, 'w, 'c> StepExecutor<'m, 'w, 'c> {
    pub fn new(machine: &'m Machine<'_>, state: State, context: &'w mut EvalContext<'c>) -> Self {
        let (events, pending) = (Vec::new(), Vec::new());
        StepExecutor {
            machine,
            state,
            context,
            events,
            decisions: None,
            expected: None,
            sent: None,
            step_events: None,
            pending,
            pushes: 0,
            lane: Store::UNIT,
            key_lanes: FxHashMap::default(),
            origin: Origin::default(),
            origins: 0,
            arrivals: Vec::new(),
            touched: Vec::new(),
        }
    }

    /// Performs the first part of a step.
    pub fn begin(&mut self, step: &Step) -> Result<(), InterpretError> {
        match step {
            Step::Send { client } => self.send(*client as usize)?,
            Step::Take { channel, position } => self.take_from(*channel, *position)?,
            Step::Tick { tick, instance } => self.tick(*tick, *instance)?,
            Step::Beat { timer, choice } => self.fire_timer(*timer, *choice)?,
            Step::Crash { who } => self.crash(*who),
            Step::Restart { who } => self.restart(*who)?,
            Step::Lose { channel, position } => self.lose(*channel, *position),
        }
        Ok(())
    }

    /// Empties the queues that lead to no decider.
    pub fn complete(&mut self) -> Result<(), InterpretError> {
        self.run()?;
        self.continue_start()?;
        while !self.has_diverged()
            && let Some(channel) = self.eager()
        {
            self.take_from(channel, 0)?;
            self.run()?;
        }
        if !self.has_diverged() {
            self.update_locks();
            self.machine.symmetry.canonical(&mut self.state, &mut self.context.store);
        }
        Ok(())
    }

    /// Completes the step, and returns its result.
    pub fn finish(mut self) -> Result<StepResult, InterpretError> {
        self.complete()?;
        let (decisions, step_events) = (self.decisions.unwrap_or_default(), self.step_events.unwrap_or_default());
        Ok(StepResult { state: self.state, events: self.events, decisions, step_events })
    }

    /// Returns whether the step has made a decision that was not expected.
    fn has_diverged(&self) -> bool {
        matches!((self.expected, &self.decisions), (Some(expected), Some(made)) if !expected.starts_with(made))
    }

    fn eager(&self) -> Option<ChannelIx> {
        let waits = |ix: &ChannelIx| self.state.0[self.machine.layout.channels[*ix].slot] != Store::EMPTY;
        let channels = 0..self.machine.layout.channels.len();
        channels.filter(waits).find(|ix| self.machine.is_eager(&self.state, *ix, self.context))
    }

    pub(crate) fn log_event(&mut self, event: StepEvent) {
        if let Some(step_events) = &mut self.step_events {
            step_events.push(event);
        }
    }

    /// Records an observable event.
    pub fn show(&mut self, event: Event) {
        if self.step_events.is_some() {
            self.log_event(StepEvent::Observed(event.clone()));
        }
        self.events.push(event);
    }

    pub fn send(&mut self, client: usize) -> Result<(), InterpretError> {
        let machine = self.machine;
        let Some((port, element)) = machine.next_input(&self.state, client, self.context) else { return Ok(()) };
        let (id, slot) = (machine.layout.inputs[port], machine.layout.sent[client]);
        let sent = self.context.store.as_number(self.state.0[slot]);
        self.state.0[slot] = self.context.store.number(sent + 1);
        let element = self.context.store.keep(element);
        let client_number = u32::try_from(client).unwrap_or(u32::MAX);
        self.show(Event::In { client: client_number, port: port.clone(), element });
        let at = machine.layout.at[machine.layout.streams[id.index()].at.index()][client];
        self.emit_new(id, at, element);
        self.run()
    }

    pub(crate) fn fire_timer(&mut self, timer: usize, choice: usize) -> Result<(), InterpretError> {
        let machine = self.machine;
        let (id, instance, slot) = machine.layout.timers[timer];
        let left = self.context.store.as_number(self.state.0[slot]);
        self.log_event(StepEvent::TimerFired { timer, choice });
        self.state.0[slot] = self.context.store.number(left.saturating_sub(1));
        let element = match machine.layout.op(id) {
            Op::Random { .. } => self.context.store.number(machine.bounds.randoms[choice]),
            _ => Store::UNIT,
        };
        self.emit_new(id, instance, element);
        self.run()
    }

    /// Clears the state of a member and its helpers, and all messages to them. Writes that are under way may still
    /// reach the disk.
    pub fn crash(&mut self, who: usize) {
        let (machine, layout) = (self.machine, &self.machine.layout);
        let (location, member) = machine.bounds.crashes[who].clone();
        self.show(Event::Crash { location, member });
        self.forget_client(who);
        let number = self.context.store.number(who as u64);
        let crashed = self.context.store.set_with(self.state.0[layout.crashed], number);
        self.state.0[layout.crashed] = crashed.unwrap_or(self.state.0[layout.crashed]);
        self.update_doomed(None);
        let kept = layout.slots.iter().map(|((_, instance), slot)| (*instance, *slot));
        let due = layout.due.iter().map(|((_, instance), slot)| (*instance, *slot));
        let timers = layout.timers.iter().map(|(_, instance, slot)| (*instance, *slot));
        let lines = layout.channels.iter().filter(|channel| !layout.disks.contains_key(&(channel.id, channel.to)));
        let lines = lines.map(|channel| (channel.to, channel.slot));
        let locks = layout.observers.all.iter().map(|observer| (observer.instance, observer.lock));
        let slots = kept.chain(due).chain(timers).chain(lines).chain(locks);
        for (_, slot) in slots.filter(|(ix, _)| machine.is_affected(*ix, who)) {
            self.state.0[slot] = Store::EMPTY;
        }
    }

    /// Restarts a member and its helpers with the contents of the disk.
    pub fn restart(&mut self, who: usize) -> Result<(), InterpretError> {
        let (machine, layout) = (self.machine, &self.machine.layout);
        let (location, member) = machine.bounds.crashes[who].clone();
        self.show(Event::Restart { location, member });
        let (was, is) = (self.context.store.number(who as u64), machine.bounds.crashes.len() + who);
        let crashed = self.context.store.items(self.state.0[layout.crashed]);
        let others: Vec<ValueId> = crashed.iter().copied().filter(|other| *other != was).collect();
        let (others, back) = (self.context.store.list(&others), self.context.store.number(is as u64));
        self.state.0[layout.crashed] = self.context.store.set_with(others, back).unwrap_or(others);
        let is_selected = |instance| machine.is_affected(instance, who);
        for channel in layout.channels.iter().filter(|channel| is_selected(channel.to)) {
            self.state.0[channel.slot] = Store::EMPTY;
        }
        machine.initialize(&mut self.state, is_selected, self.context)?;
        self.forget_unseen(who);
        self.start(Some(who));
        self.run()
    }

    pub fn lose(&mut self, channel: ChannelIx, position: usize) {
        let (.., element) = self.remove(channel, position);
        self.log_event(StepEvent::Lose { channel, element });
        self.update_doomed(Some(&self.machine.layout.channels[channel]).filter(|it| !it.lossy).map(|it| it.from));
    }

    /// Takes an element from a queue. It changes nothing if the element conflicts with siblings at a partitioned `scan`.
    pub(crate) fn take_from(&mut self, channel: ChannelIx, position: usize) -> Result<(), InterpretError> {
        let layout = &self.machine.layout;
        let Channel { id, position: argument, to, .. } = layout.channels[channel];
        if self.conflicts_with_siblings(channel, position) {
            return Ok(());
        }
        let (lane, origin, element) = self.remove(channel, position);
        let origin = origin.unwrap_or_else(|| self.new_origin());
        (self.lane, self.origin) = (lane, origin);
        if layout.channels[channel].has_key_lanes {
            self.key_lanes.insert(argument.map_or(id, |argument| layout.input(id, argument)), lane);
        }
        self.log_event(StepEvent::Take { channel, element });
        match argument {
            Some(argument) => {
                let followers = layout.followers.get(&(id, argument)).into_iter().flatten();
                self.pending.push((id, argument, to, element, origin));
                self.pending.extend(followers.map(|reader| (reader.id, reader.position, to, element, origin)));
            }
            None => self.emit(id, to, element),
        }
        self.run()?;
        self.finish_event(id, to)
    }

    /// Removes an element from a queue, and returns it after its lane and its origin.
    fn remove(&mut self, channel: ChannelIx, position: usize) -> (ValueId, Option<Origin>, ValueId) {
        let channel = &self.machine.layout.channels[channel];
        let (rest, item) = self.context.store.taken(self.state.0[channel.slot], position);
        self.state.0[channel.slot] = rest;
        let (origin, (lane, element)) =
            (self.context.store.unmarked(item).0, channel.opened(item, &self.context.store));
        if origin.is_some() {
            self.touch(channel.to);
        }
        (lane, origin, element)
    }

    pub fn evaluator(&mut self, id: OperatorId, instance: InstanceIx) -> Evaluator<'_, 'c> {
        let me = self.context.store.number(self.machine.layout.instances[instance].member.into());
        self.context.part = self.machine.layout.instances[instance].part;
        Evaluator { context: self.context, operator: &self.machine.layout.operators[id.index()], me }
    }

    /// Calls `work` with the state of an operator.
    pub(crate) fn with_slot<T>(
        &mut self,
        id: OperatorId,
        instance: InstanceIx,
        work: impl FnOnce(&mut Evaluator, &mut ValueId) -> Result<T, InterpretError>,
    ) -> Result<T, InterpretError> {
        let slot = self.machine.layout.slots.get(&(id, instance)).copied();
        let mut kept = slot.map_or(Store::EMPTY, |slot| self.state.0[slot]);
        let result = work(&mut self.evaluator(id, instance), &mut kept)?;
        if let Some(slot) = slot {
            self.state.0[slot] = kept;
        }
        Ok(result)
    }

    /// Passes an element without siblings to all readers of a stream.
    pub(crate) fn emit_new(&mut self, id: OperatorId, instance: InstanceIx, x: ValueId) {
        self.origin = self.new_origin();
        self.emit(id, instance, x);
    }

    /// Passes an element to all readers of a stream.
    pub fn emit(&mut self, id: OperatorId, instance: InstanceIx, x: ValueId) {
        for reader in &self.machine.layout.readers[id.index()] {
            if reader.waits {
                self.record_sent(reader.id, instance, instance, x);
                self.queue((reader.id, Some(reader.position), instance, instance), x);
            } else {
                self.pending.push((reader.id, reader.position, instance, x, self.origin));
            }
        }
    }

    fn record_sent(&mut self, id: OperatorId, from: InstanceIx, to: InstanceIx, element: ValueId) {
        if let Some(sent) = &mut self.sent {
            sent.push(Sent { id, from, to, element });
        }
    }

    fn queue(&mut self, line: (OperatorId, Option<usize>, InstanceIx, InstanceIx), x: ValueId) {
        let Some(channel) = self.machine.layout.channel_ids.get(&line) else { return };
        let channel = &self.machine.layout.channels[*channel];
        if self.machine.is_down(&self.state, channel.to, self.context) {
            return;
        }
        let lane = if channel.has_lanes { self.lane_on(channel, x) } else { Store::UNIT };
        let list = self.state.0[channel.slot];
        self.state.0[channel.slot] = channel.with(list, (lane, self.origin), x, &mut self.context.store);
        if channel.is_marked {
            self.touch(channel.to);
        }
    }

    /// The lane of an element on a queue that keeps the order of each sender.
    fn lane_on(&mut self, channel: &Channel, x: ValueId) -> ValueId {
        let (layout, store) = (&self.machine.layout, &mut self.context.store);
        let input = layout.input(channel.id, channel.position.unwrap_or(0));
        let mut lane = match self.key_lanes.get(&input) {
            Some(lane) => *lane,
            None if layout.delivery.by_sender[input.index()] => self.lane,
            None => Store::UNIT,
        };
        if channel.position.is_none() && layout.at[layout.instances[channel.from].location.index()].len() > 1 {
            let from = store.number(channel.from as u64);
            lane = store.pair(lane, from);
        }
        let stream = if channel.position.is_some() { input } else { channel.id };
        if matches!(layout.streams[stream.index()].shape, Shape::Keyed | Shape::RunningKeyed) && !channel.has_key_lanes
        {
            lane = store.pair(lane, store.component(x, 0));
        }
        lane
    }

    pub fn run(&mut self) -> Result<(), InterpretError> {
        self.pending.reverse();
        while !self.has_diverged()
            && let Some((id, position, instance, x, origin)) = self.pending.pop()
        {
            self.origin = origin;
            self.pushes += 1;
            if self.pushes > PUSHES_MAX {
                return Err(InterpretError::new(format!("one step pushes more than {PUSHES_MAX} elements")));
            }
            let others = self.pending.len();
            self.take(id, position, instance, x)?;
            self.pending[others..].reverse();
        }
        Ok(())
    }

    /// An operator outside of ticks takes an element.
    fn take(
        &mut self,
        id: OperatorId,
        position: usize,
        instance: InstanceIx,
        x: ValueId,
    ) -> Result<(), InterpretError> {
        let layout = &self.machine.layout;
        if layout.decides(id) {
            self.log_event(StepEvent::Decided { id, position, instance, element: x });
        }
        match layout.op(id).kind() {
            Kind::Hop | Kind::Move => return self.leave(id, instance, x),
            Kind::Sink if self.sent.is_some() => return self.reply(id, instance, x),
            Kind::Sink => return self.output(id, instance, x),
            _ => {}
        }
        if layout.keys_in_order[id.index()] {
            self.continue_key_lane(id, position, x);
        }
        if let Op::Barrier(step) = layout.op(id) {
            let made = self.barrier((id, *step), position, instance, x);
            self.emit_results(id, instance, made);
            return Ok(());
        }
        if let Some(decisions) = self.decisions.as_mut().filter(|_| layout.decides(id)) {
            decisions.push(self.machine.decision(id, instance, x));
            if self.has_diverged() {
                return Ok(());
            }
        }
        if let Some(disk) = layout.disks.get(&(id, instance)) {
            self.state.0[*disk] = self.context.store.push(self.state.0[*disk], x);
            if self.machine.is_down(&self.state, instance, self.context) {
                return Ok(());
            }
        }
        let x = self.arrive(id, instance, x);
        let (made, grows) = self.with_slot(id, instance, |evaluator, slot| {
            let before = *slot;
            // A running value counts as changed after each element, a lattice only if it has grown.
            let is_another = evaluator.operator.running.is_some();
            Ok((op::outside(evaluator, slot, position, x)?, is_another || *slot != before))
        })?;
        if !grows && matches!(layout.op(id), Op::Join { .. } | Op::Quorum { .. }) {
            self.log_event(StepEvent::Ignored);
        }
        if let Op::Snapshot(tick) = layout.op(id)
            && let Some(slot) = layout.due.get(&(*tick, instance)).filter(|_| grows)
        {
            self.state.0[*slot] = self.context.store.list(&[Store::UNIT]);
        }
        self.emit_results(id, instance, made);
        Ok(())
    }

    /// Sets the lane of the results of an operator that carries the order of an `ordered_by`, for its input `x`.
    fn continue_key_lane(&mut self, id: OperatorId, position: usize, x: ValueId) {
        let (layout, store) = (&self.machine.layout, &mut self.context.store);
        // An element without a lane is in order only with equal ones.
        let lane = self.key_lanes.get(&layout.input(id, position)).copied().unwrap_or(x);
        let lane = match layout.op(id) {
            Op::Values => store.component(x, 0),
            Op::Union => {
                let position = store.number(position as u64);
                store.pair(lane, position)
            }
            _ => lane,
        };
        self.key_lanes.insert(id, lane);
    }

    /// Passes the results of an operator for one element to its readers.
    fn emit_results(&mut self, id: OperatorId, instance: InstanceIx, made: Vec<ValueId>) {
        let layout = &self.machine.layout;
        let origin = match layout.op(id) {
            Op::PersistTo { .. } => self.new_origin(),
            Op::Unordered => self.detached(self.origin),
            _ => self.origin,
        };
        // These operators may emit the results of several earlier elements at once.
        let unpacks = layout.is_plan && matches!(layout.op(id), Op::FlatMap(_) | Op::Barrier(_));
        let is_ranked = unpacks && origin.rank == 0 && made.len() > 1;
        for (x, rank) in made.into_iter().zip(1..) {
            self.origin = if is_ranked { Origin { rank, ..origin } } else { origin };
            self.emit(id, instance, x);
        }
    }

    /// Sends an element along a hop or move.
    fn leave(&mut self, id: OperatorId, from: InstanceIx, x: ValueId) -> Result<(), InterpretError> {
        let layout = &self.machine.layout;
        let Some(to) = layout.op(id).target() else { return Ok(()) };
        let domain = layout.program.root_of(layout.instances[from].location);
        let (kind, parts) = (&layout.program.location(domain).kind, layout.program.parts(to));
        let member = layout.instances[from].member;
        let (member, part, arrived) = addresses(&mut self.evaluator(id, from), kind, member, parts, x)?;
        for instance in layout.instances_of(to, member, part) {
            self.record_sent(id, from, instance, arrived);
            self.queue((id, None, from, instance), arrived);
        }
        Ok(())
    }

    /// Delivers an element to its client at once.
    fn reply(&mut self, id: OperatorId, from: InstanceIx, x: ValueId) -> Result<(), InterpretError> {
        if let Some(to) = self.machine.receiver(id, x, &self.context.store) {
            self.record_sent(id, from, to, self.context.store.component(x, 1));
        }
        Ok(())
    }
}
