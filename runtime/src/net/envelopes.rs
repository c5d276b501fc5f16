//! Routes arriving envelopes. Elements for this process go to its node at once, and all else waits for the next turn.

use super::Net;
use crate::wire::WireError;
use crate::wire::envelope::{CHANNEL, Envelope};
use crate::wire::frame::Frame;
use crate::{Instance, Node, Sender};

const REFUSED: WireError = WireError::Channel(CHANNEL);

impl Net {
    /// Takes an envelope from a peer, or one that stands for the request of a client.
    ///
    /// # Errors
    /// It names a hop or a process that the plan does not have, or its element is none of that hop.
    pub(super) fn envelope_arrived(&mut self, node: &mut dyn Node, envelope: Envelope<'_>) -> Result<(), WireError> {
        let (roots, own) = (&self.detour.roots(), self.peers.own());
        if !roots.exist() && !matches!(envelope, Envelope::Notice(_) | Envelope::Contact { .. }) {
            return Err(REFUSED);
        }
        let known = |hop| roots.channel(hop).ok_or(REFUSED);
        let (channel, sender, member, payload) = match envelope {
            Envelope::Element { hop, from, to, payload } if known(hop).is_err() => {
                let mut bytes = Vec::new();
                let Some(channel) = node.translate(hop, payload, &mut bytes)? else { return Ok(()) };
                let hop = roots.signature(channel).ok_or(REFUSED)?;
                return self.envelope_arrived(node, Envelope::Element { hop, from, to, payload: &bytes });
            }
            Envelope::Element { hop, from, to, payload } => {
                let channel = known(hop)?;
                let sender = Instance::new(self.cx.plan.channels[channel as usize].from, from, 0);
                self.peers.index(sender).ok_or(REFUSED)?;
                (channel, Sender::Peer(sender), to, payload)
            }
            Envelope::Request { hop, client, payload } => {
                (known(hop)?, Sender::Client(client), self.cx.me.member, payload)
            }
            Envelope::Notice(notice) => {
                crate::notice::post(notice);
                return Ok(());
            }
            Envelope::Contact { from, root, contact } => {
                return self.members.contact_reported(&mut self.cx, from, root, contact);
            }
            Envelope::Barrier { from, .. } if from as usize >= roots.links().start => return Err(REFUSED),
            Envelope::Barrier { to, .. } if to as usize != own => {
                let next = roots.towards(to as usize).filter(|_| roots.is_root()).ok_or(REFUSED)?;
                self.detour.pass(next, envelope);
                return Ok(());
            }
            Envelope::Barrier { .. } | Envelope::Passed { .. } | Envelope::Reply { .. } | Envelope::Adopted { .. } => {
                self.detour.pass(own, envelope);
                return Ok(());
            }
        };
        let role = self.cx.plan.channels[channel as usize].to;
        let receiver = |part| self.peers.index(Instance::new(role, member, part)).ok_or(REFUSED);
        let next = match (roots.is_root(), roots.is_inner(receiver(0)?)) {
            (true, true) => receiver(node.part(channel, sender, payload)?)?,
            (true, false) if matches!(sender, Sender::Peer(_)) => roots.towards(receiver(0)?).ok_or(REFUSED)?,
            // Its root process has chosen this part.
            (false, true) if self.inlets[channel as usize].here => own,
            (true | false, _) => return Err(REFUSED),
        };
        if next == own {
            return self.deliver(node, sender, Frame { channel, payload });
        }
        self.detour.pass(next, envelope);
        Ok(())
    }
}
