//! The sessions of clients in a snapshot.

use super::Session;
use crate::net::{Clients, Context};
use crate::session::{Inbox, Sent};
use crate::stored::links::ClientLink;

impl Clients {
    /// Returns all sessions.
    pub fn links(&self) -> Vec<ClientLink> {
        let links = self.all().filter_map(|client| {
            let session = client.session.as_ref()?;
            Some(ClientLink {
                role: client.role,
                client: client.id,
                incarnation: session.incarnation,
                received: session.inbox.received(),
                sent: Sent::of(&client.queue.outbox),
            })
        });
        links.collect()
    }

    /// Returns the identity of the first client, and whether there were others.
    pub fn identities(&self) -> (Option<u64>, bool) {
        (self.identity, self.have_others)
    }

    pub fn restore_identities(&mut self, identities: (Option<u64>, bool)) {
        (self.identity, self.have_others) = identities;
    }

    /// Adds the [`identities`](Self::identities) of a process whose state this one continues.
    pub fn merge_identities(&mut self, (identity, have_others): (Option<u64>, bool)) {
        let is_another = self.identity.zip(identity).is_some_and(|(one, other)| one != other);
        self.have_others |= have_others || is_another;
        self.identity = self.identity.or(identity);
    }

    pub fn generation(&self) -> u32 {
        self.generation
    }

    pub fn restore_generation(&mut self, generation: u32) {
        self.generation = generation;
    }

    /// Accepts the clients of other plans, by their hashes.
    pub fn accept_callers(&mut self, plans: impl IntoIterator<Item = u64>) {
        self.callers.extend(plans);
    }

    /// Continues the sessions of clients. `role` gives the role that each has now; none: it ends. It comes before the earlier plans
    /// are known: their clients are not new.
    ///
    /// # Errors
    /// One of them cannot be.
    pub fn restore_sessions(
        &mut self,
        cx: &mut Context,
        links: &[ClientLink],
        mut role: impl FnMut(u16) -> Option<u16>,
    ) -> Result<(), String> {
        if cx.storage.is_lazy() {
            return Ok(());
        }
        for link in links {
            let Some(role) = role(link.role) else { continue };
            let resumed = self.resume_session(cx, (role, link.client), link.incarnation, [0, 0], None);
            let (at, _) = resumed.map_err(|why| why.to_string())?;
            let Some(client) = self.get_mut(at) else { continue };
            client.queue.outbox = link.sent.clone().outbox();
            if let Some(Session { inbox, .. }) = &mut client.session {
                *inbox = Inbox::with(link.received);
            }
        }
        Ok(())
    }
}
