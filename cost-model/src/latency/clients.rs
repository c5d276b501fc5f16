//! The latency that the clients of each region see: from the formula, or from the formula within one region and a trace.

use super::{OutputLatency, latencies};
use crate::Trace;
use crate::charge::Costs;
use crate::trace::timed_regions;
use serde::Serialize;

/// The 99th percentile of the wait in an M/M/1 queue, relative to its mean: the natural logarithm of 100.
const QUEUE_P99: f64 = 4.6;

/// The latency of the clients in one region.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct ClientLatency {
    /// The region, or `None` if the target has none.
    pub region: Option<String>,
    /// The median time from a request to its reply.
    pub latency_ns_p50: f64,
    /// The 99th percentile of that time, if requests were traced. It covers paths, timers and queues, but no jitter.
    pub latency_ns_p99: Option<f64>,
}

/// Returns the latency in each region of clients, and that of each output in the slowest of them.
///
/// `waits_ns` has the time that a message waits in the queue of each role.
pub(crate) fn by_region(
    costs: &Costs,
    waits_ns: &[f64],
    trace: Option<&Trace>,
) -> (Vec<ClientLatency>, Vec<OutputLatency>) {
    let slowest_ns = |outputs: &[OutputLatency]| outputs.iter().map(|it| it.latency_ns_p50).fold(0.0, f64::max);
    let regions = timed_regions(costs.program, costs.target);
    let all: Vec<(Vec<OutputLatency>, Option<f64>)> = match trace {
        None => (0..regions.len()).map(|nth| (latencies(costs, waits_ns, Some(nth)), None)).collect(),
        Some(trace) => {
            let local = latencies(costs, waits_ns, None);
            let long_waits_ns = Vec::from_iter(waits_ns.iter().map(|wait_ns| wait_ns * QUEUE_P99));
            let local_ns_p99 = slowest_ns(&latencies(costs, &long_waits_ns, None));
            let with = |[p50, p99]: [f64; 2]| {
                let delayed =
                    |it: &OutputLatency| OutputLatency { latency_ns_p50: it.latency_ns_p50 + p50, ..it.clone() };
                (local.iter().map(delayed).collect(), Some(local_ns_p99 + p99))
            };
            trace.added_ns(costs.target).map(with).collect()
        }
    };
    let clients = regions.iter().zip(&all).map(|(region, (outputs, latency_ns_p99))| ClientLatency {
        region: region.map(Into::into),
        latency_ns_p50: slowest_ns(outputs),
        latency_ns_p99: *latency_ns_p99,
    });
    let clients = clients.collect();
    let outputs = all.into_iter().map(|(outputs, _)| outputs);
    (clients, outputs.max_by(|one, other| slowest_ns(one).total_cmp(&slowest_ns(other))).unwrap_or_default())
}
