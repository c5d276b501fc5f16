//! The cost of a message at both ends, when some of its copies stay in their process.
//!
//! The estimate and the placement search both use this module, so they charge the same prices.

use crate::{Calls, Flush, MessageCalls, Rate, Target, edge, local_edge};

/// The share of messages that stay in their process.
///
/// Member `i` of each fused location runs in process `i`. The hottest members of these locations are assumed to be in the same process.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct LocalShare {
    /// The local share of the copies that the hottest member sends.
    pub sent: f64,
    /// The local share of the copies that the hottest member receives.
    pub received: f64,
    /// The local share over all members.
    pub average: f64,
}

impl LocalShare {
    /// The share when all messages leave their process.
    pub const NONE: LocalShare = LocalShare { sent: 0.0, received: 0.0, average: 0.0 };
    /// The share when all messages stay in their process, as in an exchange within a member that has one partition.
    pub const ALL: LocalShare = LocalShare { sent: 1.0, received: 1.0, average: 1.0 };

    /// Returns the local share of a network operator between fused locations.
    ///
    /// Each end is given as its rate and its number of members. A broadcast reaches all receivers equally.
    pub fn of_hop((sent, senders): (Rate, u32), (received, receivers): (Rate, u32), is_broadcast: bool) -> LocalShare {
        let (senders, receivers) = (senders.max(1), receivers.max(1));
        let share = |rate: Rate, members: u32| {
            if rate.total > 0.0 { rate.hottest / rate.total } else { 1.0 / f64::from(members) }
        };
        // The hottest member's share of the traffic, among the senders and among the receivers.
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

    /// Returns the local share when the receiver has `parts` partitions, each in its own process.
    pub(crate) fn over_parts(self, parts: f64) -> LocalShare {
        LocalShare { sent: self.sent / parts, received: self.received / parts, average: self.average / parts }
    }
}

/// The parameters that determine the cost of sending one element.
#[derive(Clone, Copy, Debug)]
pub struct MessageCost<'a> {
    /// The target that supplies the prices.
    pub target: &'a Target,
    /// The flush policy.
    pub flush: Flush,
    /// The system calls of one copy.
    pub calls: MessageCalls,
    /// The encoded size of one copy.
    pub bytes: f64,
    /// The number of copies of each element.
    pub copies: f64,
    /// True if a copy that stays in its process skips the codec. Otherwise it saves only the system calls.
    pub is_handed_over: bool,
}

impl MessageCost<'_> {
    /// Returns the CPU time for sending all copies of an element, of which the share `local` stays in the process.
    pub fn send_ns(&self, local: f64) -> f64 {
        let (apart, own) = (self.copies * (1.0 - local), self.copies * local);
        let (encoded, handed_over) = if self.is_handed_over { (apart, own) } else { (self.copies, 0.0) };
        let codec_ns = edge(self.target, self.flush, Calls::default(), self.bytes, encoded).send_ns;
        codec_ns + apart * self.calls.own.write_ns + handed_over * local_edge(self.target).send_ns
    }

    /// Returns the average CPU time for receiving one copy, if the share `local` comes from the same process.
    pub fn receive_ns(&self, local: f64) -> f64 {
        let decoded = |calls| edge(self.target, self.flush, calls, self.bytes, 1.0);
        let apart = decoded(self.calls.own).receive_ns;
        let own = if self.is_handed_over { local_edge(self.target) } else { decoded(Calls::default()) }.receive_ns;
        apart - local * (apart - own)
    }

    /// Returns the sender's cost of [shared calls](MessageCalls::shared), for all copies of an element.
    pub fn send_calls_ns(&self, local: f64) -> f64 {
        self.copies * (1.0 - local) * self.calls.shared.write_ns
    }

    /// Returns the receiver's cost of [shared calls](MessageCalls::shared), for one copy.
    pub fn receive_calls_ns(&self, local: f64) -> f64 {
        (1.0 - local) * self.calls.shared.read_ns
    }

    /// Returns the number of bytes that all copies of an element put on the network.
    pub fn network_bytes(&self, local: f64) -> f64 {
        self.bytes * (self.copies * (1.0 - local))
    }
}
