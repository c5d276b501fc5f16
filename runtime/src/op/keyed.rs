//! One state for each key.

use crate::initial_state::Initial;
use foldhash::HashMap;
use serde::Serialize;
use std::hash::Hash;

/// Capacity below which the table does not shrink.
const CAPACITY_MIN: usize = 64;

/// A state of type `S` for each key. A key without an entry has the initial value.
///
/// ```
/// let mut counts: suki_runtime::op::Keyed<u64, u32> = Default::default();
/// *counts.state(&7, || 0) += 1;
/// *counts.state(&7, || 0) += 1;
/// assert_eq!(*counts.state(&7, || 0), 2);
/// assert_eq!(*counts.state(&8, || 0), 0);
/// ```
#[derive(Clone, Debug)]
#[cfg_attr(feature = "durable", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(
    feature = "durable",
    serde(bound(deserialize = "K: Eq + Hash + serde::Deserialize<'de>, S: serde::Deserialize<'de>"))
)]
pub struct Keyed<K, S> {
    pub(super) states: HashMap<K, S>,
    /// Set by the first [`Keyed::update`]; to `None` if keys cannot be freed.
    #[cfg_attr(feature = "durable", serde(skip))]
    initial: Option<Option<Initial>>,
}

impl<K, S> Default for Keyed<K, S> {
    fn default() -> Self {
        Self { states: HashMap::default(), initial: None }
    }
}

impl<K: Hash + Eq + Clone, S> Keyed<K, S> {
    /// No states yet.
    pub fn new() -> Self {
        Self::default()
    }

    /// The state of `key`, initialized by `init`. A key that owns memory is cloned only when it is new.
    #[inline]
    pub fn state(&mut self, key: &K, init: impl FnOnce() -> S) -> &mut S {
        if !std::mem::needs_drop::<K>() {
            return self.states.entry(key.clone()).or_insert_with(init);
        }
        if !self.states.contains_key(key) {
            self.states.insert(key.clone(), init());
        }
        self.states.get_mut(key).expect("it is there by now")
    }
}

impl<K: Hash + Eq + Clone, S: Serialize> Keyed<K, S> {
    /// Applies `step` to the state of `key`, and frees the key if the result is the initial value.
    ///
    /// The encoding of an `S` must determine its value. `init` must be the same pure function in every call: it runs for each key
    /// without an entry, and twice more in the first call.
    ///
    /// ```
    /// let mut is_open = suki_runtime::op::Keyed::<u64, bool>::new();
    /// is_open.update(&7, || false, |state| *state = true);
    /// is_open.update(&7, || false, |state| assert!(std::mem::take(state)));
    /// ```
    #[inline]
    pub fn update(&mut self, key: &K, init: impl Fn() -> S, step: impl FnOnce(&mut S)) {
        if self.initial.is_none() {
            self.start(&init);
        }
        let mut fresh = None;
        let state = match self.states.get_mut(key) {
            Some(state) => state,
            None => fresh.insert(init()),
        };
        step(state);
        let is_initial = matches!(&self.initial, Some(Some(initial)) if initial.matches(state));
        match (fresh, is_initial) {
            (Some(state), false) => drop(self.states.insert(key.clone(), state)),
            (None, true) => {
                self.states.remove(key);
                self.shrink();
            }
            (Some(_), true) | (None, false) => {}
        }
    }

    /// Encodes the initial value, and frees the keys that a snapshot has with this value.
    #[cold]
    fn start(&mut self, init: impl Fn() -> S) {
        if let Some(initial) = self.initial.insert(Initial::of(init)) {
            self.states.retain(|_, state| !initial.matches(state));
            self.shrink();
        }
    }

    /// Releases the memory of a table that is mostly empty. The cost is amortized over the removals that emptied it.
    fn shrink(&mut self) {
        let wanted = CAPACITY_MIN.max(2 * self.states.len());
        if self.states.capacity() > 4 * wanted {
            self.states.shrink_to(wanted);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn add(keyed: &mut Keyed<u64, i64>, key: u64, amount: i64) {
        keyed.update(&key, || 100, |balance| *balance += amount);
    }

    /// Compares every state with that of a table that frees nothing.
    #[test]
    fn freeing_changes_no_state() {
        let (mut freeing, mut retaining) = (Keyed::new(), Keyed::new());
        for i in 0..10_000_u64 {
            let random =
                i.wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(29).wrapping_mul(0x2545_f491_4f6c_dd1d) >> 20;
            let (key, amount) = (random % 50, (random / 50 % 3) as i64 - 1);
            let expected = retaining.state(&key, || 100);
            freeing.update(&key, || 100, |balance| assert_eq!(balance, expected));
            add(&mut freeing, key, amount);
            *expected += amount;
            assert_eq!(freeing.states.len(), retaining.states.values().filter(|balance| **balance != 100).count());
        }
    }

    #[test]
    fn reading_a_missing_key_allocates_nothing() {
        let mut keyed = Keyed::new();
        (0..1_000).for_each(|key| add(&mut keyed, key, 0));
        assert_eq!(keyed.states.capacity(), 0);
    }

    #[test]
    fn the_table_shrinks_after_a_burst() {
        let mut keyed = Keyed::new();
        (0..100_000).for_each(|key| add(&mut keyed, key, 1));
        (1..100_000).for_each(|key| add(&mut keyed, key, -1));
        assert_eq!(Vec::from_iter(&keyed.states), [(&0, &101)]);
        assert!(keyed.states.capacity() <= 4 * CAPACITY_MIN, "{}", keyed.states.capacity());
    }

    #[test]
    fn loaded_keys_with_the_initial_value_are_freed() {
        let mut keyed = Keyed::new();
        keyed.states.extend((0..1_000).map(|key| (key, if key == 5 { 0 } else { 100 })));
        add(&mut keyed, 7, 0);
        assert_eq!(Vec::from_iter(&keyed.states), [(&5, &0)]);
    }

    #[test]
    fn an_impure_initializer_frees_nothing() {
        let (mut keyed, next) = (Keyed::new(), std::cell::Cell::new(0));
        let mut ids = Vec::new();
        for key in [1, 2, 1, 2] {
            keyed.update(&key, || next.replace(next.get() + 1), |id| ids.push(*id));
        }
        assert!(ids[0] != ids[1] && ids[..2] == ids[2..], "{ids:?}");
    }
}
