//! Sends the messages of a process. Elements are encoded directly into the send queue of their receiver.

mod arrival;
mod broadcast;
mod clients;
mod clocks;
mod detour;
mod durable;
mod earlier;
mod hosted;
#[cfg(feature = "durable")]
mod links;
mod members;
mod notices;
mod open;
mod peers;
mod pressure;
mod readiness;
mod replies;
mod requests;
mod runs;
mod send_queue;
mod synced;

pub(crate) use clients::Admission;
#[cfg(feature = "durable")]
pub(crate) use detour::SavedDetour;
pub(crate) use earlier::Earlier;
#[cfg(feature = "durable")]
pub(crate) use earlier::{EarlierPlace, EarlierPlan, FIRST_ROLE, Port};
#[cfg(feature = "durable")]
pub(crate) use links::Links;
pub(crate) use open::Bond;
pub(crate) use peers::{Peer, State};
pub(crate) use requests::Gate;
pub(crate) use runs::Blocks;
pub(crate) use send_queue::{Connection, SendQueue};
pub(crate) use synced::Lazy;

use crate::clock::PeerClock;
use crate::counters::Counters;
use crate::durable::TurnLog;
use crate::durable::quarantine::Screening;
use crate::journal::Journal;
use crate::limits::{MESSAGE_BYTES, QUEUE_BYTES_MAX, READ_BYTES_MAX, REFUSAL_LINES_PER_ROUND_MAX};
use crate::log::{Level, Logger};
use crate::staged::Progress;
use crate::wire::{WireError, frame};
use crate::{ExitReason, Flush, Instance, Place, Plan};
use clients::Clients;
use detour::Detour;
use members::Members;
use peers::Peers;
use pressure::{Pace, Pressure};
use send_queue::Flushed;
use serde::Serialize;
use std::collections::BTreeMap;
use std::rc::Rc;
use tokio::sync::Notify;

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
    pub(crate) plan: &'static Plan,
    pub(crate) me: Place,
    pub(crate) incarnation: u64,
    pub(crate) peers: Peers,
    pub(crate) clients: Clients,
    pub(crate) journal: Journal,
    /// What comes in and goes out, in a durable process.
    pub(crate) durable: Option<TurnLog>,
    /// The log of a lazy process.
    pub(crate) lazy: Option<Box<Lazy>>,
    /// The view of the `#[rejoin]` clusters, if the program has any.
    pub(crate) members: Option<Box<Members>>,
    /// The size limit of requests and replies. `None` while turns of an earlier release are replayed: these logs record no limit,
    /// and their turns dropped clients and peers with long queues.
    pub(crate) message_limit: Option<usize>,
    pub(crate) screening: Screening,
    /// Clients with sessions that have sent something in this turn.
    heard: Vec<usize>,
    has_lossy: bool,
    is_hosted: bool,
    pub(crate) counters: Counters,
    pub(crate) log: Logger,
    inlets: Vec<arrival::Inlet>,
    pub(crate) flush: Flush,
    /// Targets with unwritten messages at the end of the turn.
    dirty: Vec<Target>,
    /// The block of a durable process's log that was begun last, and the targets of its turns.
    sealed: u64,
    leaving: Vec<Target>,
    /// Targets of turns that are on disk.
    released: Vec<Target>,
    /// A broadcast's frame, encoded once.
    scratch: Vec<u8>,
    /// Frames to this process itself.
    own: Vec<u8>,
    again: bool,
    /// Refuses client inputs.
    pub(crate) stopping: bool,
    /// Other plans whose clients find the same ports here.
    pub(crate) callers: Vec<u64>,
    /// Other plans whose clients go through the home.
    pub(crate) earlier: Earlier,
    pub(crate) detour: Detour,
    /// Hears its family only, so that this comes to rest.
    pub(crate) is_isolated: bool,
    /// Why the process has to end.
    pub(crate) ended: Option<ExitReason>,
    pub(crate) end: Rc<Notify>,
    /// Notified when clients and timers need not wait any more.
    pub(crate) capacity_available: Rc<Notify>,
    runs: runs::Runs,
    /// The clocks of peers, by their positions.
    clocks: BTreeMap<usize, PeerClock>,
    pub(crate) readiness: readiness::Readiness,
    /// The position of the log of a durable process, except during replay.
    pub(crate) blocks: Option<Blocks>,
    /// The progress of a process with scopes, from its first turn on.
    pub(crate) progress: Option<Progress>,
    /// Notified when the node may have armed a timer.
    pub(crate) timers_armed: Rc<Notify>,
}

impl Net {
    pub(crate) fn new(plan: &'static Plan, me: Place, incarnation: u64, flush: Flush, journal: Journal) -> Self {
        Net {
            plan,
            me,
            incarnation,
            peers: Peers::new(plan, me),
            clients: Clients::default(),
            journal,
            durable: None,
            lazy: None,
            members: None,
            message_limit: Some(MESSAGE_BYTES),
            screening: Screening::Off,
            heard: Vec::new(),
            has_lossy: plan.channels.iter().any(|channel| channel.lossy),
            is_hosted: false,
            counters: Counters::new(plan.channels.len()),
            log: Logger::new(plan.name(me), REFUSAL_LINES_PER_ROUND_MAX),
            inlets: arrival::inlets(plan, me),
            flush,
            dirty: Vec::new(),
            sealed: 0,
            leaving: Vec::new(),
            released: Vec::new(),
            scratch: Vec::new(),
            own: Vec::new(),
            again: false,
            stopping: false,
            callers: Vec::new(),
            earlier: Earlier::default(),
            detour: Detour::default(),
            is_isolated: false,
            ended: None,
            end: Rc::new(Notify::new()),
            capacity_available: Rc::new(Notify::new()),
            runs: runs::Runs::default(),
            clocks: BTreeMap::new(),
            readiness: readiness::Readiness::default(),
            blocks: None,
            progress: None,
            timers_armed: Rc::new(Notify::new()),
        }
    }

    /// Sends an element to one instance. Messages to this process itself arrive in its next turn. Messages to unknown
    /// or failed instances are dropped and counted.
    #[inline]
    pub fn send<T: Serialize>(&mut self, channel: u16, to: Instance, value: &T) {
        let Some(index) = self.peers.index(to) else { return self.counters.dropped += 1 };
        if index == self.peers.own {
            return self.send_own(channel, value);
        }
        let peer = &mut self.peers.all[index];
        if peer.is_closed_for(channel, self.plan) {
            return self.counters.dropped += 1;
        }
        match frame::append_element(peer.queue.outbox.end(), channel, value) {
            Ok(bytes) => self.sent(index, channel, bytes),
            Err(error) => self.unsendable(channel, &error),
        }
    }

    /// Sends an element to several instances; it is encoded once.
    pub fn send_all<T: Serialize>(&mut self, channel: u16, to: &[Instance], value: &T) {
        if let [one] = to {
            return self.send(channel, *one, value);
        }
        let mut scratch = std::mem::take(&mut self.scratch);
        scratch.clear();
        match frame::append_element(&mut scratch, channel, value) {
            Ok(bytes) => {
                for instance in to {
                    self.send_bytes(channel, *instance, &scratch, bytes);
                }
            }
            Err(error) => self.unsendable(channel, &error),
        }
        self.scratch = scratch;
    }

    /// Sends an element that `write` encodes to several instances, or to one: for code that is not compiled for each type.
    pub fn send_encoded(
        &mut self,
        channel: u16,
        to: &[Instance],
        write: &dyn Fn(&mut Vec<u8>) -> Result<(), WireError>,
    ) {
        if let [one] = to
            && let Some(index) = self.peers.index(*one).filter(|index| *index != self.peers.own)
        {
            let peer = &mut self.peers.all[index];
            if peer.is_closed_for(channel, self.plan) {
                return self.counters.dropped += 1;
            }
            return match frame::append_encoded(peer.queue.outbox.end(), channel, write) {
                Ok(bytes) => self.sent(index, channel, bytes),
                Err(error) => self.unsendable(channel, &error),
            };
        }
        let mut scratch = std::mem::take(&mut self.scratch);
        scratch.clear();
        match frame::append_encoded(&mut scratch, channel, write) {
            Ok(bytes) => to.iter().for_each(|instance| self.send_bytes(channel, *instance, &scratch, bytes)),
            Err(error) => self.unsendable(channel, &error),
        }
        self.scratch = scratch;
    }

    #[inline]
    fn send_bytes(&mut self, channel: u16, to: Instance, frame: &[u8], bytes: usize) {
        let Some(index) = self.peers.index(to) else { return self.counters.dropped += 1 };
        if index == self.peers.own {
            self.own.extend_from_slice(frame);
            self.again |= !self.holds(None, channel, bytes);
            return;
        }
        let peer = &mut self.peers.all[index];
        if peer.is_closed_for(channel, self.plan) {
            return self.counters.dropped += 1;
        }
        peer.queue.outbox.end().extend_from_slice(frame);
        self.sent(index, channel, bytes);
    }

    fn send_own<T: Serialize>(&mut self, channel: u16, value: &T) {
        match frame::append_element(&mut self.own, channel, value) {
            Ok(bytes) => self.again |= !self.holds(None, channel, bytes),
            Err(error) => self.unsendable(channel, &error),
        }
    }

    /// Appends an element to a log. After the turn it is synced, then [`Node::persisted`](crate::Node::persisted) is
    /// called.
    pub fn persist<T: Serialize>(&mut self, log: u16, value: &T) {
        if let Err(error) = self.journal.append(log, value) {
            self.fail(format!("an element cannot be logged: {error}"));
        }
    }

    /// Asks for another turn, even if nothing arrives.
    #[inline]
    pub fn again(&mut self) {
        self.again = true;
    }

    /// Writes a line of the program into the logs.
    pub fn log(&self, line: &str) {
        // Turns that are computed again have been logged; who says nothing has nothing to say.
        if !line.is_empty() && self.turn_log().is_none_or(TurnLog::is_live) {
            self.log.line(Level::Info, "inspect", &[("line", &line)]);
        }
    }

    /// Returns the log of a durable or lazy process.
    pub(crate) fn turn_log(&self) -> Option<&TurnLog> {
        self.durable.as_ref().or(self.lazy.as_ref().map(|lazy| &lazy.log))
    }

    #[inline]
    fn sent(&mut self, index: usize, channel: u16, bytes: usize) {
        self.count_out(channel, bytes);
        if self.durable.is_some() {
            if self.peers.all[index].is_diverted {
                return self.divert(index, bytes);
            }
            self.say(Target::Peer(index), bytes);
        } else if self.holds(Some(Target::Peer(index)), channel, bytes) {
            return;
        }
        if self.peers.all[index].queue.outbox.kept_bytes() > QUEUE_BYTES_MAX && self.overflows(index) {
            return self.give_up(index, "its queue is full");
        }
        if self.plan.channels.get(channel as usize).is_some_and(|channel| channel.piggyback) {
            self.mark(Target::Peer(index));
        } else {
            self.touched(Target::Peer(index));
        }
    }

    #[inline]
    fn count_out(&mut self, channel: u16, bytes: usize) {
        if let Some(traffic) = self.counters.channels.get_mut(channel as usize) {
            traffic.messages_out += 1;
            traffic.bytes_out += bytes as u64;
        }
    }

    /// A message was appended for `target`.
    #[inline]
    fn touched(&mut self, target: Target) {
        match self.flush {
            Flush::Each => self.flush_one(target),
            Flush::Turn => self.mark(target),
        }
    }

    fn mark(&mut self, target: Target) {
        if let Some(queue) = self.queue(target)
            && !queue.dirty
        {
            queue.dirty = true;
            self.dirty.push(target);
        }
    }

    pub(crate) fn queue(&mut self, target: Target) -> Option<&mut SendQueue> {
        match target {
            Target::Peer(index) => self.peers.all.get_mut(index).map(|peer| &mut peer.queue),
            Target::Client(at) => self.clients.queue(at),
        }
    }

    /// Ends a turn: one write for each target with unwritten messages.
    pub(crate) fn flush(&mut self) {
        let mut dirty = std::mem::take(&mut self.dirty);
        for target in dirty.drain(..) {
            if let Some(queue) = self.queue(target) {
                queue.dirty = false;
                self.write(target);
            }
        }
        self.dirty = dirty;
        self.report_pressure(false);
    }

    /// Writes as much as the connection accepts.
    pub(crate) fn flush_one(&mut self, target: Target) {
        self.write(target);
        self.report_pressure(false);
    }

    fn write(&mut self, target: Target) {
        // What is not on disk must not leave.
        if self.durable.is_some() && self.ended.is_some() {
            return;
        }
        let (queue, counters) = match target {
            Target::Peer(index) => (self.peers.all.get_mut(index).map(|peer| &mut peer.queue), &mut self.counters),
            Target::Client(at) => (self.clients.queue(at), &mut self.counters),
        };
        let Some(queue) = queue else { return };
        let flushed = queue.flush(counters);
        let unwritten_bytes = queue.outbox.unwritten().len();
        match target {
            Target::Peer(index) => self.peers.queued(index, unwritten_bytes, &self.capacity_available),
            Target::Client(_) => {
                // The reader continues to the end of a broken connection: the client may have sent requests before it left.
                if let Some(connection) = queue.connection.as_ref().filter(|_| flushed == Flushed::Broken) {
                    connection.is_broken.set(true);
                    if !queue.has_session {
                        queue.outbox.pretend_written();
                    }
                }
                if !queue.has_session {
                    queue.outbox.forget_written();
                }
                if flushed != Flushed::Some {
                    queue.capacity_available.notify_one();
                }
            }
        }
    }

    /// Returns the memory that long messages have left in buffers.
    pub(crate) fn trim(&mut self) {
        self.peers.all.iter_mut().for_each(|peer| peer.queue.outbox.trim_unless_busy());
        self.scratch.clear();
        self.scratch.shrink_to(READ_BYTES_MAX);
        self.own.shrink_to(READ_BYTES_MAX);
        self.clients.trim();
        self.durable.iter_mut().for_each(TurnLog::trim);
        self.lazy.iter_mut().for_each(|lazy| lazy.trim());
    }

    /// The peers that should be connected and are not.
    pub(crate) fn missing(&self) -> impl Iterator<Item = &Peer> {
        self.peers.all.iter().filter(|peer| peer.wanted && peer.state != State::Connected && !peer.open.is_vacant)
    }

    /// Whether another turn was requested.
    pub(crate) fn wants_again(&self) -> bool {
        self.again
    }

    /// Whether another turn was requested; clears the request.
    pub(crate) fn take_again(&mut self) -> bool {
        std::mem::take(&mut self.again)
    }

    /// Whether no messages are left for connected receivers.
    pub(crate) fn is_drained(&self) -> bool {
        let idle = |queue: &SendQueue| {
            queue.connection.as_ref().is_none_or(|it| it.is_broken.get()) || queue.outbox.unwritten().is_empty()
        };
        !self.again
            && self.durable.as_ref().is_none_or(TurnLog::is_idle)
            && self.lazy.as_ref().is_none_or(|lazy| lazy.is_idle())
            && self.peers.all.iter().all(|peer| idle(&peer.queue))
            && self.clients.all().all(|client| idle(&client.queue))
    }

    /// Takes the frames that the last turn has sent to this process itself. Return the buffer with [`Self::own_done`].
    pub(crate) fn take_own(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.own)
    }

    pub(crate) fn own_done(&mut self, mut buffer: Vec<u8>) {
        buffer.clear();
        if self.own.is_empty() {
            self.own = buffer;
        }
    }

    #[cold]
    fn unsendable(&mut self, channel: u16, error: &WireError) {
        let name = self.plan.channels.get(channel as usize).map_or("?", |channel| channel.name);
        self.fail(format!("an element of `{name}` cannot be sent: {error}"));
    }

    /// Ends the process with an error.
    #[cold]
    pub(crate) fn fail(&mut self, why: String) {
        self.finish(ExitReason::Failed(why));
    }

    /// Ends the process; only the first reason is kept.
    pub(crate) fn finish(&mut self, ended: ExitReason) {
        if self.ended.is_none() {
            let level = if ended == ExitReason::Stopped { Level::Info } else { Level::Warn };
            self.log.line(level, "ending", &[("why", &ended)]);
            self.ended = Some(ended);
            self.end.notify_one();
        }
    }
}

#[cfg(test)]
mod tests;
