//! Saved states in terms that another version of a program, or another plan of it, has as well. Generated code and programs in
//! Rust both describe their snapshots with these.

mod annex;
mod copies;
mod items;
mod meaning;
mod names;

pub use annex::{Annex, Route};
pub use copies::copied_side;
pub use items::{Items, hash_tokens, items, types_and_constants};
pub use meaning::{Meanings, key_text, own_meaning, unmoved};
pub use names::names;
