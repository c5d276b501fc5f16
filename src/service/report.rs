//! What a run has shown, for people and for tools.

mod page;

use crate::args::When;
use crate::problem::Problem;
use serde::Serialize;
use serde_json::Value;
use std::time::Duration;
use suki_supervisor::run::{Driven, Findings};
use suki_supervisor::{KindUsage, Warning};

/// One object; tools rely on its fields.
#[derive(Clone, Debug, Serialize)]
pub struct Report {
    /// The program's name.
    pub program: String,
    /// `optimised` or `source`.
    pub plan: &'static str,
    /// Requests answered per second, while it was measured.
    pub throughput_per_s: f64,
    /// Quantiles by name: p50, p90, p99, p999, max.
    pub latency_ns: Value,
    /// Requests answered, over the whole run.
    pub replies: u64,
    /// Requests never answered.
    pub lost: u64,
    /// Answers that came twice.
    pub duplicated: u64,
    /// Replies that answer nothing, or answer it differently.
    pub wrong: u64,
    /// Whether the history is linearizable, as the client found it; none where the workload does not say.
    pub linearizable: Value,
    /// How long it took to generate and compile what had changed.
    pub build_s: f64,
    /// How long it took from the first process until each had met its peers.
    pub start_s: f64,
    /// How long it was measured.
    pub seconds: f64,
    /// When messages were written.
    pub flush: &'static str,
    /// What the kinds of processes did for each request.
    pub roles: Vec<Role>,
    /// What the processes have warned of.
    pub warnings: Vec<Warning>,
    /// The rest of what the client counted.
    pub client: Value,
}

/// One kind of process.
#[derive(Clone, Debug, Serialize)]
pub struct Role {
    /// Its location's name; `client` is the load driver.
    pub name: String,
    /// How many of them ran.
    pub instances: usize,
    /// CPU time of all of them, for each request.
    pub cpu_ns_per_command: f64,
    /// Reads and writes of all of them, for each request.
    pub syscalls_per_command: f64,
    /// Bytes that all of them read and wrote, for each request.
    pub bytes_per_command: f64,
}

impl Report {
    /// Of a run, with the times that building and starting took.
    pub fn new(program: &str, plan: &'static str, flush: When, driven: Driven, times: [Duration; 2]) -> Self {
        let [build_s, start_s] = times.map(|time| time.as_secs_f64());
        let Driven { client, done, warnings } = driven;
        let count = |name: &str| client[name].as_u64().unwrap_or(0);
        let number = |name: &str| client[name].as_f64().unwrap_or(0.0);
        let measured = count("measured").max(1) as f64;
        let role = |done: KindUsage| Role {
            name: done.name,
            instances: done.instances,
            cpu_ns_per_command: done.usage.cpu_ns as f64 / measured,
            syscalls_per_command: done.usage.syscalls as f64 / measured,
            bytes_per_command: done.usage.bytes as f64 / measured,
        };
        Report {
            program: program.into(),
            plan,
            throughput_per_s: number("throughput_per_s"),
            latency_ns: client["latency_ns"].clone(),
            replies: count("replies"),
            lost: count("lost"),
            duplicated: count("duplicated"),
            wrong: count("wrong"),
            linearizable: client["linearizable"].clone(),
            build_s,
            start_s,
            seconds: number("seconds"),
            flush: flush.as_str(),
            roles: done.into_iter().map(role).collect(),
            warnings,
            client,
        }
    }

    /// An error that says what was not as it should be.
    pub fn check(&self) -> Result<(), Problem> {
        let Findings { wrong, undecided, notes } = Findings::of(&self.client, &self.warnings);
        if wrong.is_empty() && undecided.is_empty() {
            return Ok(());
        }
        if wrong.is_empty() {
            let message = format!("cannot decide whether {} is {}", self.program, undecided.join(" and "));
            let help = "no wrong reply was found; fewer requests in flight make a history easier to check";
            return Err(Problem::failed(message).notes(notes).help(help));
        }
        Err(Problem::failed(format!("{} failed its checks: {}", self.program, wrong.join(", "))).notes(notes))
    }
}

/// An error that says what was lost, where nothing else is checked.
pub fn check_warnings(program: &str, warnings: &[Warning]) -> Result<(), Problem> {
    match Findings::of(&Value::Null, warnings).notes {
        losses if losses.is_empty() => Ok(()),
        losses => Err(Problem::failed(format!("{program} lost messages")).notes(losses)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ui::Render;
    use serde_json::json;

    #[test]
    fn what_processes_have_lost_counts() {
        let check = |lost, expected: bool| {
            let (process, event, peer) = ("a/0/0".to_string(), "peer_crashed".to_string(), Some("b/0/0".to_string()));
            let warnings = vec![Warning { process, event, peer, why: None, count: 1, lost }];
            assert_eq!(check_warnings("test", &warnings).is_ok(), expected);
            let client = json!({ "replies": 7, "lost": 0, "duplicated": 0, "wrong": 0 });
            let driven = Driven { client, done: Vec::new(), warnings };
            let report = Report::new("test", "source", When::Turn, driven, [Duration::ZERO; 2]);
            assert_eq!(report.check().is_ok(), expected);
            assert_eq!(report.lines().contains("LOST"), !expected);
            assert!(report.json().contains("\"peer\": \"b/0/0\"") || report.json().contains("\"peer\":\"b/0/0\""));
        };
        check(false, true);
        check(true, false);
    }
}
