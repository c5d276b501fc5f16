//! The measurements of a run.

use super::check::Breach;
use hdrhistogram::Histogram;
use serde::Serialize;
use std::time::Duration;

/// The longest latency that can be recorded.
const LATENCY_NS_MAX: u64 = 3_600_000_000_000;

/// Number of wrong replies that are kept as examples.
const EXAMPLES_MAX: usize = 3;

/// Counts and latencies.
#[derive(Debug)]
pub struct Figures {
    /// The latencies of the requests that were answered during the measurement, or outstanding at its end.
    latency_ns: Histogram<u64>,
    /// The number of those answers that came after the end.
    late: u64,
    /// The start and the end of the measurement.
    measured_ns: (u64, u64),
    /// All counts, over the whole run.
    pub counts: Counts,
    /// Descriptions of some wrong replies.
    pub examples: Vec<String>,
}

/// Counts over the whole run, warm-up included.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Counts {
    /// Requests made.
    pub requests: u64,
    /// Requests answered.
    pub replies: u64,
    /// Requests never answered.
    pub lost: u64,
    /// Answers that came twice although the request was sent once.
    pub duplicated: u64,
    /// Replies that belong to no request, differ from an earlier reply, break an invariant, or cannot be read.
    pub wrong: u64,
    /// Repeated answers to retried requests.
    pub repeated: u64,
    /// Requests sent again after a timeout.
    pub retried: u64,
    /// Requests sent again to another member.
    pub redirected: u64,
    /// Outputs that answer no request.
    pub notices: u64,
    /// Requests of a fixed rate that were not sent, since too many were outstanding.
    pub skipped: u64,
    /// Connections made again.
    pub reconnects: u64,
}

/// Latencies in nanoseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Latency {
    /// The median.
    pub p50: u64,
    /// One in ten takes longer.
    pub p90: u64,
    /// One in a hundred takes longer.
    pub p99: u64,
    /// One in a thousand takes longer.
    pub p999: u64,
    /// The longest.
    pub max: u64,
}

impl Figures {
    /// Nothing yet.
    pub fn new() -> Self {
        let latency_ns = Histogram::new_with_max(LATENCY_NS_MAX, 3).expect("the bounds are right");
        Self { latency_ns, late: 0, measured_ns: (0, 0), counts: Counts::default(), examples: Vec::new() }
    }

    /// Starts the measurement.
    pub fn begin(&mut self, now_ns: u64) {
        self.measured_ns = (now_ns, now_ns);
    }

    /// Records an answer.
    #[inline]
    pub fn answered(&mut self, now_ns: u64, latency_ns: u64) {
        self.measured_ns.1 = now_ns;
        self.latency_ns.saturating_record(latency_ns);
    }

    /// Extends the measurement over a time in which requests have waited without any answer.
    pub(crate) fn stalled_until(&mut self, now_ns: u64) {
        self.measured_ns.1 = now_ns;
    }

    /// Records an answer after the end of the measurement. It counts for the latency, but not for the throughput.
    pub(crate) fn answered_late(&mut self, latency_ns: u64) {
        self.late += 1;
        self.latency_ns.saturating_record(latency_ns);
    }

    /// Records a wrong reply.
    pub fn wrong(&mut self, example: impl FnOnce() -> String) {
        self.counts.wrong += 1;
        if self.examples.len() < EXAMPLES_MAX {
            self.examples.push(example());
        }
    }

    /// Records what the checks of all clients together have found.
    #[inline]
    pub fn note(&mut self, found: Result<(), Breach>) {
        match found {
            Ok(()) => {}
            Err(Breach::Duplicated(_)) => self.counts.duplicated += 1,
            Err(Breach::Invariant(why) | Breach::Wrong(why)) => self.wrong(|| why),
        }
    }

    /// Number of measured answers.
    pub fn measured(&self) -> u64 {
        self.latency_ns.len() - self.late
    }

    /// Time from the start of the measurement to the last answer, or to the end of a stall.
    pub fn measured_for(&self) -> Duration {
        Duration::from_nanos(self.measured_ns.1 - self.measured_ns.0)
    }

    /// Lists each recorded latency with its number of requests.
    pub(crate) fn latencies_ns(&self) -> impl Iterator<Item = (u64, u64)> {
        self.latency_ns.iter_recorded().map(|it| (it.value_iterated_to(), it.count_at_value()))
    }

    /// Their latencies.
    pub fn latency_ns(&self) -> Latency {
        let at = |quantile| self.latency_ns.value_at_quantile(quantile);
        Latency { p50: at(0.5), p90: at(0.9), p99: at(0.99), p999: at(0.999), max: self.latency_ns.max() }
    }
}

impl Default for Figures {
    fn default() -> Self {
        Self::new()
    }
}
