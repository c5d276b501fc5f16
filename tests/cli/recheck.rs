//! `recheck` on the `.plan` files in `stored/`, whose plans release 0.1.6 has made.

use crate::support::with_stdin;

/// Returns the plan that a Rust program runs in place of the stored one, and whether a warning says that it is another.
fn recheck(file: &str) -> (String, bool) {
    let run = with_stdin(&["recheck", "stored.plan"], file.as_bytes()).succeeds();
    (run.stdout, run.stderr.contains("is replaced by a new plan"))
}

#[test]
fn a_split_that_lets_a_watermark_overtake_its_data_is_replaced() {
    let stored = include_str!("stored/heartbeats.plan");
    let (plan, is_replaced) = recheck(stored);
    assert!(stored.contains("rule split-handler;") && is_replaced && !plan.contains("#[part("), "{plan}");
}

#[test]
fn a_partitioned_quorum_that_computes_its_own_watermark_is_replaced() {
    let (plan, is_replaced) = recheck(include_str!("stored/majority.plan"));
    assert!(is_replaced && !plan.contains(".replicate("), "{plan}");
}
