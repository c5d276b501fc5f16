//! The load driver of a run: a separate process that reports its progress as JSON lines.

use super::Outcome;
use crate::{
    CLIENT, ChildProcess, Error, Fault, IoContext, KindUsage, POLL_INTERVAL, ProcessGroup, Progress, Result,
    RunDirectory, Warning, child,
};
use serde_json::Value;
use std::io::{BufRead, BufReader, Read};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant};

/// The role that makes a Rust program run its load driver. Unlike [`CLIENT`], no location can have this name.
pub const LOAD_DRIVER: &str = "load-driver";
/// How often the progress line polls the queues of the processes.
const LOOK: Duration = Duration::from_secs(1);

/// The results of a run.
pub struct Driven {
    /// The load driver's own report.
    pub client: Value,
    /// The resources that the processes used during the measurement.
    pub done: Vec<KindUsage>,
    /// The warnings in their logs.
    pub warnings: Vec<Warning>,
}

/// Runs the load driver with its `flags` to completion. A `fault` hits the named process at that time of the measurement.
///
/// With `shows_progress`, the processes are also polled for their queues.
/// `observe` is called when the measurement begins and when it ends.
pub fn drive(
    group: &mut ProcessGroup<'_>,
    flags: &[String],
    mut fault: Option<(&str, Fault, Duration)>,
    shows_progress: bool,
    observe: &mut dyn FnMut(&ProcessGroup<'_>),
) -> Result<Driven> {
    let context = group.context;
    let mut command = command(&context.dir, flags);
    command.arg("--data").arg(context.dir.data());
    let (mut client, lines) = start(command, &context.dir)?;
    let _step = context.working("connecting");
    let mut view = View::new();
    let (mut before, mut after) = (Vec::new(), Vec::new());
    let mut result = Value::Null;
    let mut began: Option<Instant> = None;
    loop {
        if let Some((name, fault, _)) = fault.take_if(|(.., due)| began.is_some_and(|began| began.elapsed() >= *due)) {
            group.inject(name, fault)?;
        }
        match lines.recv_timeout(POLL_INTERVAL) {
            Ok(line) => {
                let event: Value = serde_json::from_str(&line).unwrap_or_default();
                if matches!(event["event"].as_str(), Some("begin" | "end")) {
                    observe(group);
                }
                match event["event"].as_str() {
                    Some("begin") => {
                        before = group.usage();
                        began = Some(Instant::now());
                    }
                    Some("end") => after = group.usage(),
                    Some("progress") if shows_progress => context.report(Progress::Working(&view.line(&event, group))),
                    Some("result") => result = event,
                    Some(_) | None => {}
                }
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => break,
        }
        group.check()?;
    }
    if result.is_null() {
        return Err(failed(&mut client));
    }
    let warnings = group.warnings().into_iter().chain(skipped(&result)).collect();
    Ok(Driven { client: result, done: group.usage_by_kind(&before, &after), warnings })
}

/// Returns a warning if the `report` of a load driver shows that it has not kept its rate.
pub fn skipped(report: &Value) -> Option<Warning> {
    let count = report["skipped"].as_u64().filter(|count| *count > 0)?;
    let why = format!("{count} were not sent because too many were outstanding, so the load was below --rate");
    Some(driver_warning("skipped_requests", why))
}

fn driver_warning(event: &str, why: String) -> Warning {
    Warning { process: CLIENT.into(), event: event.into(), peer: None, why: Some(why), count: 1, lost: false }
}

/// Sends the inputs of a script, and returns the outputs as JSON lines. Reports the warnings of the driver.
pub(super) fn play(group: &mut ProcessGroup<'_>, script: &Path) -> Result<Outcome> {
    let dir = &group.context.dir;
    let mut command = command(dir, &fixed_identity(dir));
    command.arg("--script").arg(script).args(["--settle", "2"]);
    let (mut client, lines) = start(command, dir)?;
    let mut outputs = String::new();
    loop {
        match lines.recv_timeout(POLL_INTERVAL) {
            Ok(line) => outputs.extend([line.as_str(), "\n"]),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => break,
        }
        group.check()?;
    }
    let mut warnings = group.warnings();
    match client.child.wait().map(|status| status.code()) {
        Ok(Some(0)) => {}
        Ok(Some(1)) => {
            let why = "a request or a reply of the script could not be transferred".into();
            warnings.push(Warning { lost: true, ..driver_warning("dropped_messages", why) });
        }
        _ => return Err(failed(&mut client)),
    }
    client.forward_log(&*group.context.on_progress);
    Ok(Outcome::Played { outputs, warnings })
}

/// Returns the flags with which a run on new processes can be repeated with the same numbers.
pub fn fixed_identity(dir: &RunDirectory) -> Vec<String> {
    if dir.is_durable() { Vec::new() } else { vec!["--identity=0".into()] }
}

fn command(dir: &RunDirectory, flags: &[String]) -> Command {
    let mut command = child::command(&dir.executable(CLIENT), Some(LOAD_DRIVER));
    // The later of two equal flags counts.
    command.args(flags).args(["--json", "yes"]).stdout(Stdio::piped());
    command.arg("--membership").arg(dir.addresses()).arg("--scratch").arg(dir.path());
    command
}

/// Starts the load driver; its lines come from a thread.
fn start(command: Command, dir: &RunDirectory) -> Result<(ChildProcess, Receiver<String>)> {
    let mut client = ChildProcess::spawn_with_scratch(CLIENT.into(), command, dir.log(CLIENT))
        .context("start", "the load driver")?;
    let (lines, received) = channel();
    if let Some(stdout) = client.child.stdout.take() {
        // It ends with the process.
        std::thread::spawn(move || read_lines(stdout).try_for_each(|line| lines.send(line)));
    }
    Ok((client, received))
}

fn read_lines(stream: impl Read) -> impl Iterator<Item = String> {
    BufReader::new(stream).lines().map_while(Result::ok)
}

fn failed(client: &mut ChildProcess) -> Error {
    Error::Driver { log: client.log_tail() }
}

/// The state of the progress line.
struct View {
    seen: Instant,
    replies: u64,
    rate_per_s: f64,
    queue: String,
    looked: Option<Instant>,
}

impl View {
    fn new() -> Self {
        Self { seen: Instant::now(), replies: 0, rate_per_s: 0.0, queue: String::new(), looked: None }
    }

    fn line(&mut self, event: &Value, group: &ProcessGroup<'_>) -> String {
        let replies = event["replies"].as_u64().unwrap_or(0);
        let seconds = self.seen.elapsed().as_secs_f64();
        if seconds > 0.0 {
            self.rate_per_s = (replies - self.replies) as f64 / seconds;
        }
        (self.seen, self.replies) = (Instant::now(), replies);
        if self.looked.is_none_or(|looked| looked.elapsed() > LOOK) {
            self.looked = Some(Instant::now());
            self.queue = match group.longest_queue() {
                Some((name, bytes)) if bytes > 0 => format!(", longest queue {bytes} bytes at {name}"),
                Some(_) | None => String::new(),
            };
        }
        let (rate, processes) = (self.rate_per_s, group.process_count());
        format!("{processes} processes, {rate:.0}/s, {replies} answered{}", self.queue)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn skipped_requests_cause_a_warning() {
        let [none, some] = [0, 7].map(|count| skipped(&serde_json::json!({ "skipped": count })));
        assert_eq!(none, None);
        assert!(
            some.is_some_and(|it| !it.lost && it.describe().starts_with("client skipped requests: 7 were not sent"))
        );
    }
}
