//! The connected clients.

mod acknowledgements;
mod backlog;
mod requests;
#[cfg(feature = "durable")]
mod saved;
mod sessions;

pub(crate) use requests::Gate;

use super::send_queue::Flushed;
use super::{Admission, Connection, Context, Peers, SendQueue, Target};
use crate::ClientId;
use crate::limits::{CLIENTS_PER_IDENTITY, FRAME_BYTES_MAX, SESSIONS_MAX};
use crate::turn_log::Entry;
use crate::wire::frame::HEADER_BYTES;
use crate::wire::hello::Refusal;
use backlog::Backlog;
use foldhash::HashMap;
use requests::Batch;
use sessions::Session;
use std::collections::BTreeSet;
use std::rc::Rc;

/// A table of clients; positions are reused.
#[derive(Debug, Default)]
pub(crate) struct Clients {
    all: Vec<Option<Client>>,
    free: Vec<usize>,
    /// By external location and number: numbers are unique only within a location.
    by_id: HashMap<(u16, ClientId), usize>,
    /// The number and the position of each gateway. One of an earlier plan may have several positions.
    gateways: BTreeSet<(ClientId, usize)>,
    /// The number of sessions that have ended against the will of their clients, after these had sent requests. A client that
    /// finds its session empty concludes from it whether that session is still the one that it had.
    generation: u32,
    /// The identity of the first client that has connected.
    identity: Option<u64>,
    /// Clients of other identities have connected.
    have_others: bool,
    /// Clients that may need an acknowledgement after this turn.
    heard: Vec<usize>,
    /// Other plans whose clients find the same ports here.
    callers: Vec<u64>,
}

/// One client.
#[derive(Debug)]
pub(crate) struct Client {
    pub role: u16,
    pub id: ClientId,
    pub queue: SendQueue,
    /// Maintenance rounds since the first byte of an incomplete frame.
    partial_rounds: u32,
    /// The frames of a long request that had arrived by then.
    partial_frames: usize,
    batch: Batch,
    backlog: Backlog,
    /// With a durable process: it outlives the connection.
    session: Option<Session>,
    /// Without a session: the bytes that have arrived on its connection.
    received: u64,
    /// Whether it has requested an acknowledgement since the last turn.
    awaits_acknowledgement: bool,
}

impl Clients {
    #[inline]
    pub fn find(&self, role: u16, client: ClientId) -> Option<usize> {
        self.by_id.get(&(role, client)).copied()
    }

    #[inline]
    pub fn get(&self, at: usize) -> Option<&Client> {
        self.all.get(at)?.as_ref()
    }

    #[inline]
    fn get_mut(&mut self, at: usize) -> Option<&mut Client> {
        self.all.get_mut(at)?.as_mut()
    }

    #[inline]
    pub fn queue(&mut self, at: usize) -> Option<&mut SendQueue> {
        self.get_mut(at).map(|client| &mut client.queue)
    }

    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Whether so many are connected that no more can be.
    pub fn are_full(&self, connected_max: usize) -> bool {
        self.len() >= connected_max
            && self.all().filter(|client| client.queue.connection.is_some()).count() >= connected_max
    }

    pub fn all(&self) -> impl Iterator<Item = &Client> {
        self.all.iter().flatten()
    }

    /// Returns the gateways in the order of their numbers, without repetitions. With `needs_session`, only those that have one.
    pub fn gateways(&self, needs_session: bool) -> Vec<ClientId> {
        let counts = |at: usize| self.all[at].as_ref().is_some_and(|client| !needs_session || client.session.is_some());
        let mut gateways: Vec<ClientId> =
            self.gateways.iter().filter(|(_, at)| counts(*at)).map(|(id, _)| *id).collect();
        gateways.dedup();
        gateways
    }

    fn positions(&self) -> std::ops::Range<usize> {
        0..self.all.len()
    }

    /// Returns the memory of clients that are gone, and of queues that were long.
    pub fn trim(&mut self) {
        self.all.iter_mut().flatten().for_each(|client| client.queue.outbox.trim());
        let length = self.all.iter().rposition(Option::is_some).map_or(0, |last| last + 1);
        if 4 * length < self.all.capacity() {
            self.all.truncate(length);
            self.all.shrink_to_fit();
            self.free.retain(|at| *at < length);
            self.free.shrink_to_fit();
            self.by_id.shrink_to_fit();
        }
    }

    /// Returns the number of the client at a position, or 0.
    pub fn number(&self, at: usize) -> u64 {
        self.get(at).map_or(0, |client| client.id.number())
    }

    /// Returns whether clients of several identities have connected.
    pub fn have_others(&self) -> bool {
        self.have_others
    }

    /// Returns the other plans whose clients find the same ports here.
    pub fn callers(&self) -> &[u64] {
        &self.callers
    }

    /// Schedules the queue of a client to be written after the turn.
    #[inline]
    pub fn mark(&mut self, cx: &mut Context, at: usize) {
        if let Some(queue) = self.queue(at) {
            cx.mark(queue, Target::Client(at));
        }
    }

    /// Writes as much as the connection of a client accepts.
    pub fn write(&mut self, cx: &mut Context, at: usize) {
        let Some(queue) = self.queue(at).filter(|_| !cx.is_muted()) else { return };
        let flushed = queue.flush(&mut cx.counters);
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

    /// Adds a connected client; an earlier connection of it is closed.
    pub fn connected(
        &mut self,
        cx: &mut Context,
        role: u16,
        id: ClientId,
        connection: Rc<Connection>,
    ) -> Result<usize, Refusal> {
        if let Some(at) = self.find(role, id) {
            self.end(cx, at);
        }
        self.add(role, id, Some(connection))
    }

    /// Adds a client, with or without a connection.
    pub fn add(&mut self, role: u16, id: ClientId, connection: Option<Rc<Connection>>) -> Result<usize, Refusal> {
        if let Some(at) = self.find(role, id) {
            self.remove(at);
        }
        if self.len() >= SESSIONS_MAX {
            return Err(Refusal::Full);
        }
        let identity = id.number() / CLIENTS_PER_IDENTITY;
        self.have_others |= *self.identity.get_or_insert(identity) != identity;
        let queue = SendQueue { connection, ..SendQueue::default() };
        let client = Client {
            role,
            id,
            queue,
            partial_rounds: 0,
            partial_frames: 0,
            batch: Batch::default(),
            backlog: Backlog::default(),
            session: None,
            received: 0,
            awaits_acknowledgement: false,
        };
        let at = self.free.pop().unwrap_or_else(|| {
            self.all.push(None);
            self.all.len() - 1
        });
        self.all[at] = Some(client);
        self.by_id.insert((role, id), at);
        self.gateways.extend(id.is_gateway().then_some((id, at)));
        Ok(at)
    }

    /// Adds a client that can be answered.
    pub fn meet(&mut self, role: u16, client: ClientId) {
        // Clients beyond the limit are not answered.
        let _ = self.add(role, client, None);
    }

    /// Removes a client whose connection is lost, unless it has another one.
    pub fn disconnected(&mut self, at: usize, connection: &Rc<Connection>) {
        if self.queue(at).is_some_and(|queue| queue.uses(connection)) {
            self.close(at);
        }
    }

    /// Closes the connection, and removes the client unless it has a session.
    pub fn close(&mut self, at: usize) {
        match self.get_mut(at).filter(|client| client.session.is_some()) {
            Some(client) => {
                client.queue.close();
                client.partial_rounds = 0;
                client.queue.capacity_available.notify_one();
            }
            None => self.remove(at),
        }
    }

    /// Removes a client between two turns, and logs the end of its session.
    fn end(&mut self, cx: &mut Context, at: usize) {
        if let Some(client) = self.get_mut(at).filter(|client| client.session.is_some()) {
            let entry = Entry::Ended { role: client.role, client: client.id };
            cx.storage.note(entry, true);
        }
        self.remove(at);
    }

    /// Closes the connection and removes the client.
    pub fn remove(&mut self, at: usize) {
        if let Some(mut client) = self.all.get_mut(at).and_then(Option::take) {
            client.queue.close();
            if client.session.is_some_and(|session| !session.is_closed && session.inbox.received() > 0) {
                self.generation = self.generation.wrapping_add(1);
            }
            client.queue.capacity_available.notify_one();
            self.by_id.remove(&(client.role, client.id));
            self.gateways.remove(&(client.id, at));
            self.free.push(at);
        }
    }

    /// Closes clients whose frames take too long.
    pub fn check(&mut self, cx: &mut Context, peers: &Peers, rounds_max: u32) {
        for at in self.positions() {
            let is_read = matches!(peers.admission(cx, Target::Client(at)), Admission::Open);
            let Some(client) = self.get_mut(at) else { continue };
            client.batch.end_round();
            if client.partial_rounds == 0 || !is_read {
                continue;
            }
            client.partial_rounds += 1;
            if client.partial_rounds > rounds_max {
                cx.counters.slow += 1;
                let number = client.id.number();
                cx.log.refusal("frame_took_too_long", &[("client", &number)]);
                self.close(at);
            }
        }
        debug_assert_eq!(self.by_id.len() + self.free.len(), self.all.len(), "each position is used or free");
        self.check_backlogs(cx);
        if cx.storage.is_durable() {
            self.check_sessions(cx);
        }
    }

    /// Records that `bytes` of an incomplete message have arrived; 0 if the process does not wait for the client.
    #[inline]
    pub fn note_partial(&mut self, at: usize, bytes: usize) {
        let Some(client) = self.get_mut(at) else { return };
        let frames = bytes / (FRAME_BYTES_MAX + HEADER_BYTES);
        // The time counts from the first byte of a frame, so sending single bytes does not extend it.
        if bytes == 0 {
            client.partial_rounds = 0;
        } else if frames != client.partial_frames || client.partial_rounds == 0 {
            (client.partial_rounds, client.partial_frames) = (1, frames);
        }
    }

    /// Finds the external location of a client, for frames that belong to no channel of the plan.
    #[cold]
    pub fn role_of(&self, cx: &Context, client: ClientId) -> u16 {
        let mut roles = 0..cx.plan.roles.len() as u16;
        roles.find(|role| self.find(*role, client).is_some()).unwrap_or(u16::MAX)
    }
}
