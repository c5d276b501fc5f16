//! Faults that would change the data of a service without an error.

use crate::processes::{call, refused, start_by_hand, start_node, started, version};
use crate::running::{RUN, block_on, member, options, until};
use crate::tally::first::TallyClient;
use harness::{Child, Service, Signal, run};

/// Starts the second version on the folder of a node that has voted for the last call.
fn assert_node_refuses(running: &Service, cause: &str) {
    let mut node = start_node(running, 1, 2);
    block_on(until("the other version exits", async || node.status().is_some()));
    assert!(running.log().contains(cause));
}

/// Only a majority of the wanted replicas lets the acceptors forget a call. This wants seven, so all calls stay in the log however
/// slowly a test runs.
fn start_without_trimming(running: &Service) -> [Child; 3] {
    std::fs::create_dir(running.folder.join("at")).expect("it is new");
    let wanted = suki_runtime::rejoin::Wanted { version: 0, clusters: [("nodes".into(), (0..7).collect())].into() };
    wanted.write(&running.folder.join("at/wanted")).expect("it can be written");
    start_by_hand(running, [1; 3])
}

/// The node that is killed first has not applied the last call.
#[test]
#[ignore = "slow: runs four upgrades, a backup and a restore"]
fn acknowledged_calls_are_applied_by_their_own_version_after_a_crash() {
    let running = Service::stopped();
    let path = |name: &str| running.folder.join(name);
    let [first, second, third] = start_without_trimming(&running);
    let replicas_with = |number, state| call(&running, number, "state data").text().matches(state).count();
    block_on(async {
        let tallies = TallyClient::connect(options(&running)).await.expect("it serves");
        assert_eq!(tallies.key("a").fee().await.ok(), Some(1));
        until("all nodes have the call", async || replicas_with(1, r#""a":{"total":1}"#) == 3).await;
        drop(first);
        assert_eq!(tallies.key("a").fee().await.ok(), Some(2));
        drop((second, third));
    });
    assert_node_refuses(&running, "another version of the program wrote it");

    let without = |names: &[&str], cause| {
        let stored = |name| path("data").join(name);
        names.iter().for_each(|name| std::fs::rename(stored(*name), path(name)).expect("it exists"));
        refused(&running, 2, "upgrade data", cause);
        names.iter().for_each(|name| std::fs::rename(path(name), stored(*name)).expect("it exists"));
    };
    without(&["programs"], "the executable that wrote its log is not in");
    // A restored directory has the same state, but in snapshots.
    call(&running, 1, "backup data backup").succeeds();
    std::fs::rename(path("data"), path("crashed")).expect("it exists");
    call(&running, 1, "restore backup --data data").succeeds();
    assert_node_refuses(&running, "calls that only the previous version may apply");
    without(&["programs"], "unapplied calls of member 0");
    call(&running, 2, "upgrade data --drop previous-version").succeeds();
    assert!(replicas_with(2, r#""sum":1}"#) > 0, "the previous version has not run");

    std::fs::remove_dir_all(path("data"))
        .and_then(|()| std::fs::rename(path("crashed"), path("data")))
        .expect("both exist");
    call(&running, 2, "upgrade data").succeeds();
    assert_eq!(replicas_with(2, r#""a":{"bonus":7,"sum":2}"#), 3);
}

#[test]
#[ignore = "slow: runs an upgrade"]
fn a_migration_leaves_no_old_call_for_an_absent_member() {
    let running = Service::stopped();
    let [absent, second, third] = start_without_trimming(&running);
    drop(absent);
    block_on(async {
        let tallies = TallyClient::connect(options(&running)).await.expect("it serves");
        assert_eq!(tallies.key("a").fee().await.ok(), Some(1));
        std::fs::remove_dir_all(running.folder.join("data/nodes-0-0")).expect("it exists");
        let has_both = async || call(&running, 1, "state data").text().matches(r#""a":{"total":1}"#).count() == 2;
        until("the others have the call", has_both).await;
        drop((second, third));
    });
    let has_call = || call(&running, 1, "state data --stream answers_scan").text().contains(r#""Call""#);
    assert!(has_call());
    let text = call(&running, 2, "upgrade data").succeeds().text();
    assert!(!has_call(), "{text}");
    assert_eq!(call(&running, 2, "state data").text().matches(r#""sum":1}"#).count(), 2);
}

#[test]
#[ignore = "slow: runs an upgrade"]
fn a_conversion_that_differs_between_replicas_is_refused() {
    let mut running = started(1);
    block_on(async { TallyClient::connect(options(&running)).await?.key("a").add(1).await }).expect("an answer");
    running.stop(Signal::TERM);
    refused(&running, 5, "upgrade data", "its replicas got different states");
}

#[test]
#[ignore = "slow: runs two backups and an upgrade"]
fn a_state_that_cannot_be_decoded_survives_in_the_log_until_an_upgrade() {
    let mut running = started(6);
    let add = |running: &Service, amount| {
        block_on(async { TallyClient::connect(options(running)).await?.key("a").add(amount).await }).ok()
    };
    running.stop(Signal::TERM);
    // Without this member, the upgrade has to run the old version, and no other member can fall behind the log.
    std::fs::remove_dir_all(running.folder.join("data/nodes-2-0")).expect("it exists");
    running.start(version(&running, 6).args(RUN));
    assert_eq!([1, 2_000, 13].map(|amount| add(&running, amount)), [None, Some(2_000), None]);
    running.stop(Signal::TERM);
    running.start(version(&running, 6).args(RUN));
    assert_eq!(add(&running, 1), Some(2_001));
    running.stop(Signal::TERM);
    refused(&running, 6, "backup data backup --without nodes/2", "cannot save the key \"a\" of `Tally`");
    for (number, line, expected) in [
        (6, "backup data backup --without nodes/2", "cannot load its own snapshot"),
        (2, "upgrade data --drop Counter.padding", "success"),
    ] {
        let text = run(version(&running, number).env("SUKI_SAVE_UNREADABLE", "1").args(line.split(' '))).stderr;
        assert!(text.contains(expected), "{text}");
    }
    running.start(version(&running, 2).args(RUN));
    assert_eq!(add(&running, 1), Some(2_002));
}

#[test]
#[ignore = "slow: waits for a comparison, and replaces a member"]
fn a_replica_that_differs_from_the_majority_stops_until_it_is_replaced() {
    let running = started(1);
    let members = || call(&running, 1, "member list data").text();
    block_on(async {
        let tallies = diverge_at_first_node(&running).await;
        until("it fails at each start", async || members().contains("its state has diverged")).await;
        assert_eq!(tallies.key("a").add(1).await.ok(), Some(2));
    });
    refused(&running, 1, "backup data backup", "nodes/0/0 has stopped, because it differed");
    for line in ["backup data partial --without nodes/0", "member replace data nodes/0", "backup data backup"] {
        call(&running, 1, line).succeeds();
    }
}

/// The variable prolongs the time between the detection and the stop. The replays of the backup all compute the same state.
#[test]
#[ignore = "slow: waits for a comparison"]
fn a_backup_is_refused_from_the_first_warning_of_a_difference() {
    let mut running = Service::stopped();
    running.start(version(&running, 1).args(RUN).env("SUKI_SERVE_DIVERGED", "1"));
    block_on(async {
        diverge_at_first_node(&running).await;
        until("a node warns", async || running.log().contains("has diverged from")).await;
    });
    refused(&running, 1, "backup data backup", "has found that its state differs");
}

async fn diverge_at_first_node(running: &Service) -> TallyClient {
    let process = member(running, 0).expect("it runs").id;
    let tallies = TallyClient::connect(options(running)).await.expect("it serves");
    // A replica that lags behind would copy the result.
    until("all are ready", async || call(running, 1, "member list data").text().matches("ready").count() == 3).await;
    tallies.key("a").diverge_at(process).await.expect("an answer");
    tallies
}
