//! Envelopes that arrive. Elements for this process go to its node at once; all else waits for the next turn, since nothing may
//! leave a durable process between two turns.

use crate::net::Net;
use crate::wire::WireError;
use crate::wire::envelope::{CHANNEL, Envelope};
use crate::wire::frame::{self, Frame};
use crate::{Instance, Node, Sender};

const REFUSED: WireError = WireError::Channel(CHANNEL);

impl Net {
    /// Takes an envelope from a peer, or one that stands for the request of a client.
    ///
    /// # Errors
    /// It names a hop or a process that the plan does not have, or its element is none of that hop.
    pub(in crate::net) fn envelope_arrived(
        &mut self,
        node: &mut dyn Node,
        envelope: Envelope<'_>,
    ) -> Result<(), WireError> {
        let (homes, own) = (&self.detour.homes, self.peers.own);
        if !homes.exist() && !matches!(envelope, Envelope::Notice(_) | Envelope::Contact { .. }) {
            return Err(REFUSED);
        }
        let known = |hop| homes.channel(hop).ok_or(REFUSED);
        let (channel, sender, member, payload) = match envelope {
            Envelope::Element { hop, from, to, payload } if known(hop).is_err() => {
                let mut bytes = Vec::new();
                let Some(channel) = node.translate(hop, payload, &mut bytes)? else { return Ok(()) };
                let hop = homes.signature(channel).ok_or(REFUSED)?;
                return self.envelope_arrived(node, Envelope::Element { hop, from, to, payload: &bytes });
            }
            Envelope::Element { hop, from, to, payload } => {
                let channel = known(hop)?;
                let sender = Instance::new(self.plan.channels[channel as usize].from, from, 0);
                self.peers.index(sender).ok_or(REFUSED)?;
                (channel, Sender::Peer(sender), to, payload)
            }
            Envelope::Request { hop, client, payload } => {
                (known(hop)?, Sender::Client(client), self.me.member, payload)
            }
            Envelope::Notice(notice) => {
                crate::notice::post(notice);
                return Ok(());
            }
            Envelope::Contact { from, root, contact } => return self.contact_reported(from, root, contact),
            Envelope::Barrier { from, .. } if from as usize >= homes.links().start => return Err(REFUSED),
            Envelope::Barrier { to, .. } if to as usize != own => {
                let next = homes.towards(to as usize).filter(|_| homes.is_home()).ok_or(REFUSED)?;
                self.pass(next, envelope);
                return Ok(());
            }
            Envelope::Barrier { .. } | Envelope::Passed { .. } | Envelope::Reply { .. } | Envelope::Adopted { .. } => {
                self.pass(own, envelope);
                return Ok(());
            }
        };
        let role = self.plan.channels[channel as usize].to;
        let receiver = |part| self.peers.index(Instance::new(role, member, part)).ok_or(REFUSED);
        let next = match (homes.is_home(), homes.is_inner(receiver(0)?)) {
            (true, true) => receiver(node.part(channel, sender, payload)?)?,
            (true, false) if matches!(sender, Sender::Peer(_)) => homes.towards(receiver(0)?).ok_or(REFUSED)?,
            // Its home has chosen this part.
            (false, true) if self.inlets[channel as usize].here => own,
            (true | false, _) => return Err(REFUSED),
        };
        if next == own {
            return self.deliver(node, sender, Frame { channel, payload });
        }
        self.pass(next, envelope);
        Ok(())
    }

    /// Has the next turn send an envelope to a peer, or handle it if that is this process.
    pub(in crate::net) fn pass(&mut self, index: usize, envelope: Envelope<'_>) {
        envelope.append(self.detour.passing.entry(index).or_default());
    }

    /// Sends and handles the envelopes since the last turn.
    pub(super) fn pass_on(&mut self) {
        for (index, frames) in std::mem::take(&mut self.detour.passing) {
            if index != self.peers.own {
                self.send_frames(index, &frames);
                continue;
            }
            frame::elements(&frames, |frame| match Envelope::decode(frame.payload) {
                Ok(Envelope::Barrier { from, to }) => self.send_envelope(from as usize, Envelope::Passed { by: to }),
                Ok(Envelope::Passed { by }) => self.release(by as usize),
                Ok(Envelope::Reply { hop, client, payload }) => {
                    self.counters.dropped += u64::from(!self.reply_through_home(hop, client, payload));
                }
                Ok(Envelope::Adopted { client }) => self.forget_direct_client(client),
                // They were delivered when they came.
                Ok(Envelope::Element { .. } | Envelope::Request { .. } | Envelope::Notice(_)) => {}
                Ok(Envelope::Contact { .. }) | Err(_) => {}
            });
        }
    }
}
