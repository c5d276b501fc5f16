//! Runs a list of actions, and checks these guarantees:
//!
//! - The requests of a client take effect in order, intact, and at most once.
//! - Each request is answered exactly once, unless the session has expired meanwhile.
//! - The process never ends, and never drops a connection.
//! - It takes no requests from a client with a backlog of replies, and that client delays no other.
//! - A session ends when its client closes it, and expires otherwise.

use super::caller::{Caller, Connection};
use super::service::{MESSAGE_MIB, PLACE, PLAN, Request, Service, text};
use super::{Action, CLIENTS};
use crate::ClientId;
use crate::limits::{CLIENT_AWAY_ROUNDS_MAX, CLIENT_BACKLOG_BYTES};
use crate::serve::simulated::Server;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;
use tokio::task::{LocalSet, yield_now};

/// The capacities of pipes; each seed has one.
const CAPACITIES: [usize; 3] = [256 << 10, 64 << 10, 20_000];
/// Polls of the tasks of the process after each step.
const POLLS: usize = 4;
/// Rounds without any traffic after which the system counts as quiescent.
const QUIET_ROUNDS: usize = 8;

struct World {
    server: Server,
    capacity: usize,
    callers: Vec<Caller>,
    next_id: u64,
    /// Connections that the client has given up without the process noticing it.
    half_open: Vec<Connection>,
    received: Rc<RefCell<Vec<(ClientId, Request)>>>,
    /// By client: the last request that has taken effect.
    last: BTreeMap<ClientId, u64>,
}

/// Runs `actions`, lets all traffic finish, and ends all sessions.
///
/// # Errors
/// Describes the first guarantee that is violated.
pub fn run(seed: u64, actions: &[Action]) -> Result<(), String> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().expect("there is a runtime");
    LocalSet::new().block_on(&runtime, async {
        let service = Service::default();
        let mut world = World {
            received: service.received.clone(),
            server: Server::start(&PLAN, PLACE, Box::new(service), MESSAGE_MIB),
            capacity: CAPACITIES[seed as usize % CAPACITIES.len()],
            callers: (0..CLIENTS as u64).map(ClientId::new).map(Caller::new).collect(),
            next_id: CLIENTS as u64,
            half_open: Vec::new(),
            last: BTreeMap::new(),
        };
        for action in actions {
            world.act(*action).await?;
        }
        world.finish().await
    })
}

impl World {
    /// Runs one action, and then the tasks of the process.
    async fn act(&mut self, action: Action) -> Result<(), String> {
        match action {
            Action::Ask(client, count, sizes) => (0..count).for_each(|_| self.callers[client].ask(sizes)),
            Action::Send(client, count) => _ = self.callers[client].send(&self.server, self.capacity, count),
            Action::Read(client, count) => _ = self.read(client, count)?,
            Action::Disconnect { client, is_noticed } => match self.callers[client].disconnect() {
                Some(connection) if is_noticed => connection.close(),
                connection => self.half_open.extend(connection),
            },
            Action::Leave { client, closes } => {
                if closes {
                    self.callers[client].close();
                }
                self.half_open.extend(self.callers[client].disconnect());
                self.callers[client] = Caller::new(ClientId::new(self.next_id));
                self.next_id += 1;
            }
            Action::Turn => self.server.turn(),
            Action::Outage => self.expire_sessions().await?,
        }
        self.poll().await
    }

    fn read(&mut self, client: usize, count: usize) -> Result<usize, String> {
        let caller = &mut self.callers[client];
        caller.read(count).map_err(|why| format!("client {}: {why}", caller.id.number()))
    }

    /// Lets the tasks of the process run, and checks the requests that they pass to the node.
    async fn poll(&mut self) -> Result<(), String> {
        let sessions = self.server.sessions();
        for _ in 0..POLLS {
            yield_now().await;
        }
        for (client, (seq, _, found)) in self.received.take() {
            let request = format!("request {seq} of client {}", client.number());
            if self.last.insert(client, seq).is_some_and(|last| last >= seq) {
                return Err(format!("{request} takes effect again, or out of order"));
            }
            if found != text(seq, found.len()) {
                return Err(format!("{request} is damaged"));
            }
            // One pipe of replies may have been written meanwhile.
            if sessions.iter().any(|(id, bytes)| *id == client && *bytes > CLIENT_BACKLOG_BYTES + self.capacity) {
                return Err(format!("{request} is taken although the client has a backlog"));
            }
        }
        self.server.ended().map_or(Ok(()), |why| Err(format!("the process has ended: {why}")))
    }

    /// Disconnects all clients for longer than sessions last, and checks that none is left.
    async fn expire_sessions(&mut self) -> Result<(), String> {
        self.half_open.extend(self.callers.iter_mut().filter_map(Caller::disconnect));
        self.half_open.drain(..).for_each(|connection| connection.close());
        self.callers.iter_mut().for_each(Caller::excuse);
        self.settle().await?;
        (0..=CLIENT_AWAY_ROUNDS_MAX).for_each(|_| self.server.check_clients());
        match self.server.sessions().first() {
            Some((client, _)) => Err(format!("the session of client {} does not expire", client.number())),
            None => Ok(()),
        }
    }

    /// Lets the process handle the bytes that have arrived.
    async fn settle(&mut self) -> Result<(), String> {
        for _ in 0..4 * QUIET_ROUNDS {
            self.server.turn();
            self.poll().await?;
        }
        Ok(())
    }

    /// Lets these clients send and read until no bytes move, and checks that they have their answers.
    async fn drain(&mut self, clients: Range<usize>) -> Result<(), String> {
        let mut quiet = 0;
        while quiet < QUIET_ROUNDS {
            let mut moved = 0;
            for client in clients.clone() {
                moved += self.callers[client].send(&self.server, self.capacity, usize::MAX);
                moved += self.read(client, usize::MAX)?;
            }
            self.server.turn();
            self.poll().await?;
            quiet = if moved == 0 { quiet + 1 } else { 0 };
        }
        let awaited = self.callers[clients].iter().find_map(|caller| Some((caller.id.number(), caller.awaited()?)));
        awaited.map_or(Ok(()), |(client, seq)| Err(format!("request {seq} of client {client} is never answered")))
    }

    async fn finish(&mut self) -> Result<(), String> {
        // The first client reads nothing until the others are done.
        self.drain(1..CLIENTS).await?;
        self.drain(0..CLIENTS).await?;
        self.callers[0].close();
        self.settle().await?;
        let closed = self.callers[0].id;
        if self.server.sessions().iter().any(|(client, _)| *client == closed) {
            return Err(format!("the session of client {} does not end when it is closed", closed.number()));
        }
        self.expire_sessions().await
    }
}
