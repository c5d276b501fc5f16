//! The physical plan of a suki-opt program: the decisions about its execution that both back ends share.
//!
//! `suki-codegen` prints a [`PhysicalPlan`] as Rust, and `suki::native` instantiates it as boxed operators.
//!
//! **Scope**: processes, channels and routes ([`Topology`]), members that come and go ([`Membership`]),
//! incremental evaluation of ticks ([`TickPlan`]), the [`Stages`] of epochs and loops, the identity and
//! partitioning of state ([`StateLayout`]), the hashes in handshakes and snapshots ([`fingerprint`]), the orders that a
//! simulation varies ([`OpenOrder`]), and the [`manifest`].
//! **Out of scope**: token generation, I/O, key lineage, and the order of evaluation within a tick. The reference semantics and
//! the certificate checker must not use this crate, because a mistake here affects both back ends and only they can reveal it.

pub mod assignment;
mod channel;
pub mod fingerprint;
mod history;
mod identity;
mod interface;
pub mod manifest;
mod meanings;
mod membership;
mod old_data;
mod open_orders;
mod operators;
mod plan;
mod shard_states;
mod skipped;
mod stages;
mod state;
mod state_hashes;
mod state_list;
#[cfg(test)]
mod tests;
mod ticks;
mod topology;
mod unmarked;

pub use channel::{Channel, Claim, Members, Parts, Route, Tag};
pub use history::histories;
pub use identity::state_labels;
pub use meanings::meanings;
pub use membership::{Cluster, Membership};
pub use open_orders::{OpenOrder, Siblings};
pub use operators::{Evaluation, Storage};
pub use plan::PhysicalPlan;
pub use skipped::skipped_member;
pub use stages::{ControlChannel, ControlTimer, Ending, Schedule, Stages};
pub use state::{Partitioning, REFUSED_KEY, State, StateLayout, WAITING, WATERMARK};
pub use state_hashes::record_source_hashes;
use suki_ir::dataflow::Edge;
pub use ticks::{BuildSideRule, TickOperator, TickPlan};
pub use topology::{Log, Partitions, Process, Role, Timer, Topology, role};
pub use unmarked::unmarked_peers;
