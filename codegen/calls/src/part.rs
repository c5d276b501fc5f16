//! What a caller says of a request: all of the element but its number, the attempt and the member asked, which the client
//! knows. `drive` shows where these are: in `|i, rng| Put { id: i, key: .. }` the number is `id`.

use crate::{answer, items, untyped};
use quote::ToTokens;
use std::collections::BTreeMap;
use suki_ir::{Clause, Closure, Program};
use syn::{Expr, Ident, Member, Pat, Type};

/// A part of an element.
#[derive(Clone, Debug)]
pub enum Part {
    /// The client knows it: `i`, `acked`, `attempt` or `target`.
    Number {
        /// Which of them.
        field: &'static str,
        /// Whether it is a `MemberId`.
        is_member: bool,
    },
    /// The caller says it.
    Given {
        /// What it is called; no other part has the name.
        name: String,
        /// Its type.
        ty: Box<Type>,
    },
    /// The items of a tuple.
    Tuple(Vec<Part>),
    /// The fields of a struct.
    Struct(Ident, Vec<(Ident, Part)>),
}

impl Part {
    /// The elements of the input `port`, which have the type `element`. All of it is given if it is not clear where its
    /// number is.
    pub fn of(program: &Program, port: &str, element: &Type) -> Self {
        let read = Reading::of(program, port).and_then(|reading| reading.element(element));
        let mut part = read.unwrap_or_else(|| Part::given(None, element));
        part.name(&mut Vec::new());
        part
    }

    /// Whether the client knows some of it.
    pub fn is_numbered(&self) -> bool {
        !self.numbers().is_empty()
    }

    /// What the caller says, by name.
    pub fn parameters(&self) -> Vec<(&str, &Type)> {
        match self {
            Part::Number { .. } => Vec::new(),
            Part::Given { name, ty } => vec![(name, ty)],
            Part::Tuple(parts) => parts.iter().flat_map(Part::parameters).collect(),
            Part::Struct(_, parts) => parts.iter().flat_map(|(_, part)| part.parameters()).collect(),
        }
    }

    /// What the client knows, with the fields that lead there.
    pub fn numbers(&self) -> Vec<(Vec<String>, &'static str)> {
        let below = |name: String, part: &Part| {
            let inner = part.numbers().into_iter();
            inner.map(|(path, field)| ([vec![name.clone()], path].concat(), field)).collect::<Vec<_>>()
        };
        match self {
            Part::Number { field, .. } => vec![(Vec::new(), *field)],
            Part::Given { .. } => Vec::new(),
            Part::Tuple(parts) => parts.iter().enumerate().flat_map(|(at, part)| below(at.to_string(), part)).collect(),
            Part::Struct(_, parts) => parts.iter().flat_map(|(name, part)| below(name.to_string(), part)).collect(),
        }
    }

    /// What the caller gives, called like its field, or else like its type.
    fn given(field: Option<&Ident>, ty: &Type) -> Part {
        let name = field.map_or_else(|| called(ty), Ident::to_string);
        Part::Given { name, ty: Box::new(ty.clone()) }
    }

    /// Gives each part a name that none before it has.
    fn name(&mut self, taken: &mut Vec<String>) {
        match self {
            Part::Number { .. } => {}
            Part::Given { name, .. } => {
                let stem = name.trim_start_matches("r#").to_string();
                for number in 2.. {
                    if !taken.contains(name) {
                        break;
                    }
                    *name = format!("{stem}_{number}");
                }
                taken.push(name.clone());
            }
            Part::Tuple(parts) => parts.iter_mut().for_each(|part| part.name(taken)),
            Part::Struct(_, parts) => parts.iter_mut().for_each(|(_, part)| part.name(taken)),
        }
    }
}

/// Types that do not say what a value is.
const PLAIN: &[&str] = &[
    "bool", "char", "u8", "u16", "u32", "u64", "u128", "usize", "i8", "i16", "i32", "i64", "i128", "isize", "f32",
    "f64", "String", "Vec", "Option",
];

/// `Request` is called `request`, `MemberId<..>` is a `member`.
fn called(ty: &Type) -> String {
    let Type::Path(path) = ty else { return "value".into() };
    let name = path.path.segments.last().map(|last| last.ident.to_string()).unwrap_or_default();
    if PLAIN.contains(&name.as_str()) {
        return "value".into();
    }
    if name == "MemberId" {
        return "member".into();
    }
    let mut words = String::new();
    for letter in name.chars() {
        if letter.is_uppercase() && !words.is_empty() {
            words.push('_');
        }
        words.extend(letter.to_lowercase());
    }
    words
}

/// Reads what `drive` makes.
struct Reading {
    structs: BTreeMap<String, Vec<(Ident, Type)>>,
    /// What closures of `drive` call the fields of the runtime's `Call`.
    names: Vec<(String, &'static str)>,
    made: Expr,
    /// The part of the element by which its answer is known.
    key: Vec<String>,
}

impl Reading {
    /// None without a `drive` or without such a part.
    fn of(program: &Program, port: &str) -> Option<Self> {
        let made: &Closure = program.clauses().find_map(|clause| match clause {
            Clause::Drive { port: of, make } if of == port => Some(make),
            _ => None,
        })?;
        let key = program.clauses().find_map(|clause| match clause {
            Clause::Answer { input, matches, .. } if input == port => Some(matches),
            _ => None,
        })?;
        let closure = made.closure();
        let fields: &[&'static str] =
            if closure.inputs.len() == 5 { &["i", "acked", "attempt", "target"] } else { &["i"] };
        let names = closure.inputs.iter().zip(fields).filter_map(|(pattern, field)| match untyped(pattern) {
            Pat::Ident(pattern) => Some((pattern.ident.to_string(), *field)),
            _ => None,
        });
        let [key, _] = paths(key)?;
        Some(Self { structs: structs(program), names: names.collect(), made: last(&closure.body)?, key })
    }

    /// The element; none if it is not clear where its number is.
    fn element(&self, ty: &Type) -> Option<Part> {
        // Other parts may have the same value for reasons of their own.
        let exactly = |at: &[String]| at == self.key;
        let within = |at: &[String]| at.starts_with(&self.key);
        let tried = [&exactly as &dyn Fn(&[String]) -> bool, &within].into_iter().find_map(|is_number| {
            let mut count = 0;
            let part = self.part(&self.made, ty, &mut Vec::new(), is_number, &mut count)?;
            (count > 0).then_some((part, count))
        });
        tried.filter(|(_, count)| *count == 1).map(|(part, _)| part)
    }

    /// A part with a number in it, made by `expr`; `count` is how many numbers of requests there are.
    fn part(
        &self,
        expr: &Expr,
        ty: &Type,
        at: &mut Vec<String>,
        is_number: &dyn Fn(&[String]) -> bool,
        count: &mut usize,
    ) -> Option<Part> {
        let mut inner = |name: String, expr: &Expr, ty: &Type| {
            at.push(name);
            let part = self.part(expr, ty, at, is_number, count);
            at.pop();
            part
        };
        match (expr, ty) {
            (Expr::Paren(paren), _) => self.part(&paren.expr, ty, at, is_number, count),
            (Expr::Path(path), _) => {
                let name = path.path.get_ident()?.to_string();
                let (_, field) = self.names.iter().find(|(other, _)| *other == name)?;
                if *field == "i" && !is_number(at) {
                    return None;
                }
                *count += usize::from(*field == "i");
                Some(Part::Number { field, is_member: called(ty) == "member" })
            }
            (Expr::Tuple(tuple), Type::Tuple(types)) if tuple.elems.len() == types.elems.len() => {
                let parts = tuple.elems.iter().zip(&types.elems).enumerate();
                let parts: Vec<Option<Part>> =
                    parts.map(|(position, (expr, ty))| inner(position.to_string(), expr, ty)).collect();
                parts.iter().any(Option::is_some).then(|| {
                    let given = |(part, ty): (Option<Part>, &Type)| part.unwrap_or_else(|| Part::given(None, ty));
                    Part::Tuple(parts.into_iter().zip(&types.elems).map(given).collect())
                })
            }
            (Expr::Struct(made), Type::Path(_)) if made.rest.is_none() && made.dot2_token.is_none() => {
                let name = made.path.get_ident()?;
                let fields = self.structs.get(&name.to_string())?;
                let parts = fields.iter().map(|(field, ty)| {
                    let value =
                        made.fields.iter().find(|value| matches!(&value.member, Member::Named(name) if name == field));
                    (field, ty, value.and_then(|value| inner(field.to_string(), &value.expr, ty)))
                });
                let parts: Vec<(&Ident, &Type, Option<Part>)> = parts.collect();
                parts.iter().any(|(_, _, part)| part.is_some()).then(|| {
                    let given = |(field, ty, part): (&Ident, &Type, Option<Part>)| {
                        (field.clone(), part.unwrap_or_else(|| Part::given(Some(field), ty)))
                    };
                    Part::Struct(name.clone(), parts.into_iter().map(given).collect())
                })
            }
            _ => None,
        }
    }
}

/// The structs of a program that have named fields and no parameters.
fn structs(program: &Program) -> BTreeMap<String, Vec<(Ident, Type)>> {
    let fields = |item: syn::Item| match item {
        syn::Item::Struct(item) if item.generics.params.is_empty() => {
            let fields = item.fields.into_iter().map(|field| Some((field.ident?, field.ty)));
            Some((item.ident.to_string(), fields.collect::<Option<Vec<_>>>()?))
        }
        _ => None,
    };
    items(program).into_iter().filter_map(fields).collect()
}

/// What a closure yields, unless its statements may give names another meaning.
fn last(body: &Expr) -> Option<Expr> {
    match body {
        Expr::Paren(inner) => last(&inner.expr),
        Expr::Block(block) => {
            let (end, before) = block.block.stmts.split_last()?;
            let is_named = |statement: &syn::Stmt| match statement {
                syn::Stmt::Local(local) => matches!(untyped(&local.pat), Pat::Ident(_)),
                _ => false,
            };
            let syn::Stmt::Expr(end, None) = end else { return None };
            before.iter().all(is_named).then(|| last(end)).flatten()
        }
        other => Some(other.clone()),
    }
}

/// The fields by which a request and its answer are known, if the clause `answer` compares such.
pub fn paths(matches: &Closure) -> Option<[Vec<String>; 2]> {
    let keys = answer::keys(matches)?;
    let closure = matches.closure();
    let mut patterns = closure.inputs.iter();
    Some([path(&keys.request, patterns.next()?)?, path(&keys.reply, patterns.next()?)?])
}

/// Where a part of an element lies, given as an expression over the names in `pattern`.
fn path(expr: &Expr, pattern: &Pat) -> Option<Vec<String>> {
    match expr {
        Expr::Paren(inner) => path(&inner.expr, pattern),
        Expr::Unary(inner) => path(&inner.expr, pattern),
        Expr::Field(field) => {
            let mut found = path(&field.base, pattern)?;
            found.push(field.member.to_token_stream().to_string());
            Some(found)
        }
        Expr::Path(name) => bound(name.path.get_ident()?, pattern),
        _ => None,
    }
}

/// Where a pattern binds a name.
fn bound(name: &Ident, pattern: &Pat) -> Option<Vec<String>> {
    let below = |at: String, pattern: &Pat| bound(name, pattern).map(|rest| [vec![at], rest].concat());
    match pattern {
        Pat::Ident(pattern) => (pattern.ident == *name).then(Vec::new),
        Pat::Type(typed) => bound(name, &typed.pat),
        Pat::Paren(inner) => bound(name, &inner.pat),
        Pat::Reference(inner) => bound(name, &inner.pat),
        Pat::Tuple(tuple) if !tuple.elems.iter().any(|it| matches!(it, Pat::Rest(_))) => {
            tuple.elems.iter().enumerate().find_map(|(position, inner)| below(position.to_string(), inner))
        }
        Pat::Struct(fields) => {
            fields.fields.iter().find_map(|field| below(field.member.to_token_stream().to_string(), &field.pat))
        }
        _ => None,
    }
}
