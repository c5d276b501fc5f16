//! The load driver of a run: a separate process that reports its progress as JSON lines.

use super::fault;
use crate::args::When;
use crate::problem::Problem;
use crate::ui::Ui;
use serde_json::Value;
use std::io::{BufRead, BufReader, Read};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant};
use suki_supervisor::{CLIENT, ChildProcess, IoContext, KindUsage, POLL_INTERVAL, ProcessGroup, RunDirectory, Warning};

/// How often the progress line polls the queues of the processes.
const LOOK: Duration = Duration::from_secs(1);

/// The load.
#[derive(Clone, Debug, clap::Args)]
#[group(id = "load")]
pub struct Args {
    /// Measured duration in seconds, after one second of warm-up
    #[arg(long, value_name = "S", default_value_t = 5.0)]
    pub seconds: f64,

    /// Send and measure this total number of requests, instead of running for a fixed time
    #[arg(long, value_name = "N")]
    requests: Option<u64>,

    /// Number of clients, each with its own connections
    #[arg(long, value_name = "C", default_value_t = 10)]
    connections: u32,

    /// Requests in flight per client
    #[arg(long, value_name = "N", default_value_t = 20)]
    outstanding: u32,

    /// Send this total number of requests per second (open loop), instead of one new request per reply
    #[arg(long, value_name = "R")]
    rate: Option<f64>,

    /// Seconds to wait for missing replies at the end, counted from the last reply
    #[arg(long, value_name = "S", default_value_t = 10.0)]
    settle: f64,

    /// Seed for the workload's random numbers
    #[arg(long, value_name = "N", default_value_t = 0)]
    seed: u64,

    /// Fraction of keys whose histories are checked for a `linearizable` clause
    #[arg(long, value_name = "Q", default_value_t = 1.0)]
    check_share: f64,
}

/// The results of a run.
pub struct Driven {
    /// The load driver's own report.
    pub client: Value,
    /// The resources that the processes used during the measurement.
    pub done: Vec<KindUsage>,
    /// The warnings in their logs.
    pub warnings: Vec<Warning>,
}

/// Runs the load driver to completion, and injects the requested fault halfway.
pub fn drive(
    args: &Args,
    fault: &fault::Args,
    flush: When,
    group: &mut ProcessGroup<'_>,
    dir: &RunDirectory,
    ui: &Ui,
) -> Result<Driven, Problem> {
    let mut command = command(dir);
    command.args(["--flush", flush.as_str(), "--seconds", &args.seconds.to_string()]);
    command.args(["--connections", &args.connections.to_string(), "--outstanding", &args.outstanding.to_string()]);
    command.args([
        "--settle",
        &args.settle.to_string(),
        "--seed",
        &args.seed.to_string(),
        "--check-share",
        &args.check_share.to_string(),
    ]);
    command.arg("--data").arg(dir.data());
    if let Some(requests) = args.requests {
        command.args(["--requests", &requests.to_string()]);
    }
    if let Some(rate) = args.rate {
        command.args(["--rate", &rate.to_string()]);
    }
    let (mut client, lines) = start(command, dir)?;
    let live = ui.live();
    let mut view = View::new();
    let (mut before, mut after) = (Vec::new(), Vec::new());
    let mut result = Value::Null;
    let (mut due, mut fault) = (None, fault.requested());
    loop {
        if let Some((name, fault)) = fault.take_if(|_| due.is_some_and(|due| Instant::now() >= due)) {
            group.inject(name, fault)?;
        }
        match lines.recv_timeout(POLL_INTERVAL) {
            Ok(line) => {
                let event: Value = serde_json::from_str(&line).unwrap_or_default();
                match event["event"].as_str() {
                    Some("begin") => {
                        before = group.usage();
                        due = Some(Instant::now() + Duration::from_secs_f64(args.seconds / 2.0));
                    }
                    Some("end") => after = group.usage(),
                    Some("progress") if live.is_seen() => live.say(&view.line(&event, group)),
                    Some("result") => result = event,
                    Some(_) | None => {}
                }
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => break,
        }
        group.check()?;
    }
    drop(live);
    if result.is_null() {
        return Err(failed(&mut client));
    }
    Ok(Driven { client: result, done: group.usage_by_kind(&before, &after), warnings: group.warnings() })
}

/// Sends the inputs of a script, and returns the outputs as JSON lines.
pub fn play(script: &Path, group: &mut ProcessGroup<'_>, dir: &RunDirectory) -> Result<String, Problem> {
    let mut command = command(dir);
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
    match client.child.wait() {
        Ok(status) if status.success() => Ok(outputs),
        _ => Err(failed(&mut client)),
    }
}

fn command(dir: &RunDirectory) -> Command {
    let mut command = Command::new(dir.executable(CLIENT));
    command.arg("--membership").arg(dir.addresses()).arg("--scratch").arg(dir.path());
    if !dir.is_durable() {
        // The processes are new, so a run can be repeated with the same numbers.
        command.args(["--identity", "0"]);
    }
    command.stdout(Stdio::piped());
    command
}

/// Starts the load driver; its lines come from a thread.
fn start(command: Command, dir: &RunDirectory) -> Result<(ChildProcess, Receiver<String>), Problem> {
    let mut client =
        ChildProcess::spawn(CLIENT.into(), command, dir.log(CLIENT)).context("start", "the load driver")?;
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

fn failed(client: &mut ChildProcess) -> Problem {
    Problem::could_not_run("the load driver failed").notes(client.log_tail())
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
