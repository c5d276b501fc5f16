//! A lower bound on the *period*, the time per unit of workload, by Lagrangian relaxation with multiplicative weights. It takes linear
//! time, and is the fallback where a fault domain is too large for the bound of [`extract`](crate::extract).
//!
//! A plan is as slow as its busiest instance. That is a maximum over many processes, which does not decompose by subterm. So every
//! *resource* gets a price instead: each unpartitioned process, the machines that are left for partitions (the *pool*), all machines,
//! and all cores. For fixed prices the cost of a plan is a sum over its ways, and one pass finds the cheapest way to fill every site
//! ([`relaxation`](crate::relaxation)).
//!
//! This bounds every plan. In a period `T`, a plan can use at most `T` times the capacity of each resource. Its priced work is
//! therefore at most `T` times the priced capacity, so `T` is at least the least priced work divided by the priced capacity. That holds
//! for all prices. Numbers of partitions are relaxed to fractions.
//!
//! Good prices make the bound tight. Each round multiplies the price of each resource by a factor that is exponential in its use by the
//! cheapest plan. Then each resource is priced alone, and the least work of each fault domain is rounded up to whole machines
//! (`bound/whole.rs`).

mod whole;

use crate::problem::{ConsumerId, HostId, Id, IdVec, Plan, Problem, Slot, SlotId};
use crate::relaxation::{Mask, NsPrices, Relaxation, Table};
use crate::score::Tally;

/// The number of visited ways after which no further round starts.
const BOUND_WORK_MAX: u64 = 4_000_000;
/// The number of rounds that run regardless of that limit.
const BOUND_ROUNDS_MIN: usize = 6;
/// The learning rate for shares.
const SHARE_STEP: f64 = 0.3;
/// The learning rate for a known plan. It is high because the consumers in that plan are likely to be in the best plan too.
const KNOWN_STEP: f64 = 6.0;

/// Limits on the effort for computing a bound.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Effort {
    /// The number of rounds of multiplicative weights.
    pub rounds: usize,
    /// The number of further rounds for each resource alone.
    pub tightening_rounds: usize,
    /// The number of consecutive rounds without a better bound after which the iteration stops.
    pub idle_rounds_max: usize,
}

impl Effort {
    /// The effort of a thorough search, as with `--prove`.
    pub const FULL: Self = Self { rounds: 200, tightening_rounds: 40, idle_rounds_max: usize::MAX };
    /// The default effort, which gives a slightly weaker bound.
    pub(crate) const BRIEF: Self = Self { rounds: 60, tightening_rounds: 10, idle_rounds_max: 12 };
}

/// The Lagrange multipliers from which a bound follows: the prices of resources, and the shares of streams with several consumers.
#[derive(Clone, Debug, PartialEq)]
pub struct Multipliers {
    /// The prices.
    pub prices: NsPrices,
    /// For each consumer, its share of the cost of the stream that it reads.
    pub shares: IdVec<ConsumerId, f64>,
}

/// A bound with the multipliers that produced it.
pub struct Bound {
    /// A lower bound on the period of every plan, or 0 if no resource limits it.
    pub period_ns: f64,
    /// The multipliers from which the bound follows, unless a cycle determines it.
    pub proof: Multipliers,
    /// The multipliers that give the highest bound without rounding to whole machines.
    pub multipliers: Multipliers,
    /// The best multipliers for each resource that was priced alone. The first are those for all machines.
    pub of_one: Vec<Multipliers>,
    /// The cheapest plans of the rounds of multiplicative weights, without consecutive duplicates.
    pub plans: Vec<Plan>,
}

/// The best multipliers so far.
#[derive(Clone)]
struct Best {
    period_ns: f64,
    multipliers: Multipliers,
}

/// A counter of the rounds that have not improved the bound.
struct Progress {
    bound_ns: f64,
    idle_rounds: usize,
    idle_rounds_max: usize,
}

impl Progress {
    fn of(idle_rounds_max: usize) -> Self {
        Self { bound_ns: 0.0, idle_rounds: 0, idle_rounds_max }
    }

    /// Records a round that ended with the bound `bound_ns`. Returns whether too many consecutive rounds have failed to improve it.
    fn has_stalled(&mut self, bound_ns: f64) -> bool {
        /// The least relative increase that counts as an improvement.
        const STEP: f64 = 1e-3;
        self.idle_rounds += 1;
        if bound_ns > self.bound_ns * (1.0 + STEP) {
            (self.bound_ns, self.idle_rounds) = (bound_ns, 0);
        }
        self.idle_rounds > self.idle_rounds_max
    }
}

/// The weight with which a slot uses a resource.
#[derive(Clone, Copy, Debug)]
pub struct Weight {
    /// The use per nanosecond at the hottest member.
    pub hottest: f64,
    /// The use per nanosecond summed over all members.
    pub total: f64,
}

/// The priced resources. They are numbered in this order: one for each host (used only for unpartitioned processes), the pool of
/// machines that are left for partitions, all machines, and all cores.
pub struct Resources<'a> {
    relaxation: &'a Relaxation<'a>,
    /// The number of machines that every plan has for unpartitioned hosts, and that no partition can use. Root processes may share theirs.
    reserved: f64,
    /// For each slot, the resources that it uses, each with a lower bound on that use as a fraction of the capacity.
    of_slots: IdVec<SlotId, Vec<(u32, Weight)>>,
}

impl<'a> Resources<'a> {
    /// Returns the resources of a problem.
    pub fn of(relaxation: &'a Relaxation<'a>) -> Self {
        let certain = relaxation.problem.machines_certain(&relaxation.order) as f64;
        let reserved = if relaxation.problem.root_of.is_empty() { certain } else { 0.0 };
        let mut resources = Self { relaxation, reserved, of_slots: IdVec::default() };
        resources.of_slots = resources.weights();
        resources
    }

    fn problem(&self) -> &'a Problem {
        self.relaxation.problem
    }

    fn hosts(&self) -> usize {
        self.problem().hosts.len()
    }

    /// Returns the number of machines that are left for partitions.
    fn pool(&self) -> f64 {
        (f64::from(self.problem().machines.instances_max) - self.reserved).max(0.0)
    }

    fn binds(&self, resource: usize) -> bool {
        let problem = self.problem();
        match resource.checked_sub(self.hosts()) {
            None => {
                let host = HostId::new(resource);
                !problem.hosts[host].is_split && problem.hosts[host].process == host
            }
            Some(0) => self.pool() > 0.0,
            Some(1) => true,
            Some(_) => problem.machines.is_one_box,
        }
    }

    /// Returns the resources that can limit the throughput.
    pub fn binding(&self) -> Vec<usize> {
        (0..self.hosts() + 3).filter(|resource| self.binds(*resource)).collect()
    }

    /// Converts one weight per resource to prices.
    pub fn prices(&self, weights: &[f64]) -> NsPrices {
        let (host, rest) = weights.split_at(self.hosts());
        NsPrices { host: host.to_vec().into(), pool: rest[0], machine: rest[1], cores: rest[2] }
    }

    /// Returns prices that are 1 for `resource` and 0 for all others.
    pub(crate) fn prices_of_one(&self, resource: usize) -> NsPrices {
        let mut weights = vec![0.0; self.hosts() + 3];
        weights[resource] = 1.0;
        self.prices(&weights)
    }

    /// Returns the priced capacity of all resources per unit of time.
    fn capacity(&self, prices: &NsPrices) -> f64 {
        let machines = self.problem().machines;
        let all = f64::from(machines.instances_max);
        machines.share * (prices.host.iter().sum::<f64>() + prices.pool * self.pool() + prices.machine * all)
            + prices.cores * machines.cores
    }

    /// Returns the cheapest way to fill every site, and the resulting lower bound on the period. That is infinite if there is no plan.
    pub fn solve(&self, multipliers: &Multipliers, mask: &Mask) -> (Table, f64) {
        let (table, least) = self.cheapest(multipliers, mask);
        (table, self.period_ns(&multipliers.prices, least))
    }

    /// Returns the lower bound on the period that follows if every plan costs at least `least`.
    pub(crate) fn period_ns(&self, prices: &NsPrices, least: f64) -> f64 {
        (least / self.capacity(prices)).max(0.0)
    }

    /// Returns the cheapest way to fill every site, and a lower bound on the priced cost of every plan.
    pub fn cheapest(&self, Multipliers { prices, shares }: &Multipliers, mask: &Mask) -> (Table, f64) {
        let slots = self.relaxation.of_one_part(prices);
        let table = self.relaxation.solve(&slots, mask, shares);
        let least = self.relaxation.bound(&slots, &table, mask, shares);
        (table, least)
    }

    /// Returns a lower bound on the instances that can do work of the priced cost `least` in `period_ns`.
    pub fn instances(&self, prices: &NsPrices, least: f64, period_ns: f64) -> f64 {
        let share = self.problem().machines.share;
        let fixed = share * (prices.host.iter().sum::<f64>() - prices.pool * self.reserved)
            + prices.cores * self.problem().machines.cores;
        let each = share * (prices.pool + prices.machine);
        if each > 0.0 { ((least / period_ns - fixed) / each).max(0.0) } else { 0.0 }
    }

    /// Returns for each slot the resources that it uses if every host has one partition, as fractions of their capacities.
    fn weights(&self) -> IdVec<SlotId, Vec<(u32, Weight)>> {
        let (problem, hosts) = (self.problem(), self.hosts() as u32);
        let parts = IdVec::filled(1.0, hosts as usize);
        let machines = problem.machines;
        let of_slot = |(position, slot): (SlotId, &Slot)| {
            let times = problem.times(position, &parts);
            let host = &problem.hosts[slot.host];
            let each =
                |there: f64| Weight { hottest: times * f64::from(host.members) / (there * machines.share), total: 0.0 };
            let of_host = if host.is_split {
                (hosts, each(self.pool().max(1.0)))
            } else {
                (host.process.index() as u32, Weight { hottest: times / machines.share, total: 0.0 })
            };
            let all = (hosts + 1, each(f64::from(machines.instances_max.max(1))));
            let cores = (hosts + 2, Weight { hottest: 0.0, total: times / machines.cores });
            [of_host, all].into_iter().chain(machines.is_one_box.then_some(cores)).collect()
        };
        problem.slots.entries().map(of_slot).collect()
    }

    /// Returns a lower bound on the time for which each resource is busy per unit of workload.
    fn uses(&self, plan: &Plan) -> Vec<f64> {
        let tally = Tally::of(self.problem(), plan);
        let mut uses = vec![0.0; self.hosts() + 3];
        for (slot, weights) in self.of_slots.entries() {
            for (resource, weight) in weights {
                uses[*resource as usize] +=
                    weight.hottest * tally.hottest_ns[slot] + weight.total * tally.total_ns[slot];
            }
        }
        uses
    }

    /// Performs one multiplicative update. It raises the prices of the resources that `plan` uses most, and shifts shares to the
    /// consumers in `plan`.
    pub fn learn(&self, multipliers: &mut Multipliers, plan: &Plan, step: f64) {
        let Multipliers { prices, shares } = multipliers;
        self.relaxation.sharing.learn(self.problem(), shares, plan, SHARE_STEP);
        let uses = self.uses(plan);
        let most = uses.iter().copied().fold(0.0, f64::max);
        if most <= 0.0 {
            return;
        }
        let (of_hosts, rest) = uses.split_at(self.hosts());
        let priced = prices.host.iter_mut().chain([&mut prices.pool, &mut prices.machine, &mut prices.cores]);
        for (price, uses) in priced.zip(of_hosts.iter().chain(rest)) {
            *price *= (step * uses / most).exp();
        }
        let sum = prices.host.iter().sum::<f64>() + prices.pool + prices.machine + prices.cores;
        prices.host.iter_mut().for_each(|price| *price /= sum);
        (prices.pool, prices.machine, prices.cores) = (prices.pool / sum, prices.machine / sum, prices.cores / sum);
    }

    /// Bounds the period of all plans with [`Effort::FULL`]. The initial shares favor the consumers in the `known` plan.
    pub fn bound(&self, known: Option<&Plan>) -> Bound {
        self.bound_with(known, Effort::FULL)
    }

    /// Bounds the period of all plans like [`bound`](Self::bound), with the given effort.
    pub(crate) fn bound_with(&self, known: Option<&Plan>, effort: Effort) -> Bound {
        let mask = Mask::all(self.problem());
        let mut shares = self.relaxation.sharing.equal();
        if let Some(plan) = known {
            self.relaxation.sharing.learn(self.problem(), &mut shares, plan, KNOWN_STEP);
        }
        let mut weights = vec![0.0; self.hosts() + 3];
        self.binding().into_iter().for_each(|resource| weights[resource] = 1.0);
        let mut best = Best { period_ns: 0.0, multipliers: Multipliers { prices: self.prices(&weights), shares } };
        let (mut now, mut plans) = (best.multipliers.clone(), Vec::new());
        let limit = self.relaxation.work() + BOUND_WORK_MAX / 2;
        let mut progress = Progress::of(effort.idle_rounds_max);
        for round in 0..effort.rounds {
            if self.relaxation.work() > limit && round >= BOUND_ROUNDS_MIN {
                break;
            }
            let Some(plan) = self.evaluate(&mut best, &now, &mask) else { break };
            self.learn(&mut now, &plan, 0.5 / (1.0 + round as f64 / 20.0));
            if progress.has_stalled(best.period_ns) {
                break;
            }
            if plans.last() != Some(&plan) {
                plans.push(plan);
            }
        }
        // A single resource may give a better bound. The resource of all machines comes first, because its shares are also used for
        // rounding to whole machines.
        let machines = self.hosts() + 1;
        let limit = self.relaxation.work() + BOUND_WORK_MAX / 2;
        let mut of_one = Vec::new();
        for resource in [machines].into_iter().chain(self.binding().into_iter().filter(|other| *other != machines)) {
            if self.relaxation.work() > limit && !of_one.is_empty() {
                break;
            }
            let mut now = Multipliers { prices: self.prices_of_one(resource), shares: now.shares.clone() };
            let mut best_of_one = Best { period_ns: 0.0, multipliers: now.clone() };
            let mut progress = Progress::of(effort.idle_rounds_max / 4);
            for round in 0..effort.tightening_rounds {
                if self.relaxation.work() > limit && round >= BOUND_ROUNDS_MIN {
                    break;
                }
                let Some(plan) = self.evaluate(&mut best_of_one, &now, &mask) else { break };
                self.relaxation.sharing.learn(self.problem(), &mut now.shares, &plan, SHARE_STEP);
                if progress.has_stalled(best_of_one.period_ns) {
                    break;
                }
            }
            if best_of_one.period_ns > best.period_ns {
                best = best_of_one.clone();
            }
            of_one.push(best_of_one.multipliers);
        }
        let whole_ns = self.period_in_whole_machines_ns(&of_one[0].shares);
        let proof = if whole_ns > best.period_ns { &of_one[0] } else { &best.multipliers };
        Bound {
            period_ns: whole_ns.max(best.period_ns).max(self.relaxation.cycles_ns(|_, way| mask.allows(way))),
            proof: proof.clone(),
            multipliers: best.multipliers,
            of_one,
            plans,
        }
    }

    /// Stores `now` in `best` if it gives a higher bound. Returns the cheapest plan under `now`.
    fn evaluate(&self, best: &mut Best, now: &Multipliers, mask: &Mask) -> Option<Plan> {
        let (table, period_ns) = self.solve(now, mask);
        if period_ns > best.period_ns {
            best.period_ns = period_ns;
            best.multipliers = now.clone();
        }
        self.relaxation.plan(&table.way)
    }
}
