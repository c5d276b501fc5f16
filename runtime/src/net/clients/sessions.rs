//! The sessions of clients with a durable process, which outlive their connections.

use super::Client;
use crate::ClientId;
use crate::limits::{CLIENT_AWAY_ROUNDS_MAX, SESSIONS_EVICTED, SESSIONS_MAX};
use crate::net::{Clients, Connection, Context};
use crate::session::Inbox;
use crate::turn_log::{Entry, TurnLog};
use crate::wire::WireError;
use crate::wire::frame::{self, Frame};
use crate::wire::hello::Refusal;
use std::cmp::Reverse;
use std::rc::Rc;

/// The session of a client with a durable process.
#[derive(Debug)]
pub(crate) struct Session {
    pub incarnation: u64,
    pub inbox: Inbox,
    /// The generation of the table of clients when the session began, or was restored from a snapshot.
    pub generation: u32,
    /// The client has asked for its end.
    pub is_closed: bool,
    /// Maintenance rounds without a connection.
    away_rounds: u32,
}

impl Clients {
    /// Returns the position up to which the stream of a client has arrived; 0 without a session.
    pub fn received(&self, at: usize) -> u64 {
        self.get(at).and_then(|client| client.session.as_ref()).map_or(0, |session| session.inbox.received())
    }

    /// Returns the generation of the session of a client; 0 without one.
    pub fn session_generation(&self, at: usize) -> u32 {
        self.get(at).and_then(|client| client.session.as_ref()).map_or(0, |session| session.generation)
    }

    /// Ends a replay. The clients may have received all of its output before the crash.
    pub fn end_replay(&mut self) {
        self.heard.clear();
        self.all.iter_mut().flatten().for_each(|client| client.queue.outbox.pretend_written());
    }

    /// Logs the whole `frames`, and counts the requests that have arrived from a client.
    #[inline]
    pub fn arrived(&mut self, cx: &mut Context, at: usize, frames: &[u8], requests: usize, stream_bytes: usize) {
        if let Some(log) = cx.storage.durable_mut().filter(|_| !frames.is_empty())
            && let Some(client) = self.get(at)
        {
            // Control frames alone need no turn.
            log.note(Entry::Client { role: client.role, client: client.id, frames }, stream_bytes > 0);
        }
        let is_live = cx.storage.durable().is_some_and(TurnLog::is_live);
        let Some(client) = self.get_mut(at).filter(|_| stream_bytes > 0) else { return };
        if is_live || !cx.storage.is_durable() {
            client.batch.count(requests);
        }
        match &mut client.session {
            Some(session) => session.inbox.take(stream_bytes),
            None => client.received += stream_bytes as u64,
        }
        if client.session.is_some() || client.awaits_acknowledgement {
            self.heard.push(at);
        }
    }

    /// Handles a control frame of a client. Without a session, it may only request an acknowledgement.
    pub fn control(&mut self, at: usize, frame: Frame<'_>) -> Result<(), WireError> {
        match (self.get_mut(at), frame.channel) {
            (Some(Client { session: Some(_), queue, .. }), frame::ACKNOWLEDGE) => queue.outbox.confirmed(frame.payload),
            (Some(Client { session: Some(session), .. }), frame::CLOSE) => {
                session.is_closed = true;
                Ok(())
            }
            (Some(client), frame::CONFIRM) if frame.payload.is_empty() => {
                client.awaits_acknowledgement = true;
                Ok(())
            }
            _ => Err(WireError::Channel(frame.channel)),
        }
    }

    /// Ends the session of a client that has asked for it.
    pub fn end_if_closed(&mut self, cx: &mut Context, at: usize) {
        if self.get(at).and_then(|client| client.session.as_ref()).is_some_and(|session| session.is_closed) {
            self.end(cx, at);
        }
    }

    /// Ends the sessions that have been without a connection for longest, if there is no room for another client.
    pub fn evict_sessions(&mut self, cx: &mut Context) {
        if self.len() < SESSIONS_MAX {
            return;
        }
        let idle = self.positions().filter_map(|at| {
            let client = self.get_mut(at).filter(|client| client.queue.connection.is_none())?;
            // After a restart all have been away equally long. Those with much traffic are the most likely to come back.
            client.session.as_ref().map(|session| (Reverse(session.away_rounds), session.inbox.received(), at))
        });
        let mut idle: Vec<_> = idle.collect();
        idle.sort_unstable();
        idle.truncate(SESSIONS_EVICTED);
        cx.log.refusal("idle_sessions_ended", &[("count", &idle.len())]);
        idle.into_iter().for_each(|(.., at)| self.end(cx, at));
    }

    /// Begins or continues the session of a client. The client has received everything before the first position, and
    /// this process has acknowledged everything before the second. Returns the client's position, and whether the session is new.
    ///
    /// # Errors
    /// The process does not know the session any more.
    pub fn resume_session(
        &mut self,
        cx: &mut Context,
        (role, id): (u16, ClientId),
        incarnation: u64,
        [position, acknowledged]: [u64; 2],
        connection: Option<Rc<Connection>>,
    ) -> Result<(usize, bool), Refusal> {
        let known = self.find_session((role, id), incarnation);
        let at = match known {
            Some(at) => at,
            None if position > 0 || acknowledged > 0 => return Err(Refusal::Resume),
            None => self.add(role, id, None)?,
        };
        let generation = self.generation;
        let Some(client) = self.get_mut(at) else { return Err(Refusal::Stranger) };
        let begun = || Session { incarnation, inbox: Inbox::default(), generation, is_closed: false, away_rounds: 0 };
        let session = client.session.get_or_insert_with(begun);
        if acknowledged > session.inbox.received() {
            return Err(Refusal::Resume);
        }
        client.queue.outbox.resume(position).map_err(|_| Refusal::Resume)?;
        (session.away_rounds, client.partial_rounds) = (0, 0);
        client.queue.close();
        (client.queue.connection, client.queue.has_session) = (connection, true);

        cx.storage.note(Entry::Session { role, client: id, incarnation, position }, false);
        Ok((at, known.is_none()))
    }

    /// Returns the position of the client if its session is the one with this `incarnation`.
    pub fn find_session(&self, (role, id): (u16, ClientId), incarnation: u64) -> Option<usize> {
        let at = self.find(role, id)?;
        (self.get(at)?.session.as_ref()?.incarnation == incarnation).then_some(at)
    }

    /// Ends the sessions of clients that have been away for too long.
    pub(super) fn check_sessions(&mut self, cx: &mut Context) {
        for at in self.positions() {
            let Some(client) = self.get_mut(at).filter(|client| client.queue.connection.is_none()) else {
                continue;
            };
            let Some(session) = &mut client.session else { continue };
            session.away_rounds += 1;
            if session.away_rounds > CLIENT_AWAY_ROUNDS_MAX {
                self.end(cx, at);
            }
        }
    }
}
