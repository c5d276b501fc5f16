//! The network of a lazy process: it holds the elements of synced channels until the log is on disk.

use super::{Connection, Net, SendQueue, Target};
use crate::limits::{QUEUE_BYTES_MAX, READ_BYTES_MAX, UNLOGGED_BYTES_MAX};
use crate::rejoin::Layout;
use crate::session::CONFIRMATION_BYTES;
use crate::turn_log::{Entry, TurnLog};
use crate::wire::frame::Frame;
use crate::{ClientId, Plan, Sender};
use std::collections::VecDeque;
use std::rc::{Rc, Weak};

/// The log of a lazy process, and the elements that wait for it.
#[derive(Debug)]
pub(crate) struct Lazy {
    pub log: TurnLog,
    /// Whether the next turn is logged even without an element. The first one is, because it runs the initial sources.
    pub logs_next: bool,
    /// Whether the writer has been asked to begin the next file.
    pub is_rotating: bool,
    /// Whether another plan has begun the file that is being replayed.
    pub has_other_plan: bool,
    /// By channel.
    logged: Vec<bool>,
    synced: Vec<bool>,
    /// The frames of `held`, in order.
    frames: Vec<u8>,
    held: VecDeque<Held>,
}

/// An element that waits for the disk.
#[derive(Debug)]
struct Held {
    to: Receiver,
    bytes: usize,
    /// The number of log blocks that must be on disk; [`CURRENT`] until its turn has ended.
    blocks: u64,
}

const CURRENT: u64 = u64::MAX;

#[derive(Debug)]
enum Receiver {
    /// A peer, and the number of sessions with it that had ended. The element is dropped with its session.
    Peer(usize, u64),
    Client(u16, ClientId),
    /// One connection of the client at this position. An acknowledgement would be wrong on any other.
    Connection(usize, Weak<Connection>),
    Own,
    /// It is no element, but a call of [`Net::ready`].
    Ready(u64),
}

impl Lazy {
    pub fn new(plan: &Plan, layout: &Layout) -> Lazy {
        let table = |list: &[u16]| (0..plan.channels.len() as u16).map(|channel| list.contains(&channel)).collect();
        let (logged, synced) = (table(layout.logged), table(layout.synced));
        let (log, frames, held) = (TurnLog::default(), Vec::new(), VecDeque::new());
        Lazy { log, logs_next: false, is_rotating: false, has_other_plan: false, logged, synced, frames, held }
    }

    /// Logs an element that has arrived, if its channel is logged.
    #[inline]
    pub fn arrived(&mut self, sender: Sender, frame: Frame<'_>) {
        if self.is_logged(frame.channel) {
            self.log.note(Entry::Element { channel: frame.channel, sender, payload: frame.payload }, true);
        }
    }

    #[inline]
    pub fn is_logged(&self, channel: u16) -> bool {
        self.logged[channel as usize]
    }

    #[inline]
    pub(super) fn is_synced(&self, channel: u16) -> bool {
        self.synced.get(channel as usize) == Some(&true)
    }

    /// Moves the last `bytes` of `buffer` to the held elements.
    fn hold(&mut self, to: Receiver, buffer: &mut Vec<u8>, bytes: usize) {
        let start = buffer.len() - bytes;
        self.frames.extend_from_slice(&buffer[start..]);
        buffer.truncate(start);
        self.held.push_back(Held { to, bytes, blocks: CURRENT });
    }

    /// Holds the acknowledgement at the end of the `queue` of the client at position `at`.
    pub(super) fn hold_acknowledgement(&mut self, at: usize, queue: &mut SendQueue) {
        let connection = queue.connection.as_ref().map(Rc::downgrade).unwrap_or_default();
        self.hold(Receiver::Connection(at, connection), queue.outbox.end(), CONFIRMATION_BYTES);
    }

    fn hold_ready(&mut self, version: u64) {
        self.held.push_back(Held { to: Receiver::Ready(version), bytes: 0, blocks: CURRENT });
    }

    /// Ends a turn, after which the log has this many blocks. Returns whether the turn has held anything.
    pub fn end_turn(&mut self, blocks: u64) -> bool {
        let current = self.held.iter_mut().rev().take_while(|held| held.blocks == CURRENT);
        current.map(|held| held.blocks = blocks).count() > 0
    }

    /// Drops all held elements.
    pub fn discard(&mut self) {
        self.frames.clear();
        self.held.clear();
    }

    /// Returns whether no element waits for the disk.
    pub fn is_idle(&self) -> bool {
        self.held.is_empty()
    }

    /// Returns whether so much waits for the disk that nothing more should come in.
    pub fn is_behind(&self) -> bool {
        self.log.is_behind() || self.frames.len() > UNLOGGED_BYTES_MAX
    }

    /// Frees the memory that long messages have left in the buffers.
    pub fn trim(&mut self) {
        self.log.trim();
        self.frames.shrink_to(READ_BYTES_MAX);
    }
}

impl Net {
    /// Holds the last `bytes` for `target`, or for this process itself, if they are an element of a synced channel.
    #[inline]
    pub(super) fn holds(&mut self, target: Option<Target>, channel: u16, bytes: usize) -> bool {
        let Some(lazy) = self.cx.storage.lazy_mut().filter(|lazy| lazy.is_synced(channel)) else { return false };
        match target {
            None => lazy.hold(Receiver::Own, &mut self.own, bytes),
            Some(Target::Peer(index)) => {
                let peer = &mut self.peers[index];
                lazy.hold(Receiver::Peer(index, peer.open().ended), peer.queue.outbox.end(), bytes);
            }
            Some(Target::Client(at)) => {
                let to = self.clients.get(at).map(|client| Receiver::Client(client.role, client.id));
                if let Some((to, queue)) = to.zip(self.clients.queue(at)) {
                    lazy.hold(to, queue.outbox.end(), bytes);
                }
            }
        }
        true
    }

    /// Queues the held elements that waited for at most `written` blocks of the log.
    pub(crate) fn release_synced(&mut self, written: u64) {
        let is_written = |held: &Held| held.blocks <= written;
        let Some(lazy) = self.cx.storage.lazy_mut().filter(|lazy| lazy.held.front().is_some_and(is_written)) else {
            return;
        };
        let (mut all, mut frames) = (std::mem::take(&mut lazy.held), std::mem::take(&mut lazy.frames));
        let mut at = 0;
        for held in all.drain(..all.partition_point(is_written)) {
            self.release_one(held.to, &frames[at..at + held.bytes]);
            at += held.bytes;
        }
        frames.drain(..at);
        if let Some(lazy) = self.cx.storage.lazy_mut() {
            assert!(lazy.is_idle(), "only a turn holds elements");
            (lazy.held, lazy.frames) = (all, frames);
        }
    }

    fn release_one(&mut self, to: Receiver, frames: &[u8]) {
        let target = match to {
            Receiver::Peer(index, ended) => (self.peers[index].open().ended == ended).then_some(Target::Peer(index)),
            Receiver::Client(role, id) => self.clients.find(role, id).map(Target::Client),
            Receiver::Connection(at, connection) => {
                let is_current =
                    self.clients.queue(at).zip(connection.upgrade()).is_some_and(|(queue, it)| queue.uses(&it));
                is_current.then_some(Target::Client(at))
            }
            Receiver::Own => {
                self.cx.again = true;
                return self.own.extend_from_slice(frames);
            }
            Receiver::Ready(version) => {
                self.cx.readiness.renew_lease();
                return self.members.complete(version);
            }
        };
        let Some((target, queue)) = target.and_then(|target| Some((target, self.queue(target)?))) else {
            return self.cx.counters.dropped += 1;
        };
        queue.outbox.end().extend_from_slice(frames);
        let is_long = queue.outbox.kept_bytes() > QUEUE_BYTES_MAX;
        match target {
            Target::Peer(index) if is_long && self.peers.overflows(&self.cx, index) => {
                self.peers.give_up(&mut self.cx, index, "its queue is full")
            }
            Target::Peer(index) => self.cx.mark(&mut self.peers[index].queue, Target::Peer(index)),
            Target::Client(at) => self.clients.mark(&mut self.cx, at),
        }
    }

    /// Reports that this member has completed a version of [`Wanted`](crate::rejoin::Wanted). A lazy process first syncs its log.
    pub fn ready(&mut self, version: u64) {
        if self.cx.storage.durable().is_none_or(TurnLog::is_live) {
            self.cx.readiness.renew_lease();
        }
        if self.members.is_pending(version) {
            match self.cx.storage.lazy_mut() {
                Some(lazy) => lazy.hold_ready(version),
                None => self.members.complete(version),
            }
        }
    }
}
