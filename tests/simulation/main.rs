//! Every example, as written and as planned, under seeds and faults; and seeded bugs, which must be found.
//!
//! Simulations are built once, in the cache that all tests of generated code share. `SUKI_BLESS=1` writes the table of the
//! book anew. A long campaign: `SUKI_SEEDS=1000000 cargo test --release --test simulation long_campaign -- --ignored`.

mod audit;
mod examples;
mod guards;
mod mutants;
mod open_orders;
mod soundness;
#[path = "../support/mod.rs"]
mod support;
mod traces;

use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, PoisonError};
use support::runs::cache;
use support::{command, copy_executable, root, run};

/// What builds write into is shared: one at a time.
static BUILDS: Mutex<()> = Mutex::new(());

/// The flag for an optimized build, which pays off only in long campaigns.
const RELEASE: &str = "--build=release";

/// One of the programs that were built together.
struct Simulation {
    /// The file of the program.
    program: String,
    binary: PathBuf,
    /// What the binary calls it.
    plan: String,
}

/// Rare things happen soon.
fn options(files: &[PathBuf]) -> &'static [&'static str] {
    // `multipaxos` has none of these constants.
    let names = || files.iter().map(|file| file.display().to_string()).filter(|file| !file.contains("multipaxos"));
    let any = |name: &str| names().any(|file| file.contains(name));
    match (any("bugs-paxos"), any("paxos") || any("audited-")) {
        // All requests meet in one log, where bugs are found soon.
        (true, _) => &["--set", "SHARDS=1", "--set", "CHECKPOINT_SLOTS=4", "--set", "PIECE_BYTES=64"],
        (_, true) => &["--set", "SHARDS=2", "--set", "CHECKPOINT_SLOTS=4", "--set", "PIECE_BYTES=64"],
        _ => &[],
    }
}

/// Keeps audited programs at the level of elements, because their ghost state follows the order in which that starts nodes.
fn level(program: &str) -> &'static [&'static str] {
    if program.contains("audited-") || program.contains("bugs-") { &["--level", "elements"] } else { &[] }
}

/// Who may crash.
fn survives(program: &str) -> &'static [&'static str] {
    if program.contains("bugs-paxos.plan") {
        // This plan has a simpler Paxos than the library, whose leader stays even if it is cut off.
        const FAULTS: &str = "crash,delay,drift,partition,pause,reset";
        &["--survives", "proposers=1", "--survives", "acceptors=1", "--survives", "replicas=1", "--faults", FAULTS]
    } else if program.contains("multipaxos") {
        &["--survives", "proposers=1", "--survives", "acceptors=1", "--survives", "learners=1"]
    } else if ["paxos", "documents", "settings", "locks", "rosters"].iter().any(|name| program.contains(name)) {
        &["--survives", "proposers=1", "--survives", "acceptors=1", "--survives", "replicas=1"]
    } else if program.contains("who_leads") || is_store(program) {
        &["--survives", "nodes=1"]
    } else {
        &[]
    }
}

/// Checks whether a file is `examples/store.ir`, its plan, or a copy with seeded bugs or invariants.
fn is_store(program: &str) -> bool {
    ["examples/store.", "golden/store.", "bugs-store.", "audited-store."].iter().any(|name| program.contains(name))
}

/// The command with this cache.
fn simulate(files: &[PathBuf], more: &[&str]) -> Command {
    let mut args = vec!["simulate"];
    args.extend(files.iter().map(|file| file.to_str().expect("it is UTF-8")));
    if !more.contains(&RELEASE) {
        args.extend(["--build", "dev"]);
    }
    args.extend(more);
    args.extend(options(files));
    args.extend(level(&format!("{files:?}")));
    let mut command = command(&args);
    command.env("SUKI_CACHE", cache());
    command
}

/// Builds the simulations of programs as they are written; the binary that has them all is kept as `name`.
fn built(files: &[PathBuf], name: &str) -> Vec<Simulation> {
    built_as("source", &[], files, name)
}

/// The same of the plans that are found with the flags `more`.
fn built_as(plan: &str, more: &[&str], files: &[PathBuf], name: &str) -> Vec<Simulation> {
    built_ending_with(0, plan, more, files, name)
}

/// Builds simulations whose first seed ends with this exit `code`.
fn built_ending_with(code: i32, plan: &str, more: &[&str], files: &[PathBuf], name: &str) -> Vec<Simulation> {
    let _turn = BUILDS.lock().unwrap_or_else(PoisonError::into_inner);
    let built = run(&mut simulate(files, &[&["--plan", plan, "--seeds", "1", "--faults", "none"], more].concat()));
    assert_eq!(built.code, code, "{name}: {built:?}");
    let binary = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}-simulation"));
    let _ = std::fs::remove_file(&binary);
    let profile = if more.contains(&RELEASE) { "release" } else { "debug" };
    copy_executable(&cache().join("target").join(profile).join("simulation"), &binary);
    let simulation = |(number, file): (usize, &PathBuf)| Simulation {
        program: file.display().to_string(),
        binary: binary.clone(),
        plan: if number == 0 { plan.to_string() } else { format!("{plan}_{number}") },
    };
    files.iter().enumerate().map(simulation).collect()
}

/// What a simulation says.
fn shown(simulation: &Simulation, args: &[&str]) -> Value {
    let Simulation { program, binary, plan } = simulation;
    let output =
        Command::new(binary).args(["--plan", plan]).args(args).args(survives(program)).args(level(program)).output();
    let output = output.expect("it has been built");
    let text = String::from_utf8_lossy(&output.stdout);
    serde_json::from_str(&text).unwrap_or_else(|error| panic!("{program}: {error}: {text}"))
}

/// What was wrong first, in a line; none: nothing.
fn violation(shown: &Value) -> Option<String> {
    let first = shown["violations"].as_array()?.first()?;
    let trace: Vec<&str> = first["trace"].as_array()?.iter().filter_map(Value::as_str).collect();
    let last = trace[trace.len().saturating_sub(40)..].join("\n");
    Some(format!("seed {}: {}: {}\n{last}", first["seed"], first["oracle"], first["why"]))
}
