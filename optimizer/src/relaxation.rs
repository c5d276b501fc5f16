//! The cheapest way to fill every site under given prices: the subproblem of the Lagrangian relaxation in
//! [`bound`](crate::bound), solved by dynamic programming in linear time.
//!
//! Sites are filled in topological order, each with the way that minimizes its own cost plus that of its needs. Within a strongly
//! connected component, the ways are evaluated until a fixed point is reached.
//!
//! A plan pays once for a stream with several consumers, but the dynamic program counts it once for each of them. Its cost is therefore
//! charged to them in *shares* that add up to one. Each consumer runs at least once, so the charges never exceed the real cost, and the
//! sum over the roots is a lower bound on every plan for any shares. Like prices, shares are Lagrange multipliers. Good ones charge the
//! consumers that occur in good plans, and the bound learns them ([`sharing`](crate::sharing)).
//!
//! The result is a bound and a plan. The plan may duplicate an operator that must run in one place only. Extraction repairs that by
//! [pinning](Relaxation::pin) the operator to one site and solving again.

pub mod domain_loads;
mod rounds;

use crate::problem::{
    Amount, ConsumerId, HostId, IdVec, Implementation, Order, Plan, Problem, SiteId, Slot, SlotId, StreamId, WayId,
};
use crate::sharing::Sharing;
use std::sync::atomic::{AtomicU64, Ordering};

/// The price of a nanosecond of each resource.
#[derive(Clone, Debug, PartialEq)]
pub struct NsPrices {
    /// For each unpartitioned host, the price of time at the hottest member of its process.
    pub host: IdVec<HostId, f64>,
    /// The price of the machines that are left for partitioned hosts. It applies to all members of those hosts.
    pub pool: f64,
    /// The price of any machine. It applies to all members of all hosts.
    pub machine: f64,
    /// The price of a core. It applies to the total CPU time.
    pub cores: f64,
}

/// The price of a nanosecond in one slot.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct SlotPrice {
    /// The price of time at the hottest member.
    pub hottest: f64,
    /// The price of time summed over all members.
    pub total: f64,
}

/// The set of ways that may be chosen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mask(pub IdVec<WayId, bool>);

impl Mask {
    /// Returns the mask that allows every way.
    pub fn all(problem: &Problem) -> Self {
        Self(IdVec::filled(true, problem.ways_count()))
    }

    /// Returns whether a way may be chosen.
    pub fn allows(&self, way: WayId) -> bool {
        self.0[way]
    }

    /// Forbids ways.
    pub fn forbid(&mut self, ways: impl IntoIterator<Item = WayId>) {
        ways.into_iter().for_each(|way| self.0[way] = false);
    }
}

/// The cheapest way at every site.
#[derive(Clone, Debug, Default)]
pub struct Table {
    /// The least cost of filling each site.
    pub cost: IdVec<SiteId, f64>,
    /// The cheapest way for each site, or [`WayId::NONE`] if the site cannot be filled.
    pub way: IdVec<SiteId, WayId>,
    /// The cost of each way, without that of its needs.
    own: IdVec<WayId, f64>,
    /// For each site of a stream that feedback variables read, their share of the least cost of receiving the stream there. It excludes
    /// the costs of sending the stream and of computing it.
    arrival: IdVec<SiteId, f64>,
}

/// A problem with the precomputed tables that do not depend on prices.
pub struct Relaxation<'a> {
    /// The problem.
    pub problem: &'a Problem,
    /// The consumers among which the cost of each stream is shared.
    pub sharing: Sharing,
    /// The sites of each stream.
    pub sites: IdVec<StreamId, Vec<SiteId>>,
    /// For each stream, all ways that run its operator, each with its site.
    pub runs: IdVec<StreamId, Vec<(SiteId, WayId)>>,
    /// The order in which sites are filled.
    pub order: Order,
    /// For each way, whether it is *circular*: it reads a site in the group (strongly connected component) of its own site.
    pub is_circular: IdVec<WayId, bool>,
    /// For each group, the ways that are not circular, each with its site.
    acyclic: Vec<Vec<(SiteId, WayId)>>,
    /// For each group, the circular ways, each with its site. Only these can become cheaper after their first evaluation.
    circular: Vec<Vec<(SiteId, WayId)>>,
    /// For each site, the positions in `circular` of the ways of its group that read it.
    circular_readers: IdVec<SiteId, Vec<u32>>,
    /// For each of the problem's definitions, the network operators and exchanges that deliver its stream, each with its site.
    arriving: Vec<Vec<(SiteId, WayId)>>,
    /// The ways whose needs can all be filled.
    pub possible: Mask,
    /// The number of ways and labels visited so far. It limits the effort for a bound, since unlike time it is the same on every machine.
    work: AtomicU64,
}

impl<'a> Relaxation<'a> {
    /// Precomputes the tables for a problem.
    pub fn of(problem: &'a Problem) -> Self {
        let order = Order::of(problem);
        let circular: Vec<_> = order.groups().map(|group| circular(problem, &order, group)).collect();
        let mut circular_readers = IdVec::filled(Vec::new(), problem.sites.len());
        for (position, (site, way)) in circular.iter().flat_map(|ways| (0..).zip(ways)) {
            let needs = problem.strong_needs(*way).iter().filter(|need| order.group[**need] == order.group[*site]);
            needs.for_each(|need| circular_readers[*need].push(position));
        }
        let mut is_circular = IdVec::filled(false, problem.ways_count());
        circular.iter().flatten().for_each(|(_, way)| is_circular[*way] = true);
        let acyclic = |group: &[SiteId]| {
            let ways = group.iter().flat_map(|site| problem.ways(*site).map(move |way| (*site, way)));
            ways.filter(|(_, way)| !is_circular[*way]).collect()
        };
        let acyclic = order.groups().map(acyclic).collect();
        let (sharing, sites) = (Sharing::of(problem), problem.sites_of_streams());
        let of_means = |sites: &Vec<SiteId>, accepts: &dyn Fn(Implementation) -> bool| -> Vec<(SiteId, WayId)> {
            let ways = sites.iter().flat_map(|site| problem.ways(*site).map(move |way| (*site, way)));
            ways.filter(|(_, way)| accepts(problem.means(*way))).collect()
        };
        let runs = sites.iter().map(|sites| of_means(sites, &Implementation::runs)).collect();
        let arrives = |means: Implementation| matches!(means, Implementation::Hop | Implementation::Move);
        let arriving = problem.definitions.iter().map(|stream| of_means(&sites[*stream], &arrives)).collect();
        let mut possible = Mask::all(problem);
        let mut relaxation = Self {
            problem,
            sharing,
            sites,
            runs,
            order,
            is_circular,
            acyclic,
            arriving,
            circular,
            circular_readers,
            possible: possible.clone(),
            work: AtomicU64::new(0),
        };
        relaxation.cut(&mut possible);
        relaxation.possible = possible;
        relaxation
    }

    /// Returns the number of ways and labels visited so far.
    pub fn work(&self) -> u64 {
        self.work.load(Ordering::Relaxed)
    }

    /// Adds `ways` to the number of visited ways.
    pub fn count(&self, ways: usize) {
        self.work.fetch_add(ways as u64, Ordering::Relaxed);
    }

    /// Counts one pass over all ways.
    pub(crate) fn count_pass(&self) {
        self.count(self.problem.ways_count());
    }

    /// Returns the strongly connected component of a site. Only sites of the same group can form a cycle.
    pub fn group(&self, site: SiteId) -> u32 {
        self.order.group[site]
    }

    /// Computes the cheapest allowed way for every site.
    pub fn solve(&self, slots: &IdVec<SlotId, SlotPrice>, mask: &Mask, shares: &IdVec<ConsumerId, f64>) -> Table {
        self.count_pass();
        let count = self.problem.sites.len();
        let mut table = Table {
            cost: IdVec::filled(f64::INFINITY, count),
            way: IdVec::filled(WayId::NONE, count),
            own: self.problem.all_ways().map(|way| cost(self.problem.amounts(way), slots)).collect(),
            arrival: IdVec::default(),
        };
        table.arrival = self.arrivals(&table.own, slots, mask, shares);
        self.fill_all(|site, way| self.fill(&mut table, (site, way), mask, shares));
        table
    }

    /// Chooses `way` for `site` if it is allowed and cheaper than the current one. Returns whether it did.
    fn fill(
        &self,
        table: &mut Table,
        (site, way): (SiteId, WayId),
        mask: &Mask,
        shares: &IdVec<ConsumerId, f64>,
    ) -> bool {
        if !mask.allows(way) {
            return false;
        }
        let (here, cost) = (site, self.way_cost(table, way, shares));
        let is_cheaper = is_less(cost, table.cost[here]) || (cost.is_finite() && table.way[here] == WayId::NONE);
        if is_cheaper {
            (table.cost[here], table.way[here]) = (cost, way);
        }
        is_cheaper
    }

    /// Returns the price of a nanosecond in each slot. `parts` has the number of partitions of each host.
    pub(crate) fn slot_prices(&self, prices: &NsPrices, parts: &IdVec<HostId, f64>) -> IdVec<SlotId, SlotPrice> {
        let of_slot = |(position, slot): (SlotId, &Slot)| {
            let host = &self.problem.hosts[slot.host];
            let members = f64::from(host.members);
            let each = if host.is_split { prices.pool * members } else { prices.host[host.process] };
            let times = self.problem.times(position, parts);
            SlotPrice { hottest: times * (each + prices.machine * members), total: times * prices.cores }
        };
        self.problem.slots.entries().map(of_slot).collect()
    }

    /// Returns the price of a nanosecond in each slot if every host has one partition.
    pub fn of_one_part(&self, prices: &NsPrices) -> IdVec<SlotId, SlotPrice> {
        self.slot_prices(prices, &IdVec::filled(1.0, self.problem.hosts.len()))
    }

    /// Returns the cost of filling a site with `way`, including its shares of its needs.
    pub(crate) fn way_cost(&self, table: &Table, way: WayId, shares: &IdVec<ConsumerId, f64>) -> f64 {
        table.own[way] + self.needs_cost(table, way, shares)
    }

    #[inline]
    fn needs_cost(&self, table: &Table, way: WayId, shares: &IdVec<ConsumerId, f64>) -> f64 {
        // A reader pays for receiving its copy. The feedback variable pays for sending the stream and for computing it.
        if self.problem.means(way) == Implementation::Refer {
            return self.problem.needs(way).iter().map(|need| table.arrival[*need]).sum();
        }
        let needs = self.problem.needs(way).iter().zip(&self.sharing.payers[self.problem.needs_range(way)]);
        needs
            .map(|(need, payer)| {
                let (share, cost) = (self.share(*payer, shares), table.cost[*need]);
                // An unfillable input stays infinitely expensive, even at a share of 0.
                if cost.is_finite() { share * cost } else { f64::INFINITY }
            })
            .sum()
    }

    fn share(&self, payer: ConsumerId, shares: &IdVec<ConsumerId, f64>) -> f64 {
        if payer == ConsumerId::NONE { 1.0 } else { shares[payer] }
    }

    /// Returns for each site the share that a feedback variable pays for receiving its definition there. It is 0 for a definition that
    /// some plan does not have.
    fn arrivals(
        &self,
        own: &IdVec<WayId, f64>,
        slots: &IdVec<SlotId, SlotPrice>,
        mask: &Mask,
        shares: &IdVec<ConsumerId, f64>,
    ) -> IdVec<SiteId, f64> {
        let mut arrival = IdVec::filled(0.0, self.problem.sites.len());
        let definitions = self.problem.definitions.iter().zip(&self.sharing.variables).zip(&self.arriving);
        for ((stream, payer), arriving) in definitions {
            self.sites[*stream].iter().for_each(|site| arrival[*site] = f64::INFINITY);
            let (mut is_first, mut changed) = (true, true);
            while std::mem::take(&mut changed) {
                for (site, way) in arriving.iter().filter(|(_, way)| mask.allows(*way)) {
                    let cost = match self.problem.means(*way) {
                        Implementation::Move => arrival[self.problem.needs(*way)[0]] + own[*way],
                        // The cost of a network operator does not depend on other sites, so one evaluation suffices.
                        _ if is_first => own[*way] - cost(self.problem.sending(*way), slots),
                        _ => continue,
                    };
                    if cost < arrival[*site] * (1.0 - 1e-12) {
                        arrival[*site] = cost;
                        changed = true;
                    }
                }
                is_first = false;
            }
            let share = self.share(*payer, shares);
            self.sites[*stream].iter().for_each(|site| arrival[*site] *= share);
        }
        arrival
    }

    /// Returns a lower bound on the priced cost of every plan: the cost of the roots, plus that of the definitions of feedback
    /// variables.
    pub fn bound(
        &self,
        slots: &IdVec<SlotId, SlotPrice>,
        table: &Table,
        mask: &Mask,
        shares: &IdVec<ConsumerId, f64>,
    ) -> f64 {
        let roots: f64 = self.problem.roots.iter().map(|root| table.cost[*root]).sum();
        let definitions = self.problem.definitions.iter().zip(&self.sharing.variables).map(|(stream, payer)| {
            let ways = self.sites[*stream].iter().flat_map(|site| self.problem.ways(*site));
            let hops = ways.filter(|way| mask.allows(*way) && self.problem.means(*way) == Implementation::Hop);
            let costs = hops.map(|way| cost(self.problem.sending(way), slots) + self.needs_cost(table, way, shares));
            self.share(*payer, shares) * costs.reduce(f64::min).unwrap_or(0.0)
        });
        roots + definitions.sum::<f64>()
    }

    /// Returns the plan that results from following `ways` from the roots, or `None` if it reaches a site without a way.
    pub fn plan(&self, ways: &IdVec<SiteId, WayId>) -> Option<Plan> {
        let mut plan = Plan(IdVec::filled(WayId::NONE, ways.len()));
        let mut stack = self.problem.roots.clone();
        while let Some(site) = stack.pop() {
            let chosen = &mut plan.0[site];
            if *chosen != WayId::NONE {
                continue;
            }
            *chosen = ways[site];
            if *chosen == WayId::NONE {
                return None;
            }
            stack.extend(self.problem.needs(*chosen));
        }
        Some(plan)
    }

    /// Returns the streams whose operators must run in one place but run in several, each with those sites.
    pub fn multiply_placed(&self, plan: &Plan) -> Vec<(StreamId, Vec<SiteId>)> {
        let mut runs: Vec<(StreamId, SiteId)> = self.running(plan);
        runs.sort_unstable();
        let multiply_placed = runs.chunk_by(|one, other| one.0 == other.0).filter(|places| places.len() > 1);
        multiply_placed.map(|places| (places[0].0, places.iter().map(|(_, site)| *site).collect())).collect()
    }

    /// Returns each stream whose operator must run in one place, once for each site at which `plan` runs it.
    pub fn running(&self, plan: &Plan) -> Vec<(StreamId, SiteId)> {
        let running = plan.used().filter(|(_, way)| self.problem.means(*way).runs());
        let streams = running.map(|(site, _)| (self.problem.sites[site].stream, site));
        streams.filter(|(stream, _)| self.problem.is_single[*stream]).collect()
    }

    /// Forbids the operator of a stream to run anywhere but at `site`.
    pub fn pin(&self, mask: &mut Mask, stream: StreamId, site: SiteId) {
        for other in self.sites[stream].iter().filter(|other| **other != site) {
            mask.forbid(self.problem.ways(*other).filter(|way| self.problem.means(*way).runs()));
        }
    }

    /// Forbids all ways that need an unfillable site. Costs alone would not exclude them, because a read of a feedback variable does
    /// not include the cost of its definition.
    pub fn cut(&self, mask: &mut Mask) {
        loop {
            self.count_pass();
            let fillable = self.fillable(mask);
            let is_lost =
                |way: &WayId| mask.allows(*way) && self.problem.needs(*way).iter().any(|need| !fillable[*need]);
            let lost: Vec<WayId> = self.problem.all_ways().filter(is_lost).collect();
            if lost.is_empty() {
                return;
            }
            mask.forbid(lost);
        }
    }

    /// Returns for each site whether it can be filled, assuming that all feedback variables can.
    fn fillable(&self, mask: &Mask) -> IdVec<SiteId, bool> {
        let mut fillable = IdVec::filled(false, self.problem.sites.len());
        for group in self.order.groups() {
            let mut changed = true;
            while std::mem::take(&mut changed) {
                for site in group {
                    let mut ways = self.problem.ways(*site).filter(|way| mask.allows(*way));
                    let is_usable = |way: WayId| self.problem.strong_needs(way).iter().all(|need| fillable[*need]);
                    if !fillable[*site] && ways.any(is_usable) {
                        fillable[*site] = true;
                        changed = group.len() > 1;
                    }
                }
            }
        }
        fillable
    }

    /// Returns the cheapest way for every site if the ways of `plan` are free. Ties are resolved in favor of the plan.
    pub(crate) fn solve_beside(
        &self,
        slots: &IdVec<SlotId, SlotPrice>,
        plan: &Plan,
        mask: &Mask,
    ) -> IdVec<SiteId, WayId> {
        self.count_pass();
        let count = plan.0.len();
        let (mut ways, mut costs) = (IdVec::filled(WayId::NONE, count), IdVec::filled(f64::INFINITY, count));
        let own_costs: IdVec<WayId, f64> =
            self.problem.all_ways().map(|way| cost(self.problem.amounts(way), slots)).collect();
        for group in self.order.groups() {
            let mut changed = true;
            while std::mem::take(&mut changed) {
                for site in group {
                    let (here, kept) = (*site, plan.0[*site]);
                    let others = self.problem.ways(*site).filter(|way| *way != kept);
                    let all = (kept != WayId::NONE).then_some(kept).into_iter().chain(others);
                    for way in all.filter(|way| mask.allows(*way)) {
                        let needs = self.problem.strong_needs(way).iter().map(|need| costs[*need]);
                        let own = if way == kept { 0.0 } else { own_costs[way] };
                        let cost = own + needs.sum::<f64>();
                        if cost < costs[here] * (1.0 - 1e-12) {
                            (costs[here], ways[here]) = (cost, way);
                            changed = true;
                        }
                    }
                }
                changed &= group.len() > 1;
            }
        }
        ways
    }
}

fn circular(problem: &Problem, order: &Order, group: &[SiteId]) -> Vec<(SiteId, WayId)> {
    let of_group = |need: &SiteId| order.group[*need] == order.group[group[0]];
    let ways = group.iter().flat_map(|site| problem.ways(*site).map(move |way| (*site, way)));
    ways.filter(|(_, way)| problem.strong_needs(*way).iter().any(of_group)).collect()
}

/// Returns whether `figure` is less than `other` by more than a rounding error. Without this tolerance, a site that pays a share of its
/// own cost would keep getting cheaper by ever smaller amounts.
pub(crate) fn is_less(figure: f64, other: f64) -> bool {
    figure < other * (1.0 - 1e-12) - 1e-9
}

/// Returns the total price of `amounts`.
pub(crate) fn cost(amounts: &[Amount], slots: &IdVec<SlotId, SlotPrice>) -> f64 {
    let each = |amount: &Amount| {
        let SlotPrice { hottest, total } = slots[amount.slot];
        hottest * amount.hottest_ns + total * amount.total_ns
    };
    amounts.iter().map(each).sum()
}
