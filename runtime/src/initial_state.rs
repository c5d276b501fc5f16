//! Recognizes a state that is back at its initial value.
//!
//! States are compared by their encodings, because `==` may be missing, or weaker than identity: `0.0 == -0.0`. The comparison
//! allocates nothing and stops at the first byte that differs. A collection begins with its length, so the cost is bounded by the
//! size of the initial value, however large the state is.

use crate::limits::INITIAL_STATE_BYTES_MAX;
use postcard::ser_flavors::{BufferFull, Flavor};
use serde::Serialize;

/// The encoding of an initial value.
#[derive(Clone, Debug)]
pub(crate) struct Initial(Box<[u8]>);

impl Initial {
    /// Encodes the result of `init`. Returns `None` if it exceeds [`INITIAL_STATE_BYTES_MAX`], or if a second call gives another one.
    pub fn of<S: Serialize>(init: impl Fn() -> S) -> Option<Self> {
        let mut buffer = [0; INITIAL_STATE_BYTES_MAX];
        let initial = Initial(Box::from(&*postcard::to_slice(&init(), &mut buffer).ok()?));
        initial.matches(&init()).then_some(initial)
    }

    /// Returns whether `state` has the same encoding.
    #[inline]
    pub fn matches<S: Serialize>(&self, state: &S) -> bool {
        postcard::serialize_with_flavor(state, Expected(&self.0)).unwrap_or(false)
    }
}

/// An output that accepts only these bytes.
struct Expected<'a>(&'a [u8]);

impl Flavor for Expected<'_> {
    type Output = bool;
    type PushError = BufferFull;
    type FinalizeError = BufferFull;

    #[inline]
    fn try_push(&mut self, byte: u8) -> Result<(), BufferFull> {
        match self.0 {
            [first, rest @ ..] if *first == byte => {
                self.0 = rest;
                Ok(())
            }
            _ => Err(BufferFull),
        }
    }

    #[inline]
    fn finalize(self) -> Result<bool, BufferFull> {
        Ok(self.0.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;
    use std::collections::BTreeMap;

    #[track_caller]
    fn check<S: Serialize + Clone>(initial: S, other: S) {
        let encoded = Initial::of(|| initial.clone()).expect("it is small");
        assert!(encoded.matches(&initial) && !encoded.matches(&other));
    }

    #[test]
    fn only_an_identical_value_matches() {
        check(0.0_f64, -0.0);
        check(f32::NAN, -f32::NAN);
        check(None, Some(None::<u8>));
        check(Some(None), Some(Some(())));
        check((vec![], vec![0_u8]), (vec![0_u8], vec![]));
        check(String::from("ab"), String::from("abc"));
        check(Ok::<u8, u8>(1), Err(1));
        check(BTreeMap::from([(1, 2)]), BTreeMap::from([(1, 3)]));
    }

    #[test]
    fn the_elements_of_a_grown_collection_are_not_visited() {
        #[derive(Clone)]
        struct Untouchable;
        impl Serialize for Untouchable {
            fn serialize<S: serde::Serializer>(&self, _: S) -> Result<S::Ok, S::Error> {
                panic!("an element was encoded")
            }
        }
        check((7, vec![]), (7, vec![Untouchable; 1_000]));
    }

    #[test]
    fn a_large_or_changing_initial_value_is_refused() {
        assert!(Initial::of(|| vec![0_u8; INITIAL_STATE_BYTES_MAX - 2]).is_some());
        assert!(Initial::of(|| vec![0_u8; INITIAL_STATE_BYTES_MAX]).is_none());
        let calls = Cell::new(0);
        assert!(Initial::of(|| calls.replace(calls.get() + 1)).is_none());
    }
}
