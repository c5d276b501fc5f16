//! Finds and replaces the parts of its argument that a closure reads.
//!
//! A *part* is a path of fields. The analysis ignores how a closure uses a part, because an equal value from another expression
//! gives the same result.

use super::{Value, member_name};
use syn::parse::ParseStream;
use syn::punctuated::Punctuated;
use syn::visit_mut::{self, VisitMut};
use syn::{Expr, Pat, Token};

/// A path of field names, outermost first.
type Path = Vec<String>;

/// The way in which a closure takes its argument.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Taking {
    /// The argument is passed by value, as in `map`.
    Value,
    /// The argument is passed by reference, as in `filter`. The variables of its pattern are then references.
    Reference,
}

/// Lists the parts that a closure of one parameter reads. Returns `None` if some use of its argument cannot be analyzed.
pub(crate) fn read_by(closure: &suki_ir::Closure) -> Option<Vec<Path>> {
    let mut found = Vec::new();
    over(&*closure.parsed()?, Taking::Value, &mut |path| {
        found.push(path.to_vec());
        Some(Expr::PLACEHOLDER)
    })?;
    Some(found)
}

/// Returns the result of a closure that only selects parts of its one argument, possibly in nested tuples.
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

/// Returns the body of a closure of one parameter, with each part that it reads replaced by the result of `part`.
/// Returns `None` if some use of the argument cannot be analyzed, or if `part` has no replacement.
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

/// Lists the variables that the only parameter of a closure binds.
pub(crate) fn names(closure: &syn::ExprClosure) -> Option<Vec<String>> {
    Some(parameter(closure)?.into_iter().map(|(name, _)| name).collect())
}

/// Lists the variables of the only parameter with their parts. Fails for a closure with attributes, `async` or a return type.
fn parameter(closure: &syn::ExprClosure) -> Option<Vec<(String, Path)>> {
    let plain = closure.attrs.iter().all(|it| it.path().is_ident(suki_ir::check::PUBLIC_INPUT))
        && closure.asyncness.is_none()
        && closure.output == syn::ReturnType::Default;
    let plain = plain && suki_subset::has_plain_names(quote::ToTokens::to_token_stream(closure));
    let only = closure.inputs.first().filter(|_| plain && closure.inputs.len() == 1)?;
    let mut names = Vec::new();
    bind(only, Path::new(), &mut names).then_some(names)
}

/// Adds the variables of a pattern to `names`, each with its part. Returns `false` for an unsupported pattern.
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
            // The positions after a `..` are unknown.
            before.into_iter().all(|(index, item)| bind(item, field(index.to_string()), names))
                && items.next().is_none()
        }
        Pat::Struct(made) => made.fields.iter().all(|item| bind(&item.pat, field(member_name(&item.member)), names)),
        _ => false,
    }
}

/// Returns the part that an expression denotes, and whether the expression is just a variable of the parameter.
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

/// Builds `(&part)` without parsing, because `part` may be a placeholder.
fn reference_to(part: Expr) -> Expr {
    let reference =
        syn::ExprReference { attrs: Vec::new(), and_token: Default::default(), mutability: None, expr: Box::new(part) };
    Expr::Paren(syn::ExprParen {
        attrs: Vec::new(),
        paren_token: Default::default(),
        expr: Box::new(Expr::Reference(reference)),
    })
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

    /// Gives up if a pattern shadows a variable of the parameter.
    fn visit_pat_ident_mut(&mut self, ident: &mut syn::PatIdent) {
        self.all_seen &= !self.hides(&ident.ident.to_string());
        visit_mut::visit_pat_ident_mut(self, ident);
    }

    /// Visits the expressions in `vec![a, b]` and `matches!(a, pattern)`. Other macros are opaque, so they must not mention the
    /// parameter, not even as `{id}` in a string.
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
