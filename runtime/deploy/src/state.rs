//! The state in which a failed rollout has left a service.

use std::fmt;

/// The state of a service after a failed rollout. `Display` gives a clause for the error message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "`ready` of all `processes` are ready")]
pub enum ServiceState {
    /// No process was replaced.
    Unchanged { ready: usize, processes: usize },
    /// The previous version is deployed again.
    Restored { ready: usize, processes: usize },
    /// The new version stays, because there was none before or because it may have served clients.
    New { ready: usize, processes: usize },
    /// The service was not running before, and is not now.
    Absent,
    /// The rollout could be neither finished nor undone. The text describes the effect.
    Unfinished(&'static str),
    /// A backup is not installed completely, and no process has run.
    Restoring,
    /// The cluster does not respond.
    Unknown,
}

impl ServiceState {
    /// Returns whether the service is as it was before the rollout, and all its processes are ready.
    pub fn is_intact(self) -> bool {
        matches!(self, Self::Unchanged { ready, processes } | Self::Restored { ready, processes } if ready == processes)
    }
}

impl fmt::Display for ServiceState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (version, ready, processes) = match *self {
            Self::Unchanged { .. } if self.is_intact() => return f.write_str("the previous version is still running"),
            Self::Restored { .. } if self.is_intact() => return f.write_str("the previous version is running again"),
            Self::Unchanged { ready, processes } => ("the deployed version is unchanged", ready, processes),
            Self::Restored { ready, processes } => ("the previous version is deployed again", ready, processes),
            Self::New { ready, processes } => ("the new version stays deployed", ready, processes),
            Self::Absent => return f.write_str("the service is not running"),
            Self::Unfinished(effect) => return write!(f, "the upgrade is unfinished: {effect}"),
            Self::Restoring => return f.write_str("the restore is unfinished, and the service has not started"),
            Self::Unknown => return f.write_str("the state of the service is unknown, and it may be stopped"),
        };
        write!(f, "{version}, with {ready} of {processes} processes ready")
    }
}
