//! What is left of a closure whose argument is a known tuple, struct or variant: calls on it are unfolded, and of a `match` on it
//! one arm stays.

use super::functions::{Function, Functions};
use super::member_name;
use crate::limits::CALLS_DEPTH_MAX;
use quote::ToTokens;
use syn::{Expr, Ident, Pat, Stmt};

/// Names, each a reference to a value. Later ones hide earlier ones.
type Names = Vec<(Ident, Expr)>;

/// An expression with the names that it uses.
pub(super) struct Reduced {
    pub names: Names,
    pub body: Expr,
}

impl Reduced {
    /// `|pattern| body` of a reference to `argument`, which is made of fields of `x`.
    pub fn of(functions: &Functions, pattern: &Pat, body: &Expr, argument: &Expr) -> Option<Self> {
        let first = Self::applied(pattern, body, argument);
        // A call, its block and a `match` at each depth.
        let steps = std::iter::successors(first, |last| last.step(functions)).take(3 * CALLS_DEPTH_MAX);
        let last = steps.filter(|step| !step.uses("self") && !step.uses("Self")).last()?;
        let is_seen = |at: usize, name: &Ident| last.names[at + 1..].iter().all(|(later, _)| later != name);
        let used =
            last.names.iter().enumerate().filter(|(at, (name, _))| is_seen(*at, name) && last.uses(&name.to_string()));
        Some(Self { names: used.map(|(_, bound)| bound.clone()).collect(), body: last.body })
    }

    fn applied(pattern: &Pat, body: &Expr, argument: &Expr) -> Option<Self> {
        let mut names = Names::new();
        bind(pattern, argument, &mut names)?.then(|| Self { names, body: body.clone() })
    }

    fn uses(&self, name: &str) -> bool {
        let text = self.body.to_token_stream().to_string();
        text.split(|letter: char| !letter.is_alphanumeric() && letter != '_').any(|word| word == name)
    }

    fn step(&self, functions: &Functions) -> Option<Self> {
        let call = |function: &Function, argument: &Expr| match (&function.parameters[..], &function.borrows[..]) {
            ([pattern], [true]) => Self::applied(pattern, &function.body, self.made(argument)?),
            _ => None,
        };
        match &self.body {
            Expr::Block(block) => match &block.block.stmts[..] {
                [Stmt::Expr(body, None)] => Some(Self { names: self.names.clone(), body: body.clone() }),
                _ => None,
            },
            Expr::Call(syn::ExprCall { func, args, .. }) => match &**func {
                Expr::Path(name) => call(functions.at(&name.path)?, args.first()?),
                _ => None,
            },
            Expr::MethodCall(method) => call(functions.method(&method.method.to_string())?, &method.receiver),
            Expr::Match(choice) => {
                let value = self.made(&choice.expr)?;
                for arm in &choice.arms {
                    let mut names = self.names.clone();
                    if bind(&arm.pat, value, &mut names)? {
                        return arm.guard.is_none().then(|| Self { names, body: (*arm.body).clone() });
                    }
                }
                None
            }
            _ => None,
        }
    }

    /// The tuple, struct or variant that an expression is a reference to.
    fn made(&self, expression: &Expr) -> Option<&Expr> {
        let value = match expression {
            Expr::Path(name) => &self.names.iter().rev().find(|(known, _)| name.path.is_ident(known))?.1,
            Expr::Reference(lent) => match &*lent.expr {
                Expr::Field(part) => field(self.made(&part.base)?, &member_name(&part.member))?,
                other => self.made(other)?,
            },
            _ => return None,
        };
        (!is_field(value)).then_some(value)
    }
}

/// Whether it is `x`, or a field of it.
pub(super) fn is_field(expression: &Expr) -> bool {
    match expression {
        Expr::Field(field) => is_field(&field.base),
        other => matches!(other, Expr::Path(name) if name.path.is_ident("x")),
    }
}

fn field<'a>(made: &'a Expr, name: &str) -> Option<&'a Expr> {
    match made {
        Expr::Tuple(syn::ExprTuple { elems: items, .. }) => items.get(name.parse().ok()?),
        Expr::Call(call) if constructor(made).is_some() => call.args.get(name.parse().ok()?),
        Expr::Struct(made) => Some(&made.fields.iter().find(|field| member_name(&field.member) == name)?.expr),
        _ => None,
    }
}

/// The name of the struct or variant with fields that an expression makes.
fn constructor(made: &Expr) -> Option<&Ident> {
    let path = match made {
        Expr::Call(syn::ExprCall { func, .. }) => {
            if let Expr::Path(name) = &**func {
                &name.path
            } else {
                return None;
            }
        }
        Expr::Struct(made) => &made.path,
        _ => return None,
    };
    Some(&path.segments.last()?.ident).filter(|name| is_capital(name))
}

fn is_capital(name: &Ident) -> bool {
    name.to_string().starts_with(char::is_uppercase)
}

/// Whether a reference to `value` matches, with the names that this binds; none if that is not known.
fn bind(pattern: &Pat, value: &Expr, names: &mut Names) -> Option<bool> {
    let (path, fields): (_, Vec<(String, &Pat)>) = match pattern {
        Pat::Wild(_) => return Some(true),
        Pat::Type(typed) => return bind(&typed.pat, value, names),
        Pat::Ident(syn::PatIdent { ident, by_ref: None, mutability: None, subpat: None, .. }) if !is_capital(ident) => {
            names.push((ident.clone(), value.clone()));
            return Some(true);
        }
        Pat::Or(or) => return or.cases.iter().try_fold(false, |found, case| Some(found || bind(case, value, names)?)),
        Pat::Path(made) => (Some(&made.path), Vec::new()),
        Pat::Tuple(tuple) => (None, numbered(&tuple.elems)),
        Pat::TupleStruct(made) => (Some(&made.path), numbered(&made.elems)),
        Pat::Struct(made) => {
            (Some(&made.path), made.fields.iter().map(|it| (member_name(&it.member), &*it.pat)).collect())
        }
        _ => return None,
    };
    if let Some(path) = path
        && path.segments.last()?.ident != *constructor(value)?
    {
        return Some(false);
    }
    fields.into_iter().try_fold(true, |all, (name, pattern)| Some(all && bind(pattern, field(value, &name)?, names)?))
}

/// Patterns with their positions, without a `..` at the end.
fn numbered(items: &syn::punctuated::Punctuated<Pat, syn::Token![,]>) -> Vec<(String, &Pat)> {
    let known = items.len() - usize::from(matches!(items.last(), Some(Pat::Rest(_))));
    items.iter().take(known).enumerate().map(|(at, item)| (at.to_string(), item)).collect()
}
