//! `#[service]`: registers the methods of an `impl` block, and declares a function for each that makes a call of it.

mod method;
mod nondeterminism;

use crate::flow::docs;
use crate::words;
use method::{Function, Method};
use proc_macro2::TokenStream;
use quote::{format_ident, quote, quote_spanned};
use std::collections::BTreeSet;
use syn::ext::IdentExt;
use syn::parse::{ParseStream, Parser};
use syn::spanned::Spanned;
use syn::{Attribute, Error, Expr, Ident, ImplItem, ImplItemFn, ItemImpl, LitInt, LitStr, Token, Type, parse_quote};

const OPTIONS: [&str; 5] = ["key", "name", "idempotency_window", "version", "convert"];

/// The arguments of the attribute.
#[derive(Default)]
struct Options {
    key: Option<Type>,
    name: Option<LitStr>,
    idempotency_window: Option<Expr>,
    version: Option<u32>,
    /// The functions that convert the state, each with the version that it reads.
    conversions: Vec<(LitInt, Expr)>,
}

impl Options {
    fn parse(arguments: TokenStream) -> syn::Result<Self> {
        let mut options = Options::default();
        let parser = syn::meta::parser(|meta| {
            match meta.path.get_ident().map(Ident::to_string).unwrap_or_default().as_str() {
                "key" => options.key = Some(meta.value()?.parse()?),
                "idempotency_window" => options.idempotency_window = Some(meta.value()?.parse()?),
                "version" => options.version = Some(meta.value()?.parse::<LitInt>()?.base10_parse()?),
                "convert" => {
                    if !meta.input.peek(syn::token::Paren) {
                        return Err(meta.error("name the version that the function reads: `convert(1 = function)`"));
                    }
                    let list;
                    syn::parenthesized!(list in meta.input);
                    options.conversions.extend(list.parse_terminated(conversion, Token![,])?);
                }
                "name" => {
                    let name: LitStr = meta.value()?.parse()?;
                    if syn::parse_str::<Ident>(&name.value()).is_err() {
                        return words::error(name.span(), "the name of a service is an identifier, such as \"Queue\"");
                    }
                    options.name = Some(name);
                }
                other => {
                    return Err(meta.error(format!("unknown option `{other}`{}", words::suggestion(other, &OPTIONS))));
                }
            }
            Ok(())
        });
        parser.parse2(arguments)?;
        let mut versions = BTreeSet::from([options.version.unwrap_or(1)]);
        for (version, _) in &options.conversions {
            if !versions.insert(version.base10_parse()?) {
                return words::error(
                    version.span(),
                    "each conversion reads another version, and none reads the current `version = ..`",
                );
            }
        }
        Ok(options)
    }
}

/// Parses `1 = function`.
fn conversion(input: ParseStream<'_>) -> syn::Result<(LitInt, Expr)> {
    let version = input.parse()?;
    input.parse::<Token![=]>()?;
    Ok((version, input.parse()?))
}

/// Returns the block unchanged, followed by the generated items or by the errors.
pub fn expand(arguments: TokenStream, item: TokenStream) -> TokenStream {
    let generated = generate(arguments, &item).unwrap_or_else(Error::into_compile_error);
    let unchecked = crate::overflow::record();
    quote!(#item #generated #unchecked)
}

/// Returns the name of the type that the block is for.
fn owner(block: &ItemImpl) -> syn::Result<&Ident> {
    if let Some((path, _)) = &block.trait_ {
        return Err(Error::new_spanned(path, "a service cannot be the `impl` of a trait: write `impl Queue { .. }`"));
    }
    if !block.generics.params.is_empty() {
        return Err(Error::new_spanned(&block.generics, "a service cannot be generic, because calls find it by name"));
    }
    let mut ty = &*block.self_ty;
    // `macro_rules!` wraps a type in a group.
    while let Type::Group(group) = ty {
        ty = &group.elem;
    }
    let name = if let Type::Path(path) = ty { path.path.segments.last() } else { None };
    name.map(|name| &name.ident).ok_or_else(|| Error::new_spanned(ty, "a service is a struct or an enum"))
}

fn generate(arguments: TokenStream, item: &TokenStream) -> syn::Result<TokenStream> {
    let block: ItemImpl = syn::parse2(item.clone())
        .map_err(|_| Error::new_spanned(item, "`#[suki::service]` applies only to `impl` blocks"))?;
    let (options, owner, ty) = (Options::parse(arguments)?, owner(&block)?, &block.self_ty);
    let functions: Vec<&ImplItemFn> = block
        .items
        .iter()
        .filter_map(|item| if let ImplItem::Fn(function) = item { Some(function) } else { None })
        .collect();
    let (mut registrations, mut calls, mut errors) = (Vec::new(), Vec::new(), Vec::new());
    for function in &functions {
        let conditions: Vec<&Attribute> = function.attrs.iter().filter(|it| it.path().is_ident("cfg")).collect();
        let mut registered = nondeterminism::find(function);
        match Function::classify(function, ty) {
            Ok(Function::Method(method)) => {
                registered.push(registration(function, &method));
                let call = call(function, &method, owner);
                calls.push(quote!(#(#conditions)* #call));
            }
            Ok(Function::Effect) => {
                let (ident, name) = (&function.sig.ident, function.sig.ident.unraw().to_string());
                registered.push(quote_spanned!(ident.span()=> service.effect(#name, Self::#ident);));
            }
            Ok(Function::Helper) => {}
            Err(error) => errors.push(error.into_compile_error()),
        }
        if !registered.is_empty() {
            registrations.push(quote!(#(#conditions)* { #(#registered)* }));
        }
    }
    let (methods, client) = (format_ident!("{owner}Methods"), format_ident!("{owner}Client"));
    let name = options.name.map_or_else(|| owner.unraw().to_string(), |name| name.value());
    let key = options.key.unwrap_or_else(|| parse_quote!(::std::string::String));
    let window = options.idempotency_window.map(|window| quote!(service.idempotency_window(#window);));
    registrations.extend(options.version.map(|version| quote!(service.version(#version);)));
    registrations.extend(options.conversions.iter().map(|(from, function)| quote!(service.convert(#from, #function);)));
    registrations.extend(options.conversions.iter().flat_map(|(_, code)| nondeterminism::find_in("convert", code)));
    let (service_docs, methods_docs, client_docs) = (
        docs(&block.attrs).join("\n"),
        format!("The methods of one key of `{owner}`. Each passes a call to the destination `D`."),
        format!("A client of the service `{owner}`."),
    );
    let constructor = functions.iter().all(|function| function.sig.ident != "service").then(|| {
        quote! {
            #[allow(dead_code)]
            impl #ty {
                /// Returns a program that consists of this service.
                pub fn service() -> ::suki::Services { ::suki::Services::of::<Self>() }
            }
        }
    });
    let builder = quote_spanned! {owner.span()=>
        ::suki::service::describe::Builder::<Self>::new(#name, #service_docs, ::core::module_path!())
    };
    Ok(quote! {
        #(#errors)*
        #constructor

        #[allow(deprecated, unused_mut, clippy::all, clippy::pedantic)]
        impl ::suki::service::Service for #ty {
            type Key = #key;
            type Methods<SukiDestination> = #methods<SukiDestination>;

            fn methods<SukiDestination>(destination: SukiDestination) -> #methods<SukiDestination> { #methods(destination) }

            fn descriptor() -> &'static ::suki::service::describe::Descriptor {
                static DESCRIPTOR: ::std::sync::OnceLock<::suki::service::describe::Descriptor> = ::std::sync::OnceLock::new();
                DESCRIPTOR.get_or_init(|| {
                    let mut service = #builder;
                    #window
                    #(#registrations)*
                    service.finish()
                })
            }
        }

        #[doc = #methods_docs]
        #[allow(dead_code)]
        pub struct #methods<D>(D);

        #[allow(dead_code, deprecated, private_interfaces, clippy::all, clippy::pedantic)]
        impl<SukiDestination: ::suki::service::Destination> #methods<SukiDestination> { #(#calls)* }

        #[doc = #client_docs]
        #[allow(dead_code, private_interfaces)]
        pub type #client = ::suki::service::Client<#ty>;
    })
}

/// Returns the statement that adds a method to the descriptor.
fn registration(function: &ImplItemFn, method: &Method) -> TokenStream {
    let (ident, name, docs) =
        (&function.sig.ident, function.sig.ident.unraw().to_string(), docs(&function.attrs).join("\n"));
    let Method { is_read, is_public, parameters, context, .. } = method;
    let (names, types) = (parameters.iter().map(|it| &it.name), parameters.iter().map(method::Parameter::owned));
    let variables: Vec<Ident> = (0..parameters.len()).map(|at| format_ident!("argument_{at}")).collect();
    let pass = |(parameter, variable): (&method::Parameter, &Ident)| {
        if parameter.is_reference { quote!(::std::borrow::Borrow::borrow(&#variable)) } else { quote!(#variable) }
    };
    let mut arguments: Vec<TokenStream> = parameters.iter().zip(&variables).map(pass).collect();
    if let Some(at) = context {
        arguments.insert(*at, quote!(_context));
    }
    let body = quote!(|state, _context, (#(#variables,)*): (#(#types,)*)| Self::#ident(state, #(#arguments),*));
    let signature = quote! {
        ::suki::service::describe::Signature { name: #name, docs: #docs, is_public: #is_public, parameters: &[#(#names),*] }
    };
    let add = Ident::new(if *is_read { "read" } else { "write" }, function.sig.span());
    quote!(service.#add(#signature, Self::#ident, #body);)
}

/// Returns the function that passes a call of the method to a destination.
fn call(function: &ImplItemFn, Method { parameters, result, .. }: &Method, owner: &Ident) -> TokenStream {
    let (visibility, ident, name) = (&function.vis, &function.sig.ident, function.sig.ident.unraw().to_string());
    let (names, types) = (parameters.iter().map(|it| &it.name), parameters.iter().map(method::Parameter::declared));
    let variables: Vec<&Ident> = parameters.iter().map(|it| &it.ident).collect();
    let docs = format!("Calls `{owner}::{name}`.");
    quote! {
        #[doc = #docs]
        #[track_caller]
        #visibility fn #ident(self, #(#variables: #types),*) -> SukiDestination::Call<#result> {
            self.0.call::<#result>(#name, &[#(#names),*], (#(#variables,)*))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::expand;

    /// Checks that a block has exactly one error, which contains `expect`.
    #[track_caller]
    fn check(arguments: &str, block: &str, expect: &str) {
        let expanded = expand(arguments.parse().expect("tokens"), block.parse().expect("tokens")).to_string();
        assert!(expanded.matches("compile_error").count() == 1 && expanded.contains(expect), "{expanded}");
    }

    #[test]
    fn unsupported_blocks_get_an_error() {
        check("", "struct Queue;", "applies only to `impl` blocks");
        check("", "impl<T> Queue<T> {}", "cannot be generic");
        check("", "impl Clone for Queue {}", "cannot be the `impl` of a trait");
        check("convert(1 = f)", "impl Queue {}", "none reads the current");
        check("version = 2, convert = f", "impl Queue {}", "name the version");
        check("keys = u64", "impl Queue {}", "did you mean `key`?");
        check("kye = u64", "impl Queue {}", "expected one of `key`");
        check("name = \"a/b\"", "impl Queue {}", "is an identifier");
    }

    #[test]
    fn unsupported_public_methods_get_an_error() {
        let method = |text: &str, expect| check("", &format!("impl Queue {{ pub {text} {{}} }}"), expect);
        method("async fn a(&self)", "cannot be `async`");
        method("unsafe fn a(&self)", "cannot be `unsafe`");
        method("fn a<T>(&self, t: T)", "cannot be generic");
        method("fn a(self)", "takes `&self` or `&mut self`");
        method("fn a(self: Box<Self>)", "takes `&self` or `&mut self`");
        method("fn a(&self) -> Option<&str>", "must be an owned type");
        method("fn a(&self) -> impl Debug", "must be an owned type");
        method("fn a(&self, names: Vec<&str>)", "must be an owned type");
        method("fn a(&self, out: &mut Vec<u8>)", "must be an owned type");
        method("fn a(&self, (x, y): (u8, u8))", "needs a name");
        method("fn a(&self, x: u8, _x: u8)", "two parameters are named `x`");
        method("fn a(&self, #[cfg(test)] x: u8)", "cannot be conditional");
        method("fn a(&self, cx: &mut Context<Self>)", "a read cannot");
        method("async fn a(attempt: Attempt, x: u8, y: u8)", "takes an `Attempt` and one value");
        let many: String = (0..13).map(|at| format!(", p{at}: u8")).collect();
        method(&format!("fn a(&self{many})"), "at most 12 parameters");
    }
}
