//! Seeded bugs in the interpreter, the checker, the runtime, the physical plan and the planner. The test that `mutants.toml` names must
//! kill each. These tests compile the crates again, so they belong to the tier for releases.

use crate::patch::{Mutant, VARIABLE, all};
use crate::support::root;
use crate::workspace::Workspace;
use libtest_mimic::Trial;

/// The least number of bugs for ordinary tests, and for the differential campaign.
const BUGS_MIN: [usize; 2] = [30, 15];

/// Returns a test for each bug.
pub fn tests() -> impl Iterator<Item = Trial> {
    let mutants =
        Vec::from_iter(all(root()).into_iter().enumerate().filter(|(_, mutant)| !mutant.is_in_generated_code()));
    let differential = mutants.iter().filter(|(_, mutant)| mutant.is_differential()).count();
    assert!(mutants.len() - differential >= BUGS_MIN[0] && differential >= BUGS_MIN[1], "the table has lost bugs");
    mutants.into_iter().map(|(number, mutant)| {
        let check = if mutant.is_differential() { check_generated_programs } else { check_test };
        let module = format!("release::crates::{}", mutant.package().replace(['/', '-'], "_"));
        crate::test(&module, &mutant.bug.clone(), move || check(number, &mutant))
    })
}

/// Checks that the test of a bug passes without it, and fails with it.
fn check_test(number: usize, mutant: &Mutant) {
    let workspace = Workspace::build();
    let clean = workspace.test_of(mutant).output().expect("it has been built");
    let printed = String::from_utf8_lossy(&clean.stdout);
    assert!(printed.contains("test result: ok. 1 passed"), "{} without bugs:\n{printed}", mutant.test);
    let seeded = workspace.test_of(mutant).env(VARIABLE, number.to_string()).output().expect("it has been built");
    assert!(!seeded.status.success(), "{} passes with this bug in {}", mutant.test, mutant.file);
}

/// Checks that generated programs alone kill a bug of the planner.
///
/// `tests/differential` runs on the cases that have a given skeleton or production, until one fails. It may go beyond its fixed seeds,
/// because each change of the grammar gives these other cases.
fn check_generated_programs(number: usize, mutant: &Mutant) {
    assert!(!mutant.only.is_empty(), "the bug names no cases");
    let workspace = Workspace::build();
    for only in &mutant.only {
        let mut command = workspace.test_of(mutant);
        command.env("SUKI_CASES", "0..10000").env(VARIABLE, number.to_string()).env("SUKI_ONLY", only);
        let output = command.output().expect("it has been built");
        let printed = String::from_utf8_lossy(&output.stdout);
        // A case that is no valid program proves nothing.
        let is_killed = printed.lines().any(|line| line.starts_with("seed ") && !line.contains("] invalid: "));
        assert!(is_killed, "the bug in {} survives {only}:\n{printed:.600}", mutant.file);
    }
}
