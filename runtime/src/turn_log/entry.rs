//! What turns depend on, besides the state: everything that has come in, in order of arrival, and where each turn was.
//!
//! An entry is a byte for its kind and its fields, little-endian. Bytes follow their `u32` length.

use crate::rejoin::Incarnation;
use crate::stage::Stage;
use crate::wire::fields::Fields;
use crate::wire::greeting::Greeting;
use crate::{ClientId, Instance, Sender};

/// One event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Entry<'a> {
    /// Whole frames from a peer.
    Peer { index: u32, frames: &'a [u8] },
    /// Whole frames from a client.
    Client { role: u16, client: ClientId, frames: &'a [u8] },
    /// A timer has fired; timers of random numbers get this one.
    Timer { timer: u16, number: u64 },
    /// A peer has connected, and has received everything before `position`.
    Connected { index: u32, incarnation: u64, position: u64 },
    /// Whether lossy messages for a peer are dropped from now on.
    Away { index: u32, is_away: bool },
    /// A client has begun a session, or continues it and has received everything before `position`.
    Session { role: u16, client: ClientId, incarnation: u64, position: u64 },
    /// The session of a client has ended.
    Ended { role: u16, client: ClientId },
    /// A turn has handled everything before, and another one follows in the same block.
    Turn,
    /// What a program or file has said to a closure in this turn.
    Answer { bytes: &'a [u8] },
    /// The turn goes on to this stage of a detour.
    Stage { stage: Stage },
    /// The size limit of requests and replies from now on.
    Limit { message_bytes: u32 },
    /// A peer was given up, since too much waited for it.
    GivenUp { index: u32 },
    /// The next element is in quarantine: it is acknowledged, but not delivered.
    Skip,
    /// An open session has begun with the peer that has `token`.
    Met { index: u32, token: u64, greeting: Greeting },
    /// An open session has ended.
    Lost { index: u32 },
    /// The process has read a new version of the wanted slots.
    Wanted { json: &'a [u8] },
    /// The first entry of each block of a lazy process: the incarnation that has run its turns.
    Incarnation(Incarnation),
    /// An element has arrived on a logged channel of a lazy process.
    Element { channel: u16, sender: Sender, payload: &'a [u8] },
}

impl<'a> Entry<'a> {
    /// Appends its encoding.
    #[inline]
    pub fn append(&self, out: &mut Vec<u8>) {
        let mut put = |kind: u8, fields: &[&[u8]]| {
            out.push(kind);
            fields.iter().for_each(|field| out.extend_from_slice(field));
        };
        match *self {
            Entry::Peer { index, frames } => {
                put(0, &[&index.to_le_bytes(), &(frames.len() as u32).to_le_bytes(), frames]);
            }
            Entry::Client { role, client, frames } => {
                let client = client.number().to_le_bytes();
                put(1, &[&role.to_le_bytes(), &client, &(frames.len() as u32).to_le_bytes(), frames]);
            }
            Entry::Timer { timer, number } => put(2, &[&timer.to_le_bytes(), &number.to_le_bytes()]),
            Entry::Connected { index, incarnation, position } => {
                put(3, &[&index.to_le_bytes(), &incarnation.to_le_bytes(), &position.to_le_bytes()]);
            }
            Entry::Away { index, is_away } => put(4, &[&index.to_le_bytes(), &[u8::from(is_away)]]),
            Entry::Session { role, client, incarnation, position } => {
                let client = client.number().to_le_bytes();
                put(5, &[&role.to_le_bytes(), &client, &incarnation.to_le_bytes(), &position.to_le_bytes()]);
            }
            Entry::Ended { role, client } => put(6, &[&role.to_le_bytes(), &client.number().to_le_bytes()]),
            Entry::Turn => put(7, &[]),
            Entry::Answer { bytes } => put(8, &[&(bytes.len() as u32).to_le_bytes(), bytes]),
            Entry::Stage { stage } => put(9, &[&[stage as u8]]),
            Entry::Limit { message_bytes } => put(16, &[&message_bytes.to_le_bytes()]),
            Entry::GivenUp { index } => put(17, &[&index.to_le_bytes()]),
            Entry::Skip => put(32, &[]),
            Entry::Met { index, token, greeting } => {
                put(40, &[&index.to_le_bytes(), &token.to_le_bytes(), &greeting.encode()]);
            }
            Entry::Lost { index } => put(41, &[&index.to_le_bytes()]),
            Entry::Wanted { json } => put(42, &[&(json.len() as u32).to_le_bytes(), json]),
            Entry::Incarnation(Incarnation { generation, id }) => {
                put(43, &[&generation.to_le_bytes(), &id.to_le_bytes()]);
            }
            Entry::Element { channel, sender: Sender::Peer(Instance { role, member, part }), payload } => {
                let (channel, length) = (channel.to_le_bytes(), (payload.len() as u32).to_le_bytes());
                put(44, &[&channel, &role.to_le_bytes(), &member.to_le_bytes(), &part.to_le_bytes(), &length, payload]);
            }
            Entry::Element { channel, sender: Sender::Client(client), payload } => {
                let length = (payload.len() as u32).to_le_bytes();
                put(45, &[&channel.to_le_bytes(), &client.number().to_le_bytes(), &length, payload]);
            }
        }
    }

    /// Takes an entry from the front of `bytes`. None: there is no whole one.
    pub fn take(bytes: &mut &'a [u8]) -> Option<Entry<'a>> {
        let mut rest = Fields(bytes);
        let [kind] = rest.take()?;
        let entry = match kind {
            0 => Entry::Peer { index: rest.u32()?, frames: rest.bytes()? },
            1 => Entry::Client { role: rest.u16()?, client: rest.client()?, frames: rest.bytes()? },
            2 => Entry::Timer { timer: rest.u16()?, number: rest.u64()? },
            3 => Entry::Connected { index: rest.u32()?, incarnation: rest.u64()?, position: rest.u64()? },
            4 => Entry::Away { index: rest.u32()?, is_away: rest.take::<1>()? != [0] },
            5 => {
                let (role, client) = (rest.u16()?, rest.client()?);
                Entry::Session { role, client, incarnation: rest.u64()?, position: rest.u64()? }
            }
            6 => Entry::Ended { role: rest.u16()?, client: rest.client()? },
            7 => Entry::Turn,
            8 => Entry::Answer { bytes: rest.bytes()? },
            9 => Entry::Stage { stage: Stage::ALL.get(usize::from(rest.take::<1>()?[0]))?.0 },
            16 => Entry::Limit { message_bytes: rest.u32()? },
            17 => Entry::GivenUp { index: rest.u32()? },
            32 => Entry::Skip,
            40 => Entry::Met { index: rest.u32()?, token: rest.u64()?, greeting: Greeting::decode(&mut rest)? },
            41 => Entry::Lost { index: rest.u32()? },
            42 => Entry::Wanted { json: rest.bytes()? },
            43 => Entry::Incarnation(Incarnation { generation: rest.u64()?, id: rest.u64()? }),
            44 => {
                let (channel, from) = (rest.u16()?, Instance::new(rest.u16()?, rest.u32()?, rest.u32()?));
                Entry::Element { channel, sender: Sender::Peer(from), payload: rest.bytes()? }
            }
            45 => {
                Entry::Element { channel: rest.u16()?, sender: Sender::Client(rest.client()?), payload: rest.bytes()? }
            }
            _ => return None,
        };
        *bytes = rest.0;
        Some(entry)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_are_read_as_written() {
        let client = ClientId::new(9);
        let all = [
            Entry::Peer { index: 1, frames: b"some" },
            Entry::Client { role: 2, client, frames: b"" },
            Entry::Timer { timer: 3, number: u64::MAX },
            Entry::Connected { index: 4, incarnation: 5, position: 6 },
            Entry::Away { index: 8, is_away: true },
            Entry::Session { role: 2, client, incarnation: 10, position: 11 },
            Entry::Ended { role: 2, client },
            Entry::Turn,
            Entry::Answer { bytes: b"7" },
            Entry::Stage { stage: Stage::Returned },
            Entry::Limit { message_bytes: 1 << 20 },
            Entry::GivenUp { index: 3 },
            Entry::Skip,
            Entry::Met { index: 1, token: 2, greeting: Greeting { incarnation: None, starts: 3, nonce: 4 } },
            Entry::Lost { index: 5 },
            Entry::Wanted { json: b"{}" },
            Entry::Incarnation(Incarnation { generation: 6, id: 7 }),
            Entry::Element { channel: 8, sender: Sender::Peer(Instance::new(1, 2, 3)), payload: b"one" },
            Entry::Element { channel: 9, sender: Sender::Client(client), payload: b"" },
        ];
        let mut bytes = Vec::new();
        all.iter().for_each(|entry| entry.append(&mut bytes));
        let mut rest = &bytes[..];
        for entry in all {
            assert_eq!(Entry::take(&mut rest), Some(entry));
        }
        assert!(rest.is_empty());
        // Without its last byte, none is whole.
        for entry in all {
            bytes.clear();
            entry.append(&mut bytes);
            assert_eq!(Entry::take(&mut &bytes[..bytes.len() - 1]), None, "{entry:?}");
        }
    }
}
