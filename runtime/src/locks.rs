//! Locks that keep a step atomic if its table entries are at several partitions.
//!
//! An event visits the partitions of its keys in one fixed order, which excludes deadlock. It locks each key but the last, and takes copies
//! of its entries. At the last key the unchanged step runs on these copies, which then return and release their locks. The step takes
//! effect at that moment: no other step can have seen the locked entries since they were copied. An event with one key locks nothing.
//! An event with many keys locks all those of a partition in one visit (`many`).
//!
//! The partitions of a location fail together, and their channels lose nothing, so there is no commit protocol.

mod encodings;
mod keys;
mod many;
mod table;
#[cfg(test)]
mod tests;

pub use encodings::Encodings;
pub use keys::Keys;
pub use table::Table;

use crate::route::AnyKey;
use crate::unique_ids::{Partition, Reserved};
use crate::wire::with_encoded;
use encodings::TRANSPARENT;
use keys::Key;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};

/// An event on its way through its keys.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
struct Visit<E> {
    event: E,
    /// The position of its first key that it has not locked.
    held: usize,
    /// Its next key, and then the values of the locked entries. Their tables and keys follow from the event.
    ///
    /// The values of a locked key after `held` are preceded by the position of that key.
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
    /// The contents of a `Release` for each of several keys of one partition.
    ReleaseAll(Vec<Encodings>, u64),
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
            Message::ReleaseAll(all, _) => all.first().map_or(Vec::new(), |release| release.first().to_vec()),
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
    /// The events that wait for each locked key, in the order of their arrival. Clients choose the keys, so they could flood a
    /// hash table with a fixed seed.
    waiting: BTreeMap<Vec<u8>, VecDeque<Visit<E>>>,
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
            Message::ReleaseAll(all, last) => {
                self.locked.last = self.locked.last.max(last);
                // An event that waits for the first key should find the later ones free.
                all.iter().rev().for_each(|encodings| self.release(program, encodings));
            }
        }
    }

    /// Handles an event at the partition of its next key.
    fn arrive<S, U>(&mut self, program: &mut Program<'_, S, E, U>, visit: Visit<E>, keys: &Keys) {
        if keys.are_more_than(many::FEW_KEYS_MAX)
            && let Some(partition) = Partition::current()
        {
            return self.arrive_with_many(program, visit, &Vec::from_iter(keys.iter()), partition);
        }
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
            _ => {
                let (held, copies) = (|| keys.iter().take(visit.held), visit.encodings.iter().skip(1));
                self.run(program, visit.event, held, copies, |release, last| Some(Message::Release(release, last)));
            }
        }
    }

    /// Runs the step with the `copies` of the entries of the `held` keys. `give_back` gets the release of each key, and may return a message.
    fn run<'k, S, U, I: Iterator<Item = Key<'k>>>(
        &mut self,
        program: &mut Program<'_, S, E, U>,
        event: E,
        held: impl Fn() -> I,
        copies: impl Iterator<Item = Option<&'k [u8]>>,
        mut give_back: impl FnMut(Encodings, u64) -> Option<Message<E>>,
    ) {
        // A locked entry may belong to this very partition, and keeps its value until it is released.
        let (mut displaced, mut results) = (Encodings::default(), Vec::new());
        for ((table, key), value) in held().flat_map(Key::entries).zip(copies) {
            program.table(table).store(key, value, Some(&mut displaced));
        }
        self.locked.exclude_during(|| (program.step)(program.state, event, &mut results));
        let mut displaced = displaced.iter();
        for lock in held() {
            let mut release = Encodings::starting_with(lock.encoding());
            for (table, key) in lock.entries() {
                release.push_bytes(Some(&[table]));
                release.push_bytes(Some(key));
                program.table(table).store(key, displaced.next().flatten(), Some(&mut release));
            }
            if let Some(message) = give_back(release, self.locked.last) {
                program.send(message);
            }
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
