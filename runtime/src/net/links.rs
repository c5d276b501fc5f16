//! What a snapshot of a durable process has of its network: sessions, and messages that are not acknowledged.

use super::Net;
use super::Peer;
use crate::stored::links::{Links, PeerLink};

impl Net {
    /// Returns the links of a process that has handled all its log entries.
    pub(crate) fn links(&self) -> Links {
        let identities = self.clients.identities();
        if self.cx.storage.is_lazy() {
            let peers = vec![PeerLink::default(); self.cx.plan.places().count()];
            return Links { peers, identities, ..Links::default() };
        }
        let peers = self.peers.iter().take(self.cx.plan.places().count()).map(Peer::saved);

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
