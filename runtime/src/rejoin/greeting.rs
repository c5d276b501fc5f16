//! The extension of the handshake between two processes of which at least one belongs to a `#[rejoin]` member.

use super::{Incarnation, Storage};
use crate::wire::fields::Fields;
use crate::wire::hello::Refusal;
use serde::{Deserialize, Serialize};

/// The length of an encoded [`Greeting`]. It follows the hello, and the welcome.
pub const GREETING_BYTES: usize = 33;

/// The identity of one start of a process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Greeting {
    /// The incarnation of its member. A lazy or diskless helper has none until it has met its root process.
    pub incarnation: Option<Incarnation>,
    /// The number of this start in its [`Identity`](super::Identity); 0 without one.
    pub starts: u64,
    /// A random number. Only a durable process without `#[rejoin]` keeps it across restarts.
    pub nonce: u64,
}

impl Greeting {
    pub fn encode(&self) -> [u8; GREETING_BYTES] {
        let Incarnation { generation, id } = self.incarnation.unwrap_or_default();
        let mut bytes = [u8::from(self.incarnation.is_some()); GREETING_BYTES];
        bytes[1..].copy_from_slice([generation, id, self.starts, self.nonce].map(u64::to_le_bytes).as_flattened());
        bytes
    }

    pub fn decode(fields: &mut Fields<'_>) -> Option<Greeting> {
        let [has_incarnation] = fields.take()?;
        let incarnation = Incarnation { generation: fields.u64()?, id: fields.u64()? };
        let incarnation = (has_incarnation != 0).then_some(incarnation);
        Some(Greeting { incarnation, starts: fields.u64()?, nonce: fields.u64()? })
    }

    /// Checks that this process may follow `known` at a slot of a `#[rejoin]` cluster. `is_alive`: `known` still has its session.
    ///
    /// # Errors
    /// [`Refusal::Incarnation`] if the member has been replaced, and [`Refusal::Fenced`] if its folder is an old copy.
    pub fn may_follow(&self, known: &Greeting, storage: Storage, is_alive: bool) -> Result<(), Refusal> {
        let [new, old] = [self, known].map(|greeting| greeting.incarnation.unwrap_or_default());
        if storage != Storage::None && new.id == old.id {
            let is_copy = self.starts < known.starts || (self.starts == known.starts && self.nonce != known.nonce);
            return if is_copy { Err(Refusal::Fenced) } else { Ok(()) };
        }
        // The generation of a diskless member is its start time. A clock that is set back must not exclude the slot for good.
        if new < old && (is_alive || storage != Storage::None) { Err(Refusal::Incarnation) } else { Ok(()) }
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

#[cfg(test)]
mod tests {
    use super::*;

    fn greeting(generation: u64, id: u64, starts: u64, nonce: u64) -> Greeting {
        Greeting { incarnation: Some(Incarnation { generation, id }), starts, nonce }
    }

    #[test]
    fn a_greeting_is_read_as_written() {
        for greeting in [greeting(1, 2, 3, 4), Greeting { incarnation: None, starts: 5, nonce: 6 }] {
            assert_eq!(Greeting::decode(&mut Fields(&greeting.encode())), Some(greeting));
        }
    }

    #[test]
    fn replaced_members_and_old_copies_are_refused() {
        let check = |new: Greeting, storage, is_alive| new.may_follow(&greeting(50, 7, 3, 1), storage, is_alive).err();
        assert_eq!(check(greeting(50, 7, 3, 1), Storage::Lazy, true), None, "the same process");
        assert_eq!(check(greeting(51, 7, 4, 2), Storage::Lazy, true), None, "a restart");
        assert_eq!(check(greeting(90, 8, 1, 2), Storage::Lazy, true), None, "a replacement");
        assert_eq!(check(greeting(50, 7, 3, 2), Storage::Durable, false), Some(Refusal::Fenced));
        assert_eq!(check(greeting(49, 7, 2, 2), Storage::Lazy, false), Some(Refusal::Fenced));
        assert_eq!(check(greeting(9, 0, 9, 2), Storage::Lazy, false), Some(Refusal::Incarnation));
        assert_eq!(check(greeting(9, 1, 0, 2), Storage::None, true), Some(Refusal::Incarnation));
        assert_eq!(check(greeting(9, 1, 0, 2), Storage::None, false), None, "a clock that was set back");
    }
}
