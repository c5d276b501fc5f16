//! Operators that move out of tick groups, partitioned tick groups, and the throughput that they gain.

use crate::support::plan::{Ask, gain, helpers, operators_at};
use crate::support::read;
use suki_ir::Op;
use suki_optimizer::Outcome;
use suki_verification::check;

/// The plan of a program of `tests/programs`, checked.
#[track_caller]
fn plan(name: &str, machines: u32) -> Outcome {
    let path = format!("{}/../../optimizer/tests/programs/{name}.ir", env!("CARGO_MANIFEST_DIR"));
    let text = std::fs::read_to_string(path).expect("the programs are there");
    let outcome = Ask::machines(machines).of(&text);
    if let Err(refusals) = check(&read(&text).0, &outcome.plan, &outcome.certificate) {
        panic!("{refusals:#?}\n{}", outcome.plan);
    }
    outcome
}

fn uses(outcome: &Outcome, rule: &str) -> usize {
    outcome.rules.iter().filter(|used| used.name == rule).map(|used| used.times).sum()
}

/// The copies for the replicas are made, and sent, by a helper: the sequencer sends each order once.
#[test]
fn fan_out_leaves_its_tick() {
    let outcome = plan("sequencer", 12);
    assert!(uses(&outcome, "stateless-across-all-ticks") > 0, "{}", outcome.plan);
    let copies = |op: &Op| matches!(op, Op::FlatMap(_) | Op::Demux { .. });
    let by_helpers: usize = helpers(&outcome.plan).iter().map(|at| operators_at(&outcome, *at, copies).len()).sum();
    assert_eq!(by_helpers, 2, "{}", outcome.plan);
    // What it makes of one order is said where it stands now: no more is promised than the bound allows.
    let most = outcome.extraction.bound_throughput_per_s * (1.0 + 1e-3);
    assert!(gain(&outcome) > 1.6 && outcome.after.throughput_per_s <= most, "{}\n{}", gain(&outcome), outcome.plan);
}

/// What the tick would drop is not sent to it.
#[test]
fn filters_leave_their_tick_and_the_message() {
    let outcome = plan("alarms", 2);
    assert!(uses(&outcome, "filter-across-batch") > 0, "{}", outcome.plan);
    let gauge = outcome.plan.location_named("gauge").expect("it stays");
    assert_eq!(operators_at(&outcome, gauge, |op| matches!(op, Op::Filter(_))).len(), 1, "{}", outcome.plan);
}

/// Each part of the helper has ticks of its own, for the items that it has.
#[test]
fn a_tick_that_keeps_state_by_key_is_split_by_it() {
    let outcome = plan("largest", 5);
    let [helper] = helpers(&outcome.plan)[..] else { panic!("{}", outcome.plan) };
    assert!(uses(&outcome, "split-by-key") > 0, "{}", outcome.plan);
    assert_eq!(outcome.plan.parts(helper), 5, "{}", outcome.plan);
    assert!(gain(&outcome) > 4.5, "{}\n{}", gain(&outcome), outcome.plan);
}

/// The same where the state is a table that each tick hands on to the next: what nothing comes for stays as it is.
#[test]
fn a_table_carried_between_ticks_is_partitioned_by_its_key() {
    let outcome = plan("versions", 5);
    let [helper] = helpers(&outcome.plan)[..] else { panic!("{}", outcome.plan) };
    assert!(uses(&outcome, "split-by-key") > 0, "{}", outcome.plan);
    assert_eq!(outcome.plan.parts(helper), 5, "{}", outcome.plan);
    assert!(gain(&outcome) > 4.5, "{}\n{}", gain(&outcome), outcome.plan);
}

/// Whoever has seen what came of the last element knows that those before it have been heard, whatever their keys are.
#[test]
fn a_tick_with_ordered_input_from_another_process_is_not_partitioned() {
    let text = |order: &str| {
        format!(
            "process a; process b; external clients; tick t at b;
             let x = clients.input::<(u64, u64)>(\"in\").send(a).map(|(_, x)| x){order};
             let y = x.send(b).batch(t);
             let z = y.join(y.persist()).map(|(key, (one, other))| (ClientId::new(key), one + other));
             clients.output(\"out\", z.all_ticks());
             workload {{ observe(\"out\", bag); }}"
        )
    };
    let splits = |order: &str| uses(&Ask::machines(10).of(&text(order)), "split-by-key") > 0;
    assert!(splits("") && !splits(".arrival_order()"));
}

/// The same where a tick reads values that are made outside of it, one for each key.
#[test]
fn running_values_are_split_with_the_tick_that_reads_them() {
    let outcome = plan("balances", 5);
    assert!(uses(&outcome, "implement-running") > 0, "{}", outcome.plan);
    assert!(gain(&outcome) > 4.5, "{}\n{}", gain(&outcome), outcome.plan);
}

/// The same where votes wait until there are enough of them: those of one key leave together.
#[test]
fn votes_that_are_counted_by_hand_are_split_by_their_key() {
    let outcome = plan("counted", 20);
    assert!(uses(&outcome, "split-by-key") > 0, "{}", outcome.plan);
    assert!(gain(&outcome) > 6.0, "{}\n{}", gain(&outcome), outcome.plan);
}

/// Parts would not tick as often as one tick for all keys does.
#[test]
fn a_tick_that_counts_ticks_stays_whole() {
    assert_eq!(uses(&plan("ages", 5), "split-by-key"), 0);
}

/// What is slow on either side of a tick is done by as many helpers as there are.
#[test]
fn slow_closures_leave_their_tick() {
    let outcome = plan("seals", 10);
    for rule in ["map-across-batch", "stateless-across-all-ticks"] {
        assert!(uses(&outcome, rule) > 0, "{rule}\n{}", outcome.plan);
    }
    assert!(gain(&outcome) > 5.0, "{}\n{}", gain(&outcome), outcome.plan);
}

/// What leaves the tick comes back to it: the message in between is where that cycle is cut.
#[test]
fn a_tick_may_receive_replies_to_its_own_requests() {
    let outcome = plan("echo_tick", 8);
    assert!(gain(&outcome) > 1.5, "{}\n{}", gain(&outcome), outcome.plan);
}

/// Whoever comes back reads the log at home, so that it is written there, whatever else helpers do.
#[test]
fn a_recovered_log_stays_at_the_root() {
    let text = include_str!("../../../tests/simulation/programs/store.ir");
    let outcome = Ask::whole_cores(8).of(text);
    assert!(gain(&outcome) > 5.0, "{}\n{}", gain(&outcome), outcome.plan);
    check(&read(text).0, &outcome.plan, &outcome.certificate).expect("it is a proof");
}
