//! The state of operators, in hash tables that are fast for small keys.
//!
//! **Scope**: one file for each operator that needs more than a plain Rust value. Results depend only on the
//! calls: no clock, no randomness, and no iteration order of hash tables.
//! **Out of scope**: the elements and their routing; that is generated code.

pub mod aggregate;
pub mod barrier;
mod dealer;
mod delta;
mod groups;
mod in_order;
mod join;
mod keyed;
pub(crate) mod old_data;
mod quorum;
#[cfg(feature = "durable")]
mod saved;
pub mod sharded;
mod side;
mod unique;
mod unique_join;
mod until;
pub(crate) mod violation;

pub use dealer::Dealer;
pub use delta::Delta;
pub use groups::Groups;
pub use in_order::InOrder;
pub use join::Join;
pub use keyed::Keyed;
pub use quorum::{Many, Quorum, Voters};
pub use side::Side;
pub use unique::Unique;
pub use unique_join::UniqueJoin;
pub use until::{Forget, Until};
pub use violation::Repeat;
