//! The sessions with peers in a snapshot.

use crate::net::{Peer, Peers, State};
use crate::session::{Inbox, Sent};
use crate::stored::links::PeerLink;

impl Peer {
    /// Returns the session, for a snapshot.
    pub(crate) fn saved(&self) -> PeerLink {
        PeerLink {
            met: self.met,
            received: self.inbox.received(),
            pieces: self.pieces.clone(),
            sent: Sent::of(&self.queue.outbox),
            drops_lossy: self.drops_lossy,
            is_failed: self.state == State::Failed,
        }
    }
}

impl Peers {
    /// Continues the session with a peer.
    pub fn restore(&mut self, index: usize, link: PeerLink) {
        let peer = &mut self.all[index];
        (peer.met, peer.pieces, peer.drops_lossy) = (link.met, link.pieces, link.drops_lossy);
        (peer.inbox, peer.queue.outbox) = (Inbox::with(link.received), link.sent.outbox());
        if link.is_failed {
            self.set(index, State::Failed);
        }
    }
}
