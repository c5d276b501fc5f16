//! Clients of earlier plans. Their routes are compiled in, so the root process of a fault domain continues the sessions that they had with all
//! of its processes, and translates: requests are forwarded to the partition of the present plan, and replies come back through the root process.
//!
//! In the table of clients such a session has a role from [`FIRST_ROLE`] on, which stands for a plan and a process of it.

use crate::net::{Clients, Context, Detour, Peers};
use crate::stored::names::EarlierPlace;
use crate::wire::envelope::Envelope;
use crate::wire::frame::{self, Frame};
use crate::wire::{WireError, message};
use crate::{ClientId, Place, Plan};
use serde::{Deserialize, Serialize};

/// No plan has so many locations.
pub(crate) const FIRST_ROLE: u16 = 0x8000;

/// The earlier plans whose clients a fault domain serves, the oldest first. They change only when another plan takes over.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Earlier(pub Vec<EarlierPlan>);

/// A plan as its clients know it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct EarlierPlan {
    /// The hashes in their hellos: one for each version of the program that had these ports.
    pub hashes: Vec<u64>,
    /// The hash of the ports, and of how they are reached.
    pub form: u64,
    /// None if its clients depend on more than these.
    pub ports: Option<Vec<Port>>,
    /// The processes that the fault domain had.
    pub places: Vec<EarlierPlace>,
}

/// A channel from or to clients.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Port {
    channel: u16,
    signature: u64,
    /// For an output: the kind of process that sends it.
    sender: Option<u16>,
}

impl Port {
    /// Those of a plan. None if one has no signature, or an order that one session in place of several would not keep.
    pub fn all(plan: &Plan) -> Option<Vec<Port>> {
        let role = |index: u16| &plan.roles[index as usize];
        let all = (0..).zip(plan.channels).map(|(number, channel)| (number, role(channel.from), role(channel.to)));
        let ports =
            all.filter(|(_, from, to)| from.process.is_none() || to.process.is_none()).map(|(channel, from, _)| {
                let hop = plan.channels[usize::from(channel)].hop.filter(|hop| !hop.is_ordered() || from.parts == 1)?;
                Some(Port { channel, signature: hop.signature()?, sender: from.process })
            });
        ports.collect()
    }
}

impl Earlier {
    /// All processes of all plans, with the roles of their sessions.
    pub fn places(&self) -> impl Iterator<Item = (u16, &EarlierPlan, &EarlierPlace)> {
        let places = self.0.iter().flat_map(|plan| plan.places.iter().map(move |place| (plan, place)));
        (FIRST_ROLE..u16::MAX).zip(places).map(|(role, (plan, place))| (role, plan, place))
    }

    /// The plan that a role stands for.
    fn plan(&self, role: u16) -> Option<&EarlierPlan> {
        let mut at = usize::from(role.checked_sub(FIRST_ROLE)?);
        self.0.iter().find(|plan| at.checked_sub(plan.places.len()).map(|rest| at = rest).is_none())
    }
}

impl EarlierPlan {
    fn port(&self, is_it: impl Fn(&Port) -> bool) -> Option<Port> {
        self.ports.iter().flatten().copied().find(is_it)
    }
}

impl Detour {
    /// Whether this plan has all ports of another one.
    pub fn has_ports_of(&self, plan: &EarlierPlan) -> bool {
        let is_there = |port: &Port| self.roots.channel(port.signature).is_some();
        plan.ports.as_ref().is_some_and(|ports| ports.iter().all(is_there))
    }

    /// The role of the session that a client of the plan `hash` has with the process `to`, if this process continues it.
    pub fn earlier_role(&self, cx: &Context, hash: u64, to: Place) -> Option<u16> {
        let mut places = self.earlier.places().filter(|_| self.roots.is_root() && to.member == cx.me.member);
        let (role, plan, _) = places.find(|(_, plan, place)| {
            plan.hashes.contains(&hash) && (place.process, place.part) == (to.process, to.part)
        })?;
        self.has_ports_of(plan).then_some(role)
    }

    /// A client has begun a session. If it is one of an earlier plan, the fault domain forgets others that have its number.
    pub fn adopt(&mut self, peers: &Peers, clients: &mut Clients, role: u16, client: ClientId) {
        let Some(own) = self.earlier.plan(role) else { return };
        let others = self.earlier.places().filter(|(_, plan, _)| !std::ptr::eq(*plan, own));
        let others: Vec<usize> = others.filter_map(|(role, ..)| clients.find(role, client)).collect();
        others.into_iter().for_each(|at| clients.remove(at));
        let domain: Vec<usize> = self.roots.inner().chain([peers.own()]).collect();
        domain.into_iter().for_each(|index| self.pass(index, Envelope::Adopted { client }));
    }

    /// Ends the session that a client of this plan has.
    pub(super) fn forget_direct_client(&mut self, cx: &Context, clients: &mut Clients, client: ClientId) {
        if let Some(at) = cx.plan.clients().and_then(|role| clients.find(role, client)) {
            clients.remove(at);
        }
    }

    /// Translates a frame of a session with this role.
    ///
    /// # Errors
    /// It is no request of an earlier plan.
    pub fn earlier_request<'a>(
        &self,
        (role, client): (u16, ClientId),
        Frame { channel, payload }: Frame<'a>,
    ) -> Result<Envelope<'a>, WireError> {
        let port =
            self.earlier.plan(role).and_then(|plan| plan.port(|it| it.channel == channel && it.sender.is_none()));
        let hop = port.ok_or(WireError::Channel(channel))?.signature;
        Ok(Envelope::Request { hop, client, payload })
    }

    /// Sends what `write` encodes to a client that has no session of this plan here. False: it is dropped. `bytes` is a scratch buffer.
    #[cold]
    pub fn reply_to_earlier(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        clients: &mut Clients,
        (channel, client): (u16, ClientId),
        bytes: &mut Vec<u8>,
        write: &dyn Fn(&mut Vec<u8>) -> Result<(), WireError>,
    ) -> bool {
        let Some(hop) = self.roots.signature(channel).filter(|_| !self.earlier.0.is_empty()) else {
            return false;
        };

        bytes.clear();
        let is_sent = match write(bytes) {
            Ok(()) if bytes.len() > cx.message_bytes() => {
                cx.log_too_long(channel, bytes.len());
                false
            }
            Ok(()) => self.reply_through_root(cx, peers, clients, hop, client, bytes),
            Err(error) => {
                cx.unsendable(channel, &error);
                false
            }
        };
        if is_sent {
            cx.count_out(channel, frame::HEADER_BYTES + bytes.len(), 1);
        }

        is_sent
    }

    /// Sends a reply to the root process, or from there to the client. False: no such client has a session there.
    pub(super) fn reply_through_root(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        clients: &mut Clients,
        hop: u64,
        client: ClientId,
        payload: &[u8],
    ) -> bool {
        if !self.roots.is_root() {
            peers.send_envelope(cx, self.roots.root_of(), Envelope::Reply { hop, client, payload });
            return true;
        }
        // The client takes it from any process that has sent this output.
        let found = self.earlier.places().find_map(|(role, plan, place)| {
            let port = plan.port(|port| port.signature == hop && port.sender == Some(place.process))?;
            Some((clients.find(role, client)?, port.channel))
        });
        let Some((at, channel)) = found else { return false };
        let Some(queue) = clients.queue(at) else { return false };
        let bytes = message::append_payload(queue.outbox.end(), channel, payload);
        clients.replied(cx, at, bytes);
        clients.mark(cx, at);
        true
    }
}
