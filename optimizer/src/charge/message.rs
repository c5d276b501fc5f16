//! The costs and delays of the choices that send a message.

use super::{Charge, Charges, Prices, SharedCalls, is_outside};
use crate::volume::Volume;
use suki_cost_model::{
    Calls, Flush, LOOPBACK_DELAY_NS, LocalShare, LogCost, MessageCalls, MessageCost, Peer, Rate, Routing, connections,
    gateway_delay_ns, link_delay_ns, op_ns, turn_calls, usable_cores,
};
use suki_ir::{Closure, LocationId, Op, Span};
use suki_rewrites::analyses::space::{Choice, Site, Space};
use suki_rewrites::language::{FUSE, Implementation, SEND_BY_KEY};
use suki_rewrites::{Distribution, HopKind, Key, Logical, Role};

impl Prices<'_> {
    /// Returns the system calls of one message, if no other message shares them.
    fn calls(&self, with: Peer) -> MessageCalls {
        match self.flush {
            Flush::Each => MessageCalls { own: self.target.link.calls(), shared: Calls::default() },
            Flush::Turn => MessageCalls { own: Calls::default(), shared: turn_calls(self.target, with) },
        }
    }
}

impl Charges {
    /// Returns the time for a message among the partitions of `role`, including `work_ns` for handling it: if it goes to another
    /// partition, if it stays, and of the calls that it shares with other messages.
    pub(super) fn among_partitions_ns(&self, prices: &Prices, role: Role, bytes: f64, work_ns: f64) -> [f64; 3] {
        let (&Prices { encoded, target, flush, .. }, calls) = (prices, prices.calls(Peer::Process));
        let cost = MessageCost { target, flush, calls, bytes, copies: 1.0, is_handed_over: false };
        let log_ns =
            LogCost::at(encoded.program(), target, self.logs_for(role)).map_or(0.0, |log| log.message_ns(bytes));
        let each_ns = |local| cost.send_ns(local) + cost.receive_ns(local) + (1.0 - local) * log_ns + work_ns;
        [each_ns(0.0), each_ns(1.0), cost.send_calls_ns(0.0) + cost.receive_calls_ns(0.0)]
    }

    /// Returns the charges for sending at the role of the input and receiving at the role of `site`. Within one process, the
    /// message only passes through a queue.
    pub(super) fn message(&self, space: &Space, prices: &Prices, site: &Site, choice: &Choice) -> Vec<Charge> {
        let source = &space.sites[choice.needs[0]];
        let (from, to) = (source.place.role, site.place.role);
        let [sent, arrives] = [source, site].map(|site| prices.volumes.get(site.stream));
        let is_copied = site.place.distribution == Distribution::Replicated;
        let replicas = is_copied.then(|| self.role(to)).flatten();
        let ends = self.ends(space, prices, site, choice);
        let is_hop = matches!(choice.means, Implementation::Enter(_));
        let keys = |role: Role| self.role(role).filter(|_| role.is_split()).map(|role| self.keys[role]);
        let aligned = is_hop && keys(from).zip(keys(to)).is_some_and(|(from, to)| from.is_aligned_with(&to));
        // Between the members of a cluster, an unpartitioned or aligned instance has the same peers for any number of partitions.
        let is_one_role = self.role(from).is_some() && self.role(from) == self.role(to);
        let keeps_key = source.place.distribution == site.place.distribution;
        let has_fixed_peers = is_hop && is_one_role && (aligned || keeps_key || !to.is_split());
        let within = is_one_role && !has_fixed_peers;
        let receives = !matches!(choice.means, Implementation::Execute(_));
        let sending = self.end(from, sent, ends.send_ns, within, source, replicas);
        let mut charges: Vec<Charge> = sending.map(|charge| Charge { sends: true, ..charge }).into_iter().collect();
        if receives {
            charges.extend(self.end(to, arrives, ends.receive_ns, within, site, replicas));
            let log = LogCost::at(prices.encoded.program(), prices.target, self.logs_for(to));
            if let Some(log) = log.filter(|_| prices.encoded.is_logged(site.stream)) {
                let logged_ns = ends.logged.map(|share| share * log.message_ns(sent.bytes));
                charges.extend(self.end(to, arrives, logged_ns, within, site, replicas));
                let logged = if within && to.is_split() { [1.0; 3] } else { ends.logged };
                charges.extend(self.sync(&log, arrives.rate, logged, site));
            }
        }
        let calls = |(own, other): (Role, Role), rate: Rate, [apart_ns, hottest_ns, average_ns]: [f64; 3], at| {
            // The share that a partition sends to itself is only known once the number of partitions is.
            let (hottest_ns, average_ns) = if within { (apart_ns, apart_ns) } else { (hottest_ns, average_ns) };
            let charge = self.cpu(own, rate, average_ns, at)?;
            let hottest_ns = rate.hottest * hottest_ns;
            let with = self.role(other).filter(|_| !has_fixed_peers);
            let shared = SharedCalls {
                with,
                ns_per_s: hottest_ns * ends.calls_per_s,
                aligned: aligned && with.is_some(),
                with_gateway: prices.target.has_gateway() && self.role(other).is_none(),
            };
            let for_each_part_of = replicas.filter(|_| !charge.every_part);
            Some(Charge { hottest_ns, for_each_part_of, shared: Some(shared), ..charge })
        };
        let sending = calls((from, to), sent.rate, ends.send_calls_ns, source);
        charges.extend(sending.map(|charge| Charge { sends: true, ..charge }));
        if receives {
            charges.extend(calls((to, from), arrives.rate, ends.receive_calls_ns, site));
        }
        charges
    }

    /// Returns the charge for the syncs that the elements at `site` cause. All records of a log share them.
    pub(super) fn sync(
        &self,
        log: &LogCost,
        rate: Rate,
        [_, hottest, average]: [f64; 3],
        site: &Site,
    ) -> Option<Charge> {
        let charge = self.cpu(site.place.role, rate, log.sync_cpu_ns * average, site)?;
        Some(Charge {
            role: self.process[charge.role],
            hottest_ns: rate.hottest * hottest * log.sync_cpu_ns,
            shared: Some(SharedCalls { ns_per_s: log.sync_cpu_ns * log.syncs_per_s, ..SharedCalls::default() }),
            ..charge
        })
    }

    /// Returns the costs at both ends of one message, assuming that every role has one partition.
    fn ends(&self, space: &Space, prices: &Prices, site: &Site, choice: &Choice) -> Ends {
        let (target, program) = (prices.target, prices.encoded.program());
        let source = &space.sites[choice.needs[0]];
        let (from, to) = (source.place.role, site.place.role);
        let sent = prices.volumes.get(source.stream);
        let arrives = prices.volumes.get(site.stream);
        let (hop, copies) = match &choice.means {
            Implementation::Enter(id) => match prices.encoded.graph.analysis.payloads.logical(*id) {
                Logical::Hop { kind: HopKind::Broadcast, to, .. } => {
                    (Some(HopKind::Broadcast), f64::from(program.members(*to).max(1)))
                }
                Logical::Hop { kind, .. } => (Some(*kind), 1.0),
                _ => (None, 1.0),
            },
            _ => (None, 1.0),
        };
        let local = if !self.share_process(from, to) {
            LocalShare::NONE
        } else if hop.is_none() {
            LocalShare::ALL
        } else if hop == Some(HopKind::Demux) && from == to {
            LocalShare::of_demux_within(sent.rate, arrives.rate, program.members(to.domain()))
        } else {
            let [senders, receivers] = [from, to].map(|role| program.members(role.domain()));
            LocalShare::of_hop((sent.rate, senders), (arrives.rate, receivers), hop == Some(HopKind::Broadcast))
        };
        let keyed = |key: Option<&Key>| {
            let field = if let Some(Key::Path(path)) = key { Some(path.as_slice()) } else { None };
            let element = &prices.encoded.graph[site.stream].data.stream().element;
            Some(Routing::new(field, element, key.is_some_and(|key| prices.encoded.scatters(site.stream, key))))
        };
        let routing = match &site.place.distribution {
            Distribution::Hash(key) => keyed(Some(key)),
            _ if matches!(to, Role::Root(_)) => None,
            Distribution::Any => keyed(prices.encoded.spreading_key(site.stream)),
            // A network operator has a key even if its target is a helper with one partition.
            _ => hop.and(keyed(None)),
        };
        let hash_ns = routing
            .map_or(0.0, |it| op_ns(target, prices.flush, &key_op()) + it.send_ns(target, prices.flush, sent.bytes));
        let scatter_ns = routing.map_or(0.0, |it| it.receive_ns(target));
        let is_root = |role: Role| matches!(role, Role::Root(_));
        let is_piggybacked =
            hop.is_some() && is_root(from) && is_root(to) && prices.piggyback.binary_search(&site.stream).is_ok();
        // The only executed operator that sends is an output.
        let with_client = matches!(choice.means, Implementation::Execute(_)) || is_outside(program, from);
        let with = if with_client { Peer::Client } else { Peer::Process };
        let calls = if is_piggybacked { MessageCalls::default() } else { prices.calls(with) };
        let receivers = if hop == Some(HopKind::Demux) { arrives.rate.members() } else { 1.0 };
        let calls_per_s = target.link.turn.turns_per_s * connections(target, with, sent.rate, receivers);
        let flush = prices.flush;
        // As in `dataflow::hands_over_directly`: a network operator to a helper always has a key.
        let is_handed_over = hop.is_some() && !program.is_lazy(from.domain()) && (is_root(to) || from != to);
        let cost = MessageCost { target, flush, calls, bytes: sent.bytes, copies, is_handed_over };
        let network = prices.network.ns_per_byte(target);
        let send_ns = |local| cost.send_ns(local) + cost.network_bytes(local) * network.sends + hash_ns;
        let receive_ns = |local| cost.receive_ns(local) + (1.0 - local) * sent.bytes * network.receives + scatter_ns;
        let (sent, received) = ([0.0, local.sent, local.average], [0.0, local.received, local.average]);
        Ends {
            send_ns: sent.map(send_ns),
            receive_ns: received.map(receive_ns),
            send_calls_ns: sent.map(|local| cost.send_calls_ns(local)),
            receive_calls_ns: received.map(|local| cost.receive_calls_ns(local)),
            calls_per_s,
            logged: received.map(|local| LogCost::share(program, from.domain(), local)),
            leaves_process: local.average < 1.0,
        }
    }

    /// Returns the minimum delay that a choice adds to an element once its inputs are available.
    ///
    /// `prices` must be those at low load. The time in local operators is negligible, and is ignored.
    pub fn delay_ns(&self, space: &Space, prices: &Prices, site: &Site, choice: &Choice) -> f64 {
        let sends = match &choice.means {
            Implementation::Enter(_) | Implementation::Move => true,
            Implementation::Execute(id) => {
                matches!(prices.encoded.graph.analysis.payloads.logical(*id), Logical::Sink { .. })
            }
            Implementation::Widen | Implementation::Refer(_) => false,
        };
        if !sends {
            return 0.0;
        }
        let ends = self.ends(space, prices, site, choice);
        let [from, to] = [&space.sites[choice.needs[0]], site].map(|site| site.place.role.domain());
        let (program, target) = (prices.encoded.program(), prices.target);
        let is_synced = matches!(choice.means, Implementation::Enter(_)) && prices.encoded.waits_for_sync(site.stream);
        let logged_at = ends.leaves_process.then(|| self.logs_for(site.place.role));
        let may_be_near = choice.means == Implementation::Move && usable_cores(program, target, from) > 1;
        let distance_ns = match prices.traced_ns {
            _ if may_be_near => LOOPBACK_DELAY_NS,
            Some(_) => target.link.delay_ns_p50,
            None => link_delay_ns(program, target, from, to),
        };
        let link_ns = if ends.leaves_process { distance_ns } else { 0.0 }
            + LogCost::wait_ns(program, target, is_synced.then_some(from), logged_at);
        // An output carries the delay of the gateway for both directions, and that of the trace.
        let is_output = matches!(choice.means, Implementation::Execute(_));
        let common_ns = if is_output { gateway_delay_ns(target) + prices.traced_ns.unwrap_or(0.0) } else { 0.0 };
        ends.send_ns[2] + link_ns + ends.receive_ns[2] + common_ns
    }

    /// Returns the charge for one end of a message. The array has its costs in the order of [`Ends`].
    fn end(
        &self,
        role: Role,
        volume: Volume,
        [apart_ns, hottest_ns, average_ns]: [f64; 3],
        within: bool,
        at: &Site,
        replicas: Option<usize>,
    ) -> Option<Charge> {
        let Rate { total, hottest } = volume.rate;
        let mut charge = self.cpu(role, volume.rate, if within { apart_ns } else { average_ns }, at)?;
        if within && role.is_split() {
            charge.kept_hottest_ns = hottest * (apart_ns - hottest_ns);
            charge.kept_total_ns = total * (apart_ns - average_ns);
        } else {
            charge.hottest_ns = hottest * hottest_ns;
            charge.total_ns = total * average_ns;
        }
        if !charge.every_part {
            charge.for_each_part_of = replicas;
        }
        Some(charge)
    }

    /// Returns whether a choice fits this way of fusing locations. A queue needs both ends in one process, and then replaces the channel.
    pub(crate) fn admits(&self, space: &Space, site: &Site, choice: &Choice) -> bool {
        let is_fused = || self.share_process(space.sites[choice.needs[0]].place.role, site.place.role);
        let replaces =
            |queue: &Choice| queue.rule == FUSE && (&queue.means, &queue.needs) == (&choice.means, &choice.needs);
        match choice.means {
            Implementation::Enter(_) if choice.rule == FUSE => is_fused(),
            Implementation::Enter(_) if choice.rule != SEND_BY_KEY => {
                !(is_fused() && site.choices.iter().any(replaces))
            }
            _ => true,
        }
    }

    fn share_process(&self, one: Role, other: Role) -> bool {
        self.role(one).zip(self.role(other)).is_some_and(|(one, other)| self.process[one] == self.process[other])
    }
}

/// The costs at the two ends of one message.
///
/// Each array has three values: for a message that leaves its process, at the busiest member, and on average over the members.
struct Ends {
    send_ns: [f64; 3],
    receive_ns: [f64; 3],
    /// The additional cost of the system calls that messages share, as if each message had its own.
    send_calls_ns: [f64; 3],
    receive_calls_ns: [f64; 3],
    /// The maximum number of these calls per second, for each message per unit of workload.
    calls_per_s: f64,
    /// The share of the copies that a durable receiver logs.
    logged: [f64; 3],
    leaves_process: bool,
}

/// Returns an operator whose cost is that of hashing a key.
fn key_op() -> Op {
    Op::Exchange { to: LocationId(0), key: Closure::from_canonical("|x| x", Span::NONE) }
}
