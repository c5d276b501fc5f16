//! Starts, restarts, drains and upgrades the processes of a suki-opt plan on one host.
//!
//! The input is a [`Manifest`] and a [`RunDirectory`] with executables, whichever back end built them. A [`ProcessGroup`] runs
//! the processes, and a [`Service`] adds the HTTP gateway and live plan changes. A [`Migration`] converts the state in a data
//! directory to another version or plan. [`run`] combines them into the command that `suki-opt` and Rust programs share.
//!
//! **Scope**: process lifetimes, the restart policy, the layout of data directories, changes of [`members`], backups, and
//! quarantined messages.
//! **Out of scope**: planning and compiling; Kubernetes (`suki-deploy`); terminal output and advice. Failures are returned as
//! an [`Error`], and [`Progress`] goes to a callback.

pub mod addresses;
pub mod admin;
pub mod backup;
mod child;
mod command_line;
mod directory;
mod error;
mod gateway;
mod group;
pub mod members;
pub mod migration;
pub mod quarantine;
pub mod request;
mod restart;
pub mod run;
mod service;
mod signal;
mod tie;
mod warnings;

pub use child::{ChildProcess, describe_exit};
pub use command_line::CommandLine;
pub use directory::{CLIENT, RunDirectory, check_folders, check_unused, executables, install, socket_directory};
pub use directory::{store_manifest, store_plan, stored_manifest, stored_plan};
pub use error::{Error, IoContext, Result, reason};
pub use gateway::http_address;
pub use group::job::JobProcess;
pub use group::{ALL, Fault, GroupOptions, KindUsage, ProcessGroup};
pub use migration::{Migration, MigrationReport, StreamChanges};
pub use restart::Outlook;
pub use service::Service;
pub use signal::StopSignal;
use std::time::Duration;
pub use suki_physical::Ending;
pub use suki_physical::manifest::{Manifest, ProcessEntry, ResourceRequest};
pub use suki_runtime_base::{Flush, disk, file_lock};
pub use tie::{Tie, TiedChild};
pub use warnings::Warning;

/// The argument with which `suki-opt` asks a Rust program to `describe` itself without its plan.
///
/// A program ignores an argument that it does not know, so this spelling must not change.
pub const DESCRIBE_SOURCE: &str = "--as-written";

/// The environment variable with which a Rust program tells `suki-opt` that the user has called the program, not `suki-opt`.
pub const DELEGATED_VARIABLE: &str = "SUKI_DELEGATED";
/// The environment variable with the data directory on which `suki-opt` will run the Rust program that describes itself.
pub const RESUMED_VARIABLE: &str = "SUKI_RESUMED";

/// The interval at which a supervisor should check its processes.
pub const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The poll interval while clients may be waiting.
const FAST_POLL: Duration = Duration::from_millis(5);

/// An event that the caller may want to show.
#[derive(Debug)]
pub enum Progress<'a> {
    /// A slow step has begun. The description is valid until the next event.
    Working(&'a str),
    /// The slow step has ended.
    Idle,
    /// A message that should remain visible.
    Note(&'a str),
    /// A process has failed for a new reason, and will be restarted.
    Restarting {
        /// The process, its exit status and the cause.
        failure: &'a str,
        /// The expected course.
        outlook: Outlook,
    },
    /// A member cannot run on its folders, and the others continue without it.
    MemberLost {
        /// Its name, as `CLUSTER/SLOT`.
        member: &'a str,
        /// The folder and its defect.
        why: &'a str,
        /// The data directory.
        data: &'a std::path::Path,
        /// Whether it can be replaced.
        can_rejoin: bool,
    },
    /// A process has written a line of plain text to its standard error.
    Output(&'a str),
    /// A request has panicked and was rolled back. The text names the process and the panic.
    RequestFailed(&'a str),
    /// The effect of a migration is known.
    Migration(&'a MigrationReport),
    /// A dry run has failed with this error, so only the migration itself will show whether the state is compatible.
    DryRunFailed(&'a str),
}

/// The environment of all operations of one run.
pub struct Context {
    /// The directory with the executables.
    pub dir: RunDirectory,
    /// Interrupts waiting operations.
    pub stop: StopSignal,
    /// Receives progress events.
    pub on_progress: Box<dyn Fn(Progress<'_>)>,
}

impl Context {
    /// Reports an event.
    pub fn report(&self, progress: Progress<'_>) {
        (self.on_progress)(progress);
    }

    /// Reports a slow step, which lasts until the result is dropped.
    pub fn working(&self, description: &str) -> impl Sized + use<'_> {
        struct Step<'a>(&'a Context);
        impl Drop for Step<'_> {
            fn drop(&mut self) {
                self.0.report(Progress::Idle);
            }
        }
        self.report(Progress::Working(description));
        Step(self)
    }
}

/// Applies `work` to all `items`, on up to `threads` threads at a time. Returns the results in order.
///
/// # Errors
/// Returns the first error, and starts no further batch.
pub fn in_parallel<T: Sync, U: Send, E: Send>(
    items: &[T],
    threads: usize,
    work: impl Fn(&T) -> Result<U, E> + Sync,
) -> Result<Vec<U>, E> {
    let mut results = Vec::new();
    for batch in items.chunks(threads) {
        std::thread::scope(|scope| {
            let threads: Vec<_> = batch.iter().map(|item| scope.spawn(|| work(item))).collect();
            threads.into_iter().try_for_each(|one| one.join().expect("workers do not panic").map(|it| results.push(it)))
        })?;
    }
    Ok(results)
}
