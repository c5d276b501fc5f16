//! Sends the requests of a load driver, and fails those that exceed the size limit.

use super::links::ClientOutbox;
use super::{Client, Driver};
use crate::application::Error;
use crate::check::Spec;
use crate::program::Program;
use crate::requests::Outcome;
use crate::timeouts::{Check, Timeouts};
use crate::wire::WireError;
use crate::wire::message::TooLong;

impl<P, S> Driver<P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    /// Sends the outstanding request in `slot`.
    pub(super) fn send(&mut self, client: u32, slot: usize) {
        let Client { id, requests, links, .. } = &mut self.clients[client as usize];
        let Some(request) = requests.request(slot) else { return };
        let mut out =
            ClientOutbox::new(&self.routes, links, self.load.flush, &mut self.dirty, client, self.message_bytes);
        self.program.send(*id, request, &mut out);
        requests.set_destination(slot, out.link, out.position);
        let (bytes, i) = (out.longest, requests.number(slot));
        self.sent(client, i, bytes, self.now_ns());
    }

    /// Retries overdue requests, unless a proxy does that.
    pub(super) fn ask_again(&mut self) {
        let Some(after_ms) = self.program.retry_after_ms().filter(|_| self.proxied.is_none()) else { return };
        let now_ns = self.now_ns();
        let extension_ns = self.transfers.extension_ns(now_ns);
        for client in 0..self.clients() {
            let Client { requests, links, checked_ns, .. } = &mut self.clients[client as usize];
            let check = Check { after_ms, now_ns, extension_ns, is_failing_over: requests.is_failing_over(now_ns) };
            let is_degraded = check.is_failing_over || self.routes.lacks_fixed(|link| links[link].link.is_connected());
            if now_ns - *checked_ns < Timeouts::check_interval(after_ms, is_degraded).as_nanos() as u64 {
                continue;
            }
            *checked_ns = now_ns;
            let is_queued = |link: usize, position| links[link].link.is_queued(position, now_ns, check.doubled_ns(0));
            let late = requests.retry_late(&self.program, &mut self.timeouts, &check, is_degraded, is_queued);
            self.figures.counts.retried += late.len() as u64;
            late.into_iter().for_each(|slot| self.send(client, slot));
        }
    }

    /// Sends the requests of a client elsewhere if the connection to `place`, which has begun or ended, is with a `#[rejoin]` member.
    pub(super) fn member_changed(&mut self, client: u32, place: usize) {
        if !self.routes.can_rejoin[place] {
            return;
        }
        let now_ns = self.now_ns();
        let Client { requests, links, .. } = &mut self.clients[client as usize];
        let away = self.routes.away(self.program.targets(), |link| links[link].link.is_connected());
        let stranded = requests.members_changed(&self.program, away, now_ns);
        self.figures.counts.retried += stranded.len() as u64;
        stranded.into_iter().for_each(|slot| self.send(client, slot));
    }

    /// Accounts for request `i`, whose encoding has so many bytes. It fails if it was too long to be sent.
    #[inline]
    pub(super) fn sent(&mut self, client: u32, i: Option<u64>, bytes: usize, now_ns: u64) {
        let limit = self.message_bytes;
        if bytes <= limit {
            return self.transfers.count(bytes, now_ns);
        }
        i.into_iter().for_each(|i| self.clients[client as usize].requests.forget(i));
        self.failed_with(&Error::RequestTooLong { bytes, limit });
    }

    /// Handles the notice that replaces a reply above the limit.
    #[cold]
    pub(super) fn too_long(&mut self, client: u32, payload: &[u8], now_ns: u64) -> Result<(), WireError> {
        let TooLong { channel, bytes, limit, excerpt } = TooLong::decode(payload)?;
        let requests = &mut self.clients[client as usize].requests;
        let reply = self.program.receive(channel, excerpt).ok();
        match reply.map(|reply| requests.reply(&self.program, &reply, excerpt, now_ns)) {
            Some(Outcome::Repeated) => {}
            Some(Outcome::Redirected(slot)) => self.send(client, slot),
            Some(_) | None => self.failed_with(&Error::ReplyTooLong { bytes, limit }),
        }
        Ok(())
    }

    /// Records a message that could not be transferred.
    pub(crate) fn failed_with(&mut self, error: &dyn std::fmt::Display) {
        self.transfer_error.get_or_insert_with(|| error.to_string());
        // A script has no report.
        if self.outputs.is_some() {
            crate::log::plain(&format!("error: {error}"));
        }
        self.figures.wrong(|| error.to_string());
    }

    /// Ends all sessions, so that the processes need not keep them until they expire.
    pub fn close(&mut self) {
        let is_unique = self.load.identity.is_none() && !self.program.names_clients();
        for (client, Client { id, requests, releases, links, .. }) in (0..).zip(&mut self.clients) {
            let mut out =
                ClientOutbox::new(&self.routes, links, self.load.flush, &mut self.dirty, client, self.message_bytes);
            let closing = releases.closing(&self.program, requests, is_unique);
            closing.iter().for_each(|release| self.program.send(*id, release, &mut out));
        }
        // Releases that do not fit into their connections are lost.
        self.clients.iter_mut().flat_map(|client| &mut client.links).for_each(|batched| batched.link.close());
    }
}
