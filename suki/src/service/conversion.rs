//! The author's conversion of stored states to another version of a service.
//!
//! A table is stored under its service's name and version, as `Show@2`, so a state is converted once even if its type stays the same.
//! The first version has no suffix.

use super::arguments::Value;
use super::compatibility::Fit;
use super::digest::Digest;
use super::round_trip::{self, decode, encode};
use super::table::Table;
use super::{Service, migration};
use suki_runtime::poison;

/// A function that adds a key to a table, given the state that another executable has stored. It returns all reasons against that.
pub(super) type Conversion = Box<dyn Fn(&str, &[u8], &mut dyn Table) -> Result<(), Vec<String>> + Send + Sync>;

/// Returns the name under which a table is stored.
pub(super) fn stored_name(service: &str, version: u32) -> String {
    if version == 1 { service.into() } else { format!("{service}@{version}") }
}

/// Inverts [`stored_name`].
pub(super) fn split_name(stored: &str) -> (&str, u32) {
    stored.split_once('@').and_then(|(service, version)| Some((service, version.parse().ok()?))).unwrap_or((stored, 1))
}

/// Returns the conversion from the current version of the state.
pub(super) fn identity<S: Service>() -> Conversion {
    Box::new(|key, stored, table| insert::<S>(table, key, read(S::descriptor().name, key, stored)?))
}

/// Wraps the author's function. The fields that `Old` discards are losses, and a panic refuses the migration.
///
/// Each replica converts its own state, so the function must be deterministic. It runs twice, and the supervisor compares the replicas.
pub(super) fn new<Old: Value, S: Service>(convert: fn(Old) -> S) -> Conversion {
    Box::new(move |key, stored, table| {
        let name = S::descriptor().name;
        let run =
            |old| poison::catch_message(|| convert(old)).map_err(|why| vec![format!("its conversion panics: {why}")]);
        let old: Old = read(name, key, stored)?;
        let (input, new) = (Digest::of(&(key, &old)), run(old)?);
        if !round_trip::is_same(&new, &run(decode(stored).map_err(|why| vec![why])?)?) {
            let help = "look for a clock, random numbers, or iteration over a `HashMap` or `HashSet`";
            return Err(vec![format!("its conversion is not deterministic: two runs gave different states; {help}")]);
        }
        migration::converted(name, input, Digest::of(&(key, &new)));
        insert(table, key, new)
    })
}

/// Decodes a state, and records what its type loses.
fn read<T: Value>(service: &str, key: &str, stored: &[u8]) -> Result<T, Vec<String>> {
    let mut first = None;
    let fit = Fit::of(stored, &mut |bytes| {
        let state: T = decode(bytes)?;
        encode(&state).inspect(|_| _ = first.get_or_insert(state))
    });
    fit.record(service, service, key);
    first.filter(|_| fit.errors.is_empty()).ok_or(fit.errors)
}

fn insert<S: Service>(table: &mut dyn Table, key: &str, mut state: S) -> Result<(), Vec<String>> {
    if !S::descriptor().is_transparent {
        round_trip::check(&state).map_err(|why| vec![why])?;
    }
    let inserted = table.update(key, &mut |slot| {
        std::mem::swap(slot.downcast_mut().expect("it is the table of this service"), &mut state);
        Ok(Vec::new())
    });
    inserted.map(drop).map_err(|why| vec![why])
}
