//! The interface between a process and its supervisor: the JSON that processes report, and the files that steer them.
//!
//! A supervisor also runs executables of earlier releases, so fields are never renamed, and new ones need a default.

pub mod admin_address;

pub use crate::stage::{FILE as STAGE_FILE, Stage};
pub use crate::stored::SectionHeader;
pub use crate::stored::origin::Origin;
pub use crate::stored::report::{
    Inspection, Outcome, ProcessMigration, StateMigration, StoredLocation, StoredProcess, within,
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// The environment variable with which `suki-opt upgrade` starts old processes to drain them.
///
/// A message that violates a guard may be in flight, and draining must get past it. The migration then examines the state.
pub const DRAINING: &str = "SUKI_DRAINING";

/// Returns whether a migration runs this process, as [`DRAINING`] states.
pub fn is_draining() -> bool {
    static IS_DRAINING: LazyLock<bool> = LazyLock::new(|| std::env::var_os(DRAINING).is_some());
    on_simulated_machine!(machine => return machine.is_draining.get());
    *IS_DRAINING
}

/// The environment variable that keeps the timers of a process from firing, so that draining creates no new messages.
///
/// Executables of 0.1.4 and earlier releases ignore it.
pub const TIMERS_STOPPED: &str = "SUKI_TIMERS_STOPPED";

/// The file in the directory of a durable process that makes it refuse clients for as long as the file exists.
///
/// Until a supervisor removes it, no client depends on the state, so an upgrade can be reverted without loss.
pub const CLOSED_FILE: &str = "closed";

/// The files and the exit code with which a durable process reports a message that crashes it.
pub mod quarantine {
    pub use crate::quarantine::{EXIT_CODE, FORMAT, HELD, LOCKS_SUFFIX, MARKER, Record, SKIPPED};
}

/// Access to the files of a durable process without its program, for backups and for printing state.
pub mod offline {
    pub use crate::stored::offline::{
        ClosedLog, Snapshot, check_sessions, checksum, close_log, compare_replicas, extend_log, reinstate, replay_args,
        state_files,
    };
}

/// The file that keeps a restored service apart from its original.
pub mod service_id {
    pub use crate::service_id::{FILE, generate};
}

/// The response to `GET /stage`: the progress of a process in a live plan change.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StageStatus {
    /// The name of its [`Stage`].
    pub stage: String,
    /// The number of peers for which it holds messages back.
    pub barriers: usize,
    /// Whether it is connected to all peers of this stage.
    pub is_connected: bool,
    /// Whether it ignores clients, timers and other fault domains.
    pub is_isolated: bool,
    /// Whether it has no pending work of its own.
    pub is_idle: bool,
    /// Its sessions with the other processes of its fault domain, by peer name.
    #[serde(rename = "family")]
    pub domain: BTreeMap<String, SessionPosition>,
    /// The sessions of a root process with the other root processes.
    #[serde(rename = "homes")]
    pub roots: BTreeMap<String, SessionPosition>,
}

/// The byte counts of one end of a session.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SessionPosition {
    /// Bytes sent.
    pub sent: u64,
    /// Bytes received.
    pub received: u64,
}
