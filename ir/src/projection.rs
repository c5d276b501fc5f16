//! Routing keys that only select data, by fields and variants.
//!
//! A program in Rust has no compiled code for a closure that a plan adds. It evaluates a [`Projection`] through serde instead, so
//! the optimizer and the native back end must agree on which closures are one.

use crate::check::{Transparency, Vocabulary};
use crate::combiner::CONTENT;
use crate::syntax::plain_member_name as member;
use crate::{Closure, Program, Ty};
use syn::ext::IdentExt;
use syn::{Expr, Pat, Stmt};

/// The prefix of a path segment that enters a variant.
pub const VARIANT: &str = "::";

/// The function that gives keys of different types one type, and keeps their encodings.
pub const ANY_KEY: &str = "suki_runtime::route::any_key";

/// Returns the argument of a call of [`ANY_KEY`].
pub fn erased_key(call: &syn::ExprCall) -> Option<&Expr> {
    let Expr::Path(callee) = &*call.func else { return None };
    call.args.first().filter(|_| callee.path.segments.iter().map(|it| it.ident.to_string()).eq(ANY_KEY.split("::")))
}

/// A key as data. Its paths consist of positions, because serde may know fields and variants by other names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Projection {
    /// The part of the element at a path of fields and [variants](VARIANT).
    Part(Vec<String>),
    /// Several keys.
    Tuple(Vec<Projection>),
    /// A constant that is encoded as this many zero bytes.
    Zeros(usize),
    /// The key of the first case whose path, which ends in a variant, exists in the element.
    Cases(Vec<(Vec<String>, Projection)>),
}

/// The structure that serde shows of a program's types.
pub struct Layouts {
    vocabulary: Vocabulary,
    transparency: Transparency,
}

/// The variables in scope, each with the path of the part that it refers to.
type Scope = Vec<(syn::Ident, Vec<String>)>;

impl Layouts {
    /// Reads the types of `program`.
    pub fn of(program: &Program) -> Self {
        let vocabulary = Vocabulary::of(program);
        Self { transparency: Transparency::of(program, &vocabulary), vocabulary }
    }

    /// Reads a key that matches on an enum in its `element`, and selects parts of the element in each arm.
    pub fn key_by_variant(&self, key: &Closure, element: &Ty) -> Option<Projection> {
        self.resolved(by_variant(key)?, element)
    }

    fn resolved(&self, named: Projection, element: &Ty) -> Option<Projection> {
        let key = |key| self.resolved(key, element);
        let case = |(path, named): (Vec<String>, _)| Some((self.positions(element, &path)?, key(named)?));
        match named {
            Projection::Part(path) => self.positions(element, &path).map(Projection::Part),
            Projection::Tuple(items) => items.into_iter().map(key).collect::<Option<_>>().map(Projection::Tuple),
            Projection::Cases(cases) => cases.into_iter().map(case).collect::<Option<_>>().map(Projection::Cases),
            Projection::Zeros(_) => Some(named),
        }
    }

    /// Replaces the names of fields and variants in a path into `ty` by their positions. Fails if serde may skip or convert a part.
    pub fn positions(&self, ty: &Ty, path: &[String]) -> Option<Vec<String>> {
        self.transparency.check(ty).ok().filter(|declared| declared.is_empty())?;
        let (mut parts, mut found) = (self.parts(ty), Vec::new());
        for segment in path {
            let is_item = segment.starts_with('[') || segment == CONTENT;
            let at =
                parts.iter().position(|(name, _)| name.replace("r#", "") == *segment || is_item && name.is_empty())?;
            let prefix = if segment.starts_with(VARIANT) { VARIANT } else { "" };
            found.push(if is_item { segment.clone() } else { format!("{prefix}{at}") });
            parts = match parts.swap_remove(at).1 {
                Inner::Value(ty) => self.parts(&ty),
                Inner::Variant(declared) => fields(declared),
            };
        }
        Some(found)
    }

    /// Lists the fields or variants of a type. The item of an array or `Option` has an empty name.
    fn parts(&self, ty: &Ty) -> Vec<(String, Inner)> {
        let numbered =
            |items: &[Ty]| Vec::from_iter(items.iter().enumerate().map(|(at, ty)| (at.to_string(), ty.clone())));
        let variant = |name: &str, fields| (format!("{VARIANT}{name}"), Inner::Variant(fields));
        let item = |ty: &Ty| (String::new(), Inner::Value(ty.clone()));
        let Vocabulary { structs, enums, .. } = &self.vocabulary;
        match ty {
            Ty::Tuple(items) => fields(numbered(items)),
            Ty::Array(ty, _) => vec![item(ty)],
            Ty::Path(name, _) if structs.contains_key(name) => fields(structs[name].clone()),
            Ty::Path(name, _) if enums.contains_key(name) => {
                enums[name].iter().map(|(name, fields)| variant(name, fields.clone())).collect()
            }
            Ty::Path(name, of) if name == "Option" && of.len() == 1 => {
                vec![variant("None", Vec::new()), variant("Some", numbered(of)), item(&of[0])]
            }
            _ => Vec::new(),
        }
    }
}

/// The target of one segment of a path.
enum Inner {
    Value(Ty),
    Variant(Vec<(String, Ty)>),
}

fn fields(declared: Vec<(String, Ty)>) -> Vec<(String, Inner)> {
    declared.into_iter().map(|(name, ty)| (name, Inner::Value(ty))).collect()
}

/// Returns whether a key has the form that [`Layouts::key_by_variant`] reads.
pub fn selects_by_variant(key: &Closure) -> bool {
    by_variant(key).is_some()
}

/// Reads a key as a projection whose paths still have names.
fn by_variant(key: &Closure) -> Option<Projection> {
    let (key, mut scope) = (key.parsed().filter(|key| key.output == syn::ReturnType::Default)?, Scope::new());
    bind(key.inputs.first()?, Vec::new(), &mut scope)?;
    read(&key.body, &scope).filter(|read| matches!(read, Projection::Cases(_)))
}

fn within(path: &[String], segment: impl ToString) -> Vec<String> {
    [path, &[segment.to_string()]].concat()
}

fn read(expr: &Expr, scope: &Scope) -> Option<Projection> {
    match expr {
        Expr::Tuple(tuple) => {
            tuple.elems.iter().map(|item| read(item, scope)).collect::<Option<_>>().map(Projection::Tuple)
        }
        Expr::Lit(syn::ExprLit { lit: syn::Lit::Int(zero), .. }) if zero.base10_digits() == "0" => {
            Some(Projection::Zeros(zero.suffix().get(1..)?.replace("size", "64").parse::<usize>().ok()? / 8))
        }
        Expr::Call(_) if *expr == syn::parse_quote!(String::new()) => Some(Projection::Zeros(size_of::<u64>())),
        Expr::Call(call) => read(erased_key(call)?, scope),
        Expr::Block(block) => {
            let (Stmt::Expr(last, None), before) = block.block.stmts.split_last()? else { return None };
            let mut scope = scope.clone();
            for statement in before {
                let Stmt::Local(local) = statement else { return None };
                bind(&local.pat, part(&local.init.as_ref()?.expr, &scope)?, &mut scope)?;
            }
            read(last, &scope)
        }
        Expr::Match(choice) if choice.arms.iter().all(|arm| !matches!(arm.pat, syn::Pat::Guard(_))) => {
            let subject = part(&choice.expr, scope)?;
            let case = |arm: &syn::Arm| {
                let mut scope = scope.clone();
                Some((bind_variant(&arm.pat, &subject, &mut scope)?, read(&arm.body, &scope)?))
            };
            choice.arms.iter().map(case).collect::<Option<_>>().map(Projection::Cases)
        }
        other => part(other, scope).map(Projection::Part),
    }
}

fn part(expr: &Expr, scope: &Scope) -> Option<Vec<String>> {
    match expr {
        Expr::Path(name) => {
            scope.iter().rev().find(|(known, _)| name.path.is_ident(known)).map(|(_, path)| path.clone())
        }
        Expr::Field(field) => Some(within(&part(&field.base, scope)?, member(&field.member))),
        Expr::Reference(syn::ExprReference { expr, .. }) | Expr::Paren(syn::ExprParen { expr, .. }) => {
            part(expr, scope)
        }
        Expr::MethodCall(call) if call.method == "clone" => part(&call.receiver, scope),
        _ => None,
    }
}

/// Binds the names of a pattern that always matches.
fn bind(pattern: &Pat, path: Vec<String>, scope: &mut Scope) -> Option<()> {
    let is_variable = |name: String| name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_'));
    match pattern {
        Pat::Wild(_) => Some(()),
        Pat::Ident(name) if name.subpat.is_none() => {
            is_variable(name.ident.to_string()).then(|| scope.push((name.ident.clone(), path)))
        }
        Pat::Tuple(tuple) => bind_positions(tuple.elems.iter().collect(), &path, scope),
        _ => None,
    }
}

fn bind_positions(mut patterns: Vec<&Pat>, path: &[String], scope: &mut Scope) -> Option<()> {
    patterns.pop_if(|last| matches!(last, Pat::Rest(_)));
    patterns.into_iter().enumerate().try_for_each(|(at, inner)| bind(inner, within(path, at), scope))
}

/// Binds the names of a pattern for all values of one variant, and returns the path of that variant.
fn bind_variant(pattern: &Pat, subject: &[String], scope: &mut Scope) -> Option<Vec<String>> {
    let variant = |path: &syn::Path| {
        let is_enum = path.segments.len() == 2 && path.segments[0].ident.to_string().starts_with(char::is_uppercase);
        is_enum.then(|| within(subject, format!("{VARIANT}{}", path.segments[1].ident.unraw())))
    };
    match pattern {
        Pat::TupleStruct(tuple) => {
            let path = variant(&tuple.path)?;
            bind_positions(tuple.elems.iter().collect(), &path, scope).map(|()| path)
        }
        Pat::Struct(named) => {
            let path = variant(&named.path)?;
            named.fields.iter().try_for_each(|field| bind(&field.pat, within(&path, member(&field.member)), scope))?;
            Some(path)
        }
        _ => None,
    }
}
