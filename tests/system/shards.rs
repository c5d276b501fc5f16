//! Each shard of an expansion behaves as the source does with only that shard's requests.
//!
//! A generated program has several pipelines, each a random chain of stages. Every stage turns a sequence into a sequence that depends only
//! on its input, so the source has one right result. Stages ignore the key, so any state that shards share changes that result.

use crate::support::runs::{assert_all_answered, cache, ran};
use crate::support::{command, run, scratch};

const SHARDS: u64 = 3;
const REQUESTS: u64 = 30;
const PIPELINES: usize = 6;

/// `X` is a sequence of `(ClientId, u64)` at `a`, and so is the result `Y`. A name with `Y` is new.
const STAGES: [&str; 12] = [
    "let Y = X.scan(|| 0u64, |sum, (c, n), out| { *sum += n; out.push((c, *sum % 1000)); });",
    "let Y = X.filter(|(_, n)| n % 7 != 0).map(|(c, n)| { if n > 500 { return (c, n - 3); } (c, n + 1) });",
    "let Y = X.filter_map(|(c, n)| Some((c, n.checked_sub(2)?))).flat_map(|(c, n)| [(c, n), (c, n / 2)]);",
    "let Y = X.send(b).enumerate().map(|(at, (c, n))| (c, n + at)).send(a);",
    "let Y = X.enumerate().broadcast(m).send(a).quorum(|vote| *vote, 3).in_order(|it| it.0).map(|it| it.1);",
    "let Y_log = X.enumerate().broadcast(m).send(a).quorum(|vote| *vote, 2).until(Y_done, |it| it.0).in_order(|it| it.0);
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
];

/// Returns a program that has each stage at least once.
fn program(random: &mut fastrand::Rng) -> String {
    let mut stages =
        Vec::from_iter(STAGES.iter().copied().chain((0..PIPELINES).map(|_| STAGES[random.usize(..STAGES.len())])));
    random.shuffle(&mut stages);
    let mut text = String::from("process a; process b; cluster m[3]; external clients;\n");
    for (pipeline, stages) in stages.chunks(stages.len() / PIPELINES).enumerate() {
        let name = |step: usize| format!("_s{pipeline}_{step}");
        let input = format!("clients.input::<(u64, u64)>(\"in{pipeline}\").send(a).arrival_order()");
        text += &format!("SHARDS let {} = {input}.map(|(c, (_, n))| (c, n));\n", name(0));
        for (step, stage) in stages.iter().enumerate() {
            text += &(stage.replace('X', &name(step)).replace('Y', &name(step + 1)) + "\n");
        }
        let numbered = format!("{}.enumerate().map(|(at, (c, n))| (c, (at, n)))", name(stages.len()));
        text += &format!("clients.output(\"out{pipeline}\", {numbered});\n");
    }
    text
}

/// Runs a program with the `requests` at each input, and returns its sorted outputs.
fn outputs(name: &str, text: &str, plan: &[&str], requests: &[(u64, u64)]) -> Vec<String> {
    let line = |port, (key, n)| format!("{{\"port\": \"in{port}\", \"value\": [{key}, {n}]}}\n");
    let script =
        String::from_iter(requests.iter().flat_map(|request| (0..PIPELINES).map(move |port| line(port, *request))));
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
    let (text, requests) =
        (program(&mut random), Vec::from_iter((0..REQUESTS).map(|_| (random.u64(..20), random.u64(..9)))));
    let (source, sharded) =
        (text.replace("SHARDS", ""), text.replace("SHARDS", &format!("#[shards({SHARDS}, |it| it.0)]")));
    let of_shard = |shard| Vec::from_iter(requests.iter().copied().filter(|(key, _)| key % SHARDS == shard));
    let mut expected =
        Vec::from_iter((0..SHARDS).flat_map(|shard| outputs("source", &source, &as_written, &of_shard(shard))));
    expected.sort();
    assert!(expected.len() as u64 > REQUESTS * PIPELINES as u64 / 2, "{expected:?}");
    assert_eq!(outputs("sharded", &sharded, &as_written, &requests), expected);

    let expansion = suki_ir::parse(&sharded).0.to_string();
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
        let file = format!("tests/system/shards/{name}.ir");
        let mut command = command(&["simulate", &file, "--plan", "source", "--seeds", "40", "--faults", "none"]);
        let done = run(command.env("SUKI_CACHE", cache()));
        assert_eq!(done.code, 0, "{done:?}");
    }
}

/// The standby needs one election timeout of at most a second, and the clients retry after half a second.
#[test]
#[ignore = "slow: runs Raft under load for several seconds"]
fn sharded_raft_survives_a_process_of_its_leader() {
    let key = "#[shards(60, |request| match request.op { Op::Get(key) | Op::Put(key, _) => key })]\nlet requests =";
    let file = scratch("sharded_raft.ir", include_str!("../../examples/raft.ir").replace("let requests =", key));
    for victim in ["servers_helper/0/1", "servers/0/0"] {
        // All requests are answered within ten of the shortest election timeouts: the second half of the run, and the time to settle.
        let report = ran(&[file.to_str().expect("it is UTF-8"), "--seconds", "4", "--settle", "3", "--kill", victim]);
        assert_all_answered(&report, victim);
        assert_eq!(report["linearizable"]["verdict"], "holds", "{victim}: {report}");
        assert!(report["client"]["retried"].as_u64() > Some(0), "clients have to find the new leaders: {report}");
    }
}
