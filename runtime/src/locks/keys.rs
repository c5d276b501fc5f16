//! The keys of an event and the entries of a table, as encodings. All tables share one space of keys.

use crate::wire::{Codec, Wire, decode, with_encoded};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::hash::{BuildHasher, Hash};
use std::ops::Range;

/// The reason why encoding and decoding cannot fail.
const TRANSPARENT: &str = "the checker accepts locks only for types that survive encoding";

/// Calls `read` with the encoding of `value`.
pub(super) fn encoded<T: Serialize + ?Sized, R>(value: &T, read: impl FnOnce(&[u8]) -> R) -> R {
    let mut result = None;
    with_encoded(value, |bytes| result = Some(read(bytes))).ok().and(result).expect(TRANSPARENT)
}

fn bytes<T: Serialize>(value: T) -> Vec<u8> {
    encoded(&value, <[u8]>::to_vec)
}

fn decoded<T: DeserializeOwned>(bytes: &[u8]) -> T {
    decode(bytes).expect(TRANSPARENT)
}

/// The keys that an event must lock, and the entries that belong to each.
#[derive(Debug, Default)]
pub struct Keys {
    /// The encodings, to which the ranges refer.
    bytes: Vec<u8>,
    /// The distinct keys, in the order of their visits.
    locks: Vec<Range<usize>>,
    /// Each entry with its lock, its table and its own key.
    entries: Vec<(Range<usize>, u8, Range<usize>)>,
}

impl Keys {
    /// Lists the keys of an event.
    ///
    /// Small integers come last. Special accounts and the oldest IDs tend to be the hot keys, and the last key is never locked.
    pub(super) fn of<E>(event: &E, list: impl Fn(&E, &mut Keys)) -> Self {
        let mut keys = Keys::default();
        list(event, &mut keys);
        let Keys { bytes, locks, .. } = &mut keys;
        let digits = |key: &Range<usize>| bytes[key.clone()].iter().rev();
        locks.sort_by(|one, other| other.len().cmp(&one.len()).then_with(|| digits(other).cmp(digits(one))));
        locks.dedup_by(|one, other| digits(one).eq(digits(other)));
        keys
    }

    fn add<K: Serialize + ?Sized>(&mut self, key: &K) -> Range<usize> {
        let start = self.bytes.len();
        Wire::encode(key, &mut self.bytes).expect(TRANSPARENT);
        start..self.bytes.len()
    }

    /// Adds a key whose entries need no copy, because the event has no other key.
    pub fn lock<K: Serialize + ?Sized>(&mut self, key: &K) {
        let key = self.add(key);
        self.locks.push(key);
    }

    /// Adds the entry `entry` of the table with the number `table`, which belongs to the key `lock`.
    pub fn entry<K: Serialize + ?Sized, L: Serialize + ?Sized>(&mut self, lock: &L, table: u8, entry: &K) {
        let (lock, entry) = (self.add(lock), self.add(entry));
        self.locks.push(lock.clone());
        let is_same = |(_, other, key): &(_, u8, Range<usize>)| {
            *other == table && self.bytes[key.clone()] == self.bytes[entry.clone()]
        };
        if !self.entries.iter().any(is_same) {
            self.entries.push((lock, table, entry));
        }
    }

    /// Returns the key of the visit at `position`.
    pub(super) fn get(&self, position: usize) -> Option<&[u8]> {
        self.locks.get(position).map(|key| &self.bytes[key.clone()])
    }

    /// Lists the table and the key of each entry that belongs to `lock`.
    pub(super) fn entries(&self, lock: &[u8]) -> impl Iterator<Item = (u8, &[u8])> {
        let own = self.entries.iter().filter(move |(key, ..)| self.bytes[key.clone()] == *lock);
        own.map(|(_, table, key)| (*table, &self.bytes[key.clone()]))
    }
}

/// A map or set whose entries are read and written as encodings. A value of `None` means that there is no entry.
pub trait Table {
    /// Returns the value for `key`.
    fn copy(&self, key: &[u8]) -> Option<Vec<u8>>;

    /// Sets the value for `key`.
    fn store(&mut self, key: &[u8], value: Option<&[u8]>);

    /// Sets the value for `key`, and returns the previous one.
    fn replace(&mut self, key: &[u8], value: Option<&[u8]>) -> Option<Vec<u8>> {
        let previous = self.copy(key);
        self.store(key, value);
        previous
    }
}

macro_rules! tables {
    ($([$($parameters:tt)*] $map:ty, $set:ty;)*) => {$(
        impl<$($parameters)*, V: Serialize + DeserializeOwned> Table for $map {
            fn copy(&self, key: &[u8]) -> Option<Vec<u8>> {
                self.get(&decoded::<K>(key)).map(bytes)
            }

            fn store(&mut self, key: &[u8], value: Option<&[u8]>) {
                match value {
                    Some(value) => self.insert(decoded(key), decoded(value)),
                    None => self.remove(&decoded::<K>(key)),
                };
            }
        }

        impl<$($parameters)*> Table for $set {
            fn copy(&self, key: &[u8]) -> Option<Vec<u8>> {
                self.contains(&decoded::<K>(key)).then(Vec::new)
            }

            fn store(&mut self, key: &[u8], value: Option<&[u8]>) {
                match value {
                    Some(_) => self.insert(decoded(key)),
                    None => self.remove(&decoded::<K>(key)),
                };
            }
        }
    )*};
}

tables! {
    [K: Ord + DeserializeOwned] BTreeMap<K, V>, BTreeSet<K>;
    [K: Eq + Hash + DeserializeOwned, S: BuildHasher] HashMap<K, V, S>, HashSet<K, S>;
}
