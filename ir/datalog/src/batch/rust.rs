//! Writes the types, patterns and expressions of a clause as Rust.

use super::clause::{Clause, Expression, Node};
use super::prelude::FUNCTIONS;
use super::types::Slot;
use crate::streams::TAKEN;
use crate::syntax::Type;
use std::collections::{BTreeMap, BTreeSet};

/// The largest tuple for which Rust implements comparison and hashing.
const TUPLE_MAX: usize = 12;
/// The length of a generated name, without its number.
const NAME_CHARS_MAX: usize = 60;

/// Hands out distinct lower-case identifiers that hide nothing.
#[derive(Default)]
pub struct Names(BTreeSet<String>);

impl Names {
    /// Returns a new name that resembles `wanted`.
    pub fn fresh(&mut self, wanted: &str) -> String {
        let letters = wanted.chars().map(|it| if it.is_ascii_alphanumeric() { it.to_ascii_lowercase() } else { '_' });
        let plain: String = letters.take(NAME_CHARS_MAX).collect();
        let base = plain.trim_start_matches(|letter: char| !letter.is_ascii_lowercase());
        let base = if base.is_empty() { "v" } else { base };
        let is_reserved = |name: &str| {
            TAKEN.contains(&name)
                || suki_ir::connectors::ALL_FUNCTIONS.contains(&name)
                || ["i64", "u64", "f64", "str", "std", "epoch", "rounds", "self_incarnation"].contains(&name)
                || FUNCTIONS.iter().any(|(function, _)| *function == name)
        };
        let candidates = std::iter::once(base.to_string()).chain((2..).map(|number: u32| format!("{base}_{number}")));
        let mut free = candidates.filter(|name| !self.0.contains(name) && !is_reserved(name));
        let name = free.next().unwrap_or_default();
        self.0.insert(name.clone());
        name
    }
}

/// Returns a tuple, or the only part itself. Long tuples are nested.
pub fn tuple(parts: impl IntoIterator<Item = String>) -> String {
    let mut parts: Vec<String> = parts.into_iter().collect();
    match parts.len() {
        1 => parts.remove(0),
        0..=TUPLE_MAX => format!("({})", parts.join(", ")),
        _ => tuple(parts.chunks(TUPLE_MAX).map(|chunk| tuple(chunk.to_vec())).collect::<Vec<_>>()),
    }
}

/// Returns the Rust type that stores a column.
pub fn rust_type(ty: Type) -> &'static str {
    match ty {
        Type::Number | Type::Float => "i64",
        Type::Unsigned => "u64",
        Type::Symbol | Type::Record(_) => "String",
    }
}

/// The structure of the elements of a stream.
#[derive(Clone, Debug)]
pub enum Shape {
    /// The value of a variable.
    Variable(Slot),
    /// A value that is not needed.
    Ignored,
    /// Several values, as [`tuple()`] writes them.
    Tuple(Vec<Shape>),
}

impl Shape {
    /// Returns a tuple of variables.
    pub fn of(variables: &[Slot]) -> Self {
        Shape::Tuple(variables.iter().map(|slot| Shape::Variable(*slot)).collect())
    }

    /// Returns its variables in order.
    pub fn variables(&self) -> Vec<Slot> {
        match self {
            Shape::Variable(slot) => vec![*slot],
            Shape::Ignored => Vec::new(),
            Shape::Tuple(parts) => parts.iter().flat_map(Shape::variables).collect(),
        }
    }
}

/// How a closure holds the variables of its pattern.
#[derive(Clone, Copy)]
pub enum Access<'a> {
    /// By reference.
    Borrowed,
    /// By value. These are all occurrences in its body, so one that occurs once can be moved.
    Owned(&'a [Slot]),
}

/// Writes the parts of one clause.
pub struct Writer<'a> {
    /// The type of each slot.
    pub types: Vec<Type>,
    clause: &'a Clause,
    names: BTreeMap<Slot, String>,
}

impl<'a> Writer<'a> {
    /// Creates a writer, and names the clause's variables.
    pub fn new(clause: &'a Clause) -> Self {
        let mut taken = Names::default();
        // Only the names of unnamed variables begin with an underscore.
        let names = clause.names.iter().map(|(slot, name)| (*slot, taken.fresh(name))).collect();
        Self { types: clause.types.clone(), clause, names }
    }

    /// Adds an unnamed variable.
    pub fn fresh(&mut self, ty: Type) -> Slot {
        self.types.push(ty);
        self.types.len() - 1
    }

    fn name(&self, slot: Slot) -> String {
        self.names.get(&slot).cloned().unwrap_or_else(|| format!("_{slot}"))
    }

    /// Returns the type of a tuple of values.
    pub fn row_type(&self, slots: impl IntoIterator<Item = Slot>) -> String {
        tuple(slots.into_iter().map(|slot| rust_type(self.types[slot]).to_string()))
    }

    /// Returns the pattern that binds the `used` variables of a shape.
    pub fn pattern(&self, shape: &Shape, used: &[Slot]) -> String {
        match shape {
            Shape::Variable(slot) if used.contains(slot) => self.name(*slot),
            Shape::Tuple(parts) if parts.is_empty() || shape.variables().iter().any(|slot| used.contains(slot)) => {
                tuple(parts.iter().map(|part| self.pattern(part, used)))
            }
            _ => "_".into(),
        }
    }

    /// Returns a comparison or a string constraint.
    pub fn test(&self, left: &Expression, sign: &str, right: &Expression) -> String {
        let operand = |side: &Expression| match self.types[side.slot] {
            Type::Symbol | Type::Record(_) => self.text(side, Access::Borrowed),
            // Floats are compared as they are stored, so that a comparison agrees with joins, negations, `min` and `max`.
            Type::Number | Type::Unsigned | Type::Float => self.value(side, Access::Borrowed),
        };
        let (left, right) = (operand(left), operand(right));
        let not = if sign.starts_with('!') { "!" } else { "" };
        match sign {
            "contains" | "!contains" => format!("{not}str::contains({right}, {left})"),
            "match" | "!match" => format!("{not}is_match({left}, {right}, {})", self.clause.line),
            "=" => format!("{left} == {right}"),
            _ => format!("{left} {sign} {right}"),
        }
    }

    /// Returns a symbol or a record as a `&str`.
    fn text(&self, expression: &Expression, access: Access) -> String {
        match &expression.node {
            Node::Variable => format!("{}.as_str()", self.name(expression.slot)),
            Node::Nil => "\"!\"".into(),
            Node::Symbol(text) => format!("{text:?}"),
            _ => format!("{}.as_str()", self.value(expression, access)),
        }
    }

    /// Returns a scalar as an `f64`.
    pub fn real(&self, expression: &Expression, access: Access) -> String {
        match (self.types[expression.slot], &expression.node) {
            (Type::Float, Node::Float(value)) => format!("{value:?}f64"),
            (Type::Float, Node::Integer(value)) => format!("{value}.0f64"),
            (Type::Float, Node::Call(sign @ ("+" | "-" | "*" | "/"), both)) => {
                format!("({} {sign} {})", self.real(&both[0], access), self.real(&both[1], access))
            }
            (Type::Float, Node::Call("^", both)) => {
                format!("f64::powf({}, {})", self.real(&both[0], access), self.real(&both[1], access))
            }
            (Type::Float, Node::Call("neg", operand)) => format!("(-({}))", self.real(&operand[0], access)),
            (Type::Float, Node::Call("to_float", operand)) => self.real(&operand[0], access),
            (Type::Float, _) => format!("float({})", self.value(expression, access)),
            (Type::Symbol, _) => format!("symbol_to_float({}, {})", self.text(expression, access), self.clause.line),
            _ => format!("({} as f64)", self.value(expression, access)),
        }
    }

    /// Returns a value as it is stored. The text binds at least as tightly as a unary operator.
    pub fn value(&self, expression: &Expression, access: Access) -> String {
        let (slot, ty) = (expression.slot, self.types[expression.slot]);
        let is_copy = !matches!(ty, Type::Symbol | Type::Record(_));
        match (&expression.node, ty) {
            (Node::Variable, _) => match access {
                Access::Owned(uses) if is_copy || uses.iter().filter(|it| **it == slot).count() == 1 => self.name(slot),
                Access::Borrowed if is_copy => format!("*{}", self.name(slot)),
                _ => format!("{}.clone()", self.name(slot)),
            },
            (Node::Call(function @ ("min" | "max"), arguments), _) => {
                let values = arguments.iter().map(|argument| self.value(argument, access));
                values.reduce(|one, other| format!("Ord::{function}({one}, {other})")).unwrap_or_default()
            }
            (Node::Nil, _) => format!("String::from({})", self.text(expression, access)),
            (Node::Record(fields), _) => {
                let packed = |field: &Expression| match self.types[field.slot] {
                    Type::Record(_) => self.value(field, access),
                    Type::Symbol => format!("pack_symbol({})", self.text(field, access)),
                    ty => format!("pack_{}({})", ty.name(), self.value(field, access)),
                };
                format!("record_of(vec![{}])", fields.iter().map(packed).collect::<Vec<_>>().join(", "))
            }
            (Node::Field(record, position), _) => {
                let unpack = match ty {
                    Type::Number | Type::Float => "unpack_number",
                    Type::Unsigned => "unpack_unsigned",
                    Type::Symbol => "unpack_symbol",
                    Type::Record(_) => "String::from",
                };
                format!("{unpack}(record_field({}.as_str(), {position}))", self.name(*record))
            }
            (_, Type::Float) => format!("float_key({})", self.real(expression, access)),
            (Node::Integer(value), Type::Unsigned) => format!("{}u64", *value as u64),
            (Node::Integer(value), _) => format!("{}i64", *value as i64),
            (Node::Float(value), _) => format!("{value:?}"),
            (Node::Symbol(text), _) => format!("String::from({text:?})"),
            (Node::Call(function, arguments), Type::Symbol) => self.symbol_call(function, arguments, access),
            (Node::Call(function, arguments), _) => self.integer_call(function, arguments, rust_type(ty), access),
        }
    }

    fn symbol_call(&self, function: &str, arguments: &[Expression], access: Access) -> String {
        let (value, text) =
            (|at: usize| self.value(&arguments[at], access), |at: usize| self.text(&arguments[at], access));
        match (function, self.types[arguments[0].slot]) {
            ("substr", _) => format!("substr({}, {}, {}, {})", text(0), value(1), value(2), self.clause.line),
            ("to_string", Type::Float) => format!("float_symbol({})", value(0)),
            ("to_string", Type::Number | Type::Unsigned) => format!("({}).to_string()", value(0)),
            _ if arguments.len() == 1 => value(0),
            _ => (2..arguments.len())
                .fold(format!("cat({}, {})", text(0), text(1)), |all, at| format!("cat({all}.as_str(), {})", text(at))),
        }
    }

    fn integer_call(&self, function: &str, arguments: &[Expression], ty: &str, access: Access) -> String {
        let (first, line) = (&arguments[0], self.clause.line);
        let x = match self.types[first.slot] {
            Type::Symbol if function == "strlen" => return format!("(str::len({}) as {ty})", self.text(first, access)),
            Type::Symbol => format!("symbol_to_integer({}, {line})", self.text(first, access)),
            Type::Float => self.real(first, access),
            _ => self.value(first, access),
        };
        let y = arguments.get(1).map(|second| self.value(second, access)).unwrap_or_default();
        let divisor = || match (&arguments[1].node, ty) {
            (Node::Integer(value), _) if *value != 0 => y.clone(),
            (_, "i64") => format!("nonzero({y}, {line})"),
            _ => format!("nonzero({y} as i64, {line}) as u64"),
        };
        match function {
            "+" => format!("{ty}::wrapping_add({x}, {y})"),
            "-" => format!("{ty}::wrapping_sub({x}, {y})"),
            "*" => format!("{ty}::wrapping_mul({x}, {y})"),
            "/" => format!("{ty}::wrapping_div({x}, {})", divisor()),
            "%" => format!("{ty}::wrapping_rem({x}, {})", divisor()),
            "^" => format!("(power({x} as i64, {y} as i64) as {ty})"),
            "neg" => format!("{ty}::wrapping_neg({x})"),
            "band" => format!("({x} & {y})"),
            "bor" => format!("({x} | {y})"),
            "bxor" => format!("({x} ^ {y})"),
            "bnot" => format!("(!{x})"),
            "bshl" => format!("{ty}::wrapping_shl({x}, {y} as u32)"),
            "bshr" => format!("{ty}::wrapping_shr({x}, {y} as u32)"),
            "bshru" => format!("(u64::wrapping_shr({x} as u64, {y} as u32) as {ty})"),
            "land" => format!("(({x} != 0{ty} && {y} != 0{ty}) as {ty})"),
            "lor" => format!("(({x} != 0{ty} || {y} != 0{ty}) as {ty})"),
            "lxor" => format!("((({x} != 0{ty}) != ({y} != 0{ty})) as {ty})"),
            "lnot" => format!("(({x} == 0{ty}) as {ty})"),
            // `to_number` and `to_unsigned`.
            _ => format!("({x} as {ty})"),
        }
    }
}
