//! Lowering of macro invocations.

use super::{Lowering, name, normalized};
use crate::items::is_listed;
use crate::syntax::{Arm, Expr, Pattern};
use crate::types::Type;
use crate::unknown;
use proc_macro2::{TokenStream, TokenTree};
use syn::Token;
use syn::parse::{ParseStream, Parser};
use syn::punctuated::Punctuated;

/// Macros that take expressions, declare nothing, and leave the function only by panicking.
const EFFECTS: &str = "assert assert_eq assert_ne dbg debug_assert debug_assert_eq debug_assert_ne eprint eprintln format \
    format_args panic print println todo unimplemented unreachable write writeln";

impl Lowering<'_> {
    pub(super) fn invocation(&self, invocation: &syn::Macro) -> Expr {
        let syn::Macro { path, bang_token: _, delimiter: _, tokens } = invocation;
        let called = self.path(&None, path).join("::");
        self.expansion(&called, tokens)
            .unwrap_or_else(|_| self.opaque(unknown::MACRO.at(format_args!("{called}!(..)"))))
    }

    fn expansion(&self, called: &str, tokens: &TokenStream) -> syn::Result<Expr> {
        let list = || Punctuated::<syn::Expr, Token![,]>::parse_terminated.parse2(tokens.clone());
        match called {
            other if !self.items.names.is_standard_macro(other) => Ok(other_macro(other, tokens)),
            "vec" => match repetition.parse2(tokens.clone()) {
                Ok((item, length)) => {
                    let (items, length) = (vec![self.expr(&item)], Some(Box::new(self.expr(&length))));
                    Ok(Expr::List { is_array: false, items, length })
                }
                Err(_) => Ok(Expr::List { is_array: false, items: self.all(&list()?), length: None }),
            },
            "matches" => {
                let (value, pattern, guard) = test.parse2(tokens.clone())?;
                let arm = |pattern, guard, result: bool| Arm {
                    pattern,
                    guard,
                    body: Expr::Literal(result.to_string(), Type::Bool),
                };
                let guard = guard.map(|guard| self.expr(&guard));
                let arms = vec![arm(self.pattern(&pattern), guard, true), arm(Pattern::Any, None, false)];
                Ok(Expr::Match(Box::new(self.expr(&value)), arms))
            }
            effect if is_listed(EFFECTS, effect) => {
                let mut arguments = self.all(&list()?);
                if let Some(format) = list()?
                    .first()
                    .filter(|_| effect == "format")
                    .and_then(|first| template(first, arguments.len() - 1))
                {
                    let (template, names) = format;
                    let mut given = arguments.drain(1..);
                    let argument =
                        |name: Option<String>| name.map(|name| Expr::Path(vec![name])).or_else(|| given.next());
                    return Ok(Expr::Format(template, names.into_iter().filter_map(argument).collect()));
                }
                // `write!` calls a method on its first argument, and a format string may name variables.
                if let Some(target) = effect.starts_with("write").then(|| arguments.first_mut()).flatten() {
                    let place = Box::new(std::mem::replace(target, Expr::Continue));
                    *target = Expr::Borrow { is_mutable: true, place };
                }
                arguments.extend(captures(tokens.clone()).into_iter().map(|name| Expr::Path(vec![name])));
                Ok(Expr::Effect(called.into(), arguments))
            }
            other => Ok(other_macro(other, tokens)),
        }
    }
}

fn repetition(input: ParseStream<'_>) -> syn::Result<(syn::Expr, syn::Expr)> {
    let item = input.parse()?;
    input.parse::<Token![;]>()?;
    Ok((item, input.parse()?))
}

fn test(input: ParseStream<'_>) -> syn::Result<(syn::Expr, syn::Pat, Option<syn::Expr>)> {
    let value = input.parse()?;
    input.parse::<Token![,]>()?;
    let pattern = syn::Pat::parse_multi_with_leading_vert(input)?;
    let guard = input.parse::<Option<Token![if]>>()?.map(|_| input.parse()).transpose()?;
    input.parse::<Option<Token![,]>>()?;
    Ok((value, pattern, guard))
}

/// Splits a format string into a template without names, and the variable of each placeholder that has one.
///
/// Fails for numbered placeholders, for widths that are computed, for addresses, and unless exactly `given` placeholders are unnamed.
fn template(literal: &syn::Expr, given: usize) -> Option<(String, Vec<Option<String>>)> {
    let syn::Expr::Lit(syn::ExprLit { attrs: _, lit: syn::Lit::Str(text) }) = literal else { return None };
    let (text, mut template, mut names) = (text.value(), String::new(), Vec::new());
    let mut rest = text.as_str();
    while let Some((before, behind)) = rest.split_once('{') {
        let (inside, after) = behind.split_once('}')?;
        let (variable, format) = inside.split_once(':').unwrap_or((inside, ""));
        if inside.contains(['{', '$', '*']) || format.contains('p') {
            return None;
        }
        names.push(if variable.is_empty() { None } else { Some(name(&syn::parse_str(variable).ok()?)) });
        template.extend([before, "{:", format, "}"]);
        rest = after;
    }
    (names.iter().filter(|name| name.is_none()).count() == given).then(|| (template + rest, names))
}

fn other_macro(called: &str, tokens: &TokenStream) -> Expr {
    let mut words = captures(tokens.clone());
    each_token(tokens.clone(), &mut |token| {
        if let TokenTree::Ident(ident) = token {
            words.push(name(&ident));
        }
    });
    Expr::Macro(called.into(), words)
}

/// Lists the words between braces in the string literals of a macro: a superset of the variables that it formats.
fn captures(tokens: TokenStream) -> Vec<String> {
    let mut words = Vec::new();
    each_token(tokens, &mut |token| {
        let TokenTree::Literal(literal) = token else { return };
        let syn::Lit::Str(text) = syn::Lit::new(literal) else { return };
        for placeholder in text.value().split('{').skip(1).filter_map(|piece| piece.split('}').next()) {
            let found =
                placeholder.split(|letter: char| letter.is_ascii() && !letter.is_alphanumeric() && letter != '_');
            words.extend(found.filter(|word| !word.is_empty()).map(|word| normalized(word.into())));
        }
    });
    words
}

pub(super) fn each_token(tokens: TokenStream, visit: &mut dyn FnMut(TokenTree)) {
    for token in tokens {
        match token {
            TokenTree::Group(group) => each_token(group.stream(), visit),
            other => visit(other),
        }
    }
}
