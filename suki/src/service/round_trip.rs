//! Checks that a state survives its own encoding, which snapshots and the copies for other replicas rely on.
//!
//! A [transparent](crate::transparency) type needs no check. Any other small state is checked after each write, which fails like a panic
//! at all replicas. That would be too slow for a large state, so each snapshot checks all keys, and fails before it replaces the log.
//!
//! A field with `#[serde(skip)]` may hold a cache, which a restart resets at one replica. No comparison of states includes it.

use super::Service;
use super::digest::Digest;
use crate::transparency::is_stored_alike;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::marker::PhantomData;
use suki_runtime::poison;
use suki_runtime::wire::named;

/// The encoded size from which a write is not checked. It decides results, so all replicas must have the same.
const SMALL_BYTES: usize = 1_024;

pub(super) fn encode(state: &impl Serialize) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    named::encode(state, &mut bytes).map(|()| bytes)
}

/// Decodes a state of any depth. A panic in the author's deserializer is an error.
pub(super) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    poison::catch_message(|| named::decode_nested(PhantomData::<T>, bytes, u32::MAX))?
}

pub(super) fn is_default<S: Service>(state: &S) -> bool {
    let default = S::default();
    // `==` alone would take -0.0 for 0.0, and the encodings of equal hash tables differ.
    is_stored_alike(state, &default) && Digest::of(state) == Digest::of(&default)
}

/// Compares two states, by their hashes if they contain a NaN.
pub(super) fn is_same<S: Service>(one: &S, other: &S) -> bool {
    is_stored_alike(one, other) || (!is_stored_alike(one, one) && Digest::of(one) == Digest::of(other))
}

/// Checks a state of any size.
pub(super) fn check<S: Service>(state: &S) -> Result<(), String> {
    compare(state, encode(state))
}

/// Checks the state after a write, if it is small.
///
/// # Panics
/// Panics if it does not survive, so that the call is rolled back.
pub(super) fn check_write<S: Service>(state: &S) {
    if let Some(Err(why)) = named::encode_small(state, SMALL_BYTES).map(|encoded| compare(state, encoded)) {
        panic!("cannot store the new state: {why}");
    }
}

fn compare<S: Service>(state: &S, encoded: Result<Vec<u8>, String>) -> Result<(), String> {
    let why = match encoded.and_then(|bytes| decode::<S>(&bytes)) {
        Ok(decoded) if is_same(state, &decoded) => return Ok(()),
        // It is never stored.
        _ if is_default(state) => return Ok(()),
        Ok(_) => "it is decoded as another value".into(),
        Err(why) => why,
    };
    Err(format!(
        "it does not survive its own encoding ({why}); look for serde's `skip_serializing_if` without `default`, `untagged`, \
         `flatten` or `rename`, or for `skip` on a variant or in a type without `#[suki::data]`"
    ))
}

#[cfg(test)]
mod tests;
