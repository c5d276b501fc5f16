//! The extension of the handshake between two processes of which at least one belongs to a `#[rejoin]` member.

use super::fields::Fields;
use crate::Incarnation;
use serde::{Deserialize, Serialize};

/// The length of an encoded [`Greeting`]. It follows the hello, and the welcome.
pub const GREETING_BYTES: usize = 33;

/// The identity of one start of a process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Greeting {
    /// The incarnation of its member. A lazy or diskless helper has none until it has met its root process.
    pub incarnation: Option<Incarnation>,
    /// The number of this start in its [`Identity`](crate::rejoin::Identity); 0 without one.
    pub starts: u64,
    /// A random number. Only a durable process without `#[rejoin]` keeps it across restarts.
    pub nonce: u64,
}

impl Greeting {
    /// Returns the bytes that follow the hello.
    pub fn encode(&self) -> [u8; GREETING_BYTES] {
        let Incarnation { generation, id } = self.incarnation.unwrap_or_default();
        let mut bytes = [u8::from(self.incarnation.is_some()); GREETING_BYTES];
        bytes[1..].copy_from_slice([generation, id, self.starts, self.nonce].map(u64::to_le_bytes).as_flattened());
        bytes
    }

    /// Reads a greeting, or returns `None` if too few bytes remain.
    pub fn decode(fields: &mut Fields<'_>) -> Option<Greeting> {
        let [has_incarnation] = fields.take()?;
        let incarnation = Incarnation { generation: fields.u64()?, id: fields.u64()? };
        let incarnation = (has_incarnation != 0).then_some(incarnation);
        Some(Greeting { incarnation, starts: fields.u64()?, nonce: fields.u64()? })
    }
}

/// The state of all sessions between one process and another member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Contact {
    /// A session has not been confirmed by its other end yet.
    Pending,
    /// All sessions are established, with this incarnation.
    Up(Incarnation),
    /// A session has ended.
    Down,
}

impl Contact {
    /// Combines the states of two sets of sessions.
    pub fn and(self, other: Contact) -> Contact {
        match (self, other) {
            (Contact::Down, _) | (_, Contact::Down) => Contact::Down,
            _ if self == other => self,
            _ => Contact::Pending,
        }
    }
}
