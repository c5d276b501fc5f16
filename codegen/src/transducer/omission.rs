//! Finds the part of a state that snapshots would omit, because serde skips it.

use proc_macro2::{TokenStream, TokenTree};
use quote::{ToTokens, quote};
use std::collections::BTreeSet;
use suki_ir::Program;
use suki_ir::check::transparency::ATTRIBUTE;
use suki_physical::skipped_member;
use syn::{Item, Type};

/// Returns the statement that reports a skipped member of `ty` to the runtime, if it has one.
pub(super) fn report(program: &Program, ty: &TokenStream) -> Option<TokenStream> {
    let member = find(program, ty)?;
    Some(quote!(parts.omits(|| Some(suki_runtime::keep::Omission::Skipped(#member.into())));))
}

/// Searches the definitions that `ty` depends on, except those that are declared transparent.
fn find(program: &Program, ty: &TokenStream) -> Option<String> {
    program.items.iter().find(|item| item.text.contains("skip"))?;
    let files = program.items.iter().filter_map(|item| syn::parse_file(&item.text).ok());
    let items: Vec<Item> = files.flat_map(|file| file.items).collect();
    let (mut seen, mut open) = (BTreeSet::new(), Vec::from_iter(ty.clone()));
    while let Some(token) = open.pop() {
        match token {
            TokenTree::Group(group) => open.extend(group.stream()),
            TokenTree::Ident(word) if seen.insert(word.clone()) => {
                for (item, parts) in items.iter().filter_map(|item| Some((item, parts_of(item, &word)?))) {
                    if let Some(member) = skipped_member(item) {
                        return Some(member);
                    }
                    open.extend(parts.into_iter().flat_map(ToTokens::to_token_stream));
                }
            }
            TokenTree::Ident(_) | TokenTree::Punct(_) | TokenTree::Literal(_) => {}
        }
    }
    None
}

/// Returns the types that a definition consists of, if it has this name and is not declared transparent.
fn parts_of<'a>(item: &'a Item, name: &syn::Ident) -> Option<Vec<&'a Type>> {
    let (ident, attributes, generics, mut parts): (_, _, _, Vec<_>) = match item {
        Item::Struct(it) => (&it.ident, &it.attrs, &it.generics, it.fields.iter().map(|field| &field.ty).collect()),
        Item::Enum(it) => {
            let fields = it.variants.iter().flat_map(|variant| &variant.fields);
            (&it.ident, &it.attrs, &it.generics, fields.map(|field| &field.ty).collect())
        }
        Item::Type(it) => (&it.ident, &it.attrs, &it.generics, vec![&*it.ty]),
        _ => return None,
    };
    parts.extend(generics.type_params().filter_map(|parameter| parameter.default.as_ref().map(|(_, ty)| ty)));
    (ident == name && !attributes.iter().any(|attribute| attribute.path().is_ident(ATTRIBUTE))).then_some(parts)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(items: &str, expected: Option<&str>) {
        let (program, errors) = suki_ir::parse(&format!("{items} process p;"));
        assert_eq!(errors, []);
        assert_eq!(find(&program, &quote!(Vec<(u8, S)>)).as_deref(), expected);
    }

    #[test]
    fn a_skipped_member_is_found_at_any_depth() {
        check("struct S { a: u8, #[serde(default, skip)] n: u8 }", Some("S::n"));
        check("type S = Option<T>; struct T(u8, #[cfg_attr(all(), serde(skip_serializing))] u8);", Some("T::1"));
        check("enum S { A(Vec<S>), B { t: T } } enum T { #[serde(skip)] C, D }", Some("T::C"));
        check("enum S { A { #[serde(skip_deserializing)] n: u8 } }", Some("S::A::n"));
    }

    #[test]
    fn markers_declared_types_and_unused_types_lose_nothing() {
        check("struct S { #[serde(rename = \"skip\")] skip: u8 } struct T(#[serde(skip)] u8);", None);
        check("struct S(u8, #[serde(skip)] std::marker::PhantomData<u8>);", None);
        check("#[transparent] struct S(u8, #[serde(skip)] u8);", None);
    }
}
