//! The partition of a member that handles a key.

use serde::Serialize;
pub use suki_runtime_base::route::*;

/// Hashes the key that `key` computes for `value`, to a number below `u32::MAX`. Returns 0 if `key` panics.
///
/// The result never changes between releases, so a program may store it. The optimizer knows this function: a result that is
/// derived from it can be a routing key if `key` is total.
///
/// ```
/// assert_eq!(suki_runtime::route::stable_hash(&("id", 7u64), |pair| pair.1), 2_465_607_385);
/// ```
#[inline]
pub fn stable_hash<T, K: Serialize>(value: &T, key: impl FnOnce(&T) -> K) -> u64 {
    crate::poison::catch(|| part_of(&key(value), u32::MAX)).map_or(0, u64::from)
}
