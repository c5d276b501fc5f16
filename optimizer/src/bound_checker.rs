//! A checker for proofs of bounds.
//!
//! The checker does not trust the search that found a proof: neither its order of sites, nor its dynamic program, nor its assignment of
//! shares. It lowers the costs from the search to a fixed point, and validates the shares against the readers of each stream.

use crate::bound::Multipliers;
use crate::goal::Constraints;
use crate::lists::Lists;
use crate::problem::{
    ConsumerId, Domains, Id, IdVec, Implementation, Plan, Problem, SiteId, SlotId, StreamId, Waits, WayId,
};
use crate::relaxation::domain_loads::{OwnWorks, lower};
use crate::relaxation::{Mask, Relaxation, SlotPrice, cost, is_less};
use crate::score::Tally;
use rustc_hash::FxHashMap;
use std::collections::VecDeque;

/// A condition that selects a subset of the plans.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    /// The operator of a stream runs at this site, if at all.
    Runs(StreamId, SiteId),
    /// A site is filled in this way, if at all.
    Fills(SiteId, WayId),
}

/// The argument that a subset of the plans contains none that is better than the claim.
#[derive(Clone, Debug, PartialEq)]
pub enum Case {
    /// A case split: decisions of which at least one must hold, each with the position of its case.
    Divided(Vec<(Decision, u32)>),
    /// A leaf, which is refuted by the properties of all its plans, or by the multipliers at this position.
    Closed(Option<u32>),
}

/// A proof that no plan is better than a [`Claim`].
#[derive(Clone, Debug, PartialEq)]
pub struct Proof {
    /// All multipliers.
    pub multipliers: Vec<Multipliers>,
    /// For each need of the problem, the consumer that pays for it, or [`ConsumerId::NONE`] if the way pays its full cost.
    pub payers: Vec<ConsumerId>,
    /// For each of the problem's definitions, the consumer that stands for its feedback variables.
    pub variables: Vec<ConsumerId>,
    /// The *party* of each consumer. The consumers of one party are mutually exclusive.
    pub parties: IdVec<ConsumerId, u32>,
    /// All cases. The first covers all plans.
    pub cases: Vec<Case>,
}

/// A combination of period, latency and machines that no plan improves on in every respect.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Claim {
    /// The time per unit of workload.
    pub period_ns: f64,
    /// The time from a request to its response.
    pub latency_ns: f64,
    /// The number of instances.
    pub machines: u64,
}

/// The relative difference below which two values count as equal.
const SAME: f64 = 1e-6;

/// Checks that `proof` rules out every plan that meets `constraints` and beats `claim`, with a shorter period, a lower latency and no
/// more machines.
///
/// # Errors
/// Returns a description of the first step of the proof that is invalid.
pub fn replay(problem: &Problem, constraints: &Constraints, proof: &Proof, claim: &Claim) -> Result<(), &'static str> {
    let readers = readers(problem);
    let relaxation = Relaxation::of(problem);
    let certain = problem.machines_certain(&relaxation.order) as f64;
    let read_by = read_by(problem);
    let checker = Checker { problem, relaxation, constraints, proof, claim, readers, read_by, certain };
    checker.shares()?;
    let mut open = vec![(0, Mask::all(problem))];
    while let Some((position, allowed)) = open.pop() {
        let allowed = checker.without_unfillable(allowed);
        match proof.cases.get(position as usize).ok_or("a case is missing")? {
            Case::Closed(multipliers) => checker.close(&allowed, *multipliers)?,
            Case::Divided(cases) => {
                checker.covers(&allowed, cases)?;
                open.extend(cases.iter().map(|(decision, case)| (*case, checker.decide(allowed.clone(), *decision))));
            }
        }
    }
    Ok(())
}

struct Checker<'a> {
    problem: &'a Problem,
    relaxation: Relaxation<'a>,
    constraints: &'a Constraints,
    proof: &'a Proof,
    claim: &'a Claim,
    /// For each stream, the streams that are computed from it.
    readers: FxHashMap<StreamId, Vec<StreamId>>,
    /// The sites that may read each site.
    read_by: Lists,
    /// The number of machines that every plan has for unpartitioned hosts.
    certain: f64,
}

fn readers(problem: &Problem) -> FxHashMap<StreamId, Vec<StreamId>> {
    let mut readers: FxHashMap<StreamId, Vec<StreamId>> = FxHashMap::default();
    for (site, here) in problem.sites.entries() {
        for way in problem.ways(site).filter(|way| problem.means(*way).runs()) {
            for need in problem.needs(way) {
                let known = readers.entry(problem.sites[*need].stream).or_default();
                if !known.contains(&here.stream) {
                    known.push(here.stream);
                }
            }
        }
    }
    readers
}

/// Returns for each site the sites with a way that reads it.
fn read_by(problem: &Problem) -> Lists {
    Lists::of(problem.sites.len(), || {
        let ways = problem.sites.ids().flat_map(|site| problem.ways(site).map(move |way| (site, way)));
        ways.flat_map(|(site, way)| {
            problem.needs(way).iter().map(move |need| (site.index() as u32, need.index() as u32))
        })
    })
}

impl Checker<'_> {
    fn stream(&self, site: SiteId) -> StreamId {
        self.problem.sites[site].stream
    }

    fn runs_at(&self, stream: StreamId) -> impl Iterator<Item = (SiteId, WayId)> + '_ {
        let sites = self.relaxation.sites.find(stream).into_iter().flatten();
        let ways = sites.flat_map(|site| self.problem.ways(*site).map(move |way| (*site, way)));
        ways.filter(|(_, way)| self.problem.means(*way).runs())
    }

    /// Checks that every allowed plan satisfies one of the decisions.
    fn covers(&self, allowed: &Mask, cases: &[(Decision, u32)]) -> Result<(), &'static str> {
        let holds = |found: Decision| cases.iter().any(|(decision, _)| *decision == found);
        let all = match cases.first() {
            None => false,
            Some((Decision::Runs(stream, _), _)) => {
                let mut places = self.runs_at(*stream).filter(|(_, way)| allowed.allows(*way));
                self.problem.is_single[*stream] && places.all(|(site, _)| holds(Decision::Runs(*stream, site)))
            }
            Some((Decision::Fills(site, _), _)) => {
                let mut ways = self.problem.ways(*site).filter(|way| allowed.allows(*way));
                ways.all(|way| holds(Decision::Fills(*site, way)))
            }
        };
        if all { Ok(()) } else { Err("the cases are not exhaustive") }
    }

    fn decide(&self, mut allowed: Mask, decision: Decision) -> Mask {
        match decision {
            Decision::Runs(stream, at) => {
                let elsewhere = self.runs_at(stream).filter(|(site, _)| *site != at);
                allowed.forbid(elsewhere.map(|(_, way)| way));
            }
            Decision::Fills(site, way) => {
                allowed.forbid(self.problem.ways(site).filter(|other| *other != way));
            }
        }
        allowed
    }

    /// Returns `allowed` without the ways that need an unfillable site.
    fn without_unfillable(&self, mut allowed: Mask) -> Mask {
        loop {
            let mut lost = IdVec::filled(f64::INFINITY, self.problem.sites.len());
            self.relax_ways(&allowed, &mut lost, |lost, way| {
                self.problem.strong_needs(way).iter().map(|need| lost[*need]).fold(0.0, f64::max)
            });
            let mut changed = false;
            for way in self.problem.all_ways() {
                if self.problem.needs(way).iter().any(|need| lost[*need] > 0.0) {
                    changed |= allowed.allows(way);
                    allowed.forbid([way]);
                }
            }
            if !changed {
                return allowed;
            }
        }
    }

    fn close(&self, allowed: &Mask, multipliers: Option<u32>) -> Result<(), &'static str> {
        if self.is_trivially_refuted(allowed) || self.exceeds_latency(allowed) || self.is_limited_by_cycle(allowed) {
            return Ok(());
        }
        let multipliers = multipliers.and_then(|position| self.proof.multipliers.get(position as usize));
        match multipliers {
            Some(multipliers) if self.exceeds_capacity(allowed, multipliers) => Ok(()),
            Some(multipliers) if self.exceeds_machines(allowed, &multipliers.shares) => Ok(()),
            Some(_) => Err("the multipliers do not rule out a better plan"),
            None => Err("the proof does not rule out a better plan"),
        }
    }

    /// Returns whether the ways that every allowed plan must choose are already invalid, or too expensive for the claim.
    fn is_trivially_refuted(&self, allowed: &Mask) -> bool {
        let problem = self.problem;
        let (mut tally, mut seen) = (Tally::new(problem), IdVec::filled(WayId::NONE, problem.sites.len()));
        let mut runs: FxHashMap<StreamId, u32> = FxHashMap::default();
        let mut stack = problem.roots.clone();
        while let Some(site) = stack.pop() {
            let ways: Vec<WayId> = problem.ways(site).filter(|way| allowed.allows(*way)).collect();
            match ways[..] {
                [] => return true,
                [way] if seen[site] == WayId::NONE => {
                    seen[site] = way;
                    tally.add(problem, site, way);
                    stack.extend(problem.needs(way));
                    let stream = self.stream(site);
                    if problem.means(way).runs() && problem.is_single[stream] {
                        *runs.entry(stream).or_default() += 1;
                    }
                }
                _ => {}
            }
        }
        let limit_ns = self.claim.period_ns * (1.0 - SAME) * problem.machines.share;
        runs.values().any(|times| *times > 1)
            || Plan(seen).is_cyclic(problem)
            || tally.parts_within(problem, limit_ns, self.claim.machines).is_none()
    }

    /// Returns whether every allowed plan has at least the claimed latency.
    fn exceeds_latency(&self, allowed: &Mask) -> bool {
        if !self.constraints.needs_latency() {
            return false;
        }
        let problem = self.problem;
        let mut arrival = IdVec::filled(f64::INFINITY, problem.sites.len());
        let is_rare = |site: SiteId| problem.is_rare[self.stream(site)];
        self.relax_ways(allowed, &mut arrival, |arrival, way| {
            let (delay_ns, waits) = problem.delay(way);
            let count = if let Waits::All(count) = waits { count.into() } else { usize::MAX };
            let needs = problem.needs(way).iter().take(count).filter(|need| !is_rare(**need));
            let needs = needs.map(|need| arrival[*need]);
            let before = if waits == Waits::Any { needs.reduce(f64::min) } else { needs.reduce(f64::max) };
            delay_ns + before.unwrap_or(0.0)
        });
        let roots = problem.roots.iter().filter(|root| !is_rare(**root)).map(|root| arrival[*root]);
        roots.filter(|at_ns| at_ns.is_finite()).fold(0.0, f64::max) >= self.claim.latency_ns * (1.0 - SAME)
    }

    /// Returns whether a cycle's limit on elements in flight rules out a shorter period than the claimed one.
    fn is_limited_by_cycle(&self, allowed: &Mask) -> bool {
        let cycles_ns = self.relaxation.cycles_ns(|_, way| allowed.allows(way));
        cycles_ns > 0.0 && cycles_ns >= self.claim.period_ns * (1.0 - SAME)
    }

    /// Lowers the value of each site to the minimum over its allowed ways, until a fixed point is reached.
    fn relax_ways(
        &self,
        allowed: &Mask,
        figures: &mut IdVec<SiteId, f64>,
        of_way: impl Fn(&IdVec<SiteId, f64>, WayId) -> f64,
    ) {
        self.relax(figures, |figures, site| {
            let ways = self.problem.ways(site).filter(|way| allowed.allows(*way));
            let least = ways.map(|way| of_way(figures, way)).fold(f64::INFINITY, f64::min);
            let figure = &mut figures[site];
            let is_lower = is_less(least, *figure);
            if is_lower {
                *figure = least;
            }
            is_lower
        });
    }

    /// Applies `lower` to the sites until a fixed point is reached. `lower` returns whether it changed the site. The readers of a
    /// changed site are updated before the pass reaches further sites.
    fn relax<T>(&self, all: &mut IdVec<SiteId, T>, lower: impl Fn(&mut IdVec<SiteId, T>, SiteId) -> bool) {
        let mut waiting = VecDeque::new();
        for reached in all.ids() {
            waiting.push_back(reached);
            while let Some(site) = waiting.pop_front() {
                if lower(all, site) {
                    let readers =
                        self.read_by.list(site.index() as u32).iter().map(|reader| SiteId::new(*reader as usize));
                    let readers = readers.filter(|reader| *reader <= reached && !waiting.contains(reader));
                    let more: Vec<SiteId> = readers.collect();
                    waiting.extend(more);
                }
            }
        }
    }

    /// Returns whether the least priced work reaches the priced capacity of the claimed period.
    fn exceeds_capacity(&self, allowed: &Mask, Multipliers { prices, shares }: &Multipliers) -> bool {
        let paid = self.least(allowed, shares, &self.relaxation.of_one_part(prices));
        let machines = self.problem.machines;
        let left = (self.claim.machines as f64 - self.certain).max(0.0);
        let there = prices.host.iter().sum::<f64>() + prices.pool * left + prices.machine * self.claim.machines as f64;
        paid >= (machines.share * there + prices.cores * machines.cores) * self.claim.period_ns * (1.0 - SAME)
    }

    /// Returns whether the domains need more machines than claimed, given that no machine serves two of them.
    fn exceeds_machines(&self, allowed: &Mask, shares: &IdVec<ConsumerId, f64>) -> bool {
        let domains = Domains::of(self.problem);
        let works_ns = domains.figures(|first| {
            let own = OwnWorks::of(self.problem, &domains, first);
            // Start from the values of the search, and lower any that are too high.
            let mut works = self.relaxation.works(&own, allowed, shares);
            self.relax(&mut works, |works, site| {
                let mut is_lower = false;
                for way in self.problem.ways(site).filter(|way| allowed.allows(*way)) {
                    let found = self.relaxation.works_of(works, &own, way, (&self.proof.payers, shares));
                    is_lower |= lower(&mut works[site], &found);
                }
                is_lower
            });
            self.relaxation.works_of_roots(&works)
        });
        let limit_ns = self.claim.period_ns * (1.0 - SAME) * self.problem.machines.share;
        domains.instances(&works_ns, limit_ns) > self.claim.machines as f64
    }

    /// Returns a lower bound on the cost of every allowed plan, given the price of a nanosecond in each slot.
    fn least(&self, allowed: &Mask, shares: &IdVec<ConsumerId, f64>, slots: &IdVec<SlotId, SlotPrice>) -> f64 {
        let (problem, proof) = (self.problem, self.proof);
        let own = |way: WayId| cost(problem.amounts(way), slots);
        let sending = |way: WayId| cost(problem.sending(way), slots);
        let share = |payer: ConsumerId| if payer == ConsumerId::NONE { 1.0 } else { shares[payer] };
        // The cost that feedback variables pay for receiving their definition at each site.
        let mut arrival = IdVec::filled(0.0, problem.sites.len());
        for (stream, payer) in problem.definitions.iter().zip(&proof.variables) {
            let mut found = IdVec::filled(f64::INFINITY, problem.sites.len());
            self.relax_ways(allowed, &mut found, |found, way| match problem.means(way) {
                Implementation::Hop => own(way) - sending(way),
                Implementation::Move => own(way) + found[problem.needs(way)[0]],
                Implementation::Run | Implementation::Refer => f64::INFINITY,
            });
            let sites = self.relaxation.sites[*stream].iter().copied();
            sites.for_each(|site| arrival[site] = share(*payer) * found[site]);
        }
        let needs = |cost: &IdVec<SiteId, f64>, way: WayId| -> f64 {
            let needs = problem.needs_range(way).zip(problem.needs(way));
            // An unfillable input stays infinitely expensive, even at a share of 0.
            needs
                .map(|(at, need)| {
                    let cost = cost[*need];
                    if cost.is_finite() { share(proof.payers[at]) * cost } else { cost }
                })
                .sum()
        };
        // Start from the values of the search, and lower any that are too high.
        let mut cost = self.relaxation.solve(slots, allowed, shares).cost;
        self.relax_ways(allowed, &mut cost, |cost, way| {
            own(way)
                + if problem.means(way) == Implementation::Refer {
                    problem.needs(way).iter().map(|need| arrival[*need]).sum()
                } else {
                    needs(cost, way)
                }
        });
        let roots: f64 = problem.roots.iter().map(|root| cost[*root]).sum();
        let definitions = problem.definitions.iter().zip(&proof.variables).map(|(stream, payer)| {
            let hops = self
                .runs_at(*stream)
                .filter(|(_, way)| allowed.allows(*way) && problem.means(*way) == Implementation::Hop);
            let least = hops.map(|(_, way)| sending(way) + needs(&cost, way)).reduce(f64::min);
            share(*payer) * least.unwrap_or(0.0)
        });
        roots + definitions.sum::<f64>()
    }

    /// Checks that the consumers of a stream never pay more than its cost in any plan.
    fn shares(&self) -> Result<(), &'static str> {
        // For each consumer: the stream that it produces, the stream that it reads, and how often one operator reads that.
        let mut consumers: IdVec<ConsumerId, Option<(StreamId, StreamId, f64)>> =
            IdVec::filled(None, self.proof.parties.len());
        let problem = self.problem;
        for (site, here) in problem.sites.entries() {
            for way in problem.ways(site) {
                for (at, need) in problem.needs_range(way).zip(problem.needs(way)) {
                    let payer = self.proof.payers[at];
                    if payer == ConsumerId::NONE {
                        // An exchange passes on its full cost, of which the reading operator then pays a share.
                        if problem.means(way).runs() {
                            return Err("an operator has no declared cost share");
                        }
                        continue;
                    }
                    let stream = self.stream(*need);
                    let times = problem.needs(way).iter().filter(|other| self.stream(**other) == stream).count() as f64;
                    let known = consumers[payer].get_or_insert((here.stream, stream, times));
                    if (known.0, known.1) != (here.stream, stream) {
                        return Err("one consumer is charged for two");
                    }
                    known.2 = times.max(known.2);
                }
            }
        }
        for (position, (payer, stream)) in self.proof.variables.iter().zip(&problem.definitions).enumerate() {
            consumers[*payer] = Some((StreamId::new(problem.is_single.len() + position), *stream, 1.0));
        }
        let mut parties: FxHashMap<(StreamId, u32), Vec<ConsumerId>> = FxHashMap::default();
        for (consumer, found) in consumers.entries() {
            let Some((_, reads, _)) = found else { continue };
            parties.entry((*reads, self.proof.parties[consumer])).or_default().push(consumer);
        }
        for members in parties.values() {
            for (position, one) in members.iter().enumerate() {
                let exclude = |other: &ConsumerId| match (consumers[*one], consumers[*other]) {
                    (Some((one, reads, _)), Some((other, _, _))) => self.exclude(reads, one, other),
                    _ => false,
                };
                if !members[position + 1..].iter().all(exclude) {
                    return Err("two alternatives that share a cost are not mutually exclusive");
                }
            }
        }
        for multipliers in &self.proof.multipliers {
            let mut paid: FxHashMap<StreamId, f64> = FxHashMap::default();
            for ((stream, _), members) in &parties {
                let of_one = |consumer: &ConsumerId| {
                    multipliers.shares[*consumer] * consumers[*consumer].map_or(0.0, |(_, _, times)| times)
                };
                *paid.entry(*stream).or_default() += members.iter().map(of_one).fold(0.0, f64::max);
            }
            if paid.values().any(|paid| *paid > 1.0 + SAME) {
                return Err("a stream is charged more than once");
            }
        }
        Ok(())
    }

    /// Returns whether no plan needs both consumers `one` and `other` of `stream`, because their common reader uses only one at a time.
    fn exclude(&self, stream: StreamId, one: StreamId, other: StreamId) -> bool {
        let [one, other] = [one, other].map(|made| self.reader_chain(stream, made));
        one.iter().any(|(meet, by)| {
            let also = other.iter().find(|(also, _)| also == meet);
            also.is_some_and(|(_, also)| also != by && !self.reads_both(*meet, *by, *also))
        })
    }

    /// Follows the chain of sole readers from `made`, a consumer of `stream`. Returns each stream of the chain with its input.
    fn reader_chain(&self, stream: StreamId, made: StreamId) -> Vec<(StreamId, StreamId)> {
        let mut way = vec![(made, stream)];
        while let Some((last, _)) = way.last().copied()
            && way.len() < 16
            && !self.problem.definitions.contains(&last)
            && let Some([reader]) = self.readers.get(&last).map(Vec::as_slice)
            && !self.reads_twice(*reader, last)
        {
            way.push((*reader, last));
        }
        way
    }

    fn reads_twice(&self, reader: StreamId, stream: StreamId) -> bool {
        self.runs_at(reader)
            .any(|(_, way)| self.problem.needs(way).iter().filter(|need| self.stream(**need) == stream).count() > 1)
    }

    fn reads_both(&self, reader: StreamId, one: StreamId, other: StreamId) -> bool {
        self.runs_at(reader).any(|(_, way)| {
            let reads = |stream: StreamId| self.problem.needs(way).iter().any(|need| self.stream(*need) == stream);
            reads(one) && reads(other)
        })
    }
}
