//! The identities of members, clients and running instances.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::cmp::Ordering;
use std::fmt;
use std::hash::{BuildHasher, Hash, Hasher, RandomState};
use std::marker::PhantomData;

/// A member of the cluster `L` of the *source program*. Parts of one member share its identity.
///
/// ```
/// enum Acceptors {}
/// let id = suki_runtime_base::MemberId::<Acceptors>::new(2);
/// assert_eq!(id.index(), 2);
/// ```
pub struct MemberId<L> {
    index: u32,
    location: PhantomData<fn() -> L>,
}

impl<L> MemberId<L> {
    /// The member with this index, from 0.
    #[inline]
    pub const fn new(index: u32) -> Self {
        MemberId { index, location: PhantomData }
    }

    /// Its index, from 0.
    #[inline]
    pub const fn index(self) -> u32 {
        self.index
    }
}

// Implemented by hand, since derived implementations would require the same of `L`, which is only a marker.
impl<L> Clone for MemberId<L> {
    #[inline]
    fn clone(&self) -> Self {
        *self
    }
}
impl<L> Copy for MemberId<L> {}
impl<L> PartialEq for MemberId<L> {
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        self.index == other.index
    }
}
impl<L> Eq for MemberId<L> {}
impl<L> PartialOrd for MemberId<L> {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
impl<L> Ord for MemberId<L> {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        self.index.cmp(&other.index)
    }
}
impl<L> Hash for MemberId<L> {
    #[inline]
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.index.hash(state);
    }
}
impl<L> fmt::Debug for MemberId<L> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.index)
    }
}
impl<L> fmt::Display for MemberId<L> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.index)
    }
}
impl<L> Serialize for MemberId<L> {
    #[inline]
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.index.serialize(serializer)
    }
}
impl<'de, L> Deserialize<'de> for MemberId<L> {
    #[inline]
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        u32::deserialize(deserializer).map(Self::new)
    }
}

/// An external client. It sends its number when it connects; numbers are unique within an external location.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ClientId(pub u64);

impl ClientId {
    /// The client with this number.
    #[inline]
    pub const fn new(number: u64) -> Self {
        ClientId(number)
    }

    /// Its number.
    #[inline]
    pub const fn number(self) -> u64 {
        self.0
    }

    /// Draws the number of an application's client, which is never that of a gateway.
    #[doc(hidden)]
    pub fn draw() -> Self {
        ClientId(random_id() & (JSON_INTEGER_MAX >> 1))
    }

    /// Draws the number of a gateway.
    #[doc(hidden)]
    pub fn draw_for_gateway() -> Self {
        ClientId(random_id() & GATEWAY_BITS | (JSON_INTEGER_MAX - GATEWAY_BITS))
    }

    /// Draws the number of another program's `ask`, from a range between those of applications and gateways.
    #[doc(hidden)]
    pub fn draw_for_asker() -> Self {
        ClientId(random_id() & ASKER_BITS | ASKER_FIRST)
    }

    /// Checks whether the client is a gateway, and so shares its events with the other gateways.
    #[inline]
    #[doc(hidden)]
    pub const fn is_gateway(self) -> bool {
        self.0 | GATEWAY_BITS == JSON_INTEGER_MAX
    }
}

/// The largest integer that JavaScript and every other JSON parser reads exactly. Drawn IDs do not exceed it.
pub const JSON_INTEGER_MAX: u64 = (1 << 53) - 1;
/// The random bits in the number of a gateway. All higher bits up to [`JSON_INTEGER_MAX`] are set.
const GATEWAY_BITS: u64 = (1 << 42) - 1;

/// The lowest number of an asker, and the random bits.
const ASKER_FIRST: u64 = 1 << 52;
const ASKER_BITS: u64 = (1 << 51) - 1;

/// Draws a random number other than 0.
pub fn random_id() -> u64 {
    on_simulated_machine!(machine => return 1 + machine.world.below(u64::MAX));
    RandomState::new().hash_one(std::process::id()).max(1)
}

/// One running copy of a location: a member of it, or one part of that member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Instance {
    /// Index of the location in [`Plan::roles`](crate::Plan::roles).
    pub role: u16,
    /// The member of the source program, from 0.
    pub member: u32,
    /// The part of this member, from 0.
    pub part: u32,
}

impl Instance {
    /// The instance at these coordinates.
    #[inline]
    pub const fn new(role: u16, member: u32, part: u32) -> Self {
        Instance { role, member, part }
    }
}

/// The sender of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Sender {
    /// An instance of the program.
    Peer(Instance),
    /// An external client.
    Client(ClientId),
}

/// One life of the member in a slot. A member and its helpers have the same one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Incarnation {
    /// Rises with each start that loses state or sessions, and with each replacement.
    pub generation: u64,
    /// Names the storage of the member: 0 for founders, otherwise random. A member without a disk draws one at each start.
    pub id: u64,
}
