//! Patterns: the names that they bind, and the condition under which they match.

use super::{Evaluated, Evaluator, Operand, Typed};
use crate::names::Resolved;
use crate::syntax::{Path, Pattern};
use crate::types::Type;
use crate::unknown;
use crate::value::{NONE, SOME, Value};

impl<'a> Evaluator<'a> {
    /// Adds the names of a pattern to the scope, and returns the condition under which it matches.
    pub(super) fn bind(&mut self, pattern: &Pattern, operand: Operand<'a>) -> Evaluated<Value> {
        let condition = self.bounded(|this| {
            let value = match operand {
                Operand::Value(value) => this.bind_value(pattern, value)?,
                Operand::State(place) => this.bind_state(pattern, place).map(|()| Value::boolean(true))?,
                Operand::Closure(_) => return Err(unknown::SYNTAX.at("a pattern for a closure")),
            };
            Ok(Typed { value, ty: Type::Bool })
        });
        Ok(condition?.value)
    }

    fn bind_value(&mut self, pattern: &Pattern, found: Typed) -> Evaluated<Value> {
        let undecided = || Value::from(unknown::UNLISTED.at("a pattern"));
        match pattern {
            Pattern::Any => Ok(Value::boolean(true)),
            Pattern::Name { name, by_reference, inner, .. } => {
                let path = vec![name.clone()];
                let condition = match inner {
                    Some(inner) => self.bind(inner, Operand::Value(found.clone()))?,
                    None if self.constant(&path).is_some() => self.bind_fields(Some(&path), &[], found.clone())?,
                    None if self.items.names.may_be_constant(name) => undecided(),
                    None => Value::boolean(true),
                };
                // If the name is a constant, it equals the value that it matches, so binding it does no harm.
                let value = match pattern.binds_mutably() {
                    true => self
                        .unchanged_fields(name, &found)
                        .filter(|_| pattern.is_plain())
                        .unwrap_or_else(|| unknown::MUTABLE.at(name).into()),
                    false => found.value,
                };
                let ty = if *by_reference { found.ty.reference() } else { found.ty };
                self.scope.push((name.clone(), Operand::Value(Typed { value, ty })));
                Ok(condition)
            }
            Pattern::Compare(bounds) => bounds.iter().try_fold(Value::boolean(true), |condition, (sign, bound)| {
                let limit = self.value(bound)?;
                Ok(condition.and(self.operate(sign, found.clone(), limit, bound).value))
            }),
            Pattern::Fields(path, fields) => self.bind_fields(path.as_ref(), fields, found),
            Pattern::Reference(inner) => {
                let ty = if let Type::Ref(ty) = found.ty { *ty } else { found.ty };
                self.bind(inner, Operand::Value(Typed { value: found.value, ty }))
            }
            Pattern::Typed(inner, ty) => {
                let found = self.coerce(found, ty, format_args!("a value of type {ty}"));
                self.bind(inner, Operand::Value(found))
            }
            Pattern::Or(cases) => self.bind_cases(cases, &found),
            Pattern::Unplaced(_, patterns) => {
                let item = Typed::unknown(unknown::UNLISTED, "a name in a slice or after `..`", Type::Other);
                patterns.iter().try_for_each(|inner| self.bind(inner, Operand::Value(item.clone())).map(drop))?;
                Ok(undecided())
            }
        }
    }

    /// Returns a struct that is bound to the `mut` variable `name`, without the fields that may change.
    fn unchanged_fields(&self, name: &str, found: &Typed) -> Option<Value> {
        let Type::Own(of) = &found.ty else { return None };
        let (_, declared) =
            self.items.constructor(of).filter(|_| found.value.is_known() && !self.items.declares_method("clone"))?;
        let mut fields: Vec<_> = declared.iter().map(|(field, _)| (field.clone(), found.value.field(field))).collect();
        for (_, changed) in self.changes.as_ref()?.iter().filter(|(variable, _)| variable == name) {
            fields.iter_mut().find(|(field, _)| Some(field) == changed.as_ref())?.1 = unknown::MUTABLE.at(name).into();
        }
        Some(Value::made(of, fields))
    }

    fn bind_fields(&mut self, path: Option<&Path>, fields: &[(String, Pattern)], found: Typed) -> Evaluated<Value> {
        let constructor = match path.map(|path| self.items.names.resolve(path)) {
            None => Some(String::new()),
            Some(Resolved::Own(name)) => self.items.constructor(&name).is_some().then_some(name),
            Some(Resolved::Std(name)) if name == "Some" || name == SOME => Some(SOME.into()),
            Some(Resolved::Std(name)) if name == "None" || name == NONE => Some(NONE.into()),
            Some(Resolved::Std(_) | Resolved::Other) => None,
        };
        let variant = constructor.as_deref().filter(|name| name.contains("::"));
        let mut condition = match (&constructor, variant, path.and_then(|path| self.constant(path))) {
            (_, Some(variant), _) => found.value.is(variant),
            (Some(_), None, _) => Value::boolean(true),
            (None, _, Some(constant)) => self.operate("==", found.clone(), constant, "a constant pattern").value,
            (None, _, None) => unknown::UNLISTED.at(path.map(|path| path.join("::")).unwrap_or_default()).into(),
        };
        for (name, pattern) in fields {
            let named = constructor.as_deref().filter(|name| !name.is_empty());
            let (value, ty) = match (&constructor, variant) {
                (None, _) => (unknown::UNLISTED.at(name).into(), Type::Other),
                (_, Some(variant)) => (found.value.payload(variant, name), self.items.field(&found.ty, named, name)),
                (_, None) => (found.value.field(name), self.items.field(&found.ty, named, name)),
            };
            // A pattern that looks through a reference binds references.
            let ty = if matches!(found.ty, Type::Ref(_)) { ty.reference() } else { ty };
            condition = condition.and(self.bind(pattern, Operand::Value(Typed { value, ty }))?);
        }
        Ok(condition)
    }

    /// Binds each name to its value in the first case that matches.
    fn bind_cases(&mut self, cases: &[Pattern], found: &Typed) -> Evaluated<Value> {
        let (mut any, mut names) = (Value::boolean(false), Vec::<(String, Typed)>::new());
        for case in cases.iter().rev() {
            let outer = self.scope.len();
            let condition = self.bind(case, Operand::Value(found.clone()))?;
            for (name, operand) in self.scope.split_off(outer) {
                let Operand::Value(value) = operand else { continue };
                let later = names.iter().position(|(known, _)| *known == name).map(|at| names.remove(at).1);
                // All cases bind a name at one type, without conversion.
                let merged = later.map_or(value.value.clone(), |later| condition.select(value.value, later.value));
                names.push((name, self.bounded(|_| Ok(Typed { value: merged, ty: value.ty }))?));
            }
            any = self.bounded(|_| Ok(Typed { value: condition.or(any), ty: Type::Bool }))?.value;
        }
        self.scope.extend(names.into_iter().map(|(name, value)| (name, Operand::Value(value))));
        Ok(any)
    }
}
