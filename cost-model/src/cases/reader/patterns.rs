//! Pattern matching on abstract values.

use super::expressions::literal;
use super::{Path, Reader};
use crate::cases::items::is_capitalized;
use crate::cases::value::Value;
use syn::punctuated::Punctuated;
use syn::{Arm, Member, Pat, Token};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    Never,
    Sometimes,
    Always,
}

pub(super) fn member_name(member: &Member) -> String {
    match member {
        Member::Named(name) => name.to_string(),
        Member::Unnamed(position) => position.index.to_string(),
    }
}

impl Reader<'_> {
    /// Matches `value` against `pattern`. A path on which it matches has the value `true` and the pattern's variables.
    pub(super) fn matches(&self, pattern: &Pat, value: &Value, path: Path) -> Vec<Path> {
        let mut bound = path.clone();
        let fit = self.fit(pattern, value, &mut bound);
        let matching = (fit != Fit::Never).then(|| bound.with(Value::Bool(true)));
        matching.into_iter().chain((fit != Fit::Always).then(|| path.with(Value::Bool(false)))).collect()
    }

    /// Declares the variables of an irrefutable pattern.
    pub(super) fn bind(&self, pattern: &Pat, value: &Value, path: &mut Path) {
        self.fit(pattern, value, path);
    }

    /// Evaluates the arms of a `match` that `value` can reach.
    pub(super) fn arms(&self, arms: &[Arm], value: &Value, path: Path) -> Vec<Path> {
        let (outer, mut open, mut done) = (path.locals.len(), vec![path], Vec::new());
        for arm in arms {
            let matched = self.then(open, &|path| self.matches(&arm.pat, value, path));
            let guarded = self.then(matched, &|path| match &arm.guard {
                Some((_, guard)) if path.is_true() => self.test(guard, path),
                _ => vec![path],
            });
            let taken: Vec<Path>;
            (taken, open) = guarded.into_iter().partition(|path| path.is_true() || path.jump.is_some());
            done.extend(self.then(taken, &|path| self.eval(&arm.body, path)));
            open.iter_mut().chain(&mut done).for_each(|path| path.locals.truncate(outer));
        }
        done
    }

    fn fit(&self, pattern: &Pat, value: &Value, path: &mut Path) -> Fit {
        match pattern {
            Pat::Wild(_) | Pat::Rest(_) => Fit::Always,
            Pat::Paren(it) => self.fit(&it.pat, value, path),
            Pat::Reference(it) => self.fit(&it.pat, value, path),
            Pat::Type(it) => self.fit(&it.pat, value, path),
            Pat::Ident(it) if is_capitalized(&it.ident.to_string()) => {
                self.fit_variant(&it.ident.clone().into(), value, path).unwrap_or(Fit::Sometimes)
            }
            Pat::Ident(it) => {
                let bound = match value {
                    _ if it.mutability.is_none() => value.clone(),
                    Value::List(items) => path.new_buffer(items.clone()),
                    Value::Buffer(_) | Value::Closure(_) | Value::Record(..) | Value::Request => value.clone(),
                    Value::Variant(name, _) if &**name != "None" => value.clone(),
                    // A counter or a flag may change in iterations or calls that are not evaluated.
                    _ => Value::Unknown,
                };
                path.locals.push((it.ident.to_string().into(), bound));
                it.subpat.as_ref().map_or(Fit::Always, |(_, inner)| self.fit(inner, value, path))
            }
            Pat::Lit(it) => match value {
                Value::Bool(_) | Value::Number(_) if *value == literal(&it.lit) => Fit::Always,
                Value::Bool(_) | Value::Number(_) => Fit::Never,
                _ => Fit::Sometimes,
            },
            Pat::Or(it) => {
                let best = it.cases.iter().max_by_key(|case| self.fit(case, value, &mut path.clone()));
                best.map_or(Fit::Never, |case| self.fit(case, value, path))
            }
            Pat::Path(it) => self.fit_variant(&it.path, value, path).unwrap_or(Fit::Sometimes),
            Pat::Tuple(it) => self.fit_positions(&it.elems, value, path),
            Pat::TupleStruct(it) => {
                let own = self.fit_variant(&it.path, value, path).unwrap_or(Fit::Always);
                own.min(self.fit_positions(&it.elems, value, path))
            }
            Pat::Struct(it) => {
                let own = self.fit_variant(&it.path, value, path).unwrap_or(Fit::Always);
                let fields = it.fields.iter().map(|field| (&field.pat, self.field(value, &member_name(&field.member))));
                fields.map(|(pattern, field)| self.fit(pattern, &field, path)).fold(own, Fit::min)
            }
            _ => Fit::Sometimes,
        }
    }

    fn fit_positions(&self, patterns: &Punctuated<Pat, Token![,]>, value: &Value, path: &mut Path) -> Fit {
        let known = patterns.iter().take_while(|pattern| !matches!(pattern, Pat::Rest(_))).count();
        let field = |at: usize| if at < known { self.field(value, &at.to_string()) } else { Value::Unknown };
        patterns.iter().enumerate().map(|(at, it)| self.fit(it, &field(at), path)).fold(Fit::Always, Fit::min)
    }

    /// Compares the variant of `value` with `name`. Returns `None` if that is not the name of a variant.
    fn fit_variant(&self, name: &syn::Path, value: &Value, path: &mut Path) -> Option<Fit> {
        let (owner, name) = path.resolve(name);
        self.items.is_variant(&owner, &name).then(|| match value {
            // The operator `?` returns `None` for every failure, because types are unknown.
            Value::Variant(found, _) if **found == *name || (&**found, &*name) == ("None", "Err") => Fit::Always,
            Value::Variant(..) => Fit::Never,
            Value::Request => {
                path.request.get_or_insert_with(|| name.into());
                Fit::Sometimes
            }
            _ => Fit::Sometimes,
        })
    }
}
