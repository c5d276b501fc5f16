//! The cost of system calls that the messages of one turn share.

use super::{HostId, Id, IdVec, Problem, Slot, SlotId, StreamId};
use crate::charge;
use crate::groupings::{groupings, joined};

/// The number of groupings of aligned hosts that are tried, besides the coarsest. Four hosts have 15.
const TIES_MAX: usize = 15;

/// The system calls on all connections between an instance and the partitions of one host, each of which has equally many peers.
///
/// A busy process reads and writes each connection once per turn, however many messages there are. The cost is therefore the minimum of
/// two values: that of one call per message, and that of one call per connection in every turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct SharedCalls {
    /// The host at the other end; [`HostId::NONE`] for clients.
    with: HostId,
    /// True for writes, and false for reads.
    sends: bool,
    /// The maximum time per second that an instance spends on these calls for each partition at the other end, in thousandths of a
    /// nanosecond.
    thousandths_per_s: u64,
    /// True if both ends are partitioned by the same key.
    aligned: bool,
    /// True if the other end is the gateway.
    pub(crate) with_gateway: bool,
    /// The stream of a `persist_to`, if the calls are the syncs of its log. Two logs never share a sync.
    log: Option<StreamId>,
}

impl SharedCalls {
    /// Creates calls that take at most `ns_per_s` nanoseconds per second.
    pub fn of(with: HostId, sends: bool, ns_per_s: f64) -> Self {
        Self {
            with,
            sends,
            thousandths_per_s: (ns_per_s * 1e3).round() as u64,
            aligned: false,
            with_gateway: false,
            log: None,
        }
    }

    /// Converts the calls of a charge.
    pub(crate) fn of_charge(calls: charge::SharedCalls, sends: bool, log: Option<StreamId>) -> Self {
        let charge::SharedCalls { with, ns_per_s, aligned, with_gateway } = calls;
        Self { aligned, with_gateway, log, ..Self::of(with.map_or(HostId::NONE, HostId::new), sends, ns_per_s) }
    }

    /// The host at the other end; [`HostId::NONE`] for clients.
    pub fn with(self) -> HostId {
        self.with
    }

    /// Returns the same calls with another host at the other end.
    pub(crate) fn with_peer(self, with: HostId) -> Self {
        Self { with, ..self }
    }

    /// Returns the fraction of the calls that remains after sharing, if a unit of workload arrives every `period_ns`. Without sharing,
    /// an instance would spend `own_ns` per unit. It has connections to `others` instances.
    pub fn left(self, own_ns: f64, others: f64, period_ns: f64) -> f64 {
        let most_ns = self.thousandths_per_s as f64 / 1e12 * others * period_ns;
        if own_ns <= most_ns { 1.0 } else { most_ns / own_ns }
    }

    /// Returns the number of instances at the other end to which one instance of `host` is connected.
    pub fn others(self, host: HostId, parts: impl Fn(HostId) -> f64) -> f64 {
        match self.with {
            HostId::NONE => 1.0,
            with if with == host => parts(with) - 1.0,
            with if self.aligned && parts(with) == parts(host) => 1.0,
            with => parts(with),
        }
    }

    /// Returns the fraction of the traffic of a partition of `host` whose other end is a different process.
    pub fn apart(self, host: HostId, parts: f64) -> f64 {
        if self.with == host { 1.0 - 1.0 / parts } else { 1.0 }
    }
}

impl Problem {
    /// Returns the host of the gateway, if it is at the other end of the calls in `slot`.
    pub(crate) fn gateway_of(&self, slot: &Slot) -> Option<HostId> {
        slot.shared.filter(|calls| calls.with_gateway).map(|_| HostId::new(self.hosts.len() - 1))
    }

    /// Returns whether any messages share calls. If so, the cost per message falls as the load rises.
    pub(crate) fn shares_calls(&self) -> bool {
        self.slots.iter().any(|slot| slot.shared.is_some())
    }

    /// Lists the groupings of the hosts that have aligned connections with one another, except the empty grouping.
    pub(super) fn aligned_groupings(&self) -> Vec<Vec<Vec<HostId>>> {
        let pair = |slot: &Slot| slot.shared.filter(|calls| calls.aligned).map(|calls| vec![slot.host, calls.with]);
        let pairs: Vec<Vec<HostId>> = self.slots.iter().filter_map(pair).collect();
        let mut ways = groupings(&pairs, TIES_MAX, |_| true);
        let coarsest = pairs.iter().fold(Vec::new(), |groups, pair| joined(&groups, pair));
        if !ways.contains(&coarsest) {
            ways.push(coarsest);
        }
        ways.split_off(1)
    }

    /// Computes for each slot of shared calls the least fraction that remains, which is reached if every site charges it the maximum.
    pub(super) fn share_calls(&mut self) {
        if !self.shares_calls() {
            return;
        }
        let mut most_ns = IdVec::filled(0.0, self.slots.len());
        for site in self.sites.ids() {
            let mut here: Vec<(SlotId, f64)> = Vec::new();
            for amount in self.ways(site).flat_map(|way| self.amounts(way)) {
                let slot = amount.slot;
                match here.iter_mut().find(|(other, _)| *other == slot) {
                    Some((_, ns)) => *ns = amount.hottest_ns.max(*ns),
                    None => here.push((slot, amount.hottest_ns)),
                }
            }
            here.iter().for_each(|(slot, ns)| most_ns[*slot] += ns);
        }
        let period_ns = self.machines.period_ns_min;
        let left =
            |(slot, most_ns): (&Slot, &f64)| slot.shared.map_or(1.0, |shared| shared.left(*most_ns, 1.0, period_ns));
        self.left = self.slots.iter().zip(&most_ns).map(left).collect();
    }
}
