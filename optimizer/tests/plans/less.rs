//! Rewrites that send less, and that durable plans must not use.

use crate::checker::optimize;
use crate::support::microbenchmark;
use crate::support::plan::{Ask, uses};

/// After an edit, the state at a sender could withhold elements that the receiver has never had.
#[test]
fn durable_plans_do_not_combine_early() {
    let (ask, source) = (Ask::machines(5), crate::support::read(&microbenchmark("bids")).0);
    // The exclusion does not depend on the time of a sync.
    let mut target = ask.target();
    target.operators.sync_us = Some(0.0);
    let outcome = optimize(&source, &Default::default(), &target.durable(), &ask.goal()).unwrap();
    assert_eq!(uses(&outcome, "combine-early"), 0, "{}", outcome.plan);
}
