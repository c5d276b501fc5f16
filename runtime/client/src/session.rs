//! The client's side of a session with a durable process.

use crate::ClientId;
use crate::ids::random_id;
use crate::wire::WireError;
use crate::wire::frame;
use crate::wire::hello::{From, Terms, Welcome};
use crate::wire::message::Message;
use suki_runtime_base::limits::FRAME_BYTES_MAX;
use suki_runtime_base::session::{Inbox, Outbox};

/// Requests and replies that outlive a connection, and the process at its other end.
pub(super) struct Session {
    incarnation: u64,
    /// Requests until the process has them on disk.
    pub outbox: Outbox,
    inbox: Inbox,
    /// The terms of the last connection.
    terms: Option<Terms>,
}

impl Session {
    pub fn new() -> Self {
        Self { incarnation: random_id(), outbox: Outbox::default(), inbox: Inbox::default(), terms: None }
    }

    pub fn hello(&self, role: u16, client: ClientId) -> From {
        let (received, acknowledged) = (self.inbox.received(), self.outbox.acknowledged());
        From::Session { role, client, incarnation: self.incarnation, received, acknowledged }
    }

    /// Continues on a new connection. Returns false if the process expects bytes that were never sent; the session has been
    /// restarted then, and needs another handshake.
    ///
    /// A process refuses to resume a session that has ended, unless both positions in the hello are 0: that hello also begins a
    /// session. The process then has an empty one, as it would if no request had arrived. The generation tells the two cases
    /// apart. If it has changed, requests may have been handled, and must not be sent again.
    pub fn resume(&mut self, welcome: Welcome) -> bool {
        let terms = welcome.terms;
        let may_have_ended = self.terms.zip(terms).is_some_and(|(before, now)| before.generation != now.generation);
        if may_have_ended && welcome.received == 0 {
            self.outbox.restart();
        }
        self.terms = terms;
        self.outbox.resume(welcome.received).inspect_err(|_| self.restart()).is_ok()
    }

    /// Begins another session in place of one that has ended. Only requests that were never sent are kept.
    pub fn restart(&mut self) {
        self.outbox.restart();
        *self = Self { outbox: std::mem::take(&mut self.outbox), ..Self::new() };
    }

    /// Counts a received message.
    ///
    /// # Errors
    /// Fails if it acknowledges bytes that were never sent.
    #[inline]
    pub fn received(&mut self, message: &Message<'_>) -> Result<(), WireError> {
        if message.channel == frame::ACKNOWLEDGE {
            return self.outbox.confirmed(&message.payload);
        }
        self.inbox.take(message.bytes);
        Ok(())
    }

    /// Acknowledges received messages if that is due. Returns whether it was.
    #[inline]
    pub fn acknowledge(&mut self) -> bool {
        self.outbox.confirm(&mut self.inbox)
    }

    /// Queues a request to end the session. If that does not arrive, the session expires.
    pub fn close(&mut self) {
        // A process that announces no terms would take the request for an invalid frame.
        if self.terms.is_some() {
            self.outbox.append_control(frame::CLOSE, &[]);
        }
    }
}

/// Returns the size limit of requests on a connection. A process that announces no terms takes one frame.
pub(super) fn message_bytes(welcome: Welcome) -> usize {
    welcome.terms.map_or(FRAME_BYTES_MAX, |terms| terms.message_bytes)
}
