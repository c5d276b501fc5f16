//! Seeded bugs in what everything else is checked by, or runs on: the reference interpreter, the certificate checker, the
//! runtime, the physical plan. Each is killed by the test that `mutants.toml` names, which passes without it.
//!
//! Bugs of generated code are in the same table; `codegen/tests/simulation` switches them on.

mod patch;
mod planner;
mod workspace;

use patch::{Mutant, VARIABLE, all};
use std::collections::BTreeSet;
use std::fmt::Write;
use std::path::Path;
use workspace::test_of;

/// The crates whose bugs are looked for here.
const CRATES: [&str; 7] = [
    "verification/semantics",
    "runtime",
    "runtime/base",
    "runtime/client",
    "verification/simulator",
    "verification",
    "codegen/physical",
];
/// Bugs that all of them have at least.
const BUGS_MIN: usize = 30;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn read(path: &Path) -> String {
    std::fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn is_here(mutant: &Mutant) -> bool {
    CRATES.contains(&mutant.package()) && !planner::is_here(mutant)
}

fn target_and_test(mutant: &Mutant) -> (&str, &str) {
    mutant.test.split_once("::").unwrap_or_else(|| panic!("{} is no target with a test", mutant.test))
}

#[test]
#[ignore = "slow: builds these crates again"]
fn seeded_bugs_are_killed() {
    let all = all(root());
    let count = all.iter().filter(|mutant| is_here(mutant)).count();
    assert!(count >= BUGS_MIN, "{count} bugs");
    let mut faults = Vec::new();
    let mut passed = BTreeSet::new();
    for (number, mutant) in all.iter().enumerate().filter(|(_, mutant)| is_here(mutant)) {
        let folder = mutant.package();
        let run = |bug: Option<usize>| {
            test_of(mutant).envs(bug.map(|bug| (VARIABLE, bug.to_string()))).output().expect("it has been built")
        };
        if passed.insert((folder, &mutant.test)) {
            let said = String::from_utf8_lossy(&run(None).stdout).into_owned();
            assert!(said.contains("test result: ok. 1 passed"), "{folder}: {} without bugs:\n{said}", mutant.test);
        }
        if run(Some(number)).status.success() {
            faults.push(format!("{}: {}: {} passes", mutant.file, mutant.bug, mutant.test));
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

/// A patch that no longer applies would otherwise show only in the slow tests.
#[test]
fn every_patch_applies() {
    let all = all(root());
    for mutant in all.iter().filter(|mutant| is_here(mutant) || planner::is_here(mutant)) {
        let text = read(&root().join(&mutant.file));
        assert_ne!(patch::with_bugs(&mutant.file, text.clone(), &all), text, "{}", mutant.file);
    }
}

/// `SUKI_BLESS=1` regenerates the table.
#[test]
fn the_readme_lists_every_bug() {
    let mut rows = String::new();
    for Mutant { file, bug, test, .. } in all(root()) {
        let _ = writeln!(rows, "| `{file}` | {bug} | `{test}` |");
    }
    let path = root().join("tests/mutants/README.md");
    let page = read(&path);
    let head = "| file | bug | killed by |\n| --- | --- | --- |\n";
    let start = page.find(head).expect("the page has the table") + head.len();
    let end = start
        + page[start..].split_inclusive('\n').take_while(|line| line.starts_with('|')).map(str::len).sum::<usize>();
    if std::env::var_os("SUKI_BLESS").is_some() {
        std::fs::write(&path, format!("{}{rows}{}", &page[..start], &page[end..])).expect("it can be written");
        return;
    }
    assert_eq!(&page[start..end], rows, "README.md is outdated: SUKI_BLESS=1 cargo test --test mutants");
}
