//! Short encodings of values that are too long to send.
//!
//! Only the client can tell which request a reply answers, and it needs a value of the reply's type for that. An excerpt is
//! such a value: it has all scalars and short fields of the original, while long strings and collections are empty. Both codecs
//! encode a compound value as the concatenation of its parts, so the parts are passed to [`Wire`] one by one.

use super::{Codec, Wire};
use crate::{ser_compounds, ser_methods};
use serde::{Serialize, Serializer};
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

    ser_methods! {
        self;
        serialize_bool(x) | serialize_char(x) | serialize_f32(x) | serialize_f64(x)
            | serialize_i8(x) | serialize_i16(x) | serialize_i32(x) | serialize_i64(x) | serialize_i128(x)
            | serialize_u8(x) | serialize_u16(x) | serialize_u32(x) | serialize_u64(x) | serialize_u128(x)
            => self.put(&x);
        serialize_str(text) => self.serialize_bytes(text.as_bytes());
        serialize_bytes(bytes) => self.put(if bytes.len() <= self.text_max { bytes } else { &[] });
        serialize_none() => self.put(&0_u8);
        serialize_some(value) => self.put(&1_u8).and_then(|()| value.serialize(self));
        serialize_unit() | serialize_unit_struct(_) => self.put(&());
        serialize_unit_variant(_, index, _) => self.put(&index);
        serialize_newtype_struct(_, value) => value.serialize(self);
        serialize_newtype_variant(_, index, _, value) => self.put(&index).and_then(|()| value.serialize(self));
        serialize_seq(length) | serialize_map(length) => self.collection(length);
        serialize_tuple(_) | serialize_tuple_struct(_, _) | serialize_struct(_, _)
            => self.put(&()).map(|()| Parts(Some(self)));
        serialize_tuple_variant(_, index, _, _) | serialize_struct_variant(_, index, _, _)
            => self.put(&index).map(|()| Parts(Some(self)));
    }

    fn is_human_readable(&self) -> bool {
        false
    }
}

ser_compounds! {
    impl for Parts<'_> => Result<(), Error>;
    end(self) => Ok(());
    SerializeSeq(part) | SerializeTuple(part) | SerializeTupleStruct(part) | SerializeTupleVariant(part)
        | SerializeMap(part) | SerializeStruct(_, part) | SerializeStructVariant(_, part)
        => self.0.as_deref_mut().map_or(Ok(()), |excerpt| part.serialize(excerpt));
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
