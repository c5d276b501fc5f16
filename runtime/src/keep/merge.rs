//! Checks that the saved states of several parts can be merged.
//!
//! Under a correct plan each key lives at one part, and all parts have the same numbers outside their tables. A wrong plan leaves
//! parts that disagree. Merging them would pick one value and lose the others, so the migration is refused instead.

use crate::guard::{Step, Visitor, numbers, path_text, visit};
use crate::msgpack;
use crate::untyped::{Shown, Value, from_value, to_value};
use rustc_hash::FxHashSet;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::{BTreeMap, BTreeSet};
use twox_hash::XxHash3_64;

/// Keys or values that a message lists for one field.
const LISTED_MAX: usize = 5;

/// The keys of one table that several parts have.
#[derive(Default)]
pub(super) struct Duplicates {
    listed: BTreeSet<String>,
    has_more: bool,
}

impl Duplicates {
    pub fn add(&mut self, key: String) {
        if self.listed.len() < LISTED_MAX {
            self.listed.insert(key);
        } else {
            self.has_more |= !self.listed.contains(&key);
        }
    }

    /// Describes the duplicates, if there are any. `table` is empty if the state is the table.
    pub fn conflict(&self, table: &str) -> Option<String> {
        let keys: Vec<&str> =
            self.listed.iter().map(String::as_str).chain(self.has_more.then_some("and more")).collect();
        let within = if table.is_empty() { String::new() } else { format!(" in `{table}`") };
        (!keys.is_empty()).then(|| format!("several partitions have an entry{within} for the keys {}", keys.join(", ")))
    }
}

/// The saved states of a `scan` that consists of tables and numbers.
pub(super) struct Merge {
    /// The numbers of the initial state.
    initial: Vec<(Vec<Step>, Value)>,
    /// Collections that are not empty at first. They are constants, which each part has.
    constants: BTreeSet<Vec<Step>>,
    /// The distinct values of each number.
    saved: BTreeMap<Vec<Step>, BTreeSet<Value>>,
    /// None if there is nothing to compare: there is one state, or they are copies.
    keys: Option<SeenKeys>,
    /// For each saved state, its collections that are not empty.
    filled: Vec<BTreeSet<Vec<Step>>>,
    /// The collections that should be copies, but whose entries are spread over the saved states.
    spread: BTreeSet<String>,
}

impl Merge {
    pub fn new<T: Serialize>(initial: &T, is_split: bool) -> Self {
        let keys = is_split.then(SeenKeys::default);
        Merge {
            initial: numbers(initial),
            constants: filled(initial),
            saved: BTreeMap::new(),
            keys,
            filled: Vec::new(),
            spread: BTreeSet::new(),
        }
    }

    /// Examines a `saved` state. The numbers of the first one are copied to `state`, whose tables are still empty.
    ///
    /// Returns false if they cannot be copied.
    pub fn add<T: Serialize + DeserializeOwned>(&mut self, state: &mut T, saved: &T) -> bool {
        let found = numbers(saved);
        let needs_copy = self.saved.is_empty() && found != self.initial;
        let is_copied = !needs_copy || with_numbers(state, &found).map(|changed| *state = changed).is_some();
        for (path, number) in found {
            self.saved.entry(path).or_default().insert(number);
        }
        if let Some(keys) = &mut self.keys {
            visit(saved, keys);
            self.filled.push(filled(saved));
        }
        is_copied
    }

    /// Expects equal keys in all collections but `tables`, because each partition has a copy of them.
    pub fn ignore_duplicates_outside(&mut self, tables: &[String]) {
        if let Some(keys) = &mut self.keys {
            let is_spread = |path: &&Vec<Step>| {
                self.filled.len() > 1 && keys.duplicates.get(*path).is_none_or(|it| it.listed.is_empty())
            };
            let spread = self.filled.iter().flatten().filter(is_spread).map(|path| path_text(path));
            // serde may know a partitioned table by another name.
            let are_named = tables.iter().all(|table| keys.names.contains(table));
            self.spread = spread.filter(|name| are_named && !tables.contains(name)).collect();
            keys.duplicates.retain(|path, _| tables.contains(&path_text(path)));
        }
    }

    /// Describes why the saved states could not be `merged` without loss.
    ///
    /// `expects_initial`: a number that differs from its initial value was written by a step, even if all parts agree on it.
    pub fn conflicts<T: Serialize>(&self, merged: &T, expects_initial: bool) -> Vec<String> {
        let Some(keys) = &self.keys else { return Vec::new() };
        let number = |(path, values): (&Vec<Step>, &BTreeSet<Value>)| {
            let initial = self.initial.iter().find(|(other, _)| other == path).map(|(_, initial)| initial);
            let is_changed = expects_initial && initial.is_some_and(|initial| !values.contains(initial));
            let listed: Vec<_> = values.iter().take(LISTED_MAX).map(Shown).collect();
            (values.len() > 1 || is_changed)
                .then(|| format!("the partitions changed `{}`, which all keys share, to {listed:?}", path_text(path)))
        };
        let tables = filled(merged);
        let duplicates =
            tables.difference(&self.constants).filter_map(|path| keys.duplicates.get(path)?.conflict(&path_text(path)));
        let spread = self
            .spread
            .iter()
            .map(|name| format!("the partitions have different entries in `{name}`, which all keys share"));
        self.saved.iter().filter_map(number).chain(duplicates).chain(spread).collect()
    }
}

/// Returns `state` with other values for its `numbers`.
fn with_numbers<T: Serialize + DeserializeOwned>(state: &T, numbers: &[(Vec<Step>, Value)]) -> Option<T> {
    let mut whole = to_value(state).ok()?;
    for (path, number) in numbers {
        let place = path.iter().try_fold(&mut whole, |value, step| match (value, step) {
            (value, Step::Newtype) => Some(value),
            (Value::Record(_, fields), Step::Name(name)) => {
                fields.iter_mut().find(|field| field.0 == *name).map(|field| &mut field.1)
            }
            (Value::Sequence(items), Step::Index(index)) => items.get_mut(*index),
            _ => None,
        });
        *place? = number.clone();
    }
    from_value(&whole).ok()
}

/// Returns the paths of the collections of `state` that are not empty.
fn filled<T: Serialize>(state: &T) -> BTreeSet<Vec<Step>> {
    #[derive(Default)]
    struct Filled {
        table: Option<Vec<Step>>,
        found: BTreeSet<Vec<Step>>,
    }

    impl Visitor for Filled {
        fn table(&mut self, path: &[Step]) -> bool {
            self.table = Some(path.to_vec());
            true
        }

        fn key<K: Serialize>(&mut self, _: &K) {
            self.found.extend(self.table.take());
        }
    }

    let mut filled = Filled::default();
    visit(state, &mut filled);
    filled.found
}

/// The keys of all tables so far, as hashes of 128 bits.
#[derive(Default)]
struct SeenKeys {
    table: Vec<Step>,
    /// The path of that table, followed by the encoding of the last key.
    bytes: Vec<u8>,
    path_length: usize,
    /// The paths of all tables, as text.
    names: BTreeSet<String>,
    hashes: FxHashSet<[u64; 2]>,
    duplicates: BTreeMap<Vec<Step>, Duplicates>,
}

impl Visitor for SeenKeys {
    fn table(&mut self, path: &[Step]) -> bool {
        self.table = path.to_vec();
        self.names.insert(path_text(path));
        self.bytes = format!("{}:", path_text(path)).into();
        self.path_length = self.bytes.len();
        true
    }

    fn key<K: Serialize>(&mut self, key: &K) {
        self.bytes.truncate(self.path_length);
        let is_encoded = msgpack::encode(key, &mut self.bytes).is_ok();
        if is_encoded && !self.hashes.insert([0, 1].map(|seed| XxHash3_64::oneshot_with_seed(seed, &self.bytes))) {
            self.duplicates.entry(self.table.clone()).or_default().add(Shown::text(key));
        }
    }
}

#[cfg(test)]
mod tests;
