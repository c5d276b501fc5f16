//! The certificate checker: whether a plan may replace its source.
//!
//! **Scope**: [`check`] with its own encoder (`encode`), its own kernel (`kernel`: correspondence, instances,
//! congruence closure), its own reading of what closures compute (`algebra`), instances about ticks (`ticks`) and its own conditions of placement
//! (`conditions`), and the promises about types, encodings, panics and memory (`promises`). It reads keys and states through `suki-subset`.
//! **Out of scope**: rules that search, e-graphs, costs. This crate does not link `suki-rewrites`, so a mistake
//! there cannot be repeated here. Nothing here does I/O, and no certificate makes it panic or hang.
//!
//! How a verdict comes about: the source gets the combiners that the certificate names (`combiner`); both programs are
//! read and inferred; the certificate's `origins` say which choice and
//! effect of the plan is which of the source; both programs become D-terms over the ids of the source; each instance
//! is matched against its rule; under the congruence of all instances every output, log and definition of a feedback
//! variable must be equal on both sides; last, each operator of the plan must be allowed to be where it is.
//! The inside of epochs is checked by induction instead (`scopes`). A durable plan must also store exactly the states of its
//! source (`states`).

mod algebra;
mod asserted_facts;
mod barrier;
mod check;
mod combiner;
mod conditions;
mod encode;
mod hoisting;
mod kernel;
mod layouts;
pub mod limits;
mod locks;
mod operators;
mod packing;
mod promises;
mod refusal;
mod scopes;
mod slice;
mod sources;
mod states;
mod ticks;
mod well_formed;

pub use check::{Checked, Permissions, check, equated};
pub use refusal::{Refusal, Side, Site};
pub use slice::slice;
pub use sources::source_of_check;
pub use states::{check_states, rewritten_states};
