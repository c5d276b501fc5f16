//! Values in messages.

use super::{Value, to_value};
use serde::Serialize;
use std::fmt::{self, Debug};

/// Formats a [`Value`] as `Debug` would format the Rust value that it stands for.
#[derive(PartialEq, PartialOrd)]
pub struct Shown<'a>(pub &'a Value);

impl Shown<'_> {
    /// Formats a value whose type is known only through serde.
    pub fn text<T: Serialize + ?Sized>(value: &T) -> String {
        to_value(value).map_or_else(|_| "?".into(), |value| format!("{:?}", Shown(&value)))
    }
}

impl Debug for Shown<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Value::Unit => f.write_str("()"),
            Value::Bool(value) => value.fmt(f),
            Value::Unsigned(value) => value.fmt(f),
            Value::Signed(value) => value.fmt(f),
            Value::Float(bits) => f64::from_bits(*bits).fmt(f),
            Value::Char(value) => value.fmt(f),
            Value::Text(value) => value.fmt(f),
            Value::Bytes(value) => value.fmt(f),
            Value::Option(value) => value.as_deref().map(Shown).fmt(f),
            Value::Sequence(items) => f.debug_list().entries(items.iter().map(Shown)).finish(),
            Value::Map(pairs) => {
                f.debug_map().entries(pairs.iter().map(|(key, value)| (Shown(key), Shown(value)))).finish()
            }
            Value::Record(name, fields) => {
                let mut record = f.debug_struct(name);
                fields.iter().fold(&mut record, |record, (name, value)| record.field(name, &Shown(value))).finish()
            }
            Value::Variant(_, name, value) if **value == Value::Unit => f.write_str(name),
            Value::Variant(_, name, value) => f.debug_tuple(name).field(&Shown(value)).finish(),
        }
    }
}
