//! The errors of this crate.

use crate::child::describe_exit;
use crate::request::RemoteFailure;
use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;

/// The result of a supervisor operation.
pub type Result<T, E = Error> = std::result::Result<T, E>;

const IS_SWITCHING: &str = "has begun to switch, and continues without this command";
const IS_UNCHANGED: &str = "has not begun to switch, and still runs the previous version";
const DURING_SWITCH: &str = "during the switch, which may be incomplete";
const BEFORE_SWITCH: &str = "before the switch began, and its state is that of the previous version";

/// A failed operation. `Display` gives one line, and [`Error::details`] the supporting lines.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages document the variants")]
pub enum Error {
    /// A stop signal has arrived; see [`StopSignal::received`](crate::StopSignal::received).
    #[error("{0}")]
    Interrupted(&'static str),
    #[error("could not {action} {}: {}", .path.display(), reason(.cause))]
    Io { action: &'static str, path: PathBuf, cause: io::Error },
    #[error("cannot use {} for both the addresses and the state of the processes", .0.display())]
    SameDirectory(PathBuf),
    #[error("cannot write addresses to {}: {process} of another run is using it", .dir.display())]
    DirectoryInUse { process: String, dir: PathBuf },
    #[error("cannot use {} as a data directory: another run is using it", .0.display())]
    DataInUse(PathBuf),
    #[error("could not serve HTTP at {address}: {}", reason(.cause))]
    Listen { address: String, cause: io::Error },
    #[error("{process} {}", describe_exit(*.status))]
    Exited { process: String, status: ExitStatus, log: Vec<String> },
    #[error("{process} cannot continue: an external program or file has failed")]
    Connector { process: String, message: Vec<String> },
    #[error("timed out waiting for processes to {goal}")]
    Timeout { goal: String, processes: Vec<String> },
    #[error("some processes stopped without writing a final snapshot to {}", .data.display())]
    NoFinalSnapshot { data: PathBuf, failures: Vec<String> },
    #[error("{} contains no state of durable processes", .0.display())]
    NoState(PathBuf),
    #[error("could not lock the state of {process}: {}", reason(.cause))]
    Lock { process: String, cause: io::Error },
    #[error("could not migrate the state: {0}")]
    Migrate(String),
    #[error("cannot migrate the state to {program}: the number of cluster members differs; nothing has changed")]
    MembersChanged { program: String, changes: Vec<String> },
    #[error("cannot migrate to {program}: some of the state is incompatible; nothing has changed")]
    Refused { program: String, streams: Vec<String> },
    #[error("cannot upgrade {subject}: messages are still in flight after {attempts} attempts to drain them")]
    NotDrained { subject: String, attempts: u32, in_flight: Vec<String> },
    #[error("cannot upgrade {}: the previous version must first apply its last calls, and cannot; no data is lost", .data.display())]
    UnappliedCalls { data: PathBuf, reasons: Vec<String> },
    #[error("cannot drain {process}: the executable that wrote its log is not in {}/programs", .data.display())]
    MissingExecutable { data: PathBuf, process: String },
    #[error("cannot drain the old processes: {0}")]
    CrashWhileDraining(Box<Error>),
    #[error("cannot replay the log: it was written by a different plan than the stored one")]
    OtherPlan,
    #[error("cannot roll back {}: it has no state from before an upgrade", .0.display())]
    NoRollback(PathBuf),
    #[error("cannot roll back {}: its processes are running; nothing has changed", .0.display())]
    Running(PathBuf),
    #[error("could not install the migrated state in {}: {}", .data.display(), reason(.cause))]
    Commit { data: PathBuf, cause: io::Error },
    #[error("no service is running on {}", .0.display())]
    NoService(PathBuf),
    /// The requester of a live switch has received a stop signal.
    #[error("{signal}: the service on {} {}", .data.display(), if *.has_begun { IS_SWITCHING } else { IS_UNCHANGED })]
    SwitchInterrupted { data: PathBuf, signal: &'static str, has_begun: bool },
    /// The supervisor has ended without a response to the request for a live switch.
    #[error("the service on {} has stopped {}", .data.display(), if *.has_begun { DURING_SWITCH } else { BEFORE_SWITCH })]
    ServiceStopped { data: PathBuf, has_begun: bool },
    #[error(transparent)]
    Backup(#[from] crate::backup::Failure),
    #[error("cannot reach the members of {}: no service is running on it", .0.display())]
    NotServing(PathBuf),
    #[error("cannot start the service: too few members of `{cluster}` can run")]
    TooFewMembers { cluster: String, reasons: Vec<String> },
    #[error("cannot migrate the state to {program}: {member} has no folder; nothing has changed")]
    FixedMemberLost { program: String, member: String },
    #[error("cannot change the running service: no response from {}; nothing has changed", .0.join(", "))]
    Unresponsive(Vec<String>),
    #[error("cannot create members in {}: {why}", .data.display())]
    Init { data: PathBuf, why: String },
    #[error("cannot inject a fault: {0} is not running, because its member is vacant or lost")]
    NotRunning(String),
    #[error("cannot inject a fault: no process is called `{name}`")]
    UnknownProcess { name: String, known: Vec<String> },
    #[error("cannot use {0}: the program has no clients")]
    NoClients(String),
    #[error("cannot run the workload: {0}")]
    InvalidLoad(String),
    #[error("the load driver failed")]
    Driver { log: Vec<String> },
    #[error("the results of {0} are incomplete: times far in the future made most elements after them late")]
    WrongWatermark(String),
    #[error("the results of {0} are incomplete: a cycle still defers elements at the limit of windows after the input")]
    StillDeferred(String),
    /// The `warnings` of the processes report lost elements, or files of an earlier run among the results.
    #[error("the results of {program} are incomplete or wrong")]
    WrongResults { program: String, warnings: Vec<String> },
    #[error("{process} was killed {kills} times without progress, probably for lack of memory")]
    KilledRepeatedly { process: String, kills: u32 },
    /// The failure of a job, as the supervisor of another process has reported it.
    #[error("{cause}")]
    JobFailed { cause: String, details: Vec<String> },
    /// A live plan change has stopped while messages are still rerouted.
    #[error("{0}")]
    SwitchUnfinished(Box<Error>),
    /// The running service has reported an error.
    #[error("{}", .0.message)]
    Remote(RemoteFailure),
    /// An operation has failed, and so has the attempt to recover from that.
    #[error("{error}")]
    FallbackFailed { error: Box<Error>, fallback: &'static str, cause: Box<Error> },
}

impl Error {
    /// Returns the lines that support the message, such as the end of a log.
    pub fn details(&self) -> Vec<String> {
        match self {
            Error::Exited { log: lines, .. }
            | Error::Driver { log: lines }
            | Error::JobFailed { details: lines, .. }
            | Error::WrongResults { warnings: lines, .. }
            | Error::Connector { message: lines, .. }
            | Error::NoFinalSnapshot { failures: lines, .. }
            | Error::MembersChanged { changes: lines, .. }
            | Error::TooFewMembers { reasons: lines, .. }
            | Error::UnappliedCalls { reasons: lines, .. }
            | Error::Refused { streams: lines, .. }
            | Error::NotDrained { in_flight: lines, .. }
            | Error::Remote(RemoteFailure { notes: lines, .. }) => lines.clone(),
            Error::Backup(failure) => failure.details(),
            Error::Timeout { processes, .. } => vec![processes.join(", ")],
            Error::CrashWhileDraining(error) | Error::SwitchUnfinished(error) => error.details(),
            Error::FallbackFailed { error, fallback, cause } => {
                [error.details(), vec![format!("{fallback} also failed: {cause}")], cause.details()].concat()
            }
            _ => Vec::new(),
        }
    }

    /// Adds the outcome of a `fallback` to this error.
    pub(crate) fn after(self, fallback: &'static str, outcome: Result<()>) -> Error {
        match outcome {
            Ok(()) => self,
            Err(cause) => Error::FallbackFailed { error: self.into(), fallback, cause: cause.into() },
        }
    }
}

/// Converts I/O errors to [`Error::Io`].
pub trait IoContext<T> {
    /// Names the failed operation, as in "could not `action` `path`".
    fn context(self, action: &'static str, path: impl AsRef<Path>) -> Result<T>;
}

impl<T> IoContext<T> for io::Result<T> {
    fn context(self, action: &'static str, path: impl AsRef<Path>) -> Result<T> {
        self.map_err(|cause| Error::Io { action, path: path.as_ref().into(), cause })
    }
}

/// Formats an I/O error in lower case, without the platform's error number.
pub fn reason(error: &std::io::Error) -> String {
    let text = error.to_string();
    let words = text.split(" (os error").next().unwrap_or(&text);
    let mut characters = words.chars();
    characters.next().map_or(String::new(), |first| first.to_lowercase().chain(characters).collect())
}
