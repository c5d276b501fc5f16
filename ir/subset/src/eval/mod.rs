//! The symbolic evaluator of the core language.
//!
//! One pass over a closure yields its result as a function of the element, its accesses to the tables of a state, and the first
//! expression that may panic. An expression that is merely not understood gets an unknown value, and evaluation continues. An
//! error ends the evaluation: the closure may then do anything.
//!
//! The evaluator relies on rustc for this: a variable that is not declared `mut`, and is no `&mut`, keeps its value. So does
//! a field that is neither assigned to nor borrowed mutably.

mod call;
mod closure;
mod control;
mod leaves;
mod library;
mod method;
mod operator;
mod partial;
mod pattern;
mod selection;
mod shared;
mod state;
mod sweep;
mod symbols;
mod update;

use crate::items::Items;
use crate::limits::{DEPTH_MAX, FUEL, VALUE_MAX};
use crate::names::Resolved;
use crate::syntax::{Expr, Path};
use crate::types::{Container, Type};
use crate::unknown::{self, Cause, Unknown};
use crate::value::{NONE, Value};
pub(crate) use call::{EMPTY, REPEATED};
pub(crate) use shared::Applied;
use state::Place;
pub(crate) use state::{Access, Part};
pub(crate) use symbols::{is_fresh_id, item, list_of, with_numbered_items};
pub(crate) use update::Updates;

type Evaluated<T = Typed> = Result<T, Unknown>;

/// A value with its type, including references.
#[derive(Clone, Debug)]
pub(crate) struct Typed {
    pub value: Value,
    pub ty: Type,
}

impl Typed {
    const NEVER: Typed = Typed { value: Value::Never, ty: Type::Infer };
    const UNIT: Typed = Typed { value: Value::Tuple(Vec::new()), ty: Type::UNIT };

    fn unknown(cause: Cause, at: impl std::fmt::Display, ty: Type) -> Typed {
        Typed { value: cause.at(at).into(), ty }
    }
}

/// The meaning of a variable or an argument.
#[derive(Clone, Debug)]
enum Operand<'a> {
    Value(Typed),
    State(Place<'a>),
    Closure(std::rc::Rc<closure::Local<'a>>),
}

/// The ways in which evaluation may fail to produce a result, each with its first occurrence.
#[derive(Debug, Default)]
pub(crate) struct Failures {
    /// An expression that may panic, may not end, or is not known.
    pub partial: Option<Unknown>,
    /// An expression that panics only if it overflows.
    pub overflow: Option<Unknown>,
}

/// One evaluation of a closure.
pub(crate) struct Evaluator<'a> {
    items: &'a Items,
    /// The variables in scope; later ones hide earlier ones.
    scope: Vec<(String, Operand<'a>)>,
    /// The declared result type of the innermost function or closure.
    result: Type,
    /// The results of its early exits, each with the reason why it is not known when that exit is taken.
    exits: Vec<(Value, Typed)>,
    /// The functions that are being evaluated.
    calls: Vec<String>,
    fuel: usize,
    depth: u32,
    pub failures: Failures,
    pub accesses: Vec<Access>,
    /// Set if the step may update accumulators.
    pub updates: Option<Updates>,
    /// Set while an event is evaluated that every partition applies.
    global: Option<shared::Global>,
    /// The number of expressions so far that may leave a loop by a label, and of those that may leave the innermost one.
    jumps: usize,
    breaks: usize,
    /// The changes of the innermost function or closure.
    changes: Option<std::rc::Rc<crate::changes::Changes>>,
    /// The elements that have been pushed to the output list, if that is a place and the event is not global.
    pushed: Vec<Value>,
    /// Whether the items of lists are symbols, and the number of symbols so far.
    lists_items: bool,
    symbols: usize,
    /// Whether the step may issue an ID, and whether it may use a map or set of the shared state.
    pub issues_ids: bool,
    pub uses_shared_table: std::cell::Cell<bool>,
}

impl<'a> Evaluator<'a> {
    pub fn new(items: &'a Items) -> Self {
        let (scope, exits, calls, failures, accesses) = Default::default();
        Self {
            items,
            scope,
            result: Type::Infer,
            exits,
            calls,
            fuel: FUEL,
            depth: 0,
            failures,
            accesses,
            updates: None,
            global: None,
            jumps: 0,
            breaks: 0,
            changes: None,
            pushed: Vec::new(),
            lists_items: false,
            symbols: 0,
            issues_ids: false,
            uses_shared_table: false.into(),
        }
    }

    /// Records that `at` may not produce a result.
    fn may_fail(&mut self, cause: Cause, at: impl std::fmt::Display) {
        self.failures.partial.get_or_insert_with(|| cause.at(at));
    }

    fn may_overflow(&mut self, at: impl std::fmt::Display) {
        self.failures.overflow.get_or_insert_with(|| unknown::MAY_OVERFLOW.at(at));
    }

    /// Returns the result of code that may compute anything, and may panic.
    fn unlisted(&mut self, cause: Cause, at: &Expr) -> Typed {
        self.may_fail(cause, at);
        Typed::unknown(cause, at, Type::Other)
    }

    /// Runs one step within the limits on depth, work and size.
    fn bounded(&mut self, step: impl FnOnce(&mut Self) -> Evaluated) -> Evaluated {
        let exceeded = || unknown::TOO_LARGE.at("the closure");
        if self.depth == DEPTH_MAX {
            return Err(exceeded());
        }
        self.depth += 1;
        let result = step(self);
        self.depth -= 1;
        let result = result?;
        let size = result.value.size() + result.ty.size();
        self.fuel = self.fuel.checked_sub(size).ok_or_else(exceeded)?;
        Ok(match size > VALUE_MAX {
            true => Typed { value: exceeded().into(), ty: if result.ty.is_scalar() { result.ty } else { Type::Other } },
            false => result,
        })
    }

    /// Runs `inner` in a scope of its own.
    fn scoped<T>(&mut self, inner: impl FnOnce(&mut Self) -> T) -> T {
        let outer = self.scope.len();
        let result = inner(self);
        self.scope.truncate(outer);
        result
    }

    fn variable(&self, path: &Path) -> Option<&Operand<'a>> {
        let [name] = path.as_slice() else { return None };
        self.scope.iter().rev().find(|(known, _)| known == name).map(|(_, operand)| operand)
    }

    /// Evaluates an expression whose value is moved or copied.
    fn value(&mut self, expr: &Expr) -> Evaluated {
        self.expecting(expr, &Type::Infer)
    }

    /// Evaluates an expression where rustc converts it to the type `expected`.
    fn value_as(&mut self, expr: &Expr, expected: &Type) -> Evaluated {
        let found = self.expecting(expr, expected)?;
        Ok(self.coerce(found, expected, expr))
    }

    fn coerce(&mut self, found: Typed, expected: &Type, at: impl std::fmt::Display) -> Typed {
        let ty = expected.completed(&found.ty);
        match (found.ty.peeled(), expected.peeled()) {
            // The expected type may be a slice.
            (Type::Std(Container::Array, _), Type::Other) if found.ty.references() > 0 && *expected == Type::Other => {
                Typed::unknown(unknown::DEREF, at, ty)
            }
            _ if found.value == Value::Never || found.ty.fits(expected) => {
                Typed { value: found.value.typed_as(&ty), ty }
            }
            // A slice is encoded differently from an array.
            (Type::Std(Container::Array, a), Type::Std(Container::Vec, b)) if a[0].fits(&b[0]) => {
                Typed { value: Value::operation("as slice", &ty, vec![found.value]), ty }
            }
            _ => {
                self.may_fail(unknown::DEREF, &at);
                Typed::unknown(unknown::DEREF, at, ty)
            }
        }
    }

    /// Evaluates an expression. `hint` is its type as far as the context states it.
    fn expecting(&mut self, expr: &Expr, hint: &Type) -> Evaluated {
        self.bounded(|this| match this.place(expr)? {
            Some(place) if place.is_shared() => this.shared_value(place, expr),
            Some(place) if place.is_selection() && this.is_tail(expr) => this.tail(expr, hint),
            Some(place) if this.may_write_shared() && !place.is_borrowed() && place.is_partial() => {
                this.read_partial(place, expr)
            }
            Some(place) => place.copied(expr),
            None if this.update(expr)? || this.sweep_or_output(expr)? => Ok(Typed::UNIT),
            None if this.is_tail(expr) => this.tail(expr, hint),
            None => {
                let result = this.aggregate(expr, hint)?.map_or_else(|| this.compute(expr, hint), Ok)?;
                if this.items.has_drop(&result.ty) {
                    this.may_fail(unknown::DROPS, expr);
                    // `drop` runs without being evaluated, and could pass the value to a closure in another field.
                    if partial::has_partial(&result.value) {
                        return Err(unknown::PARTIAL_DROP.at(expr));
                    }
                }
                Ok(this.propagate_partial(result, expr))
            }
        })
    }

    /// Evaluates an expression that is borrowed, matched or assigned to. It must not be a part of the state.
    fn outside_state(&mut self, expr: &Expr) -> Evaluated {
        match self.place(expr)? {
            Some(place) if place.is_shared() => self.shared(place, false, expr),
            Some(place) => Err(place.misused(expr)),
            None => self.value(expr),
        }
    }

    fn compute(&mut self, expr: &Expr, hint: &Type) -> Evaluated {
        match expr {
            Expr::Literal(text, ty) => Ok(Typed { value: Value::operation(text, ty, Vec::new()), ty: ty.clone() }),
            Expr::Path(path) => match self.local(expr) {
                Some(local) => self.escape(&local.function, expr),
                None => self.read_variable(self.path(path, expr), expr),
            },
            Expr::Field(base, name) => {
                let base = self.outside_state(base)?;
                let ty = self.items.field(&base.ty, None, name);
                self.spend_other_fields(&base.value, name);
                Ok(Typed { value: base.value.field(name), ty })
            }
            Expr::Tuple(items) => {
                let hints = hint.children().iter().chain(std::iter::repeat(&Type::Infer));
                let items = items.iter().zip(hints).map(|(item, hint)| self.expecting(item, hint));
                let (values, types) =
                    items.map(|item| item.map(|item| (item.value, item.ty))).collect::<Evaluated<(_, _)>>()?;
                Ok(Typed { value: Value::tuple(values), ty: Type::Tuple(types) })
            }
            Expr::List { is_array, items, length } => self.list(*is_array, items, length.as_deref(), expr),
            Expr::Struct { path, fields, base } => self.structure(path, fields, base.as_deref(), expr),
            Expr::Borrow { is_mutable, place } => {
                let Typed { value, ty } = self.outside_state(place)?;
                let value = if *is_mutable { unknown::MUTABLE.at(expr).into() } else { value };
                Ok(Typed { value, ty: ty.reference() })
            }
            Expr::Deref(inner) => match self.outside_state(inner)? {
                Typed { value, ty: Type::Ref(ty) } => Ok(Typed { value, ty: *ty }),
                // These types have no `Deref` other than to a slice of themselves.
                same @ Typed { ty: Type::Text | Type::Std(Container::Vec, _), .. } => Ok(same),
                same if same.ty.is_scalar() => Ok(same),
                _ => Ok(self.unlisted(unknown::DEREF, expr)),
            },
            Expr::Unary(sign, operand) => self.unary(sign, operand, expr),
            Expr::Binary(sign, left, right) => self.binary(sign, left, right, expr),
            Expr::Assign(sign, place, value) => self.assign(*sign, place, value, expr),
            Expr::Cast(operand, ty) => self.cast(operand, ty, expr),
            Expr::Index(base, index) => self.index(base, index, expr),
            Expr::Range(start, end, _) => self.range(start.as_deref(), end.as_deref(), expr),
            Expr::Call(callee, arguments) => self.call(callee, arguments, hint, expr),
            Expr::Method { receiver, name, turbofish, arguments } => {
                self.method(receiver, name, turbofish.as_ref().unwrap_or(hint), arguments, expr)
            }
            Expr::Closure(closure) => self.escape(closure, expr),
            Expr::Format(template, arguments) => self.format(template, arguments, expr),
            Expr::Effect(name, arguments) => {
                arguments.iter().try_for_each(|argument| self.value(argument).map(drop))?;
                let result = self.unlisted(unknown::MAY_PANIC, expr);
                Ok(if crate::items::is_listed("panic todo unimplemented unreachable", name) {
                    Typed::NEVER
                } else {
                    result
                })
            }
            Expr::Macro(_, words) => {
                let is_tracked = |operand: &Operand| operand.value().is_none_or(|it| partial::has_partial(&it.value));
                if words.iter().any(|word| self.variable(&vec![word.clone()]).is_some_and(is_tracked)) {
                    return Err(unknown::MACRO.at(expr));
                }
                let result = self.unlisted(unknown::MACRO, expr);
                self.exits.push((result.value.clone(), result.clone()));
                Ok(result)
            }
            Expr::Block(statements, tail) => self.scoped(|this| this.block(statements, tail.as_deref(), hint)),
            Expr::Labelled(block) => self.value(block).map(|_| Typed::unknown(unknown::EARLY_EXIT, expr, Type::Other)),
            Expr::If(condition, then, otherwise) => self.conditional(condition, then, otherwise.as_deref(), hint, expr),
            Expr::Test(pattern, value) => {
                let value = self.scrutinee(value, std::iter::once(pattern))?;
                Ok(Typed { value: self.bind(pattern, Operand::Value(value))?, ty: Type::Bool })
            }
            Expr::Match(value, arms) => self.choose(value, arms, hint, expr),
            Expr::For(pattern, items, body) => self.scoped(|this| this.iterate(pattern, items, body, expr)),
            Expr::Loop(condition, body) => self.scoped(|this| {
                this.may_fail(unknown::MAY_NOT_END, expr);
                condition.iter().try_for_each(|condition| this.condition(condition).map(drop))?;
                this.loop_body(body)?;
                Ok(Typed::unknown(unknown::MAY_NOT_END, expr, Type::Other))
            }),
            Expr::Return(value) => {
                let result =
                    value.as_ref().map_or(Ok(Typed::UNIT), |value| self.value_as(value, &self.result.clone()))?;
                self.exits.push((unknown::EARLY_EXIT.at(expr).into(), result));
                Ok(Typed::NEVER)
            }
            Expr::Jump { value, has_label } => {
                *(if *has_label { &mut self.jumps } else { &mut self.breaks }) += 1;
                value.iter().try_for_each(|value| self.value(value).map(drop)).map(|()| Typed::NEVER)
            }
            Expr::Continue => Ok(Typed::NEVER),
            Expr::Try(operand) => self.propagate(operand, expr),
        }
    }

    /// Evaluates a variable, a constant or a constructor without fields.
    fn path(&self, path: &Path, at: &Expr) -> Typed {
        match self.variable(path) {
            Some(Operand::Value(value)) => value.clone(),
            _ => self.constant(path).unwrap_or_else(|| Typed::unknown(unknown::UNLISTED, at, Type::Other)),
        }
    }

    fn constant(&self, path: &Path) -> Option<Typed> {
        let constant = |name: &str, ty: &Type| Typed { value: Value::operation(name, ty, Vec::new()), ty: ty.clone() };
        match self.items.names.resolve(path) {
            Resolved::Own(name) => match self.items.constructor(&name) {
                Some((ty, fields)) => fields.is_empty().then(|| Typed { value: Value::made(&name, Vec::new()), ty }),
                None => self.items.constants.get(&name).map(|ty| constant(&name, ty)),
            },
            Resolved::Std(name) if name == "None" || name == NONE => {
                Some(Typed { value: Value::made(NONE, Vec::new()), ty: Type::of(Container::Option, Type::Infer) })
            }
            Resolved::Std(name) => {
                let (of, _) = name.split_once("::").filter(|(_, bound)| *bound == "MAX" || *bound == "MIN")?;
                Some(Type::standard(of, Vec::new())).filter(Type::is_scalar).map(|ty| constant(&name, &ty))
            }
            Resolved::Other => None,
        }
    }

    fn list(&mut self, is_array: bool, items: &[Expr], length: Option<&Expr>, at: &Expr) -> Evaluated {
        let items = items.iter().map(|item| self.value(item)).collect::<Evaluated<Vec<_>>>()?;
        let item = items.iter().fold(Type::Infer, |ty, item| ty.completed(&item.ty));
        let ty = Type::of(if is_array { Container::Array } else { Container::Vec }, item.clone());
        if let Some(length) = length {
            // Allocation fails for a length that is too large.
            let length = self.value(length)?.value;
            if !self.is_small(&length) {
                self.may_fail(unknown::MAY_PANIC, at);
            }
            return Ok(Typed { value: call::repeated(items[0].value.clone(), &ty, at), ty });
        }
        let values = items.into_iter().map(|found| self.coerce(found, &item, at).value).collect();
        Ok(Typed { value: Value::operation("[]", &ty, values), ty })
    }

    fn structure(&mut self, path: &Path, given: &[(String, Expr)], base: Option<&Expr>, at: &Expr) -> Evaluated {
        let name = match self.items.names.resolve(path) {
            Resolved::Own(name) => name,
            _ => String::new(),
        };
        let Some((ty, declared)) = self.items.constructor(&name) else {
            given.iter().try_for_each(|(_, value)| self.value(value).map(drop))?;
            base.map(|base| self.outside_state(base)).transpose()?;
            return Ok(self.unlisted(unknown::UNLISTED, at));
        };
        let mut fields = Vec::new();
        for (field, value) in given {
            fields.push((field.clone(), self.value_as(value, &self.items.field(&ty, Some(&name), field))?.value));
        }
        if let Some(base) = base {
            let base =
                if matches!(base, Expr::Call(..)) { self.expecting(base, &ty)? } else { self.outside_state(base)? };
            let others = declared.iter().filter(|(field, _)| given.iter().all(|(set, _)| set != field));
            fields.extend(others.map(|(field, _)| (field.clone(), base.value.field(field))));
        }
        Ok(Typed { value: Value::made(&name, fields), ty })
    }

    fn format(&mut self, template: &str, arguments: &[Expr], at: &Expr) -> Evaluated {
        /// Returns whether the standard library alone formats values of the type.
        fn is_standard(ty: &Type) -> bool {
            !matches!(ty, Type::Own(_)) && ty.children().iter().all(is_standard)
        }
        let arguments = arguments.iter().map(|argument| self.formatted(argument)).collect::<Evaluated<Vec<_>>>()?;
        if !arguments.iter().all(|argument| is_standard(&argument.ty) && self.items.is_comparable(&argument.ty)) {
            return Ok(Typed { ty: Type::Text, ..self.unlisted(unknown::UNLISTED, at) });
        }
        let values = arguments.into_iter().map(|argument| argument.value).collect();
        Ok(Typed { value: Value::operation(&format!("format!({template:?})"), &Type::Text, values), ty: Type::Text })
    }
}
