//! Locks that keep a step atomic if its table entries are at several partitions.
//!
//! An event visits the partitions of its keys in one fixed order, which excludes deadlock. It locks each key but the last, and takes copies
//! of its entries. At the last key the unchanged step runs on these copies, which then return and release their locks. The step takes
//! effect at that moment: no other step can have seen the locked entries since they were copied. An event with one key locks nothing.
//!
//! The partitions of a location fail together, and their channels lose nothing, so there is no commit protocol.

mod keys;
#[cfg(test)]
mod tests;

pub use keys::{Keys, Table};

use crate::route::AnyKey;
use crate::unique_ids::Reserved;
use keys::encoded;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};

/// The encoding of a key or a value.
type Bytes = Vec<u8>;

/// The copy of one entry of a table.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
struct Entry {
    table: u8,
    key: Bytes,
    /// `None` if the table has no such entry.
    value: Option<Bytes>,
}

/// A locked key, with the entries that belong to it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
struct Held {
    key: Bytes,
    entries: Vec<Entry>,
}

/// An event on its way through its keys.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
struct Visit<E> {
    event: E,
    held: Vec<Held>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
enum Message<E> {
    /// An event as the program has routed it.
    Start(E),
    /// An event with its next key, and the sender's [`Reserved::last`].
    Visit(Bytes, Visit<E>, u64),
    /// The entries of a key after a step, and the sender's [`Reserved::last`].
    Release(Held, u64),
}

/// The input of a `scan` with locks, for events of the type `E`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct KeyLockMessage<E>(Message<E>);

impl<E> KeyLockMessage<E> {
    /// Wraps an event of the program.
    pub fn start(event: E) -> Self {
        Self(Message::Start(event))
    }

    /// Returns the key whose partition must get a message from another partition.
    pub fn route(&self) -> AnyKey {
        AnyKey::from_encoding(match &self.0 {
            Message::Start(_) => Vec::new(),
            Message::Visit(key, ..) | Message::Release(Held { key, .. }, _) => key.clone(),
        })
    }
}

/// The output of a `scan` with locks.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub enum KeyLockEffect<E, U> {
    /// A result of the program's step.
    Result(U),
    /// A message for a partition.
    Message(KeyLockMessage<E>),
}

impl<E, U> KeyLockEffect<E, U> {
    /// Returns the result, if it is one.
    pub fn into_result(self) -> Option<U> {
        if let Self::Result(result) = self { Some(result) } else { None }
    }

    /// Returns the message, if it is one.
    pub fn into_message(self) -> Option<KeyLockMessage<E>> {
        if let Self::Message(message) = self { Some(message) } else { None }
    }
}

/// The locks of one partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyLocks<E> {
    /// The locked keys, which must not be issued as IDs either.
    locked: Reserved,
    /// The events that wait for each locked key, in the order of their arrival.
    waiting: BTreeMap<Bytes, VecDeque<Visit<E>>>,
}

impl<E> Default for KeyLocks<E> {
    fn default() -> Self {
        Self { locked: Reserved::default(), waiting: BTreeMap::new() }
    }
}

/// The state and the closures of the program, for one call of [`KeyLocks::step`].
struct Program<'a, S, E, U> {
    state: &'a mut S,
    out: &'a mut Vec<KeyLockEffect<E, U>>,
    step: &'a dyn Fn(&mut S, E, &mut Vec<U>),
    keys: &'a dyn Fn(&E, &mut Keys),
    table: &'a dyn Fn(&mut S, u8) -> &mut dyn Table,
}

impl<S, E, U> Program<'_, S, E, U> {
    fn send(&mut self, message: Message<E>) {
        self.out.push(KeyLockEffect::Message(KeyLockMessage(message)));
    }

    /// Exchanges the value of `entry` with that in the table.
    fn swap(&mut self, entry: &mut Entry) {
        entry.value = (self.table)(self.state, entry.table).replace(&entry.key, entry.value.as_deref());
    }
}

impl<E> KeyLocks<E> {
    /// Handles one message.
    ///
    /// `route` returns the key by which a new event has reached this partition, `keys` lists all entries that `step` may access for an event,
    /// and `table` returns a table of the state by its number.
    #[allow(clippy::too_many_arguments, reason = "a plan passes its closures in one call")]
    pub fn step<S, U, K: Serialize>(
        &mut self,
        state: &mut S,
        message: KeyLockMessage<E>,
        out: &mut Vec<KeyLockEffect<E, U>>,
        step: impl Fn(&mut S, E, &mut Vec<U>),
        route: impl Fn(&E) -> K,
        keys: impl Fn(&E, &mut Keys),
        table: impl Fn(&mut S, u8) -> &mut dyn Table,
    ) {
        let program = &mut Program { state, out, step: &step, keys: &keys, table: &table };
        match message.0 {
            Message::Start(event) => {
                let (all, visit) = (Keys::of(&event, &keys), |event| Visit { event, held: Vec::new() });
                match all.get(0) {
                    Some(first) if !encoded(&route(&event), |key| key == first) => {
                        program.send(Message::Visit(first.to_vec(), visit(event), self.locked.last));
                    }
                    _ => self.arrive(program, visit(event), &all),
                }
            }
            Message::Visit(_, visit, last) => {
                self.locked.last = self.locked.last.max(last);
                let all = Keys::of(&visit.event, &keys);
                self.arrive(program, visit, &all);
            }
            Message::Release(held, last) => {
                self.locked.last = self.locked.last.max(last);
                self.release(program, held);
            }
        }
    }

    /// Handles an event at the partition of its next key.
    fn arrive<S, U>(&mut self, program: &mut Program<'_, S, E, U>, mut visit: Visit<E>, keys: &Keys) {
        match (keys.get(visit.held.len()), keys.get(visit.held.len() + 1)) {
            (Some(key), _) if self.locked.keys.contains(key) => {
                self.waiting.entry(key.to_vec()).or_default().push_back(visit);
            }
            (Some(key), Some(next)) => {
                let copy = |(table, key): (u8, &[u8])| Entry {
                    table,
                    key: key.to_vec(),
                    value: (program.table)(program.state, table).copy(key),
                };
                visit.held.push(Held { key: key.to_vec(), entries: keys.entries(key).map(copy).collect() });
                self.locked.keys.insert(key.to_vec());
                program.send(Message::Visit(next.to_vec(), visit, self.locked.last));
            }
            _ => self.run(program, visit),
        }
    }

    /// Runs the step with the copies in the tables, and sends them back.
    fn run<S, U>(&mut self, program: &mut Program<'_, S, E, U>, Visit { event, mut held }: Visit<E>) {
        let mut results = Vec::new();
        held.iter_mut().flat_map(|held| &mut held.entries).for_each(|entry| program.swap(entry));
        self.locked.exclude_during(|| (program.step)(program.state, event, &mut results));
        held.iter_mut().flat_map(|held| &mut held.entries).for_each(|entry| program.swap(entry));
        held.into_iter().for_each(|held| program.send(Message::Release(held, self.locked.last)));
        program.out.extend(results.into_iter().map(KeyLockEffect::Result));
    }

    /// Stores the entries of a key, and continues the events that wait for it until one of them locks it again.
    fn release<S, U>(&mut self, program: &mut Program<'_, S, E, U>, Held { key, entries }: Held) {
        for Entry { table, key, value } in entries {
            (program.table)(program.state, table).store(&key, value.as_deref());
        }
        self.locked.keys.remove(&key);
        let Some(mut waiting) = self.waiting.remove(&key) else { return };
        while !self.locked.keys.contains(&key) {
            let Some(visit) = waiting.pop_front() else { return };
            let keys = Keys::of(&visit.event, program.keys);
            self.arrive(program, visit, &keys);
        }
        if !waiting.is_empty() {
            self.waiting.insert(key, waiting);
        }
    }
}
