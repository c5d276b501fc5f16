//! Checks the model's predictions for the example programs, mostly on the emulated cluster with one write per message.

use suki_cost_model::{Estimate, Flush, Profile, Rate, Target, estimate, rates};
use suki_ir::check::Vocabulary;
use suki_ir::{Program, Stream};

const VOTING: &str = include_str!("../../examples/voting.ir");
const KVS: &str = include_str!("../../examples/kvs.ir");
const TWO_PC: &str = include_str!("../../examples/two_pc.ir");
const PAXOS: &str = include_str!("../../examples/paxos.ir");

fn read(text: &str) -> (Program, Vec<Stream>) {
    let (program, wrong) = suki_ir::parse(text);
    assert!(!wrong.iter().any(suki_ir::Diagnostic::is_error), "{wrong:#?}");
    let (streams, wrong) = suki_ir::infer(&program);
    assert!(!wrong.iter().any(suki_ir::Diagnostic::is_error), "{wrong:#?}");
    (program, streams)
}

/// Returns a target with cheap operators, so that the load reveals the number of messages.
fn cluster() -> Target {
    let [cluster, warm] = ["emulated-cluster", "gcp-n2-standard-4"].map(|name| Target::shipped(name).unwrap());
    Target { operators: warm.operators, ..cluster }
}

fn on_cluster(text: &str) -> Estimate {
    let (program, streams) = read(text);
    let target = cluster();
    let found = estimate(&program, &streams, &Vocabulary::of(&program), &Profile::default(), &target, Flush::Each);
    assert_eq!(
        found,
        estimate(&program, &streams, &Vocabulary::of(&program), &Profile::default(), &target, Flush::Each),
        "not deterministic"
    );
    found
}

/// Checks that `role` is the bottleneck, and that its load is that of the given messages plus at most `others_ns` for operators and bytes.
#[track_caller]
fn check(text: &str, role: &str, (reads, writes): (f64, f64), others_ns: f64, machines: u64) {
    let (found, link) = (on_cluster(text), cluster().link);
    let messages_ns = reads * (link.read_ns + link.codec_ns) + writes * (link.write_ns + link.codec_ns);
    let load_ns = found.roles.iter().find(|found| found.name == role).unwrap().load_ns;
    assert!((messages_ns..messages_ns + others_ns).contains(&load_ns), "{load_ns} for {messages_ns}: {found:#?}");
    assert_eq!((found.bottleneck.as_str(), found.machines), (role, machines));
    assert!((found.throughput_per_s * load_ns / 0.05e9 - 1.0).abs() < 1e-9);
    assert!(matches!(&found.assumptions[..], [only] if only.lists_closures()), "{:?}", found.assumptions);
}

#[test]
fn voting_leader_has_eight_messages() {
    check(VOTING, "leader", (4.0, 4.0), 300.0, 4);
}

#[test]
fn kvs_server_has_two_messages() {
    check(KVS, "server", (1.0, 1.0), 100.0, 1);
}

#[test]
fn two_pc_coordinator_has_fourteen_messages_minus_those_saved_by_aborts() {
    check(TWO_PC, "coordinator", (1.0 + 3.0 + 2.7, 3.0 + 3.0 + 1.0), 3_000.0, 4);
}

#[test]
fn paxos_proposer_has_ten_messages() {
    check(PAXOS, "proposers", (4.0, 6.0), 600.0, 2 + 3 + 3);
}

#[test]
fn paxos_streams_have_the_expected_rates() {
    let (program, streams) = read(PAXOS);
    let found = rates(&program, &streams, &Vocabulary::of(&program), &Profile::default());
    let check = |name: &str, total: f64, hottest: f64| {
        let id = program.operator_ids().find(|id| program.operator(*id).name.as_deref() == Some(name)).unwrap();
        let Rate { total: t, hottest: h } = found.of(id);
        assert!((t - total).abs() < 1e-3 && (h - hottest).abs() < 1e-3, "{name}: {t}, {h}");
    };
    check("accepts", 1.0, 1.0);
    check("votes", 3.0, 3.0);
    check("chosen", 1.0, 1.0);
    check("committed", 3.0, 1.0);
    check("replies", 1.0, 1.0 / 3.0);
    check("beats", 0.0, 0.0);
}

/// The leader only relays. Six partitions of a helper, keyed by request, broadcast, count and reply.
#[test]
fn voting_plan_in_text() {
    let plan = r#"
        const N: usize = 3;
        struct Request { id: u64, payload: [u8; 16] }
        struct Vote { id: u64 }
        process leader;
        cluster participants[N];
        external clients;
        helper fan of leader[6];
        let requests = clients.input::<Request>("requests").send(leader).exchange(fan, |(_, request)| request.id);
        let votes = requests.map(|(_, request)| request)
            .broadcast(participants)
            .map(|request| Vote { id: request.id })
            .send(fan, |(_, vote)| vote.id);
        let ready = votes.quorum(|vote| vote.id, N);
        let replies = requests.map(|(client, request)| (request.id, client))
            .join(ready.map(|id| (id, ())))
            .map(|(id, (client, ()))| (client, id));
        clients.output("replies", replies);
    "#;
    // The leader remains the bottleneck, with one message in and one out.
    check(plan, "leader", (1.0, 1.0), 20.0, 1 + 6 + 3);
}

#[test]
fn fusing_raises_throughput_on_a_single_machine() {
    let box_of_two_cores = Target::shipped("loopback").unwrap();
    let [apart, together] =
        [PAXOS, &format!("{PAXOS} fuse(proposers, acceptors, replicas);")].map(read).map(|(program, streams)| {
            estimate(&program, &streams, &Vocabulary::of(&program), &Profile::default(), &box_of_two_cores, Flush::Each)
        });
    assert_eq!((apart.machines, together.machines), (8, 3));
    assert!(together.latency_ns_p50 <= apart.latency_ns_p50);
    let gain = together.throughput_per_s / apart.throughput_per_s;
    assert!((1.25..2.5).contains(&gain), "{gain}: measured 1.95 in reference/performance.md");
}

/// The expected values are from `suki-opt bench` on two cores without quotas, with 50 x 20 requests and coalesced writes. Each is the
/// CPU time per command of a role's busiest process.
#[test]
fn coalesced_paxos_loads_match_measurements() {
    let (program, streams) = read(include_str!("../../benches/programs/paxos_steady.ir"));
    let target = Target::shipped("loopback").unwrap();
    let found = estimate(&program, &streams, &Vocabulary::of(&program), &Profile::default(), &target, Flush::Turn);
    for (name, measured_ns) in [("leader", 970.0), ("acceptors", 165.0), ("replicas", 561.0)] {
        let load_ns = found.roles.iter().find(|role| role.name == name).unwrap().load_ns;
        assert!((load_ns / measured_ns - 1.0).abs() < 0.25, "{name}: {load_ns} instead of {measured_ns}");
    }
    assert_eq!(found.bottleneck, "leader");
}

/// A closure's result has the size of the variant that it names, and keeps that size when it is sent.
#[test]
fn variants_have_their_own_size() {
    let text = r#"
        enum News { Beat, Log([u8; 100]) }
        process p;
        process q;
        external clients;
        let requests = clients.input::<bool>("requests").send(p);
        let news = requests.map(|_| News::Log([0; 100]));
        let sent = news.send(q);
        let some = requests.map(|(_, all)| if all { News::Log([0; 100]) } else { News::Beat });
        clients.output("replies", requests);
    "#;
    assert_eq!(["news", "sent", "some"].map(|name| bytes(text, name)), [104.0, 104.0, 54.0]);
}

/// Elements in a cycle have the size of their type, whichever operator is visited first.
#[test]
fn sizes_in_a_cycle_follow_from_types() {
    let text = r#"
        process p;
        process q;
        external clients;
        #[rate(0.5)]
        let back = all.filter(|(_, n)| *n > 4).send(p);
        let all = clients.input::<u64>("in").send(p).union(back).send(q);
        clients.output("out", all);
    "#;
    assert_eq!(["back", "all"].map(|name| bytes(text, name)), [16.0; 2]);
}

/// Returns the encoded size of an element of the stream called `name`.
fn bytes(text: &str, name: &str) -> f64 {
    let (program, streams) = read(text);
    let named = |id: &suki_ir::OperatorId| program.operator(*id).name.as_deref() == Some(name);
    let id = program.operator_ids().find(named).expect("it is there");
    rates(&program, &streams, &Vocabulary::of(&program), &Profile::default()).bytes[id.index()]
}
