//! Runs generated programs, and checks that they leave no file or process behind. All tests share one build cache.

use super::{Run, WAITING, command, scratch};
use harness::{Child, run_cleanly};
use serde_json::Value;
use std::path::Path;
use std::process::Command;

pub use super::artifacts::cache;
pub use harness::wait_until;

/// Returns a command of `suki-opt` that uses the shared cache.
pub fn cached(args: &[&str]) -> Command {
    let mut command = command(args);
    command.env("SUKI_CACHE", cache());
    command
}

/// Runs a [`cached`] command to its end.
pub fn tool(args: &[&str]) -> Run {
    harness::run(&mut cached(args))
}

/// Returns the command `suki-opt run` with a fixed seed, the quickest build and the shared cache.
pub fn runner(args: &[&str]) -> Command {
    cached(&[&["run", "--build", "dev", "--seed", "1"], args].concat())
}

/// Starts a command, and returns when it waits for the lock on `folder`. Its standard error goes to the scratch file `log`.
pub fn start_until_locked(command: &mut Command, folder: &Path, log: &str) -> Child {
    let log = scratch(log, "");
    let mut child = Child::start(command.stderr(std::fs::File::create(&log).expect("it exists")));
    wait_until("the wait for the lock", || {
        let text = std::fs::read_to_string(&log).expect("it exists");
        assert!(child.status().is_none(), "it has not waited: {text}");
        text.contains(&format!("{WAITING}{},", folder.display()))
    });
    child
}

/// Runs a program, and checks that it leaves nothing behind, however it ends.
#[track_caller]
pub fn tried(args: &[&str]) -> Run {
    run_cleanly(runner(args).args(["--message-format", "json"]))
}

/// Runs a program, which must succeed, and returns its report.
#[track_caller]
pub fn ran(args: &[&str]) -> Value {
    tried(args).succeeds().json()
}

/// Checks that a load driver reports replies, and exactly one correct reply to each request.
#[track_caller]
pub fn assert_all_answered(report: &Value, context: &str) {
    let faults = ["lost", "duplicated", "wrong"].map(|count| report[count].as_u64());
    assert!(faults == [Some(0); 3] && report["replies"].as_u64() > Some(0), "{report}\n{context}");
}

/// Runs a program for 2,000 requests, checks its report, and returns it.
#[track_caller]
pub fn check(name: &str, args: &[&str]) -> Value {
    let report = ran(&[&["--requests", "2000"], args].concat());
    assert_all_answered(&report, name);
    assert_eq!(report["replies"], 2_000, "{name}");
    assert!(report["throughput_per_s"].as_f64() > Some(0.0), "{report}");
    assert!(report["latency_ns"]["p50"].as_u64() > Some(0), "{report}");
    assert!(report["latency_ns"]["p99"].as_u64() >= report["latency_ns"]["p50"].as_u64(), "{report}");
    for role in report["roles"].as_array().expect("it has roles") {
        assert!(role["name"].is_string() && role["instances"].as_u64() > Some(0), "{role}");
        for field in ["cpu_ns_per_command", "syscalls_per_command", "bytes_per_command"] {
            // What a plan has emptied only waits.
            assert!(role[field].as_f64() >= Some(0.0), "{role}");
        }
    }
    report
}

pub fn instances(report: &Value) -> Vec<(String, u64)> {
    let roles = report["roles"].as_array().expect("it has roles");
    let one =
        |role: &Value| (role["name"].as_str().unwrap_or("?").to_string(), role["instances"].as_u64().unwrap_or(0));
    roles.iter().map(one).collect()
}
