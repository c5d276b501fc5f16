//! Converts Rust types to values.

use super::{Value, ValueError};
use crate::{ser_compounds, ser_methods};
use serde::ser::{Serialize, SerializeMap, Serializer};

/// Converts a serializable value.
///
/// # Errors
/// Those of the type's serialization.
pub fn to_value<T: Serialize + ?Sized>(value: &T) -> Result<Value, ValueError> {
    value.serialize(Writer)
}

struct Writer;

/// Components collected so far.
struct Items {
    variant: Option<(u32, &'static str)>,
    items: Vec<Value>,
}

/// Fields collected so far.
struct Fields {
    variant: Option<(u32, &'static str)>,
    name: &'static str,
    fields: Vec<(&'static str, Value)>,
}

/// Entries collected so far.
struct Entries {
    key: Option<Value>,
    entries: Vec<(Value, Value)>,
}

fn wrapped(variant: Option<(u32, &'static str)>, value: Value) -> Value {
    match variant {
        Some((index, name)) => Value::Variant(index, name, Box::new(value)),
        None => value,
    }
}

impl Items {
    fn new(variant: Option<(u32, &'static str)>) -> Self {
        Items { variant, items: Vec::new() }
    }

    fn push<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), ValueError> {
        self.items.push(to_value(value)?);
        Ok(())
    }
}

impl Fields {
    fn push<T: Serialize + ?Sized>(&mut self, name: &'static str, value: &T) -> Result<(), ValueError> {
        self.fields.push((name, to_value(value)?));
        Ok(())
    }
}

impl Serializer for Writer {
    type Ok = Value;
    type Error = ValueError;
    type SerializeSeq = Items;
    type SerializeTuple = Items;
    type SerializeTupleStruct = Items;
    type SerializeTupleVariant = Items;
    type SerializeMap = Entries;
    type SerializeStruct = Fields;
    type SerializeStructVariant = Fields;

    ser_methods! {
        self;
        serialize_bool(x) => Ok(Value::Bool(x));
        serialize_i8(x) | serialize_i16(x) | serialize_i32(x) | serialize_i64(x) => Ok(Value::Signed(x.into()));
        serialize_i128(x) => Ok(Value::Signed(x));
        serialize_u8(x) | serialize_u16(x) | serialize_u32(x) | serialize_u64(x) => Ok(Value::Unsigned(x.into()));
        serialize_u128(x) => Ok(Value::Unsigned(x));
        serialize_f32(x) => Ok(Value::Float(f64::from(x).to_bits()));
        serialize_f64(x) => Ok(Value::Float(x.to_bits()));
        serialize_char(x) => Ok(Value::Char(x));
        serialize_str(x) => Ok(Value::Text(x.to_string()));
        serialize_bytes(x) => Ok(Value::Bytes(x.to_vec()));
        serialize_none() => Ok(Value::Option(None));
        serialize_some(value) => Ok(Value::Option(Some(Box::new(to_value(value)?))));
        serialize_unit() | serialize_unit_struct(_) => Ok(Value::Unit);
        serialize_unit_variant(_, index, name) => Ok(wrapped(Some((index, name)), Value::Unit));
        serialize_newtype_struct(_, value) => to_value(value);
        serialize_newtype_variant(_, index, name, value) => Ok(wrapped(Some((index, name)), to_value(value)?));
        serialize_seq(_) | serialize_tuple(_) | serialize_tuple_struct(_, _) => Ok(Items::new(None));
        serialize_tuple_variant(_, index, name, _) => Ok(Items::new(Some((index, name))));
        serialize_map(_) => Ok(Entries { key: None, entries: Vec::new() });
        serialize_struct(name, _) => Ok(Fields { variant: None, name, fields: Vec::new() });
        serialize_struct_variant(_, at, name, _) => Ok(Fields { variant: Some((at, name)), name, fields: Vec::new() });
    }
}

ser_compounds! {
    impl for Items => Result<Value, ValueError>;
    end(self) => Ok(wrapped(self.variant, Value::Sequence(self.items)));
    SerializeSeq(item) | SerializeTuple(item) | SerializeTupleStruct(item) | SerializeTupleVariant(item)
        => self.push(item);
}

ser_compounds! {
    impl for Fields => Result<Value, ValueError>;
    end(self) => Ok(wrapped(self.variant, Value::Record(self.name, self.fields)));
    SerializeStruct(name, value) | SerializeStructVariant(name, value) => self.push(name, value);
}

impl SerializeMap for Entries {
    type Ok = Value;
    type Error = ValueError;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), ValueError> {
        self.key = Some(to_value(key)?);
        Ok(())
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), ValueError> {
        let key = self.key.take().ok_or_else(|| ValueError::new("a map value has no key"))?;
        self.entries.push((key, to_value(value)?));
        Ok(())
    }

    fn end(self) -> Result<Value, ValueError> {
        Ok(Value::Map(self.entries))
    }
}
