//! Replicated services from business logic alone. Start with [`#[suki::service]`](macro@crate::service).
//!
//! A service is a struct, whose methods run at every replica. Each key has its own value of that struct. All services of a program
//! share one replicated log, and their keys are hashed to its 32 shards.
//!
//! Every program of services is the same flow (`protocols/replicated/services.rs`). Its streams carry encoded calls, so neither its text
//! nor its plan depends on the user's types, and a client can call any version that has its methods.
//!
//! | file | contents |
//! | --- | --- |
//! | `describe`, `arguments` | the methods of a service, as the macro registers them, and the encoding of their arguments |
//! | `services`, `workload` | a program of services, and its generated calls |
//! | `call`, `command` | the elements of the flow's streams |
//! | `shard`, `table`, `agenda` | the replicated state machine: the states by key, and the pending timers, messages and effects |
//! | `replies`, `timers`, `waiting` | the results for idempotency keys, and the order in which timers and effects start |
//! | `rollback`, `suspension` | the containment of calls that panic, or exceed the time limit |
//! | `round_trip` | the check that a state survives its own encoding |
//! | `admin` | the operator's requests to list, cancel and retry work |
//! | `migration`, `compatibility`, `changes`, `conversion` | the effect of a migration on each service, and its checks and conversions of stored data |
//! | `divergence`, `digest` | the comparison of replicas in a running service |
//! | `context` | the API within a method |
//! | `scheduler`, `effect`, `executor` | the part of each node that turns due work into commands, and runs effects |
//! | `client`, `connection` | the typed client, and the untyped one below it |
//! | `test`, `audit` | unit tests under virtual time, and the comparison of replicas in simulations |

pub(crate) mod admin;
mod agenda;
mod arguments;
mod audit;
mod call;
mod client;
pub(crate) mod command;
mod compatibility;
mod connection;
mod context;
mod conversion;
#[doc(hidden)]
pub mod describe;
mod digest;
mod divergence;
mod effect;
mod executor;
mod migration;
mod replies;
mod rollback;
mod round_trip;
mod scheduler;
mod services;
mod shard;
mod suspension;
mod table;
mod test;
#[cfg(test)]
mod tests;
mod timers;
mod waiting;
mod workload;

pub use arguments::Value;
pub use call::KeyTooLong;
pub(crate) use call::{Envelope, Metadata, SHARDS};
pub use client::{Client, Pending, Remote};
pub(crate) use connection::{Connection, Invocation};
pub use context::{Context, Continuation, Outbox, Sent, Timer};
pub use effect::{Attempt, EffectHandler};
pub(crate) use scheduler::Scheduler;
pub(crate) use services::Phase;
pub use services::Services;
pub(crate) use shard::Shard;
pub use test::{Direct, Test, test};
pub(crate) use workload::generate;
pub use workload::{Generated, Generating, Generator};

use arguments::{Arguments, Names};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::fmt::Display;
use std::str::FromStr;

/// The state of one key of a service. [`#[suki::service]`](macro@crate::service) implements this trait.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a service",
    note = "write `#[suki::service]` above the `impl` block with its methods"
)]
pub trait Service: Clone + Default + PartialEq + Serialize + DeserializeOwned + 'static {
    /// The type of keys. A key is identified by its text.
    type Key: Display + FromStr<Err: Display>;
    /// The generated struct with one function for each method, which passes the call to the destination `D`.
    type Methods<D>;

    /// Wraps a destination.
    #[doc(hidden)]
    fn methods<D>(destination: D) -> Self::Methods<D>;
    /// Returns the registered methods.
    #[doc(hidden)]
    fn descriptor() -> &'static describe::Descriptor;
}

/// The receiver of a call that is written as a method: a client, a timer, a message, a test or a workload.
pub trait Destination {
    /// The value of a call whose method returns `R`.
    type Call<R>;

    /// Takes the call.
    #[doc(hidden)]
    #[track_caller]
    fn call<R: Value>(self, method: &'static str, parameters: Names, arguments: impl Arguments) -> Self::Call<R>;
}

/// A value that names a key of type `K`: the key, a reference to it, or a `&str` for a `String`.
#[diagnostic::on_unimplemented(message = "the keys of this service have the type `{K}`, not `{Self}`")]
pub trait AsKey<K>: Display {}
impl<K: Display> AsKey<K> for K {}
impl<K: Display> AsKey<K> for &K {}
impl AsKey<String> for &str {}
