//! Rows of a table as elements, and cells as their fields.

use super::layout::Layout;
use super::number::{self, Decimal};
use crate::listed;
use csv::StringRecord;
use serde::de::value::{Error, StrDeserializer};
use serde::de::{DeserializeOwned, DeserializeSeed, Deserializer, Error as _, MapAccess, SeqAccess, Visitor};
use std::fmt::Display;
use std::str::FromStr;
use suki_runtime::de_methods;

/// The element in a row.
///
/// # Errors
/// Which cell is wrong, and why.
pub fn row<T: DeserializeOwned>(row: &StringRecord, layout: &Layout) -> Result<T, Error> {
    T::deserialize(Row { row, layout })
}

/// Types of one value, which are in the first column.
macro_rules! one_cell {
    ($($method:ident)*) => { $(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            self.cell(0, None).$method(visitor)
        }
    )* };
}

#[derive(Clone, Copy)]
struct Row<'r> {
    row: &'r StringRecord,
    layout: &'r Layout,
}

impl<'r> Row<'r> {
    #[inline]
    fn cell(self, at: usize, name: Option<&'r str>) -> Cell<'r> {
        let decimal = self.layout.decimals.get(at).copied().unwrap_or(self.layout.decimal);
        Cell { text: self.row.get(at).unwrap_or(""), at, name, decimal }
    }

    /// The cells in order.
    fn cells<'de, V: Visitor<'de>>(self, count: Option<usize>, visitor: V) -> Result<V::Value, Error> {
        if let Some(count) = count.filter(|count| *count > self.row.len()) {
            return Err(Error::custom(format!("expected {count} columns, found {}", self.row.len())));
        }
        visitor.visit_seq(Cells { row: self, next: 0, end: count.unwrap_or(self.row.len()) })
    }
}

impl<'de> Deserializer<'de> for Row<'_> {
    type Error = Error;

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        if self.layout.columns.is_empty() {
            return self.cells(Some(fields.len()), visitor);
        }
        visitor.visit_map(Columns { row: self, next: 0 }).map_err(|why| {
            let why = why.to_string().replace("missing field", "no column is named");
            let has_columns = why.starts_with("no column");
            Error::custom(if has_columns { format!("{why}; the columns are {}", self.names()) } else { why })
        })
    }

    de_methods! {
        self, visitor;
        deserialize_tuple(count) | deserialize_tuple_struct(_, count) => self.cells(Some(count), visitor);
        deserialize_seq() => self.cells(None, visitor);
        deserialize_newtype_struct(_) => visitor.visit_newtype_struct(self);
        deserialize_enum(name, variants) => self.cell(0, None).deserialize_enum(name, variants, visitor);
    }

    one_cell! {
        deserialize_any deserialize_bool deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64
        deserialize_i128 deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64
        deserialize_u128 deserialize_f32 deserialize_f64 deserialize_char deserialize_str deserialize_string deserialize_option
    }

    serde::forward_to_deserialize_any! { bytes byte_buf unit unit_struct map identifier ignored_any }
}

impl Row<'_> {
    fn names(self) -> String {
        listed(self.layout.columns.iter().map(|(name, _)| name.as_str()))
    }
}

/// The columns of a struct's fields.
struct Columns<'r> {
    row: Row<'r>,
    next: usize,
}

impl<'de> MapAccess<'de> for Columns<'_> {
    type Error = Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, Error> {
        let Some((name, _)) = self.row.layout.columns.get(self.next) else { return Ok(None) };
        seed.deserialize(StrDeserializer::new(name)).map(Some)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, Error> {
        let (ref name, at) = self.row.layout.columns[self.next];
        self.next += 1;
        seed.deserialize(self.row.cell(at, Some(name)))
    }
}

struct Cells<'r> {
    row: Row<'r>,
    next: usize,
    end: usize,
}

impl<'de> SeqAccess<'de> for Cells<'_> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, Error> {
        if self.next == self.end {
            return Ok(None);
        }
        self.next += 1;
        seed.deserialize(self.row.cell(self.next - 1, None)).map(Some)
    }
}

/// One cell, as the type that its field has.
#[derive(Clone, Copy)]
struct Cell<'r> {
    text: &'r str,
    at: usize,
    name: Option<&'r str>,
    decimal: Decimal,
}

impl Cell<'_> {
    fn wrong(self, why: impl Display) -> Error {
        match self.name {
            Some(name) => Error::custom(format!("column `{name}`: {why}")),
            None => Error::custom(format!("column {}: {why}", self.at + 1)),
        }
    }

    #[inline]
    fn number<N: FromStr>(self, is_whole: bool) -> Result<N, Error> {
        // Most numbers are only digits, which mean the same in every notation.
        let digits = self.text.strip_prefix('-').unwrap_or(self.text);
        if digits.bytes().all(|byte| byte.is_ascii_digit())
            && let Ok(number) = self.text.parse()
        {
            return Ok(number);
        }
        self.formatted_number(is_whole)
    }

    #[inline(never)]
    fn formatted_number<N: FromStr>(self, is_whole: bool) -> Result<N, Error> {
        let text = self.text.trim();
        if text.is_empty() {
            return Err(self.wrong("it is empty; use `Option<..>` to allow empty values"));
        }
        let plain = number::plain(text, self.decimal.of(text, is_whole)).map_err(|why| match self.decimal {
            Decimal::Disputed(sign) if text.contains([',', '.']) => self.wrong(format!(
                "{why}. All files of a directory need the same decimal sign, and an earlier one was read with `{sign}`"
            )),
            _ => self.wrong(why),
        })?;
        // Spreadsheets write `7,00` for 7.
        let plain = match plain.split_once('.') {
            Some((whole, decimals)) if is_whole && decimals.bytes().all(|digit| digit == b'0') => whole,
            _ => &plain,
        };
        plain.parse().map_err(|_| self.wrong(format!("`{text}` is not a valid {}", std::any::type_name::<N>())))
    }

    /// Reads a floating-point number, or a word such as `inf` or `NaN`. Parsing alone would turn one that is too large into infinity.
    fn float<N: FromStr + Copy + Into<f64>>(self) -> Result<N, Error> {
        if !self.text.bytes().any(|byte| byte.is_ascii_digit())
            && let Ok(word) = self.text.trim().parse()
        {
            return Ok(word);
        }
        let number: N = self.number(false)?;
        if number.into().is_finite() {
            return Ok(number);
        }
        Err(self.wrong(format!("`{}` is too large for an {}", self.text.trim(), std::any::type_name::<N>())))
    }
}

impl<'de> Deserializer<'de> for Cell<'_> {
    type Error = Error;

    de_methods! {
        self, visitor;
        deserialize_any() => visitor.visit_str::<Error>(self.text).map_err(|why| self.wrong(why));
        deserialize_i8() => visitor.visit_i8(self.number(true)?);
        deserialize_i16() => visitor.visit_i16(self.number(true)?);
        deserialize_i32() => visitor.visit_i32(self.number(true)?);
        deserialize_i64() => visitor.visit_i64(self.number(true)?);
        deserialize_i128() => visitor.visit_i128(self.number(true)?);
        deserialize_u8() => visitor.visit_u8(self.number(true)?);
        deserialize_u16() => visitor.visit_u16(self.number(true)?);
        deserialize_u32() => visitor.visit_u32(self.number(true)?);
        deserialize_u64() => visitor.visit_u64(self.number(true)?);
        deserialize_u128() => visitor.visit_u128(self.number(true)?);
        deserialize_f32() => visitor.visit_f32(self.float()?);
        deserialize_f64() => visitor.visit_f64(self.float()?);
        deserialize_newtype_struct(_) => visitor.visit_newtype_struct(self);
        deserialize_option()
            => if self.text.trim().is_empty() { visitor.visit_none() } else { visitor.visit_some(self) };
        deserialize_enum(_, _)
            => visitor.visit_enum(StrDeserializer::<Error>::new(self.text.trim())).map_err(|why| self.wrong(why));
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.text.trim().to_lowercase().as_str() {
            "true" | "yes" | "1" => visitor.visit_bool(true),
            "false" | "no" | "0" => visitor.visit_bool(false),
            _ => Err(self.wrong(format!("`{}` is not a boolean: expected true, false, yes, no, 1 or 0", self.text))),
        }
    }

    serde::forward_to_deserialize_any! {
        char str string bytes byte_buf unit unit_struct seq tuple tuple_struct map struct identifier ignored_any
    }
}
