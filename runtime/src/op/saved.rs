//! The states of operators as the entries that snapshots have. Their form does not depend on how a state is kept in memory, so
//! that plans may choose that.

use super::quorum::Members;
use super::{Delta, Groups, Join, Keyed, Quorum, Side, Unique, UniqueJoin, Until, unique_join};
use crate::keep::{Entries, KeepError, Table};
use crate::untyped::Shown;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::hash::{BuildHasher, Hash};

/// Values that can be keys of saved entries.
pub trait Name: Clone + Eq + Hash + Serialize + DeserializeOwned {}

impl<K: Clone + Eq + Hash + Serialize + DeserializeOwned> Name for K {}

/// Values that can be saved.
pub trait Data: Serialize + DeserializeOwned {}

impl<T: Serialize + DeserializeOwned> Data for T {}

/// Implements [`Table`] for a collection, or for the one in its `field`. Each element is an entry and its own key.
/// A set has `contains`, and reports an element that it already has as a duplicate.
macro_rules! collection {
    ([$($generics:tt)*] $ty:ty, $add:ident $(, $field:ident)? $(; $contains:expr)?) => {
        impl<$($generics)*> Table for $ty {
            type Key = T;
            type Entry = T;
            const IS_SET: bool = true;

            fn save(&self, to: &mut Entries<'_>) -> Result<(), KeepError> {
                self$(.$field)?.iter().try_for_each(|element| to.add(element))
            }

            fn key(entry: &T) -> &T {
                entry
            }

            fn add(&mut self, entry: T) {
                self$(.$field)?.$add(entry);
            }

            $(fn duplicate(&self, entry: &T) -> Option<String> {
                let contains: fn(&Self, &T) -> bool = $contains;
                contains(self, entry).then(|| Shown::text(entry))
            })?
        }
    };
}

collection!([T: Data] Vec<T>, push);
collection!([T: Ord + Data] BTreeSet<T>, insert; Self::contains);
collection!([T: Name, S: BuildHasher] HashSet<T, S>, insert; Self::contains);
collection!([T: Name] Unique<T>, insert, seen; Self::contains);

/// Implements [`Table`] for a map from `K` to `value`, or for the one in its `field`. `add` adds a loaded entry. A map with
/// `contains` cannot merge two entries of one key, and reports the second as a duplicate.
macro_rules! map {
    ([$($generics:tt)*] $ty:ty $(, $field:ident)?; $value:ty, $add:expr $(, $contains:expr)?) => {
        impl<$($generics)*> Table for $ty {
            type Key = K;
            type Entry = (K, $value);

            fn save(&self, to: &mut Entries<'_>) -> Result<(), KeepError> {
                self$(.$field)?.iter().try_for_each(|entry| to.add(&entry))
            }

            fn key((key, _): &Self::Entry) -> &K {
                key
            }

            fn add(&mut self, (key, value): Self::Entry) {
                let add: fn(&mut Self, K, $value) -> _ = $add;
                add(self, key, value);
            }

            $(fn duplicate(&self, (key, _): &Self::Entry) -> Option<String> {
                let contains: fn(&Self, &K) -> bool = $contains;
                contains(self, key).then(|| Shown::text(key))
            })?
        }
    };
}

map!([K: Ord + Data, V: Data] BTreeMap<K, V>; V, Self::insert, Self::contains_key);
map!([K: Name, V: Data, S: BuildHasher] HashMap<K, V, S>; V, Self::insert, Self::contains_key);
// A snapshot of 0.1.5 may repeat a key. Its last entry is the one that steps have updated.
map!([K: Name, V: Data] Groups<K, V>; V, |groups, k, v| groups.reduce(k, v, |old, new| *old = new), Self::contains);
map!([K: Name, V: Data] Keyed<K, V>, states; V, |map, k, v| map.states.insert(k, v), |map, k| map.states.contains_key(k));
map!([K: Name] Delta<K>, before; usize, |delta, k, count| *delta.before.entry(k).or_default() += count);
map!([K: Name, V: Data] Side<K, V>, values; Vec<V>, |side, k, values| side.values.entry(k).or_default().extend(values));

impl<K: Name, L: Data, R: Data> Table for Join<K, L, R> {
    type Key = K;
    type Entry = (K, Vec<L>, Vec<R>);

    fn save(&self, to: &mut Entries<'_>) -> Result<(), KeepError> {
        self.sides.iter().try_for_each(|(key, (lefts, rights))| to.add(&(key, lefts, rights)))
    }

    fn key((key, ..): &Self::Entry) -> &K {
        key
    }

    fn add(&mut self, (key, lefts, rights): Self::Entry) {
        let sides = self.sides.entry(key).or_default();
        sides.0.extend(lefts);
        sides.1.extend(rights);
    }

    fn without(entry: Self::Entry, side: Option<u8>) -> Option<Self::Entry> {
        without(entry, side)
    }
}

/// As those of a [`Join`], which keeps pairs that have matched as well.
impl<K: Name, L: Data, R: Data> Table for UniqueJoin<K, L, R> {
    type Key = K;
    type Entry = (K, Vec<L>, Vec<R>);

    fn save(&self, to: &mut Entries<'_>) -> Result<(), KeepError> {
        self.open.iter().try_for_each(|(key, side)| match side {
            unique_join::Side::Left(left) => to.add(&(key, [left], [(); 0])),
            unique_join::Side::Right(right) => to.add(&(key, [(); 0], [right])),
            // An entry with several elements would be taken for that of a `Join`.
            unique_join::Side::Conflict(conflict) => {
                let lefts = conflict.lefts.chunks(1).map(|left| (key, left, &conflict.rights[..0]));
                let rights = conflict.rights.chunks(1).map(|right| (key, &conflict.lefts[..0], right));
                let mut entries = Vec::from_iter(lefts.chain(rights));
                if conflict.lefts.len() < conflict.rights.len() {
                    entries.reverse();
                }
                entries.iter().try_for_each(|entry| to.add(entry))
            }
        })
    }

    fn key((key, ..): &Self::Entry) -> &K {
        key
    }

    fn add(&mut self, (key, lefts, rights): Self::Entry) {
        match (lefts.into_iter().next(), rights.into_iter().next()) {
            (Some(left), None) => self.restore(key, unique_join::Side::Left(left)),
            (None, Some(right)) => self.restore(key, unique_join::Side::Right(right)),
            (Some(_), Some(_)) | (None, None) => {}
        }
    }

    fn has_surplus((_, lefts, rights): &Self::Entry, may_return: bool) -> bool {
        lefts.len() + rights.len() > 1 && (may_return || lefts.is_empty() || rights.is_empty())
    }

    fn without(entry: Self::Entry, side: Option<u8>) -> Option<Self::Entry> {
        without(entry, side)
    }
}

/// See [`Table::without`].
fn without<K, L, R>(
    (key, mut lefts, mut rights): (K, Vec<L>, Vec<R>),
    side: Option<u8>,
) -> Option<(K, Vec<L>, Vec<R>)> {
    match side {
        Some(0) => lefts.clear(),
        Some(_) => rights.clear(),
        None => {}
    }
    (!lefts.is_empty() || !rights.is_empty()).then_some((key, lefts, rights))
}

impl<K: Name, V: Members> Table for Quorum<K, V> {
    type Key = K;
    type Entry = (K, Vec<u32>);
    const IS_SET: bool = true;

    fn save(&self, to: &mut Entries<'_>) -> Result<(), KeepError> {
        self.entries().try_for_each(|(key, voters)| to.add(&(key, voters.members())))
    }

    fn key((key, _): &Self::Entry) -> &K {
        key
    }

    fn add(&mut self, (key, members): Self::Entry) {
        let voters = self.votes.entry(key).or_default();
        members.into_iter().for_each(|member| {
            voters.add(member);
        });
    }

    fn duplicate(&self, (key, _): &Self::Entry) -> Option<String> {
        self.votes.contains_key(key).then(|| Shown::text(key))
    }
}

/// Of several watermarks the largest counts.
impl<W: Ord + Data> Table for Until<W> {
    type Key = W;
    type Entry = W;

    fn save(&self, to: &mut Entries<'_>) -> Result<(), KeepError> {
        self.low.iter().try_for_each(|low| to.add(low))
    }

    fn key(entry: &W) -> &W {
        entry
    }

    fn add(&mut self, entry: W) {
        if self.passes(&entry) {
            self.low = Some(entry);
        }
    }
}
