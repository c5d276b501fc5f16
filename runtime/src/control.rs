//! The interface between a process and its supervisor: the JSON that processes report, and the files that steer them.
//!
//! A supervisor also runs executables of earlier releases, so fields are never renamed, and new ones need a default.

pub mod admin_address;

#[cfg(feature = "durable")]
pub use crate::durable::{
    Inspection, Origin, Outcome, ProcessMigration, StateMigration, StoredLocation, StoredProcess,
};
pub use crate::guard::{DRAINING, is_draining};
pub use crate::keep::SectionHeader;
pub use crate::stage::{FILE as STAGE_FILE, Stage};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The file in the directory of a durable process that makes it refuse clients for as long as the file exists.
///
/// Until a supervisor removes it, no client depends on the state, so an upgrade can be reverted without loss.
pub const CLOSED_FILE: &str = "closed";

/// The files and the exit code with which a durable process reports a message that crashes it.
pub mod quarantine {
    pub use crate::quarantine::{EXIT_CODE, FORMAT, HELD, MARKER, Record, SKIPPED};
}

/// Access to the files of a durable process without its program, for backups and for printing state.
#[cfg(feature = "durable")]
pub mod offline {
    pub use crate::durable::offline::{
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
