//! A copy of the crates with all seeded bugs compiled in. The first test builds it, and the others find it built.

use crate::patch::{CRATES, Mutant, all, with_bugs};
use crate::support::{read, root};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The folders that are copied, with the crates that are nested in them.
const FOLDERS: [&str; 9] = [
    "ir",
    "rewrites",
    "cost-model",
    "optimizer",
    "runtime",
    "verification",
    "codegen/physical",
    "codegen/calls",
    TESTS,
];
/// The package that builds the integration tests of these crates.
const TESTS: &str = "tests/planner";
/// The files and the folder outside these crates that they include.
const INCLUDED: ([&str; 5], &str) = (
    [
        "book/src/closures.md",
        "book/src/library.md",
        "examples/paxos.ir",
        "tests/support/checker.rs",
        "tests/support/stopwatch.rs",
    ],
    "tests/errors",
);
/// Optimizing would take longer than the few tests that are run.
const PROFILE: &str = "\n[profile.dev]\nincremental = false\ndebug = false\n";

/// The test executables, by the folder of their crate and the name of their target.
pub struct Workspace(BTreeMap<(String, String), PathBuf>);

impl Workspace {
    /// Brings the copy up to date, and builds what has changed.
    pub fn build() -> Self {
        let (_lock, mutants) = (harness::lock(&workspace().with_extension("lock")), all(root()));
        copy(&mutants);
        Self(build(&mutants))
    }

    /// Returns a command that runs the test that `mutant` names, with no bug switched on.
    pub fn test_of(&self, mutant: &Mutant) -> Command {
        let (target, test) = target_and_test(mutant);
        let folder = match target {
            _ if mutant.is_differential() => "",
            "lib" => mutant.tested_in.as_deref().unwrap_or(mutant.package()),
            _ => TESTS,
        };
        let executable = self.0.get(&(folder.to_string(), target.to_string()));
        let mut command = Command::new(executable.unwrap_or_else(|| panic!("`{folder}` has no test target {target}")));
        command.args(["--include-ignored", "--exact", test]);
        command.current_dir(workspace().join(folder)).env_remove(crate::patch::VARIABLE);
        command
    }
}

fn target_and_test(mutant: &Mutant) -> (&str, &str) {
    mutant.test.split_once("::").unwrap_or_else(|| panic!("{} is no target with a test", mutant.test))
}

fn workspace() -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join("seeded-bugs")
}

fn write(file: &str, content: impl AsRef<[u8]>) {
    let path = workspace().join(file);
    // Untouched files are not compiled again.
    if std::fs::read(&path).ok().as_deref() != Some(content.as_ref()) {
        harness::write(path, content);
    }
}

/// Lists all files below a folder of the repository, by their paths in it. Follows symbolic links.
fn files(folder: &str) -> Vec<String> {
    let (mut found, mut open) = (Vec::new(), vec![folder.to_string()]);
    while let Some(folder) = open.pop() {
        for entry in std::fs::read_dir(root().join(&folder)).expect("it is a folder") {
            let entry = entry.expect("it can be read");
            let path = format!("{folder}/{}", entry.file_name().to_str().expect("names are UTF-8"));
            if entry.path().is_dir() { open.push(path) } else { found.push(path) }
        }
    }
    found
}

fn copy(mutants: &[Mutant]) {
    write("Cargo.toml", manifest());
    let folders = FOLDERS.into_iter().chain([INCLUDED.1]);
    for file in folders.flat_map(files).chain(INCLUDED.0.into_iter().chain(["Cargo.lock"]).map(String::from)) {
        let path = root().join(&file);
        if file.ends_with("/Cargo.toml") {
            write(&file, without_test_crates(&read(&path)));
        } else if file.ends_with(".rs") {
            write(&file, with_bugs(&file, read(&path), mutants));
        } else {
            write(&file, std::fs::read(path).expect("it can be read"));
        }
    }
}

/// Returns the root manifest. Its own package is the differential campaign.
fn manifest() -> String {
    let text = read("Cargo.toml");
    let (head, _) = text.split_once("\n[package]\n").expect("the workspace comes first");
    let members = [&[".", TESTS], &CRATES[..]].concat();
    let line = |line: &str| match line.split_once(" = ") {
        Some((key @ ("members" | "default-members"), _)) => format!("{key} = {members:?}\n"),
        _ => format!("{line}\n"),
    };
    let inherited = ["suki-driver", "suki-ir", "suki-subset", "serde_json", "syn", "mimalloc"]
        .map(|name| format!("{name}.workspace = true\n"));
    format!(
        "{}[package]\nname = \"campaign\"\nedition.workspace = true\n\n\
         [[test]]\nname = \"differential\"\npath = {:?}\n\n[dependencies]\n{}{PROFILE}",
        head.lines().map(line).collect::<String>(),
        root().join("tests/differential/main.rs"),
        inherited.concat()
    )
}

/// Removes our own crates from the dev-dependencies, since not all are copied.
fn without_test_crates(manifest: &str) -> String {
    let (own, tests) = manifest.split_once("[dev-dependencies]\n").unwrap_or((manifest, ""));
    let tests = tests.lines().filter(|line| !line.starts_with("suki-")).map(|line| format!("{line}\n"));
    format!("{own}[dev-dependencies]\n{}", tests.collect::<String>())
}

/// Builds the test targets that the table names. The target folder is its own, so that this blocks no other cargo command.
fn build(mutants: &[Mutant]) -> BTreeMap<(String, String), PathBuf> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.current_dir(workspace()).args(["test", "--no-run", "--offline", "--quiet", "--lib"]);
    cargo.args(["--message-format=json-render-diagnostics", "--target-dir=target"]);
    let here = mutants.iter().filter(|mutant| !mutant.is_in_generated_code());
    let targets: BTreeSet<&str> = here.map(|mutant| target_and_test(mutant).0).collect();
    cargo.args(targets.iter().filter(|name| **name != "lib").flat_map(|name| ["--test", name]));
    let output = cargo.output().expect("cargo can be started");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let printed = String::from_utf8_lossy(&output.stdout);
    let built = printed.lines().filter_map(|line| {
        let artifact: Value = serde_json::from_str(line).ok()?;
        let folder = Path::new(artifact["manifest_path"].as_str()?).parent()?;
        let folder = folder.strip_prefix(workspace()).ok()?.to_str()?;
        let is_lib = artifact["target"]["kind"][0] == "lib";
        let name = if is_lib { "lib" } else { artifact["target"]["name"].as_str()? };
        Some(((folder.to_string(), name.to_string()), PathBuf::from(artifact["executable"].as_str()?)))
    });
    built.collect()
}
