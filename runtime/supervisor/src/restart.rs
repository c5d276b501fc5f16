//! The restart policy for durable and `#[rejoin]` processes, and for the gateway.
//!
//! A killed process restarts at once. One that fails by itself restarts after a delay that doubles while the cause stays the same,
//! because a full disk or a held message can be fixed while the other processes continue. A failure ends the run only if the
//! process has never served, or if a program or file that it needs is unusable.

use crate::child::{ChildProcess, describe_exit};
use crate::{Error, Progress};
use rustix::process::Signal;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::time::{Duration, Instant};
use suki_runtime_base::control::quarantine;

/// The first and the longest delay before a restart.
const DELAYS: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(2));
/// The uptime after which a failure counts as a new one.
const HEALTHY: Duration = Duration::from_secs(10);
/// How often a crash may repeat before it ends the run, where it does so. The quarantine needs two restarts.
const REPEATS_MAX: u32 = 2;

/// The next step for a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Next {
    /// It runs, or its delay has not passed.
    Wait,
    /// It should be started now.
    Restart,
    /// The run should end with its error.
    GiveUp,
}

/// The expected course after a process has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outlook {
    /// It restarts until the cause is fixed.
    Indefinite,
    /// It has saved the message that crashed it, and restarts until that is handled or skipped.
    Quarantined,
    /// The run ends if the failure repeats twice more.
    Limited,
}

/// The recent failures of one process.
#[derive(Debug, Default)]
pub struct Restarts {
    /// Whether this program has ever been ready.
    pub has_served: bool,
    /// The cause of the last failure, and how often it has repeated.
    cause: String,
    repeats: u32,
    /// The reason why it cannot be started; empty if the last start succeeded.
    start_error: String,
    /// When the process that has ended is restarted.
    due: Option<Instant>,
    /// Whether it last exited by saving a message, which may keep it from becoming ready.
    pub is_quarantined: bool,
}

/// Returns whether a process has exited through a panic or another fault of its own code.
pub(crate) fn has_crashed(status: ExitStatus) -> bool {
    let faults = [Signal::ABORT, Signal::SEGV, Signal::BUS, Signal::ILL].map(Signal::as_raw);
    status.signal().is_some_and(|signal| faults.contains(&signal)) || status.code() == Some(quarantine::EXIT_CODE)
}

/// Returns whether a signal from outside has ended a process.
pub(crate) fn was_killed(status: ExitStatus) -> bool {
    status.signal().is_some() && !has_crashed(status)
}

impl Restarts {
    /// Returns the history of a process that has already been ready.
    pub(crate) fn after_serving() -> Self {
        Restarts { has_served: true, ..Restarts::default() }
    }

    /// Decides what to do about `process`, and reports each new cause of failure.
    pub fn next(&mut self, process: &mut ChildProcess, report: &dyn Fn(Progress<'_>)) -> Next {
        let Some(status) = process.exit_status() else { return Next::Wait };
        if self.due.is_none() && !was_killed(status) && !status.success() {
            // A connector ends the process with a panic, but only its message concerns the user.
            let cause = match process.connector_failure() {
                Some(message) => format!("failed: {}", message.join("; ")),
                None => format!("{}: {}", describe_exit(status), process.cause()),
            };
            let is_repeated = cause == self.cause && process.started_at.elapsed() < HEALTHY;
            (self.cause, self.repeats) = (cause, if is_repeated { self.repeats + 1 } else { 0 });
            self.is_quarantined = status.code() == Some(quarantine::EXIT_CODE);
            let outlook = self.outlook(process, status);
            if outlook == Outlook::Limited && (self.repeats >= REPEATS_MAX || !has_crashed(status)) {
                return Next::GiveUp;
            }
            if self.repeats == 0 {
                let failure = &format!("{} {}", process.name, self.cause);
                report(Progress::Restarting { failure, outlook });
            }
            self.due = Some(Instant::now() + (DELAYS.0 * 2_u32.pow(self.repeats.min(8))).min(DELAYS.1));
        }
        if self.due.is_some_and(|due| Instant::now() < due) {
            return Next::Wait;
        }
        // This delay applies if the process cannot even be started.
        self.due = Some(Instant::now() + DELAYS.1);
        Next::Restart
    }

    /// Returns the cause with which `process` has failed at its last few starts, unless it has been running for long since.
    pub(crate) fn lasting_cause(&self, process: &ChildProcess) -> Option<&str> {
        (self.repeats >= REPEATS_MAX && process.started_at.elapsed() < HEALTHY).then_some(&self.cause)
    }

    /// Records that the process has been started.
    pub fn started(&mut self) {
        self.due = None;
        self.start_error.clear();
    }

    /// Reports that the process could not be started, once for each cause. [`Restarts::next`] schedules another attempt.
    pub(crate) fn failed_to_start(&mut self, error: &Error, report: &dyn Fn(Progress<'_>)) {
        let failure = error.to_string();
        if failure != self.start_error {
            report(Progress::Restarting { failure: &failure, outlook: Outlook::Indefinite });
            self.start_error = failure;
        }
    }

    fn outlook(&self, process: &ChildProcess, status: ExitStatus) -> Outlook {
        if self.is_quarantined {
            return Outlook::Quarantined;
        }
        let lacks_space = ["No space left", "quota exceeded"].iter().any(|words| self.cause.contains(words));
        let is_refused = process.connector_failure().is_some() && !lacks_space;
        if !self.has_served || (is_refused && has_crashed(status)) { Outlook::Limited } else { Outlook::Indefinite }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::Command;

    /// Runs a shell script as a process that is restarted `rounds` times at most. Returns the restarts and the notices.
    fn supervise(name: &str, script: &str, has_served: bool, rounds: usize) -> (usize, usize) {
        let log = tempfile::NamedTempFile::new().expect("it can be created");
        let (mut restarts, notices) = (Restarts { has_served, ..Restarts::default() }, std::cell::Cell::new(0));
        let mut survives = || {
            let mut command = Command::new("sh");
            command.args(["-c", &format!("ulimit -c 0; {script}")]);
            let mut process = ChildProcess::spawn(name.into(), command, log.path().into()).expect("there is a shell");
            restarts.started();
            loop {
                match restarts.next(&mut process, &|_| notices.set(notices.get() + 1)) {
                    Next::Wait => std::thread::sleep(Duration::from_millis(2)),
                    next => return next == Next::Restart,
                }
            }
        };
        let count = (0..rounds).take_while(|_| survives()).count();
        (count, notices.get())
    }

    /// Runs a shell script to its end. Returns the process and the guard of its log.
    fn exited(name: &str, script: &str) -> (ChildProcess, tempfile::NamedTempFile) {
        let log = tempfile::NamedTempFile::new().expect("it can be created");
        let mut command = Command::new("sh");
        command.args(["-c", script]);
        let mut process = ChildProcess::spawn(name.into(), command, log.path().into()).expect("there is a shell");
        process.child.wait().expect("it is ours");
        (process, log)
    }

    #[test]
    fn killed_processes_always_restart() {
        assert_eq!(supervise("killed", "kill -9 $$", false, 20), (20, 0));
    }

    #[test]
    fn a_full_disk_ends_the_run_only_at_its_start() {
        let script = "echo No space left on device >&2; exit 1";
        assert_eq!(supervise("full", script, true, 4), (4, 1));
        assert_eq!(supervise("full", script, false, 4), (0, 0));
    }

    #[test]
    fn the_cause_is_found_behind_later_information() {
        let script = r#"echo '{"level":"warn","why":"full"}' >&2; yes '{"level":"info"}' | head -20 >&2; exit 1"#;
        let (process, _log) = exited("cause", script);
        assert_eq!(process.cause(), "full");
    }

    #[test]
    fn an_unusable_file_is_reported_by_its_cause_and_as_fatal() {
        let script = r#"ulimit -c 0; echo '{"event":"panic","why":"bad row","at":"connectors/src/table.rs:1:1"}' >&2; kill -ABRT $$"#;
        let (mut process, _log) = exited("row", script);
        let reported = std::cell::RefCell::new(String::new());
        Restarts::after_serving().next(&mut process, &|progress| *reported.borrow_mut() = format!("{progress:?}"));
        assert_eq!(reported.into_inner(), r#"Restarting { failure: "row failed: bad row", outlook: Limited }"#);
    }

    #[test]
    fn plain_output_and_failed_requests_are_forwarded_once() {
        let failed = r#"{"time_ms":1,"level":"warn","event":"request_failed","why":"zero","at":"a.rs:1:2"}"#;
        let script =
            format!(r#"exec >&2; echo hello; echo '{{"time_ms":1,"level":"info"}}'; echo '{failed}'; printf half"#);
        let ((mut process, _log), reported) = (exited("p", &script), std::cell::RefCell::new(Vec::new()));
        (0..2).for_each(|_| process.forward_log(&|progress| reported.borrow_mut().push(format!("{progress:?}"))));
        let expected = [r#"Output("hello")"#, r#"RequestFailed("p: request_failed: panicked at a.rs:1:2: zero")"#];
        assert_eq!(reported.into_inner(), expected);
    }

    #[test]
    fn a_panic_in_generated_code_names_the_function() {
        let line = r#"{"event":"panic","why":"zero","at":"messages/src/items/share.1.rs:8:2"}"#;
        let (process, _log) = exited("item", &format!("echo '{line}' >&2"));
        assert_eq!(process.cause(), "panicked in `share` (generated code at messages/src/items/share.1.rs:8:2): zero");
    }

    #[test]
    fn a_failure_to_start_is_reported_once_until_a_start_succeeds() {
        let (mut restarts, notices) = (Restarts::after_serving(), std::cell::Cell::new(0));
        for expected in [1, 2] {
            let error = Error::DataInUse("data".into());
            (0..3).for_each(|_| restarts.failed_to_start(&error, &|_| notices.set(notices.get() + 1)));
            assert_eq!(notices.get(), expected);
            restarts.started();
        }
    }

    #[test]
    fn a_held_message_never_ends_the_run() {
        assert_eq!(supervise("held", "exit 6", false, 4), (4, 1));
    }

    #[test]
    fn an_unusable_file_ends_the_run_unless_the_disk_is_full() {
        let script = |why: &str| {
            format!(r#"echo '{{"event":"panic","why":"{why}","at":"connectors/src/sink.rs:1:1"}}' >&2; kill -ABRT $$"#)
        };
        assert_eq!(supervise("sink", &script("Permission denied"), true, 4), (2, 1));
        assert_eq!(supervise("sink", &script("No space left on device"), true, 4), (4, 1));
    }
}
