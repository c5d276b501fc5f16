//! What each choice of the space costs, and whom.

use crate::volume::{Volume, Volumes};
use egg::Id;
use suki_cost_model::{
    Calls, Flush, KeySpread, LocalShare, LogCost, MessageCalls, MessageCost, Peer, Rate, Rates, Target, connections,
    gateway_delay_ns, link_delay_ns, op_ns, turn_calls,
};
use suki_ir::{Closure, LocationId, LocationKind, Op, OperatorId, Program, Span, TickId};
use suki_rewrites::encode::Encoded;
use suki_rewrites::rule::Means;
use suki_rewrites::space::{Choice, Site, Space};
use suki_rewrites::{Distribution, HopKind, Logical, Role, lineage, ticks};

/// What each field of a key adds: too little to decide anything but which of two equal keys is the narrower.
const KEY_FIELD_NS: f64 = 0.001;

/// CPU that a choice costs one role, per unit of workload.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Charge {
    /// Position in [`Charges::roles`].
    pub role: usize,
    /// At the hottest member.
    pub hottest_ns: f64,
    /// Over all members.
    pub total_ns: f64,
    /// What the role saves of `hottest_ns`, divided by its parts, where its parts send to one another: what a part
    /// sends to itself stays in its process.
    pub kept_hottest_ns: f64,
    /// The same of `total_ns`.
    pub kept_total_ns: f64,
    /// Every part pays it, instead of all parts sharing it.
    pub every_part: bool,
    /// It is paid once for each part of this role.
    pub for_each_part_of: Option<usize>,
    /// It is for sending a message, which does not depend on who receives it.
    pub sends: bool,
    /// It is for calls that the messages of a turn share.
    pub shared: Option<SharedCalls>,
}

/// Calls of connections, each of which has one in a turn however many messages there are. A charge for them has what they
/// take if each message had its own.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct SharedCalls {
    /// Who is at the other end, a position in [`Charges::roles`]; none if the calls do not depend on its parts, as with clients
    /// and with the syncs of a log.
    pub with: Option<usize>,
    /// What the hottest instance takes for them in a second at most, for each part of the other end.
    pub ns_per_s: f64,
    /// Whether both ends are partitioned by the same key.
    pub aligned: bool,
}

impl SharedCalls {
    /// Returns how many of the `other_parts` partitions at the other end each of `own_parts` partitions talks to.
    pub fn peers(&self, own_parts: f64, other_parts: f64) -> f64 {
        if self.aligned && own_parts == other_parts { 1.0 } else { other_parts }
    }
}

/// Who is charged for the choices of a space, under one way of fusing locations.
pub struct Charges {
    /// The roles of the space, sorted; homes of fused locations count as one machine but stay apart here.
    pub roles: Vec<Role>,
    /// For each role the index of the process that it is in: its own, or that of its fused group.
    pub process: Vec<usize>,
    /// The key distribution of each role.
    pub keys: Vec<KeySpread>,
}

/// What charging needs to see.
pub struct Prices<'a> {
    /// The saturated program.
    pub encoded: &'a Encoded,
    /// How much flows in each logical stream.
    pub volumes: &'a Volumes,
    /// How much flows in each operator of the source program, for tick groups.
    pub rates: &'a Rates,
    /// The target.
    pub target: &'a Target,
    /// When processes write.
    pub flush: Flush,
    /// Units of workload per second that no plan exceeds: so many messages share a call at most.
    pub most_per_s: f64,
    /// Streams whose messages go with others from home to home, where each of these has a write of its own; ascending.
    pub piggyback: &'a [Id],
    /// How much of the network's time counts.
    pub network: NetworkWeights,
}

/// How much of the time that the network of a machine takes is counted as time of its processor.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct NetworkWeights {
    /// For what it sends.
    pub sends: f64,
    /// For what it receives.
    pub receives: f64,
}

impl NetworkWeights {
    /// How much of such time a machine has, for each second of its processor: its network sends and receives at the same time.
    pub fn capacity(self) -> f64 {
        1.0 + self.sends + self.receives
    }

    /// What a byte counts, as time of a process that may use its share of a core.
    fn ns_per_byte(self, target: &Target) -> Self {
        let ns = target.network_ns_per_byte().unwrap_or(0.0) * target.machine.process_share();
        Self { sends: self.sends * ns, receives: self.receives * ns }
    }
}

impl Charge {
    /// What the hottest member pays at least, however many parts there are.
    pub fn least_hottest_ns(&self) -> f64 {
        self.hottest_ns - self.kept_hottest_ns
    }

    /// What all pay at least.
    pub fn least_total_ns(&self) -> f64 {
        self.total_ns - self.kept_total_ns
    }
}

impl Charges {
    /// Of a space, with the locations of each of `fused` in one process.
    pub fn of(space: &Space, program: &Program, fused: &[Vec<LocationId>]) -> Self {
        let mut roles: Vec<Role> = space.sites.iter().map(|site| site.place.role).collect();
        roles.retain(|role| !is_outside(program, *role));
        roles.sort();
        roles.dedup();
        let process = (0..roles.len()).map(|role| process_of(&roles, role, fused)).collect();
        let spreads = KeySpread::by_location(program);
        let keys = roles.iter().map(|role| spreads[role.family().index()]).collect();
        Self { roles, process, keys }
    }

    /// The index of a role; none for clients.
    pub fn role(&self, role: Role) -> Option<usize> {
        self.roles.binary_search(&role).ok()
    }

    /// What a choice of a site costs.
    pub fn of_choice(&self, space: &Space, prices: &Prices, site: &Site, choice: &Choice) -> Vec<Charge> {
        match &choice.means {
            Means::Execute(id) => {
                let logical = prices.encoded.graph.analysis.payloads.logical(*id);
                self.execution(space, prices, site, choice, logical)
            }
            Means::Enter(_) | Means::Move => self.message(space, prices, site, choice),
            Means::Widen | Means::Refer(_) => Vec::new(),
        }
    }

    fn execution(
        &self,
        space: &Space,
        prices: &Prices,
        site: &Site,
        choice: &Choice,
        logical: &Logical,
    ) -> Vec<Charge> {
        let each_input = |op: &Op| -> Vec<Charge> {
            let each_ns = op_ns(prices.target, prices.flush, op);
            let inputs = choice.needs.iter().map(|need| &space.sites[*need]);
            inputs
                .filter_map(|input| self.cpu(site.place.role, prices.volumes.get(input.stream).rate, each_ns, input))
                .collect()
        };
        match logical {
            Logical::Source { .. } | Logical::Forget | Logical::Variable { .. } => Vec::new(),
            Logical::Stateless(stages) => stages.iter().flat_map(each_input).collect(),
            Logical::Union => self.union(space, prices, site, choice),
            Logical::ArrivalOrder { .. } => each_input(&Op::ArrivalOrder),
            Logical::Keyed(op)
            | Logical::Whole(op)
            | Logical::Scan { op, .. }
            | Logical::Deal { op, .. }
            | Logical::Effect { op, .. } => each_input(op),
            Logical::Region { tick, batches, .. } => self.region(prices, site, *tick, batches),
            Logical::Trigger { batch } => {
                let entering = space.sites[choice.needs[0]].stream;
                let inside = ticks::entered(prices.encoded, *batch, entering);
                self.boundary(prices, site, (*batch, prices.volumes.get(entering).rate), inside)
            }
            Logical::Project { output } => {
                let Some(leaving) = ticks::leaving(prices.encoded, *output, site.stream) else { return Vec::new() };
                let inside = ticks::left(prices.encoded, *output, leaving);
                self.boundary(prices, site, (*output, prices.volumes.get(leaving).rate), inside)
            }
            Logical::Sink { .. } => self.message(space, prices, site, choice),
            // By itself only where a condition is lifted that keeps tick groups whole.
            Logical::InTick(op) => each_input(op),
            Logical::Hop { .. } | Logical::Argument { .. } | Logical::Deferred { .. } => Vec::new(),
        }
    }

    /// A plan takes the union of two, then of that and the third: what comes early passes all that follow.
    fn union(&self, space: &Space, prices: &Prices, site: &Site, choice: &Choice) -> Vec<Charge> {
        let each_ns = op_ns(prices.target, prices.flush, &Op::Union);
        let count = choice.needs.len();
        let inputs = choice.needs.iter().map(|need| &space.sites[*need]).enumerate();
        let passed = |position: usize| (count - position.max(1)) as f64 * each_ns;
        inputs
            .filter_map(|(position, input)| {
                self.cpu(site.place.role, prices.volumes.get(input.stream).rate, passed(position), input)
            })
            .collect()
    }

    /// A tick group costs what its operators cost. Those that may leave it are paid where they are, at its boundary.
    fn region(&self, prices: &Prices, site: &Site, tick: TickId, batches: &[OperatorId]) -> Vec<Charge> {
        let streams = prices.encoded.streams();
        let inside = |id: &OperatorId| streams[id.index()].group() == Some(tick) && prices.encoded.is_needed(*id);
        let stays = |id: &OperatorId| !batches.contains(id) && !prices.encoded.edges.contains(*id);
        let operators = prices.encoded.program().operator_ids().filter(inside).filter(stays);
        operators.flat_map(|id| self.inside(prices, site, id)).collect()
    }

    /// Entering or leaving a tick costs, and so does what is beside the boundary and inside.
    fn boundary(
        &self,
        prices: &Prices,
        site: &Site,
        (id, rate): (OperatorId, Rate),
        inside: &[OperatorId],
    ) -> Vec<Charge> {
        let each_ns = op_ns(prices.target, prices.flush, &prices.encoded.program().operator(id).op);
        let crossing = self.cpu(site.place.role, rate, each_ns, site);
        crossing.into_iter().chain(inside.iter().flat_map(|id| self.inside(prices, site, *id))).collect()
    }

    /// What an operator of a tick costs where its group is.
    fn inside(&self, prices: &Prices, site: &Site, id: OperatorId) -> Vec<Charge> {
        let operator = prices.encoded.program().operator(id);
        let each_ns = op_ns(prices.target, prices.flush, &operator.op);
        let inputs = operator.inputs.iter().map(|input| prices.rates.of(*input));
        inputs.filter_map(|rate| self.cpu(site.place.role, rate, each_ns, site)).collect()
    }

    fn cpu(&self, role: Role, rate: Rate, each_ns: f64, input: &Site) -> Option<Charge> {
        let role = self.role(role)?;
        let every_part = input.place.distribution == Distribution::Replicated;
        let charge = Charge {
            role,
            hottest_ns: rate.hottest * each_ns,
            total_ns: rate.total * each_ns,
            kept_hottest_ns: 0.0,
            kept_total_ns: 0.0,
            every_part,
            for_each_part_of: None,
            sends: false,
            shared: None,
        };
        (charge.total_ns > 0.0).then_some(charge)
    }

    /// Sending at the need's role, receiving at the site's; a queue where both are in one process.
    fn message(&self, space: &Space, prices: &Prices, site: &Site, choice: &Choice) -> Vec<Charge> {
        let source = &space.sites[choice.needs[0]];
        let (from, to) = (source.place.role, site.place.role);
        let [sent, arrives] = [source, site].map(|site| prices.volumes.get(site.stream));
        let is_copied = site.place.distribution == Distribution::Replicated;
        let replicas = is_copied.then(|| self.role(to)).flatten();
        let ends = self.ends(space, prices, site, choice);
        let is_hop = matches!(choice.means, Means::Enter(_));
        let keys = |role: Role| self.role(role).filter(|_| role.is_split()).map(|role| self.keys[role]);
        let aligned = is_hop && keys(from).zip(keys(to)).is_some_and(|(from, to)| from.is_aligned_with(&to));
        // Between the members of a cluster, an instance that is alone or aligned has the same peers with any number of parts.
        let has_fixed_peers = is_hop && from == to && (aligned || !to.is_split());
        let within = from == to && !has_fixed_peers;
        let receives = !matches!(choice.means, Means::Execute(_));
        let sending = self.end(from, sent, ends.send_ns, within, source, replicas);
        let mut charges: Vec<Charge> = sending.map(|charge| Charge { sends: true, ..charge }).into_iter().collect();
        if receives {
            charges.extend(self.end(to, arrives, ends.receive_ns, within, site, replicas));
            let log = LogCost::at(prices.encoded.program(), prices.target, to.family());
            if let Some(log) = log.filter(|_| prices.encoded.is_logged(site.stream)) {
                let logged_ns = ends.remote.map(|share| share * log.message_ns(sent.bytes));
                charges.extend(self.end(to, arrives, logged_ns, within, site, replicas));
                let remote = if within && to.is_split() { [1.0; 3] } else { ends.remote };
                charges.extend(self.sync(&log, arrives.rate, remote, site));
            }
        }
        let calls = |(own, other): (Role, Role), rate: Rate, [apart_ns, hottest_ns, average_ns]: [f64; 3], at| {
            // What a part sends to itself is known when there are parts.
            let (hottest_ns, average_ns) = if within { (apart_ns, apart_ns) } else { (hottest_ns, average_ns) };
            let charge = self.cpu(own, rate, average_ns, at)?;
            let hottest_ns = rate.hottest * hottest_ns;
            let with = self.role(other).filter(|_| !has_fixed_peers);
            let shared =
                SharedCalls { with, ns_per_s: hottest_ns * ends.calls_per_s, aligned: aligned && with.is_some() };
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

    /// Returns the charge for the syncs that the messages arriving at `site` cause. All messages of a process share them.
    fn sync(&self, log: &LogCost, rate: Rate, [_, hottest, average]: [f64; 3], site: &Site) -> Option<Charge> {
        let charge = self.cpu(site.place.role, rate, log.sync_cpu_ns * average, site)?;
        Some(Charge {
            role: self.process[charge.role],
            hottest_ns: rate.hottest * hottest * log.sync_cpu_ns,
            shared: Some(SharedCalls { with: None, ns_per_s: log.sync_cpu_ns * log.syncs_per_s, aligned: false }),
            ..charge
        })
    }

    /// Both ends of one message, when every role has one part.
    fn ends(&self, space: &Space, prices: &Prices, site: &Site, choice: &Choice) -> Ends {
        let (target, program) = (prices.target, prices.encoded.program());
        let source = &space.sites[choice.needs[0]];
        let (from, to) = (source.place.role, site.place.role);
        let sent = prices.volumes.get(source.stream);
        let arrives = prices.volumes.get(site.stream);
        let (hop, copies) = match &choice.means {
            Means::Enter(id) => match prices.encoded.graph.analysis.payloads.logical(*id) {
                hop @ Logical::Hop { kind, .. } => (Some(*kind), copies(program, hop)),
                _ => (None, 1.0),
            },
            _ => (None, 1.0),
        };
        let local = if !self.share_process(from, to) {
            LocalShare::NONE
        } else if hop.is_none() {
            LocalShare::ALL
        } else if hop == Some(HopKind::Demux) && from == to {
            LocalShare::of_demux_within(sent.rate, arrives.rate, program.members(to.family()))
        } else {
            let [senders, receivers] = [from, to].map(|role| program.members(role.family()));
            LocalShare::of_hop((sent.rate, senders), (arrives.rate, receivers), hop == Some(HopKind::Broadcast))
        };
        let hash_ns = match &site.place.distribution {
            Distribution::Hash(key) => {
                op_ns(target, prices.flush, &key_op())
                    + KEY_FIELD_NS * lineage::fields(key).map_or(8, |f| f.len()) as f64
            }
            // A hop to a helper of one part has a key as well.
            _ if hop.is_some() && !matches!(to, Role::Home(_)) => op_ns(target, prices.flush, &key_op()),
            _ => 0.0,
        };
        let is_home = |role: Role| matches!(role, Role::Home(_));
        let goes_along =
            hop.is_some() && is_home(from) && is_home(to) && prices.piggyback.binary_search(&site.stream).is_ok();
        // What is executed and sends is an output.
        let with_client = matches!(choice.means, Means::Execute(_)) || is_outside(program, from);
        let with = if with_client { Peer::Client } else { Peer::Process };
        let (own, shared) = match prices.flush {
            _ if goes_along => Default::default(),
            Flush::Each => (target.link.calls(), Calls::default()),
            Flush::Turn => (Calls::default(), turn_calls(target, with)),
        };
        let receivers = if hop == Some(HopKind::Demux) { arrives.rate.members() } else { 1.0 };
        let calls_per_s = target.link.turn.turns_per_s * connections(target, with, sent.rate, receivers);
        let (flush, calls) = (prices.flush, MessageCalls { own, shared });
        let cost = MessageCost { target, flush, calls, bytes: sent.bytes, copies };
        let network = prices.network.ns_per_byte(target);
        let send_ns = |local| cost.send_ns(local) + cost.network_bytes(local) * network.sends + hash_ns;
        let receive_ns = |local| cost.receive_ns(local) + (1.0 - local) * sent.bytes * network.receives;
        let (sent, received) = ([0.0, local.sent, local.average], [0.0, local.received, local.average]);
        Ends {
            send_ns: sent.map(send_ns),
            receive_ns: received.map(receive_ns),
            send_calls_ns: sent.map(|local| cost.send_calls_ns(local)),
            receive_calls_ns: received.map(|local| cost.receive_calls_ns(local)),
            calls_per_s,
            remote: received.map(|local| 1.0 - local),
            leaves_process: local.average < 1.0,
        }
    }

    /// The least time that an element takes through a choice, from when its needs are there: `prices` are those of low
    /// load. What it takes through many operators at one place is left out, since it is next to nothing.
    pub fn delay_ns(&self, space: &Space, prices: &Prices, site: &Site, choice: &Choice) -> f64 {
        let sends = match &choice.means {
            Means::Enter(_) | Means::Move => true,
            Means::Execute(id) => {
                matches!(prices.encoded.graph.analysis.payloads.logical(*id), Logical::Sink { .. })
            }
            Means::Widen | Means::Refer(_) => false,
        };
        if !sends {
            return 0.0;
        }
        let ends = self.ends(space, prices, site, choice);
        let [from, to] = [&space.sites[choice.needs[0]], site].map(|site| site.place.role.family());
        let (program, target) = (prices.encoded.program(), prices.target);
        let is_synced = matches!(choice.means, Means::Enter(_)) && prices.encoded.waits_for_sync(site.stream);
        let link_ns = if ends.leaves_process { link_delay_ns(program, target, from, to) } else { 0.0 }
            + LogCost::wait_ns(program, target, is_synced.then_some(from), ends.leaves_process.then_some(to));
        // An output carries the delay of the gateway for both directions.
        let gateway_ns = if matches!(choice.means, Means::Execute(_)) { gateway_delay_ns(target) } else { 0.0 };
        ends.send_ns[2] + link_ns + ends.receive_ns[2] + gateway_ns
    }

    /// What one end of a message costs: when it leaves the process, at the hottest member, and on average.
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

    fn share_process(&self, one: Role, other: Role) -> bool {
        self.role(one).zip(self.role(other)).is_some_and(|(one, other)| self.process[one] == self.process[other])
    }
}

fn is_outside(program: &Program, role: Role) -> bool {
    matches!(program.location(role.family()).kind, LocationKind::External)
}

/// What the two ends of one message cost: when it leaves the process, at the hottest member, and on average.
struct Ends {
    send_ns: [f64; 3],
    receive_ns: [f64; 3],
    /// On top, of calls that messages share, if each had its own.
    send_calls_ns: [f64; 3],
    receive_calls_ns: [f64; 3],
    /// How many of these there are in a second at most, for each message of a unit of workload.
    calls_per_s: f64,
    /// The share of the copies that come from another process.
    remote: [f64; 3],
    leaves_process: bool,
}

/// An operator that costs what hashing a key costs.
fn key_op() -> Op {
    Op::Exchange { to: LocationId(0), key: Closure::from_canonical("|x| x", Span::NONE) }
}

fn copies(program: &Program, hop: &Logical) -> f64 {
    match hop {
        Logical::Hop { kind: HopKind::Broadcast, to, .. } => f64::from(program.members(*to).max(1)),
        _ => 1.0,
    }
}

fn process_of(roles: &[Role], role: usize, fused: &[Vec<LocationId>]) -> usize {
    let Role::Home(family) = roles[role] else { return role };
    let Some(group) = fused.iter().find(|group| group.contains(&family)) else { return role };
    let together = |other: &Role| matches!(other, Role::Home(family) if group.contains(family));
    roles.iter().position(together).unwrap_or(role)
}
