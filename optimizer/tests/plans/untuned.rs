//! Programs that state no key, and do not discard an order, gain about as much as versions that do.

use crate::support::plan::{checked, gain};
use suki_ir::Op;
use suki_optimizer::Outcome;

/// Returns whether the plan runs a `scan` or a `merge` on several partitions.
fn splits_state(outcome: &Outcome) -> bool {
    let mut placed = outcome.plan.operators.iter().zip(&outcome.streams);
    placed.any(|(it, stream)| matches!(it.op, Op::Scan { .. } | Op::Merge) && outcome.plan.parts(stream.at) > 1)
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
