//! Tests a session whose connections break at arbitrary points.

use super::*;
use crate::wire::frame;
use proptest::collection::vec;
use proptest::prelude::*;
use std::collections::VecDeque;

/// An event in one direction of a session.
#[derive(Clone, Copy, Debug)]
enum Event {
    /// The sender appends a frame of this size.
    Send(usize),
    /// The sender appends a shared frame of this size.
    Share(usize),
    /// The sender frees unused memory.
    Trim,
    /// The sender appends a ping.
    Ping,
    /// The connection accepts so many bytes.
    Write(usize),
    /// So many bytes reach the receiver.
    Arrive(usize),
    /// The receiver sends an acknowledgement.
    Acknowledge,
    /// An acknowledgement reaches the sender.
    Told,
    /// The connection breaks and is replaced.
    Reconnect,
    /// The same, but first a hello arrives that is outdated: both sides have dialled, and its connection is closed already.
    Crossed,
    /// The frames that were being written to disk are there, and the next ones are being written.
    Sync,
}

fn events() -> impl Strategy<Value = Vec<Event>> {
    let event = prop_oneof![
        4 => (0usize..2_000).prop_map(Event::Send),
        2 => prop_oneof![9 => 0usize..2_000, 1 => 0usize..300_000].prop_map(Event::Share),
        1 => Just(Event::Trim),
        1 => Just(Event::Write(usize::MAX)),
        1 => Just(Event::Arrive(usize::MAX)),
        2 => Just(Event::Ping),
        6 => (1usize..5_000).prop_map(Event::Write),
        6 => (1usize..5_000).prop_map(Event::Arrive),
        2 => Just(Event::Acknowledge),
        2 => Just(Event::Told),
        1 => Just(Event::Reconnect),
        1 => Just(Event::Crossed),
        3 => Just(Event::Sync),
    ];
    vec(event, 0..400)
}

/// One direction: sender, wire, receiver.
#[derive(Default)]
struct Direction {
    outbox: Outbox,
    inbox: Inbox,
    /// All frames that were sent.
    stream: Vec<u8>,
    /// Bytes under way.
    wire: VecDeque<u8>,
    /// Acknowledgements under way.
    acknowledged: VecDeque<u64>,
    /// The received part of an incomplete frame.
    buffer: Vec<u8>,
    sent: u64,
    received: Vec<u64>,
    /// Whether the sender is durable; then how many frames are on disk, and how many when the current write ends.
    is_durable: bool,
    on_disk: [u64; 2],
}

impl Direction {
    fn happen(&mut self, event: Event) {
        match event {
            Event::Send(bytes) | Event::Share(bytes) => {
                let mut payload = self.sent.to_le_bytes().to_vec();
                payload.resize(8 + bytes, 0);
                let mut frames = Vec::new();
                frame::append_bytes(&mut frames, 0, &payload);
                self.stream.extend_from_slice(&frames);
                match event {
                    Event::Share(_) => self.outbox.share(&Segment::take(&mut frames)),
                    _ if bytes % 2 == 0 => self.outbox.end().append(&mut frames),
                    _ => self.outbox.end_with_space().append(&mut frames),
                }
                self.sent += 1;
                if self.is_durable {
                    self.outbox.hold(HEADER_BYTES + payload.len());
                }
            }
            Event::Crossed => {
                self.outbox.resume(self.outbox.acknowledged()).expect("it is kept");
                self.happen(Event::Reconnect);
            }
            Event::Sync => {
                self.outbox.release();
                self.outbox.seal();
                self.on_disk = [self.on_disk[1], self.sent];
            }
            Event::Trim => self.outbox.trim(),
            Event::Ping => self.outbox.append_control(frame::PING, &[]),
            Event::Write(bytes) => {
                let count = bytes.min(self.outbox.unwritten_bytes());
                self.wire.extend(&Vec::from_iter(self.outbox.unwritten_slices()).concat()[..count]);
                self.outbox.wrote(count);
            }
            Event::Arrive(bytes) => self.arrive(bytes),
            Event::Acknowledge => {
                let position = self.inbox.acknowledge();
                self.acknowledged.push_back(position);
            }
            Event::Told => {
                if let Some(position) = self.acknowledged.pop_front() {
                    self.outbox.acknowledge(position).expect("it was written");
                }
            }
            Event::Reconnect => {
                self.wire.clear();
                self.acknowledged.clear();
                self.buffer.clear();
                self.outbox.resume(self.inbox.received()).expect("it is kept");
            }
        }
    }

    fn arrive(&mut self, bytes: usize) {
        let count = bytes.min(self.wire.len());
        self.buffer.extend(self.wire.drain(..count));
        let mut at = 0;
        while let Some(frame) = frame::first(&self.buffer[at..]).expect("it is a frame") {
            at += frame.bytes();
            if frame.channel == frame::PING {
                continue;
            }
            self.inbox.take(frame.bytes());
            let number = frame.payload.first_chunk().expect("each has a number");
            self.received.push(u64::from_le_bytes(*number));
        }
        self.buffer.drain(..at);
    }
}

proptest! {
    /// Every element arrives exactly once and in order, wherever connections break, and not before it may.
    #[test]
    #[ignore = "slow: checks many or large cases"]
    fn exactly_once_in_order(events in events(), is_durable: bool) {
        let mut direction = Direction { is_durable, ..Direction::default() };
        for event in events {
            direction.happen(event);
            let so_far: Vec<u64> = (0..direction.received.len() as u64).collect();
            prop_assert_eq!(&direction.received, &so_far);
            prop_assert!(direction.outbox.kept() == direction.stream[direction.outbox.acknowledged as usize..]);
            prop_assert!(!is_durable || direction.received.len() as u64 <= direction.on_disk[0]);
        }
        for event in [Event::Sync, Event::Sync, Event::Reconnect, Event::Write(usize::MAX), Event::Arrive(usize::MAX)] {
            direction.happen(event);
        }
        prop_assert_eq!(direction.received.len() as u64, direction.sent);
        direction.happen(Event::Acknowledge);
        direction.happen(Event::Told);
        prop_assert_eq!(direction.outbox.stream_bytes(), 0);
        prop_assert_eq!(direction.inbox.received(), direction.outbox.acknowledged);
    }
}

#[test]
fn what_was_never_sent_cannot_be_claimed() {
    let mut outbox = Outbox::default();
    outbox.end().extend([0; 100]);
    outbox.wrote(60);
    assert_eq!(outbox.acknowledge(61), Err(NeverSent));
    assert_eq!(outbox.resume(61), Err(NeverSent));
    assert_eq!(outbox.acknowledge(60), Ok(()));
    assert_eq!(outbox.resume(59), Err(NeverSent));
    assert_eq!(outbox.kept_bytes(), 40);
    assert_eq!(outbox.resume(60), Ok(()));
    assert_eq!(outbox.unwritten().len(), 40);
}

#[test]
fn pings_do_not_pile_up() {
    let mut outbox = Outbox::default();
    for kept in [0, 100] {
        outbox.end().extend(vec![0; kept]);
        for _ in 0..1_000 {
            outbox.append_control(frame::PING, &[]);
            outbox.wrote(outbox.unwritten().len());
        }
        assert!(outbox.kept_bytes() <= kept + HEADER_BYTES, "{}", outbox.kept_bytes());
    }
    assert_eq!(outbox.acknowledge(100), Ok(()));
    assert_eq!(outbox.stream_bytes(), 0);
}

#[test]
fn memory_is_that_of_what_is_kept() {
    let mut outbox = Outbox::default();
    let mut position = 0;
    for _ in 0..10_000 {
        outbox.end().extend([0; 1_000]);
        outbox.wrote(1_000);
        position += 1_000;
        if position > 50_000 {
            outbox.acknowledge(position - 50_000).expect("it was written");
        }
    }
    assert!(outbox.bytes.capacity() <= 1 << 19, "{}", outbox.bytes.capacity());
}

#[test]
fn it_is_told_now_and_then() {
    let mut inbox = Inbox::default();
    inbox.take(10);
    assert!(!inbox.is_due(10));
    inbox.take(1);
    assert!(inbox.is_due(10));
    assert_eq!(inbox.acknowledge(), 11);
    assert!(!inbox.is_due(0));
}

#[test]
fn the_memory_of_a_long_queue_is_given_back() {
    let mut outbox = Outbox::default();
    outbox.end().resize(2 * SPARE_BYTES_MAX, 0);
    outbox.wrote(2 * SPARE_BYTES_MAX);
    outbox.forget_written();
    assert!(outbox.bytes.capacity() <= SPARE_BYTES_MAX, "{}", outbox.bytes.capacity());
}

#[test]
fn a_long_segment_is_freed_although_its_end_is_not_acknowledged() {
    let mut outbox = Outbox::default();
    outbox.share(&Segment::take(&mut vec![7; SPARE_BYTES_MAX]));
    outbox.pretend_written();
    outbox.acknowledge(SPARE_BYTES_MAX as u64 - 2).expect("it was written");
    outbox.trim();
    assert_eq!((outbox.segments.bytes, outbox.kept()), (0, vec![7, 7]));
}
