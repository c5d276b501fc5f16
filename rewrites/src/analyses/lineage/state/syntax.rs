//! Syntactic properties of expressions and patterns.

use syn::{Expr, Pat};

/// Returns whether an expression is a mutable borrow.
pub(super) fn is_lent(expression: &Expr) -> bool {
    match expression {
        Expr::Paren(inner) => is_lent(&inner.expr),
        Expr::Group(inner) => is_lent(&inner.expr),
        Expr::Unary(inner) => is_lent(&inner.expr),
        Expr::Reference(inner) => inner.mutability.is_some() || is_lent(&inner.expr),
        _ => false,
    }
}

/// Lists the alternatives of an or-pattern.
pub(super) fn cases(pattern: &Pat) -> Vec<&Pat> {
    match pattern {
        Pat::Or(or) => or.cases.iter().flat_map(cases).collect(),
        Pat::Paren(inner) => cases(&inner.pat),
        other => vec![other],
    }
}

/// Returns whether `..` occurs at most as the last item. The positions after it would be unknown.
pub(super) fn rest_is_last(items: &syn::punctuated::Punctuated<Pat, syn::Token![,]>) -> bool {
    items.iter().rev().skip(1).all(|item| !matches!(item, Pat::Rest(_)))
}
