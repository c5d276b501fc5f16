//! The keys of a scan's tables, as far as the text of its closures shows them without types.
//!
//! **The results must never change.** A snapshot holds a table entry by entry exactly if this reader finds a key, and the first keys that
//! it finds decide how stored entries are partitioned. It accepts some steps that the subset rejects and the reverse, so the subset cannot
//! replace it. Teach the subset and [`super::tables`] new spellings instead.

mod functions;
mod library;
mod name;
mod shape;
mod step;
mod syntax;
mod total;

use crate::Key;
use crate::limits::{KEYS_PER_OPERATOR_MAX, TABLES_MAX};
pub use functions::Functions;
use name::Name;
pub use shape::TABLES;
use std::collections::BTreeMap;
use step::Access;
use suki_ir::{Closure, Span};

/// The keys that determine which entries of its state a step accesses for an element.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Entries {
    /// Alternative keys. For each one, two elements can access the same entry only if they have the same value of it.
    pub keys: Vec<EntryKey>,
}

/// A function of an element whose value is a component of the key of every entry that the step accesses for that element.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EntryKey {
    /// The function.
    pub key: Key,
    /// For each table, its path in the state, and the path in its keys that has this value.
    pub tables: Vec<PartitionedTable>,
}

/// The path of a table in the state, and the path in its keys by which it is partitioned.
pub(super) type PartitionedTable = (Vec<String>, Vec<String>);

/// Removes the prefix `r#` from all fields, as `suki-subset` does.
pub(crate) fn unescaped(tables: &[PartitionedTable]) -> Vec<PartitionedTable> {
    let plain = |path: &[String]| path.iter().map(|field| field.trim_start_matches("r#").to_string()).collect();
    tables.iter().map(|(table, position)| (plain(table), plain(position))).collect()
}

/// Returns the keys of the entries that `step` accesses in the tables that `init` creates. There are none if it may access others.
pub(super) fn entries(functions: &Functions, init: &Closure, step: &Closure) -> Entries {
    let found = || {
        let (init, step) = (init.parsed()?, step.parsed()?);
        let state = shape::of(functions, &init.body);
        step::accesses(functions, &state, &step)
    };
    let accesses = found().unwrap_or_default();
    Entries { keys: keys(functions, &accesses) }
}

/// The elements for which an access happens: an enum inside the element, and its variant. `None` stands for all elements.
type Sort = Option<(Name, String)>;

fn keys(functions: &Functions, accesses: &[Access]) -> Vec<EntryKey> {
    let Some(sorts) = accesses.iter().map(|access| access.name.sort()).collect::<Option<Vec<Sort>>>() else {
        return Vec::new();
    };
    let mut tables: Vec<&Vec<String>> = accesses.iter().map(|access| &access.table).collect();
    tables.sort();
    tables.dedup();
    if tables.is_empty() || tables.len() > TABLES_MAX {
        return Vec::new();
    }
    // The candidate positions of the key in a table's entry keys. The position must be the same for all elements.
    let places = |table: &Vec<String>| {
        let first = accesses.iter().find(|access| access.table == *table);
        first.map_or_else(Vec::new, |access| access.name.places())
    };
    let mut ways: Vec<Vec<(Vec<String>, Vec<String>)>> = vec![Vec::new()];
    for table in tables {
        let with = |way: &Vec<_>, place: Vec<String>| [way.as_slice(), &[(table.clone(), place)]].concat();
        ways = ways.iter().flat_map(|way| places(table).into_iter().map(move |place| with(way, place))).collect();
    }
    let key = |tables: Vec<(Vec<String>, Vec<String>)>| {
        let mut by_sort: BTreeMap<&Sort, Name> = BTreeMap::new();
        for (access, sort) in accesses.iter().zip(&sorts) {
            let (_, place) = tables.iter().find(|(table, _)| *table == access.table)?;
            let name = access.name.at(place)?;
            if *by_sort.entry(sort).or_insert_with(|| name.clone()) != name {
                return None;
            }
        }
        Some(EntryKey { key: to_key(functions, &by_sort)?, tables })
    };
    let mut found: Vec<EntryKey> = Vec::new();
    for key in ways.into_iter().filter_map(key) {
        if !found.iter().any(|known| known.key == key.key) && found.len() < KEYS_PER_OPERATOR_MAX {
            found.push(key);
        }
    }
    found
}

/// Combines the keys of all variants into one function. Returns `None` if some variant accesses no entry.
fn to_key(functions: &Functions, by_sort: &BTreeMap<&Sort, Name>) -> Option<Key> {
    let closure = |text: String| Some(Key::Closure(Closure::from_canonical(canonical(&text)?, Span::NONE)));
    let (first, name) = by_sort.first_key_value()?;
    let Some((of, variant)) = first else {
        return match name.to_key() {
            _ if by_sort.len() > 1 || !name.is_of_element() => None,
            Some(key) => Some(key),
            None => closure(format!("|x| {}", name.text(&|_| None)?)),
        };
    };
    let (declared, _) = variant.split_once("::")?;
    let mut arms = Vec::new();
    for variant in functions.variants(declared)? {
        let name = by_sort.get(&Some((of.clone(), format!("{declared}::{variant}"))))?;
        arms.push(name.arm(&format!("{declared}::{variant}"))?);
    }
    let is_whole = arms.len() == by_sort.len();
    is_whole.then(|| closure(format!("|x| match &{} {{ {} }}", of.leaf(&|_| None)?, arms.join(", "))))?
}

fn canonical(text: &str) -> Option<String> {
    Some(suki_ir::text::tokens(text.parse().ok()?))
}

#[cfg(test)]
mod tests;
