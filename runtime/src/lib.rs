//! The runtime of generated programs: one process of a program, on one thread.
//!
//! A process never waits for another one. Messages are kept until the peer has acknowledged them, up to a limit; a peer
//! beyond the limit is declared failed. Only inputs of clients and timers are delayed.
//!
//! **Scope**:
//!
//! - The event loop: `serve` passes the messages that have arrived to a [`Node`], which handles them in a `turn` and sends through [`Net`].
//!   `process` is the state that its tasks share, and [`ask`] sends requests to other programs.
//! - The state of operators: [`op`], [`lattice`], [`sequence`] and [`hashed`]. [`guard`] checks partitioned state, and [`poison`] rolls
//!   back a request that panics. `initial_state` recognizes a state that is back at its initial value.
//! - Durability: `turn_log` is the write-ahead log, [`keep`](mod@keep) saves and loads state, and `durable` recovers and migrates it. [`answers`]
//!   logs what files and external programs return.
//! - Services: their [`clock`], the [`watchdog`] for methods, and [`service_metrics`].
//! - Other hosts of a node: [`host`] for the simulator, [`value`] for interpreters, and `simulation` for whole processes.
//! - With the feature `epochs`, `staged` tracks the progress of epochs and loops.
//!
//! The crate re-exports the formats, flags and connections of `suki-runtime-base`. With the feature `client`, the module `client` is the
//! crate `suki-runtime-client`.
//!
//! **Out of scope**: programs, plans, rules. Generated code is the only connection to the compiler.

#![cfg_attr(
    not(all(feature = "durable", feature = "epochs")),
    allow(dead_code, unused_imports, unused_variables, reason = "only snapshots or epochs use them")
)]

#[macro_use]
extern crate suki_runtime_base;

pub mod answers;
pub mod ask;
pub mod clock;
mod cpu_throttle;
mod durable;
pub mod guard;
pub mod hashed;
pub mod host;
mod initial_state;
pub mod keep;
pub mod lattice;
pub mod locks;
mod metrics;
#[cfg(feature = "mutants")]
mod mutants;
mod net;
mod node;
pub mod op;
pub mod poison;
mod process;
pub mod profile;
pub mod route;
pub mod sequence;
mod serve;
pub mod service_metrics;
#[cfg(feature = "simulation")]
pub mod simulation;
#[cfg(feature = "epochs")]
pub mod staged;
#[cfg(test)]
mod tests;
mod turn;
mod turn_log;
pub mod unique_ids;
mod untyped;
pub mod value;
pub mod watchdog;

pub use cpu_throttle::CpuThrottle;
#[cfg(feature = "durable")]
pub use durable::settle;
pub use net::{Net, Relay};
pub use node::Node;
pub use serve::{install_panic_hook, run, run_embedded, serve, serve_compiled};
#[cfg(feature = "simulation")]
pub use suki_runtime_base::faults;
pub use suki_runtime_base::stored::{
    closure_text::{UNCONFIRMED, without_unconfirmed},
    log_file::PROGRAMS,
    old_data::is_same_closure,
    writer::executable_fingerprint,
};
pub use suki_runtime_base::{
    Address, AddressError, Change, Channel, ClientId, CpuAccount, ExitReason, Flush, Hop, Incarnation, Instance,
    JournalError, Log, LogKey, MemberId, Membership, MembershipError, Options, Place, Plan, Process, ProcessArgs,
    Reach, Reading, Recovered, Role, Sender, ServeError, Stop, Timer, Writing, bind_tcp, clients_max, connect,
    flag_values, raise_descriptors, self_incarnation,
};
use suki_runtime_base::{
    block_file, cpu_time, environment, flags, folder, handshake, ids, journal, msgpack, notice, quarantine,
    read_buffer, service_id, session, stage, start_record, stored, transport,
};
pub use suki_runtime_base::{
    congestion, control, counters, data_directory, disk, file_lock, handed, idempotency, limits, log, parent_watch,
    rejoin, release, status, tls, wire,
};
pub use suki_runtime_base::{de_methods, decode_if_possible, ser_compounds, ser_methods};
pub use suki_runtime_base::{exposure, inlined_codec, json};
#[cfg(feature = "client")]
pub use suki_runtime_client as client;
pub use unique_ids::UniqueIds;
