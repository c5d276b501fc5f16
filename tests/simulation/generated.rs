//! Generated code compiles without warnings, and the simulator finds the bugs that `tests/mutants/mutants.toml` seeds in it.

#[path = "../mutants/patch.rs"]
mod patch;

use crate::batch::Target;
use crate::support::{copy_executable, root};
use crate::workspace::Workspace;
use crate::{Simulation, UNCHANGED, files, programs, read, report, violation};
use patch::{Mutant, VARIABLE, with_bugs};
use std::collections::BTreeSet;
use std::path::Path;

/// The lines of generated code for Paxos, without the runtime.
const PAXOS_LINES_MAX: usize = 6_000;

fn check_warnings(name: &str) {
    let file = match name.strip_suffix("_plan") {
        Some(example) => programs(&[&format!("{example}.plan")]),
        None if name == "operators" => programs(&[name]),
        None => files("examples", &[name]),
    };
    let workspace = Workspace::new(&file[0]);
    let files = workspace.generate(suki_codegen::rust, false);
    assert_eq!(files, workspace.generate(suki_codegen::rust, false), "the same program must give the same files");
    workspace.write(&files);
    Target::lock().cargo(&workspace.directory, &["check", "--workspace"]);
    if name.starts_with("paxos") {
        let code = files.iter().filter(|(path, _)| path.ends_with(".rs"));
        let lines: usize = code.map(|(_, text)| text.lines().count()).sum();
        assert!(lines < PAXOS_LINES_MAX, "{name} has {lines} lines");
    }
}

cases!(warnings => check_warnings: [
    operators, kvs, kvs_plan, paxos, paxos_plan, two_pc, two_pc_plan, voting, voting_plan,
]);

/// Checks that the program `name` passes, and that it fails with each seeded bug whose row names this test.
fn check_bugs(name: &str) {
    let flags = ["--seeds", "200", "--shrink", "no"];
    let plain = UNCHANGED.source(name);
    plain.passes(&flags);
    let mutants = patch::all(root());
    let patched = build_with_bugs(name, plain, &mutants);
    patched.passes(&flags);
    let is_missed = |(number, mutant): &(usize, &Mutant)| {
        let mut command = patched.command(&flags);
        mutant.test == test_of(name) && violation(&report(command.env(VARIABLE, number.to_string()))).is_none()
    };
    let missed = mutants.iter().enumerate().filter(is_missed).map(|(_, mutant)| &mutant.bug);
    assert_eq!(Vec::from_iter(missed), [""; 0], "these bugs were not found");
}

cases!(bugs => check_bugs: [operators, voting_plan]);

#[test]
fn all_bugs_in_generated_code_have_a_test() {
    let tests =
        patch::all(root()).into_iter().map(|mutant| mutant.test).filter(|test| test.starts_with("simulation::"));
    assert_eq!(BTreeSet::from_iter(tests), bugs::NAMES.iter().map(|name| test_of(name)).collect());
}

/// Returns the name that the table of seeded bugs has for the test of a program.
fn test_of(name: &str) -> String {
    format!("simulation::generated::bugs::{name}")
}

/// Patches the generated code of the program `name` in the build cache, and links its batch again. The bugs are switched off.
///
/// The next build of the batch restores the files.
fn build_with_bugs(name: &str, plain: Simulation, mutants: &[Mutant]) -> Simulation {
    let workspace = plain.binary.with_file_name("workspace");
    let target = Target::lock();
    let manifest: toml::Table = read(workspace.join("Cargo.toml")).parse().expect("it is a manifest");
    let simulated = Path::new(manifest["dependencies"][&plain.plan]["path"].as_str().expect("it is a path"));
    let own = mutants.iter().filter_map(|mutant| mutant.file.strip_prefix(name)?.strip_prefix('/'));
    for file in BTreeSet::from_iter(own) {
        let path = simulated.with_file_name(file);
        std::fs::write(&path, with_bugs(&format!("{name}/{file}"), read(&path), mutants))
            .expect("the cache is writable");
    }
    target.cargo(&workspace, &["build"]);
    let binary = plain.binary.with_file_name(format!("{name}-with-bugs"));
    copy_executable(&target.path.join("debug/simulation"), &binary);
    Simulation { binary, ..plain }
}
