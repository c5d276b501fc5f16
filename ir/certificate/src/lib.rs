//! The data that the planner hands to the checker.
//!
//! **Scope**: the [`Certificate`] with its terms, keys and [`Layouts`].
//! **Out of scope**: rules and analyses. The checker depends on this crate instead of `suki-rewrites`, so it cannot repeat a mistake of
//! the planner by calling its code.

mod certificate;
mod key;
mod layout;
mod logical;

pub use certificate::{Certificate, FORMAT_VERSION, Instance, Origin, Placement, Term};
pub use key::{Distribution, Key};
pub use layout::{FieldLayout, Layout, Layouts};
pub use logical::{HopKind, Logical, Sort, Sorts};
