//! The encoding of snapshots, for values that outlive a version of their type: MessagePack with the names of fields and variants.

use crate::msgpack;
use serde::Serialize;
use serde::de::{DeserializeSeed, IgnoredAny};

pub use msgpack::{UnknownFields, count_unknown};

/// The nesting of a value that [`decode`] accepts. It bounds the recursion that a client can cause.
pub const DEPTH_MAX: u32 = 256;

/// Appends `value` to `out`.
///
/// # Errors
/// Fails if the serialization of the type does.
pub fn encode<T: Serialize + ?Sized>(value: &T, out: &mut Vec<u8>) -> Result<(), String> {
    msgpack::encode(value, out).map_err(|error| error.to_string())
}

/// Appends the beginning of a struct. The caller then appends the name and the value of each field with [`encode`].
///
/// # Panics
/// Panics if there are more than 15 fields.
pub fn begin_struct(fields: usize, out: &mut Vec<u8>) {
    assert!(fields < 16, "a struct that is written by hand has at most 15 fields");
    out.push(0x80 | fields as u8);
}

/// Decodes the value at the start of `bytes`.
///
/// # Errors
/// Names the field that does not fit, and why.
pub fn decode<T>(seed: impl for<'de> DeserializeSeed<'de, Value = T>, bytes: &[u8]) -> Result<T, String> {
    decode_nested(seed, bytes, DEPTH_MAX)
}

/// Decodes like [`decode`], and accepts `depth_max` levels of nesting.
///
/// # Errors
/// Names the field that does not fit, and why.
pub fn decode_nested<T>(
    seed: impl for<'de> DeserializeSeed<'de, Value = T>,
    bytes: &[u8],
    depth_max: u32,
) -> Result<T, String> {
    seed.deserialize(&mut msgpack::Input::of_bytes(bytes, depth_max)).map_err(|error| error.to_string())
}

/// Converts the value at the start of `bytes` to JSON, without its type.
///
/// # Errors
/// Fails if it is incomplete, or nested too deeply.
pub fn to_json(bytes: &[u8]) -> Result<String, String> {
    let mut json = Vec::new();
    msgpack::json::transcode(&mut msgpack::Input::of_bytes(bytes, DEPTH_MAX), &mut json)
        .map_err(|it| it.to_string())?;
    String::from_utf8(json).map_err(|error| error.to_string())
}

/// Splits `bytes` behind their first value, which may be nested to any depth.
///
/// # Errors
/// Fails if they do not begin with a complete value.
pub fn split(bytes: &[u8]) -> Result<(&[u8], &[u8]), String> {
    let mut input = msgpack::Input::of_bytes(bytes, u32::MAX);
    msgpack::decode::<IgnoredAny>(&mut input).map_err(|error| error.to_string())?;
    Ok(bytes.split_at(input.taken()))
}

/// Returns the name and the encoded value of each field of a struct from [`begin_struct`]. A missing last value is empty.
///
/// # Errors
/// Fails if the bytes are no such struct.
pub fn fields(bytes: &[u8]) -> Result<Vec<(String, &[u8])>, String> {
    let Some((head @ 0x80..=0x8f, mut rest)) = bytes.split_first() else { return Err("it is no struct".into()) };
    let field = |_| {
        let (name, after) = split(rest)?;
        let (value, after) = if after.is_empty() { (after, after) } else { split(after)? };
        rest = after;
        Ok((decode(std::marker::PhantomData, name)?, value))
    };
    (0..head & 15).map(field).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::marker::PhantomData;

    #[test]
    fn deep_nesting_is_an_error() {
        let read = |level: &[u8], depth| decode(PhantomData::<IgnoredAny>, &[level.repeat(depth), vec![0]].concat());
        for level in [&[0x91][..], &[0x81, 0], &[0x81]] {
            assert_eq!(read(level, 1_000_000), Err("it is nested too deeply".into()));
        }
        assert_eq!(read(&[0x91], DEPTH_MAX as usize), Ok(IgnoredAny));
    }
}
