//! Rates for each variant of a stream, derived from the closures.
//!
//! A handler reads one stream of many kinds of messages and writes another, so one rate for each stream cannot describe it. A *case* is
//! the set of a stream's elements that have the same variants, such as `(_, Message::Accept(_))`. The analysis has four steps:
//!
//! 1. `reader` evaluates a closure for one case of its input, and lists the possible *outcomes*: the cases that one call pushes.
//! 2. `graph` follows the cases from the sources through the program.
//! 3. `steady` decides which outcomes occur in steady state, in which every request is answered without a retry.
//! 4. `traffic` computes the rates of an operator's cases from those of its inputs. `rate.rs` iterates this to a fixed point.
//!
//! A wrong rate makes a plan slow, but never incorrect. The reader therefore accepts the approximate code of `suki_subset::code`, and
//! guesses where the subset's own evaluators would give up.

mod graph;
mod items;
mod opposites;
mod reader;
mod steady;
#[cfg(test)]
mod tests;
mod traffic;
mod value;

pub(crate) use items::Items;
pub(crate) use steady::{Basis, SteadyState};
pub(crate) use traffic::Traffic;
pub(crate) use value::Value as Case;
