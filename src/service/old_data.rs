//! The data directories that earlier releases have written, where they need more than a migration.

pub(super) mod inexact;
pub mod previous;
