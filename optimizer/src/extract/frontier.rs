//! The frontier of one domain: for each number of instances, its best placements and an upper bound on its throughput.
//!
//! A row depends on the number of instances only, never on the budget. Rows are computed on demand.

use super::capacity::Capacity;
use super::cuts::Cuts;
use super::labels::{Placement, Pruning, Solution, solve};
use super::metric::{Axis, Cost};
use super::scope::{Half, Scope};
use super::sparse_tally::SparseTally;
use crate::goal::{Constraints, Interrupt};
use crate::problem::{HostId, Implementation, Problem};
use crate::score::Tally;
use std::cell::OnceCell;
use std::collections::BTreeMap;

/// The number of placements that a row keeps for each set of hosts, since coupling may favor the second best.
const ENTRIES_MAX: usize = 3;
/// The share of a row's best throughput below which a placement is not kept.
const ENTRY_SHARE_MIN: f64 = 0.85;
/// The number of extra messages up to which placements are distinguished by their delay.
pub(super) const DETOURS_MAX: u32 = 4;

/// A placement in a row.
#[derive(Clone, Copy, Debug)]
pub(super) struct Entry {
    /// The position in [`Frontier::placements`].
    pub placement: usize,
    /// The throughput with unpartitioned neighbors.
    pub per_s: f64,
    /// The approximate number of sequential messages beyond those of the placement with the least delay, or 0 if latency does not
    /// count.
    pub detours: u32,
}

/// The frontier for one number of instances.
#[derive(Clone, Debug, Default)]
pub(super) struct Row {
    pub bound_per_s: f64,
    /// The best placements, in descending order of throughput.
    pub entries: Vec<Entry>,
}

impl Row {
    /// Returns the fastest entry with at most `detours` extra messages.
    pub fn best(&self, detours: u32) -> Option<&Entry> {
        self.entries.iter().find(|entry| entry.detours <= detours)
    }
}

/// A summary of a cost that bounds its throughput in constant time.
struct Sketch {
    /// The largest load that partitioning does not reduce.
    fixed_ns: f64,
    /// The load that partitions share, over all members.
    divided_ns: f64,
    single_instances: usize,
    split_instances: usize,
    /// The number of single instances that may share their machines with partitions.
    shared_instances: usize,
    tally: OnceCell<SparseTally>,
}

pub(super) struct Frontier<'a> {
    scope: Scope<'a>,
    pub placements: Vec<Placement>,
    sketches: Vec<Sketch>,
    lower_bounds: Option<Vec<(Cost, Sketch)>>,
    /// The source of further placements, if the dynamic program was incomplete.
    cuts: Option<Cuts>,
    /// The greatest common divisor of the hosts' members.
    stride: usize,
    /// The delay of one exchange.
    detour_ns: f64,
    rows: Vec<Row>,
}

impl Sketch {
    /// Returns the tally, which `compute` provides on the first call.
    fn tally(&self, problem: &Problem, compute: impl FnOnce() -> Tally) -> Tally {
        self.tally.get_or_init(|| SparseTally::of(compute())).expand(problem)
    }

    fn of(scope: &Scope, cost: &Cost) -> Self {
        let problem = scope.metric.problem;
        let mut members: BTreeMap<HostId, usize> = BTreeMap::new();
        for host in scope.hosts(cost.hosts).map(|host| problem.hosts[host]) {
            let most = members.entry(host.process).or_default();
            *most = (*most).max(host.members as usize);
        }
        let instances = |is_split: bool| {
            members.iter().filter(|(host, _)| problem.hosts[**host].is_split == is_split).map(|(_, count)| count).sum()
        };
        let (mut fixed_ns, mut divided_ns) = (0.0f64, 0.0);
        for (slot, ns) in scope.metric.axes.iter().zip(&cost.ns).filter_map(|(axis, ns)| Some((axis.slot()?, *ns))) {
            match problem.slots[slot] {
                slot if slot.is_kept => {}
                slot if scope.metric.is_divided(slot) => divided_ns += ns * f64::from(problem.hosts[slot.host].members),
                _ => fixed_ns = fixed_ns.max(ns),
            }
        }
        let (single_instances, split_instances) = (instances(false), instances(true));
        let roots = members.keys().filter_map(|helper| members.get(problem.root_of.find(*helper)?));
        let shared_instances = roots.sum::<usize>().min(single_instances);
        Self { fixed_ns, divided_ns, single_instances, split_instances, shared_instances, tally: OnceCell::new() }
    }

    fn bound_per_s(&self, problem: &Problem, instances: usize) -> f64 {
        if instances < self.single_instances + self.split_instances {
            return 0.0;
        }
        let partitions = (instances - self.single_instances + self.shared_instances).max(1) as f64;
        1e9 * problem.machines.share / self.fixed_ns.max(self.divided_ns / partitions)
    }
}

/// Returns the positions of the sketches that fit `instances`, each with its bound, the highest first.
fn sorted_by_bound<'s>(
    problem: &Problem,
    sketches: impl Iterator<Item = &'s Sketch>,
    instances: usize,
) -> Vec<(f64, usize)> {
    let mut order: Vec<(f64, usize)> = sketches.map(|sketch| sketch.bound_per_s(problem, instances)).zip(0..).collect();
    order.retain(|(bound_per_s, _)| *bound_per_s > 0.0);
    order.sort_by(|one, other| other.0.total_cmp(&one.0));
    order
}

/// Returns the throughput of a tally with the given number of instances, if it exceeds `per_s`.
fn exceeding(problem: &Problem, tally: &Tally, instances: usize, per_s: f64) -> Option<f64> {
    if per_s > 0.0 {
        tally.parts_within(problem, 1e9 / per_s * problem.machines.share * (1.0 - 1e-9), instances as u64)?;
    }
    Some(tally.score_within(problem, &Constraints::THROUGHPUT, instances as u64).per_s).filter(|found| *found > per_s)
}

/// Returns an upper bound, no less than `per_s`, on the throughput of a scope with the given number of instances. Returns `None` if
/// that takes too many labels.
pub(super) fn bound_within(
    scope: &Scope,
    (per_s, instances): (f64, usize),
    labels_max: usize,
    interrupt: Option<&Interrupt>,
) -> Option<f64> {
    let (metric, capacity) = (&scope.metric, Capacity::of(scope, per_s, instances));
    let costs = solve(scope, Some(&capacity), (Pruning::Similar, labels_max), interrupt)?.lower_bounds?;
    Some(
        costs
            .iter()
            .fold(per_s, |best, cost| exceeding(metric.problem, &metric.tally(cost), instances, best).unwrap_or(best)),
    )
}

fn gcd(one: usize, other: usize) -> usize {
    if other == 0 { one } else { gcd(other, one % other) }
}

impl<'a> Frontier<'a> {
    pub fn of(scope: Scope<'a>, Solution { placements, lower_bounds, .. }: Solution, is_complete: bool) -> Self {
        let problem = scope.metric.problem;
        let cuts = (!is_complete).then(|| Cuts::of(&scope));
        let sketched = |cost: Cost| {
            let sketch = Sketch::of(&scope, &cost);
            (cost, sketch)
        };
        let lower_bounds = lower_bounds.map(|costs| costs.into_iter().map(sketched).collect());
        let stride = scope.metric.hosts.iter().map(|host| problem.hosts[*host].members as usize).fold(0, gcd).max(1);
        let fills = scope.sites.iter().flat_map(|site| &site.alternatives).filter_map(|alternative| alternative.fill);
        let moves = fills.filter(|fill| problem.means(fill.way) == Implementation::Move);
        let detour_ns = moves.map(|fill| problem.delay(fill.way).0).fold(f64::MIN_POSITIVE, f64::max);
        Self { scope, placements, sketches: Vec::new(), lower_bounds, cuts, stride, detour_ns, rows: Vec::new() }
    }

    /// Returns whether the dynamic program discarded nothing.
    pub fn is_complete(&self) -> bool {
        self.cuts.is_none()
    }

    /// Returns whether the domain has processes. A domain of clients has none.
    pub(crate) fn has_hosts(&self) -> bool {
        !self.scope.metric.hosts.is_empty()
    }

    /// Returns a lower bound on the CPU time of all instances together, if they share one machine.
    pub(crate) fn least_total_ns(&self) -> f64 {
        let (problem, axes) = (self.scope.metric.problem, &self.scope.metric.axes);
        let counts = |axis: &Axis| matches!(axis, Axis::Total(slot) if !problem.slots[*slot].is_kept);
        let total_ns = |cost: &Cost| cost.ns.iter().zip(axes).filter(|(_, axis)| counts(axis)).map(|(ns, _)| ns).sum();
        self.lower_bounds.iter().flatten().map(|(cost, _)| total_ns(cost)).reduce(f64::min).unwrap_or(0.0)
    }

    /// Returns the row for at most `instances` instances.
    pub fn row(&mut self, instances: usize) -> &Row {
        while self.rows.len() <= instances / self.stride {
            let count = self.rows.len();
            if let Some(cuts) = &self.cuts
                && (count > 0) == self.has_hosts()
            {
                self.placements.extend(cuts.placements(&self.scope, count.max(1)));
            }
            let new = self.placements[self.sketches.len()..].iter();
            self.sketches.extend(new.map(|placement| Sketch::of(&self.scope, &placement.cost)));
            let row =
                Row { bound_per_s: self.bound_per_s(count * self.stride), entries: self.entries(count * self.stride) };
            self.rows.push(row);
        }
        &self.rows[instances / self.stride]
    }

    /// Returns the row for so many `machines`, each of which runs at most `cores` instances of one member, or as many as the domain may use.
    pub(crate) fn row_on(&mut self, machines: usize, cores: usize) -> &Row {
        let metric = &self.scope.metric;
        let usable =
            || metric.hosts.iter().map(|host| metric.problem.usable_cores_of(*host) as usize).max().unwrap_or(1);
        let cores = if cores > 1 { cores.min(usable()) } else { 1 };
        self.row(machines / self.stride * self.stride * cores)
    }

    /// Returns the entries for `instances`, and for one step more and fewer.
    pub(crate) fn entries_near(&mut self, instances: usize) -> Vec<Entry> {
        let counts = [instances, instances + self.stride, instances.saturating_sub(self.stride)];
        let mut entries: Vec<Entry> = Vec::new();
        for count in counts {
            for entry in &self.row(count).entries {
                match entries.iter_mut().find(|known| known.placement == entry.placement) {
                    Some(known) => known.per_s = known.per_s.max(entry.per_s),
                    None => entries.push(*entry),
                }
            }
        }
        entries
    }

    /// Returns a few placements that reach `per_s` with `instances` and do less work than `current`, in ascending order of work.
    pub(crate) fn leaner(&self, current: usize, instances: usize, per_s: f64) -> Vec<usize> {
        let problem = self.scope.metric.problem;
        let work = |position: &usize| self.placements[*position].cost.work;
        let mut leaner: Vec<usize> =
            (0..self.sketches.len()).filter(|position| work(position) < work(&current)).collect();
        leaner.retain(|position| self.sketches[*position].bound_per_s(problem, instances) >= per_s);
        leaner.sort_by_key(work);
        let reaches = |position: &usize| {
            let tally = self.sketches[*position].tally(problem, || self.tally(&self.placements[*position]));
            tally.parts_within(problem, 1e9 / per_s * problem.machines.share, instances as u64).is_some()
        };
        leaner.into_iter().filter(reaches).take(ENTRIES_MAX).collect()
    }

    fn bound_per_s(&self, instances: usize) -> f64 {
        let Some(bounds) = &self.lower_bounds else { return f64::INFINITY };
        let metric = &self.scope.metric;
        let mut best = self.rows.last().map_or(0.0, |row| row.bound_per_s);
        for (promise, position) in sorted_by_bound(metric.problem, bounds.iter().map(|(_, sketch)| sketch), instances) {
            if promise <= best {
                break;
            }
            let (cost, sketch) = &bounds[position];
            let tally = &sketch.tally(metric.problem, || metric.tally(cost));
            best = exceeding(metric.problem, tally, instances, best).unwrap_or(best);
        }
        best
    }

    fn entries(&self, instances: usize) -> Vec<Entry> {
        let problem = self.scope.metric.problem;
        let has_delay = self.scope.metric.axes.last() == Some(&Axis::Delay);
        let delay_ns = |placement: &Placement| placement.cost.ns.last().copied().filter(|_| has_delay).unwrap_or(0.0);
        let least_ns = self.placements.iter().map(delay_ns).fold(f64::INFINITY, f64::min);
        let mut groups: BTreeMap<(u64, u32), Vec<Entry>> = BTreeMap::new();
        let mut best = [0.0f64; DETOURS_MAX as usize + 1];
        for (promise, position) in sorted_by_bound(problem, self.sketches.iter(), instances) {
            let placement = &self.placements[position];
            let detours = (((delay_ns(placement) - least_ns) / self.detour_ns).round() as u32).min(DETOURS_MAX);
            let group = groups.entry((placement.cost.hosts, detours)).or_default();
            let last = group.get(ENTRIES_MAX - 1).map_or(0.0, |entry| entry.per_s);
            let needed = last.max(best[detours as usize] * ENTRY_SHARE_MIN);
            if promise <= needed {
                continue;
            }
            let tally = &self.sketches[position].tally(problem, || self.tally(placement));
            let Some(per_s) = exceeding(problem, tally, instances, needed) else { continue };
            group.insert(
                group.partition_point(|entry| entry.per_s >= per_s),
                Entry { placement: position, per_s, detours },
            );
            group.truncate(ENTRIES_MAX);
            best[detours as usize..].iter_mut().for_each(|best| *best = best.max(per_s));
        }
        let mut entries: Vec<Entry> = groups.into_values().flatten().collect();
        let work = |entry: &Entry| self.placements[entry.placement].cost.work;
        entries.sort_by(|one, other| other.per_s.total_cmp(&one.per_s).then(work(one).cmp(&work(other))));
        entries
    }

    /// Returns the exact load of a placement within the domain.
    fn tally(&self, placement: &Placement) -> Tally {
        let metric = &self.scope.metric;
        let mut tally = Tally::new(metric.problem);
        for fill in &placement.fills {
            if fill.half != Half::Sending {
                tally.count(metric.problem, fill.site, true);
            }
            let amounts = metric.problem.amounts(fill.way).iter();
            for amount in amounts.filter(|amount| fill.half != Half::Closing && metric.contains(amount.slot)) {
                tally.hottest_ns[amount.slot] += amount.hottest_ns;
                tally.total_ns[amount.slot] += amount.total_ns;
            }
        }
        tally
    }
}
