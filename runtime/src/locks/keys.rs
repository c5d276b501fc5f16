//! The keys of an event, as encodings. All tables share one space of keys.

use super::encodings::TRANSPARENT;
use crate::wire::{Codec, Wire};
use serde::Serialize;
use std::cmp::Ordering;
use std::ops::Range;

/// The keys that an event must lock, and the entries that belong to each.
#[derive(Debug)]
pub struct Keys {
    /// The encodings, to which the ranges refer.
    bytes: Vec<u8>,
    /// The distinct accesses, in the order in which their keys are visited.
    accesses: Vec<Access>,
}

#[derive(Debug)]
struct Access {
    lock: Range<usize>,
    /// The table, and the entry's own key.
    entry: Option<(u8, Range<usize>)>,
}

/// One of the distinct [`Keys`].
#[derive(Clone, Copy)]
pub(super) struct Key<'a> {
    bytes: &'a [u8],
    accesses: &'a [Access],
}

/// Compares two encodings by their lengths, and then as little-endian numbers.
#[inline]
fn compare(one: &[u8], other: &[u8]) -> Ordering {
    match (one.try_into(), other.try_into()) {
        (Ok(one), Ok(other)) => u64::from_le_bytes(one).cmp(&u64::from_le_bytes(other)),
        _ => one.len().cmp(&other.len()).then_with(|| one.iter().rev().cmp(other.iter().rev())),
    }
}

impl Keys {
    /// Lists the keys of an event. Every partition finds the same order, even if `list` iterates over a hash table.
    ///
    /// Small integers come last. Special accounts and the oldest IDs tend to be the hot keys, and the last key is never locked.
    pub(super) fn of<E>(event: &E, list: impl Fn(&E, &mut Keys)) -> Self {
        let mut keys = Keys { bytes: Vec::with_capacity(64), accesses: Vec::with_capacity(4) };
        list(event, &mut keys);
        keys.sort();
        keys
    }

    fn sort(&mut self) {
        let Keys { bytes, accesses } = self;
        let entry = |access: &Access| access.entry.clone().map(|(table, key)| (table, &bytes[key]));
        let order = |one: &Access, other: &Access| {
            compare(&bytes[other.lock.clone()], &bytes[one.lock.clone()]).then_with(|| entry(one).cmp(&entry(other)))
        };
        accesses.sort_unstable_by(order);
        accesses.dedup_by(|one, other| order(one, other).is_eq());
    }

    fn add<K: Serialize + ?Sized>(&mut self, key: &K) -> Range<usize> {
        let start = self.bytes.len();
        Wire::encode(key, &mut self.bytes).expect(TRANSPARENT);
        start..self.bytes.len()
    }

    /// Adds a key whose entries need no copy, because the event has no other key.
    pub fn lock<K: Serialize + ?Sized>(&mut self, key: &K) {
        let lock = self.add(key);
        self.accesses.push(Access { lock, entry: None });
    }

    /// Adds the entry `entry` of the table with the number `table`, which belongs to the key `lock` and to no other.
    pub fn entry<K: Serialize + ?Sized, L: Serialize + ?Sized>(&mut self, lock: &L, table: u8, entry: &K) {
        let access = Access { lock: self.add(lock), entry: Some((table, self.add(entry))) };
        self.accesses.push(access);
    }

    /// Returns whether there are more than `count` distinct keys.
    #[inline]
    pub(super) fn are_more_than(&self, count: usize) -> bool {
        self.accesses.len() > count && self.iter().nth(count).is_some()
    }

    /// Lists the keys in the order of their visits.
    #[inline]
    pub(super) fn iter(&self) -> impl Iterator<Item = Key<'_>> {
        let bytes = &self.bytes[..];
        self.accesses
            .chunk_by(|one, other| compare(&bytes[one.lock.clone()], &bytes[other.lock.clone()]).is_eq())
            .map(|accesses| Key { bytes, accesses })
    }
}

impl<'a> Key<'a> {
    #[inline]
    pub(super) fn encoding(self) -> &'a [u8] {
        &self.bytes[self.accesses[0].lock.clone()]
    }

    /// Lists the table and the key of each of its entries.
    #[inline]
    pub(super) fn entries(self) -> impl Iterator<Item = (u8, &'a [u8])> {
        self.accesses
            .iter()
            .filter_map(|access| access.entry.clone())
            .map(move |(table, key)| (table, &self.bytes[key]))
    }
}
