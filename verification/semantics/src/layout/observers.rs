//! The *observers* of [siblings](crate::origin): the ticks, and each `arrival_order` that chooses the order of a `scan`.
//!
//! An observer has a *lock*, which lists the elements that it has taken and whose siblings are still in queues before it.

use super::role::Partitioned;
use super::{ChannelIx, InstanceIx, Layout, SlotIx};
use rustc_hash::{FxHashMap, FxHashSet};
use suki_ir::reach::reached;
use suki_ir::{Kind, Op, OperatorId, Order, Shape, TickId};

/// Position in `Observers::all`.
pub(crate) type ObserverIx = usize;

/// The action that a lock prevents.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Rule {
    /// The tick does not run.
    Tick,
    /// No other element is taken.
    Unkeyed,
    /// No other element with the key of the siblings is taken.
    Keyed,
    /// No element is taken that conflicts with siblings on both sides of it at these scans, which a plan partitions.
    Partitioned(Vec<OperatorId>),
}

/// An observer at one instance.
#[derive(Debug)]
pub(crate) struct Observer {
    /// The `arrival_order`, or the first entry of the tick.
    pub id: OperatorId,
    pub instance: InstanceIx,
    pub rule: Rule,
    pub lock: SlotIx,
    /// The queues from which siblings reach it.
    pub queues: Vec<ChannelIx>,
    /// The queue directly before an `arrival_order`.
    pub own: Option<ChannelIx>,
}

/// A queue, batch or lock whose items may be marked with their origin.
#[derive(Debug)]
pub(crate) struct MarkedSlot {
    pub slot: SlotIx,
    pub is_bag: bool,
    /// The observers for which the marks matter.
    pub observers: Vec<ObserverIx>,
}

/// The observers of a program.
#[derive(Debug, Default)]
pub(crate) struct Observers {
    pub all: Vec<Observer>,
    /// By `arrival_order`, `batch` or `snapshot`, and instance.
    pub of_operator: FxHashMap<(OperatorId, InstanceIx), ObserverIx>,
    pub of_tick: FxHashMap<(TickId, InstanceIx), ObserverIx>,
    /// The ticks whose results reach an observer.
    pub traced: FxHashSet<TickId>,
    /// By instance.
    pub slots: FxHashMap<InstanceIx, Vec<MarkedSlot>>,
    /// Whether equal states of a `scan` have equal encodings, which those with a hash table need not.
    pub compares_states: bool,
}

impl Layout<'_> {
    /// Finds the observers, allocates their locks, and connects the queues to them.
    pub(super) fn place_observers(&mut self, partitioned: &Partitioned) {
        let consumers = self.program.consumers();
        for id in self.program.operator_ids() {
            let Some(rule) = self.rule(id, &consumers, partitioned) else { continue };
            for instance in self.at[self.runs_at(id).index()].clone() {
                self.add_observer(id, instance, &rule);
            }
        }
        for (number, domain) in self.ticks.iter().enumerate() {
            let tick = TickId::new(number);
            let readers = domain.order.iter().flat_map(|id| &consumers[id.index()]).copied();
            let exits = readers.filter(|id| self.streams[id.index()].clock != Some(tick)).collect();
            let instance = self.at[self.program.tick(tick).at.index()].first();
            if instance.is_some_and(|instance| !self.observers_after(exits, *instance, &consumers).is_empty()) {
                self.observers.traced.insert(tick);
            }
        }
        (0..self.channels.len()).for_each(|channel| self.connect(channel, &consumers));
        for ((tick, instance), observer) in &self.observers.of_tick {
            for batch in self.ticks[tick.index()].batches.iter().filter(|_| self.observers.traced.contains(tick)) {
                let (slot, is_bag) = (self.slots[&(*batch, *instance)], self.kept_order(*batch) == Order::None);
                let marked = MarkedSlot { slot, is_bag, observers: vec![*observer] };
                self.observers.slots.entry(*instance).or_default().push(marked);
            }
        }
        self.observers.compares_states = !self.may_have_hash_table();
    }

    /// Returns whether the code of the program mentions a hash table.
    pub(crate) fn may_have_hash_table(&self) -> bool {
        let closures = self.program.operators.iter().flat_map(|operator| operator.op.closures());
        let mut texts = closures.map(|it| it.text()).chain(self.program.items.iter().map(|item| item.text.as_str()));
        texts.any(|text| text.contains("Hash"))
    }

    /// Returns whether the results of an operator are siblings if its inputs are. [`Op::Unordered`] depends on the role.
    fn keeps_siblings(&self, id: OperatorId) -> bool {
        let op = self.op(id);
        !matches!(op.kind(), Kind::Hop | Kind::Move | Kind::Sink)
            && !matches!(op, Op::PersistTo { .. } | Op::DeferTick { .. })
    }

    /// Returns the rule of an operator that is an observer, or the entry of one.
    fn rule(&self, id: OperatorId, consumers: &[Vec<OperatorId>], partitioned: &Partitioned) -> Option<Rule> {
        if let Op::Batch(tick) | Op::Snapshot(tick) = self.op(id) {
            return (!partitioned.has_keyed_tick(self.program, &self.streams, *tick)).then_some(Rule::Tick);
        }
        if *self.op(id) != Op::ArrivalOrder || !self.decides(id) {
            return None;
        }
        let is_scan = |id: &OperatorId| matches!(self.op(*id), Op::Scan { .. });
        let in_order = |at: OperatorId| {
            let is_ordered = self.keeps_siblings(at) && self.streams[at.index()].order != Order::None;
            if is_ordered && !is_scan(&at) { consumers[at.index()].clone() } else { Vec::new() }
        };
        let mut scans: Vec<OperatorId> = reached([id], in_order).into_iter().filter(is_scan).collect();
        if self.is_plan {
            Some(Rule::Unkeyed)
        } else if self.streams[id.index()].shape == Shape::Keyed {
            (!scans.is_empty()).then_some(Rule::Keyed)
        } else if scans.iter().any(|scan| !partitioned.has_scan(self.program, &self.streams, *scan)) {
            Some(Rule::Unkeyed)
        } else {
            scans.retain(|scan| self.streams[scan.index()].clock.is_none());
            (!scans.is_empty()).then_some(Rule::Partitioned(scans))
        }
    }

    fn add_observer(&mut self, id: OperatorId, instance: InstanceIx, rule: &Rule) {
        let own = self.channel_ids.get(&(id, Some(0), instance, instance)).copied().filter(|_| *rule != Rule::Tick);
        // Without its own queue, the key of the next element is not known before the step.
        if own.is_none() && matches!(rule, Rule::Keyed | Rule::Partitioned(_)) {
            return;
        }
        let new = self.observers.all.len();
        let observer =
            self.op(id).tick().map_or(new, |tick| *self.observers.of_tick.entry((tick, instance)).or_insert(new));
        self.observers.of_operator.insert((id, instance), observer);
        if observer == new {
            let lock = self.slot();
            self.observers.all.push(Observer { id, instance, rule: rule.clone(), lock, queues: Vec::new(), own });
            let marked = MarkedSlot { slot: lock, is_bag: true, observers: vec![observer] };
            self.observers.slots.entry(instance).or_default().push(marked);
        }
    }

    /// Records which observers the elements of a channel reach.
    fn connect(&mut self, ix: ChannelIx, consumers: &[Vec<OperatorId>]) {
        let channel = &self.channels[ix];
        let (instance, is_local) = (channel.to, channel.position.is_some());
        let direct = |id: OperatorId| -> Vec<OperatorId> {
            self.readers[id.index()].iter().filter(|reader| !reader.waits).map(|reader| reader.id).collect()
        };
        let first = channel.position.map_or_else(
            || direct(channel.id),
            |position| {
                let followers = self.followers.get(&(channel.id, position)).into_iter().flatten();
                followers.map(|reader| reader.id).chain([channel.id]).collect()
            },
        );
        let stays = |id: OperatorId| !self.is_entry(id) && !matches!(self.op(id).kind(), Kind::Hop | Kind::Move);
        let near = reached(first.clone(), |id| if stays(id) { direct(id) } else { Vec::new() });
        let near = near.into_iter().filter_map(|id| self.observers.of_operator.get(&(id, instance)).copied());
        let gates = near.filter(|observer| self.observers.all[*observer].rule != Rule::Tick).collect();
        let observers = if is_local { self.observers_after(first, instance, consumers) } else { Vec::new() };
        let channel = &mut self.channels[ix];
        (channel.gates, channel.is_marked) = (gates, !observers.is_empty());
        observers.iter().for_each(|observer| self.observers.all[*observer].queues.push(ix));
        if channel.is_marked {
            let marked = MarkedSlot { slot: channel.slot, is_bag: channel.order == Order::None, observers };
            self.observers.slots.entry(instance).or_default().push(marked);
        }
    }

    /// Lists the observers that siblings reach from the operators `first` on, without passing a tick.
    fn observers_after(
        &self,
        first: Vec<OperatorId>,
        instance: InstanceIx,
        consumers: &[Vec<OperatorId>],
    ) -> Vec<ObserverIx> {
        let passes = |id: OperatorId| self.keeps_siblings(id) && !self.is_entry(id);
        let operators = reached(first, |id| if passes(id) { consumers[id.index()].clone() } else { Vec::new() });
        let mut found: Vec<ObserverIx> =
            operators.into_iter().filter_map(|id| self.observers.of_operator.get(&(id, instance)).copied()).collect();
        found.sort_unstable();
        found.dedup();
        found
    }

    fn is_entry(&self, id: OperatorId) -> bool {
        matches!(self.op(id), Op::Batch(_) | Op::Snapshot(_))
    }
}
