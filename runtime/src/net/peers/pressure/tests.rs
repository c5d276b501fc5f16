//! Tests how far back-pressure reaches, and that it ends.

use super::*;
use crate::net::tests::{EMPTY, Idle, unconnected};
use crate::net::{Net, Target};
use crate::tests::{process, role};
use crate::{Channel, Place, Plan};

const COUNT: usize = 4;

const fn channel(from: u16, to: u16) -> Channel {
    Channel::new("told", from, to)
}

/// Three processes in a circle, in both directions; the first also sends to a fourth.
static PLAN: Plan = Plan {
    processes: &[process("a"), process("b"), process("c"), process("d")],
    roles: &[role("a", Some(0), 0), role("b", Some(1), 1), role("c", Some(2), 2), role("d", Some(3), 3)],
    channels: &[
        channel(0, 1),
        channel(1, 2),
        channel(2, 0),
        channel(1, 0),
        channel(2, 1),
        channel(0, 2),
        channel(0, 3),
    ],
    ..EMPTY
};

fn nets() -> Vec<Net> {
    let net = |process| {
        let mut net = unconnected(&PLAN, Place { process, member: 0, part: 0 });
        net.peers.meet_all();
        net
    };
    (0..COUNT as u16).map(net).collect()
}

/// Delivers all reports until there are none; returns their number.
fn deliver(nets: &mut [Net]) -> usize {
    let mut count = 0;
    loop {
        let before = count;
        for (from, to) in (0..COUNT).flat_map(|from| (0..COUNT).map(move |to| (from, to))) {
            let outbox = &mut nets[from].peers[to].queue.outbox;
            let bytes = outbox.unwritten().to_vec();
            outbox.wrote(bytes.len());
            outbox.forget_written();
            frame::elements(&bytes, |_| count += 1);
            nets[to].arrived(&mut Idle, Target::Peer(from), &bytes).1.expect("it is a report");
            nets[to].flush();
        }
        if count == before {
            return count;
        }
        assert!(count < 1_000, "the reports go around for ever");
    }
}

fn slow(nets: &[Net]) -> Vec<bool> {
    nets.iter().map(|net| net.peers.are_slow()).collect()
}

#[test]
fn all_that_feed_a_slow_process_wait_and_go_on() {
    let mut nets = nets();
    for _ in 0..3 {
        let free = nets[0].cx.capacity_available.clone();
        nets[0].peers.queued(3, QUEUE_BYTES_HIGH + 1, &free);
        nets[0].flush();
        deliver(&mut nets);
        assert_eq!(slow(&nets), [true, true, true, false], "the slow one sends to nobody");
        nets[0].peers.queued(3, QUEUE_BYTES_HIGH / 2 + 1, &free);
        assert!(nets[0].peers.are_slow(), "it ends when half of the queue is left");
        nets[0].peers.queued(3, QUEUE_BYTES_HIGH / 2, &free);
        nets[0].flush();
        deliver(&mut nets);
        assert_eq!(slow(&nets), [false; COUNT]);
    }
}

/// The peer's acknowledgements, and its report of backpressure, wait in a long queue of its own.
#[test]
fn sources_wait_for_a_peer_whose_acknowledgements_are_far_behind() {
    let net = &mut nets()[0];
    let outbox = &mut net.peers[3].queue.outbox;
    outbox.end().resize(UNACKNOWLEDGED_BYTES_HIGH + 4, 0);
    outbox.pretend_written();
    net.peers.write(&mut net.cx, 3);
    assert!(net.peers.are_slow());
    let mut acknowledgement = Vec::new();
    frame::append_bytes(&mut acknowledgement, frame::ACKNOWLEDGE, &(UNACKNOWLEDGED_BYTES_HIGH as u64).to_le_bytes());
    net.arrived(&mut Idle, Target::Peer(3), &acknowledgement).1.expect("it is an acknowledgement");
    assert!(!net.peers.are_slow());
}

#[test]
fn a_peer_that_has_read_everything_is_awaited_while_its_elements_arrive() {
    for (has_read, is_awaited) in [(true, true), (false, false)] {
        let net = &mut nets()[0];
        let outbox = &mut net.peers[1].queue.outbox;
        outbox.end().resize(UNACKNOWLEDGED_BYTES_HIGH + 4, 0);
        if has_read {
            outbox.pretend_written();
        }
        net.peers.write(&mut net.cx, 1);
        for _ in 0..2 * SILENT_ROUNDS_MAX {
            net.peers.arrived(&mut net.cx, 1, &[], 1, Default::default());
            net.peers[1].end_round();
        }
        assert_eq!(net.peers[1].is_awaited(), is_awaited);
    }
}

/// Who has reported a slow process and then fails must not delay others for ever.
#[test]
fn a_report_ends_unless_it_is_repeated() {
    let mut net = nets().remove(1);
    net.peers.reported(0, 1, &net.cx.capacity_available);
    for round in 0..=PRESSURE_ROUNDS_MAX {
        assert!(net.peers.are_slow(), "{round}");
        net.peers.check_reports(&net.cx);
    }
    assert!(!net.peers.are_slow());
    net.peers.reported(0, 1, &net.cx.capacity_available);
    net.peers.end_pace(&net.cx, 0);
    assert!(!net.peers.are_slow());
}

/// A process whose turns take long reads rarely, and is waited for; one that has always read is not.
#[test]
fn pauses_are_waited_for_as_long_as_earlier_ones() {
    let mut nets = nets();
    let peer = &mut nets[0].peers[3];
    peer.queue.outbox.end().extend([0; 1]);
    let rounds_awaited = |peer: &mut Peer| {
        let mut rounds = 0;
        while peer.is_awaited() {
            peer.end_round();
            rounds += 1;
        }
        rounds
    };
    assert_eq!(rounds_awaited(peer), STALLED_ROUNDS_MAX);
    (0..2).for_each(|_| peer.end_round());
    peer.queue.moved = true;
    peer.end_round();
    assert_eq!(rounds_awaited(peer), 2 * (STALLED_ROUNDS_MAX + 2));
    for _ in 0..100 {
        peer.queue.moved = true;
        peer.end_round();
    }
    assert_eq!(rounds_awaited(peer), STALLED_ROUNDS_MAX);
}

#[test]
fn files_wait_until_the_peers_of_their_epochs_are_connected() {
    let net = &mut nets()[0];
    net.peers.depend_on(&net.cx, [0].into_iter());
    for (peer, is_needed) in [(3, false), (1, true)] {
        net.peers.set(peer, State::Disconnected);
        assert_eq!(net.peers.is_congested(&net.cx), is_needed);
    }
}
