//! Scoring: chooses the numbers of partitions for a placement, predicts its throughput, and ranks plans.
//!
//! A *host* is a root process or a helper. A [`Tally`] sums the costs of the chosen nodes by *slot*, which holds the costs of one
//! host that scale alike with the numbers of partitions. Scoring then bisects on the load of the busiest instance, to find the
//! lowest limit whose partitions fit the machine budget.

mod partitions;
mod processes;
mod sizing;

use crate::goal::{Constraints, Objective};
use crate::limits::MACHINES_DEFAULT;
use crate::problem::{HostId, Id, IdVec, Plan, Problem, SiteId, Slot, SlotId, WayId};
pub use processes::Processes;
use sizing::Sizing;

/// The figures by which extraction compares plans.
#[derive(Clone, Debug, PartialEq)]
pub struct Score {
    /// The throughput in units of workload per second, or 0 if the plan does not fit the budget.
    pub per_s: f64,
    /// The total number of machines, if each has one core.
    pub machines: u64,
    /// The median latency from request to response at low load, or 0 if the goal does not depend on it.
    pub latency_ns: f64,
    /// The CPU time of all instances per unit of workload.
    pub total_ns: f64,
    /// The complexity of the plan. Among otherwise equal plans, the simplest wins.
    pub tie_break_cost: u64,
    /// The number of partitions of each host, or 0 if the plan does not use it.
    pub parts: IdVec<HostId, u32>,
    /// The helpers whose first partition shares a machine with the root process.
    pub with_root: Vec<HostId>,
    /// The CPU time of the busiest instance of each host's process per unit of workload, including a root process on the same machine.
    pub loads_ns: IdVec<HostId, f64>,
    /// The host that limits the throughput.
    pub bottleneck: HostId,
}

/// A sort key that puts the best plan first: the violation of the constraints, then the figures in order of priority.
pub type Rank = (i64, [i64; 5]);

impl Score {
    /// Returns the sort key of the plan under `constraints`. Figures that differ only by rounding errors are equal.
    pub fn rank(&self, constraints: &Constraints) -> Rank {
        let (slow, machines) = (-fixed_log(self.per_s), self.machines as i64);
        let (work, complexity) = (fixed_log(self.total_ns), self.tie_break_cost as i64);
        let figures = match constraints.objective {
            Objective::Throughput => [slow, machines, work, complexity, 0],
            Objective::Latency => [fixed_log(self.latency_ns), slow, machines, work, complexity],
            Objective::Machines | Objective::Price => [machines, slow, work, complexity, 0],
        };
        (self.violation(constraints), figures)
    }

    /// Returns the logarithm of the gain that the plan's machines must provide, minus that of its throughput. Lower is better.
    pub(crate) fn machine_penalty(&self, constraints: &Constraints) -> i64 {
        let (machines, usual) = (self.machines as f64, f64::from(MACHINES_DEFAULT));
        let counted = if machines <= usual { machines } else { usual * (1.0 + (machines / usual).ln()) };
        fixed_log((1.0 + constraints.machine_gain_min).powf(counted)) - fixed_log(self.per_s)
    }

    /// Returns the factor by which the plan violates `constraints`, as a fixed-point logarithm. It is 0 if the plan meets them.
    fn violation(&self, constraints: &Constraints) -> i64 {
        let over = |figure: f64, most: f64| if figure > most { fixed_log(figure / most).max(1) } else { 0 };
        if self.per_s == 0.0 {
            return i64::MAX;
        }
        over(1e9 / self.per_s, constraints.period_ns_max) + over(self.latency_ns, constraints.latency_ns_max)
    }

    /// Returns whether the plan meets all `constraints`.
    pub fn keeps(&self, constraints: &Constraints) -> bool {
        self.violation(constraints) == 0
    }
}

/// Returns the natural logarithm in billionths. Unlike a comparison with a tolerance, this gives a total order.
fn fixed_log(figure: f64) -> i64 {
    if figure > 0.0 { (figure.ln() * 1e9).round() as i64 } else { i64::MIN / 4 }
}

/// The costs of a plan or a partial plan, summed by slot.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    /// The CPU time at the busiest member.
    pub hottest_ns: IdVec<SlotId, f64>,
    /// The CPU time summed over all members.
    pub total_ns: IdVec<SlotId, f64>,
    /// The number of filled sites at each host.
    pub sites: IdVec<HostId, u32>,
    /// The sum of the tie-break costs of the filled sites.
    pub tie_break_cost: u64,
    /// A lower bound on the time per unit of workload that holds for any number of partitions.
    pub period_ns_min: f64,
}

/// The load of the busiest member of one process.
#[derive(Clone, Copy, Debug, Default)]
struct Load {
    fixed_ns: f64,
    divisible_ns: f64,
    /// The work that keys distribute. `divisible_ns` includes it, multiplied by the imbalance of the partitions.
    keyed_ns: f64,
    total_ns: f64,
}

impl Load {
    /// Returns the load of one instance if there are `parts` partitions.
    fn instance_ns(&self, parts: u32) -> f64 {
        self.fixed_ns + self.divisible_ns / f64::from(parts.max(1))
    }
}

impl Tally {
    /// Creates an empty tally.
    pub fn new(problem: &Problem) -> Self {
        let slots = problem.slots.len();
        Self {
            hottest_ns: IdVec::filled(0.0, slots),
            total_ns: IdVec::filled(0.0, slots),
            sites: IdVec::filled(0, problem.hosts.len()),
            tie_break_cost: 0,
            period_ns_min: 0.0,
        }
    }

    /// Sums the costs of a plan.
    pub fn of(problem: &Problem, plan: &Plan) -> Self {
        let mut tally = Self::new(problem);
        plan.used().for_each(|(site, way)| tally.add(problem, site, way));
        tally
    }

    /// Counts a site as filled, or as no longer filled, without changing the costs in the slots.
    pub fn count(&mut self, problem: &Problem, site: SiteId, is_filled: bool) {
        let site = &problem.sites[site];
        let tie_break_cost = u64::from(site.tie_break_cost);
        self.tie_break_cost =
            if is_filled { self.tie_break_cost + tie_break_cost } else { self.tie_break_cost - tie_break_cost };
        if let Some(sites) = self.sites.find_mut(site.host) {
            *sites = if is_filled { *sites + 1 } else { *sites - 1 };
        }
    }

    /// Adds the costs of filling `site` with the choice `way`.
    pub fn add(&mut self, problem: &Problem, site: SiteId, way: WayId) {
        self.count(problem, site, true);
        for amount in problem.amounts(way) {
            self.hottest_ns[amount.slot] += amount.hottest_ns;
            self.total_ns[amount.slot] += amount.total_ns;
        }
    }

    /// Reverts [`Self::add`].
    pub fn remove(&mut self, problem: &Problem, site: SiteId, way: WayId) {
        self.count(problem, site, false);
        for amount in problem.amounts(way) {
            self.hottest_ns[amount.slot] -= amount.hottest_ns;
            self.total_ns[amount.slot] -= amount.total_ns;
        }
    }

    /// Returns the number of members of each host's process. It is 0 for unused hosts, and for those that run in another host's process.
    pub(crate) fn members(&self, problem: &Problem) -> IdVec<HostId, u32> {
        let mut members = IdVec::filled(0, problem.hosts.len());
        for (host, _) in problem.hosts.iter().zip(&self.sites).filter(|(_, sites)| **sites > 0) {
            let of_process = &mut members[host.process];
            *of_process = host.members.max(*of_process);
        }
        members
    }

    /// Returns the load of each host, given its number of partitions and one unit of workload every `period_ns`.
    fn loads(&self, problem: &Problem, parts: &IdVec<HostId, u32>, period_ns: f64) -> IdVec<HostId, Load> {
        let mut loads = IdVec::filled(Load::default(), parts.len());
        // Most slots are empty.
        for (position, _) in self.total_ns.entries().filter(|(_, total_ns)| **total_ns != 0.0) {
            let slot = &problem.slots[position];
            self.add_to_load(problem, &mut loads[problem.hosts[slot.host].process], (position, slot), parts, period_ns);
            if let Some(gateway) = problem.gateway_of(slot) {
                self.add_to_gateway(problem, (gateway, &mut loads[gateway]), position, parts, period_ns);
            }
        }
        loads
    }

    /// Adds the other end of a slot's calls to the load of the gateway. Each instance is one of the clients that the slot pays for.
    fn add_to_gateway(
        &self,
        problem: &Problem,
        (gateway, load): (HostId, &mut Load),
        slot: SlotId,
        parts: &IdVec<HostId, u32>,
        period_ns: f64,
    ) {
        if self.sites[gateway] > 0 {
            let mut calls = Load::default();
            self.add_to_load(problem, &mut calls, (slot, &problem.slots[slot]), parts, period_ns);
            load.fixed_ns += calls.total_ns / problem.clients;
            load.total_ns += calls.total_ns / problem.clients * f64::from(parts[gateway].max(1));
        }
    }

    /// Adds the cost of one slot to the load of its process.
    fn add_to_load(
        &self,
        problem: &Problem,
        load: &mut Load,
        (position, slot): (SlotId, &Slot),
        parts: &IdVec<HostId, u32>,
        period_ns: f64,
    ) {
        let parts_of = |host: HostId| f64::from(parts[host].max(1));
        let own = parts_of(slot.host);
        let copies = if slot.each_part_of == HostId::NONE { 1.0 } else { parts_of(slot.each_part_of) };
        let mut times = copies * if slot.is_kept { -1.0 / own } else { 1.0 };
        if let Some(shared) = slot.shared {
            times *= shared.apart(slot.host, own);
            let each_ns = self.hottest_ns[position] * times / if slot.every_part { 1.0 } else { own };
            times *= shared.left(each_ns, shared.others(slot.host, parts_of), period_ns);
        }
        if slot.every_part {
            load.fixed_ns += self.hottest_ns[position] * times;
            load.total_ns += self.total_ns[position] * times * own;
        } else {
            let keys = problem.keys.find(slot.host).filter(|_| slot.shared.is_none());
            let imbalance = keys.map_or(1.0, |keys| keys.imbalance(parts[slot.host]));
            load.divisible_ns += self.hottest_ns[position] * times * imbalance;
            load.keyed_ns += keys.map_or(0.0, |_| self.hottest_ns[position] * times);
            load.total_ns += self.total_ns[position] * times;
        }
    }

    /// Returns the fewest partitions with which no instance is busy for more than `limit_ns`, and the cores of a shared machine suffice.
    ///
    /// Returns `None` if that takes more than `instances_max` machines.
    pub(crate) fn parts_within(
        &self,
        problem: &Problem,
        limit_ns: f64,
        instances_max: u64,
    ) -> Option<IdVec<HostId, u32>> {
        self.sizing_within(problem, limit_ns, instances_max).map(|sizing| sizing.parts)
    }

    fn sizing_within(&self, problem: &Problem, limit_ns: f64, instances_max: u64) -> Option<Sizing> {
        let members = self.members(problem);
        let fewest = self.fewest_parts(problem, &members);
        self.parts_from(problem, (&members, fewest), limit_ns, instances_max)
    }

    /// Returns the total number of instances, given the number of partitions of each host.
    pub fn instances(&self, problem: &Problem, parts: &IdVec<HostId, u32>) -> u64 {
        instances(parts, &self.members(problem))
    }

    /// Returns for each host the CPU time of the busiest instance of its process per unit of workload.
    ///
    /// One unit arrives every `period_ns`. If all instances share one machine, an additional last entry has the load of its cores.
    pub fn loads_ns(&self, problem: &Problem, parts: &IdVec<HostId, u32>, period_ns: f64) -> IdVec<HostId, f64> {
        let loads = self.loads(problem, parts, period_ns);
        let cores = problem.machines.is_one_box.then(|| cores_ns(problem, &loads));
        hottest_ns(&loads, parts).chain(cores).collect()
    }

    /// Returns the lowest load limit that `sizing` meets, given that it meets `limit_ns`.
    fn least_limit_ns(&self, problem: &Problem, sizing: &Sizing, mut limit_ns: f64) -> f64 {
        /// The relative difference up to which two limits count as equal.
        const SAME: f64 = 1e-11;
        let most = |loads_ns: &[f64]| loads_ns.iter().copied().fold(0.0, f64::max);
        let loads_within = |limit_ns: f64| {
            let loads = self.loads(problem, &sizing.parts, limit_ns / problem.machines.share);
            let mut loads_ns = sizing.hottest_ns(problem, &loads);
            if problem.machines.is_one_box {
                loads_ns.push(cores_ns(problem, &loads));
            }
            loads_ns
        };
        let mut loads_ns = loads_within(limit_ns);
        loop {
            let next_ns = most(&loads_ns);
            // Without shared system calls, the load per unit of workload does not depend on the rate.
            if next_ns >= limit_ns * (1.0 - SAME) || !problem.shares_calls() {
                return next_ns.min(limit_ns);
            }
            // As the period shrinks, more messages share a system call, so each load is concave in the limit. Below two limits,
            // it is therefore at most the value of the secant through them.
            let next_loads_ns = loads_within(next_ns);
            let line = |(one, other): (&f64, &f64)| {
                let slope = (one - other) / (limit_ns - next_ns);
                if slope < 1.0 { (other - slope * next_ns) / (1.0 - slope) } else { next_ns }
            };
            let crossing_ns = loads_ns.iter().zip(&next_loads_ns).map(line).fold(0.0, f64::max).min(next_ns);
            let crossing_loads_ns = loads_within(crossing_ns);
            if crossing_ns >= next_ns * (1.0 - SAME) || most(&crossing_loads_ns) > crossing_ns * (1.0 + SAME) {
                return next_ns;
            }
            (limit_ns, loads_ns) = (crossing_ns, crossing_loads_ns);
        }
    }

    /// Returns the best sizing for `constraints` and the load of its busiest instance, or `None` if there are not enough machines.
    fn best_sizing(
        &self,
        problem: &Problem,
        constraints: &Constraints,
        mut instances_max: u64,
    ) -> Option<(Sizing, f64)> {
        /// The relative difference up to which two limits count as equal.
        const SAME: f64 = 1e-11;
        /// The ratio of two limits below which few distinct sizings lie between them.
        const NEAR: f64 = 1.1;
        if matches!(constraints.objective, Objective::Machines | Objective::Price) {
            let asked_ns = constraints.period_ns_max * problem.machines.share;
            if let Some(sizing) = self.sizing_within(problem, asked_ns, instances_max) {
                instances_max = sizing.machines(&self.members(problem));
            }
        }
        let members = self.members(problem);
        let fewest = self.fewest_parts(problem, &members);
        let loads = self.loads(problem, &fewest, 0.0);
        let most_parts = |host: HostId| if problem.hosts[host].is_split { instances_max as u32 } else { 1 };
        let least = loads.entries().map(|(host, load)| load.instance_ns(most_parts(host)));
        let cores_ns = if problem.machines.is_one_box { cores_ns(problem, &loads) } else { 0.0 };
        let mut low = least.fold(cores_ns, f64::max).max(self.period_ns_min * problem.machines.share);
        if let Some(sizing) = self.sizing_within(problem, low, instances_max) {
            return Some((sizing, low));
        }
        let mut high = self.loads_ns(problem, &fewest, f64::MAX).iter().copied().fold(low, f64::max);
        let mut best = self.parts_from(problem, (&members, fewest), high, instances_max)?;
        // The sizing is a step function of the limit, so bisection soon isolates one step. That is optimal if no limit just below
        // it is feasible.
        let mut was_below = true;
        while high > low * (1.0 + SAME) {
            high = self.least_limit_ns(problem, &best, high).max(low);
            was_below = !was_below && high < low * NEAR;
            let next = if was_below { high * (1.0 - SAME) } else { f64::midpoint(low, high) };
            // A lower limit never needs fewer partitions.
            match self.parts_from(problem, (&members, best.parts.clone()), next, instances_max) {
                Some(sizing) => (high, best) = (next, sizing),
                None if was_below => break,
                None => low = next,
            }
        }
        Some((best, high))
    }

    /// Returns the score of the plan, without its latency.
    pub fn score(&self, problem: &Problem, constraints: &Constraints) -> Score {
        self.score_within(problem, constraints, problem.machines.instances_max.into())
    }

    /// Returns the score of the plan on at most `instances_max` machines, without its latency.
    pub(crate) fn score_within(&self, problem: &Problem, constraints: &Constraints, instances_max: u64) -> Score {
        let best = self.best_sizing(problem, constraints, instances_max);
        let feasible = best.is_some();
        let members = self.members(problem);
        let (sizing, busy_ns) = best.unwrap_or_else(|| (Sizing::apart(IdVec::filled(0, members.len())), 0.0));
        let loads = self.loads(problem, &sizing.parts, busy_ns / problem.machines.share);
        let loads_ns = sizing.hottest_ns(problem, &loads);
        let total_ns: f64 = loads.iter().map(|load| load.total_ns).sum();
        let hottest = first_maximum(loads_ns.iter().copied());
        let mut busy_ns = loads_ns.find(hottest).copied().unwrap_or(0.0);
        let mut bottleneck = hottest;
        if problem.machines.is_one_box && cores_ns(problem, &loads) > busy_ns {
            busy_ns = cores_ns(problem, &loads);
            bottleneck = first_maximum(loads.iter().map(|load| load.total_ns));
        }
        let period_ns = (busy_ns / problem.machines.share).max(self.period_ns_min);
        let per_s = if period_ns > 0.0 { 1e9 / period_ns } else { f64::INFINITY };
        Score {
            per_s: if feasible { per_s } else { 0.0 },
            machines: sizing.machines(&members),
            latency_ns: 0.0,
            total_ns,
            tie_break_cost: self.tie_break_cost,
            parts: sizing.parts,
            with_root: sizing.with_root,
            loads_ns,
            bottleneck,
        }
    }
}

/// Returns the CPU time of the busiest instance of each process.
fn hottest_ns(loads: &[Load], parts: &[u32]) -> impl Iterator<Item = f64> {
    loads.iter().zip(parts).map(|(load, parts)| load.instance_ns(*parts))
}

/// Returns the load of all cores of a shared machine, as the CPU time of one instance with the same utilization.
fn cores_ns(problem: &Problem, loads: &[Load]) -> f64 {
    let total_ns: f64 = loads.iter().map(|load| load.total_ns).sum();
    total_ns * problem.machines.share / problem.machines.cores
}

fn instances(parts: &[u32], members: &[u32]) -> u64 {
    parts.iter().zip(members).map(|(parts, members)| u64::from(*parts) * u64::from(*members)).sum()
}

fn first_maximum(values: impl Iterator<Item = f64>) -> HostId {
    let larger = |best: (usize, f64), next: (usize, f64)| if next.1 > best.1 { next } else { best };
    values.enumerate().reduce(larger).map_or(HostId::new(0), |(position, _)| HostId::new(position))
}
