//! The promises of the packages about their dependencies. `tests/packages.sh` builds and installs the packages.

use super::root;
use serde_json::Value;
use std::process::Command;

/// Runs cargo without the network, and returns its output.
fn cargo(args: &[&str]) -> String {
    let mut cargo = Command::new(env!("CARGO"));
    let output = cargo.args(args).args(["--offline", "--locked"]).current_dir(root()).output().expect("cargo starts");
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
    let notes = std::fs::read_to_string(root().join("book/src/releases.md")).expect("it exists");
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
