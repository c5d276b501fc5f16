//! Measurements.
//!
//! **Scope**: the criterion benches in `benches/` (`plan`: planning, `text`: parsing, `runtime`: frames and
//! turns), run by `cargo bench -p suki-benches`; clusters on one machine ([`cluster`]), in which each location is a
//! process with its own CPU quota, with validity checks that reject unreliable runs ([`validity`]) and paired runs
//! ([`pairs`]), for `suki-opt bench` and for `suki-cluster`; the same runs on other hosts; programs in `programs/`.
//! **Out of scope**: the baselines (`suki-baselines`), predictions (`suki-cost-model`), and building programs
//! (`suki-opt`).

mod account;
mod backlog;
pub mod calibrate;
pub mod cgroup;
mod cleanup;
pub mod cluster;
pub mod congestion;
pub mod cpus;
pub mod generated;
pub mod load;
pub mod logs;
mod machines;
pub mod metrics;
pub mod pairs;
mod pauses;
pub mod pin;
pub mod ports;
pub mod process;
pub mod quota;
pub mod regions;
pub mod remote;
pub mod report;
pub mod run;
pub mod spinner;
pub mod usage;
pub mod validity;

use std::io;
use std::path::PathBuf;
use std::time::Duration;

/// Errors of measurements.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A file or folder of the system.
    #[error("{path}: {source}")]
    File {
        /// Which one.
        path: PathBuf,
        /// The error of the system.
        source: io::Error,
    },
    /// A program that cannot be started.
    #[error("cannot start {program}: {source}")]
    Start {
        /// Which one.
        program: PathBuf,
        /// The error of the system.
        source: io::Error,
    },
    /// A process that has ended too early.
    #[error("{name} exited: {how}")]
    Ended {
        /// The name of the process.
        name: String,
        /// Its exit status, or what is missing.
        how: String,
    },
    /// A process that does not return its counters.
    #[error("{name} has not responded for {} s: it has too little CPU for its load", within.as_secs())]
    Silent {
        /// The name of the process.
        name: String,
        /// The time limit.
        within: Duration,
    },
    /// The client has printed an unexpected line.
    #[error("the client printed `{line}` instead of {expected}")]
    Client {
        /// The line.
        line: String,
        /// What was expected.
        expected: &'static str,
    },
    /// An invalid quota.
    #[error("{0}")]
    Quota(String),
    /// An invalid side of a comparison.
    #[error("{0}")]
    Side(String),
    /// A run with wrong answers.
    #[error("the {which} gave incorrect results: {}", .complaints.join("; "))]
    Wrong {
        /// `base` or `other`.
        which: &'static str,
        /// The kinds of errors with their numbers, then examples.
        complaints: Vec<String>,
    },
    /// A run without a wrong reply, in which the client has given up waiting for some.
    #[error("the {which} left {requests} requests unanswered")]
    Unanswered {
        /// `base` or `other`.
        which: &'static str,
        /// Their number.
        requests: u64,
    },
    /// The run was stopped.
    #[error("{0}")]
    Stopped(&'static str),
}

/// Checks that this system can measure: that needs CPU affinity, and CPU times from `/proc`.
///
/// # Errors
/// A sentence for users of other systems.
pub fn require_linux() -> Result<(), &'static str> {
    if cfg!(target_os = "linux") {
        Ok(())
    } else {
        Err("measuring requires Linux, to pin processes to cores and read their CPU times from /proc")
    }
}

impl Error {
    /// `|source| Error::File { .. }` for `path`.
    pub fn file(path: impl Into<PathBuf>) -> impl FnOnce(io::Error) -> Error {
        let path = path.into();
        |source| Error::File { path, source }
    }
}
