//! The estimate for a whole program or plan.

use crate::assumption::{heavy_timers, unpriced_closures};
use crate::charge::{Costs, sharing};
use crate::keys::is_aligned;
use crate::latency::{ClientLatency, OutputLatency, by_region};
use crate::limits::PACE_ROUNDS_MAX;
use crate::queueing_delay::{utilisation, waits_ns};
use crate::rate::rates;
use crate::role::Roles;
use crate::throughput_limit::ceiling;
use crate::turn_rate::with_turn_rate;
use crate::{
    Assumption, Bound, Flush, Gateway, GatewayEstimate, Isolation, KeySpread, Profile, RoleLoad, Target, Throughput,
    Traffic, throughput,
};
use serde::Serialize;
use suki_ir::check::Vocabulary;
use suki_ir::{LocationId, OperatorId, Program, Stream};

/// The predicted performance of a program on a target.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Estimate {
    /// The throughput in units of workload per second when the bottleneck is saturated. It is infinite if there is no load.
    pub throughput_per_s: f64,
    /// The median time from a client's request to its reply, at the slowest output and in the slowest region of clients. It includes
    /// the queues at the requested load, if the program can carry that.
    pub latency_ns_p50: f64,
    /// The median latency of each output in that region.
    pub latencies: Vec<OutputLatency>,
    /// The latency in each region of clients.
    pub clients: Vec<ClientLatency>,
    /// The traffic between regions.
    pub traffic: Traffic,
    /// The number of machines, or of processes on a single-machine target. Gateways are included.
    pub machines: u64,
    /// The hourly price of the machines and the traffic in US dollars, or `None` if the target specifies no price.
    pub price_per_hour: Option<f64>,
    /// The name of the bottleneck role, which is empty if there are no roles.
    pub bottleneck: String,
    /// The resource that limits the throughput.
    pub bound: Bound,
    /// The roles, in the order of their locations.
    pub roles: Vec<RoleEstimate>,
    /// The HTTP gateway, if requests come through one. It is not among the roles.
    pub gateway: Option<GatewayEstimate>,
    /// The assumptions made for values that are neither declared nor measured.
    pub assumptions: Vec<Assumption>,
}

impl Estimate {
    /// Returns the mean of the median latencies in the regions of clients.
    pub fn mean_latency_ns(&self) -> f64 {
        self.clients.iter().map(|it| it.latency_ns_p50).sum::<f64>() / self.clients.len() as f64
    }

    /// Returns the number of gateway instances, which is 0 if clients connect directly.
    pub fn gateways(&self) -> u32 {
        self.gateway.map_or(0, |gateway| gateway.instances)
    }
}

/// Returns whether the role named `role` is the location `location`, or a fused group that contains it.
pub fn role_includes(role: &str, location: &str) -> bool {
    role.split('+').any(|name| name == location)
}

/// The estimate for one role: a source location, a helper, or a group of fused locations.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct RoleEstimate {
    /// The role's location; in a fused group, the first.
    pub location: LocationId,
    /// The role's name; in a fused group, all names joined by `+`.
    pub name: String,
    /// The number of members; in a fused group, the largest.
    pub members: u32,
    /// The number of partitions of each member.
    pub parts: u32,
    /// The number of machines. One that several roles share counts for the first that has a core of its own there.
    pub machines: u64,
    /// The part of those machines that each member has.
    #[serde(skip)]
    pub member_machines: Vec<u32>,
    /// The CPU time of the hottest instance per unit of workload, including a root process on the same core.
    pub load_ns: f64,
    /// The load of the hottest instance relative to the hottest of all roles, from 0 to 1.
    pub load: f64,
    /// The number of operators that run in this role.
    pub operators: usize,
}

/// Predicts the performance of `program`, a source or a plan, on `target`. `streams` must come from [`suki_ir::infer`].
///
/// An operator is charged at the location of its input, and a message at both its sender and its receiver. Work at clients is not
/// counted. A location whose operators have all moved elsewhere needs no machine. If the target has a gateway, it gets one instance;
/// [`estimate_within`] allows more.
pub fn estimate(
    program: &Program,
    streams: &[Stream],
    vocabulary: &Vocabulary,
    profile: &Profile,
    target: &Target,
    flush: Flush,
) -> Estimate {
    estimate_within(program, streams, vocabulary, profile, target, flush, 0)
}

/// Estimates a program behind the fewest gateway instances that keep up with it.
///
/// The gateway gets one instance in any case, and more only while the total stays within `machines_max`.
pub fn estimate_within(
    program: &Program,
    streams: &[Stream],
    vocabulary: &Vocabulary,
    profile: &Profile,
    target: &Target,
    flush: Flush,
    machines_max: u32,
) -> Estimate {
    let rates = rates(program, streams, vocabulary, profile);
    let mut roles = Roles::of(program, streams);
    roles.machines = crate::machines_on(program, streams, target);
    let connections = &sharing(program, streams, &rates, target, flush);
    let keys = &KeySpread::of_plan(program, streams, vocabulary, &rates, target);
    let durability = &suki_ir::durability::Durability::of(program, streams);
    let stated = Costs {
        program,
        streams,
        rates: &rates,
        target,
        flush,
        per_s: 0.0,
        roles: &roles,
        connections,
        keys,
        durability,
    };
    let target = &with_turn_rate(&stated);
    let mut costs = Costs { target, ..stated };
    let machines = roles.machine_counts();
    let total = |counts: &Vec<u32>| counts.iter().copied().map(u64::from).sum::<u64>();
    let instances: u64 = machines.iter().map(total).sum();
    let spare = machines_max.saturating_sub(u32::try_from(instances).unwrap_or(u32::MAX)).max(1);
    let gateway = Gateway::of(program, &rates, target);
    // On one machine, the connections of further instances would only take time from the other processes.
    let most = if target.isolation == Isolation::Machine {
        spare
    } else {
        spare.min((target.machine.cores / target.machine.process_share()).ceil() as u32)
    };
    let mut loads = saturated_loads(&mut costs, gateway, most);
    let ceiling = ceiling(&costs);
    let gateways = gateway.map_or(0, |gateway| {
        let per_s = throughput(&loads, target).per_s.min(ceiling.map_or(f64::INFINITY, |ceiling| ceiling.per_s));
        let needed = gateway.connected(&costs).instances_for(per_s).min(most);
        loads = saturated_loads(&mut costs, Some(gateway), needed);
        needed
    });
    let mut found = throughput(&loads, target);
    let waits_ns = match utilisation(target, found.per_s) {
        Some(utilisation) => waits_ns(&costs, &loads, &found, utilisation),
        None => vec![0.0; loads.len()],
    };
    let trace = profile.trace.as_ref().filter(|trace| trace.applies_to(program));
    let (clients, latencies) = by_region(&costs, &waits_ns, trace);
    let traffic = Traffic::of(&costs, trace);
    if let Some(ceiling) = ceiling.filter(|ceiling| ceiling.per_s < found.per_s) {
        (found.per_s, found.bound, found.bottleneck) = (ceiling.per_s, ceiling.bound, ceiling.role);
    }
    let role_estimates = roles.roles.iter().enumerate().map(|(at, role)| RoleEstimate {
        location: role.locations[0],
        name: role.name.clone(),
        members: role.members,
        parts: role.parts,
        machines: total(&machines[at]),
        member_machines: machines[at].clone(),
        load_ns: found.loads_ns[at],
        load: relative_load(&found, at),
        operators: role.operators,
    });
    let (closures, alignment) = (unpriced_closures(program, &rates, profile), alignment(&costs));
    let timers = heavy_timers(&costs, found.bottleneck);
    Estimate {
        throughput_per_s: found.per_s,
        latency_ns_p50: latencies.iter().map(|output| output.latency_ns_p50).fold(0.0, f64::max),
        latencies,
        clients,
        machines: instances + u64::from(gateways),
        price_per_hour: price_per_hour(program, target, &roles, gateways).map(|it| it + traffic.price_per_hour),
        traffic,
        bottleneck: loads.get(found.bottleneck).map_or(String::new(), |load| load.name.clone()),
        bound: found.bound,
        roles: role_estimates.collect(),
        gateway: found.loads_ns.get(roles.roles.len()).map(|load_ns| GatewayEstimate {
            instances: gateways,
            load_ns: *load_ns,
            load: relative_load(&found, roles.roles.len()),
        }),
        assumptions: ignored_regions(program, target)
            .into_iter()
            .chain(timers)
            .chain(rates.assumptions)
            .chain(closures)
            .chain(alignment)
            .collect(),
    }
}

/// Returns the loads of all roles at saturation, followed by that of the gateway, and sets `costs.per_s` to that throughput.
fn saturated_loads(costs: &mut Costs, gateway: Option<Gateway>, instances: u32) -> Vec<RoleLoad> {
    let loads = |costs: &Costs| {
        let gateway = gateway.map(|gateway| gateway.connected(costs).role_load(instances));
        costs.loads().into_iter().chain(gateway).collect::<Vec<_>>()
    };
    // Whether messages share calls and syncs depends on their rate, and the rate on what these cost. A higher rate means more
    // sharing, so each round raises the throughput, and none overshoots.
    let rounds = if costs.flush == Flush::Turn || costs.target.runtime.is_durable { PACE_ROUNDS_MAX } else { 0 };
    for _ in 0..rounds {
        let per_s = throughput(&loads(costs), costs.target).per_s;
        if per_s == costs.per_s {
            break;
        }
        costs.per_s = per_s;
    }
    loads(costs)
}

/// Returns the load of a role's hottest instance relative to the hottest of all.
fn relative_load(found: &Throughput, role: usize) -> f64 {
    let hottest_ns = found.loads_ns.iter().copied().fold(0.0, f64::max);
    if hottest_ns > 0.0 { found.loads_ns[role] / hottest_ns } else { 0.0 }
}

/// Returns the assumption that all locations are close, if the program names regions and the target has none.
fn ignored_regions(program: &Program, target: &Target) -> Option<Assumption> {
    let is_ignored = target.regions.is_none() && program.locations.iter().any(|it| it.wishes.region.is_some());
    let operator = program.operator_ids().next().filter(|_| is_ignored)?;
    Some(Assumption { operator, sentence: "distances are ignored: the target has no regions".into() })
}

/// Returns the assumption that partitions are aligned, if a busy network operator is priced so.
fn alignment(&Costs { program, streams, rates, keys, .. }: &Costs) -> Option<Assumption> {
    let hop = program.operator_ids().find(|id| {
        let operator = program.operator(*id);
        let is_aligned = |input: &OperatorId| is_aligned(program, keys, &operator.op, streams[input.index()].at);
        rates.of(*id).total > 0.0 && operator.inputs.first().is_some_and(is_aligned)
    })?;
    let sentence =
        "its ends declare equal #[keys], so each partition is assumed to send only to the one with its own number";
    Some(Assumption::about(program, &program.consumers(), hop, sentence))
}

/// Returns the hourly price of all machines, each at the price of its region. A single-machine target costs the same for any number of
/// processes.
fn price_per_hour(program: &Program, target: &Target, roles: &Roles, gateways: u32) -> Option<f64> {
    let prices = roles.roles.iter().zip(roles.machine_counts()).map(|(role, machines)| {
        let largest = role.locations.iter().max_by_key(|at| program.members(**at)).filter(|_| target.regions.is_some());
        let regions = largest.map_or_default(|at| program.member_regions(*at));
        let price = |(member, count): (usize, u32)| {
            Some(target.price_per_hour_in(regions.get(member).copied())? * f64::from(count))
        };
        machines.into_iter().enumerate().map(price).sum::<Option<f64>>()
    });
    if target.isolation == Isolation::Machine {
        return Some(prices.sum::<Option<f64>>()? + target.machine.price_per_hour? * f64::from(gateways));
    }
    Some(if roles.roles.is_empty() { 0.0 } else { target.machine.price_per_hour? })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::UNKNOWN_BYTES;
    use crate::testing::{Fixture, cluster, voting, voting_plan};
    use proptest::prelude::*;

    fn target(name: &str) -> Target {
        Target::shipped(name).unwrap()
    }

    fn near(found: f64, expect: f64) {
        assert!((found / expect - 1.0).abs() < 1e-9, "{found} instead of {expect}");
    }

    /// Returns the CPU time for messages of unknown size, with one system call each.
    fn messages_ns(reads: f64, writes: f64) -> f64 {
        let codec_ns = 35.0 + 0.1 * UNKNOWN_BYTES;
        reads * (350.0 + codec_ns) + writes * (1900.0 + codec_ns)
    }

    #[test]
    fn voting_leader_has_eight_messages() {
        let found = voting().estimate(&cluster(), Flush::Each);
        // Four maps, three votes counted, two sides joined.
        let operators_ns = 4.0 * 5.0 + 3.0 * 40.0 + 2.0 * 40.0;
        near(found.roles[0].load_ns, messages_ns(4.0, 4.0) + operators_ns);
        near(found.throughput_per_s, 0.05 * 1e9 / found.roles[0].load_ns);
        assert!((5_200.0..5_300.0).contains(&found.throughput_per_s), "{}", found.throughput_per_s);
        near(found.roles[1].load_ns, messages_ns(1.0, 1.0) + 5.0);
        assert_eq!((found.machines, found.bottleneck.as_str(), found.bound), (4, "leader", Bound::Instance));
        let counts: Vec<_> =
            found.roles.iter().map(|role| (role.name.as_str(), role.members, role.operators)).collect();
        assert_eq!(counts, [("leader", 1, 8), ("participants", 3, 2)]);
    }

    #[test]
    fn helpers_take_the_work_of_the_leader() {
        let found = voting_plan(3).estimate(&cluster(), Flush::Each);
        let load = |name: &str| found.roles.iter().find(|role| role.name == name).unwrap().load_ns;
        near(load("leader"), messages_ns(1.0, 1.0) + 5.0);
        near(load("fan"), (messages_ns(4.0, 4.0) + 220.0) / 3.0);
        // The key of a vote is hashed by its sender.
        near(load("participants"), messages_ns(1.0, 1.0) + 5.0 + 5.0);
        assert_eq!((found.machines, found.bottleneck.as_str()), (1 + 3 + 3, "fan"));
    }

    #[test]
    fn replicated_streams_do_not_divide() {
        for parts in [2, 5] {
            let plan = Fixture::server(&format!(
                r#"helper h of p[{parts}]; let all = requests.replicate(h).map(|x| x);
                clients.output("out", clients.input::<u64>("more").send(p).exchange(h, |x| x.0).join(all));"#
            ));
            let roles = plan.estimate(&cluster(), Flush::Each).roles;
            let fixed_ns = messages_ns(1.0, 0.0) + 5.0 + 40.0;
            let divisible_ns = messages_ns(1.0, 1.0) + 40.0;
            near(roles[1].load_ns, fixed_ns + divisible_ns / f64::from(parts));
            // The root process reads two messages, writes one plus a copy for each partition, and hashes a key.
            near(roles[0].load_ns, messages_ns(2.0, 1.0 + f64::from(parts)) + 5.0);
        }
    }

    #[test]
    fn fused_locations_are_one_role() {
        let text = r#"process q; cluster c[4]; clients.output("out", requests.send(q).broadcast(c).demux(c));"#;
        let estimate = |fuse: &str| Fixture::server(&format!("{text} {fuse}")).estimate(&cluster(), Flush::Each);
        let (apart, fused) = (estimate(""), estimate("fuse(p, q, c);"));
        assert_eq!((apart.machines, fused.machines), (6, 4));
        assert_eq!((fused.roles[0].name.as_str(), fused.roles[0].members, fused.roles.len()), ("p+q+c", 4, 1));
        // One queue leads from p to q. Both run at the hottest member of c, so one of the four broadcast copies also uses a queue. The
        // demux within c leaves its process: the hottest member sends one message and receives all four.
        let queues_ns = 2.0 * cluster().link.queue_ns;
        near(fused.roles[0].load_ns, messages_ns(1.0 + 4.0, 3.0 + 1.0 + 4.0) + queues_ns);
    }

    #[test]
    fn total_load_limits_a_single_machine() {
        let machine = target("loopback").machine;
        let one_box = Target { isolation: Isolation::Process, machine, ..cluster() };
        let found = voting().estimate(&one_box, Flush::Each);
        assert_eq!((found.machines, found.bound, found.bottleneck.as_str()), (4, Bound::Instance, "leader"));
        let found = voting_plan(3).estimate(&one_box, Flush::Each);
        let total_ns = messages_ns(1.0, 1.0) + messages_ns(4.0, 4.0) + messages_ns(3.0, 3.0) + 255.0;
        assert_eq!(found.bound, Bound::Cores);
        near(found.throughput_per_s, 2e9 / total_ns);
    }

    #[test]
    fn coalescing_raises_throughput_without_adding_latency() {
        let cluster = target("gcp-n2-standard-4");
        let [each, turn] = [Flush::Each, Flush::Turn].map(|flush| voting().estimate(&cluster, flush));
        assert!(turn.throughput_per_s > 8.0 * each.throughput_per_s);
        assert_eq!(turn.latency_ns_p50, each.latency_ns_p50);
    }

    /// Between two processes there is one connection, which is read and written once a turn.
    #[test]
    fn streams_between_the_same_processes_share_calls() {
        let per_s = |streams: usize, turns_per_s: f64| {
            let mut target = cluster();
            target.link.turn.turns_per_s = turns_per_s;
            let outputs = (0..streams).map(|n| format!(r#"clients.output("out{n}", requests.send(q));"#));
            Fixture::server(&format!("process q; {}", String::from_iter(outputs)))
                .estimate(&target, Flush::Turn)
                .throughput_per_s
        };
        // Many streams lose no more throughput to system calls than one does.
        let lost = |streams: usize| 1.0 - per_s(streams, 50.0) / per_s(streams, 0.001);
        assert!(lost(1) > 0.01 && lost(20) < lost(1) * 1.01, "{} {}", lost(1), lost(20));
        // With more turns than messages, each message has exactly one call.
        assert!((per_s(3, 1e9) / per_s(3, 1e12) - 1.0).abs() < 1e-9);
    }

    #[test]
    fn each_log_is_synced_once_in_a_turn() {
        let mut target = cluster();
        target.link.turn.turns_per_s = 20.0;
        let busy_share = |logs: usize, target: &Target| {
            let logs = String::from_iter((0..logs).map(|n| format!(r#".persist_to("log{n}")"#)));
            let (fixture, per_s) = (Fixture::server(&format!(r#"clients.output("out", requests{logs});"#)), 1e5);
            let shares =
                crate::shares(&fixture.program, &fixture.streams, &fixture.rates(), target, Flush::Turn, per_s);
            shares.iter().map(|share| (share.work_ns * per_s).round()).sum::<f64>()
        };
        let (records_ns, syncs_ns) = (60.0 * 1e5, target.runtime.sync_cpu_ns * target.link.turn.turns_per_s);
        near(busy_share(2, &target), 2.0 * (records_ns + syncs_ns));
        near(busy_share(2, &target.clone().durable()), 2.0 * records_ns);
        // Further logs make the turns longer, so their syncs take an eighth of the process's time.
        near(busy_share(5, &target), 5.0 * records_ns + target.machine.share * 1e9 / 8.0);
    }

    #[test]
    fn a_location_without_operators_has_no_machine() {
        let mut fixture = voting();
        fixture.program.locations.push(suki_ir::Location::new("idle", suki_ir::LocationKind::Process));
        assert_eq!(fixture.estimate(&cluster(), Flush::Each).machines, 4);
        let empty = Fixture::of("").estimate(&target("loopback"), Flush::Each);
        assert_eq!((empty.machines, empty.bottleneck.as_str(), empty.throughput_per_s), (0, "", f64::INFINITY));
    }

    #[test]
    fn hourly_price_is_the_sum_over_machines() {
        let price = |name: &str| voting().estimate(&target(name), Flush::Turn).price_per_hour;
        let each = target("gcp-n2-standard-4").machine.price_per_hour.expect("it is in the file");
        near(price("gcp-n2-standard-4").expect("it has a price"), 4.0 * each);
        assert_eq!(price("emulated-cluster"), None);
    }

    /// Returns the voting program with its leader in `us-east-1`, and its participants in `region`.
    fn voting_with_participants_in(region: &str) -> Fixture {
        let mut fixture = voting();
        for (location, region) in fixture.program.locations[1..].iter_mut().zip(["us-east-1", region]) {
            location.wishes.region = Some(region.into());
        }
        fixture
    }

    #[test]
    fn machines_are_priced_by_region() {
        let target = target("aws-three-regions");
        let [one, three] = ["us-east-1", "eu-central-1"].map(|region| target.price_per_hour_in(Some(region)));
        let found = voting_with_participants_in("eu-central-1").estimate(&target, Flush::Turn).price_per_hour;
        near(found.expect("it has a price"), one.expect("it is in the file") + 3.0 * three.expect("it is in the file"));
        assert!(one < three);
    }

    #[test]
    fn each_member_of_a_fused_role_has_the_price_of_its_region() {
        let target = target("aws-three-regions");
        let text = r#"#[region("us-east-1, ap-northeast-1")] cluster c[2]; fuse(p, c); clients.output("out", requests.broadcast(c).send(p));"#;
        near(
            Fixture::server(text).estimate(&target, Flush::Turn).price_per_hour.expect("it has a price"),
            0.192 + 0.248,
        );
    }

    #[test]
    fn crossing_regions_adds_their_round_trip_time() {
        let target = target("aws-three-regions");
        let latency_ns = |region| voting_with_participants_in(region).estimate(&target, Flush::Each).latency_ns_p50;
        let far = latency_ns("eu-central-1") - latency_ns("us-east-1");
        // The round trip to the participants crosses regions instead of staying within a zone.
        let within = 2.0 * target.link.delay_ns_p50;
        near(far + within, 91e6);
    }

    proptest! {
        #[test]
        fn more_partitions_never_lower_throughput(parts in 1..40u32) {
            let throughput = |parts| voting_plan(parts).estimate(&cluster(), Flush::Each).throughput_per_s;
            prop_assert!(throughput(parts + 1) >= throughput(parts));
        }

        #[test]
        fn throughput_is_proportional_to_the_cpu_share(factor in 0.1..1.0f64) {
            let mut slow = cluster();
            let fast = voting().estimate(&slow, Flush::Each).throughput_per_s;
            slow.machine.share *= factor;
            let slow = voting().estimate(&slow, Flush::Each).throughput_per_s;
            prop_assert!((slow / (fast * factor) - 1.0).abs() < 1e-9);
        }
    }
}
