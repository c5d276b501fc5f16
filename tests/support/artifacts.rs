//! Locates what Cargo builds for tests: the libraries and executables of the workspace, and the cache of generated code.
//!
//! The paths of the former come from Cargo's JSON messages, because they differ between versions of Cargo.

#![allow(dead_code, reason = "each test target uses only some of the functions")]

use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{LazyLock, Mutex, PoisonError};

/// The prefixes of the variables that describe the test's package. Build scripts would run again if they saw them.
const PACKAGE_VARIABLES: [&str; 3] = ["CARGO_PKG_", "CARGO_MANIFEST_", "OUT_DIR"];

/// The name and the path of each library that this test depends on.
static LIBRARIES: LazyLock<Vec<(String, PathBuf)>> = LazyLock::new(|| {
    let mut libraries = Vec::new();
    for artifact in artifacts(&["test", "--no-run", "--test", env!("CARGO_CRATE_NAME")]) {
        let name = artifact["target"]["name"].as_str().expect("a target has a name");
        let files = artifact["filenames"].as_array().into_iter().flatten().filter_map(Value::as_str);
        let files = files.filter(|file| file.ends_with(".rlib") || file.ends_with(std::env::consts::DLL_SUFFIX));
        libraries.extend(files.map(|file| (name.to_string(), file.into())));
    }
    libraries
});

/// Runs Cargo on the workspace, with the settings that have built this test, and returns its `compiler-artifact` messages.
///
/// Cargo compiles only what is missing or stale, unless the test was selected with `-p` or `--features`.
fn artifacts(arguments: &[&str]) -> Vec<Value> {
    let target = Path::new(env!("CARGO_TARGET_TMPDIR")).parent().expect("it is in the target directory");
    let mut cargo = Command::new(env!("CARGO"));
    cargo.current_dir(env!("CARGO_MANIFEST_DIR")).args(arguments).arg("--target-dir").arg(target);
    cargo.args(["--offline", "--workspace", "--message-format=json-render-diagnostics"]);
    cargo.args((!cfg!(debug_assertions)).then_some("--release"));
    for (variable, _) in std::env::vars_os() {
        if PACKAGE_VARIABLES.iter().any(|prefix| variable.to_string_lossy().starts_with(prefix)) {
            cargo.env_remove(variable);
        }
    }
    // Build scripts depend on this variable too, and the runner of `.ci/run` changes it.
    match option_env!("RUSTC_BOOTSTRAP") {
        Some(value) => cargo.env("RUSTC_BOOTSTRAP", value),
        None => cargo.env_remove("RUSTC_BOOTSTRAP"),
    };
    let ended = cargo.output().expect("cargo starts");
    assert!(ended.status.success(), "{cargo:?} failed:\n{}", String::from_utf8_lossy(&ended.stderr));
    let messages = serde_json::Deserializer::from_slice(&ended.stdout).into_iter::<Value>();
    messages.map(|it| it.expect("cargo prints JSON")).filter(|it| it["reason"] == "compiler-artifact").collect()
}

/// Returns the path of the executable `name`, which is built first if it is stale. Cargo builds only those of the package that it tests.
pub fn executable(name: &str) -> PathBuf {
    static FOUND: Mutex<BTreeMap<String, PathBuf>> = Mutex::new(BTreeMap::new());
    let build = || {
        // `--examples` enables the features of dev-dependencies, so the libraries of the tests are reused.
        let artifacts = artifacts(&["build", "--examples", "--bin", name]);
        let path = artifacts.iter().filter(|it| it["target"]["name"] == name).find_map(|it| it["executable"].as_str());
        PathBuf::from(path.expect("cargo names the executable"))
    };
    FOUND.lock().unwrap_or_else(PoisonError::into_inner).entry(name.into()).or_insert_with(build).clone()
}

/// Returns the build cache of `suki-opt` that all tests share.
pub fn cache() -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join("cache")
}

/// Makes `command` build generated code quickly. All users of the [`cache`] need these settings, or else Cargo compiles its
/// dependencies again.
pub fn with_quick_builds(command: &mut Command) -> &mut Command {
    // `.ci/run` sets the last variable to time the tests.
    command.env("CARGO_PROFILE_DEV_DEBUG", "0").env("CARGO_INCREMENTAL", "0").env_remove("RUSTC_BOOTSTRAP")
}

/// Returns the path of a library that this test links, and that no macro uses.
pub fn library(name: &str) -> &'static Path {
    builds(name).next().unwrap_or_else(|| panic!("the test does not depend on `{name}`"))
}

/// Returns the flags with which rustc links `suki`, and the `dependencies` of it that the code names.
pub fn link_flags(dependencies: &[&str]) -> Vec<String> {
    let directories = BTreeSet::from_iter(LIBRARIES.iter().filter_map(|(_, path)| path.parent()));
    let mut flags = Vec::from_iter(directories.iter().map(|directory| format!("-Ldependency={}", directory.display())));
    flags.push(format!("--extern=suki={}", library("suki").display()));
    // Macros may use a second build of a library. The metadata of `suki` has the suffix of the one that it links.
    let metadata = std::fs::read(library("suki").with_extension("rmeta")).expect("a library has metadata");
    let metadata = String::from_utf8_lossy(&metadata);
    let is_linked = |path: &&Path| {
        let stem = path.file_stem().unwrap_or_default().to_string_lossy();
        stem.rsplit_once('-').is_some_and(|(_, suffix)| metadata.contains(suffix))
    };
    for name in dependencies {
        let path = builds(name).find(is_linked).unwrap_or_else(|| panic!("`suki` does not link `{name}`"));
        flags.push(format!("--extern={name}={}", path.display()));
    }
    flags
}

fn builds(name: &str) -> impl Iterator<Item = &'static Path> {
    LIBRARIES.iter().filter(move |(library, _)| library == name).map(|(_, path)| path.as_path())
}
