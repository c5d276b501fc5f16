//! Keeps [siblings](crate::origin) together: maintains the lock of each observer, and decides which steps it allows.

use super::execute::StepExecutor;
use super::{Machine, State, Step};
use crate::layout::{ChannelIx, InstanceIx, MarkedSlot, Observer, ObserverIx, Rule};
use crate::origin::Origin;
use crate::{Store, ValueId};
use suki_ir::{OperatorId, Order, TickId};

/// A marked element in a queue before an observer.
#[derive(Clone, Copy)]
pub(super) struct Waiting {
    origin: Origin,
    /// The element, if it is in the observer's own queue. Others may still be transformed.
    pub element: Option<ValueId>,
}

impl Waiting {
    /// Returns whether the element can have this key at a keyed observer.
    fn may_have(self, key: ValueId, store: &Store) -> bool {
        self.element.is_none_or(|element| store.component(element, 0) == key)
    }
}

impl Machine<'_> {
    /// Returns whether a tick has received an element, but not yet all of its siblings.
    pub(super) fn awaits_siblings(&self, state: &State, tick: TickId, instance: InstanceIx) -> bool {
        let observers = &self.layout.observers;
        observers.of_tick.get(&(tick, instance)).is_some_and(|it| state.0[observers.all[*it].lock] != Store::EMPTY)
    }

    /// Returns whether the locks allow an item of a queue to be taken. [`Rule::Partitioned`] calls closures, so the step decides that.
    pub(super) fn admits(&self, state: &State, channel: ChannelIx, position: usize, store: &Store) -> bool {
        let queue = &self.layout.channels[channel];
        queue.gates.iter().map(|gate| &self.layout.observers.all[*gate]).all(|observer| {
            let item = store.component(state.0[queue.slot], position);
            let overtakes = |own: Origin| self.waiting(state, observer, store).iter().any(|it| it.origin.precedes(own));
            if store.unmarked(item).0.filter(|own| own.rank > 1).is_some_and(overtakes) {
                return false;
            }
            let separated = || self.separated(state, observer, (channel, position), store);
            match observer.rule {
                Rule::Tick | Rule::Partitioned(_) => true,
                Rule::Unkeyed => separated().is_empty(),
                Rule::Keyed => {
                    let key = store.component(queue.opened(item, store).1, 0);
                    !separated().iter().any(|(taken, sibling)| *taken == key && sibling.may_have(key, store))
                }
            }
        })
    }

    /// Returns whether siblings wait in the queues of an instance.
    pub(super) fn has_queued_siblings(&self, state: &State, instance: InstanceIx, store: &Store) -> bool {
        let observers = self.layout.observers.all.iter().filter(|observer| observer.instance == instance);
        let mut lists =
            observers.flat_map(|observer| &observer.queues).map(|ix| state.0[self.layout.channels[*ix].slot]);
        lists.any(|list| list != Store::EMPTY && store.items(list).iter().any(|item| store.unmarked(*item).0.is_some()))
    }

    /// Removes the steps with which an instance would take new input before it has handled its waiting siblings, as no process does.
    /// Elements that have arrived before the siblings go first.
    pub(crate) fn finish_siblings_first(&self, state: &State, steps: &mut Vec<Step>, store: &Store) {
        let priority = |step: &Step| match *step {
            Step::Take { channel, position } if self.layout.channels[channel].position.is_some() => {
                let item = store.component(state.0[self.layout.channels[channel].slot], position);
                u8::from(store.unmarked(item).0.is_some())
            }
            _ => 2,
        };
        let mut best = vec![2; self.layout.instances.len()];
        for (actor, priority) in steps.iter().filter_map(|step| Some((self.actor(step)?, priority(step)))) {
            best[actor] = best[actor].min(priority);
        }
        for (instance, best) in best.iter_mut().enumerate() {
            if *best < 2 && !self.has_queued_siblings(state, instance, store) {
                *best = 2;
            }
        }
        steps.retain(|step| self.actor(step).is_none_or(|actor| priority(step) <= best[actor]));
    }

    /// Adds the first `blocked` step of each instance whose observers all wait for one another's siblings.
    pub(super) fn release<T>(&self, blocked: Vec<(InstanceIx, (T, Step))>, steps: &mut Vec<(T, Step)>) {
        for (instance, step) in blocked {
            let is_local =
                |ix: ChannelIx| self.layout.channels[ix].position.is_some() && self.layout.channels[ix].to == instance;
            if !steps.iter().any(|(_, step)| matches!(step, Step::Take { channel, .. } if is_local(*channel))) {
                steps.push(step);
            }
        }
    }

    /// Lists the pairs of a lock entry and a waiting sibling between which an item of a queue would come.
    pub(super) fn separated(
        &self,
        state: &State,
        observer: &Observer,
        (channel, position): (ChannelIx, usize),
        store: &Store,
    ) -> Vec<(ValueId, Waiting)> {
        if state.0[observer.lock] == Store::EMPTY {
            return Vec::new();
        }
        let queue = &self.layout.channels[channel];
        let (items, waiting) = (store.items(state.0[queue.slot]), self.waiting(state, observer, store));
        let own = store.unmarked(items[position]).0;
        // A sibling must be able to leave an ordered queue, even if the element before it is no sibling.
        let is_behind = |item: &&ValueId| match queue.order {
            Order::None => false,
            Order::PerKey => store.component(**item, 0) == store.component(items[position], 0),
            Order::Total => true,
        };
        let behind: Vec<Origin> =
            items[position + 1..].iter().filter(is_behind).filter_map(|item| store.unmarked(*item).0).collect();
        let mut pairs = Vec::new();
        for (taken, entry) in marked(state.0[observer.lock], store) {
            if behind.iter().any(|other| taken.is_sibling_of(*other)) {
                return Vec::new();
            }
            let is_separated = |sibling: &&Waiting| taken.is_separated(sibling.origin, own);
            pairs.extend(waiting.iter().filter(is_separated).map(|sibling| (entry, *sibling)));
        }
        pairs
    }

    /// Lists the marked elements on their way to an observer.
    fn waiting(&self, state: &State, observer: &Observer, store: &Store) -> Vec<Waiting> {
        let mut found = Vec::new();
        for ix in &observer.queues {
            let queue = &self.layout.channels[*ix];
            found.extend(marked(state.0[queue.slot], store).into_iter().map(|(origin, item)| Waiting {
                origin,
                element: (observer.own == Some(*ix)).then(|| queue.opened(item, store).1),
            }));
        }
        found
    }
}

impl StepExecutor<'_, '_, '_> {
    /// Returns the origin of an element that has no siblings yet. Its numbers are above those that states contain.
    pub(super) fn new_origin(&mut self) -> Origin {
        self.origins += 1;
        Origin { run: u32::MAX - self.origins, ..Origin::default() }
    }

    /// Returns `origin` for an element that passes `unordered()`.
    pub(super) fn detached(&mut self, origin: Origin) -> Origin {
        if self.machine.layout.is_plan { origin } else { Origin { branch: self.new_origin().run, causes: 0, ..origin } }
    }

    /// Records that an operator takes an element, if it belongs to an observer. Returns the element as the operator stores it.
    pub(super) fn arrive(&mut self, id: OperatorId, instance: InstanceIx, x: ValueId) -> ValueId {
        let layout = &self.machine.layout;
        let Some(ix) = layout.observers.of_operator.get(&(id, instance)) else { return x };
        let entry = match &layout.observers.all[*ix].rule {
            Rule::Tick | Rule::Unkeyed => Store::UNIT,
            Rule::Keyed => self.context.store.component(x, 0),
            Rule::Partitioned(scans) => {
                let states = self.states_of(scans, instance);
                self.context.store.pair(states, x)
            }
        };
        self.arrivals.push((*ix, Origin { rank: 0, ..self.origin }, entry));
        self.touch(instance);
        match layout.op(id) {
            suki_ir::Op::Batch(tick) if layout.observers.traced.contains(tick) => {
                self.context.store.marked(self.origin, x)
            }
            _ => x,
        }
    }

    /// Records that the marks of an instance have changed.
    pub(super) fn touch(&mut self, instance: InstanceIx) {
        if !self.touched.contains(&instance) {
            self.touched.push(instance);
        }
    }

    /// Updates the locks at the end of a step, and brings the marks into a canonical form.
    pub(super) fn update_locks(&mut self) {
        let observers = &self.machine.layout.observers;
        for instance in std::mem::take(&mut self.touched) {
            for (ix, observer) in observers.all.iter().enumerate().filter(|(_, it)| it.instance == instance) {
                self.update_lock(ix, observer);
            }
            if let Some(slots) = observers.slots.get(&instance) {
                renumber(&mut self.state, slots, &mut self.context.store);
            }
        }
    }

    /// Adds the elements that an observer has taken to its lock, and removes those without a waiting sibling.
    fn update_lock(&mut self, ix: ObserverIx, observer: &Observer) {
        let store = &mut self.context.store;
        let mut entries = marked(self.state.0[observer.lock], store);
        entries.extend(self.arrivals.iter().filter(|(at, ..)| *at == ix).map(|(_, origin, entry)| (*origin, *entry)));
        if entries.is_empty() {
            return;
        }
        let waiting = self.machine.waiting(&self.state, observer, store);
        entries.retain(|(taken, entry)| {
            let has_key = |sibling: &Waiting| observer.rule != Rule::Keyed || sibling.may_have(*entry, store);
            waiting.iter().any(|sibling| taken.is_sibling_of(sibling.origin) && has_key(sibling))
        });
        let mut lock = Store::EMPTY;
        for (origin, entry) in entries {
            let entry = store.marked(origin, entry);
            lock = store.set_with(lock, entry).unwrap_or(lock);
        }
        self.state.0[observer.lock] = lock;
    }
}

/// Lists the marked items of a list.
fn marked(list: ValueId, store: &Store) -> Vec<(Origin, ValueId)> {
    if list == Store::EMPTY {
        return Vec::new();
    }
    let items = store.items(list);
    items.iter().map(|item| store.unmarked(*item)).filter_map(|(origin, item)| Some((origin?, item))).collect()
}

/// Removes the marks of each run that has no two siblings for one observer, and numbers the other runs and their branches in the order
/// of their first items. States then differ only if their futures can.
fn renumber(state: &mut State, slots: &[MarkedSlot], store: &mut Store) {
    let mut all: Vec<(&MarkedSlot, Origin, ValueId)> = Vec::new();
    for slot in slots.iter().filter(|slot| state.0[slot.slot] != Store::EMPTY) {
        let first = all.len();
        for item in store.items(state.0[slot.slot]).iter() {
            if let (Some(origin), item) = store.unmarked(*item) {
                all.push((slot, origin, item));
            }
        }
        if slot.is_bag {
            all[first..].sort_by_key(|(.., item)| *item);
        }
    }
    let (mut runs, mut branches) = (Vec::new(), vec![0]);
    for (at, (slot, origin, _)) in all.iter().enumerate() {
        let meets = |(other_slot, other, _): &(&MarkedSlot, Origin, ValueId)| {
            origin.is_sibling_of(*other) && slot.observers.iter().any(|it| other_slot.observers.contains(it))
        };
        if !runs.contains(&origin.run) && all[at + 1..].iter().any(meets) {
            runs.push(origin.run);
        }
    }
    for (_, origin, _) in &all {
        if !branches.contains(&origin.branch) && runs.contains(&origin.run) {
            branches.push(origin.branch);
        }
    }
    let number = |all: &[u32], old: u32| all.iter().position(|it| *it == old).map(|new| new as u32);
    let renumbered =
        |old: Origin| Some(Origin { run: number(&runs, old.run)?, branch: number(&branches, old.branch)?, ..old });
    all.retain(|(_, origin, _)| renumbered(*origin) != Some(*origin));
    all.dedup_by_key(|(slot, ..)| slot.slot);
    for (slot, ..) in all {
        let mut items = store.items(state.0[slot.slot]).to_vec();
        for item in &mut items {
            let (Some(old), plain) = store.unmarked(*item) else { continue };
            match renumbered(old) {
                Some(new) if new == old => {}
                Some(new) => *item = store.marked(new, plain),
                None => *item = plain,
            }
        }
        state.0[slot.slot] = if slot.is_bag { store.bag(items) } else { store.list(&items) };
    }
}
