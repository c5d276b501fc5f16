//! The elements of `members(..)`.

use super::Incarnation;
use crate::MemberId;
use serde::{Deserialize, Serialize};
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};

/// An observation about the members of the cluster `C`. Two observers may disagree, and changes are not ordered with other elements.
#[derive(Serialize, Deserialize)]
#[serde(bound = "")]
pub enum Change<C> {
    /// A new session with this slot has begun. Earlier elements may be lost; later ones arrive, unless another change follows.
    Joined(MemberId<C>, Incarnation),
    /// There is no session with this slot. Elements to and from it are dropped.
    Lost(MemberId<C>),
    /// The operator wants these slots to be occupied.
    Wanted {
        /// Rises with each replacement or resize in the program. It is 0 for the founders.
        version: u64,
        /// The slots, in ascending order.
        slots: Vec<MemberId<C>>,
    },
}

impl<C> Change<C> {
    /// Returns this change as one of the cluster `D`.
    pub fn cast<D>(&self) -> Change<D> {
        let cast = |slot: &MemberId<C>| MemberId::new(slot.index());
        match self {
            Change::Joined(slot, incarnation) => Change::Joined(cast(slot), *incarnation),
            Change::Lost(slot) => Change::Lost(cast(slot)),
            Change::Wanted { version, slots } => {
                Change::Wanted { version: *version, slots: slots.iter().map(cast).collect() }
            }
        }
    }

    fn key(&self) -> (u8, u64, &[MemberId<C>], Incarnation) {
        match self {
            Change::Joined(slot, incarnation) => (0, 0, std::slice::from_ref(slot), *incarnation),
            Change::Lost(slot) => (1, 0, std::slice::from_ref(slot), Incarnation::FOUNDER),
            Change::Wanted { version, slots } => (2, *version, slots, Incarnation::FOUNDER),
        }
    }
}

// Derived implementations would require the same traits of `C`, which is only a marker.
impl<C> Clone for Change<C> {
    fn clone(&self) -> Self {
        self.cast()
    }
}
impl<C> PartialEq for Change<C> {
    fn eq(&self, other: &Self) -> bool {
        self.key() == other.key()
    }
}
impl<C> Eq for Change<C> {}
impl<C> PartialOrd for Change<C> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
impl<C> Ord for Change<C> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.key().cmp(&other.key())
    }
}
impl<C> Hash for Change<C> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.key().hash(state);
    }
}
impl<C> fmt::Debug for Change<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Change::Joined(slot, incarnation) => f.debug_tuple("Joined").field(slot).field(incarnation).finish(),
            Change::Lost(slot) => f.debug_tuple("Lost").field(slot).finish(),
            Change::Wanted { version, slots } => {
                f.debug_struct("Wanted").field("version", version).field("slots", slots).finish()
            }
        }
    }
}
