//! Which part of a location has an entry of a state.

use crate::native::pick::Picks;
use serde::Serialize;
use suki_ir::state::Route;
use suki_ir::{Closure, Span};
use suki_runtime::keep::Share;
use suki_runtime::route::part_of_encoded;

/// How the entries of one state are divided.
#[derive(Clone)]
pub(in crate::native) struct Sharing {
    /// How many parts its location has.
    parts: u32,
    /// The fields of a key that the part is computed from.
    key: Option<Picks>,
    /// See [`Route::tables`].
    pub tables: Vec<(Vec<String>, Vec<String>)>,
}

impl Sharing {
    /// Without a `route` no entry can be given to one of several parts.
    pub fn new(parts: u32, route: Option<&Route>) -> Self {
        let Route { key, tables } = route.cloned().unwrap_or_default();
        let key = key.and_then(|text| Picks::of(&Closure::from_canonical(text, Span::NONE)));
        Sharing { parts, key, tables }
    }

    /// Whether there are several parts.
    pub fn is_divided(&self) -> bool {
        self.parts > 1
    }

    /// Who has the entry with this key.
    pub fn of<K: Serialize>(&self, key: &K) -> Share {
        if !self.is_divided() {
            return Share::All;
        }
        let picked = self.key.as_ref().and_then(|picks| picks.encoded(key));
        picked.map_or(Share::Unknown, |picked| Share::Part(part_of_encoded(&picked, self.parts)))
    }

    /// The same for values that have the key behind these fields.
    pub fn behind(&self, fields: &[String]) -> Self {
        Sharing { key: self.key.as_ref().map(|picks| picks.behind(fields)), ..self.clone() }
    }
}
