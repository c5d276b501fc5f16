//! The promises of the packages about their dependencies. `tests/packages.sh` builds and installs the packages.

use super::root;
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

/// Runs cargo, and returns its output. After a plain `cargo test`, it may have to download the dependencies of other members.
fn cargo(args: &[&str]) -> String {
    let mut cargo = Command::new(env!("CARGO"));
    let output = cargo.args(args).arg("--locked").current_dir(root()).output().expect("cargo starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("cargo prints UTF-8")
}

#[test]
fn the_stated_rust_version_suffices_for_all_dependencies() {
    let version = Command::new(env!("CARGO")).arg("-vV").output().expect("cargo starts").stdout;
    let version = String::from_utf8_lossy(&version);
    let host = version.lines().find_map(|line| line.strip_prefix("host: ")).expect("cargo names its host");
    let metadata = cargo(&["metadata", "--format-version", "1", "--filter-platform", host]);
    let metadata: Value = serde_json::from_str(&metadata).expect("it is JSON");
    let packages = metadata["packages"].as_array().expect("it lists packages");
    let minor = |version: &str| version.split('.').nth(1).and_then(|minor| minor.parse::<u32>().ok());
    let stated = env!("CARGO_PKG_RUST_VERSION");
    assert!(packages.len() > 100);
    for package in packages {
        let (name, needed) = (&package["name"], package["rust_version"].as_str());
        if package["source"].is_null() {
            assert_eq!(needed, Some(stated), "{name} states another version");
        }
        assert!(needed.and_then(minor) <= minor(stated), "{name} needs Rust {needed:?}, but we state {stated}");
    }
    let readme = std::fs::read_to_string(root().join("README.md")).expect("it exists");
    assert!(readme.contains(&format!("Rust {stated} ")), "the README does not name Rust {stated}");
}

/// A requirement of an earlier version would let Cargo combine the packages of two releases.
#[test]
fn all_packages_and_the_upgrade_notes_have_one_version() {
    let version = env!("CARGO_PKG_VERSION");
    let metadata = cargo(&["metadata", "--format-version", "1", "--no-deps"]);
    let metadata: Value = serde_json::from_str(&metadata).expect("it is JSON");
    for package in metadata["packages"].as_array().expect("it lists packages") {
        let name = &package["name"];
        assert_eq!(package["version"], version, "{name}");
        let dependencies = package["dependencies"].as_array().expect("it lists dependencies");
        for ours in dependencies.iter().filter(|it| it["path"].is_string() && it["req"] != "*") {
            assert_eq!(ours["req"], format!("^{version}"), "{name} depends on {}", ours["name"]);
        }
    }
    let notes = std::fs::read_to_string(root().join("UPGRADING.md")).expect("it exists");
    assert!(notes.contains(&format!("the current release, {version}.")), "the upgrade notes do not name {version}");
}

#[test]
fn the_compiler_is_installed_without_the_event_loop_and_the_client() {
    let tree = cargo(&["tree", "-p", "suki-opt", "--edges", "normal,build", "--prefix", "none"]);
    let has = |name: &str| tree.lines().any(|line| line.split(' ').next() == Some(name));
    assert_eq!(["suki-runtime-base", "suki-runtime", "suki-runtime-client"].map(has), [true, false, false]);
}

#[test]
fn rust_programs_compile_rustls_only_with_the_tls_feature() {
    let has_rustls = |features: &str| {
        let tree =
            cargo(&["tree", "-p", "suki", "--edges", "normal,build", "--prefix", "none", "--features", features]);
        tree.lines().any(|line| line.starts_with("rustls ") || line.starts_with("ring "))
    };
    assert_eq!([has_rustls(""), has_rustls("tls")], [false, true]);
}

/// Returns each package below the selected members with its features, once for each set of features that it is built with.
fn features(selection: &[&str]) -> BTreeSet<String> {
    let tree = cargo(&[&["tree", "--prefix", "none", "--format", "{p}: {f}"], selection].concat());
    tree.lines().map(|line| line.trim_end_matches(" (*)").to_string()).collect()
}

/// One more feature of a dependency would compile it again, and every crate above it.
#[test]
fn the_commands_of_the_readme_and_the_gate_resolve_equal_features() {
    let package = |line: &String| line.rsplit_once(':').map(|(package, _)| package.to_string());
    let [run, test, all] = [&["--edges", "no-dev"][..], &[], &["--workspace"]].map(features);
    let (binary, tests) = (["-p", "suki-opt", "--edges", "no-dev"], ["-p", "suki-opt", "-p", "suki-planner-tests"]);
    for (first, second, built) in [(&run, &test, binary), (&test, &all, tests)] {
        let built: BTreeSet<_> = features(&built).iter().map(package).collect();
        assert!(built.len() > 100 && first.len() > 100);
        let changed: BTreeSet<_> = first.difference(second).map(package).filter(|it| built.contains(it)).collect();
        let lines: Vec<_> = first.symmetric_difference(second).filter(|it| changed.contains(&package(it))).collect();
        assert!(lines.is_empty(), "enable the missing features in tests/compiled/Cargo.toml: {lines:#?}");
    }
}

/// Cargo does not find the tests of a package that has `autotests = false`.
#[test]
fn every_integration_test_is_the_source_of_one_target() {
    let metadata = cargo(&["metadata", "--format-version", "1", "--no-deps"]);
    let metadata: Value = serde_json::from_str(&metadata).expect("it is JSON");
    let packages = metadata["packages"].as_array().expect("it lists packages");
    let path = |value: &Value| Path::new(value.as_str().expect("it is a path")).canonicalize().expect("it exists");
    let targets = packages.iter().flat_map(|package| package["targets"].as_array().expect("it lists targets"));
    let mut sources: Vec<_> = targets.map(|target| path(&target["src_path"])).collect();
    // These two targets only declare other files as their modules.
    for name in ["language.rs", "checker.rs"] {
        let folder = root().join("tests/planner");
        let text = std::fs::read_to_string(folder.join(name)).expect("it can be read");
        let modules = text.lines().filter_map(|line| line.strip_circumfix("#[path = \"", "\"]"));
        sources.extend(modules.map(|file| folder.join(file).canonicalize().expect("it exists")));
    }
    for package in packages {
        let entries = std::fs::read_dir(path(&package["manifest_path"]).with_file_name("tests"));
        for entry in entries.into_iter().flatten().flatten().map(|entry| entry.path()) {
            let file = if entry.is_dir() { entry.join("main.rs") } else { entry };
            if file.exists() && file.extension().is_some_and(|it| it == "rs") {
                let count = sources.iter().filter(|source| **source == file).count();
                assert_eq!(count, 1, "list {} once, in Cargo.toml or in tests/planner", file.display());
            }
        }
    }
}
