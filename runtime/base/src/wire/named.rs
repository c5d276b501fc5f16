//! The encoding of snapshots, for values that outlive a version of their type: MessagePack with the names of fields and variants.

use crate::msgpack;
use serde::de::{DeserializeSeed, Deserializer, IgnoredAny, Visitor};
use serde::{Deserialize, Serialize, Serializer};

pub use msgpack::{Change, Field, Observations, changes, checks_itself, observe};

/// The nesting of a value that [`decode`] accepts. It bounds the recursion that a client can cause.
pub const DEPTH_MAX: u32 = 256;

/// The variable with which the operator lets a service save a state that it cannot load, for an upgrade to a version that can.
pub const SAVE_UNREADABLE: &str = "SUKI_SAVE_UNREADABLE";

/// Returns whether the operator has set [`SAVE_UNREADABLE`] to 1.
pub fn may_save_unreadable() -> bool {
    std::env::var_os(SAVE_UNREADABLE).is_some_and(|value| value == "1")
}

/// Appends `value` to `out`.
///
/// # Errors
/// Fails if the serialization of the type does.
pub fn encode<T: Serialize + ?Sized>(value: &T, out: &mut Vec<u8>) -> Result<(), String> {
    msgpack::encode(value, out).map_err(|error| error.to_string())
}

/// Encodes `value`, unless that takes `bytes_max` bytes or more. The work is bounded by that size.
///
/// Whether a value is small does not depend on the order of its elements, even if some have no encoding.
pub fn encode_small<T: Serialize + ?Sized>(value: &T, bytes_max: usize) -> Option<Result<Vec<u8>, String>> {
    let mut output = msgpack::Output::bounded(bytes_max);
    output.buffer.reserve(bytes_max.min(1_024));
    let encoded = msgpack::encode_to(value, &mut output);
    (!output.is_exceeded()).then(|| {
        let encoded = if output.has_gaps() { msgpack::encode(value, &mut Vec::new()) } else { encoded };
        encoded.map(|()| output.buffer).map_err(|error| error.to_string())
    })
}

/// A seed that passes the encoding of the next value to a function. It works only with this format.
pub struct Raw<F>(pub F);

impl<'de, T, F: FnOnce(&[u8]) -> T> DeserializeSeed<'de> for Raw<F> {
    type Value = T;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<T, D::Error> {
        from.deserialize_newtype_struct(msgpack::RAW, self)
    }
}

impl<T, F: FnOnce(&[u8]) -> T> Visitor<'_> for Raw<F> {
    type Value = T;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a value in MessagePack")
    }

    fn visit_bytes<E>(self, bytes: &[u8]) -> Result<T, E> {
        Ok(self.0(bytes))
    }
}

/// The encoding of one value, which can take the place of that value within another one. It works only with this format.
///
/// A container of these has the same bytes as a container of the values, and its code is compiled once for all types.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Verbatim(pub Vec<u8>);

impl Serialize for Verbatim {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        struct Bytes<'a>(&'a [u8]);
        impl Serialize for Bytes<'_> {
            fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                to.serialize_bytes(self.0)
            }
        }
        to.serialize_newtype_struct(msgpack::RAW, &Bytes(&self.0))
    }
}

impl<'de> Deserialize<'de> for Verbatim {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Raw(|bytes: &[u8]| Verbatim(bytes.to_vec())).deserialize(from)
    }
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
    fn raw_values_may_be_larger_than_the_window_of_a_file() {
        let small = |count| encode_small(&vec!["text"; count], 1 << 20).and_then(Result::ok);
        let values = [1, 9_000, 9_000, 50_000, 0, 20_000].map(|count| small(count).expect("it is small"));
        let mut file = std::io::Cursor::new(values.concat());
        let mut input = msgpack::Input::new(&mut file);
        assert!(values.iter().all(|value| Raw(|raw: &[u8]| raw == value).deserialize(&mut input) == Ok(true)));
        assert_eq!((small(300_000), encode_small("text", 4)), (None, None));
    }

    #[test]
    fn deep_nesting_is_an_error() {
        let read = |level: &[u8], depth| decode(PhantomData::<IgnoredAny>, &[level.repeat(depth), vec![0]].concat());
        for level in [&[0x91][..], &[0x81, 0], &[0x81]] {
            assert_eq!(read(level, 1_000_000), Err("it is nested too deeply".into()));
        }
        assert_eq!(read(&[0x91], DEPTH_MAX as usize), Ok(IgnoredAny));
    }
}
