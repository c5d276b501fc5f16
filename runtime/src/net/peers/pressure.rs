//! Back-pressure between processes.
//!
//! A queue never blocks its sender: processes may send to one another in a circle, and would block one another for ever.
//! Instead a process delays what brings new work into it, which is its clients and its timers, while a peer reads too
//! slowly, and tells the processes that send to it, which do the same. What it tells is the distance to the slow process.
//! Distances have an upper bound, so that a report ends that goes around a circle.
//!
//! A process always reads from its peers, and drops nothing for a peer that it waits for. Overload therefore only delays requests.

use super::{Bond, Peer, Peers, State};
use crate::limits::{
    BACKLOG_ROUNDS_MAX, PRESSURE_ROUNDS_MAX, QUEUE_BYTES_AWAITED_MAX, QUEUE_BYTES_DURABLE_MAX, QUEUE_BYTES_HIGH,
    QUEUE_BYTES_MAX, SILENT_ROUNDS_MAX, STALLED_ROUNDS_MAX, START_ROUNDS_MAX, UNACKNOWLEDGED_BYTES_HIGH,
};
use crate::net::Context;
use crate::turn_log::Entry;
use crate::wire::frame;
use crate::{Plan, answers};
use tokio::sync::Notify;

/// How a peer keeps up with what it is sent.
#[derive(Debug)]
pub(crate) struct Pace {
    /// Its queue is long.
    pub long: bool,
    /// Its queue is long, and the sources of this process wait for it.
    slow: bool,
    /// Maintenance rounds in which it has taken or acknowledged no byte, although its queue has some.
    stalled_rounds: u32,
    /// So many of these rounds are no sign that it has failed. A process whose turns take long reads in between only.
    patience_rounds: u32,
    /// The distance to a slow process that it has reported; 0 for none.
    reported: u8,
    /// Maintenance rounds since that report.
    reported_rounds: u32,
    /// The distance that was reported to it.
    told: u8,
}

impl Default for Pace {
    fn default() -> Self {
        Pace {
            long: false,
            slow: false,
            stalled_rounds: 0,
            patience_rounds: STALLED_ROUNDS_MAX,
            reported: 0,
            reported_rounds: 0,
            told: 0,
        }
    }
}

impl Pace {
    /// Returns whether the queue is long although the sources do not wait for the peer, so that nothing keeps it from growing.
    #[inline]
    pub fn is_left_behind(&self) -> bool {
        self.long && !self.slow
    }
}

/// Returns the largest distance that is reported, which suffices to reach every process upstream of a slow one.
///
/// A shortest path visits each kind of process at most twice: within the member at which it begins, and within another.
fn distance_max(plan: &Plan) -> u8 {
    (2 * plan.processes.len()).min(usize::from(u8::MAX - 1)) as u8
}

/// What delays the sources of this process.
#[derive(Debug, Default)]
pub(crate) struct Pressure {
    /// Peers that read more slowly than this process sends.
    slow: usize,
    /// Peers that have reported a slow process.
    reporting: usize,
    /// Whether this process holds many frames of later epochs. It then counts as a slow peer.
    is_holding: bool,
    /// The peers that send to this process may not know it yet.
    changed: bool,
}

impl Peers {
    /// Whether clients and timers have to wait.
    #[inline]
    pub fn are_slow(&self) -> bool {
        self.pressure.slow > 0 || self.pressure.reporting > 0
    }

    /// Measures the queue of a peer.
    ///
    /// Bytes that were written but not acknowledged count too. If the peer's queue for this process is long, its report of that
    /// waits behind that queue, and the missing acknowledgements are the only sign.
    #[inline]
    pub(super) fn measure_queue(&mut self, cx: &Context, index: usize) {
        let outbox = &self.all[index].queue.outbox;
        let scaled_bytes = outbox.kept_bytes() / (UNACKNOWLEDGED_BYTES_HIGH / QUEUE_BYTES_HIGH);
        self.queued(index, outbox.unwritten_bytes().max(scaled_bytes), &cx.capacity_available);
    }

    /// Records how many bytes wait for a peer.
    #[inline]
    pub fn queued(&mut self, index: usize, bytes: usize, capacity_available: &Notify) {
        let peer = &mut self.all[index];
        peer.pace.long = bytes > if peer.pace.long { QUEUE_BYTES_HIGH / 2 } else { QUEUE_BYTES_HIGH };
        let slow = peer.pace.long && peer.is_awaited();
        if slow != peer.pace.slow {
            peer.pace.slow = slow;
            self.pressure.slow = if slow { self.pressure.slow + 1 } else { self.pressure.slow - 1 };
            self.pressure_changed(capacity_available);
        }
    }

    /// Records whether this process holds many frames of later epochs.
    pub fn set_holding(&mut self, is_holding: bool, capacity_available: &Notify) {
        if std::mem::replace(&mut self.pressure.is_holding, is_holding) != is_holding {
            self.pressure.slow = if is_holding { self.pressure.slow + 1 } else { self.pressure.slow - 1 };
            self.pressure_changed(capacity_available);
        }
    }

    /// Records what a peer has reported.
    pub(super) fn reported(&mut self, index: usize, distance: u8, capacity_available: &Notify) {
        let pace = &mut self.all[index].pace;
        pace.reported_rounds = 0;
        if pace.reported != distance {
            self.pressure.reporting -= usize::from(pace.reported > 0);
            self.pressure.reporting += usize::from(distance > 0);
            pace.reported = distance;
            self.pressure_changed(capacity_available);
        }
    }

    fn pressure_changed(&mut self, capacity_available: &Notify) {
        self.pressure.changed = true;
        if !self.are_slow() {
            capacity_available.notify_waiters();
        }
    }

    /// The distance to the nearest slow process, and without what the peer at the second position has reported.
    fn distances(&self, plan: &Plan) -> (u8, usize, u8) {
        let reported = self.all.iter().enumerate().filter(|(_, peer)| peer.pace.reported > 0);
        let own = (self.pressure.slow > 0).then_some((1, usize::MAX));
        let all = own.into_iter().chain(reported.map(|(index, peer)| (peer.pace.reported.saturating_add(1), index)));
        let (mut first, mut second) = ((0, usize::MAX), 0);
        for (distance, index) in all.filter(|(distance, _)| *distance <= distance_max(plan)) {
            if first.0 == 0 || distance < first.0 {
                (first, second) = ((distance, index), first.0);
            } else if second == 0 || distance < second {
                second = distance;
            }
        }
        (first.0, first.1, second)
    }

    /// Checks whether a peer has to be given up in the current turn. A durable process decides that between turns, since one turn
    /// can send more to a healthy peer than is kept for one that is gone: see [`Self::check_durable_backlog`].
    pub fn overflows(&self, cx: &Context, index: usize) -> bool {
        (!cx.storage.is_durable() || cx.message_limit.is_none()) && self.all[index].is_full()
    }

    /// Gives up a peer of a durable process whose queue is full, and that has taken nothing for a while.
    pub(super) fn check_durable_backlog(&mut self, cx: &mut Context, index: usize) {
        let peer = &self.all[index];
        let idle_rounds = peer.idle_rounds();
        if cx.storage.is_durable() && idle_rounds > BACKLOG_ROUNDS_MAX && peer.is_full() {
            cx.storage.note(Entry::GivenUp { index: index as u32 }, true);
            self.give_up(cx, index, "its queue is full");
        }
    }

    /// A new connection of a peer: it is asked for nothing yet.
    pub(super) fn begin_pace(&mut self, cx: &Context, index: usize) {
        self.reported(index, 0, &cx.capacity_available);
        let pace = &mut self.all[index].pace;
        (pace.stalled_rounds, pace.told) = (0, 0);
        self.pressure.changed = true;
    }

    /// The connection of a peer is lost, or it has failed.
    pub(super) fn end_pace(&mut self, cx: &Context, index: usize) {
        self.reported(index, 0, &cx.capacity_available);
        self.queued(index, 0, &cx.capacity_available);
    }

    /// Forgets old reports: their senders may have failed since.
    pub(super) fn check_reports(&mut self, cx: &Context) {
        for index in 0..self.all.len() {
            let pace = &mut self.all[index].pace;
            pace.reported_rounds += u32::from(pace.reported > 0);
            if pace.reported_rounds > PRESSURE_ROUNDS_MAX {
                self.reported(index, 0, &cx.capacity_available);
            }
        }
    }

    /// Tells the peers that send to this process how far the nearest slow process is, if that has changed; `again`: also if
    /// not.
    pub fn report_pressure(&mut self, cx: &mut Context, again: bool) {
        let mut again = again && self.are_slow();
        while std::mem::take(&mut self.pressure.changed) || again {
            let (nearest, by, other) = self.distances(cx.plan);
            for index in 0..self.all.len() {
                let peer = &mut self.all[index];
                // A peer does not get its own report back.
                let distance = if index == by { other } else { nearest };
                let is_due = peer.pace.told != distance || (again && distance > 0);
                if peer.feeds && peer.state == State::Connected && is_due {
                    peer.pace.told = distance;
                    peer.queue.outbox.append_control(frame::PRESSURE, &[distance]);
                    self.write(cx, index);
                }
            }
            again = false;
        }
    }

    /// Returns whether files must not be read, because a process cannot keep up or is not connected, or this one is stopping.
    pub fn is_congested(&self, cx: &Context) -> bool {
        let is_long = |peer: &Peer| {
            peer.is_indispensable && (peer.state == State::Failed || peer.queue.outbox.kept_bytes() > QUEUE_BYTES_HIGH)
        };
        // A handshake takes several turns, and times out if these are long.
        let is_connecting = self.missing().any(|peer| peer.is_indispensable || peer.domain);
        self.are_slow() || cx.stopping || cx.is_isolated || is_connecting || self.all.iter().any(is_long)
    }
}

impl Peer {
    /// Whether it may still read what waits for it, so that it is worth waiting for.
    fn is_awaited(&self) -> bool {
        match self.state {
            // The other members must not wait for one that is stalled or away.
            _ if self.bond == Bond::Open => self.state == State::Connected && self.pace.stalled_rounds == 0,
            _ if self.is_indispensable => self.state != State::Failed,
            // Not all processes of a program start at the same time.
            State::Disconnected if self.met.is_none() => self.away_rounds < START_ROUNDS_MAX,
            // Where processes are durable, one of the fault domain comes back.
            State::Disconnected => self.domain && self.drops_lossy.is_some(),
            State::Connected => {
                let patience_rounds = if answers::are_expected() {
                    // It may wait for another program, which may take long to start.
                    START_ROUNDS_MAX
                } else if self.queue.outbox.kept_bytes() > QUEUE_BYTES_MAX / 2 {
                    SILENT_ROUNDS_MAX
                } else {
                    0
                };
                self.pace.stalled_rounds < self.pace.patience_rounds.max(patience_rounds)
            }
            State::Failed => false,
        }
    }

    /// Returns the maintenance rounds for which it has read nothing.
    pub(super) fn idle_rounds(&self) -> u32 {
        if self.state == State::Connected { self.pace.stalled_rounds } else { self.away_rounds }
    }

    /// Whether there is no room for what waits for it.
    pub fn is_full(&self) -> bool {
        if self.is_indispensable {
            return false;
        }
        let bytes = self.queue.outbox.kept_bytes();
        if self.drops_lossy.is_some() {
            // This process is durable.
            return !self.domain && self.queue.outbox.stream_bytes() > QUEUE_BYTES_DURABLE_MAX;
        }
        // This queue stops growing when the fault domain pauses.
        let will_pause = self.shares_domain && self.state == State::Disconnected && self.met.is_some();
        bytes > QUEUE_BYTES_MAX && (bytes > QUEUE_BYTES_AWAITED_MAX || !(will_pause || self.is_awaited()))
    }

    /// Ends a maintenance round.
    pub fn end_round(&mut self) {
        let pace = &mut self.pace;
        if (pace.long || !self.queue.outbox.unwritten().is_empty()) && !self.queue.moved {
            pace.stalled_rounds += 1;
        } else {
            // It will read in pauses of this length again.
            let patience_rounds = (2 * pace.stalled_rounds).min(SILENT_ROUNDS_MAX);
            pace.patience_rounds = (pace.patience_rounds - 1).max(patience_rounds).max(STALLED_ROUNDS_MAX);
            pace.stalled_rounds = 0;
        }
        self.queue.moved = false;
    }
}

#[cfg(test)]
mod tests;
