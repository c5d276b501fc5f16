//! Calls of `self_id()` whose location rustc cannot infer, because only the index is used. Any location will do for them.
//!
//! Only the compiled closure changes, not its text. The rewrite works on tokens, so that it also applies in the arguments of macros.

use proc_macro2::{Group, TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::Expr;

/// Adds a type argument to each such call in the `body` of a closure.
pub fn add_locations(body: &mut Expr) {
    let tokens = body.to_token_stream();
    if tokens.to_string().contains("self_id")
        && let Ok(typed) = syn::parse2(with_locations(tokens))
    {
        *body = typed;
    }
}

fn with_locations(tokens: TokenStream) -> TokenStream {
    let words = Vec::from_iter(tokens.clone().into_iter().map(|tree| tree.to_string()));
    let words = Vec::from_iter(words.iter().map(String::as_str));
    let is_untyped =
        |at: usize| match (words[..at].strip_suffix(&["suki", ":", ":"]).unwrap_or(&words[..at]), &words[at + 1..]) {
            // A method or an associated function of the same name.
            (before @ [.., "."], _) if !before.ends_with(&[".", "."]) => false,
            ([.., ":", ":"], _) => false,
            ([.., "let", name, "="], ["()", ";", rest @ ..]) => is_only_indexed(name, &rest.join(" ")),
            (_, after) => matches!(after, ["()", ".", "index" | "to_string", ..]),
        };
    let rewritten = tokens.into_iter().enumerate().map(|(at, tree)| match tree {
        TokenTree::Ident(name) if name == "self_id" && is_untyped(at) => quote!(#name::<()>),
        TokenTree::Group(group) if words[at].contains("self_id") => {
            let mut inner = Group::new(group.delimiter(), with_locations(group.stream()));
            inner.set_span(group.span());
            inner.into_token_stream()
        }
        other => other.into_token_stream(),
    });
    rewritten.collect()
}

/// Returns whether `code` uses the variable `name` only to call `index`.
fn is_only_indexed(name: &str, code: &str) -> bool {
    let is_in_word = |letter: char| letter.is_alphanumeric() || letter == '_';
    code.match_indices(name).all(|(at, _)| {
        let rest = &code[at + name.len()..];
        let is_indexed = rest.trim_start().strip_prefix('.').is_some_and(|it| it.trim_start().starts_with("index"));
        is_indexed || code[..at].ends_with(is_in_word) || rest.starts_with(is_in_word)
    })
}
