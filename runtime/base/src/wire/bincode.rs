//! bincode 1: fixed-width little-endian integers, `u64` lengths, no padding.

use super::{Codec, WireError};
use bincode::Options;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The layout of bincode 1.3.
#[derive(Clone, Copy, Debug)]
pub struct Bincode;

// No limit is set, since the slice is one, and a limit would be checked at every field.
fn options() -> impl Options {
    bincode::DefaultOptions::new().with_fixint_encoding()
}

#[cfg(not(feature = "postcard"))]
impl Bincode {
    /// Encodes `value` into `buffer`. Returns `None` if it does not fit or has no encoding.
    #[inline(always)]
    pub(crate) fn encode_short<'a, T: Serialize + ?Sized>(value: &T, buffer: &'a mut [u8]) -> Option<&'a [u8]> {
        let bytes = buffer.get_mut(..options().serialized_size(value).ok()? as usize)?;
        options().serialize_into(&mut *bytes, value).ok()?;
        Some(bytes)
    }
}

impl Codec for Bincode {
    #[inline]
    fn encode<T: Serialize + ?Sized>(value: &T, out: &mut Vec<u8>) -> Result<(), WireError> {
        options().serialize_into(out, value).map_err(|error| WireError::Message(error.to_string()))
    }

    #[inline]
    fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, WireError> {
        options().deserialize(bytes).map_err(|error| WireError::Message(error.to_string()))
    }
}
