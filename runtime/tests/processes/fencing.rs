//! A process that comes back is another one.

use crate::cluster::{Cluster, Socket, stop};
use crate::echo::{CLIENTS, ECHO, ECHO_PLACE, LEADER, LEADER_PLACE, Leader, PLAN, assert_served, echoing, start};
use crate::plans::role;
use suki_runtime::wire::hello::{From, HELLO_BYTES, Hello, PeerWelcome, Refusal, encode_answer};
use suki_runtime::{ExitReason, Plan, Role};

static RESTARTABLE: Plan = Plan {
    roles: &[
        Role { restartable: true, ..role("leader", Some(0), LEADER) },
        Role { restartable: true, ..role("echo", Some(1), ECHO) },
        role("clients", None, CLIENTS),
    ],
    ..PLAN
};

#[test]
fn a_returned_answerer_is_refused() {
    let (cluster, [leader, echo]) = start(&PLAN);
    let mut client = cluster.client(LEADER_PLACE, CLIENTS, 1);
    assert_served(&mut client, 1);
    assert_eq!(echo.stop(), ExitReason::Stopped);
    let returned = cluster.start(ECHO_PLACE, echoing);
    assert_eq!(returned.ended(), ExitReason::Fenced("leader/0/0".into()));
    assert_eq!(leader.stop(), ExitReason::Stopped);
}

#[test]
fn a_returned_dialer_is_refused() {
    let (cluster, [leader, echo]) = start(&PLAN);
    let mut client = cluster.client(LEADER_PLACE, CLIENTS, 1);
    assert_served(&mut client, 1);
    assert_eq!(leader.stop(), ExitReason::Stopped);
    let returned = cluster.start(LEADER_PLACE, Leader::default);
    assert_eq!(returned.ended(), ExitReason::Fenced("echo/0/0".into()));
    assert_eq!(echo.stop(), ExitReason::Stopped);
}

#[test]
fn a_restartable_process_may_return() {
    let (cluster, [leader, mut echo]) = start(&RESTARTABLE);
    let mut client = cluster.client(LEADER_PLACE, CLIENTS, 1);
    for value in 0..5u64 {
        assert_served(&mut client, value);
        assert_eq!(echo.stop(), ExitReason::Stopped);
        echo = cluster.start(ECHO_PLACE, echoing);
        // What was sent to the old one may be lost with it: wait for the new one.
        cluster.wait_health(LEADER_PLACE, "\"missing\":[]");
    }
    assert_eq!(leader.stop(), ExitReason::Stopped);
    let leader = cluster.start(LEADER_PLACE, Leader::default);
    let mut client = cluster.client(LEADER_PLACE, CLIENTS, 1);
    assert_served(&mut client, 9);
    stop([leader, echo]);
}

/// The test plays `echo`, and connects to the leader while the leader's own hello is unanswered.
#[test]
fn of_two_crossing_connections_that_of_the_dialer_remains() {
    let cluster = Cluster::new(&PLAN, false);
    let listener = cluster.listen_as(ECHO_PLACE);
    let leader = cluster.start(LEADER_PLACE, Leader::default);
    let mut dialled = Socket::Unix(listener.accept().expect("the leader connects").0);
    dialled.read::<HELLO_BYTES>().expect("a hello");

    let from = From::Peer { place: ECHO_PLACE, incarnation: 5, met: 0, received: 0, has_greeting: false };
    let crossing = Hello { plan: PLAN.hash, to: LEADER_PLACE, from };
    assert_eq!(cluster.connect(LEADER_PLACE).hello(&crossing), Err(Refusal::Stage));

    dialled.write(&encode_answer(Ok(PeerWelcome { incarnation: 5, received: 0 }))).expect("it is connected");
    cluster.wait_health(LEADER_PLACE, "\"missing\":[]");
    assert_eq!(leader.stop(), ExitReason::Stopped);
}
