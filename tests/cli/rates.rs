//! Guessed rates, the hash of a plan, and counts that cannot be made. `tests/system/rates.rs` has those that can.

use crate::support::{Run, run, scratch, suki_opt, without_compiler};
use serde_json::Value;

const FILTER: &str = r#"process p; external clients;
    let even = clients.input::<u64>("in").send(p).filter(#[cost_ns(9000)] |(_, n)| n % 2 == 0);
    clients.output("out", even);"#;
const WORKLOAD: &str = r#"workload { drive("in", |i, _| i); }"#;

fn planned(name: &str, text: &str, flags: &[&str]) -> Run {
    let file = scratch(&format!("rates-{name}.ir"), text);
    run(without_compiler("rates", flags).arg(file)).succeeds()
}

fn declared() -> String {
    FILTER.replace("let even", "#[rate(0.99)] let even") + WORKLOAD
}

#[test]
fn a_summary_names_its_guesses_first() {
    let summary = suki_opt(&["examples/multipaxos.ir"]).stdout;
    let first = summary.lines().nth(2).unwrap();
    assert!(first.starts_with("  guessed     2 rates") && first.contains("--rates counted"), "{summary}");
}

#[test]
fn a_program_without_guesses_is_not_compiled() {
    let planned = planned("declared", &declared(), &["plan", "--rates", "counted"]);
    assert!(planned.stderr.is_empty() && !planned.stdout.contains("guessed"), "{planned:?}");
}

#[test]
fn a_failed_count_keeps_the_derived_rates() {
    for (workload, reason) in [("", "it has no workload"), (WORKLOAD, "")] {
        let text = format!("{FILTER}{workload}");
        let counted = planned("failed", &text, &["plan", "--rates", "counted"]);
        assert!(counted.stderr.contains(&format!("cannot be counted: {reason}")), "{counted:?}");
        assert_eq!(counted.stdout, planned("failed", &text, &["plan"]).stdout);
    }
}

#[test]
fn the_hash_depends_on_the_placement_and_not_on_estimates() {
    let hash = |text: &str, budget| {
        let planned = planned("hash", text, &["plan", "--max-machines", budget, "--message-format", "json"]);
        serde_json::from_str::<Value>(&planned.stdout).unwrap()["plan_hash"].take()
    };
    assert_eq!(hash(FILTER, "4"), hash(&declared(), "4"));
    assert_ne!(hash(FILTER, "4"), hash(FILTER, "5"));
}
