//! Tells the optimizer which types survive encoding.
//!
//! The text of a program has no `serde` attributes and no `impl` blocks. A type of another crate is imported, and so is opaque unless
//! its import is marked. A type with `#[suki::data]` is defined, and so is transparent unless it is marked.

use super::types::Types;
pub(super) use crate::transparency::{is_declared, may_lose};
use suki_ir::check::transparency::is_known_path;

/// The attribute before a transparent import or definition.
pub(super) const DECLARATION: &str = "#[transparent] ";

/// Returns the item that marks a type as opaque. It is not part of the definition, whose text identifies saved state.
pub(super) fn custom(name: &str) -> String {
    format!("impl Serialize for {name} {{}}\n")
}

/// Returns whether the imported type that the text calls `name` is declared or known to be transparent.
pub(super) fn is_transparent(name: &str, types: &Types) -> bool {
    match types.names.iter().find(|(_, known)| *known == name) {
        Some((path, _)) => is_declared(path) || is_known_path(path),
        None => types.standard.get(name).is_some_and(|path| is_declared(path) || is_known_path(path)),
    }
}
