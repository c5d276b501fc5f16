//! A lower bound on the time per unit of workload, by Lagrangian relaxation with multiplicative weights. It takes linear time,
//! and stands in where a fault domain is too large for the bound of [`extract`](crate::extract).
//!
//! A plan is as slow as its busiest instance. That is a maximum over many processes, which no dynamic program can minimise.
//! So every resource gets a price instead: each process that has one part, the machines that are left for helpers, all
//! machines, and all cores. For fixed prices the cost of a plan is a sum over what it does, and the cheapest way to fill every
//! site is found in one pass ([`relaxation`](crate::relaxation)).
//!
//! Why this bounds all plans: in a period `T` a resource has time `T` times its capacity, and no plan uses more of any. So the
//! priced work of every plan is at most `T` times the priced capacity, and `T` is at least the least priced work divided by the
//! priced capacity. That holds for all prices; numbers of parts are relaxed to fractions.
//!
//! Good prices make the bound high. Each round raises the prices of what the cheapest plan has used most, by a factor that is
//! exponential in its use. Then each resource is tried by itself, and what
//! each family has to do at least is rounded up to whole machines (`bound/whole.rs`).

mod whole;

use crate::problem::{ConsumerId, HostId, Id, IdVec, Plan, Problem, Slot, SlotId};
use crate::relaxation::{Mask, NsPrices, Relaxation, Table};
use crate::score::Tally;

/// The number of ways after which no further round starts.
const BOUND_WORK_MAX: u64 = 4_000_000;
/// The number of rounds that run regardless of that limit.
const BOUND_ROUNDS_MIN: usize = 6;
/// How fast shares are learnt.
const SHARE_STEP: f64 = 0.3;
/// How sure it is that who reads something in a known plan reads it in the best.
const KNOWN_STEP: f64 = 6.0;

/// How much is done for a bound.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Effort {
    /// Rounds of multiplicative weights.
    pub rounds: usize,
    /// Rounds for each single resource, after those.
    pub tightening_rounds: usize,
    /// Rounds without a better bound after which there are no more.
    pub idle_rounds_max: usize,
}

impl Effort {
    /// For proofs.
    pub const FULL: Self = Self { rounds: 200, tightening_rounds: 40, idle_rounds_max: usize::MAX };
    /// For a figure that is near.
    pub const BRIEF: Self = Self { rounds: 60, tightening_rounds: 10, idle_rounds_max: 12 };
}

/// What proves a bound: prices, and who pays for what is shared.
#[derive(Clone, Debug, PartialEq)]
pub struct Multipliers {
    /// The prices.
    pub prices: NsPrices,
    /// By consumer, its share of what it reads.
    pub shares: IdVec<ConsumerId, f64>,
}

/// A bound with what it was found by.
pub struct Bound {
    /// No plan needs less time for a unit of workload; 0 when nothing binds.
    pub period_ns: f64,
    /// What proves it.
    pub proof: Multipliers,
    /// The prices that prove most by themselves.
    pub multipliers: Multipliers,
    /// The best for each resource by itself: what proves most where something is decided.
    pub of_one: Vec<Multipliers>,
    /// The plans met on the way, as starts for the search.
    pub plans: Vec<Plan>,
}

/// The best multipliers so far.
#[derive(Clone)]
struct Best {
    period_ns: f64,
    multipliers: Multipliers,
}

impl Best {
    fn of(multipliers: Multipliers) -> Self {
        Self { period_ns: 0.0, multipliers }
    }
}

/// Whether rounds still make a bound better.
struct Progress {
    bound_ns: f64,
    idle_rounds: usize,
    idle_rounds_max: usize,
}

impl Progress {
    fn of(idle_rounds_max: usize) -> Self {
        Self { bound_ns: 0.0, idle_rounds: 0, idle_rounds_max }
    }

    /// Counts a round after which the bound is `bound_ns`; whether too many have brought nothing.
    fn is_over(&mut self, bound_ns: f64) -> bool {
        /// Less does not count as better.
        const STEP: f64 = 1e-3;
        self.idle_rounds += 1;
        if bound_ns > self.bound_ns * (1.0 + STEP) {
            (self.bound_ns, self.idle_rounds) = (bound_ns, 0);
        }
        self.idle_rounds > self.idle_rounds_max
    }
}

/// How a slot counts for a resource.
#[derive(Clone, Copy, Debug)]
pub struct Weight {
    /// For each nanosecond at the hottest member.
    pub hottest: f64,
    /// For each nanosecond over all members.
    pub total: f64,
}

/// What is priced: one resource for each process of one part, then the machines left for helpers, all machines, cores.
pub struct Resources<'a> {
    relaxation: &'a Relaxation<'a>,
    /// Machines that every plan has for hosts of one part.
    certain: f64,
    /// The number of those that no partition can use. Root processes may share theirs.
    reserved: f64,
    /// By slot the resources that it keeps busy, at least, as a part of what there is of them.
    of_slots: IdVec<SlotId, Vec<(u32, Weight)>>,
}

impl<'a> Resources<'a> {
    /// The resources of a problem.
    pub fn of(relaxation: &'a Relaxation<'a>) -> Self {
        let certain = relaxation.problem.machines_certain(&relaxation.order) as f64;
        let reserved = if relaxation.problem.root_of.is_empty() { certain } else { 0.0 };
        let mut resources = Self { relaxation, certain, reserved, of_slots: IdVec::default() };
        resources.of_slots = resources.weights();
        resources
    }

    fn problem(&self) -> &'a Problem {
        self.relaxation.problem
    }

    /// Whether there may be machines for a plan at all.
    pub fn suffice(&self) -> bool {
        self.certain <= f64::from(self.problem().machines.instances_max)
    }

    fn hosts(&self) -> usize {
        self.problem().hosts.len()
    }

    /// What there is of each.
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

    /// The resources that can bind.
    pub fn binding(&self) -> Vec<usize> {
        (0..self.hosts() + 3).filter(|resource| self.binds(*resource)).collect()
    }

    /// Prices by resource.
    pub fn prices(&self, weights: &[f64]) -> NsPrices {
        let (host, rest) = weights.split_at(self.hosts());
        NsPrices { host: host.to_vec().into(), pool: rest[0], machine: rest[1], cores: rest[2] }
    }

    /// Only one resource has a price.
    pub fn prices_of_one(&self, resource: usize) -> NsPrices {
        let mut weights = vec![0.0; self.hosts() + 3];
        weights[resource] = 1.0;
        self.prices(&weights)
    }

    /// What all resources together are worth in a time of 1.
    fn capacity(&self, prices: &NsPrices) -> f64 {
        let machines = self.problem().machines;
        let all = f64::from(machines.instances_max);
        machines.share * (prices.host.iter().sum::<f64>() + prices.pool * self.pool() + prices.machine * all)
            + prices.cores * machines.cores
    }

    /// The cheapest way to fill every site, and the period that no plan is below because of it; infinite when there is
    /// no plan.
    pub fn solve(&self, multipliers: &Multipliers, mask: &Mask) -> (Table, f64) {
        let (table, least) = self.cheapest(multipliers, mask);
        (table, self.period_ns(&multipliers.prices, least))
    }

    /// The period that no plan is below when every plan costs `least`.
    pub fn period_ns(&self, prices: &NsPrices, least: f64) -> f64 {
        (least / self.capacity(prices)).max(0.0)
    }

    /// The cheapest way to fill every site, and what every plan costs at least.
    pub fn cheapest(&self, Multipliers { prices, shares }: &Multipliers, mask: &Mask) -> (Table, f64) {
        let slots = self.relaxation.of_one_part(prices);
        let table = self.relaxation.solve(&slots, mask, shares);
        let least = self.relaxation.bound(&slots, &table, mask, shares);
        (table, least)
    }

    /// The fewest instances with which all that costs `least` is done once in `period_ns`.
    pub fn instances(&self, prices: &NsPrices, least: f64, period_ns: f64) -> f64 {
        let share = self.problem().machines.share;
        let fixed = share * (prices.host.iter().sum::<f64>() - prices.pool * self.reserved)
            + prices.cores * self.problem().machines.cores;
        let each = share * (prices.pool + prices.machine);
        if each > 0.0 { ((least / period_ns - fixed) / each).max(0.0) } else { 0.0 }
    }

    /// By slot the resources that it keeps busy when hosts have one part each, as a part of what there is of them.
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

    /// How long each resource is busy per unit of workload, at least.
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

    /// Makes dear what a plan uses most, and lets those pay for a stream who have it.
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

    /// Bounds the period of all plans. Who reads what in a plan that is `known` pays for it from the start.
    pub fn bound(&self, known: Option<&Plan>) -> Bound {
        self.bound_with(known, Effort::FULL)
    }

    /// The same with as much effort as is wanted.
    pub fn bound_with(&self, known: Option<&Plan>, effort: Effort) -> Bound {
        let mask = Mask::all(self.problem());
        let mut shares = self.relaxation.sharing.equal();
        if let Some(plan) = known {
            self.relaxation.sharing.learn(self.problem(), &mut shares, plan, KNOWN_STEP);
        }
        let mut weights = vec![0.0; self.hosts() + 3];
        self.binding().into_iter().for_each(|resource| weights[resource] = 1.0);
        let mut best = Best::of(Multipliers { prices: self.prices(&weights), shares: shares.clone() });
        let (mut now, mut plans) = (best.multipliers.clone(), Vec::new());
        let limit = self.relaxation.work() + BOUND_WORK_MAX / 2;
        let mut progress = Progress::of(effort.idle_rounds_max);
        for round in 0..effort.rounds {
            if self.relaxation.work() > limit && round >= BOUND_ROUNDS_MIN {
                break;
            }
            let Some(plan) = self.try_one(&mut best, &now, &mask) else { break };
            self.learn(&mut now, &plan, 0.5 / (1.0 + round as f64 / 20.0));
            if progress.is_over(best.period_ns) {
                break;
            }
            if plans.last() != Some(&plan) {
                plans.push(plan);
            }
        }
        // A better one, if some resource gives it by itself. All machines together come first, since what they have to do
        // at least counts for whole machines, too.
        let machines = self.hosts() + 1;
        let limit = self.relaxation.work() + BOUND_WORK_MAX / 2;
        let mut of_one = Vec::new();
        for resource in [machines].into_iter().chain(self.binding().into_iter().filter(|other| *other != machines)) {
            if self.relaxation.work() > limit && !of_one.is_empty() {
                break;
            }
            let mut now = Multipliers { prices: self.prices_of_one(resource), shares: now.shares.clone() };
            let mut best_of_one = Best::of(now.clone());
            let mut progress = Progress::of(effort.idle_rounds_max / 4);
            for round in 0..effort.tightening_rounds {
                if self.relaxation.work() > limit && round >= BOUND_ROUNDS_MIN {
                    break;
                }
                let Some(plan) = self.try_one(&mut best_of_one, &now, &mask) else { break };
                self.relaxation.sharing.learn(self.problem(), &mut now.shares, &plan, SHARE_STEP);
                if progress.is_over(best_of_one.period_ns) {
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

    /// Takes multipliers if they bound better than the best, and yields the plan that they suggest.
    fn try_one(&self, best: &mut Best, now: &Multipliers, mask: &Mask) -> Option<Plan> {
        let (table, period_ns) = self.solve(now, mask);
        if period_ns > best.period_ns {
            best.period_ns = period_ns;
            best.multipliers = now.clone();
        }
        self.relaxation.plan(&table.way)
    }
}
