//! All examples as real processes, as they are written and as they are planned: nothing is lost, answered twice, or
//! answered wrongly, and what a workload says of its outputs holds.

use crate::support::names_in;
use crate::support::runs::{check, instances};
use serde_json::Value;

/// Runs an example as it is written, by TCP, and its plan, by Unix sockets; the reports.
#[track_caller]
fn both(name: &str, plan_args: &[&str]) -> [Value; 2] {
    let file = format!("examples/{name}.ir");
    let source = check(name, &[&file, "--plan", "source", "--tcp", "--flush", "each"]);
    let plan = check(&format!("{name}-plan"), &[&[file.as_str()], plan_args].concat());
    assert_eq!((&source["program"], &source["plan"]), (&name.into(), &"source".into()));
    assert_eq!((&plan["program"], &plan["plan"], &plan["flush"]), (&name.into(), &"optimised".into(), &"turn".into()));
    [source, plan]
}

#[track_caller]
fn is_linearizable(report: &Value) {
    let checked = &report["linearizable"];
    assert_eq!((&checked["verdict"], &checked["operations"]), (&"holds".into(), &2_000.into()), "{report}");
}

/// `tests/system/generated.rs` runs the plan.
#[test]
fn voting() {
    let source = check("voting", &["examples/voting.ir", "--plan", "source", "--tcp", "--flush", "each"]);
    assert_eq!((&source["program"], &source["plan"]), (&"voting".into(), &"source".into()));
    assert_eq!(instances(&source), [("leader".into(), 1), ("participants".into(), 3)]);
}

#[test]
fn kvs_is_linearizable() {
    both("kvs", &["--max-machines", "3"]).iter().for_each(is_linearizable);
}

#[test]
fn two_pc_logs_agree() {
    for report in both("two_pc", &["--max-machines", "8"]) {
        assert_eq!(report["client"]["atomic"]["verdict"], "holds", "{report}");
    }
}

#[test]
fn paxos_is_linearizable() {
    let [source, plan] = both("paxos", &[]);
    [&source, &plan].into_iter().for_each(is_linearizable);
    assert!(instances(&plan).len() > instances(&source).len(), "the plan has helpers: {plan}");
}

#[test]
fn fused_paxos_is_linearizable() {
    // Three members in one process each: of the proposers there are only two.
    let fused = ["--target", "loopback", "--flush", "each", "--colocate", "proposers,acceptors,replicas"];
    let report = check("paxos-fused", &[&["examples/paxos.ir"], &fused[..]].concat());
    assert_eq!(instances(&report), [("proposers_acceptors_replicas".into(), 3)]);
    is_linearizable(&report);
}

// These examples only have to give the right answers.
cases! {
    runs: cart documents echo gossip_membership lock_service multipaxos primary_backup raft reliable_broadcast store
    tiers token_ring total_order transitive_closure word_count
}

fn runs(name: &str) {
    both(name, &[]);
}

#[test]
fn no_example_is_left_out() {
    let mut all = [&["voting", "kvs", "two_pc", "paxos"], NAMES].concat();
    all.sort_unstable();
    assert_eq!(names_in("examples", ".ir"), all);
}
