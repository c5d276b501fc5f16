//! The output of the load driver: one JSON object on each line.

use super::check::Verdict;
use super::drive::Outcome;
use super::figures::{Counts, Latency};
use serde::Serialize;

/// An event during the run, or the result.
#[derive(Clone, Debug, Serialize)]
#[serde(tag = "event", rename_all = "snake_case")]
pub enum Event {
    /// All processes are reachable.
    Ready,
    /// The measurement begins.
    Begin,
    /// Progress.
    Progress {
        /// Requests answered so far.
        replies: u64,
    },
    /// The measurement ends.
    End,
    /// The final report.
    Result(Box<Report>),
}

/// The report of a run.
#[derive(Clone, Debug, Serialize)]
pub struct Report {
    /// Duration of the measurement.
    pub seconds: f64,
    /// Number of measured answers.
    pub measured: u64,
    /// Measured answers per second.
    pub throughput_per_s: f64,
    /// Time from when a request was due to its first answer.
    pub latency_ns: Latency,
    /// CPU time of the clients during the measurement, without the history check.
    pub cpu_ns: u64,
    /// Counts over the whole run.
    #[serde(flatten)]
    pub counts: Counts,
    /// Whether the history is linearizable; none if the workload has no specification.
    pub linearizable: Option<Linearizable>,
    /// Whether logs agree that have to; none if the workload names none.
    pub atomic: Option<Atomic>,
    /// Descriptions of some wrong replies.
    pub examples: Vec<String>,
}

/// The result of the history check.
#[derive(Clone, Debug, Serialize)]
pub struct Linearizable {
    /// `holds`, `violated` or `unknown`.
    pub verdict: &'static str,
    /// Operations checked.
    pub operations: u64,
    /// Keys that they are on.
    pub keys: u64,
    /// Why it does not hold.
    pub why: Option<String>,
}

impl Report {
    /// The report of an outcome.
    pub fn of(outcome: &Outcome) -> Self {
        let (figures, seconds) = (&outcome.figures, outcome.figures.measured_for().as_secs_f64());
        Report {
            seconds,
            measured: figures.measured(),
            throughput_per_s: if seconds > 0.0 { figures.measured() as f64 / seconds } else { 0.0 },
            latency_ns: figures.latency_ns(),
            cpu_ns: outcome.cpu_ns,
            counts: figures.counts,
            linearizable: Linearizable::of(outcome),
            atomic: outcome.atomic.as_ref().map(Atomic::of),
            examples: figures.examples.clone(),
        }
    }

    /// Whether nothing was lost, duplicated or wrong, and all checks hold.
    pub fn is_right(&self) -> bool {
        let Counts { lost, duplicated, wrong, .. } = self.counts;
        let is_linearizable = self.linearizable.as_ref().is_none_or(|it| it.verdict == "holds");
        let is_atomic = self.atomic.as_ref().is_none_or(|it| it.verdict == "holds");
        lost + duplicated + wrong == 0 && is_linearizable && is_atomic
    }
}

/// The result of the comparison of logs.
#[derive(Clone, Debug, Serialize)]
pub struct Atomic {
    /// `holds`, `violated` or `unknown`.
    pub verdict: &'static str,
    /// Why it does not hold.
    pub why: Option<String>,
}

impl Atomic {
    fn of(verdict: &Verdict) -> Self {
        let (verdict, why) = words(verdict);
        Atomic { verdict, why }
    }
}

/// The verdict in a word, and why.
fn words(verdict: &Verdict) -> (&'static str, Option<String>) {
    match verdict {
        Verdict::Holds => ("holds", None),
        Verdict::Violated(why) => ("violated", Some(why.clone())),
        Verdict::Unknown(why) => ("unknown", Some(why.clone())),
    }
}

impl Linearizable {
    fn of(outcome: &Outcome) -> Option<Self> {
        let ended_early = Verdict::Unknown("the check ended early".into());
        let (verdict, operations, keys) = match &outcome.tally {
            Some(tally) => (&tally.verdict, tally.operations, tally.keys),
            None => (&ended_early, 0, 0),
        };
        let (verdict, why) = words(verdict);
        let is_checked = operations > 0 || verdict != "holds";
        is_checked.then_some(Linearizable { verdict, operations, keys, why })
    }
}
