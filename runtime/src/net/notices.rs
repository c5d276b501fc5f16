//! Sends the notices of closures to their clients.

use super::Net;
use crate::notice::{self, Notice};
use crate::wire::envelope::Envelope;
use crate::{Channel, ClientId, Place};

impl Net {
    /// Sends the notices that are queued. The host of a process without connections takes them itself.
    #[inline]
    pub(crate) fn send_notices(&mut self) {
        if notice::pending() > 0 && !self.is_hosted {
            notice::take().into_iter().for_each(|notice| self.send_notice(notice));
        }
    }

    /// Sends a notice to its client. A plan may run the closure in a process without clients. That process forwards the notice to
    /// those of its fault domain that have some, or else to the root process.
    #[cold]
    fn send_notice(&mut self, notice: Notice) {
        if self.has_clients(self.me) {
            return self.reply(notice.kind.channel(), notice.client, &notice.seq);
        }
        let fed = |index: &usize| {
            let peer = &self.peers.all[*index];
            *index != self.peers.own && peer.family && peer.is_fed
        };
        let fed: Vec<usize> = (0..self.plan.places().count()).filter(fed).collect();
        let place = |index: &usize| self.peers.all[*index].place;
        let mut next: Vec<usize> = fed.iter().copied().filter(|index| self.has_clients(place(index))).collect();
        if next.is_empty() {
            next.extend(fed.iter().filter(|index| place(index) == self.plan.home(self.me)));
        }
        self.counters.dropped += u64::from(next.is_empty());
        next.into_iter().for_each(|index| self.send_envelope(index, Envelope::Notice(notice)));
    }

    /// Checks whether clients connect to a process.
    fn has_clients(&self, place: Place) -> bool {
        let process = |role: u16| self.plan.roles[role as usize].process;
        let connects = |channel: &Channel| {
            let ends = [process(channel.from), process(channel.to)];
            ends.contains(&None) && ends.contains(&Some(place.process))
        };
        self.plan.channels.iter().any(connects)
    }

    /// Finds the external location of a client, for frames that belong to no channel of the plan.
    #[cold]
    pub(super) fn role_of(&self, client: ClientId) -> u16 {
        let mut roles = 0..self.plan.roles.len() as u16;
        roles.find(|role| self.clients.find(*role, client).is_some()).unwrap_or(u16::MAX)
    }
}

#[cfg(test)]
mod tests;
