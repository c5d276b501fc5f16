//! Plans of programs whose turns sync logs, at the shipped prices.

use crate::support::example;
use crate::support::plan::optimized;
use suki_cost_model::{Flush, LogCost, Target};
use suki_optimizer::{Goal, Outcome};

fn plan(name: &str, target: &Target) -> Outcome {
    optimized(&example(name), target, &Goal { flush: Flush::Turn, ..Goal::default() })
}

fn shipped() -> Target {
    Target::shipped("emulated-cluster").expect("it is built in")
}

/// Routing through the root process would balance the load better, but each hop makes all processes sync more often.
#[test]
fn requests_to_the_store_go_directly_to_its_partitions() {
    let Outcome { before, after, plan, .. } = plan("store", &shipped().durable());
    assert!(after.throughput_per_s > 4.0 * before.throughput_per_s, "{plan}");
    assert!(after.latency_ns_p50 < 1.01 * before.latency_ns_p50, "{plan}");
}

/// Records are cheap, and each partition pays for its own syncs. So moving only the logs to partitions would gain little.
#[test]
fn the_coordinator_of_two_phase_commit_counts_votes_at_its_partitions() {
    let Outcome { plan, .. } = plan("two_pc", &shipped());
    let votes = plan.operators.iter().find(|operator| operator.name.as_deref() == Some("yes")).expect("it has votes");
    assert!(plan.parts(votes.op.target().expect("they are sent")) > 1, "{plan}");
}

/// The bound is loose if syncs and calls dominate, so it does not show that the plan is good. The figure is that of the best plan found so far.
#[test]
fn two_phase_commit_is_as_fast_as_the_best_known_plan() {
    let Outcome { after, plan, .. } = plan("two_pc", &shipped());
    assert!(after.throughput_per_s >= 0.99 * 390_341.0, "{}\n{plan}", after.throughput_per_s);
}

/// At a fixed rate of turns, syncs would take nearly all the time of the slower coordinator, and any plan would seem to gain a hundredfold.
#[test]
fn the_gain_of_two_phase_commit_does_not_depend_on_the_speed_of_the_machines() {
    let mut slow = shipped();
    slow.machine.share /= 1.8;
    let [fast, slow] = [shipped(), slow].map(|target| crate::support::plan::gain(&plan("two_pc", &target)));
    assert!((slow / fast - 1.0).abs() < 0.05, "{fast} and {slow}");
}

/// The nodes of the store cost no less than their price, so cheaper logs would leave them too few machines beside the gateways.
#[test]
fn only_a_log_that_is_not_lazy_has_the_lower_price() {
    let message_ns = |attribute: &str| {
        let program = suki_ir::parse(&format!("#[{attribute}] #[rejoin] cluster c[3];")).0;
        let log = LogCost::at(&program, &shipped().durable(), program.location_named("c").unwrap());
        log.unwrap().message_ns(40.0).round()
    };
    assert_eq!(["durable(lazy)", "durable"].map(message_ns), [760.0, 114.0]);
}
