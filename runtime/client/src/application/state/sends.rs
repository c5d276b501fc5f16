//! Inputs whose sender waits for the acknowledgement of every process that they go to.

use super::{State, Unsent};
use crate::application::Error;
use crate::erased::Request;
use crate::program::Collected;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::sync::oneshot;

impl State {
    /// Queues an input as it is. Returns its links, each with the receiver of its acknowledgement. After an error no process gets it.
    pub fn send(&mut self, request: &Request) -> Result<Vec<(usize, oneshot::Receiver<()>)>, Unsent> {
        let encoded = self.encode(request);
        let links = self.receivers(&encoded).map_err(Unsent::Failed)?;
        self.put(encoded, false)?;
        Ok(links.into_iter().map(|link| (link, self.remotes[link].request_acknowledgement())).collect())
    }

    /// Returns the links that must acknowledge an input. A broadcast skips the `#[rejoin]` slots without a connection.
    ///
    /// # Errors
    /// Fails if one of its channels has no receiver, or a receiver cannot acknowledge.
    fn receivers(&self, encoded: &Collected) -> Result<BTreeSet<usize>, Error> {
        let mut links = BTreeSet::new();
        for (to, channel, _) in &encoded.messages {
            let Some(link) = self.routes.link(*to) else {
                let role = &self.plan().roles[to.role as usize];
                let cluster = self.plan().roles[role.domain as usize].name;
                let why = format!("`{cluster}` has no member {}; use an ID below {}", to.member, role.members);
                return Err(Error::Rejected(why));
            };
            if self.remotes[link].link.lacks_acknowledgements() {
                return Err(Error::EarlierRelease { process: self.name(link) });
            }
            let mut on_channel = encoded.messages.iter().filter(|(_, other, _)| other == channel);
            if !self.is_gone(link) {
                links.insert(link);
            } else if on_channel.all(|(to, ..)| self.routes.link(*to).is_none_or(|other| self.is_gone(other))) {
                let why = self.remotes[link].away().unwrap_or_default();
                return Err(Error::Unreachable { process: self.name(link), why });
            }
        }
        Ok(links)
    }

    /// Returns the error for an input whose stream on `link` has ended before its acknowledgement.
    pub fn interrupted(&self, link: usize) -> Error {
        Error::Unacknowledged { process: self.name(link), why: "its connection or session has ended".into() }
    }

    /// Returns the error for an input that `link` has not acknowledged within `patience`.
    pub fn overdue(&self, link: usize, patience: Duration) -> Error {
        let away = self.remotes[link].away().map(|why| format!(", and it cannot be reached: {why}"));
        let why = format!("it did not respond within {patience:?}{}", away.unwrap_or_default());
        Error::Unacknowledged { process: self.name(link), why }
    }
}
