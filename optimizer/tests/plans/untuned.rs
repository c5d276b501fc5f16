//! Programs that state no key, and do not discard an order, gain about as much as versions that do.

use crate::support::plan::{checked, gain};
use suki_ir::Op;
use suki_optimizer::Outcome;

fn case(name: &str) -> String {
    std::fs::read_to_string(format!("{}/../../optimizer/tests/cases/{name}.ir", env!("CARGO_MANIFEST_DIR")))
        .expect("read the case")
}

#[track_caller]
fn changed(text: &str, from: &str, to: &str) -> String {
    assert!(text.contains(from), "{from}");
    text.replace(from, to)
}

/// Returns whether the plan runs a `scan` or a `merge` on several partitions.
fn splits_state(outcome: &Outcome) -> bool {
    let mut placed = outcome.plan.operators.iter().zip(&outcome.streams);
    placed.any(|(it, stream)| matches!(it.op, Op::Scan { .. } | Op::Merge) && outcome.plan.parts(stream.at) > 1)
}

#[test]
fn cases_come_close_to_their_tuned_versions() {
    let check = |text: &str, tuned: &str, share: f64| {
        let (outcome, wanted) = (checked(text, 20), gain(&checked(tuned, 20)));
        assert!(splits_state(&outcome), "{}", outcome.plan);
        assert!(gain(&outcome) >= share * wanted, "{} of {wanted}\n{}", gain(&outcome), outcome.plan);
    };
    check(&case("depots"), &case("depots_by_hand"), 0.8);
    check(&case("loop_entry"), &case("depots_by_hand"), 0.8);
    check(&case("dead_order"), &changed(&case("dead_order"), "totals.send(", "totals.unordered().send("), 0.8);
    check(&case("tags"), &case("tags_by_hand"), 0.8);
    // The tuned version sends numbers in place of sets, and is also faster as written. The plan has 72 % of its throughput.
    let [found, wanted] = ["tags", "tags_by_hand"].map(|name| checked(&case(name), 20).after.throughput_per_s);
    assert!(found >= 0.7 * wanted, "{found} of {wanted}");
}

#[test]
#[ignore = "slow: plans many or large programs"]
fn the_colocated_roles_of_the_store_are_as_fast_as_independent_groups() {
    let store = include_str!("../../../benches/programs/store.ir")
        .replace("external clients;", "external clients; colocate(proposers, acceptors, replicas);");
    let [group, four] = [3, 12].map(|machines| checked(&store, machines));
    let found = four.after.throughput_per_s / group.after.throughput_per_s;
    assert!(found >= 0.99 * 4.0, "{found}\n{}", four.plan);
}

#[test]
fn tables_are_partitioned_without_a_stated_key() {
    let folder = format!("{}/../../optimizer/tests/untuned", env!("CARGO_MANIFEST_DIR"));
    for file in std::fs::read_dir(folder).expect("list the programs") {
        let text = std::fs::read_to_string(file.expect("list the programs").path()).expect("read the program");
        let outcome = checked(&text, 20);
        assert!(splits_state(&outcome) && gain(&outcome) > 4.0, "{}\n{}", gain(&outcome), outcome.plan);
    }
}
