//! Assigns instances, channels and slots of the state to a program, before its first step.

mod bundles;
mod instances;
mod observers;
mod readers;
mod role;

use crate::limits::CHANNELS_MAX;
use crate::op::{Function, ResolvedOperator, keeps};
use crate::{Bounds, EvalContext, InterpretError};
use bundles::{Followers, share_queues};
use instances::{instances, recover};
use observers::Observers;
pub(crate) use observers::{MarkedSlot, Observer, ObserverIx, Rule};
use readers::{decides, is_recovered, readers, sends_sequences};
use role::Partitioned;
pub(crate) use role::Role;
use rustc_hash::FxHashMap;
use suki_ir::delivery::{Delivery, keys_in_order};
use suki_ir::{Clause, Kind, LocationId, Op, OperatorId, Order, Program, Shape, Stream, TickId, View};

/// Position in `Layout::instances`.
pub(crate) type InstanceIx = usize;
/// Position in `Layout::channels`.
pub(crate) type ChannelIx = usize;
/// Position in a state.
pub(crate) type SlotIx = usize;

/// One running copy of a location: a member, or a part of a member's helper.
#[derive(Clone, Debug)]
pub(crate) struct Instance {
    pub location: LocationId,
    pub member: u32,
    pub part: u32,
    /// The crashes that stop it: positions in the list of the bounds.
    pub crashed_by: Vec<usize>,
}

/// A reader of a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Reader {
    pub id: OperatorId,
    pub position: usize,
    /// Whether elements are queued before it, because it chooses when it takes them.
    pub waits: bool,
}

/// A queue: between the two ends of a hop or move, or before a reader that chooses when it takes elements.
#[derive(Clone, Debug)]
pub(crate) struct Channel {
    /// The hop or move; or the reader, with the position of the argument.
    pub id: OperatorId,
    pub position: Option<usize>,
    pub from: InstanceIx,
    pub to: InstanceIx,
    /// The order that the queue keeps.
    pub order: Order,
    /// Whether it keeps the order of each sender. Its items are then pairs of a lane and an element, ordered per key.
    pub has_lanes: bool,
    /// Whether these lanes are the keys of an `ordered_by`, of which a crash leaves prefixes.
    pub has_key_lanes: bool,
    /// Whether elements may be lost on it.
    pub lossy: bool,
    /// Whether its items may be marked with their origin, because they reach an observer of siblings.
    pub is_marked: bool,
    /// The observers that its elements reach without another queue, except ticks. Their locks may hold an element back.
    pub gates: Vec<ObserverIx>,
    pub slot: SlotIx,
}

/// A tick domain: its operators in dependency order.
#[derive(Clone, Debug, Default)]
pub(crate) struct Domain {
    pub order: Vec<OperatorId>,
    pub batches: Vec<OperatorId>,
}

/// An output, and what is observed of it.
#[derive(Clone, Debug)]
pub(crate) struct Port {
    pub id: OperatorId,
    pub name: String,
    pub view: View,
    pub slot: SlotIx,
}

/// When elements are queued before an operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SchedulingMode {
    /// Before each operator that chooses when it takes elements: all interleavings are possible.
    Interleaved,
    /// Before writes to disk only: a process handles all that has arrived in one turn, in the order of arrival.
    Turns,
}

/// The parts of a program that are the same in all states.
pub(crate) struct Layout<'p> {
    pub program: &'p Program,
    pub mode: SchedulingMode,
    /// Whether the program has the [`Role::Plan`].
    pub is_plan: bool,
    pub streams: Vec<Stream>,
    pub operators: Vec<ResolvedOperator>,
    pub instances: Vec<Instance>,
    /// By location, its instances; members first.
    pub at: Vec<Vec<InstanceIx>>,
    pub readers: Vec<Vec<Reader>>,
    pub followers: Followers,
    pub delivery: Delivery,
    /// By operator: whether its stream carries the order of an `ordered_by`.
    pub keys_in_order: Vec<bool>,
    pub observers: Observers,
    pub channels: Vec<Channel>,
    pub channel_ids: FxHashMap<(OperatorId, Option<usize>, InstanceIx, InstanceIx), ChannelIx>,
    pub slots: FxHashMap<(OperatorId, InstanceIx), SlotIx>,
    pub ticks: Vec<Domain>,
    /// For ticks without batches: whether a snapshot has changed.
    pub due: FxHashMap<(TickId, InstanceIx), SlotIx>,
    /// By `persist_to` and instance: the log on disk, if some location recovers from it.
    pub disks: FxHashMap<(OperatorId, InstanceIx), SlotIx>,
    /// Timers and random sources, with the slot that counts the remaining firings.
    pub timers: Vec<(OperatorId, InstanceIx, SlotIx)>,
    /// By client: how many of its inputs it has sent.
    pub sent: Vec<SlotIx>,
    pub inputs: FxHashMap<String, OperatorId>,
    pub outputs: Vec<Port>,
    /// By crash in the bounds' list: whether all affected locations recover.
    pub recovers: Vec<bool>,
    /// The crashes so far, as positions in the bounds' list. Behind its end: members that have restarted.
    pub crashed: SlotIx,
    /// In a source: the senders whose elements were lost ahead of their crash. It is not quiescent until they have crashed.
    pub doomed: Option<SlotIx>,
    /// If the program has a `source_iter`: the instances that are in their start phase.
    pub starting: Option<SlotIx>,
    /// By operator: whether it chooses when it takes elements.
    decides: Vec<bool>,
    /// Number of slots in a state.
    pub len: usize,
}

impl<'p> Layout<'p> {
    /// Lays out a program.
    pub fn of(
        program: &'p Program,
        bounds: &Bounds,
        (mode, role): (SchedulingMode, Role),
        context: &mut EvalContext,
    ) -> Result<Self, InterpretError> {
        let (streams, diagnostics) = suki_ir::infer(program);
        if let Some(error) = diagnostics.iter().find(|diagnostic| diagnostic.is_error()) {
            return Err(InterpretError::new(format!("the program has errors: {}", error.message)));
        }
        let (clients, keys_in_order) = (bounds.inputs.len().max(1), keys_in_order(program, &streams));
        let views: Vec<(OperatorId, View, bool)> = program
            .operator_ids()
            .filter_map(|id| match &program.operator(id).op {
                Op::Output { port, .. } => {
                    let input = program.operator(id).inputs[0].index();
                    let order = streams[input].order;
                    let view = view(program, bounds, port, &streams[input], keys_in_order[input]);
                    Some((id, view, view == View::Sequence && order != Order::Total))
                }
                _ => None,
            })
            .collect();
        // If an order is observed that the stream does not have, elements may leave in any order.
        let races = |id: OperatorId| views.iter().any(|(output, _, races)| *output == id && *races);
        let is_recovered = |id: OperatorId| !bounds.crashes.is_empty() && is_recovered(program, id);
        let is_free = mode == SchedulingMode::Interleaved;
        let decides = program
            .operator_ids()
            .map(|id| decides(&program.operator(id).op) || (is_free && (races(id) || is_recovered(id))));
        let mut decides: Vec<bool> = decides.collect();
        suki_ir::barrier::Gathered::all(program).for_each(|gathered| decides[gathered.order().index()] = false);
        let (instances, at) = instances(program, bounds, clients)?;
        let partitioned = Partitioned::of(role);
        let delivery =
            Delivery::without(program, &streams, |id| partitioned.waives_sender_order(program, &streams, id));
        let mut readers = readers(program, &streams, (mode, &delivery, &keys_in_order), &decides);
        let followers =
            if is_free { share_queues(program, &streams, &delivery, &mut readers) } else { Followers::default() };
        let mut layout = Layout {
            program,
            mode,
            is_plan: matches!(role, Role::Plan),
            operators: Vec::new(),
            readers,
            followers,
            delivery,
            keys_in_order,
            observers: Observers::default(),
            ticks: (0..program.ticks.len()).map(|tick| domain(program, &streams, TickId::new(tick))).collect(),
            streams,
            recovers: (0..bounds.crashes.len()).map(|who| recover(program, &instances, who)).collect(),
            instances,
            at,
            channels: Vec::new(),
            channel_ids: FxHashMap::default(),
            slots: FxHashMap::default(),
            due: FxHashMap::default(),
            disks: FxHashMap::default(),
            timers: Vec::new(),
            sent: Vec::new(),
            inputs: FxHashMap::default(),
            outputs: Vec::new(),
            crashed: 0,
            doomed: None,
            starting: None,
            decides,
            len: 1,
        };
        for id in program.operator_ids() {
            let operator = layout.resolve(id, context);
            layout.operators.push(operator);
        }
        if is_free && program.operators.iter().any(|operator| matches!(operator.op, Op::SourceIter { .. })) {
            layout.starting = Some(layout.slot());
        }
        layout.doomed = matches!(role, Role::SourceOf(_)).then(|| layout.slot());
        layout.sent = (0..clients).map(|_| layout.slot()).collect();
        for id in program.operator_ids() {
            layout.place(id, &views)?;
        }
        if is_free {
            layout.place_observers(&partitioned);
        }
        Ok(layout)
    }

    fn slot(&mut self) -> SlotIx {
        self.len += 1;
        self.len - 1
    }

    pub fn op(&self, id: OperatorId) -> &'p Op {
        &self.program.operator(id).op
    }

    pub fn input(&self, id: OperatorId, position: usize) -> OperatorId {
        self.program.operator(id).inputs[position]
    }

    /// The location at which an operator runs; for hops and outputs, that of the sender.
    pub fn runs_at(&self, id: OperatorId) -> LocationId {
        match self.op(id).kind() {
            Kind::Hop | Kind::Move | Kind::Sink => self.streams[self.input(id, 0).index()].at,
            _ => self.streams[id.index()].at,
        }
    }

    fn resolve(&self, id: OperatorId, context: &mut EvalContext) -> ResolvedOperator {
        let op = self.op(id);
        let mut functions = Vec::new();
        // Log statements and connectors have no meaning here.
        let called =
            if matches!(op, Op::Inspect(_) | Op::Read { .. } | Op::Write(_)) { Vec::new() } else { op.closures() };
        for (position, closure) in called.into_iter().enumerate() {
            let asks = closure.mentions("self_id");
            let known = context.closures().function(self.program, id, position, closure);
            functions.push(known.map(|id| Function { id, asks }));
        }
        let first = self.program.operator(id).inputs.first().map(|input| &self.streams[input.index()]);
        if let (Op::Scan { .. }, Some(&Ok(step))) = (op, functions.last())
            && let Some(id) = context.closures().with_ids(step.id)
        {
            functions.push(Ok(Function { id, ..step }));
        }
        let keyed = first.is_some_and(|stream| stream.shape == Shape::Keyed);
        let divided = op.target().or((!keyed).then(|| self.runs_at(id)));
        let running = match op {
            Op::Snapshot(_) if first.is_some_and(|stream| stream.shape.is_running()) => {
                Some(Box::new(self.resolve(self.input(id, 0), context)))
            }
            _ => None,
        };
        let among = match op {
            Op::Deal { among } => self.program.members(*among),
            _ => 0,
        };
        ResolvedOperator {
            op: op.clone(),
            functions,
            keyed,
            order: self.kept_order(id),
            running,
            joins_later: self.mode == SchedulingMode::Interleaved
                && matches!(op, Op::Merge)
                && self.is_for_snapshots(id),
            among,
            partitions: divided
                .map_or((1, false), |at| (self.program.parts(at), self.program.location(at).wishes.striped)),
            element: first.map_or(suki_ir::Ty::Unknown, |stream| stream.element.clone()),
        }
    }

    fn is_for_snapshots(&self, id: OperatorId) -> bool {
        self.readers[id.index()].iter().all(|reader| matches!(self.op(reader.id), Op::Snapshot(_)))
    }

    /// The order in which elements of a stream are kept.
    fn kept_order(&self, id: OperatorId) -> Order {
        match self.mode {
            SchedulingMode::Interleaved => self.streams[id.index()].order,
            SchedulingMode::Turns => Order::Total,
        }
    }

    /// Allocates the slots and channels of one operator.
    fn place(&mut self, id: OperatorId, views: &[(OperatorId, View, bool)]) -> Result<(), InterpretError> {
        let (op, here) = (self.op(id), self.at[self.runs_at(id).index()].clone());
        let in_tick = self.streams[id.index()].clock.is_some();
        if keeps(op, in_tick) {
            for instance in &here {
                let slot = self.slot();
                self.slots.insert((id, *instance), slot);
            }
        }
        match op {
            Op::Input { port, .. } => {
                self.inputs.insert(port.clone(), id);
            }
            Op::Output { port, .. } => {
                let slot = self.slot();
                if let Some((_, view, _)) = views.iter().find(|(output, ..)| *output == id) {
                    self.outputs.push(Port { id, name: port.clone(), view: *view, slot });
                }
            }
            Op::PersistTo { .. } if self.decides(id) => {
                for instance in &here {
                    let slot = self.slot();
                    self.disks.insert((id, *instance), slot);
                }
            }
            Op::Interval { .. } | Op::Random { .. } => {
                for instance in &here {
                    let slot = self.slot();
                    self.timers.push((id, *instance, slot));
                }
            }
            Op::Snapshot(tick) if self.ticks[tick.index()].batches.is_empty() => {
                for instance in &here {
                    if !self.due.contains_key(&(*tick, *instance)) {
                        let slot = self.slot();
                        self.due.insert((*tick, *instance), slot);
                    }
                }
            }
            _ => {}
        }
        if let Some(to) = op.target() {
            for from in &here {
                for to in self.at[to.index()].clone() {
                    let within = op.kind() != Kind::Move || self.instances[*from].member == self.instances[to].member;
                    if within {
                        self.channel((id, None), (*from, to), id, true)?;
                    }
                }
            }
        }
        for reader in self.readers[id.index()].clone().into_iter().filter(|reader| reader.waits) {
            let is_shared = self.followers.contains_key(&(reader.id, reader.position));
            let in_order = is_shared || self.delivery.takes_in_order[reader.id.index()];
            for instance in self.at[self.streams[id.index()].at.index()].clone() {
                self.channel((reader.id, Some(reader.position)), (instance, instance), id, in_order)?;
            }
        }
        Ok(())
    }

    /// Adds a queue for the elements of `stream`. With `in_order`, it keeps the order of each sender if the stream has one.
    fn channel(
        &mut self,
        (id, position): (OperatorId, Option<usize>),
        (from, to): (InstanceIx, InstanceIx),
        stream: OperatorId,
        in_order: bool,
    ) -> Result<(), InterpretError> {
        if self.channels.len() >= CHANNELS_MAX {
            return Err(InterpretError::needing_compiled_code(format!(
                "more than {CHANNELS_MAX} channels between instances"
            )));
        }
        let slot = self.slot();
        let lossy = position.is_none() && self.program.may_lose(&self.streams, id);
        let is_free = self.mode == SchedulingMode::Interleaved;
        let has_lanes = is_free && in_order && self.delivery.by_sender[stream.index()];
        // Only a queue at the side of a bundle stands before an operator that ignores order and chooses nothing.
        let is_side = is_free && position.is_some() && !in_order && !self.decides(id);
        let order = match (has_lanes, is_side) {
            _ if position.is_none() && sends_sequences(self.program, &self.streams, id) => Order::Total,
            (true, _) => Order::PerKey,
            (false, true) => Order::None,
            // A running value passes its inputs on to its snapshots, so they have the order of these inputs.
            (false, false)
                if self.op(stream).kind() == Kind::Aggregate
                    && !in_order
                    && self.streams[stream.index()].shape.is_running() =>
            {
                self.kept_order(self.input(stream, 0))
            }
            (false, false) => self.kept_order(stream),
        };
        self.channel_ids.insert((id, position, from, to), self.channels.len());
        let (is_marked, gates) = (false, Vec::new());
        let has_key_lanes = has_lanes && self.keys_in_order[stream.index()];
        self.channels.push(Channel {
            id,
            position,
            from,
            to,
            order,
            has_lanes,
            has_key_lanes,
            lossy,
            is_marked,
            gates,
            slot,
        });
        Ok(())
    }

    /// Whether an operator chooses when it takes elements.
    pub fn decides(&self, id: OperatorId) -> bool {
        self.decides[id.index()]
    }

    /// The instances of a location for one member and part; none means all.
    pub(crate) fn instances_of(&self, at: LocationId, member: Option<u32>, part: Option<u32>) -> Vec<InstanceIx> {
        let fits = |ix: &&InstanceIx| {
            let instance = &self.instances[**ix];
            member.is_none_or(|member| member == instance.member) && part.is_none_or(|part| part == instance.part)
        };
        self.at[at.index()].iter().filter(fits).copied().collect()
    }
}

/// The observed view of an output: that of the bounds or the workload, else the order that its stream has.
///
/// An output that is ordered by key is seen as a sequence. The queue before it reorders the elements of different keys.
fn view(program: &Program, bounds: &Bounds, port: &str, stream: &Stream, is_ordered_by_key: bool) -> View {
    let declared = program.clauses().filter_map(|clause| match clause {
        Clause::Observe { port, view } => Some((port.as_str(), *view)),
        _ => None,
    });
    let mut views = declared.chain(bounds.views.iter().map(|(port, view)| (port.as_str(), *view)));
    match views.rfind(|(other, _)| *other == port).map(|(_, view)| view) {
        // The text does not say which key is meant; a total order keeps the order of every key.
        Some(View::PerKey) if stream.order == Order::Total => View::Sequence,
        // The sequences of several members have no common order.
        None if stream.order == Order::Total
            && program.location(program.root_of(stream.at)).kind == suki_ir::LocationKind::Process =>
        {
            View::Sequence
        }
        Some(View::PerKey) | None if is_ordered_by_key => View::Sequence,
        Some(View::PerKey) | None => View::Bag,
        Some(view) => view,
    }
}

/// The operators of a tick in dependency order.
fn domain(program: &Program, streams: &[Stream], tick: TickId) -> Domain {
    let inside = |id: &OperatorId| streams[id.index()].clock == Some(tick);
    let mut domain = Domain::default();
    let mut left: Vec<OperatorId> = program.operator_ids().filter(inside).collect();
    let starts = |op: &Op| matches!(op, Op::Batch(_) | Op::Snapshot(_) | Op::FirstTick(_) | Op::DeferTick { .. });
    while !left.is_empty() {
        let before = left.len();
        left.retain(|id| {
            let operator = program.operator(*id);
            let made = |input: &OperatorId| !inside(input) || domain.order.contains(input);
            let ready = starts(&operator.op) || operator.inputs.iter().all(made);
            if ready {
                domain.order.push(*id);
            }
            !ready
        });
        assert!(left.len() < before, "a checked program has a `defer_tick` on every cycle within a tick");
    }
    domain.batches =
        domain.order.iter().copied().filter(|id| matches!(program.operator(*id).op, Op::Batch(_))).collect();
    domain
}
