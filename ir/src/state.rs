//! Saved states in terms that another version of a program, or another plan of it, has as well. Generated code and programs in
//! Rust both describe their snapshots with these.

mod annex;
mod copies;
mod initializer;
mod items;
mod meaning;
mod names;
mod plan_file;

pub use annex::{Annex, Guarded, Route};
pub use copies::{copied_side, copied_state, is_spread};
pub use initializer::has_pure_initializer;
pub use initializer::is_pure;
pub use items::{Items, hash_tokens, items, types_and_constants};
pub use meaning::{Meanings, key_text, own_meaning, unmoved};
pub use names::{NARROWED_JOIN, identifier, named_states, names, state_names, stem};
pub use plan_file::{CHECKER_VERSION, Stamp, plan_file, split_plan_file};
