//! The links of a load driver. Requests are queued on them, and written in batches after all reads.

use super::Driver;
use crate::check::Spec;
use crate::limits::UNWRITTEN_NS_MAX;
use crate::link::{Greeting, Link};
use crate::program::{Outbox, Program};
use crate::routes::Routes;
use crate::transport::Writing;
use crate::wire::hello::{From, Refusal, Welcome};
use crate::wire::with_encoded;
use crate::{Flush, Instance};
use serde::Serialize;
use std::sync::Arc;

/// Unwritten bytes for a process that does not read. Beyond it requests are dropped, and retried later.
const QUEUE_BYTES_MAX: usize = 1 << 30;
/// Bytes kept for a process that has never answered: it may not be durable, or never come.
const UNMET_BYTES_MAX: usize = 8 << 20;

/// A link with the state of its next write.
pub(super) struct Batched {
    pub link: Link,
    /// Whether it is in the list of links to write.
    is_dirty: bool,
    /// Whether a task waits until its connection is writable.
    is_blocked: bool,
}

impl Batched {
    pub fn new() -> Self {
        Self { link: Link::new(), is_dirty: false, is_blocked: false }
    }

    /// Returns whether the caller has to add the link to the list of those to write.
    pub fn touch(&mut self) -> bool {
        !self.is_blocked && !std::mem::replace(&mut self.is_dirty, true)
    }

    /// Writes what fits, unless a task is waiting to do so. Returns the connection if it has become full.
    pub fn flush(&mut self) -> Option<Arc<Writing>> {
        self.is_dirty = false;
        if self.is_blocked {
            return None;
        }
        self.link.write().inspect(|_| self.is_blocked = true)
    }
}

/// Appends requests to the connections of one client.
pub(super) struct ClientOutbox<'a> {
    pub routes: &'a Routes,
    pub links: &'a mut [Batched],
    pub flush: Flush,
    /// Connections with unwritten requests.
    pub dirty: &'a mut Vec<(u32, u32)>,
    pub client: u32,
    /// Longer requests are not sent.
    pub limit: usize,
    /// The length of the longest request so far, sent or not.
    pub longest: usize,
    /// The link of the latest request.
    pub link: usize,
    /// The position after that request on its link.
    pub position: u64,
    /// The number of messages that were not sent.
    pub dropped: usize,
}

impl<'a> ClientOutbox<'a> {
    /// Creates an outbox for the requests of `client` that has sent nothing yet.
    #[inline]
    pub fn new(
        routes: &'a Routes,
        links: &'a mut [Batched],
        flush: Flush,
        dirty: &'a mut Vec<(u32, u32)>,
        client: u32,
        limit: usize,
    ) -> Self {
        Self { routes, links, flush, dirty, client, limit, longest: 0, link: 0, position: 0, dropped: 0 }
    }
}

impl Outbox for ClientOutbox<'_> {
    fn send<T: Serialize + ?Sized>(&mut self, channel: u16, to: Instance, value: &T) {
        // A request without an encoding is not sent, and counts as lost.
        let _ = with_encoded(value, |payload| self.send_encoded(channel, to, payload));
    }

    #[inline]
    fn send_encoded(&mut self, channel: u16, to: Instance, payload: &[u8]) {
        self.longest = self.longest.max(payload.len());
        let Some(position) = self.routes.link(to).filter(|_| payload.len() <= self.limit) else {
            self.dropped += 1;
            return;
        };
        self.link = position;
        let Batched { link, is_dirty, is_blocked } = &mut self.links[position];
        let has_room = if link.is_connected() {
            link.waiting_bytes() <= QUEUE_BYTES_MAX || link.has_session()
        } else {
            let is_awaited = link.has_session() && !self.routes.can_rejoin[position];
            is_awaited && (link.message_bytes().is_some() || link.waiting_bytes() <= UNMET_BYTES_MAX)
        };
        if !has_room {
            self.dropped += 1;
            return;
        }
        link.put(channel, payload);
        self.position = link.end();
        if *is_dirty || *is_blocked || (self.flush == Flush::Each && link.write().is_none()) {
            return;
        }
        *is_dirty = true;
        self.dirty.push((self.client, position as u32));
    }
}

impl<P, S> Driver<P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    /// Returns the hello of a client for a process.
    pub fn hello(&mut self, client: u32, place: usize) -> From {
        let (role, id) = (self.program.role(), self.id(client));
        let link = &mut self.clients[client as usize].links[place].link;
        if self.is_volatile[place] {
            // The driver leaves these requests to its retries.
            link.clear();
            link.end_session();
        }
        link.hello(role, id)
    }

    /// Handles the answer of a process to a client's hello.
    pub fn greeted(
        &mut self,
        client: u32,
        place: usize,
        writing: Writing,
        answer: Result<Welcome, Refusal>,
    ) -> Greeting {
        let batched = &mut self.clients[client as usize].links[place];
        match (answer, batched.link.has_session()) {
            (Err(refusal), _) if self.load.durable && refusal != Refusal::Resume => return Greeting::Refused(refusal),
            // Older processes do not know what a session is. The other clients need not ask for one.
            (Err(Refusal::Stranger | Refusal::Magic), true) => {
                self.is_volatile[place] = true;
                return Greeting::Again;
            }
            (Ok(welcome), false) => self.has_others |= welcome.received > 0,
            _ => {}
        }
        let greeting = batched.link.greeted(writing, answer);
        if greeting == Greeting::Connected {
            self.message_bytes = self.message_bytes.min(batched.link.message_bytes().unwrap_or(usize::MAX));
            if batched.touch() {
                self.dirty.push((client, place as u32));
            }
            self.member_changed(client, place);
        }
        greeting
    }

    /// Drops the connection of a client to a process, if it has one.
    pub fn lost(&mut self, client: u32, place: usize) {
        let batched = &mut self.clients[client as usize].links[place];
        if batched.link.is_connected() {
            self.has_lost_link |= !batched.link.has_session();
            batched.link.disconnect();
            batched.is_blocked = false;
            self.figures.counts.reconnects += 1;
            self.member_changed(client, place);
        }
    }

    /// Returns whether there is something to write.
    pub fn is_dirty(&self) -> bool {
        !self.dirty.is_empty()
    }

    /// Returns whether requests have waited so long for other reads that the processes may have nothing to do.
    pub fn is_late(&self) -> bool {
        self.is_dirty() && self.now_ns() - self.dirty_ns > UNWRITTEN_NS_MAX
    }

    /// Writes all pending requests; returns the connections that were blocked.
    pub fn flush(&mut self) -> Vec<(u32, u32, Arc<Writing>)> {
        let mut blocked = Vec::new();
        for (client, place) in self.dirty.drain(..) {
            if let Some(writing) = self.clients[client as usize].links[place as usize].flush() {
                blocked.push((client, place, writing));
            }
        }
        blocked
    }

    /// Continues a blocked connection; returns it if it is blocked again.
    pub fn unblocked(&mut self, client: u32, place: u32) -> Option<Arc<Writing>> {
        let link = &mut self.clients[client as usize].links[place as usize];
        link.is_blocked = false;
        link.flush()
    }
}
