//! The kinds of violations.

use crate::limits::WHY_CHARS_MAX;
use crate::trace::shortened;
use std::fmt;
use suki_runtime::client::check::Breach;

/// The check that has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Oracle {
    /// A reply belongs to no request, or differs from an earlier reply.
    Wrong,
    /// A client gets an answer twice on a channel where repetitions count.
    Duplicated,
    /// A request is still not answered after all faults have ended.
    Lost,
    /// Requests stay unanswered during a partial partition that affects only members whose crash the program tolerates.
    Stalled,
    /// The state of a location that is declared bounded grows with the number of departed clients.
    Retained,
    /// A replacement or a resize of a `#[rejoin]` cluster does not complete on a calm network.
    Settled,
    /// A process is ready although it cannot sync, has no majority, or has not caught up.
    Ready,
    /// The agreed time has followed a wrong clock.
    Time,
    /// No order of the operations explains the replies.
    Linearizable,
    /// An invariant of the workload does not hold.
    Invariant,
    /// Logs that must agree differ.
    Atomic,
    /// The system is quiet, and processes have sent different lattice values to an observer.
    Converged,
    /// A fact that the program claims of a stream does not hold.
    Fact,
    /// A process refuses a message, or has ended.
    Failed,
    /// Generated code panics.
    Panic,
    /// The result could not be decided within the limits.
    Unknown,
}

impl Oracle {
    /// Its name.
    pub fn as_str(self) -> &'static str {
        match self {
            Oracle::Wrong => "wrong",
            Oracle::Duplicated => "duplicated",
            Oracle::Lost => "lost",
            Oracle::Stalled => "stalled",
            Oracle::Retained => "retained",
            Oracle::Settled => "settled",
            Oracle::Ready => "ready",
            Oracle::Time => "time",
            Oracle::Linearizable => "linearizable",
            Oracle::Invariant => "invariant",
            Oracle::Atomic => "atomic",
            Oracle::Converged => "converged",
            Oracle::Fact => "fact",
            Oracle::Failed => "failed",
            Oracle::Panic => "panic",
            Oracle::Unknown => "unknown",
        }
    }
}

/// A violation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The check that has failed.
    pub oracle: Oracle,
    /// A description.
    pub why: String,
}

impl Violation {
    /// Creates a violation.
    pub fn new(oracle: Oracle, why: impl Into<String>) -> Self {
        Violation { oracle, why: shortened(why.into(), WHY_CHARS_MAX) }
    }
}

impl From<Breach> for Violation {
    fn from(breach: Breach) -> Self {
        let oracle = match &breach {
            Breach::Invariant(_) => Oracle::Invariant,
            Breach::Wrong(_) => Oracle::Wrong,
            Breach::Duplicated(_) => Oracle::Duplicated,
        };
        Violation::new(oracle, breach.into_why())
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.oracle.as_str(), self.why)
    }
}
