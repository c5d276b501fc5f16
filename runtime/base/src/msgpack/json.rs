//! Conversion of stored values to JSON, without their types.
//!
//! `serde_json::Value` cannot represent map keys other than strings, integers above 64 bits or non-finite floats, and states have
//! all of these.

use crate::msgpack::{self, Input};
use serde::Serialize;
use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use std::fmt;

/// Takes the next value from `input`, and appends it to `out` as JSON.
pub fn transcode(input: &mut Input<'_>, out: &mut Vec<u8>) -> Result<(), msgpack::Error> {
    Json(out).deserialize(input)
}

struct Json<'a>(&'a mut Vec<u8>);

impl Json<'_> {
    fn write<E: Error>(&mut self, value: &(impl Serialize + ?Sized)) -> Result<(), E> {
        serde_json::to_writer(&mut *self.0, value).map_err(E::custom)
    }

    /// Ends a list or an object, each of whose components is followed by a comma.
    fn close(self, bracket: u8) {
        self.0.pop_if(|last| *last == b',');
        self.0.push(bracket);
    }
}

impl<'de> DeserializeSeed<'de> for Json<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

macro_rules! scalars {
    ($($method:ident($type:ty))*) => {
        $(fn $method<E: Error>(mut self, value: $type) -> Result<(), E> { self.write(&value) })*
    };
}

macro_rules! floats {
    ($($method:ident($type:ty))*) => {
        $(fn $method<E: Error>(mut self, value: $type) -> Result<(), E> {
            if value.is_finite() { self.write(&value) } else { self.write(&value.to_string()) }
        })*
    };
}

impl<'de> Visitor<'de> for Json<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    scalars! { visit_bool(bool) visit_i64(i64) visit_u64(u64) visit_i128(i128) visit_u128(u128) visit_str(&str) visit_bytes(&[u8]) }
    floats! { visit_f32(f32) visit_f64(f64) }

    fn visit_unit<E: Error>(mut self) -> Result<(), E> {
        self.write(&())
    }

    fn visit_some<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        self.deserialize(deserializer)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<(), A::Error> {
        self.0.push(b'[');
        while list.next_element_seed(Json(&mut *self.0))?.is_some() {
            self.0.push(b',');
        }
        self.close(b']');
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<(), A::Error> {
        self.0.push(b'{');
        let mut key = Vec::new();
        while map.next_key_seed(Json(&mut key))?.is_some() {
            if key.starts_with(b"\"") {
                self.0.extend(&key);
            } else {
                self.write::<A::Error>(&String::from_utf8_lossy(&key))?;
            }
            key.clear();
            self.0.push(b':');
            map.next_value_seed(Json(&mut *self.0))?;
            self.0.push(b',');
        }
        self.close(b'}');
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    #[track_caller]
    fn check(value: impl Serialize, expected: &str) {
        let (mut stored, mut text) = (Vec::new(), Vec::new());
        msgpack::encode(&value, &mut stored).expect("it can be stored");
        transcode(&mut Input::new(&mut &stored[..]), &mut text).expect("it can be read");
        assert_eq!(String::from_utf8_lossy(&text), expected);
        assert!(serde_json::from_slice::<serde_json::Value>(&text).is_ok());
    }

    #[test]
    fn every_stored_value_becomes_json() {
        #[derive(Serialize)]
        enum Shape {
            Point,
            Box { side: i8, name: &'static str },
        }
        check([Shape::Point, Shape::Box { side: -1, name: "a,\n" }], r#"["Point",{"Box":{"side":-1,"name":"a,\n"}}]"#);
        check((Vec::<u8>::new(), BTreeMap::<u8, u8>::new(), true), "[[],{},true]");
        check(BTreeMap::from([(1, 2), (3, 4)]), r#"{"1":2,"3":4}"#);
        check(BTreeMap::from([((1, "a"), ())]), r#"{"[1,\"a\"]":null}"#);
        check((u128::MAX, i64::MIN), "[340282366920938463463374607431768211455,-9223372036854775808]");
        check((0.1_f32, f64::NAN, f64::NEG_INFINITY), r#"[0.1,"NaN","-inf"]"#);
        check([None, Some(None), Some(Some(1))], "[null,null,1]");
    }
}
