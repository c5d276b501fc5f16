//! postcard: variable-length integers.

use super::{Codec, WireError};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The wire format of postcard, which is the same in its versions 1 and 2.
#[derive(Clone, Copy, Debug)]
pub struct Postcard;

impl Codec for Postcard {
    #[inline]
    fn encode<T: Serialize + ?Sized>(value: &T, out: &mut Vec<u8>) -> Result<(), WireError> {
        postcard::to_extend(value, out).map_err(|error| WireError::Message(error.to_string()))
    }

    #[inline]
    fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, WireError> {
        match postcard::take_from_bytes(bytes) {
            Ok((value, [])) => Ok(value),
            Ok((_, rest)) => Err(WireError::Message(format!("{} trailing bytes", rest.len()))),
            // `Display` omits the cause.
            Err(error) => Err(WireError::Message(format!("{error:?}"))),
        }
    }
}
