//! Steps that access several keys, and the plans that lock them.

use crate::sequences::planned;
use crate::support::plan::gain;
use crate::support::read;
use suki_optimizer::Outcome;
use suki_verification::check;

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

fn locks(outcome: &Outcome) -> bool {
    outcome.rules.iter().any(|rule| rule.name == "lock-keys")
}

#[test]
fn steps_with_two_keys_or_a_list_of_keys_are_partitioned() {
    let list = bank(CREDIT, "for other in &order.others { state.0.insert(*other, amount); }");
    let only_list = list.replace("from: u64, to: u64, ", "").replace("state.0.remove(&order.from).unwrap_or(1)", "1");
    for text in [BANK, &list, &only_list] {
        let outcome = planned(text, false);
        assert!(locks(&outcome) && gain(&outcome) > 10.0, "{}x\n{}", gain(&outcome), outcome.plan);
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

#[test]
fn a_step_is_not_locked_unless_its_element_lists_its_keys_and_may_be_overtaken() {
    let unsafe_changes = [
        ("a key from the state", bank("entry(order.to)", "entry(amount)")),
        (
            "a shared number",
            bank(CREDIT, "state.1 = state.1.wrapping_mul(3) ^ amount; state.0.insert(order.to, state.1);"),
        ),
        ("the size of the table", bank(CREDIT, "let size = state.0.len() as u64; state.0.insert(order.to, size);")),
        ("the order of each client", bank("orders.unordered()", "orders.map(|order| order)")),
        ("results in one sequence", bank("paid.unordered()", "paid")),
    ];
    for (name, text) in unsafe_changes {
        let outcome = planned(&text, false);
        assert!(!locks(&outcome), "{name}\n{}", outcome.plan);
    }
    assert!(!locks(&planned(BANK, true)), "a program in Rust cannot get the closures for locks");
}

#[test]
fn locks_and_a_barrier_partition_two_scans_of_one_process() {
    let fees = r#"
        enum Event { Paid(ClientId, u64), Fee(u64) }
        #[rate(0.0001)]
        let fees = clients.input::<u64>("fees").send(bank).map(|(_, fee)| Event::Fee(fee));
        let charged: (ClientId, u64) = paid.unordered().map(|(client, amount)| Event::Paid(client, amount)).union(fees).arrival_order()
            .scan(|| 0u64, #[cost_ns(20_000)] |fee, event, out| match event {
                Event::Fee(new) => *fee = new,
                Event::Paid(client, amount) => out.push((client, amount ^ *fee)),
            });
        clients.output("out", charged.unordered());"#;
    let outcome = planned(&bank(r#"clients.output("out", paid.unordered());"#, fees), false);
    assert!(
        locks(&outcome) && suki_ir::barrier::has_barrier(&outcome.plan) && gain(&outcome) > 10.0,
        "{}",
        outcome.plan
    );
}

/// With locks, this program measures half of its throughput as written.
#[test]
fn a_step_that_costs_less_than_its_locks_is_not_partitioned() {
    let cheap = include_str!("../../../benches/services/transfers.ir");
    let costly = cheap.replace("|ledger, event, out|", "#[cost_ns(5_000)] |ledger, event, out|");
    assert_eq!([cheap, &costly].map(|text| locks(&planned(text, false))), [false, true]);
}

#[test]
fn a_hot_key_limits_the_gain() {
    let [cold, hot] = [BANK, &bank("let paid", "#[hot_key(0.2)] let paid")].map(|text| gain(&planned(text, false)));
    assert!(hot < 5.0 && hot < cold / 2.0, "{hot}x with a hot key, and {cold}x without");
}

#[test]
fn the_checker_refuses_locks_that_do_not_fit_the_source() {
    let outcome = planned(BANK, false);
    let refuses = |from: &str, to: &str, reason: &str| {
        let plan = outcome.plan.to_string();
        assert!(plan.contains(from), "{from}\n{plan}");
        let refusals = check(&read(&bank(from, to)).0, &read(&plan.replace(from, to)).0, &outcome.certificate);
        let refusals = format!("{:?}", refusals.expect_err(to));
        assert!(refusals.contains(reason), "{to}: {refusals}");
    };
    refuses("entry(order.to)", "entry(amount)", "cannot be listed");
    refuses(CREDIT, "for other in &order.others { state.0.insert(*other, amount); }", "does not lock the keys");
    refuses(".unordered()", ".map(|same| same)", "order");
}
