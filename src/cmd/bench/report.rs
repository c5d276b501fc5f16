//! What was measured, beside what was predicted, as tools read it.

use super::arguments::Clients;
use super::hosts::Inventory;
use super::machine::Machine;
use super::measured::{Details, Measured};
use super::{Args, Bench, cell};
use crate::input::read;
use crate::problem::Problem;
use crate::report::finite;
use crate::service::compiled::Compiled;
use serde::Serialize;
use std::path::Path;
use suki_benches::cpus::Cpus;
use suki_benches::load::{Latency, Outcome};
use suki_benches::pairs::Spread;
use suki_benches::run::{Quotas, Role, Run, median_roles as middle, mode as most_often};
use suki_benches::validity;
use suki_cost_model::{Estimate, RoleUsage};

/// The caveat for results that include runs without a measurement of the core's speed.
pub const SPEED_UNKNOWN: &str = "SPEED UNKNOWN, a change of the core's speed may have distorted the ratio: checking it needs two idle cores, `chrt` and runs of some seconds";

/// One object; tools rely on its fields.
#[derive(Clone, Debug, Serialize)]
pub struct Report {
    /// The program's name.
    pub program: String,
    /// The program's file, as it was named.
    pub file: String,
    /// The directory of the executables that took the place of the source; null: the program as written.
    pub baseline: Option<String>,
    /// Whether the plan was supplied, and measured as it is placed.
    pub as_placed: bool,
    /// The number of operators whose cost was measured for planning.
    pub measured_costs: usize,
    /// The target's name.
    pub target: String,
    /// Whether the processes were durable.
    pub durable: bool,
    /// Whether connections to processes used mutual TLS.
    pub tls: bool,
    /// Whether requests passed through HTTP gateways.
    pub http: bool,
    /// Where it was measured.
    pub machine: Machine,
    /// The hosts that took the place of that machine; null without `--hosts`.
    pub hosts: Option<Inventory>,
    /// How long each run was measured.
    pub seconds: f64,
    /// How long each run went on before.
    pub warm_up_s: f64,
    /// Pairs that were asked for.
    pub pairs_wanted: u32,
    /// The share of keys whose histories were checked.
    pub check_share: f64,
    /// One for each plan and load.
    pub cells: Vec<Cell>,
}

/// A plan beside the source, under one load.
#[derive(Clone, Debug, Serialize)]
pub struct Cell {
    /// Machines that the plan may use.
    pub budget: u32,
    /// The hash of the plan.
    pub plan_hash: String,
    /// The file in which the plan was saved; null for a supplied plan and for a Rust program.
    pub plan_file: Option<String>,
    /// The value of `--rates` that gives this plan.
    pub rates: &'static str,
    /// When processes write.
    pub flush: &'static str,
    /// The clients of the source.
    pub clients: Clients,
    /// The clients of the plan.
    pub plan_clients: Clients,
    /// Requests per second of all clients, answered or not; null: a new one for each answer.
    pub rate_per_s: Option<f64>,
    /// The number of processes that shared the clients.
    pub load_drivers: usize,
    /// The number of cores that the plan uses on its machines.
    pub cores: u64,
    /// The share of a core of each emulated core; null: no quota.
    pub share: Option<f64>,
    /// How the share was kept.
    pub quotas: Quotas,
    /// The CPUs of the servers and the clients; null: no quota.
    pub cpus: Option<Cpus>,
    /// Pairs of runs that count.
    pub pairs: usize,
    /// The number of those pairs in which the speed of the core could not be checked.
    pub pairs_of_unknown_speed: usize,
    /// Median requests per second of the source.
    pub source_per_s: f64,
    /// Median requests per second of the plan.
    pub optimised_per_s: f64,
    /// Requests per second of the plan for each of the source, pair by pair.
    pub ratio: Spread,
    /// The same, as the cost model says.
    pub predicted_ratio: Option<f64>,
    /// How far the prediction is from the median, in percent of the median.
    pub error_percent: Option<f64>,
    /// Where the plan's hottest process was.
    pub bottleneck: String,
    /// Where the cost model says that it is.
    pub predicted_bottleneck: String,
    /// The source, in detail.
    pub source: Side,
    /// The plan, in detail.
    pub optimised: Side,
    /// Why runs were rejected.
    pub rejected: Vec<String>,
    /// Why runs that count should have been rejected.
    pub unsound: Vec<String>,
    /// The checks that ended without a verdict in runs that count.
    pub undecided: Vec<String>,
    /// The budget whose plan is the same and whose runs these are; null: measured for this cell.
    pub same_as_budget: Option<u32>,
}

/// One side of a cell.
#[derive(Clone, Debug, Serialize)]
pub struct Side {
    /// Machines, including gateways.
    pub machines: u64,
    /// HTTP gateways.
    pub gateways: u32,
    /// Requests per second.
    pub per_s: Spread,
    /// The mean number of requests in flight.
    pub in_flight: f64,
    /// The median requests per second, divided by the machines.
    pub per_machine_per_s: f64,
    /// Memory, overload, and latencies at lighter loads.
    #[serde(flatten)]
    pub details: Details,
    /// The predicted requests per second; null for a baseline.
    pub predicted_per_s: Option<f64>,
    /// Medians over the runs. With quotas they say little: processes work in bursts.
    pub latency_ns: Latency,
    /// Where its hottest process was.
    pub bottleneck: String,
    /// Where the cost model says that it is.
    pub predicted_bottleneck: String,
    /// Costs by location, for each request.
    pub roles: Vec<Role>,
    /// The costs that the model predicts for these roles. A root process without work is omitted.
    pub predicted_roles: Vec<RoleUsage>,
}

impl Report {
    /// Of all cells.
    pub fn new(bench: &Bench<'_>, measured: Vec<Measured<'_>>) -> Self {
        let Bench { args, file, .. } = bench;
        Report {
            file: args.file.display().to_string(),
            baseline: args.baseline.as_ref().map(|path| path.display().to_string()),
            as_placed: bench.supplied.is_some(),
            measured_costs: bench.measured_costs,
            program: read::stem(if Compiled::is_at(&args.file) { Path::new(file.name()) } else { &args.file }),
            target: file.request.options().target.name.clone(),
            durable: args.data.is_some(),
            tls: args.tls,
            http: args.http,
            machine: Machine::this(),
            hosts: bench.hosts.as_ref().map(|it| it.inventory.clone()),
            seconds: args.seconds(),
            warm_up_s: args.warm_up,
            pairs_wanted: args.pairs,
            check_share: args.check_share,
            cells: measured.iter().map(|it| Cell::new(args, it)).collect(),
        }
    }

    /// Returns the name of the side with which plans are compared.
    pub fn base(&self) -> &'static str {
        if self.baseline.is_some() { "baseline" } else { "source" }
    }

    /// An error if a cell lacks pairs.
    pub fn check(&self) -> Result<(), Problem> {
        let wanted = self.pairs_wanted as usize;
        let lacking: Vec<&Cell> = self.cells.iter().filter(|cell| cell.pairs < wanted).collect();
        if lacking.is_empty() {
            return Ok(());
        }
        let mut notes: Vec<String> = Vec::new();
        for cell in &lacking {
            let (budget, flush, pairs) = (cell.budget, cell.flush, cell.pairs);
            notes.push(format!("{}: {pairs} of {wanted} pairs were valid", cell::label(budget, flush)));
            notes.extend(cell.rejected.first().cloned());
        }
        let has_fault = |end: &str| lacking.iter().flat_map(|cell| &cell.rejected).any(|why| why.ends_with(end));
        let help = if has_fault(validity::CLIENT_IS_BUSY) && self.hosts.is_some() {
            "the load drivers cannot keep up; add client hosts, or pass --keep-unsound to measure what they can drive"
        } else if has_fault(validity::REPLIES_DO_NOT_WAIT) {
            "the replies outrun the rest of the work; derive them from the results of the slow process, or set a load with --rate"
        } else if has_fault(validity::CLIENT_IS_BUSY) {
            "the load driver cannot keep up with this plan; lower --max-machines or --share"
        } else {
            "measure on an idle machine, or pass --keep-unsound to include such runs"
        };
        Err(Problem::failed(format!("{} could not be measured reliably", self.program)).notes(notes).help(help))
    }
}

impl Cell {
    /// Summarizes the pairs of one comparison.
    pub(super) fn new(args: &Args, measured: &Measured<'_>) -> Self {
        let Measured { cell, clients, plan_clients, rate_per_s, quota, comparison, details, .. } = measured;
        let ratio = comparison.ratio();
        let predicted = finite(cell.optimised.throughput_per_s / cell.source.throughput_per_s);
        // Where requests come at a pace of their own, no prediction of the most that is possible applies.
        let predicted_ratio = predicted.filter(|_| rate_per_s.is_none() && args.baseline.is_none());
        let error = predicted_ratio.and_then(|predicted| finite((predicted / ratio.median - 1.0) * 100.0));
        let scale = quota.map_or(1.0, |quota| quota.share() / cell.share);
        let mut source = Side::new(&comparison.base(), &details[0], &cell.source, &cell.source_usage, scale);
        if args.baseline.is_some() {
            source = Side {
                predicted_per_s: None,
                predicted_bottleneck: String::new(),
                predicted_roles: Vec::new(),
                ..source
            };
        }
        let mut optimised = Side::new(&comparison.other(), &details[1], &cell.optimised, &cell.optimised_usage, scale);
        for (side, clients) in [(&mut source, clients), (&mut optimised, plan_clients)] {
            side.in_flight = match rate_per_s {
                Some(_) => (side.per_s.median * side.latency_ns.p50 as f64 / 1e9).max(1.0),
                None => clients.in_flight(side.per_s.median),
            };
        }
        let runs = comparison.pairs.iter().flat_map(|pair| [&pair.base, &pair.other]);
        Cell {
            budget: cell.budget,
            flush: cell.flush.as_str(),
            clients: *clients,
            plan_clients: *plan_clients,
            rate_per_s: *rate_per_s,
            load_drivers: measured.load_drivers,
            cores: cell.cores,
            share: quota.map(|quota| quota.share()),
            quotas: comparison.pairs.first().map_or(Quotas::None, |pair| pair.base.kept_by),
            cpus: quota.and_then(|_| Cpus::chosen().ok()),
            pairs: comparison.pairs.len(),
            pairs_of_unknown_speed: comparison.pairs.iter().filter(|pair| validity::is_speed_unknown(pair)).count(),
            source_per_s: source.per_s.median,
            optimised_per_s: optimised.per_s.median,
            ratio,
            predicted_ratio,
            error_percent: error,
            plan_hash: cell.plan_hash.clone(),
            plan_file: None,
            rates: cell.rates,
            bottleneck: optimised.bottleneck.clone(),
            predicted_bottleneck: optimised.predicted_bottleneck.clone(),
            source,
            optimised,
            rejected: comparison.rejected.clone(),
            unsound: measured.unsound.clone(),
            undecided: runs.map(|run| &run.outcome).chain(&measured.checked).flat_map(Outcome::undecided).collect(),
            same_as_budget: measured.same_as.map(|cell| cell.budget),
        }
    }
}

impl Side {
    /// Predictions are for `1 / scale` of the share that the processes had.
    fn new(runs: &[&Run], details: &Details, predicted: &Estimate, usage: &[RoleUsage], scale: f64) -> Self {
        let latency = |of: fn(&Latency) -> u64| {
            Spread::of(runs.iter().map(|run| of(&run.outcome.latency_ns) as f64)).median.round() as u64
        };
        let per_s = Spread::of(runs.iter().map(|run| run.outcome.throughput_per_s));
        Side {
            machines: predicted.machines,
            gateways: predicted.gateways(),
            per_s,
            in_flight: 0.0,
            per_machine_per_s: per_s.median / predicted.machines as f64,
            details: details.clone(),
            predicted_per_s: finite(predicted.throughput_per_s * scale),
            latency_ns: Latency { p50: latency(|latency| latency.p50), p99: latency(|latency| latency.p99) },
            bottleneck: most_often(runs.iter().map(|run| run.bottleneck.role.as_str())),
            predicted_bottleneck: predicted.bottleneck.clone(),
            roles: middle(runs),
            predicted_roles: usage.to_vec(),
        }
    }
}
