//! Commands that write into a directory lose none of the user's files, and builds stay in the cache.

use crate::support::{Run, fresh, run, without_compiler};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

const MINE: &str = "# mine\n";

/// Runs a command whose last argument is `directory`.
fn write_to(command: &str, directory: &Path) -> Run {
    run(without_compiler("outputs", &Vec::from_iter(command.split(' '))).arg(directory))
}

fn generate(flags: &str, directory: &Path) -> Run {
    write_to(&format!("generate examples/voting.ir {flags}"), directory)
}

fn put(path: &Path) {
    harness::write(path, MINE);
}

fn is_mine(path: &Path) -> bool {
    fs::read_to_string(path).is_ok_and(|text| text == MINE)
}

#[test]
fn the_event_loop_of_a_library_stays() {
    let out = fresh("outputs-library");
    assert_eq!(generate("--as library --max-machines 4", &out).code, 0);
    let files = ["leader/src/main.rs", "client/Cargo.toml", "deploy/Dockerfile", "Cargo.lock"].map(|it| out.join(it));
    files.iter().for_each(|file| put(file));
    let again = generate("--as library --max-machines 8", &out);
    assert!(again.code == 0 && !again.stderr.contains("warning"), "{again:?}");
    generate("--max-machines 8", &out).exits(2, "leader/src/main.rs is not among the generated files");
    assert!(files.iter().all(|file| is_mine(file)));
}

#[test]
fn edited_addresses_stay_and_prevent_another_plan() {
    let out = fresh("outputs-addresses");
    assert_eq!(generate("--max-machines 4", &out).code, 0);
    let (addresses, manifest) = (out.join("deploy/membership.toml"), || fs::read(out.join("manifest.json")).ok());
    put(&addresses);
    generate("--max-machines 4", &out).exits(0, "left as they are: deploy/membership.toml");
    let before = manifest();
    generate("--max-machines 8", &out).exits(2, "deploy/membership.toml has been edited");
    assert!(is_mine(&addresses) && manifest() == before);
    fs::rename(&addresses, out.join("mine.toml")).expect("it exists");
    assert!(generate("--max-machines 8", &out).code == 0 && manifest() != before);
}

#[test]
fn a_workspace_without_a_record_is_generated_again() {
    let out = fresh("outputs-unrecorded");
    assert_eq!(generate("--max-machines 4", &out).code, 0);
    fs::remove_file(out.join(".suki-workspace")).expect("it is recorded");
    put(&out.join("deploy/membership.toml"));
    generate("--max-machines 8", &out).exits(0, "deploy/membership.toml.orig");
    assert!(is_mine(&out.join("deploy/membership.toml.orig")) && !is_mine(&out.join("deploy/membership.toml")));
}

#[test]
fn the_input_is_not_removed_as_obsolete() {
    let out = fresh("outputs-input");
    assert_eq!(generate("--max-machines 4", &out).code, 0);
    let plan = out.join("voting.plan.ir");
    let again = run(without_compiler("outputs", &["generate", "--max-machines", "4"]).args([&plan, &out]));
    assert!(again.code == 0 && plan.exists(), "{again:?}");
}

/// Runs `command`, which must overwrite the user's `file` only after saving a copy, and must then recognize its own version.
#[track_caller]
fn check_backup(command: &str, file: &str) {
    let out = fresh(&format!("outputs-{}", command.split(' ').next().unwrap_or_default()));
    put(&out.join(file));
    write_to(command, &out).exits(0, &format!("{file}.orig"));
    assert!(is_mine(&out.join(format!("{file}.orig"))) && !is_mine(&out.join(file)));
    let again = write_to(command, &out);
    assert!(again.code == 0 && !again.stderr.contains(".orig"), "{again:?}");
}

#[test]
fn a_man_page_of_the_user_is_copied() {
    check_backup("man --dir", "suki-opt.1");
}

#[test]
fn a_key_of_the_user_is_copied() {
    check_backup("certificates examples/voting.ir --out", "client/tls.key");
}

#[test]
fn an_edited_plan_of_the_front_stays() {
    let (out, command) = (fresh("outputs-front"), "pareto examples/voting.ir --max-machines 4 --plans");
    assert_eq!(write_to(command, &out).code, 0);
    let mut files = fs::read_dir(&out).expect("it was written").flatten().map(|entry| entry.path());
    let plan = files.find(|path| path.extension().is_some_and(|it| it == "ir")).expect("there is a plan");
    put(&plan);
    write_to(command, &out).exits(0, "edited files were left as they are");
    assert!(is_mine(&plan));
}

/// A script stands in for Cargo, and fails with the setting that it gets.
#[test]
fn the_build_directory_of_the_user_is_overridden() {
    let directory = fresh("outputs-build-dir");
    let (cargo, cache) = (directory.join("cargo"), directory.join("cache"));
    harness::write(&cargo, "#!/bin/sh\necho \"$CARGO_BUILD_BUILD_DIR\" >\"$0.setting\"; exit 1\n");
    fs::set_permissions(&cargo, fs::Permissions::from_mode(0o755)).expect("it exists");
    let mut command = without_compiler("outputs", &["run", "examples/voting.ir", "--plan", "source"]);
    let ended = run(command.env("CARGO", &cargo).env("SUKI_CACHE", &cache).env("CARGO_BUILD_BUILD_DIR", &directory));
    let setting = fs::read_to_string(cargo.with_extension("setting")).unwrap_or_default();
    assert_eq!(Path::new(setting.trim_end()), cache.join("target"), "{ended:?}");
}
