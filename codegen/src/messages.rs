//! The `messages` crate: the items of the program, made public, with all derives that are possible.

use crate::hashed::FixedOrder;
use crate::plan::Plan;
use crate::print;
use crate::program_items::{Declared, derives, items};
use crate::types::{SCALARS, arguments};
use quote::{ToTokens, quote};
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::check::transparency;
use suki_ir::{LocationKind, Program, Span};
use syn::visit_mut::VisitMut;

/// Derives that are added to every struct and enum, in this order, if all fields allow it.
const ADDED: &[&str] = &["Clone", "Debug", "PartialEq", "Eq", "Hash", "PartialOrd", "Ord", "Serialize", "Deserialize"];

/// The traits of serde that every program can name.
const SERDE_TRAITS: [&str; 2] = ["Deserialize", "Serialize"];

/// Attributes of types that belong to no derive.
const BUILT_IN: &[&str] =
    &["doc", "allow", "expect", "warn", "deny", "repr", "non_exhaustive", "must_use", "deprecated"];

/// Traits that known types do not implement.
const FORBIDDEN: &[(&str, &[&str])] = &[
    ("f32", &["Eq", "Hash", "Ord"]),
    ("f64", &["Eq", "Hash", "Ord"]),
    ("HashMap", &["Hash", "PartialOrd", "Ord"]),
    ("HashSet", &["Hash", "PartialOrd", "Ord"]),
    ("BinaryHeap", &["PartialEq", "Eq", "Hash", "PartialOrd", "Ord"]),
    ("Range", &["PartialOrd", "Ord"]),
];

/// `messages/src/lib.rs`. In a simulation, a function `mutant(number: u64) -> bool` of the program tells whether this
/// seeded bug is enabled; elsewhere it keeps its own body.
pub(crate) fn file(plan: &Plan, is_simulated: bool) -> String {
    let mut items = with_derives(plan.program, true);
    items.iter_mut().for_each(|item| FixedOrder.visit_item_mut(item));
    for item in items.iter_mut().filter(|_| is_simulated) {
        if let syn::Item::Fn(function) = item
            && function.sig.ident == "mutant"
        {
            function.block = syn::parse_quote!({ ::suki_runtime::host::mutant(number) });
        }
    }
    items.iter_mut().for_each(allow_inlining);
    let inlined = items.iter().filter_map(crate::codecs::inlined);
    let locations =
        plan.program.locations.iter().filter(|location| !matches!(location.kind, LocationKind::Helper { .. }));
    let markers = locations.map(|location| {
        let name = print::ident(&location.name);
        let docs = format!(" Members of `{}`.", location.name);
        quote! { #[doc = #docs] #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)] pub enum #name {} }
    });
    let docs = format!(" The types of `{}`: messages, states, and functions on them.", plan.source.name);
    let network = crate::network::constant(plan);
    let connectors = crate::connectors::are_used(plan.program).then(|| {
        let library = plan.unused("connectors");
        quote!(pub use ::suki_connectors::{self as #library, *};)
    });
    let ask = suki_ir::ask::is_used(plan.program).then(|| {
        quote!(
            pub use ::suki_runtime::ask::{AskState, Undecided};
        )
    });
    let locks = suki_ir::locks::are_used(plan.program).then(|| {
        quote!(
            pub use ::suki_runtime::locks::{KeyLockEffect, KeyLockMessage, KeyLocks};
        )
    });
    // An item or import of the program hides a name from a glob import.
    let ids = suki_ir::unique_ids::is_mentioned(plan.program).then(|| {
        quote!(
            pub use ::suki_runtime::unique_ids::prelude::*;
        )
    });
    let declared = Declared::of(plan.program);
    let codecs = SERDE_TRAITS.iter().filter(|name| !declared.names.contains(**name)).map(|name| print::ident(name));
    let membership = declared.runtime.map(|names| {
        let imports = names.types().map(|(ty, name)| {
            let (own, long) = (print::ident(ty.name), print::ident(ty.long_name));
            if name == ty.name { quote!(#own, #own as #long) } else { quote!(#own as #long) }
        });
        quote!(pub use ::suki_runtime::{#(#imports,)* self_incarnation};)
    });
    print::file(
        quote! {
            #![doc = #docs]
            #![allow(ambiguous_glob_reexports, nonstandard_style, unused, clippy::all, reason = "locations and items are named and written as in the program")]

            pub use ::suki_runtime::hashed::Hashed as _;
            pub use ::suki_runtime::lattice::*;
            pub use ::suki_runtime::{ClientId, MemberId};
            #membership
            #connectors
            #ask
            #locks
            #ids
            use ::serde::{#(#codecs),*};
            #(#markers)*
            #(#items)*
            #(#inlined)*
            #network
        },
        &[],
    )
}

/// The items for the type probe, with their positions: only derives of the standard library.
pub(crate) fn probe_items(program: &Program) -> Vec<(String, Span)> {
    let mut spans = Vec::new();
    for item in &program.items {
        let parsed = syn::parse_file(&item.text).map_or(0, |file| file.items.len());
        spans.extend(std::iter::repeat_n(item.span, parsed));
    }
    let items = with_derives(program, false);
    let items = items.into_iter().zip(spans).filter(|(item, _)| !needs_serde(item));
    items.map(|(item, span)| (item.to_token_stream().to_string(), span)).collect()
}

/// Returns whether an item is a codec, or an import for one. The probe has no serde, and encodes nothing.
fn needs_serde(item: &syn::Item) -> bool {
    let signature = match item {
        syn::Item::Use(item) => item.tree.to_token_stream(),
        syn::Item::Impl(item) => item.trait_.as_ref().map(|(path, _)| path).to_token_stream(),
        syn::Item::Fn(item) => item.sig.generics.params.to_token_stream(),
        _ => return false,
    };
    let words = ["serde", "Serialize", "Deserialize", "Serializer", "Deserializer"];
    let is_bound_by_data = |word: &str| matches!(item, syn::Item::Fn(_)) && !word.ends_with("izer");
    let text = signature.to_string();
    text.split([' ', '{', '}', ',']).any(|word| words.contains(&word) && !is_bound_by_data(word))
}

/// All items, public and with derives; `wire` adds those for messages.
fn with_derives(program: &Program, wire: bool) -> Vec<syn::Item> {
    let mut items = items(program);
    let forbidden = forbidden(&items);
    let implemented = implemented(&items);
    let declared = Declared::of(program).names;
    for item in &mut items {
        if let syn::Item::Use(syn::ItemUse { attrs, .. })
        | syn::Item::Type(syn::ItemType { attrs, .. })
        | syn::Item::Struct(syn::ItemStruct { attrs, .. })
        | syn::Item::Enum(syn::ItemEnum { attrs, .. }) = item
        {
            attrs.retain(|attribute| !attribute.path().is_ident(transparency::ATTRIBUTE));
        }
        let (name, attributes) = match item {
            syn::Item::ExternCrate(item) => {
                // Its version is in the manifest.
                item.attrs.clear();
                continue;
            }
            syn::Item::Struct(item) => (item.ident.to_string(), &mut item.attrs),
            syn::Item::Enum(item) => (item.ident.to_string(), &mut item.attrs),
            _ => continue,
        };
        let fits = |derive: &str| {
            let wired = wire || !matches!(derive, "Serialize" | "Deserialize");
            let possible = !forbidden.get(&name).is_some_and(|names| names.contains(derive));
            wired && possible && !implemented.contains(&(name.clone(), derive.to_string()))
        };
        merge_derives(attributes, ADDED.iter().copied().filter(|derive| fits(derive)), &declared);
    }
    if wire {
        crate::arrays::mark(&mut items);
        crate::versions::translate(&mut items);
    } else {
        crate::versions::strip(&mut items);
    }
    items.iter_mut().for_each(publish);
    items
}

/// Replaces the derives among `attributes` by one, which also has the `added` traits. `declared` has the names that the program imports.
fn merge_derives<'a>(
    attributes: &mut Vec<syn::Attribute>,
    added: impl Iterator<Item = &'a str>,
    declared: &BTreeSet<String>,
) {
    let is_foreign = |path: &syn::Path| {
        path.segments.len() > 1 && !["std", "core"].iter().any(|root| path.segments[0].ident == root)
    };
    let mut own = derives(attributes);
    // Plans rely on the standard equality, order and encoding, so only `Debug` may come from another crate.
    own.retain(|(name, path)| !ADDED.contains(&name.as_str()) || (name == "Debug" && is_foreign(path)));
    let added = added.filter(|name| own.iter().all(|(other, _)| other != name)).map(|name| {
        let ident = print::ident(name);
        match name {
            _ if name == "Debug" || !declared.contains(name) => quote!(#ident),
            _ if SERDE_TRAITS.contains(&name) => quote!(::serde::#ident),
            _ => quote!(::core::prelude::v1::#ident),
        }
    });
    let written =
        own.iter().map(
            |(name, path)| {
                if is_foreign(path) { path.to_token_stream() } else { print::ident(name).into_token_stream() }
            },
        );
    let mut paths: Vec<_> = added.chain(written).collect();
    paths.sort_by_key(|path| path.to_string() != "Copy");

    // A derive must precede its helper attributes, and follow the attribute macros that the author has put before it.
    let is_derive = |attribute: &syn::Attribute| attribute.path().is_ident("derive");
    let first = attributes.iter().position(is_derive).unwrap_or(attributes.len());
    attributes.retain(|attribute| !is_derive(attribute));
    let may_be_helper = |(position, attribute): (usize, &syn::Attribute)| {
        let is = |name: &&str| attribute.path().is_ident(name);
        ["serde", "cfg_attr"].iter().any(is) || (position >= first && !BUILT_IN.iter().any(is))
    };
    let position = attributes.iter().enumerate().position(may_be_helper).unwrap_or(attributes.len());
    attributes.insert(position, syn::parse_quote! { #[derive(#(#paths),*)] });
}

/// Traits that the program implements, by type.
fn implemented(items: &[syn::Item]) -> BTreeSet<(String, String)> {
    let mut found = BTreeSet::new();
    for item in items {
        let syn::Item::Impl(item) = item else { continue };
        let Some((path, _)) = &item.trait_ else { continue };
        if let (syn::Type::Path(ty), Some(name)) = (&*item.self_ty, path.segments.last()) {
            let ty = ty.path.segments.last().map(|last| last.ident.to_string()).unwrap_or_default();
            found.insert((ty, name.ident.to_string()));
        }
    }
    found
}

/// By type: the derives that its fields do not allow. A least fixpoint, since types may be recursive.
fn forbidden(items: &[syn::Item]) -> BTreeMap<String, BTreeSet<String>> {
    let mut parts: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for item in items {
        let (name, fields): (_, Vec<&syn::Field>) = match item {
            syn::Item::Struct(item) => (&item.ident, item.fields.iter().collect()),
            syn::Item::Enum(item) => (&item.ident, item.variants.iter().flat_map(|variant| &variant.fields).collect()),
            syn::Item::Type(item) => {
                named_in(&item.ty, parts.entry(item.ident.to_string()).or_default());
                continue;
            }
            _ => continue,
        };
        let within = parts.entry(name.to_string()).or_default();
        fields.iter().for_each(|field| named_in(&field.ty, within));
    }
    let outside = FORBIDDEN.iter().map(|(name, all)| (name.to_string(), all.iter().map(ToString::to_string).collect()));
    let mut forbidden: BTreeMap<String, BTreeSet<String>> = outside.collect();
    loop {
        let mut changed = false;
        for (name, parts) in &parts {
            let all: Vec<String> = parts.iter().filter_map(|part| forbidden.get(part)).flatten().cloned().collect();
            let own = forbidden.entry(name.clone()).or_default();
            all.into_iter().for_each(|derive| changed |= own.insert(derive));
        }
        if !changed {
            return forbidden;
        }
    }
}

/// The last segment of every path in a type.
fn named_in(ty: &syn::Type, names: &mut BTreeSet<String>) {
    match ty {
        syn::Type::Path(path) => {
            for segment in &path.path.segments {
                let name = segment.ident.to_string();
                if !SCALARS.contains(&name.as_str()) || name.starts_with('f') {
                    names.insert(name);
                }
                arguments(segment).for_each(|argument| named_in(argument, names));
            }
        }
        syn::Type::Tuple(tuple) => tuple.elems.iter().for_each(|item| named_in(item, names)),
        syn::Type::Array(array) => named_in(&array.elem, names),
        syn::Type::Reference(reference) => named_in(&reference.elem, names),
        _ => {}
    }
}

/// Lets optimized builds inline the functions of an item into the steps that call them, which are in other crates.
fn allow_inlining(item: &mut syn::Item) {
    let allow = |attributes: &mut Vec<syn::Attribute>| {
        // Another attribute may forbid it.
        if attributes.iter().all(|attribute| attribute.path().is_ident("doc")) {
            attributes.push(syn::parse_quote!(#[cfg_attr(not(debug_assertions), inline)]));
        }
    };
    match item {
        syn::Item::Fn(function) => allow(&mut function.attrs),
        syn::Item::Impl(item) => {
            for part in &mut item.items {
                if let syn::ImplItem::Fn(method) = part {
                    allow(&mut method.attrs);
                }
            }
        }
        _ => {}
    }
}

/// Makes an item and its parts public.
fn publish(item: &mut syn::Item) {
    let public: syn::Visibility = syn::parse_quote!(pub);
    let fields = |fields: &mut syn::Fields| fields.iter_mut().for_each(|field| field.vis = syn::parse_quote!(pub));
    match item {
        syn::Item::Struct(item) => {
            item.vis = public;
            fields(&mut item.fields);
        }
        syn::Item::Enum(item) => item.vis = public,
        syn::Item::Const(item) => item.vis = public,
        syn::Item::Fn(item) => item.vis = public,
        syn::Item::Type(item) => item.vis = public,
        syn::Item::Use(item) => item.vis = public,
        syn::Item::ExternCrate(item) => item.vis = public,
        syn::Item::Trait(item) => item.vis = public,
        syn::Item::Impl(item) if item.trait_.is_none() => {
            for part in &mut item.items {
                match part {
                    syn::ImplItem::Fn(method) => method.vis = public.clone(),
                    syn::ImplItem::Const(constant) => constant.vis = public.clone(),
                    _ => {}
                }
            }
        }
        _ => {}
    }
}
