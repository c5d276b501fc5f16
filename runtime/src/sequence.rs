//! A map for sequence numbers, such as the slots of a log or the requests of a session.

use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::cmp::Ordering;
use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::hash::{Hash, Hasher};

/// Capacity below which a map does not shrink.
const CAPACITY_MIN: usize = 256;

/// Memory that [`SequenceMap::remove`] leaves to a map. A table of requests in flight empties and fills with each batch.
const SPARE_BYTES_MAX: usize = 512 << 10;

/// The most entries that one insertion shifts.
const SHIFTS_MAX: usize = 64;

/// An ordered map whose keys mostly arrive in ascending order, and leave from the front.
///
/// It is serialized, compared and printed exactly as a `BTreeMap<u64, V>`, so it can replace one in stored state. Appending and
/// removing take amortized constant time, as does finding a key if the keys were evenly spaced. All other searches and
/// insertions take amortized logarithmic time. Its memory depends only on the number of entries, and not on the gaps between keys.
///
/// ```
/// let mut log = suki_runtime::sequence::SequenceMap::new();
/// [0, 64, 32].into_iter().for_each(|slot| drop(log.insert(slot, "command")));
/// log.remove_below(32);
/// assert_eq!(format!("{log:?}"), r#"{32: "command", 64: "command"}"#);
/// ```
#[derive(Clone)]
pub struct SequenceMap<V> {
    /// In ascending order. A removal from the middle leaves a vacant entry, so that no other entry moves.
    entries: VecDeque<(u64, Option<V>)>,
    vacant: usize,
    /// The entries before a key that arrived too late to be inserted by shifting. None moves back, so each is moved at most once.
    spilled: BTreeMap<u64, V>,
    /// The keys below this one belong to `spilled`, and the others to `entries`.
    boundary: u64,
}

impl<V> Default for SequenceMap<V> {
    fn default() -> Self {
        SequenceMap { entries: VecDeque::new(), vacant: 0, spilled: BTreeMap::new(), boundary: 0 }
    }
}

impl<V> SequenceMap<V> {
    /// Creates an empty map, without allocating.
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the number of entries.
    pub fn len(&self) -> usize {
        self.spilled.len() + self.entries.len() - self.vacant
    }

    /// Checks whether there are no entries.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    fn iter(&self) -> impl DoubleEndedIterator<Item = (&u64, &V)> {
        self.spilled.iter().chain(self.entries.iter().filter_map(|(key, value)| Some((key, value.as_ref()?))))
    }

    /// Returns the keys in ascending order.
    pub fn keys(&self) -> impl DoubleEndedIterator<Item = &u64> {
        self.iter().map(|(key, _)| key)
    }

    /// Returns the values in the order of their keys.
    pub fn values(&self) -> impl DoubleEndedIterator<Item = &V> {
        self.iter().map(|(_, value)| value)
    }

    /// Consumes the map, and returns the values in the order of their keys.
    pub fn into_values(self) -> impl Iterator<Item = V> {
        self.spilled.into_values().chain(self.entries.into_iter().filter_map(|(_, value)| value))
    }

    /// Returns the value of `key`.
    #[inline]
    pub fn get(&self, key: &u64) -> Option<&V> {
        if *key < self.boundary {
            return self.spilled.get(key);
        }
        self.entries[self.search(*key).ok()?].1.as_ref()
    }

    /// Returns the value of `key` for a change.
    #[inline]
    pub fn get_mut(&mut self, key: &u64) -> Option<&mut V> {
        if *key < self.boundary {
            return self.spilled.get_mut(key);
        }
        self.search(*key).ok().and_then(|at| self.entries[at].1.as_mut())
    }

    /// Removes `key`, and returns its value. It frees the memory of a large map that is mostly empty.
    #[inline]
    pub fn remove(&mut self, key: &u64) -> Option<V> {
        if *key < self.boundary {
            return self.spilled.remove(key);
        }
        let at = self.search(*key).ok()?;
        let value = self.entries[at].1.take()?;
        self.vacant += 1;
        self.discard(0, CAPACITY_MIN.max(SPARE_BYTES_MAX / size_of::<(u64, Option<V>)>()));
        Some(value)
    }

    /// Returns the value of `key`, which becomes the result of `init` if there is none.
    #[inline]
    pub fn get_or_insert_with(&mut self, key: u64, init: impl FnOnce() -> V) -> &mut V {
        let Some(at) = self.position(key) else { return self.spilled.entry(key).or_insert_with(init) };
        self.entries[at].1.get_or_insert_with(|| {
            let value = init();
            self.vacant -= 1;
            value
        })
    }

    /// Sets the value of `key`, and returns the previous one.
    #[inline]
    pub fn insert(&mut self, key: u64, value: V) -> Option<V> {
        if key >= self.boundary && self.is_above_all(key) {
            self.entries.push_back((key, Some(value)));
            return None;
        }
        let Some(at) = self.position(key) else { return self.spilled.insert(key, value) };
        let previous = self.entries[at].1.replace(value);
        self.vacant -= usize::from(previous.is_none());
        previous
    }

    /// Removes all keys below `end`, and frees the memory of a map that is mostly empty.
    #[inline]
    pub fn remove_below(&mut self, end: u64) {
        if self.boundary > 0 {
            self.remove_spilled_below(end);
        }
        self.discard(end, CAPACITY_MIN);
    }

    #[cold]
    fn remove_spilled_below(&mut self, end: u64) {
        while let Some(first) = self.spilled.first_entry().filter(|first| *first.key() < end) {
            first.remove();
        }
        if self.spilled.is_empty() {
            self.boundary = 0;
        }
    }

    /// Removes the keys below `end`, and bounds both vacant entries and unused capacity.
    #[inline]
    fn discard(&mut self, end: u64, capacity_min: usize) {
        while let Some((key, value)) = self.entries.front()
            && (*key < end || value.is_none())
        {
            self.vacant -= usize::from(value.is_none());
            self.entries.pop_front();
        }
        if self.vacant > CAPACITY_MIN && self.vacant > 8 * self.len() {
            self.entries.retain(|(_, value)| value.is_some());
            self.vacant = 0;
        }
        if self.entries.capacity() > capacity_min.max(8 * self.entries.len()) {
            self.entries.shrink_to(capacity_min.max(2 * self.entries.len()));
        }
    }

    /// Returns the position of `key`, which gets a vacant entry if it has none. Returns `None` if it belongs to `spilled`.
    #[inline]
    fn position(&mut self, key: u64) -> Option<usize> {
        if key < self.boundary {
            return None;
        }
        match self.search(key) {
            Ok(at) => Some(at),
            Err(at) if at.min(self.entries.len() - at) <= SHIFTS_MAX => {
                self.entries.insert(at, (key, None));
                self.vacant += 1;
                Some(at)
            }
            Err(at) => {
                self.spill(at);
                None
            }
        }
    }

    /// Moves the entries before position `end` to the tree.
    #[cold]
    fn spill(&mut self, end: usize) {
        self.boundary = self.entries[end].0;
        for (key, value) in self.entries.drain(..end) {
            self.vacant -= usize::from(value.is_none());
            self.spilled.extend(value.map(|value| (key, value)));
        }
        self.discard(0, CAPACITY_MIN);
    }

    #[inline(always)]
    fn is_above_all(&self, key: u64) -> bool {
        self.entries.back().is_none_or(|(last, _)| *last < key)
    }

    /// Finds the position of `key`, or else the position at which it belongs.
    #[inline(always)]
    fn search(&self, key: u64) -> Result<usize, usize> {
        if self.is_above_all(key) {
            return Err(self.entries.len());
        }
        match key.cmp(&self.entries[0].0) {
            Ordering::Less => Err(0),
            Ordering::Equal => Ok(0),
            Ordering::Greater => self.search_inside(key),
        }
    }

    /// Searches for a key that is above the first one.
    fn search_inside(&self, key: u64) -> Result<usize, usize> {
        let first = self.entries[0].0;
        let spacing = self.entries.get(1).map_or(1, |(second, _)| second - first);
        let guess = (key.wrapping_sub(first) / spacing) as usize;
        match self.entries.get(guess) {
            Some((found, _)) if *found == key => Ok(guess),
            // A late key, all of whose predecessors have arrived.
            Some((found, _)) if *found > key && self.entries[guess - 1].0 < key => Err(guess),
            _ => self.entries.binary_search_by_key(&key, |(key, _)| *key),
        }
    }
}

impl<V: PartialEq> PartialEq for SequenceMap<V> {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.iter().eq(other.iter())
    }
}

impl<V: Eq> Eq for SequenceMap<V> {}

impl<V: PartialOrd> PartialOrd for SequenceMap<V> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        self.iter().partial_cmp(other.iter())
    }
}

impl<V: Ord> Ord for SequenceMap<V> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.iter().cmp(other.iter())
    }
}

impl<V: Hash> Hash for SequenceMap<V> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_usize(self.len());
        self.iter().for_each(|entry| entry.hash(state));
    }
}

impl<V: fmt::Debug> fmt::Debug for SequenceMap<V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

impl<V: Serialize> Serialize for SequenceMap<V> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let mut map = to.serialize_map(Some(self.len()))?;
        self.iter().try_for_each(|(key, value)| map.serialize_entry(key, value))?;
        map.end()
    }
}

impl<'de, V: Deserialize<'de>> Deserialize<'de> for SequenceMap<V> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let sorted = BTreeMap::<u64, V>::deserialize(from)?;
        Ok(SequenceMap { entries: sorted.into_iter().map(|(key, value)| (key, Some(value))).collect(), ..Self::new() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::rng::Rng;
    use suki_runtime_base::cpu_time::thread_cpu_ns;

    #[test]
    fn it_behaves_and_is_encoded_like_a_btree_map() {
        let mut spilled_steps = 0;
        for seed in 0..60 {
            let mut rng = Rng::new(seed, 0, 0);
            let (mut map, mut model) = (SequenceMap::new(), BTreeMap::new());
            let (base, spacing) = ([0, 7, u64::MAX - 20_000][seed as usize % 3], 1 + rng.below(32));
            // Half of the maps are long and get keys anywhere, so that they spill.
            let length = seed % 2 * 300;
            for key in (0..length).map(|at| base + 2 * spacing * at) {
                assert_eq!(map.insert(key, 0), model.insert(key, 0));
            }
            for step in 0..300 {
                let key = base + spacing * (step + rng.below(1 + seed.max(length))).saturating_sub(rng.below(1 + seed));
                match rng.below(10) {
                    0 => {
                        let end = key.saturating_sub(rng.below(500) + spacing * length.saturating_sub(step));
                        map.remove_below(end);
                        model = model.split_off(&end);
                    }
                    1..4 => assert_eq!(map.get_or_insert_with(key, || step), model.entry(key).or_insert(step)),
                    4 => assert_eq!(map.get(&key), model.get(&key)),
                    5 => assert_eq!(map.get_mut(&key), model.get_mut(&key)),
                    6 => assert_eq!(map.remove(&key), model.remove(&key)),
                    _ => assert_eq!(map.insert(key, step), model.insert(key, step)),
                }
                assert_eq!(format!("{map:?} {}", map.len()), format!("{model:?} {}", model.len()), "seed {seed}");
                spilled_steps += usize::from(!map.spilled.is_empty());
            }
            let encoded = crate::wire::pieces(&model, usize::MAX);
            assert_eq!(crate::wire::pieces(&map, usize::MAX), encoded);
            assert_eq!(serde_json::to_string(&map).ok(), serde_json::to_string(&model).ok());
            assert!(map.keys().rev().eq(model.keys().rev()) && map.clone().into_values().eq(model.into_values()));
            assert_eq!(crate::wire::whole(encoded), Some(map));
        }
        assert!(spilled_steps > 1_000, "{spilled_steps}");
    }

    #[test]
    fn no_order_of_arrival_is_much_slower_than_in_a_btree_map() {
        const COUNT: u64 = 60_000;
        let orders: [fn(u64) -> u64; 4] = [
            |at| COUNT - at,
            |at| at % (COUNT / 6) * 6 + at / (COUNT / 6),
            |at| if at % 2 == 0 { at } else { u64::MAX - at },
            |at| at.wrapping_mul(0x9e37_79b9_7f4a_7c15),
        ];
        for (number, order) in orders.into_iter().enumerate() {
            let (mut map, mut model, start) = (SequenceMap::new(), BTreeMap::new(), thread_cpu_ns());
            (0..COUNT).for_each(|at| assert!(model.insert(order(at), [at; 16]).is_none()));
            let middle = thread_cpu_ns();
            (0..COUNT).for_each(|at| assert!(map.insert(order(at), [at; 16]).is_none()));
            // Some CPU clocks advance in steps of 10 ms.
            let (taken, allowed) = (thread_cpu_ns() - middle, 10 * (middle - start).max(10_000_000));
            assert!(taken < allowed, "order {number}: {taken} ns, of {allowed} allowed");
            assert!(map.spilled.len() + map.entries.capacity() <= 2 * model.len(), "order {number}");
        }
    }

    #[test]
    fn a_removal_from_the_middle_moves_no_entry() {
        let mut map = SequenceMap::new();
        (0..1_000).for_each(|key| assert_eq!(map.insert(key, key), None));
        let addresses = |map: &SequenceMap<u64>| [0, 998].map(|key| map.get(&key).map(std::ptr::from_ref));
        let before = addresses(&map);
        (1..1_000).step_by(2).for_each(|key| assert_eq!(map.remove(&key), Some(key)));
        assert_eq!(addresses(&map), before);
    }

    #[test]
    fn an_entry_that_stays_does_not_retain_the_vacant_ones() {
        let mut map = SequenceMap::new();
        map.insert(0, 0);
        (1..10_000).for_each(|key| assert_eq!((map.insert(key, key), map.remove(&key)), (None, Some(key))));
        assert!(map.len() == 1 && map.entries.capacity() <= 2 * CAPACITY_MIN, "{}", map.entries.capacity());
    }

    #[test]
    fn it_shrinks_after_a_burst() {
        let mut map = SequenceMap::new();
        (0..100_000).for_each(|key| assert_eq!(map.insert(key, key), None));
        map.remove_below(99_999);
        assert!(map.len() == 1 && map.entries.capacity() <= CAPACITY_MIN, "{}", map.entries.capacity());
    }
}
