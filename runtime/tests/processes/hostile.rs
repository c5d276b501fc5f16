//! Bad bytes on every port: refused, counted, and the work goes on.

use crate::cluster::{Cluster, Socket, stop};
use crate::echo::{
    ANSWERS, CLIENTS, ECHO_PLACE, LEADER_PLACE, Leader, PLAN, REPLIES, REQUESTS, assert_served, echoing, start,
};
use suki_runtime::client::rng::Rng;
use suki_runtime::limits::{ADMIN_CONNECTIONS_MAX, FRAME_BYTES_MAX, HANDSHAKES_MAX};
use suki_runtime::wire::frame;
use suki_runtime::wire::hello::{From, HELLO_BYTES, Hello, Refusal};
use suki_runtime::{ClientId, ExitReason, Place};

/// Does something bad, then sees that the others are served and that it was counted under this name.
fn check(counted: &str, bad: impl Fn(&Cluster)) {
    let (cluster, [leader, echo]) = start(&PLAN);
    let mut good = cluster.client(LEADER_PLACE, CLIENTS, 1);
    assert_served(&mut good, 1);
    let before = cluster.counter(LEADER_PLACE, counted);
    bad(&cluster);
    cluster.wait_counter(LEADER_PLACE, counted, before + 1);
    assert_served(&mut good, 2);
    stop([leader, echo]);
}

fn refused(refusal: Refusal, change: impl Fn(&mut Hello)) {
    check(refusal.label(), |cluster| {
        let from = From::Client { role: CLIENTS, client: ClientId::new(9) };
        let mut hello = Hello { plan: PLAN.hash, to: LEADER_PLACE, from };
        change(&mut hello);
        assert_eq!(cluster.connect(LEADER_PLACE).hello(&hello), Err(refusal));
    });
}

fn peer(place: Place, incarnation: u64, received: u64) -> From {
    From::Peer { place, incarnation, met: 0, received, has_greeting: false }
}

#[test]
fn hellos_that_do_not_fit_are_refused() {
    refused(Refusal::Plan, |hello| hello.plan += 1);
    refused(Refusal::Address, |hello| hello.to = ECHO_PLACE);
    refused(Refusal::Stranger, |hello| hello.from = From::Client { role: 0, client: ClientId::new(9) });
    refused(Refusal::Stranger, |hello| hello.from = From::Client { role: 77, client: ClientId::new(9) });
    refused(Refusal::Stranger, |hello| hello.from = peer(Place { process: 9, member: 0, part: 0 }, 1, 0));
    refused(Refusal::Stranger, |hello| hello.from = peer(LEADER_PLACE, 1, 0));
    refused(Refusal::Incarnation, |hello| hello.from = peer(ECHO_PLACE, 1, 0));
}

/// Clients find out in this way that a process is not durable.
#[test]
fn asking_for_a_session_is_no_fault() {
    let cluster = Cluster::new(&PLAN, false);
    let leader = cluster.start(LEADER_PLACE, Leader::default);
    let client = ClientId::new(9);
    let from = From::Session { role: CLIENTS, client, incarnation: 1, received: 0, acknowledged: 0 };
    let hello = Hello { plan: PLAN.hash, to: LEADER_PLACE, from };
    assert_eq!(cluster.connect(LEADER_PLACE).hello(&hello), Err(Refusal::Stranger));
    assert_eq!(cluster.counter(LEADER_PLACE, Refusal::Stranger.label()), 0);
    assert_eq!(leader.stop(), ExitReason::Stopped);
}

/// Whoever says that it has met an earlier process in the place of this one may lie, or be an old process itself.
#[test]
fn the_memory_of_a_stranger_ends_nobody() {
    let cluster = Cluster::new(&PLAN, false);
    let leader = cluster.start(LEADER_PLACE, Leader::default);
    let from = From::Peer { place: ECHO_PLACE, incarnation: 5, met: 99, received: 0, has_greeting: false };
    let hello = Hello { plan: PLAN.hash, to: LEADER_PLACE, from };
    assert_eq!(cluster.connect(LEADER_PLACE).hello(&hello), Err(Refusal::Resume));
    let echo = cluster.start(ECHO_PLACE, echoing);
    let mut good = cluster.client(LEADER_PLACE, CLIENTS, 1);
    assert_served(&mut good, 1);
    assert_eq!(cluster.connect(LEADER_PLACE).hello(&hello), Err(Refusal::Incarnation));
    assert_served(&mut good, 2);
    stop([leader, echo]);
}

#[test]
fn other_protocols_and_versions_are_refused() {
    let bytes = |start: &[u8]| {
        let mut bytes = [0; HELLO_BYTES];
        bytes[..start.len()].copy_from_slice(start);
        bytes
    };
    let web = bytes(b"GET / HTTP/1.1\r\nHost: somewhere\r\n\r\n");
    check(Refusal::Magic.label(), |cluster| cluster.connect(LEADER_PLACE).write(&web).expect("it is connected"));
    let new = bytes(b"suki\xff\xff");
    check(Refusal::Version.label(), |cluster| cluster.connect(LEADER_PLACE).write(&new).expect("it is connected"));
}

#[test]
fn half_a_hello_is_none() {
    check("slow", |cluster| {
        let mut socket = cluster.connect(LEADER_PLACE);
        socket.write(b"suki\x01").expect("it is connected");
    });
}

/// Connections that say nothing are bounded, in number and in time, and keep no client out.
#[test]
#[ignore = "slow: waits for timeouts"]
fn silent_connections_are_closed() {
    check("crowded", |cluster| {
        let _all: Vec<Socket> = (0..HANDSHAKES_MAX + 10).map(|_| cluster.connect(LEADER_PLACE)).collect();
        let from = From::Client { role: CLIENTS, client: ClientId::new(7) };
        let hello = Hello { plan: PLAN.hash, to: LEADER_PLACE, from };
        assert_eq!(cluster.connect(LEADER_PLACE).hello(&hello), Ok(()));
        assert!(cluster.counter(LEADER_PLACE, "slow") < HANDSHAKES_MAX as u64, "it was not waited for them");
        cluster.wait_counter(LEADER_PLACE, "slow", HANDSHAKES_MAX as u64 - 1);
    });
}

fn bad_frame(bytes: &[u8]) {
    check("bad_frames", |cluster| {
        let mut socket = cluster.client(LEADER_PLACE, CLIENTS, 9);
        socket.write(bytes).expect("it is connected");
        assert_eq!(socket.rest(), "");
    });
}

fn framed(channel: u16, payload: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    frame::append_bytes(&mut bytes, channel, payload);
    bytes
}

#[test]
fn bytes_that_are_no_message_close_the_connection() {
    bad_frame(&[0xff; 6]);
    bad_frame(&[&(FRAME_BYTES_MAX as u32 + 1).to_le_bytes()[..], &[0; 2]].concat());
    bad_frame(&framed(REQUESTS, &[]));
    bad_frame(&framed(REQUESTS, &[0; 7]));
    bad_frame(&framed(REQUESTS, &[0; 9]));
    bad_frame(&framed(ANSWERS, &[0; 16]));
    bad_frame(&framed(REPLIES, &[0; 8]));
    bad_frame(&framed(4_444, &[0; 8]));
    bad_frame(&framed(frame::ACKNOWLEDGE, &[0; 8]));
    bad_frame(&framed(frame::PING, &[]));
}

/// Good frames before the bad one have taken effect.
#[test]
fn what_came_before_is_kept() {
    check("bad_frames", |cluster| {
        let mut socket = cluster.client(LEADER_PLACE, CLIENTS, 9);
        assert_served(&mut socket, 41);
        socket.write(&[0xff; 6]).expect("it is connected");
        assert_eq!(socket.rest(), "");
    });
}

#[test]
#[ignore = "slow: waits for timeouts"]
fn a_frame_that_never_ends_is_given_up() {
    check("slow", |cluster| {
        let mut socket = cluster.client(LEADER_PLACE, CLIENTS, 9);
        socket.write(&framed(REQUESTS, &[0; 8])[..10]).expect("it is connected");
        assert_eq!(socket.rest(), "");
    });
}

#[test]
fn a_second_connection_of_a_client_replaces_the_first() {
    let (cluster, [leader, echo]) = start(&PLAN);
    let mut first = cluster.client(LEADER_PLACE, CLIENTS, 1);
    let mut second = cluster.client(LEADER_PLACE, CLIENTS, 1);
    assert_eq!(first.rest(), "");
    assert_served(&mut second, 1);
    stop([leader, echo]);
}

#[test]
fn noise_does_no_harm() {
    let (cluster, [leader, echo]) = start(&PLAN);
    let mut random = Rng::new(3, 0, 0);
    for round in 0..300 {
        let mut socket =
            if round % 2 == 0 { cluster.connect(LEADER_PLACE) } else { cluster.client(LEADER_PLACE, CLIENTS, 9) };
        let length = random.below(300) as usize;
        let bytes: Vec<u8> = (0..length).map(|_| random.below(256) as u8).collect();
        // It may have been closed before all of it was written.
        let _ = socket.write(&bytes);
    }
    let mut good = cluster.client(LEADER_PLACE, CLIENTS, 1);
    assert_served(&mut good, 1);
    stop([leader, echo]);
}

#[test]
fn the_admin_address_bears_it_too() {
    check("bad_frames", |cluster| {
        let mut socket = cluster.admin(LEADER_PLACE);
        // It may be closed before all of it was written.
        let _ = socket.write(&vec![b'x'; 100_000]);
        assert_eq!(socket.rest(), "");
    });
    check("crowded", |cluster| {
        let _all: Vec<Socket> = (0..ADMIN_CONNECTIONS_MAX + 5).map(|_| cluster.admin(LEADER_PLACE)).collect();
        // The next ones are answered when those are gone.
        drop(_all);
    });
    let cluster = Cluster::new(&PLAN, false);
    let leader = cluster.start(LEADER_PLACE, Leader::default);
    let mut socket = cluster.admin(LEADER_PLACE);
    socket.write(b"POST /metrics HTTP/1.1\r\n\r\n").expect("it is connected");
    assert!(socket.rest().starts_with("HTTP/1.1 400 "));
    assert_eq!(leader.stop(), ExitReason::Stopped);
}
