//! The Pareto front of plans over throughput, latency, number of machines and price.

use crate::{CheckedPlan, PlanError, Request, parallel};
use serde::Serialize;
use suki_cost_model::Estimate;
use suki_ir::AffinityKind;
use suki_optimizer::{Goal, Objective};
use suki_rewrites::Certificate;

/// The number of operators beyond which [`few_budgets`] returns none, because planning for each would take too long.
const FEW_OPERATORS_MAX: usize = 120;
/// The maximum number of budgets that [`few_budgets`] returns.
const FEW_BUDGETS_MAX: u32 = 6;

/// A checked plan, or the program as written, with its predicted performance.
#[derive(Clone, Debug, Serialize)]
pub struct Point {
    /// The number of instances.
    pub machines: u64,
    /// The throughput in units of workload per second, or `None` if it is unbounded.
    pub throughput_per_s: Option<f64>,
    /// The median request latency.
    pub latency_ns_p50: f64,
    /// The price of machines and traffic in US dollars per hour, or `None` if the target defines no prices.
    pub price_per_hour: Option<f64>,
    /// The location that limits throughput.
    pub bottleneck: String,
    /// An upper bound on the throughput of any plan in the e-graph with this machine budget. `None` for the program as
    /// written.
    pub bound_throughput_per_s: Option<f64>,
    /// True if the plan meets all requested limits.
    pub meets: bool,
    /// True if this plan is the recommended one.
    pub chosen: bool,
    /// The plan as program text.
    #[serde(skip)]
    pub text: String,
    /// The certificate of the plan. `None` for the program as written.
    #[serde(skip)]
    pub certificate: Option<Certificate>,
}

/// Returns every machine budget from that of the smallest plan up to, but excluding, the budget of `most`.
pub fn budgets(most: &CheckedPlan) -> Vec<u32> {
    let may_fuse = !most.goal().colocate.is_empty() || !most.source().groups(AffinityKind::Colocate).is_empty();
    let fewest = Goal { objective: Objective::Machines, ..most.goal().clone() };
    let smallest = may_fuse.then(|| most.request().plan_if_any(&fewest).ok().flatten()).flatten();
    (smallest.as_ref().map_or(most.before(), CheckedPlan::after).machines as u32..most.outcome().machines_max).collect()
}

/// Returns a few evenly spaced budgets below the size of `most`. The result is empty for large programs.
pub fn few_budgets(most: &CheckedPlan) -> Vec<u32> {
    if most.source().operators.len() > FEW_OPERATORS_MAX {
        return Vec::new();
    }
    let all = most.before().machines as u32..most.after().machines as u32;
    let step = (all.len() as u32).div_ceil(FEW_BUDGETS_MAX).max(1);
    all.step_by(step as usize).collect()
}

/// Returns the program as written, a plan for each of `budgets`, and `most`.
///
/// # Errors
/// Fails if planning fails for one of the budgets.
pub fn plans(most: &CheckedPlan, budgets: &[u32]) -> Result<Vec<Point>, PlanError> {
    let request = most.request();
    let mut points = vec![point(most.before(), None, request.program().to_string())];
    let smaller = parallel::each(budgets, |machines| request.plan_within(Some(*machines)).map(|plan| Point::of(&plan)));
    points.extend(smaller.into_iter().collect::<Result<Vec<_>, _>>()?);
    points.push(Point::of(most));
    Ok(points)
}

/// Returns plans for `machines` with successively lower latency than `slowest`. It stops after the first dominated one.
///
/// # Errors
/// Fails if planning fails for a reason other than the latency limit.
pub fn sooner(request: &Request, points: &[Point], machines: u32, slowest: &Point) -> Result<Vec<Point>, PlanError> {
    let mut found: Vec<Point> = Vec::new();
    let mut latency_ns = slowest.latency_ns_p50;
    while let Some(plan) = request.plan_below(machines, latency_ns)? {
        let next = Point::of(&plan);
        latency_ns = next.latency_ns_p50;
        let is_beaten = points.iter().chain(&found).any(|point| point.beats(&next));
        found.push(next);
        if is_beaten {
            break;
        }
    }
    Ok(found)
}

/// Returns the points that no other point dominates, beginning with the cheapest. Without prices, that has the fewest machines.
pub fn front(mut points: Vec<Point>) -> Vec<Point> {
    let kept = (0..points.len()).map(|at| {
        let beats =
            |other: usize| points[other].beats(&points[at]) && !(points[at].beats(&points[other]) && at < other);
        !(0..points.len()).any(|other| other != at && beats(other))
    });
    let kept: Vec<bool> = kept.collect();
    let mut all = kept.into_iter();
    points.retain(|_| all.next().unwrap_or(false));
    points.sort_by(|one, other| {
        let [one_price, other_price] = [one, other].map(Point::price);
        one_price
            .total_cmp(&other_price)
            .then(one.machines.cmp(&other.machines))
            .then(one.latency_ns_p50.total_cmp(&other.latency_ns_p50))
    });
    points
}

fn point(estimate: &Estimate, bound_throughput_per_s: Option<f64>, text: String) -> Point {
    Point {
        machines: estimate.machines,
        throughput_per_s: finite(estimate.throughput_per_s),
        latency_ns_p50: estimate.latency_ns_p50,
        price_per_hour: estimate.price_per_hour,
        bottleneck: estimate.bottleneck.clone(),
        bound_throughput_per_s,
        meets: true,
        chosen: false,
        text,
        certificate: None,
    }
}

/// Returns `value` if it is finite, because JSON has no infinity.
fn finite(value: f64) -> Option<f64> {
    value.is_finite().then_some(value)
}

impl Point {
    /// Summarizes a plan as a point.
    pub fn of(plan: &CheckedPlan) -> Self {
        let bound_per_s = finite(plan.outcome().extraction.bound_throughput_per_s);
        Point {
            certificate: Some(plan.certificate().clone()),
            ..point(plan.after(), bound_per_s, plan.program().to_string())
        }
    }

    /// Returns the throughput in units of workload per second, which is infinite if nothing limits it.
    pub fn per_s(&self) -> f64 {
        self.throughput_per_s.unwrap_or(f64::INFINITY)
    }

    /// Returns whether this point is at least as good as `other` in throughput, latency, machines and price.
    pub fn beats(&self, other: &Point) -> bool {
        let no_slower = self.per_s() >= other.per_s() && self.latency_ns_p50 <= other.latency_ns_p50;
        no_slower && self.machines <= other.machines && self.price() <= other.price()
    }

    /// Returns the price in millionths of a dollar, so that rounding errors decide nothing.
    fn price(&self) -> f64 {
        (self.price_per_hour.unwrap_or(0.0) * 1e6).round()
    }
}
