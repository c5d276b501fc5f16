//! Reads the output of clients: an event on each line, as JSON. Baselines and generated programs use the same format.

use crate::Error;
use serde::{Deserialize, Serialize};
use std::io::{BufRead, BufReader, Read};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::Duration;

/// Interval of checks while a client prints nothing.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The load of a cluster, and its flush policy.
#[derive(Clone, Debug)]
pub struct Load {
    /// Clients.
    pub connections: u32,
    /// Outstanding requests of one client, including those in their think time.
    pub outstanding: u32,
    /// Longest think time of a client.
    pub think_s: f64,
    /// Requests per second of all clients; none: one after each answer.
    pub rate_per_s: Option<f64>,
    /// `each` or `turn`, for servers and clients.
    pub flush: &'static str,
    /// Duration of the warm-up.
    pub warm_up_s: f64,
    /// Duration of the measurement.
    pub seconds: f64,
    /// The share of keys whose histories are checked; replies are always checked.
    pub check_share: f64,
}

/// The report of a client.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Outcome {
    /// Duration of the measurement.
    pub seconds: f64,
    /// Number of measured answers.
    pub measured: u64,
    /// Measured answers per second.
    pub throughput_per_s: f64,
    /// Time from request to reply.
    pub latency_ns: Latency,
    /// Requests made, over the whole run.
    #[serde(default)]
    pub requests: u64,
    /// Requests sent again after a timeout.
    #[serde(default)]
    pub retried: u64,
    /// Requests that had no answer when the client stopped waiting. They may be lost, or only late.
    pub lost: u64,
    /// Requests answered twice.
    pub duplicated: u64,
    /// Replies that belong to no request, or are wrong.
    pub wrong: u64,
    /// The result of the linearizability check; none if there was none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub linearizable: Option<Verdict>,
    /// The result of the comparison of logs; none if there was none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub atomic: Option<Verdict>,
    /// Descriptions of some wrong replies.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub examples: Vec<String>,
}

/// The result of a check.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Verdict {
    /// `holds`, `violated` or `unknown`.
    pub verdict: String,
    /// Why it does not hold.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
}

impl Outcome {
    /// Checks that the run of the side `which` has answered every request, and correctly.
    ///
    /// # Errors
    /// Wrong replies take precedence over missing ones.
    pub fn check(&self, which: &'static str) -> Result<(), Error> {
        let complaints = self.complaints();
        if !complaints.is_empty() {
            return Err(Error::Wrong { which, complaints });
        }
        if self.lost > 0 { Err(Error::Unanswered { which, requests: self.lost }) } else { Ok(()) }
    }

    /// Describes repeated and wrong replies, and checks that found a violation.
    #[must_use]
    pub fn complaints(&self) -> Vec<String> {
        let counts = [(self.duplicated, "duplicated"), (self.wrong, "wrong")];
        let replies = counts.into_iter().filter(|(count, _)| *count > 0);
        let mut complaints: Vec<String> = replies.map(|(count, word)| format!("{count} replies {word}")).collect();
        complaints.extend(self.checks(|verdict| verdict != "holds" && verdict != "unknown"));
        if !complaints.is_empty() {
            complaints.extend(self.examples.iter().cloned());
        }
        complaints
    }

    /// Describes the checks that ended without a verdict.
    #[must_use]
    pub fn undecided(&self) -> Vec<String> {
        self.checks(|verdict| verdict == "unknown").collect()
    }

    fn checks(&self, is_selected: fn(&str) -> bool) -> impl Iterator<Item = String> {
        [(&self.linearizable, "linearizable"), (&self.atomic, "atomic")].into_iter().filter_map(move |(check, name)| {
            let Verdict { verdict, why } = check.as_ref().filter(|check| is_selected(&check.verdict))?;
            Some(format!("{name}: {verdict}, {}", why.as_deref().unwrap_or("no reason given")))
        })
    }
}

/// Latencies in nanoseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Latency {
    /// The median.
    pub p50: u64,
    /// One in a hundred takes longer.
    pub p99: u64,
}

#[derive(Deserialize)]
#[serde(tag = "event", rename_all = "snake_case")]
enum Event {
    Begin,
    End,
    Result(Box<Outcome>),
    #[serde(other)]
    Other,
}

/// The events of one client.
pub struct Events(Receiver<std::io::Result<String>>);

/// Fails if waiting should end.
pub type GoOn<'a> = dyn FnMut() -> Result<(), Error> + 'a;

impl Events {
    /// Reads the output of a client on its own thread.
    pub fn new(output: impl Read + Send + 'static) -> Self {
        let (lines, received) = channel();
        std::thread::spawn(move || BufReader::new(output).lines().try_for_each(|line| lines.send(line)));
        Events(received)
    }

    /// Waits until the measurement begins.
    ///
    /// # Errors
    /// The client ends, or prints something else; or those of `check_running`.
    pub fn begin(&mut self, check_running: &mut GoOn<'_>) -> Result<(), Error> {
        match self.next("its start event", check_running)? {
            (Event::Begin, _) => Ok(()),
            (_, line) => Err(Error::Client { line, expected: "its start event" }),
        }
    }

    /// Waits until the measurement ends.
    ///
    /// # Errors
    /// As [`Events::begin`].
    pub fn end(&mut self, check_running: &mut GoOn<'_>) -> Result<(), Error> {
        match self.next("its end event", check_running)? {
            (Event::End, _) => Ok(()),
            (_, line) => Err(Error::Client { line, expected: "its end event" }),
        }
    }

    /// Waits for the report.
    ///
    /// # Errors
    /// As [`Events::begin`].
    pub fn outcome(&mut self, check_running: &mut GoOn<'_>) -> Result<Outcome, Error> {
        match self.next("its results", check_running)? {
            (Event::Result(outcome), _) => Ok(*outcome),
            (_, line) => Err(Error::Client { line, expected: "its results" }),
        }
    }

    /// The next relevant event, with its line.
    fn next(&mut self, expected: &'static str, check_running: &mut GoOn<'_>) -> Result<(Event, String), Error> {
        loop {
            let line = match self.0.recv_timeout(POLL_INTERVAL) {
                Ok(line) => line.map_err(Error::file("the client's output"))?,
                Err(RecvTimeoutError::Timeout) => {
                    check_running()?;
                    continue;
                }
                Err(RecvTimeoutError::Disconnected) => {
                    let how = format!("it did not print {expected}");
                    return Err(Error::Ended { name: "the client".into(), how });
                }
            };
            match serde_json::from_str(&line) {
                Ok(Event::Other) => {}
                Ok(event) => return Ok((event, line)),
                Err(_) => return Err(Error::Client { line, expected }),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SAID: &str = r#"{"event":"ready"}
{"event":"begin"}
{"event":"progress","replies":7}
{"event":"end"}
{"event":"result","seconds":2.0,"measured":8,"throughput_per_s":4.0,"latency_ns":{"p50":1,"p90":2,"p99":3},"lost":0,"duplicated":1,"wrong":0,"requests":9}
"#;

    #[test]
    fn a_run_is_understood() {
        let mut events = Events::new(SAID.as_bytes());
        let mut check_running = || Ok(());
        events.begin(&mut check_running).expect("it begins");
        events.end(&mut check_running).expect("it ends");
        let outcome = events.outcome(&mut check_running).expect("it has figures");
        assert_eq!((outcome.measured, outcome.duplicated, outcome.latency_ns), (8, 1, Latency { p50: 1, p99: 3 }));
        assert_eq!(outcome.complaints(), ["1 replies duplicated"]);
    }

    #[test]
    fn a_client_that_goes_wrong_is_named() {
        let check = |said: &'static str, expect| {
            let error = Events::new(said.as_bytes()).begin(&mut || Ok(())).expect_err(said);
            assert_eq!(error.to_string(), expect);
        };
        check("", "the client exited: it did not print its start event");
        check("error: no\n", "the client printed `error: no` instead of its start event");
        check("{\"event\":\"end\"}\n", "the client printed `{\"event\":\"end\"}` instead of its start event");
    }

    #[test]
    fn nobody_waits_for_a_client_in_vain() {
        let (output, _open) = std::io::pipe().expect("there are pipes");
        let stopped = || Err(Error::Stopped("interrupted"));
        let error = Events::new(output).begin(&mut { stopped }).expect_err("it was stopped");
        assert_eq!(error.to_string(), "interrupted");
    }

    #[test]
    fn an_undecided_check_is_no_wrong_result() {
        let verdict = |verdict: &str| Some(Verdict { verdict: verdict.into(), why: Some("too many".into()) });
        let holds = Outcome { linearizable: verdict("holds"), ..Outcome::default() };
        assert_eq!(holds.complaints(), Vec::<String>::new());
        let unknown = Outcome { atomic: verdict("unknown"), examples: vec!["one".into()], wrong: 2, ..holds };
        assert_eq!(unknown.complaints(), ["2 replies wrong", "one"]);
        assert_eq!(unknown.undecided(), ["atomic: unknown, too many"]);
        let violated = Outcome { linearizable: verdict("violated"), ..Outcome::default() };
        assert_eq!(violated.complaints(), ["linearizable: violated, too many"]);
    }
}
