//! A location gets as many unpartitioned helpers as its sequential stages need.

use crate::support::plan::{checked, gain, helpers};
use suki_optimizer::Stop;

/// Returns a stage without a key that costs `us` microseconds.
fn stage(number: usize, us: u64) -> String {
    format!(
        ".scan(|| {number}u64, #[cost_ns({us}_000)] |state, (c, n), out| {{ *state = state.wrapping_mul(3) ^ n; out.push((c, *state)); }})"
    )
}

fn stages(costs_us: &[u64]) -> String {
    costs_us.iter().enumerate().map(|(number, us)| stage(number, *us)).collect()
}

/// Returns a program that passes its requests, in their order of arrival, through `operators`.
fn pipeline(operators: &str) -> String {
    format!(
        r#"process p; process q; external clients;
        let out: (ClientId, u64) = clients.input::<u64>("in").send(p).arrival_order(){operators};
        clients.output("out", out);"#
    )
}

#[test]
fn the_gain_follows_the_budget_up_to_the_slowest_stage() {
    let text = pipeline(&stages(&[20; 6]));
    for (machines, used, least) in [(2, 2, 1.9), (3, 3, 2.8), (5, 3, 2.8), (6, 6, 5.4), (20, 6, 5.4)] {
        let outcome = checked(&text, machines);
        assert!(
            outcome.after.machines <= used + 1 && gain(&outcome) >= least,
            "{machines}: {}\n{}",
            gain(&outcome),
            outcome.plan
        );
    }
}

#[test]
fn cheap_stages_share_a_helper() {
    let outcome = checked(&pipeline(&stages(&[10, 10, 10, 30, 15, 15, 30])), 20);
    assert!(helpers(&outcome.plan).len() == 3 && gain(&outcome) > 3.7, "{}\n{}", gain(&outcome), outcome.plan);
}

#[test]
fn the_bound_allows_for_more_helpers() {
    let outcome = checked(&pipeline(&stages(&[20; 6])), 5);
    assert!(outcome.extraction.stop != Stop::Optimal && outcome.extraction.gap > 0.3, "{:?}", outcome.extraction);
}

#[test]
fn two_locations_are_divided_at_once() {
    let outcome = checked(&pipeline(&format!("{0}.send(q){0}", stages(&[20; 4]))), 8);
    assert!(gain(&outcome) > 3.6, "{}\n{}", gain(&outcome), outcome.plan);
}

#[test]
fn partitions_serve_a_pipeline() {
    let map = ".unordered().map(#[cost_ns(100_000)] |(c, n)| (c, n ^ 1))";
    let outcome = checked(&pipeline(&(stages(&[20; 5]) + map)), 12);
    assert!(gain(&outcome) > 8.5, "{}\n{}", gain(&outcome), outcome.plan);
}

/// The last two scans get both results of the `flat_map` together, so they stay in its process or get them in one message.
#[test]
fn stages_do_not_separate_siblings() {
    let twice = ".unordered().flat_map(|it| [it, it]).arrival_order()";
    let outcome = checked(&pipeline(&format!("{}{twice}{}", stages(&[20; 4]), stages(&[5; 2]))), 12);
    assert!(gain(&outcome) > 3.5, "{}\n{}", gain(&outcome), outcome.plan);
}
