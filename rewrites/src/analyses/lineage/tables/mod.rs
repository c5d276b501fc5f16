//! Partitioning keys of a `scan` whose state consists of tables, found with types.
//!
//! `suki-subset` lists the accesses of a step. This module chooses one position in the keys of each table such that, for every
//! element, all accesses have the same value there. That value is the partitioning key. The other components of a table's key may be
//! unknown, such as a loop variable, and the value may be computed differently for each variant of an enum.
//!
//! The syntactic reader in [`super::state`] comes first. Its results must not change, because stored plans contain the text of its
//! keys, and the layout of snapshots depends on whether it finds one.

mod common;
mod locks;
mod print;
mod variants;

pub(crate) use common::common_fields;
pub(crate) use locks::first_lock;
pub(super) use print::{fields, is_member};
pub(super) use variants::key_for;

use super::{EntryKey, Functions};
use crate::Key;
use crate::limits::{ACCESSES_MAX, KEY_CASES_MAX, KEYS_PER_OPERATOR_MAX, POSITION_DEPTH_MAX, POSITIONS_MAX};
use std::cell::Cell;
use suki_ir::{Closure, Ty};
use suki_subset::{Accesses, Reader, Subset, Type, Unknown, Value};

const KEY_IN_FIELD: &str =
    "compute the key in a `map` before the `scan`, and start the key of every entry with that field";

/// The fields that lead to a value inside another one.
type Path = Vec<String>;

/// A position in the keys of each table that has been accessed so far.
type Positions<'a> = Vec<(&'a str, Path)>;

/// A function of the element, by cases.
enum Cases {
    Value(Value),
    /// Such elements access no entry, so any partition may handle them.
    Free,
    /// An enum value, and the function for each of its variants.
    Match(Value, Vec<(String, Cases)>),
}

/// Lists the keys by which a scan over elements of type `element` may be partitioned, the finest first.
///
/// # Errors
/// Returns the expression at which the last candidate was ruled out.
pub(super) fn keys(
    (subset, functions): (&Subset, &Functions),
    (init, step): (&Closure, &Closure),
    element: &Ty,
) -> Result<Vec<EntryKey>, Unknown> {
    let accesses = subset.over(element).accesses(init.text(), step.text())?;
    keys_of((subset, functions), &accesses, element)
}

/// Lists the keys that separate `accesses`, of one type if possible, and fails like [`keys`].
pub(super) fn keys_of(
    (subset, functions): (&Subset, &Functions),
    accesses: &Accesses<'_>,
    element: &Ty,
) -> Result<Vec<EntryKey>, Unknown> {
    search((subset, functions), accesses, element, false)
        .or_else(|why| search((subset, functions), accesses, element, true).map_err(|_| why))
}

fn search(
    (subset, functions): (&Subset, &Functions),
    accesses: &Accesses<'_>,
    element: &Ty,
    mixes_types: bool,
) -> Result<Vec<EntryKey>, Unknown> {
    let mut search = Search { mixes_types, ..Search::new(subset, element) };
    let mut candidates: Vec<Positions<'_>> = vec![Vec::new()];
    for (table, entry, text) in accesses.iter().filter(|(_, entry, _)| **entry != Value::Never) {
        if search.accesses.contains(&(table, entry)) {
            continue;
        }
        if search.accesses.len() == ACCESSES_MAX {
            return Err(gave_up(
                text,
                "exceeds the number of accesses that are compared",
                "use `key_by` with a keyed `scan`",
            ));
        }
        let mut known = components(subset, &search.reader, entry);
        let is_cut = known.len() == POSITIONS_MAX;
        known.retain(|(_, value)| value.is_known() || value.is_fresh_id());
        if search.accesses.iter().all(|(other, _)| *other != table) {
            let extended = candidates.iter().flat_map(|before| {
                known.iter().map(move |(path, _)| [before.as_slice(), &[(table, path.clone())]].concat())
            });
            candidates = extended.collect();
        }
        search.accesses.push((table, entry));
        candidates = candidates.into_iter().filter(|at| search.key_at(at).is_some()).take(POSITIONS_MAX + 1).collect();
        if candidates.len() > POSITIONS_MAX || is_cut {
            candidates.truncate(POSITIONS_MAX);
            search.exceeded.set(Some("has no common key at the first 32 positions of keys, and no more are tried"));
        }
        if candidates.is_empty() {
            let unknown = entry.known().err().filter(|_| !known.iter().any(|(_, value)| value.reads_element()));
            let fix = "start the key of every entry with the same field of the element";
            let limit = search.exceeded.get().map(|reason| gave_up(text, reason, KEY_IN_FIELD));
            return Err(unknown
                .or(limit)
                .unwrap_or_else(|| gave_up(text, "shares no key with the accesses before it", fix)));
        }
    }
    let mut found: Vec<EntryKey> = Vec::new();
    for positions in &candidates {
        let key = search.key_at(positions).and_then(|(cases, ty)| match cases {
            Cases::Free if accesses.has_ids() => search.any_field(),
            cases => print::key(&search, functions, &cases, &ty),
        });
        let tables = positions.iter().map(|(table, position)| {
            let table: Path = table.split('.').filter(|field| !field.is_empty()).map(String::from).collect();
            table.iter().chain(position).all(|field| print::is_member(field)).then(|| (table, position.clone()))
        });
        if let (Some(key), Some(tables)) = (key, tables.collect())
            && found.len() < KEYS_PER_OPERATOR_MAX
            && found.iter().all(|known| known.key != key)
        {
            found.push(EntryKey { key, tables });
        }
    }
    if found.is_empty() {
        let first = accesses.iter().next();
        let unknown = first.and_then(|(_, entry, _)| entry.known().err());
        return Err(unknown.unwrap_or_else(|| not_routable(first.map_or("the step", |(.., text)| text))));
    }
    Ok(found)
}

fn gave_up(expression: &str, reason: &'static str, fix: &'static str) -> Unknown {
    Unknown { expression: expression.into(), reason, fix }
}

/// Returns the reason for a scan whose accesses agree on no key that a sender can compute.
pub(super) fn not_routable(expression: &str) -> Unknown {
    gave_up(expression, "has no routable key that all table accesses share", KEY_IN_FIELD)
}

/// Lists a value and the fields of its tuples and structs, the outermost first.
pub(crate) fn components(subset: &Subset, reader: &Reader<'_>, value: &Value) -> Vec<(Path, Value)> {
    let (mut found, mut next) = (vec![(Path::new(), value.clone())], 0);
    while let Some((path, value)) = found.get(next).filter(|(path, _)| path.len() < POSITION_DEPTH_MAX).cloned() {
        let names = match reader.type_of(&value).owned() {
            Type::Tuple(items) => (0..items.len()).map(|index| index.to_string()).collect(),
            Type::Own(name) => subset.fields_of(&name),
            _ => Vec::new(),
        };
        found.extend(names.into_iter().map(|name| ([path.clone(), vec![name.clone()]].concat(), value.field(&name))));
        found.truncate(POSITIONS_MAX);
        next += 1;
    }
    found
}

struct Search<'a> {
    subset: &'a Subset,
    reader: Reader<'a>,
    /// True if variants that use different tables may have keys of different types.
    mixes_types: bool,
    /// The distinct accesses so far, each with its table.
    accesses: Vec<(&'a str, &'a Value)>,
    /// The limit that has cut the search short, as a predicate of an access.
    exceeded: Cell<Option<&'static str>>,
}

impl<'a> Search<'a> {
    fn new(subset: &'a Subset, element: &Ty) -> Self {
        Self {
            subset,
            reader: subset.over(element),
            mixes_types: false,
            accesses: Vec::new(),
            exceeded: Cell::default(),
        }
    }

    /// Lists the fields of an element whose enums have these `variants`, beginning with those of the innermost one.
    fn fields_within<'s>(&'s self, variants: &'s [(Value, String)]) -> impl Iterator<Item = Value> + 's {
        let payloads = variants.iter().rev().flat_map(move |(subject, variant)| {
            let fields = self.subset.fields_of(variant).into_iter();
            fields.map(move |field| Value::Payload(Box::new(subject.clone()), variant.clone(), field))
        });
        let roots = payloads.chain([Value::Element]);
        roots.flat_map(move |root| components(self.subset, &self.reader, &root)).map(|(_, field)| field)
    }

    /// Returns a key for elements that any partition may handle: a number in the element, or else the element or its first hashable field.
    fn any_field(&self) -> Option<Key> {
        let hashable = self.fields_within(&[]).filter(|field| self.reader.hashable(field).is_ok());
        print::fields(&hashable.min_by_key(|field| self.reader.type_of(field) != Type::Int(Some("u64")))?)
    }

    /// Returns the function that all accesses have at these positions, with its type.
    fn key_at(&self, positions: &Positions<'_>) -> Option<(Cases, Type)> {
        let with_key = |(table, entry): &(&str, &Value)| {
            let (_, path) = positions.iter().find(|(other, _)| other == table)?;
            let key = path.iter().fold((*entry).clone(), |value, name| value.field(name));
            (key.is_fresh_id() || self.reader.hashable(&key).is_ok()).then(|| ((*entry).clone(), key))
        };
        let mut accesses: Vec<(Value, Value)> = self.accesses.iter().map(with_key).collect::<Option<_>>()?;
        // A new ID belongs to any partition that issues it.
        accesses.retain(|(_, key)| !key.is_fresh_id());
        let mut types = accesses.iter().map(|(_, key)| self.reader.type_of(key).owned());
        let Some(ty) = types.next() else { return Some((Cases::Free, Type::Int(Some("u64")))) };
        if !self.mixes_types && types.any(|other| other != ty) {
            return None;
        }
        let mut budget = KEY_CASES_MAX;
        Some((self.cases(&accesses, &mut Vec::new(), &mut budget)?, ty))
    }

    /// Distinguishes variants until the accesses that remain, given as entries with their keys, all have the same key.
    fn cases(&self, accesses: &[(Value, Value)], decided: &mut Vec<Value>, budget: &mut usize) -> Option<Cases> {
        if *budget == 0 {
            self.exceeded.set(Some("needs a key that tells more than 256 variants apart, which is the limit"));
        }
        *budget = budget.checked_sub(1)?;
        let Some((_, first)) = accesses.first() else { return Some(Cases::Free) };
        let agree = accesses.iter().all(|(_, key)| key == first);
        let in_entry = || accesses.iter().filter(|_| !agree).find_map(|(entry, _)| entry.undecided(decided));
        let undecided = accesses.iter().find_map(|(_, key)| key.undecided(decided)).or_else(in_entry);
        let Some((subject, variant)) = undecided else { return agree.then(|| Cases::Value(first.clone())) };
        decided.push(subject.clone());
        let mut arms = Vec::new();
        for case in self.subset.variants(variant) {
            let all = accesses.iter().map(|(entry, key)| (entry.assuming(subject, case), key.assuming(subject, case)));
            // An entry that reads a field of another variant is not accessed in this case.
            let remaining: Vec<_> = all.filter(|(entry, _)| *entry != Value::Never).collect();
            arms.push((case.to_string(), self.cases(&remaining, decided, budget)?));
        }
        decided.pop();
        Some(Cases::Match(subject.clone(), arms))
    }
}

#[cfg(test)]
mod tests;
