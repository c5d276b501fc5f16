//! The commands of a Rust program that `suki-opt` carries out.

use crate::program::Compiled;
use crate::support::{Run, scratch};

/// Runs the Rust example `begin` with this `suki-opt` and a plan file of its own.
fn begin(test: &str, args: &[&str]) -> Run {
    Compiled::example("suki-begin", scratch(&format!("{test}.plan"), "")).run(args)
}

#[test]
fn the_plan_of_a_rust_program_shows_its_name() {
    let planned = begin("named", &["plan", "--max-machines", "4"]).succeeds();
    let heading = planned.stdout.lines().nth(1).unwrap_or_default();
    assert!(heading.starts_with("begin on ") && !planned.stdout.contains("stdin"), "{}", planned.stdout);
}

#[test]
fn delegated_commands_print_help_without_a_directory() {
    for command in
        ["upgrade", "migrate", "member", "quarantine", "backup", "restore", "state", "deploy", "status", "undeploy"]
    {
        for flag in ["--help", "-h"] {
            begin("delegated", &[command, flag]).prints(0, &[&format!("Usage: suki-opt {command}")]);
        }
    }
}
