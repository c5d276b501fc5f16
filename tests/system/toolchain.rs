//! Builds under the user's Cargo configuration.

use crate::support::runs::cache;
use crate::support::{command, fresh, run};
use harness::write;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Replies whether panics unwind, and whether an overflow is one. `sum` follows the setting of the crate into which it is inlined.
const PROGRAM: &str = r#"process server;
external clients;
let numbers = clients.input::<u8>("n").send(server);
clients.output("out", numbers.map(|(client, n)| (client, (cfg!(panic = "unwind"), panics(|| n - 4) && panics(|| [n, 255].into_iter().sum())))));
fn panics(compute: impl FnOnce() -> u8) -> bool { suki_runtime::poison::catch(compute).is_none() }
"#;

/// Returns a directory with the program and its script.
fn project(name: &str) -> PathBuf {
    let folder = fresh(name);
    write(folder.join("settings.ir"), PROGRAM);
    write(folder.join("script"), r#"{"port": "n", "value": 3}"#);
    folder
}

fn runner(folder: &Path, cache: &Path) -> Command {
    let mut command = command(&["run", "settings.ir", "--plan", "source", "--build", "dev", "--script", "script"]);
    command.current_dir(folder).env("SUKI_CACHE", cache);
    command
}

#[test]
fn a_global_profile_does_not_change_panics() {
    let mut runner = runner(&project("toolchain-profile"), &cache());
    let ran = run(runner.env("CARGO_PROFILE_DEV_PANIC", "abort").env("CARGO_PROFILE_DEV_OVERFLOW_CHECKS", "false"));
    assert!(ran.code == 0 && ran.stdout.contains("[true,true]"), "{ran:?}");
}

#[test]
fn a_release_build_checks_for_overflow() {
    let mut command = command(&["run", "settings.ir", "--plan", "source", "--build", "release", "--script", "script"]);
    let ran = run(command.current_dir(project("toolchain-release")).env("SUKI_CACHE", cache()));
    assert!(ran.code == 0 && ran.stdout.contains("[true,true]"), "{ran:?}");
}

/// Panics unwind in the profiles `dev` and `release`, so only a hook can end the executable.
#[test]
fn a_panic_aborts_the_load_driver() {
    let folder = project("toolchain-abort");
    let workload = r#"
        struct Witness;
        impl Drop for Witness { fn drop(&mut self) { panic!("the stack was unwound") } }
        fn fail() -> u8 { let _witness = Witness; panic!("no request") }
        workload { drive("n", |_, _| fail()); }"#;
    // A program with guards would unwind.
    let program =
        format!("{PROGRAM}{workload}").replace("suki_runtime::poison::catch(compute).is_none()", "compute() == 0");
    write(folder.join("settings.ir"), program);
    let mut runner = command(&["run", "settings.ir", "--plan", "source", "--build", "dev", "--requests", "1"]);
    for backtrace in ["0", "1"] {
        let ran = run(runner.current_dir(&folder).env("SUKI_CACHE", cache()).env("RUST_BACKTRACE", backtrace));
        assert!(ran.code != 0 && ran.stderr.contains("no request") && !ran.stderr.contains("unwound"), "{ran:?}");
    }
}

#[test]
fn a_missing_linker_is_named() {
    let folder = project("toolchain-linker");
    run(runner(&folder, &folder.join("cache")).env("CARGO_BUILD_RUSTFLAGS", "-Clinker=no-such-linker"))
        .exits(2, "linker `no-such-linker` not found");
}

/// With an empty `CARGO_HOME`, the build reaches the linker only if it has found the vendored crates.
#[test]
fn vendored_sources_of_the_project_are_used() {
    let folder = project("toolchain-vendor");
    let offline = || {
        let mut runner = runner(&folder, &folder.join("cache"));
        runner.env("CARGO_HOME", folder.join("home")).env("CARGO_NET_OFFLINE", "true");
        run(runner.env("CARGO_BUILD_RUSTFLAGS", "-Clinker=no-such-linker"))
    };
    offline().exits(2, "\"Without a network\"");

    run(command(&["settings.ir", "--emit", "rust=code"]).current_dir(&folder).env("SUKI_CACHE", cache())).succeeds();
    let mut vendor = Command::new(env!("CARGO"));
    vendor.args(["vendor", "--respect-source-config", "--manifest-path", "code/Cargo.toml"]);
    let vendored = run(vendor.current_dir(&folder)).succeeds();
    write(folder.join(".cargo/config.toml"), vendored.stdout);
    let ran = offline();
    assert!(ran.stderr.contains("linker `no-such-linker` not found"), "{ran:?}");
    std::fs::remove_dir_all(folder).expect("it is ours");
}
