//! What callers of a program say, and what they hear.
//!
//! **Scope**: which part of a request its client knows ([`Part`]), by what a request and its answer are known
//! ([`keys`]), and the description of all inputs and outputs for callers in any language ([`document()`]). The workload of the
//! program shows all of this.
//! **Out of scope**: how requests travel; what is generated from this, or runs by it.

mod answer;
mod attributes;
mod body;
mod document;
mod idempotency;
mod part;
mod routes;
mod schema;
mod shape;

pub use answer::{Keys, keys};
pub use attributes::{FieldEncoding, field_encoding};
pub use body::Parameter;
pub use document::{Input, Interface, Method, Output, document, encoded};
pub use idempotency::accepts_idempotency_key;
pub use part::{Part, paths};
pub use routes::routes;
pub use schema::Schemas;
pub use shape::Shapes;

use syn::Pat;

use suki_ir::state::items;

/// The pattern without its type annotation.
pub fn untyped(pattern: &Pat) -> &Pat {
    match pattern {
        Pat::Type(typed) => untyped(&typed.pat),
        other => other,
    }
}

/// Converts the name of a port or log, which may be any text, to an identifier.
pub fn identifier(text: &str) -> String {
    suki_ir::state::identifier(text)
}
