//! The simulator varies the orders that are open within a process, and keeps those that are guaranteed, in generated code.
//!
//! Each program reports the orders that it observes by their numbers. A seeded bug rejects one open order, and must be found.

use crate::support::root;
use crate::{built, shown, violation};

#[test]
#[ignore = "slow: builds and simulates a program"]
fn generated_code_varies_exactly_the_open_orders() {
    let simulation = &built(&[root().join("tests/simulation/programs/open_orders.ir")], "open-orders")[0];
    assert_eq!(violation(&shown(simulation, &["--seeds", "300"])), None);
    for bug in 1..=9 {
        let flags = ["--seeds", "300", "--mutant", &bug.to_string()];
        let found = shown(simulation, &flags);
        assert_eq!(found["violations"][0]["oracle"], "invariant", "bug {bug}: {found}");
        let [steps, shrunk] = [0, 1].map(|at| found["violations"][0]["steps"][at].as_u64());
        assert!(shrunk < steps && shrunk < Some(40), "bug {bug}: {found}");
        assert_eq!(shown(simulation, &flags)["violations"], found["violations"], "bug {bug}");
    }
}

/// A process refuses a log whose replay differs from the original turns.
#[test]
#[ignore = "slow: builds and simulates a program"]
fn a_replay_repeats_the_orders() {
    let file = root().join("tests/simulation/programs/open_orders.ir");
    let simulation = &crate::built_as("source", &["--durable"], &[file], "open-orders-durable")[0];
    let flags = ["--seeds", "20", "--durable", "yes", "--level", "processes"];
    let passed = shown(simulation, &flags);
    assert_eq!(violation(&passed), None);
    assert!(passed["faults"]["restart"].as_u64() > Some(0), "{passed}");
    assert!(violation(&shown(simulation, &[&flags[..], &["--mutant", "4"]].concat())).is_some());
}
