//! What a snapshot of a durable process has of its network: sessions, and messages that are not acknowledged.

use super::durable::Session;
use super::{Net, Peer, State};
use crate::ClientId;
use crate::session::{Inbox, Outbox};
use crate::wire::frame::Pieces;
use serde::{Deserialize, Serialize};

/// The part of a network that is the same when its turns are computed again.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Links {
    /// By their position in the plan.
    peers: Vec<PeerLink>,
    clients: Vec<ClientLink>,
    /// Frames from this process to itself.
    own: Vec<u8>,
    again: bool,
    /// The identity of the first client, and whether there were others.
    identities: (Option<u64>, bool),
    /// Earlier versions wrote here what their logs had.
    logs: Vec<u64>,
}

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
    pub(super) fn of(peer: &Peer) -> PeerLink {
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

#[derive(Clone, Debug, Serialize, Deserialize)]
struct ClientLink {
    role: u16,
    client: ClientId,
    incarnation: u64,
    received: u64,
    sent: Sent,
}

/// What others ask of the links of a process that is at rest.
impl Links {
    /// Whether it has messages for itself.
    pub fn has_own(&self) -> bool {
        !self.own.is_empty()
    }

    /// The identity of its first client, and whether there were others.
    pub fn identities(&self) -> (Option<u64>, bool) {
        self.identities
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

/// Frames that are not acknowledged, and their position in the stream.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Sent(u64, Vec<u8>);

impl Sent {
    fn of(outbox: &Outbox) -> Sent {
        Sent(outbox.acknowledged(), outbox.kept())
    }

    fn outbox(self) -> Outbox {
        Outbox::with(self.0, self.1)
    }
}

impl Net {
    /// Returns the links of a process that has handled all its log entries.
    pub(crate) fn links(&self) -> Links {
        let identities = (self.clients.identity, self.clients.have_others);
        if self.is_lazy() {
            let peers = vec![PeerLink::default(); self.plan.places().count()];
            return Links { peers, identities, ..Links::default() };
        }
        let peers = self.peers.all.iter().take(self.plan.places().count()).map(PeerLink::of);
        let clients = self.clients.all().filter_map(|client| {
            let session = client.session.as_ref()?;
            Some(ClientLink {
                role: client.role,
                client: client.id,
                incarnation: session.incarnation,
                received: session.inbox.received(),
                sent: Sent::of(&client.queue.outbox),
            })
        });
        Links {
            peers: peers.collect(),
            clients: clients.collect(),
            own: self.own.clone(),
            again: self.again,
            identities,
            logs: Vec::new(),
        }
    }

    /// Continues with the links of a snapshot.
    ///
    /// # Errors
    /// They are those of another plan.
    pub(crate) fn restore(&mut self, mut links: Links) -> Result<(), String> {
        if links.peers.len() != self.plan.places().count() {
            return Err("it has a different number of processes".into());
        }
        if self.is_lazy() {
            links = Links { identities: links.identities, ..Links::default() };
        }
        for (index, link) in std::mem::take(&mut links.peers).into_iter().enumerate() {
            self.restore_peer(index, link);
        }
        (self.own, self.again) = (std::mem::take(&mut links.own), links.again);
        self.restore_sessions(&links, Some)?;
        (self.clients.identity, self.clients.have_others) = links.identities;
        Ok(())
    }

    /// Continues the session with a peer.
    pub(super) fn restore_peer(&mut self, index: usize, link: PeerLink) {
        let peer = &mut self.peers.all[index];
        (peer.met, peer.pieces, peer.drops_lossy) = (link.met, link.pieces, link.drops_lossy);
        (peer.inbox, peer.queue.outbox) = (Inbox::with(link.received), link.sent.outbox());
        if link.is_failed {
            self.peers.set(index, State::Failed);
        }
    }

    /// Continues the sessions of clients. `role` gives the role that each has now; none: it ends. It comes before the earlier plans
    /// are known: their clients are not new.
    ///
    /// # Errors
    /// One of them cannot be.
    pub(crate) fn restore_sessions(
        &mut self,
        links: &Links,
        mut role: impl FnMut(u16) -> Option<u16>,
    ) -> Result<(), String> {
        if self.is_lazy() {
            return Ok(());
        }
        for link in &links.clients {
            let Some(role) = role(link.role) else { continue };
            let resumed = self.client_resumed((role, link.client), link.incarnation, [0, 0], None);
            let at = resumed.map_err(|why| why.to_string())?;
            let Some(client) = self.clients.get(at) else { continue };
            client.queue.outbox = link.sent.clone().outbox();
            if let Some(Session { inbox, .. }) = &mut client.session {
                *inbox = Inbox::with(link.received);
            }
        }
        Ok(())
    }
}
