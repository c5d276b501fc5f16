//! Tests when messages are written. Other tests of the network share the first fixtures.

use super::*;
use crate::limits::{MESSAGE_BYTES, START_ROUNDS_MAX};
use crate::tests::{channel, process, role};
use crate::transport::Writing;
use crate::{Channel, Process, Role};
use std::rc::Rc;

/// A plan without processes, from which others take the fields that they do not need.
pub const EMPTY: Plan =
    Plan { program: "test", hash: 1, processes: &[], roles: &[], channels: &[], timers: &[], logs: &[] };
pub const FIRST: Place = Place { process: 0, member: 0, part: 0 };

/// Returns the network of a process that has neither connections nor files.
pub fn unconnected(plan: &'static Plan, me: Place) -> Net {
    Net::new(plan, me, 1, Flush::Turn, Journal::hosted(plan, me))
}

/// A node that refuses all elements.
pub struct Idle;

impl crate::Node for Idle {
    fn receive(&mut self, channel: u16, _: crate::Sender, _: &[u8]) -> Result<(), WireError> {
        Err(WireError::Channel(channel))
    }
    fn turn(&mut self, _: &mut Net) {}
}

static PLAN: Plan = Plan {
    processes: &[process("leader"), process("follower")],
    roles: &[role("leader", Some(0), 0), role("follower", Some(1), 1)],
    channels: &[channel("accepts", 0, 1), Channel { piggyback: true, ..channel("commits", 0, 1) }],
    ..EMPTY
};
const ACCEPT: u16 = 0;
const COMMIT: u16 = 1;

/// Compares the number of writes after each of three messages, and after the turn in which they are sent.
fn check(flush: Flush, channels: [u16; 3], expect: [u64; 4]) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build().expect("there is a runtime");
    runtime.block_on(async {
        let (here, _there) = tokio::net::UnixStream::pair().expect("there are sockets");
        let mut net = Net::new(&PLAN, FIRST, 1, flush, Journal::hosted(&PLAN, FIRST));
        net.peers.meet_all();
        let reader = tokio::spawn(async {}).abort_handle();
        let connection = Connection::new(Writing::Unix(here.into_split().1), reader);
        net.peers[1].queue.connection = Some(Rc::new(connection));
        let sent = channels.map(|channel| {
            net.send(channel, Instance { role: 1, member: 0, part: 0 }, &7u64);
            net.cx.counters.writes
        });
        net.flush();
        let found = [sent[0], sent[1], sent[2], net.cx.counters.writes];
        assert_eq!(found, expect, "{flush:?} {channels:?}");
    });
}

#[test]
fn piggyback_goes_with_the_next() {
    check(Flush::Each, [ACCEPT, ACCEPT, ACCEPT], [1, 2, 3, 3]);
    check(Flush::Each, [COMMIT, ACCEPT, COMMIT], [0, 1, 1, 2]);
    check(Flush::Each, [COMMIT, COMMIT, COMMIT], [0, 0, 0, 1]);
    check(Flush::Turn, [ACCEPT, COMMIT, ACCEPT], [0, 0, 0, 1]);
}

#[test]
fn a_batched_broadcast_equals_single_messages() {
    // A peer, the process itself, and an instance that does not exist.
    let to = [Instance::new(1, 0, 0), Instance::new(0, 0, 0), Instance::new(1, 9, 0)];
    let lengths = (0..300).chain([200_000, 1]);
    let values: Vec<Vec<u64>> = lengths.map(|length| vec![7; length]).collect();
    let effect = |is_durable: bool, send: &dyn Fn(&mut Net)| {
        let mut net = Net::hosted(&PLAN, FIRST, 1);
        if is_durable {
            net.make_durable();
        }
        send(&mut net);
        let (traffic, log) = (&net.cx.counters.channels[ACCEPT as usize], format!("{:?}", net.cx.storage.durable()));
        let counts = (traffic.messages_out, traffic.bytes_out, net.cx.counters.dropped, net.cx.dirty.clone(), log);
        (counts, net.peers[1].queue.outbox.kept(), net.take_own())
    };
    for is_durable in [false, true] {
        let single = effect(is_durable, &|net| values.iter().for_each(|value| net.send_all(ACCEPT, &to, value)));
        let encoded = effect(is_durable, &|net| net.send_each(ACCEPT, &to, &values, Wire::encode));
        let relayed = effect(is_durable, &|net| {
            let mut relay = Relay::default();
            for value in &values {
                let mut payload = Vec::new();
                Wire::encode(value, &mut payload).expect("it has an encoding");
                relay.add(ACCEPT, &mut crate::wire::Run::single(COMMIT, &payload)).expect("it is not too long");
            }
            (0..2).for_each(|_| net.send_relayed(ACCEPT, &to, &mut relay));
        });
        assert_eq!(single.0.0, 302);
        assert!([encoded, relayed].iter().all(|other| *other == single));
    }
}

#[test]
fn the_receivers_of_a_large_element_share_its_frame() {
    let mut net = Net::hosted(&PLAN, FIRST, 1);
    net.send_all(ACCEPT, &[Instance::new(1, 0, 0); 2], &"x".repeat(2_000));
    let slices = Vec::from_iter(net.peers[1].queue.outbox.unwritten_slices());
    assert!(matches!(slices[..], [first, second] if std::ptr::eq(first, second)));
}

/// Remembers the lengths of what arrives.
#[derive(Default)]
struct Lengths(Vec<(u16, usize)>);

impl crate::Node for Lengths {
    fn receive(&mut self, channel: u16, _: crate::Sender, payload: &[u8]) -> Result<(), WireError> {
        self.0.push((channel, crate::wire::decode::<Vec<u64>>(payload)?.len()));
        Ok(())
    }
    fn turn(&mut self, _: &mut Net) {}
}

/// Frames have a limit, elements between processes may exceed it.
#[test]
fn long_elements_travel_in_pieces() {
    let [one, other] = [0, 1].map(|process| Place { process, member: 0, part: 0 });
    let mut sender = Net::hosted(&PLAN, one, 1);
    let lengths = [3, 400_000, 4, 1 << 17, 0];
    for length in lengths {
        sender.send(ACCEPT, Instance { role: 1, member: 0, part: 0 }, &vec![7u64; length]);
    }
    assert!(sender.cx.ended.is_none());
    let bytes = sender.peers[1].queue.outbox.kept();
    let (mut receiver, mut node, mut start) = (Net::hosted(&PLAN, other, 1), Lengths::default(), 0);
    // As much as has come by then, each time.
    for end in (0..bytes.len()).step_by(700_000).chain([bytes.len()]) {
        let (taken, result) = receiver.arrived(&mut node, Target::Peer(0), &bytes[start..end]);
        assert_eq!(result, Ok(()));
        start += taken;
    }
    assert_eq!(node.0, lengths.map(|length| (ACCEPT, length)));

    sender.send(ACCEPT, Instance { role: 1, member: 0, part: 0 }, &"x".repeat(crate::limits::ELEMENT_BYTES_MAX));
    assert!(sender.cx.ended.is_some(), "there is an end to it");
}

/// A durable leader with the sessions of clients 0 and 1, which stand in for the follower's role.
fn with_sessions(message_limit: Option<usize>) -> Net {
    let mut net = Net::hosted(&PLAN, FIRST, 1);
    net.make_durable();
    net.cx.message_limit = message_limit;
    for client in [0, 1] {
        net.client_resumed((1, crate::ClientId::new(client)), 1, [0, 0], None).expect("there is room");
    }
    net
}

/// Earlier releases ended a session in the turn in which its queue passed 8 MiB. Their logs replay only if that happens again.
#[test]
fn only_turns_of_earlier_releases_end_sessions() {
    for (message_limit, sessions) in [(None, 1), (Some(MESSAGE_BYTES), 2)] {
        let mut net = with_sessions(message_limit);
        (0..9).for_each(|_| net.reply(ACCEPT, crate::ClientId::new(0), &"x".repeat(1_000_000)));
        assert_eq!(net.clients.len(), sessions);
    }
}

/// Pages that are never written take no memory.
fn queue_of(mib: usize) -> crate::session::Outbox {
    crate::session::Outbox::with(0, vec![0; mib << 20])
}

#[test]
fn the_largest_stuck_client_is_dropped_when_memory_is_short() {
    let mut net = with_sessions(Some(MESSAGE_BYTES));
    for (at, mib) in [(0, 200), (1, 400)] {
        net.clients.queue(at).expect("it has a session").outbox = queue_of(mib);
    }
    (0..crate::limits::BACKLOG_ROUNDS_MAX).for_each(|_| net.clients.check_backlogs(&mut net.cx));
    assert_eq!(net.clients.len(), 2, "both have had too little time");
    (0..100).for_each(|_| net.clients.check_backlogs(&mut net.cx));
    assert_eq!(net.clients.all().map(|client| client.id.number()).collect::<Vec<_>>(), [0]);
}

#[test]
fn a_durable_peer_with_a_full_queue_has_time_to_come_back() {
    let mut net = with_sessions(Some(MESSAGE_BYTES));
    net.peers.set(1, State::Disconnected);
    net.peers[1].queue.outbox = queue_of(300);
    assert!(!net.peers.overflows(&net.cx, 1));
    (0..crate::limits::BACKLOG_ROUNDS_MAX).for_each(|_| net.peers.check(&mut net.cx));
    assert_eq!(net.peers[1].state(), State::Disconnected);
    (0..2).for_each(|_| net.peers.check(&mut net.cx));
    assert_eq!(net.peers[1].state(), State::Failed);
}

/// Generated code and native operators send with different methods, inside and outside scopes.
#[test]
fn a_missing_member_is_reported_once_with_its_cluster() {
    thread_local!(static LINES: std::cell::RefCell<Vec<String>> = const { std::cell::RefCell::new(Vec::new()) });
    crate::log::redirect(|_, line| LINES.with_borrow_mut(|lines| lines.push(line.to_string())));
    let senders: [fn(&mut Net, Instance); 4] = [
        |net, to| net.send(ACCEPT, to, &7u64),
        |net, to| net.send_encoded(ACCEPT, &[to], &|_| Ok(())),
        |net, to| net.send_in_run(ACCEPT, to, &7u64),
        |net, to| net.send_encoded_in_runs(ACCEPT, &[to], &|_| Ok(())),
    ];
    for send in senders {
        let mut net = unconnected(&PLAN, FIRST);
        (1..4).for_each(|member| send(&mut net, Instance::new(1, member, 0)));
        let lines = LINES.take();
        assert!(matches!(&lines[..], [line] if line.contains("`follower` has no member 1")), "{lines:?}");
        assert_eq!(net.cx.counters.dropped, 3);
    }
}

/// A worker that has died long ago is no evidence that a router was cut off.
#[test]
fn a_process_yields_only_to_peers_that_it_has_lost_together() {
    static PLAN: Plan = Plan {
        processes: &[Process { members: 2, ..process("routers") }, Process { members: 3, ..process("workers") }],
        roles: &[
            Role { members: 2, ..role("routers", Some(0), 0) },
            Role { members: 3, ..role("workers", Some(1), 1) },
        ],
        channels: &[channel("jobs", 0, 1)],
        ..EMPTY
    };
    for (rounds_between, yields) in [(1, true), (2 * START_ROUNDS_MAX, false)] {
        let mut net = unconnected(&PLAN, FIRST);
        net.peers.meet_all();
        let [dead, back] = [0, 1].map(|member| net.peers.find(Place { process: 1, member, part: 0 }).expect("a peer"));
        net.peers.give_up(&mut net.cx, dead, "its queue is full");
        (0..rounds_between).for_each(|_| net.peers.check(&mut net.cx));
        net.peers.give_up(&mut net.cx, back, "its queue is full");
        assert_eq!(net.peers.yield_to_majority(&mut net.cx, back, 7).is_err(), yields);
    }
}
