//! The state of a `scan` without keys. It is saved as a whole; where it consists of tables, plans may divide these.

use super::{Partitioner, Saved};
use crate::native::data::State;
use crate::native::serde_path::SerdePath;
use std::any::type_name;
use std::cell::OnceCell;
use suki_runtime::keep::{KeepError, Parts, Share};
use suki_runtime::value::{Value, from_value, to_value};

/// The state.
pub(in crate::native) struct Scanned<S>(pub S);

impl<S: State> Saved for Scanned<S> {
    type Entry = S;

    fn keep(&mut self, parts: &mut Parts<'_>, partitioner: &Partitioner) -> Result<(), KeepError> {
        let is_indivisible = partitioner.tables.is_empty() && !partitioner.has_copies;
        if is_indivisible || (!partitioner.is_divided() && parts.has_one_state()) {
            return parts.part("", &mut self.0);
        }
        let tables = Table::all(type_name::<S>(), partitioner);
        if partitioner.has_copies {
            let names: Vec<String> = tables.iter().map(|table| table.path.join(".")).collect();
            parts.copies_outside(&Vec::from_iter(names.iter().map(String::as_str)));
        }
        if partitioner.is_refused {
            parts.requires_equal_copies();
        }
        // The state before anything is taken over.
        let empty = OnceCell::new();
        let share = |one: &Value, partitioner: &Partitioner| {
            from_value::<S>(one).map_or(Share::Unknown, |one| partitioner.of(&one))
        };
        parts.tables("", &mut self.0, |state, saved, is_own| {
            let mut taken = || {
                let (mut own, saved) = (to_value(state).ok()?, to_value(&saved).ok()?);
                let empty = empty.get_or_init(|| own.clone());
                if partitioner.has_copies {
                    own = with_tables(saved.clone(), own, empty, &tables)?;
                }
                take(&mut own, saved, empty, &tables, &mut |one, partitioner| is_own(share(one, partitioner)))?;
                from_value(&own).ok()
            };
            match taken() {
                Some(taken) => *state = taken,
                None => _ = is_own(Share::Unknown),
            }
        })
    }
}

/// A partitioned table of a state.
struct Table {
    /// The fields that lead to it, as serde names them.
    path: Vec<String>,
    /// The partitioner for the first key of this table in a state.
    first: Partitioner,
}

impl Table {
    /// Lists the tables of the type that rustc calls `state`.
    fn all(state: &'static str, partitioner: &Partitioner) -> Vec<Self> {
        let table = |(path, key): &(Vec<String>, Vec<String>)| Table {
            // The entries of a table with a custom encoding have no known owner, but can still be united.
            path: SerdePath::of(state, path).map_or_else(|_| path.clone(), |it| it.names),
            first: partitioner.resolved(state, &[path.as_slice(), &["0".into()], key].concat()),
        };
        partitioner.tables.iter().map(table).collect()
    }
}

/// Returns `state` with the partitioned tables of `other`.
fn with_tables(mut state: Value, mut other: Value, empty: &Value, tables: &[Table]) -> Option<Value> {
    for table in tables {
        let path = positions(empty, &table.path)?;
        std::mem::swap(at(&mut state, &path)?, at(&mut other, &path)?);
    }
    Some(state)
}

/// Moves the entries of all tables from `saved` to `own`, as far as they belong to this part. The part of a key depends on its
/// type, which an untyped value does not have: `is_own` gets a state with just one entry, and where its key is.
fn take(
    own: &mut Value,
    mut saved: Value,
    empty: &Value,
    tables: &[Table],
    is_own: &mut dyn FnMut(&Value, &Partitioner) -> bool,
) -> Option<()> {
    for Table { path, first } in tables {
        let (path, mut one) = (positions(empty, path)?, empty.clone());
        let entries: Vec<Value> = match std::mem::replace(at(&mut saved, &path)?, Value::Unit) {
            Value::Map(pairs) => pairs.into_iter().map(|pair| Value::Map(vec![pair])).collect(),
            Value::Sequence(elements) => elements.into_iter().map(|element| Value::Sequence(vec![element])).collect(),
            _ => return None,
        };
        for entry in entries {
            *at(&mut one, &path)? = entry;
            if first.is_divided() && !is_own(&one, first) {
                continue;
            }
            match (at(own, &path)?, at(&mut one, &path)?) {
                (Value::Map(all), Value::Map(one)) => all.append(one),
                (Value::Sequence(all), Value::Sequence(one)) => all.append(one),
                _ => return None,
            }
        }
    }
    Some(())
}

/// Where a table is in the `empty` state, by the positions of `fields`. A struct with one field without a name is that field.
fn positions(mut empty: &Value, fields: &[String]) -> Option<Vec<usize>> {
    let mut path = Vec::new();
    for field in fields {
        let found = match empty {
            Value::Record(_, all) => all.iter().position(|(name, _)| name == field).map(|at| (at, &all[at].1)),
            Value::Sequence(all) => field.parse().ok().and_then(|at: usize| Some((at, all.get(at)?))),
            _ => None,
        };
        match found {
            Some((position, inner)) => {
                path.push(position);
                empty = inner;
            }
            None if field == "0" => {}
            None => return None,
        }
    }
    Some(path)
}

fn at<'a>(value: &'a mut Value, path: &[usize]) -> Option<&'a mut Value> {
    path.iter().try_fold(value, |value, position| match value {
        Value::Record(_, all) => all.get_mut(*position).map(|(_, inner)| inner),
        Value::Sequence(all) => all.get_mut(*position),
        _ => None,
    })
}
