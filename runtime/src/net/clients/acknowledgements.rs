//! Acknowledges the requests of clients.
//!
//! A session is acknowledged now and then, so that its client can free memory. Any client can also request an acknowledgement with
//! [`frame::CONFIRM`], to complete a `send`. Calls do not, because their replies show that they have arrived.
//!
//! An acknowledgement is not part of the output of a turn, so it enters no checksum, and a replay does not repeat it.

use super::Client;
use crate::net::{Clients, Context, Storage};
use crate::session::CONFIRMATION_BYTES;
use crate::wire::frame;

impl Client {
    /// Appends an acknowledgement to the queue if one is due. Returns whether it was.
    fn acknowledge(&mut self) -> bool {
        let is_requested = std::mem::take(&mut self.awaits_acknowledgement);
        let outbox = &mut self.queue.outbox;
        match &mut self.session {
            Some(session) if is_requested => {
                outbox.append_control(frame::ACKNOWLEDGE, &session.inbox.acknowledge().to_le_bytes());
            }
            Some(session) => return outbox.confirm(&mut session.inbox),
            None if is_requested => frame::append_bytes(outbox.end(), frame::ACKNOWLEDGE, &self.received.to_le_bytes()),
            None => {}
        }
        is_requested
    }
}

impl Clients {
    /// Acknowledges the requests of the turn that has just run. Returns whether that has queued anything.
    ///
    /// A durable or lazy process holds the acknowledgements until the turn is on disk.
    pub fn acknowledge_all(&mut self, cx: &mut Context) -> bool {
        let mut has_queued = false;
        for at in std::mem::take(&mut self.heard) {
            let Some(client) = self.get_mut(at) else { continue };
            if !client.acknowledge() {
                continue;
            }
            match &mut cx.storage {
                Storage::Durable(_) => client.queue.outbox.hold(CONFIRMATION_BYTES),
                Storage::Lazy(lazy) => lazy.hold_acknowledgement(at, &mut client.queue),
                Storage::None | Storage::Hosted => {}
            }
            self.mark(cx, at);
            has_queued = true;
        }
        has_queued
    }
}
