//! Computes the partition that owns an entry of a state.

use crate::native::pick::{Picks, owner};
use serde::Serialize;
use suki_ir::state::Route;
use suki_ir::{Closure, Span};
use suki_physical::{Partitioning, Partitions, REFUSED_KEY};
use suki_runtime::keep::Share;

/// The partitioning of one state, with its key.
#[derive(Clone)]
pub(in crate::native) struct Partitioner {
    /// The partitions that have different entries.
    parts: Partitions,
    /// The fields of a key that the part is computed from.
    key: Option<Picks>,
    /// See [`Route::tables`].
    pub tables: Vec<(Vec<String>, Vec<String>)>,
    /// Whether every partition has a copy of the state outside these tables.
    pub has_copies: bool,
    /// Whether only a wrong plan of an earlier release can have partitioned the state.
    pub is_refused: bool,
    /// Whether the state is that of a `window` behind a split file, whose elements may be at any partition.
    pub is_split_window: bool,
}

impl Partitioner {
    /// Combines the partitioning with the `route` from key lineage analysis. Without a route, the owner of a key is unknown.
    pub fn new(partitioning: Partitioning, parts: Partitions, route: Option<&Route>) -> Self {
        let parts = if partitioning == Partitioning::Replicated { Partitions::ONE } else { parts };
        let Route { key, tables } = route.filter(|_| partitioning == Partitioning::ByKey).cloned().unwrap_or_default();
        let is_refused = key.as_deref() == Some(REFUSED_KEY);
        let key = key.and_then(|text| Picks::of(&Closure::from_canonical(text, Span::NONE)));
        Partitioner { parts, key, tables, has_copies: false, is_refused, is_split_window: false }
    }

    /// Whether there are several parts.
    pub fn is_divided(&self) -> bool {
        self.parts.count > 1
    }

    /// Returns the owner of the entry with this key, for whose type the partitioner must be [resolved](Self::resolved).
    pub fn of<K: Serialize>(&self, key: &K) -> Share {
        if !self.is_divided() {
            return Share::All;
        }
        let picked = self.key.as_ref().and_then(|picks| picks.encoded(key));
        picked.map_or(Share::Unknown, |picked| Share::Part(owner(&picked, self.parts)))
    }

    /// Returns the partitioner for values of the type `ty`, which contain the key at the path `fields`.
    pub fn resolved(&self, ty: &'static str, fields: &[String]) -> Self {
        Partitioner { key: self.key.as_ref().and_then(|picks| picks.behind(fields).resolved(ty).ok()), ..self.clone() }
    }
}
