//! Declarations of locations and ticks.

use crate::closure::{constants_of, notes};
use crate::words;
use proc_macro2::TokenStream;
use quote::{ToTokens, quote, quote_spanned};
use syn::parse::{Parse, ParseStream};
use syn::{Expr, ExprLit, Fields, Ident, ItemStruct, Lit, Path, Token};

/// What is declared.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Process,
    Cluster,
    External,
    Tick,
}

impl Kind {
    /// How it is written.
    fn usage(self) -> &'static str {
        match self {
            Kind::Process => "#[suki::process] struct Leader;",
            Kind::Cluster => "#[suki::cluster(3)] struct Participants;",
            Kind::External => "#[suki::external] struct Clients;",
            Kind::Tick => "#[suki::tick(Leader)] struct Round;",
        }
    }

    /// What can be said of it by name.
    fn options(self) -> &'static [&'static str] {
        match self {
            Kind::Process => &["name", "machine", "region", "cpu", "memory_mib", "durable"],
            Kind::Cluster => &["name", "machine", "region", "cpu", "memory_mib", "durable", "rejoin", "slots"],
            Kind::External => &["name", "region"],
            Kind::Tick => &["name"],
        }
    }
}

/// `machine = "n2-standard-4"`, or an option without a value.
struct Choice {
    name: Ident,
    value: Option<Expr>,
}

impl Parse for Choice {
    fn parse(input: ParseStream) -> syn::Result<Self> {
        let name = input.parse()?;
        let value = input.parse::<Option<Token![=]>>()?.map(|_| input.parse()).transpose()?;
        Ok(Self { name, value })
    }
}

/// The arguments of an attribute: what comes first, then choices.
struct Arguments {
    first: Option<Expr>,
    choices: Vec<Choice>,
}

impl Parse for Arguments {
    fn parse(input: ParseStream) -> syn::Result<Self> {
        let mut arguments = Self { first: None, choices: Vec::new() };
        while !input.is_empty() {
            let is_flag = input.fork().parse::<Ident>().is_ok_and(|name| name == "rejoin" || name == "durable");
            let is_choice = is_flag || input.peek(Ident) && input.peek2(Token![=]) && !input.peek2(Token![==]);
            match is_choice {
                true => arguments.choices.push(input.parse()?),
                false if arguments.first.is_none() && arguments.choices.is_empty() => {
                    arguments.first = Some(input.parse()?);
                }
                false => return Err(input.error("expected an option such as `region = \"us-east1\"`")),
            }
            if !input.is_empty() {
                input.parse::<Token![,]>()?;
            }
        }
        Ok(arguments)
    }
}

/// The marker type, with what the library has to know of it.
pub fn expand(kind: Kind, arguments: TokenStream, item: TokenStream) -> syn::Result<TokenStream> {
    let usage = kind.usage();
    let item = unit_struct(item, usage)?;
    let given = arguments.clone();
    let Arguments { first, choices } = syn::parse2(arguments)?;
    let needs_one = matches!(kind, Kind::Cluster | Kind::Tick);
    let first = match (first, needs_one) {
        (None, true) if kind == Kind::Cluster => {
            return Err(syn::Error::new_spanned(&item.ident, format!("missing number of members: write `{usage}`")));
        }
        (None, true) => {
            return Err(syn::Error::new_spanned(&item.ident, format!("missing location of the tick: write `{usage}`")));
        }
        (Some(_), false) => {
            return Err(syn::Error::new_spanned(given, format!("unexpected argument: write `{usage}`")));
        }
        (first, _) => first,
    };
    let name = &item.ident;
    let choices = Choices::read(kind, words::snake(&name.to_string()), &choices)?;
    let word = &choices.word;
    let (at, tick, code) = match kind {
        Kind::Tick => {
            let at: Path = syn::parse2(first.to_token_stream())?;
            (quote!(#at), quote!(::core::option::Option::Some(#word)), quote!(impl ::suki::Tick for #name {}))
        }
        Kind::Process => (quote!(#name), quote!(::core::option::Option::None), location(name, &choices, None)),
        Kind::Cluster => {
            (quote!(#name), quote!(::core::option::Option::None), location(name, &choices, first.as_ref()))
        }
        Kind::External => {
            let here = quote_spanned!(name.span()=> ::suki::text::here());
            let wishes = &choices.wishes;
            let code = quote! {
                impl ::suki::Location for #name {
                    type Kind = ::suki::IsExternal;
                    fn declaration() -> ::suki::text::Declaration { ::suki::text::Declaration::new(#word, #here) #wishes }
                }
                impl ::suki::External for #name {}
            };
            (quote!(#name), quote!(::core::option::Option::None), code)
        }
    };
    let marker = marker(item, &at, &quote!(const TICK: ::core::option::Option<&'static str> = #tick;));
    Ok(quote!(#marker #code))
}

/// Parses the item of a declaration, which is written as in `usage`.
pub fn unit_struct(item: TokenStream, usage: &str) -> syn::Result<ItemStruct> {
    let at_item = item.clone();
    let Ok(item) = syn::parse2::<ItemStruct>(item) else {
        return Err(syn::Error::new_spanned(at_item, format!("this must be a unit struct: `{usage}`")));
    };
    if !matches!(item.fields, Fields::Unit) || !item.generics.params.is_empty() {
        return Err(syn::Error::new_spanned(&item.ident, format!("this must be a unit struct: `{usage}`")));
    }
    Ok(item)
}

/// Returns the marker type and its implementation of `Place`, which has the location `at` and the further `items`.
pub fn marker(mut item: ItemStruct, at: &TokenStream, items: &TokenStream) -> TokenStream {
    // Only the library makes one: flows get their places as parameters.
    item.fields = Fields::Unnamed(syn::parse_quote!((())));
    let name = &item.ident;
    quote! {
        #[derive(
            Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, ::suki::serde::Serialize, ::suki::serde::Deserialize
        )]
        #[serde(crate = "::suki::serde")]
        #item
        impl ::suki::Place for #name {
            type At = #at;
            #items
            fn given() -> Self { Self(()) }
        }
        ::suki::inventory::submit! { ::suki::text::Marker(::core::any::type_name::<#name>) }
    }
}

fn location(name: &Ident, choices: &Choices, members: Option<&Expr>) -> TokenStream {
    let Choices { word, wishes, rejoins, slots } = choices;
    let here = quote_spanned!(name.span()=> ::suki::text::here());
    let (kind, role, count) = match members {
        None => (quote!(IsProcess), quote!(impl ::suki::Process for #name {}), TokenStream::new()),
        Some(members) => {
            let text = members.to_token_stream().to_string();
            let notes = notes(&constants_of(suki_names::Code::Expression(members)), 0);
            let count = quote!(.of_members(#text, (#members) as u64, || { #notes }));
            let slots = slots.as_ref().unwrap_or(members);
            let role = match rejoins {
                true => quote! {
                    #[allow(clippy::unnecessary_cast)]
                    impl ::suki::AnyCluster for #name {
                        fn founders() -> usize { (#members) as usize }
                        fn slots() -> usize { (#slots) as usize }
                    }
                },
                false => quote! {
                    impl ::suki::Cluster for #name {
                        #[allow(clippy::unnecessary_cast)]
                        fn members() -> usize { (#members) as usize }
                    }
                },
            };
            (quote!(IsCluster), role, count)
        }
    };
    quote! {
        impl ::suki::Location for #name {
            type Kind = ::suki::#kind;
            fn declaration() -> ::suki::text::Declaration { ::suki::text::Declaration::new(#word, #here) #count #wishes }
        }
        #role
    }
}

/// What is said by name.
struct Choices {
    /// As the program's text calls it.
    word: String,
    /// Calls of methods of `Declaration`.
    wishes: TokenStream,
    rejoins: bool,
    slots: Option<Expr>,
}

impl Choices {
    fn read(kind: Kind, word: String, choices: &[Choice]) -> syn::Result<Self> {
        let mut read = Self { word, wishes: TokenStream::new(), rejoins: false, slots: None };
        for Choice { name, value } in choices {
            let option = name.to_string();
            if !kind.options().contains(&option.as_str()) {
                let message = format!("unknown option `{option}`{}", words::suggestion(&option, kind.options()));
                return words::error(name.span(), message);
            }
            let value = match (option.as_str(), value) {
                ("rejoin", None) => {
                    read.rejoins = true;
                    read.wishes.extend(quote!(.rejoin()));
                    continue;
                }
                ("slots", Some(slots)) => {
                    read.slots = Some(slots.clone());
                    read.wishes.extend(quote!(.slots((#slots) as u64)));
                    continue;
                }
                ("durable", value)
                    if value.as_ref().is_none_or(|value| value.to_token_stream().to_string() == "lazy") =>
                {
                    let is_lazy = value.is_some();
                    read.wishes.extend(quote!(.durable(#is_lazy)));
                    continue;
                }
                ("durable", _) => return words::error(name.span(), "write `durable` or `durable = lazy`"),
                ("rejoin", _) => return words::error(name.span(), "`rejoin` takes no value"),
                (_, Some(Expr::Lit(ExprLit { lit, .. }))) => lit,
                (_, value) => return Err(syn::Error::new_spanned(value, "expected literal")),
            };
            let expected = match (option.as_str(), value) {
                ("name", Lit::Str(text)) if is_name(&text.value()) => {
                    read.word = text.value();
                    continue;
                }
                ("name", _) => "a name in quotes, such as \"leader\"",
                ("machine" | "region", Lit::Str(_)) | ("memory_mib", Lit::Int(_)) => "",
                ("cpu", Lit::Float(_) | Lit::Int(_)) => "",
                ("machine" | "region", _) => "a string literal",
                _ => "a number",
            };
            if !expected.is_empty() {
                return Err(syn::Error::new_spanned(value, format!("`{option}` must be {expected}")));
            }
            let value = match value {
                // Cores may be written without a point.
                Lit::Int(cores) if option == "cpu" => {
                    Expr::Lit(ExprLit { attrs: Vec::new(), lit: Lit::Int(cores.clone()) })
                        .to_token_stream()
                        .to_string()
                        .parse::<f64>()
                        .map_or_else(|_| quote!(0.0), |cores| quote!(#cores))
                }
                other => other.to_token_stream(),
            };
            read.wishes.extend(quote!(.#name(#value)));
        }
        Ok(read)
    }
}

/// Returns whether `text` can be the name of a place in a program.
pub fn is_name(text: &str) -> bool {
    syn::parse_str::<Ident>(text).is_ok() && !text.starts_with(char::is_uppercase)
}
