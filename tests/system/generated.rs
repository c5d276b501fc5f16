//! The gate runs this test, because it covers the whole path from the source text to real processes.

use crate::support::runs::{check, instances};

#[test]
fn the_plan_of_voting_answers_every_request() {
    let plan = check("voting-plan", &["examples/voting.ir", "--max-machines", "8"]);
    assert_eq!(
        (&plan["program"], &plan["plan"], &plan["flush"]),
        (&"voting".into(), &"optimised".into(), &"turn".into())
    );
    assert!(instances(&plan).len() > 2, "the plan has helpers: {plan}");
}
