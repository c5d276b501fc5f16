//! Changes of members that cannot complete, are interrupted, or are overtaken by another one.

use super::cluster::{Cluster, Program};
use super::load::Load;
use super::{READY, STORE, started};
use crate::support::run;
use crate::support::runs::wait_until;
use harness::{Child, Signal};
use std::process::Stdio;

/// Unmounts two of three members, tries to give them up, and mounts them again.
fn check_lost_majority(service: &Cluster) {
    let load = Load::default();
    load.during(service.gateway(), || {});
    let away = ["nodes-0-0", "nodes-1-0"].map(|name| (service.unmount(name), service.data.join(name)));
    for change in ["replace DIR nodes/0", "replace DIR nodes/1", "scale DIR nodes=1"] {
        service.refused(&format!("member {change} --timeout 1"), 1, "cannot complete a change");
    }
    let hint = if matches!(service.program, Program::Rust) { "`cargo run -- restore`" } else { "`suki-opt restore`" };
    service.refused("member replace DIR nodes/0 --timeout 0", 1, hint);
    assert_eq!(service.list(), "nodes/0 lost, nodes/1 lost, nodes/2 behind");
    away.into_iter().for_each(|(from, to)| std::fs::rename(from, to).expect("it is there"));
    load.during(service.gateway(), || service.await_nodes(&READY));
}

#[test]
#[ignore = "slow: builds a program"]
fn a_generated_program_keeps_a_lost_majority_for_its_return() {
    check_lost_majority(&started(Program::Ir(STORE.into())));
}

#[test]
#[ignore = "slow: waits for timeouts"]
fn a_rust_program_keeps_a_lost_majority_for_its_return() {
    check_lost_majority(&started(Program::Rust));
}

/// Sends `signal` to two of the three founders.
fn signal_founders(service: &Cluster, signal: Signal) {
    for slot in [1, 2] {
        assert!(service.signal(signal, &format!("--member {slot} ")) > 0);
    }
}

/// Starts to scale, and waits until the last new member is listed.
fn begin_scaling(service: &Cluster, count: u32) -> Child {
    let mut command = service.parsed(&format!("member scale DIR nodes={count}"));
    let child = Child::start(command.stdout(Stdio::null()).stderr(Stdio::piped()));
    wait_until("the change", || service.list().contains(&format!("nodes/{} joining", count - 1)));
    child
}

/// Two of the three founders are frozen, so that no change completes before the next one begins.
#[test]
#[ignore = "slow: waits for frozen members"]
fn a_scale_that_is_overtaken_or_interrupted_does_not_report_success() {
    let service = started(Program::Rust);
    signal_founders(&service, Signal::STOP);
    let (first, mut second) = (begin_scaling(&service, 4), begin_scaling(&service, 5));
    first.finish().fails("another command has scaled the cluster to 5");
    second.signal(Signal::INT);
    second.finish().fails("the service continues with the change");
    signal_founders(&service, Signal::CONT);
    service.await_nodes(&["ready"; 5]);
    service.refused("member scale DIR nodes=0", 2, "to stop all members");
}

#[test]
#[ignore = "slow: waits for the timeout of the gateway"]
fn a_timeout_names_all_missing_members_and_allows_for_their_removal() {
    let service = started(Program::Rust);
    ["nodes-0-0", "nodes-1-0"].into_iter().for_each(|name| drop(service.unmount(name)));
    service.await_nodes(&["lost", "lost", "behind"]);
    let response = service.gateway().send("POST /requests", &[], r#"{"key": "a", "op": "Read"}"#);
    assert!(response.body.contains("down, or removed by `member scale`: nodes/0/0, nodes/1/0"), "{response:?}");
}

#[test]
#[ignore = "slow: waits for a frozen member"]
fn a_live_migration_is_refused_while_a_member_hangs() {
    let (service, load) = (started(Program::Rust), Load::default());
    assert!(service.signal(Signal::STOP, "--member 2 ") > 0);
    let run = run(&mut service.parsed("migrate DIR --live --plan source"));
    assert!(service.signal(Signal::CONT, "--member 2 ") > 0);
    assert!(run.code != 0 && run.stderr.contains("no response from nodes/2/0"), "{run:?}");
    load.during(service.gateway(), || service.await_nodes(&READY));
}
