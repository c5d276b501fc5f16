//! The coordinates in which partial placements of one domain are compared.
//!
//! A [`Cost`] is a lower bound of the real load: neighbors count as unpartitioned, and negligible amounts as zero. Calls that
//! the messages of a turn share cost about the same however many messages there are, so a cost only records which
//! connections are busy.

use super::partition::Partition;
use crate::problem::{HostId, IdVec, Problem, Slot, SlotId, WayId};
use crate::score::Tally;
use rustc_hash::FxHashMap;

/// The number of partitions that rankings assume, since the real number is chosen later.
const TYPICAL_PARTS: f64 = 6.0;
/// The share of the unoptimized bottleneck's load below which a connection is ignored.
const NEGLIGIBLE: f64 = 1e-4;
/// The largest gain for which tolerances keep their relative precision.
const GAIN_MAX: f64 = 64.0;

/// The cost of a partial placement.
#[derive(Clone, Debug, Default)]
pub(super) struct Cost {
    /// The value of each of [`Metric::axes`], in nanoseconds.
    pub ns: Vec<f64>,
    /// The busy connections, one bit each.
    pub links: u128,
    /// The hosts in use, one bit each.
    pub hosts: u64,
    /// The approximate CPU time of all instances, in billionths of [`Metric::busy_ns`]. It only ranks placements.
    pub work: u64,
    pub tie_break: u64,
}

/// An additive coordinate of a [`Cost`].
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Axis {
    /// The CPU time of the hottest member in a slot.
    Hottest(SlotId),
    /// The CPU time of all members in a slot, if they share one machine.
    Total(SlotId),
    /// The delays of all frequent messages, if latency counts.
    Delay,
}

/// A connection whose messages share system calls. A [`Cost`] records only whether it is busy.
struct Link {
    slot: SlotId,
    /// The least amount that makes the connection busy.
    threshold_ns: f64,
    /// The least amount that a way charges, of those above the threshold.
    least_ns: f64,
    /// The least ratio of all members' time to the hottest member's.
    members: f64,
    /// The approximate share of its host's time.
    weight: f64,
}

/// The coordinate of a [`Cost`] to which a slot is charged.
#[derive(Clone, Copy)]
enum Target {
    /// A slot of another domain.
    Outside,
    /// The first axis of the slot. A saving is also subtracted from the axis of the slot that it reduces.
    Axis {
        axis: usize,
        reduces: Option<usize>,
    },
    Link(usize),
}

/// The coordinates of one domain.
pub(super) struct Metric<'a> {
    pub problem: &'a Problem,
    pub hosts: Vec<HostId>,
    pub axes: Vec<Axis>,
    /// The load of the bottleneck without helpers, which sets the scale.
    pub busy_ns: f64,
    /// The hosts that have processes of their own, each with the fewest members of any host in them.
    processes: Vec<(HostId, f64)>,
    /// For each axis, the least share of it that falls to one instance.
    shares: Vec<f64>,
    links: Vec<Link>,
    /// The weights of the links in ascending order, each with the bits of its link and of all later ones.
    links_by_weight: Vec<(f64, u128)>,
    /// The position of each slot's coordinate in `targets`. Every domain has such a table for all slots, so its entries are small.
    target_of: IdVec<SlotId, u32>,
    targets: Vec<Target>,
}

impl Cost {
    /// Returns whether `self` is at most `other` in every coordinate.
    pub fn dominates(&self, other: &Cost) -> bool {
        self.hosts & !other.hosts == 0
            && self.links & !other.links == 0
            && self.ns.iter().zip(&other.ns).all(|(own, other)| *own <= other + other.abs() * 1e-12)
    }

    /// Overwrites `self` with a sum, and reuses its memory.
    pub(crate) fn set_sum(&mut self, one: &Cost, other: &Cost) {
        self.ns.clear();
        self.ns.extend(one.ns.iter().zip(&other.ns).map(|(one, other)| one + other));
        (self.links, self.hosts) = (one.links | other.links, one.hosts | other.hosts);
        (self.work, self.tie_break) = (one.work.saturating_add(other.work), one.tie_break + other.tie_break);
    }

    /// Lowers each coordinate to that of `other`.
    pub(crate) fn lower_to(&mut self, other: &Cost) {
        self.ns.iter_mut().zip(&other.ns).for_each(|(own, other)| *own = own.min(*other));
        self.links &= other.links;
    }
}

impl<'a> Metric<'a> {
    /// Builds the coordinates of `domain` for the ways that can charge it.
    pub fn of(
        problem: &'a Problem,
        (partition, domain): (&Partition, usize),
        ways: impl Iterator<Item = WayId> + Clone,
        (busy_ns, has_delay): (f64, bool),
    ) -> Self {
        let hosts: Vec<HostId> = problem.hosts.ids().filter(|host| partition.of_host[*host] == domain).collect();
        let members = |process: HostId| {
            let fused = problem.hosts.iter().filter(|host| host.process == process);
            Some((process, f64::from(fused.map(|host| host.members).min()?)))
        };
        let processes = hosts.iter().copied().filter_map(members).collect();
        let (target_of, targets) = (IdVec::filled(0, problem.slots.len()), vec![Target::Outside]);
        let (axes, shares, links, links_by_weight) = Default::default();
        let mut metric =
            Self { problem, hosts, axes, busy_ns, processes, shares, links, links_by_weight, target_of, targets };
        // All hosts of a neighbor count as one peer.
        let peer = |host: HostId| match partition.of_host.find(host) {
            Some(other) if *other != domain => {
                problem.hosts.ids().find(|first| partition.of_host[*first] == *other).unwrap_or(host)
            }
            _ => host,
        };
        let mut slots: Vec<(SlotId, Slot)> = problem.slots.entries().map(|(id, slot)| (id, *slot)).collect();
        slots.retain(|(_, slot)| partition.of_host[slot.host] == domain);
        slots.sort_by_key(|(_, slot)| slot.is_kept);
        let mut known: FxHashMap<Slot, u32> = FxHashMap::default();
        for (id, slot) in slots {
            let shared = slot.shared.map(|calls| calls.with_peer(peer(calls.with())));
            let key = Slot { host: problem.hosts[slot.host].process, shared, ..slot };
            let reduces = match known.get(&Slot { is_kept: false, ..key }).map(|at| metric.targets[*at as usize]) {
                Some(Target::Axis { axis, .. }) if slot.is_kept => Some(axis),
                _ => None,
            };
            metric.target_of[id] = *known.entry(key).or_insert_with(|| {
                let target = metric.add_target(id, reduces);
                metric.targets.push(target);
                metric.targets.len() as u32 - 1
            });
        }
        if has_delay {
            metric.axes.push(Axis::Delay);
            metric.shares.push(0.0);
        }
        metric.measure_links(ways);
        metric
    }

    fn add_target(&mut self, id: SlotId, reduces: Option<usize>) -> Target {
        let slot = self.problem.slots[id];
        if slot.shared.is_some() {
            let (least_ns, members) = (f64::INFINITY, f64::INFINITY);
            self.links.push(Link { slot: id, threshold_ns: 0.0, least_ns, members, weight: 0.0 });
            return Target::Link(self.links.len() - 1);
        }
        let axis = self.axes.len();
        self.axes.push(Axis::Hottest(id));
        self.shares.push(if self.is_divided(slot) { 1.0 / GAIN_MAX } else { 1.0 });
        if self.problem.machines.is_one_box {
            self.axes.push(Axis::Total(id));
            self.shares.push(0.0);
        }
        Target::Axis { axis, reduces }
    }

    fn measure_links(&mut self, ways: impl Iterator<Item = WayId> + Clone) {
        let problem = self.problem;
        let amounts = ways.flat_map(|way| problem.amounts(way));
        let mut most_ns = vec![0.0f64; self.links.len()];
        for amount in amounts.clone() {
            if let Target::Link(link) = self.target(amount.slot) {
                most_ns[link] = most_ns[link].max(amount.hottest_ns);
            }
        }
        for (position, most_ns) in most_ns.into_iter().enumerate() {
            let slot = self.links[position].slot;
            let capped_ns = self.typical_ns(slot, most_ns);
            let link = &mut self.links[position];
            link.weight = capped_ns / self.busy_ns;
            let is_ignored = position >= u128::BITS as usize || link.weight < NEGLIGIBLE;
            link.threshold_ns = if is_ignored { f64::INFINITY } else { (4.0 * capped_ns).min(most_ns / 4.0) };
        }
        for amount in amounts {
            if let Target::Link(link) = self.target(amount.slot)
                && amount.hottest_ns >= self.links[link].threshold_ns
            {
                let link = &mut self.links[link];
                link.least_ns = link.least_ns.min(amount.hottest_ns);
                link.members = link.members.min(amount.total_ns / amount.hottest_ns);
            }
        }
        self.links_by_weight =
            self.links.iter().zip(0..u128::BITS).map(|(link, bit)| (link.weight, 1 << bit)).collect();
        self.links_by_weight.sort_by(|one, other| one.0.total_cmp(&other.0));
        for position in (1..self.links_by_weight.len()).rev() {
            self.links_by_weight[position - 1].1 |= self.links_by_weight[position].1;
        }
    }

    /// Returns whether the partitions of a host share the work of a slot.
    pub fn is_divided(&self, slot: Slot) -> bool {
        self.problem.hosts[slot.host].is_split && !slot.every_part
    }

    fn target(&self, slot: SlotId) -> Target {
        self.targets[self.target_of[slot] as usize]
    }

    pub fn contains(&self, slot: SlotId) -> bool {
        !matches!(self.target(slot), Target::Outside)
    }

    /// Returns the CPU time that an amount in a slot takes with a typical number of partitions.
    pub(crate) fn typical_ns(&self, slot: SlotId, ns: f64) -> f64 {
        let Slot { each_part_of, every_part, is_kept, shared, .. } = self.problem.slots[slot];
        let ns = if every_part || each_part_of != HostId::NONE { ns * TYPICAL_PARTS } else { ns };
        let Some(calls) = shared else { return if is_kept { -ns / TYPICAL_PARTS } else { ns } };
        let is_split = self.hosts.contains(&calls.with()) && self.problem.hosts[calls.with()].is_split;
        ns * calls.left(ns, if is_split { TYPICAL_PARTS } else { 1.0 }, self.busy_ns / self.problem.machines.share)
    }

    pub fn zero(&self) -> Cost {
        Cost { ns: vec![0.0; self.axes.len()], ..Cost::default() }
    }

    /// Returns the bit of a host, or 0 for clients.
    pub fn bit(&self, host: HostId) -> u64 {
        self.hosts.binary_search(&host).map_or(0, |position| 1 << (position % u64::BITS as usize))
    }

    /// Returns whether every host has a bit of its own. Otherwise costs are not valid lower bounds.
    pub(crate) fn is_faithful(&self) -> bool {
        self.hosts.len() <= u64::BITS as usize
    }

    /// Returns the load that a way causes in this domain, without shared calls.
    pub fn load_ns(&self, way: WayId) -> f64 {
        let own = self.problem.amounts(way).iter().filter(|it| matches!(self.target(it.slot), Target::Axis { .. }));
        own.map(|amount| amount.hottest_ns).sum()
    }

    /// Returns the contribution of a way to [`Cost::work`].
    pub fn work(&self, way: WayId) -> u64 {
        let own = self.problem.amounts(way).iter().filter(|amount| self.contains(amount.slot));
        (own.map(|amount| self.typical_ns(amount.slot, amount.total_ns)).sum::<f64>() / self.busy_ns * 1e9).round()
            as u64
    }

    /// Returns the key by which placements are ranked for discarding: their work, in which that of a root process beside the partitions
    /// of a scope counts once for each partition. Such an operator runs in one place only, so local search would seldom move it to
    /// them.
    pub(crate) fn burden(&self, cost: &Cost) -> f64 {
        let has_scopes = self.problem.scope_helpers.iter().any(|host| self.hosts.contains(host));
        let is_undivided =
            |axis: &Axis| has_scopes && axis.slot().is_some_and(|slot| !self.is_divided(self.problem.slots[slot]));
        let undivided_ns: f64 =
            cost.ns.iter().zip(&self.axes).filter(|(_, axis)| is_undivided(axis)).map(|(ns, _)| ns).sum();
        cost.work as f64 + undivided_ns * TYPICAL_PARTS / self.busy_ns * 1e9
    }

    /// Adds the load and delay that a way causes in this domain.
    pub fn charge(&self, cost: &mut Cost, way: WayId, delay_ns: f64) {
        let width = 1 + usize::from(self.problem.machines.is_one_box);
        for amount in self.problem.amounts(way) {
            match self.target(amount.slot) {
                Target::Outside => {}
                Target::Link(link) if amount.hottest_ns < self.links[link].threshold_ns => {}
                Target::Link(link) => cost.links |= 1 << link,
                Target::Axis { axis, reduces } => {
                    for (offset, ns) in [amount.hottest_ns, amount.total_ns].into_iter().enumerate().take(width) {
                        cost.ns[axis + offset] += ns;
                        reduces.into_iter().for_each(|reduced| cost.ns[reduced + offset] -= ns);
                    }
                }
            }
        }
        if self.axes.last() == Some(&Axis::Delay) {
            cost.ns[self.axes.len() - 1] += delay_ns;
        }
    }

    /// Computes for each axis the largest value that counts as equal to `cost`, whose lower bound is `low`.
    pub fn ceilings(&self, (cost, low): (&Cost, &Cost), tolerance: f64, ceilings: &mut Vec<f64>) {
        // A difference that is small beside the load of the bottleneck does not matter.
        let loads = low.ns.iter().zip(&self.shares).map(|(ns, share)| ns * share);
        let floor_ns = loads.fold(self.busy_ns / GAIN_MAX, f64::max);
        let ceiling = |(ns, low_ns): (&f64, &f64)| ns.max(low_ns + tolerance * low_ns.max(floor_ns)) + 1e-12 * floor_ns;
        ceilings.clear();
        ceilings.extend(cost.ns.iter().zip(&low.ns).map(ceiling));
    }

    /// Returns the links of which each alone takes more than the share `tolerance` of its host's time.
    pub(crate) fn links_above(&self, tolerance: f64) -> u128 {
        let lighter = self.links_by_weight.partition_point(|(weight, _)| *weight <= tolerance);
        self.links_by_weight.get(lighter).map_or(0, |(_, links)| *links)
    }

    /// Returns whether `links` take at most the share `tolerance` of any host's time.
    pub(crate) fn are_light(&self, links: u128, tolerance: f64) -> bool {
        let host = |link: &Link| self.problem.slots[link.slot].host;
        self.each_link(links).all(|link| {
            let beside = self.each_link(links).filter(|other| host(other) == host(link));
            link.weight <= tolerance && beside.map(|other| other.weight).sum::<f64>() <= tolerance
        })
    }

    fn each_link(&self, mut links: u128) -> impl Iterator<Item = &Link> {
        std::iter::from_fn(move || {
            let link = self.links.get(links.trailing_zeros() as usize).filter(|_| links != 0)?;
            links &= links - 1;
            Some(link)
        })
    }

    /// Returns a lower bound on the time of all instances if each is as busy as the hottest member's, and none takes more than
    /// `limit_ns`. It is infinite if no number of partitions achieves that.
    pub(crate) fn least_work_ns(&self, cost: &Cost, limit_ns: f64) -> f64 {
        let problem = self.problem;
        let process = |slot: Slot| problem.hosts[slot.host].process;
        let mut work_ns = 0.0;
        for (host, members) in self.processes.iter().copied() {
            let (mut fixed_ns, mut divided_ns) = (0.0f64, 0.0f64);
            for (axis, ns) in self.axes.iter().zip(&cost.ns) {
                match axis.slot().map(|slot| problem.slots[slot]).filter(|slot| !slot.is_kept && process(*slot) == host)
                {
                    Some(slot) if self.is_divided(slot) => divided_ns += ns,
                    Some(_) => fixed_ns += ns,
                    None => {}
                }
            }
            if fixed_ns >= limit_ns {
                return f64::INFINITY;
            }
            let parts = (divided_ns / (limit_ns - fixed_ns)).ceil().max(1.0);
            let calls_ns = |link: &Link| {
                let slot = Some(problem.slots[link.slot]).filter(|slot| process(*slot) == host)?;
                let calls = slot.shared?;
                let others = calls.others(slot.host, |other| if other == slot.host { parts } else { 1.0 });
                let ns = link.least_ns * calls.apart(slot.host, parts);
                Some(ns * calls.left(ns / parts, others, limit_ns / problem.machines.share))
            };
            work_ns += members
                * (divided_ns + fixed_ns * parts + self.each_link(cost.links).filter_map(calls_ns).sum::<f64>());
        }
        work_ns
    }

    /// Returns a lower bound on the tally of every placement with at least this cost.
    pub fn tally(&self, cost: &Cost) -> Tally {
        let mut tally = Tally::new(self.problem);
        self.hosts.iter().for_each(|host| tally.sites[*host] = u32::from(cost.hosts & self.bit(*host) != 0));
        for (position, ns) in cost.ns.iter().enumerate() {
            let Axis::Hottest(slot) = self.axes[position] else { continue };
            let total_ns = if self.problem.machines.is_one_box { cost.ns[position + 1] } else { *ns };
            let reduced = match self.target(slot) {
                Target::Axis { reduces: Some(axis), .. } => self.axes[axis].slot(),
                _ => None,
            };
            for slot in reduced.into_iter().chain([slot]) {
                tally.hottest_ns[slot] += ns;
                tally.total_ns[slot] += total_ns;
            }
        }
        for link in self.each_link(cost.links) {
            (tally.hottest_ns[link.slot], tally.total_ns[link.slot]) = (link.least_ns, link.least_ns * link.members);
        }
        tally
    }
}

impl Axis {
    /// Returns the slot, if this axis is the time of the hottest member.
    pub fn slot(self) -> Option<SlotId> {
        if let Axis::Hottest(slot) = self { Some(slot) } else { None }
    }
}
