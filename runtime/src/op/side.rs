//! One side of a join within a tick. It is complete before the other side is looked up in it.

use foldhash::HashMap;
use std::hash::Hash;

/// Values by key, in the order in which they came.
///
/// ```
/// let mut side = suki_runtime::op::Side::new();
/// side.insert(1, 'a');
/// side.insert(1, 'b');
/// assert_eq!(side.get(&1), ['a', 'b']);
/// assert!(side.get(&2).is_empty());
/// ```
#[derive(Clone, Debug)]
#[cfg_attr(feature = "durable", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(
    feature = "durable",
    serde(bound(deserialize = "K: Eq + Hash + serde::Deserialize<'de>, V: serde::Deserialize<'de>"))
)]
pub struct Side<K, V> {
    pub(super) values: HashMap<K, Vec<V>>,
}

impl<K, V> Default for Side<K, V> {
    fn default() -> Self {
        Self { values: HashMap::default() }
    }
}

impl<K: Hash + Eq, V> Side<K, V> {
    /// An empty side.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a pair.
    #[inline]
    pub fn insert(&mut self, key: K, value: V) {
        self.values.entry(key).or_default().push(value);
    }

    /// All values of a key.
    #[inline]
    pub fn get(&self, key: &K) -> &[V] {
        self.values.get(key).map_or(&[], Vec::as_slice)
    }
}
