//! The optimizer's trade-offs between machines, cores, messages and latency, and the constraints that it must meet.

use crate::checker::optimize;
use crate::support::plan::{gain, helpers, optimized};
use crate::support::{cluster, example, read, with_fixed_addresses};
use suki_cost_model::{Bound, Flush, Profile, Target, estimate};
use suki_driver::alternatives::{Change, alternative, laws};
use suki_ir::AffinityKind;
use suki_ir::check::Vocabulary;
use suki_optimizer::Inputs;
use suki_optimizer::limits::MACHINE_GAIN_MIN;
use suki_optimizer::{Failure, Goal, Interrupt, Objective, Outcome};

fn goal(machines: u32) -> Goal {
    Goal { machines_max: Some(machines), ..Goal::default() }
}

fn fused(outcome: &Outcome) -> usize {
    outcome.plan.groups(AffinityKind::Fuse).len()
}

/// Many machines: the leader's work is taken apart. Few cores: messages within a process are saved.
#[test]
#[ignore = "slow: plans many or large programs"]
fn decouples_with_machines_and_fuses_without() {
    let text =
        example("paxos").replace("external clients;", "external clients;\ncolocate(proposers, acceptors, replicas);");
    let many = optimized(&text, &cluster(), &goal(20));
    let apart = optimized(&example("paxos"), &cluster(), &goal(20));
    let gains = [&many, &apart].map(|it| gain(it) / (1.0 + MACHINE_GAIN_MIN).powi(it.after.machines as i32));
    assert!(!helpers(&many.plan).is_empty() && gains[0] >= gains[1], "{gains:?}\n{}", many.plan);
    let few = optimized(&text, &Target::shipped("loopback").expect("it is shipped"), &Goal::default());
    assert!(helpers(&few.plan).is_empty() && fused(&few) == 1, "{}", few.plan);
}

/// One write for many messages pays where calls cost more than what they carry.
#[test]
fn batching_pays_where_messages_are_expensive() {
    let (program, profile) = (read(&example("voting")).0, Profile::default());
    let gain = |target: &Target| {
        let base = optimized(&example("voting"), target, &goal(4)).after.throughput_per_s;
        let found = alternative(Inputs::new(&program, &profile, target, &goal(4)), Change::FlushTurn, base);
        found.expect("there is a plan").gain
    };
    assert!(gain(&cluster()) > 3.0, "{}", gain(&cluster()));
    let mut cheap = cluster();
    (cheap.link.write_ns, cheap.link.read_ns) = (10.0, 10.0);
    (cheap.link.turn.codec_ns, cheap.link.turn.codec_ns_per_byte) = (None, None);
    assert!(gain(&cheap) < 1.1, "{}", gain(&cheap));
}

/// A helper that would gain one percent is not worth its machine.
#[test]
fn every_machine_adds_throughput() {
    let path = format!("{}/../../benches/programs/paxos_steady.ir", env!("CARGO_MANIFEST_DIR"));
    let text = std::fs::read_to_string(path).expect("it is there");
    let found = optimized(&text, &cluster(), &goal(20));
    let fewer = optimized(&text, &cluster(), &goal(found.after.machines as u32 - 1));
    let gain = found.after.throughput_per_s / fewer.after.throughput_per_s;
    assert!(gain >= 1.0 + MACHINE_GAIN_MIN, "{gain} by the last of {} machines", found.after.machines);
}

/// Votes are spread until the relay binds, through which every command goes; more machines change nothing.
#[test]
fn voting_stops_at_the_relay() {
    let [some, many] = [20, 60].map(|machines| optimized(&with_fixed_addresses("voting"), &cluster(), &goal(machines)));
    assert!(gain(&many) < gain(&some) * 1.01 && gain(&some) > 2.0, "{} and {}", gain(&some), gain(&many));
    assert!(many.after.machines < 20, "{} machines", many.after.machines);
    // What more helpers would bring is not worth a machine.
    let relay = some.after.roles.iter().find(|role| role.name == "leader").expect("it relays");
    assert!(relay.parts == 1 && relay.load > 1.0 - MACHINE_GAIN_MIN, "{relay:?}");
}

/// The fastest plan is the answer where it answers soon enough.
#[test]
#[ignore = "slow: plans Paxos under a latency limit"]
fn a_limit_that_the_fastest_plan_meets_changes_nothing() {
    let free = Goal { flush: Flush::Turn, ..goal(20) };
    let found = optimized(&example("paxos"), &cluster(), &free);
    let limited = Goal { latency_ns_max: Some(found.after.latency_ns_p50 * 1.1), ..free };
    assert_eq!(optimized(&example("paxos"), &cluster(), &limited).plan.to_string(), found.plan.to_string());
}

/// A helper is a hop more.
#[test]
fn the_latency_objective_never_increases_latency() {
    for name in ["voting", "paxos", "kvs"] {
        let throughput = optimized(&example(name), &cluster(), &goal(20));
        let latency = optimized(&example(name), &cluster(), &Goal { objective: Objective::Latency, ..goal(20) });
        assert!(latency.after.latency_ns_p50 <= latency.before.latency_ns_p50, "{name}\n{}", latency.plan);
        assert!(latency.after.latency_ns_p50 <= throughput.after.latency_ns_p50, "{name}\n{}", latency.plan);
        assert!(latency.extraction.bound <= latency.after.latency_ns_p50 * (1.0 + 1e-9), "{:?}", latency.extraction);
    }
}

#[test]
fn no_plan_violates_the_constraints() {
    for name in ["voting", "kvs"] {
        let free = optimized(&example(name), &cluster(), &goal(20));
        let (fast, before) = (free.after.throughput_per_s, &free.before);
        // As little latency as without helpers, but not quite as little as with them.
        let least = Goal { latency_ns_max: Some(before.latency_ns_p50), ..goal(20) };
        let found = optimized(&example(name), &cluster(), &least);
        assert!(found.after.latency_ns_p50 <= before.latency_ns_p50, "{name}\n{}", found.plan);
        assert!(found.after.throughput_per_s >= before.throughput_per_s * (1.0 - 1e-9), "{name}");
        // The fastest answers at half the throughput.
        let half = Goal { objective: Objective::Latency, throughput_per_s_min: Some(fast / 2.0), ..goal(20) };
        let found = optimized(&example(name), &cluster(), &half);
        assert!(found.after.throughput_per_s >= fast / 2.0, "{name}\n{}", found.plan);
        assert!(found.after.latency_ns_p50 <= free.after.latency_ns_p50, "{name}\n{}", found.plan);
        let too_much = Goal { throughput_per_s_min: Some(fast * 3.0), ..goal(20) };
        let refused = optimize(&read(&example(name)).0, &Profile::default(), &cluster(), &too_much);
        assert!(matches!(refused.map(|_| ()), Err(Failure::Unmet(_))), "{name}");
    }
}

/// The fewest machines for a throughput are those of the smallest budget that allows it.
#[test]
fn machines_are_as_few_as_the_throughput_needs() {
    for name in ["voting", "kvs"] {
        let least = 2.0 * optimized(&example(name), &cluster(), &goal(4)).before.throughput_per_s;
        let smallest = (1..=20).find(|machines| {
            let found = optimize(&read(&example(name)).0, &Profile::default(), &cluster(), &goal(*machines));
            found.is_ok_and(|found| found.after.throughput_per_s >= least)
        });
        let asked = Goal { objective: Objective::Machines, throughput_per_s_min: Some(least), ..goal(20) };
        let found = optimized(&example(name), &cluster(), &asked);
        assert_eq!(Some(found.after.machines as u32), smallest, "{name}\n{}", found.plan);
        assert!(found.after.throughput_per_s >= least, "{name}");
        assert!(found.extraction.bound <= found.after.machines as f64, "{:?}", found.extraction);
    }
}

#[test]
fn a_larger_budget_is_no_slower_under_a_latency_limit() {
    let limited = |machines| Goal { latency_ns_max: Some(300e3), ..goal(machines) };
    let gains = [10, 20].map(|machines| gain(&optimized(&example("paxos"), &cluster(), &limited(machines))));
    assert!(gains[0] > 1.5 && gains[1] >= gains[0], "{gains:?}");
}

/// What is fast enough by a machine that brings little is found when it is asked for.
#[test]
fn a_required_throughput_overrides_the_minimum_gain_per_machine() {
    let asked = Goal { throughput_per_s_min: Some(6_850.0), ..goal(20) };
    let found = optimized(&with_fixed_addresses("voting"), &cluster(), &asked);
    assert_eq!((found.after.throughput_per_s >= 6_850.0, found.after.machines), (true, 9));
}

/// Plans of rules without a law have no text, and still a latency.
#[test]
fn conditions_can_be_lifted_under_a_latency_goal() {
    let (program, profile) = (read(&example("cart")).0, Profile::default());
    let goal = Goal { objective: Objective::Latency, ..goal(6) };
    for law in laws() {
        let found = alternative(Inputs::new(&program, &profile, &cluster(), &goal), law.clone(), 1.0);
        assert!(found.is_ok_and(|found| found.throughput_per_s > 0.0), "{law:?}");
    }
}

#[test]
fn prices_limit_machines() {
    let target = Target::shipped("gcp-n2-standard-4").expect("it is shipped");
    let each = target.machine.price_per_hour.expect("it is stated");
    for machines in [4_u32, 7] {
        let goal = Goal { price_per_hour_max: Some(each * f64::from(machines) * 1.01), ..goal(20) };
        let found = optimized(&example("voting"), &target, &goal);
        assert!(found.after.machines <= u64::from(machines), "{}", found.plan);
        assert!(found.after.price_per_hour <= goal.price_per_hour_max, "{:?}", found.after.price_per_hour);
    }
}

/// Data stays in its region: nothing is merged across regions, and helpers are where their location is.
#[test]
fn regions_are_kept_apart() {
    let near = "colocate(leader, participants);";
    let text = |leader: &str| {
        example("voting")
            .replace("process leader;", &format!("#[region(\"{leader}\")]\nprocess leader;"))
            .replace("cluster participants", "#[region(\"eu\")]\ncluster participants")
            .replace("external clients;", &format!("external clients;\n{near}"))
    };
    let target = Target::shipped("loopback").expect("it is shipped");
    let [same, other] = ["eu", "us"].map(|leader| optimized(&text(leader), &target, &Goal::default()));
    assert_eq!((fused(&same), fused(&other)), (1, 0), "{}\n{}", same.plan, other.plan);
    let spread = optimized(&text("us"), &cluster(), &goal(20));
    assert!(!helpers(&spread.plan).is_empty(), "{}", spread.plan);
    for helper in helpers(&spread.plan) {
        assert!(spread.plan.location(spread.plan.root_of(helper)).wishes.region.is_some(), "{}", spread.plan);
    }
}

/// A search that is interrupted at once has a plan all the same, and says why it ended.
#[test]
fn an_interrupted_search_returns_a_plan() {
    let interrupt = Interrupt::default();
    interrupt.cancel();
    let found = optimized(&example("paxos"), &cluster(), &Goal { interrupt: Some(interrupt), ..goal(20) });
    assert!(gain(&found) >= 1.0 - 1e-9 && found.extraction.gap <= 1.0, "{:?}", found.extraction);
    assert_eq!(found.extraction.stop, suki_optimizer::Stop::Time);
    let patient = Goal { interrupt: Some(Interrupt::default()), ..goal(6) };
    assert_eq!(optimized(&example("kvs"), &cluster(), &patient).extraction.stop, suki_optimizer::Stop::Optimal);
}

/// The way of a token gets longer with each helper on it.
#[test]
fn a_cycle_that_limits_throughput_is_not_decoupled() {
    let goal = Goal { flush: Flush::Turn, ..goal(20) };
    let found = optimized(&example("token_ring"), &cluster(), &goal);
    assert_eq!((found.before.bound, found.after.machines), (Bound::Cycle, found.before.machines), "{}", found.plan);
    assert!(found.after.throughput_per_s >= found.before.throughput_per_s, "{}", found.plan);
}

/// Large messages fill the network of whoever sends them to all: what it sends is taken apart, though its processor has time.
#[test]
fn networks_count_where_messages_are_large() {
    let keeps = ".arrival_order().scan(|| 0, |sum: &mut u64, request: Request, out| {
        *sum += u64::from(request.payload[0]);
        out.push(Vote { id: request.id });
    })";
    let text = with_fixed_addresses("voting")
        .replace("[u8; 16]", "[u8; 4000]")
        .replace(".map(|request| Vote { id: request.id })", keeps);
    let goal = Goal { flush: Flush::Turn, ..goal(12) };
    let mut target = Target::shipped("gcp-n2-standard-4").expect("it is shipped");
    // With this price, the CPU of the receivers would limit throughput before the faster network does.
    target.runtime.payload_ns_per_byte = 0.0;
    for (cores, network_bytes_per_s) in [(1.0, 1.25e9), (1.0, 1.25e8), (4.0, 1.25e9), (4.0, 1.25e8)] {
        (target.machine.cores, target.machine.network_bytes_per_s) = (cores, None);
        let blind = optimized(&text, &target, &goal);
        target.machine.network_bytes_per_s = Some(network_bytes_per_s);
        let blind = estimate(
            &blind.plan,
            &blind.streams,
            &Vocabulary::of(&blind.plan),
            &Profile::default(),
            &target,
            goal.flush,
        );
        let found = optimized(&text, &target, &goal);
        assert_eq!(found.before.bound, Bound::Network);
        let per_s_min = blind.throughput_per_s.max(1.3 * found.before.throughput_per_s);
        assert!(found.after.throughput_per_s >= per_s_min, "{:?}\n{blind:?}", found.after);
        // A bound that ignored the network would be many times higher. The bound does ignore it if processes can share a machine.
        assert!(found.extraction.gap < 0.06 || cores > 1.0, "{:?}", found.extraction);
    }
}

/// Without `#[balanced]`, one node of `total_order` seems to be the bottleneck. Helpers for the nodes measure below the program.
#[test]
fn helpers_need_a_larger_gain_if_the_skew_of_a_demux_is_assumed() {
    let goal = Goal { flush: Flush::Turn, ..goal(20) };
    let target = Target::shipped("emulated-cluster").expect("it is built in");
    let assumed = optimized(&example("total_order").replace("#[balanced]\n", ""), &target, &goal);
    let possible = assumed.extraction.bound_throughput_per_s / assumed.before.throughput_per_s;
    assert!((1.3..1.5).contains(&possible) && helpers(&assumed.plan).is_empty(), "{possible}\n{}", assumed.plan);
    let known = optimized(&example("primary_backup"), &target, &Goal { machines_max: Some(4), ..goal });
    assert!((1.25..1.5).contains(&gain(&known)), "{}\n{}", gain(&known), known.plan);
}
