//! Blocks, branches, loops and early exits.

use super::closure::Local;
use super::partial::require_uniform;
use super::{Evaluated, Evaluator, Operand, Typed};
use crate::syntax::{Arm, Expr, Pattern, Statement};
use crate::types::{Container, Type};
use crate::unknown;
use crate::value::{NONE, Value};
use std::fmt::Display;

impl Evaluator<'_> {
    /// Evaluates an expression whose value decides which code runs.
    pub(super) fn condition(&mut self, expr: &Expr) -> Evaluated {
        let found = self.value(expr)?;
        require_uniform(&found.value, expr).map(|()| found)
    }

    pub(super) fn block(&mut self, statements: &[Statement], tail: Option<&Expr>, hint: &Type) -> Evaluated {
        for statement in statements {
            if !self.statement(statement)? {
                return Ok(Typed::NEVER);
            }
        }
        tail.map_or(Ok(Typed::UNIT), |tail| self.expecting(tail, hint))
    }

    /// Evaluates a statement, and returns whether the next one may be reached.
    fn statement(&mut self, statement: &Statement) -> Evaluated<bool> {
        let (pattern, value, otherwise) = match statement {
            Statement::Expr(expr) if self.existing_entry(expr)? => return Ok(true),
            Statement::Expr(expr) => return Ok(self.value(expr)?.value != Value::Never),
            Statement::Let { pattern, value, otherwise } => (pattern, value, otherwise),
        };
        let operand = match (pattern, value, otherwise) {
            (Pattern::Name { name, by_reference: false, inner: None, .. }, Some(Expr::Closure(function)), None) => {
                let local = Local { function: function.clone(), scope: self.scope.clone() };
                self.fuel =
                    self.fuel.checked_sub(local.scope.len()).ok_or_else(|| unknown::TOO_LARGE.at("the closure"))?;
                self.scope.push((name.clone(), Operand::Closure(local.into())));
                return Ok(true);
            }
            (_, Some(value), None) if self.selection(pattern, value)? => return Ok(true),
            (_, Some(value), _) => self.initializer(pattern, value)?,
            (_, None, _) => Operand::Value(Typed::unknown(unknown::MUTABLE, "a `let` without a value", Type::Infer)),
        };
        if matches!(operand, Operand::Value(Typed { value: Value::Never, .. })) {
            return Ok(false);
        }
        if let (Operand::Value(tested), Some(value), Some(_)) = (&operand, value, otherwise) {
            require_uniform(&tested.value, value)?;
        }
        let (outer, is_state) = (self.scope.len(), matches!(operand, Operand::State(_)));
        let start = self.global.as_ref().and_then(|_| operand.value());
        let matches = self.bind(pattern, operand)?.as_boolean().filter(|_| !is_state);
        if otherwise.is_none() {
            self.spend_on_variables(pattern, outer);
            self.declare_counter(pattern, start);
        }
        if let Some(otherwise) = otherwise.as_ref().filter(|_| matches != Some(true)) {
            let bound = self.scope.split_off(outer);
            self.value(otherwise)?;
            self.scope.extend(bound);
        }
        Ok(matches != Some(false))
    }

    /// Merges the results of two branches. rustc gives both one type, and may call `Deref` to do so.
    pub(super) fn merge(&mut self, condition: &Value, then: Typed, otherwise: Typed, at: impl Display) -> Typed {
        let ty = then.ty.completed(&otherwise.ty);
        let is_borrowed = then.ty.references() + otherwise.ty.references() > 0;
        let fits = |a: &Typed, b: &Typed| a.value == Value::Never || b.value == Value::Never || a.ty.fits(&b.ty);
        if !(fits(&then, &otherwise) && fits(&otherwise, &then)) {
            self.may_fail(unknown::DEREF, &at);
            // The parts of two tuples that do fit are still known.
            if let (false, Type::Tuple(a), Type::Tuple(b)) = (is_borrowed, &then.ty, &otherwise.ty) {
                let part = |(index, (a, b)): (usize, (&Type, &Type))| match a.fits(b) && b.fits(a) {
                    true => condition
                        .select(then.value.field(&index.to_string()), otherwise.value.field(&index.to_string())),
                    false => unknown::DEREF.at(&at).into(),
                };
                return Typed { value: Value::tuple(a.iter().zip(b).enumerate().map(part).collect()), ty: Type::Other };
            }
            return Typed::unknown(unknown::DEREF, at, Type::Other);
        }
        Typed { value: condition.select(then.value.typed_as(&ty), otherwise.value.typed_as(&ty)), ty }
    }

    pub(super) fn conditional(
        &mut self,
        condition: &Expr,
        then: &Expr,
        otherwise: Option<&Expr>,
        hint: &Type,
        at: &Expr,
    ) -> Evaluated {
        let (condition, then) = self.scoped(|this| {
            let condition = this.condition(condition)?.value;
            let then = if condition.as_boolean() == Some(false) { Typed::NEVER } else { this.expecting(then, hint)? };
            Ok((condition, then))
        })?;
        let otherwise = match otherwise {
            _ if condition.as_boolean() == Some(true) => Typed::NEVER,
            Some(otherwise) => self.expecting(otherwise, hint)?,
            None => Typed::UNIT,
        };
        Ok(self.merge(&condition, then, otherwise, at))
    }

    pub(super) fn choose(&mut self, value: &Expr, arms: &[Arm], hint: &Type, at: &Expr) -> Evaluated {
        let value = self.scrutinee(value, arms.iter().map(|arm| &arm.pattern))?;
        let mut taken = Vec::new();
        for Arm { pattern, guard, body } in arms {
            let (condition, result) = self.scoped(|this| {
                let mut condition = this.bind(pattern, Operand::Value(value.clone()))?;
                if let Some(guard) = guard {
                    let mut holds = this.condition(guard)?.value;
                    // A guard runs again for each alternative of an or-pattern that matches.
                    if pattern.has_overlapping_cases() {
                        this.forget(pattern, &value)?;
                        holds = this.condition(guard).map(|_| unknown::VARIES.at(guard).into())?;
                    }
                    condition = condition.and(holds);
                }
                let is_skipped = condition.as_boolean() == Some(false);
                Ok((condition, if is_skipped { Typed::NEVER } else { this.expecting(body, hint)? }))
            })?;
            let is_last = condition.as_boolean() == Some(true);
            taken.push((condition, result));
            if is_last {
                break;
            }
        }
        // A match is exhaustive, so the last arm that may be taken needs no condition.
        taken.into_iter().try_rfold(Typed::NEVER, |otherwise, (condition, then)| {
            self.bounded(|this| Ok(this.merge(&condition, then, otherwise, at)))
        })
    }

    /// Binds the names of a pattern again, to unknown values.
    fn forget(&mut self, pattern: &Pattern, value: &Typed) -> Evaluated<()> {
        let unknown = Typed::unknown(unknown::VARIES, "an or-pattern with a guard", value.ty.clone());
        self.bind(pattern, Operand::Value(unknown)).map(drop)
    }

    pub(super) fn iterate(&mut self, pattern: &Pattern, items: &Expr, body: &Expr, at: &Expr) -> Evaluated {
        let items = self.condition(items)?;
        let item = super::library::item(&items.ty).unwrap_or_else(|| {
            self.may_fail(unknown::MAY_NOT_END, at);
            Type::Other
        });
        let item = self.item_in(&items.value, item, at);
        self.bind(pattern, Operand::Value(item))?;
        self.loop_body(body)
    }

    /// Evaluates the body of a loop. A `break` without a label leaves no enclosing loop.
    pub(super) fn loop_body(&mut self, body: &Expr) -> Evaluated {
        let outer = self.breaks;
        self.value(body)?;
        self.breaks = outer;
        Ok(Typed::UNIT)
    }

    /// Evaluates a range. It counts as an iterator that ends only if its bounds are constant.
    pub(super) fn range(&mut self, start: Option<&Expr>, end: Option<&Expr>, at: &Expr) -> Evaluated {
        let bounds = start.into_iter().chain(end).map(|bound| self.value(bound)).collect::<Evaluated<Vec<_>>>()?;
        let ty = match bounds.as_slice() {
            [start, end]
                if matches!(end.ty, Type::Int(_)) && bounds.iter().all(|bound| bound.value.as_constant().is_some()) =>
            {
                Type::of(Container::Iterator, start.ty.completed(&end.ty))
            }
            _ => Type::Other,
        };
        Ok(Typed::unknown(unknown::UNLISTED, at, ty))
    }

    /// Evaluates `(start..end).contains(item)`, which is total for primitive types.
    pub(super) fn range_contains(&mut self, operands: [Option<&Expr>; 3], at: &Expr) -> Evaluated {
        for operand in operands.into_iter().flatten() {
            if !self.value(operand)?.ty.peeled().is_scalar() {
                self.may_fail(unknown::UNLISTED, at);
            }
        }
        Ok(Typed::unknown(unknown::UNLISTED, at, Type::Bool))
    }

    /// Evaluates `operand?`.
    pub(super) fn propagate(&mut self, operand: &Expr, at: &Expr) -> Evaluated {
        let operand = self.condition(operand)?;
        // Of a function that returns a `Result`, no variant is ever asked for, so `None` stands for its error.
        let none = Typed { value: Value::made(NONE, Vec::new()), ty: Type::Infer };
        self.exits.push((unknown::EARLY_EXIT.at(at).into(), none));
        Ok(match operand.ty.container() {
            Some(Container::Option) => Typed { value: operand.value.if_some(), ty: operand.ty.argument(0) },
            _ => self.unlisted(unknown::UNLISTED, at),
        })
    }
}
