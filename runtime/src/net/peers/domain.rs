//! Failure detection within a fault domain.
//!
//! The source program has no network inside a location, so an outage between its processes must not end them. They pause instead, for
//! any length of time, and other locations see one slow process. Their timers stop with the connection, so an election waits for no
//! verdict. They exit only on evidence that one of them has ended: its last ping, a successor, or a closed socket on this host.

use super::{Peer, Peers, State};
use crate::limits::{DOMAIN_AWAY_ROUNDS_MAX, SILENT_ROUNDS_MAX};
use crate::log::Level;
use crate::net::Context;
use crate::wire::hello::Refusal;

/// The flag in the last ping of a process. A peer that does not know it takes it as a request to pause.
pub(super) const ENDING: u8 = 4;

impl Peer {
    /// Returns whether this process cannot outlive it. Durable processes wait for one another to restart instead.
    pub fn fails_together(&self, cx: &Context) -> bool {
        self.shares_domain && !cx.storage.is_durable()
    }

    /// Returns whether it fails together with this process, and has been disconnected for longer than a reconnection takes.
    pub(super) fn is_unreachable(&self, cx: &Context) -> bool {
        let is_away = self.wanted && self.state == State::Disconnected && self.met.is_some();
        self.fails_together(cx) && is_away && self.away_rounds > DOMAIN_AWAY_ROUNDS_MAX
    }

    /// Returns whether it has sent nothing for too long. That lasts until it reconnects, even if the silent connection is closed.
    fn is_silent(&self) -> bool {
        let has_session =
            self.state == State::Connected || (self.wanted && self.state == State::Disconnected && self.met.is_some());
        self.domain && has_session && self.silent_rounds > SILENT_ROUNDS_MAX
    }

    /// Records evidence that it has ended. A new connection refutes that.
    pub fn note_end(&mut self) {
        self.has_ended |= self.state == State::Disconnected;
    }
}

impl Peers {
    /// Pauses while a process of the fault domain is silent or unreachable, and resumes when it is back.
    pub(super) fn check_domain(&mut self, cx: &Context) {
        let connected = || self.all.iter().filter(|peer| peer.domain && peer.state == State::Connected);
        let silent = self.all.iter().find(|peer| peer.is_silent());
        let absent = silent.or_else(|| self.all.iter().find(|peer| peer.is_unreachable(cx)));
        let awaited = absent.or_else(|| connected().find(|peer| peer.misses_others));
        if let Some(peer) = awaited.filter(|_| !self.domain_waits) {
            cx.log.line(Level::Info, "waiting", &[("peer", &peer.name)]);
        }
        let resumes = self.domain_waits && awaited.is_none();
        (self.domain_silent, self.domain_waits) = (absent.is_some(), awaited.is_some());
        if resumes {
            cx.log.line(Level::Info, "going_on", &[]);
            cx.capacity_available.notify_waiters();
        }
    }

    /// Ends this process if a hello with this `incarnation` comes from the successor of a disconnected process of its fault domain.
    ///
    /// # Errors
    /// Asks that successor to try again. If it exited instead, this process would refuse each of its restarts.
    pub fn yield_to_successor(&mut self, cx: &mut Context, index: usize, incarnation: u64) -> Result<(), Refusal> {
        let peer = &self.all[index];
        let is_successor = peer.state == State::Disconnected && peer.met.is_some_and(|met| met != incarnation);
        if is_successor && peer.fails_together(cx) {
            self.give_up(cx, index, "it has restarted");
            return Err(Refusal::Stopping);
        }
        Ok(())
    }

    /// Notifies the fault domain that this process ends, as far as the connections accept that without waiting.
    pub fn announce_end(&mut self, cx: &mut Context) {
        for index in 0..self.all.len() {
            let peer = &self.all[index];
            if peer.domain && peer.state == State::Connected && peer.fails_together(cx) {
                self.ping(cx, index, &[ENDING]);
                self.write(cx, index);
            }
        }
    }
}
