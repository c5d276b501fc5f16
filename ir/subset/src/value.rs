//! Symbolic values: functions of one stream element, in a normal form.
//!
//! References and clones are omitted, because keys are compared by value. Two known values that are equal as trees are the same
//! function. The constructors simplify, so values are built only through them.

use crate::types::Type;
use crate::unknown::{self, Unknown};
use std::rc::Rc;

pub(crate) const SOME: &str = "Option::Some";
pub(crate) const NONE: &str = "Option::None";

/// A function of the element.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    /// The element itself.
    Element,
    /// A field of a struct or tuple.
    Field(Box<Value>, String),
    /// A field of an enum value, with the variant and the field's name. It is defined only for values of that variant.
    Payload(Box<Value>, String, String),
    /// The test whether an enum value is of a variant.
    Is(Box<Value>, String),
    /// A tuple.
    Tuple(Vec<Value>),
    /// A struct, or a variant named `Enum::Variant`, with its fields sorted by name.
    Made(String, Vec<(String, Value)>),
    /// A deterministic operation with its result type. Literals and constants have no operands.
    Operation(String, Type, Vec<Value>),
    /// A condition with the values of both branches.
    If(Box<[Value; 3]>),
    /// The value of code that is never completed.
    Never,
    /// A value that may be anything.
    Unknown(Rc<Unknown>),
}

impl From<Unknown> for Value {
    fn from(unknown: Unknown) -> Self {
        Value::Unknown(Rc::new(unknown))
    }
}

impl Value {
    /// Builds a constant condition.
    pub fn boolean(is_true: bool) -> Value {
        Value::Operation(is_true.to_string(), Type::Bool, Vec::new())
    }

    pub(crate) fn as_boolean(&self) -> Option<bool> {
        match self {
            Value::Operation(text, Type::Bool, none) if none.is_empty() => text.parse().ok(),
            _ => None,
        }
    }

    /// Returns the spelling of a literal or the name of a constant, also behind casts.
    pub(crate) fn as_constant(&self) -> Option<&str> {
        match self {
            Value::Operation(text, _, none) if none.is_empty() && !text.ends_with("()") && !text.contains("::") => {
                Some(text)
            }
            Value::Operation(cast, _, operand) if cast == "as" => operand[0].as_constant(),
            _ => None,
        }
    }

    /// Builds a tuple.
    pub fn tuple(items: Vec<Value>) -> Value {
        if items.contains(&Value::Never) { Value::Never } else { Value::Tuple(items) }
    }

    pub(crate) fn made(name: &str, mut fields: Vec<(String, Value)>) -> Value {
        fields.sort_by(|a, b| a.0.cmp(&b.0));
        if fields.iter().any(|(_, value)| *value == Value::Never) {
            Value::Never
        } else {
            Value::Made(name.into(), fields)
        }
    }

    pub(crate) fn some(self) -> Value {
        Value::made(SOME, vec![("0".into(), self)])
    }

    pub(crate) fn operation(name: &str, ty: &Type, operands: Vec<Value>) -> Value {
        if operands.contains(&Value::Never) {
            Value::Never
        } else {
            Value::Operation(name.into(), ty.owned(), operands)
        }
    }

    /// Builds `if self { then } else { otherwise }`. Tuples and constructors that both branches share move outside.
    pub(crate) fn select(&self, then: Value, otherwise: Value) -> Value {
        match (self.as_boolean(), then, otherwise) {
            _ if *self == Value::Never => Value::Never,
            (Some(true), value, _) | (Some(false), _, value) => value,
            (None, Value::Never, value) | (None, value, Value::Never) => value,
            (None, a, b) if a == b => a,
            (None, a, b) if a.as_boolean() == Some(true) && b.as_boolean() == Some(false) => self.clone(),
            (None, Value::Tuple(a), Value::Tuple(b)) if a.len() == b.len() => {
                Value::Tuple(a.into_iter().zip(b).map(|(a, b)| self.select(a, b)).collect())
            }
            (None, Value::Made(name, a), Value::Made(other, b)) if name == other && a.len() == b.len() => {
                let fields = a.into_iter().zip(b).map(|((field, a), (_, b))| (field, self.select(a, b)));
                Value::Made(name, fields.collect())
            }
            (None, a, b) => Value::If(Box::new([self.clone(), a, b])),
        }
    }

    pub(crate) fn and(&self, other: Value) -> Value {
        self.select(other, Value::boolean(false))
    }

    pub(crate) fn or(&self, other: Value) -> Value {
        self.select(Value::boolean(true), other)
    }

    /// Applies a projection to each branch of a value.
    fn project(&self, projection: &dyn Fn(&Value) -> Value) -> Value {
        match self {
            Value::If(parts) => parts[0].select(parts[1].project(projection), parts[2].project(projection)),
            Value::Never | Value::Unknown(_) => self.clone(),
            other => projection(other),
        }
    }

    /// Returns the field `name`; tuple fields are called `0`, `1` and so on.
    pub fn field(&self, name: &str) -> Value {
        self.project(&|value| match value {
            Value::Tuple(_) | Value::Made(..) => value.component(name),
            other => Value::Field(Box::new(other.clone()), name.into()),
        })
    }

    pub(crate) fn payload(&self, variant: &str, name: &str) -> Value {
        self.project(&|value| match value {
            Value::Made(own, _) if own == variant => value.component(name),
            Value::Made(..) => Value::Never,
            other => Value::Payload(Box::new(other.clone()), variant.into(), name.into()),
        })
    }

    /// Returns the content of an `Option`, for the elements for which it is `Some`.
    pub fn if_some(&self) -> Value {
        self.payload(SOME, "0")
    }

    pub(crate) fn is(&self, variant: &str) -> Value {
        self.project(&|value| match value {
            Value::Made(own, _) => Value::boolean(own == variant),
            other => Value::Is(Box::new(other.clone()), variant.into()),
        })
    }

    fn component(&self, name: &str) -> Value {
        let found = match self {
            Value::Tuple(items) => name.parse().ok().and_then(|index: usize| items.get(index)),
            Value::Made(_, fields) => fields.iter().find(|(field, _)| field == name).map(|(_, value)| value),
            _ => None,
        };
        found.cloned().unwrap_or_else(|| unknown::DEREF.at(format_args!(".{name}")).into())
    }

    /// Returns the values that this one is computed from.
    pub fn parts(&self) -> Vec<&Value> {
        match self {
            Value::Element | Value::Never | Value::Unknown(_) => Vec::new(),
            Value::Field(of, _) | Value::Payload(of, ..) | Value::Is(of, _) => vec![of],
            Value::Tuple(items) | Value::Operation(_, _, items) => items.iter().collect(),
            Value::Made(_, fields) => fields.iter().map(|(_, value)| value).collect(),
            Value::If(parts) => parts.iter().collect(),
        }
    }

    /// Replaces the subvalues for which `replace` has a result, and simplifies again.
    pub fn rewritten(&self, replace: &dyn Fn(&Value) -> Option<Value>) -> Value {
        let inner = |value: &Value| value.rewritten(replace);
        replace(self).unwrap_or_else(|| match self {
            Value::Element | Value::Never | Value::Unknown(_) => self.clone(),
            Value::Field(of, name) => inner(of).field(name),
            Value::Payload(of, variant, name) => inner(of).payload(variant, name),
            Value::Is(of, variant) => inner(of).is(variant),
            Value::Tuple(items) => Value::tuple(items.iter().map(inner).collect()),
            Value::Made(name, fields) => {
                Value::made(name, fields.iter().map(|(field, value)| (field.clone(), inner(value))).collect())
            }
            Value::Operation(name, ty, operands) => Value::operation(name, ty, operands.iter().map(inner).collect()),
            Value::If(parts) => inner(&parts[0]).select(inner(&parts[1]), inner(&parts[2])),
        })
    }

    /// Simplifies the value for the elements for which the enum value `subject` is of the variant `case`.
    pub fn assuming(&self, subject: &Value, case: &str) -> Value {
        self.rewritten(&|value| match value {
            Value::Is(of, variant) if **of == *subject => Some(Value::boolean(variant == case)),
            Value::Payload(of, variant, _) if **of == *subject && variant != case => Some(Value::Never),
            _ => None,
        })
    }

    /// Finds an innermost known enum value that is not among those `decided`, with the name of one of its variants.
    pub fn undecided(&self, decided: &[Value]) -> Option<(&Value, &str)> {
        self.parts().into_iter().find_map(|part| part.undecided(decided)).or_else(|| match self {
            Value::Is(of, variant) | Value::Payload(of, variant, _) if of.is_known() && !decided.contains(of) => {
                Some((&**of, variant.as_str()))
            }
            _ => None,
        })
    }

    /// Composes two functions: applies this one to `element`, which is a function of another element.
    pub fn over(&self, element: &Value) -> Value {
        if self.size().saturating_mul(element.size()) > crate::limits::VALUE_MAX {
            return unknown::TOO_LARGE.at("the key").into();
        }
        self.rewritten(&|value| (*value == Value::Element).then(|| element.clone()))
    }

    /// Counts the nodes of the value.
    pub fn size(&self) -> usize {
        1 + self.parts().into_iter().map(Value::size).sum::<usize>()
    }

    /// Checks that the value is one definite function of the element.
    ///
    /// # Errors
    /// Returns the first part that is unknown or has no type.
    pub fn known(&self) -> Result<(), Unknown> {
        match self {
            Value::Unknown(unknown) => Err(Unknown::clone(unknown)),
            Value::Never => Err(unknown::EARLY_EXIT.at("the closure")),
            Value::Operation(text, ty, none) if ty.is_open() && none.is_empty() => Err(unknown::UNTYPED.at(text)),
            other => other.parts().into_iter().try_for_each(Value::known),
        }
    }

    /// Returns whether [`known`](Self::known) succeeds.
    pub fn is_known(&self) -> bool {
        self.known().is_ok()
    }

    /// Returns whether the value is an ID that the step has just issued, which is routed to its own partition.
    pub fn is_fresh_id(&self) -> bool {
        crate::eval::is_fresh_id(self)
    }

    /// Returns whether the element occurs in the value.
    pub fn reads_element(&self) -> bool {
        *self == Value::Element || self.parts().into_iter().any(Value::reads_element)
    }

    /// Returns whether the value depends on nothing but the first component of the element.
    pub fn is_determined_by_first(&self) -> bool {
        match self {
            Value::Element | Value::Unknown(_) => false,
            Value::Field(of, name) if **of == Value::Element => name == "0",
            other => other.parts().into_iter().all(Value::is_determined_by_first),
        }
    }

    /// Gives the open literals in the value the type that its context demands.
    pub(crate) fn typed_as(self, ty: &Type) -> Value {
        match (self, ty.peeled()) {
            (Value::Operation(name, open, operands), ty @ (Type::Int(_) | Type::Float(_))) if open.is_open() => {
                // The amount of a shift has a type of its own.
                let typed = if name == "<<" || name == ">>" { 1 } else { operands.len() };
                let operand =
                    |(index, operand): (usize, Value)| if index < typed { operand.typed_as(ty) } else { operand };
                Value::Operation(name, ty.clone(), operands.into_iter().enumerate().map(operand).collect())
            }
            (Value::Tuple(items), Type::Tuple(types)) if items.len() == types.len() => {
                Value::Tuple(items.into_iter().zip(types).map(|(item, ty)| item.typed_as(ty)).collect())
            }
            (Value::Made(name, mut fields), option) if name == SOME && fields.len() == 1 => {
                fields.remove(0).1.typed_as(&option.argument(0)).some()
            }
            (Value::If(parts), ty) => {
                let [condition, then, otherwise] = *parts;
                condition.select(then.typed_as(ty), otherwise.typed_as(ty))
            }
            (other, _) => other,
        }
    }
}
