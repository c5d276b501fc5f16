//! The load driver on a host of `suki-opt bench --hosts`, where several drivers may share the load.
//!
//! One of several drivers sees only its own clients, so it checks no invariant. It also keeps up its load for the time of the warm-up
//! after its measurement, because the other drivers may have started later.

use super::figures::Figures;
use super::program::Program;
use serde::Serialize;
use suki_runtime_base::environment::DRIVERS_VARIABLE;

/// Returns the number of drivers, or `None` unless this is a measurement on several hosts.
pub fn size() -> Option<u32> {
    std::env::var(DRIVERS_VARIABLE).ok()?.parse().ok()
}

/// Returns whether several drivers can share the workload of `program`.
pub fn is_divisible(program: &impl Program) -> bool {
    !program.names_clients() && program.deliveries().is_empty()
}

/// The event that precedes the result, so that the results of several drivers can be added.
#[derive(Serialize)]
#[serde(tag = "event", rename = "distribution")]
pub struct Distribution {
    /// Each latency with its number of requests.
    latencies_ns: Vec<(u64, u64)>,
    is_divisible: bool,
}

impl Distribution {
    pub fn new(figures: &Figures, is_divisible: bool) -> Self {
        Self { latencies_ns: figures.latencies_ns().collect(), is_divisible }
    }
}
