//! The check that a migrated `scan` has exactly its share of the saved states.
//!
//! Every new partition reads all saved states, so it can check its result alone. The check sees both sides only through serde, and shares
//! no code with the back ends that move the entries.

use super::accumulators::{Accumulator, Totals};
use crate::guard::{Step, Visitor, path_text, visit};
use crate::msgpack;
use crate::untyped::{Shown, Value};
use serde::Serialize;
use std::collections::BTreeMap;
use twox_hash::XxHash3_64;

/// The collections and numbers of one state, by their paths.
#[derive(Default)]
struct Census {
    /// The hashes of the keys of each collection.
    tables: Vec<(String, Vec<u128>)>,
    numbers: BTreeMap<String, Value>,
    /// A buffer for the encoding of a key.
    bytes: Vec<u8>,
}

impl Census {
    fn of<T: Serialize>(state: &T) -> Self {
        let mut census = Self::default();
        visit(state, &mut census);
        census
    }

    fn keys(&self, path: &str) -> &[u128] {
        self.tables.iter().find(|(own, _)| own == path).map_or(&[], |(_, keys)| keys)
    }
}

impl Visitor for Census {
    fn number(&mut self, path: &[Step], number: Value) {
        self.numbers.insert(path_text(path), number);
    }

    fn table(&mut self, path: &[Step]) -> bool {
        self.tables.push((path_text(path), Vec::new()));
        true
    }

    fn key<K: Serialize>(&mut self, key: &K) {
        self.bytes.clear();
        if let (Ok(()), Some((_, keys))) = (msgpack::encode(key, &mut self.bytes), self.tables.last_mut()) {
            let [high, low] = [0, 1].map(|seed| u128::from(XxHash3_64::oneshot_with_seed(seed, &self.bytes)));
            keys.push(high << 64 | low);
        }
    }
}

/// The record of one partition's migration.
pub(super) struct Audit {
    initial: Census,
    saved: Vec<Census>,
    /// The number of saved entries that have been assigned to a partition.
    pub routed: usize,
    /// The number of those that belong to other partitions.
    foreign: usize,
}

impl Audit {
    pub fn new<T: Serialize>(initial: &T) -> Self {
        Self { initial: Census::of(initial), saved: Vec::new(), routed: 0, foreign: 0 }
    }

    /// Includes the state of one old partition.
    pub fn add<T: Serialize>(&mut self, saved: &T) {
        self.saved.push(Census::of(saved));
    }

    /// Counts an entry that has been assigned to this partition or to another one.
    pub fn route(&mut self, is_own: bool) {
        self.routed += 1;
        self.foreign += usize::from(!is_own);
    }

    /// Checks the `migrated` state. If the plan copies a part of it, `partitioned` lists the other tables. `zeroed` are the sums that
    /// another partition gets.
    pub fn check<T: Serialize>(
        &self,
        migrated: &T,
        partitioned: Option<&[String]>,
        totals: &Totals,
        zeroed: &[&Accumulator],
    ) -> Result<(), String> {
        let mut migrated = Census::of(migrated);
        migrated.tables.iter_mut().for_each(|(_, keys)| keys.sort_unstable());
        let checked =
            self.check_entries(&migrated, partitioned).and_then(|()| self.check_numbers(&migrated, totals, zeroed));
        checked.map_err(|why| {
            format!("after the migration, {why}. The stored state is unchanged: keep its plan, or use `--plan source`")
        })
    }

    fn check_entries(&self, migrated: &Census, partitioned: Option<&[String]>) -> Result<(), String> {
        // serde may know a partitioned table by another name. It then looks like a copy.
        let are_named =
            partitioned.into_iter().flatten().all(|name| migrated.tables.iter().any(|(path, _)| path == name));
        let (mut seen, mut missing) = (0, 0);
        for (path, saved) in self.saved.iter().flat_map(|census| &census.tables) {
            let kept = migrated.keys(path);
            if partitioned.map_or(self.initial.keys(path).is_empty(), |names| names.contains(path)) {
                seen += saved.len();
                missing += saved.iter().filter(|key| kept.binary_search(key).is_err()).count();
            } else if partitioned.is_some() && are_named && kept.len() < saved.len() {
                return Err(format!("the copy of `{path}` would have {} of {} entries", kept.len(), saved.len()));
            }
        }
        if missing > self.foreign {
            return Err(format!("{} entries would be lost", missing - self.foreign));
        }
        if missing < self.foreign && seen == self.routed {
            return Err(format!("{} entries would be at the wrong partition", self.foreign - missing));
        }
        Ok(())
    }

    fn check_numbers(&self, migrated: &Census, totals: &Totals, zeroed: &[&Accumulator]) -> Result<(), String> {
        for (path, number) in &migrated.numbers {
            let saved = Vec::from_iter(self.saved.iter().filter_map(|census| census.numbers.get(path)));
            let is_right = match totals.total(path) {
                _ if zeroed.iter().any(|[field, ..]| field == path) => {
                    matches!(number, Value::Signed(0) | Value::Unsigned(0))
                }
                Some(total) => total == *number,
                None => saved.is_empty() || saved.contains(&number),
            };
            if !is_right {
                return Err(format!("`{path}` would change to {:?}", Shown(number)));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Audits a partition that must get the entries 1 and 3 of a table, the copy `[7]`, and the sum 30 if it `is_first`.
    #[track_caller]
    fn check(migrated: (&[u8], &[u8], u64), is_first: bool, expect: &str) {
        let sum = ["2", "sum", "u64"].map(String::from);
        let (mut audit, mut totals) = (Audit::new(&()), Totals::new(vec![sum.clone()]));
        for saved in [(vec![1_u8, 2], vec![7_u8], 10_u64), (vec![3], vec![7], 20)] {
            audit.add(&saved);
            totals.add(&saved);
            saved.0.iter().for_each(|key| audit.route(key % 2 == 1));
        }
        let found = audit.check(&migrated, Some(&["0".into()]), &totals, (!is_first).then_some(&sum).as_slice());
        assert!(found.as_ref().err().map_or("right", String::as_str).contains(expect), "{found:?}");
    }

    #[test]
    fn a_partition_must_get_exactly_its_share() {
        check((&[1, 3], &[7], 30), true, "right");
        check((&[1, 3], &[7], 0), false, "right");
        check((&[1], &[7], 30), true, "1 entries would be lost");
        check((&[1, 2, 3], &[7], 30), true, "1 entries would be at the wrong partition");
        check((&[1, 3], &[], 30), true, "the copy of `1` would have 0 of 1 entries");
        check((&[1, 3], &[7], 20), true, "`2` would change to 20");
        check((&[1, 3], &[7], 30), false, "`2` would change to 30");
    }
}
