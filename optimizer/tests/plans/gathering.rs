//! Barriers that gather partial results.

use crate::composition::assert_gains;
use crate::sequences::planned;
use crate::support::plan::named;
use crate::support::read;
use suki_ir::Program;
use suki_ir::barrier::Gathered;
use suki_optimizer::Outcome;
use suki_verification::check;

const TOTALS: &str = include_str!("../cases/totals.ir");

fn gathers(outcome: &Outcome) -> bool {
    Gathered::all(&outcome.plan).next().is_some()
}

#[test]
fn totals_and_aggregates_of_tables_are_gathered() {
    let outcome = assert_gains(TOTALS, 12.0);
    assert!(gathers(&outcome), "{}", outcome.plan);
    let operators = |program: &Program| program.operators.len();
    assert_eq!(operators(&outcome.plan.without_placement()), operators(&read(TOTALS).0));
}

#[test]
fn other_wirings_are_refused() {
    let Outcome { plan, certificate, .. } = planned(TOTALS, false);
    let refuses = |plan: &Program, reason: &str| {
        let refusals = check(&read(TOTALS).0, plan, &certificate).expect_err(reason);
        assert!(refusals.iter().any(|it| it.to_string().contains(reason)), "{refusals:#?}\n{plan}");
    };
    let mut leaking = plan.clone();
    leaking.operators[named(&plan, "totals").index()].inputs = vec![named(&plan, "barrier_merged")];
    refuses(&leaking, "not wired correctly");
}
