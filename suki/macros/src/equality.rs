//! `PartialEq` for a `#[data]` type with fields that serde skips.
//!
//! It behaves like the derived one, except while a service compares states, where such a field is a cache and does not count.
//! Comparing encodings instead would hide other losses, such as the variant of an `untagged` enum.

use proc_macro2::TokenStream;
use quote::{ToTokens, format_ident, quote};
use syn::punctuated::Punctuated;
use syn::{Attribute, Field, Fields, Generics, Ident, Item, Meta, Token, parse_quote};

/// Returns the arguments of an attribute, if it has this name.
fn arguments(attribute: &Attribute, name: &str) -> Option<Punctuated<Meta, Token![,]>> {
    attribute.path().is_ident(name).then(|| attribute.parse_args_with(Punctuated::parse_terminated).ok())?
}

fn has(attributes: &[Attribute], name: &str, argument: &str) -> bool {
    attributes.iter().filter_map(|it| arguments(it, name)).flatten().any(|it| it.path().is_ident(argument))
}

fn is_skipped(field: &Field) -> bool {
    let is_set = |argument| has(&field.attrs, "serde", argument);
    is_set("skip") || (is_set("skip_serializing") && is_set("skip_deserializing"))
}

/// Returns the implementation, if the type needs it. Packed types and fields of associated types are left to the derive.
pub fn implement(name: &Ident, generics: &Generics, item: &Item) -> Option<TokenStream> {
    let variants: Vec<(Option<&Ident>, &Fields)> = match item {
        Item::Struct(item) if !has(&item.attrs, "repr", "packed") => vec![(None, &item.fields)],
        Item::Enum(item) => item.variants.iter().map(|it| (Some(&it.ident), &it.fields)).collect(),
        _ => return None,
    };
    let fields = || variants.iter().flat_map(|(_, fields)| *fields);
    let is_associated = |field: &Field| {
        generics.type_params().any(|it| field.ty.to_token_stream().to_string().contains(&format!("{} ::", it.ident)))
    };
    if !fields().any(is_skipped) || fields().any(is_associated) {
        return None;
    }
    let mut generics = generics.clone();
    generics.type_params_mut().for_each(|it| it.bounds.push(parse_quote!(::core::cmp::PartialEq)));
    let (parameters, types, conditions) = generics.split_for_impl();
    let arms = variants.iter().map(|(variant, fields)| arm(*variant, fields));
    let different = (variants.len() > 1).then(|| quote!(_ => false));
    Some(quote! {
        #[automatically_derived]
        impl #parameters ::core::cmp::PartialEq for #name #types #conditions {
            fn eq(&self, other: &Self) -> bool {
                match (self, other) { #(#arms,)* #different }
            }
        }
    })
}

fn arm(variant: Option<&Ident>, fields: &Fields) -> TokenStream {
    let path = variant.map_or_else(|| quote!(Self), |variant| quote!(Self::#variant));
    let members: Vec<_> = fields.members().collect();
    let [own, other] =
        ["own", "other"].map(|side| Vec::from_iter((0..fields.len()).map(|at| format_ident!("{side}_{at}"))));
    let exceptions = fields.iter().map(|field| is_skipped(field).then(|| quote!(::suki::ignores_skipped_fields() ||)));
    quote!((#path { #(#members: #own),* }, #path { #(#members: #other),* }) => true #(&& (#exceptions #own == #other))*)
}

/// Removes `PartialEq` from the author's own derives.
pub fn remove_derive(attributes: &mut [Attribute]) {
    for attribute in attributes {
        let Some(all) = arguments(attribute, "derive") else { continue };
        let others = all.iter().filter(|it| it.path().segments.last().is_none_or(|last| last.ident != "PartialEq"));
        *attribute = parse_quote!(#[derive(#(#others),*)]);
    }
}
