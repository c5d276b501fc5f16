//! The byte streams to and from peers: writes, acknowledgements and control frames.

use super::domain::ENDING;
use crate::net::readiness::STALLED;
use crate::net::{Bond, Context, Peers, State, Target};
use crate::session::CONFIRMATION_BYTES;
use crate::turn_log::Entry;
use crate::wire::WireError;
use crate::wire::envelope::Envelope;
use crate::wire::frame::{self, Frame, Pieces};

/// Whether a connection is read.
#[derive(Debug)]
pub(crate) enum Admission {
    /// It is.
    Open,
    /// A peer reads too slowly, a process of this fault domain is silent, or the disk is slow.
    Peers,
    /// The process is stopping, or isolated.
    Never,
}

impl Peers {
    /// Writes as much as the connection of a peer accepts.
    pub fn write(&mut self, cx: &mut Context, index: usize) {
        let Some(peer) = self.all.get_mut(index).filter(|_| !cx.is_muted()) else { return };
        peer.queue.flush(&mut cx.counters);
        self.measure_queue(cx, index);
    }

    /// Sends an envelope in the current turn.
    pub fn send_envelope(&mut self, cx: &mut Context, index: usize, envelope: Envelope<'_>) {
        if self.all[index].state != State::Failed {
            let bytes = envelope.append(self.all[index].queue.outbox.end());
            self.appended(cx, index, bytes);
        }
    }

    /// Sends whole frames in the current turn.
    pub fn send_frames(&mut self, cx: &mut Context, index: usize, frames: &[u8]) {
        if self.all[index].state != State::Failed && !frames.is_empty() {
            self.all[index].queue.outbox.end().extend_from_slice(frames);
            self.appended(cx, index, frames.len());
        }
    }

    fn appended(&mut self, cx: &mut Context, index: usize, bytes: usize) {
        cx.storage.record_output(index as u64, &mut self.all[index].queue, bytes);
        if self.overflows(cx, index) {
            return self.give_up(cx, index, "its queue is full");
        }
        cx.mark(&mut self.all[index].queue, Target::Peer(index));
    }

    /// Whether a connection is read, and if not, why.
    pub fn admission(&self, cx: &Context, target: Target) -> Admission {
        match target {
            _ if self.is_shut_out(cx, target) => Admission::Never,
            // Messages from this fault domain must still be read.
            Target::Peer(index) if self.domain_waits() && !self.all[index].domain => Admission::Peers,
            _ if cx.storage.is_behind() => Admission::Peers,
            Target::Client(_) if cx.stopping => Admission::Never,
            Target::Client(_) if self.are_slow() || self.domain_waits() => Admission::Peers,
            Target::Peer(_) | Target::Client(_) => Admission::Open,
        }
    }

    /// Whether the process is isolated from a peer or client.
    pub fn is_shut_out(&self, cx: &Context, target: Target) -> bool {
        cx.is_isolated && !matches!(target, Target::Peer(index) if self.all[index].is_inner)
    }

    /// Handles a control frame.
    pub fn control(&mut self, cx: &mut Context, index: usize, frame: Frame<'_>) -> Result<(), WireError> {
        let payload =
            if frame.channel == frame::PING { self.take_clock(cx, index, frame.payload) } else { frame.payload };
        match (frame.channel, payload) {
            (frame::ACKNOWLEDGE, payload) => {
                let peer = &mut self.all[index];
                peer.queue.outbox.confirmed(payload)?;
                peer.queue.moved = true;
                if peer.pace.long {
                    self.measure_queue(cx, index);
                }
                Ok(())
            }
            (frame::PING, []) => Ok(()),
            (frame::PING, [flags]) => {
                self.all[index].misses_others = flags & !(STALLED | ENDING) > 0;
                self.all[index].has_ended = flags & ENDING > 0;
                cx.readiness.pinged(index, *flags);
                Ok(())
            }
            (frame::PRESSURE, [distance]) => {
                self.reported(index, *distance, &cx.capacity_available);
                Ok(())
            }
            _ => Err(WireError::Channel(frame.channel)),
        }
    }

    /// Acknowledges or logs whole `frames`, of which `bytes` are no control frames. `pieces` begin the next element.
    pub fn arrived(&mut self, cx: &mut Context, index: usize, frames: &[u8], bytes: usize, pieces: Pieces) {
        let peer = &mut self.all[index];
        (peer.pieces, peer.silent_rounds) = (pieces, 0);
        peer.inbox.take(bytes);
        // A peer that has taken everything is not stalled while its acknowledgements wait behind its own elements.
        peer.queue.moved |= bytes > 0 && peer.queue.outbox.unwritten().is_empty();
        // A durable process acknowledges what is on disk.
        if !cx.storage.is_durable() && peer.queue.outbox.confirm(&mut peer.inbox) {
            cx.mark(&mut self.all[index].queue, Target::Peer(index));
        }
        let peer = &self.all[index];
        let is_special = peer.bond == Bond::Open && (bytes == 0 || peer.open.awaits_frame);
        if (!is_special || self.open_arrivals(cx, index, frames)) && !frames.is_empty() {
            // Control frames alone need no turn.
            cx.storage.note(Entry::Peer { index: index as u32, frames }, bytes > 0);
        }
    }

    /// Acknowledges what has arrived. The turn has handled it, and is on disk before the acknowledgement leaves.
    pub fn acknowledge_all(&mut self, cx: &mut Context) {
        for index in 0..self.all.len() {
            let peer = &mut self.all[index];
            if peer.queue.outbox.confirm(&mut peer.inbox) {
                peer.queue.outbox.hold(CONFIRMATION_BYTES);
                cx.mark(&mut self.all[index].queue, Target::Peer(index));
            }
        }
    }

    /// Notes to which peers lossy messages are dropped in the next turn.
    pub fn note_away(&mut self, cx: &mut Context) {
        let Some(log) = cx.storage.durable_mut().filter(|_| self.has_lossy) else { return };
        for (index, peer) in self.all.iter_mut().enumerate().filter(|(_, peer)| peer.wanted || peer.is_diverted) {
            let is_away = !peer.is_diverted && (peer.state != State::Connected || peer.pace.is_left_behind());
            if peer.drops_lossy != Some(is_away) {
                peer.drops_lossy = Some(is_away);
                log.note(Entry::Away { index: index as u32, is_away }, false);
            }
        }
    }
}
