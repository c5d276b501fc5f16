//! The plan that `run` and `upgrade` choose for a service and for a data directory.
//!
//! The commands run without a compiler. They leave the generated workspace, whose manifest shows the plan.

use crate::support::runs::runner;
use crate::support::{command, fresh, run, scratch, suki_opt, utf8};
use harness::write;
use std::path::{Path, PathBuf};
use std::process::Command;
use suki_codegen::Manifest;

const KVS: &str = "examples/kvs.ir";

/// Returns the manifest of the workspace that `command` generates.
#[track_caller]
fn generated(test: &str, command: &mut Command) -> Manifest {
    let cache = fresh(&format!("serving-{test}-cache"));
    let ended = run(command.env("SUKI_CACHE", &cache).env("CARGO", "/bin/false"));
    let mut manifests =
        std::fs::read_dir(cache).into_iter().flatten().flatten().map(|it| it.path().join("manifest.json"));
    let text = manifests.find_map(|path| std::fs::read_to_string(path).ok());
    serde_json::from_str(&text.unwrap_or_else(|| panic!("{ended:?}"))).expect("it is a manifest")
}

#[track_caller]
fn of_run(test: &str, args: &[&str]) -> Manifest {
    generated(test, &mut runner(args))
}

/// Returns a directory whose plan for three machines has no certificate, as in 0.1.1, and the manifest of that plan.
fn without_certificate(test: &str) -> (PathBuf, Manifest) {
    let (data, plan) =
        (fresh(&format!("serving-{test}")), suki_opt(&[KVS, "--max-machines", "3", "--emit", "ir"]).stdout);
    for (name, text) in [("server-0-0/lock", ""), ("service", "http"), ("plan.ir", &plan)] {
        write(data.join(name), text);
    }
    let manifest = of_run(test, &[utf8(&data.join("plan.ir")), "--plan", "source"]);
    assert!(manifest.instances().count() >= 3);
    (data, manifest)
}

/// The gateway costs far more than these programs, so partitioning them gains nothing on one machine.
#[test]
fn a_service_without_a_budget_is_planned_for_this_machine() {
    let data = fresh("serving-local");
    for file in ["examples/echo.ir", KVS] {
        let served = of_run("local", &[file, "--http", "0", "--data", utf8(&data)]).instances().count();
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        assert!(served <= 1 + cores / 4, "{file}: {served} processes on {cores} cores");
    }
    let count = |flags: &[&str]| of_run("local", &[&[KVS], flags].concat()).instances().count();
    assert!(count(&["--serve", utf8(&data), "--max-machines", "20"]) >= 20);
    assert!(count(&["--serve", utf8(&data), "--target", "emulated-cluster"]) >= 20);
    assert_eq!(count(&["--http", "0", "--max-machines", "1"]), 1);
    assert!(count(&[]) >= 20, "the workload runs on emulated machines");
}

#[test]
fn the_flags_of_a_service_reach_the_planner() {
    let (data, file) = (fresh("serving-flags"), "examples/paxos.ir");
    let planned = |flags: &[&str]| {
        let plan = scratch(
            "serving-flags.ir",
            suki_opt(&[&[file, "--max-machines", "20", "--emit", "ir"], flags].concat()).stdout,
        );
        of_run("flags", &[utf8(&plan), "--plan", "source"]).hash
    };
    let served = of_run("flags", &[file, "--max-machines", "20", "--http", "0", "--data", utf8(&data), "--tls"]).hash;
    assert_eq!(served, planned(&["--gateway", "--durable", "--tls"]));
    assert_ne!(served, planned(&[]));
}

#[test]
fn a_stored_plan_without_a_certificate_is_replaced_by_that_of_a_new_directory() {
    let (data, stored) = without_certificate("replaced");
    let served = |data: &Path, flags: &[&str]| {
        of_run("replaced", &[&[KVS, "--http", "0", "--data", utf8(data)], flags].concat())
    };
    assert_ne!(served(&data, &[]).hash, stored.hash);
    let new = fresh("serving-replaced-new");
    for flags in [&[][..], &["--max-machines", "20"]] {
        assert_eq!(served(&data, flags).hash, served(&new, flags).hash, "{flags:?}");
    }
    assert_eq!(served(&data, &["--plan", "source"]).instances().count(), 1);
}

#[test]
fn upgrade_chooses_like_run_unless_processes_are_started_by_hand() {
    let (data, _) = without_certificate("upgrade");
    let upgraded = |file| generated("upgrade", &mut command(&["upgrade", utf8(&data), file])).hash;
    let run_of = |file| of_run("upgrade", &[file, "--http", "0", "--data", utf8(&data)]).hash;
    assert_eq!(upgraded(KVS), run_of(KVS));
    let other = "examples/voting.ir";
    let served = run_of(other);
    assert_eq!(upgraded(other), served);
    ["plan.ir", "service"].iter().for_each(|name| std::fs::remove_file(data.join(name)).expect("it is there"));
    assert_ne!(upgraded(other), served);
}
