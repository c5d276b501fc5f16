//! Routes an element of an enum to the one reader that selects its variant, so that no reader needs a copy.

use super::Transducer;
use super::element::{Element, Hold};
use proc_macro2::TokenStream;
use quote::quote;
use std::collections::BTreeSet;
use suki_ir::dataflow::Edge;
use suki_ir::{Op, OperatorId};
use syn::parse::ParseStream;
use syn::{Expr, Fields, Ident, ItemEnum, Pat, Stmt, Token, Type};

impl Transducer<'_> {
    /// Returns a `match` with an arm for each reader of stream `id`, if no two of them select the same variant.
    pub(super) fn route_by_variant(&self, id: OperatorId, edges: &[Edge], element: &Element) -> Option<TokenStream> {
        let (ty, Element::One(part)) = (self.element_type(id), element) else { return None };
        if edges.len() < 2 || part.hold != Hold::Owned || self.plan.types.is_copy(ty) {
            return None;
        }
        let Type::Path(syn::TypePath { path, .. }) = ty else { return None };
        let mut path = path.clone();
        path.segments.last_mut()?.arguments = syn::PathArguments::None;
        let definition = self.plan.enums.get(&crate::types::own_name(&path)?)?;
        let selected = edges.iter().map(|edge| selected_variants(self.plan.op(edge.reader), definition));
        let selected: Vec<BTreeSet<usize>> = selected.collect::<Option<_>>()?;
        let all: BTreeSet<&usize> = selected.iter().flatten().collect();
        if all.len() < selected.iter().map(BTreeSet::len).sum() {
            return None;
        }
        let arms = edges.iter().zip(&selected).map(|(edge, variants)| {
            let patterns = variants.iter().map(|at| {
                let syn::Variant { ident, fields, .. } = &definition.variants[*at];
                match fields {
                    Fields::Unit => quote!(#path::#ident),
                    Fields::Unnamed(_) => quote!(#path::#ident(..)),
                    Fields::Named(_) => quote!(#path::#ident { .. }),
                }
            });
            let pattern = if Some(edge) == edges.last() { quote!(_) } else { quote!(#(#patterns)|*) };
            let code = self.consume(*edge, id, element);
            quote!(#pattern => { #code })
        });
        let variable = &part.variable;
        Some(quote!(match #variable { #(#arms)* }))
    }
}

/// Returns the positions of the variants that an operator can pass, if it drops all others without an effect.
///
/// Only the forms `filter(|x| matches!(x, ..))` and `filter_map(|x| if let .. = x { .. } else { None })` are recognized,
/// and a `match` in place of the `if let`.
fn selected_variants(op: &Op, definition: &ItemEnum) -> Option<BTreeSet<usize>> {
    let (Op::Filter(closure) | Op::FilterMap(closure)) = op else { return None };
    let closure = closure.parsed()?;
    let Some(Pat::Ident(parameter)) = closure.inputs.first() else { return None };
    let (tested, pattern) = match unbraced(&closure.body) {
        Expr::Macro(call) if call.mac.path.is_ident("matches") => call.mac.parse_body_with(matches_arguments).ok()?,
        Expr::If(test) => match (&*test.cond, &test.else_branch) {
            (Expr::Let(binding), Some((_, otherwise))) if is_named(unbraced(otherwise), "None") => {
                ((*binding.expr).clone(), (*binding.pat).clone())
            }
            _ => return None,
        },
        Expr::Match(test) => match test.arms.as_slice() {
            [arm, last]
                if matches!(suki_ir::syntax::pattern_and_guard(last).0, Pat::Wild(_))
                    && is_named(unbraced(&last.body), "None") =>
            {
                ((*test.expr).clone(), suki_ir::syntax::pattern_and_guard(arm).0.clone())
            }
            _ => return None,
        },
        _ => return None,
    };
    let cases = if let Pat::Or(any) = pattern { any.cases.into_iter().collect() } else { vec![pattern] };
    let variants = cases.iter().map(|case| variant_of(case, definition));
    is_named(&tested, &parameter.ident.to_string()).then(|| variants.collect())?
}

/// Returns the position of the variant that a pattern of the form `Enum::Variant` requires.
fn variant_of(pattern: &Pat, definition: &ItemEnum) -> Option<usize> {
    let (Pat::Path(syn::PatPath { path, .. })
    | Pat::Struct(syn::PatStruct { path, .. })
    | Pat::TupleStruct(syn::PatTupleStruct { path, .. })) = pattern
    else {
        return None;
    };
    let names: Vec<&Ident> = path.segments.iter().map(|segment| &segment.ident).collect();
    definition.variants.iter().position(|variant| names == [&definition.ident, &variant.ident])
}

/// Parses the arguments of a `matches!` without a guard.
fn matches_arguments(input: ParseStream) -> syn::Result<(Expr, Pat)> {
    let tested = input.parse()?;
    input.parse::<Token![,]>()?;
    let pattern = Pat::parse_multi_with_leading_vert(input)?;
    input.parse::<Option<Token![,]>>()?;
    Ok((tested, pattern))
}

fn unbraced(expression: &Expr) -> &Expr {
    match expression {
        Expr::Block(block) => match block.block.stmts.as_slice() {
            [Stmt::Expr(only, None)] => unbraced(only),
            _ => expression,
        },
        _ => expression,
    }
}

fn is_named(expression: &Expr, name: &str) -> bool {
    matches!(expression, Expr::Path(path) if path.path.is_ident(name))
}
