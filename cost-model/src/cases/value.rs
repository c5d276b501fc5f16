//! Abstract values: the part of a Rust value that the rate analysis knows.

use std::hash::{Hash, Hasher};
use std::rc::Rc;
use suki_subset::code::Function;

/// The nesting depth up to which the cases of a stream are distinguished.
const CASE_DEPTH_MAX: usize = 6;

pub(super) type Name = Rc<str>;
/// Fields by name. Those of tuples are called `0`, `1` and so on, and a missing field is unknown.
pub(super) type Fields = Rc<[(Name, Value)]>;
/// Values, each with the number of its occurrences.
pub(super) type Bag = Vec<(Value, u32)>;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) enum Value {
    #[default]
    Unknown,
    /// Unknown data that a client has chosen.
    Request,
    /// Unknown data in the state of a `scan`, with the name of its type if that is known.
    State(Name),
    /// The ID or index of the member that runs the closure.
    OwnId,
    /// The variable of a loop over this many numbers, which may address members.
    Index(u32),
    /// The remainder of an unknown number, for this large divisor.
    Remainder(u64),
    Number(u64),
    Bool(bool),
    /// A variant, without the name of its enum.
    Variant(Name, Fields),
    /// A struct, or a tuple if the name is empty.
    Record(Name, Fields),
    /// An option or a collection with an unknown number of these items.
    Maybe(Rc<Value>),
    /// A collection or iterator with known items.
    List(Bag),
    /// A mutable vector, as an index into the buffers of an execution path.
    Buffer(usize),
    Closure(Callee),
}

/// A closure or a local function. It equals only itself.
#[derive(Clone, Debug)]
pub(crate) struct Callee(pub Rc<Function>);

impl PartialEq for Callee {
    fn eq(&self, other: &Self) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for Callee {}

impl Hash for Callee {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

pub(super) fn numbered(values: impl IntoIterator<Item = Value>) -> Fields {
    values.into_iter().enumerate().map(|(position, value)| (position.to_string().into(), value)).collect()
}

impl Value {
    pub fn tuple(values: impl IntoIterator<Item = Value>) -> Value {
        Value::Record("".into(), numbered(values))
    }

    pub fn option(value: Option<Value>) -> Value {
        Value::Variant(if value.is_some() { "Some" } else { "None" }.into(), numbered(value))
    }

    pub fn field(&self, name: &str) -> Value {
        match self {
            Value::Variant(_, fields) | Value::Record(_, fields) => {
                fields.iter().find(|(field, _)| **field == *name).map(|(_, value)| value.clone()).unwrap_or_default()
            }
            Value::Maybe(item) => (**item).clone(),
            Value::Request => Value::Request,
            _ => Value::Unknown,
        }
    }

    /// Returns the case of an element with this value: its variants and flags, and the other leaves for which `keeps` holds.
    pub fn case(&self, keeps: fn(&Value) -> bool) -> Value {
        self.pruned(CASE_DEPTH_MAX, keeps)
    }

    fn pruned(&self, depth: usize, keeps: fn(&Value) -> bool) -> Value {
        let known = |fields: &Fields| -> Fields {
            let all = fields.iter().map(|(name, value)| (name.clone(), value.pruned(depth - 1, keeps)));
            let mut known = Vec::from_iter(all.filter(|(_, value)| *value != Value::Unknown));
            known.sort_by(|one, other| one.0.cmp(&other.0));
            known.into()
        };
        match self {
            _ if depth == 0 => Value::Unknown,
            Value::Variant(name, fields) => Value::Variant(name.clone(), known(fields)),
            Value::Record(name, fields) => match known(fields) {
                fields if fields.is_empty() => Value::Unknown,
                fields => Value::Record(name.clone(), fields),
            },
            leaf if matches!(leaf, Value::Bool(_)) || keeps(leaf) => leaf.clone(),
            _ => Value::Unknown,
        }
    }

    /// Returns whether the value contains a variant whose name satisfies `test`.
    pub fn has_variant(&self, test: &dyn Fn(&str) -> bool) -> bool {
        match self {
            Value::Variant(name, _) if test(name) => true,
            Value::Variant(_, fields) | Value::Record(_, fields) => fields.iter().any(|(_, it)| it.has_variant(test)),
            _ => false,
        }
    }

    /// Returns whether one element could have both values.
    pub fn overlaps(&self, other: &Value) -> bool {
        match (self, other) {
            (Value::Bool(one), Value::Bool(other)) => one == other,
            (Value::Variant(one, _), Value::Variant(other, _)) if one != other => false,
            (Value::Variant(_, fields) | Value::Record(_, fields), _) => {
                fields.iter().all(|(name, value)| value.overlaps(&other.field(name)))
            }
            _ => true,
        }
    }
}
