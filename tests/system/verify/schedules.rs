//! The random schedules of `verify`: they match right plans, reach the protocol, and run the plan's own code.

use super::verify;
use crate::support::{changed, read, scratch, suki_opt};
use serde_json::Value;

/// Returns the report of a run whose model checks are too small to find anything.
fn report(args: &[&str]) -> Value {
    let run = verify(&[&["--message-format=json", "--states=1"], args].concat());
    let report = run.json();
    assert_eq!(run.code, i32::from(report["verdict"] != "passed"), "{report}");
    report
}

#[track_caller]
fn check_matches(args: &[&str]) -> Value {
    let report = report(args);
    assert!(report["verdict"] == "passed" && report["refinement"]["schedules"] == 100, "{args:?}: {report:#}");
    report
}

/// Writes `text` with one replacement to a file, and returns its path.
fn edited(name: &str, text: &str, [old, new]: [&str; 2]) -> String {
    scratch(name, changed(text, &[(old, new)])).display().to_string()
}

/// Each example matches itself and its plan, and the generated code of both matches the interpreter.
mod examples {
    use super::check_matches;
    use crate::support::root;
    use std::collections::{BTreeMap, BTreeSet};

    cases! {
        check: multipaxos raft barrier locks;
        release: cart documents echo gossip_membership kvs lock_service paxos primary_backup reliable_broadcast store tiers
        token_ring total_order transitive_closure two_pc voting word_count single_log combiner filter_before_map join_order
        key_across_channels two_tables
    }

    /// Returns the path of each example, by its name.
    fn files() -> BTreeMap<String, String> {
        let entries = ["examples", "examples/consensus", "benches/mechanisms"]
            .map(|it| std::fs::read_dir(root().join(it)).expect("it is there"));
        let named = |entry: std::fs::DirEntry| {
            Some((entry.file_name().to_str()?.strip_suffix(".ir")?.to_string(), entry.path().display().to_string()))
        };
        entries.into_iter().flatten().flatten().filter_map(named).collect()
    }

    fn check(name: &str) {
        let file = &files()[name];
        check_matches(&["--compare=0", "--plan", file, file]);
        let report = check_matches(&[file]);
        for code in [&report["generated"], &report["generated_plan"]] {
            assert!(
                code["verdict"] == "equal" && code["schedules"] == 20 && code["letters"].as_u64() > Some(200),
                "{code}"
            );
        }
    }

    #[test]
    fn no_example_is_left_out() {
        assert_eq!(BTreeSet::from_iter(files().keys().map(String::as_str)), BTreeSet::from_iter(NAMES.iter().copied()));
    }
}

/// Each plan gets a channel that carries only the commands which a later ballot proposes.
#[test]
#[ignore = "slow: builds its own programs"]
fn schedules_of_paxos_have_replies_and_second_ballots() {
    for (name, later) in [
        ("multipaxos", "to_accept.filter(|it| it.ballot.round > 0)"),
        ("paxos", "accepts.filter(|it| it.ballot.num > 1)"),
    ] {
        let probe = format!(
            "\nlet later = {later}.map(|_| ()).broadcast(acceptors);
            clients.output(\"none\", later.filter(|_| false).map(|_| (ClientId::new(0), ())));\nworkload {{"
        );
        let plan = edited(
            &format!("{name}_ballots.ir"),
            &read(format!("tests/golden/{name}.plan.ir")),
            ["\nworkload {", &probe],
        );
        let report = report(&["--compare=0", "--plan", &plan, &format!("examples/{name}.ir")]);
        // All schedules match, but the output that keeps the probe in the plan can have no element.
        let summary = report["summary"].as_str().unwrap_or_default();
        assert!(
            summary.starts_with("the plan has no certificate, and no compared run has used \"none\""),
            "{report:#}"
        );
        assert_eq!(report["refinement"]["schedules"], 100, "{report:#}");
        let coverage = &report["coverage"];
        println!("{name}: {coverage}");
        assert!(
            coverage["schedules_with_answer"].as_u64() >= Some(90)
                && coverage["channels"]["later"].as_u64() >= Some(10)
        );
    }
}

#[test]
#[ignore = "slow: builds its own programs"]
fn a_doubled_reply_of_multipaxos_is_shown_in_60_lines() {
    let edit = ["\"replies\", replies)", "\"replies\", replies.union(replies))"];
    let run = verify(&[
        "--plan",
        &edited("twice.ir", &read("tests/golden/multipaxos.plan.ir"), edit),
        "examples/multipaxos.ir",
    ]);
    assert!(run.code == 1 && run.stdout.starts_with("multipaxos failed: "), "{run:?}");
    assert!(run.stdout.contains("≠ c") && run.stdout.lines().count() <= 60, "{}", run.stdout);
}

const TILL: &str = r#"const CAP: u64 = 500;
fn charged(amount: u64) -> u64 {
    amount.min(CAP)
}
process server; external clients;
let payments = clients.input::<(u64, u64)>("payments").send(server);
clients.output("receipts", payments.map(|(client, (id, amount))| (client, (id, charged(amount)))));
workload { drive("payments", |i, rng| (i, rng.below(1_000))); answer("payments", "receipts", |a, b| a.0 == b.0); }"#;

#[test]
#[ignore = "slow: builds its own programs"]
fn a_supplied_plan_runs_its_own_items_on_real_values() {
    let source = scratch("till.ir", TILL).display().to_string();
    let with = |edit, seed| report(&["--seed", seed, "--plan", &edited("till_plan.ir", TILL, edit), &source]);
    let [first, again, other] = ["1", "1", "2"].map(|seed| with(["500", "600"], seed));
    assert!(
        first["refinement"]["verdict"] == "violated" && first == again && first["coverage"] != other["coverage"],
        "{first}"
    );

    let overflowed = with(["amount.min(CAP)", "amount.min(CAP) - 100 + 100"], "1");
    let text = overflowed["refinement"]["violation"].as_str().unwrap_or_default();
    assert!(text.starts_with("the plan panicked at ") && text.contains("subtract with overflow"), "{overflowed}");
    assert_eq!(with(["amount.min(CAP)", "amount.min(CAP) + 100 - 100"], "1")["verdict"], "passed");
    let panicked = with(["amount.min(CAP)", "assert!(amount < 900, \"too much\"); amount.min(CAP)"], "1");
    let text = panicked["refinement"]["violation"].as_str().unwrap_or_default();
    assert!(
        text.starts_with("the plan panicked at ") && text.contains("till_plan.ir:3: too much\nthe run:\n"),
        "{panicked}"
    );
    assert_eq!(text.lines().count(), 4, "{text}");
}

#[test]
#[ignore = "slow: builds its own programs"]
fn a_program_that_never_answers_is_inconclusive() {
    let silent = edited("silent.ir", TILL, ["payments.map", "payments.filter(|_| false).map"]);
    let run = verify(&[&silent]);
    assert!(run.code == 1 && run.stdout.starts_with("silent is inconclusive: the plan answered no request"), "{run:?}");
    assert!(run.stdout.contains("never used: \"receipts\"") && !run.stdout.contains("no violations"), "{run:?}");
}

const NOTES: &str = r#"use std::collections::BTreeMap;
enum Ask { Add(u64), Read(u64) }
process server; external clients;
let asks = clients.input::<(u64, Ask)>("asks").send(server).unordered();
let replies: (ClientId, (u64, Option<u64>)) = asks.arrival_order()
    .scan(|| (UniqueIds::new(), BTreeMap::<u64, u64>::new()), #[cost_ns(20_000)] |(ids, notes), (client, (i, ask)), out| match ask {
        Ask::Add(note) => { let id = ids.next(); notes.insert(id, note); out.push((client, (i, Some(id)))); }
        Ask::Read(id) => out.push((client, (i, notes.get(&id).copied()))),
    });
clients.output("replies", replies.unordered());
workload {
    drive("asks", |i, rng| (i, if rng.below(2) == 0 { Ask::Add(i) } else { Ask::Read(rng.below(8)) }));
    answer("asks", "replies", |a, b| a.0 == b.0);
}"#;

#[test]
#[ignore = "slow: builds its own programs"]
fn the_source_takes_the_ids_of_the_plan_but_no_repeated_ones() {
    let source = scratch("notes.ir", NOTES).display().to_string();
    let plan = suki_opt(&["plan", &source, "--emit=ir", "--max-machines=4"]).stdout;
    assert!(plan.contains("helper "), "{plan}");
    check_matches(&["--max-machines=4", &source]);
    for edit in [["ids.next()", "UniqueIds::new().next()"], ["notes.insert(id,", "notes.insert(id + 1,"]] {
        assert_eq!(
            report(&["--plan", &edited("notes_plan.ir", &plan, edit), &source])["refinement"]["verdict"],
            "violated",
            "{edit:?}"
        );
    }
}
