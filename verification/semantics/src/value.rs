//! Untyped values: arguments and results of closures.

use std::fmt::{self, Display as _};

/// A value as serde serializes it. Numbers of the same signedness have one form, whatever their width.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Value {
    /// `()`, and structs without fields.
    Unit,
    /// A truth value.
    Bool(bool),
    /// A number of an unsigned type.
    Unsigned(u128),
    /// A number of a signed type.
    Signed(i128),
    /// The bits of a floating-point number, as `f64`.
    Float(u64),
    /// A character.
    Char(char),
    /// A text.
    Text(String),
    /// Bytes.
    Bytes(Vec<u8>),
    /// `None`, or `Some` of a value.
    Option(Option<Box<Value>>),
    /// A tuple, an array, a list or a set.
    Sequence(Vec<Value>),
    /// A map: pairs in its own order.
    Map(Vec<(Value, Value)>),
    /// A struct: its name, and its fields with theirs.
    Record(String, Vec<(String, Value)>),
    /// A variant of an enum: its position, its name, and what it holds.
    Variant(u32, String, Box<Value>),
}

impl Value {
    /// An unsigned number.
    pub fn number(n: u64) -> Value {
        Value::Unsigned(n.into())
    }

    /// A pair.
    pub fn pair(first: Value, second: Value) -> Value {
        Value::Sequence(vec![first, second])
    }

    /// `Some` of a value.
    pub fn some(value: Value) -> Value {
        Value::Option(Some(Box::new(value)))
    }

    /// The value as a `u64`, if it is an unsigned number that fits.
    pub fn as_number(&self) -> Option<u64> {
        match self {
            Value::Unsigned(n) => u64::try_from(*n).ok(),
            _ => None,
        }
    }

    /// The components of a tuple or list; empty for other values.
    pub fn items(&self) -> &[Value] {
        match self {
            Value::Sequence(items) => items,
            _ => &[],
        }
    }
}

/// Items shown of a long list in the short form.
const SHORT_LIST: usize = 3;

fn list<T>(
    f: &mut fmt::Formatter<'_>,
    items: &[T],
    one: impl Fn(&mut fmt::Formatter<'_>, &T) -> fmt::Result,
) -> fmt::Result {
    for (position, item) in items.iter().enumerate() {
        if position > 0 {
            f.write_str(", ")?;
        }
        if f.alternate() && position == SHORT_LIST && items.len() > 2 * SHORT_LIST {
            return f.write_str("…");
        }
        one(f, item)?;
    }
    Ok(())
}

fn record(f: &mut fmt::Formatter<'_>, name: &str, fields: &[(String, Value)]) -> fmt::Result {
    write!(f, "{name} {{ ")?;
    // Structs are always shown in full.
    for (position, (name, value)) in fields.iter().enumerate() {
        write!(f, "{}{name}: ", if position > 0 { ", " } else { "" })?;
        value.fmt(f)?;
    }
    f.write_str(" }")
}

/// Rust syntax without types; `{:#}` abbreviates long lists.
impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Unit => f.write_str("()"),
            Value::Bool(x) => write!(f, "{x}"),
            Value::Unsigned(x) => write!(f, "{x}"),
            Value::Signed(x) => write!(f, "{x}"),
            Value::Float(bits) => write!(f, "{:?}", f64::from_bits(*bits)),
            Value::Char(x) => write!(f, "{x:?}"),
            Value::Text(x) => write!(f, "{x:?}"),
            Value::Bytes(x) => write!(f, "{x:?}"),
            Value::Option(None) => f.write_str("None"),
            Value::Option(Some(x)) => {
                f.write_str("Some(")?;
                x.fmt(f)?;
                f.write_str(")")
            }
            Value::Sequence(items) => {
                f.write_str("(")?;
                list(f, items, |f, item| item.fmt(f))?;
                f.write_str(")")
            }
            Value::Map(entries) => {
                f.write_str("{")?;
                list(f, entries, |f, (key, value)| {
                    key.fmt(f)?;
                    f.write_str(": ")?;
                    value.fmt(f)
                })?;
                f.write_str("}")
            }
            Value::Record(name, fields) => record(f, name, fields),
            Value::Variant(_, name, held) if **held == Value::Unit => f.write_str(name),
            Value::Variant(_, name, held) => match &**held {
                items @ Value::Sequence(_) => {
                    f.write_str(name)?;
                    items.fmt(f)
                }
                // The fields of a struct variant are a record with the name of the variant.
                Value::Record(inner, fields) if inner == name => record(f, name, fields),
                one => {
                    write!(f, "{name}(")?;
                    one.fmt(f)?;
                    f.write_str(")")
                }
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_read_like_rust() {
        let fields = vec![("id".to_string(), Value::number(7)), ("key".to_string(), Value::some(Value::Bool(true)))];
        let record = Value::Record("Vote".into(), fields.clone());
        assert_eq!(record.to_string(), "Vote { id: 7, key: Some(true) }");
        let variant = Value::Variant(1, "Vote".into(), Box::new(Value::Record("Vote".into(), fields)));
        assert_eq!(variant.to_string(), "Vote { id: 7, key: Some(true) }");
        let wrapper = Value::Variant(0, "Commit".into(), Box::new(record));
        assert_eq!(wrapper.to_string(), "Commit(Vote { id: 7, key: Some(true) })");
        let map = Value::Map(vec![(Value::Char('a'), Value::pair(Value::Unit, Value::Signed(-1)))]);
        assert_eq!(map.to_string(), "{'a': ((), -1)}");
        let many = Value::some(Value::pair(Value::Unit, Value::Sequence((0..9).map(Value::number).collect())));
        assert_eq!(many.to_string(), "Some(((), (0, 1, 2, 3, 4, 5, 6, 7, 8)))");
        assert_eq!(format!("{many:#}"), "Some(((), (0, 1, 2, …)))");
    }
}
