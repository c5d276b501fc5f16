//! Fields that earlier versions of a program did not have, or called otherwise: `#[default(expression)]` and `#[was(name)]`.

use proc_macro2::TokenStream;
use quote::{format_ident, quote};
use syn::{Field, Fields, Generics, Ident, Item, Meta, parse_quote};

/// Refuses a former name that another field has now, because the type could not read what it writes.
pub fn check_names(item: &Item) -> syn::Result<()> {
    let check = |fields: &Fields| {
        for (field, attribute) in fields.iter().flat_map(|field| field.attrs.iter().map(move |it| (field, it))) {
            let former = attribute.parse_args::<Ident>().ok().filter(|_| attribute.path().is_ident("was"));
            let is_renamed = |other: &Field| other.attrs.iter().any(|it| it.path().is_ident("serde"));
            if former.is_some()
                && former != field.ident
                && fields.iter().any(|it| it.ident == former && !is_renamed(it))
            {
                let message = "another field has this name, so stored values would be ambiguous: rename that field";
                return Err(syn::Error::new_spanned(attribute, message));
            }
        }
        Ok(())
    };
    match item {
        Item::Struct(item) => check(&item.fields),
        Item::Enum(item) => item.variants.iter().try_for_each(|variant| check(&variant.fields)),
        _ => Ok(()),
    }
}

/// Translates these attributes for serde. Returns the functions that it calls for defaults.
pub fn translate(owner: &Ident, generics: &Generics, fields: Vec<&mut Field>) -> syn::Result<TokenStream> {
    let (parameters, types, conditions) = generics.split_for_impl();
    let mut functions = Vec::new();
    for Field { attrs, ty, .. } in fields {
        for attribute in attrs {
            if attribute.path().is_ident("was") {
                let name = attribute.parse_args::<Ident>()?.to_string();
                *attribute = parse_quote!(#[serde(alias = #name)]);
            } else if attribute.path().is_ident("default") && matches!(attribute.meta, Meta::Path(_)) {
                *attribute = parse_quote!(#[serde(default)]);
            } else if attribute.path().is_ident("default") {
                let (value, name) =
                    (attribute.parse_args::<syn::Expr>()?, format_ident!("suki_default_{}", functions.len()));
                let arguments = types.as_turbofish();
                let path = quote!(#owner #arguments::#name).to_string();
                functions.push(quote!(fn #name() -> #ty { #value }));
                *attribute = parse_quote!(#[serde(default = #path)]);
            }
        }
    }
    Ok(if functions.is_empty() {
        quote!()
    } else {
        quote!(impl #parameters #owner #types #conditions { #(#functions)* })
    })
}
