//! Reorders elements within a process, where the language leaves their order open.
//!
//! The simulated code of both back ends puts a [`Shuffle`] before each operator that could observe such an order. The shuffle collects the
//! elements of a turn and releases them in the same turn, so it has no state that a snapshot would have to save.
//!
//! A permutation is a function of the seed, the operator, the number of elements and the time of the turn. It consumes none of the
//! choices of a run, and removing one event from a script changes no other turn. The time does not count in a process
//! that may replay its log, because the replay must repeat the order.

use std::cell::Cell;
use std::collections::{BTreeMap, VecDeque};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use suki_runtime::client::rng::Rng;

thread_local! {
    /// The seed of the permutations; none if elements keep the order of a real process.
    static SEED: Cell<Option<u32>> = const { Cell::new(None) };
    static TURN_US: Cell<u64> = const { Cell::new(0) };
    /// Identifies the input or tick whose results are being pushed.
    static ORIGIN: Cell<u64> = const { Cell::new(0) };
    /// The hash of the key that an `ordered_by` has just computed.
    static KEY: Cell<Option<u64>> = const { Cell::new(None) };
}

/// Begins a simulation whose first choice is `number`. Even numbers keep the order of real processes, so shrinking can switch this off.
pub(crate) fn begin_simulation(number: u32) {
    SEED.set((number % 2 == 1).then_some(number));
    suki_runtime::unique_ids::skip_by_seed(SEED.get());
    KEY.set(None);
    begin_turn(None);
}

pub(crate) fn end_simulation() {
    SEED.set(None);
    suki_runtime::unique_ids::skip_by_seed(None);
}

/// Sets the time of the following turns. Pass `None` for a process that may replay them later.
pub(crate) fn begin_turn(now_us: Option<u64>) {
    TURN_US.set(now_us.unwrap_or(0));
}

/// Returns whether this thread runs a simulation that reorders elements.
#[inline]
pub fn is_enabled() -> bool {
    SEED.get().is_some()
}

/// Declares that the following elements result from another input or tick than those before.
#[inline]
pub fn begin_siblings() {
    ORIGIN.set(ORIGIN.get().wrapping_add(1));
}

/// Declares that the next element which a [`Shuffle`] collects must stay behind the earlier ones with the same `key`.
#[inline]
pub fn keep_order_of(key: &impl Hash) {
    if is_enabled() {
        KEY.set(Some(BuildHasherDefault::<DefaultHasher>::default().hash_one(key)));
    }
}

/// Permutes `elements` at random, except that those with equal `keys` stay in order.
fn reorder_keys<T>(rng: &mut Rng, mut keys: Vec<u64>, elements: Vec<T>) -> Vec<T> {
    let mut queues = BTreeMap::<u64, VecDeque<T>>::new();
    keys.iter().zip(elements).for_each(|(key, element)| queues.entry(*key).or_default().push_back(element));
    reorder(rng, Siblings::Separable, &mut keys);
    keys.iter().filter_map(|key| queues.get_mut(key)?.pop_front()).collect()
}

/// The treatment of the elements that result from one input or tick.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Siblings {
    /// Other elements may come between them.
    Separable,
    /// They stay together, in any order.
    Together,
    /// They stay together, in their own or the opposite order.
    Nested,
}

/// Reorders all elements that a fold gets in one tick.
pub fn permute<T>(operator: u32, siblings: Siblings, elements: &mut [T]) {
    if let Some(mut rng) = rng(operator, elements.len()) {
        reorder(&mut rng, siblings, elements);
    }
}

fn rng(operator: u32, count: usize) -> Option<Rng> {
    SEED.get().map(|seed| Rng::new((u64::from(seed) << 32) | u64::from(operator), TURN_US.get(), count as u64))
}

fn reorder<T>(rng: &mut Rng, siblings: Siblings, elements: &mut [T]) {
    if siblings != Siblings::Nested {
        (1..elements.len()).for_each(|last| elements.swap(last, rng.below(last as u64 + 1) as usize));
    } else if rng.below(2) == 1 {
        elements.reverse();
    }
}

/// The input of an operator outside ticks, which waits to be reordered.
#[derive(Clone, Debug)]
pub struct Shuffle<T> {
    operator: u32,
    siblings: Siblings,
    may_wait: bool,
    /// The elements since the last release, in groups that stay together.
    groups: Vec<Vec<T>>,
    /// For an `ordered_by`, the key of each group.
    keys: Vec<u64>,
    /// The origin of the last group.
    origin: u64,
    /// The groups that wait until no tick is due.
    waiting: Vec<Vec<T>>,
    /// The groups that have waited.
    resumed: Vec<Vec<T>>,
}

impl<T> Shuffle<T> {
    /// Creates the shuffle of an operator. With `may_wait`, a release may leave some elements for later ticks.
    pub fn new(operator: u32, siblings: Siblings, may_wait: bool) -> Self {
        let (groups, keys, origin, waiting, resumed) = Default::default();
        Shuffle { operator, siblings, may_wait, groups, keys, origin, waiting, resumed }
    }

    /// Collects `element`, or returns it if this simulation does not reorder.
    #[inline]
    pub fn offer(&mut self, element: T) -> Option<T> {
        if !is_enabled() {
            return Some(element);
        }
        let is_sibling = self.siblings != Siblings::Separable && self.origin == ORIGIN.get();
        match self.groups.last_mut().filter(|_| is_sibling) {
            Some(group) => group.push(element),
            None => self.groups.push(vec![element]),
        }
        self.keys.extend(KEY.take());
        self.origin = ORIGIN.get();
        None
    }

    /// Removes the elements that continue now. Each must pass all downstream operators before the caller takes the next one.
    pub fn release(&mut self) -> impl Iterator<Item = T> + use<T> {
        let (mut released, mut groups) = (std::mem::take(&mut self.resumed), std::mem::take(&mut self.groups));
        if !groups.is_empty()
            && let Some(mut rng) = rng(self.operator, groups.iter().map(Vec::len).sum())
        {
            groups.iter_mut().for_each(|group| reorder(&mut rng, self.siblings, group));
            match std::mem::take(&mut self.keys) {
                keys if keys.len() == groups.len() => groups = reorder_keys(&mut rng, keys, groups),
                _ => reorder(&mut rng, Siblings::Separable, &mut groups),
            }
            if self.may_wait && rng.below(2) == 1 {
                self.waiting.extend(groups.drain(rng.below(groups.len() as u64) as usize..));
            }
            released.append(&mut groups);
        }
        released.into_iter().flat_map(|group| {
            begin_siblings();
            group
        })
    }

    /// Makes the next release include all elements that wait. Returns whether there are any.
    pub fn resume(&mut self) -> bool {
        self.resumed.append(&mut self.waiting);
        !self.resumed.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    /// Returns the orders in which 200 seeds release `groups`. A bar marks the end of the first release, if elements have waited.
    fn orders(siblings: Siblings, may_wait: bool, groups: &[&str]) -> String {
        let order = |number: u32| {
            begin_simulation(2 * number + 1);
            let mut shuffle = Shuffle::new(7, siblings, may_wait);
            for group in groups {
                begin_siblings();
                group.chars().for_each(|element| assert_eq!(shuffle.offer(element), None));
            }
            let mut order = String::from_iter(shuffle.release());
            if shuffle.resume() {
                order.extend(['|'].into_iter().chain(shuffle.release()));
            }
            assert!(!shuffle.resume());
            order
        };
        Vec::from_iter((0..200).map(order).collect::<BTreeSet<_>>()).join(" ")
    }

    #[test]
    fn separable_siblings_come_in_every_order() {
        assert_eq!(orders(Siblings::Separable, false, &["ab", "x"]), "abx axb bax bxa xab xba");
    }

    #[test]
    fn other_siblings_stay_together() {
        assert_eq!(orders(Siblings::Together, false, &["ab", "x"]), "abx bax xab xba");
        assert_eq!(orders(Siblings::Together, false, &["abc"]), "abc acb bac bca cab cba");
        assert_eq!(orders(Siblings::Nested, false, &["abc", "x"]), "abcx cbax xabc xcba");
    }

    #[test]
    fn only_whole_groups_wait() {
        assert_eq!(orders(Siblings::Together, true, &["aa", "x"]), "aax aa|x xaa x|aa |aax |xaa");
    }

    #[test]
    fn a_replay_repeats_the_order() {
        let order = |now_us| {
            let mut elements = Vec::from_iter(0..20);
            begin_turn(now_us);
            permute(7, Siblings::Separable, &mut elements);
            elements
        };
        begin_simulation(1);
        assert_eq!(order(None), order(None));
        assert_ne!(order(Some(1)), order(Some(2)));
        begin_simulation(0);
        assert!(order(Some(1)).is_sorted());
    }
}
