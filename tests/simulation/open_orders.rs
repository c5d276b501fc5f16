//! The simulator varies the orders that are open within a process, and keeps those that are guaranteed, in generated code.
//!
//! Each program reports the orders that it observes by their numbers. A seeded bug rejects one open order, and must be found.

use crate::batch::Batch;
use crate::{UNCHANGED, programs, violation};

#[test]
fn generated_code_varies_exactly_the_open_orders() {
    let simulation = UNCHANGED.source("open_orders");
    simulation.passes(&["--seeds", "300"]);
    for bug in 1..=9 {
        let flags = ["--seeds", "300", "--mutant", &bug.to_string()];
        let found = simulation.run(&flags);
        assert_eq!(found["violations"][0]["oracle"], "invariant", "bug {bug}: {found}");
        let [steps, shrunk] = [0, 1].map(|at| found["violations"][0]["steps"][at].as_u64());
        assert!(shrunk < steps && shrunk < Some(40), "bug {bug}: {found}");
        assert_eq!(simulation.run(&flags)["violations"], found["violations"], "bug {bug}");
    }
}

/// A process refuses a log whose replay differs from the original turns.
#[test]
fn a_replay_repeats_the_orders() {
    let batch = Batch { name: "durable", flags: "--plan source --durable", files: || programs(&["open_orders"]) };
    let simulation = batch.source("open_orders");
    let flags = ["--seeds", "20", "--durable", "yes", "--level", "processes"];
    let passed = simulation.passes(&flags);
    assert!(passed["faults"]["restart"].as_u64() > Some(0), "{passed}");
    assert!(violation(&simulation.run(&[&flags[..], &["--mutant", "4"]].concat())).is_some());
}
