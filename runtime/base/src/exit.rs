//! Reasons for the end of a process, and errors at its start.

use crate::tls::TlsError;
use crate::wire::WireError;
use crate::{Address, JournalError, MembershipError};
use std::fmt;

/// Why a process has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExitReason {
    /// It was stopped, and has sent everything that was pending.
    Stopped,
    /// A process of the same location has failed, and the location fails as a whole.
    DomainLost(String),
    /// Messages between it and this peer are lost: one of the two was declared failed, or the peer knows another incarnation of it.
    Fenced(String),
    /// An error.
    Failed(String),
}

impl fmt::Display for ExitReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ExitReason::Stopped => f.write_str("asked to stop"),
            ExitReason::DomainLost(name) => write!(f, "lost {name}, which is in the same fault domain"),
            ExitReason::Fenced(name) => {
                write!(f, "{name} has lost messages of this process, or was connected to an earlier incarnation of it")
            }
            ExitReason::Failed(why) => f.write_str(why),
        }
    }
}

impl ExitReason {
    /// The exit code: 0 stopped, 1 failed, 3 a process of the same location has failed, 4 fenced. (2 is for wrong flags.)
    pub fn code(&self) -> u8 {
        match self {
            ExitReason::Stopped => 0,
            ExitReason::Failed(_) => 1,
            ExitReason::DomainLost(_) => 3,
            ExitReason::Fenced(_) => 4,
        }
    }
}

/// Why a process could not start.
#[derive(Debug, thiserror::Error)]
pub enum ServeError {
    /// The plan has no such member or part.
    #[error("the plan has no {0}")]
    Place(String),
    /// The addresses cannot be used.
    #[error(transparent)]
    Membership(#[from] MembershipError),
    /// The logs cannot be used.
    #[error(transparent)]
    Journal(#[from] JournalError),
    /// The state of a durable process cannot be computed again.
    #[error("{}: {why}", path.display())]
    State {
        /// The log that it is in.
        path: std::path::PathBuf,
        /// What is wrong.
        why: String,
    },
    /// The records of a log have another type than the program writes.
    #[error("the data on disk does not match the program: {0}")]
    Recovered(#[from] WireError),
    /// The certificates cannot be used.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// Another process of the same member and part is running.
    #[error("{name} is already running at {address}: stop it first, or choose another --membership")]
    Running {
        /// The name of both.
        name: String,
        /// Where the other one listens.
        address: Address,
    },
    /// The address cannot be bound.
    #[error("{address}: {error}")]
    Listen {
        /// Where.
        address: Address,
        /// The error of the system.
        error: std::io::Error,
    },
    /// The event loop cannot be created.
    #[error("cannot create the event loop: {0}")]
    Loop(std::io::Error),
}
