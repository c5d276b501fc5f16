//! Generated code checks declared facts where they are declared, and reports only those that have seen elements.

use crate::{UNCHANGED, programs, report, simulate};
use serde_json::json;

#[test]
fn a_false_fact_is_refuted_with_both_elements() {
    let simulation = UNCHANGED.source("facts");
    simulation.passes(&["--seeds", "100"]);
    let facts = [
        "#[fd(id -> owner)] of `local`",
        "#[agree(id -> owner)] of `agreed`",
        "#[unique(id)] of `batched`",
        "#[unique(owner)] of `in_tick`",
        "#[unique(1)] of \"replies\"",
    ];
    for (bug, fact) in (1_u32..).zip(facts) {
        let found = &simulation.run(&["--seeds", "100", "--mutant", &bug.to_string()])["violations"][0];
        let lines = Vec::from_iter(found["why"].as_str().unwrap_or_default().lines());
        let [headline, first, second] = lines[..] else { panic!("bug {bug}: {found}") };
        assert_eq!((headline, &found["oracle"]), (&*format!("{fact} does not hold"), &json!("fact")));
        assert!(first.starts_with("  first at nodes/") && second.starts_with("  then  at nodes/"), "{found}");
    }
}

#[test]
fn only_elements_that_have_arrived_bind_a_restarted_member() {
    let simulation = UNCHANGED.source("synced_facts");
    simulation.passes(&["--seeds", "300", "--faults", "restart,blackout,delay"]);
    let found = &simulation.run(&["--seeds", "300"])["violations"][0];
    let why = found["why"].as_str().unwrap_or_default();
    assert!(why.starts_with("#[unique(number)] of `issued` does not hold\n  first at front/"), "{found}");
}

#[test]
fn a_fact_without_elements_is_not_checked() {
    let found = report(&mut simulate(&programs(&["facts"]), &["--plan=source", "--seeds=20", "--message-format=json"]));
    assert_eq!(found["checked"], json!(["agreement", "facts"]));
    assert_eq!(found["not_checked"], json!(["#[unique(id)] of `never`", "\"replies\"", "\"never\""]));
}
