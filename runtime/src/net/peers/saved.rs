//! The sessions with peers in a snapshot.

use crate::net::{Peer, Peers, State};
use crate::session::{Inbox, Sent};
use crate::wire::frame::Pieces;
use serde::{Deserialize, Serialize};

/// The session with a peer.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct PeerLink {
    met: Option<u64>,
    received: u64,
    pieces: Pieces,
    sent: Sent,
    drops_lossy: Option<bool>,
    is_failed: bool,
}

impl PeerLink {
    pub fn of(peer: &Peer) -> PeerLink {
        PeerLink {
            met: peer.met,
            received: peer.inbox.received(),
            pieces: peer.pieces.clone(),
            sent: Sent::of(&peer.queue.outbox),
            drops_lossy: peer.drops_lossy,
            is_failed: peer.state == State::Failed,
        }
    }

    /// The end of everything that was sent to the peer.
    pub fn sent(&self) -> u64 {
        self.sent.0 + self.sent.1.len() as u64
    }

    /// The end of everything that was received from it.
    pub fn received(&self) -> u64 {
        self.received
    }

    /// Returns the position up to which the peer has acknowledged.
    pub fn acknowledged(&self) -> u64 {
        self.sent.0
    }

    /// Returns the incarnation of the peer, if the two have met.
    pub fn met(&self) -> Option<u64> {
        self.met
    }

    /// Returns whether the peer was given up.
    pub fn is_failed(&self) -> bool {
        self.is_failed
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
