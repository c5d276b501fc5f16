//! The part of a member that handles a key.
//!
//! Keys are hashed to partitions, unless the plan stripes a small key domain evenly. `#[striped]` is an attribute of the helper, so
//! stored plans keep their routing, and all senders to one helper agree.

use crate::wire::{Codec, Wire};
use serde::Serialize;
use serde::ser::SerializeTuple;
use std::cell::RefCell;
use twox_hash::XxHash3_64;

/// The seed of the partition hash. All processes, and all clients of a routed input, must agree on it. Stored state records its
/// [`fingerprint`], so a migration redistributes the keys if it changes; clients must then be generated again.
const SEED: u64 = 0x7375_6b69;

/// The seed for `u32::MAX` partitions. Programs such as `std::replicated` use that result as a hash within their state, where no
/// migration can correct it, so it must never change.
const STABLE_SEED: u64 = u32::from_be_bytes(*b"suki") as u64;

/// The longest key that is encoded on the stack.
#[cfg(not(feature = "postcard"))]
const SHORT_KEY_BYTES: usize = 128;

/// The [`fingerprint`] of the releases that did not record it.
pub(crate) const FIRST_FINGERPRINT: u64 = 16_281_728_222_161_309_779;

/// The part, below `parts`, that handles `key`. It is the xxh3 hash of the key's encoding, so that it depends on the
/// value only, not on process or platform.
///
/// ```
/// use suki_runtime_base::route::part_of;
/// assert!(part_of(&("key", 7u64), 4) < 4);
/// assert_eq!(part_of(&42u64, 1), 0);
/// ```
#[inline]
pub fn part_of<K: Serialize + ?Sized>(key: &K, parts: u32) -> u32 {
    by_encoding(key, parts, part_of_encoded)
}

/// Returns the partition, below `parts`, that handles `key` in a `#[striped]` helper.
///
/// The integers `0..n` spread evenly: the partitions differ by at most one key.
///
/// ```
/// use suki_runtime_base::route::striped_part_of;
/// assert_eq!((0..32_u32).filter(|shard| striped_part_of(shard, 4) == 0).count(), 8);
/// ```
#[inline]
pub fn striped_part_of<K: Serialize + ?Sized>(key: &K, parts: u32) -> u32 {
    by_encoding(key, parts, striped_part_of_encoded)
}

#[inline]
fn by_encoding<K: Serialize + ?Sized>(key: &K, parts: u32, part: impl Fn(&[u8], u32) -> u32) -> u32 {
    thread_local!(static SCRATCH: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) });
    if parts <= 1 {
        return 0;
    }
    // For a key of fixed size, the compiler reduces this to a few multiplications.
    #[cfg(not(feature = "postcard"))]
    if let Some(bytes) = Wire::encode_short(key, &mut [0; SHORT_KEY_BYTES]) {
        return part(bytes, parts);
    }
    SCRATCH.with_borrow_mut(|scratch| {
        scratch.clear();
        // A key without an encoding cannot have been received; such keys go to the first part.
        if Wire::encode(key, scratch).is_err() { 0 } else { part(scratch, parts) }
    })
}

/// A key of any type. It has the encoding of that key, and so its partition.
#[derive(Clone, Debug)]
pub struct AnyKey(Vec<u8>);

impl AnyKey {
    /// Creates the key that has this encoding.
    pub fn from_encoding(bytes: Vec<u8>) -> Self {
        AnyKey(bytes)
    }
}

/// Erases the type of a routing key, so that each variant of an element can be routed by a key of another type.
pub fn any_key<K: Serialize>(key: K) -> AnyKey {
    let mut bytes = Vec::new();
    AnyKey(Wire::encode(&key, &mut bytes).map_or(Vec::new(), |()| bytes))
}

impl Serialize for AnyKey {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut bytes = serializer.serialize_tuple(self.0.len())?;
        self.0.iter().try_for_each(|byte| bytes.serialize_element(byte))?;
        bytes.end()
    }
}

/// The part that handles a key with this encoding.
#[inline]
pub fn part_of_encoded(key: &[u8], parts: u32) -> u32 {
    let hash = XxHash3_64::oneshot_with_seed(if parts == u32::MAX { STABLE_SEED } else { SEED }, key);
    // Multiply and shift: even for any number of parts, without a division.
    (((hash >> 32) * u64::from(parts)) >> 32) as u32
}

/// Returns the partition that handles a key with this encoding in a `#[striped]` helper.
///
/// An encoding of up to 8 bytes is read as an integer, and longer ones are hashed. Each stripe of `parts` consecutive integers covers
/// all partitions. The hash of the stripe's number rotates it, so that multiples of `parts` do not all go to one partition.
#[inline]
pub fn striped_part_of_encoded(key: &[u8], parts: u32) -> u32 {
    let mut bytes = [0; 8];
    let Some(low) = bytes.get_mut(..key.len()) else { return part_of_encoded(key, parts) };
    low.copy_from_slice(key);
    let (number, width) = (u64::from_le_bytes(bytes), u64::from(parts.max(1)));
    let rotation = part_of_encoded(&(number / width).to_le_bytes(), parts);
    ((number % width + u64::from(rotation)) % width) as u32
}

/// Identifies the partition hash by its results for sample keys.
pub(crate) fn fingerprint() -> u64 {
    let key: Vec<u8> = (0..=u8::MAX).collect();
    let samples =
        [1, 4, 8, 16, 40, 256].into_iter().flat_map(|length| [2, 3, 4, 7, 1_000].map(|parts| (length, parts)));
    let found = samples.flat_map(|(length, parts)| part_of_encoded(&key[..length], parts).to_le_bytes());
    XxHash3_64::oneshot(&found.collect::<Vec<u8>>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_of_every_length_are_routed_by_their_encoding() {
        for length in 0..300 {
            let (key, mut bytes) = ((7_u8, "k".repeat(length)), Vec::new());
            Wire::encode(&key, &mut bytes).expect("strings have an encoding");
            assert_eq!(part_of(&key, u32::MAX), part_of_encoded(&bytes, u32::MAX), "{length}");
        }
    }

    #[test]
    fn keys_are_spread_evenly_and_always_alike() {
        let mut counts = [0; 3];
        for key in 0..30_000u64 {
            counts[part_of(&key, 3) as usize] += 1;
        }
        assert!(counts.iter().all(|count| (9_500..10_500).contains(count)), "{counts:?}");
    }

    #[test]
    fn a_key_keeps_its_partition_without_its_type() {
        assert_eq!(part_of(&any_key(("name", 7_u16)), 1_000), part_of(&("name", 7_u16), 1_000));
        assert_eq!(striped_part_of(&any_key(7_u64), 1_000), striped_part_of(&7_u64, 1_000));
    }

    fn fullest(keys: impl Iterator<Item = u64>, parts: u32) -> u64 {
        let mut counts = vec![0; parts as usize];
        keys.for_each(|key| counts[striped_part_of(&key, parts) as usize] += 1);
        counts.into_iter().max().unwrap_or(0)
    }

    #[test]
    fn consecutive_keys_are_striped_evenly() {
        for (count, parts) in (1..70).flat_map(|count| (1..20).map(move |parts| (count, parts))) {
            assert_eq!(fullest(0..count, parts), count.div_ceil(parts.into()), "{count} keys, {parts} partitions");
        }
    }

    #[test]
    fn striping_spreads_other_keys_like_a_hash() {
        for step in [2, 4, 100, 1 << 32, u64::MAX / 4_000] {
            assert!(fullest((0..4_000).map(|key| key * step), 4) < 1_100, "multiples of {step}");
        }
        for key in ["a", "ab", "a longer key"] {
            assert_eq!(striped_part_of(key, 1_000), part_of(key, 1_000));
        }
    }

    #[test]
    fn stripes_never_change() {
        let keys = [0_u64, 1, 999, 1_000, 2_500];
        assert_eq!(keys.map(|key| striped_part_of(&key, 1_000)), [515, 516, 514, 230, 67]);
    }

    #[test]
    fn the_hash_never_changes() {
        let parts: Vec<u32> = (0..8u64).map(|key| part_of(&key, 1_000)).collect();
        assert_eq!(parts, [515, 230, 567, 849, 360, 217, 633, 574]);
        assert_eq!((fingerprint(), part_of(&7_u64, u32::MAX)), (FIRST_FINGERPRINT, 2_465_607_385));
    }
}
