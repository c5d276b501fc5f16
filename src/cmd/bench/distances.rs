//! The runs with the delays between a target's regions: the latency in each region of clients, beside its prediction.

use super::Args;
use crate::ui::number::{bytes, time};
use serde::Serialize;
use suki_benches::load::{Latency, Load};
use suki_benches::regions::{Geography, RAMP};
use suki_benches::run::Run;
use suki_cost_model::{ClientLatency, Estimate, Scene, Target};
use suki_ir::Program;

/// The requests per second of these runs. They are few for a process, but many beside its heartbeats.
const LIGHT_RATE_PER_S: f64 = 400.0;
/// The number of clients that share them.
const CONNECTIONS: u32 = 4;
/// The shortest warm-up. It lasts until the delays are complete, and the requests of that time are answered.
const WARM_UP_S_MIN: f64 = RAMP.as_secs_f64() + 1.0;

/// The header of [`rows`].
pub const HEADER: [&str; 5] = ["side", "clients in", "median", "p99", "between regions"];

/// One run that is to be made.
#[derive(Clone)]
pub struct Planned {
    pub geography: Geography,
    predicted: ClientLatency,
}

/// Lists a run for each region of the clients of `program`. There is none if the target has no regions.
pub fn planned(program: &Program, estimate: &Estimate, target: &Target) -> Vec<Planned> {
    let Scene { members, clients, distances_us, .. } = Scene::of(program, target);
    let mut all: Vec<Planned> = Vec::new();
    for (clients, predicted) in clients.into_iter().zip(&estimate.clients) {
        if predicted.region.is_some() && all.iter().all(|it| it.geography.clients != clients) {
            let geography = Geography { members: members.clone(), clients, distances_us: distances_us.clone() };
            all.push(Planned { geography, predicted: predicted.clone() });
        }
    }
    all
}

/// Returns the load of these runs: the `rate_per_s` that the user has asked for, or else a light one.
pub fn load(args: &Args, rate_per_s: Option<f64>, flush: &'static str) -> Load {
    Load {
        connections: CONNECTIONS,
        outstanding: 1,
        think_s: 0.0,
        rate_per_s: rate_per_s.or(Some(LIGHT_RATE_PER_S)),
        flush,
        warm_up_s: args.warm_up.max(WARM_UP_S_MIN),
        seconds: args.seconds(),
        check_share: args.check_share,
    }
}

/// The results of one side with delays.
#[derive(Clone, Debug, Serialize)]
pub struct Distances {
    /// The run of each region of clients.
    pub clients: Vec<Clients>,
    /// The bytes that cross regions for one request, on average over these runs.
    pub bytes_per_request: f64,
    /// The prediction of that, with the heartbeats that fall to one request at the measured load.
    pub predicted_bytes_per_request: f64,
}

/// The latency of the clients in one region.
#[derive(Clone, Debug, Serialize)]
pub struct Clients {
    pub per_s: f64,
    pub latency_ns: Latency,
    pub predicted: ClientLatency,
}

impl Distances {
    /// Summarizes the `runs` of a side, if it has any.
    pub fn of(runs: &[(&Planned, Run)], estimate: &Estimate) -> Option<Self> {
        let mean = |of: &dyn Fn(&Run) -> f64| runs.iter().map(|(_, run)| of(run)).sum::<f64>() / runs.len() as f64;
        let clients = runs.iter().map(|(planned, Run { outcome, .. })| Clients {
            per_s: outcome.throughput_per_s,
            latency_ns: outcome.latency_ns,
            predicted: planned.predicted.clone(),
        });
        let traffic = &estimate.traffic;
        (!runs.is_empty()).then(|| Distances {
            clients: clients.collect(),
            bytes_per_request: mean(&|run| run.bytes_between_regions as f64 / run.outcome.measured as f64),
            predicted_bytes_per_request: mean(&|run| {
                traffic.bytes + traffic.idle_bytes_per_s / run.outcome.throughput_per_s
            }),
        })
    }
}

/// Returns the rows of one side, with each prediction in parentheses. The first row has the bytes.
pub fn rows(side: &str, found: &Distances) -> Vec<Vec<String>> {
    let both = |measured: u64, predicted| format!("{} ({})", time(Some(measured as f64)), time(predicted));
    let mut traffic =
        Some(format!("{} ({})", bytes(found.bytes_per_request), bytes(found.predicted_bytes_per_request)));
    let row = |Clients { latency_ns, predicted, .. }: &Clients| {
        vec![
            side.to_string(),
            predicted.region.clone().unwrap_or_default(),
            both(latency_ns.p50, Some(predicted.latency_ns_p50)),
            both(latency_ns.p99, predicted.latency_ns_p99),
            traffic.take().unwrap_or_default(),
        ]
    };
    found.clients.iter().map(row).collect()
}
