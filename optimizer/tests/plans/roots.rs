//! Root processes that share a machine with a partition.

use crate::support::plan::{checked, gain, predict};
use crate::support::{cluster, target};
use suki_optimizer::Outcome;

const IDLE: &str = include_str!("../cases/idle_home.ir");

fn shares(outcome: &Outcome) -> bool {
    outcome.plan.locations.iter().any(|location| location.wishes.with_root)
}

#[test]
fn a_timer_needs_no_machine_of_its_own() {
    let (outcome, tuned) = (checked(IDLE, 20), checked(include_str!("../cases/idle_home_by_hand.ir"), 20));
    assert!(shares(&outcome) && gain(&outcome) >= 0.99 * gain(&tuned), "{}\n{}", gain(&outcome), outcome.plan);
    assert_eq!(outcome.after.roles.iter().map(|role| role.machines).collect::<Vec<_>>(), [0, 20]);
}

#[test]
fn the_loads_of_one_machine_add_up() {
    let apart = r#"process server; external clients; helper parts of server[3];
        let moved = clients.input::<u64>("in").send(server).exchange(parts, |x| x.1.clone());
        clients.output("out", moved.map(#[cost_ns(3000)] |x| x));"#;
    let shared = apart.replace("helper parts", "#[with_root] helper parts");
    let [before, after] = [apart, &shared].map(|text| predict(text, &cluster()));
    assert_eq!([before.machines, after.machines], [4, 3]);
    let sum_ns = after.roles[0].load_ns + before.roles[1].load_ns;
    assert!((after.roles[1].load_ns / sum_ns - 1.0).abs() < 0.02, "{before:#?} {after:#?}");
    assert!(after.throughput_per_s < 0.95 * before.throughput_per_s);
    assert_eq!(
        predict(&shared, &target("loopback")),
        predict(apart, &target("loopback")),
        "one box has no machines to share"
    );
}

#[test]
fn sharing_is_monotone_and_within_the_bound() {
    let mut last = 0.0;
    for budget in 5..=30 {
        let Outcome { after, extraction, .. } = checked(IDLE, budget);
        assert!((last..=extraction.bound).contains(&after.throughput_per_s), "{budget}: {after:?} {extraction:?}");
        assert!(after.machines <= budget.into() && extraction.gap < 0.05, "{budget}: {after:?} {extraction:?}");
        last = after.throughput_per_s;
    }
}
