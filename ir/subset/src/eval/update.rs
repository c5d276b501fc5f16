//! Updates of *accumulators*: numbers of which each partition has a partial value, and which it changes only by their monoid.
//!
//! A number of the state is shared at first. An update that only one partition makes, in a keyed event or in a sweep, *demands* that
//! it become an accumulator. The caller grants the demands and evaluates the step again, which then fails wherever such an event
//! reads the number. A *counter* is a `mut` variable that a global event uses in the same way.

use super::state::{Kind, Part, Place};
use super::{Evaluated, Evaluator, Typed};
use crate::monoid::{Monoid, is_unsigned};
use crate::syntax::{Expr, Statement};
use crate::types::Type;
use crate::unknown::{self, Unknown};

/// The methods by which a program could give an update another meaning.
const OPERATORS: &str = "add add_assign sub sub_assign bitor bitor_assign bitand bitand_assign";
const METHODS: &str = "max min saturating_add wrapping_add wrapping_sub";

/// The effects of one evaluation on accumulators.
#[derive(Debug, Default)]
pub(crate) struct Updates {
    /// The shared numbers that must become accumulators, each with the error for the case that it cannot.
    pub demands: Vec<(String, Monoid, Unknown)>,
    /// Whether a partial sum may overflow although the whole sum does not.
    may_overflow: bool,
    /// Whether a sum is updated by a `wrapping_` method, after which a partial sum may exceed the whole sum.
    wraps: bool,
    /// Whether a partial sum is an operand of arithmetic that panics on overflow.
    is_checked: bool,
}

impl Updates {
    /// Returns whether a partial sum may overflow although the whole sum does not, given the updates of all variants of a step.
    pub fn may_overflow(all: &[Updates]) -> bool {
        all.iter().any(|it| it.may_overflow) || Self::wrap(all) && all.iter().any(|it| it.is_checked)
    }

    /// Returns whether the sums of a step wrap on purpose, so that their merges must wrap too.
    pub fn wrap(all: &[Updates]) -> bool {
        all.iter().any(|it| it.wraps)
    }
}

/// An assignment `target = operation(target, operand)`, or `target = operand` if it has no operation.
struct Update<'e> {
    target: &'e Expr,
    operation: Option<&'e str>,
    operand: &'e Expr,
    /// Whether the operand comes first, so that its type decides what the operation means.
    is_swapped: bool,
}

impl Part {
    /// Makes the number `field` an accumulator. Returns whether it can be one: a sum must start at zero.
    pub fn accumulate(&mut self, field: &str, monoid: Monoid) -> bool {
        let is_granted = match &mut self.kind {
            Kind::Group(fields) => fields.iter_mut().any(|(_, part)| part.accumulate(field, monoid)),
            _ if self.name != field => false,
            Kind::Accumulator(own) => *own == monoid,
            Kind::Number { starts_at_zero } if *starts_at_zero || monoid.is_idempotent() => {
                self.kind = Kind::Accumulator(monoid);
                true
            }
            _ => false,
        };
        self.is_shared &= !is_granted;
        is_granted
    }

    /// Lists all accumulators.
    pub fn accumulators(&self) -> Vec<crate::Accumulator> {
        match &self.kind {
            Kind::Group(fields) => fields.iter().flat_map(|(_, part)| part.accumulators()).collect(),
            Kind::Accumulator(monoid) => {
                vec![crate::Accumulator {
                    field: self.name.clone(),
                    monoid: *monoid,
                    ty: self.ty.clone(),
                    is_checked: false,
                }]
            }
            _ => Vec::new(),
        }
    }
}

/// Returns whether two expressions name the same variable or field.
fn is_same_place(one: &Expr, other: &Expr) -> bool {
    match (one, other) {
        (Expr::Path(one), Expr::Path(other)) => one == other,
        (Expr::Field(one, a), Expr::Field(other, b)) => a == b && is_same_place(one, other),
        (Expr::Deref(one), Expr::Deref(other)) => is_same_place(one, other),
        _ => false,
    }
}

/// Reads `if operand > target { target = operand }` as a maximum, and the opposite comparison as a minimum.
fn selecting<'e>(condition: &'e Expr, then: &'e Expr) -> Option<Update<'e>> {
    let (Expr::Binary(">" | ">=", larger, smaller) | Expr::Binary("<" | "<=", smaller, larger)) = condition else {
        return None;
    };
    let Expr::Block(statements, tail) = then else { return None };
    let (([Statement::Expr(only)], None) | ([], Some(only))) = (statements.as_slice(), tail.as_deref()) else {
        return None;
    };
    let Expr::Assign(None, target, operand) = only else { return None };
    let is_between = |high: &Expr, low: &Expr| is_same_place(high, larger) && is_same_place(low, smaller);
    let operation = is_between(operand, target).then_some("max").or(is_between(target, operand).then_some("min"));
    operation.map(|_| Update { target, operation, operand, is_swapped: false })
}

impl Evaluator<'_> {
    /// Creates an evaluator that accepts updates of shared numbers, and records them as demands.
    pub(crate) fn accumulating(self) -> Self {
        Evaluator { updates: Some(Updates::default()), ..self }
    }

    fn as_update<'e>(&self, expr: &'e Expr) -> Option<Update<'e>> {
        let (target, operation, value) = match expr {
            Expr::If(condition, then, None) => return selecting(condition, then),
            Expr::Assign(sign, target, value) => (&**target, *sign, &**value),
            _ => return None,
        };
        let called = |name: &'static str| Some((name, self.arguments_of(name, value)?.first_chunk::<2>()?.each_ref()));
        let applied = match value {
            _ if operation.is_some() => None,
            Expr::Binary(sign, left, right) => Some((*sign, [&**left, &**right])),
            Expr::Method { receiver, name, arguments, .. } if arguments.len() == 1 => {
                Some((name.as_str(), [&**receiver, &arguments[0]]))
            }
            _ => called("max").or_else(|| called("min")),
        };
        let (operation, operand, is_swapped) = match applied {
            Some((name, [left, right])) if is_same_place(left, target) => (Some(name), right, false),
            Some((name, [left, right])) if is_same_place(right, target) && !matches!(name, "-" | "wrapping_sub") => {
                (Some(name), left, true)
            }
            _ if operation.is_none() && matches!(value, Expr::Literal(text, Type::Bool) if text == "true") => {
                ((!self.may_write_shared()).then_some("|"), value, false)
            }
            _ => (operation, value, false),
        };
        Some(Update { target, operation, operand, is_swapped })
    }

    /// Evaluates `expr` if it updates an integer or boolean of the state, or a counter. Returns whether it does.
    pub(super) fn update(&mut self, expr: &Expr) -> Evaluated<bool> {
        let Some(update) = self.updates.as_ref().and_then(|_| self.as_update(expr)) else { return Ok(false) };
        let is_everywhere = self.may_write_shared();
        if self.items.extends(OPERATORS)
            || self.items.implements(METHODS)
            || !is_everywhere && update.operation.is_none()
        {
            return Ok(false);
        }
        let counter = self.counter_named(update.target);
        let place = self.place(update.target)?.filter(|place| !place.is_borrowed());
        let (own, ty) = match (counter, place.map(Place::part)) {
            (Some(counter), _) => self.counter(counter),
            (_, Some(Part { kind: Kind::Accumulator(own), ty, .. })) => (Some(*own), ty.clone()),
            (_, Some(Part { kind: Kind::Number { .. }, ty: ty @ (Type::Int(Some(_)) | Type::Bool), .. })) => {
                (None, ty.clone())
            }
            _ => return Ok(false),
        };
        let operation = match update.operation.map(|name| Monoid::of(name, &ty)) {
            Some(None) => return Ok(false),
            operation => operation.flatten(),
        };
        let operand = self.expecting(update.operand, &ty)?;
        let partial = self.take_partial(&operand.value);
        if is_everywhere && partial.is_none() && own.is_none() && counter.is_none() {
            return Ok(true);
        }
        let cause = if self.global.is_some() { unknown::MIXED_UPDATES } else { unknown::SHARED_NUMBER };
        let mut monoids = [own, operation, partial].into_iter().flatten();
        let is_standard = !update.is_swapped || operand.ty.peeled().is_scalar();
        let monoid = monoids.next().filter(|first| is_standard && monoids.all(|other| other == *first));
        let monoid = monoid.ok_or_else(|| cause.at(update.target))?;
        if is_everywhere && partial.is_none() && !monoid.allows_copies_of(&operand.value) {
            return Err(unknown::REPEATED_UPDATE.at(expr));
        }
        if update.operation == Some("-") || update.operation == Some("+") && !is_unsigned(&ty) {
            self.note_overflow();
        }
        self.note_arithmetic(update.operation.unwrap_or_default());
        match (counter, place, &mut self.updates) {
            (Some(counter), ..) => self.count(counter, monoid, &operand, expr)?,
            (_, Some(place), Some(updates)) if own.is_none() => {
                updates.demands.push((place.name().into(), monoid, unknown::SHARED_NUMBER.at(update.target)));
            }
            _ => {}
        }
        Ok(true)
    }

    pub(super) fn note_overflow(&mut self) {
        self.updates.iter_mut().for_each(|updates| updates.may_overflow = true);
    }

    /// Records that the operator or method `name` is applied to a partial sum.
    pub(super) fn note_arithmetic(&mut self, name: &str) {
        if let Some(updates) = &mut self.updates {
            updates.wraps |= name.starts_with("wrapping_");
            updates.is_checked |= matches!(name, "+" | "*");
        }
    }

    /// Records that `operand` is combined into a counter.
    fn count(&mut self, counter: usize, monoid: Monoid, operand: &Typed, at: &Expr) -> Evaluated<()> {
        let counter = self.global.as_mut().map(|global| &mut global.partials.counters[counter]);
        let counter = counter.filter(|counter| monoid.allows_copies_of(&counter.start.value));
        let counter = counter.ok_or_else(|| unknown::REPEATED_UPDATE.at(at))?;
        (counter.monoid, counter.start.ty) = (Some(monoid), counter.start.ty.completed(&operand.ty));
        Ok(())
    }
}
