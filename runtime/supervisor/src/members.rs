//! Replacing the members of `#[rejoin]` clusters, and changing their number.
//!
//! A [`MemberRecord`] states which slots are occupied, and how far each change has come. A command only edits the record. The
//! supervisor then observes the [`Health`] of all members, and takes the [`Step`]s that follow from both. The record is on disk before
//! each step, so a change survives the interruption of the command and a crash of the supervisor.
//!
//! `cluster`, `health`, `record` and `policy` make all decisions, and do no I/O, so that they can serve any platform. [`folders`] and
//! [`request`] are the mechanics for a data directory on this host.
//!
//! **Invariants:** state is destroyed only once the program has reported `ready`. An identity is given to empty folders only before
//! its first start, so a member without a folder is lost, never new.

mod cluster;
pub mod embedded;
pub mod folders;
mod health;
mod policy;
mod record;
pub mod request;
#[cfg(test)]
mod tests;
pub mod unsupervised;

pub use cluster::Cluster;
pub use health::{Health, Member, Observation};
pub use policy::{Action, Refusal, Step, blocker};
pub use record::{MemberRecord, Phase, Slot};
