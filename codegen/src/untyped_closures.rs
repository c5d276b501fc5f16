//! Closures as functions of [`Value`](../suki_runtime/value/enum.Value.html)s: the module `dynamic` of the `closures`
//! crate.
//!
//! An interpreter calls them by name, without having been compiled with the program.

use crate::arrays::Forms;
use crate::closures::{Function, Returned};
use crate::plan::Plan;
use crate::print;
use crate::types::{arguments, borrows, is_unit};
use proc_macro2::TokenStream;
use quote::{format_ident, quote};
use syn::Type;
use syn::visit_mut::VisitMut;

/// The module `dynamic` with a table of all closures by name.
pub(crate) fn module(plan: &Plan, functions: &[Function]) -> TokenStream {
    let imports = crate::program_scope::imports();
    let rows = functions.iter().map(|function| {
        let (name, wrapper) = (&function.name, wrapper(function, &plan.forms));
        quote!((#name, #wrapper))
    });
    quote! {
        #[doc = " The closures as functions on dynamic values, by name, for interpreters."]
        pub mod dynamic {
            #imports
            use suki_runtime::value::{Dynamic, Value, argument, to_value};

            #[doc = " All closures. Those that use `self_id()` take the member first."]
            pub const CLOSURES: &[(&str, Dynamic)] = &[#(#rows),*];
        }
    }
}

fn wrapper(function: &Function, forms: &Forms) -> TokenStream {
    let name = print::ident(&function.name);
    let own: Option<Type> = function.own_id().map(|domain| syn::parse_quote!(MemberId<#domain>));
    let types: Vec<&Type> = own.iter().chain(&function.parameters).collect();
    let (mut reads, mut passed, mut kept) = (Vec::new(), Vec::new(), Vec::new());
    for (position, ty) in types.iter().enumerate() {
        let (variable, number) = (format_ident!("x{position}"), proc_macro2::Literal::usize_unsuffixed(position));
        let held = owned(ty);
        let (read, value) = forms.reader(&held);
        let is_state = function.has_private_state && position == usize::from(own.is_some());
        let (from_value, to_value) = if is_state {
            (quote!(suki_runtime::value::unpack_state), quote!(suki_runtime::value::pack_state::<#read>))
        } else {
            (quote!(argument), quote!(to_value))
        };
        reads.push(quote!(let mut #variable = #from_value::<#read>(arguments, #number)? #value;));
        if is_state && function.confines_ids {
            let partition = quote!(suki_runtime::unique_ids::Partition::current());
            reads.push(quote!(let _partition = #partition.map(|it| it.enter_for(&#variable));));
        }
        passed.push(lent(ty, &quote!(#variable)));
        if let Type::Reference(syn::TypeReference { mutability: Some(_), elem: changed, .. }) = ty {
            // The accumulator of a `reduce` has the references of its elements.
            let with_references = has_references(changed).then(|| lent(changed, &quote!(#variable)));
            reads.extend(with_references.map(|value| quote!(let mut #variable = #value;)));
            let written = forms.written(changed, &quote!(#variable));
            kept.push(quote!(arguments[#number] = #to_value(#written)?;));
        }
    }
    let call = quote!(super::#name(#(#passed),*));
    let result = match &function.result {
        Returned::Type(ty) if is_unit(ty) => quote!({ #call; Ok(Value::Unit) }),
        Returned::Items(ty) => {
            let written = forms.written(&syn::parse_quote!(Vec<#ty>), &quote!(#call.into_iter().collect::<Vec<_>>()));
            quote!(to_value(#written))
        }
        Returned::Type(ty) => {
            let written = forms.written(ty, &call);
            quote!(to_value(#written))
        }
        // The interpreter routes by the encoding of a key, as the processes do.
        Returned::Key => quote!(to_value(&suki_runtime::route::any_key(#call))),
    };
    let body = if kept.is_empty() { result } else { quote!(let result = #result; #(#kept)* result) };
    quote!(|arguments| { #(#reads)* #body })
}

/// The type without references.
fn owned(ty: &Type) -> Type {
    struct Owned;
    impl VisitMut for Owned {
        fn visit_type_mut(&mut self, ty: &mut Type) {
            while let Type::Reference(reference) = ty {
                let inner = (*reference.elem).clone();
                let is_text = matches!(&inner, Type::Path(path) if path.path.is_ident("str"));
                *ty = if is_text { syn::parse_quote!(String) } else { inner };
            }
            syn::visit_mut::visit_type_mut(self, ty);
        }
    }
    let mut ty = ty.clone();
    Owned.visit_type_mut(&mut ty);
    ty
}

fn has_references(ty: &Type) -> bool {
    owned(ty) != *ty
}

/// An expression of this type, from the variable or field with its parts.
fn lent(ty: &Type, place: &TokenStream) -> TokenStream {
    match ty {
        Type::Reference(reference) if reference.mutability.is_some() => quote!(&mut #place),
        Type::Reference(reference) if reference.lifetime.is_some() => {
            quote!(std::borrow::Borrow::borrow(&*Box::leak(Box::new(#place.clone()))))
        }
        Type::Reference(reference) if has_references(&reference.elem) => {
            let inner = lent(&reference.elem, place);
            quote!(&#inner)
        }
        Type::Reference(_) => quote!(&#place),
        Type::Tuple(tuple) if has_references(ty) => {
            let items = tuple.elems.iter().enumerate().map(|(position, item)| {
                let field = proc_macro2::Literal::usize_unsuffixed(position);
                lent(item, &quote!(#place.#field))
            });
            quote!((#(#items,)*))
        }
        Type::Path(path) if has_references(ty) && !borrows(ty) => {
            let container = path.path.segments.last().expect("a path has a segment");
            let item = arguments(container).next().map(|item| lent(item, &quote!(item)));
            let items = quote!(#place.clone().into_iter().map(|item| #item));
            if container.ident == "Option" { quote!(#items.next()) } else { quote!(#items.collect()) }
        }
        Type::Path(_) if has_references(ty) => quote!(#place.as_ref()),
        _ => quote!(#place),
    }
}
