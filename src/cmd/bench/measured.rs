//! The raw results of one comparison, from which its report is derived.

use super::Cell;
use super::arguments::Clients;
use suki_benches::load::Outcome;
use suki_benches::pairs::Comparison;
use suki_benches::quota::Quota;

/// The observations of one side beyond its paired runs.
#[derive(Clone, Debug, Default, serde::Serialize)]
pub struct Details {
    /// The sum of the peak resident sets of its processes, as the median of the paired runs.
    pub peak_memory_bytes: Option<u64>,
    /// The median latency with one request in flight and no quotas; null if such a request got no reply.
    pub single_request_ns: Option<u64>,
    /// The runs with the delays between regions; null if the target has none.
    pub distances: Option<super::distances::Distances>,
    /// The evidence that its load was too high.
    pub overloaded: Option<String>,
    /// The runs of `--plot`, by ascending load.
    pub lighter_loads: Vec<Outcome>,
    /// The number of requests in flight in each of those runs.
    pub lighter_loads_in_flight: Vec<u32>,
}

/// The measurements of one benchmark configuration under one load.
#[derive(Clone)]
pub struct Measured<'a> {
    /// The plan.
    pub cell: &'a Cell,
    /// The clients of the source.
    pub clients: Clients,
    /// Those of the plan.
    pub plan_clients: Clients,
    /// Requests per second that were asked for; none: as many as were answered.
    pub rate_per_s: Option<f64>,
    /// The CPU quota of each process.
    pub quota: Option<Quota>,
    /// The largest number of load drivers in a run.
    pub load_drivers: usize,
    /// The runs with a single driver that check the histories, if the pairs have several drivers.
    pub checked: Vec<Outcome>,
    /// The pairs.
    pub comparison: Comparison,
    /// Further observations of the source and of the plan.
    pub details: [Details; 2],
    /// Why runs that count should not, where that was allowed.
    pub unsound: Vec<String>,
    /// The first cell that has the same plan: its pairs are these.
    pub same_as: Option<&'a Cell>,
}
