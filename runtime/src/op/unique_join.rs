//! A join in which both sides have each key once: a pair is removed when it matches.
//!
//! If a key comes twice on one side while it waits, the join cannot tell which partner belongs to which element. It then reports
//! the violation, and emits no pair for that key until both sides have sent it equally often.

use super::old_data::Semantics;
use super::{Forget, Repeat};
use foldhash::HashMap;
use std::collections::hash_map::{Entry, OccupiedEntry};
use std::hash::Hash;

/// The side that came first, for each key whose other side is still to come.
///
/// ```
/// use suki_runtime::op::{Repeat, UniqueJoin};
/// let mut join = UniqueJoin::new();
/// let repeat = Repeat::Violation("replies");
/// assert_eq!(join.left(1, "request", repeat), None);
/// assert_eq!(join.right(1, "vote", repeat), Some((1, ("request", "vote"))));
/// assert_eq!(join.right(1, "late", repeat), None);
/// ```
#[derive(Clone, Debug)]
#[cfg_attr(feature = "durable", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(
    feature = "durable",
    serde(bound(
        deserialize = "K: Eq + Hash + serde::Deserialize<'de>, L: serde::Deserialize<'de>, R: serde::Deserialize<'de>"
    ))
)]
pub struct UniqueJoin<K, L, R> {
    pub(super) open: HashMap<K, Side<L, R>>,
}

#[derive(Clone, Debug)]
#[cfg_attr(feature = "durable", derive(serde::Serialize, serde::Deserialize))]
pub(super) enum Side<L, R> {
    Left(L),
    Right(R),
    Conflict(Box<Conflict<L, R>>),
}

/// The elements of a key that has been repeated. One side has at least two, and more than the other side.
///
/// Only their numbers matter. The elements are retained so that snapshots need no other kind of entry.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "durable", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Conflict<L, R> {
    pub lefts: Vec<L>,
    pub rights: Vec<R>,
}

impl<K, L, R> Default for UniqueJoin<K, L, R> {
    fn default() -> Self {
        Self { open: HashMap::default() }
    }
}

impl<K: Hash + Eq, L, R> UniqueJoin<K, L, R> {
    /// An empty join.
    pub fn new() -> Self {
        Self::default()
    }

    /// Whether an element with `key` waits for its partner.
    #[inline]
    pub fn contains(&self, key: &K) -> bool {
        self.open.contains_key(key)
    }

    /// Adds an element to the left side, and returns the pair if the right side has the key. `repeat` applies if the left side has it.
    #[inline]
    pub fn left(&mut self, key: K, left: L, repeat: Repeat<'_>) -> Option<(K, (L, R))> {
        match self.open.entry(key) {
            Entry::Vacant(entry) => _ = entry.insert(Side::Left(left)),
            Entry::Occupied(entry) if matches!(entry.get(), Side::Right(_)) => {
                if let (key, Side::Right(right)) = entry.remove_entry() {
                    return Some((key, (left, right)));
                }
            }
            Entry::Occupied(entry) => add_repeat(entry, Side::Left(left), repeat),
        }
        None
    }

    /// Adds an element to the right side, and returns the pair if the left side has the key. `repeat` applies if the right side has it.
    #[inline]
    pub fn right(&mut self, key: K, right: R, repeat: Repeat<'_>) -> Option<(K, (L, R))> {
        match self.open.entry(key) {
            Entry::Vacant(entry) => _ = entry.insert(Side::Right(right)),
            Entry::Occupied(entry) if matches!(entry.get(), Side::Left(_)) => {
                if let (key, Side::Left(left)) = entry.remove_entry() {
                    return Some((key, (left, right)));
                }
            }
            Entry::Occupied(entry) => add_repeat(entry, Side::Right(right), repeat),
        }
        None
    }

    /// Adds a stored element. Several with one key restore its conflict, if the side with more elements comes first.
    pub(super) fn restore(&mut self, key: K, element: Side<L, R>) {
        match self.open.entry(key) {
            Entry::Vacant(entry) => _ = entry.insert(element),
            Entry::Occupied(entry) => add_to_conflict(entry, element),
        }
    }
}

/// Handles an element whose key waits on the same side, or is in conflict.
#[cold]
#[inline(never)]
fn add_repeat<K, L, R>(entry: OccupiedEntry<'_, K, Side<L, R>>, element: Side<L, R>, repeat: Repeat<'_>) {
    let is_known = matches!(entry.get(), Side::Conflict(_));
    if !is_known && (repeat == Repeat::Allowed || Semantics::JoinsIgnoreRepeats.applies()) {
        return;
    }
    // The partners of reported elements are no further violations.
    let is_partner = match entry.get() {
        Side::Conflict(conflict) => matches!(element, Side::Left(_)) == (conflict.lefts.len() < conflict.rights.len()),
        Side::Left(_) | Side::Right(_) => false,
    };
    if !is_partner {
        repeat.record();
    }
    add_to_conflict(entry, element);
}

/// Adds an element to the conflict of a key, and frees the key if both sides then have equally many.
fn add_to_conflict<K, L, R>(mut entry: OccupiedEntry<'_, K, Side<L, R>>, element: Side<L, R>) {
    let empty = || Box::new(Conflict { lefts: Vec::new(), rights: Vec::new() });
    let mut conflict = empty();
    for side in [entry.insert(Side::Conflict(empty())), element] {
        match side {
            Side::Left(left) => conflict.lefts.push(left),
            Side::Right(right) => conflict.rights.push(right),
            Side::Conflict(earlier) => conflict = earlier,
        }
    }
    if conflict.lefts.len() == conflict.rights.len() {
        entry.remove();
        return;
    }
    // A key that is repeated all the time must not take more and more memory.
    if conflict.lefts.len() > 1 && conflict.rights.len() > 1 {
        conflict.lefts.pop();
        conflict.rights.pop();
    }
    entry.insert(Side::Conflict(conflict));
}

impl<K: Hash + Eq, L, R> Forget<K> for UniqueJoin<K, L, R> {
    fn keys(&self) -> usize {
        self.open.len()
    }

    fn retain(&mut self, mut stays: impl FnMut(&K) -> bool) {
        self.open.retain(|key, _| stays(key));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::op::old_data::SEMANTICS;
    use crate::op::violation;

    const REPEAT: Repeat<'static> = Repeat::Violation("replies");

    /// Sends one key in the order of `script`, in which lower case is the left side. Returns the pairs and the number of reports.
    fn run(script: &str, on_right: Repeat<'_>) -> (Vec<(char, char)>, u64) {
        let mut join = UniqueJoin::new();
        let add = |it: char| if it.is_lowercase() { join.left(7, it, REPEAT) } else { join.right(7, it, on_right) };
        let pairs = script.chars().filter_map(add).map(|(_, pair)| pair).collect();
        (pairs, violation::take().remove("replies").unwrap_or(0))
    }

    #[test]
    fn a_repeated_key_pairs_nothing_until_its_sides_are_even() {
        for (script, reports) in [("abABzZ", 1), ("abBAZz", 1), ("ABabzZ", 1), ("abAcBCzZ", 2), ("ABaCbcZz", 2)] {
            assert_eq!(run(script, REPEAT), (vec![('z', 'Z')], reports), "{script}");
        }
    }

    #[test]
    fn an_allowed_copy_has_no_effect() {
        assert_eq!(run("AAa", Repeat::Allowed), (vec![('a', 'A')], 0));
    }

    #[test]
    fn a_key_that_stays_in_conflict_takes_bounded_memory() {
        let mut join = UniqueJoin::new();
        join.left(7, 0, REPEAT);
        for number in 1..100 {
            assert_eq!([join.left(7, number, REPEAT), join.right(7, number, REPEAT)], [None, None]);
        }
        assert!(matches!(&join.open[&7], Side::Conflict(it) if it.lefts.len() + it.rights.len() == 3));
    }

    #[test]
    fn a_replay_can_pair_as_earlier_releases_did() {
        assert_eq!(run("abA", REPEAT).0, []);
        SEMANTICS.set(Semantics::JoinsIgnoreRepeats);
        let earlier = run("abA", REPEAT);
        SEMANTICS.set(Semantics::Current);
        assert_eq!(earlier, (vec![('a', 'A')], 0));
    }
}
