//! Values that depend on the accumulator, and the writes that keep partial results mergeable.
//!
//! A write must store the current value of its own place, combined with free operands. So each place ends as its first value
//! combined with operands that do not depend on the accumulator, whichever free branches and loops are taken.

use super::step::{Step, Variable};
use super::{Combine, FieldPath};
use crate::items::Items;
use crate::syntax::Function;
use crate::{Container, Type, Value};
use std::rc::Rc;
use suki_ir::combiner::{CONTENT, ITEMS};

/// A part of the accumulator.
#[derive(Clone, PartialEq)]
pub(super) struct Place {
    pub path: FieldPath,
    /// The computed keys and indices along the path.
    pub keys: Vec<Value>,
    pub ty: Type,
}

impl Place {
    pub fn within(&self, segment: &str, key: Option<Value>, ty: Type) -> Place {
        let keys = self.keys.iter().cloned().chain(key).collect();
        Place { path: [self.path.as_slice(), &[segment.into()]].concat(), keys, ty }
    }

    pub fn field(&self, items: &Items, name: &str) -> Option<Place> {
        Some(self.within(name, None, items.field(&self.ty, None, name))).filter(|field| field.ty != Type::Other)
    }

    pub fn item(&self, index: Value) -> Option<Place> {
        let Type::Std(Container::Array | Container::Vec, item) = &self.ty else { return None };
        Some(match &index {
            Value::Operation(digits, Type::Int(_), none) if none.is_empty() => {
                self.within(&format!("[{digits}]"), None, item[0].clone())
            }
            _ => self.within(ITEMS, Some(index), item[0].clone()),
        })
    }
}

/// Returns whether two paths may lead to the same place, or to a place and a part of it.
pub(super) fn overlap(one: &[String], other: &[String]) -> bool {
    one.iter().zip(other).all(|(a, b)| a == b || a == ITEMS || b == ITEMS)
}

/// The value that a place had at some time, combined with free operands by the operation of that place.
#[derive(Clone, PartialEq)]
pub(super) struct Held {
    pub place: Place,
    /// The number of writes before it was read.
    pub time: usize,
    /// The operands. One that is negated or depends on a branch is `None`.
    pub operands: Vec<Option<Value>>,
}

/// The result of `<`, `<=`, `>` or `>=` between the value of a place and a free value.
#[derive(Clone)]
pub(super) struct Comparison {
    pub held: Held,
    pub other: Value,
    pub is_other_larger: bool,
}

impl Comparison {
    /// Returns the operation that yields the other value if the comparison holds.
    pub fn selects(&self) -> &'static str {
        if self.is_other_larger { "max" } else { "min" }
    }
}

/// The meaning of an expression.
#[derive(Clone)]
pub(super) enum Symbol<'a> {
    /// A value that does not depend on the accumulator. Equal trees are equal values.
    Free(Value),
    Place(Place),
    Reference(Place),
    Held(Held),
    Comparison(Comparison),
    /// A new tuple or struct.
    Group(Vec<(String, Symbol<'a>)>),
    /// `Some` of a value.
    Present(Held),
    /// The result of `get` on a map.
    Lookup(Held),
    /// The result of `entry` on a map.
    Entry(Place),
    Closure {
        function: &'a Function,
        scope: Rc<Vec<Variable<'a>>>,
        is_free: bool,
    },
    /// A value that may depend on the accumulator in any way, and can only be dropped.
    Hidden,
}

impl Symbol<'_> {
    pub fn tuple(items: Vec<Self>) -> Self {
        Symbol::Group(items.into_iter().enumerate().map(|(at, item)| (at.to_string(), item)).collect())
    }

    pub fn free(self) -> Option<Value> {
        if let Symbol::Free(value) = self { Some(value) } else { None }
    }

    pub fn place(self) -> Option<Place> {
        if let Symbol::Place(place) | Symbol::Reference(place) = self { Some(place) } else { None }
    }

    pub fn size(&self) -> usize {
        match self {
            Symbol::Group(fields) => 1 + fields.iter().map(|(_, field)| field.size()).sum::<usize>(),
            _ => 1,
        }
    }

    /// Joins the results of two branches of a free condition.
    pub fn either(self, other: Self) -> Self {
        match (self, other) {
            (Symbol::Held(a), Symbol::Held(b)) if a.place == b.place => {
                Symbol::Held(Held { place: a.place, time: a.time.min(b.time), operands: vec![None] })
            }
            (Symbol::Group(a), Symbol::Group(b)) if a.iter().map(|it| &it.0).eq(b.iter().map(|it| &it.0)) => {
                Symbol::Group(a.into_iter().zip(b).map(|((name, a), (_, b))| (name, a.either(b))).collect())
            }
            _ => Symbol::Hidden,
        }
    }
}

pub(super) struct Write {
    pub path: FieldPath,
    /// The operand, if there is exactly one.
    pub operand: Option<Value>,
}

/// All that a step does to its accumulator.
#[derive(Default)]
pub(super) struct Store {
    /// The operations that are applied to the value of each place, whether or not their results are stored.
    pub operations: Vec<(Place, Combine)>,
    pub writes: Vec<Write>,
    /// The constants with which absent entries start; `None` for an entry that starts as its first operand.
    pub defaults: Vec<(FieldPath, Option<Value>)>,
    /// Whether the element replaces the accumulator if one of its fields is larger, or smaller.
    pub selects: bool,
    /// Whether the step has free code that does more than select a field of the element.
    pub computes: bool,
    /// Whether the step indexes a part of the accumulator, which may panic.
    pub indexes: bool,
}

impl Store {
    /// Makes all values that have been read out of date, as an earlier round of a loop may do.
    pub(crate) fn forget_reads(&mut self) {
        self.writes.push(Write { path: Vec::new(), operand: None });
    }

    fn is_current(&self, held: &Held) -> bool {
        !self.writes[held.time..].iter().any(|write| overlap(&write.path, &held.place.path))
    }
}

/// Returns whether a type is `Copy`, and has the total order of the standard library.
fn is_ordered(ty: &Type) -> bool {
    match ty {
        Type::Tuple(items) | Type::Std(Container::Option, items) => items.iter().all(is_ordered),
        other => matches!(other, Type::Int(Some(_)) | Type::Bool | Type::Char),
    }
}

pub(super) fn is_signed(ty: &Type) -> bool {
    matches!(ty, Type::Int(Some(name)) if name.starts_with('i'))
}

impl<'a> Step<'a> {
    pub fn read(&self, place: Place) -> Held {
        Held { place, time: self.store.writes.len(), operands: Vec::new() }
    }

    /// Reads a place, also behind a reference.
    pub fn load(&self, symbol: Symbol<'a>) -> Symbol<'a> {
        match symbol {
            Symbol::Place(place) | Symbol::Reference(place) => Symbol::Held(self.read(place)),
            other => other,
        }
    }

    /// Applies an operator or a method to a value of the accumulator and a free value, in either order.
    pub fn operate(&mut self, name: &str, left: Symbol<'a>, right: Symbol<'a>) -> Option<Symbol<'a>> {
        let (held, other, is_swapped) = match (self.load(left), self.load(right)) {
            (Symbol::Held(held), Symbol::Free(other)) => (held, other, false),
            // The left operand may have a type of the program.
            (Symbol::Free(_), _)
                if crate::items::is_listed("+ | & ^", name) && self.items.implements("add bitand bitor bitxor") =>
            {
                return None;
            }
            (Symbol::Free(other), Symbol::Held(held)) if !matches!(name, "-" | "wrapping_sub") => (held, other, true),
            _ => return None,
        };
        if !matches!(name, "<" | "<=" | ">" | ">=") {
            return self.combine(name, held, other).map(Symbol::Held);
        }
        let is_other_larger = name.starts_with('<') != is_swapped;
        held.operands.is_empty().then_some(Symbol::Comparison(Comparison { held, other, is_other_larger }))
    }

    pub fn combine(&mut self, name: &str, mut held: Held, operand: Value) -> Option<Held> {
        let combine = match (name, &held.place.ty) {
            ("max", ty) if is_ordered(ty) => Combine::Max,
            ("min", ty) if is_ordered(ty) => Combine::Min,
            _ if self.guard.is_some() => return None,
            ("+", Type::Int(Some(_))) => Combine::Add,
            // An unsigned partial result that only subtracts would overflow at once.
            ("-", ty) if is_signed(ty) => Combine::Add,
            ("wrapping_add" | "wrapping_sub", Type::Int(Some(_))) => Combine::WrappingAdd,
            ("saturating_add", ty @ Type::Int(Some(_))) if !is_signed(ty) => Combine::SaturatingAdd,
            ("^", Type::Int(Some(_))) => Combine::Xor,
            ("|" | "||", Type::Int(Some(_)) | Type::Bool) => Combine::Or,
            ("&" | "&&", Type::Int(Some(_)) | Type::Bool) => Combine::And,
            _ => return None,
        };
        self.store.operations.push((held.place.clone(), combine));
        held.operands.push((!matches!(name, "-" | "wrapping_sub")).then_some(operand));
        Some(held)
    }

    pub fn write(&mut self, place: &Place, value: Symbol<'a>) -> Option<()> {
        let held = match (value, self.guard.clone()) {
            (Symbol::Free(other), Some(guard)) if other == guard.other && is_ordered(&place.ty) => {
                self.combine(guard.selects(), guard.held, other)?
            }
            (value, Some(guard)) => return self.select(place, &value.free()?, &guard),
            (Symbol::Free(flag), None) => {
                self.combine(if flag.as_boolean()? { "|" } else { "&" }, self.read(place.clone()), flag)?
            }
            (Symbol::Group(fields), None) => {
                return fields
                    .into_iter()
                    .try_for_each(|(name, value)| self.write(&place.field(self.items, &name)?, value));
            }
            (Symbol::Present(held), None) => {
                return self.write(&place.within(CONTENT, None, place.ty.argument(0)), Symbol::Held(held));
            }
            (Symbol::Held(held), None) => held,
            _ => return None,
        };
        (held.place == *place && self.store.is_current(&held)).then_some(())?;
        let operand = match held.operands.as_slice() {
            [] => return Some(()),
            [only] => only.clone(),
            _ => None,
        };
        self.store.writes.push(Write { path: held.place.path, operand });
        Some(())
    }

    /// Accepts `*best = other` under a guard that compares the same field of both, by a derived total order.
    fn select(&mut self, place: &Place, value: &Value, guard: &Comparison) -> Option<()> {
        let compared = &guard.held.place;
        let is_same_field = super::fields_of(&guard.other)? == compared.path && self.items.is_key(&compared.ty);
        self.store.selects = true;
        self.store.writes.push(Write { path: Vec::new(), operand: None });
        (place.path.is_empty() && *value == Value::Element && is_same_field).then_some(())
    }
}
