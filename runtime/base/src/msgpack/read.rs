//! The deserializer.

use super::{Error, NIL, NIL_IN_SOME, RAW, SIGNED, UNSIGNED, observe};
use serde::de::value::StrDeserializer;
use serde::de::{
    DeserializeOwned, DeserializeSeed, Deserializer, EnumAccess, IgnoredAny, MapAccess, SeqAccess, VariantAccess,
    Visitor,
};
use std::borrow::Cow;
use std::io::Read;

/// The number of bytes that are read from the source at once.
const WINDOW_BYTES: usize = 64 << 10;

/// The names of the fields of a struct, or of the variants of an enum.
type Names = &'static [&'static str];

/// Takes the next value from `input`.
///
/// # Errors
/// Fails if that is no `T`, or cannot be read.
pub fn decode<T: DeserializeOwned>(input: &mut Input<'_>) -> Result<T, Error> {
    T::deserialize(input)
}

/// A sequence of encoded values. It is read in pieces, so that decoding a large value needs little memory besides the value.
pub struct Input<'r> {
    /// The bytes behind the window; none if the window has them all.
    source: Option<&'r mut dyn Read>,
    /// Bytes from the source, of which the first `taken` have been decoded.
    window: Cow<'r, [u8]>,
    taken: usize,
    /// The next value is a nil, in so many `Some`.
    nil_in_some: Option<u8>,
    /// The further levels of nesting that are accepted.
    depth_left: u32,
    /// Whether the key of a map is being read.
    is_in_key: bool,
    /// Whether the window must retain the decoded bytes.
    is_pinned: bool,
    is_observed: bool,
}

/// The head of a value. The contents of a text, bytes, a list or a map follow it.
enum Found {
    Nil,
    Bool(bool),
    Unsigned(u64),
    Signed(i64),
    Large(u128),
    LargeSigned(i128),
    F32(f32),
    F64(f64),
    Text(usize),
    Bytes(usize),
    List(usize),
    Map(usize),
    NilInSome(u8),
}

impl<'r> Input<'r> {
    /// Creates an input that may read ahead in `source`.
    pub fn new(source: &'r mut dyn Read) -> Self {
        Input { source: Some(source), ..Input::of_bytes(&[], u32::MAX) }
    }

    /// Creates an input that reads `bytes` in place, and refuses values that are nested deeper than `depth_max`.
    #[inline]
    pub fn of_bytes(bytes: &'r [u8], depth_max: u32) -> Self {
        Input {
            source: None,
            window: Cow::Borrowed(bytes),
            taken: 0,
            nil_in_some: None,
            depth_left: depth_max,
            is_in_key: false,
            is_pinned: false,
            is_observed: observe::with(|_| ()).is_some(),
        }
    }

    /// Returns the number of bytes that an input [of bytes](Self::of_bytes) has decoded.
    pub fn taken(&self) -> usize {
        self.taken
    }

    /// Reads a component of a value.
    fn nested<T>(&mut self, read: impl FnOnce(&mut Self) -> Result<T, Error>) -> Result<T, Error> {
        self.depth_left = self.depth_left.checked_sub(1).ok_or_else(|| Error::new("it is nested too deeply"))?;
        let component = read(self);
        self.depth_left += 1;
        component
    }

    /// Returns at least `length` of the next bytes, or all that remain.
    #[inline]
    fn peek(&mut self, length: usize) -> Result<&[u8], Error> {
        if self.window.len() - self.taken < length {
            self.refill(length)?;
        }
        Ok(&self.window[self.taken..])
    }

    #[cold]
    fn refill(&mut self, length: usize) -> Result<(), Error> {
        let Some(source) = &mut self.source else { return Ok(()) };
        let window = self.window.to_mut();
        if !self.is_pinned {
            window.drain(..std::mem::take(&mut self.taken));
        }
        let missing = length.max(WINDOW_BYTES) - (window.len() - self.taken);
        Read::take(source, missing as u64).read_to_end(window)?;
        Ok(())
    }

    #[inline]
    fn take(&mut self, length: usize) -> Result<&[u8], Error> {
        if self.peek(length)?.len() < length {
            return Err(Error::new("it is incomplete"));
        }
        self.taken += length;
        Ok(&self.window[self.taken - length..self.taken])
    }

    /// Takes more bytes than the window holds, without a second copy of them.
    fn take_long(&mut self, length: usize) -> Result<Vec<u8>, Error> {
        let mut bytes = Vec::new();
        bytes.try_reserve_exact(length).map_err(|error| Error::new(error.to_string()))?;
        while bytes.len() < length {
            bytes.extend_from_slice(self.take(WINDOW_BYTES.min(length - bytes.len()))?);
        }
        Ok(bytes)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], Error> {
        let mut array = [0; N];
        array.copy_from_slice(self.take(N)?);
        Ok(array)
    }

    fn length(&mut self, bytes: usize) -> Result<usize, Error> {
        Ok(self.take(bytes)?.iter().fold(0, |length, byte| length << 8 | usize::from(*byte)))
    }

    fn text(&mut self, length: usize) -> Result<&str, Error> {
        std::str::from_utf8(self.take(length)?).map_err(|error| Error::new(error.to_string()))
    }

    /// Takes the name of a field or variant. Only a name that the type does not have is copied.
    fn name(&mut self, length: usize, known: Names) -> Result<Cow<'static, str>, Error> {
        let name = self.take(length)?;
        let Some(&known) = known.iter().find(|known| known.as_bytes() == name) else {
            return String::from_utf8(name.into()).map(Cow::Owned).map_err(|error| Error::new(error.to_string()));
        };
        if self.is_observed {
            observe::with(|all| all.declared.insert(known));
        }
        Ok(known.into())
    }

    /// Takes the next value without decoding it.
    fn raw(&mut self) -> Result<&[u8], Error> {
        // A pinned window only grows, so this is the time to shrink it.
        if self.source.is_some() && self.taken > WINDOW_BYTES {
            self.window.to_mut().drain(..std::mem::take(&mut self.taken));
        }
        let start = self.taken;
        self.is_pinned = true;
        let skipped = decode::<IgnoredAny>(self);
        self.is_pinned = false;
        skipped.map(|_| &self.window[start..self.taken])
    }

    fn next(&mut self) -> Result<Found, Error> {
        if let Some(depth) = self.nil_in_some.take() {
            return Ok(if depth == 0 { Found::Nil } else { Found::NilInSome(depth) });
        }
        let [first] = self.array()?;
        Ok(match first {
            0..=0x7f => Found::Unsigned(first.into()),
            0x80..=0x8f => Found::Map((first & 15).into()),
            0x90..=0x9f => Found::List((first & 15).into()),
            0xa0..=0xbf => Found::Text((first & 31).into()),
            NIL => Found::Nil,
            0xc2 | 0xc3 => Found::Bool(first == 0xc3),
            0xc4..=0xc6 => Found::Bytes(self.length(1 << (first - 0xc4))?),
            0xca => Found::F32(f32::from_be_bytes(self.array()?)),
            0xcb => Found::F64(f64::from_be_bytes(self.array()?)),
            0xcc => Found::Unsigned(u8::from_be_bytes(self.array()?).into()),
            0xcd => Found::Unsigned(u16::from_be_bytes(self.array()?).into()),
            0xce => Found::Unsigned(u32::from_be_bytes(self.array()?).into()),
            0xcf => Found::Unsigned(u64::from_be_bytes(self.array()?)),
            0xd0 => Found::Signed(i8::from_be_bytes(self.array()?).into()),
            0xd1 => Found::Signed(i16::from_be_bytes(self.array()?).into()),
            0xd2 => Found::Signed(i32::from_be_bytes(self.array()?).into()),
            0xd3 => Found::Signed(i64::from_be_bytes(self.array()?)),
            0xd4 | 0xd8 => match (first, self.array::<1>()?) {
                (0xd4, [NIL_IN_SOME]) => Found::NilInSome(self.array::<1>()?[0]),
                (0xd8, [SIGNED]) => Found::LargeSigned(i128::from_le_bytes(self.array()?)),
                (0xd8, [UNSIGNED]) => Found::Large(u128::from_le_bytes(self.array()?)),
                _ => return Err(Error::new("it has an unknown extension")),
            },
            0xd9..=0xdb => Found::Text(self.length(1 << (first - 0xd9))?),
            0xdc | 0xdd => Found::List(self.length(2 << (first - 0xdc))?),
            0xde | 0xdf => Found::Map(self.length(2 << (first - 0xde))?),
            0xe0.. => Found::Signed((first as i8).into()),
            _ => return Err(Error::new("it has an unknown byte")),
        })
    }

    fn give_next<'de, V: Visitor<'de>>(&mut self, visitor: V) -> Result<V::Value, Error> {
        let found = self.next()?;
        self.give(found, visitor)
    }

    /// Takes the head of a value whose type is not declared. In the key of a map, that may be the name of a field.
    fn next_untyped(&mut self) -> Result<Found, Error> {
        let found = self.next()?;
        if self.is_in_key
            && let Found::Text(length) = found
            && let Some((name, [value, ..])) = self.peek(length + 1)?.split_at_checked(length)
            && *value != NIL
        {
            observe::unknown_field("", name);
        }
        Ok(found)
    }

    fn give<'de, V: Visitor<'de>>(&mut self, found: Found, visitor: V) -> Result<V::Value, Error> {
        match found {
            Found::Nil => visitor.visit_unit(),
            Found::Bool(x) => visitor.visit_bool(x),
            Found::Unsigned(x) => visitor.visit_u64(x),
            Found::Signed(x) => visitor.visit_i64(x),
            Found::Large(x) => visitor.visit_u128(x),
            Found::LargeSigned(x) => visitor.visit_i128(x),
            Found::F32(x) => visitor.visit_f32(x),
            Found::F64(x) => visitor.visit_f64(x),
            Found::Text(length) if length > WINDOW_BYTES => {
                let text = String::from_utf8(self.take_long(length)?);
                visitor.visit_string(text.map_err(|error| Error::new(error.to_string()))?)
            }
            Found::Bytes(length) if length > WINDOW_BYTES => visitor.visit_byte_buf(self.take_long(length)?),
            Found::Text(length) => visitor.visit_str(self.text(length)?),
            Found::Bytes(length) => visitor.visit_bytes(self.take(length)?),
            Found::List(left) => {
                let mut parts = Parts::new(self, left, None);
                let value = visitor.visit_seq(&mut parts)?;
                if parts.left == 0 { Ok(value) } else { Err(Error::new(format!("it has {left} components"))) }
            }
            Found::Map(left) => visitor.visit_map(Parts::new(self, left, None)),
            Found::NilInSome(depth) => {
                self.nil_in_some = Some(depth - 1);
                visitor.visit_some(self)
            }
        }
    }
}

macro_rules! give_next {
    ($($method:ident($($unused:ty),*))*) => { $(
        #[inline]
        fn $method<V: Visitor<'de>>(self, $(_: $unused,)* visitor: V) -> Result<V::Value, Error> {
            self.give_next(visitor)
        }
    )* };
}

impl<'de> Deserializer<'de> for &mut Input<'_> {
    type Error = Error;

    fn is_human_readable(&self) -> bool {
        false
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let found = self.next_untyped()?;
        self.give(found, visitor)
    }

    fn deserialize_identifier<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_any(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let is_nil = match self.nil_in_some {
            Some(depth) => depth == 0,
            None => self.peek(1)?.first() == Some(&NIL),
        };
        if is_nil {
            self.next()?;
            return visitor.visit_none();
        }
        if let Some(depth) = self.nil_in_some {
            self.nil_in_some = Some(depth - 1);
        } else if let [0xd4, NIL_IN_SOME, depth, ..] = *self.peek(3)? {
            (self.taken, self.nil_in_some) = (self.taken + 3, Some(depth.saturating_sub(1)));
        }
        visitor.visit_some(self)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, name: &'static str, visitor: V) -> Result<V::Value, Error> {
        if name == RAW { visitor.visit_bytes(self.raw()?) } else { visitor.visit_newtype_struct(self) }
    }

    /// Errors in it name its fields.
    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: Names,
        visitor: V,
    ) -> Result<V::Value, Error> {
        match self.next()? {
            Found::Map(left) => visitor.visit_map(Parts::new(self, left, Some((name, fields)))),
            found => self.give(found, visitor),
        }
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: Names,
        visitor: V,
    ) -> Result<V::Value, Error> {
        match self.next()? {
            Found::Text(length) => visitor.visit_enum(Variant { name: self.name(length, variants)?, input: None }),
            Found::Map(1) => match self.next()? {
                Found::Text(length) => {
                    visitor.visit_enum(Variant { name: self.name(length, variants)?, input: Some(self) })
                }
                _ => Err(Error::new("a variant has no name")),
            },
            found => self.give(found, visitor),
        }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let found = self.next()?;
        if self.is_observed
            && let Found::List(count) | Found::Map(count) = found
        {
            observe::with(|all| all.entries += count as u64);
        }
        self.give(found, visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_seq(visitor)
    }

    give_next! {
        deserialize_i8() deserialize_i16() deserialize_i32() deserialize_i64() deserialize_i128() deserialize_f32()
        deserialize_u8() deserialize_u16() deserialize_u32() deserialize_u64() deserialize_u128() deserialize_f64()
        deserialize_bool() deserialize_char() deserialize_str() deserialize_string() deserialize_bytes() deserialize_byte_buf()
        deserialize_unit() deserialize_unit_struct(&'static str) deserialize_tuple(usize)
        deserialize_tuple_struct(&'static str, usize) deserialize_ignored_any()
    }
}

/// The remaining components of a list, map or struct.
struct Parts<'a, 'r> {
    input: &'a mut Input<'r>,
    left: usize,
    /// The name and the fields of a struct, and the field that is being read.
    fields: Option<(&'static str, Names)>,
    field: Option<Cow<'static, str>>,
}

impl<'a, 'r> Parts<'a, 'r> {
    fn new(input: &'a mut Input<'r>, left: usize, fields: Option<(&'static str, Names)>) -> Self {
        Parts { input, left, fields, field: None }
    }

    /// Attributes an error to the field that is being read.
    #[cold]
    fn locate(&self, error: Error) -> Error {
        let Some(((owner, _), field)) = self.fields.zip(self.field.as_ref()) else { return error };
        observe::with(|all| _ = all.failed.get_or_insert((owner, field.to_string())));
        error.within(field)
    }
}

impl<'de> SeqAccess<'de> for &mut Parts<'_, '_> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, Error> {
        let Some(left) = self.left.checked_sub(1) else { return Ok(None) };
        self.left = left;
        self.input.nested(|input| seed.deserialize(input)).map(Some)
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.left)
    }
}

impl<'de> MapAccess<'de> for Parts<'_, '_> {
    type Error = Error;

    fn next_key_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, Error> {
        let Some(left) = self.left.checked_sub(1) else { return Ok(None) };
        self.left = left;
        if let Some((owner, fields)) = self.fields
            && let [0xa0..=0xbf | 0xd9..=0xdb, ..] = self.input.peek(1)?
            && let Found::Text(length) = self.input.next()?
        {
            let name = self.field.insert(self.input.name(length, fields)?);
            if matches!(name, Cow::Owned(_)) && self.input.peek(1)?.first() != Some(&NIL) {
                observe::unknown_field(owner, name.as_bytes());
            }
            let is_this = |(of, field): &observe::Field| *of == owner && field == name;
            if self.input.is_observed && observe::with(|all| all.hidden.iter().any(is_this)) == Some(true) {
                self.input.raw()?;
                return self.next_key_seed(seed);
            }
            return seed.deserialize(StrDeserializer::new(name)).map(Some);
        }
        let outer = std::mem::replace(&mut self.input.is_in_key, true);
        let key = self.input.nested(|input| seed.deserialize(input));
        self.input.is_in_key = outer;
        key.map(Some)
    }

    fn next_value_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<T::Value, Error> {
        let value = self.input.nested(|input| seed.deserialize(input));
        value.map_err(|error| self.locate(error))
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.left)
    }
}

/// A variant of an enum, with the input if it has fields.
struct Variant<'a, 'r> {
    name: Cow<'static, str>,
    input: Option<&'a mut Input<'r>>,
}

impl<'r> Variant<'_, 'r> {
    /// Reads the fields of the variant, and names it in errors.
    fn fields<T>(self, read: impl FnOnce(&mut Input<'r>) -> Result<T, Error>) -> Result<T, Error> {
        let Variant { name, input } = self;
        let input = input.ok_or_else(|| Error::new(format!("variant `{name}` had no fields")))?;
        input.nested(read).map_err(|error| error.within(&name))
    }
}

impl<'de> EnumAccess<'de> for Variant<'_, '_> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<(T::Value, Self), Error> {
        if let Cow::Owned(name) = &self.name {
            observe::with(|all| all.unknown_variants.insert(name.clone()));
        }
        Ok((seed.deserialize(StrDeserializer::<Error>::new(&self.name))?, self))
    }
}

impl<'de> VariantAccess<'de> for Variant<'_, '_> {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        match self.input {
            None => Ok(()),
            Some(_) => Err(Error::new(format!("variant `{}` had fields", self.name))),
        }
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, Error> {
        self.fields(|input| seed.deserialize(input))
    }

    fn tuple_variant<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Error> {
        self.fields(|input| input.give_next(visitor))
    }

    fn struct_variant<V: Visitor<'de>>(self, fields: Names, visitor: V) -> Result<V::Value, Error> {
        let name = if let Cow::Borrowed(name) = self.name { name } else { "" };
        self.fields(|input| input.deserialize_struct(name, fields, visitor))
    }
}
