//! The sweep, which finds the best plan for each number of machines, or *level*, in ascending order.
//!
//! The result for a level depends only on the lower levels. The budget merely ends the sweep, so a larger budget finds the same steps
//! and some more. A plan without helpers is called *plain*.

mod best;
mod coupling;

pub(super) use best::Best;
pub(crate) use best::Scored;

use super::Task;
use super::climb::Aim;
use super::decomposition::Decomposition;
use super::frontier::Frontier;
use super::labels::Pruning;
use super::partition::Partition;
use super::scope::Context;
use super::staircase::{Bounds, LOOSE, Staircase, Step};
use super::undivided::undivided;
use crate::goal::{Interrupt, Objective};
use crate::limits::{FORMS_MAX, GAIN_MIN, GAP_TOLERANCE, LARGE_STREAMS_MIN, MEDIUM_STREAMS_MIN, SWEPT_MACHINES_MAX};
use crate::problem::{Channels, Form, Host, IdVec, Plan, Problem, SiteId};
use crate::relaxation::{Mask, NsPrices, Relaxation};
use crate::score::{Processes, Score};
use crate::stop::Stop;
use best::Shape;
use coupling::Combinations;
use std::collections::BTreeSet;
use std::rc::Rc;

/// The number of earlier steps whose shapes are tried again at a new level, with more partitions.
const RECENT: usize = 3;
/// The number of levels by which the sweep exceeds the budget, because a plan may first be found at a level above the machines it uses.
const LOOKAHEAD: u64 = 3;
/// The number of guesses at how many machines fusing saves, from the most downwards.
const SHARED_COUNTS: usize = 8;
/// The number of streams up to which each domain gets the full number of labels.
const STREAMS_FULL: usize = 256;
/// The share of the estimated throughput that must be lost to mismatched forms before the domains are solved again with fixed forms.
const FORM_LOSS_MIN: f64 = 0.02;

/// The share of the unoptimized bottleneck's load up to which the frontier of a domain ignores an exchange.
const FREE: f64 = 0.005;
/// The value of [`FREE`] for a program with epochs, where each needless exchange adds a stage.
const FREE_IN_SCOPES: f64 = 0.000_01;

/// The share by which a placement's bound must exceed the fastest plan for it to count in a tightened bound.
const MARGIN: f64 = 0.03;

/// The minimum predicted speedup that justifies helpers. Predictions can be 25 % too high, so a smaller gain may be a loss.
const HELPER_GAIN_MIN: f64 = 1.25;
/// The value of [`HELPER_GAIN_MIN`] if one member of a cluster is assumed to get all messages of a `demux`. If they are in fact spread
/// evenly, another location may be the bottleneck, and helpers for the cluster gain nothing.
const HELPER_GAIN_MIN_WITH_ASSUMED_SKEW: f64 = 1.5;

/// The sources of candidate plans, which all levels of a sweep share.
struct Sweep<'a> {
    context: Context<'a>,
    interrupt: Option<&'a Interrupt>,
    labels_max: usize,
    channels: Channels,
    /// The decomposition in which each domain picks its forms, or the only one if the program is large.
    first: Option<Combinations<'a>>,
    /// Decompositions with fixed forms, each with the forms that it excludes.
    fixed: Vec<(BTreeSet<Form>, Option<Combinations<'a>>)>,
    /// The decomposition that cuts fused locations apart, if they are too large together. It yields no bound.
    apart: Option<Combinations<'a>>,
    /// The plan that gives all work to partitions, if fused helpers leave no way to cut such locations apart.
    spread: Option<Rc<Shape>>,
    /// The whole program as one domain, if it is small enough.
    whole: Option<Combinations<'a>>,
    /// Every plan, if costs do not capture the goal and there are few.
    every: Option<Vec<Rc<Shape>>>,
}

/// Sweeps up to the budget with at most `labels_max` labels in each domain. Returns `None` if no plan fits.
///
/// The second result is true if more labels could give a better plan or bound. With `tightens`, a loose bound for the budget is
/// computed again.
pub(super) fn sweep(
    relaxation: &Relaxation,
    task: &Task,
    labels_max: usize,
    tightens: bool,
) -> Option<(Staircase, bool)> {
    let problem = relaxation.problem;
    let budget = u64::from(problem.machines.instances_max);
    let (processes, shares) = (Processes::of(problem), relaxation.sharing.equal());
    let start = without_helpers(relaxation)?;
    let fewest = relaxation.tally(&start).instances(problem, &IdVec::filled(1, problem.hosts.len()));
    let mut plain = Best::new(relaxation, task, &processes, fewest.min(problem.machines_max()));
    plain.offer(&plain.shape(start));
    plain.climb(Aim::Balance);
    plain.climb(Aim::Simplify);
    let Scored { shape: start, score } = plain.found.clone()?;
    let single = score.loads_ns.iter().zip(&problem.hosts).filter(|(_, host)| !host.is_split);
    let busy_ns = single.map(|(ns, _)| *ns).fold(1e-3, f64::max);
    let context = Context {
        relaxation,
        shares: &shares,
        busy_ns,
        free_ns: 0.0,
        ignores_keys: false,
        has_delay: task.constraints.needs_latency(),
    };
    let mut sweep = Sweep::new(context, task.interrupt, labels_max, (&start.plan, &plain));
    sweep.offer_plain(&mut plain);
    let plain = plain.found?;
    let mut steps = vec![Step::new(problem, plain.score.machines, plain.clone())];
    let mut bounds = Bounds::of(relaxation, task);
    let last_swept = score.machines + SWEPT_MACHINES_MAX;
    for level in levels(score.machines).take_while(|level| *level <= budget + LOOKAHEAD) {
        let is_swept = level <= last_swept && !sweep.is_cancelled();
        let mut bound_per_s = if is_swept { sweep.bound_per_s(level as usize) } else { f64::INFINITY };
        if level >= plain.score.machines {
            let mut best = Best::new(relaxation, task, &processes, level);
            resume(&mut best, &steps);
            let last = &steps[steps.len() - 1].found.score;
            if is_swept {
                sweep.improve(&mut best, last, (&start.plan, bound_per_s));
                if sweep.every.is_some() && best.constraints.objective == Objective::Throughput {
                    bound_per_s = best.per_s_to_beat();
                }
            }
            if let Some(found) = best.found.filter(|found| found.score != *last) {
                steps.push(Step::new(problem, found.score.machines.max(level.saturating_sub(LOOKAHEAD)), found));
            }
        }
        bounds.per_s.extend(is_swept.then_some(bound_per_s));
        if problem.cores_max() > 1 && steps[steps.len() - 1].machines > problem.machines_max() + LOOKAHEAD {
            break;
        }
    }
    steps.retain(|step| step.budget <= problem.machines_max());
    let last = &steps[steps.len() - 1].found.score;
    let is_complete = !sweep.is_cancelled() && budget <= last_swept;
    if is_complete
        && sweep.every.is_some()
        && task.constraints.objective == Objective::Latency
        && last.keeps(&task.constraints)
    {
        bounds.latency_ns = last.latency_ns;
    }
    if problem.cores_max() > 1 {
        bounds.per_s = sweep.bounds_by_machines(problem.machines_max().min(last_swept), &bounds);
    } else if tightens && is_complete && !task.constraints.needs_latency() && !problem.machines.is_one_box {
        sweep.tighten(&mut bounds, last.per_s, budget);
    }
    let (count, undivided) = (steps.len(), undivided(relaxation, &steps));
    steps.retain(|step| step.found.shape.is_plain || is_worth(problem, task, &plain.score, &step.found.score));
    let mut frontiers = sweep.first.iter().flat_map(|first| &first.decomposition.frontiers);
    let ended = match frontiers.all(Frontier::is_complete) {
        _ if sweep.is_cancelled() => Stop::Time,
        false if sweep.whole.is_none() => Stop::Work,
        _ => Stop::LocalOptimum,
    };
    let is_exact = sweep.whole.is_some() || sweep.labels_max == 0;
    Some((Staircase { has_withheld: steps.len() < count, steps, bounds, ended, undivided }, !is_exact))
}

/// Lists the levels for a program that needs at least `fewest` machines. Very large levels are sampled at growing intervals.
pub(super) fn levels(fewest: u64) -> impl Iterator<Item = u64> {
    std::iter::successors(Some(0), move |level| {
        Some(level + 1 + if *level < fewest + SWEPT_MACHINES_MAX { 0 } else { level / 128 })
    })
}

/// Starts a new level from the last step, and offers the shapes of the latest steps with more partitions.
fn resume(best: &mut Best, steps: &[Step]) {
    best.found = steps.last().map(|step| step.found.clone());
    let mut recent: Vec<&Rc<Shape>> = steps.iter().rev().map(|step| &step.found.shape).collect();
    recent.dedup_by(|one, other| Rc::ptr_eq(one, other));
    recent.into_iter().take(RECENT).for_each(|shape| _ = best.offer(shape));
}

/// Returns whether a plan with helpers gains enough over the best one without.
pub(super) fn is_worth(problem: &Problem, task: &Task, plain: &Score, other: &Score) -> bool {
    let is_uncertain = problem.assumes_skew && !problem.machines.is_one_box;
    let helper_gain_min = if is_uncertain { HELPER_GAIN_MIN_WITH_ASSUMED_SKEW } else { HELPER_GAIN_MIN };
    match task.constraints.objective {
        _ if !plain.keeps(&task.constraints) => true,
        Objective::Latency => other.latency_ns * GAIN_MIN <= plain.latency_ns,
        _ if task.constraints.machine_gain_min > 0.0 => other.per_s >= plain.per_s * helper_gain_min,
        Objective::Throughput | Objective::Machines | Objective::Price => other.per_s >= plain.per_s * GAIN_MIN,
    }
}

/// Returns a plan without helpers that does little work.
fn without_helpers(relaxation: &Relaxation) -> Option<Plan> {
    cheapest(relaxation, 1.0, |host| !host.is_root)
}

/// Returns a plan with little work that runs as many operators as possible at partitioned helpers.
pub(super) fn at_partitions(relaxation: &Relaxation) -> Option<Plan> {
    cheapest(relaxation, 1e-3, |host| !host.is_root && !host.is_split)
}

/// Returns the plan that costs least without the avoided hosts, with each operator in one place. `pool` is the price at partitions.
fn cheapest(relaxation: &Relaxation, pool: f64, is_avoided: fn(&Host) -> bool) -> Option<Plan> {
    let (problem, mut mask) = (relaxation.problem, relaxation.possible.clone());
    let avoided =
        problem.sites.ids().filter(|site| problem.hosts.find(problem.sites[*site].host).is_some_and(is_avoided));
    mask.forbid(avoided.flat_map(|site| problem.ways(site)));
    let prices = &NsPrices { host: IdVec::filled(1.0, problem.hosts.len()), pool, machine: 0.0, cores: 1e-6 };
    let (prices, equal) = (relaxation.of_one_part(prices), relaxation.sharing.equal());
    loop {
        let mut plan = relaxation.plan(&relaxation.solve(&prices, &mask, &equal).way)?;
        if plan.is_cyclic(problem) {
            // A cycle can look cheap if each stream on it pays only a share of its input. At full price, no stream reads itself.
            plan = relaxation.plan(&relaxation.solve(&prices, &mask, &IdVec::filled(1.0, equal.len())).way)?;
        }
        let twice = relaxation.multiply_placed(&plan);
        if twice.is_empty() {
            return Some(plan);
        }
        twice.iter().for_each(|(stream, sites)| relaxation.pin(&mut mask, *stream, sites[0]));
    }
}

fn forms_of(relaxation: &Relaxation, plan: &Plan) -> Vec<Form> {
    plan.used().filter_map(|(site, way)| relaxation.problem.form(site, way)).collect()
}

impl<'a> Sweep<'a> {
    fn new(
        context: Context<'a>,
        interrupt: Option<&'a Interrupt>,
        labels_max: usize,
        (plain, best): (&Plan, &Best),
    ) -> Self {
        let (relaxation, problem) = (context.relaxation, context.relaxation.problem);
        let streams = problem.is_single.len();
        let labels_max =
            if streams < LARGE_STREAMS_MIN { labels_max * STREAMS_FULL / streams.max(STREAMS_FULL) } else { 0 };
        let channels = Channels::of(problem, |way| relaxation.possible.allows(way));
        let mut sweep = Self {
            context,
            interrupt,
            labels_max,
            channels,
            first: None,
            fixed: Vec::new(),
            apart: None,
            spread: None,
            whole: None,
            every: None,
        };
        if labels_max == 0 {
            sweep.first = sweep.decompose(&sweep.other_forms(&forms_of(relaxation, plain), true));
            return sweep;
        }
        // Latency and limits on cycles depend on paths, which costs do not record.
        let has_paths = context.has_delay || !problem.cycles.is_empty();
        let pruning = if has_paths { Pruning::Nothing } else { Pruning::Dominated };
        let all = (Partition::whole(problem), relaxation.possible.clone());
        sweep.whole = Decomposition::of(context, all, (pruning, labels_max), interrupt).map(Combinations::of);
        match &mut sweep.whole {
            None => {
                sweep.first = sweep.decompose(&BTreeSet::new());
                if sweep.is_too_large_fused() {
                    sweep.apart = sweep.cut_fused_apart();
                    let is_tied = sweep.apart.is_none();
                    sweep.spread = is_tied.then(|| at_partitions(relaxation)).flatten().map(|plan| best.shape(plan));
                }
            }
            Some(whole) if has_paths => {
                let count = whole.decomposition.frontiers.first().map_or(0, |it| it.placements.len());
                sweep.every = Some((0..count).filter_map(|pick| whole.shape(best, &[pick])).collect());
            }
            Some(_) => {}
        }
        sweep
    }

    /// Returns whether locations are fused, and the dynamic program had to discard placements.
    fn is_too_large_fused(&self) -> bool {
        let mut frontiers = self.first.iter().flat_map(|first| &first.decomposition.frontiers);
        self.context.relaxation.problem.hosts.entries().any(|(id, host)| host.process != id)
            && !frontiers.all(Frontier::is_complete)
    }

    fn cut_fused_apart(&self) -> Option<Combinations<'a>> {
        let (relaxation, problem) = (self.context.relaxation, self.context.relaxation.problem);
        let frontiers = &self.first.as_ref()?.decomposition.frontiers;
        // Fused helpers may tie all locations together again.
        let apart = Some(Partition::by_location(problem)).filter(|apart| apart.sites.len() > frontiers.len())?;
        self.solve(apart, relaxation.possible.clone())
    }

    fn is_cancelled(&self) -> bool {
        self.interrupt.is_some_and(Interrupt::is_cancelled)
    }

    /// Returns the other forms of the channels that `forms` use.
    fn other_forms(&self, forms: &[Form], with_rare: bool) -> BTreeSet<Form> {
        let is_rare = |form: &Form| self.context.relaxation.problem.is_rare[form.0];
        let forms: BTreeSet<&Form> = forms.iter().collect();
        let used = self.channels.forms.iter().filter(|all| all.iter().any(|form| forms.contains(form)));
        let used = used.filter(|all| with_rare || !all.iter().all(is_rare));
        used.flatten().filter(|form| !forms.contains(form)).copied().collect()
    }

    fn decompose(&self, excluded: &BTreeSet<Form>) -> Option<Combinations<'a>> {
        let relaxation = self.context.relaxation;
        let mut mask: Mask = relaxation.possible.clone();
        mask.forbid(excluded.iter().flat_map(|form| &self.channels.ways[form]).map(|(_, way)| *way));
        relaxation.cut(&mut mask);
        self.solve(Partition::by_domain(relaxation.problem), mask)
    }

    fn solve(&self, partition: Partition, mask: Mask) -> Option<Combinations<'a>> {
        let (relaxation, domains) = (self.context.relaxation, (partition, mask));
        let free = if relaxation.problem.scope_helpers.is_empty() { FREE } else { FREE_IN_SCOPES };
        let context = Context { free_ns: self.context.busy_ns * free, ..self.context };
        let effort = match relaxation.problem.is_single.len() {
            ..MEDIUM_STREAMS_MIN => (Pruning::Any, self.labels_max),
            _ => (Pruning::Similar, self.labels_max / 4),
        };
        Decomposition::of(context, domains, effort, self.interrupt).map(Combinations::of)
    }

    fn bound_per_s(&mut self, machines: usize) -> f64 {
        let decomposition = self.whole.as_mut().or(self.first.as_mut());
        decomposition.map_or(f64::INFINITY, |it| it.decomposition.bound_per_s(machines, 1))
    }

    /// Converts the `bounds` for each number of processes to those for each number of machines with several cores.
    fn bounds_by_machines(&mut self, machines_max: u64, bounds: &Bounds) -> Vec<f64> {
        let cores = self.context.relaxation.problem.cores_max();
        // Only separate domains show that the spare cores of one are of no use to another.
        let mut separate = self.whole.as_ref().and_then(|_| self.decompose(&BTreeSet::new()));
        let mut domains = separate.as_mut().or(self.first.as_mut()).map(|it| &mut it.decomposition);
        let bound = |machines: u64| {
            let own = domains.as_mut().map_or(f64::INFINITY, |it| it.bound_per_s(machines as usize, cores as usize));
            own.min(bounds.per_s(machines * cores))
        };
        (0..=machines_max).map(bound).collect()
    }

    /// Lowers the bounds up to `budget` if they are far above the `fastest` plan. It adds no step, so the plans stay independent of
    /// the budget.
    fn tighten(&mut self, bounds: &mut Bounds, fastest: f64, budget: u64) {
        let is_loose = fastest < bounds.per_s(budget) * (1.0 - LOOSE);
        let Some(first) = self.first.as_mut().filter(|_| is_loose && self.labels_max > 0) else { return };
        let per_s = fastest * (1.0 + MARGIN);
        let bound_per_s = first.decomposition.bound_above(per_s, budget as usize, self.labels_max, self.interrupt);
        bounds.per_s.iter_mut().take(budget as usize + 1).for_each(|known| *known = known.min(bound_per_s));
    }

    /// Offers the plans without helpers that solving the whole program has found.
    fn offer_plain(&mut self, best: &mut Best) {
        let problem = self.context.relaxation.problem;
        let Some(whole) = &mut self.whole else { return };
        let is_plain = |site: SiteId| problem.hosts.find(problem.sites[site].host).is_none_or(|host| host.is_root);
        let placements =
            whole.decomposition.frontiers.iter().flat_map(|frontier| frontier.placements.iter().enumerate());
        let plain = placements.filter(|(_, placement)| placement.fills.iter().all(|fill| is_plain(fill.site)));
        for pick in plain.map(|(pick, _)| pick).collect::<Vec<_>>() {
            whole.shape(best, &[pick]).into_iter().for_each(|shape| _ = best.offer(&shape));
        }
    }

    /// Offers new plans, and refines the best one by local search if it differs from the `last` step.
    fn improve(&mut self, best: &mut Best, last: &Score, (plain, bound_per_s): (&Plan, f64)) {
        self.offer(best, (plain, bound_per_s));
        if best.found.as_ref().is_some_and(|found| found.score != *last) {
            if best.per_s_to_beat() < bound_per_s * (1.0 - GAP_TOLERANCE) {
                best.climb(Aim::Balance);
            }
            best.climb(Aim::Simplify);
        }
    }

    /// Offers the candidate plans for the level of `best`. `bound_per_s` is an upper bound on the throughput at that level.
    fn offer(&mut self, best: &mut Best, (plain, bound_per_s): (&Plan, f64)) {
        if let Some(every) = &self.every {
            every.iter().for_each(|shape| _ = best.offer(shape));
            return;
        }
        self.spread.iter().for_each(|shape| _ = best.offer(shape));
        if let Some(apart) = &mut self.apart {
            let hosts = &self.context.relaxation.problem.hosts;
            let fused = hosts.entries().filter(|(id, host)| host.process != *id);
            let shared_max: u32 = fused.map(|(_, host)| host.members).sum();
            for shared in (0..=shared_max as usize).rev().take(SHARED_COUNTS) {
                apart.shared = shared;
                apart.offer(best);
            }
        }
        let Some(promise) = self.whole.as_mut().or(self.first.as_mut()).and_then(|it| it.offer(best)) else { return };
        self.fixed.iter_mut().filter_map(|(_, fixed)| fixed.as_mut()).for_each(|fixed| _ = fixed.offer(best));
        let [sent, received] = promise.forms.map(|forms| self.other_forms(&forms, false));
        if self.whole.is_some() || self.labels_max == 0 || sent == received {
            return;
        }
        let relaxation = self.context.relaxation;
        let of_plans = best.found.iter().map(|found| &found.shape.plan).chain([plain]);
        let of_plans: Vec<_> = of_plans.map(|plan| self.other_forms(&forms_of(relaxation, plan), false)).collect();
        for excluded in of_plans.into_iter().chain([sent, received]) {
            let is_short = best.per_s_to_beat() < promise.per_s.min(bound_per_s) * (1.0 - FORM_LOSS_MIN);
            if is_short && self.fixed.len() < FORMS_MAX && self.fixed.iter().all(|(known, _)| *known != excluded) {
                let mut fixed = self.decompose(&excluded);
                fixed.iter_mut().for_each(|fixed| _ = fixed.offer(best));
                self.fixed.push((excluded, fixed));
            }
        }
    }
}
