//! Derives the shape of a type from the calls that it makes to a deserializer.
//!
//! `serde-reflection` does the same, but rejects a generic struct with two instantiations and any type that accepts several forms.

use serde::de::value::{Error, MapDeserializer, StrDeserializer};
use serde::de::{DeserializeOwned, DeserializeSeed, Deserializer, EnumAccess, MapAccess, SeqAccess, VariantAccess};
use serde::de::{Error as _, Visitor};
use suki_runtime::de_methods;

/// Types in types; one that contains itself has no end.
const DEPTH_MAX: usize = 16;
/// A tuple of more than so many equal types is a list.
const PAIR: usize = 2;

/// The shape of an element or a field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Shape {
    Bool,
    Integer {
        bits: u8,
        is_signed: bool,
    },
    Float,
    Double,
    /// Text. Maps, and enums with fields, are JSON in it.
    Text,
    Optional(Box<Shape>),
    List(Box<Shape>),
    /// Those of a struct; those of a tuple are called `0`, `1` and so on.
    Fields(Vec<(String, Shape)>),
}

/// The shape of a type.
///
/// # Errors
/// It contains itself, or does not accept zeros and empty texts.
pub fn shape<T: DeserializeOwned>() -> Result<Shape, Error> {
    let mut found = Shape::Text;
    T::deserialize(Asked { found: &mut found, depth: 0 })?;
    Ok(found)
}

/// Notes what it is asked for, and gives the least value of that.
struct Asked<'f> {
    found: &'f mut Shape,
    depth: usize,
}

impl Asked<'_> {
    /// The shapes of the first elements of what `visit` reads.
    fn items<V>(&self, count: usize, visit: impl FnOnce(Items) -> Result<V, Error>) -> Result<(V, Vec<Shape>), Error> {
        if self.depth > DEPTH_MAX {
            return Err(Error::custom("the type is recursive"));
        }
        let mut shapes = vec![Shape::Text; count];
        let value = visit(Items { shapes: &mut shapes, next: 0, depth: self.depth + 1 })?;
        Ok((value, shapes))
    }

    fn tuple<'de, V: Visitor<'de>>(self, count: usize, visitor: V) -> Result<V::Value, Error> {
        let (value, shapes) = self.items(count, |items| visitor.visit_seq(items))?;
        *self.found = match shapes.first() {
            Some(first) if count > PAIR && shapes.iter().all(|shape| shape == first) => {
                Shape::List(Box::new(first.clone()))
            }
            _ => Shape::Fields(shapes.into_iter().enumerate().map(|(at, shape)| (at.to_string(), shape)).collect()),
        };
        Ok(value)
    }
}

macro_rules! scalars {
    ($($method:ident $visit:ident $least:expr => $shape:expr;)*) => { $(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            *self.found = $shape;
            visitor.$visit($least)
        }
    )* };
}

impl<'de> Deserializer<'de> for Asked<'_> {
    type Error = Error;

    scalars! {
        deserialize_bool visit_bool false => Shape::Bool;
        deserialize_i8 visit_i8 0 => Shape::Integer { bits: 8, is_signed: true };
        deserialize_i16 visit_i16 0 => Shape::Integer { bits: 16, is_signed: true };
        deserialize_i32 visit_i32 0 => Shape::Integer { bits: 32, is_signed: true };
        deserialize_i64 visit_i64 0 => Shape::Integer { bits: 64, is_signed: true };
        deserialize_u8 visit_u8 0 => Shape::Integer { bits: 8, is_signed: false };
        deserialize_u16 visit_u16 0 => Shape::Integer { bits: 16, is_signed: false };
        deserialize_u32 visit_u32 0 => Shape::Integer { bits: 32, is_signed: false };
        deserialize_u64 visit_u64 0 => Shape::Integer { bits: 64, is_signed: false };
        deserialize_i128 visit_i128 0 => Shape::Text;
        deserialize_u128 visit_u128 0 => Shape::Text;
        deserialize_f32 visit_f32 0.0 => Shape::Float;
        deserialize_f64 visit_f64 0.0 => Shape::Double;
        deserialize_char visit_char 'a' => Shape::Text;
        deserialize_str visit_str "" => Shape::Text;
        deserialize_string visit_str "" => Shape::Text;
        deserialize_identifier visit_str "" => Shape::Text;
        deserialize_bytes visit_bytes &[] => Shape::List(Box::new(Shape::Integer { bits: 8, is_signed: false }));
        deserialize_byte_buf visit_bytes &[] => Shape::List(Box::new(Shape::Integer { bits: 8, is_signed: false }));
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let mut inner = Shape::Text;
        let value = visitor.visit_some(Asked { found: &mut inner, depth: self.depth })?;
        // JSON does not tell `Some(None)` from `None`.
        *self.found = if matches!(inner, Shape::Optional(_)) { inner } else { Shape::Optional(Box::new(inner)) };
        Ok(value)
    }

    de_methods! {
        self, visitor;
        deserialize_newtype_struct(_) => visitor.visit_newtype_struct(self);
        deserialize_tuple(count) | deserialize_tuple_struct(_, count) => self.tuple(count, visitor);
        deserialize_any() => {
            *self.found = Shape::Text;
            visitor.visit_unit()
        };
        deserialize_seq() => {
            let (value, mut shapes) = self.items(1, |items| visitor.visit_seq(items))?;
            *self.found = Shape::List(Box::new(shapes.remove(0)));
            Ok(value)
        };
        deserialize_map() => {
            *self.found = Shape::Text;
            visitor.visit_map(MapDeserializer::new(std::iter::empty::<(&str, &str)>()))
        };
        deserialize_struct(_, fields) => {
            let (value, shapes) = self.items(fields.len(), |items| visitor.visit_map(Fields { fields, items }))?;
            *self.found = Shape::Fields(fields.iter().map(ToString::to_string).zip(shapes).collect());
            Ok(value)
        };
        deserialize_enum(_, variants) => {
            *self.found = Shape::Text;
            visitor.visit_enum(First { variant: variants.first().copied().unwrap_or_default(), depth: self.depth + 1 })
        };
    }

    serde::forward_to_deserialize_any! { unit unit_struct ignored_any }
}

/// Elements that note their shapes.
struct Items<'s> {
    shapes: &'s mut [Shape],
    next: usize,
    depth: usize,
}

impl<'de> SeqAccess<'de> for Items<'_> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, Error> {
        let Some(found) = self.shapes.get_mut(self.next) else { return Ok(None) };
        self.next += 1;
        seed.deserialize(Asked { found, depth: self.depth }).map(Some)
    }
}

/// The same with the names of fields.
struct Fields<'s> {
    fields: &'static [&'static str],
    items: Items<'s>,
}

impl<'de> MapAccess<'de> for Fields<'_> {
    type Error = Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, Error> {
        let Some(name) = self.fields.get(self.items.next) else { return Ok(None) };
        seed.deserialize(StrDeserializer::new(name)).map(Some)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, Error> {
        let value = self.items.next_element_seed(seed)?;
        value.ok_or_else(|| Error::custom("a field has no name"))
    }
}

/// The first variant of an enum.
struct First {
    variant: &'static str,
    depth: usize,
}

impl<'de> EnumAccess<'de> for First {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(self, seed: V) -> Result<(V::Value, Self), Error> {
        Ok((seed.deserialize(StrDeserializer::new(self.variant))?, self))
    }
}

impl<'de> VariantAccess<'de> for First {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        Ok(())
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, Error> {
        if self.depth > DEPTH_MAX {
            return Err(Error::custom("the type is recursive"));
        }
        seed.deserialize(Asked { found: &mut Shape::Text, depth: self.depth })
    }

    fn tuple_variant<V: Visitor<'de>>(self, count: usize, visitor: V) -> Result<V::Value, Error> {
        Asked { found: &mut Shape::Text, depth: self.depth }.tuple(count, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(self, fields: &'static [&'static str], visitor: V) -> Result<V::Value, Error> {
        Asked { found: &mut Shape::Text, depth: self.depth }.deserialize_struct("", fields, visitor)
    }
}
