//! Prices of deployed programs: logs, the gateway, key distributions, and messages within a cluster.

use crate::support::plan::{gain, named, optimized, predict, within};
use crate::support::{cluster, example, read};
use suki_cost_model::{Bound, Estimate, Flush, Profile, Target, estimate, rates};
use suki_ir::check::Vocabulary;
use suki_optimizer::Outcome;

const STORE: &str = r#"
    use std::store;
    struct Request { seq: u64, acked: u64, attempt: u64, key: String, op: StoreOp<String> }
    cluster proposers[2];
    cluster acceptors[3];
    cluster replicas[3];
    external clients;
    let requests = clients.input::<(MemberId<proposers>, Request)>("requests").demux(proposers);
    let (replies, redirects) = requests.store::<Request, String, String>(proposers, acceptors, replicas);
    clients.output("replies", replies);
    clients.output("redirects", redirects);"#;

fn plan(text: &str, target: &Target, machines_max: u32) -> Outcome {
    optimized(text, target, &within(machines_max))
}

#[track_caller]
fn assert_near(found: f64, expected: f64, tolerance: f64) {
    assert!((found / expected - 1.0).abs() <= tolerance, "{found} instead of {expected}");
}

/// Returns the rate of each of the named streams.
fn rates_of<const N: usize>(text: &str, names: [&str; N]) -> [f64; N] {
    let (program, streams) = read(text);
    let found = rates(&program, &streams, &Vocabulary::of(&program), &Profile::default());
    names.map(|name| found.of(named(&program, name)).total)
}

/// Returns a counter for each key, with `facts` on the counts.
fn counters(facts: &str) -> String {
    format!(
        "process server; external clients;
         let requests = clients.input::<u64>(\"requests\").send(server);
         {facts} let _counts = requests.key_by(|(_, key)| *key).arrival_order()
             .scan(|| 0u64, #[cost_ns(5000)] |count, (client, _), out| {{ *count += 1; out.push((client, *count)); }})
             .values();
         clients.output(\"replies\", _counts.map(|(client, count)| (client, count + 1)));"
    )
}

#[test]
fn durable_partitions_gain_no_more_than_the_cores_of_one_box() {
    let outcome = plan(&example("kvs"), &Target::shipped("loopback").unwrap().durable(), 20);
    assert!(gain(&outcome) <= 2.0 + 1e-9, "{}", gain(&outcome));
}

/// With 5 % of a core for each process, the store served 8,400 to 11,800 requests per second, in runs that ended before the first
/// snapshot. Reads still took a slot in that version, so the prediction may be somewhat higher.
#[test]
fn the_durable_store_is_predicted_as_measured() {
    let mut target = cluster().encrypted().durable();
    target.runtime.snapshot_ns_per_byte = 0.0;
    let without_snapshots = predict(STORE, &target).throughput_per_s;
    assert_near(without_snapshots, 11_000.0, 0.3);
    assert!(predict(STORE, &cluster().encrypted().durable()).throughput_per_s < 0.8 * without_snapshots);
}

#[test]
fn only_durable_locations_pay_for_a_log() {
    let text = example("voting").replacen("\nprocess leader", "\n#[durable] process leader", 1);
    let work_ns = |target: &Target| {
        let (program, streams) = read(&text);
        let found = estimate(&program, &streams, &Vocabulary::of(&program), &Profile::default(), target, Flush::Each);
        [0, 1].map(|role| found.roles[role].load_ns)
    };
    let ([leader, participant], [durable_leader, other]) = (work_ns(&cluster()), work_ns(&cluster().durable()));
    assert!(durable_leader > leader + 4.0 * cluster().runtime.log_ns, "{durable_leader} {leader}");
    assert_eq!(other, participant);
}

/// A request passes the proposer, the acceptors, the proposer again, and a replica.
#[test]
fn the_store_waits_for_four_syncs() {
    let durable = cluster().durable();
    let added_ns = predict(STORE, &durable).latency_ns_p50 - predict(STORE, &cluster()).latency_ns_p50;
    assert_near(added_ns, 4.0 * durable.link.sync_ns, 1e-9);
}

/// Decisions return to the participants that voted, so the protocol is one cycle. It has six hops and four writes in a row.
#[test]
fn two_phase_commit_passes_its_cycle_once() {
    let mut target = cluster();
    (target.link.delay_ns_p50, target.operators.disk_delay_ns_p50) = (1e9, 1e10);
    assert_near(predict(&example("two_pc"), &target).latency_ns_p50, 6e9 + 4e10, 1e-3);
}

/// One `scan` handles requests and acknowledgements, so the path of a reply passes it twice.
#[test]
fn a_reply_waits_for_the_round_trip_of_its_state_machine() {
    let text = r#"process leader; process follower; external clients;
        let requests = clients.input::<u64>("in").send(leader).map(|(client, _)| (client, false));
        let steps: (ClientId, bool) = requests.union(acks).arrival_order().scan(|| (), |_, event, out| out.push(event));
        #[rate(1.0)] let acks = steps.filter(|(_, done)| !done).send(follower).map(|(client, _)| (client, true)).send(leader);
        #[rate(1.0)] let replies = steps.filter(|(_, done)| *done);
        clients.output("out", replies);"#;
    let mut target = cluster();
    target.link.delay_ns_p50 = 1e9;
    assert_near(predict(text, &target).latency_ns_p50, 4e9, 1e-3);
}

#[test]
fn plans_scale_the_gateway_within_the_budget() {
    let outcome = plan(STORE, &cluster().encrypted().durable().with_gateway(), 20);
    let (before, after) = (&outcome.before, &outcome.after);
    assert_eq!((before.gateways(), before.machines, before.bottleneck.as_str()), (1, 9, "gateway"));
    // One gateway was measured at 26 us per request, and has 5 % of a core.
    assert_near(before.throughput_per_s, 1_920.0, 0.15);
    let machines: u64 = after.roles.iter().map(|role| role.machines).sum();
    assert_eq!(after.machines, machines + u64::from(after.gateways()));
    assert!(after.machines <= 20 && gain(&outcome) >= 2.5, "{after:#?}");
    assert_eq!(f64::from(after.gateways()), (gain(&outcome) - 1e-6).ceil());
}

#[test]
fn a_program_behind_a_gateway_is_not_partitioned_on_two_cores() {
    let after = plan(&example("kvs"), &Target::shipped("loopback").unwrap().durable().with_gateway(), 20).after;
    assert_eq!((after.machines, after.gateways(), after.bound), (3, 2, Bound::Cores));
}

#[test]
fn a_gateway_is_one_client() {
    let text = r#"process server; external clients;
        let requests = clients.input::<u64>("requests").send(server);
        clients.output("replies", requests.map(#[cost_ns(500000)] |(client, n)| (client, n + 1)));"#;
    let (direct, target) = (plan(text, &cluster(), 8), cluster().with_gateway());
    assert!(direct.plan.to_string().contains("|x| x.0.clone()"), "{}", direct.plan);
    let stored = predict(&direct.plan.to_string(), &target).throughput_per_s;
    assert_near(stored, direct.before.throughput_per_s, 0.1);
    let planned = plan(text, &target, 8);
    assert!(!planned.plan.to_string().contains("|x| x.0.clone()"), "{}", planned.plan);
    assert_near(gain(&planned), 7.0, 0.05);
}

#[test]
fn few_or_skewed_keys_limit_the_gain() {
    // With few turns, moving system calls off the partitions gains nothing.
    let mut target = cluster();
    target.link.turn.turns_per_s = 1.0;
    for (facts, expected) in [("", 4.0), ("#[keys(32)]", 4.0), ("#[keys(10)]", 10.0 / 3.0), ("#[hot_key(0.2)]", 2.5)] {
        let outcome = plan(&counters(facts), &target, 4);
        assert_near(gain(&outcome), expected, 0.02);
        assert_eq!(outcome.plan.to_string().contains("#[striped]"), facts.contains("keys"), "{}", outcome.plan);
    }
    // Strings are hashed, and so are the keys of a plan that is not striped.
    let names = counters("#[keys(32)]").replace("input::<u64>", "input::<String>").replace("*key", "key.clone()");
    assert_near(gain(&plan(&names, &target, 4)), 32.0 / 11.0, 0.02);
    let Outcome { before, plan, .. } = plan(&counters("#[keys(32)]"), &target, 4);
    let hashed = predict(&plan.to_string().replace("#[striped]", ""), &target);
    assert_near(hashed.throughput_per_s / before.throughput_per_s, 32.0 / 11.0, 0.02);
}

#[test]
fn key_facts_must_be_in_range() {
    for facts in ["#[keys(0)]", "#[hot_key(1.5)]"] {
        let found = suki_ir::check(&suki_ir::parse(&counters(facts)).0);
        assert!(found.iter().any(|it| it.is_error() && it.message.starts_with(&format!("`{facts}` is not valid"))));
    }
}

#[test]
fn aligned_partitions_have_one_peer() {
    let per_s = |keys: u32, parts: u32| {
        let text = format!(
            "process a; process b; external clients; helper left of a[4]; helper right of b[{parts}];
             #[keys(1_000_000)] let requests = clients.input::<u64>(\"in\").send(left, |x| x.1.clone());
             #[keys({keys})] let passed = requests.send(right, |x| x.1.clone());
             clients.output(\"out\", passed.map(#[cost_ns(1000)] |x| x));"
        );
        predict(&text, &cluster()).throughput_per_s
    };
    // Each partition of `right` reads one connection instead of four, beside its writes to ten clients.
    let [call, clients] = [3_300.0 * 50.0, 6_000.0 * 500.0];
    assert_near(per_s(1_000_000, 4) / per_s(1_000_001, 4), (5e7 - clients - call) / (5e7 - clients - 4.0 * call), 1e-5);
    assert_near(per_s(1_000_000, 3), per_s(1_000_001, 3), 1e-5);
}

/// A lazy process encodes and logs what it sends to itself. Any other one hands it over.
#[test]
fn a_lazy_process_pays_for_messages_to_itself() {
    let added_ns = |attributes: &str, more: &str, target: &Target| {
        let [without, with] = ["", more].map(|more| {
            let text = format!(
                "{attributes} cluster node[1]; external clients;
                 let ids = clients.input::<(MemberId<node>, u64)>(\"ids\").demux(node);
                 clients.output(\"done\", ids.broadcast(node){more}.map(|(_, x)| x));"
            );
            let (program, streams) = read(&text);
            estimate(&program, &streams, &Vocabulary::of(&program), &Profile::default(), target, Flush::Each).roles[0]
                .load_ns
        });
        with - without
    };
    let (lazy, target, durable) = ("#[rejoin] #[durable(lazy)]", cluster(), cluster().durable());
    let again = ".map(|(_, x)| x).broadcast(node)";
    assert!(added_ns("", again, &durable) < 2.0 * target.link.queue_ns);
    assert!(added_ns(lazy, again, &target) > 2.0 * target.link.codec_ns);
    // A state behind the channel makes it a logged one.
    let stored = ".arrival_order().scan(|| 0u64, |count, x, out| { *count += 1; out.push(x); })";
    assert!(added_ns("", stored, &durable) < target.runtime.log_ns);
    assert!(added_ns(lazy, stored, &durable) > target.runtime.log_ns);
}

/// Each request of 1,000 bytes goes on to the next member.
#[test]
fn a_demux_within_a_cluster_leaves_the_process() {
    let text = r#"cluster ring[3]; external clients;
        let ids = clients.input::<(MemberId<ring>, u64)>("ids").demux(ring);
        #[bytes(1_000)]
        let passed = ids.map(|(client, id)| (MemberId::<ring>::new((self_id().index() + 1) % 3), (client, id))).demux(ring);
        clients.output("done", passed.map(|(_, (client, id))| (client, id)));"#;
    let outcome = plan(text, &cluster(), 3);
    let codec_ns = 2.0 * 1_000.0 * cluster().link.turn.codec_ns_per_byte.unwrap();
    assert!(outcome.before.roles[0].load_ns > codec_ns, "{:?}", outcome.before.roles);
    assert_near(outcome.extraction.bound_throughput_per_s, outcome.before.throughput_per_s, 0.05);
}

/// Measured: the plan gains 2.29 times, and an acceptor has 32 % of the leader's load.
#[test]
fn large_documents_cost_their_receivers_more() {
    let before = predict(&example("documents"), &cluster());
    let [acceptors, replicas] = [1, 2].map(|role| before.roles[role].load);
    assert_near(acceptors, 0.32, 0.1);
    assert_near(1.0 / replicas, 2.29, 0.1);
}

#[test]
fn filters_of_variants_share_their_input() {
    let text = |fact: &str| {
        format!(
            "enum Out {{ Reply(ClientId), Report(u64), Alarm(u64) }}
             process server; external clients;
             let outs: Out = clients.input::<Out>(\"in\").send(server).map(|(_, out)| out);
             let replies = outs.filter_map(|out| if let Out::Reply(client) = out {{ Some((client, 0)) }} else {{ None }});
             let reports = outs.filter(|out| matches!(out, Out::Report(_)));
             {fact} let alarms = outs.filter(|out| matches!(out, Out::Alarm(_)));
             let odd = outs.filter(|_| true);
             clients.output(\"out\", replies);"
        )
    };
    let names = ["replies", "reports", "alarms", "odd"];
    assert_eq!(rates_of(&text(""), names), [1.0 / 3.0, 1.0 / 3.0, 1.0 / 3.0, 1.0]);
    assert_eq!(rates_of(&text("#[rate(0.0)]"), names), [0.5, 0.5, 0.0, 1.0]);
    let known = text("").replace("|(_, out)| out", "|(client, _)| Out::Reply(client)");
    assert_eq!(rates_of(&known, names), [1.0, 0.0, 0.0, 1.0]);
}

#[test]
fn inputs_that_the_workload_does_not_drive_are_rare() {
    let text = |fact: &str, workload: &str| {
        format!(
            "process server; external clients;
             let reads = clients.input::<u64>(\"reads\").send(server);
             {fact} let resets = clients.input::<u64>(\"resets\").send(server);
             clients.output(\"out\", reads.union(resets)); {workload}"
        )
    };
    let (names, workload) = (["reads", "resets"], "workload { drive(\"reads\", |i, _| i); }");
    assert_eq!(rates_of(&text("", ""), names), [1.0, 1.0]);
    assert_eq!(rates_of(&text("", workload), names), [1.0, 0.001]);
    assert_eq!(rates_of(&text("#[rate(0.5)]", workload), names), [1.0, 0.5]);
}

/// Returns the prediction for a server that passes requests of 400 bytes to `parts` partitions, which answer them.
fn relayed(parts: u32, key: &str, target: &Target) -> Estimate {
    let text = format!(
        r#"process server; helper worker of server[{parts}]; external clients;
        let requests = clients.input::<(u64, [u64; 49])>("requests").send(server).unordered();
        clients.output("replies", requests.exchange(worker, |x| {key}.clone()));"#
    );
    predict(&text, target)
}

#[test]
fn a_gateway_pays_for_its_connection_to_each_partition() {
    let mut target = cluster().with_gateway();
    target.link.turn.clients = 1.0;
    let [few, many] = [2, 12].map(|parts| relayed(parts, "x.1.0", &target).throughput_per_s);
    let turn = &target.link.turn;
    let lost_per_s = 10.0 * turn.turns_per_s * turn.client_write_ns.unwrap() / target.runtime.gateway_ns;
    assert_near(few - many, lost_per_s, 1e-6);
}

#[test]
fn only_a_location_without_other_keys_is_partitioned_by_client() {
    let partitions = |next: &str| {
        let (program, streams) = read(&format!(
            r#"process server; helper worker of server[4]; external clients;
            clients.output("replies", clients.input::<u64>("requests").send(worker, |x| x.0.clone()){next});"#
        ));
        suki_cost_model::partitions_by_client(&program, &streams)
    };
    assert_eq!(["", ".exchange(worker, |x| x.1.clone())"].map(partitions), [4, 1]);
}

#[test]
fn routing_by_a_whole_element_encodes_it_twice() {
    let [by_field, by_element] = ["x.1.0", "x"].map(|key| relayed(4, key, &cluster()).roles[0].load_ns);
    assert!(by_element - by_field > 400.0 * cluster().link.turn.codec_ns_per_byte.unwrap(), "{by_element}, {by_field}");
}
