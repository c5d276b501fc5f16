//! The simulator finds each seeded bug in a program, at the seed that the README states.
//!
//! Bugs of plans patch the plans in `programs`, because the golden plans change with the planner.

use crate::audit::{audited, with_library};
use crate::batch::Batch;
use crate::support::{root, scratch, sharded_raft};
use crate::{Simulation, is_store, name_of, read, report, simulate, survives, violation};
use serde::Deserialize;
use serde_json::Value;
use std::fmt::Write;
use std::path::{Path, PathBuf};

/// Seeds that a bug may take until it is found. Many bugs show only in short runs, which are half of them.
const SEEDS_MAX: u64 = 800;
/// The same for rare ones.
const RARE_SEEDS_MAX: u64 = 20_000;
/// Bugs that there are at least.
const BUGS_MIN: usize = 30;
/// Where the table is.
const PAGE: &str = "tests/simulation/README.md";
/// What writes it.
const BLESS: &str = "SUKI_BLESS=1 cargo test --workspace --test simulation -- --ignored rare_bugs";
const HEAD: &str = "| program | bug | found by | at seed |\n| --- | --- | --- | --- |\n";

/// What asks whether a bug is switched on. Simulations have it answer; everywhere else no bug is.
const SWITCH: &str = "fn mutant(number: u64) -> bool {\n    number == 0\n}\n\n";

/// With one shard, all requests meet in one log, where bugs are found soon.
const FLAGS: &str = "--plan source --set SHARDS=1 --set CHECKPOINT_SLOTS=4 --set PIECE_BYTES=64";

/// Each program with all of its bugs, in the order of the table, on which `lengths.py` relies.
const BUGS: Batch = Batch {
    name: "bugs",
    flags: FLAGS,
    files: || programs::NAMES.iter().map(|name| write_with_bugs("bugs", &bugs_of(name))).collect(),
};

/// Raft with all of its bugs, and with shards.
const SHARDED: Batch = Batch {
    name: "sharded-bugs",
    flags: "--plan source",
    files: || vec![scratch("sharded_raft.ir", sharded_raft(&read(write_with_bugs("unsharded", &bugs_of("raft")))))],
};

#[derive(Deserialize)]
struct Table {
    mutant: Vec<Mutant>,
}

/// One patch of one program.
#[derive(Deserialize)]
struct Mutant {
    program: String,
    bug: String,
    find: String,
    replace: String,
    /// It takes many seeds, and is looked for only in campaigns.
    #[serde(default)]
    rare: bool,
    /// The location whose retained state shows the bug. This check needs a build of its own.
    bounded: Option<String>,
}

fn all() -> Vec<Mutant> {
    let table: Table = toml::from_str(&read("tests/simulation/mutants.toml")).expect("the table is valid");
    table.mutant
}

fn bugs_of(name: &str) -> Vec<Mutant> {
    all().into_iter().filter(|mutant| name_of(&mutant.program) == name).collect()
}

/// Writes a copy of a program with these bugs, which are switched off. The name of the copy begins with `prefix`.
fn write_with_bugs(prefix: &str, mutants: &[Mutant]) -> PathBuf {
    let program = &mutants[0].program;
    // Bugs may be in the protocols that it uses.
    let mut text = with_library(program);
    for (number, mutant) in mutants.iter().enumerate() {
        assert_eq!(text.matches(&mutant.find).count(), 1, "{program} does not have this once: {}", mutant.find);
        let number = number + 1;
        text = text.replace(&mutant.find, &mutant.replace.replace("mutant()", &format!("mutant({number})")));
    }
    // Nothing is said of clients in lines before them.
    text.insert_str(text.find("\nexternal ").expect("it has clients") + 1, SWITCH);
    scratch(&format!("{prefix}-{}.ir", stem(program)), if is_store(program) { audited(text) } else { text })
}

fn stem(program: &str) -> &str {
    Path::new(program).file_stem().and_then(|stem| stem.to_str()).expect("a program is a file")
}

fn with_bugs(name: &str) -> Simulation {
    BUGS.source(&format!("bugs-{name}"))
}

fn check_without_bugs(name: &str) {
    with_bugs(name).passes(&["--seeds", "200", "--jobs", "2", "--shrink", "no"]);
}

fn check_common_bugs(name: &str) {
    let rows = find(&with_bugs(name), name, |mutant| !mutant.rare, SEEDS_MAX);
    let page = read(PAGE);
    let changed: Vec<&str> = rows.lines().filter(|row| !page.contains(row)).collect();
    assert!(changed.is_empty(), "{PAGE} lacks these rows; run {BLESS}\n{}", changed.join("\n"));
}

cases!(switched_off => check_without_bugs, programs => check_common_bugs: [
    paxos, multipaxos, raft, store, kvs, primary_backup, two_pc, lock_service, token_ring, total_order, word_count,
    transitive_closure, feed, ledger, kvs_plan, paxos_plan, two_pc_plan, word_count_plan, sets, registers, who_leads,
    shop, settings, locks,
]);

#[test]
fn the_bugs_of_raft_are_found_with_shards() {
    let simulation = SHARDED.source("sharded_raft");
    simulation.passes(&["--seeds", "200", "--jobs", "2", "--shrink", "no"]);
    find(&simulation, "raft", |_| true, SEEDS_MAX);
}

#[test]
fn all_programs_with_bugs_are_simulated() {
    let mut names: Vec<String> = all().iter().map(|mutant| name_of(&mutant.program)).collect();
    assert!(names.len() >= BUGS_MIN, "{} bugs", names.len());
    names.dedup();
    assert_eq!(names, programs::NAMES);
}

/// `SUKI_BLESS=1` regenerates the table of the README.
#[test]
#[ignore = "campaign: simulates up to 20,000 seeds for each bug"]
fn a_long_campaign_finds_rare_bugs_too() {
    programs::NAMES.iter().for_each(|name| check_without_bugs(name));
    let rows =
        String::from_iter(programs::NAMES.iter().map(|name| find(&with_bugs(name), name, |_| true, RARE_SEEDS_MAX)));
    check_page(&format!("{HEAD}{rows}"));
}

/// Checks that the program `name` fails with each wanted bug. Returns their rows for the README.
fn find(simulation: &Simulation, name: &str, is_wanted: impl Fn(&Mutant) -> bool, seeds_max: u64) -> String {
    let (mut rows, mut missed) = (String::new(), Vec::new());
    for (index, mutant) in bugs_of(name).iter().enumerate().filter(|(_, mutant)| is_wanted(mutant)) {
        let (seeds, number) = (seeds_max.to_string(), (index + 1).to_string());
        let found = match &mutant.bounded {
            Some(location) => run_bounded(mutant, location),
            None => simulation.run(&["--seeds", &seeds, "--jobs", "2", "--mutant", &number, "--shrink", "no"]),
        };
        let first = &found["violations"][0];
        let Some(oracle) = first["oracle"].as_str() else {
            missed.push(mutant.bug.clone());
            continue;
        };
        let _ = writeln!(rows, "| `{}` | {} | {oracle} | {} |", stem(&mutant.program), mutant.bug, first["seed"]);
    }
    assert!(missed.is_empty(), "{name}: not found in {seeds_max} seeds:\n{}", missed.join("\n"));
    rows
}

/// Requires that the state of `location` is bounded without the bug, and returns the report of that check with the bug.
fn run_bounded(mutant: &Mutant, location: &str) -> Value {
    // Another bug uses the order of a hash map, which rules out the snapshots that this check reads.
    let files = [write_with_bugs("bounded-bugs", std::slice::from_ref(mutant))];
    let run = |number: &str| {
        let mut command = simulate(&files, &["--bounded", location, "--mutant", number, "--message-format", "json"]);
        report(command.args(FLAGS.split(' ')).args(["--seeds", &SEEDS_MAX.to_string()]).args(survives(&mutant.program)))
    };
    assert_eq!(violation(&run("0")), None, "{} without bugs", mutant.program);
    run("1")
}

/// Compares `rows` with the table of the README.
fn check_page(rows: &str) {
    let path = root().join(PAGE);
    let page = read(&path);
    let start = page.find(HEAD).expect("the page has the table");
    let end = page[start..].find("\n\n").map_or(page.len(), |end| start + end + 1);
    if std::env::var_os("SUKI_BLESS").is_some() {
        std::fs::write(&path, format!("{}{rows}{}", &page[..start], &page[end..])).expect("it can be written");
        return;
    }
    assert_eq!(&page[start..end], rows, "{PAGE} says otherwise: {BLESS}");
}
