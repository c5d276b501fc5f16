//! The input of extraction: a purely numeric problem, without names, rules or the e-graph.
//!
//! A *site* is a located class: a stream at one place, with one distribution. A *way* is one of its nodes, and its *needs* are the
//! sites that it reads. To *fill* a site is to choose one of its ways. A [`Plan`] fills every root, and every site that a chosen way
//! needs.
//!
//! The CPU time of the chosen ways is summed in *slots*. A [`Slot`] holds all the work of one [`Host`] that scales in the same manner
//! with the numbers of partitions, so these numbers can be chosen after the plan.

mod calls;
mod certain;
mod channels;
mod compile;
mod cores;
mod cycles;
mod domains;
mod ids;
mod order;

pub use calls::SharedCalls;
pub(crate) use channels::{Channels, Form};
pub use compile::Source;
pub use cycles::Cycle;
pub use domains::Domains;
pub use ids::{ConsumerId, HostId, Id, IdVec, Ids, SiteId, SlotId, StreamId, WayId};
pub use order::Order;

use rustc_hash::FxHashMap;
use std::ops::Range;
use suki_rewrites::analyses::space::{Selection, SiteIndex};

/// All sites and ways that extraction may choose from, with their costs.
#[derive(Clone, Debug, Default)]
pub struct Problem {
    /// The locations and helpers that can run operators.
    pub hosts: IdVec<HostId, Host>,
    /// The key distribution of each host. If it is empty, all are even.
    pub keys: IdVec<HostId, suki_cost_model::KeySpread>,
    /// For each partitioned helper, the root process that may share the core of its first partition, or [`HostId::NONE`]. If it is
    /// empty, none may.
    pub(crate) root_of: IdVec<HostId, HostId>,
    /// For each host, the number of processes that may share one machine of its fault domain. If it is empty, none may.
    pub(crate) usable_cores: Vec<u32>,
    /// The wake-ups of each root process in `root_of`, by its helper.
    pub(crate) idle_roots: IdVec<HostId, suki_cost_model::IdleRoot>,
    /// True if the prices assume that one member gets all messages of a frequent `demux`, because it is not declared as balanced.
    pub(crate) assumes_skew: bool,
    /// The number of clients that a slot of calls with clients pays for.
    pub(crate) clients: f64,
    /// For each host that may need several partitions, the slot that indicates this need and pays for the signals of a barrier.
    pub(crate) signals: Vec<SlotId>,
    /// The helpers of scopes, which have at least two partitions.
    pub(crate) scope_helpers: Vec<HostId>,
    /// The definitions that carry elements to the next epoch or round. They stay at their site, and so keep their key.
    pub(crate) carried: Vec<StreamId>,
    /// The candidate groupings of aligned hosts. The hosts of a group may save system calls by having equally many partitions.
    pub(crate) ties: Vec<Vec<Vec<HostId>>>,
    /// The slots in which costs are summed.
    pub slots: IdVec<SlotId, Slot>,
    /// The sites, each of which is a stream at one place.
    pub sites: IdVec<SiteId, Site>,
    /// For each stream, whether its operator may run in one place only.
    pub is_single: IdVec<StreamId, bool>,
    /// For each stream, whether its operator does more than pass elements through.
    pub has_state: IdVec<StreamId, bool>,
    /// For each stream, whether its elements are too rare to affect the median latency.
    pub is_rare: IdVec<StreamId, bool>,
    /// The sites that every plan fills.
    pub roots: Vec<SiteId>,
    /// The streams that every plan computes at some site, because feedback variables read them.
    pub definitions: Vec<StreamId>,
    /// The cycles that limit their number of elements in flight.
    pub cycles: Vec<Cycle>,
    /// The available machines.
    pub machines: Machines,
    /// For each site, its index in the space from which the problem was built. The site of a gateway comes last, and has no entry.
    in_space: IdVec<SiteId, u32>,
    ways: IdVec<WayId, Way>,
    needs: Vec<SiteId>,
    amounts: Vec<Amount>,
    slot_of: FxHashMap<Slot, SlotId>,
    /// For each slot, a lower bound on the fraction of it that is paid when every host has one partition. Only shared calls have less
    /// than 1.
    left: IdVec<SlotId, f64>,
}

/// The machines that are available to a plan.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Machines {
    /// The maximum number of instances in a plan.
    pub instances_max: u32,
    /// The share of one core that an instance can use.
    pub share: f64,
    /// The number of cores of one machine.
    pub cores: f64,
    /// True if all instances share one machine.
    pub is_one_box: bool,
    /// A lower bound on the *period* of every plan: the time per unit of workload, in nanoseconds.
    pub period_ns_min: f64,
}

impl Default for Machines {
    fn default() -> Self {
        Self { instances_max: u32::MAX, share: 1.0, cores: 1.0, is_one_box: false, period_ns_min: 1.0 }
    }
}

/// A location or a helper.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Host {
    /// The host whose processes it shares: itself, unless locations are fused.
    pub process: HostId,
    /// The location whose fault domain contains this host.
    pub domain: u32,
    /// True for the root process of that location, and false for a helper.
    pub is_root: bool,
    /// The number of members of that location.
    pub members: u32,
    /// True if the host may have several partitions.
    pub is_split: bool,
}

/// An accumulator for the CPU time of one host that scales in the same manner with the numbers of partitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Slot {
    /// The host that spends the time.
    pub host: HostId,
    /// The host for each of whose partitions the time is paid once, or [`HostId::NONE`].
    pub each_part_of: HostId,
    /// True if every partition pays the time in full. Otherwise the partitions share it.
    pub every_part: bool,
    /// True if the time is a saving, which is divided by the number of partitions. Messages from a partition to itself stay in its
    /// process.
    pub is_kept: bool,
    /// The system calls that the time pays for, if messages share them. The real cost may then be less than the sum of the amounts.
    pub shared: Option<SharedCalls>,
}

/// A located class as extraction sees it: a stream at one place, with one distribution.
#[derive(Clone, Copy, Debug)]
pub struct Site {
    /// The stream.
    pub stream: StreamId,
    /// The host of the place, or [`HostId::NONE`] at clients.
    pub host: HostId,
    /// A penalty for helpers and for the fields of a partitioning key. Among equally good plans, the one with the lowest sum wins.
    pub tie_break_cost: u32,
    /// True if the stream is replicated to every partition.
    pub is_copied: bool,
    first: u32,
    end: u32,
}

/// The action by which a way fills its site.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Implementation {
    /// Runs the stream's operator.
    Run,
    /// Runs the stream's operator, which is a network operator.
    Hop,
    /// Takes the stream from another of its sites, usually by an exchange.
    Move,
    /// Reads a feedback variable. The way needs a site of the variable's definition.
    Refer,
}

impl Implementation {
    /// Returns whether the stream's own operator runs.
    pub fn runs(self) -> bool {
        matches!(self, Implementation::Run | Implementation::Hop)
    }
}

/// The inputs that an operator waits for before it emits its first element.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Waits {
    /// An element of any of its needs.
    Any,
    /// An element of each of its first needs, of which this is the number.
    All(u8),
}

/// One node of a site. `needs` and `amounts` are the start offsets of its entries in the problem's vectors of those names.
#[derive(Clone, Copy, Debug)]
struct Way {
    means: Implementation,
    waits: Waits,
    delay_ns: f64,
    needs: u32,
    amounts: u32,
    /// The offset at which its amounts for sending start.
    sends: u32,
}

/// The CPU time that a way adds to one slot, per unit of workload.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Amount {
    /// The slot that is charged.
    pub slot: SlotId,
    /// The time at the hottest (busiest) member of the location.
    pub hottest_ns: f64,
    /// The time summed over all members.
    pub total_ns: f64,
}

impl Problem {
    /// Creates a problem without streams or sites.
    pub fn new(hosts: Vec<Host>, machines: Machines) -> Self {
        Self { hosts: hosts.into(), machines, ..Self::default() }
    }

    /// Adds a stream. See [`is_single`](Self::is_single), [`has_state`](Self::has_state) and [`is_rare`](Self::is_rare) for the flags.
    pub fn stream(&mut self, is_single: bool, has_state: bool, is_rare: bool) -> StreamId {
        self.is_single.push(is_single);
        self.has_state.push(has_state);
        self.is_rare.push(is_rare)
    }

    /// Returns the ID of `slot`, and adds the slot if it is new.
    pub fn slot(&mut self, slot: Slot) -> SlotId {
        *self.slot_of.entry(slot).or_insert_with(|| {
            self.left.push(1.0);
            self.slots.push(slot)
        })
    }

    /// Returns a lower bound on how many times a slot is paid, summed over the partitions of its host. `parts` has the number of
    /// partitions of each host. The result is negative for a saving.
    pub fn times(&self, slot: SlotId, parts: &IdVec<HostId, f64>) -> f64 {
        let Slot { host, each_part_of, every_part, is_kept, shared } = self.slots[slot];
        let own = parts[host];
        let copies = if each_part_of == HostId::NONE { 1.0 } else { parts[each_part_of] };
        let times = copies * if every_part { own } else { 1.0 } * if is_kept { -1.0 / own } else { 1.0 };
        shared.map_or(times, |shared| {
            let others = shared.others(host, |host| parts[host]);
            let connections = others * if every_part { 1.0 } else { own } / copies;
            times * shared.apart(host, own) * (self.left[slot] * connections).min(1.0)
        })
    }

    /// Adds a site. Its ways must be added with [`way`](Self::way) before the next site.
    pub fn site(&mut self, stream: StreamId, host: HostId, tie_break_cost: u32, is_copied: bool) -> SiteId {
        let first = self.ways.len() as u32;
        self.in_space.push(self.sites.len() as u32);
        self.sites.push(Site { stream, host, tie_break_cost, is_copied, first, end: first })
    }

    /// Adds a way to the last site. The sites that it needs may be added later.
    pub fn way(
        &mut self,
        means: Implementation,
        needs: impl IntoIterator<Item = SiteId>,
        own: &[Amount],
        sending: &[Amount],
    ) {
        let way = Way {
            means,
            waits: Waits::Any,
            delay_ns: 0.0,
            needs: self.needs.len() as u32,
            amounts: self.amounts.len() as u32,
            sends: (self.amounts.len() + own.len()) as u32,
        };
        self.ways.push(way);
        self.needs.extend(needs);
        self.amounts.extend(own.iter().chain(sending));
        if let Some(site) = self.sites.last_mut() {
            site.end += 1;
        }
    }

    /// Sets the minimum delay of an element in the last way, and the inputs that the way waits for.
    pub fn takes(&mut self, delay_ns: f64, waits: Waits) {
        if let Some(way) = self.ways.last_mut() {
            (way.delay_ns, way.waits) = (delay_ns, waits);
        }
    }

    /// Returns the minimum delay of an element in a way, and the inputs that the way waits for.
    pub fn delay(&self, way: WayId) -> (f64, Waits) {
        let Way { delay_ns, waits, .. } = self.ways[way];
        (delay_ns, waits)
    }

    /// Returns the total number of ways.
    pub(crate) fn ways_count(&self) -> usize {
        self.ways.len()
    }

    /// Returns the ways of all sites.
    pub(crate) fn all_ways(&self) -> Ids<WayId> {
        self.ways.ids()
    }

    /// Returns the total number of needs of all ways.
    pub(crate) fn needs_count(&self) -> usize {
        self.needs.len()
    }

    /// Returns the ways to fill a site.
    pub fn ways(&self, site: SiteId) -> Ids<WayId> {
        let site = &self.sites[site];
        Ids::of(site.first as usize..site.end as usize)
    }

    /// Returns the action of a way.
    pub fn means(&self, way: WayId) -> Implementation {
        self.ways[way].means
    }

    /// Returns the positions of a way's needs among the needs of all ways.
    pub(crate) fn needs_range(&self, way: WayId) -> Range<usize> {
        let end = self.ways.get(way.index() + 1).map_or(self.needs.len(), |next| next.needs as usize);
        self.ways[way].needs as usize..end
    }

    /// Returns the sites that a way reads.
    pub fn needs(&self, way: WayId) -> &[SiteId] {
        &self.needs[self.needs_range(way)]
    }

    /// Returns the sites that must be filled before a way can be used. A read of a feedback variable has none, since it may close a
    /// cycle.
    pub fn strong_needs(&self, way: WayId) -> &[SiteId] {
        if self.means(way) == Implementation::Refer { &[] } else { self.needs(way) }
    }

    /// Returns the costs of a way.
    pub fn amounts(&self, way: WayId) -> &[Amount] {
        let end = self.ways.get(way.index() + 1).map_or(self.amounts.len(), |next| next.amounts as usize);
        &self.amounts[self.ways[way].amounts as usize..end]
    }

    /// Returns those costs of a way that are for sending.
    pub fn sending(&self, way: WayId) -> &[Amount] {
        let Way { amounts, sends, .. } = self.ways[way];
        &self.amounts(way)[(sends - amounts) as usize..]
    }

    /// Returns the site and way that correspond to a choice of the space.
    pub fn choice(&self, site: SiteIndex, choice: usize) -> Option<(SiteId, WayId)> {
        let here = SiteId::new(self.in_space.iter().position(|in_space| *in_space as usize == site)?);
        self.ways(here).nth(choice).map(|way| (here, way))
    }

    /// Returns the sites of each stream.
    pub(crate) fn sites_of_streams(&self) -> IdVec<StreamId, Vec<SiteId>> {
        let mut sites = IdVec::filled(Vec::new(), self.is_single.len());
        for (id, site) in self.sites.entries() {
            sites[site.stream].push(id);
        }
        sites
    }
}

/// The chosen way for each site, or [`WayId::NONE`] for a site that the plan does not use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan(pub IdVec<SiteId, WayId>);

impl Plan {
    /// Returns the used sites in ascending order, each with its way.
    pub fn used(&self) -> impl Iterator<Item = (SiteId, WayId)> + '_ {
        self.0.entries().map(|(site, way)| (site, *way)).filter(|(_, way)| *way != WayId::NONE)
    }

    /// Converts the plan to a selection in the space from which the problem was built.
    pub fn selection(&self, problem: &Problem) -> Selection {
        let mut chosen = vec![None; problem.in_space.len()];
        for (site, way) in self.used().filter(|(site, _)| site.index() < problem.in_space.len()) {
            chosen[problem.in_space[site] as usize] = Some(way.index() - problem.ways(site).start());
        }
        Selection { chosen }
    }

    /// Returns whether some site depends on itself other than through a feedback variable.
    pub fn is_cyclic(&self, problem: &Problem) -> bool {
        // An unfilled site has no dependencies.
        let needs = |site: SiteId| if self.0[site] == WayId::NONE { &[] } else { problem.strong_needs(self.0[site]) };
        let used = || self.used().map(|(site, _)| site);
        let order = Order::near(used(), self.0.len(), |site, way| (way == 0).then(|| needs(site).iter().copied()));
        used().any(|site| needs(site).iter().any(|need| order.group[*need] == order.group[site]))
    }
}
