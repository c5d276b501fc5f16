//! Checks that the saved states of several parts can be merged.
//!
//! Under a correct plan each key lives at one part, and all parts have the same values outside their tables. A wrong plan leaves
//! parts that disagree. Merging them would pick one value and lose the others, so the migration is refused instead.

use crate::guard::{Step, Visitor, numbers, path_text, visit};
use crate::msgpack;
use crate::untyped::{Shown, Value, from_value, to_value};
use rustc_hash::FxHashSet;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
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
    /// The number of states in `keys`.
    states: usize,
    /// The collections that should be copies, but whose entries are spread over the saved states.
    spread: BTreeSet<String>,
}

impl Merge {
    /// Starts a merge. If the new plan copies a part of the state, `partitioned` lists the other tables.
    pub fn new<T: Serialize>(initial: &T, is_split: bool, partitioned: Option<Vec<String>>) -> Self {
        let keys = is_split.then(|| SeenKeys { partitioned, ..SeenKeys::default() });
        Merge {
            initial: numbers(initial),
            constants: filled(initial),
            saved: BTreeMap::new(),
            keys,
            states: 0,
            spread: BTreeSet::new(),
        }
    }

    /// Examines a `saved` state. The numbers of the first one are copied to `state`, whose tables are still empty.
    ///
    /// Returns false if they cannot be copied.
    pub fn add<T: Serialize + DeserializeOwned>(&mut self, state: &mut T, saved: &T) -> bool {
        let found = numbers(saved);
        let needs_copy = self.saved.is_empty() && found != self.initial;
        let is_copied = !needs_copy || with_fields(state, &found).map(|changed| *state = changed).is_some();
        for (path, number) in found {
            self.saved.entry(path).or_default().insert(number);
        }
        if let Some(keys) = &mut self.keys {
            visit(saved, keys);
            self.states += 1;
        }
        is_copied
    }

    /// Accepts different values for the numbers at the paths that `is_partial` selects.
    pub fn ignore_numbers(&mut self, is_partial: impl Fn(&str) -> bool) {
        self.saved.retain(|path, _| !is_partial(&path_text(path)));
    }

    /// Accepts the tables that either plan copies, and completes those in `state` that only the new plan copies.
    ///
    /// `routed` is the number of saved entries in the tables that the new plan partitions. Unless it `may_unite` them, the old plan
    /// has copied all other tables too.
    pub fn reconcile_copies<T: Serialize + DeserializeOwned>(&mut self, state: &mut T, routed: usize, may_unite: bool) {
        let Some(SeenKeys { partitioned: Some(names), tables, duplicates, .. }) = &mut self.keys else { return };
        let (named, mut others): (Vec<_>, Vec<_>) =
            tables.iter().partition(|(path, _)| names.contains(&path_text(path)));
        let diverged = others.iter().filter(|(path, table)| duplicates.contains_key(*path) && !table.is_copied());
        let diverged: Vec<_> = diverged.copied().collect();
        let copies: Vec<usize> =
            others.iter().filter(|it| duplicates.contains_key(it.0)).map(|it| it.1.count).collect();
        others.retain(|(path, table)| self.states > 1 && table.count > 0 && !duplicates.contains_key(*path));
        let count = |tables: &[(_, &SeenTable)]| tables.iter().map(|(_, table)| table.count).sum::<usize>();
        if named.len() >= names.len() {
            others.retain(|(path, table)| !may_unite || table.united(state, path).map(|it| *state = it).is_none());
        } else if count(&named) + count(&others) == routed && !copies.contains(&count(&others)) {
            // serde knows a partitioned table by another name, and these entries are the ones that were routed.
            others.clear();
        }
        self.spread = others.iter().chain(&diverged).map(|(path, _)| path_text(path)).collect();
        duplicates.retain(|path, _| names.contains(&path_text(path)) && !tables[path].is_copied());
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
            (values.len() > 1 || is_changed).then(|| changed(path, &listed))
        };
        let tables = filled(merged);
        let duplicates =
            tables.difference(&self.constants).filter_map(|path| keys.duplicates.get(path)?.conflict(&path_text(path)));
        let spread = self
            .spread
            .iter()
            .map(|name| format!("the partitions have different entries in `{name}`, which all keys share"));
        let other = |(path, values): (&Vec<Step>, &BTreeMap<u64, Value>)| {
            let listed: Vec<_> = values.values().take(LISTED_MAX).map(Shown).collect();
            (values.len() > 1).then(|| changed(path, &listed))
        };
        self.saved
            .iter()
            .filter_map(number)
            .chain(keys.others.iter().filter_map(other))
            .chain(duplicates)
            .chain(spread)
            .collect()
    }
}

fn changed(path: &[Step], values: &[Shown<'_>]) -> String {
    format!("the partitions changed `{}`, which all keys share, to {values:?}", path_text(path))
}

/// Returns `state` with other values for some `fields`.
pub(super) fn with_fields<T: Serialize + DeserializeOwned>(state: &T, fields: &[(Vec<Step>, Value)]) -> Option<T> {
    let mut whole = to_value(state).ok()?;
    for (path, field) in fields {
        let place = path.iter().try_fold(&mut whole, |value, step| match (value, step) {
            (value, Step::Newtype) => Some(value),
            (Value::Record(_, fields), Step::Name(name)) => {
                fields.iter_mut().find(|field| field.0 == *name).map(|field| &mut field.1)
            }
            (Value::Sequence(items), Step::Index(index)) => items.get_mut(*index),
            _ => None,
        });
        *place? = field.clone();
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

/// Hashes a value, but not the order of its items: copies of a hash table differ in it, and serde shows a set as a list.
fn digest(value: &Value) -> u64 {
    fn hash(value: impl Hash) -> u64 {
        let mut hasher = DefaultHasher::new();
        value.hash(&mut hasher);
        hasher.finish()
    }
    hash(match value {
        Value::Sequence(items) => items.iter().map(digest).fold(0, u64::wrapping_add),
        Value::Map(entries) => entries.iter().map(|(key, value)| hash((key, digest(value)))).fold(0, u64::wrapping_add),
        Value::Record(_, fields) => hash(Vec::from_iter(fields.iter().map(|(_, value)| digest(value)))),
        Value::Variant(index, _, content) => hash((index, digest(content))),
        Value::Option(Some(content)) => digest(content),
        other => hash(other),
    })
}

/// One collection in all saved states so far.
#[derive(Default)]
struct SeenTable {
    /// The number of entries, including duplicates.
    count: usize,
    /// If the new plan copies a part of the state, the sum of the hashes of its entries in each saved state.
    digests: Vec<u64>,
    /// Whether the new plan copies it.
    is_shared: bool,
    /// In that case its distinct keys, with their values if it is a map.
    entries: Vec<(Value, Option<Value>)>,
}

impl SeenTable {
    /// Returns whether all saved states have the same keys and values.
    fn is_copied(&self) -> bool {
        self.digests.len() > 1 && self.digests.iter().all(|digest| *digest == self.digests[0])
    }

    /// Returns `state` with the entries of all saved states at `path`, unless that is a list, whose order would be unknown.
    fn united<T: Serialize + DeserializeOwned>(&self, state: &T, path: &[Step]) -> Option<T> {
        // One entry is repeated. Only a list keeps both.
        let entries = self.entries.iter().chain(self.entries.first()).cloned();
        let map = entries.clone().map(|(key, value)| Some((key, value?))).collect::<Option<_>>();
        let all = map.map_or_else(|| Value::Sequence(entries.map(|(key, _)| key).collect()), Value::Map);
        let (united, mut seen) = (with_fields(state, &[(path.to_vec(), all)])?, SeenKeys::default());
        visit(&united, &mut seen);
        (self.entries.len() == self.count && seen.tables.get(path)?.count == self.count).then_some(united)
    }
}

/// The keys of all tables so far, as hashes of 128 bits.
#[derive(Default)]
struct SeenKeys {
    /// The tables that the new plan partitions, if it copies the rest of the state.
    partitioned: Option<Vec<String>>,
    table: Vec<Step>,
    /// The path of that table, followed by the encoding of the last key.
    bytes: Vec<u8>,
    path_length: usize,
    hashes: FxHashSet<[u64; 2]>,
    tables: BTreeMap<Vec<Step>, SeenTable>,
    duplicates: BTreeMap<Vec<Step>, Duplicates>,
    /// The distinct values of each field that is neither a number nor a table, by their digests.
    others: BTreeMap<Vec<Step>, BTreeMap<u64, Value>>,
}

impl SeenKeys {
    fn add<K: Serialize, W: Serialize>(&mut self, key: &K, value: Option<&W>) {
        self.bytes.truncate(self.path_length);
        let is_encoded = msgpack::encode(key, &mut self.bytes).is_ok();
        let hash = |seed| XxHash3_64::oneshot_with_seed(seed, &self.bytes);
        let is_new = !is_encoded || self.hashes.insert([0, 1].map(hash));
        if !is_new {
            self.duplicates.entry(self.table.clone()).or_default().add(Shown::text(key));
        }
        let Some(table) = self.tables.get_mut(&self.table) else { return };
        table.count += 1;
        if let Some(sum) = table.digests.last_mut() {
            // A value that cannot be converted equals no other.
            *sum = sum.wrapping_add(hash(to_value(&value).map_or(table.count as u64, |value| digest(&value))));
        }
        if is_new && table.is_shared {
            table.entries.extend(to_value(key).ok().zip(value.map(to_value).transpose().ok()));
        }
    }
}

impl Visitor for SeenKeys {
    fn other<T: Serialize + ?Sized>(&mut self, path: &[Step], value: &T) {
        if let Ok(value) = to_value(&value) {
            self.others.entry(path.to_vec()).or_default().insert(digest(&value), value);
        }
    }

    fn table(&mut self, path: &[Step]) -> bool {
        self.table = path.to_vec();
        let table = self.tables.entry(path.to_vec()).or_default();
        if let Some(names) = &self.partitioned {
            table.digests.push(0);
            table.is_shared = !names.contains(&path_text(path));
        }
        self.bytes = format!("{}:", path_text(path)).into();
        self.path_length = self.bytes.len();
        true
    }

    fn key<K: Serialize>(&mut self, key: &K) {
        self.add(key, None::<&()>);
    }

    fn entry<K: Serialize, W: Serialize>(&mut self, key: &K, value: &W) {
        self.add(key, Some(value));
    }
}

#[cfg(test)]
mod tests;
