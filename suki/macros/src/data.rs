//! `#[data]`: derives, and the text of a type for the optimizer.

use crate::equality;
use crate::form;
use crate::versions;
use crate::words;
use proc_macro2::{TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::punctuated::Punctuated;
use syn::token::Comma;
use syn::{Attribute, Field, Fields, Generics, Ident, Item, Type, Visibility};

/// Derived for every type, if its fields allow it.
const DERIVED: &[&str] = &["Clone", "Debug", "PartialEq", "Eq", "Hash", "PartialOrd", "Ord"];
/// What types of the standard library do not have.
const LACKS: &[(&str, &[&str])] = &[
    ("f32", &["Eq", "Hash", "Ord"]),
    ("f64", &["Eq", "Hash", "Ord"]),
    ("HashMap", &["Hash", "PartialOrd", "Ord"]),
    ("HashSet", &["Hash", "PartialOrd", "Ord"]),
    ("BinaryHeap", &["PartialEq", "Eq", "Hash", "PartialOrd", "Ord"]),
];
/// What a type that says `partial` lacks.
const PARTIAL: &[&str] = &["Eq", "Hash", "PartialOrd", "Ord"];

/// The type with its derives, and its definition for the table of all types.
pub fn expand(arguments: &TokenStream, item: TokenStream) -> syn::Result<TokenStream> {
    let is_partial = match arguments.to_string().as_str() {
        "" => false,
        "partial" => true,
        other => {
            let message = format!("unknown option `{other}`{}", words::suggestion(other, &["partial"]));
            return Err(syn::Error::new_spanned(arguments, message));
        }
    };
    let mut item: Item = syn::parse2(item)?;
    if let Some((condition, without)) = take_condition(&mut item) {
        // The compiler evaluates the conditions within an item only after this macro, whose output names the type of each field.
        return Ok(quote! {
            #[cfg(#condition)] #[::suki::data(#arguments)] #item
            #[cfg(not(#condition))] #[::suki::data(#arguments)] #without
        });
    }
    let (name, generics) = match &item {
        Item::Struct(item) => (item.ident.clone(), item.generics.clone()),
        Item::Enum(item) => (item.ident.clone(), item.generics.clone()),
        other => return Err(syn::Error::new_spanned(other, "`#[suki::data]` applies only to structs and enums")),
    };
    versions::check_names(&item)?;
    let (definition, requests) = (definition(&name, &generics, &item, is_partial), requests(&item));
    let words = words_in(fields(&mut item).into_iter().map(|field| field.ty.to_token_stream()).collect());
    let own = derives(attributes(&mut item));
    let lacks = |derive: &str| {
        let known = LACKS.iter().any(|(ty, lacks)| lacks.contains(&derive) && words.iter().any(|word| word == ty));
        known || (is_partial && PARTIAL.contains(&derive)) || own.iter().any(|own| own == derive)
    };
    let mut derived: Vec<&str> = DERIVED.iter().copied().filter(|derive| !lacks(derive)).collect();
    let is_compared = !lacks("PartialEq") || own.iter().any(|own| own == "PartialEq");
    let comparison = equality::implement(&name, &generics, &item).filter(|_| is_compared);
    if comparison.is_some() {
        derived.retain(|derive| *derive != "PartialEq");
        equality::remove_derive(attributes(&mut item));
    }
    let derived = derived.iter().map(|derive| Ident::new(derive, name.span()));
    for field in fields(&mut item) {
        field.attrs.extend(form::attribute(&field.ty));
    }
    let defaults = versions::translate(&name, &generics, fields(&mut item))?;
    Ok(quote! {
        #[derive(#(#derived,)* ::suki::serde::Serialize, ::suki::serde::Deserialize)]
        #[serde(crate = "::suki::serde")]
        #item
        #comparison
        #defaults
        #definition
        #requests
    })
}

/// Removes the first `#[cfg]` of a field or variant. Returns its condition, and the type without that field or variant.
fn take_condition(item: &mut Item) -> Option<(TokenStream, Item)> {
    let mut without = item.clone();
    resolve_condition(&mut without, false)?;
    Some((resolve_condition(item, true)?, without))
}

fn resolve_condition(item: &mut Item, holds: bool) -> Option<TokenStream> {
    fn resolve<T>(
        list: &mut Punctuated<T, Comma>,
        holds: bool,
        attributes: fn(&mut T) -> &mut Vec<Attribute>,
    ) -> Option<TokenStream> {
        let (index, condition) = list.iter_mut().map(attributes).enumerate().find_map(|(index, all)| {
            let at = all.iter().position(|it| it.path().is_ident("cfg"))?;
            Some((index, all.remove(at).parse_args().unwrap_or_default()))
        })?;
        if !holds {
            *list = std::mem::take(list).into_iter().enumerate().filter(|it| it.0 != index).map(|it| it.1).collect();
        }
        Some(condition)
    }
    let in_fields = |fields: &mut Fields| match fields {
        Fields::Named(fields) => resolve(&mut fields.named, holds, |it| &mut it.attrs),
        Fields::Unnamed(fields) => resolve(&mut fields.unnamed, holds, |it| &mut it.attrs),
        Fields::Unit => None,
    };
    match item {
        Item::Struct(item) => in_fields(&mut item.fields),
        Item::Enum(item) => resolve(&mut item.variants, holds, |it| &mut it.attrs)
            .or_else(|| item.variants.iter_mut().find_map(|it| in_fields(&mut it.fields))),
        _ => None,
    }
}

/// Names of fields.
type Names = &'static [&'static str];

/// What requests of protocols have: a trait with its numbers, fields of any type, and the numbers that it needs besides.
const REQUESTS: [(&str, Names, Names, Names); 6] = [
    ("Numbered", &["seq"], &[], &[]),
    ("Repeated", &["acked", "attempt"], &[], &["seq"]),
    ("Transaction", &["id", "key"], &[], &[]),
    ("Locking", &["lock"], &["ask"], &["seq"]),
    ("Access", &["key"], &["write"], &["seq"]),
    ("Storing", &[], &["key", "op"], &["seq", "acked", "attempt"]),
];

/// The traits of protocols that a type has the fields for.
fn requests(item: &Item) -> TokenStream {
    let Item::Struct(item) = item else { return TokenStream::new() };
    let ty = |name: &str| {
        let field = item.fields.iter().find(|field| field.ident.as_ref().is_some_and(|own| own == name));
        field.map(|field| &field.ty)
    };
    let is_number = |name: &&str| matches!(ty(name), Some(Type::Path(path)) if path.path.is_ident("u64"));
    let (name, (parameters, types, conditions)) = (&item.ident, item.generics.split_for_impl());
    let all = REQUESTS.into_iter().filter(|(_, own, typed, others)| {
        own.iter().chain(*others).all(is_number) && typed.iter().all(|field| ty(field).is_some())
    });
    let all = all.map(|(role, own, typed, _)| {
        let role = Ident::new(role, name.span());
        let own = own.iter().map(|field| Ident::new(field, name.span()));
        let ty: Vec<&Type> = typed.iter().filter_map(|field| ty(field)).collect();
        let typed = typed.iter().map(|field| Ident::new(field, name.span()));
        quote! {
            impl #parameters ::suki::protocols::#role <#(#ty),*> for #name #types #conditions {
                #(fn #own(&self) -> u64 { self.#own })*
                #(fn #typed(&self) -> #ty { ::core::clone::Clone::clone(&self.#typed) })*
            }
        }
    });
    all.collect()
}

/// The entry in the table of all types.
fn definition(name: &Ident, generics: &Generics, item: &Item, is_partial: bool) -> TokenStream {
    let mut shown = item.clone();
    let mut all = attributes(&mut shown).clone();
    all.extend(fields(&mut shown).into_iter().flat_map(|field| field.attrs.clone()));
    if let Item::Enum(item) = item {
        all.extend(item.variants.iter().flat_map(|variant| variant.attrs.clone()));
    }
    all.retain(|attribute| !attribute.path().is_ident("doc"));
    let all = quote!(#(#all)*).to_string();
    attributes(&mut shown).retain(|attribute| attribute.path().is_ident("derive"));
    match &mut shown {
        Item::Struct(item) => item.vis = Visibility::Inherited,
        Item::Enum(item) => item.vis = Visibility::Inherited,
        _ => {}
    }
    for field in fields(&mut shown) {
        field.vis = Visibility::Inherited;
        field.attrs.clear();
    }
    if let Item::Enum(item) = &mut shown {
        item.variants.iter_mut().for_each(|variant| variant.attrs.clear());
    }
    let (text, source) = (shown.to_token_stream().to_string(), item.to_token_stream().to_string());
    let parameters: Vec<String> = generics
        .params
        .iter()
        .map(|parameter| match parameter {
            syn::GenericParam::Type(parameter) => parameter.ident.to_string(),
            syn::GenericParam::Const(parameter) => parameter.ident.to_string(),
            syn::GenericParam::Lifetime(parameter) => parameter.lifetime.ident.to_string(),
        })
        .collect();
    // What depends on parameters has no name here.
    let is_whole = |ty: &Type| !words_in(vec![ty.to_token_stream()]).iter().any(|word| parameters.contains(word));
    let types: Vec<Type> = fields(&mut shown).into_iter().map(|field| field.ty.clone()).filter(is_whole).collect();
    let path = match parameters.is_empty() {
        true => quote!(::core::any::type_name::<#name>),
        false => quote!(|| ::core::concat!(::core::module_path!(), "::", ::core::stringify!(#name))),
    };
    quote! {
        ::suki::inventory::submit! {
            ::suki::text::Definition {
                path: #path,
                is_partial: #is_partial,
                attributes: #all,
                text: #text,
                fields: || ::std::vec![#(::core::any::type_name::<#types>()),*],
            }
        }
        ::suki::inventory::submit! { ::suki::text::Source { path: #path, text: #source } }
    }
}

fn attributes(item: &mut Item) -> &mut Vec<Attribute> {
    match item {
        Item::Struct(item) => &mut item.attrs,
        Item::Enum(item) => &mut item.attrs,
        _ => unreachable!("only structs and enums come here"),
    }
}

fn fields(item: &mut Item) -> Vec<&mut Field> {
    match item {
        Item::Struct(item) => item.fields.iter_mut().collect(),
        Item::Enum(item) => item.variants.iter_mut().flat_map(|variant| variant.fields.iter_mut()).collect(),
        _ => Vec::new(),
    }
}

/// What the author derives already.
fn derives(attributes: &[Attribute]) -> Vec<String> {
    let lists = attributes.iter().filter(|attribute| attribute.path().is_ident("derive"));
    lists.flat_map(|list| words_in(vec![list.meta.to_token_stream()])).collect()
}

/// All words in these tokens.
fn words_in(mut streams: Vec<TokenStream>) -> Vec<String> {
    let mut words = Vec::new();
    while let Some(stream) = streams.pop() {
        for tree in stream {
            match tree {
                TokenTree::Ident(word) => words.push(word.to_string()),
                TokenTree::Group(group) => streams.push(group.stream()),
                TokenTree::Punct(_) | TokenTree::Literal(_) => {}
            }
        }
    }
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    fn expanded(arguments: &str, item: &str) -> syn::Result<TokenStream> {
        expand(&arguments.parse().expect("tokens"), item.parse().expect("tokens"))
    }

    /// Returns the first attribute of the expanded `item`, which lists its derives.
    fn derived(item: &str) -> String {
        let file: syn::File = syn::parse2(expanded("", item).expect("it is data")).expect("items");
        let mut item = file.items.into_iter().next().expect("the type");
        attributes(&mut item).remove(0).meta.to_token_stream().to_string()
    }

    #[test]
    fn derives_are_those_that_fields_allow() {
        assert!(derived("struct A { id: u64 }").contains("Eq , Hash , PartialOrd , Ord"));
        let measured = derived("struct A { mean: Option<f64> }");
        assert!(measured.contains("PartialEq , PartialOrd") && !measured.contains("Hash"), "{measured}");
        let own = derived("#[derive(Clone, Copy)] struct A { id: u64 }");
        assert!(!own.contains("Clone"), "{own}");
    }

    #[test]
    fn a_former_name_cannot_be_that_of_another_field() {
        assert!(expanded("", "struct A { #[was(total)] net: u64, total: u64 }").is_err());
        assert!(expanded("", "enum A { B { #[was(total)] net: u64 }, C { total: u64 } }").is_ok());
    }

    #[test]
    fn only_types_are_data() {
        let refusal = |arguments, item| expanded(arguments, item).expect_err(item).to_string();
        assert_eq!(refusal("", "fn a() {}"), "`#[suki::data]` applies only to structs and enums");
        assert_eq!(refusal("parial", "struct A;"), "unknown option `parial`; did you mean `partial`?");
    }
}
