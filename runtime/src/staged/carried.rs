//! Digests of the elements that a cycle carries from one window to the next. Equal digests show that it has reached a fixed point.

use crate::wire::{Codec, Wire};
use serde::{Deserialize, Serialize};
use std::fmt::Debug;
use twox_hash::XxHash3_64;

/// A summary of the elements in a `defer_tick`. The sum over all partitions does not depend on the partitioning.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Carried {
    pub(super) count: u64,
    pub(super) digest: u64,
}

impl Carried {
    pub(super) fn add(&mut self, other: Carried) {
        (self.count, self.digest) = (self.count.saturating_add(other.count), self.digest.wrapping_add(other.digest));
    }

    /// Makes the digest depend on a member, so that the sum changes if an element moves to another one.
    pub(super) fn at_member(self, member: u32) -> Carried {
        Carried { digest: self.digest.wrapping_mul(2 * u64::from(member) + 1), ..self }
    }
}

/// The elements in a `defer_tick`.
#[derive(Debug)]
pub struct Contents<'a, T> {
    /// The elements for the next window.
    pub elements: &'a [T],
    /// Whether another order of the same elements is a change.
    pub is_ordered: bool,
}

impl<T: Debug> Contents<'_, T> {
    /// Summarizes the elements by their encoding, or by their `Debug` output if `encode` returns false.
    fn summarize(&self, encode: impl Fn(&T, &mut Vec<u8>) -> bool) -> Carried {
        let (mut all, mut bytes) = (Carried::default(), Vec::new());
        for element in self.elements {
            bytes.clear();
            if !encode(element, &mut bytes) {
                bytes = format!("{element:?}").into_bytes();
            }
            let seed = if self.is_ordered { all.count } else { 0 };
            all.add(Carried { count: 1, digest: XxHash3_64::oneshot_with_seed(seed, &bytes) });
        }
        all
    }
}

impl<T: Debug + Serialize> Contents<'_, T> {
    /// Summarizes the elements.
    pub fn summary(&self) -> Carried {
        self.summarize(|element, bytes| Wire::encode(element, bytes).is_ok())
    }
}

/// The fallback for [`Contents::summary`] that method resolution selects in generated code if the elements lack `Serialize`.
pub trait DebugContents {
    /// Summarizes the elements by their `Debug` output.
    fn summary(&self) -> Carried;
}

impl<T: Debug> DebugContents for Contents<'_, T> {
    fn summary(&self) -> Carried {
        self.summarize(|_, _| false)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_ordered_elements_change_with_their_order() {
        // Arrays of this length lack `Serialize`.
        let of = |bytes: [u8; 2], is_ordered| Contents { elements: &bytes.map(|it| [it; 40]), is_ordered }.summary();
        assert_eq!(of([1, 2], false), of([2, 1], false));
        assert_ne!(of([1, 2], true), of([2, 1], true));
        assert_ne!(of([1, 1], false), of([2, 2], false));
    }
}
