//! Attributes the CPU time of operators, messages and logs to the locations that spend it.

use crate::alignment::aligned;
use crate::limits::FIXED_SHARE_MAX;
use crate::op_cost::{lock_ns, stated_ns};
use crate::role::{Role, Roles, lives_at};
use crate::routing::Routing;
use crate::{
    Calls, Flush, IdleRoot, KeySpread, LogCost, MessageCalls, MessageCost, Peer, Rate, Rates, RoleLoad, Target,
    connections, message_calls, op_ns, scopes,
};
use std::collections::BTreeMap;
use suki_ir::durability::Durability;
use suki_ir::scope::split;
use suki_ir::{AffinityKind, Fact, Kind, LocationId, LocationKind, Op, OperatorId, Program, Stream, dataflow};

/// The inputs of the cost calculation: a program, its rates and a target.
pub(crate) struct Costs<'a> {
    pub program: &'a Program,
    pub streams: &'a [Stream],
    pub rates: &'a Rates,
    pub target: &'a Target,
    pub flush: Flush,
    /// The throughput in units of workload per second, which determines whether messages share system calls.
    pub per_s: f64,
    pub roles: &'a Roles,
    pub connections: &'a Connections,
    /// The key distribution of each location.
    pub keys: &'a [KeySpread],
    pub durability: &'a Durability,
}

/// The CPU time for one element.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Each {
    /// The time at the hottest member.
    pub hottest_ns: f64,
    /// The average over all members.
    pub average_ns: f64,
}

/// One cost that an operator causes at one location.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Charge {
    pub operator: OperatorId,
    pub what: What,
    pub at: LocationId,
    /// The rate of the elements that cause the cost.
    pub rate: Rate,
    pub each: Each,
    /// True if every partition does this work for all elements.
    pub is_replicated: bool,
    /// True if the cost accrues per second, regardless of the throughput, instead of per unit of workload.
    pub is_by_time: bool,
}

/// The kind of work that a [`Charge`] is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum What {
    Work,
    Send,
    Receive,
    /// Logging and syncing a received message.
    Log,
}

/// The cost of a network operator, an exchange or an output.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Message {
    /// The cost of sending all copies of one input element.
    pub send: Each,
    /// The cost of receiving one copy.
    pub receive: Each,
    /// The sender's CPU time per second for shared system calls, divided by the number of messages per unit of workload.
    pub send_calls: Each,
    /// The receiver's CPU time per second for shared system calls, divided by the number of messages per unit of workload.
    pub receive_calls: Each,
    /// The share of the copies that a durable receiver logs, at the hottest one and on average.
    pub logged: [f64; 2],
    /// True if any copy goes to another process.
    pub leaves_process: bool,
    /// The average number of copies of one element that go to another process.
    pub remote_copies: f64,
    /// The average number of bytes on the network for all copies of one element.
    pub bytes: f64,
}

impl Costs<'_> {
    /// Returns the load of each role. That of a helper includes the root process on its machine.
    pub fn loads(&self) -> Vec<RoleLoad> {
        let idle = |role: &Role| RoleLoad {
            name: role.name.clone(),
            members: role.members,
            parts: role.parts,
            ..RoleLoad::default()
        };
        let mut loads: Vec<RoleLoad> = self.roles.roles.iter().map(idle).collect();
        for charge in self.charges() {
            self.charge(&mut loads, &charge);
        }
        for (root, host) in self.roles.sharing(self.target) {
            let (root_ns, calls) = (loads[root].instance_ns(), loads[root].calls);
            let idle = IdleRoot::of(self.program, self.target, |at| self.roles.role(at) == Some(root));
            let (load, slowdown) = (&mut loads[host], idle.slowdown(self.roles.roles[host].parts));
            load.fixed_ns = (load.fixed_ns + root_ns) * slowdown;
            load.divisible_ns *= slowdown;
            load.calls = (load.calls + calls) * slowdown;
        }
        if self.rates.of_timers.is_some() {
            let share_max = FIXED_SHARE_MAX * self.target.machine.process_share();
            loads.iter_mut().for_each(|load| load.calls = load.calls.min(share_max));
        }
        loads
    }

    /// Returns all CPU charges in operator order, followed by those for logging and for timers.
    pub fn charges(&self) -> Vec<Charge> {
        let replicated = replicated(self.program, self.streams);
        let (mut charges, mut logged) = (Vec::new(), Vec::new());
        let locked = suki_ir::locks::Wiring::all(self.program);
        for id in self.program.operator_ids() {
            let operator = self.program.operator(id);
            // The step of a `scan` with locks runs once for each event, not for each message.
            let locks_ns = locked.iter().map(|wiring| {
                let step_ns = stated_ns(self.target, &self.program.operator(wiring.scan).op);
                step_ns * (f64::from(id == wiring.start) - f64::from(id == wiring.scan))
                    + lock_ns(self.target) * f64::from(id == wiring.channel)
            });
            let op_ns = op_ns(self.target, self.flush, &operator.op)
                + locks_ns.sum::<f64>()
                + scopes::work_ns(self.target, &operator.op, &self.streams[id.index()]);
            let message = self.message(id);
            let charge = |what, (at, rate), each, is_replicated| Charge {
                operator: id,
                what,
                at,
                rate,
                each,
                is_replicated,
                is_by_time: false,
            };
            let with_calls = |charge: Charge, each| [charge, Charge { each, is_by_time: true, ..charge }];
            if let Op::Read { at, .. } = operator.op {
                let work = Each { hottest_ns: op_ns, average_ns: op_ns };
                charges.push(charge(What::Work, (at, self.rates.of(id)), work, false));
                if split::is_marked(&operator.op) {
                    let ns = scopes::dealing_ns(self.target, self.flush, self.rates.bytes[id.index()]);
                    let (each, rate) = (Each { hottest_ns: ns, average_ns: ns }, self.rates.of(id));
                    charges.push(charge(What::Send, (self.program.root_of(at), rate), each, false));
                    charges.push(charge(What::Receive, (at, rate), each, false));
                }
            }
            // The rows of a split file are formatted before they are gathered.
            let is_split = matches!(operator.op, Op::Write(_)) && split::is_marked(&operator.op);
            let inputs = if is_split { &self.program.operator(operator.inputs[0]).inputs } else { &operator.inputs };
            for input in inputs {
                let here = (self.streams[input.index()].at, self.rates.of(*input));
                let work = Each { hottest_ns: op_ns, average_ns: op_ns };
                let is_replicated = replicated[input.index()];
                let working = charge(What::Work, here, work, is_replicated);
                charges.push(working);
                if let Some(log) = LogCost::of_operator(self.program, self.target, self.flush, &operator.op, here.0) {
                    let (ns, is_by_time) = self.sync_ns(&log, self.at_instance(&working));
                    charges.push(Charge { each: Each { hottest_ns: ns, average_ns: ns }, is_by_time, ..working });
                }
                if let Some(message) = message {
                    let sending = charge(What::Send, here, message.send, is_replicated);
                    charges.extend(with_calls(sending, message.send_calls));
                }
            }
            if let (Some(at), Some(message)) = (operator.op.target(), message) {
                let there = (at, self.rates.of(id));
                let receiving = charge(What::Receive, there, message.receive, replicated[id.index()]);
                charges.extend(with_calls(receiving, message.receive_calls));
                let is_logged = !self.program.is_lazy(at) || self.durability.is_logged(id);
                let log = LogCost::at(self.program, self.target, at).filter(|_| is_logged);
                logged.extend(log.map(|log| (receiving, message.logged, log)));
            }
        }
        charges.extend(self.log_charges(&logged));
        charges.extend(self.timer_charges());
        charges
    }

    /// Returns the charges for the elements that timers cause. They share the system calls of the turns that a busy process makes anyway.
    pub(crate) fn timer_charges(&self) -> Vec<Charge> {
        let (Some(rates), Some(connections)) = (&self.rates.of_timers, &self.connections.of_timers) else {
            return Vec::new();
        };
        let charges = Costs { rates, connections, per_s: f64::MAX, ..*self }.charges().into_iter();
        charges.filter(|it| !it.is_by_time && it.rate.total > 0.0).map(|it| Charge { is_by_time: true, ..it }).collect()
    }

    /// Returns the charges for logging and syncing the messages that durable processes receive.
    ///
    /// All messages of a turn share one sync, whichever location of the process they are for.
    fn log_charges(&self, received: &[(Charge, [f64; 2], LogCost)]) -> Vec<Charge> {
        let process = |charge: &Charge| (self.roles.role(charge.at), charge.is_replicated);
        let mut messages: BTreeMap<_, f64> = BTreeMap::new();
        for (charge, [logged, _], _) in received {
            *messages.entry(process(charge)).or_default() += self.at_instance(charge) * logged;
        }
        let charges = received.iter().flat_map(|(charge, [hottest, average], log)| {
            let each = |ns: f64| Each { hottest_ns: ns * hottest, average_ns: ns * average };
            let bytes = self.rates.bytes[self.program.operator(charge.operator).inputs[0].index()];
            let (sync_ns, is_shared) = self.sync_ns(log, messages[&process(charge)]);
            [
                Charge { each: each(log.message_ns(bytes)), ..*charge },
                Charge { each: each(sync_ns), is_by_time: is_shared, ..*charge },
            ]
        });
        charges.map(|charge| Charge { what: What::Log, ..charge }).collect()
    }

    /// Returns each record's part of the syncs of a log that gets `records` for each unit of workload, and whether records share syncs.
    /// If they do, the time is that per second.
    fn sync_ns(&self, log: &LogCost, records: f64) -> (f64, bool) {
        let is_shared = records > 0.0 && records * self.per_s > log.syncs_per_s;
        (log.sync_cpu_ns * if is_shared { log.syncs_per_s / records } else { 1.0 }, is_shared)
    }

    fn charge(&self, loads: &mut [RoleLoad], charge: &Charge) {
        let Some(role) = self.roles.role(charge.at) else { return };
        let load = &mut loads[role];
        let hottest_ns = charge.rate.hottest * charge.each.hottest_ns;
        if charge.is_by_time {
            load.calls += self.at_instance(charge) * charge.each.hottest_ns / 1e9;
            load.total_calls += self.total_ns(charge) / 1e9;
            return;
        }
        if charge.is_replicated && self.parts(charge.at) > 1.0 {
            load.fixed_ns += hottest_ns;
        } else {
            load.divisible_ns += hottest_ns * self.imbalance(charge.at);
        }
        load.total_ns += self.total_ns(charge);
    }

    /// Returns the CPU time of a charge, summed over all members and partitions.
    pub fn total_ns(&self, charge: &Charge) -> f64 {
        let parts = if charge.is_replicated { self.parts(charge.at) } else { 1.0 };
        charge.rate.total * charge.each.average_ns * parts
    }

    /// Returns the rate of a charge's elements at one partition of the hottest member, ignoring key skew.
    pub(crate) fn at_instance(&self, charge: &Charge) -> f64 {
        charge.rate.hottest / if charge.is_replicated { 1.0 } else { self.parts(charge.at) }
    }

    /// Returns the load of the hottest partition of a location relative to the mean.
    pub fn imbalance(&self, at: LocationId) -> f64 {
        self.keys[at.index()].imbalance(self.program.parts(at))
    }

    fn parts(&self, at: LocationId) -> f64 {
        f64::from(self.program.parts(at).max(1))
    }

    /// Returns the cost of operator `id` as a message, if it is one. Copies that stay in the process need no system call.
    pub fn message(&self, id: OperatorId) -> Option<Message> {
        let operator = self.program.operator(id);
        let input = *operator.inputs.first()?;
        if !matches!(operator.op.kind(), Kind::Hop | Kind::Move | Kind::Sink) {
            return None;
        }
        let copies = copies(self.program, &operator.op);
        let (from, sent) = (self.streams[input.index()].at, self.rates.of(input));
        let local = self.roles.local(self.program, &operator.op, from, sent, self.rates.of(id));
        let local = match operator.op.target() {
            Some(to) if !self.connections.is_aligned[id.index()] => local.over_parts(self.parts(to)),
            _ => local,
        };
        let (target, flush, calls) = (self.target, self.flush, self.calls(id, from));
        let is_handed_over = dataflow::hands_over_directly(self.program, &operator.op, from);
        let cost = MessageCost { target, flush, calls, bytes: self.rates.bytes[input.index()], copies, is_handed_over };
        let each = |hottest: f64, cost: &dyn Fn(f64) -> f64| Each {
            hottest_ns: cost(hottest),
            average_ns: cost(local.average),
        };
        let routing = self.connections.routing[id.index()];
        let key_ns = routing.send_ns(target, flush, cost.bytes);
        // The search prices the copies for partitions one by one, because it chooses their number last.
        let send_ns = |local| match operator.op {
            Op::Replicate { .. } => copies * MessageCost { copies: 1.0, ..cost }.send_ns(local),
            _ => cost.send_ns(local),
        };
        Some(Message {
            send: each(local.sent, &|local| send_ns(local) + key_ns),
            receive: each(local.received, &|local| cost.receive_ns(local) + routing.receive_ns(target)),
            send_calls: each(local.sent, &|local| cost.send_calls_ns(local)),
            receive_calls: each(local.received, &|local| cost.receive_calls_ns(local)),
            logged: [local.received, local.average].map(|local| LogCost::share(self.program, from, local)),
            leaves_process: local.average < 1.0,
            remote_copies: copies * (1.0 - local.average),
            bytes: cost.network_bytes(local.average),
        })
    }

    /// Returns the cost of one client's connections to all processes: CPU time for each unit of workload, and a share of a core.
    ///
    /// Each call of a process has its counterpart at the client.
    pub(crate) fn client_calls(&self) -> (f64, f64) {
        let (mut own_ns, mut shared_ns) = (0.0, 0.0);
        for id in self.program.operator_ids().filter(|_| self.flush == Flush::Turn) {
            let operator = self.program.operator(id);
            let Some(input) = operator.inputs.first() else { continue };
            let from = self.streams[input.index()].at;
            let (rate, end): (Rate, fn(Calls) -> f64) = match operator.op.kind() {
                Kind::Sink => (self.rates.of(*input), |calls| calls.write_ns),
                Kind::Hop if peer(self.program, &operator.op, from) == Peer::Client => {
                    (self.rates.of(id), |calls| calls.read_ns)
                }
                _ => continue,
            };
            let calls = self.calls(id, from);
            own_ns += rate.total * end(calls.own);
            shared_ns += rate.total * end(calls.shared);
        }
        let clients = self.target.link.turn.clients.max(1.0);
        (own_ns / clients, shared_ns / clients / 1e9)
    }

    /// Returns the cost of the system calls for one copy of a message, at both ends.
    fn calls(&self, id: OperatorId, from: LocationId) -> MessageCalls {
        let operator = self.program.operator(id);
        if self.flush == Flush::Each && operator.facts.contains(&Fact::Piggyback) {
            // The message shares the system calls of other messages, which are already charged.
            return MessageCalls::default();
        }
        let with = peer(self.program, &operator.op, from);
        message_calls(self.target, self.flush, with, self.connections.per_message[id.index()], self.per_s)
    }
}

/// Returns [`Peer::Client`] if `op` at `from` sends to or from clients, and [`Peer::Process`] otherwise.
fn peer(program: &Program, op: &Op, from: LocationId) -> Peer {
    let is_outside = program.location(from).kind == LocationKind::External;
    if op.target().is_none() || is_outside { Peer::Client } else { Peer::Process }
}

/// The connections that each operator sends on.
pub(crate) struct Connections {
    /// The number of connections divided by the messages per unit of workload that all operators together send on them.
    per_message: Vec<f64>,
    /// True if each partition sends only to the one with its own number.
    is_aligned: Vec<bool>,
    routing: Vec<Routing>,
    /// The connections for [`Rates::of_timers`].
    of_timers: Option<Box<Connections>>,
}

/// Finds the operators that share connections: between two instances there is only one.
pub(crate) fn sharing(
    program: &Program,
    streams: &[Stream],
    rates: &Rates,
    target: &Target,
    flush: Flush,
) -> Connections {
    let is_aligned = aligned(program, streams);
    let routing = Routing::all(program, streams);
    let of_timers = rates.of_timers.as_ref().map(|rates| Box::new(sharing(program, streams, rates, target, flush)));
    if flush == Flush::Each {
        return Connections {
            per_message: vec![f64::INFINITY; program.operators.len()],
            is_aligned,
            routing,
            of_timers,
        };
    }
    let replicated = replicated(program, streams);
    let parts = |at: LocationId| f64::from(program.parts(at).max(1));
    let fused = program.groups(AffinityKind::Fuse);
    // Fused helpers share their connections.
    let end = |at: LocationId| {
        fused.iter().find(|group| program.root_of(at) != at && group.contains(&at)).map_or(at, |group| group[0])
    };
    // Returns an operator's route, which identifies its set of connections, and its message rate on each connection.
    let route = |id: OperatorId| {
        let op = &program.operator(id).op;
        let input = *program.operator(id).inputs.first()?;
        let (from, to, sent) = (streams[input.index()].at, op.target(), rates.of(input));
        let receivers = if matches!(op, Op::Demux { .. }) { rates.of(id).members() } else { 1.0 };
        let all = connections(target, peer(program, op, from), sent, receivers);
        // `replicate` sends each element to every partition, and an aligned partition has one peer, so neither divides its rate.
        let is_aligned = is_aligned[id.index()];
        let to_parts = to.filter(|_| !matches!(op, Op::Replicate { .. }) && !is_aligned).map_or(1.0, parts);
        let is_replicated = replicated[input.index()];
        let from_parts = if is_replicated { 1.0 } else { parts(from) };
        // Sending to one member of a cluster and sending to all are different routes, so the route includes the number of peers.
        let peers = (all * sent.hottest * copies(program, op) * 1e3).round() as u64;
        let messages = 1.0 / (all * to_parts * from_parts);
        (messages > 0.0).then_some(((end(from), to.map(end), peers, is_replicated, is_aligned), messages))
    };
    let routes: Vec<_> = program
        .operator_ids()
        .map(|id| {
            matches!(program.operator(id).op.kind(), Kind::Hop | Kind::Move | Kind::Sink).then(|| route(id)).flatten()
        })
        .collect();
    let mut messages: BTreeMap<_, f64> = BTreeMap::new();
    routes.iter().flatten().for_each(|(route, of_one)| *messages.entry(*route).or_default() += of_one);
    let per_message =
        routes.iter().map(|route| route.map_or(f64::INFINITY, |(route, _)| 1.0 / messages[&route])).collect();
    Connections { per_message, is_aligned, routing, of_timers }
}

/// Returns the number of copies that `op` sends of each element.
fn copies(program: &Program, op: &Op) -> f64 {
    match op {
        Op::Broadcast { to, .. } => f64::from(program.members(*to).max(1)),
        Op::Replicate { to } => f64::from(program.parts(*to).max(1)),
        _ => 1.0,
    }
}

/// Returns for each operator whether every partition has its whole result: it is a `replicate`, or a local operator whose inputs are
/// all replicated.
fn replicated(program: &Program, streams: &[Stream]) -> Vec<bool> {
    let mut replicated: Vec<bool> =
        program.operators.iter().map(|operator| matches!(operator.op, Op::Replicate { .. })).collect();
    loop {
        let mut changed = false;
        for id in program.operator_ids() {
            let operator = program.operator(id);
            let stays = operator.op.target().is_none() && lives_at(program, streams, id).is_some();
            let all = !operator.inputs.is_empty() && operator.inputs.iter().all(|input| replicated[input.index()]);
            if stays && all && !replicated[id.index()] {
                replicated[id.index()] = true;
                changed = true;
            }
        }
        if !changed {
            return replicated;
        }
    }
}
