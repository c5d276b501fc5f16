//! A member that was away for long comes back: nothing is lost, or it starts anew.

use crate::cluster::{Cluster, accept_as_peer, eventually, stop};
use crate::echo::{CLIENTS, ECHO, Frozen, LEADER, LEADER_PLACE, REPLIES, REQUESTS};
use crate::overflow::{FAN, Fan, echo, measuring, pump};
use crate::plans::role;
use std::io::Read;
use std::os::unix::net::UnixListener;
use std::time::Duration;
use suki_runtime::limits::{MAINTENANCE_MS, START_ROUNDS_MAX};
use suki_runtime::wire::frame;
use suki_runtime::wire::hello::From;
use suki_runtime::{ExitReason, Plan, Process, Role};

/// Longer than it once took to be given up for ever.
const AWAY: Duration = Duration::from_millis(11_000);

#[test]
#[ignore = "slow: waits for timeouts"]
fn what_was_sent_meanwhile_arrives() {
    let cluster = Cluster::new(&FAN, false);
    let path = cluster.folder.join("away.sock");
    std::fs::write(cluster.folder.join("echo-1-0"), format!("unix:{}", path.display())).expect("it is ours");
    let meet = || {
        let _ = std::fs::remove_file(&path);
        accept_as_peer(&UnixListener::bind(&path).expect("the folder can be written"))
    };
    let leader = cluster.start(LEADER_PLACE, Fan::default);
    let first = cluster.start(echo(0), measuring);
    drop(meet());
    std::fs::remove_file(&path).expect("it is ours");
    let mut client = cluster.client(LEADER_PLACE, CLIENTS, 1);
    client.send(REQUESTS, &"x".repeat(7));
    assert_eq!(client.receive::<(u32, u64)>().expect("an answer"), (REPLIES, (0, 7)));
    std::thread::sleep(AWAY);
    let (mut socket, hello) = meet();
    assert!(matches!(hello.from, From::Peer { met: 1, .. }), "it goes on with the same one: {hello:?}");
    let mut bytes = vec![0; frame::HEADER_BYTES + 8 + 8 + 7];
    socket.read_exact(&mut bytes).expect("what was sent meanwhile");
    assert!(bytes.ends_with(b"xxxxxxx"), "{bytes:?}");
    stop([leader, first]);
}

/// Lost messages are a crash to the program, so the member must not continue with its other peers.
#[test]
#[ignore = "slow: waits for timeouts"]
fn a_member_that_was_declared_failed_exits() {
    let cluster = Cluster::new(&FAN, false);
    let leader = cluster.start(LEADER_PLACE, Fan::default);
    let first = cluster.start(echo(0), measuring);
    let second = cluster.start(echo(1), || Frozen(measuring(), Duration::from_secs(8)));
    assert_eq!(pump(cluster.client(LEADER_PLACE, CLIENTS, 1), 400).len(), 400);
    eventually("the member exits", || second.has_ended().then_some(()));
    assert_eq!(second.ended(), ExitReason::Fenced("leader/0/0".into()));
    stop([leader, first]);
}

/// A leader that has never met a member drops its messages too.
#[test]
#[ignore = "slow: waits for timeouts"]
fn a_member_that_starts_too_late_exits() {
    let cluster = Cluster::new(&FAN, false);
    let leader = cluster.start(LEADER_PLACE, Fan::default);
    let first = cluster.start(echo(0), measuring);
    std::thread::sleep(Duration::from_millis(u64::from(START_ROUNDS_MAX) * MAINTENANCE_MS));
    assert_eq!(pump(cluster.client(LEADER_PLACE, CLIENTS, 1), 300).len(), 300);
    assert_eq!(cluster.counter(LEADER_PLACE, "crashed"), 1);
    let second = cluster.start(echo(1), measuring);
    eventually("the member exits", || second.has_ended().then_some(()));
    assert_eq!(second.ended(), ExitReason::Fenced("leader/0/0".into()));
    stop([leader, first]);
}

/// The leader has a standby, which the test does not start.
static REPLACEABLE: Plan = Plan {
    processes: &[Process { name: "leader", members: 2, parts: 1 }, Process { name: "echo", members: 2, parts: 1 }],
    roles: &[
        Role { members: 2, ..role("leader", Some(0), LEADER) },
        Role { members: 2, ..role("echo", Some(1), ECHO) },
        role("clients", None, CLIENTS),
    ],
    ..FAN
};

/// The leader cannot tell two frozen members from being cut off, and must not end both of them when they are back.
#[test]
#[ignore = "slow: waits for timeouts"]
fn a_process_that_has_declared_a_whole_cluster_failed_exits_in_its_place() {
    let cluster = Cluster::new(&REPLACEABLE, false);
    let leader = cluster.start(LEADER_PLACE, Fan::default);
    let members = [0, 1].map(|member| cluster.start(echo(member), || Frozen(measuring(), Duration::from_secs(8))));
    let mut client = cluster.client(LEADER_PLACE, CLIENTS, 1);
    (0..400).for_each(|_| client.send(REQUESTS, &"x".repeat(256 << 10)));
    cluster.wait_counter(LEADER_PLACE, "crashed", 2);
    eventually("the leader exits", || leader.has_ended().then_some(()));
    assert!(matches!(leader.ended(), ExitReason::Fenced(_)));
    stop(members);
}

static RESTARTABLE: Plan = Plan {
    roles: &[
        role("leader", Some(0), LEADER),
        Role { name: "echo", process: Some(1), members: 2, parts: 1, domain: ECHO, restartable: true },
        role("clients", None, CLIENTS),
    ],
    ..FAN
};

/// Messages to it are lost, so it must not go on; its location recovers, so it may start again.
#[test]
#[ignore = "slow: waits for timeouts"]
fn who_was_given_up_takes_part_again_after_a_restart() {
    let cluster = Cluster::new(&RESTARTABLE, false);
    let leader = cluster.start(LEADER_PLACE, Fan::default);
    let first = cluster.start(echo(0), measuring);
    let second = cluster.start(echo(1), || Frozen(measuring(), Duration::from_secs(8)));
    let count = 400;
    assert_eq!(pump(cluster.client(LEADER_PLACE, CLIENTS, 1), count).len(), count);
    assert_eq!(cluster.counter(LEADER_PLACE, "crashed"), 1);
    assert_eq!(second.ended(), ExitReason::Fenced("leader/0/0".into()));
    let second = cluster.start(echo(1), measuring);
    cluster.wait_health(LEADER_PLACE, "\"missing\":[]");
    let mut client = cluster.client(LEADER_PLACE, CLIENTS, 2);
    client.send(REQUESTS, &"x".repeat(7));
    let mut both: Vec<(u32, u64)> = (0..2).map(|_| client.receive().expect("an answer").1).collect();
    both.sort_unstable();
    assert_eq!(both, [(0, 7), (1, 7)]);
    stop([leader, first, second]);
}
