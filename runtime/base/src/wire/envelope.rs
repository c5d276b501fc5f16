//! Messages that pass a root process on their way. They name hops by their signatures, which all plans of a program have alike.
//!
//! An envelope is a byte for its kind, its fields, little-endian, and the encoded element if it has one.

use super::WireError;
use super::fields::Fields;
use super::frame::{self, CONTROL};
use super::greeting::Contact;
use super::notice::{Kind, Notice};
use crate::{ClientId, Incarnation};

/// The channel of all envelopes.
pub const CHANNEL: u16 = CONTROL - 1;

/// What an envelope says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "each variant describes its fields")]
pub enum Envelope<'a> {
    /// An element from a member of one location for a member of another.
    Element { hop: u64, from: u32, to: u32, payload: &'a [u8] },
    /// From a root process to its helper: an element from a client of an earlier plan.
    Request { hop: u64, client: ClientId, payload: &'a [u8] },
    /// From a helper to its root process: an element for a client that the helper does not know.
    Reply { hop: u64, client: ClientId, payload: &'a [u8] },
    /// From a root process to its helpers: replies to this client go through the root process from now on.
    Adopted { client: ClientId },
    /// The last message from one process to another on a route. Both have the same plan, and are named by their positions in it.
    Barrier { from: u32, to: u32 },
    /// The barrier for this process has arrived.
    Passed { by: u32 },
    /// A notice for a client, from a process of the same fault domain that has no clients.
    Notice(Notice),
    /// From a helper to its root process: the state of its sessions with another member. Both are named by their positions in the plan.
    Contact { from: u32, root: u32, contact: Contact },
}

impl<'a> Envelope<'a> {
    /// Appends it as a frame, or as several if it is long; returns their length.
    pub fn append(&self, out: &mut Vec<u8>) -> usize {
        let mut put = |pieces: &[&[u8]]| frame::append_joined(out, CHANNEL, pieces);
        match *self {
            Envelope::Element { hop, from, to, payload } => {
                put(&[&[0], &hop.to_le_bytes(), &from.to_le_bytes(), &to.to_le_bytes(), payload])
            }
            Envelope::Request { hop, client, payload } => {
                put(&[&[1], &hop.to_le_bytes(), &client.number().to_le_bytes(), payload])
            }
            Envelope::Reply { hop, client, payload } => {
                put(&[&[2], &hop.to_le_bytes(), &client.number().to_le_bytes(), payload])
            }
            Envelope::Adopted { client } => put(&[&[3], &client.number().to_le_bytes()]),
            Envelope::Barrier { from, to } => put(&[&[4], &from.to_le_bytes(), &to.to_le_bytes()]),
            Envelope::Passed { by } => put(&[&[5], &by.to_le_bytes()]),
            Envelope::Notice(Notice { kind, client, seq }) => {
                put(&[&[6], &kind.channel().to_le_bytes(), &client.number().to_le_bytes(), &seq.to_le_bytes()])
            }
            Envelope::Contact { from, root, contact } => {
                let (state, Incarnation { generation, id }) = match contact {
                    Contact::Pending => (0, Incarnation::FOUNDER),
                    Contact::Up(incarnation) => (1, incarnation),
                    Contact::Down => (2, Incarnation::FOUNDER),
                };
                let (from, root) = (from.to_le_bytes(), root.to_le_bytes());
                put(&[&[16], &from, &root, &generation.to_le_bytes(), &id.to_le_bytes(), &[state]])
            }
        }
    }

    /// Reads the payload of a frame.
    ///
    /// # Errors
    /// It is no envelope.
    pub fn decode(bytes: &'a [u8]) -> Result<Envelope<'a>, WireError> {
        let mut rest = Fields(bytes);
        let mut read = || {
            Some(match rest.take()? {
                [0] => Envelope::Element { hop: rest.u64()?, from: rest.u32()?, to: rest.u32()?, payload: rest.0 },
                [1] => Envelope::Request { hop: rest.u64()?, client: rest.client()?, payload: rest.0 },
                [2] => Envelope::Reply { hop: rest.u64()?, client: rest.client()?, payload: rest.0 },
                [3] => Envelope::Adopted { client: rest.client()? },
                [4] => Envelope::Barrier { from: rest.u32()?, to: rest.u32()? },
                [5] => Envelope::Passed { by: rest.u32()? },
                [6] => {
                    let kind = Kind::of(u16::from_le_bytes(rest.take()?))?;
                    Envelope::Notice(Notice { kind, client: rest.client()?, seq: rest.u64()? })
                }
                [16] => {
                    let (from, root) = (rest.u32()?, rest.u32()?);
                    let up = Contact::Up(Incarnation { generation: rest.u64()?, id: rest.u64()? });
                    let contact = *[Contact::Pending, up, Contact::Down].get(usize::from(rest.take::<1>()?[0]))?;
                    Envelope::Contact { from, root, contact }
                }
                _ => return None,
            })
        };
        read().ok_or(WireError::Channel(CHANNEL))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::FRAME_BYTES_MAX;

    #[test]
    fn envelopes_are_read_as_written() {
        let (client, longest) = (ClientId::new(9), vec![7; 3 * FRAME_BYTES_MAX]);
        for envelope in [
            Envelope::Element { hop: u64::MAX, from: 1, to: 2, payload: &longest },
            Envelope::Request { hop: 3, client, payload: b"some" },
            Envelope::Reply { hop: 4, client, payload: b"" },
            Envelope::Adopted { client },
            Envelope::Barrier { from: 5, to: 6 },
            Envelope::Passed { by: 8 },
            Envelope::Notice(Notice { kind: Kind::Retained, client, seq: 10 }),
            Envelope::Contact { from: 1, root: 2, contact: Contact::Up(Incarnation { generation: 3, id: 4 }) },
            Envelope::Contact { from: 1, root: 2, contact: Contact::Down },
        ] {
            let (mut bytes, mut count) = (Vec::new(), 0);
            assert_eq!(envelope.append(&mut bytes), bytes.len());
            frame::elements(&bytes, |frame| {
                count += 1;
                assert!(frame.channel == CHANNEL && Envelope::decode(frame.payload) == Ok(envelope));
                assert!(Envelope::decode(&frame.payload[..4]).is_err());
            });
            assert_eq!(count, 1);
        }
        assert!(Envelope::decode(&[]).is_err() && Envelope::decode(&[6; 20]).is_err());
    }
}
