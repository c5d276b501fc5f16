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
