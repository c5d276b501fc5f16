//! Run-time guards, which stop a process whose plan splits a state wrongly.
//!
//! A plan may split a state over the parts of a location only if each key lives at one part and no step writes to anything that
//! all keys share. The certificate checker establishes that by reading closures. The guards observe it while the plan runs:
//!
//! 1. A step of a split `scan` changes no number of its state ([`Guard::check_number`]).
//! 2. A new key of a split operator belongs to this part ([`Guard::check_key`]).
//! 3. The keys in the tables of a split `scan` belong to this part ([`Guard::check_tables`]). This check is amortized, so it may
//!    notice a wrong write late. It does not notice a wrong read.
//!
//! A violation panics, which ends the process before the outputs of the step are sent. A guard holds no data of the program, so
//! snapshots do not contain it.

mod outline;

pub use crate::control::{DRAINING, is_draining};
pub use outline::{Step, Visitor, numbers, path_text, visit};

use crate::limits::{GUARD_EAGER_ENTRIES_MAX, GUARD_EAGER_STEPS, GUARD_STEPS_PER_ENTRY_MAX};
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::fmt::{Arguments, Debug};

process_local! {
    static IS_SUSPENDED: Cell<bool> = const { Cell::new(false) };
    static HAS_FIRED: Cell<bool> = const { Cell::new(false) };
}

/// Whether a guard has panicked on this thread. The plan is at fault then, and not the message that was being handled.
pub(crate) fn has_fired() -> bool {
    HAS_FIRED.get()
}

/// Suspends the guards of this thread if the process only `replays` turns for a snapshot, or is being drained.
pub(crate) fn suspend_if_offline(replays: bool) {
    IS_SUSPENDED.set(replays || std::env::var_os(DRAINING).is_some());
}

/// The guard of one split operator at one part.
///
/// ```should_panic
/// use suki_runtime::{guard::Guard, route::part_of};
///
/// let mut guard = Guard::new("`stock` (scan, shop.ir:7)");
/// guard.set_part(0);
/// (0..10_u64).for_each(|key| guard.check_key(&key, |key| part_of(key, 4)));
/// ```
#[derive(Clone, Debug)]
pub struct Guard {
    /// The stream, as messages name it.
    stream: std::borrow::Cow<'static, str>,
    /// The part that runs the operator. Without it, keys are not checked.
    part: Option<u32>,
    /// Steps of a `scan` since the process started.
    steps: u64,
    /// The step after which its tables are checked next.
    due: u64,
}

impl Guard {
    /// Creates the guard of a `stream`, given as messages name it.
    pub fn new(stream: impl Into<std::borrow::Cow<'static, str>>) -> Self {
        Guard { stream: stream.into(), part: None, steps: 0, due: 0 }
    }

    /// Sets the part that runs the operator, and so enables the checks of keys.
    pub fn set_part(&mut self, part: u32) {
        self.part = Some(part);
    }

    /// Checks that a step has not changed the number at `field` of the state.
    ///
    /// # Panics
    /// Panics if it has.
    #[inline]
    pub fn check_number<T: PartialOrd + Debug>(&self, field: &str, before: &T, after: &T) {
        // A NaN differs from itself.
        let is_nan = |number: &T| number.partial_cmp(number).is_none();
        if before != after && !(is_nan(before) && is_nan(after)) {
            self.violated(format_args!("a step changed `{field}` from {before:?} to {after:?}, but all keys share it"));
        }
    }

    /// Checks that `key` belongs to this part. `owner` computes the part of a key.
    ///
    /// # Panics
    /// Panics if it belongs to another one.
    #[inline]
    pub fn check_key<K: Debug + ?Sized>(&self, key: &K, owner: impl FnOnce(&K) -> u32) {
        if let Some(part) = self.part {
            let owner = owner(key);
            if owner != part {
                self.violated(format_args!("partition {part} has the key {key:?}, which belongs to partition {owner}"));
            }
        }
    }

    /// Checks all keys of a table, and returns their number.
    ///
    /// # Panics
    /// Panics if one belongs to another part.
    pub fn check_table<T: Keys<Key: Debug>>(&self, table: &T, owner: impl Fn(&T::Key) -> u32) -> usize {
        table.all_keys().map(|key| self.check_key(key, &owner)).count()
    }

    /// Counts a step of a `scan`, and calls `check` if its tables are due. `check` returns their number of entries.
    ///
    /// Small tables are due after each of the first steps. Later the interval doubles, within bounds that keep it proportional to
    /// the number of entries, so that the cost per step is constant.
    #[inline]
    pub fn check_tables(&mut self, check: impl FnOnce(&Guard) -> usize) {
        self.steps += 1;
        if self.steps >= self.due {
            let entries = check(self) as u64;
            let is_eager = self.steps < GUARD_EAGER_STEPS && entries <= GUARD_EAGER_ENTRIES_MAX;
            let longest = entries.max(1) * GUARD_STEPS_PER_ENTRY_MAX;
            self.due = self.steps + if is_eager { 1 } else { self.steps.clamp(entries, longest) };
        }
    }

    #[cold]
    #[inline(never)]
    fn violated(&self, cause: Arguments<'_>) {
        if IS_SUSPENDED.get() {
            return;
        }
        HAS_FIRED.set(true);
        panic!(
            "wrong plan: {} must not be split like this: {cause}. Running the original program with `--plan source` is safe. \
             If suki-opt made this plan, please report it",
            self.stream
        );
    }
}

/// A map or set of the standard library.
pub trait Keys {
    /// The type of its keys.
    type Key;

    /// Returns its keys.
    fn all_keys(&self) -> impl Iterator<Item = &Self::Key>;
}

macro_rules! keys {
    ($([$($parameters:ident),*] $table:ty, $method:ident;)*) => {$(
        impl<$($parameters),*> Keys for $table {
            type Key = K;

            fn all_keys(&self) -> impl Iterator<Item = &K> {
                self.$method()
            }
        }
    )*};
}

keys! {
    [K, V] BTreeMap<K, V>, keys;
    [K, V, S] HashMap<K, V, S>, keys;
    [K] BTreeSet<K>, iter;
    [K, S] HashSet<K, S>, iter;
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the steps after which the tables are checked, if they have `entries(step)` entries.
    fn checks(steps: usize, entries: fn(usize) -> usize) -> Vec<usize> {
        let (mut guard, mut checked) = (Guard::new("`a`"), Vec::new());
        for step in 1..=steps {
            guard.check_tables(|_| {
                checked.push(step);
                entries(step)
            });
        }
        checked
    }

    #[test]
    fn a_growing_table_is_checked_whenever_it_has_doubled() {
        let checked = checks(1_000_000, |step| step);
        assert!(checked.windows(2).all(|pair| pair[1] <= 2 * pair[0]), "{checked:?}");
        assert!(checked.iter().sum::<usize>() < 2_000_000, "{checked:?}");
    }

    #[test]
    fn a_table_of_constant_size_is_checked_at_the_start_and_then_rarely() {
        let checked = checks(1_000_000, |_| 1_000);
        assert!(checked[0] == 1 && (15..30).contains(&checked.len()), "{checked:?}");
    }

    #[test]
    fn a_nan_that_stays_is_no_change() {
        Guard::new("`a`").check_number("limit", &f64::NAN, &f64::NAN);
    }

    #[test]
    #[should_panic(expected = "`a` must not be split like this: a step changed `next` from 1 to 2")]
    fn a_changed_number_is_named() {
        Guard::new("`a`").check_number("next", &1, &2);
    }

    #[test]
    fn a_snapshot_is_made_despite_a_violation() {
        suspend_if_offline(true);
        Guard::new("`a`").check_number("next", &1, &2);
    }
}
