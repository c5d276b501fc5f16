//! Envelopes that wait for the next turn, since nothing may leave a durable process between two turns.

use crate::net::{Clients, Context, Detour, Peers};
use crate::wire::envelope::Envelope;
use crate::wire::frame;

impl Detour {
    /// Has the next turn send an envelope to a peer, or handle it if that is this process.
    pub fn pass(&mut self, index: usize, envelope: Envelope<'_>) {
        envelope.append(self.passing.entry(index).or_default());
    }

    /// Sends and handles the envelopes since the last turn.
    pub(super) fn pass_on(&mut self, cx: &mut Context, peers: &mut Peers, clients: &mut Clients) {
        for (index, frames) in std::mem::take(&mut self.passing) {
            if index != peers.own() {
                peers.send_frames(cx, index, &frames);
                continue;
            }
            frame::elements(&frames, |frame| match Envelope::decode(frame.payload) {
                Ok(Envelope::Barrier { from, to }) => {
                    peers.send_envelope(cx, from as usize, Envelope::Passed { by: to })
                }
                Ok(Envelope::Passed { by }) => self.release(cx, peers, by as usize),
                Ok(Envelope::Reply { hop, client, payload }) => {
                    cx.counters.dropped +=
                        u64::from(!self.reply_through_root(cx, peers, clients, hop, client, payload));
                }
                Ok(Envelope::Adopted { client }) => self.forget_direct_client(cx, clients, client),
                // They were delivered when they came.
                Ok(Envelope::Element { .. } | Envelope::Request { .. } | Envelope::Notice(_)) => {}
                Ok(Envelope::Contact { .. }) | Err(_) => {}
            });
        }
    }
}
