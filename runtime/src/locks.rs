//! Locks that keep a step atomic if its table entries are at several partitions.
//!
//! An event visits the partitions of its keys in one fixed order, which excludes deadlock. It locks each key but the last, and takes copies
//! of its entries. At the last key the unchanged step runs on these copies, which then return and release their locks. The step takes
//! effect at that moment: no other step can have seen the locked entries since they were copied. An event with one key locks nothing.
//!
//! The partitions of a location fail together, and their channels lose nothing, so there is no commit protocol.

mod encodings;
mod keys;
mod table;
#[cfg(test)]
mod tests;

pub use encodings::Encodings;
pub use keys::Keys;
pub use table::Table;

use crate::route::AnyKey;
use crate::unique_ids::Reserved;
use crate::wire::with_encoded;
use encodings::TRANSPARENT;
use keys::Key;
use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

/// An event on its way through its keys.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
struct Visit<E> {
    event: E,
    /// The number of keys that it has locked.
    held: usize,
    /// Its next key, and then the values of the locked entries. Their tables and keys follow from the event.
    encodings: Encodings,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
enum Message<E> {
    /// An event as the program has routed it.
    Start(E),
    /// An event for its next key, and the sender's [`Reserved::last`].
    Visit(Visit<E>, u64),
    /// A locked key, followed by the table, key and new value of each of its entries; and the sender's [`Reserved::last`].
    Release(Encodings, u64),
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
            Message::Visit(Visit { encodings, .. }, _) | Message::Release(encodings, _) => encodings.first().to_vec(),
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
    waiting: FxHashMap<Vec<u8>, VecDeque<Visit<E>>>,
}

impl<E> Default for KeyLocks<E> {
    fn default() -> Self {
        Self { locked: Reserved::default(), waiting: FxHashMap::default() }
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

    fn table(&mut self, number: u8) -> &mut dyn Table {
        (self.table)(self.state, number)
    }
}

fn has_encoding(key: &impl Serialize, encoding: &[u8]) -> bool {
    let mut is_equal = false;
    with_encoded(key, |bytes| is_equal = bytes == encoding).expect(TRANSPARENT);
    is_equal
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
                let all = Keys::of(&event, &keys);
                match all.iter().next().map(Key::encoding) {
                    Some(first) if !has_encoding(&route(&event), first) => {
                        let visit = Visit { event, held: 0, encodings: Encodings::starting_with(first) };
                        program.send(Message::Visit(visit, self.locked.last));
                    }
                    _ => self.arrive(program, Visit { event, held: 0, encodings: Encodings::default() }, &all),
                }
            }
            Message::Visit(visit, last) => {
                self.locked.last = self.locked.last.max(last);
                let all = Keys::of(&visit.event, &keys);
                self.arrive(program, visit, &all);
            }
            Message::Release(encodings, last) => {
                self.locked.last = self.locked.last.max(last);
                self.release(program, &encodings);
            }
        }
    }

    /// Handles an event at the partition of its next key.
    fn arrive<S, U>(&mut self, program: &mut Program<'_, S, E, U>, visit: Visit<E>, keys: &Keys) {
        let mut remaining = keys.iter().skip(visit.held);
        match (remaining.next(), remaining.next()) {
            (Some(key), _) if self.locked.keys.contains(key.encoding()) => {
                self.waiting.entry(key.encoding().to_vec()).or_default().push_back(visit);
            }
            (Some(key), Some(next)) => {
                let mut encodings = Encodings::starting_with(next.encoding());
                visit.encodings.iter().skip(1).for_each(|value| encodings.push_bytes(value));
                key.entries().for_each(|(table, key)| program.table(table).copy(key, &mut encodings));
                self.locked.keys.insert(key.encoding().to_vec());
                program.send(Message::Visit(Visit { held: visit.held + 1, encodings, ..visit }, self.locked.last));
            }
            _ => self.run(program, visit, keys),
        }
    }

    /// Runs the step with the copies in the tables, and sends them back.
    fn run<S, U>(&mut self, program: &mut Program<'_, S, E, U>, visit: Visit<E>, keys: &Keys) {
        let held = || keys.iter().take(visit.held);
        // A locked entry may belong to this very partition, and keeps its value until it is released.
        let (mut displaced, mut results) = (Encodings::default(), Vec::new());
        for ((table, key), value) in held().flat_map(Key::entries).zip(visit.encodings.iter().skip(1)) {
            program.table(table).store(key, value, Some(&mut displaced));
        }
        self.locked.exclude_during(|| (program.step)(program.state, visit.event, &mut results));
        let mut displaced = displaced.iter();
        for lock in held() {
            let mut release = Encodings::starting_with(lock.encoding());
            for (table, key) in lock.entries() {
                release.push_bytes(Some(&[table]));
                release.push_bytes(Some(key));
                program.table(table).store(key, displaced.next().flatten(), Some(&mut release));
            }
            program.send(Message::Release(release, self.locked.last));
        }
        program.out.extend(results.into_iter().map(KeyLockEffect::Result));
    }

    /// Stores the entries of a key, and continues the events that wait for it until one of them locks it again.
    fn release<S, U>(&mut self, program: &mut Program<'_, S, E, U>, encodings: &Encodings) {
        let mut rest = encodings.iter().skip(1);
        while let (Some(Some(&[table])), Some(Some(key)), Some(value)) = (rest.next(), rest.next(), rest.next()) {
            program.table(table).store(key, value, None);
        }
        self.locked.keys.remove(encodings.first());
        let Some((key, mut waiting)) = self.waiting.remove_entry(encodings.first()) else { return };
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
