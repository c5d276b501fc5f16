//! Key lineage: finds the partitioning of an operator's input that gives its output a required partitioning.
//!
//! `suki-subset` evaluates each closure once, and a [`Memo`] derives the facts that the rules need from the result. The checker uses the
//! same evaluator, so it accepts these keys.
//!
//! Two modules read syntax instead, because their results are text. `parts` and `remaining` rewrite closures. `state` finds the keys of
//! tables in a spelling that must never change, because stored plans and snapshots depend on it.

mod confirm;
mod encodings;
mod keys;
mod memo;
pub(crate) mod parts;
pub(crate) mod remaining;
mod state;
mod tables;
#[cfg(test)]
mod tests;
mod untyped;
mod value;

pub use keys::without_computations;
pub(crate) use keys::{apply, tag_of};
pub(crate) use memo::Known;
pub use memo::Memo;
pub(crate) use state::unescaped;
pub use state::{Entries, EntryKey, Functions, TABLES};
pub use suki_subset::Unknown;
pub(crate) use tables::{common_fields, components, first_lock};
pub use untyped::{Absent, call, key_of, pull_back, result, substitute};
pub use value::Value;

use crate::Key;
use suki_ir::blocks::{block_field, block_key};
use suki_ir::syntax::member_name;

/// Prepends `prefix` to each path of a key. Returns `None` if the key contains a closure.
pub fn prefixed(key: &Key, prefix: &str) -> Option<Key> {
    match key {
        Key::Path(path) => Some(Key::Path(std::iter::once(prefix.to_string()).chain(path.iter().cloned()).collect())),
        Key::Tuple(items) => items.iter().map(|item| prefixed(item, prefix)).collect::<Option<_>>().map(Key::Tuple),
        Key::Closure(_) => None,
    }
}

/// Lists the fields that a key reads. Returns `None` if the key contains a closure.
pub fn fields(key: &Key) -> Option<Vec<&[String]>> {
    match key {
        Key::Path(path) => Some(vec![path.as_slice()]),
        Key::Tuple(items) => items.iter().map(fields).collect::<Option<Vec<_>>>().map(|nested| nested.concat()),
        Key::Closure(_) => None,
    }
}

/// Returns the field that holds the position, if `key` routes by blocks of positions.
pub fn position_of(key: &Key) -> Option<Key> {
    if let Key::Closure(key) = key { block_field(key).map(Key::Path) } else { None }
}

/// Returns the key that routes by blocks of `position`, which must be one field.
pub(crate) fn block_of(position: &Key) -> Option<Key> {
    if let Key::Path(path) = position { Some(Key::Closure(block_key(path))) } else { None }
}
