//! Rows and their columns as elements: what a type asks for says what becomes of a value.

use super::times;
use crate::{listed, plain};
use ::parquet::basic::{LogicalType, TimeUnit};
use ::parquet::data_type::Decimal;
use ::parquet::record::{Field, Row};
use ::parquet::schema::types::Type;
use serde::de::value::{Error, MapDeserializer, SeqDeserializer, StrDeserializer};
use serde::de::{DeserializeOwned, Deserializer, Error as _, IntoDeserializer, Visitor};
use std::borrow::Cow;
use suki_runtime::de_methods;

/// From 2^53 on, a double may be the rounded form of another integer.
const EXACT_MAX: f64 = (1u64 << 53) as f64;

/// The element in a row.
///
/// # Errors
/// Which column is wrong, and why.
pub fn element<T: DeserializeOwned>(row: Row, schema: &Type) -> Result<T, Error> {
    let field = Field::Group(row);
    T::deserialize(Value { field: &field, schema: Some(schema) }).map_err(|error| {
        let why = error.to_string();
        match (why.strip_prefix("missing field "), &field) {
            (Some(missing), Field::Group(row)) => {
                let names = listed(row.get_column_iter().map(|(name, _)| name.as_str()));
                Error::custom(format!("no column is named {missing}; the columns are {names}"))
            }
            _ => error,
        }
    })
}

/// A value with its place in the schema.
#[derive(Clone, Copy)]
struct Value<'r> {
    field: &'r Field,
    schema: Option<&'r Type>,
}

impl<'r> Value<'r> {
    fn logical(self) -> Option<&'r LogicalType> {
        self.schema.and_then(|schema| schema.get_basic_info().logical_type_ref())
    }

    /// The part of the schema below this value that `choose` names.
    fn below(
        self,
        choose: impl FnOnce(&'r [std::sync::Arc<Type>]) -> Option<&'r std::sync::Arc<Type>>,
    ) -> Option<&'r Type> {
        self.schema
            .filter(|schema| schema.is_group())
            .and_then(|schema| choose(schema.get_fields()))
            .map(|found| &**found)
    }

    /// The columns of a group, with their names.
    fn columns(self, row: &'r Row) -> impl Iterator<Item = (&'r str, Value<'r>)> {
        row.get_column_iter().map(move |(name, field)| {
            let schema = self.below(|fields| fields.iter().find(|field| field.name() == name));
            (name.as_str(), Value { field, schema })
        })
    }

    /// The columns `0`, `1` and so on of a tuple, in this order; none where others are there.
    fn tuple(self) -> Option<Vec<Value<'r>>> {
        let Field::Group(row) = self.field else { return None };
        let find = |at: usize| self.columns(row).find(|(name, _)| *name == at.to_string()).map(|(_, value)| value);
        (0..row.len()).map(find).collect::<Option<Vec<_>>>().filter(|columns| !columns.is_empty())
    }

    /// An element that is no struct or tuple is in one column `0`.
    fn alone(self) -> Value<'r> {
        match self.tuple().as_deref() {
            Some([one]) => *one,
            _ => self,
        }
    }

    fn items(self, items: &'r [Field]) -> impl Iterator<Item = Value<'r>> {
        let schema = self.below(|fields| match fields.first() {
            // A list has a group between it and its elements.
            Some(group) if group.is_group() && group.get_fields().len() == 1 => group.get_fields().first(),
            other => other,
        });
        items.iter().map(move |field| Value { field, schema })
    }

    /// What is written as text: texts, times, decimals.
    fn text(self) -> Result<Option<Cow<'r, str>>, Error> {
        if let Some(nanoseconds) = self.int96() {
            return Ok(Some(times::int96_text(nanoseconds)?.into()));
        }
        let text = match self.field {
            Field::Str(text) => return Ok(Some(text.into())),
            Field::Bytes(bytes) if self.logical() == Some(&LogicalType::Uuid) => uuid(bytes.data()),
            // Older programs do not say that their bytes are text.
            Field::Bytes(bytes) => match std::str::from_utf8(bytes.data()) {
                Ok(text) => return Ok(Some(text.into())),
                Err(_) => return Err(Error::custom("the bytes are not valid UTF-8: read them as a `Vec<u8>`")),
            },
            Field::Decimal(decimal) => decimal_text(decimal)?,
            other => match times::text(other, self.nanoseconds()).transpose()? {
                Some(text) => text,
                None => return Ok(None),
            },
        };
        Ok(Some(text.into()))
    }

    fn int96(self) -> Option<i128> {
        times::int96(self.field, self.schema?)
    }

    /// Parses the value of a partition column, which is text from the name of a folder and has no type of its own.
    fn partition<T: std::str::FromStr>(self) -> Option<T> {
        match (self.field, self.schema) {
            (Field::Str(text), None) => text.to_lowercase().parse().ok(),
            _ => None,
        }
    }

    fn nanoseconds(self) -> Option<times::Micros> {
        match self.logical()? {
            LogicalType::Timestamp(time) if time.unit == TimeUnit::NANOS => Some(Field::TimestampMicros),
            LogicalType::Time(time) if time.unit == TimeUnit::NANOS => Some(Field::TimeMicros),
            _ => None,
        }
    }

    fn fields<'de, V: Visitor<'de>>(self, row: &'r Row, visitor: V) -> Result<V::Value, Error> {
        let columns = self.columns(row).map(|(name, value)| (name, Column { name, value }));
        visitor.visit_map(MapDeserializer::<_, Error>::new(columns))
    }

    /// JSON in a text: maps, and enums with fields, are written so.
    fn json(self) -> Option<serde_json::Value> {
        match self.field {
            Field::Str(text) if text.starts_with('{') => serde_json::from_str(text).ok(),
            _ => None,
        }
    }

    fn visit_integer<'de, V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let value = self.alone();
        let whole = match value.field {
            Field::Decimal(decimal) => {
                let text = decimal_text(decimal)?;
                let whole = text.split_once('.').map_or(text.as_str(), |(whole, decimals)| {
                    if decimals.bytes().all(|digit| digit == b'0') { whole } else { "" }
                });
                whole.parse::<i128>().map_err(|_| Error::custom(format!("`{text}` is not an integer")))?
            }
            // Too large for JSON, and written as text.
            Field::Str(text) => match text.parse::<i128>() {
                Ok(whole) => whole,
                Err(_) => return value.deserialize_any(visitor),
            },
            // pandas saves a column of integers as doubles if it has nulls.
            Field::Double(number) if number.fract() == 0.0 && number.abs() < EXACT_MAX => *number as i128,
            field => match times::nanoseconds(field).or_else(|| value.int96()) {
                Some(nanoseconds) => nanoseconds,
                None => return value.deserialize_any(visitor),
            },
        };
        match i64::try_from(whole) {
            Ok(whole) => visitor.visit_i64(whole),
            Err(_) => visitor.visit_i128(whole),
        }
    }

    fn visit_float<'de, V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let value = self.alone();
        if let Some(number) = value.partition() {
            return visitor.visit_f64(number);
        }
        let Field::Decimal(decimal) = value.field else { return value.deserialize_any(visitor) };
        visitor.visit_f64(decimal_text(decimal)?.parse().map_err(Error::custom)?)
    }

    fn visit_string<'de, V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let value = self.alone();
        match value.text()? {
            Some(text) => visitor.visit_str(&text),
            None => value.deserialize_any(visitor),
        }
    }
}

/// A decimal with all its digits.
fn decimal_text(decimal: &Decimal) -> Result<String, Error> {
    const BYTES: usize = size_of::<i128>();
    let data = decimal.data();
    let is_negative = data.first().is_some_and(|first| *first > 127);
    let sign = if is_negative { 0xff } else { 0 };
    let (more, last) = data.split_at(data.len().saturating_sub(BYTES));
    if more.iter().any(|byte| *byte != sign) {
        return Err(Error::custom("a decimal has more than 38 digits"));
    }
    let mut bytes = [sign; BYTES];
    bytes[BYTES - last.len()..].copy_from_slice(last);
    let whole = i128::from_be_bytes(bytes);
    let scale = usize::try_from(decimal.scale()).unwrap_or_default();
    let digits = format!("{:0>width$}", whole.unsigned_abs(), width = scale + 1);
    let (before, after) = digits.split_at(digits.len() - scale);
    let point = if after.is_empty() { "" } else { "." };
    Ok(format!("{}{before}{point}{after}", if is_negative { "-" } else { "" }))
}

fn uuid(bytes: &[u8]) -> String {
    let part = |range: std::ops::Range<usize>| -> String {
        bytes.get(range).unwrap_or_default().iter().map(|byte| format!("{byte:02x}")).collect()
    };
    [part(0..4), part(4..6), part(6..8), part(8..10), part(10..16)].join("-")
}

impl<'de> IntoDeserializer<'de, Error> for Value<'_> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

impl<'de> Deserializer<'de> for Value<'_> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.field {
            Field::Null => visitor.visit_unit(),
            Field::Bool(value) => visitor.visit_bool(*value),
            Field::Byte(value) => visitor.visit_i8(*value),
            Field::Short(value) => visitor.visit_i16(*value),
            Field::Int(value) => visitor.visit_i32(*value),
            Field::Long(value) => visitor.visit_i64(*value),
            Field::UByte(value) => visitor.visit_u8(*value),
            Field::UShort(value) => visitor.visit_u16(*value),
            Field::UInt(value) => visitor.visit_u32(*value),
            Field::ULong(value) => visitor.visit_u64(*value),
            Field::Float16(value) => visitor.visit_f32(f32::from(*value)),
            Field::Float(value) => visitor.visit_f32(*value),
            Field::Double(value) => visitor.visit_f64(*value),
            Field::Bytes(_) if self.int96().is_some() => visitor.visit_str(&self.text()?.unwrap_or_default()),
            Field::Bytes(bytes) => visitor.visit_bytes(bytes.data()),
            Field::Group(row) => match self.tuple() {
                Some(columns) => SeqDeserializer::new(columns.into_iter()).deserialize_any(visitor),
                None => self.fields(row, visitor),
            },
            Field::ListInternal(list) => SeqDeserializer::new(self.items(list.elements())).deserialize_any(visitor),
            Field::MapInternal(map) => {
                let group = self.below(<[_]>::first);
                let part = |at: usize, field| Value {
                    field,
                    schema: group
                        .filter(|group| group.is_group())
                        .and_then(|group| Some(&**group.get_fields().get(at)?)),
                };
                let entries = map.entries().iter().map(|(key, value)| (part(0, key), part(1, value)));
                visitor.visit_map(MapDeserializer::<_, Error>::new(entries))
            }
            Field::Str(_)
            | Field::Decimal(_)
            | Field::Date(_)
            | Field::TimeMillis(_)
            | Field::TimeMicros(_)
            | Field::TimestampMillis(_)
            | Field::TimestampMicros(_) => visitor.visit_str(&self.text()?.unwrap_or_default()),
        }
    }

    de_methods! {
        self, visitor;
        deserialize_i8() | deserialize_i16() | deserialize_i32() | deserialize_i64() | deserialize_i128()
            | deserialize_u8() | deserialize_u16() | deserialize_u32() | deserialize_u64() | deserialize_u128()
            => self.visit_integer(visitor);
        deserialize_f32() | deserialize_f64() => self.visit_float(visitor);
        deserialize_char() | deserialize_str() | deserialize_string() | deserialize_identifier()
            => self.visit_string(visitor);
        deserialize_tuple_struct(_, count) => self.deserialize_tuple(count, visitor);
        deserialize_newtype_struct(_) => visitor.visit_newtype_struct(self);
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.partition() {
            Some(value) => visitor.visit_bool(value),
            None => self.alone().deserialize_any(visitor),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.alone().field {
            Field::Null => visitor.visit_none(),
            _ => visitor.visit_some(self),
        }
    }

    /// Bytes are a list of them.
    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let alone = self.alone();
        match alone.field {
            Field::Bytes(bytes) => SeqDeserializer::new(bytes.data().iter().copied()).deserialize_any(visitor),
            Field::ListInternal(_) => alone.deserialize_any(visitor),
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Error> {
        match (self.field, self.tuple()) {
            (_, Some(columns)) if columns.len() > 1 => {
                SeqDeserializer::new(columns.into_iter()).deserialize_any(visitor)
            }
            (Field::Group(row), None) => {
                let names = listed(row.get_column_iter().map(|(name, _)| name.as_str()));
                Err(Error::custom(format!(
                    "a tuple needs columns named `0`, `1` and so on, but the columns are {names}. Use a struct with these fields"
                )))
            }
            _ => self.deserialize_seq(visitor),
        }
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let value = self.alone();
        match value.json() {
            Some(json) => json.deserialize_map(visitor).map_err(Error::custom),
            None => value.deserialize_any(visitor),
        }
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let value = self.alone();
        if let Some(json) = value.json() {
            return json.deserialize_enum(name, variants, visitor).map_err(Error::custom);
        }
        match value.text()? {
            Some(variant) => visitor.visit_enum(StrDeserializer::new(&variant)),
            None => value.deserialize_any(visitor),
        }
    }

    /// Columns are called like the fields: exactly, or but for capitals and signs.
    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let (Field::Group(row), None) = (self.field, self.tuple()) else { return self.deserialize_any(visitor) };
        let has_column = |field: &str| row.get_column_iter().any(|(name, _)| name == field);
        let missing: Vec<&str> = fields.iter().copied().filter(|field| !has_column(field)).collect();
        let columns = self.columns(row).map(|(name, value)| {
            let alike = || missing.iter().copied().find(|field| plain(field) == plain(name));
            let field = if missing.is_empty() || fields.contains(&name) { None } else { alike() };
            (field.unwrap_or(name), Column { name, value })
        });
        visitor.visit_map(MapDeserializer::<_, Error>::new(columns))
    }

    serde::forward_to_deserialize_any! { bytes byte_buf unit unit_struct ignored_any }
}

/// A value whose errors say where it is.
struct Column<'r> {
    name: &'r str,
    value: Value<'r>,
}

impl<'de> IntoDeserializer<'de, Error> for Column<'_> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

macro_rules! named {
    ($($method:ident($($argument:ident: $type:ty),*))*) => { $(
        fn $method<V: Visitor<'de>>(self, $($argument: $type,)* visitor: V) -> Result<V::Value, Error> {
            let found = self.value.$method($($argument,)* visitor);
            found.map_err(|error| match self.value.field {
                Field::Null => {
                    Error::custom(format!("column `{}`: it is empty; use `Option<..>` to allow empty values", self.name))
                }
                _ => Error::custom(format!("column `{}`: {error}", self.name)),
            })
        }
    )* };
}

impl<'de> Deserializer<'de> for Column<'_> {
    type Error = Error;

    named! {
        deserialize_any() deserialize_bool() deserialize_i8() deserialize_i16() deserialize_i32() deserialize_i64()
        deserialize_i128() deserialize_u8() deserialize_u16() deserialize_u32() deserialize_u64() deserialize_u128()
        deserialize_f32() deserialize_f64() deserialize_char() deserialize_str() deserialize_string() deserialize_bytes()
        deserialize_byte_buf() deserialize_option() deserialize_unit() deserialize_unit_struct(name: &'static str)
        deserialize_newtype_struct(name: &'static str) deserialize_seq() deserialize_tuple(count: usize)
        deserialize_tuple_struct(name: &'static str, count: usize) deserialize_map()
        deserialize_struct(name: &'static str, fields: &'static [&'static str])
        deserialize_enum(name: &'static str, variants: &'static [&'static str]) deserialize_identifier()
        deserialize_ignored_any()
    }
}
