//! What a snapshot of a durable process has of its network: sessions, and messages that are not acknowledged.

use super::Net;
use super::clients::ClientLink;
use super::peers::PeerLink;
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

impl Net {
    /// Returns the links of a process that has handled all its log entries.
    pub(crate) fn links(&self) -> Links {
        let identities = self.clients.identities();
        if self.cx.storage.is_lazy() {
            let peers = vec![PeerLink::default(); self.cx.plan.places().count()];
            return Links { peers, identities, ..Links::default() };
        }
        let peers = self.peers.iter().take(self.cx.plan.places().count()).map(PeerLink::of);

        Links {
            peers: peers.collect(),
            clients: self.clients.links(),
            own: self.own.clone(),
            again: self.cx.again,
            identities,
            logs: Vec::new(),
        }
    }

    /// Continues with the links of a snapshot.
    ///
    /// # Errors
    /// They are those of another plan.
    pub(crate) fn restore(&mut self, mut links: Links) -> Result<(), String> {
        if links.peers.len() != self.cx.plan.places().count() {
            return Err("it has a different number of processes".into());
        }
        if self.cx.storage.is_lazy() {
            links = Links { identities: links.identities, ..Links::default() };
        }
        for (index, link) in std::mem::take(&mut links.peers).into_iter().enumerate() {
            self.peers.restore(index, link);
        }
        (self.own, self.cx.again) = (std::mem::take(&mut links.own), links.again);
        self.clients.restore_sessions(&mut self.cx, &links.clients, Some)?;
        self.clients.restore_identities(links.identities);
        Ok(())
    }
}
