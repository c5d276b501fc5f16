//! Rates and sizes that are counted in a simulated run.

use crate::program::Compiled;
use crate::support::runs::cache;
use crate::support::{Run, command, run, scratch};
use serde_json::Value;

/// Sends every tenth request to an expensive auditor, with a text of 100 bytes.
const AUDITED: &str = r#"process server; process auditor; external clients;
    let requests = clients.input::<u64>("requests").send(server);
    let shared = requests.map(|(_, n)| (n, n > 7));
    let samples = shared.filter(|(n, _)| n % 10 == 0).map(|_| "x".repeat(100));
    let audited = samples.send(auditor).inspect(#[cost_ns(50000)] |text| text.clone());
    let replies = requests.filter(#[cost_ns(20000)] |(_, n)| *n < u64::MAX);
    clients.output("replies", replies);
    workload { drive("requests", |i, _| i); answer("requests", "replies", |request, reply| request == reply); }"#;

fn succeeded(name: &str, text: &str, args: &str) -> Run {
    let file = scratch(&format!("{name}.ir"), text);
    run(command(&Vec::from_iter(args.split(' '))).arg(file).env("SUKI_CACHE", cache())).succeeds()
}

#[test]
fn counts_give_the_plan_of_the_true_rates_and_verify_checks_it() {
    let report = |text: &str, args: &str| -> Value {
        succeeded("audited", text, &format!("{args} --max-machines 5 --message-format json")).json()
    };
    let declared = report(&AUDITED.replace("let samples", "#[rate(0.1)] #[bytes(108)] let samples"), "plan");
    let (derived, counted) = (report(AUDITED, "plan"), report(AUDITED, "plan --rates counted"));
    assert_eq!([&derived["guessed_rates"], &counted["guessed_rates"]], [1, 0]);
    assert_eq!(counted["before"], declared["before"]);
    assert_eq!(counted["plan_hash"], declared["plan_hash"]);
    assert_ne!(counted["plan_hash"], derived["plan_hash"]);

    // An `Ordering` has no encoding, so its stream is counted without a size.
    assert_eq!(report(&AUDITED.replace("n > 7", "n.cmp(&7)"), "plan --rates counted")["before"], declared["before"]);

    let verified = report(AUDITED, "verify --states 100 --schedules 2 --compare 1 --seeds 2");
    assert_eq!((&verified["plan_hash"], verified["rates"].as_str()), (&counted["plan_hash"], Some("counted")));
}

#[test]
fn a_program_that_stops_answering_keeps_its_derived_rates() {
    let planned = succeeded("unanswering", &AUDITED.replace("u64::MAX", "50"), "plan --rates counted");
    assert!(planned.stderr.contains("is still waiting") && planned.stdout.contains("guessed"), "{planned:?}");
}

/// A cache with `KEYS` keys, which also saves every request when its timer has fired. A fast timer causes heartbeats.
const WRITE_BEHIND: &str = r#"process front; process store; external clients;
    enum Step { Hit(ClientId, u64), Miss(ClientId, u64) }
    let steps = clients.input::<(u64, u64)>("in").send(front).key_by(|(_, (_, key))| *key).arrival_order()
        .scan(|| false, |is_cached, (client, (id, _)), out| {
            out.push(if *is_cached { Step::Hit(client, id) } else { Step::Miss(client, id) });
            *is_cached = true;
        })
        .values();
    let misses = steps.filter_map(|step| match step { Step::Miss(client, id) => Some((client, id)), _ => None });
    let replies = steps.filter_map(|step| match step { Step::Hit(client, id) => Some((client, id)), _ => None }).union(misses);
    let saves = replies.map(|(_, id)| Some(id)).union(front.interval(PERIOD).map(|()| None)).arrival_order()
        .scan(|| Vec::new(), |waiting, event, out| match event { Some(id) => waiting.push(id), None => out.append(waiting) });
    let stored = saves.unordered().union(front.interval(10ms).map(|()| u64::MAX)).send(store).filter(|id| id % 2 == 1);
    let _seen = stored.inspect(|id| id.to_string());
    clients.output("out", replies);
    workload { drive("in", |i, rng| (i, rng.below(KEYS))); answer("in", "out", |(id, _), reply| id == reply); }"#;

/// Returns the rate and its source for each of `misses`, `saves` and `stored`, and the output of the command.
fn counted_write_behind(keys: &str, period: &str) -> ([(f64, String); 3], Run) {
    let text = WRITE_BEHIND.replace("KEYS", keys).replace("PERIOD", period);
    let run = succeeded(&format!("behind_{keys}"), &text, "plan --rates counted --emit cost");
    let rows = Vec::from_iter(run.stdout.lines().map(|line| Vec::from_iter(line.split_whitespace())));
    let rate = |name| {
        let row = rows.iter().find(|row| row.first() == Some(&name)).expect("it has a row");
        (row[2].parse().expect("a rate"), row[row.len() - 1].to_string())
    };
    (["misses", "saves", "stored"].map(rate), run)
}

#[test]
fn counts_are_those_of_a_warm_cache_and_span_a_slow_timer() {
    let (rates, run) = counted_write_behind("2000", "60s");
    for ((rate, source), expected) in rates.into_iter().zip([0.0, 1.0, 0.5]) {
        assert!((rate - expected).abs() < 0.01 && source == "measured", "{run:?}");
    }
}

#[test]
fn a_rate_that_has_not_settled_stays_a_named_guess() {
    let ([misses, saves, _], run) = counted_write_behind("100000", "100ms");
    assert!(misses.1 != "measured" && saves == (1.0, "measured".into()), "{run:?}");
    assert!(run.stderr.contains("`misses`") && run.stdout.contains("assumed: scan in `steps`"), "{run:?}");
}

#[test]
fn a_type_error_is_reported_once() {
    let file = scratch("mistyped.ir", AUDITED.replace(".repeat(100)", ".size()"));
    let failed = run(command(&["verify"]).arg(file).env("SUKI_CACHE", cache()));
    assert!(failed.code == 1 && failed.stderr.matches("error[S0012]").count() == 1, "{failed:?}");
}

#[test]
#[ignore = "slow: builds its own programs"]
fn multipaxos_in_rust_gets_proxy_leaders_without_declared_rates() {
    let program = Compiled::example("suki-multipaxos", scratch("multipaxos.plan", ""));
    let gain = |flags: &[&str]| {
        let planned = program.run(&[&["plan", "--message-format", "json"], flags].concat()).succeeds();
        let report: Value = serde_json::from_str(planned.stdout.lines().next().expect("a line")).expect("an object");
        report["gain"].as_f64().expect("a gain")
    };
    assert!(gain(&["--rates", "derived"]) > 1.0 && gain(&[]) > 3.5);
    let plan = std::fs::read_to_string(&program.plan).expect("it was written");
    let is_proxy = |line: &str| line.starts_with("helper ") && line.contains('[') && line.contains("proposers");
    assert!(plan.lines().any(is_proxy), "{plan}");
    program.run(&["simulate", "--seeds", "5"]).succeeds();
}

/// Raft repairs a reordered message with a long one, which real connections never cause. Its heartbeats flow without requests.
#[test]
#[ignore = "slow: builds its own programs"]
fn the_counts_of_raft_are_those_of_ordered_connections() {
    let raft = include_str!("../../examples/raft.ir");
    let report = |text: &str, rates: &str| {
        succeeded("counted_raft", text, &format!("plan --rates {rates} --message-format json")).json()
    };
    let throughput = |report: &Value| report["before"]["throughput_per_s"].as_f64().expect("it is finite");
    let ratio = throughput(&report(raft, "counted")) / throughput(&report(raft, "derived"));
    assert!((0.8..1.25).contains(&ratio), "{ratio}");

    let [few, many] = ["60", "2048"].map(|shards| {
        let text = crate::support::sharded_raft(raft).replace("#[shards(60,", &format!("#[shards({shards},"));
        succeeded("counted_raft", &text, "plan --rates counted --max-machines 3").stdout.contains("timers take")
    });
    assert_eq!((few, many), (false, true));
}
