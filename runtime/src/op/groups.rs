//! An accumulator for each key, in the order in which keys appeared.

use super::aggregate::{Aggregate, add};
use foldhash::HashMap;
use std::borrow::Cow;
use std::hash::Hash;

/// Accumulators of type `A` by key. Iteration follows the first appearance of keys, so it is the same for the same calls.
///
/// ```
/// let mut counts = suki_runtime::op::Groups::new();
/// for word in ["b", "a", "b"] {
///     *counts.state(word, || 0) += 1;
/// }
/// assert_eq!((counts.get(&"b"), counts.contains(&"c")), (Some(&2), false));
/// assert_eq!(counts.drain().collect::<Vec<_>>(), [("b", 2), ("a", 1)]);
/// ```
#[derive(Clone, Debug)]
#[cfg_attr(feature = "durable", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(
    feature = "durable",
    serde(
        from = "Entries<K, A>",
        bound(deserialize = "K: Clone + Eq + Hash + serde::Deserialize<'de>, A: serde::Deserialize<'de>")
    )
)]
pub struct Groups<K, A> {
    #[cfg_attr(feature = "durable", serde(skip_serializing))]
    pub(super) positions: HashMap<K, usize>,
    pub(super) entries: Vec<(K, A)>,
}

/// What is saved of [`Groups`].
#[cfg(feature = "durable")]
#[derive(serde::Deserialize)]
struct Entries<K, A> {
    entries: Vec<(K, A)>,
}

#[cfg(feature = "durable")]
impl<K: Clone + Eq + Hash, A> From<Entries<K, A>> for Groups<K, A> {
    fn from(Entries { entries }: Entries<K, A>) -> Self {
        let positions = entries.iter().enumerate().map(|(position, (key, _))| (key.clone(), position)).collect();
        Groups { positions, entries }
    }
}

impl<K, A> Default for Groups<K, A> {
    fn default() -> Self {
        Self { positions: HashMap::default(), entries: Vec::new() }
    }
}

impl<K: Hash + Eq + Clone, A> Groups<K, A> {
    /// No keys yet.
    pub fn new() -> Self {
        Self::default()
    }

    /// The accumulator of `key`, initialized by `init`.
    #[inline]
    pub fn state(&mut self, key: K, init: impl FnOnce() -> A) -> &mut A {
        let position = match self.positions.get(&key) {
            Some(position) => *position,
            None => self.insert(key, init()),
        };
        &mut self.entries[position].1
    }

    /// Sets the first `value` of `key`, or combines it with the accumulator by `step`.
    #[inline]
    pub fn reduce(&mut self, key: K, value: A, step: impl FnOnce(&mut A, A)) {
        match self.positions.get(&key) {
            Some(position) => step(&mut self.entries[*position].1, value),
            None => _ = self.insert(key, value),
        }
    }

    /// Adds an element to the accumulator of `key`.
    #[inline]
    pub fn aggregate<T: Clone>(&mut self, function: &impl Aggregate<T, Value = A>, key: K, element: T) {
        match self.positions.get(&key) {
            Some(position) => add(function, &mut self.entries[*position].1, element),
            None => _ = self.insert(key, function.first(Cow::Owned(element))),
        }
    }

    /// Appends the entry of a new key, and returns its position.
    #[inline]
    pub(super) fn insert(&mut self, key: K, value: A) -> usize {
        self.positions.insert(key.clone(), self.entries.len());
        self.entries.push((key, value));
        self.entries.len() - 1
    }

    /// The accumulator of `key`, if there is one.
    #[inline]
    pub fn get(&self, key: &K) -> Option<&A> {
        self.positions.get(key).map(|position| &self.entries[*position].1)
    }

    /// Whether `key` has an accumulator.
    #[inline]
    pub fn contains(&self, key: &K) -> bool {
        self.positions.contains_key(key)
    }

    /// Keys with their accumulators.
    pub fn iter(&self) -> impl Iterator<Item = (&K, &A)> {
        self.entries.iter().map(|(key, value)| (key, value))
    }

    /// Removes everything, and retains the memory for as many keys, which the next epoch or round is likely to have.
    pub fn reset(&mut self) {
        let keys = self.drain().count();
        self.positions.shrink_to(keys);
        self.entries.shrink_to(2 * keys);
    }

    /// Removes and returns everything.
    pub fn drain(&mut self) -> impl Iterator<Item = (K, A)> + '_ {
        self.positions.clear();
        self.entries.drain(..)
    }
}
