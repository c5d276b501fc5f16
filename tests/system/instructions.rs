//! Bounds the instructions of planning and of requests, which other load on a machine does not change. The tests need Valgrind,
//! which `.ci/run` installs.

mod requests;

use crate::support::{root, run};
use std::process::Command;

/// Examples with the instructions that planning them may take: half as many again as it took last.
const PLANNED: [(&str, u64); 2] = [("kvs", 90_000_000), ("voting", 365_000_000)];

/// Counts the instructions of a run.
fn instructions(args: &[&str]) -> u64 {
    let mut command = Command::new("valgrind");
    command.args(["--tool=callgrind", "--callgrind-out-file=/dev/null", env!("CARGO_BIN_EXE_suki-opt")]);
    let said = run(command.args(args).current_dir(root())).stderr;
    let count = said.split("Collected : ").nth(1).and_then(|rest| rest.lines().next()?.trim().parse().ok());
    count.unwrap_or_else(|| panic!("{said}"))
}

#[test]
#[ignore = "slow: plans under Valgrind"]
fn planning_stays_as_fast_as_it_is() {
    for (name, instructions_max) in PLANNED {
        let found = instructions(&[&format!("examples/{name}.ir"), "--emit", "ir"]);
        assert!(found < instructions_max, "{name}: {found} instructions");
        assert!(found > instructions_max / 4, "{name}: {found} instructions: lower the bound");
    }
}
