//! Pattern matching on abstract values.

use super::expressions::literal;
use super::{Path, Reader};
use crate::cases::items::is_capitalized;
use crate::cases::value::Value;
use suki_subset::Type;
use suki_subset::code::{Arm, Expr, Pattern};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    Never,
    Sometimes,
    Always,
}

impl Reader<'_> {
    /// Matches `value` against `pattern`. A path on which it matches has the value `true` and the pattern's variables.
    pub(super) fn matches(&self, pattern: &Pattern, value: &Value, path: Path) -> Vec<Path> {
        let mut bound = path.clone();
        let fit = self.fit(pattern, value, &mut bound);
        let matching = (fit != Fit::Never).then(|| bound.with(Value::Bool(true)));
        matching.into_iter().chain((fit != Fit::Always).then(|| path.with(Value::Bool(false)))).collect()
    }

    /// Declares the variables of an irrefutable pattern.
    pub(super) fn bind(&self, pattern: &Pattern, value: &Value, path: &mut Path) {
        self.fit(pattern, value, path);
    }

    /// Evaluates the arms of a `match` that `value` can reach.
    pub(super) fn arms(&self, arms: &[Arm], value: &Value, path: Path) -> Vec<Path> {
        let (outer, mut open, mut done) = (path.locals.len(), vec![path], Vec::new());
        for arm in arms {
            let matched = self.then(open, &|path| self.matches(&arm.pattern, value, path));
            let guarded = self.then(matched, &|path| match &arm.guard {
                Some(guard) if path.is_true() => self.test(guard, path),
                _ => vec![path],
            });
            let taken: Vec<Path>;
            (taken, open) = guarded.into_iter().partition(|path| path.is_true() || path.jump.is_some());
            done.extend(self.then(taken, &|path| self.eval(&arm.body, path)));
            open.iter_mut().chain(&mut done).for_each(|path| path.locals.truncate(outer));
        }
        done
    }

    fn fit(&self, pattern: &Pattern, value: &Value, path: &mut Path) -> Fit {
        match pattern {
            Pattern::Any => Fit::Always,
            Pattern::Reference(inner) => self.fit(inner, value, path),
            Pattern::Typed(inner, ty) => match &**inner {
                // This includes local constants, and mutable references, which stay bound to their targets.
                Pattern::Name { name, is_mutable, .. } if matches!(ty, Type::Ref(_)) || !is_mutable => {
                    path.locals.push((name.as_str().into(), value.clone()));
                    Fit::Always
                }
                _ => self.fit(inner, value, path),
            },
            Pattern::Name { name, .. } if is_capitalized(name) => {
                self.fit_constructor(std::slice::from_ref(name), value, path)
            }
            Pattern::Name { name, is_mutable, inner, .. } => {
                let bound = match value {
                    _ if !is_mutable => value.clone(),
                    Value::List(items) => path.new_buffer(items.clone()),
                    Value::Buffer(_) | Value::Closure(_) | Value::Record(..) | Value::Request => value.clone(),
                    Value::Variant(name, _) if &**name != "None" => value.clone(),
                    // A counter or a flag may change in iterations or calls that are not evaluated.
                    _ => Value::Unknown,
                };
                path.locals.push((name.as_str().into(), bound));
                inner.as_ref().map_or(Fit::Always, |inner| self.fit(inner, value, path))
            }
            Pattern::Compare(bounds) => match (&bounds[..], value) {
                ([("==", Expr::Literal(text, ty))], Value::Bool(_) | Value::Number(_)) => {
                    if *value == literal(text, ty) { Fit::Always } else { Fit::Never }
                }
                _ => Fit::Sometimes,
            },
            Pattern::Or(cases) => {
                let best = cases.iter().max_by_key(|case| self.fit(case, value, &mut path.clone()));
                best.map_or(Fit::Never, |case| self.fit(case, value, path))
            }
            Pattern::Fields(name, fields) => {
                let own = name.as_ref().map_or(Fit::Always, |name| self.fit_constructor(name, value, path));
                fields.iter().map(|(field, inner)| self.fit(inner, &self.field(value, field), path)).fold(own, Fit::min)
            }
            Pattern::Unplaced(name, all) => {
                let own = name.as_ref().map_or(Fit::Sometimes, |name| self.fit_constructor(name, value, path));
                all.iter().map(|inner| self.fit(inner, &Value::Unknown, path)).fold(own, Fit::min)
            }
        }
    }

    /// Compares `value` with the variant, struct or constant `name`.
    fn fit_constructor(&self, name: &[String], value: &Value, path: &mut Path) -> Fit {
        let (owner, name) = self.items.code.resolve(name);
        match value {
            _ if !self.items.is_variant(&owner, &name) => {
                let is_constant =
                    !name.contains(char::is_lowercase) && !self.items.vocabulary.structs.contains_key(&name);
                if is_constant { Fit::Sometimes } else { Fit::Always }
            }
            // The operator `?` returns `None` for every failure, because types are unknown.
            Value::Variant(found, _) if **found == *name || (&**found, &*name) == ("None", "Err") => Fit::Always,
            Value::Variant(..) => Fit::Never,
            Value::Request => {
                path.request.get_or_insert_with(|| name.into());
                Fit::Sometimes
            }
            _ => Fit::Sometimes,
        }
    }
}
