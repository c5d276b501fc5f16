//! Steps that access several keys, and the plans that lock them.

use crate::support::plan::{gain, planned, uses};

const BANK: &str = r#"
use std::collections::BTreeMap;
struct Order { from: u64, to: u64, others: Vec<u64> }
process bank; external clients;
let orders = clients.input::<Order>("in").send(bank);
let events = orders.unordered();
let paid: (ClientId, u64) = events.arrival_order()
    .scan(|| (BTreeMap::<u64, u64>::new(), 0u64), #[cost_ns(20_000)] |state, (client, order), out| {
        let amount = state.0.remove(&order.from).unwrap_or(1);
        *state.0.entry(order.to).or_insert(0) ^= amount;
        out.push((client, amount));
    });
clients.output("out", paid.unordered());
"#;

const CREDIT: &str = "*state.0.entry(order.to).or_insert(0) ^= amount;";

/// Returns `BANK` with one change.
#[track_caller]
fn bank(from: &str, to: &str) -> String {
    assert!(BANK.contains(from), "{from}");
    BANK.replace(from, to)
}

#[test]
fn steps_with_two_keys_or_a_list_of_keys_are_partitioned() {
    let list = bank(CREDIT, "for other in &order.others { state.0.insert(*other, amount); }");
    let only_list = list.replace("from: u64, to: u64, ", "").replace("state.0.remove(&order.from).unwrap_or(1)", "1");
    for text in [BANK, &list, &only_list] {
        let outcome = planned(text, false);
        assert!(uses(&outcome, "lock-keys") > 0 && gain(&outcome) > 10.0, "{}x\n{}", gain(&outcome), outcome.plan);
        let scan = outcome.plan.operators.iter().find_map(|it| suki_ir::locks::LockedScan::of(&it.op));
        assert_eq!(scan.map(|scan| scan.may_have_many_keys()), Some(text != BANK));
    }
}

#[test]
fn a_list_is_locked_once_however_often_the_step_reads_it() {
    let once = "for other in &order.others { state.0.insert(*other, amount); }";
    let plans = [once, &once.repeat(2)].map(|loops| planned(&bank(CREDIT, loops), false).plan.to_string());
    assert_eq!(plans.map(|plan| plan.matches("keys.entry(").count()), [2, 2]);
}
