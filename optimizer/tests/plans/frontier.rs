//! The guarantees of extraction: monotone in the budget, close to its bound, and no worse than the best plans known.

use crate::checker::optimize;
use crate::support::plan::{optimized, within};
use crate::support::search::Search;
use crate::support::{EXAMPLES, cluster, example, read};
use suki_cost_model::{Flush, Profile};
use suki_optimizer::extract::{Task, extract};
use suki_optimizer::limits::MACHINE_GAIN_MIN;
use suki_optimizer::{Failure, Goal, Outcome};

/// Units of workload per second and machines of the best plans known with 20 machines: with one write for each message, and
/// with one write per turn.
const BEST: [(&str, [(f64, u64); 2]); 14] = [
    ("voting", [(18_770.0, 20), (1_497_731.0, 20)]),
    ("two_pc", [(6_312.0, 17), (42_386.0, 20)]),
    ("kvs", [(137_299.0, 20), (12_694_192.0, 20)]),
    ("paxos", [(6_727.0, 20), (192_619.0, 19)]),
    ("echo", [(137_446.0, 20), (13_577_844.0, 20)]),
    ("reliable_broadcast", [(10_916.0, 18), (408_422.0, 18)]),
    ("primary_backup", [(3_491.0, 5), (420_835.0, 7)]),
    ("total_order", [(2_340.0, 4), (286_195.0, 4)]),
    ("word_count", [(9_948.0, 20), (599_425.0, 20)]),
    ("transitive_closure", [(25_582.0, 20), (777_126.0, 20)]),
    ("lock_service", [(6_865.0, 1), (644_970.0, 1)]),
    ("token_ring", [(6_851.0, 3), (192_953.0, 3)]),
    ("cart", [(6_826.0, 3), (378_864.0, 3)]),
    ("gossip_membership", [(6_864.0, 4), (646_011.0, 4)]),
];

fn plan(name: &str, goal: Goal) -> Outcome {
    optimized(&example(name), &cluster(), &goal)
}

#[test]
#[ignore = "slow: plans many or large programs"]
fn plans_are_as_good_as_the_best_known() {
    let merit = |per_s: f64, machines: u64| per_s / (1.0 + MACHINE_GAIN_MIN).powi(machines as i32);
    let mut worse = Vec::new();
    for (name, best) in BEST {
        for (flush, (per_s, machines)) in [Flush::Each, Flush::Turn].into_iter().zip(best) {
            let Outcome { before, after, .. } = plan(name, Goal { flush, ..Goal::default() });
            assert!(after.throughput_per_s >= before.throughput_per_s, "{name} {flush}");
            if merit(after.throughput_per_s, after.machines) < 0.99 * merit(per_s, machines) {
                worse.push(format!("{name} {flush}: {:.0}/s with {}", after.throughput_per_s, after.machines));
            }
        }
    }
    assert_eq!((worse, BEST.len()), (Vec::new(), EXAMPLES.len()));
}

/// These plans need two locations to grow at once.
#[test]
#[ignore = "slow: plans many or large programs"]
fn paxos_reaches_each_known_step() {
    for (machines, per_s) in [(15, 121_000.0), (18, 169_000.0), (19, 192_000.0), (20, 192_000.0), (33, 327_000.0)] {
        let found = plan("paxos", within(machines)).after.throughput_per_s;
        assert!(found >= per_s, "{found} with {machines} machines");
    }
}

#[test]
#[ignore = "slow: plans Paxos with 23 budgets"]
fn paxos_is_within_ten_percent_of_its_bound_at_every_budget() {
    let gaps = (8..=30).map(|budget| (budget, plan("paxos", within(budget)).extraction.gap));
    assert_eq!(Vec::from_iter(gaps.filter(|(_, gap)| *gap > 0.1)), []);
}

/// The fused fault domain is too large for the dynamic program, so its locations are also solved one by one.
#[test]
#[ignore = "slow: plans many or large programs"]
fn colocated_paxos_is_faster_than_separate() {
    let colocate = vec![["proposers", "acceptors", "replicas"].map(String::from).to_vec()];
    let [fused, separate] = [Goal { colocate, ..within(15) }, within(15)].map(|goal| plan("paxos", goal).after);
    assert!(fused.throughput_per_s >= 1.15 * separate.throughput_per_s, "{fused:?}\n{separate:?}");
}

/// With 57 machines, a plan without relays comes within 5 % of the best one, but is slower than the plan for 56.
#[test]
fn avoiding_a_relay_does_not_lower_the_throughput_of_a_larger_budget() {
    let [fewer, more] = [56, 57].map(|budget| plan("reliable_broadcast", within(budget)).after.throughput_per_s);
    assert!(more >= fewer, "{more} after {fewer}");
}

/// Plans an example with every budget, and checks that throughput never falls and never exceeds its bound.
fn check_monotone(name: &str, budget_max: u32) {
    let (program, target) = (read(&example(name)).0, cluster());
    let mut last = 0.0;
    for budget in 1..=budget_max {
        let Outcome { after, extraction, .. } = match optimize(&program, &Profile::default(), &target, &within(budget))
        {
            Err(Failure::Budget { .. }) if last == 0.0 => continue,
            planned => planned.expect("a plan"),
        };
        assert!(after.throughput_per_s >= last, "{name} with {budget}: {} after {last}", after.throughput_per_s);
        assert!(after.throughput_per_s <= extraction.bound, "{name} with {budget}: {extraction:?}");
        assert!(after.machines <= budget.into(), "{name} with {budget}");
        last = after.throughput_per_s;
    }
    assert!(last > 0.0, "{name} has no plan");
}

#[test]
#[ignore = "slow: plans many or large programs"]
fn throughput_never_falls_with_the_budget() {
    ["paxos", "kvs", "word_count"].into_iter().for_each(|name| check_monotone(name, 20));
}

#[test]
#[ignore = "slow: plans every example with 64 budgets"]
fn throughput_of_every_example_never_falls_with_the_budget() {
    EXAMPLES.into_iter().chain(["documents"]).for_each(|name| check_monotone(name, 64));
}

/// Returns the gap of the fastest plan with the default effort, and the number of labels and ways that the search looked at.
///
/// Syncs are free here. With them, the plan of `two_pc` is 29 % below its bound, and `turns.rs` compares it with the best known one.
fn fastest(text: &str, machines: u32) -> (f64, u64) {
    let mut search = Search::of(text, "emulated-cluster", machines, &[]);
    (search.flush, search.sends_once, search.target.runtime.sync_cpu_ns) = (Flush::Turn, true, 0.0);
    search.with(|relaxation, _| {
        let found = extract(relaxation, &Task { exact_work_max: 0, ..Task::THROUGHPUT }).expect("a plan");
        (1.0 - found.score.per_s / found.bound, relaxation.work())
    })
}

#[test]
#[ignore = "slow: plans every example"]
fn the_fastest_plan_is_within_five_percent_of_its_bound() {
    let examples = EXAMPLES.into_iter().chain(["documents"]).map(|name| (name, fastest(&example(name), 20).0));
    let cycle = ("bound_cycle", fastest(include_str!("../bounds/bound_cycle.ir"), 6).0);
    let loose: Vec<_> = examples.chain([cycle]).filter(|(_, gap)| !(-1e-9..=0.05).contains(gap)).collect();
    assert_eq!(loose, []);
}

/// The domains are solved once, so the steps for all budgets cost little more than those for one.
#[test]
fn all_budgets_of_paxos_take_bounded_work() {
    let [one, all] = [20, 64].map(|machines| fastest(&example("paxos"), machines).1);
    assert!(all < 3 * one && all < 2_000_000, "{one} for 20 machines, {all} for 64");
}

#[test]
fn the_optimizer_has_at_most_twenty_limits() {
    let count = include_str!("../../src/limits.rs").matches("pub const ").count();
    assert!(count <= 20, "{count} limits");
}

#[test]
fn a_thorough_search_tightens_the_bound() {
    let mut is_tighter = false;
    for name in ["primary_backup", "total_order", "token_ring"] {
        let [default, thorough] = [false, true].map(|prove| plan(name, Goal { prove, ..within(20) }).extraction.bound);
        assert!(thorough <= default, "{name}: {thorough} after {default}");
        is_tighter |= thorough < default;
    }
    assert!(is_tighter);
}
