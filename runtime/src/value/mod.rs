//! Untyped values, for interpreters that run closures without having been compiled with them.
//!
//! **Scope**: [`Value`], a value as serde serializes it; [`to_value`] and [`from_value`]; [`pack_state`], for the state of a
//! `scan`; [`serve`], a server for closures and processes. Names of structs and variants are kept for traces, and ignored when a
//! value is converted back.

pub mod bytes;
mod pipes;
mod processes;
mod serve;
mod state;

pub use crate::untyped::*;
pub use pipes::serve_pipes;
pub use processes::Processes;
pub use serve::serve;
pub use state::{pack_state, unpack_state};

/// Skips the name of a struct, field or variant, which only traces need.
fn get_name(encoded: &mut &[u8]) -> Result<&'static str, ValueError> {
    bytes::get_bytes(encoded).map(|_| "")
}
