//! A network without connections: the host of the process takes its messages and delivers them.

use super::{Net, Target};
use crate::host::Receiver;
use crate::journal::Journal;
use crate::limits::ELEMENT_BYTES_MAX;
use crate::log::Logger;
use crate::wire::frame::{self, Frame};
use crate::{ClientId, Flush, Place, Plan};

impl Net {
    /// All peers count as connected, and nothing is written or logged.
    pub(crate) fn hosted(plan: &'static Plan, me: Place, incarnation: u64) -> Net {
        let mut net = Net::new(plan, me, incarnation, Flush::Turn, Journal::hosted(plan, me));
        net.log = Logger::silent();
        net.is_hosted = true;
        // Its host delivers whole elements, as between processes.
        net.message_limit = Some(ELEMENT_BYTES_MAX);
        net.peers.meet_all();
        net
    }

    /// Adds a client that can be answered.
    pub(crate) fn meet_client(&mut self, role: u16, client: ClientId) {
        // Clients beyond the limit are not answered.
        let _ = self.client_arrived(role, client, None);
    }

    /// Takes all messages of the last turn.
    pub(crate) fn take_sent(&mut self, mut sent: impl FnMut(Receiver, Frame<'_>)) {
        let own = self.take_own();
        frame::elements(&own, |frame| sent(Receiver::Place(self.me), frame));
        self.own_done(own);
        let mut dirty = std::mem::take(&mut self.dirty);
        for target in dirty.drain(..) {
            let to = match target {
                Target::Peer(index) => Receiver::Place(self.peers.all[index].place),
                Target::Client(at) => match self.clients.get(at) {
                    Some(client) => Receiver::Client(client.id),
                    None => continue,
                },
            };
            let Some(queue) = self.queue(target) else { continue };
            queue.dirty = false;
            let bytes = queue.outbox.unwritten();
            let count = bytes.len();
            frame::elements(bytes, |frame| sent(to, frame));
            queue.outbox.wrote(count);
            queue.outbox.forget_written();
        }
        self.dirty = dirty;
    }
}
