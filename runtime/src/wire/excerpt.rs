//! Short encodings of values that are too long to send.
//!
//! Only the client can tell which request a reply answers, and it needs a value of the reply's type for that. An excerpt is
//! such a value: it has all scalars and short fields of the original, while long strings and collections are empty. Both codecs
//! encode a compound value as the concatenation of its parts, so the parts are passed to [`Wire`] one by one.

use super::{Codec, Wire};
use serde::Serialize;
use serde::ser::{self, Serializer};
use std::fmt::Error;

/// Longest excerpt.
const EXCERPT_BYTES_MAX: usize = 64 << 10;

/// Encodes `value` with ever shorter strings and collections until it fits. Returns no bytes if it never does.
pub fn excerpt<T: Serialize>(value: &T) -> Vec<u8> {
    let attempt = |(text_max, items_max)| {
        let mut excerpt = Excerpt { out: Vec::new(), text_max, items_max };
        value.serialize(&mut excerpt).ok().map(|()| excerpt.out)
    };
    [(1_024, 1_024), (256, 32), (256, 0), (0, 0)].into_iter().find_map(attempt).unwrap_or_default()
}

struct Excerpt {
    out: Vec<u8>,
    /// Longer strings and collections are left empty.
    text_max: usize,
    items_max: usize,
}

/// The parts of a compound value; `None` if they are left out.
struct Parts<'a>(Option<&'a mut Excerpt>);

impl Excerpt {
    fn put<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Error> {
        let fits = Wire::encode(value, &mut self.out).is_ok() && self.out.len() <= EXCERPT_BYTES_MAX;
        if fits { Ok(()) } else { Err(Error) }
    }

    fn collection(&mut self, length: Option<usize>) -> Result<Parts<'_>, Error> {
        let kept = length.filter(|length| *length <= self.items_max);
        self.put(&kept.unwrap_or(0))?;
        Ok(Parts(kept.map(|_| self)))
    }
}

/// Implements methods of [`Serializer`] as `name(arguments) -> result { what to encode }`.
macro_rules! methods {
    ($($name:ident($($argument:pat_param => $type:ty),*) -> () { $value:expr })*) => {
        $(fn $name(self, $($argument: $type),*) -> Result<(), Error> {
            self.put(&$value)
        })*
    };
    ($($name:ident($($argument:pat_param => $type:ty),*) -> Parts { $value:expr })*) => {
        $(fn $name(self, $($argument: $type),*) -> Result<Parts<'a>, Error> {
            self.put(&$value)?;
            Ok(Parts(Some(self)))
        })*
    };
}

impl<'a> Serializer for &'a mut Excerpt {
    type Ok = ();
    type Error = Error;
    type SerializeSeq = Parts<'a>;
    type SerializeTuple = Parts<'a>;
    type SerializeTupleStruct = Parts<'a>;
    type SerializeTupleVariant = Parts<'a>;
    type SerializeMap = Parts<'a>;
    type SerializeStruct = Parts<'a>;
    type SerializeStructVariant = Parts<'a>;

    methods! {
        serialize_bool(value => bool) -> () { value }
        serialize_i8(value => i8) -> () { value }
        serialize_i16(value => i16) -> () { value }
        serialize_i32(value => i32) -> () { value }
        serialize_i64(value => i64) -> () { value }
        serialize_i128(value => i128) -> () { value }
        serialize_u8(value => u8) -> () { value }
        serialize_u16(value => u16) -> () { value }
        serialize_u32(value => u32) -> () { value }
        serialize_u64(value => u64) -> () { value }
        serialize_u128(value => u128) -> () { value }
        serialize_f32(value => f32) -> () { value }
        serialize_f64(value => f64) -> () { value }
        serialize_char(value => char) -> () { value }
        serialize_none() -> () { 0_u8 }
        serialize_unit() -> () { () }
        serialize_unit_struct(_ => &'static str) -> () { () }
        serialize_unit_variant(_ => &'static str, index => u32, _ => &'static str) -> () { index }
    }

    methods! {
        serialize_tuple(_ => usize) -> Parts { () }
        serialize_struct(_ => &'static str, _ => usize) -> Parts { () }
        serialize_tuple_struct(_ => &'static str, _ => usize) -> Parts { () }
        serialize_tuple_variant(_ => &'static str, index => u32, _ => &'static str, _ => usize) -> Parts { index }
        serialize_struct_variant(_ => &'static str, index => u32, _ => &'static str, _ => usize) -> Parts { index }
    }

    fn serialize_str(self, text: &str) -> Result<(), Error> {
        self.serialize_bytes(text.as_bytes())
    }

    fn serialize_bytes(self, bytes: &[u8]) -> Result<(), Error> {
        let kept = if bytes.len() <= self.text_max { bytes } else { &[] };
        self.put(kept)
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<(), Error> {
        self.put(&1_u8)?;
        value.serialize(self)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: &'static str, value: &T) -> Result<(), Error> {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        index: u32,
        _: &'static str,
        value: &T,
    ) -> Result<(), Error> {
        self.put(&index)?;
        value.serialize(self)
    }

    fn serialize_seq(self, length: Option<usize>) -> Result<Parts<'a>, Error> {
        self.collection(length)
    }

    fn serialize_map(self, length: Option<usize>) -> Result<Parts<'a>, Error> {
        self.collection(length)
    }

    fn is_human_readable(&self) -> bool {
        false
    }
}

macro_rules! parts {
    ($($trait:ident { $($method:ident($($name:ty)?))* })*) => {
        $(impl ser::$trait for Parts<'_> {
            type Ok = ();
            type Error = Error;

            $(fn $method<T: Serialize + ?Sized>(&mut self, $(_: $name,)? value: &T) -> Result<(), Error> {
                self.0.as_deref_mut().map_or(Ok(()), |excerpt| value.serialize(excerpt))
            })*

            fn end(self) -> Result<(), Error> {
                Ok(())
            }
        })*
    };
}

parts! {
    SerializeSeq { serialize_element() }
    SerializeTuple { serialize_element() }
    SerializeTupleStruct { serialize_field() }
    SerializeTupleVariant { serialize_field() }
    SerializeMap { serialize_key() serialize_value() }
    SerializeStruct { serialize_field(&'static str) }
    SerializeStructVariant { serialize_field(&'static str) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::decode;
    use serde::Deserialize;
    use std::collections::BTreeMap;

    #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
    enum Body {
        Empty,
        Text(String),
        Pair(char, Option<i128>),
        Table { rows: BTreeMap<u32, Vec<u8>> },
    }

    /// The fields that identify a reply come after its body.
    #[track_caller]
    fn check(body: Body, expected: Body) {
        let reply = |body| (body, "name".to_string(), vec![1_u8, 2], Some(u64::MAX), -1.5_f64);
        assert_eq!(decode(&excerpt(&reply(body))), Ok(reply(expected)));
    }

    #[test]
    fn excerpts_keep_all_but_long_fields() {
        let table = |rows: u32, bytes| Body::Table { rows: (0..rows).map(|row| (row, vec![7; bytes])).collect() };
        for short in
            [Body::Empty, Body::Text("é".into()), Body::Pair('é', Some(-3)), Body::Pair('x', None), table(3, 4)]
        {
            check(short.clone(), short);
        }
        check(Body::Text("x".repeat(100_000)), Body::Text(String::new()));
        check(table(2, 100_000), table(2, 0));
        check(table(1_000, 1_000), table(0, 0));
    }
}
