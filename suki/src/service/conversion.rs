//! The author's conversion of stored states to another version of a service.
//!
//! A table is stored under its service's name and version, as `Show@2`, so a state is converted once even if its type stays the same.
//! The first version has no suffix.

use super::arguments::Value;
use super::table::{self, Table};
use super::{Service, compatibility};
use serde::de::Error;
use std::collections::BTreeMap;
use std::marker::PhantomData;
use suki_runtime::poison;
use suki_runtime::wire::named;

/// A function that reads a table of another version.
pub(super) type Conversion =
    Box<dyn Fn(&mut dyn erased_serde::Deserializer<'_>) -> erased_serde::Result<Box<dyn Table>> + Send + Sync>;

/// Returns the name under which a table is stored.
pub(super) fn stored_name(service: &str, version: u32) -> String {
    if version == 1 { service.into() } else { format!("{service}@{version}") }
}

/// Inverts [`stored_name`].
pub(super) fn split_name(stored: &str) -> (&str, u32) {
    stored.split_once('@').and_then(|(service, version)| Some((service, version.parse().ok()?))).unwrap_or((stored, 1))
}

/// Wraps the author's function. The fields that `Old` discards are losses, and a panic refuses the migration.
pub(super) fn new<Old: Value, S: Service>(convert: fn(Old) -> S) -> Conversion {
    Box::new(move |from| {
        let (old, unknown) = named::count_unknown(|| erased_serde::deserialize::<BTreeMap<String, Old>>(from));
        let old = old?;
        compatibility::check_fields(S::descriptor().name, unknown, || {
            named::decode_nested(PhantomData::<BTreeMap<String, Old>>, &table::encode(&old)?, u32::MAX)
        });
        let mut new = BTreeMap::new();
        for (key, state) in old {
            let state = poison::catch_message(|| convert(state)).map_err(|why| {
                erased_serde::Error::custom(format!("its conversion panics at the key {key:?}: {why}"))
            })?;
            if !table::is_default(&state) {
                new.insert(key, state);
            }
        }
        Ok(Box::new(new))
    })
}
