//! The connected clients.

use super::durable::Session;
use super::{Connection, Net, SendQueue, Target};
use crate::ClientId;
use crate::client::limits::CLIENTS_PER_IDENTITY;
use crate::durable::{Entry, TurnLog};
use crate::limits::{CLIENT_QUEUE_BYTES_MAX, CLIENTS_MAX};
use crate::wire::hello::Refusal;
use rustc_hash::FxHashMap;
use std::rc::Rc;

/// A table of clients; positions are reused.
#[derive(Debug, Default)]
pub(crate) struct Clients {
    all: Vec<Option<Client>>,
    free: Vec<usize>,
    /// By external location and number: numbers are unique only within a location.
    by_id: FxHashMap<(u16, ClientId), usize>,
    /// Unwritten bytes of all clients together.
    pub kept_bytes: usize,
    /// The identity of the first client that has connected.
    pub identity: Option<u64>,
    /// Clients of other identities have connected.
    pub have_others: bool,
}

/// One client.
#[derive(Debug)]
pub(crate) struct Client {
    pub role: u16,
    pub id: ClientId,
    pub queue: SendQueue,
    /// Maintenance rounds since the first byte of an incomplete frame.
    pub partial_rounds: u32,
    /// With a durable process: it outlives the connection.
    pub session: Option<Session>,
}

impl Clients {
    #[inline]
    pub fn find(&self, role: u16, client: ClientId) -> Option<usize> {
        self.by_id.get(&(role, client)).copied()
    }

    #[inline]
    pub fn get(&mut self, at: usize) -> Option<&mut Client> {
        self.all.get_mut(at)?.as_mut()
    }

    #[inline]
    pub fn queue(&mut self, at: usize) -> Option<&mut SendQueue> {
        self.get(at).map(|client| &mut client.queue)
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

    pub fn positions(&self) -> std::ops::Range<usize> {
        0..self.all.len()
    }
}

impl Net {
    /// Adds a connected client; an earlier connection of it is closed.
    pub(crate) fn client_connected(
        &mut self,
        role: u16,
        id: ClientId,
        connection: Rc<Connection>,
    ) -> Result<usize, Refusal> {
        if self.clients.find(role, id).and_then(|at| self.clients.get(at)).is_some_and(|one| one.session.is_some()) {
            self.note(Entry::Ended { role, client: id }, false);
        }
        self.client_arrived(role, id, Some(connection))
    }

    /// Adds a client, with or without a connection.
    pub(crate) fn client_arrived(
        &mut self,
        role: u16,
        id: ClientId,
        connection: Option<Rc<Connection>>,
    ) -> Result<usize, Refusal> {
        if let Some(at) = self.clients.find(role, id) {
            self.remove_client(at);
        }
        if self.clients.len() >= CLIENTS_MAX {
            return Err(Refusal::Full);
        }
        let identity = id.number() / CLIENTS_PER_IDENTITY;
        self.clients.have_others |= *self.clients.identity.get_or_insert(identity) != identity;
        let queue = SendQueue { connection, ..SendQueue::default() };
        let client = Client { role, id, queue, partial_rounds: 0, session: None };
        let at = self.clients.free.pop().unwrap_or_else(|| {
            self.clients.all.push(None);
            self.clients.all.len() - 1
        });
        self.clients.all[at] = Some(client);
        self.clients.by_id.insert((role, id), at);
        Ok(at)
    }

    /// Removes a client whose connection is lost, unless it has another one.
    pub(crate) fn client_disconnected(&mut self, at: usize, connection: &Rc<Connection>) {
        if self.clients.queue(at).is_some_and(|queue| queue.uses(connection)) {
            self.close_client(at);
        }
    }

    /// Closes the connection, and removes the client unless it has a session.
    pub(crate) fn close_client(&mut self, at: usize) {
        match self.clients.get(at).filter(|client| client.session.is_some()) {
            Some(client) => {
                client.queue.close();
                client.partial_rounds = 0;
                client.queue.capacity_available.notify_one();
            }
            None => self.remove_client(at),
        }
    }

    /// Closes the connection and removes the client.
    pub(crate) fn remove_client(&mut self, at: usize) {
        if let Some(mut client) = self.clients.all.get_mut(at).and_then(Option::take) {
            client.queue.close();
            if client.session.is_none() {
                self.clients.kept_bytes -= client.queue.outbox.kept_bytes();
            }
            client.queue.capacity_available.notify_one();
            self.clients.by_id.remove(&(client.role, client.id));
            self.clients.free.push(at);
        }
    }

    /// Whether a connection is read, and if not, why.
    pub(crate) fn admission(&mut self, target: Target) -> Admission {
        let at = match target {
            _ if self.is_shut_out(target) => return Admission::Never,
            // The family has to be heard.
            Target::Peer(index) if self.peers.family_waits() && !self.peers.all[index].family => {
                return Admission::Peers;
            }
            _ if self.durable.as_ref().is_some_and(TurnLog::is_behind) => return Admission::Peers,
            Target::Peer(_) => return Admission::Open,
            Target::Client(at) => at,
        };
        if self.stopping {
            return Admission::Never;
        }
        if self.peers.are_slow() || self.peers.family_waits() {
            return Admission::Peers;
        }
        match self.clients.queue(at) {
            // What it has read is acknowledged on this connection, which must be read.
            Some(queue) if queue.outbox.waiting_bytes() > CLIENT_QUEUE_BYTES_MAX / 2 => {
                Admission::Itself(queue.capacity_available.clone())
            }
            Some(_) | None => Admission::Open,
        }
    }

    /// Whether the process is isolated from a peer or client.
    pub(crate) fn is_shut_out(&self, target: Target) -> bool {
        self.is_isolated && !matches!(target, Target::Peer(index) if self.detour.homes.is_inner(index))
    }

    /// Closes clients whose frames take too long.
    pub(crate) fn check_clients(&mut self, rounds_max: u32) {
        for at in self.clients.positions() {
            let Some(client) = self.clients.get(at).filter(|client| client.partial_rounds > 0) else { continue };
            client.partial_rounds += 1;
            if client.partial_rounds > rounds_max {
                self.counters.slow += 1;
                let number = client.id.number();
                self.log.refusal("frame_took_too_long", &[("client", &number)]);
                self.close_client(at);
            }
        }
        if self.durable.is_some() {
            self.check_sessions();
        }
    }

    /// Records whether a frame of this client is incomplete, and whether others were completed before it.
    #[inline]
    pub(crate) fn note_partial(&mut self, at: usize, partial: bool, after_others: bool) {
        let Some(client) = self.clients.get(at) else { return };
        // The time counts from the first byte of a frame, so sending single bytes does not extend it.
        if !partial {
            client.partial_rounds = 0;
        } else if after_others || client.partial_rounds == 0 {
            client.partial_rounds = 1;
        }
    }
}

/// Whether a connection is read.
#[derive(Debug)]
pub(crate) enum Admission {
    /// It is.
    Open,
    /// A peer reads too slowly, one of the family is silent, or the disk is slow.
    Peers,
    /// The client does not read its replies. Notified when it does.
    Itself(Rc<tokio::sync::Notify>),
    /// The process is stopping, or isolated.
    Never,
}
