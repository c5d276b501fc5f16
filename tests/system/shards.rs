//! Each shard of an expansion behaves as the source does with only that shard's requests.
//!
//! A generated program has several pipelines, each a random chain of stages. Every stage turns a sequence into a sequence that depends only
//! on its input, so the source has one right result. Stages ignore the key, so any state that shards share changes that result.

use crate::support::runs::{assert_all_answered, cache, cached, ran};
use crate::support::{command, run, scratch, sharded_raft, with_stdin};
use std::collections::BTreeSet;

const SHARDS: u64 = 3;
const REQUESTS: u64 = 30;
const PIPELINES: usize = 6;

/// `X` is a sequence of `(ClientId, u64)` at `a`, and so is the result `Y`. A name with `Y` is new.
const STAGES: [&str; 14] = [
    "let Y = X.scan(|| 0u64, |sum, (c, n), out| { *sum += n; out.push((c, *sum % 1000)); });",
    "let Y = X.filter(|(_, n)| n % 7 != 0).map(|(c, n)| { if n > 500 { return (c, n - 3); } (c, n + 1) });",
    "let Y = X.filter_map(|(c, n)| Some((c, n.checked_sub(2)?))).flat_map(|(c, n)| [(c, n), (c, n / 2)]);",
    "let Y = X.send(b).enumerate().map(|(at, (c, n))| (c, n + at)).send(a);",
    "#[accept(S0098)] let Y = X.enumerate().broadcast(m).send(a).quorum(|vote| *vote, 3).in_order(|it| it.0).map(|it| it.1);",
    "#[accept(S0098)] let Y_log = X.enumerate().broadcast(m).send(a).quorum(|vote| *vote, 2).until(Y_done, |it| it.0).in_order(|it| it.0);
     let Y_done: u64 = Y_log.map(|it| it.0 + 1).send(a); let Y = Y_log.map(|it| it.1);",
    "let Y_all = X.enumerate(); let Y_far = Y_all.map(|(at, (_, n))| (at, n * 3)).send(b).send(a);
     let Y = Y_all.join(Y_far).in_order(|it| it.0).map(|(_, ((c, n), far))| (c, n + far));",
    "let Y_all = X.enumerate(); let Y_far = Y_all.map(|(at, (_, n))| (at, n * 5)).send(b).send(a);
     let Y_log = Y_all.unordered().join(Y_far.unordered()).until(Y_done, |at| *at).in_order(|it| it.0);
     let Y_done: u64 = Y_log.map(|it| it.0 + 1).send(a); let Y = Y_log.map(|(_, ((c, n), far))| (c, n + far));",
    "let Y = X.enumerate().flat_map(|it| [it, it]).unordered().unique().in_order(|it| it.0).map(|it| it.1);",
    "let Y = X.enumerate().key_by(|(_, (_, n))| n % 2).scan(|| 0u64, |seen, (at, (c, n)), out| { *seen += 1; out.push((at, (c, n + *seen))); })
         .values().in_order(|it| it.0).map(|it| it.1);",
    "let Y: (ClientId, u64) = X.map(|it| Some(it)).interleave(a.interval(20ms).map(|()| None::<(ClientId, u64)>))
         .scan(|| Vec::new(), |held, event, out| match event { Some(it) => held.push(it), None => out.append(held) });",
    "let Y = X.enumerate().map(|it| (MemberId::<m>::new(it.0 as u32 % 3), it)).demux(m)
         .scan(|| 0u64, |seen, (at, (c, n)), out| { *seen += 1; out.push((at, (c, n + *seen))); })
         .send(a).map(|(_, it)| it).in_order(|it| it.0).map(|it| it.1);",
    // These facts hold within a shard, but not across shards.
    "#[unique(1)] let Y_all = X.enumerate().map(|(at, (c, n))| (c, at, n));
     #[accept(S0098)] let Y = Y_all.broadcast(m).send(a).quorum(|vote| *vote, 3).in_order(|it| it.1).map(|(c, _, n)| (c, n));",
    "#[agree(0 -> 1)] let Y_all = X.enumerate().map(|(at, (c, n))| (at, n, c)); let Y = Y_all.map(|(_, n, c)| (c, n));",
];

/// Stages that the expansion may refuse. Those that it accepts are tested like the others.
const REFUSABLE: [&str; 4] = [
    "let Y_all = X.enumerate(); let Y = Y_all.unique().until(Y_all.map(|it| it.0 + 1), |it| it.0).in_order(|it| it.0).map(|it| it.1);",
    "let Y_all = X.enumerate(); let Y_late = Y_all.map(|it| it.0 + 1).send(b).send(a);
     let Y = Y_all.unique().until(Y_late, |it| it.0).in_order(|it| it.0).map(|it| it.1);",
    "#[unique(2)] let Y_all = X.enumerate().map(|(at, (c, n))| (c, (n, n, at))); let Y = Y_all.map(|(c, (n, _, _))| (c, n));",
    "let Y_all: (u64, (u64, (ClientId, u64))) = X.enumerate().key_by(|it| it.0 % 2);
     let Y = Y_all.values().in_order(|it| it.0).map(|it| it.1);",
];

/// A key, a value, and the position of the request in its shard.
type Request = (u64, u64, u64);

/// Returns the shard of an integer key. The function is part of the stored format, so this is a second definition of it.
fn shard_of(key: u64) -> u64 {
    let first = key ^ 0x9e37_79b9_7f4a_7c15;
    let second = (first ^ (first >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let third = (second ^ (second >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    (third ^ (third >> 31)) % SHARDS
}

/// Returns pipelines that together have each accepted stage at least once.
fn pipelines(random: &mut fastrand::Rng) -> Vec<String> {
    let is_accepted = |stage: &&str| {
        let alone = [pipeline(0, &[stage])];
        assert_eq!(suki_ir::parse(&program(&alone, "")).1, [], "{stage}");
        suki_ir::parse(&sharded(&alone)).1.is_empty()
    };
    let mut stages = Vec::from_iter(STAGES.into_iter().chain(REFUSABLE.into_iter().filter(is_accepted)));
    while stages.len() % PIPELINES > 0 {
        stages.push(STAGES[random.usize(..STAGES.len())]);
    }
    random.shuffle(&mut stages);
    stages.chunks(stages.len() / PIPELINES).enumerate().map(|(number, stages)| pipeline(number, stages)).collect()
}

/// Returns the statements from an input through `stages` to an output. They begin with the `let` of the input.
fn pipeline(number: usize, stages: &[&str]) -> String {
    let name = |step: usize| format!("_s{number}_{step}");
    // A plan can partition an input only if nothing observes the order of a client's requests.
    let order = if number.is_multiple_of(3) { "arrival_order()" } else { "unordered().in_order(|(_, it)| it.2)" };
    let input = format!("clients.input::<(u64, u64, u64)>(\"in{number}\").send(a).{order}");
    let mut text = format!("let {} = {input}.map(|(c, (_, n, _))| (c, n));\n", name(0));
    for (step, stage) in stages.iter().enumerate() {
        text += &(stage.replace('X', &name(step)).replace('Y', &name(step + 1)) + "\n");
    }
    let numbered = format!("{}.enumerate().map(|(at, (c, n))| (c, (at, n)))", name(stages.len()));
    text + &format!("clients.output(\"out{number}\", {numbered});\n")
}

/// Returns a program with `attribute` on each input.
fn program(pipelines: &[String], attribute: &str) -> String {
    let statements = String::from_iter(pipelines.iter().map(|pipeline| format!("{attribute} {pipeline}")));
    format!("process a; process b; cluster m[3]; external clients;\n{statements}")
}

fn sharded(pipelines: &[String]) -> String {
    program(pipelines, &format!("#[shards({SHARDS}, |it| it.0)]"))
}

/// Runs a program with the `requests` at each input, and returns its sorted outputs.
fn outputs(name: &str, text: &str, plan: &[&str], requests: &[Request]) -> Vec<String> {
    let ports = Vec::from_iter((0..PIPELINES).map(|it| format!("\"in{it}\"")).filter(|port| text.contains(port)));
    let line = |port, (key, n, at)| format!("{{\"port\": {port}, \"value\": [{key}, {n}, {at}]}}\n");
    let script = String::from_iter(requests.iter().flat_map(|it| ports.iter().map(move |port| line(port, *it))));
    let mut command = command(&[&["run", "--build", "dev"], plan].concat());
    command.arg(scratch(&format!("shards_{name}.ir"), text)).arg("--script").arg(scratch("shards.jsonl", &script));
    let done = run(command.env("SUKI_CACHE", cache()));
    assert_eq!(done.code, 0, "{done:?}\n{text}");
    let mut lines = Vec::from_iter(done.stdout.lines().map(String::from));
    lines.sort();
    lines
}

#[test]
#[ignore = "slow: builds its own programs"]
fn each_shard_behaves_as_the_source_does_with_its_requests() {
    let (mut random, as_written) = (fastrand::Rng::with_seed(1), ["--plan", "source"]);
    let (pipelines, mut requests) = (pipelines(&mut random), Vec::<Request>::new());
    let of_shard = |all: &[Request], shard| Vec::from_iter(all.iter().copied().filter(|it| shard_of(it.0) == shard));
    for _ in 0..REQUESTS {
        let key = random.u64(..20);
        requests.push((key, random.u64(..9), of_shard(&requests, shard_of(key)).len() as u64));
    }
    let source = program(&pipelines, "");
    let mut expected = Vec::from_iter(
        (0..SHARDS).flat_map(|shard| outputs("source", &source, &as_written, &of_shard(&requests, shard))),
    );
    expected.sort();
    assert!(expected.len() as u64 > REQUESTS * PIPELINES as u64 / 2, "{expected:?}");
    assert_eq!(outputs("sharded", &sharded(&pipelines), &as_written, &requests), expected);

    // Each pipeline is planned alone, because the plan for all of them only decouples.
    let (machines, mut partitioned) = (["--max-machines", "14"], 0);
    for (number, text) in pipelines.chunks(1).map(sharded).enumerate() {
        let plan = with_stdin(&[&["plan", "-"], &machines[..]].concat(), text.as_bytes());
        if plan.stdout.contains("partitioned by") {
            let own = Vec::from_iter(expected.iter().filter(|it| it.contains(&format!("\"out{number}\""))).cloned());
            assert_eq!(outputs("planned", &text, &machines, &requests), own, "{text}");
            partitioned += 1;
        }
    }
    assert!(partitioned >= PIPELINES / 2, "only {partitioned} plans have partitions");

    // Only the simulator checks facts.
    let keys = Vec::from_iter((0..SHARDS).filter_map(|shard| (0..).find(|key| shard_of(*key) == shard)));
    let drive =
        |number| format!("drive(\"in{number}\", |i, _| ({keys:?}[(i % {SHARDS}) as usize], i % 9, i / {SHARDS}));");
    let driven = format!("{}workload {{ {} }}", sharded(&pipelines), String::from_iter((0..PIPELINES).map(drive)));
    check_simulation(scratch("shards_driven.ir", driven).to_str().expect("it is UTF-8"));

    let expansion = suki_ir::check::with_losses_accepted(&suki_ir::parse(&sharded(&pipelines)).0).to_string();
    for (right, wrong) in [
        // All shards have one state.
        ("entry(suki_shard)", "entry(0)"),
        // Only the first shard has timers.
        ("(0..SUKI_SHARDS)", "(0..1u64)"),
        // A join ignores the shard.
        ("| ((shard, key), value)", "| ((shard * 0, key), value)"),
    ] {
        assert!(expansion.contains(right), "{right}");
        assert_ne!(outputs("sharded", &expansion.replace(right, wrong), &as_written, &requests), expected, "{wrong}");
    }
}

/// Each program has an invariant or a fact that fails if the simulator may reorder what the source keeps in order.
#[test]
#[ignore = "slow: builds its own programs"]
fn the_guarantees_of_the_source_hold_in_each_shard() {
    for name in ["timer", "siblings", "fact"] {
        check_simulation(&format!("tests/system/shards/{name}.ir"));
    }
}

#[test]
#[ignore = "slow: builds its own programs"]
fn a_simulation_refutes_shards_whose_keys_depend_on_each_other() {
    let file = "tests/system/shards/moves.ir";
    let done = run(&mut cached(&["simulate", file, "--plan", "source", "--seeds", "40", "--faults", "none"]));
    assert!(done.code == 1 && (done.stdout.clone() + &done.stderr).contains("linearizable"), "{done:?}");
}

/// Each request gets its number within its shard, the number of requests with its key, and the group of its shard.
#[test]
#[ignore = "slow: builds its own programs"]
fn keys_of_every_kind_spread_and_refute_an_invariant_that_spans_them() {
    const KEYS: u64 = 80;
    let kinds = [
        ("u8", "*n as u8"),
        ("i64", "-(*n as i64) * 1_024"),
        ("u128", "(*n as u128) << 64"),
        ("String", "format!(\"user-{n}\")"),
        ("(u32, String)", "(7, n.to_string())"),
        ("Nested", "Nested { id: Id { raw: *n << 22 }, region: 3 }"),
    ];
    for (ty, key) in kinds {
        let text = format!(
            r#"struct Id {{ raw: u64 }} struct Nested {{ id: Id, region: u8 }} process p; external clients;
            #[shards(8, |n| -> {ty} {{ {key} }})] let requests = clients.input::<u64>("in").send(p);
            let replies: (ClientId, (u64, u64, u64)) = requests.arrival_order()
                .scan(|| (Vec::<u64>::new(), shard_group(2)), |(log, group), (client, n), out| {{
                    log.push(n);
                    out.push((client, (log.len() as u64, log.iter().filter(|it| **it == n).count() as u64, *group)));
                }});
            clients.output("out", replies);
            workload {{
                drive("in", |i, _| i % {KEYS});
                invariant("out", || std::collections::BTreeSet::new(), |numbers, reply| numbers.insert(reply.0));
            }}"#
        );
        let file = scratch("shards_keys.ir", text).display().to_string();
        let script =
            String::from_iter((0..2 * KEYS).map(|n| format!("{{\"port\": \"in\", \"value\": {}}}\n", n % KEYS)));
        let mut command = cached(&["run", &file, "--build", "dev", "--plan", "source", "--script"]);
        let done = run(command.arg(scratch("shards_keys.jsonl", script)));
        let value = |line| serde_json::from_str::<serde_json::Value>(line).expect("it is JSON")["value"].clone();
        let replies = Vec::from_iter(done.stdout.lines().map(value));
        let count = |field: usize, number: u64| replies.iter().filter(|it| it[field] == number).count() as u64;
        assert_eq!([count(0, 1), count(1, 1), count(1, 2)], [8, KEYS, KEYS], "{ty}: {done:?}");
        assert_eq!(
            replies.iter().filter(|it| it[0] == 1 && it[2] == 1).count(),
            4,
            "{ty}: half of the shards are in group 1"
        );

        let done = run(&mut cached(&["simulate", &file, "--plan", "source", "--seeds", "20", "--faults", "none"]));
        assert!(done.code == 1 && (done.stdout.clone() + &done.stderr).contains("invariant"), "{ty}: {done:?}");
    }
}

/// Release 0.1.7 has written `released/`, with two votes for loan 5, the watermark 8 in the shard of loan 4, the settled invoice 2 and
/// the open invoice 3.
#[test]
#[ignore = "slow: builds its own programs"]
fn data_of_0_1_7_keeps_its_shards_and_its_open_votes() {
    let data = tempfile::tempdir().expect("a directory");
    let mut copy = std::process::Command::new("cp");
    assert!(
        copy.args(["-R", "tests/system/shards/released/."]).arg(data.path()).status().expect("it starts").success()
    );
    let play = |inputs: &[(&str, &str)]| {
        let script =
            String::from_iter(inputs.iter().map(|(port, it)| format!("{{\"port\": {port:?}, \"value\": {it}}}\n")));
        let mut command = cached(&["run", "tests/system/shards/loans.ir", "--build", "dev", "--plan", "source"]);
        let done = run(command.arg("--data").arg(data.path()).arg("--script").arg(scratch("loans.jsonl", &script)));
        assert_eq!(done.code, 0, "{done:?}");
        let value = |line| serde_json::from_str::<serde_json::Value>(line).expect("it is JSON")["value"].to_string();
        BTreeSet::from_iter(done.stdout.lines().map(value))
    };
    let expired = [("votes", "[0, 4]"), ("votes", "[1, 4]"), ("votes", "[2, 4]")];
    assert_eq!(play(&[&expired[..], &[("votes", "[1, 5]"), ("votes", "[2, 5]")]].concat()), ["5".into()].into());
    assert_eq!(play(&[("payments", r#"{"id": 3, "cents": 31}"#)]), ["[3,[30,31]]".into()].into());
}

/// Clients route these requests by their shard, which no other channel of the plan shows.
#[test]
#[ignore = "slow: builds its own programs"]
fn the_state_behind_an_ordered_input_migrates_between_plans() {
    let text = r#"process p; external clients;
        #[shards(60, |add| add.0)] let adds = clients.input::<(u64, u64)>("adds").send(p);
        let totals: (ClientId, (u64, u64)) = adds.arrival_order()
            .scan(|| 0u64, #[cost_ns(20_000)] |total, (client, add), out| { *total += add.1; out.push((client, (add.0, *total))); });
        clients.output("totals", totals.unordered());"#;
    let file = scratch("shards_migrated.ir", text).display().to_string();
    let data = tempfile::tempdir().expect("a directory");
    // These keys are in different shards.
    let script = String::from_iter((0..4).map(|key| format!("{{\"port\": \"adds\", \"value\": [{key}, 1]}}\n")));
    for (total, machines) in (1..).zip(["1", "3", "4", "1"]) {
        let mut command = cached(&["run", &file, "--build", "dev", "--max-machines", machines, "--data"]);
        let done = run(command.arg(data.path()).arg("--script").arg(scratch("shards_migrated.jsonl", &script)));
        let value = |line| serde_json::from_str::<serde_json::Value>(line).expect("it is JSON")["value"][1].as_u64();
        assert_eq!(Vec::from_iter(done.stdout.lines().map(value)), [Some(total); 4], "{machines} machines: {done:?}");
    }
}

fn check_simulation(file: &str) {
    run(&mut cached(&["simulate", file, "--plan", "source", "--seeds", "40", "--faults", "none"])).succeeds();
}

/// The standby needs one election timeout of at most a second, and the clients retry after half a second.
#[test]
#[ignore = "slow: runs Raft under load for several seconds"]
fn sharded_raft_survives_a_process_of_its_leader() {
    let file = scratch("sharded_raft.ir", sharded_raft(include_str!("../../examples/raft.ir")));
    for victim in ["servers_helper/0/1", "servers/0/0"] {
        // All requests are answered within ten of the shortest election timeouts: the second half of the run, and the time to settle.
        let report = ran(&[file.to_str().expect("it is UTF-8"), "--seconds", "4", "--settle", "3", "--kill", victim]);
        assert_all_answered(&report, victim);
        assert_eq!(report["linearizable"]["verdict"], "holds", "{victim}: {report}");
        assert!(report["client"]["retried"].as_u64() > Some(0), "clients have to find the new leaders: {report}");
    }
}
