//! Closures by the parts of their argument that they read.
//!
//! A part is a path of fields. What a closure does with a part is none of our business: the same may be done with the
//! same value, wherever it comes from.

use super::{Value, member_name};
use syn::parse::ParseStream;
use syn::punctuated::Punctuated;
use syn::visit_mut::{self, VisitMut};
use syn::{Expr, Pat, Token};

/// Field names from the outside in.
type Path = Vec<String>;

/// How a closure takes its argument.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Taking {
    /// As it is: `map`.
    Value,
    /// By reference, so that what a pattern binds are references: `filter`.
    Reference,
}

/// The parts that a closure of one parameter reads; none where some use of its argument cannot be seen.
pub(crate) fn read(closure: &syn::ExprClosure) -> Option<Vec<Path>> {
    let mut found = Vec::new();
    over(closure, Taking::Value, &mut |path| {
        found.push(path.to_vec());
        Some(Expr::PLACEHOLDER)
    })?;
    Some(found)
}

/// [`read`] of a closure as the program has it.
pub(crate) fn read_by(closure: &suki_ir::Closure) -> Option<Vec<Path>> {
    closure.parsed().and_then(|closure| read(&closure))
}

/// What a closure of one parameter picks of its argument and does nothing else with: a part, or a tuple of what it picks.
pub(crate) fn picked(closure: &syn::ExprClosure) -> Option<Value> {
    fn value(expression: &Expr, names: &[(String, Path)]) -> Option<Value> {
        match expression {
            Expr::Tuple(tuple) => {
                tuple.elems.iter().map(|item| value(item, names)).collect::<Option<_>>().map(Value::Tuple)
            }
            Expr::Paren(inner) => value(&inner.expr, names),
            other => place(other, names).map(|(path, _)| Value::Field(path)),
        }
    }
    value(&closure.body, &parameter(closure)?)
}

/// The body of a closure of one parameter, with what `part` puts in the place of each part that it reads; none where some
/// use of its argument cannot be seen, or `part` has nothing to put there.
pub(crate) fn over(
    closure: &syn::ExprClosure,
    taking: Taking,
    part: &mut dyn FnMut(&[String]) -> Option<Expr>,
) -> Option<Expr> {
    let names = parameter(closure)?;
    let mut body = (*closure.body).clone();
    let mut uses = Uses { names: &names, taking, part, all_seen: true };
    uses.visit_expr_mut(&mut body);
    uses.all_seen.then_some(body)
}

/// The names that a closure of one parameter binds by it.
pub(crate) fn names(closure: &syn::ExprClosure) -> Option<Vec<String>> {
    Some(parameter(closure)?.into_iter().map(|(name, _)| name).collect())
}

/// The names of the only parameter, where nothing else is said of the closure.
fn parameter(closure: &syn::ExprClosure) -> Option<Vec<(String, Path)>> {
    let plain = closure.attrs.is_empty() && closure.asyncness.is_none() && closure.output == syn::ReturnType::Default;
    let plain = plain && suki_subset::has_plain_names(quote::ToTokens::to_token_stream(closure));
    let only = closure.inputs.first().filter(|_| plain && closure.inputs.len() == 1)?;
    let mut names = Vec::new();
    bind(only, Path::new(), &mut names).then_some(names)
}

/// The names of a parameter with the parts that they stand for; false where a pattern is not followed.
fn bind(pattern: &Pat, at: Path, names: &mut Vec<(String, Path)>) -> bool {
    let field = |name: String| [at.as_slice(), &[name]].concat();
    match pattern {
        Pat::Wild(_) => true,
        Pat::Ident(ident) if ident.by_ref.is_none() && ident.mutability.is_none() && ident.subpat.is_none() => {
            names.push((ident.ident.to_string(), at));
            true
        }
        Pat::Paren(inner) => bind(&inner.pat, at, names),
        Pat::Type(typed) => bind(&typed.pat, at, names),
        Pat::Tuple(tuple) => {
            let mut items = tuple.elems.iter().enumerate();
            let before = items.by_ref().take_while(|(_, item)| !matches!(item, Pat::Rest(_)));
            // Behind a `..` positions are not known.
            before.into_iter().all(|(index, item)| bind(item, field(index.to_string()), names))
                && items.next().is_none()
        }
        Pat::Struct(made) => made.fields.iter().all(|item| bind(&item.pat, field(member_name(&item.member)), names)),
        _ => false,
    }
}

/// The part that an expression is, and whether it is a name of the parameter.
fn place(expression: &Expr, names: &[(String, Path)]) -> Option<(Path, bool)> {
    match expression {
        Expr::Path(path) => {
            let name = path.path.get_ident()?;
            let (_, part) = names.iter().find(|(known, _)| name == known)?;
            Some((part.clone(), true))
        }
        Expr::Field(field) => {
            let (mut part, _) = place(&field.base, names)?;
            part.push(member_name(&field.member));
            Some((part, false))
        }
        Expr::Paren(inner) => place(&inner.expr, names),
        Expr::Group(inner) => place(&inner.expr, names),
        _ => None,
    }
}

struct Uses<'a> {
    names: &'a [(String, Path)],
    taking: Taking,
    part: &'a mut dyn FnMut(&[String]) -> Option<Expr>,
    all_seen: bool,
}

impl Uses<'_> {
    fn put(&mut self, path: &[String]) -> Expr {
        (self.part)(path).unwrap_or_else(|| {
            self.all_seen = false;
            Expr::PLACEHOLDER
        })
    }

    fn hides(&self, name: &str) -> bool {
        self.names.iter().any(|(known, _)| known == name)
    }

    fn mentions(&self, tokens: &proc_macro2::TokenStream) -> bool {
        let text = tokens.to_string();
        text.split(|letter: char| !letter.is_alphanumeric() && letter != '_').any(|word| self.hides(word))
    }
}

/// `(&part)`, also of a part that stands for nothing and could not be parsed.
fn reference_to(part: Expr) -> Expr {
    let reference =
        syn::ExprReference { attrs: Vec::new(), and_token: Default::default(), mutability: None, expr: Box::new(part) };
    Expr::Paren(syn::ExprParen { attrs: Vec::new(), paren_token: Default::default(), expr: Box::new(reference.into()) })
}

impl VisitMut for Uses<'_> {
    fn visit_expr_mut(&mut self, expression: &mut Expr) {
        let referenced = self.taking == Taking::Reference;
        if let Expr::Unary(unary) = expression
            && matches!(unary.op, syn::UnOp::Deref(_))
            && let Some((path, true)) = place(&unary.expr, self.names).filter(|_| referenced)
        {
            *expression = self.put(&path);
        } else if let Some((path, is_name)) = place(expression, self.names) {
            let part = self.put(&path);
            *expression = if is_name && referenced { reference_to(part) } else { part };
        } else {
            visit_mut::visit_expr_mut(self, expression);
        }
    }

    /// `Vote { id }` is short for `Vote { id: id }`.
    fn visit_field_value_mut(&mut self, field: &mut syn::FieldValue) {
        field.colon_token.get_or_insert_with(Default::default);
        visit_mut::visit_field_value_mut(self, field);
    }

    /// A name that is bound anew may stand for something else.
    fn visit_pat_ident_mut(&mut self, ident: &mut syn::PatIdent) {
        self.all_seen &= !self.hides(&ident.ident.to_string());
        visit_mut::visit_pat_ident_mut(self, ident);
    }

    /// `vec![a, b]` and `matches!(a, pattern)` read expressions. What another macro makes of its tokens is its own affair;
    /// `{id}` in a text is a use of `id` as well.
    fn visit_macro_mut(&mut self, call: &mut syn::Macro) {
        if call.path.is_ident("vec")
            && let Ok(mut items) = call.parse_body_with(Punctuated::<Expr, Token![,]>::parse_terminated)
        {
            items.iter_mut().for_each(|item| self.visit_expr_mut(item));
            call.tokens = quote::quote!(#items);
            return;
        }
        if call.path.is_ident("matches")
            && let Ok((mut value, comma, pattern)) = call.parse_body_with(|input: ParseStream| {
                Ok((input.parse::<Expr>()?, input.parse::<Token![,]>()?, input.parse::<proc_macro2::TokenStream>()?))
            })
        {
            self.visit_expr_mut(&mut value);
            self.all_seen &= !self.mentions(&pattern);
            call.tokens = quote::quote!(#value #comma #pattern);
            return;
        }
        self.all_seen &= !self.mentions(&call.tokens);
    }

    fn visit_item_mut(&mut self, _: &mut syn::Item) {
        self.all_seen = false;
    }
}
