//! The cost of a message at its sender and its receiver: system calls, encoding and decoding.

use crate::limits::SMALL_MESSAGE_BYTES;
use crate::{Calls, Rate, Target};
use std::fmt;
use std::str::FromStr;

/// The policy that determines when a process writes its outgoing messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Flush {
    /// One write and one read for each message.
    Each,
    /// One write per peer for all messages of a turn of the event loop. Costs are those at saturation.
    #[default]
    Turn,
}

impl fmt::Display for Flush {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Flush::Each => "each",
            Flush::Turn => "turn",
        })
    }
}

/// The error for a string that names no [`Flush`] policy.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unknown flush policy `{0}`: expected `each` or `turn`")]
pub struct UnknownFlush(pub String);

impl FromStr for Flush {
    type Err = UnknownFlush;

    fn from_str(word: &str) -> Result<Self, UnknownFlush> {
        [Flush::Each, Flush::Turn]
            .into_iter()
            .find(|flush| flush.to_string() == word)
            .ok_or_else(|| UnknownFlush(word.to_string()))
    }
}

/// The cost of sending one element from one process to another.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Edge {
    /// The producer's CPU time for all copies of one element.
    pub send_ns: f64,
    /// The consumer's CPU time for one copy.
    pub receive_ns: f64,
    /// The bytes on the network for all copies of one element.
    pub bytes: f64,
}

/// Returns the cost of sending `copies` copies of an element of size `bytes`. Each consumer reads and decodes one copy.
///
/// `calls` is the price of the system calls that a copy does not share with other messages.
///
/// `copies` may be a fraction: the expected number of copies that leave the process.
pub fn edge(target: &Target, flush: Flush, calls: Calls, bytes: f64, copies: f64) -> Edge {
    let (link, turn) = (&target.link, &target.link.turn);
    let (codec_ns, codec_ns_per_byte) = match flush {
        Flush::Each => (link.codec_ns, link.codec_ns_per_byte),
        Flush::Turn => {
            (turn.codec_ns.unwrap_or(link.codec_ns), turn.codec_ns_per_byte.unwrap_or(link.codec_ns_per_byte))
        }
    };
    let copy_ns = bytes * codec_ns_per_byte;
    // The receiver allocates a large value, moves it through its operators and frees it, mostly outside of the cache.
    let payload_ns = (bytes - SMALL_MESSAGE_BYTES).max(0.0) * target.runtime.payload_ns_per_byte;
    // An element is encoded once, and its further copies only enter the buffers of their peers.
    let encodings = copies.min(1.0) + (copies - 1.0).max(0.0) * target.runtime.copy_share;
    Edge {
        send_ns: copies * calls.write_ns + encodings * (codec_ns + copy_ns),
        receive_ns: calls.read_ns + codec_ns + copy_ns + payload_ns,
        bytes: bytes * copies,
    }
}

/// The kind of peer at the other end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Peer {
    /// Another process, which is assumed to be equally busy.
    Process,
    /// A client, which is mostly asleep, so a write must wake it.
    Client,
}

/// The CPU time of the system calls for a message.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct MessageCalls {
    /// The time of the calls that each message makes on its own.
    pub own: Calls,
    /// The time per second of the calls that all messages of a turn share, divided by the number of messages per unit of workload.
    ///
    /// A busy process reads and writes each connection once per turn, regardless of the number of messages.
    pub shared: Calls,
}

/// Returns the cost of a message's system calls at a throughput of `per_s` units of workload per second.
///
/// `connections` is the number of connections divided by the number of messages that they carry per unit of workload.
pub fn message_calls(target: &Target, flush: Flush, with: Peer, connections: f64, per_s: f64) -> MessageCalls {
    let link = &target.link;
    let of_turn = turn_calls(target, with);
    let calls_per_s = link.turn.turns_per_s * connections;
    match flush {
        Flush::Each => MessageCalls { own: link.calls(), shared: Calls::default() },
        // With at least as many calls available as messages, each message has exactly one.
        Flush::Turn if calls_per_s >= per_s => MessageCalls { own: of_turn, shared: Calls::default() },
        Flush::Turn => MessageCalls { own: Calls::default(), shared: of_turn.times(calls_per_s) },
    }
}

/// Returns the cost of writing and of reading one connection in one turn.
pub fn turn_calls(target: &Target, with: Peer) -> Calls {
    let (link, turn) = (&target.link, &target.link.turn);
    let write_ns = turn.call_ns.unwrap_or(link.write_ns);
    let write_ns = match with {
        Peer::Process => write_ns,
        Peer::Client => turn.client_write_ns.unwrap_or(write_ns),
    };
    Calls { write_ns, read_ns: turn.call_ns.unwrap_or(link.read_ns) }
}

/// Returns the number of connections divided by the number of messages per unit of workload.
///
/// `sent` is the rate of the messages, and each sending member is connected to `receivers` peers.
pub fn connections(target: &Target, with: Peer, sent: Rate, receivers: f64) -> f64 {
    let each = if with == Peer::Client { target.link.turn.clients } else { 1.0 };
    each * sent.members() * receivers / sent.messages()
}

/// Returns the cost of passing an element between two locations in one process. It uses a queue and no network.
pub fn local_edge(target: &Target) -> Edge {
    Edge { send_ns: target.link.queue_ns / 2.0, receive_ns: target.link.queue_ns / 2.0, bytes: 0.0 }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Turn;
    use crate::testing::cluster;

    fn target() -> Target {
        let mut target = cluster();
        target.link.turn = Turn {
            turns_per_s: 50.0,
            clients: 50.0,
            call_ns: Some(4_500.0),
            client_write_ns: None,
            codec_ns: None,
            codec_ns_per_byte: None,
        };
        target
    }

    const NONE: Calls = Calls { write_ns: 0.0, read_ns: 0.0 };

    #[test]
    fn each_copy_has_its_calls() {
        let calls = message_calls(&target(), Flush::Each, Peer::Process, 1.0, 1e5).own;
        let edge = edge(&target(), Flush::Each, calls, 24.0, 3.0);
        assert!((edge.send_ns - 3.0 * (1900.0 + 35.0 + 2.4)).abs() < 1e-9);
        assert!((edge.receive_ns - (350.0 + 35.0 + 2.4)).abs() < 1e-9);
        assert_eq!(edge.bytes, 72.0);
    }

    #[test]
    fn turn_codec_prices_apply_only_to_flush_turn() {
        let mut target = target();
        let send_ns = |target: &Target, flush| edge(target, flush, NONE, 10.0, 3.0).send_ns;
        assert_eq!(send_ns(&target, Flush::Turn), send_ns(&target, Flush::Each));
        (target.link.turn.codec_ns, target.link.turn.codec_ns_per_byte) = (Some(20.0), Some(2.0));
        assert_eq!([Flush::Turn, Flush::Each].map(|flush| send_ns(&target, flush)), [120.0, 108.0]);
    }

    #[test]
    fn further_copies_cost_a_share_of_the_first() {
        let mut target = target();
        target.runtime.copy_share = 0.25;
        assert_eq!(
            [0.5, 1.0, 3.0].map(|copies| edge(&target, Flush::Each, NONE, 10.0, copies).send_ns),
            [18.0, 36.0, 54.0]
        );
    }

    #[test]
    fn messages_of_a_turn_share_calls() {
        let mut target = target();
        let found = |target: &Target, with, connections| {
            let MessageCalls { own, shared } = message_calls(target, Flush::Turn, with, connections, 1e5);
            [own, shared].map(|calls| [calls.write_ns, calls.read_ns])
        };
        assert_eq!(found(&target, Peer::Process, 2.0), [[0.0; 2], [450_000.0; 2]]);
        assert_eq!(found(&target, Peer::Client, 2.0), [[0.0; 2], [450_000.0; 2]]);
        // A message never costs more than one call.
        assert_eq!(found(&target, Peer::Process, 2_000.0), [[4_500.0; 2], [0.0; 2]]);
        target.link.turn.client_write_ns = Some(6_000.0);
        assert_eq!(found(&target, Peer::Client, 2.0), [[0.0; 2], [600_000.0, 450_000.0]]);
        target.link.turn.call_ns = None;
        assert_eq!(found(&target, Peer::Process, 2.0), [[0.0; 2], [190_000.0, 35_000.0]]);
    }

    #[test]
    fn connections_per_message_depend_on_senders_and_receivers() {
        let found = |with, [total, hottest]: [f64; 2], receivers| {
            connections(&target(), with, Rate { total, hottest }, receivers)
        };
        assert_eq!(found(Peer::Process, [1.0, 1.0], 1.0), 1.0);
        // Three members send a third of the messages each, over a connection of their own.
        assert_eq!(found(Peer::Process, [1.0, 1.0 / 3.0], 1.0), 3.0);
        assert_eq!(found(Peer::Process, [6.0, 2.0], 4.0), 2.0);
        assert_eq!(found(Peer::Client, [1.0, 1.0], 1.0), 50.0);
    }

    #[test]
    fn zero_copies_are_free_and_local_edges_cost_one_queue() {
        assert_eq!(edge(&target(), Flush::Each, NONE, 24.0, 0.0).send_ns, 0.0);
        assert_eq!(local_edge(&target()).send_ns + local_edge(&target()).receive_ns, target().link.queue_ns);
    }

    #[test]
    fn flush_policies_round_trip_through_strings() {
        for flush in [Flush::Each, Flush::Turn] {
            assert_eq!(flush.to_string().parse(), Ok(flush));
        }
        assert_eq!("never".parse::<Flush>(), Err(UnknownFlush("never".to_string())));
    }
}
