//! Finds the code of a closure that computes one part of its result, and the parts of its parameter which that code reads.
//!
//! Only tuples, struct literals and fields are followed. Any other expression counts as a whole, so the analysis may notice an edit
//! that changes nothing, but it misses none.

use quote::{ToTokens, format_ident};
use std::collections::{BTreeMap, BTreeSet};
use suki_names::definitions::{WrittenNames, hash_code, mentions};
use suki_names::{Code, Event, Name, is_constant, walk};
use syn::visit::{self, Visit};
use syn::visit_mut::{self, VisitMut};
use syn::{Expr, ExprClosure, Member, Pat, Stmt};

/// The fields that lead to a part of a value.
pub(super) type Path = Vec<String>;

/// The way in which a closure obtains a part of its result.
#[derive(Debug, PartialEq)]
pub(super) enum Selection {
    /// It copies this part of its parameter.
    Copied(Path),
    /// It builds a tuple, or the struct or variant with this name, from these fields.
    Built(Option<String>, Vec<(String, Selection)>),
    /// It evaluates an expression.
    Computed {
        /// The hash of the expression, in which each part of the parameter is replaced by its position in `reads`.
        hash: u64,
        reads: Vec<Path>,
        /// The names of other code that it uses.
        mentions: Vec<String>,
    },
}

/// Selects the part at `path` of the result of a closure with one parameter.
///
/// Returns `None` if its pattern is not understood, or if it may change its parameter.
pub(super) fn of_result(closure: &ExprClosure, path: &[String], written: &WrittenNames) -> Option<Selection> {
    let selector = Selector::new(closure, 0, written).filter(|it| !it.is_mutable)?;
    Some(selector.select(&closure.body, path))
}

/// Returns the result of a closure as one expression, which reads the whole parameter.
pub(super) fn of_whole(closure: &ExprClosure, written: &WrittenNames) -> Selection {
    let mentions = mentions(Code::Closure(closure), closure.to_token_stream());
    Selection::Computed { hash: hash_code(closure.to_token_stream(), written), reads: vec![Path::new()], mentions }
}

/// Selects the part at `path` of the results that the step of a `scan` pushes.
///
/// Returns `None` if it may depend on the state or on the rest of the step, which includes the choice between different results.
pub(super) fn of_step(step: &ExprClosure, path: &[String], written: &WrittenNames) -> Option<Selection> {
    let selector = Selector::new(step, 1, written).filter(|it| !it.is_mutable)?;
    let [state, out] = [0, 2].map(|at| step.inputs.get(at).map(declared_by));
    let (state, out) = (state?, out?.pop_first()?);
    let mut pushes = Pushes { out: &out, results: Vec::new() };
    pushes.visit_expr(&step.body);
    if occurrences(&step.body).iter().filter(|name| **name == out).count() != pushes.results.len() {
        return None;
    }
    let is_local = |name: &String| state.contains(name) || selector.declared.contains(name);
    let mut selections = pushes.results.into_iter().map(|result| selector.select(result, path));
    selections.next().filter(|first| !first.mentions_any(&is_local) && selections.all(|it| it == *first))
}

impl Selection {
    fn mentions_any(&self, is_meant: &impl Fn(&String) -> bool) -> bool {
        match self {
            Self::Copied(_) => false,
            Self::Built(_, fields) => fields.iter().any(|(_, field)| field.mentions_any(is_meant)),
            Self::Computed { mentions, .. } => mentions.iter().any(is_meant),
        }
    }
}

/// The arguments of all calls of `out.push`.
struct Pushes<'a> {
    out: &'a str,
    results: Vec<&'a Expr>,
}

impl<'a> Visit<'a> for Pushes<'a> {
    fn visit_expr_method_call(&mut self, call: &'a syn::ExprMethodCall) {
        if call.method == "push" && matches!(&*call.receiver, Expr::Path(it) if it.path.is_ident(self.out)) {
            self.results.extend(call.args.first());
        }
        visit::visit_expr_method_call(self, call);
    }
}

/// Lists each occurrence of a name.
fn occurrences(expression: &Expr) -> Vec<String> {
    let mut all = Vec::new();
    walk(Code::Expression(expression), &mut |event, _| {
        if let Event::Name(name) = event {
            all.push(name.ident.to_string());
        }
    });
    all
}

/// Lists the variables of a pattern.
fn declared_by(pattern: &Pat) -> BTreeSet<String> {
    struct Variables(BTreeSet<String>);
    impl Visit<'_> for Variables {
        fn visit_pat_ident(&mut self, variable: &syn::PatIdent) {
            self.0.insert(variable.ident.to_string());
            visit::visit_pat_ident(self, variable);
        }
    }
    let mut found = Variables(BTreeSet::new());
    found.visit_pat(pattern);
    found.0
}

fn name_of(member: &Member) -> String {
    member.to_token_stream().to_string()
}

/// The variables of one parameter of a closure.
struct Selector<'a> {
    /// The part of the parameter that each variable is.
    variables: BTreeMap<String, Path>,
    /// Whether the closure may assign to one of them.
    is_mutable: bool,
    /// The names that the body declares.
    declared: BTreeSet<String>,
    written: &'a WrittenNames,
}

impl<'a> Selector<'a> {
    fn new(closure: &ExprClosure, parameter: usize, written: &'a WrittenNames) -> Option<Self> {
        let mut selector = Self { variables: BTreeMap::new(), is_mutable: false, declared: BTreeSet::new(), written };
        selector.bind(closure.inputs.get(parameter)?, Path::new())?;
        walk(Code::Expression(&closure.body), &mut |event, _| {
            if let Event::Name(name) = event
                && name.role.is_declaration()
            {
                selector.declared.insert(name.ident.to_string());
            }
        });
        Some(selector)
    }

    fn bind(&mut self, pattern: &Pat, path: Path) -> Option<()> {
        let field = |name: String| [path.clone(), vec![name]].concat();
        match pattern {
            Pat::Wild(_) => Some(()),
            Pat::Ident(variable) if !is_constant(&variable.ident) => {
                self.is_mutable |= variable.mutability.is_some();
                self.variables.insert(variable.ident.to_string(), path.clone());
                variable.subpat.as_ref().map_or(Some(()), |(_, inner)| self.bind(inner, path))
            }
            Pat::Type(syn::PatType { pat, .. })
            | Pat::Reference(syn::PatReference { pat, .. })
            | Pat::Paren(syn::PatParen { pat, .. }) => self.bind(pat, path),
            Pat::Struct(it) => it.fields.iter().try_for_each(|it| self.bind(&it.pat, field(name_of(&it.member)))),
            Pat::Tuple(syn::PatTuple { elems, .. }) | Pat::TupleStruct(syn::PatTupleStruct { elems, .. }) => {
                let count = elems.len() - usize::from(matches!(elems.last(), Some(Pat::Rest(_))));
                elems.iter().take(count).enumerate().try_for_each(|(at, it)| self.bind(it, field(at.to_string())))
            }
            _ => None,
        }
    }

    /// Returns the part of the parameter that an expression names, if it is a variable with any number of fields.
    fn place(&self, expression: &Expr) -> Option<Path> {
        match expression {
            Expr::Path(it) => {
                let name = it.path.get_ident()?.to_string();
                self.variables.get(&name).filter(|_| !self.declared.contains(&name)).cloned()
            }
            Expr::Field(it) => Some([self.place(&it.base)?, vec![name_of(&it.member)]].concat()),
            _ => None,
        }
    }

    fn select(&self, expression: &Expr, path: &[String]) -> Selection {
        if let Some(place) = self.place(expression) {
            return Selection::Copied([&place, path].concat());
        }
        let fields: Vec<(String, &Expr)> = match expression {
            Expr::Paren(syn::ExprParen { expr, .. })
            | Expr::Reference(syn::ExprReference { expr, .. })
            | Expr::Unary(syn::ExprUnary { op: syn::UnOp::Deref(_), expr, .. }) => return self.select(expr, path),
            Expr::MethodCall(call) if call.method == "clone" && call.args.is_empty() => {
                return self.select(&call.receiver, path);
            }
            Expr::Block(it) if let [Stmt::Expr(result, None)] = &it.block.stmts[..] => {
                return self.select(result, path);
            }
            Expr::Tuple(it) => it.elems.iter().enumerate().map(|(at, item)| (at.to_string(), item)).collect(),
            Expr::Struct(syn::ExprStruct { fields, rest: Some(rest), .. }) if let [first, inner @ ..] = path => {
                return match fields.iter().find(|field| name_of(&field.member) == *first) {
                    Some(field) => self.select(&field.expr, inner),
                    None => self.select(rest, path),
                };
            }
            Expr::Struct(it) if it.rest.is_none() && it.path.get_ident().is_some() => {
                it.fields.iter().map(|field| (name_of(&field.member), &field.expr)).collect()
            }
            _ => Vec::new(),
        };
        match path.split_first() {
            Some((first, rest)) if let Some((_, field)) = fields.iter().find(|(name, _)| name == first) => {
                self.select(field, rest)
            }
            None if !fields.is_empty() => {
                let name =
                    if let Expr::Struct(it) = expression { it.path.get_ident().map(ToString::to_string) } else { None };
                Selection::Built(
                    name,
                    fields.into_iter().map(|(name, field)| (name, self.select(field, &[]))).collect(),
                )
            }
            _ => self.computed(expression, path),
        }
    }

    fn computed(&self, expression: &Expr, path: &[String]) -> Selection {
        let mut replacer = Replacer { selector: self, reads: Vec::new() };
        let mut replaced = expression.clone();
        replacer.visit_expr_mut(&mut replaced);
        let mut reads = replacer.reads;
        // A variable that is left is in a macro, or shares its name with another one. It keeps that name, and counts as a whole.
        let mut left = BTreeSet::new();
        walk(Code::Expression(&replaced), &mut |event, _| {
            if let Event::Name(Name { ident, binding: None, .. }) = event {
                left.insert(ident.to_string());
            }
        });
        let mut tokens = replaced.to_token_stream();
        for (name, place) in self.variables.iter().filter(|(name, _)| left.contains(*name)) {
            name.to_tokens(&mut tokens);
            reads.push(place.clone());
        }
        path.iter().for_each(|field| field.to_tokens(&mut tokens));
        let mut mentions = mentions(Code::Expression(&replaced), replaced.to_token_stream());
        mentions.retain(|name| !self.variables.contains_key(name) || self.declared.contains(name));
        Selection::Computed { hash: hash_code(tokens, self.written), reads, mentions }
    }
}

/// Replaces each part of the parameter by its position among those that are read.
struct Replacer<'a> {
    selector: &'a Selector<'a>,
    reads: Vec<Path>,
}

impl VisitMut for Replacer<'_> {
    fn visit_expr_mut(&mut self, expression: &mut Expr) {
        let Some(place) = self.selector.place(expression) else { return visit_mut::visit_expr_mut(self, expression) };
        let position = self.reads.iter().position(|it| *it == place).unwrap_or(self.reads.len());
        self.reads.extend((position == self.reads.len()).then_some(place));
        *expression = Expr::Verbatim(format_ident!("__{position}").into_token_stream());
    }

    fn visit_field_value_mut(&mut self, field: &mut syn::FieldValue) {
        field.colon_token.get_or_insert_default();
        visit_mut::visit_field_value_mut(self, field);
    }
}
