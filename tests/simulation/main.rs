//! Simulates every example and its plan under faults, and checks that seeded bugs are found. `README.md` explains the tests.

#[macro_use]
#[path = "../support/cases.rs"]
mod cases;

mod audit;
mod batch;
mod examples;
mod facts;
mod generated;
mod guards;
mod history;
mod mutants;
mod open_orders;
mod soundness;
#[path = "../support/mod.rs"]
mod support;
mod traces;
mod workspace;

use batch::{Batch, RELEASE};
use serde_json::Value;
use std::path::PathBuf;
use std::process::Command;
use support::runs::cache;
use support::{command, names_in, read, root};

/// Small programs that are simulated as written. Their batch is separate from the examples, because `generated.rs` links it again.
const UNCHANGED: Batch = Batch {
    name: "unchanged",
    flags: "--plan source",
    files: || {
        let names =
            ["facts", "incarnations", "jobs", "open_orders", "operators", "synced_facts", "votes_again", "voting.plan"];
        [programs(&names), guards::wrong_plans(), vec![examples::strict_two_pc()]].concat()
    },
};

/// One program of a [`Batch`].
struct Simulation {
    /// The file of the program.
    program: String,
    binary: PathBuf,
    /// The value of `--plan` that selects the program in the binary.
    plan: String,
}

/// Returns the paths of the programs `names` in a directory of the repository.
fn files(directory: &str, names: &[&str]) -> Vec<PathBuf> {
    names.iter().map(|name| root().join(format!("{directory}/{name}.ir"))).collect()
}

/// Returns the paths of these programs of the tests.
fn programs(names: &[&str]) -> Vec<PathBuf> {
    files("tests/simulation/programs", names)
}

/// Returns the name by which tests refer to a program: `kvs_plan` for `tests/golden/kvs.plan.ir`.
fn name_of(path: &str) -> String {
    path.rsplit('/').next().unwrap_or(path).trim_end_matches(".ir").replace('.', "_")
}

/// Keeps audited programs at the level of elements, because their ghost state follows the order in which that starts nodes.
fn level(program: &str) -> &'static [&'static str] {
    if program.contains("audited-") || program.contains("bugs-") { &["--level", "elements"] } else { &[] }
}

/// Returns the flags that declare which members of a program may crash.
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

/// Returns the command `suki-opt simulate`, with the shared build cache.
fn simulate(files: &[PathBuf], flags: &[&str]) -> Command {
    let mut command = command(&["simulate"]);
    command.args(files).args(flags).args(level(&format!("{files:?}"))).env("SUKI_CACHE", cache());
    if !flags.contains(&RELEASE) {
        command.args(["--build", "dev"]);
    }
    command
}

impl Simulation {
    /// Returns the command that runs the simulation.
    fn command(&self, flags: &[&str]) -> Command {
        let mut command = Command::new(&self.binary);
        command.args(["--plan", &self.plan]).args(flags).args(survives(&self.program)).args(level(&self.program));
        command
    }

    /// Runs the simulation, and returns its report.
    fn run(&self, flags: &[&str]) -> Value {
        report(&mut self.command(flags))
    }

    /// Runs the simulation, which must find no violation, and returns its report.
    #[track_caller]
    fn passes(&self, flags: &[&str]) -> Value {
        let report = self.run(flags);
        if let Some(violation) = violation(&report) {
            panic!("{}, {}: {violation}", self.program, self.plan);
        }
        report
    }
}

/// Runs a simulation, and parses its report.
fn report(command: &mut Command) -> Value {
    let ended = support::run(command);
    serde_json::from_str(&ended.stdout).unwrap_or_else(|error| panic!("{command:?}: {error}: {ended:?}"))
}

/// Describes the first violation in a report, with the end of its trace.
fn violation(report: &Value) -> Option<String> {
    let first = report["violations"].as_array().expect("a report lists its violations").first()?;
    let trace: Vec<&str> = first["trace"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    let last = trace[trace.len().saturating_sub(40)..].join("\n");
    Some(format!("seed {}: {}: {}\n{last}", first["seed"], first["oracle"], first["why"]))
}
