//! Elements as JSON, which has no NaN or infinity.
//!
//! `serde_json` writes these as `null`, which readers take for a missing value. A second pass finds the origin of each `null`.

use crate::{ser_compounds, ser_methods};
use serde::ser::Error as _;
use serde::{Serialize, Serializer};
use serde_json::Error;
use serde_json::ser::Formatter;
use std::io;

/// Formats an element.
///
/// # Errors
/// Fails if it has no JSON form: it contains NaN, an infinity, or a map with compound keys.
pub fn to_string(element: &(impl Serialize + ?Sized)) -> Result<String, Error> {
    let text = serde_json::to_string(element)?;
    match Nulls::of(element, &text)?.0.into_iter().flatten().next() {
        Some(number) => Err(Error::custom(format!("it contains the number {number}, which JSON lacks"))),
        None => Ok(text),
    }
}

/// Formats an element, with the strings `"NaN"`, `"inf"` and `"-inf"` for those numbers.
///
/// # Errors
/// Fails if it contains a map with compound keys.
pub fn to_string_with_non_finite(element: &(impl Serialize + ?Sized)) -> Result<String, Error> {
    let text = serde_json::to_string(element)?;
    let Nulls(nulls) = Nulls::of(element, &text)?;
    if nulls.iter().all(Option::is_none) {
        return Ok(text);
    }
    let mut bytes = Vec::new();
    element.serialize(&mut serde_json::Serializer::with_formatter(&mut bytes, NonFinite(nulls.into_iter())))?;
    String::from_utf8(bytes).map_err(Error::custom)
}

/// Replaces each `null` that stands for a number with a string.
struct NonFinite(std::vec::IntoIter<Option<f64>>);

impl Formatter for NonFinite {
    fn write_null<W: io::Write + ?Sized>(&mut self, writer: &mut W) -> io::Result<()> {
        match self.0.next().flatten() {
            Some(number) => write!(writer, "\"{number}\""),
            None => writer.write_all(b"null"),
        }
    }
}

/// For each `null` in the JSON of an element, the number that it stands for, if any.
struct Nulls(Vec<Option<f64>>);

impl Nulls {
    fn of(element: &(impl Serialize + ?Sized), json: &str) -> Result<Self, Error> {
        let mut nulls = Nulls(Vec::new());
        if json.contains("null") {
            element.serialize(&mut nulls)?;
        }
        Ok(nulls)
    }

    fn note(&mut self, number: Option<f64>) -> Result<(), Error> {
        if !number.is_some_and(f64::is_finite) {
            self.0.push(number);
        }
        Ok(())
    }
}

impl Serializer for &mut Nulls {
    type Ok = ();
    type Error = Error;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = Self;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    ser_methods! {
        self;
        serialize_f32(number) => self.note(Some(number.into()));
        serialize_f64(number) => self.note(Some(number));
        serialize_none() | serialize_unit() | serialize_unit_struct(_) => self.note(None);
        serialize_bool(_) | serialize_char(_) | serialize_str(_) | serialize_bytes(_) | serialize_unit_variant(_, _, _)
            | serialize_i8(_) | serialize_i16(_) | serialize_i32(_) | serialize_i64(_) | serialize_i128(_)
            | serialize_u8(_) | serialize_u16(_) | serialize_u32(_) | serialize_u64(_) | serialize_u128(_)
            => Ok(());
        serialize_some(value) | serialize_newtype_struct(_, value) | serialize_newtype_variant(_, _, _, value)
            => value.serialize(self);
        serialize_seq(_) | serialize_map(_) | serialize_tuple(_) | serialize_tuple_struct(_, _) | serialize_struct(_, _)
            | serialize_tuple_variant(_, _, _, _) | serialize_struct_variant(_, _, _, _)
            => Ok(self);
    }
}

ser_compounds! {
    impl for &mut Nulls => Result<(), Error>;
    end(self) => Ok(());
    SerializeSeq(part) | SerializeTuple(part) | SerializeTupleStruct(part) | SerializeTupleVariant(part)
        | SerializeMap(part) | SerializeStruct(_, part) | SerializeStructVariant(_, part)
        => part.serialize(&mut **self);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn non_finite_numbers_never_become_null() {
        let element = |number: f64| (None::<f64>, "null", 0.5, vec![Ok::<_, ()>(Some(number)), Err(())], number as f32);
        for (number, json) in [(1.0, "1.0"), (f64::NAN, "\"NaN\""), (f64::NEG_INFINITY, "\"-inf\"")] {
            let expected = format!(r#"[null,"null",0.5,[{{"Ok":{json}}},{{"Err":null}}],{json}]"#);
            assert_eq!(to_string_with_non_finite(&element(number)).ok().as_ref(), Some(&expected));
            assert_eq!(to_string(&element(number)).ok(), number.is_finite().then_some(expected));
        }
    }
}
