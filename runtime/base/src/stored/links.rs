//! The network of a process in a snapshot: its sessions, and the messages that are not acknowledged.

use crate::ClientId;
use crate::session::Sent;
use crate::wire::frame::Pieces;
use serde::{Deserialize, Serialize};

/// The part of a network that is the same when its turns are computed again.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Links {
    /// By their position in the plan.
    pub peers: Vec<PeerLink>,
    /// The sessions with clients.
    pub clients: Vec<ClientLink>,
    /// Frames from this process to itself.
    pub own: Vec<u8>,
    /// Whether the last turn has asked for another.
    pub again: bool,
    /// The identity of the first client, and whether there were others.
    pub identities: (Option<u64>, bool),
    /// Earlier versions wrote here what their logs had.
    pub logs: Vec<u64>,
}

impl Links {
    /// Whether it has messages for itself.
    pub fn has_own(&self) -> bool {
        !self.own.is_empty()
    }

    /// The identity of its first client, and whether there were others.
    pub fn identities(&self) -> (Option<u64>, bool) {
        self.identities
    }

    /// Returns the sessions of its clients.
    pub fn clients(&self) -> &[ClientLink] {
        &self.clients
    }

    /// Removes the sessions of all clients.
    pub fn end_client_sessions(&mut self) {
        self.clients.clear();
    }

    /// Its session with a peer, by the position of that one.
    pub fn peer(&self, index: usize) -> Option<&PeerLink> {
        self.peers.get(index)
    }
}

/// The session with a peer.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct PeerLink {
    /// The incarnation of the peer, once it has connected.
    pub met: Option<u64>,
    /// The position up to which frames have arrived.
    pub received: u64,
    /// The pieces of a message that has not arrived in full.
    pub pieces: Pieces,
    /// The frames that the peer has not acknowledged.
    pub sent: Sent,
    /// Whether lossy messages to the peer are dropped in the current turn.
    pub drops_lossy: Option<bool>,
    /// Whether the peer has been declared failed.
    pub is_failed: bool,
}

impl PeerLink {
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

/// The session of one client.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ClientLink {
    /// The external location of the client.
    pub role: u16,
    /// The ID of the client.
    pub client: ClientId,
    /// The incarnation of the client that owns the session.
    pub incarnation: u64,
    /// The position up to which frames have arrived.
    pub received: u64,
    /// The frames that the client has not acknowledged.
    pub sent: Sent,
}
