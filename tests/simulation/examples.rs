//! Nothing is wrong with the examples.

use crate::audit::{audited, with_library};
use crate::support::scratch;
use crate::{RELEASE, Simulation, built, built_as, root, shown, violation};
use std::path::PathBuf;

/// All examples: as they are written, and as they are planned.
const EXAMPLES: [&str; 17] = [
    "cart",
    "documents",
    "echo",
    "gossip_membership",
    "kvs",
    "lock_service",
    "multipaxos",
    "paxos",
    "primary_backup",
    "reliable_broadcast",
    "store",
    "token_ring",
    "total_order",
    "transitive_closure",
    "two_pc",
    "voting",
    "word_count",
];
/// Seeds of each program in every run of the tests.
const SEEDS: u64 = 200;

/// `SUKI_SEEDS`, or a few. A change of the runtime, the simulator or generated code is tried with 1,000.
pub fn seeds() -> u64 {
    seeds_or(SEEDS)
}

fn seeds_or(default: u64) -> u64 {
    std::env::var("SUKI_SEEDS").ok().and_then(|seeds| seeds.parse().ok()).unwrap_or(default)
}

#[track_caller]
pub fn check(simulation: &Simulation, seeds: u64) {
    let program = &simulation.program;
    let shown = shown(simulation, &["--seeds", &seeds.to_string(), "--jobs", "2"]);
    assert_eq!(violation(&shown), None, "{program}");
    assert_eq!(shown["seeds"], seeds, "{program}: {shown}");
    let rejoins = crate::is_store(program) || program.contains("rosters");
    let losses: &[&str] = if rejoins { &["restart", "wipe", "zombie", "resize", "blackout"] } else { &["crash"] };
    for fault in [losses, &["pause", "partition", "drift", "delay", "burst", "extreme"]].concat() {
        assert!(shown["faults"][fault].as_u64() > Some(0), "{program}: no {fault}: {shown}");
    }
}

#[test]
fn examples_do_nothing_wrong() {
    let more = [
        "feed",
        "keyed",
        "ledger",
        "locks",
        "names",
        "notices",
        "registers",
        "rosters",
        "sets",
        "settings",
        "shop",
        "slots",
        "small",
        "who_leads",
    ];
    let more = more.map(|name| root().join(format!("tests/simulation/programs/{name}.ir")));
    // Clients of two sorts, in one program.
    let two = root().join("optimizer/tests/services/rollouts.ir");
    let files: Vec<PathBuf> =
        EXAMPLES.map(|name| root().join(format!("examples/{name}.ir"))).into_iter().chain(more).chain([two]).collect();
    built(&files, "examples").iter().for_each(|simulation| check(simulation, seeds()));
}

#[test]
#[ignore = "slow: builds and simulates many programs"]
fn plans_do_nothing_wrong() {
    let files = EXAMPLES.map(|name| root().join(format!("tests/golden/{name}.plan.ir")));
    built(&files, "plans").iter().for_each(|simulation| check(simulation, seeds()));
}

#[test]
fn initial_state_sees_the_incarnation_of_its_member() {
    for simulation in built(&[root().join("tests/simulation/programs/incarnations.ir")], "incarnations") {
        let shown = shown(&simulation, &["--seeds", "100"]);
        assert!(violation(&shown).is_none() && shown["faults"]["wipe"].as_u64() > Some(0), "{shown}");
    }
}

/// Its helpers come back with it, and what it has on disk is answered again.
#[test]
#[ignore = "slow: simulates 2,000 seeds"]
fn a_plan_recovers_as_its_source_does() {
    let files = ["store", "links"].map(|name| root().join(format!("tests/simulation/programs/{name}.ir")));
    for plan in built_as("optimised", &["--max-machines", "8"], &files, "store-plan") {
        let shown = shown(&plan, &["--seeds", "1000", "--jobs", "2"]);
        assert_eq!(violation(&shown), None);
        assert!(shown["faults"]["restart"].as_u64() > Some(100), "{shown}");
    }
}

/// Each workload has an oracle for what a restart or a retry repeats.
#[test]
#[ignore = "slow: builds its own programs"]
fn plans_repeat_logs_and_requests_as_their_sources_do() {
    let files = ["closed_periods", "logged_versions", "logged_writes", "retried_orders"]
        .map(|name| root().join(format!("tests/simulation/repetitions/{name}.ir")));
    for plan in built_as("optimised", &["--max-machines", "6"], &files, "repetitions") {
        assert_eq!(violation(&shown(&plan, &["--seeds", "500", "--jobs", "2"])), None, "{}", plan.program);
    }
}

#[test]
#[ignore = "slow: builds its own program"]
fn fused_helpers_answer_every_request() {
    let files = [root().join("tests/simulation/programs/colocated.ir")];
    built_as("optimised", &["--max-machines", "6"], &files, "colocated").iter().for_each(|plan| check(plan, seeds()));
}

#[test]
#[ignore = "slow: builds its own program"]
fn the_proxies_of_one_log_lose_no_request() {
    let files = [root().join("tests/simulation/programs/rosters_one_log.ir")];
    let planned = built_as("optimised", &["--target", "emulated-cluster", "--flush", "each"], &files, "one-log-plan");
    built(&files, "one-log").iter().chain(&planned).for_each(|simulation| check(simulation, seeds()));
}

/// One proposer, one acceptor and one learner may crash, and every request must still get a linearizable reply.
#[test]
#[ignore = "slow: simulates 2,000 seeds"]
fn multipaxos_is_linearizable_when_leaders_crash() {
    let files = [root().join("examples/multipaxos.ir")];
    let planned = built_as("optimised", &["--target", "emulated-cluster"], &files, "multipaxos-plan");
    built(&files, "multipaxos").iter().chain(&planned).for_each(|simulation| check(simulation, seeds_or(1_000)));
}

/// The workers start as 2, and are resized up to 16, killed, wiped and duplicated.
#[test]
fn a_pool_has_one_result_for_each_job() {
    let files = [root().join("tests/simulation/programs/jobs.ir")];
    let planned = built_as("optimised", &["--target", "emulated-cluster", "--max-machines", "8"], &files, "jobs-plan");
    for simulation in built(&files, "jobs").iter().chain(&planned) {
        let shown = shown(simulation, &["--seeds", "1000", "--jobs", "2"]);
        assert_eq!(violation(&shown), None);
        for fault in ["restart", "wipe", "zombie", "resize"] {
            assert!(shown["faults"][fault].as_u64() >= Some(100), "too few of {fault}: {shown}");
        }
    }
}

#[test]
fn all_examples_are_simulated() {
    let entries = std::fs::read_dir(root().join("examples")).expect("it is there").flatten();
    let mut names: Vec<String> =
        entries.filter_map(|entry| entry.file_name().to_str()?.strip_suffix(".ir").map(str::to_string)).collect();
    names.sort();
    assert_eq!(names, EXAMPLES);
}

/// As many seeds as `SUKI_SEEDS` says, for Paxos with fixed members.
#[test]
#[ignore = "campaign: runs as long as SUKI_SEEDS specifies"]
fn a_long_campaign_for_paxos() {
    let files = ["examples/paxos.ir", "tests/golden/paxos.plan.ir"].map(|file| root().join(file));
    built(&files, "paxos-long").iter().for_each(|simulation| check(simulation, seeds_or(1_000_000)));
}

/// Simulates the store under the invariants of [`audited`]: as written, as planned, and with a cluster for each role.
#[test]
#[ignore = "campaign: simulates 100,000 seeds of each program, or as many as SUKI_SEEDS specifies"]
fn a_long_campaign_for_the_store() {
    let programs =
        [("examples", "store.ir"), ("tests/golden", "store.plan.ir"), ("tests/simulation/programs", "rosters.ir")];
    let files = programs
        .map(|(folder, name)| scratch(&format!("audited-{name}"), audited(with_library(&format!("{folder}/{name}")))));
    for simulation in built_as("source", &[RELEASE], &files, "store-long") {
        check(&simulation, seeds_or(100_000));
    }
}

#[test]
#[ignore = "slow: builds two programs"]
fn a_program_that_asks_runs_with_its_callee() {
    let files = ["cart", "inventory"].map(|name| root().join(format!("examples/ask/{name}.ir")));
    let shown = shown(&built_as("optimised", &["--max-machines", "3"], &files, "ask")[0], &["--seeds", "10"]);
    assert!(violation(&shown).is_none() && shown["faults"]["power"].as_u64() > Some(0), "{shown}");
}
