//! Lists the uses of a state's fields by a step.
//!
//! The evaluator in `eval` stops at the first use of the state that it does not understand. This walk accepts any use, and counts it as a
//! change of everything within the mentioned place. It relies on rustc for the rest: code reaches a field only through a mention of it.
//! Values are known only as far as they are built from constructors and immutable variables.
//!
//! A program in Rust shows no `impl` blocks, so the walk assumes nothing about the methods of the program's types, or about their `Deref`.

use super::state::{FieldPath, State, joined};
use crate::items::Items;
use crate::limits::{DEPTH_MAX, FUEL, VALUE_MAX};
use crate::names::Resolved;
use crate::syntax::{Arm, Expr, Function, Statement};
use crate::value::{NONE, SOME};
use crate::{Reader, Type, Value, unknown};
use std::ops::Range;
use suki_ir::Closure;

/// One use of a field.
#[derive(Debug)]
pub(super) enum Use {
    Read,
    Change,
    /// A statement `field += 1;` outside loops and closures. The uses in `block` are those of the block that has this statement.
    Increment {
        block: Range<usize>,
    },
    /// A statement `table.insert(key, value);`.
    Insert(Value),
    /// Another access to the entry of one key.
    Entry {
        key: Value,
        may_change: bool,
    },
}

impl Use {
    pub fn may_change(&self) -> bool {
        !matches!(self, Use::Read | Use::Entry { may_change: false, .. })
    }
}

/// The result of a walk.
#[derive(Debug, Default)]
pub(super) struct Trace {
    /// The uses of fields. Those of different statements are in the order of the statements.
    pub uses: Vec<(usize, Use)>,
    /// The number of uses before each expression that may leave a block early.
    pub exits: Vec<usize>,
    /// The elements that the step may emit.
    pub pushed: Vec<Value>,
    /// Whether it may call code that was not walked.
    pub has_calls: bool,
    /// The first enum in the element whose variant is tested but not given, with one of its variants.
    pub undecided: Option<(Value, String)>,
}

/// Returns a value of which nothing is known.
pub(super) fn anything() -> Value {
    unknown::VARIES.at("a value").into()
}

/// Returns the symbol for the number that is read by the use at `position`.
pub(super) fn number_read(position: usize) -> Value {
    Value::operation(&format!("read ::{position}"), &Type::Other, Vec::new())
}

/// A place in the state.
#[derive(Clone, Debug)]
pub(super) struct Place {
    /// The struct or field that it is, or that contains it.
    pub path: FieldPath,
    pub is_exact: bool,
    /// The number of references before it, and whether the outermost is a shared one.
    pub references: usize,
    pub is_shared: bool,
}

/// The meaning of a variable or an argument.
#[derive(Clone, Debug)]
pub(super) enum Operand {
    Value(Value),
    State(Place),
    Output,
}

/// One walk over a closure. Its methods return `None` if they exceed a limit, or meet an unknown macro.
pub(super) struct Walk<'a> {
    pub reader: &'a Reader<'a>,
    pub items: &'a Items,
    pub state: &'a State,
    /// The given variants of enums in the element.
    pub variants: &'a [(Value, String)],
    pub scope: Vec<(String, Operand)>,
    pub trace: Trace,
    /// The results of the early exits from the innermost function.
    returned: Vec<Value>,
    pub calls: Vec<String>,
    /// Whether the code is in a loop, a closure or a guard.
    may_repeat: bool,
    depth: u32,
    fuel: usize,
}

impl<'a> Walk<'a> {
    pub fn new(reader: &'a Reader<'a>, state: &'a State, variants: &'a [(Value, String)]) -> Self {
        let (items, (scope, trace, returned, calls)) = (&reader.subset.items, Default::default());
        Self { reader, items, state, variants, scope, trace, returned, calls, may_repeat: false, depth: 0, fuel: FUEL }
    }

    /// Walks the step of a `scan` for one element.
    pub fn step(mut self, step: &Closure, element: Value) -> Option<Trace> {
        let state = Place { path: FieldPath::new(), is_exact: true, references: 1, is_shared: false };
        self.closure(step, vec![Operand::State(state), Operand::Value(element), Operand::Output])?;
        Some(self.trace)
    }

    /// Returns the result of an operator's closure.
    pub fn closure(&mut self, closure: &Closure, arguments: Vec<Operand>) -> Option<Value> {
        self.reader.subset.with(closure.text(), |function| Ok(self.function(function, arguments))).ok()?
    }

    pub fn function(&mut self, function: &Function, arguments: Vec<Operand>) -> Option<Value> {
        (function.parameters.len() == arguments.len()).then_some(())?;
        let outer = std::mem::take(&mut self.returned);
        let last = self.scoped(|this| {
            function.parameters.iter().zip(arguments).for_each(|(pattern, it)| _ = this.bind(pattern, it));
            this.value(&function.body)
        })?;
        Some(std::mem::replace(&mut self.returned, outer).into_iter().fold(last, |all, it| anything().select(it, all)))
    }

    fn scoped<T>(&mut self, inner: impl FnOnce(&mut Self) -> T) -> T {
        let outer = self.scope.len();
        let result = inner(self);
        self.scope.truncate(outer);
        result
    }

    fn repeated(&mut self, inner: impl FnOnce(&mut Self) -> Option<Value>) -> Option<Value> {
        let outer = std::mem::replace(&mut self.may_repeat, true);
        self.scoped(inner)?;
        self.may_repeat = outer;
        Some(anything())
    }

    pub fn variable(&self, path: &[String]) -> Option<Operand> {
        self.scope.iter().rfind(|(name, _)| std::slice::from_ref(name) == path).map(|(_, operand)| operand.clone())
    }

    /// Records a use of all fields within `place`.
    pub fn touch(&mut self, place: &Place, may_change: bool) {
        let (fields, within) = (&self.state.fields, self.state.within(&place.path));
        let may_change = may_change && !place.is_shared;
        self.trace.uses.extend(within.iter().map(|at| (*at, if may_change { Use::Change } else { Use::Read })));
        if within.iter().any(|at| fields[*at].is_opaque) {
            self.trace.uses.extend((0..fields.len()).filter(|at| fields[*at].is_opaque).map(|at| (at, Use::Change)));
        }
    }

    /// Returns the position of the field that `place` is, unless it is opaque.
    pub(crate) fn plain_field(&self, place: &Place) -> Option<usize> {
        self.state.field(&place.path).filter(|at| place.is_exact && !self.state.fields[*at].is_opaque)
    }

    /// Records that an operand is copied, or passed to code that is not walked.
    pub fn consume(&mut self, operand: Operand) -> Value {
        match operand {
            Operand::Value(value) => return value,
            Operand::Output => self.trace.pushed.push(anything()),
            Operand::State(place) => {
                self.touch(&place, place.references > 0);
                if place.references == 0 && !self.may_repeat && self.plain_field(&place).is_some() {
                    return number_read(self.trace.uses.len() - 1);
                }
            }
        }
        anything()
    }

    pub fn value(&mut self, expr: &Expr) -> Option<Value> {
        self.operand(expr).map(|operand| self.consume(operand))
    }

    pub fn values<'e>(&mut self, all: impl IntoIterator<Item = &'e Expr>) -> Option<Vec<Value>> {
        all.into_iter().map(|expr| self.value(expr)).collect()
    }

    /// Walks an expression. If it names a place in the state, the caller must record its use.
    pub fn operand(&mut self, expr: &Expr) -> Option<Operand> {
        self.depth = Some(self.depth + 1).filter(|depth| *depth <= DEPTH_MAX)?;
        let found = match expr {
            Expr::Path(path) => {
                self.variable(path).unwrap_or_else(|| Operand::Value(self.constructed(path, Vec::new())))
            }
            Expr::Field(base, _) | Expr::Deref(base) | Expr::Index(base, _) | Expr::Borrow { place: base, .. } => {
                let base = self.operand(base)?;
                self.projection(base, expr)?
            }
            _ => Operand::Value(self.compute(expr)?),
        };
        self.depth -= 1;
        let size = if let Operand::Value(value) = &found { value.size() } else { 1 };
        self.fuel = self.fuel.checked_sub(size)?;
        Some(if size > VALUE_MAX { Operand::Value(anything()) } else { found })
    }

    fn projection(&mut self, base: Operand, expr: &Expr) -> Option<Operand> {
        if let Expr::Index(_, index) = expr {
            let key = self.value(index)?;
            // A map lends only a shared reference in this way.
            if let Operand::State(place) = &base
                && let Some(table) = self.plain_field(place).filter(|at| self.state.fields[*at].is_table)
            {
                self.trace.uses.push((table, Use::Entry { key, may_change: false }));
                return Some(Operand::Value(anything()));
            }
        }
        let Operand::State(place) = base else {
            let value = self.consume(base);
            return Some(Operand::Value(match expr {
                Expr::Field(_, name) => value.field(name),
                // The target of a struct's `Deref` may have fields of the same names.
                Expr::Deref(_) if self.is_struct(&value) => anything(),
                Expr::Deref(_) | Expr::Borrow { is_mutable: false, .. } => value,
                _ => anything(),
            }));
        };
        let inner = match expr {
            Expr::Field(_, name) => self.field_of(&place, name),
            Expr::Deref(_) if place.references > 0 => Place { references: place.references - 1, ..place.clone() },
            Expr::Borrow { is_mutable, .. } => {
                Place { references: place.references + 1, is_shared: !is_mutable, ..place.clone() }
            }
            _ => Place { is_exact: false, references: 0, ..place.clone() },
        };
        // An index or a `Deref` reads its base and may panic, even if nothing uses the result.
        if !inner.is_exact {
            self.touch(&place, false);
        }
        Some(Operand::State(inner))
    }

    fn is_struct(&self, value: &Value) -> bool {
        matches!(self.reader.type_of(value).peeled(), Type::Own(name) if self.items.constructor(name).is_some())
    }

    pub(crate) fn field_of(&self, place: &Place, name: &str) -> Place {
        let path = Some(joined(&place.path, name)).filter(|path| place.is_exact && self.state.ty(path).is_some());
        let is_exact = path.is_some();
        Place { path: path.unwrap_or_else(|| place.path.clone()), is_exact, references: 0, is_shared: place.is_shared }
    }

    /// Returns the name of the struct or variant that a path denotes, with the number of its fields.
    pub fn constructor(&self, path: &[String]) -> Option<(String, usize)> {
        match self.items.names.resolve(path) {
            Resolved::Own(name) => self.items.constructor(&name).map(|(_, fields)| (name.clone(), fields.len())),
            Resolved::Std(name) if name == "Some" || name == SOME => Some((SOME.into(), 1)),
            Resolved::Std(name) if name == "None" || name == NONE => Some((NONE.into(), 0)),
            Resolved::Std(_) | Resolved::Other => None,
        }
    }

    pub fn constructed(&self, path: &[String], fields: Vec<(String, Value)>) -> Value {
        let found = self.constructor(path).filter(|(_, count)| *count == fields.len());
        found.map_or_else(anything, |(name, _)| Value::made(&name, fields))
    }

    fn leave(&mut self, result: Option<Value>) {
        self.trace.exits.push(self.trace.uses.len());
        self.returned.extend(result);
    }

    fn compute(&mut self, expr: &Expr) -> Option<Value> {
        let operands: Vec<&Expr> = match expr {
            Expr::Literal(text, Type::Bool) => return Some(Value::boolean(text == "true")),
            Expr::Tuple(items) => return self.values(items).map(Value::tuple),
            Expr::Struct { path, fields, base } => {
                let values = self.values(fields.iter().map(|(_, value)| value).chain(base.as_deref()))?;
                return Some(self.constructed(path, fields.iter().map(|(name, _)| name.clone()).zip(values).collect()));
            }
            Expr::Unary("!", inner) => {
                return Some(self.value(inner)?.as_boolean().map_or_else(anything, |it| Value::boolean(!it)));
            }
            Expr::Binary(sign @ ("&&" | "||"), left, right) => {
                let (left, decisive) = (self.value(left)?.as_boolean(), Some(*sign == "||"));
                let right = if left == decisive { left } else { self.value(right)?.as_boolean() };
                return Some(right.filter(|_| left.is_some()).map_or_else(anything, Value::boolean));
            }
            Expr::Assign(_, target, value) => return self.value(value).and_then(|_| self.assign(target)),
            Expr::Call(callee, arguments) => return self.call(callee, arguments),
            Expr::Method { receiver, name, arguments, .. } => return self.method(receiver, name, arguments, false),
            Expr::Closure(closure) => {
                let arguments = vec![Operand::Value(anything()); closure.parameters.len()];
                return self.repeated(|this| this.function(closure, arguments));
            }
            Expr::Block(statements, tail) => return self.scoped(|this| this.block(statements, tail.as_deref())),
            Expr::If(condition, then, otherwise) => return self.conditional(condition, then, otherwise.as_deref()),
            Expr::Test(pattern, value) => {
                let value = self.operand(value)?;
                return Some(self.bind(pattern, value).map_or_else(anything, Value::boolean));
            }
            Expr::Match(value, arms) => return self.choose(value, arms),
            Expr::For(pattern, items, body) => {
                self.value(items)?;
                return self.repeated(|this| {
                    this.bind(pattern, Operand::Value(anything()));
                    this.value(body)
                });
            }
            Expr::Loop(condition, body) => {
                return self.repeated(|this| this.values(condition.as_deref()).and_then(|_| this.value(body)));
            }
            Expr::Return(value) | Expr::Jump { value, .. } => {
                let result = self.values(value.as_deref())?.pop().unwrap_or_else(anything);
                self.leave(matches!(expr, Expr::Return(_)).then_some(result));
                return Some(Value::Never);
            }
            Expr::Continue => {
                self.leave(None);
                return Some(Value::Never);
            }
            Expr::Try(inner) => {
                self.value(inner)?;
                self.leave(Some(anything()));
                Vec::new()
            }
            Expr::Macro(..) => return None,
            Expr::Literal(..) => Vec::new(),
            Expr::List { items, length, .. } => items.iter().chain(length.as_deref()).collect(),
            Expr::Unary(_, inner) | Expr::Cast(inner, _) | Expr::Labelled(inner) => vec![inner],
            Expr::Binary(_, left, right) => vec![left, right],
            Expr::Range(start, end, _) => start.as_deref().into_iter().chain(end.as_deref()).collect(),
            Expr::Format(_, arguments) | Expr::Effect(_, arguments) => arguments.iter().collect(),
            Expr::Path(_) | Expr::Field(..) | Expr::Deref(_) | Expr::Index(..) | Expr::Borrow { .. } => vec![expr],
        };
        self.values(operands).map(|_| anything())
    }

    /// Walks the left side of an assignment, which may destructure the value.
    fn assign(&mut self, target: &Expr) -> Option<Value> {
        match target {
            Expr::Tuple(parts) | Expr::List { items: parts, .. } | Expr::Call(_, parts) => {
                parts.iter().try_for_each(|part| self.assign(part).map(drop))?;
            }
            Expr::Struct { fields, .. } => fields.iter().try_for_each(|(_, part)| self.assign(part).map(drop))?,
            _ => match self.operand(target)? {
                Operand::State(place) => self.touch(&Place { is_shared: false, ..place }, true),
                other => drop(self.consume(other)),
            },
        }
        Some(anything())
    }

    fn block(&mut self, statements: &[Statement], tail: Option<&Expr>) -> Option<Value> {
        let (start, mut increments, mut is_reached) = (self.trace.uses.len(), Vec::new(), true);
        for statement in statements {
            is_reached = is_reached && self.statement(statement, &mut increments)?;
        }
        let result = if is_reached { self.values(tail)?.pop().unwrap_or_else(anything) } else { Value::Never };
        let block = start..self.trace.uses.len();
        increments.into_iter().for_each(|at| self.trace.uses[at].1 = Use::Increment { block: block.clone() });
        Some(result)
    }

    /// Walks a statement, and returns whether the next one may be reached. Adds the position of its use if it increments a field.
    fn statement(&mut self, statement: &Statement, increments: &mut Vec<usize>) -> Option<bool> {
        let result = match statement {
            Statement::Expr(Expr::Assign(Some("+"), target, amount)) if matches!(&**amount, Expr::Literal(text, _) if text == "1") =>
            {
                match self.operand(target)? {
                    Operand::State(place) => {
                        let is_increment =
                            place.references == 0 && !self.may_repeat && self.plain_field(&place).is_some();
                        increments.extend(is_increment.then_some(self.trace.uses.len()));
                        self.touch(&place, true);
                    }
                    other => drop(self.consume(other)),
                }
                anything()
            }
            Statement::Expr(Expr::Method { receiver, name, arguments, .. }) => {
                self.method(receiver, name, arguments, true)?
            }
            Statement::Expr(expr) => self.value(expr)?,
            Statement::Let { pattern, value, otherwise } => {
                let value = value.as_ref().map_or(Some(Operand::Value(anything())), |value| self.operand(value))?;
                let (outer, diverges) = (self.scope.len(), matches!(value, Operand::Value(Value::Never)));
                let matches = self.bind(pattern, value);
                let bound = self.scope.split_off(outer);
                self.values(otherwise.as_ref().filter(|_| matches != Some(true)))?;
                self.scope.extend(bound);
                return Some(!diverges && matches != Some(false));
            }
        };
        Some(result != Value::Never)
    }

    fn conditional(&mut self, condition: &Expr, then: &Expr, otherwise: Option<&Expr>) -> Option<Value> {
        let (holds, then) = self.scoped(|this| {
            let holds = this.value(condition)?.as_boolean();
            Some((holds, if holds == Some(false) { Value::Never } else { this.value(then)? }))
        })?;
        let otherwise = if holds == Some(true) { Some(Value::Never) } else { self.values(otherwise)?.pop() };
        Some(anything().select(then, otherwise.unwrap_or_else(anything)))
    }

    fn choose(&mut self, value: &Expr, arms: &[Arm]) -> Option<Value> {
        let (value, mut all) = (self.operand(value)?, Value::Never);
        for Arm { pattern, guard, body } in arms {
            let (is_last, result) = self.scoped(|this| match this.bind(pattern, value.clone()) {
                Some(false) => Some((false, Value::Never)),
                matches => {
                    // A guard runs once for each alternative of an or-pattern that matches.
                    let outer = std::mem::replace(&mut this.may_repeat, true);
                    this.values(guard)?;
                    this.may_repeat = outer;
                    Some((guard.is_none() && matches == Some(true), this.value(body)?))
                }
            })?;
            all = anything().select(result, all);
            if is_last {
                break;
            }
        }
        Some(all)
    }
}
