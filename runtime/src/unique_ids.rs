//! IDs that need only be unique, so that each partition can issue its own.
//!
//! A partition issues only numbers that are routed to itself. No two partitions therefore issue the same one, and an entry whose key is
//! a new ID is where later requests look for it. A migration sets all partitions to the largest ID of any.

use crate::route::{part_of, part_of_encoded, striped_part_of, striped_part_of_encoded};
use crate::wire::with_encoded;
use serde::{Deserialize, Serialize};
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

/// The name by which serde knows [`UniqueIds`]. Guards and migrations recognize it.
pub(crate) const NAME: &str = "suki::UniqueIds";
/// The largest number of values that a simulation skips before one ID.
const SKIPPED_MAX: u32 = 3;

/// The start and the end of the memory whose sources issue the IDs of a partition.
type Addresses = [usize; 2];

// These hold a value only during one step, or for a whole simulation, so simulated processes can share them.
thread_local! {
    static PARTITION: Cell<Option<(Partition, Addresses)>> = const { Cell::new(None) };
    static RESERVED: RefCell<Option<Reserved>> = const { RefCell::new(None) };
    static DICTATED: RefCell<Option<Dictated>> = const { RefCell::new(None) };
    static SIMULATION_SEED: Cell<Option<u32>> = const { Cell::new(None) };
}

/// A source of IDs for the state of a `scan`, which does not keep that state from being partitioned.
///
/// It is stored like a `u64`, so it can replace a counter that holds the last ID.
///
/// ```
/// let mut ids = suki_runtime::UniqueIds::default();
/// let first = ids.next();
/// assert!(0 < first && first < ids.next());
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename = "suki::UniqueIds")]
pub struct UniqueIds(u64);

impl UniqueIds {
    /// Creates a source that has issued no ID.
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns a positive number that this source has never returned.
    ///
    /// It exceeds the IDs of all earlier steps that accessed one of the same table entries. Other IDs may be larger, and there may be gaps.
    ///
    /// # Panics
    /// Panics if the numbers are used up.
    #[allow(clippy::should_implement_trait, reason = "it never ends, so an `Option` would only be unwrapped")]
    pub fn next(&mut self) -> u64 {
        let largest = self.0;
        let skipped = SIMULATION_SEED.get().map_or(0, |seed| part_of(&(seed, self.0), SKIPPED_MAX + 1));
        let partition = Partition::of(self);
        self.0 = RESERVED.with_borrow_mut(|reserved| {
            let last = self.0.max(reserved.as_ref().map_or(0, |reserved| reserved.last));
            let is_free = |id: &u64| {
                partition.is_none_or(|partition| partition.owns(*id))
                    && reserved.as_ref().is_none_or(|reserved| !reserved.has_key(*id))
            };
            let id = (last..u64::MAX).map(|id| id + 1).filter(is_free).nth(skipped as usize).expect("an ID is left");
            reserved.iter_mut().for_each(|reserved| reserved.last = id);
            id
        });
        DICTATED.with_borrow_mut(|dictated| {
            let Some(Dictated { offered, issued }) = dictated else { return self.0 };
            let id = offered.get(issued.len()).copied().filter(|id| *id != largest).unwrap_or(self.0);
            issued.push(id);
            self.0 = largest.max(id);
            id
        })
    }
}

/// The names that generated code imports.
pub mod prelude {
    pub use super::UniqueIds;
}

/// One partition of a helper.
#[derive(Clone, Copy, Debug)]
pub struct Partition {
    /// The number of the partition.
    pub part: u32,
    /// The number of partitions of the helper.
    pub parts: u32,
    /// Whether the helper is `#[striped]`.
    pub is_striped: bool,
}

impl Partition {
    fn owns(self, id: u64) -> bool {
        self.part == if self.is_striped { striped_part_of(&id, self.parts) } else { part_of(&id, self.parts) }
    }

    /// Makes all sources issue the IDs of this partition, until the result is dropped.
    #[inline]
    pub fn enter(self) -> Entered {
        Entered(PARTITION.replace(Some((self, [0, usize::MAX]))))
    }

    /// Makes only the sources that are fields of `state` issue the IDs of this partition, until the result is dropped.
    ///
    /// A source in a variable or a collection then issues the same IDs at all partitions, so copies that are computed from it stay equal.
    #[inline]
    pub fn enter_for<S>(self, state: &S) -> Entered {
        let start = std::ptr::from_ref(state).addr();
        Entered(PARTITION.replace(Some((self, [start, start + size_of::<S>()]))))
    }

    /// Returns the partition whose step is running, if it has been entered.
    pub fn current() -> Option<Self> {
        PARTITION.get().map(|(partition, _)| partition)
    }

    /// Returns the partition whose IDs `source` issues.
    fn of(source: &UniqueIds) -> Option<Self> {
        let (partition, [start, end]) = PARTITION.get()?;
        (start..end).contains(&std::ptr::from_ref(source).addr()).then_some(partition)
    }

    /// Returns the number of the partition that has the key with this encoding.
    pub(crate) fn owner(self, key: &[u8]) -> u32 {
        if self.is_striped { striped_part_of_encoded(key, self.parts) } else { part_of_encoded(key, self.parts) }
    }
}

/// The result of [`Partition::enter`].
#[derive(Debug)]
pub struct Entered(Option<(Partition, Addresses)>);

impl Drop for Entered {
    #[inline]
    fn drop(&mut self) {
        PARTITION.set(self.0);
    }
}

/// The numbers that a partition with locks must not issue.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Reserved {
    /// The encodings of the locked keys. Another step relies on their entries being absent.
    pub keys: BTreeSet<Vec<u8>>,
    /// The largest ID that the partition has issued or heard of.
    pub last: u64,
}

impl Reserved {
    fn has_key(&self, id: u64) -> bool {
        let mut is_found = false;
        // Every number has an encoding.
        let _ = with_encoded(&id, |key| is_found = self.keys.contains(key));
        is_found
    }

    /// Runs a `step` that issues none of these numbers.
    pub fn exclude_during(&mut self, step: impl FnOnce()) {
        /// Moves the numbers back, even if the step panics.
        struct Lent<'a>(&'a mut Reserved);

        impl Drop for Lent<'_> {
            fn drop(&mut self) {
                *self.0 = RESERVED.take().unwrap_or_default();
            }
        }

        RESERVED.set(Some(std::mem::take(self)));
        let _lent = Lent(self);
        step();
    }
}

/// The IDs of one step that an interpreter has called.
struct Dictated {
    offered: Vec<u64>,
    issued: Vec<u64>,
}

/// Runs a `step` whose sources issue the `offered` IDs before their own, and returns all that they have issued.
///
/// An interpreter thereby gives a program the IDs of its plan. A source refuses its largest ID so far, which would be a repetition.
pub(crate) fn with_dictated<T>(offered: Vec<u64>, step: impl FnOnce() -> T) -> (T, Vec<u64>) {
    DICTATED.set(Some(Dictated { offered, issued: Vec::new() }));
    let result = std::panic::catch_unwind(std::panic::AssertUnwindSafe(step));
    let issued = DICTATED.take().map(|it| it.issued).unwrap_or_default();
    (result.unwrap_or_else(|panic| std::panic::resume_unwind(panic)), issued)
}

/// Makes this thread skip IDs as `seed` decides, so that a simulation finds programs that need consecutive ones.
pub fn skip_by_seed(seed: Option<u32>) {
    SIMULATION_SEED.set(seed);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn issue(ids: &mut UniqueIds, count: usize) -> Vec<u64> {
        (0..count).map(|_| ids.next()).collect()
    }

    #[test]
    fn each_partition_issues_ascending_ids_that_are_routed_to_it() {
        for (part, is_striped) in (0..5).flat_map(|part| [(part, false), (part, true)]) {
            let _entered = Partition { part, parts: 5, is_striped }.enter();
            let ids = issue(&mut UniqueIds(7), 100);
            let owner = if is_striped { striped_part_of::<u64> } else { part_of::<u64> };
            assert!(ids.iter().all(|id| owner(id, 5) == part), "{ids:?}");
            assert!(ids[0] > 7 && ids.is_sorted_by(|one, other| one < other), "{ids:?}");
        }
        assert_eq!(issue(&mut UniqueIds::new(), 3), [1, 2, 3]);
    }

    #[test]
    fn only_the_fields_of_a_state_with_copies_depend_on_the_partition() {
        for part in 0..3 {
            let mut state = (UniqueIds::new(), vec![UniqueIds::new()]);
            let _entered = Partition { part, parts: 3, is_striped: false }.enter_for(&state);
            assert!(issue(&mut state.0, 20).iter().all(|id| part_of(id, 3) == part));
            assert_eq!([issue(&mut state.1[0], 3), issue(&mut UniqueIds::new(), 3)], [[1, 2, 3]; 2]);
        }
    }

    #[test]
    fn locked_keys_and_the_ids_of_other_partitions_are_passed() {
        let mut reserved = Reserved { keys: BTreeSet::new(), last: 10 };
        with_encoded(&12_u64, |key| reserved.keys.extend([key.to_vec()])).expect("numbers have an encoding");
        reserved.exclude_during(|| assert_eq!(issue(&mut UniqueIds(3), 2), [11, 13]));
        assert_eq!((reserved.last, reserved.keys.len()), (13, 1));
    }

    #[test]
    fn a_simulation_leaves_the_same_gaps_in_a_replay() {
        skip_by_seed(Some(1));
        let [first, again] = [(); 2].map(|()| issue(&mut UniqueIds::new(), 20));
        assert!(first == again && first[19] > 20, "{first:?}");
    }
}
