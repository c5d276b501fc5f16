//! Declarations of epochs and loops.

use crate::place::{is_name, marker, unit_struct};
use crate::words;
use proc_macro2::TokenStream;
use quote::{quote, quote_spanned};
use syn::parse::Parser;
use syn::punctuated::Punctuated;
use syn::{Expr, ExprLit, ExprPath, Ident, Lit, Token};

const EPOCH: &str = "#[suki::epoch(Reader, whole)] struct Job;";
const ROUNDS: &str = "#[suki::rounds(Job)] struct Level;";
const KINDS: &str = "expected `whole`, `batches(2ms)` or `windows(2s).late_after(1s).idle_after(5s)`";

/// The arguments of either attribute.
struct Arguments {
    /// The clock of an epoch, or the parent of a loop.
    outer: ExprPath,
    /// The kind of an epoch, or the bound of a loop.
    setting: Option<Expr>,
    /// The name in the program's text.
    word: String,
}

fn arguments(given: TokenStream, name: &Ident, usage: &str) -> syn::Result<Arguments> {
    let mut all: Vec<Expr> = Punctuated::<Expr, Token![,]>::parse_terminated.parse2(given)?.into_iter().collect();
    let mut word = words::snake(&name.to_string());
    if let Some(Expr::Assign(option)) = all.pop_if(|last| matches!(last, Expr::Assign(_))) {
        word = match &*option.right {
            Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) if is(&option.left, "name") && is_name(&text.value()) => {
                text.value()
            }
            _ => return Err(syn::Error::new_spanned(option, "the only option is a name, as in `name = \"job\"`")),
        };
    }
    let mut all = all.into_iter();
    match (all.next(), all.next(), all.next()) {
        (Some(Expr::Path(outer)), setting, None) => Ok(Arguments { outer, setting, word }),
        _ => Err(syn::Error::new_spanned(name, format!("wrong arguments: write `{usage}`"))),
    }
}

fn is(expression: &Expr, word: &str) -> bool {
    matches!(expression, Expr::Path(path) if path.path.is_ident(word))
}

/// Returns the only argument of a call of `function`.
fn argument_of<'a>(expression: &'a Expr, function: &str) -> Option<&'a Expr> {
    match expression {
        Expr::Call(call) if is(&call.func, function) && call.args.len() == 1 => call.args.first(),
        _ => None,
    }
}

/// Returns the milliseconds of a literal such as `2s`.
fn milliseconds(duration: &Expr) -> syn::Result<u64> {
    let value = match duration {
        Expr::Lit(ExprLit { lit: Lit::Int(number), .. }) => {
            let units = [("ms", 1), ("s", 1_000), ("min", 60_000), ("h", 3_600_000), ("d", 86_400_000)];
            let unit = units.into_iter().find(|(suffix, _)| *suffix == number.suffix());
            unit.and_then(|(_, unit_ms)| number.base10_parse::<u64>().ok()?.checked_mul(unit_ms))
        }
        _ => None,
    };
    let error = || syn::Error::new_spanned(duration, "expected a duration greater than 0, such as `20ms` or `1s`");
    value.filter(|ms| *ms > 0).ok_or_else(error)
}

/// Returns the size, `late_after` and `idle_after` of `windows(..)` with its options.
fn windows(kind: &Expr) -> syn::Result<(u64, Option<u64>, Option<u64>)> {
    let error = || syn::Error::new_spanned(kind, KINDS);
    let Expr::MethodCall(call) = kind else {
        return Ok((milliseconds(argument_of(kind, "windows").ok_or_else(error)?)?, None, None));
    };
    let value = milliseconds(call.args.first().filter(|_| call.args.len() == 1).ok_or_else(error)?)?;
    match windows(&call.receiver)? {
        (size, None, idle) if call.method == "late_after" => Ok((size, Some(value), idle)),
        (size, late, None) if call.method == "idle_after" => Ok((size, late, Some(value))),
        _ => Err(error()),
    }
}

fn option(value: Option<impl quote::ToTokens>) -> TokenStream {
    value.map_or(quote!(::core::option::Option::None), |value| quote!(::core::option::Option::Some(#value)))
}

/// Returns the items of `Place` that every scope has. `declaration` is a constructor of `ScopeDeclaration`, with its arguments.
fn place_items(word: &str, declaration: &TokenStream) -> TokenStream {
    quote! {
        const TICK: ::core::option::Option<&'static str> = ::core::option::Option::Some(#word);
        fn scope() -> ::core::option::Option<::suki::ScopeDeclaration> {
            ::core::option::Option::Some(::suki::ScopeDeclaration::#declaration)
        }
    }
}

/// Expands `#[suki::epoch(Clock, KIND)]`.
pub fn epoch(given: TokenStream, item: TokenStream) -> syn::Result<TokenStream> {
    let item = unit_struct(item, EPOCH)?;
    let name = item.ident.clone();
    let Arguments { outer: clock, setting, word } = arguments(given, &name, EPOCH)?;
    let kind = setting.ok_or_else(|| syn::Error::new_spanned(&name, format!("missing kind of the epoch: {KINDS}")))?;
    let here = quote_spanned!(name.span()=> ::suki::text::here());
    let by_batch = quote! {
        impl<AnyLocation: ::suki::Location> ::suki::Enter<AnyLocation> for #name {
            type Inside = ::suki::In<#name, AnyLocation>;
        }
    };
    let (declaration, entry) = if is(&kind, "whole") {
        (quote!(whole::<#clock>(#here)), by_batch)
    } else if let Some(wait) = argument_of(&kind, "batches") {
        let wait_ms = milliseconds(wait)?;
        (quote!(batches::<#clock>(#here, #wait_ms)), by_batch)
    } else {
        let (size_ms, late_after_ms, idle_after_ms) = windows(&kind)?;
        let (late_after_ms, idle_after_ms) = (late_after_ms.unwrap_or(0), option(idle_after_ms));
        (
            quote!(windows::<#clock>(#here, #size_ms, #late_after_ms, #idle_after_ms)),
            quote!(impl ::suki::Windows for #name {}),
        )
    };
    let marker = marker(item, &quote!(#clock), &place_items(&word, &declaration));
    Ok(quote! {
        #marker
        impl ::suki::Scope for #name {
            type Outside<AnyLocation: ::suki::Location> = AnyLocation;
        }
        #entry
    })
}

/// Expands `#[suki::rounds(Parent)]` and `#[suki::rounds(Parent, at_most(20))]`.
pub fn rounds(given: TokenStream, item: TokenStream) -> syn::Result<TokenStream> {
    let item = unit_struct(item, ROUNDS)?;
    let name = item.ident.clone();
    let Arguments { outer: parent, setting, word } = arguments(given, &name, ROUNDS)?;
    let bound = |setting: &Expr| {
        let rounds = argument_of(setting, "at_most")
            .ok_or_else(|| syn::Error::new_spanned(setting, "expected `at_most(20)`"))?;
        Ok::<_, syn::Error>(quote!(const {
            let rounds = (#rounds) as i128;
            ::core::assert!(rounds > 0 && rounds <= u32::MAX as i128, "`at_most` must be between 1 and `u32::MAX`");
            rounds as u32
        }))
    };
    let (at_most, here) =
        (option(setting.as_ref().map(bound).transpose()?), quote_spanned!(name.span()=> ::suki::text::here()));
    let items = place_items(&word, &quote!(rounds::<#parent>(#here, #at_most)));
    let marker = marker(item, &quote!(<#parent as ::suki::Place>::At), &items);
    Ok(quote! {
        #marker
        impl ::suki::Scope for #name {
            type Outside<AnyLocation: ::suki::Location> = ::suki::In<#parent, AnyLocation>;
        }
        impl<AnyLocation: ::suki::Location> ::suki::Enter<::suki::In<#parent, AnyLocation>> for #name {
            type Inside = ::suki::In<#name, AnyLocation>;
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(kind: &str, expect: Result<&str, &str>) {
        let given = format!("Source, {kind}").parse().expect("tokens");
        let found = epoch(given, "struct Pane;".parse().expect("tokens"));
        let found = found.map(|code| code.to_string()).map_err(|error| error.to_string());
        match (&found, expect) {
            (Ok(found), Ok(part)) | (Err(found), Err(part)) => assert!(found.contains(part), "{found}"),
            _ => panic!("{kind}: {found:?}"),
        }
    }

    #[test]
    fn kinds_of_epochs_are_written_as_in_the_language() {
        check("batches(2ms)", Ok(", 2u64)"));
        check(
            "windows(2s).idle_after(5s).late_after(1ms)",
            Ok("2000u64 , 1u64 , :: core :: option :: Option :: Some (5000u64)"),
        );
        check("whole, name = \"job\"", Ok("Some (\"job\")"));
        check("", Err("missing kind"));
        check("windows(2)", Err("expected a duration"));
        check("windows(0s)", Err("expected a duration"));
        check("windows(1s).late_after(1s).late_after(2s)", Err("expected `whole`"));
        check("sessions(1s)", Err("expected `whole`"));
    }
}
