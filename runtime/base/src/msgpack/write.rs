//! The serializer.

use super::{Error, NIL, NIL_IN_SOME, Output, RAW, SIGNED, UNSIGNED};
use crate::{ser_compounds, ser_methods};
use serde::ser::{Serialize, SerializeMap, Serializer};

/// Appends `value` to `out`.
///
/// # Errors
/// Those of the type's serialization.
pub fn encode<T: Serialize + ?Sized>(value: &T, out: &mut Vec<u8>) -> Result<(), Error> {
    let mut output = Output::default();
    std::mem::swap(out, &mut output.buffer);
    let encoded = encode_to(value, &mut output);
    *out = output.buffer;
    encoded
}

/// Appends `value` to `out`, which may spill to its file between the components of the value.
///
/// # Errors
/// Fails if the serialization of the type fails, or the file cannot be written.
pub fn encode_to<T: Serialize + ?Sized>(value: &T, out: &mut Output) -> Result<(), Error> {
    value.serialize(Writer(out))
}

struct Writer<'a>(&'a mut Output);

/// The first byte of something with a length: of up to 15, of 16 and of 32 bits.
struct Lengths {
    short: u8,
    medium: u8,
    long: u8,
}

const LIST: Lengths = Lengths { short: 0x90, medium: 0xdc, long: 0xdd };
const MAP: Lengths = Lengths { short: 0x80, medium: 0xde, long: 0xdf };

impl Writer<'_> {
    #[inline]
    fn put(&mut self, first: u8, rest: &[u8]) -> Result<(), Error> {
        self.0.buffer.push(first);
        self.0.buffer.extend_from_slice(rest);
        Ok(())
    }

    fn unsigned(&mut self, number: u64) -> Result<(), Error> {
        match number {
            0..=0x7f => self.put(number as u8, &[]),
            0x80..=0xff => self.put(0xcc, &[number as u8]),
            0x100..=0xffff => self.put(0xcd, &(number as u16).to_be_bytes()),
            0x1_0000..=0xffff_ffff => self.put(0xce, &(number as u32).to_be_bytes()),
            _ => self.put(0xcf, &number.to_be_bytes()),
        }
    }

    fn signed(&mut self, number: i64) -> Result<(), Error> {
        match number {
            0.. => self.unsigned(number as u64),
            -32..0 => self.put(number as u8, &[]),
            -0x80..-32 => self.put(0xd0, &[number as u8]),
            -0x8000..-0x80 => self.put(0xd1, &(number as i16).to_be_bytes()),
            -0x8000_0000..-0x8000 => self.put(0xd2, &(number as i32).to_be_bytes()),
            _ => self.put(0xd3, &number.to_be_bytes()),
        }
    }

    fn text(&mut self, text: &str) -> Result<(), Error> {
        match text.len() {
            length @ 0..=31 => self.0.buffer.push(0xa0 | length as u8),
            length @ 32..=0xff => self.0.buffer.extend_from_slice(&[0xd9, length as u8]),
            length @ 0x100..=0xffff => self.put(0xda, &(length as u16).to_be_bytes())?,
            length => self.put(0xdb, &long(length)?)?,
        }
        Ok(self.0.append(text.as_bytes())?)
    }

    fn length(&mut self, sized: &Lengths, length: usize) -> Result<(), Error> {
        match length {
            0..=15 => self.put(sized.short | length as u8, &[]),
            16..=0xffff => self.put(sized.medium, &(length as u16).to_be_bytes()),
            _ => self.put(sized.long, &long(length)?),
        }
    }

    /// Begins a variant that has fields, and returns the writer for them.
    fn variant(mut self, name: &str) -> Result<Self, Error> {
        self.length(&MAP, 1)?;
        self.text(name)?;
        Ok(self)
    }
}

fn long(length: usize) -> Result<[u8; 4], Error> {
    u32::try_from(length).map(u32::to_be_bytes).map_err(|_| Error::new("it is larger than 4 GiB"))
}

/// Components that are being written.
struct Parts<'a> {
    out: &'a mut Output,
    /// Where the number of components goes, if it was not known.
    missing: Option<u64>,
    count: usize,
}

impl<'a> Parts<'a> {
    fn of(mut writer: Writer<'a>, sized: &Lengths, length: Option<usize>) -> Result<Parts<'a>, Error> {
        let missing = match length {
            Some(length) => {
                writer.length(sized, length)?;
                None
            }
            None => {
                writer.put(sized.long, &[0; 4])?;
                Some(writer.0.position() - 4)
            }
        };
        Ok(Parts { out: writer.0, missing, count: 0 })
    }

    fn one<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Error> {
        self.count += 1;
        self.out.spill()?;
        encode_to(value, self.out).or_else(|error| self.out.skip(error))
    }

    fn field<T: Serialize + ?Sized>(&mut self, name: &str, value: &T) -> Result<(), Error> {
        Writer(self.out).text(name)?;
        encode_to(value, self.out).map_err(|error| error.within(name))
    }

    fn finish(self) -> Result<(), Error> {
        if let Some(at) = self.missing {
            self.out.patch(at, &long(self.count)?)?;
        }
        Ok(())
    }
}

macro_rules! numbers {
    ($($method:ident($ty:ty) => $to:ident;)*) => {
        $(#[inline] fn $method(mut self, x: $ty) -> Result<(), Error> { self.$to(x.into()) })*
    };
}

impl<'a> Serializer for Writer<'a> {
    type Ok = ();
    type Error = Error;
    type SerializeSeq = Parts<'a>;
    type SerializeTuple = Parts<'a>;
    type SerializeTupleStruct = Parts<'a>;
    type SerializeTupleVariant = Parts<'a>;
    type SerializeMap = Parts<'a>;
    type SerializeStruct = Parts<'a>;
    type SerializeStructVariant = Parts<'a>;

    numbers! {
        serialize_u8(u8) => unsigned;
        serialize_u16(u16) => unsigned;
        serialize_u32(u32) => unsigned;
        serialize_u64(u64) => unsigned;
        serialize_i8(i8) => signed;
        serialize_i16(i16) => signed;
        serialize_i32(i32) => signed;
        serialize_i64(i64) => signed;
    }

    fn is_human_readable(&self) -> bool {
        false
    }

    fn serialize_u128(mut self, x: u128) -> Result<(), Error> {
        match u64::try_from(x) {
            Ok(x) => self.unsigned(x),
            Err(_) => self.put(0xd8, &[&[UNSIGNED], &x.to_le_bytes()[..]].concat()),
        }
    }

    fn serialize_i128(mut self, x: i128) -> Result<(), Error> {
        match i64::try_from(x) {
            Ok(x) => self.signed(x),
            Err(_) => self.put(0xd8, &[&[SIGNED], &x.to_le_bytes()[..]].concat()),
        }
    }

    fn serialize_bytes(mut self, x: &[u8]) -> Result<(), Error> {
        if !std::mem::take(&mut self.0.is_raw) {
            self.put(0xc6, &long(x.len())?)?;
        }
        Ok(self.0.append(x)?)
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<(), Error> {
        let start = self.0.position();
        encode_to(value, self.0)?;
        // A value that has reached the file is no nil.
        let Some(start) = self.0.index(start) else { return Ok(()) };
        let depth = match self.0.buffer[start..] {
            [NIL] => 1,
            [0xd4, NIL_IN_SOME, depth] if depth < u8::MAX => depth + 1,
            _ => return Ok(()),
        };
        self.0.buffer.truncate(start);
        self.0.buffer.extend_from_slice(&[0xd4, NIL_IN_SOME, depth]);
        Ok(())
    }

    ser_methods! {
        self;
        serialize_bool(x) => self.put(0xc2 | u8::from(x), &[]);
        serialize_f32(x) => self.put(0xca, &x.to_be_bytes());
        serialize_f64(x) => self.put(0xcb, &x.to_be_bytes());
        serialize_char(x) => self.text(x.encode_utf8(&mut [0; 4]));
        serialize_str(text) | serialize_unit_variant(_, _, text) => self.text(text);
        serialize_none() | serialize_unit() | serialize_unit_struct(_) => self.put(NIL, &[]);
        serialize_newtype_struct(name, value) => {
            if name == RAW {
                self.0.is_raw = true;
            }
            encode_to(value, self.0)
        };
        serialize_seq(length) => Parts::of(self, &LIST, length);
        serialize_tuple(length) | serialize_tuple_struct(_, length) => Parts::of(self, &LIST, Some(length));
        serialize_map(length) => Parts::of(self, &MAP, length);
        serialize_struct(_, length) => Parts::of(self, &MAP, Some(length));
        serialize_newtype_variant(_, _, name, value) => {
            encode_to(value, self.variant(name)?.0).map_err(|error| error.within(name))
        };
        serialize_tuple_variant(_, _, name, length) => Parts::of(self.variant(name)?, &LIST, Some(length));
        serialize_struct_variant(_, _, name, length) => Parts::of(self.variant(name)?, &MAP, Some(length));
    }
}

ser_compounds! {
    impl for Parts<'_> => Result<(), Error>;
    end(self) => self.finish();
    SerializeSeq(item) | SerializeTuple(item) | SerializeTupleStruct(item) | SerializeTupleVariant(item)
        => self.one(item);
    SerializeStruct(name, value) | SerializeStructVariant(name, value) => self.field(name, value);
}

impl SerializeMap for Parts<'_> {
    type Ok = ();
    type Error = Error;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), Error> {
        self.one(key)
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Error> {
        encode_to(value, self.out).or_else(|error| self.out.skip(error))
    }

    fn end(self) -> Result<(), Error> {
        self.finish()
    }
}
