//! Plans and prices of clusters whose members come and go.

use crate::checker::optimize;
use crate::support::plan::{Ask, gain, helpers, named, optimized, predict, runs_at, within};
use crate::support::{example, read};
use suki_cost_model::{Profile, Target};
use suki_ir::durability::Durability;
use suki_ir::{Fact, Kind, Op, Program};
use suki_optimizer::Outcome;

/// A store with expensive keys, which every node applies and confirms. Reads need no log, and writes wait for it.
const STORE: &str = r#"
    process front;
    #[rejoin] #[slots(7)] #[durable(lazy)] cluster nodes[3];
    external clients;
    let writes = clients.input::<(u64, u64)>("writes").send(front).broadcast(nodes);
    #[volatile] let reads = clients.input::<u64>("reads").send(front).map(|(client, key)| (client, (key, 0u64))).broadcast(nodes);
    let sums: (ClientId, u64) = writes.union(reads).key_by(|(_, (key, _))| *key).arrival_order()
        .scan(|| 0u64, #[cost_ns(100_000)] |sum, (client, (_, more)), out| { *sum += more; out.push((client, *sum)); })
        .values();
    #[synced] let votes = sums.send(front);
    clients.output("out", votes.map(|(_, sum)| sum));
    let versions = nodes.members(nodes).filter_map(#[cost_ns(100_000)] |change| match change {
        Change::Wanted { version, .. } => Some(version),
        _ => None,
    });
    let _ready = versions.ready();"#;

fn durable() -> Target {
    crate::support::target("emulated-cluster").durable()
}

/// Returns the plan, which the checker has accepted.
fn plan(text: &str) -> Outcome {
    let outcome = optimized(text, &durable(), &within(16));
    assert_certified(&read(text).0, &outcome);
    outcome
}

#[track_caller]
fn assert_certified(source: &Program, outcome: &Outcome) {
    let checked = crate::checker::check(source, &outcome.plan, &outcome.certificate);
    assert!(checked.is_ok(), "{checked:?}\n{}", outcome.plan);
}

#[test]
fn a_partitioned_plan_preserves_synced_and_volatile() {
    let outcome = plan(STORE);
    let (plan, durability) = (&outcome.plan, Durability::of(&outcome.plan, &outcome.streams));
    assert!(gain(&outcome) > 2.0, "{}\n{plan}", gain(&outcome));
    let [writes, reads, votes] = ["writes", "reads", "votes"].map(|name| named(plan, name));
    assert!(durability.is_logged(writes) && durability.is_volatile(reads), "{plan}");
    assert!(plan.operator(votes).facts.contains(&Fact::Synced), "{plan}");
    // The lossy hops lead straight to the partitions.
    for hop in [writes, reads] {
        assert!(plan.parts(plan.operator(hop).op.target().unwrap()) > 1, "{plan}");
    }
}

/// A lossy hop may have gaps anyway, so a crash of its sender shows nothing new.
#[test]
fn a_sequence_from_a_process_may_arrive_partitioned() {
    let Outcome { plan, .. } = plan(&STORE.replace(".send(front).broadcast", ".send(front).arrival_order().broadcast"));
    assert!(plan.parts(plan.operator(named(&plan, "writes")).op.target().unwrap()) > 1, "{plan}");
}

#[test]
fn members_and_ready_stay_at_the_root() {
    let Outcome { plan, streams, .. } = plan(STORE);
    let pinned = plan.operator_ids().filter(|id| matches!(plan.operator(*id).op, Op::Members { .. } | Op::Ready));
    let places: Vec<&str> = pinned.map(|id| plan.location(runs_at(&plan, &streams, id)).name.as_str()).collect();
    assert_eq!(places, ["nodes", "nodes"], "{plan}");
}

#[test]
fn plans_are_priced_for_the_founders() {
    let (wide, narrow) = (plan(STORE), plan(&STORE.replace("#[slots(7)]", "")));
    assert_eq!(wide.after.throughput_per_s, narrow.after.throughput_per_s);
    assert_eq!(wide.plan.operators, narrow.plan.operators);
}

#[test]
fn a_lazy_location_waits_only_on_synced_channels() {
    let target = durable();
    let syncs = |text: &str| {
        let waiting_ns = predict(text, &target).latency_ns_p50;
        let plain_ns = predict(text, &crate::support::target("emulated-cluster")).latency_ns_p50;
        ((waiting_ns - plain_ns) / target.link.sync_ns).round()
    };
    assert_eq!([syncs(STORE), syncs(&STORE.replace("#[synced]", ""))], [1.0, 0.0]);
}

#[test]
fn a_lazy_location_pays_only_for_logged_channels() {
    let load_ns = |text: &str| predict(text, &durable()).roles[1].load_ns;
    let all_logged = load_ns(&STORE.replace("#[volatile]", ""));
    assert!(all_logged > load_ns(STORE) + durable().runtime.log_ns, "{all_logged} {}", load_ns(STORE));
}

#[test]
fn paxos_keeps_its_gain_with_lossy_channels() {
    let (mut source, streams) = read(&example("paxos"));
    let clients = source.location_named("clients").unwrap();
    for operator in source.operators.iter_mut().filter(|operator| operator.op.kind() == Kind::Hop) {
        if streams[operator.inputs[0].index()].at != clients && !operator.facts.contains(&Fact::Lossy) {
            operator.facts.push(Fact::Lossy);
        }
    }
    let ask = Ask::per_turn(20);
    let outcome = optimize(&source, &Profile::default(), &ask.target(), &ask.goal()).unwrap();
    assert_certified(&source, &outcome);
    assert!(gain(&outcome) >= 3.0 && !helpers(&outcome.plan).is_empty(), "{}", gain(&outcome));
}
