//! What messages cost at their two ends, when some of their copies stay in their process: estimates of whole plans and the
//! search for them charge the same.

use crate::{Calls, Flush, MessageCalls, Rate, Target, edge, local_edge};

/// Which share of messages stays in its process. Member `i` of every location of a process is in process `i`, and the
/// hottest member of all of them is taken to be the same.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct LocalShare {
    /// Of the copies that the hottest member sends.
    pub sent: f64,
    /// Of those that it receives.
    pub received: f64,
    /// Of all.
    pub average: f64,
}

impl LocalShare {
    /// All messages leave their process.
    pub const NONE: LocalShare = LocalShare { sent: 0.0, received: 0.0, average: 0.0 };
    /// All stay, as between the parts of one member when there is one part.
    pub const ALL: LocalShare = LocalShare { sent: 1.0, received: 1.0, average: 1.0 };

    /// Of a hop between locations that share their processes: what leaves so many senders, and what comes to so many
    /// receivers. A broadcast comes to all of them alike.
    pub fn of_hop((sent, senders): (Rate, u32), (received, receivers): (Rate, u32), is_broadcast: bool) -> LocalShare {
        let (senders, receivers) = (senders.max(1), receivers.max(1));
        let share = |rate: Rate, members: u32| {
            if rate.total > 0.0 { rate.hottest / rate.total } else { 1.0 / f64::from(members) }
        };
        // Shares of the hottest member among the senders, and among the receivers.
        let out = share(sent, senders);
        let into = if is_broadcast { 1.0 / f64::from(receivers) } else { share(received, receivers) };
        let other = |share: f64, members: u32| (1.0 - share) / f64::from((members - 1).max(1));
        let others = f64::from(senders.min(receivers) - 1) * other(out, senders) * other(into, receivers);
        LocalShare { sent: into, received: out, average: out * into + others }
    }

    /// Returns the local share of a `demux` from a cluster to itself.
    ///
    /// A member addresses its peers, so every message leaves its process, unless the messages are spread evenly over all members.
    pub fn of_demux_within(sent: Rate, received: Rate, members: u32) -> LocalShare {
        let is_even = received.hottest * f64::from(members) <= received.total * (1.0 + 1e-9);
        if is_even { Self::of_hop((sent, members), (received, members), false) } else { Self::NONE }
    }

    /// The same when the receiver has so many parts, each in a process of its own.
    pub fn over_parts(self, parts: f64) -> LocalShare {
        LocalShare { sent: self.sent / parts, received: self.received / parts, average: self.average / parts }
    }
}

/// A kind of message, for elements of so many bytes.
#[derive(Clone, Copy, Debug)]
pub struct MessageCost<'a> {
    /// What calls and bytes cost.
    pub target: &'a Target,
    /// When processes write.
    pub flush: Flush,
    /// The system calls of one copy.
    pub calls: MessageCalls,
    /// Bytes of one copy.
    pub bytes: f64,
    /// Copies of each element.
    pub copies: f64,
    /// Whether a copy that stays in its process skips the codec. Otherwise it saves only the system calls.
    pub is_handed_over: bool,
}

impl MessageCost<'_> {
    /// CPU for sending an element with all its copies, of which the share `local` stays in its process.
    pub fn send_ns(&self, local: f64) -> f64 {
        let (apart, own) = (self.copies * (1.0 - local), self.copies * local);
        let (encoded, handed_over) = if self.is_handed_over { (apart, own) } else { (self.copies, 0.0) };
        let codec_ns = edge(self.target, self.flush, Calls::default(), self.bytes, encoded).send_ns;
        codec_ns + apart * self.calls.own.write_ns + handed_over * local_edge(self.target).send_ns
    }

    /// CPU for receiving one copy.
    pub fn receive_ns(&self, local: f64) -> f64 {
        let decoded = |calls| edge(self.target, self.flush, calls, self.bytes, 1.0);
        let apart = decoded(self.calls.own).receive_ns;
        let own = if self.is_handed_over { local_edge(self.target) } else { decoded(Calls::default()) }.receive_ns;
        apart - local * (apart - own)
    }

    /// The sender's part of the calls that messages share.
    pub fn send_calls_ns(&self, local: f64) -> f64 {
        self.copies * (1.0 - local) * self.calls.shared.write_ns
    }

    /// The receiver's part of them, for one copy.
    pub fn receive_calls_ns(&self, local: f64) -> f64 {
        (1.0 - local) * self.calls.shared.read_ns
    }

    /// Bytes on the network for an element with all its copies.
    pub fn network_bytes(&self, local: f64) -> f64 {
        self.bytes * (self.copies * (1.0 - local))
    }
}
