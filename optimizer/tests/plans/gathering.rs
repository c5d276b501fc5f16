//! Barriers that gather partial results.

use crate::support::plan::{assert_gains, assert_refused, named, planned};
use crate::support::read;
use suki_ir::Program;
use suki_ir::barrier::Gathered;
use suki_optimizer::Outcome;

const TOTALS: &str = include_str!("../cases/totals.ir");

#[test]
fn totals_and_aggregates_of_tables_are_gathered() {
    let outcome = assert_gains(TOTALS, 12.0);
    assert!(Gathered::all(&outcome.plan).next().is_some(), "{}", outcome.plan);
    let operators = |program: &Program| program.operators.len();
    assert_eq!(operators(&outcome.plan.without_placement()), operators(&read(TOTALS).0));
}

#[test]
fn other_wirings_are_refused() {
    let Outcome { plan, certificate, .. } = planned(TOTALS, false);
    let mut leaking = plan.clone();
    leaking.operators[named(&plan, "totals").index()].inputs = vec![named(&plan, "barrier_merged")];
    assert_refused(&read(TOTALS).0, &leaking, &certificate, "not wired correctly");
}
