//! A network without connections: the host of the process takes its messages and delivers them.

use super::{Net, Storage, Target};
use crate::journal::Journal;
use crate::limits::ELEMENT_BYTES_MAX;
use crate::log::Logger;
use crate::wire::frame::{self, Frame};
use crate::{ClientId, Flush, Place, Plan};

/// The receiver of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Receiver {
    /// A process of the program; it may be the sender itself.
    Place(Place),
    /// A client.
    Client(ClientId),
}

impl Net {
    /// All peers count as connected, and nothing is written or logged.
    pub(crate) fn hosted(plan: &'static Plan, me: Place, incarnation: u64) -> Net {
        let mut net = Net::new(plan, me, incarnation, Flush::Turn, Journal::hosted(plan, me));
        net.cx.log = Logger::silent();
        net.cx.storage = Storage::Hosted;
        // Its host delivers whole elements, as between processes.
        net.cx.message_limit = Some(ELEMENT_BYTES_MAX);
        net.peers.meet_all();
        net
    }

    /// Takes all messages of the last turn.
    pub(crate) fn take_sent(&mut self, mut sent: impl FnMut(Receiver, Frame<'_>)) {
        let own = self.take_own();
        frame::elements(&own, |frame| sent(Receiver::Place(self.cx.me), frame));
        self.own_done(own);
        let mut dirty = std::mem::take(&mut self.cx.dirty);
        for target in dirty.drain(..) {
            let to = match target {
                Target::Peer(index) => Receiver::Place(self.peers[index].place),
                Target::Client(at) => match self.clients.get(at) {
                    Some(client) => Receiver::Client(client.id),
                    None => continue,
                },
            };
            let Some(queue) = self.queue(target) else { continue };
            queue.dirty = false;
            queue.outbox.unwritten_slices().for_each(|bytes| frame::elements(bytes, |frame| sent(to, frame)));
            queue.outbox.pretend_written();
            queue.outbox.forget_written();
        }
        self.cx.dirty = dirty;
    }
}
