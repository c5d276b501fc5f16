//! What a message costs at its two ends.

use crate::limits::SMALL_MESSAGE_BYTES;
use crate::{Calls, Rate, Target};
use std::fmt;
use std::str::FromStr;

/// When a process writes what it has to send.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Flush {
    /// One write and one read for each message.
    Each,
    /// Everything of one turn of the event loop in one write for each peer; costs are those at saturation.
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

/// A word that is no [`Flush`].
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

/// What one element costs on its way out of one process and into another.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Edge {
    /// CPU at the producer for one element with all its copies.
    pub send_ns: f64,
    /// CPU at the consumer for one copy.
    pub receive_ns: f64,
    /// Bytes on the network for one element with all its copies.
    pub bytes: f64,
}

/// An element of `bytes` that is written `copies` times; each consumer reads and decodes one. `calls` are those that each copy
/// has for itself.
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

/// Who is at the other end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Peer {
    /// A process, which is as busy.
    Process,
    /// A client, which has time and sleeps.
    Client,
}

/// CPU of the system calls that messages take.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct MessageCalls {
    /// Of the calls that each message has for itself.
    pub own: Calls,
    /// Of those that all messages of a turn share, in a second, divided by the messages of a unit of workload. A busy process
    /// reads and writes each connection once a turn, however many messages there are.
    pub shared: Calls,
}

/// The calls of messages that are spread over so many `connections` for each of them, when there are `per_s` units of workload
/// in a second.
pub fn message_calls(target: &Target, flush: Flush, with: Peer, connections: f64, per_s: f64) -> MessageCalls {
    let link = &target.link;
    let of_turn = turn_calls(target, with);
    let calls_per_s = link.turn.turns_per_s * connections;
    match flush {
        Flush::Each => MessageCalls { own: link.calls(), shared: Calls::default() },
        // No message takes more than a call of its own.
        Flush::Turn if calls_per_s >= per_s => MessageCalls { own: of_turn, shared: Calls::default() },
        Flush::Turn => MessageCalls { own: Calls::default(), shared: of_turn.times(calls_per_s) },
    }
}

/// The calls of a connection in one turn.
pub fn turn_calls(target: &Target, with: Peer) -> Calls {
    let (link, turn) = (&target.link, &target.link.turn);
    let write_ns = turn.call_ns.unwrap_or(link.write_ns);
    let write_ns = match with {
        Peer::Process => write_ns,
        Peer::Client => turn.client_write_ns.unwrap_or(write_ns),
    };
    Calls { write_ns, read_ns: turn.call_ns.unwrap_or(link.read_ns) }
}

/// Connections for each message that `sent` says, when each of its members speaks to so many `receivers`.
pub fn connections(target: &Target, with: Peer, sent: Rate, receivers: f64) -> f64 {
    let each = if with == Peer::Client { target.link.turn.clients } else { 1.0 };
    each * sent.members() * receivers / sent.messages()
}

/// A hand-over between two locations in one process: a queue, no bytes.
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
    fn where_many_wait_the_codec_costs_something_else() {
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
        // No message takes more than a call of its own.
        assert_eq!(found(&target, Peer::Process, 2_000.0), [[4_500.0; 2], [0.0; 2]]);
        target.link.turn.client_write_ns = Some(6_000.0);
        assert_eq!(found(&target, Peer::Client, 2.0), [[0.0; 2], [600_000.0, 450_000.0]]);
        target.link.turn.call_ns = None;
        assert_eq!(found(&target, Peer::Process, 2.0), [[0.0; 2], [190_000.0, 35_000.0]]);
    }

    #[test]
    fn who_speaks_to_whom() {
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
    fn no_copy_costs_nothing() {
        assert_eq!(edge(&target(), Flush::Each, NONE, 24.0, 0.0).send_ns, 0.0);
        assert_eq!(local_edge(&target()).send_ns + local_edge(&target()).receive_ns, target().link.queue_ns);
    }

    #[test]
    fn words() {
        for flush in [Flush::Each, Flush::Turn] {
            assert_eq!(flush.to_string().parse(), Ok(flush));
        }
        assert_eq!("never".parse::<Flush>(), Err(UnknownFlush("never".to_string())));
    }
}
