//! Child processes that never outlive their supervisor.
//!
//! Each child has its own process group, and is killed when dropped. If the supervisor itself is killed, a child with `--scratch`
//! sees its standard input close, removes that directory and exits. Any other child is ended by its [`Tie`].

use crate::{Error, FAST_POLL, Progress, Result, Tie, TiedChild};
use rustix::process::{Signal, kill_process, kill_process_group};
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

/// The number of log lines in an error.
const TAIL_LINES: usize = 12;
/// The number of log bytes that one poll forwards, so that a flood cannot delay restarts.
const FORWARD_BYTES_MAX: u64 = 1 << 20;
/// The time that durable processes get to write their final snapshots.
pub(crate) const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(600);

/// The log line of a panic.
#[derive(serde::Deserialize)]
struct Panic {
    why: String,
    at: String,
    help: Option<String>,
    service: Option<String>,
    method: Option<String>,
    key: Option<String>,
}

impl Panic {
    /// Describes the position. In generated code, the file is named after the function or `let` of the program.
    fn place(&self) -> String {
        if let (Some(service), Some(method)) = (&self.service, &self.method) {
            let key = self.key.as_ref().map(|key| format!(", for the key {key:?}")).unwrap_or_default();
            return format!("in `{service}::{method}` at {}{key}", self.at);
        }
        let file = ["messages/src/items/", "closures/src/items/"].iter().find_map(|dir| self.at.strip_prefix(dir));
        match file.and_then(|file| file.split_once('.')) {
            Some((item, _)) => format!("in `{item}` (generated code at {})", self.at),
            None => format!("at {}", self.at),
        }
    }

    /// Returns whether it comes from a connector, or begins with `FILE:LINE: column` as in the parsers of imported programs.
    fn is_about_input(&self) -> bool {
        let place = self.why.split_once(": column ").and_then(|(place, _)| place.rsplit_once(':'));
        place.is_some_and(|(_, line)| line.parse::<u64>().is_ok())
            || self.at.split_once("connectors").is_some_and(|(_, rest)| rest.split('/').nth(1) == Some("src"))
    }

    fn parse(line: &str) -> Option<Panic> {
        line.contains(r#""event":"panic""#).then(|| serde_json::from_str(line).ok())?
    }
}

/// A child process with its log.
pub struct ChildProcess {
    /// Its name in messages.
    pub name: String,
    /// The underlying handle.
    pub child: TiedChild,
    pub(crate) log: PathBuf,
    /// The length of the log that has been forwarded.
    forwarded: u64,
    pub(crate) started_at: Instant,
    status: Option<ExitStatus>,
}

impl ChildProcess {
    /// Starts `command`, and redirects its standard error to the file `log`.
    pub fn spawn(name: String, mut command: Command, log: PathBuf) -> io::Result<Self> {
        let child = command.stdin(Stdio::piped()).stderr(File::create(&log)?).process_group(0).spawn_tied()?;
        Ok(Self::new(name, child, log))
    }

    /// Starts a `command` that has the flag `--scratch`, like [`ChildProcess::spawn`].
    pub(crate) fn spawn_with_scratch(name: String, command: Command, log: PathBuf) -> io::Result<Self> {
        Self::spawn_with_input(name, command, log, Stdio::piped())
    }

    /// Starts a `command` like [`ChildProcess::spawn_with_scratch`]. `input` must close when the supervisor exits.
    pub(crate) fn spawn_with_input(name: String, mut command: Command, log: PathBuf, input: Stdio) -> io::Result<Self> {
        let child = command.stdin(input).stderr(File::create(&log)?).process_group(0).spawn()?;
        Ok(Self::new(name, TiedChild::by_input(child), log))
    }

    fn new(name: String, child: TiedChild, log: PathBuf) -> Self {
        Self { name, child, log, forwarded: 0, started_at: Instant::now(), status: None }
    }

    /// Returns its exit status, if it has exited.
    pub fn exit_status(&mut self) -> Option<ExitStatus> {
        self.status = self.status.or_else(|| self.child.try_wait().ok().flatten());
        self.status
    }

    /// Fails if it has exited.
    pub(crate) fn check_running(&mut self) -> Result<()> {
        let Some(status) = self.exit_status() else { return Ok(()) };
        let process = self.name.clone();
        Err(match self.connector_failure() {
            Some(message) => Error::Connector { process, message },
            None => Error::Exited { process, status, log: self.log_tail() },
        })
    }

    /// Sends SIGTERM, and kills the process if it has not exited after `timeout`.
    pub(crate) fn stop(&mut self, timeout: Duration) {
        self.stop_while(timeout, || true);
    }

    /// Stops the process like [`ChildProcess::stop`], and calls `poll` meanwhile. Kills it early if that returns false.
    pub(crate) fn stop_while(&mut self, timeout: Duration, mut poll: impl FnMut() -> bool) {
        self.signal(Signal::TERM);
        let deadline = Instant::now() + timeout;
        while self.exit_status().is_none() && Instant::now() < deadline && poll() {
            std::thread::sleep(FAST_POLL);
        }
        self.kill();
    }

    /// Kills it, and waits for its exit.
    pub fn kill(&mut self) {
        self.signal(Signal::KILL);
        self.status = self.child.wait().ok();
    }

    /// Makes it ignore clients, timers and other fault domains. The signal would kill its own children, so they do not get it.
    pub(crate) fn isolate(&mut self) {
        if self.exit_status().is_none() {
            let _ = kill_process(self.child.pid(), Signal::USR1);
        }
    }

    /// Signals its process group.
    pub(crate) fn signal(&mut self, signal: Signal) {
        // The ID of a reaped process may have been reused.
        if self.exit_status().is_none() {
            // This fails only if it has just exited, which the next poll reports.
            let _ = kill_process_group(self.child.pid(), signal);
        }
    }

    /// Reports the new lines of its log that the user must see: plain text, failed requests, and the warnings of `ask`.
    pub(crate) fn forward_log(&mut self, report: &dyn Fn(Progress<'_>)) {
        let mut bytes = Vec::new();
        // After a read error, the next poll tries again.
        let _ = File::open(&self.log).and_then(|mut file| {
            file.seek(SeekFrom::Start(self.forwarded))?;
            file.take(FORWARD_BYTES_MAX).read_to_end(&mut bytes)
        });
        // An unfinished line waits for the next poll, unless it alone exceeds the limit.
        let unbroken = if bytes.len() as u64 == FORWARD_BYTES_MAX { bytes.len() } else { 0 };
        bytes.truncate(bytes.iter().rposition(|byte| *byte == b'\n').map_or(unbroken, |at| at + 1));
        self.forwarded += bytes.len() as u64;
        for line in String::from_utf8_lossy(&bytes).lines() {
            if !line.starts_with(r#"{"time_ms":"#) {
                report(Progress::Output(line));
            } else if line.contains(r#""event":"request_failed""#)
                && let Ok(panic) = serde_json::from_str::<Panic>(line)
            {
                let (name, place) = (&self.name, panic.place());
                report(Progress::RequestFailed(&format!("{name}: request_failed: panicked {place}: {}", panic.why)));
            } else if let Some(warning) = crate::warnings::warning(line)
                && warning.is_shown()
            {
                report(Progress::Note(&format!("warning: {}", warning.describe())));
            }
        }
    }

    /// Returns the last lines of its log, with a panic written out as text.
    pub fn log_tail(&self) -> Vec<String> {
        let shown = |line: String| match Panic::parse(&line) {
            Some(panic) => {
                let help = panic.help.as_ref().map(|help| format!("\n{help}")).unwrap_or_default();
                format!("panicked {}:\n{}{help}", panic.place(), panic.why)
            }
            None => line,
        };
        self.last_lines().into_iter().map(shown).collect::<Vec<_>>().join("\n").lines().map(Into::into).collect()
    }

    /// Returns the panic message if a connector has ended the process. It explains the failure better than the log does.
    pub(crate) fn connector_failure(&self) -> Option<Vec<String>> {
        let panic = self.last_lines().iter().rev().find_map(|line| Panic::parse(line))?;
        panic.is_about_input().then(|| panic.why.lines().map(Into::into).collect())
    }

    /// Returns the cause of its exit: the last log line above the level `info`.
    pub(crate) fn cause(&self) -> String {
        // An exiting process logs the loss of each connection after the cause.
        let line = self.lines().into_iter().rfind(|line| !line.contains(r#""level":"info""#));
        let line = line.unwrap_or_else(|| "its log gives no reason".into());
        if let Some(panic) = Panic::parse(&line) {
            return format!("panicked {}: {}", panic.place(), panic.why);
        }
        let Ok(event) = serde_json::from_str::<serde_json::Value>(&line) else { return line };
        event["why"].as_str().unwrap_or("its log gives no reason").into()
    }

    /// Returns the end of its log. The frames of a backtrace do not count, because they would displace the message of the panic.
    fn last_lines(&self) -> Vec<String> {
        let (mut lines, mut is_frame) = (self.lines(), false);
        let counted = Vec::from_iter((0..lines.len()).filter(|at| {
            is_frame = lines[*at] == "stack backtrace:" || is_frame && lines[*at].starts_with(' ');
            !is_frame
        }));
        lines.split_off(counted.len().checked_sub(TAIL_LINES).map_or(0, |first| counted[first]))
    }

    fn lines(&self) -> Vec<String> {
        String::from_utf8_lossy(&std::fs::read(&self.log).unwrap_or_default()).lines().map(Into::into).collect()
    }
}

impl Drop for ChildProcess {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Sends SIGTERM to all `children` together, and waits for their exits. Gives up as soon as `poll` fails.
pub(crate) fn stop_all<'a>(
    children: impl Iterator<Item = &'a mut ChildProcess>,
    mut poll: impl FnMut() -> Result<()>,
) -> Result<()> {
    let mut children: Vec<_> = children.collect();
    children.iter_mut().for_each(|child| child.signal(Signal::TERM));
    let deadline = Instant::now() + SNAPSHOT_TIMEOUT;
    for child in children {
        while child.exit_status().is_none() {
            poll()?;
            if Instant::now() > deadline {
                return Err(Error::Timeout { goal: "stop".into(), processes: vec![child.name.clone()] });
            }
            std::thread::sleep(FAST_POLL);
        }
    }
    Ok(())
}

/// Returns the command that runs `executable` as a process of this `kind`, or as the gateway if there is none.
///
/// A Rust program is one executable for all of these. It is recognized by the plan file beside it.
pub(crate) fn command(executable: &Path, kind: Option<&str>) -> Command {
    let (mut command, plan) = (Command::new(executable), crate::directory::plan_file(executable));
    if plan.exists() {
        match kind {
            Some(kind) => command.env("SUKI_PLAN", plan).env("SUKI_PROCESS", kind),
            None => command.env("SUKI_PLAN", plan).arg("gateway"),
        };
    }
    command
}

/// Describes an exit status, as the predicate of a sentence about the process.
pub fn describe_exit(status: ExitStatus) -> String {
    match (status.code(), status.signal()) {
        (Some(code), _) => format!("exited with code {code}"),
        (None, Some(signal)) => format!("was killed by signal {signal}"),
        (None, None) => "exited".into(),
    }
}
