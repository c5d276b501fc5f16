//! The examples, the library's protocols and their plans pass all checks under faults.

use crate::audit::{audited, with_library};
use crate::batch::Batch;
use crate::support::{root, scratch};
use crate::{Simulation, UNCHANGED, files, is_store, names_in, programs, read};
use std::path::PathBuf;

/// The number of seeds for each program, unless `SUKI_SEEDS` is set.
const SEEDS: u64 = 200;

/// The examples, their golden plans and the protocols. Small constants make rare events of `std::replicated` frequent.
const EXAMPLES: Batch = Batch {
    name: "examples",
    flags: "--plan source --set SHARDS=2 --set CHECKPOINT_SLOTS=4 --set PIECE_BYTES=64",
    files: || {
        let plans = plans::NAMES.iter().map(|name| root().join(format!("tests/golden/{name}.plan.ir"))).collect();
        let services = files("optimizer/tests/services", &["rollouts"]);
        [files("examples", sources::NAMES), plans, programs(protocols::NAMES), services].concat()
    },
};

const ON_SIX_MACHINES: Batch = Batch {
    name: "six-machines",
    flags: "--plan optimised --max-machines 6",
    files: || [files("tests/simulation/repetitions", repetitions::NAMES), programs(&["colocated"])].concat(),
};

const ON_EIGHT_MACHINES: Batch =
    Batch { name: "eight-machines", flags: "--plan optimised --max-machines 8", files: || programs(recovery::NAMES) };

fn seeds_or(default: u64) -> u64 {
    std::env::var("SUKI_SEEDS").ok().and_then(|seeds| seeds.parse().ok()).unwrap_or(default)
}

/// Checks that `seeds` seeds pass, or as many as `SUKI_SEEDS` specifies, and that each kind of fault has occurred in them.
#[track_caller]
fn check(simulation: &Simulation, seeds: u64) {
    let (program, seeds) = (&simulation.program, seeds_or(seeds));
    let report = simulation.passes(&["--seeds", &seeds.to_string(), "--jobs", "2"]);
    assert_eq!(report["seeds"], seeds, "{program}: {report}");
    let rejoins = is_store(program) || program.contains("rosters");
    let losses: &[&str] = if rejoins { &["restart", "wipe", "zombie", "resize", "blackout"] } else { &["crash"] };
    for fault in [losses, &["pause", "partition", "drift", "delay", "burst", "extreme"]].concat() {
        assert!(report["faults"][fault].as_u64() > Some(0), "{program}: no {fault}: {report}");
    }
}

fn check_source(name: &str) {
    check(&EXAMPLES.source(name), SEEDS);
}

fn check_golden_plan(name: &str) {
    check_source(&format!("{name}_plan"));
}

cases!(sources => check_source, plans => check_golden_plan: [
    cart, documents, echo, gossip_membership, kvs, lock_service, multipaxos, paxos, primary_backup, raft,
    reliable_broadcast, store, tiers, token_ring, total_order, transitive_closure, two_pc, voting, word_count,
]);

cases!(protocols => check_source: [
    feed, keyed, ledger, locks, names, notices, registers, rosters, sets, settings, shop, slots, small, who_leads,
]);

#[test]
fn all_examples_are_simulated() {
    assert_eq!(names_in("examples", ".ir"), sources::NAMES);
}

/// Figure 2 of the Raft paper has no remedy for a leader that can send but not receive.
#[test]
fn raft_survives_a_crash_but_not_a_leader_that_receives_nothing() {
    let (raft, flags) = (EXAMPLES.source("raft"), ["--seeds", "200", "--survives", "servers=1"]);
    raft.passes(&[&flags[..], &["--faults", "crash,delay,drift,partition,pause,reset"]].concat());
    assert_eq!(raft.run(&flags)["violations"][0]["oracle"], "stalled");
}

#[test]
fn a_program_may_have_two_kinds_of_clients() {
    check_source("rollouts");
}

#[test]
fn initial_state_sees_the_incarnation_of_its_member() {
    let report = UNCHANGED.source("incarnations").passes(&["--seeds", "100"]);
    assert!(report["faults"]["wipe"].as_u64() > Some(0), "{report}");
}

/// Writes a copy of `examples/two_pc.ir` in which every transaction with a key of its own must commit.
pub fn strict_two_pc() -> PathBuf {
    let commits = "|_, request, reply| reply.is_none_or(|reply| request.key < 8 || reply.turn.is_some())";
    let text = read("examples/two_pc.ir");
    let (program, clauses) = text.split_once("\nworkload {").expect("the example has a workload");
    scratch("strict_two_pc.ir", format!("{program}\nworkload {{ invariant(\"replies\", || (), {commits});{clauses}"))
}

#[test]
fn transactions_without_conflicts_commit() {
    UNCHANGED.source("strict_two_pc").passes(&["--seeds", "50", "--faults", "delay,pause"]);
}

/// Checks that the helpers of a location restart with it, and that it answers again what it has on disk.
fn check_recovery(name: &str) {
    let report = ON_EIGHT_MACHINES.plan(name).passes(&["--seeds", "1000", "--jobs", "2"]);
    assert!(report["faults"]["restart"].as_u64() > Some(100), "{report}");
}

cases!(recovery => check_recovery: [links, store]);

/// Checks a plan whose workload has an oracle for what a restart or a retry repeats.
fn check_repetitions(name: &str) {
    ON_SIX_MACHINES.plan(name).passes(&["--seeds", "500", "--jobs", "2"]);
}

cases!(repetitions => check_repetitions: [closed_periods, logged_versions, logged_writes, retried_orders]);

#[test]
fn fused_helpers_answer_every_request() {
    check(&ON_SIX_MACHINES.plan("colocated"), SEEDS);
}

#[test]
fn the_proxies_of_one_log_lose_no_request() {
    let flags = "--plan optimised --target emulated-cluster --flush each";
    let planned = Batch { name: "one-log", flags, files: || programs(&["rosters_one_log"]) };
    check(&planned.plan("rosters_one_log"), SEEDS);
}

/// One proposer, one acceptor and one learner may crash, and every request must still get a linearizable reply.
#[test]
fn multipaxos_is_linearizable_when_leaders_crash() {
    let flags = "--plan optimised --target emulated-cluster";
    let planned = Batch { name: "multipaxos", flags, files: || files("examples", &["multipaxos"]) };
    check(&planned.plan("multipaxos"), 1_000);
}

/// The workers start as 2, and are resized up to 16, killed, wiped and duplicated.
#[test]
fn a_pool_has_one_result_for_each_job() {
    let flags = "--plan optimised --target emulated-cluster --max-machines 8";
    let planned = Batch { name: "jobs", flags, files: || programs(&["jobs"]) };
    for simulation in [UNCHANGED.source("jobs"), planned.plan("jobs")] {
        let report = simulation.passes(&["--seeds", "1000", "--jobs", "2"]);
        for fault in ["restart", "wipe", "zombie", "resize"] {
            assert!(report["faults"][fault].as_u64() >= Some(100), "too few of {fault}: {report}");
        }
    }
}

#[test]
fn a_program_that_asks_runs_with_its_callee() {
    let flags = "--plan optimised --max-machines 3";
    let planned = Batch { name: "ask", flags, files: || files("examples/ask", &["cart", "inventory"]) };
    let report = planned.plan("cart").passes(&["--seeds", "10"]);
    assert!(report["faults"]["power"].as_u64() > Some(0), "{report}");
}

/// The sources of two plans above. They repeat `sources::multipaxos` with more seeds, and `protocols::rosters` with one log.
mod release {
    use super::{Batch, EXAMPLES, SEEDS, check, programs};

    #[test]
    fn multipaxos_as_written_is_linearizable_when_leaders_crash() {
        check(&EXAMPLES.source("multipaxos"), 1_000);
    }

    #[test]
    fn one_log_as_written_loses_no_request() {
        let batch = Batch { name: "one-log-source", flags: "--plan source", files: || programs(&["rosters_one_log"]) };
        check(&batch.source("rosters_one_log"), SEEDS);
    }
}

#[test]
#[ignore = "campaign: simulates a million seeds of Paxos and of its plan, or as many as SUKI_SEEDS specifies"]
fn a_long_campaign_for_paxos() {
    for name in ["paxos", "paxos_plan"] {
        check(&EXAMPLES.source(name), 1_000_000);
    }
}

/// Simulates the store under the invariants of [`audited`]: as written, as planned, and with a cluster for each role.
#[test]
#[ignore = "campaign: simulates 100,000 seeds of each program, or as many as SUKI_SEEDS specifies"]
fn a_long_campaign_for_the_store() {
    let flags = "--plan source --build=release --set SHARDS=2 --set CHECKPOINT_SLOTS=4 --set PIECE_BYTES=64";
    let files = || {
        let programs =
            [("examples", "store.ir"), ("tests/golden", "store.plan.ir"), ("tests/simulation/programs", "rosters.ir")];
        let write =
            |(folder, name)| scratch(&format!("audited-{name}"), audited(with_library(&format!("{folder}/{name}"))));
        programs.map(write).into()
    };
    let batch = Batch { name: "audited", flags, files };
    for name in ["audited-store", "audited-store_plan", "audited-rosters"] {
        check(&batch.source(name), 100_000);
    }
}
