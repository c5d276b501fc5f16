//! The fields of its argument that a closure's result consists of.

use crate::Key;
use suki_subset::Value as Symbolic;

/// The value of an expression, in terms of the fields of a closure's argument.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Value {
    /// A field of the closure's argument, as a path of names, outermost first.
    Field(Vec<String>),
    /// A tuple.
    Tuple(Vec<Value>),
    /// A struct literal or an enum variant, by the last segment of its path; tuple fields are `0`, `1`, ..
    Made {
        /// The constructor: `Vote`, `Some`.
        name: String,
        /// Its fields.
        fields: Vec<(String, Value)>,
    },
    /// A value that the analysis cannot determine. It never guesses.
    Unknown,
}

impl From<&Symbolic> for Value {
    /// Keeps the parts of a symbolic value that are copies of fields.
    fn from(value: &Symbolic) -> Self {
        match value {
            Symbolic::Tuple(items) => Value::Tuple(items.iter().map(Value::from).collect()),
            Symbolic::Made(path, fields) => Value::Made {
                name: path.rsplit("::").next().unwrap_or(path).into(),
                fields: fields.iter().map(|(name, field)| (name.clone(), field.into())).collect(),
            },
            other => match super::tables::fields(other) {
                Some(Key::Path(path)) => Value::Field(path),
                _ => Value::Unknown,
            },
        }
    }
}

impl Value {
    /// Converts the value for the subset's evaluator.
    pub(super) fn symbolic(&self) -> Symbolic {
        match self {
            Value::Field(path) => path.iter().fold(Symbolic::Element, |value, name| value.field(name)),
            Value::Tuple(items) => Symbolic::Tuple(items.iter().map(Value::symbolic).collect()),
            Value::Made { name, fields } => Symbolic::Made(
                if name == "Some" || name == "None" { format!("Option::{name}") } else { name.clone() },
                fields.iter().map(|(name, field)| (name.clone(), field.symbolic())).collect(),
            ),
            Value::Unknown => super::keys::unknown(),
        }
    }

    /// Returns the whole argument.
    pub fn argument() -> Value {
        Value::Field(Vec::new())
    }

    /// Returns the field called `name`.
    pub fn field(&self, name: &str) -> Value {
        self.at(&[name])
    }

    /// Returns the value at a path of fields.
    pub fn at(&self, path: &[impl AsRef<str>]) -> Value {
        let Some((name, rest)) = path.split_first() else { return self.clone() };
        let part = match self {
            Value::Field(own) => {
                let names = path.iter().map(|name| name.as_ref().to_string());
                return Value::Field(own.iter().cloned().chain(names).collect());
            }
            Value::Tuple(items) => name.as_ref().parse::<usize>().ok().and_then(|index| items.get(index)),
            Value::Made { fields, .. } => {
                fields.iter().find(|(field, _)| field == name.as_ref()).map(|(_, value)| value)
            }
            Value::Unknown => None,
        };
        part.map_or(Value::Unknown, |part| part.at(rest))
    }

    /// Substitutes `value` for the argument. Returns `None` unless this is a field or a tuple of fields, and all of them are known.
    pub(crate) fn of(&self, value: &Value) -> Option<Value> {
        match self {
            Value::Field(path) => Some(value.at(path)).filter(|part| *part != Value::Unknown),
            Value::Tuple(items) => items.iter().map(|item| item.of(value)).collect::<Option<_>>().map(Value::Tuple),
            Value::Made { .. } | Value::Unknown => None,
        }
    }

    /// Returns the structure that two alternative values have in common. The fields in which they differ are unknown.
    pub fn or(self, other: Value) -> Value {
        match (self, other) {
            (a, b) if a == b => a,
            (Value::Tuple(a), Value::Tuple(b)) if a.len() == b.len() => {
                Value::Tuple(a.into_iter().zip(b).map(|(a, b)| a.or(b)).collect())
            }
            (Value::Made { name, fields: a }, Value::Made { name: other, fields: b })
                if name == other && a.len() == b.len() && a.iter().zip(&b).all(|((x, _), (y, _))| x == y) =>
            {
                let fields = a.into_iter().zip(b).map(|((field, a), (_, b))| (field, a.or(b))).collect();
                Value::Made { name, fields }
            }
            _ => Value::Unknown,
        }
    }

    /// Returns the key that computes this value, or `None` unless it consists only of fields and tuples.
    pub(crate) fn to_key(&self) -> Option<Key> {
        match self {
            Value::Field(path) => Some(Key::Path(path.clone())),
            Value::Tuple(items) => items.iter().map(Value::to_key).collect::<Option<Vec<_>>>().map(Key::Tuple),
            Value::Made { .. } | Value::Unknown => None,
        }
    }
}
