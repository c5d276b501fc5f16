//! Scans over all Rust text of a program.

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use suki_ir::{Op, Program};

/// Lists the items, closures and types of a program.
pub(crate) fn rust_texts(program: &Program) -> impl Iterator<Item = &str> {
    let quoted = program.operators.iter().flat_map(|operator| {
        let element = match &operator.op {
            Op::Input { element, .. } | Op::Recover { element, .. } | Op::RecoverPart { element, .. } => Some(element),
            _ => None,
        };
        operator.op.closures().into_iter().chain(&operator.annotation).chain(element)
    });
    program.items.iter().map(|item| item.text.as_str()).chain(quoted.map(|quoted| quoted.text()))
}

/// Collects all Rust text of a program that may declare an item or name a type. Most texts do neither, and are not tokenized.
pub(crate) fn texts(program: &Program) -> Vec<TokenStream> {
    let is_module = |before: &str| {
        !before
            .rsplit(|c: char| !c.is_alphanumeric() && c != '_')
            .next()
            .is_some_and(|word| word.starts_with(char::is_uppercase))
    };
    let has_module =
        |text: &str| text.match_indices("::").any(|(at, _)| is_module(&text[..at]) && !text[at..].starts_with("::<"));
    let has_impl = |text: &str| text.match_indices("impl").any(|(at, _)| at > 0);
    rust_texts(program).filter(|text| has_module(text) || has_impl(text)).filter_map(|text| text.parse().ok()).collect()
}

/// Returns whether a statement inside braces begins with `impl`.
pub(crate) fn has_nested_impl(tokens: TokenStream, in_braces: bool) -> bool {
    let mut begins = in_braces;
    tokens.into_iter().any(|token| {
        let is_start =
            matches!(&token, TokenTree::Group(_)) || matches!(&token, TokenTree::Punct(sign) if sign.as_char() == ';');
        match (std::mem::replace(&mut begins, in_braces && is_start), token) {
            (true, TokenTree::Ident(word)) => word == "impl",
            (_, TokenTree::Group(group)) => has_nested_impl(group.stream(), group.delimiter() == Delimiter::Brace),
            _ => false,
        }
    })
}
