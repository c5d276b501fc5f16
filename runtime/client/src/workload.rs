//! The interface of workloads, implemented by the generated client crate.

use super::check::{Delivery, Invariant, View};
use super::rng::Rng;
use crate::idempotency::Tag;
use rustc_hash::FxHasher;
use std::fmt::Debug;
use std::hash::{Hash, Hasher};

/// Identifies an element of an input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Call {
    /// Its number, unique over all clients. The numbers of one client grow, and all smaller numbers were requested
    /// before, by it or by others.
    pub i: u64,
    /// All of this client's elements with smaller numbers have been answered.
    pub acked: u64,
    /// Number of earlier attempts.
    pub attempt: u64,
    /// The member of a cluster that the client sends to.
    pub target: u32,
}

/// The meaning of a reply for its client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Meaning {
    /// It may answer a request, one with this key where replies have keys.
    Answer(Option<u64>),
    /// Request `i` should be sent to another member.
    Redirect {
        /// The request's number.
        i: u64,
        /// The member to ask.
        member: u32,
    },
    /// An output that answers no request.
    Notice,
}

/// The `workload { .. }` of a program, without its network.
pub trait Workload {
    /// An element of a driven input.
    type Request: Clone + Debug;
    /// An element of an output.
    type Reply: Debug;

    /// Creates the element `call`. All attempts differ only in what `call` contains.
    fn request(&self, call: &Call, rng: &mut Rng) -> Self::Request;

    /// `request` for another attempt.
    fn again(&self, _request: &Self::Request, call: &Call, rng: &mut Rng) -> Self::Request {
        self.request(call, rng)
    }

    /// Classifies a reply.
    fn meaning(&self, reply: &Self::Reply) -> Meaning;

    /// A key that a request shares with its answer ([`Meaning::Answer`]), if the `answer` clause of the program has
    /// one.
    fn key(&self, request: &Self::Request) -> Option<u64>;

    /// Whether `reply` answers `request`.
    fn answers(&self, request: &Self::Request, reply: &Self::Reply) -> bool;

    /// The observed view of the output that `reply` comes from.
    fn view(&self, reply: &Self::Reply) -> View;

    /// Members of the cluster that [`Call::target`] chooses from.
    fn targets(&self) -> u32;

    /// Returns the shard of `request`, if the program has shards. A client remembers a [target](Call::target) for each shard.
    fn shard(&self, _request: &Self::Request) -> Option<u32> {
        None
    }

    /// The timeout after which a client retries; none: never.
    fn retry_after_ms(&self) -> Option<u64>;

    /// Whether there are requests at all.
    fn drives(&self) -> bool {
        true
    }

    /// Whether some output answers `request`; else a client does not wait for it.
    fn expects_answer(&self, _request: &Self::Request) -> bool {
        true
    }

    /// Whether `request` may stay without an answer, though some output answers others like it.
    fn may_stay_open(&self, _request: &Self::Request) -> bool {
        false
    }

    /// Conditions on what all clients see together.
    fn invariants(&self) -> Vec<Invariant<Self::Request, Self::Reply>> {
        Vec::new()
    }

    /// Requests that are messages, with the outputs that deliver them.
    fn deliveries(&self) -> Vec<Delivery<Self::Request, Self::Reply>> {
        Vec::new()
    }
}

/// The key of a request or reply, from the part that both have in common.
///
/// ```
/// use suki_runtime_client::workload::key_of;
/// assert_eq!(key_of(&7_u64), key_of(&7_u64));
/// ```
#[inline]
pub fn key_of(part: &impl Hash) -> u64 {
    let mut hasher = FxHasher::default();
    part.hash(&mut hasher);
    hasher.finish()
}

impl Call {
    /// Stores `tag` in the fields of this call.
    pub(crate) fn tagged(self, tag: Tag) -> Call {
        let (acked, attempt) = tag.encode(self.attempt);
        Call { acked, attempt, ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::idempotency::{acknowledged, attempts};

    #[test]
    fn a_tag_survives_in_the_numbers_of_every_attempt() {
        for (key, attempt) in (0..100).map(|key| format!("key {key}")).zip([0, 1, 65_535, 1 << 40].into_iter().cycle())
        {
            let (tag, plain) = (Tag::new(&key, key.as_bytes()), Call { i: 9, acked: 7, attempt, target: 1 });
            let tagged = plain.tagged(tag);
            assert_eq!(Tag::of(tagged.acked, tagged.attempt), Some(tag));
            assert_eq!(
                (attempts(tagged.attempt), acknowledged(tagged.acked, tagged.attempt)),
                (attempt.min(65_535), 0)
            );
            assert_eq!((Tag::of(7, attempt), attempts(attempt), acknowledged(7, attempt)), (None, attempt, 7));
        }
    }
}
