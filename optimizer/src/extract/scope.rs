//! The *scope* of a fault domain: its placement as a separate, acyclic problem. It is unrelated to the scopes of epochs and loops.
//!
//! A network operator between two domains is cut in two. The receiving half needs nothing. The sending half is a virtual
//! site, which the domain must fill if every plan uses the channel. A network operator that closes a cycle within the domain
//! is decided first, by another virtual site. That leaves a *token*, from which the readers of the cycle are filled last.

mod order;

use super::metric::{Cost, Metric};
use super::partition::Partition;
use crate::problem::{ConsumerId, HostId, IdVec, Implementation, SiteId, StreamId, WayId};
use crate::relaxation::{Mask, Relaxation};
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;

/// A decision of a placement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Fill {
    pub site: SiteId,
    pub way: WayId,
    pub half: Half,
}

/// The part of a way that a [`Fill`] stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Half {
    Both,
    /// The sender of a network operator. The receiver chooses the site.
    Sending,
    /// The receiver of a network operator. The sender chooses its own site, and thus the way.
    Receiving,
    /// The receiver of a network operator that closes a cycle, for which the sending half has paid.
    Closing,
}

/// An input of an [`Alternative`].
#[derive(Clone, Copy, Debug)]
pub(super) struct Need {
    pub site: u32,
    /// The share of the input's cost that estimates attribute to this reader.
    pub share: f32,
}

/// A way to fill a [`Local`] site.
#[derive(Clone, Debug, Default)]
pub(super) struct Alternative {
    pub fill: Option<Fill>,
    pub needs: Vec<Need>,
    /// True if the operator of the stream runs here.
    pub runs: bool,
    /// True if costs omit this alternative, because it is a negligible exchange or is paid elsewhere.
    pub is_free: bool,
    pub work: u64,
}

/// A site of the domain, a virtual site or a token.
#[derive(Clone, Debug, Default)]
pub(super) struct Local {
    /// The stream, numbered within the scope.
    pub stream: u32,
    /// The position in [`Scope::nodes`].
    pub node: u32,
    /// A representative of the sites between which the stream moves for free.
    pub class: u32,
    pub host_bit: u64,
    pub tie_break: u64,
    /// True if the operator of the stream may run in one place only.
    pub is_single: bool,
    /// True if a demand for this site fixes that place.
    pub is_rigid: bool,
    pub is_token: bool,
    /// The site that this one fills at no cost: the same stream with any distribution.
    pub implies: Option<u32>,
    pub alternatives: Vec<Alternative>,
}

/// Sites that are decided together: those of one stream, or of streams that can be computed from each other.
#[derive(Clone, Debug, Default)]
pub(super) struct Node {
    pub sites: Vec<u32>,
    /// The sites that every placement fills.
    pub roots: Vec<u32>,
}

/// The inputs that all scopes of a problem share.
#[derive(Clone, Copy)]
pub(super) struct Context<'a> {
    pub relaxation: &'a Relaxation<'a>,
    pub shares: &'a IdVec<ConsumerId, f64>,
    /// The load of the bottleneck without helpers.
    pub busy_ns: f64,
    /// The load up to which an exchange counts as free.
    pub free_ns: f64,
    /// True if repartitioning by another key counts as free.
    pub ignores_keys: bool,
    /// True if latency counts.
    pub has_delay: bool,
}

/// The placement problem of one domain.
pub(super) struct Scope<'a> {
    pub metric: Metric<'a>,
    pub sites: Vec<Local>,
    /// The nodes, each after all of its readers.
    pub nodes: Vec<Node>,
    /// The number of streams, with the virtual ones.
    pub streams: u32,
}

impl<'a> Scope<'a> {
    /// Builds the scope of `domain`. `exports` has the ways of each channel that the domain must send.
    pub fn of(
        context: Context<'a>,
        mask: &Mask,
        (partition, domain): (&Partition, usize),
        exports: &[Vec<(SiteId, WayId)>],
    ) -> Self {
        let problem = context.relaxation.problem;
        let own = &partition.sites[domain];
        let ways = own.iter().flat_map(|site| problem.ways(*site)).chain(exports.iter().flatten().map(|(_, way)| *way));
        let metric = Metric::of(problem, (partition, domain), ways, (context.busy_ns, context.has_delay));
        let mut scope = Self { metric, sites: Vec::new(), nodes: Vec::new(), streams: 0 };
        let mut streams: FxHashMap<StreamId, u32> = FxHashMap::default();
        for site in own {
            let here = &problem.sites[*site];
            let next = streams.len() as u32;
            // A disabled way needs its own site. As an alternative, it would seem to fill that site at no cost.
            let fills =
                problem.ways(*site).filter(|way| mask.allows(*way) && !problem.strong_needs(*way).contains(site));
            let half = |way| if partition.sender(problem, *site, way).is_some() { Half::Receiving } else { Half::Both };
            let fills = fills.map(|way| Fill { site: *site, way, half: half(way) });
            let alternatives = scope.alternatives(context, partition, fills);
            scope.sites.push(Local {
                stream: *streams.entry(here.stream).or_insert(next),
                class: scope.sites.len() as u32,
                host_bit: scope.metric.bit(here.host),
                tie_break: here.tie_break_cost.into(),
                is_single: problem.is_single[here.stream],
                alternatives,
                ..Local::default()
            });
        }
        scope.streams = streams.len() as u32;
        scope.merge_free_sites(context, own);
        scope.find_implied_sites();
        let roots = problem.roots.iter().map(|root| partition.of_site[*root]).filter(|(at, _)| *at == domain);
        let mut roots: Vec<u32> = roots.map(|(_, position)| position).collect();
        for ways in exports {
            let fills = ways.iter().map(|(site, way)| Fill { site: *site, way: *way, half: Half::Sending });
            let alternatives = scope.alternatives(context, partition, fills);
            roots.push(scope.add_virtual(alternatives));
        }
        for stream in scope.cyclic_definitions() {
            let sites: Vec<usize> = (0..own.len()).filter(|site| scope.sites[*site].stream == stream).collect();
            let is_certain = problem.definitions.contains(&problem.sites[own[sites[0]]].stream);
            roots.push(scope.cut_cycle(&sites, is_certain));
        }
        for site in &mut scope.sites {
            site.is_rigid = site.is_single && site.alternatives.iter().all(|alternative| alternative.runs);
        }
        scope.order(&roots);
        scope
    }

    /// Converts ways to alternatives. Among halves of cut ways that differ only at the other end, it keeps the cheapest.
    fn alternatives(
        &self,
        context: Context,
        partition: &Partition,
        fills: impl Iterator<Item = Fill>,
    ) -> Vec<Alternative> {
        let Context { relaxation, shares, .. } = context;
        let problem = relaxation.problem;
        let (mut whole, mut halves) = (Vec::new(), Vec::new());
        for fill in fills {
            let payers = &relaxation.sharing.payers[problem.needs_range(fill.way)];
            let needs = problem.needs(fill.way).iter().zip(payers).filter(|_| fill.half != Half::Receiving);
            let needs = needs.map(|(need, payer)| Need {
                site: partition.of_site[*need].1,
                share: shares.find(*payer).map_or(1.0, |share| *share as f32),
            });
            let (runs, work) = (problem.means(fill.way).runs(), self.metric.work(fill.way));
            let alternative = Alternative { fill: Some(fill), needs: needs.collect(), runs, is_free: false, work };
            if fill.half == Half::Both { whole.push(alternative) } else { halves.push(alternative) }
        }
        whole.extend(self.cheapest(halves));
        whole
    }

    /// Drops the alternatives that another with the same input dominates.
    fn cheapest(&self, mut alternatives: Vec<Alternative>) -> Vec<Alternative> {
        alternatives.sort_by_key(|alternative| alternative.work);
        let mut kept: Vec<(Option<u32>, Cost)> = Vec::new();
        alternatives.retain(|alternative| {
            let (need, mut cost) = (alternative.needs.first().map(|need| need.site), self.metric.zero());
            self.charge(&mut cost, alternative);
            let is_new = !kept.iter().any(|(other, known)| *other == need && known.dominates(&cost));
            kept.extend(is_new.then_some((need, cost)));
            is_new
        });
        alternatives
    }

    /// Records which sites fill another at no cost.
    fn find_implied_sites(&mut self) {
        let problem = self.metric.problem;
        for wide in 0..self.sites.len() {
            let is_free =
                |fill: Fill| problem.means(fill.way) == Implementation::Move && problem.amounts(fill.way).is_empty();
            let free = self.sites[wide].alternatives.iter().filter(|it| it.fill.is_some_and(is_free));
            for narrow in free.map(|it| it.needs[0].site as usize).collect::<Vec<_>>() {
                if self.sites[narrow].host_bit == self.sites[wide].host_bit {
                    self.sites[narrow].implies = Some(wide as u32);
                }
            }
        }
    }

    /// Gives the same class to the sites between which a stream can move in both directions, at a cost that is ignored.
    fn merge_free_sites(&mut self, context: Context, own: &[SiteId]) {
        let (relaxation, problem) = (context.relaxation, context.relaxation.problem);
        let moving = |it: &Alternative| it.fill.filter(|fill| problem.means(fill.way) == Implementation::Move);
        let mut is_free = vec![true; self.streams as usize];
        for site in &self.sites {
            let mut moves = site.alternatives.iter().filter_map(moving);
            is_free[site.stream as usize] &= moves.all(|fill| self.metric.load_ns(fill.way) <= context.free_ns);
        }
        let mut classes = FxHashMap::default();
        for (local, site) in self.sites.iter_mut().zip(own) {
            let is_free = is_free[local.stream as usize];
            let class =
                |site: SiteId| (relaxation.group(site), if is_free { HostId::NONE } else { problem.sites[site].host });
            if is_free || context.ignores_keys {
                local.class = *classes.entry((local.stream, class(*site))).or_insert(local.class);
                let is_ignored = |fill: Fill| is_free || class(problem.needs(fill.way)[0]) == class(*site);
                local.alternatives.iter_mut().for_each(|it| it.is_free = moving(it).is_some_and(is_ignored));
            }
        }
    }

    fn add_virtual(&mut self, alternatives: Vec<Alternative>) -> u32 {
        let site = self.sites.len() as u32;
        self.sites.push(Local { stream: self.streams, class: site, alternatives, ..Local::default() });
        self.streams += 1;
        site
    }

    /// Moves the network operators that fill `sites` to a virtual site, and returns that. It chooses the receiving host, and
    /// for a carried stream also the key.
    fn cut_cycle(&mut self, sites: &[usize], is_certain: bool) -> u32 {
        let problem = self.metric.problem;
        let closes = |it: &Alternative| {
            it.fill.is_some_and(|it| it.half == Half::Both && problem.means(it.way) == Implementation::Hop)
        };
        let (mut is_optional, mut classes) = (!is_certain, FxHashMap::default());
        let mut by_host: BTreeMap<(u64, Option<usize>), (Need, Vec<Alternative>)> = BTreeMap::new();
        for site in sites {
            let local = &mut self.sites[*site];
            let (hops, others): (Vec<_>, Vec<_>) =
                std::mem::take(&mut local.alternatives).into_iter().partition(closes);
            is_optional |= others.iter().any(|other| other.runs);
            (local.alternatives, local.is_single) = (others, true);
            let Some(first) = hops.first().and_then(|hop| hop.fill) else { continue };
            let Local { stream, class, host_bit, .. } = *local;
            let exact = problem.carried.contains(&problem.sites[first.site].stream).then_some(*site);
            let (token, sending) = by_host.entry((host_bit, exact)).or_insert_with(|| {
                let site = self.sites.len() as u32;
                let (class, alternatives) = (*classes.entry(class).or_insert(site), vec![Alternative::default()]);
                self.sites.push(Local { stream, class, host_bit, is_token: true, alternatives, ..Local::default() });
                (Need { site, share: 1.0 }, Vec::new())
            });
            let as_half = |fill: Fill, half: Half| Some(Fill { half, ..fill });
            sending.extend(
                hops.into_iter()
                    .map(|hop| Alternative { fill: hop.fill.and_then(|it| as_half(it, Half::Sending)), ..hop }),
            );
            let closing = Alternative {
                fill: as_half(first, Half::Closing),
                needs: vec![*token],
                runs: true,
                is_free: true,
                work: 0,
            };
            self.sites[*site].alternatives.push(closing);
        }
        let mut guesses: Vec<Alternative> = is_optional.then(Alternative::default).into_iter().collect();
        for (token, sending) in by_host.into_values() {
            for mut guess in self.cheapest(sending) {
                guess.needs.push(token);
                guesses.push(guess);
            }
        }
        self.add_virtual(guesses)
    }

    /// Adds the cost of an alternative, and the hosts of its inputs.
    pub fn charge(&self, cost: &mut Cost, alternative: &Alternative) {
        let problem = self.metric.problem;
        cost.work = cost.work.saturating_add(alternative.work);
        alternative.needs.iter().for_each(|need| cost.hosts |= self.sites[need.site as usize].host_bit);
        if let Some(Fill { site, way, .. }) = alternative.fill.filter(|_| !alternative.is_free) {
            let is_rare = problem.is_rare[problem.sites[site].stream];
            self.metric.charge(cost, way, if is_rare { 0.0 } else { problem.delay(way).0 });
        }
    }

    /// Estimates the *completion* of each site: the cost of filling it and all its inputs. `price` takes a site and the position of one
    /// of its alternatives.
    pub fn completion(&self, price: impl Fn(u32, usize) -> f64) -> Vec<f64> {
        self.completion_by(price, |reader, _, need, costs| self.attributed(reader, need, costs))
    }

    /// Computes a completion in which `input` returns the part of an input's cost that a site bears with one alternative.
    pub(crate) fn completion_by(
        &self,
        price: impl Fn(u32, usize) -> f64,
        input: impl Fn(&Local, &Alternative, Need, &[f64]) -> f64,
    ) -> Vec<f64> {
        let mut costs = vec![f64::INFINITY; self.sites.len()];
        for node in self.nodes.iter().rev() {
            // A cheapest chain of exchanges visits no site twice.
            for _ in 0..node.sites.len() {
                let mut is_lowered = false;
                for site in &node.sites {
                    let local = &self.sites[*site as usize];
                    for (position, alternative) in local.alternatives.iter().enumerate() {
                        let inputs = alternative.needs.iter().map(|need| input(local, alternative, *need, &costs));
                        let cost = price(*site, position) + inputs.sum::<f64>();
                        if cost < costs[*site as usize] {
                            (costs[*site as usize], is_lowered) = (cost, true);
                        }
                    }
                }
                if !is_lowered {
                    break;
                }
            }
        }
        costs
    }

    /// Returns the part of an input's cost that `reader` bears.
    pub fn attributed(&self, reader: &Local, need: Need, costs: &[f64]) -> f64 {
        let is_own = self.sites[need.site as usize].node == reader.node;
        costs[need.site as usize] * if is_own { 1.0 } else { f64::from(need.share) }
    }

    /// Returns whether one of `others` fills `site` at no cost.
    pub fn is_implied(&self, site: u32, others: &[u32]) -> bool {
        others.iter().any(|other| self.sites[*other as usize].implies == Some(site))
    }

    /// Returns whether two of the sites would make one operator run in two places.
    pub(crate) fn has_conflict(&self, sites: &[u32]) -> bool {
        let rigid = || sites.iter().map(|site| &self.sites[*site as usize]).filter(|site| site.is_rigid);
        rigid().enumerate().any(|(position, site)| rigid().take(position).any(|other| other.stream == site.stream))
    }

    /// Returns the hosts that a set of bits stands for.
    pub fn hosts(&self, bits: u64) -> impl Iterator<Item = HostId> + '_ {
        self.metric.hosts.iter().copied().filter(move |host| bits & self.metric.bit(*host) != 0)
    }
}
