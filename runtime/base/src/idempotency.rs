//! Idempotency keys: a caller names a request, and every request with that name gets the reply of the first one.
//!
//! A session detects only the retries of one client. A key also covers a caller that reconnects, restarts or reaches another
//! gateway. Replicas store the replies in an [`IdempotencyTable`].
//!
//! The request type of `std::replicated` belongs to the program and has no field for a key. The client therefore writes a [`Tag`] into
//! two fields that it fills in anyway: the whole of `acked`, and the upper bits of `attempt`.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use twox_hash::XxHash3_64;

/// The length of a key in bytes, at most.
pub const KEY_BYTES_MAX: usize = 255;

/// Marks the `attempt` of a request that has a tag, and the number of a request that reuses a key.
const MARK: u64 = 1 << 63;
/// Below the mark, a tagged `attempt` has 16 bits of the key, 31 bits of the fingerprint, and the number of attempts.
const KEY_SHIFT: u32 = 47;
const FINGERPRINT_SHIFT: u32 = 16;
const FINGERPRINT_MASK: u64 = (1 << (KEY_SHIFT - FINGERPRINT_SHIFT)) - 1;
const ATTEMPTS_MASK: u64 = (1 << FINGERPRINT_SHIFT) - 1;

/// Checks the length of a key.
///
/// # Errors
/// Describes the violated limit.
pub fn check_key(key: &str) -> Result<(), String> {
    match key.len() {
        1..=KEY_BYTES_MAX => Ok(()),
        bytes => Err(format!("it has {bytes} bytes, but must have 1 to {KEY_BYTES_MAX}")),
    }
}

/// Hashes bytes. Results are stored, so they never change between releases.
///
/// ```
/// assert_eq!(suki_runtime_base::idempotency::hash(0, b""), 0x2d06_8005_38d3_94c2);
/// ```
pub fn hash(seed: u64, bytes: &[u8]) -> u64 {
    XxHash3_64::oneshot_with_seed(seed, bytes)
}

/// The hashes of an idempotency key and of the request that it names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tag {
    /// The 80-bit hash of the key.
    pub key: (u64, u16),
    /// The 31-bit hash of the request.
    pub fingerprint: u64,
}

impl Tag {
    /// Creates the tag of an encoded `request`, whose numbers are all zero.
    pub fn new(key: &str, request: &[u8]) -> Self {
        let key = (hash(0, key.as_bytes()), hash(1, key.as_bytes()) as u16);
        Tag { key, fingerprint: hash(2, request) & FINGERPRINT_MASK }
    }

    /// Returns the fields `acked` and `attempt` of a call with this tag.
    pub fn encode(self, attempt: u64) -> (u64, u64) {
        let hashes = (u64::from(self.key.1) << KEY_SHIFT) | (self.fingerprint << FINGERPRINT_SHIFT);
        (self.key.0, MARK | hashes | attempt.min(ATTEMPTS_MASK))
    }

    /// Reads the tag from the fields of a request, if it has one.
    #[inline]
    pub fn of(acked: u64, attempt: u64) -> Option<Self> {
        let (key, fingerprint) = ((attempt >> KEY_SHIFT) as u16, (attempt >> FINGERPRINT_SHIFT) & FINGERPRINT_MASK);
        (attempt >= MARK).then_some(Tag { key: (acked, key), fingerprint })
    }
}

/// Returns the number of earlier attempts at a request that may have a tag.
#[inline]
pub fn attempts(attempt: u64) -> u64 {
    if attempt >= MARK { attempt & ATTEMPTS_MASK } else { attempt }
}

/// Returns the number below which a request that may have a tag acknowledges answers.
#[inline]
pub fn acknowledged(acked: u64, attempt: u64) -> u64 {
    if attempt >= MARK { 0 } else { acked }
}

/// Returns the number to pass to `fail` if request `seq` reuses a key for other arguments.
pub fn reused(seq: u64) -> u64 {
    seq | MARK
}

/// Inverts [`reused`]. Returns `None` for the number of a request that has panicked.
pub fn reusing_request(number: u64) -> Option<u64> {
    (number >= MARK).then_some(number & !MARK)
}

/// The replies to requests with idempotency keys. Times are in any unit that the owner chooses.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(bound(deserialize = "K: Ord + Deserialize<'de>, V: Deserialize<'de>"))]
pub struct IdempotencyTable<K, V> {
    entries: BTreeMap<K, Entry<V>>,
    expiries: BTreeSet<(u64, K)>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Entry<V> {
    fingerprint: u64,
    expires: u64,
    reply: V,
}

/// The error for a key that names another request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyReused;

impl<K, V> Default for IdempotencyTable<K, V> {
    fn default() -> Self {
        IdempotencyTable { entries: BTreeMap::new(), expiries: BTreeSet::new() }
    }
}

impl<K: Clone + Ord, V> IdempotencyTable<K, V> {
    /// Returns the reply for `key`, or an error if its request had another `fingerprint`. Returns `None` if the key is new or expired.
    pub fn find(&self, key: &K, fingerprint: u64, now: u64) -> Option<Result<&V, KeyReused>> {
        self.get(key, now).map(|(stored, reply)| if stored == fingerprint { Ok(reply) } else { Err(KeyReused) })
    }

    /// Returns the fingerprint and the reply for `key`, unless it is new or expired.
    pub fn get(&self, key: &K, now: u64) -> Option<(u64, &V)> {
        self.entries.get(key).filter(|entry| now < entry.expires).map(|entry| (entry.fingerprint, &entry.reply))
    }

    /// Returns the replies that have not expired, beginning with the one that expires last.
    pub fn latest(&self, now: u64) -> impl Iterator<Item = &V> {
        self.expiries.iter().rev().map_while(move |(_, key)| self.get(key, now).map(|(_, reply)| reply))
    }

    /// Passes each reply and the time at which it expires to `retains`, and removes it if that returns false.
    pub fn retain(&mut self, mut retains: impl FnMut(&K, &mut V, u64) -> bool) {
        self.entries.retain(|key, entry| retains(key, &mut entry.reply, entry.expires));
        self.expiries.retain(|(_, key)| self.entries.contains_key(key));
    }

    /// Stores a reply until the time `expires`.
    pub fn insert(&mut self, key: K, fingerprint: u64, reply: V, expires: u64) {
        if let Some(old) = self.entries.insert(key.clone(), Entry { fingerprint, expires, reply }) {
            self.expiries.remove(&(old.expires, key.clone()));
        }
        self.expiries.insert((expires, key));
    }

    /// Frees up to `count` replies that have expired.
    pub fn expire(&mut self, now: u64, count: usize) {
        for _ in 0..count {
            let is_due = self.expiries.first().is_some_and(|(expires, _)| *expires <= now);
            let Some((_, key)) = is_due.then(|| self.expiries.pop_first()).flatten() else { return };
            self.entries.remove(&key);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_that_is_used_again_after_its_expiry_keeps_the_new_reply() {
        let mut table = IdempotencyTable::default();
        table.insert("a", 1, "first", 10);
        assert_eq!([table.find(&"a", 1, 9), table.find(&"a", 2, 9)], [Some(Ok(&"first")), Some(Err(KeyReused))]);
        assert_eq!(table.find(&"a", 1, 10), None);
        table.insert("a", 2, "second", 20);
        table.expire(19, usize::MAX);
        assert_eq!(table.find(&"a", 2, 19), Some(Ok(&"second")));
        table.expire(20, 1);
        assert_eq!(table, IdempotencyTable::default());
    }
}
