//! What is asked of a plan.

use crate::limits::MACHINE_GAIN_MIN;
use serde::Serialize;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use suki_cost_model::{Estimate, Flush};

/// What is asked of a plan.
#[derive(Clone, Debug, PartialEq)]
pub struct Goal {
    /// What better means.
    pub objective: Objective,
    /// Machines, all instances together; none: as the target says.
    pub machines_max: Option<u32>,
    /// Median from request to answer at low load.
    pub latency_ns_max: Option<f64>,
    /// Units of workload per second.
    pub throughput_per_s_min: Option<f64>,
    /// US dollars for an hour of all machines, where the target states prices.
    pub price_per_hour_max: Option<f64>,
    /// When processes write.
    pub flush: Flush,
    /// Locations that may share a process though the program does not say so, by name, in groups.
    pub colocate: Vec<Vec<String>>,
    /// Whether clients know one address for each input, though the program does not say so.
    pub fixed_addresses: bool,
    /// Whether the search keeps many more partial placements, which tightens the bound and takes much longer.
    pub prove: bool,
    /// Whether the plan has no closures but those of the program and fields as keys, since they are compiled already.
    pub keeps_closures: bool,
    /// Whether another project builds the generated code, perhaps with overflow checks. Implied by `keeps_closures`.
    pub checks_overflow: bool,
    /// Ends the search; without it the search ends after so much work.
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
            flush: Flush::Each,
            colocate: Vec::new(),
            fixed_addresses: false,
            prove: false,
            keeps_closures: false,
            checks_overflow: false,
            interrupt: None,
        }
    }
}

/// What better means; then more units of workload per second, then fewer machines, then less work.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Objective {
    /// More units of workload per second.
    Throughput,
    /// Less time from request to answer.
    Latency,
    /// Fewer machines.
    Machines,
    /// Fewer US dollars for an hour; where the target states no price, fewer machines.
    Price,
}

impl Objective {
    /// The name on the command line.
    pub fn as_str(self) -> &'static str {
        match self {
            Objective::Throughput => "throughput",
            Objective::Latency => "latency",
            Objective::Machines => "machines",
            Objective::Price => "price",
        }
    }
}

/// What the nearest plan lacks of what a goal asks for.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ConstraintViolation {
    /// What it has of the throughput asked for: below 1 when it is too slow.
    pub throughput_ratio: f64,
    /// What is allowed of its latency: below 1 when it takes too long.
    pub latency_ratio: f64,
    /// Units of workload per second.
    pub throughput_per_s: f64,
    /// Median from request to answer at low load.
    pub latency_ns_p50: f64,
    /// US dollars for an hour.
    pub price_per_hour: Option<f64>,
}

impl ConstraintViolation {
    /// None when a plan keeps to everything.
    pub fn of(goal: &Goal, plan: &Estimate) -> Option<Self> {
        const SLACK: f64 = 1e-9;
        let throughput_ratio = goal.throughput_per_s_min.map_or(1.0, |least| plan.throughput_per_s / least);
        let latency_ratio = goal.latency_ns_max.map_or(1.0, |most| most / plan.latency_ns_p50);
        let is_dear = |most: f64| plan.price_per_hour.is_some_and(|price| price > most * (1.0 + SLACK));
        let keeps = throughput_ratio >= 1.0 - SLACK && latency_ratio >= 1.0 - SLACK;
        (!keeps || goal.price_per_hour_max.is_some_and(is_dear)).then_some(Self {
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
        write!(
            f,
            "no plan meets the constraints; the closest reaches {throughput_per_s:.0}/s with a latency of {:.0} us",
            latency_ns_p50 / 1e3
        )?;
        self.price_per_hour.map_or(Ok(()), |price| write!(f, ", at {price:.2} USD per hour"))
    }
}

/// A goal as the search sees it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Constraints {
    /// What better means.
    pub objective: Objective,
    /// Time for one unit of workload at saturation; infinite: any.
    pub period_ns_max: f64,
    /// Median from request to answer; infinite: any.
    pub latency_ns_max: f64,
    /// What each machine must add to the throughput, as a part of it; 0: whatever is faster is better.
    pub machine_gain_min: f64,
}

impl Constraints {
    /// The most throughput, whatever else.
    pub const THROUGHPUT: Constraints = Constraints {
        objective: Objective::Throughput,
        period_ns_max: f64::INFINITY,
        latency_ns_max: f64::INFINITY,
        machine_gain_min: 0.0,
    };

    /// Whether the latency of a plan matters.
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

/// What ends a search from outside. Every copy ends it.
#[derive(Clone, Debug, Default)]
pub struct Interrupt(Arc<AtomicBool>);

impl Interrupt {
    /// Ends the search soon; what has been found by then counts.
    pub fn cancel(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    /// Ends the search soon.
    #[deprecated = "renamed to `cancel`"]
    pub fn pull(&self) {
        self.cancel();
    }

    /// Whether the search is to end.
    pub fn is_cancelled(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    /// Whether the search is to end.
    #[deprecated = "renamed to `is_cancelled`"]
    pub fn is_pulled(&self) -> bool {
        self.is_cancelled()
    }
}

impl PartialEq for Interrupt {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}
