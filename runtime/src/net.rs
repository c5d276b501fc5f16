//! The network of a process. [`Net`] encodes elements directly into send queues, and passes arriving frames to the node.
//!
//! Each part owns its state, and receives the parts below it as arguments. None has access to `Net`.
//!
//! ```text
//! Net                   sends, delivers, and releases output that is on disk
//! Detour    Members     rerouting during a change of plan; the view of `#[rejoin]` clusters
//! Clients               connections, sessions and flow control of clients
//! Peers                 sessions, failure detection and backpressure
//! Context               identity, storage, counters, and the end of the process
//! ```

mod arrival;
mod batches;
mod clients;
mod context;
mod detour;
mod durable;
mod envelopes;
mod hosted;
#[cfg(feature = "durable")]
mod links;
mod members;
mod notices;
mod peers;
mod readiness;
mod replies;
mod runs;
mod send_queue;
mod storage;
mod synced;

#[cfg(feature = "durable")]
pub(crate) use crate::stored::links::Links;
pub use batches::Relay;
pub(crate) use clients::Gate;
pub(crate) use context::Context;
#[cfg(feature = "durable")]
pub(crate) use detour::{Earlier, EarlierPlan, FIRST_ROLE, Port, SavedDetour};
pub use hosted::Receiver;
pub(crate) use peers::{Admission, Bond, Peer, State};
pub(crate) use runs::RUN;
pub(crate) use send_queue::{Connection, SendQueue};
pub(crate) use storage::{Blocks, Storage};

use crate::journal::Journal;
use crate::limits::{QUEUE_BYTES_MAX, READ_BYTES_MAX};
use crate::log::Level;
use crate::quarantine::Screening;
use crate::turn_log::TurnLog;
use crate::wire::{Codec, Wire, WireError, frame};
use crate::{Flush, Instance, Place, Plan};
use clients::Clients;
use detour::Detour;
use members::Members;
use peers::Peers;
use serde::Serialize;
use storage::Queues;
use synced::Lazy;

/// The other end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    /// A process of the program, by its position in [`Plan::places`].
    Peer(usize),
    /// A client, by its position in the table of clients.
    Client(usize),
}

/// The network as [`Node::turn`](crate::Node::turn) sees it. No method blocks.
#[derive(Debug)]
pub struct Net {
    pub(crate) cx: Context,
    pub(crate) peers: Peers,
    pub(crate) clients: Clients,
    pub(crate) members: Members,
    pub(crate) detour: Detour,
    pub(crate) journal: Journal,
    pub(crate) screening: Screening,
    pub(crate) scopes: runs::Scopes,
    /// The [incomplete](crate::keep::lineage::INCOMPLETE) states, which each snapshot passes on to the next.
    #[cfg(feature = "durable")]
    pub(crate) incomplete_states: Vec<String>,
    inlets: Vec<arrival::Inlet>,
    /// The frames of a broadcast, encoded once.
    scratch: Vec<u8>,
    /// Frames to this process itself.
    own: Vec<u8>,
}

impl Net {
    pub(crate) fn new(plan: &'static Plan, me: Place, incarnation: u64, flush: Flush, journal: Journal) -> Self {
        Net {
            cx: Context::new(plan, me, incarnation, flush),
            peers: Peers::new(plan, me),
            clients: Clients::default(),
            members: Members::none(),
            detour: Detour::default(),
            journal,
            screening: Screening::Off,
            scopes: runs::Scopes::default(),
            #[cfg(feature = "durable")]
            incomplete_states: Vec::new(),
            inlets: arrival::inlets(plan, me),
            scratch: Vec::new(),
            own: Vec::new(),
        }
    }

    /// Sends an element to one instance. Messages to this process itself arrive in its next turn. Messages to unknown
    /// or failed instances are dropped and counted, and the first one for a member that a cluster lacks is logged.
    #[inline]
    pub fn send<T: Serialize>(&mut self, channel: u16, to: Instance, value: &T) {
        self.send_all(channel, &[to], value);
    }

    /// Sends an element to several instances; it is encoded once.
    #[inline]
    pub fn send_all<T: Serialize>(&mut self, channel: u16, to: &[Instance], value: &T) {
        self.send_encoded(channel, to, &|out| Wire::encode(value, out));
    }

    /// Sends an element that `write` encodes to several instances, or to one: for code that is not compiled for each type.
    pub fn send_encoded(
        &mut self,
        channel: u16,
        to: &[Instance],
        write: &dyn Fn(&mut Vec<u8>) -> Result<(), WireError>,
    ) {
        let mut result = Ok(0);
        self.send_batch(channel, to, &mut |out, _| {
            result = frame::append_encoded(out, channel, write);
            u64::from(result.is_ok())
        });
        if let Err(error) = result {
            self.cx.unsendable(channel, &error);
        }
    }

    /// Appends an element to a log. After the turn it is synced, then [`Node::persisted`](crate::Node::persisted) is
    /// called.
    pub fn persist<T: Serialize>(&mut self, log: u16, value: &T) {
        if let Err(error) = self.journal.append(log, value) {
            self.cx.fail(format!("an element cannot be logged: {error}"));
        }
    }

    /// Asks for another turn, even if nothing arrives.
    #[inline]
    pub fn again(&mut self) {
        self.cx.again = true;
    }

    /// Writes a line of the program into the logs.
    pub fn log(&self, line: &str) {
        // Turns that are computed again have been logged; who says nothing has nothing to say.
        if !line.is_empty() && self.cx.storage.log().is_none_or(TurnLog::is_live) {
            self.cx.log.line(Level::Info, "inspect", &[("line", &line)]);
        }
    }

    #[inline]
    fn sent(&mut self, index: usize, channel: u16, bytes: usize, count: u64) {
        self.cx.count_out(channel, bytes, count);
        if self.cx.storage.is_durable() {
            if self.peers[index].is_diverted() {
                return self.detour.divert(&mut self.cx, &mut self.peers, index, bytes);
            }
            self.cx.storage.record_output(index as u64, &mut self.peers[index].queue, bytes);
        } else if self.holds(Some(Target::Peer(index)), channel, bytes) {
            return;
        }
        if self.peers[index].queue.outbox.kept_bytes() > QUEUE_BYTES_MAX && self.peers.overflows(&self.cx, index) {
            return self.peers.give_up(&mut self.cx, index, "its queue is full");
        }
        if self.cx.flush == Flush::Turn
            || self.cx.plan.channels.get(channel as usize).is_some_and(|channel| channel.piggyback)
        {
            self.cx.mark(&mut self.peers[index].queue, Target::Peer(index));
        } else {
            self.flush_one(Target::Peer(index));
        }
    }

    /// Ends a turn: one write for each target with unwritten messages.
    pub(crate) fn flush(&mut self) {
        let mut dirty = std::mem::take(&mut self.cx.dirty);
        for target in dirty.drain(..) {
            if let Some(queue) = self.queue(target) {
                queue.dirty = false;
                self.write(target);
            }
        }
        self.cx.dirty = dirty;
        self.peers.report_pressure(&mut self.cx, false);
    }

    /// Writes as much as the connection accepts.
    pub(crate) fn flush_one(&mut self, target: Target) {
        self.write(target);
        self.peers.report_pressure(&mut self.cx, false);
    }

    /// Returns the memory that long messages have left in buffers.
    pub(crate) fn trim(&mut self) {
        self.peers.iter_mut().for_each(|peer| peer.queue.outbox.trim_unless_busy());
        crate::session::Segment::free_spare();
        self.scratch.clear();
        self.scratch.shrink_to(READ_BYTES_MAX);
        self.own.shrink_to(READ_BYTES_MAX);
        self.clients.trim();
        self.cx.storage.trim();
    }

    /// Whether no messages are left for connected receivers.
    pub(crate) fn is_drained(&self) -> bool {
        let idle = |queue: &SendQueue| {
            queue.connection.as_ref().is_none_or(|it| it.is_broken.get()) || queue.outbox.unwritten().is_empty()
        };
        !self.cx.again
            && self.cx.storage.is_idle()
            && self.peers.iter().all(|peer| idle(&peer.queue))
            && self.clients.all().all(|client| idle(&client.queue))
    }

    /// Takes the frames that the last turn has sent to this process itself. Return the buffer with [`Self::own_done`].
    pub(crate) fn take_own(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.own)
    }

    pub(crate) fn queue(&mut self, target: Target) -> Option<&mut SendQueue> {
        match target {
            Target::Peer(index) => self.peers.get_mut(index).map(|peer| &mut peer.queue),
            Target::Client(at) => self.clients.queue(at),
        }
    }

    fn write(&mut self, target: Target) {
        match target {
            Target::Peer(index) => self.peers.write(&mut self.cx, index),
            Target::Client(at) => self.clients.write(&mut self.cx, at),
        }
    }

    /// Takes back the buffer of [`Self::take_own`], unless there are new frames.
    fn own_done(&mut self, mut buffer: Vec<u8>) {
        buffer.clear();
        if self.own.is_empty() {
            self.own = buffer;
        }
    }

    /// Ends the process with an error.
    #[cold]
    pub(crate) fn fail(&mut self, why: String) {
        self.cx.fail(why);
    }
}

impl Queues for (&mut Peers, &mut Clients) {
    #[inline]
    fn queue(&mut self, target: Target) -> Option<&mut SendQueue> {
        match target {
            Target::Peer(index) => self.0.get_mut(index).map(|peer| &mut peer.queue),
            Target::Client(at) => self.1.queue(at),
        }
    }
}
#[cfg(test)]
pub(crate) mod tests;
