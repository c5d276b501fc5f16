//! What extraction chooses from, in numbers: no names, no rules, no e-graph.
//!
//! A plan fills the roots in one of their ways each, and so every site that a chosen way needs. What a way costs is
//! added up in *slots*: all CPU of one host that more parts change alike.

mod calls;
mod certain;
mod channels;
mod compile;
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

/// Everything that extraction may choose from, with what it costs.
#[derive(Clone, Debug, Default)]
pub struct Problem {
    /// Where work is done.
    pub hosts: IdVec<HostId, Host>,
    /// The key distribution of each host. If it is empty, all are even.
    pub keys: IdVec<HostId, suki_cost_model::KeySpread>,
    /// For each partitioned helper, the root process that may share the machine of its first partition, or [`HostId::NONE`]. If it is
    /// empty, none may.
    pub(crate) root_of: IdVec<HostId, HostId>,
    /// The wake-ups of each root process in `root_of`, by its helper.
    pub(crate) idle_roots: IdVec<HostId, suki_cost_model::IdleRoot>,
    /// The number of clients that a slot of calls with clients pays for.
    pub(crate) clients: f64,
    /// For each host that may need several partitions, the slot that shows it, and that pays for the signals of a barrier.
    pub(crate) signals: Vec<SlotId>,
    /// The helpers of scopes, which have at least two partitions.
    pub(crate) scope_helpers: Vec<HostId>,
    /// The definitions that carry elements to the next epoch or round. They stay at their site, and so keep their key.
    pub(crate) carried: Vec<StreamId>,
    /// The ways of grouping aligned hosts, each group of which may save calls by having equally many partitions.
    pub(crate) ties: Vec<Vec<Vec<HostId>>>,
    /// What costs are added up in.
    pub slots: IdVec<SlotId, Slot>,
    /// The streams at their places.
    pub sites: IdVec<SiteId, Site>,
    /// By stream: whether its operator runs in one place only.
    pub is_single: IdVec<StreamId, bool>,
    /// By stream: whether its operator does more than to pass elements through.
    pub has_state: IdVec<StreamId, bool>,
    /// By stream: whether elements are too rare to be part of the median latency.
    pub is_rare: IdVec<StreamId, bool>,
    /// The sites that every plan fills.
    pub roots: Vec<SiteId>,
    /// Streams that every plan has, at whichever site, since feedback variables read them.
    pub definitions: Vec<StreamId>,
    /// The cycles that say how much may be under way around them.
    pub cycles: Vec<Cycle>,
    /// What there is.
    pub machines: Machines,
    /// By site its position in the space that the problem was made of. The site of a gateway comes after these.
    in_space: IdVec<SiteId, u32>,
    ways: IdVec<WayId, Way>,
    needs: Vec<SiteId>,
    amounts: Vec<Amount>,
    slot_of: FxHashMap<Slot, SlotId>,
    /// By slot the part of it that is paid at least when hosts have one part.
    left: IdVec<SlotId, f64>,
}

/// What there is to run on.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Machines {
    /// Instances that a plan may use.
    pub instances_max: u32,
    /// Of one core, for one instance.
    pub share: f64,
    /// Cores of one machine.
    pub cores: f64,
    /// Whether all instances share one machine.
    pub is_one_box: bool,
    /// Nanoseconds for a unit of workload that no plan needs less than.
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
    /// The location whose fault domain it is in.
    pub family: u32,
    /// Whether it is that location, and no helper.
    pub is_home: bool,
    /// Members of its family.
    pub members: u32,
    /// Whether it may have several parts.
    pub is_split: bool,
}

/// CPU of one host that more parts change alike.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Slot {
    /// Whose it is.
    pub host: HostId,
    /// It is paid once for each part of this host; or [`HostId::NONE`].
    pub each_part_of: HostId,
    /// Every part pays it, instead of all parts sharing it.
    pub every_part: bool,
    /// It is saved, divided by the parts, instead of paid: what a part sends to itself stays in its process.
    pub is_kept: bool,
    /// It is for calls that messages share: less than what it adds up to.
    pub shared: Option<SharedCalls>,
}

/// A stream at a place.
#[derive(Clone, Copy, Debug)]
pub struct Site {
    /// The stream.
    pub stream: StreamId,
    /// The place's host; [`HostId::NONE`] at clients.
    pub host: HostId,
    /// How far from plain the place is: of equal plans the plainer one is taken.
    pub tie_break_cost: u32,
    /// Whether every part has all of the stream.
    pub is_copied: bool,
    first: u32,
    end: u32,
}

/// What a way to fill a site does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Means {
    /// Runs the stream's operator.
    Run,
    /// Runs it, and it is a hop.
    Hop,
    /// Has the stream from another place.
    Move,
    /// Reads a feedback variable: the need is its definition.
    Refer,
}

impl Means {
    /// Whether the stream's own operator runs.
    pub fn runs(self) -> bool {
        matches!(self, Means::Run | Means::Hop)
    }
}

/// What an operator has had when it yields its first element.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Waits {
    /// An element of any of its needs.
    Any,
    /// An element of each of as many of its needs.
    All(u8),
}

#[derive(Clone, Copy, Debug)]
struct Way {
    means: Means,
    waits: Waits,
    delay_ns: f64,
    needs: u32,
    amounts: u32,
    /// From here on amounts are for sending.
    sends: u32,
}

/// CPU per unit of workload.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Amount {
    /// Where it is added up.
    pub slot: SlotId,
    /// At the hottest member.
    pub hottest_ns: f64,
    /// Over all members.
    pub total_ns: f64,
}

impl Problem {
    /// Nothing to choose from yet.
    pub fn new(hosts: Vec<Host>, machines: Machines) -> Self {
        Self { hosts: hosts.into(), machines, ..Self::default() }
    }

    /// Adds a stream: whether its operator runs in one place only, and whether it does more than to pass elements through.
    pub fn stream(&mut self, is_single: bool, has_state: bool, is_rare: bool) -> StreamId {
        self.is_single.push(is_single);
        self.has_state.push(has_state);
        self.is_rare.push(is_rare)
    }

    /// The slot of that kind.
    pub fn slot(&mut self, slot: Slot) -> SlotId {
        *self.slot_of.entry(slot).or_insert_with(|| {
            self.left.push(1.0);
            self.slots.push(slot)
        })
    }

    /// How often a slot is paid at least when hosts have so many parts, all parts of its own together.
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

    /// Adds a site, whose ways follow by [`way`](Self::way) before the next site.
    pub fn site(&mut self, stream: StreamId, host: HostId, tie_break_cost: u32, is_copied: bool) -> SiteId {
        let first = self.ways.len() as u32;
        self.in_space.push(self.sites.len() as u32);
        self.sites.push(Site { stream, host, tie_break_cost, is_copied, first, end: first })
    }

    /// Adds a way to fill the latest site. Sites that it needs may come later.
    pub fn way(&mut self, means: Means, needs: impl IntoIterator<Item = SiteId>, own: &[Amount], sending: &[Amount]) {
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

    /// Says how long an element takes through the latest way, at least, and what it waits for.
    pub fn takes(&mut self, delay_ns: f64, waits: Waits) {
        if let Some(way) = self.ways.last_mut() {
            (way.delay_ns, way.waits) = (delay_ns, waits);
        }
    }

    /// How long an element takes through a way, at least, and what it waits for.
    pub fn delay(&self, way: WayId) -> (f64, Waits) {
        let Way { delay_ns, waits, .. } = self.ways[way];
        (delay_ns, waits)
    }

    /// Ways of all sites together.
    pub fn ways_count(&self) -> usize {
        self.ways.len()
    }

    /// All of them.
    pub fn all_ways(&self) -> Ids<WayId> {
        self.ways.ids()
    }

    /// Needs of all ways together.
    pub fn needs_count(&self) -> usize {
        self.needs.len()
    }

    /// The ways to fill a site.
    pub fn ways(&self, site: SiteId) -> Ids<WayId> {
        let site = &self.sites[site];
        Ids::of(site.first as usize..site.end as usize)
    }

    /// What a way does.
    pub fn means(&self, way: WayId) -> Means {
        self.ways[way].means
    }

    /// Where the needs of a way are among all needs.
    pub fn needs_range(&self, way: WayId) -> Range<usize> {
        let end = self.ways.get(way.index() + 1).map_or(self.needs.len(), |next| next.needs as usize);
        self.ways[way].needs as usize..end
    }

    /// The sites that a way reads.
    pub fn needs(&self, way: WayId) -> &[SiteId] {
        &self.needs[self.needs_range(way)]
    }

    /// The sites that must be filled before: none for a feedback variable.
    pub fn strong_needs(&self, way: WayId) -> &[SiteId] {
        if self.means(way) == Means::Refer { &[] } else { self.needs(way) }
    }

    /// What a way costs.
    pub fn amounts(&self, way: WayId) -> &[Amount] {
        let end = self.ways.get(way.index() + 1).map_or(self.amounts.len(), |next| next.amounts as usize);
        &self.amounts[self.ways[way].amounts as usize..end]
    }

    /// What of that is for sending.
    pub fn sending(&self, way: WayId) -> &[Amount] {
        let Way { amounts, sends, .. } = self.ways[way];
        &self.amounts(way)[(sends - amounts) as usize..]
    }

    /// The site, and the way to fill it, that a choice of the space has become.
    pub fn choice(&self, site: SiteIndex, choice: usize) -> Option<(SiteId, WayId)> {
        let here = SiteId::new(self.in_space.iter().position(|in_space| *in_space as usize == site)?);
        self.ways(here).nth(choice).map(|way| (here, way))
    }

    /// The families of all hosts, ascending.
    pub fn families(&self) -> Vec<u32> {
        let mut families: Vec<u32> = self.hosts.iter().map(|host| host.family).collect();
        families.sort_unstable();
        families.dedup();
        families
    }

    /// By stream its sites.
    pub fn sites_of_streams(&self) -> IdVec<StreamId, Vec<SiteId>> {
        let mut sites = IdVec::filled(Vec::new(), self.is_single.len());
        for (id, site) in self.sites.entries() {
            sites[site.stream].push(id);
        }
        sites
    }
}

/// What a plan picks: by site the way; [`WayId::NONE`] where it has nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan(pub IdVec<SiteId, WayId>);

impl Plan {
    /// The sites that it uses, ascending, with their ways.
    pub fn used(&self) -> impl Iterator<Item = (SiteId, WayId)> + '_ {
        self.0.entries().map(|(site, way)| (site, *way)).filter(|(_, way)| *way != WayId::NONE)
    }

    /// The same in the words of the space that the problem was made of.
    pub fn selection(&self, problem: &Problem) -> Selection {
        let mut chosen = vec![None; problem.in_space.len()];
        for (site, way) in self.used().filter(|(site, _)| site.index() < problem.in_space.len()) {
            chosen[problem.in_space[site] as usize] = Some(way.index() - problem.ways(site).start());
        }
        Selection { chosen }
    }

    /// Whether some site is read only by way of itself, without a feedback variable between.
    pub fn is_cyclic(&self, problem: &Problem) -> bool {
        const NEW: u8 = 0;
        const OPEN: u8 = 1;
        const DONE: u8 = 2;
        let mut state = IdVec::filled(NEW, self.0.len());
        let mut path: Vec<(SiteId, usize)> = Vec::new();
        for (start, _) in self.used() {
            if state[start] != NEW {
                continue;
            }
            state[start] = OPEN;
            path.push((start, 0));
            while let Some((site, next)) = path.last_mut() {
                let way = self.0[*site];
                // What is not filled yet leads nowhere.
                let needs = if way == WayId::NONE { &[] } else { problem.strong_needs(way) };
                let Some(need) = needs.get(*next) else {
                    state[*site] = DONE;
                    path.pop();
                    continue;
                };
                *next += 1;
                match state[*need] {
                    NEW => {
                        state[*need] = OPEN;
                        path.push((*need, 0));
                    }
                    OPEN => return true,
                    _ => {}
                }
            }
        }
        false
    }
}
