//! Checks of replies and histories. Pure functions, without clock and network.

mod agree;
mod configurations;
mod linearizable;
mod observe;
mod pending;
mod reachable;
mod search;
mod shared;
mod spec;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod unanswered_tests;
mod verdict;
mod witness;

pub use agree::{Disagreement, agree};
pub use linearizable::{Linearizability, Operation, Tally};
pub use observe::{View, same};
pub use shared::{Breach, Delivery, Invariant, KeyOf, Match, Seen, Shared};
pub use spec::{NoSpec, Sequential, Spec};
pub use verdict::Verdict;
