//! Steps of `fold` and `reduce` whose partial results can be merged.
//!
//! `#[commutative]` does not suffice for that. It speaks of the elements that a stream has, and a partial result may be no such
//! element: `|a, b| { a.0 += 1; a.1 += b.1 }` ignores the order of pairs `(1, n)`, but miscounts a partial result. So the step
//! must have one of the forms that are listed here.

use crate::eval::{EMPTY, Evaluator};
use crate::syntax::{Expr, Function, Pattern, Statement};
use crate::{Passed, Subset, Type, Value};
use std::collections::BTreeMap;
use suki_ir::Ty;

/// The methods by which a program could give the accepted operators another meaning for integers.
const OVERLOADS: [&str; 9] =
    ["add", "add_assign", "sub_assign", "bitor", "bitor_assign", "bitand", "bitand_assign", "bitxor", "bitxor_assign"];

/// The fields that lead from an accumulator or element to a part of it.
pub type FieldPath = Vec<String>;

/// Returns the code that selects the fields of `path`, such as `.0.r#type`.
pub fn field_access(path: &[String]) -> String {
    let is_plain = |field: &str| field != "gen" && syn::parse_str::<syn::Member>(field).is_ok();
    path.iter().map(|field| format!(".{}{field}", if is_plain(field) { "" } else { "r#" })).collect()
}

/// An associative and commutative operation on integers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Combine {
    /// `+`, and `-` on signed integers.
    Add,
    /// `wrapping_add`.
    WrappingAdd,
    /// `saturating_add` on unsigned integers.
    SaturatingAdd,
    /// `^`.
    Xor,
    /// `|`.
    Or,
    /// `&`.
    And,
    /// `max`.
    Max,
    /// `min`.
    Min,
}

impl Combine {
    fn is_idempotent(self) -> bool {
        matches!(self, Combine::Or | Combine::And | Combine::Max | Combine::Min)
    }
}

impl Subset {
    /// Returns the operation that merges each field that a `fold` changes, if its partial results can be merged field by field.
    ///
    /// The step may only combine integer fields of the accumulator with values that do not depend on the accumulator, by one
    /// operation for each field. A field must start at zero unless its operation is idempotent.
    pub fn fold_merges(&self, init: &str, step: &str, accumulator: &Ty) -> Option<BTreeMap<FieldPath, Combine>> {
        let initial = self.with(init, |init| Evaluator::new(&self.items).run(init, Vec::new())).ok()?.value;
        let is_neutral = |(path, combine): (&FieldPath, &Combine)| {
            let start = path.iter().fold(initial.clone(), |value, name| value.field(name));
            let is_default =
                matches!(&start, Value::Operation(name, Type::Int(_), none) if name == EMPTY && none.is_empty());
            combine.is_idempotent() || is_default || start.as_constant() == Some("0")
        };
        self.fold_updates(step, accumulator).filter(|merges| merges.iter().all(is_neutral))
    }

    /// Returns the operations of [`fold_merges`](Self::fold_merges) without checking the initial value.
    pub fn fold_updates(&self, step: &str, accumulator: &Ty) -> Option<BTreeMap<FieldPath, Combine>> {
        let mut merges = BTreeMap::new();
        for Update { path, combine, is_signed, negates, .. } in self.step(step, accumulator, |step| step.updates())? {
            // An unsigned partial result that only subtracts would overflow at once.
            if negates && !is_signed || *merges.entry(path).or_insert(combine) != combine {
                return None;
            }
        }
        (!merges.is_empty()).then_some(merges)
    }

    /// Returns whether the step of a `reduce` is associative, and leaves the result of the closure `key` unchanged.
    ///
    /// The step either selects one of its arguments by comparing them, or combines each field with the same field of the other
    /// argument. With `overflow_checks`, signed sums are refused: a partial sum may overflow although no prefix does.
    pub fn is_associative(&self, step: &str, element: &Ty, key: Option<&str>, overflow_checks: bool) -> bool {
        if self.step(step, element, |step| step.selection()).is_some() {
            return true;
        }
        let Some(updates) = self.step(step, element, |step| step.updates()) else { return false };
        let key = key.map(|key| self.over(element).result(key, Passed::ByReference, &Value::Element));
        updates.iter().enumerate().all(|(index, update)| {
            update.operand.as_ref() == Some(&update.path)
                && !update.negates
                && !(overflow_checks && update.is_signed && update.combine == Combine::Add)
                && updates[..index].iter().all(|earlier| earlier.path != update.path)
                && key.as_ref().is_none_or(|key| ignores(key, &update.path))
        })
    }

    fn step<T>(&self, step: &str, accumulator: &Ty, read: impl FnOnce(&Step<'_>) -> Option<T>) -> Option<T> {
        if OVERLOADS.iter().any(|method| self.items.declares_method(method)) {
            return None;
        }
        let read = |function: &Function| {
            let [first, second] = function.parameters.as_slice() else { return None };
            let (ty, body) = (self.items.inferred(accumulator), &function.body);
            read(&Step { subset: self, ty, accumulator: bindings(first)?, element: bindings(second), body })
        };
        self.with(step, |function| Ok(read(function))).ok()?
    }
}

/// Returns whether a key consists of fields of the element that do not overlap `path`.
fn ignores(key: &Value, path: &[String]) -> bool {
    if let Value::Tuple(items) = key {
        return items.iter().all(|item| ignores(item, path));
    }
    let (mut value, mut fields) = (key, Vec::new());
    while let Value::Field(of, name) = value {
        fields.insert(0, name);
        value = of;
    }
    *value == Value::Element && fields.into_iter().zip(path).any(|(one, other)| one != other)
}

/// The names that a parameter binds, each with its position in the argument.
type Bindings<'a> = BTreeMap<&'a str, FieldPath>;

/// Reads a pattern that consists of tuples and plain names.
fn bindings(pattern: &Pattern) -> Option<Bindings<'_>> {
    match pattern {
        Pattern::Any => Some(Bindings::new()),
        Pattern::Typed(inner, _) => bindings(inner),
        Pattern::Name { name, is_mutable: _, by_reference: false, inner: None } => {
            Some(Bindings::from([(name.as_str(), Vec::new())]))
        }
        Pattern::Fields(None, fields) => fields.iter().try_fold(Bindings::new(), |mut all, (field, inner)| {
            all.extend(bindings(inner)?.into_iter().map(|(name, path)| (name, [vec![field.clone()], path].concat())));
            Some(all)
        }),
        _ => None,
    }
}

/// Resolves a name or a chain of fields. Only the name itself may be dereferenced, so no `Deref` of the program is called.
fn place(expr: &Expr, names: &Bindings<'_>, is_reference: bool) -> Option<FieldPath> {
    match expr {
        Expr::Path(path) if path.len() == 1 => names.get(path[0].as_str()).cloned(),
        Expr::Deref(name) if is_reference && matches!(**name, Expr::Path(_)) => place(name, names, false),
        Expr::Field(of, field) => Some([place(of, names, is_reference)?, vec![field.clone()]].concat()),
        _ => None,
    }
}

/// Returns the only expression of a block.
fn sole(expr: &Expr) -> &Expr {
    match expr {
        Expr::Block(statements, tail) => match (statements.as_slice(), tail) {
            ([], Some(only)) => sole(only),
            ([Statement::Expr(only)], None) => sole(only),
            _ => expr,
        },
        _ => expr,
    }
}

/// One statement that combines an integer field of the accumulator with an operand.
struct Update {
    path: FieldPath,
    combine: Combine,
    is_signed: bool,
    /// Whether the operand is subtracted.
    negates: bool,
    /// The field of the element that the operand is, if the statement always runs.
    operand: Option<FieldPath>,
}

struct Step<'a> {
    subset: &'a Subset,
    ty: Type,
    accumulator: Bindings<'a>,
    element: Option<Bindings<'a>>,
    body: &'a Expr,
}

impl Step<'_> {
    fn of_accumulator(&self, expr: &Expr) -> Option<FieldPath> {
        place(expr, &self.accumulator, true)
    }

    fn of_element(&self, expr: &Expr) -> Option<FieldPath> {
        place(expr, self.element.as_ref()?, false)
    }

    fn type_at(&self, path: &[String]) -> Type {
        path.iter().fold(self.ty.clone(), |ty, name| self.subset.items.field(&ty, None, name))
    }

    /// Reads `if a > b { target = value }` with one side in the accumulator. Returns that side, the other side, whether the larger
    /// one wins, the target and the value.
    fn replacement<'e>(&self, expr: &'e Expr) -> Option<(FieldPath, &'e Expr, bool, FieldPath, &'e Expr)> {
        let Expr::If(condition, then, None) = sole(expr) else { return None };
        let Expr::Binary(sign @ ("<" | "<=" | ">" | ">="), left, right) = &**condition else { return None };
        let Expr::Assign(None, target, value) = sole(then) else { return None };
        let (held, offered, larger_wins) = match self.of_accumulator(left) {
            Some(held) => (held, right, sign.starts_with('<')),
            None => (self.of_accumulator(right)?, left, sign.starts_with('>')),
        };
        Some((held, offered, larger_wins, self.of_accumulator(target)?, value))
    }

    /// Accepts `if other.field > best.field { *best = other }`, for a field with a derived total order.
    fn selection(&self) -> Option<()> {
        let (held, offered, _, target, value) = self.replacement(self.body)?;
        let is_whole = target.is_empty() && self.of_element(value)?.is_empty();
        (is_whole && self.of_element(offered)? == held && self.subset.items.is_key(&self.type_at(&held))).then_some(())
    }

    fn updates(&self) -> Option<Vec<Update>> {
        let mut found = Vec::new();
        self.statement(self.body, true, &mut found).map(|()| found)
    }

    /// Collects the updates of a statement. It `is_plain` if it always runs, and no name of the element has been rebound.
    fn statement(&self, expr: &Expr, is_plain: bool, found: &mut Vec<Update>) -> Option<()> {
        let independent = |expr: &Expr| (!self.is_used(expr)).then_some(());
        match expr {
            Expr::Tuple(none) if none.is_empty() => Some(()),
            Expr::Block(statements, tail) => {
                let is_plain = is_plain && statements.iter().all(|statement| matches!(statement, Statement::Expr(_)));
                for statement in statements {
                    match statement {
                        Statement::Expr(expr) => self.statement(expr, is_plain, found)?,
                        Statement::Let { .. } if self.is_used_by(statement) => return None,
                        Statement::Let { .. } => {}
                    }
                }
                tail.iter().try_for_each(|tail| self.statement(tail, is_plain, found))
            }
            Expr::If(condition, then, otherwise) if !self.is_used(condition) => {
                std::iter::once(then).chain(otherwise).try_for_each(|branch| self.statement(branch, false, found))
            }
            Expr::Match(value, arms) => {
                independent(value)?;
                arms.iter().try_for_each(|arm| {
                    arm.guard.iter().try_for_each(independent)?;
                    (!self.is_rebound(&arm.pattern)).then_some(())?;
                    self.statement(&arm.body, false, found)
                })
            }
            _ => {
                let (path, operation, operand) = self.assignment(expr)?;
                independent(operand)?;
                let Type::Int(Some(integer)) = self.type_at(&path) else { return None };
                let is_signed = integer.starts_with('i');
                let combine = match operation {
                    "+" | "-" => Combine::Add,
                    "wrapping_add" => Combine::WrappingAdd,
                    "saturating_add" if !is_signed => Combine::SaturatingAdd,
                    "^" => Combine::Xor,
                    "|" => Combine::Or,
                    "&" => Combine::And,
                    "max" => Combine::Max,
                    "min" => Combine::Min,
                    _ => return None,
                };
                let operand = self.of_element(operand).filter(|_| is_plain);
                found.push(Update { path, combine, is_signed, negates: operation == "-", operand });
                Some(())
            }
        }
    }

    /// Reads `a += x`, `a = a + x`, `a = a.max(x)` or `if x > a { a = x }` as the field `a`, the operation and `x`.
    fn assignment<'e>(&self, expr: &'e Expr) -> Option<(FieldPath, &'e str, &'e Expr)> {
        let Expr::Assign(sign, target, value) = expr else {
            let (held, offered, larger_wins, target, value) = self.replacement(expr)?;
            let is_same = held == target && self.of_element(offered)? == self.of_element(value)?;
            return is_same.then_some((held, if larger_wins { "max" } else { "min" }, value));
        };
        let path = self.of_accumulator(target)?;
        let (before, operation, operand): (&Expr, &str, &Expr) = match (sign, &**value) {
            (Some(sign), operand) => (target, sign, operand),
            (None, Expr::Binary(sign, before, operand)) if *sign != "-" => (before, sign, operand),
            (None, Expr::Method { receiver, name, turbofish: None, arguments }) if arguments.len() == 1 => {
                (receiver, name, &arguments[0])
            }
            (None, _) => return None,
        };
        (self.of_accumulator(before)? == path).then_some((path, operation, operand))
    }

    /// Returns whether an expression may read, change or rebind a name of the accumulator.
    fn is_used(&self, expr: &Expr) -> bool {
        let any = |exprs: &[Expr]| exprs.iter().any(|expr| self.is_used(expr));
        let optional = |expr: &Option<Box<Expr>>| expr.as_deref().is_some_and(|expr| self.is_used(expr));
        match expr {
            Expr::Literal(..) => false,
            Expr::Path(path) => path.iter().any(|name| self.accumulator.contains_key(name.as_str())),
            Expr::Field(inner, _) | Expr::Borrow { place: inner, .. } | Expr::Deref(inner) => self.is_used(inner),
            Expr::Unary(_, inner) | Expr::Cast(inner, _) | Expr::Labelled(inner) | Expr::Try(inner) => {
                self.is_used(inner)
            }
            Expr::Tuple(items) | Expr::Format(_, items) | Expr::Effect(_, items) => any(items),
            Expr::List { is_array: _, items, length } => any(items) || optional(length),
            Expr::Struct { path: _, fields, base } => {
                fields.iter().any(|(_, field)| self.is_used(field)) || optional(base)
            }
            Expr::Binary(_, left, right) | Expr::Assign(_, left, right) | Expr::Index(left, right) => {
                self.is_used(left) || self.is_used(right)
            }
            Expr::Range(start, end) => optional(start) || optional(end),
            Expr::Call(first, rest) | Expr::Method { receiver: first, arguments: rest, .. } => {
                self.is_used(first) || any(rest)
            }
            Expr::Closure(function) => self.is_used(&function.body),
            Expr::Block(statements, tail) => statements.iter().any(|each| self.is_used_by(each)) || optional(tail),
            Expr::If(condition, then, otherwise) => {
                self.is_used(condition) || self.is_used(then) || optional(otherwise)
            }
            Expr::Test(pattern, value) => self.is_rebound(pattern) || self.is_used(value),
            Expr::Match(value, arms) => {
                let mut parts = arms.iter().flat_map(|arm| arm.guard.iter().chain([&arm.body]));
                self.is_used(value) || parts.any(|part| self.is_used(part))
            }
            Expr::For(_, items, body) => self.is_used(items) || self.is_used(body),
            Expr::Loop(condition, body) => optional(condition) || self.is_used(body),
            Expr::Return(value) | Expr::Jump(value) => optional(value),
            Expr::Continue => optional(&None),
            Expr::Macro(..) => true,
        }
    }

    fn is_used_by(&self, statement: &Statement) -> bool {
        match statement {
            Statement::Expr(expr) => self.is_used(expr),
            Statement::Let { pattern, value, otherwise } => {
                self.is_rebound(pattern) || value.iter().chain(otherwise).any(|expr| self.is_used(expr))
            }
        }
    }

    fn is_rebound(&self, pattern: &Pattern) -> bool {
        pattern.contains(
            &|inner| matches!(inner, Pattern::Name { name, .. } if self.accumulator.contains_key(name.as_str())),
        )
    }
}
