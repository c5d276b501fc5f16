//! Sends the notices of closures to their clients.

use super::Net;
use crate::notice::{self, Notice};
use crate::wire::envelope::Envelope;

impl Net {
    /// Sends the notices that are queued. The host of a process without connections takes them itself.
    #[inline]
    pub(crate) fn send_notices(&mut self) {
        if notice::pending() > 0 && !self.cx.storage.is_hosted() {
            notice::take().into_iter().for_each(|notice| self.send_notice(notice));
        }
    }

    /// Sends a notice to its client. A plan may run the closure in a process without clients. That process forwards the notice to
    /// those of its fault domain that have some, or else to the root process.
    #[cold]
    fn send_notice(&mut self, notice: Notice) {
        if self.cx.has_clients(self.cx.me) {
            return self.reply(notice.kind.channel(), notice.client, &notice.seq);
        }
        let fed = |index: &usize| {
            let peer = &self.peers[*index];
            *index != self.peers.own() && peer.domain && peer.is_fed
        };
        let fed: Vec<usize> = (0..self.cx.plan.places().count()).filter(fed).collect();
        let place = |index: &usize| self.peers[*index].place;
        let mut next: Vec<usize> = fed.iter().copied().filter(|index| self.cx.has_clients(place(index))).collect();
        if next.is_empty() {
            next.extend(fed.iter().filter(|index| place(index) == self.cx.plan.root_of(self.cx.me)));
        }
        self.cx.counters.dropped += u64::from(next.is_empty());
        next.into_iter().for_each(|index| self.peers.send_envelope(&mut self.cx, index, Envelope::Notice(notice)));
    }
}

#[cfg(test)]
mod tests;
