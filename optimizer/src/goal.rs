//! The objective and the constraints of an optimization.

use crate::limits::MACHINE_GAIN_MIN;
use serde::Serialize;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use suki_cost_model::{Estimate, Flush};

/// The objective, constraints and options for planning a program.
#[derive(Clone, Debug, PartialEq)]
pub struct Goal {
    /// The quantity to optimize.
    pub objective: Objective,
    /// The maximum total number of machines. If it is `None`, the limit of the target applies.
    pub machines_max: Option<u32>,
    /// The maximum median latency from request to response, in each region of clients, and at the minimum throughput.
    pub latency_ns_max: Option<f64>,
    /// The minimum throughput, in units of workload per second.
    pub throughput_per_s_min: Option<f64>,
    /// The maximum price of the machines and of the traffic at the minimum throughput, in US dollars per hour.
    /// It applies only if the target has prices.
    pub price_per_hour_max: Option<f64>,
    /// The failure that the placement must survive. With `None`, members avoid sharing a zone, and nothing is refused.
    pub survive: Option<Survive>,
    /// The flush policy of the processes.
    pub flush: Flush,
    /// Groups of location names that may share a process, in addition to those that the program colocates.
    pub colocate: Vec<Vec<String>>,
    /// If true, clients know only one address for each input, even if the program does not declare that.
    pub fixed_addresses: bool,
    /// If true, the search keeps many more partial placements, which tightens the bound and takes much longer.
    pub prove: bool,
    /// If true, the plan may use only the program's own closures, and fields as keys, because the closures are already compiled.
    pub keeps_closures: bool,
    /// If true, requests pass no exchange on their way to the `join` with their results. The driver sets this if the best plan
    /// would otherwise let a result overtake its request.
    pub protects_requests: bool,
    /// A handle that cancels the search. Without one, the search ends after a fixed amount of work.
    pub interrupt: Option<Interrupt>,
}

impl Default for Goal {
    fn default() -> Self {
        Self {
            objective: Objective::Throughput,
            machines_max: None,
            latency_ns_max: None,
            throughput_per_s_min: None,
            price_per_hour_max: None,
            survive: None,
            flush: Flush::Each,
            colocate: Vec::new(),
            fixed_addresses: false,
            prove: false,
            keeps_closures: false,
            protects_requests: false,
            interrupt: None,
        }
    }
}

/// The quantity to optimize. Ties are broken by higher throughput, then by fewer machines, then by less total work.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Objective {
    /// More units of workload per second.
    Throughput,
    /// Lower latency from request to response.
    Latency,
    /// Fewer machines.
    Machines,
    /// A lower price per hour, or fewer machines if the target has no prices.
    Price,
}

impl Objective {
    /// Returns the name that the command line uses.
    pub fn as_str(self) -> &'static str {
        match self {
            Objective::Throughput => "throughput",
            Objective::Latency => "latency",
            Objective::Machines => "machines",
            Objective::Price => "price",
        }
    }
}

/// A place whose members may all fail at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Survive {
    /// Any one zone.
    Zone,
    /// Any one region, with all its zones.
    Region,
}

impl fmt::Display for Survive {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Survive::Zone => "zone",
            Survive::Region => "region",
        })
    }
}

/// The figures of the closest plan, if no plan meets the constraints of a goal.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ConstraintViolation {
    /// The plan's throughput divided by the required one. It is below 1 if the throughput is too low.
    pub throughput_ratio: f64,
    /// The latency limit divided by the plan's latency. It is below 1 if the latency is too high.
    pub latency_ratio: f64,
    /// The throughput, in units of workload per second.
    pub throughput_per_s: f64,
    /// The median latency from request to response.
    pub latency_ns_p50: f64,
    /// The price, in US dollars per hour.
    pub price_per_hour: Option<f64>,
}

impl ConstraintViolation {
    /// Compares a plan with the constraints of `goal`. Returns `None` if it meets all of them.
    pub fn of(goal: &Goal, plan: &Estimate) -> Option<Self> {
        const SLACK: f64 = 1e-9;
        let throughput_ratio = goal.throughput_per_s_min.map_or(1.0, |least| plan.throughput_per_s / least);
        let latency_ratio = goal.latency_ns_max.map_or(1.0, |most| most / plan.latency_ns_p50);
        let is_too_expensive = |most: f64| plan.price_per_hour.is_some_and(|price| price > most * (1.0 + SLACK));
        let meets_limits = throughput_ratio >= 1.0 - SLACK && latency_ratio >= 1.0 - SLACK;
        (!meets_limits || goal.price_per_hour_max.is_some_and(is_too_expensive)).then_some(Self {
            throughput_ratio,
            latency_ratio,
            throughput_per_s: plan.throughput_per_s,
            latency_ns_p50: plan.latency_ns_p50,
            price_per_hour: plan.price_per_hour,
        })
    }
}

impl fmt::Display for ConstraintViolation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { throughput_per_s, latency_ns_p50, .. } = self;
        write!(f, "no plan meets the constraints; the closest reaches {throughput_per_s:.0}/s with a latency of ")?;
        match latency_ns_p50 / 1e3 {
            us if us < 10_000.0 => write!(f, "{us:.0} us")?,
            us => write!(f, "{:.1} ms", us / 1e3)?,
        }
        self.price_per_hour.map_or(Ok(()), |price| write!(f, ", at {price:.2} USD per hour"))
    }
}

/// The part of a [`Goal`] by which the search ranks plans.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Constraints {
    /// The quantity to optimize.
    pub objective: Objective,
    /// The maximum time per unit of workload at full load, or infinity if there is no limit.
    pub period_ns_max: f64,
    /// The maximum median latency from request to response, or infinity if there is no limit.
    pub latency_ns_max: f64,
    /// The fraction by which each machine must increase the throughput. If it is 0, any faster plan is better.
    pub machine_gain_min: f64,
}

impl Constraints {
    /// Maximum throughput, without constraints.
    pub const THROUGHPUT: Constraints = Constraints {
        objective: Objective::Throughput,
        period_ns_max: f64::INFINITY,
        latency_ns_max: f64::INFINITY,
        machine_gain_min: 0.0,
    };

    /// Returns whether the objective or a constraint depends on the latency of a plan.
    pub fn needs_latency(&self) -> bool {
        self.objective == Objective::Latency || self.latency_ns_max.is_finite()
    }
}

impl From<&Goal> for Constraints {
    fn from(goal: &Goal) -> Self {
        Constraints {
            objective: goal.objective,
            period_ns_max: goal.throughput_per_s_min.map_or(f64::INFINITY, |per_s| 1e9 / per_s),
            latency_ns_max: goal.latency_ns_max.unwrap_or(f64::INFINITY),
            machine_gain_min: if goal.objective == Objective::Throughput { MACHINE_GAIN_MIN } else { 0.0 },
        }
    }
}

/// A handle for cancelling a search. All clones share one flag.
#[derive(Clone, Debug, Default)]
pub struct Interrupt(Arc<AtomicBool>);

impl Interrupt {
    /// Asks the search to stop soon. It then returns the best plan found so far.
    pub fn cancel(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    /// Returns whether the search has been cancelled.
    pub fn is_cancelled(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

impl PartialEq for Interrupt {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}
