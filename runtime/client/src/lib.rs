//! The clients of a program: applications ([`application`]), and the load driver, which sends inputs, measures, and checks
//! the outputs. Programs use this crate as `suki_runtime::client`.
//!
//! **Scope**: the interface of workloads ([`workload`]) and of programs with their network ([`program`]); the
//! outstanding requests of a client ([`requests`]); checks of replies and histories ([`check`]); the driver ([`drive`],
//! its options [`load`], its output [`report`]); the `link` to a process, which both kinds of client `dial`.
//! **Out of scope**: the workload of a program; the generated client crate has it.

pub mod application;
pub mod check;
mod checker;
mod dial;
pub mod drive;
mod driver;
mod entry;
pub mod erased;
pub mod figures;
pub mod json;
pub mod limits;
pub mod link;
mod logs;
pub mod program;
pub mod releases;
pub mod report;
pub mod requests;
pub mod rng;
mod routes;
pub mod script;
mod session;
#[cfg(feature = "simulation")]
pub mod simulated;
mod team;
mod think;
mod timeouts;
mod transfers;
mod vacancy;
pub mod workload;

pub use entry::main;
#[cfg(feature = "simulation")]
use suki_runtime_base::environment;
pub use suki_runtime_base::load;
use suki_runtime_base::{ClientId, Flush, Instance, Membership, MembershipError, Place, Plan};
use suki_runtime_base::{
    cpu_time, handshake, idempotency, ids, journal, log, parent_watch, read_buffer, release, status, tls, transport,
    wire,
};
