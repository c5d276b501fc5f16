//! A library of distributed protocols, such as state machine replication, two-phase commit and leader election.
//!
//! Each function builds the same operators as its `std::..` counterpart in the `.ir` language, so both have the same
//! guarantees and plans.
//!
//! The optimizer takes the methods `seq`, `id` and `key` of a request for its fields with these names. An implementation by hand must
//! return those fields. Otherwise planning fails, or a process of the plan stops with "wrong plan" when it gets the key of another one.

// The types, constants and functions of each protocol are generated from `ir/std`; see "Library protocols" in CONTRIBUTING.md.
// They are included rather than declared as modules, because stored plans depend on the module paths of types.

mod analytics;
#[allow(clippy::type_complexity, reason = "generated wrappers of closures")]
mod backup;
mod broadcast;
mod commit;
mod election;
mod gossip;
mod lattices;
mod leases;
mod locks;
mod machine;
mod pool;
mod register;
mod replicated;
mod store;

use crate::{AnyCluster, Cluster};
use serde::{Serialize, de::DeserializeOwned};
use std::fmt::Debug;
use std::hash::Hash;

pub(crate) use analytics::with_earlier_flows;
pub use analytics::{float_key, float_sums, key_float, sessions, top, unix_ms};
pub use backup::backed_up;
pub use broadcast::{Placed, Post, ordered, reliable};
pub use commit::{Decision, Outcome, commit};
pub use election::{Term, election};
pub use gossip::gossip;
pub use lattices::{Counter, Edited, cart, counter, items, set, total};
pub use leases::{LockAnswer, LockAsk, Reply as LockReply, leases};
pub use locks::{Hold, Lock, LockOp, LockResult};
pub use pool::pool;
pub use register::register;
pub(crate) use replicated::services;
pub use replicated::{Redirect, Reply, replicated, replicated_by_key, replicated_service};
pub use store::{StoreOp, store, store_service, stored};

/// A request with an ID. `#[suki::data]` implements it for structs with the field `seq: u64`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is no request of a protocol",
    label = "the client has to number it",
    note = "write `#[suki::data]` above a struct with the field `seq: u64`"
)]
pub trait Numbered {
    /// Returns the request ID, which the client library assigns.
    fn seq(&self) -> u64;
}

/// A request that the client may retry. `#[suki::data]` implements it for structs with the `u64` fields `seq`, `acked` and
/// `attempt`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is no request of a protocol",
    label = "the client has to number it, and may repeat it",
    note = "write `#[suki::data]` above a struct with the fields `seq: u64, acked: u64, attempt: u64`"
)]
pub trait Repeated: Numbered {
    /// Returns the ID below which the client has received all replies.
    fn acked(&self) -> u64;
    /// Returns how many times the client has sent this request before.
    fn attempt(&self) -> u64;
}

/// A transaction for [`commit()`]. `#[suki::data]` implements it for structs with the `u64` fields `id` and `key`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is no transaction",
    label = "it needs a number and a key",
    note = "write `#[suki::data]` above a struct with the fields `id: u64, key: u64`"
)]
pub trait Transaction {
    /// Returns the transaction ID, which must be unique.
    fn id(&self) -> u64;
    /// Returns the key that the transaction locks.
    fn key(&self) -> u64;
}

/// A request for [`leases()`]. `#[suki::data]` implements it for structs with the fields `seq: u64`, `lock: u64` and `ask`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is no request for a lock",
    label = "it needs a number, a lock, and what is asked of it",
    note = "write `#[suki::data]` above a struct with the fields `seq: u64, lock: u64, ask: LockAsk`"
)]
pub trait Locking<Ask>: Numbered {
    /// Returns the ID of the lock.
    fn lock(&self) -> u64;
    /// Returns the requested operation.
    fn ask(&self) -> Ask;
}

/// A read or write for [`register()`]. `#[suki::data]` implements it for structs with the fields `seq: u64`, `key: u64` and
/// `write`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` neither reads nor writes a register",
    label = "it needs a number, a key, and what is written",
    note = "write `#[suki::data]` above a struct with the fields `seq: u64, key: u64, write: Option<..>`, none to read"
)]
pub trait Access<Write>: Numbered {
    /// Returns the key of the register.
    fn key(&self) -> u64;
    /// Returns the value to write, which is `None` for a read.
    fn write(&self) -> Write;
}

/// A request for [`store()`]. `#[suki::data]` implements it for structs with the fields `key` and `op`, and those of
/// [`Repeated`].
#[diagnostic::on_unimplemented(
    message = "`{Self}` asks nothing of a store",
    label = "it needs a key, and what is asked of it",
    note = "write `#[suki::data]` above a struct with the fields `seq: u64, acked: u64, attempt: u64, key: .., op: StoreOp<..>`"
)]
pub trait Storing<Key, Op>: Repeated {
    /// Returns the key.
    fn key(&self) -> Key;
    /// Returns the requested operation.
    fn op(&self) -> Op;
}

/// A cluster with fixed members that can be used in a protocol: any `#[suki::cluster(..)]` without `rejoin`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a cluster with fixed members",
    label = "this protocol needs members that never come back empty",
    note = "declare it with `#[suki::cluster(..)]`, without `rejoin`"
)]
pub trait Members: Cluster + Debug + Ord + Hash + Serialize + DeserializeOwned {}
#[diagnostic::do_not_recommend]
impl<C: Cluster + Debug + Ord + Hash + Serialize + DeserializeOwned> Members for C {}

/// A cluster that can be used in a protocol which tolerates members that come and go: any `#[suki::cluster(..)]`.
pub trait AnyMembers: AnyCluster + Debug + Ord + Hash + Serialize + DeserializeOwned {}
#[diagnostic::do_not_recommend]
impl<C: AnyCluster + Debug + Ord + Hash + Serialize + DeserializeOwned> AnyMembers for C {}
