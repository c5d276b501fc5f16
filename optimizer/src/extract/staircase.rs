//! The *staircase*: the best plan and a bound for each number of machines, and the selection of one plan by the objective.

use super::Task;
use super::sweep::{Scored, sweep};
use super::undivided::Undivided;
use crate::bound::{Effort, Resources};
use crate::goal::{Constraints, Objective};
use crate::problem::Problem;
use crate::relaxation::Relaxation;
use crate::score::{Rank, Score};
use crate::stop::Stop;
use std::collections::BTreeMap;

/// The factor by which each further sweep of a thorough search has more labels.
const THOROUGH: usize = 16;
/// The gap above which tighter bounds are computed.
pub(super) const LOOSE: f64 = 0.05;
/// The largest share of the best throughput within the budget that a plan may give up to save machines.
const SPARED_MAX: f64 = 0.07;
/// The relative difference below which a value counts as equal to its bound.
const SAME: f64 = 1e-6;

/// A plan that is better than all with fewer machines.
#[derive(Clone)]
pub(crate) struct Step {
    /// The smallest number of processes that offers it. The plan may use fewer.
    pub level: u64,
    /// The smallest number of machines that offers it.
    pub budget: u64,
    /// The fewest machines for its processes.
    pub machines: u64,
    pub found: Scored,
    /// The least share of this plan's throughput that a plan needs to be preferred because it has fewer machines.
    share_min: f64,
}

impl Step {
    pub fn new(problem: &Problem, level: u64, found: Scored) -> Self {
        // More processes on one machine compete for its cores, so each must earn its gain.
        let share_min = if problem.machines.is_one_box { 0.0 } else { 1.0 - SPARED_MAX };
        let machines = problem.machines_of(&found.shape.plan, &found.score);
        Self { level, budget: machines.max(level.div_ceil(problem.cores_max())), machines, found, share_min }
    }

    /// Returns its estimated score, with machines in place of processes.
    pub fn promise(&self) -> Score {
        Score { machines: self.machines, ..self.found.score.clone() }
    }
}

/// Bounds on all plans within the latency limit: upper bounds on throughput, and lower bounds on latency and machines.
#[derive(Clone, Debug)]
pub(crate) struct Bounds {
    /// The throughput for each number of machines, as far as it is known.
    pub per_s: Vec<f64>,
    /// The throughput for any number of machines within the budget.
    pub most_per_s: f64,
    pub latency_ns: f64,
    /// The number of machines that every plan has.
    pub machines: u64,
}

/// The result of extraction before the objective is applied.
pub(crate) struct Staircase {
    pub steps: Vec<Step>,
    pub bounds: Bounds,
    /// True if plans were omitted because their helpers gain too little.
    pub has_withheld: bool,
    /// The reason why the steps may fall short of the bounds.
    pub ended: Stop,
    /// The plans that may gain from several unpartitioned helpers.
    pub undivided: Vec<Undivided>,
}

impl Bounds {
    /// Returns the bounds that need no frontier.
    pub(super) fn of(relaxation: &Relaxation, task: &Task) -> Self {
        let possible = &relaxation.possible;
        let latency_ns =
            if task.constraints.needs_latency() { relaxation.latency_least_of_all_ns(possible) } else { 0.0 };
        let most_per_s = 1e9 / relaxation.cycles_ns(|_, way| possible.allows(way));
        Self {
            per_s: Vec::new(),
            most_per_s,
            latency_ns,
            machines: relaxation.problem.machines_certain(&relaxation.order),
        }
    }

    /// Returns an upper bound on the throughput of plans with the given number of machines.
    pub fn per_s(&self, machines: u64) -> f64 {
        let known = self.per_s.get(machines as usize).copied().unwrap_or(f64::INFINITY);
        if machines < self.machines { 0.0 } else { known.min(self.most_per_s) }
    }

    /// Combines the bounds with others for the same plans.
    pub fn tighten(&mut self, other: &Self) {
        self.combine(other, f64::min);
        (self.latency_ns, self.machines) = (self.latency_ns.max(other.latency_ns), self.machines.max(other.machines));
    }

    /// Extends the bounds to other plans.
    pub fn widen(&mut self, other: &Self) {
        self.combine(other, f64::max);
        (self.latency_ns, self.machines) = (self.latency_ns.min(other.latency_ns), self.machines.min(other.machines));
    }

    fn combine(&mut self, other: &Self, pick: fn(f64, f64) -> f64) {
        let known = self.per_s.len().max(other.per_s.len()) as u64;
        self.per_s = (0..known).map(|machines| pick(self.per_s(machines), other.per_s(machines))).collect();
        self.most_per_s = pick(self.most_per_s, other.most_per_s);
    }

    /// Returns the bound on the objective: throughput, latency or machines.
    pub fn figure(&self, constraints: &Constraints, budget: u64) -> f64 {
        let suffices = |machines: &u64| self.per_s(*machines) * (1.0 + SAME) > 1e9 / constraints.period_ns_max;
        let known = self.per_s.len() as u64;
        match constraints.objective {
            Objective::Throughput => self.per_s(budget),
            Objective::Latency => self.latency_ns,
            Objective::Machines | Objective::Price => {
                (0..known).find(suffices).unwrap_or(known).max(self.machines) as f64
            }
        }
    }
}

impl Staircase {
    /// Finds the steps up to the problem's budget. Returns `None` if no plan fits.
    ///
    /// The first sweep has `labels_max` labels in each domain. Without `tightens`, the bounds are only those that the search needs itself.
    pub fn of(relaxation: &Relaxation, task: &Task, mut labels_max: usize, tightens: bool) -> Option<Self> {
        // Cuts alone give a fair plan quickly, in case the time limit ends the dynamic program.
        let quick = task.interrupt.and_then(|_| sweep(relaxation, task, 0, false));
        let (mut staircase, mut may_improve) = sweep(relaxation, task, labels_max, tightens)?;
        staircase.steps.extend(quick.into_iter().flat_map(|(quick, _)| quick.steps));
        let sweeps = if task.interrupt.is_some() { 2 } else { usize::from(task.exact_work_max > 0) };
        for _ in 0..sweeps {
            if may_improve && staircase.ended != Stop::Time {
                labels_max *= THOROUGH;
                let (other, is_open) = sweep(relaxation, task, labels_max, tightens)?;
                may_improve = is_open;
                staircase.merge(other);
            }
        }
        let budget = relaxation.problem.machines_max();
        let fastest = staircase.steps.iter().map(|step| step.found.score.per_s).fold(0.0, f64::max);
        if tightens && fastest < staircase.bounds.per_s(budget) * (1.0 - LOOSE) {
            let effort = if task.exact_work_max > 0 { Effort::FULL } else { Effort::BRIEF };
            let bound = Resources::of(relaxation).bound_with(Some(&staircase.steps[0].found.shape.plan), effort);
            staircase.bounds.most_per_s = staircase.bounds.most_per_s.min(1e9 / bound.period_ns);
        }
        Some(staircase)
    }

    /// Adds the result of another search over the same plans.
    fn merge(&mut self, other: Self) {
        self.steps.extend(other.steps);
        self.bounds.tighten(&other.bounds);
        self.has_withheld |= other.has_withheld;
        self.ended = other.ended;
    }
}

/// Returns the sort key of a plan. The preferred plan has the lowest key.
///
/// For throughput, each process of `level` must earn its gain. A plan that a larger budget adds has a higher level than all
/// earlier ones, so it can only win by being faster. Below `per_s_min`, which only rises with the budget, machines do not count.
fn preference(score: &Score, level: u64, constraints: &Constraints, per_s_min: f64) -> (i64, i64, Rank) {
    let rank = score.rank(constraints);
    let is_thrifty = constraints.machine_gain_min > 0.0 && score.keeps(constraints) && score.per_s.is_finite();
    let penalty = match is_thrifty {
        true if score.per_s < per_s_min => i64::MAX,
        true => Score { machines: level, ..score.clone() }.machine_penalty(constraints),
        false => i64::MIN,
    };
    (rank.0, penalty, rank)
}

/// The step that [`choose`] prefers.
pub(crate) struct Chosen<T> {
    pub position: usize,
    /// The real score of the step.
    pub score: Score,
    /// The second result of pricing it.
    pub priced: T,
    /// True if a step with more machines is faster.
    pub spares_machines: bool,
}

/// Returns the preferred step.
///
/// `price` returns the real score of a step, which is no better than its estimate, or `None` to reject it. It is called only for the
/// most promising steps, and at most once for each.
pub(crate) fn choose<'s, T>(
    steps: impl Iterator<Item = &'s Step>,
    constraints: &Constraints,
    mut price: impl FnMut(usize) -> Option<(Score, T)>,
) -> Option<Chosen<T>> {
    let steps: Vec<&Step> = steps.collect();
    let mut priced = BTreeMap::new();
    let mut real = |position: usize| {
        priced.entry(position).or_insert_with(|| price(position)).as_ref().map(|(score, _)| score.clone())
    };
    let fastest =
        (constraints.objective == Objective::Throughput).then(|| fastest(&steps, constraints, &mut real)).flatten();
    let per_s_min = fastest.as_ref().map_or(0.0, |(step, score)| score.per_s * step.share_min);
    let promises = steps
        .iter()
        .enumerate()
        .map(|(at, step)| (preference(&step.promise(), step.level, constraints, per_s_min), at));
    let mut promises: Vec<_> = promises.collect();
    promises.sort_unstable();
    let mut best = None;
    for (promise, position) in promises {
        if best.is_some_and(|(known, _)| known <= promise) {
            break;
        }
        let Some(score) = real(position) else { continue };
        // A step never counts as better than its estimate, or the result would depend on which steps were priced.
        let found = preference(&score, steps[position].level, constraints, per_s_min).max(promise);
        if best.is_none_or(|(known, _)| found < known) {
            best = Some((found, position));
        }
    }
    let position = best?.1;
    let (score, priced) = priced.remove(&position)??;
    let spares_machines = fastest
        .is_some_and(|(_, fastest)| fastest.per_s > score.per_s * (1.0 + SAME) && fastest.machines > score.machines);
    Some(Chosen { position, score, priced, spares_machines })
}

/// Returns the step with the highest `real` throughput among those that meet the constraints, and its score.
fn fastest<'s>(
    steps: &[&'s Step],
    constraints: &Constraints,
    real: &mut impl FnMut(usize) -> Option<Score>,
) -> Option<(&'s Step, Score)> {
    let promised = |position: &usize| steps[*position].found.score.per_s;
    let mut positions: Vec<usize> = (0..steps.len()).filter(|at| steps[*at].found.score.keeps(constraints)).collect();
    positions.sort_by(|one, other| promised(other).total_cmp(&promised(one)));
    let mut best: Option<(&Step, Score)> = None;
    for position in positions {
        let is_faster = |per_s: f64| best.as_ref().is_none_or(|(_, best)| per_s > best.per_s * (1.0 + SAME));
        if !is_faster(promised(&position)) {
            break;
        }
        let score = real(position).map(|score| Score { per_s: score.per_s.min(promised(&position)), ..score });
        if let Some(score) = score.filter(|score| score.keeps(constraints) && is_faster(score.per_s)) {
            best = Some((steps[position], score));
        }
    }
    best
}

/// Returns the relative distance between the objective's value and its bound.
pub(crate) fn gap(score: &Score, bound: f64, objective: Objective) -> f64 {
    let excess = match objective {
        Objective::Throughput => bound - score.per_s,
        Objective::Latency => score.latency_ns - bound,
        Objective::Machines | Objective::Price => score.machines as f64 - bound,
    };
    if bound > 0.0 && bound.is_finite() { (excess / bound).max(0.0) } else { 0.0 }
}

/// Returns why `chosen` is the result of a search that ended for the reason `ended`.
pub(crate) fn stop<T>(
    (Chosen { score: chosen, spares_machines, .. }, is_plain): (&Chosen<T>, bool),
    (bound, constraints): (f64, &Constraints),
    (ended, has_withheld): (Stop, bool),
) -> Stop {
    let is_unbounded = bound.is_infinite() && chosen.per_s.is_finite();
    match ended {
        _ if !is_unbounded && gap(chosen, bound, constraints.objective) <= SAME => Stop::Optimal,
        Stop::Time => Stop::Time,
        _ if *spares_machines => Stop::MachinesSpared,
        _ if is_plain && has_withheld => Stop::GainTooSmall,
        _ => ended,
    }
}
