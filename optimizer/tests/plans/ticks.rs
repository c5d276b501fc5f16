//! Operators that move out of tick groups, partitioned tick groups, and the throughput that they gain.

use crate::sequences::{plan, program};
use crate::support::plan::{gain, helpers, operators_at, uses};
use suki_ir::Op;

/// The copies for the replicas are made, and sent, by a helper: the sequencer sends each order once.
#[test]
fn fan_out_leaves_its_tick() {
    let outcome = plan(&program("sequencer"), 12);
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
    let outcome = plan(&program("alarms"), 2);
    assert!(uses(&outcome, "filter-across-batch") > 0, "{}", outcome.plan);
    let gauge = outcome.plan.location_named("gauge").expect("it stays");
    assert_eq!(operators_at(&outcome, gauge, |op| matches!(op, Op::Filter(_))).len(), 1, "{}", outcome.plan);
}
