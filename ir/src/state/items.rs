//! The Rust items that a closure or a type depends on, as a hash or as text.

use crate::{Program, hash_text, text};
use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};
use quote::ToTokens;
use std::collections::{BTreeMap, BTreeSet};

/// All Rust items of a program, parsed.
pub fn items(program: &Program) -> Vec<syn::Item> {
    let parsed = program.items.iter().filter_map(|item| syn::parse_file(&item.text).ok());
    parsed.flat_map(|file| file.items).collect()
}

/// The types and constants of a program with their names, without comments and `#[transparent]`.
pub fn types_and_constants(program: &Program) -> impl Iterator<Item = (syn::Ident, syn::Item)> {
    items(program).into_iter().filter_map(|mut item| {
        let (name, attributes) = match &mut item {
            syn::Item::Struct(item) => (item.ident.clone(), &mut item.attrs),
            syn::Item::Enum(item) => (item.ident.clone(), &mut item.attrs),
            syn::Item::Type(item) => (item.ident.clone(), &mut item.attrs),
            syn::Item::Const(item) => (item.ident.clone(), &mut item.attrs),
            _ => return None,
        };
        attributes.retain(|attribute| !["doc", "transparent"].iter().any(|name| attribute.path().is_ident(name)));
        Some((name, item))
    })
}

/// The hash of tokens, whatever is between them.
pub fn hash_tokens(tokens: TokenStream, so_far: u64) -> u64 {
    tokens.into_iter().fold(so_far, |so_far, token| match token {
        TokenTree::Group(group) => {
            let inside = hash_tokens(group.stream(), hash_text(so_far, "("));
            hash_text(inside, ")")
        }
        token => hash_text(hash_text(so_far, &token.to_string()), " "),
    })
}

/// Items of a program by name. Types and constants are without comments.
#[derive(Debug)]
pub struct Items(BTreeMap<String, TokenStream>);

impl Items {
    /// Its types, constants and functions.
    pub fn of(program: &Program) -> Self {
        let mut found = Self(BTreeMap::new());
        for item in items(program) {
            match &item {
                syn::Item::Fn(function) => found.add(&function.sig.ident, function),
                syn::Item::Impl(all) => {
                    for inner in &all.items {
                        if let syn::ImplItem::Fn(method) = inner {
                            found.add(&method.sig.ident, method);
                        }
                    }
                }
                _ => {}
            }
        }
        found.0.extend(Self::types(program).0);
        found
    }

    /// Returns the items of [`Items::of`], and the constants of `impl` blocks. The stored hashes of states omit those.
    pub fn with_associated_constants(program: &Program) -> Self {
        let mut found = Self::of(program);
        for item in items(program) {
            let syn::Item::Impl(block) = item else { continue };
            for inner in &block.items {
                if let syn::ImplItem::Const(constant) = inner {
                    found.add(&constant.ident, constant);
                }
            }
        }
        found
    }

    /// Its types and constants.
    pub fn types(program: &Program) -> Self {
        let mut found = Self(BTreeMap::new());
        types_and_constants(program).for_each(|(name, item)| found.add(&name, &item));
        found
    }

    /// Methods of several types may have one name.
    fn add(&mut self, name: &syn::Ident, item: &impl ToTokens) {
        self.0.entry(name.to_string()).or_default().extend(item.to_token_stream());
    }

    /// The hash of `tokens` with all items behind them.
    pub fn hash(&self, tokens: TokenStream, so_far: u64) -> u64 {
        self.with_items(tokens).into_iter().fold(so_far, |hash, tokens| hash_tokens(tokens, hash))
    }

    /// A type with the definitions behind it, as far as these decide its encoding.
    pub fn text(&self, ty: TokenStream) -> String {
        self.with_items(ty).into_iter().map(|tokens| text::tokens(bare(tokens))).collect::<Vec<_>>().join("; ")
    }

    /// `tokens` and all items behind them.
    pub fn with_items(&self, tokens: TokenStream) -> Vec<TokenStream> {
        let items = self.behind(tokens.clone()).into_iter().map(|item| self.0[&item].clone());
        std::iter::once(tokens).chain(items).collect()
    }

    /// Returns the hash of each function and constant that `tokens` use, directly or not. Comments do not count.
    pub fn function_hashes(&self, tokens: TokenStream) -> BTreeMap<String, u64> {
        let is_keyword = |token: TokenTree| matches!(token, TokenTree::Ident(word) if word == "fn" || word == "const");
        let used = self.behind(tokens).into_iter().map(|name| (bare(self.0[&name].clone()), name));
        let functions = used.filter(|(item, _)| item.clone().into_iter().any(is_keyword));
        functions.map(|(item, name)| (name, hash_tokens(item, crate::HASH_START))).collect()
    }

    /// All items that `tokens` name, and those that they name.
    fn behind(&self, tokens: TokenStream) -> BTreeSet<String> {
        let (mut found, mut open) = (BTreeSet::new(), vec![tokens]);
        while let Some(tokens) = open.pop() {
            for token in tokens {
                match token {
                    TokenTree::Group(group) => open.push(group.stream()),
                    TokenTree::Ident(name) => {
                        let name = name.to_string();
                        if let Some(item) = self.0.get(&name).filter(|_| !found.contains(&name)) {
                            open.push(item.clone());
                            found.insert(name);
                        }
                    }
                    TokenTree::Punct(_) | TokenTree::Literal(_) => {}
                }
            }
        }
        found
    }
}

/// The same without attributes, and without the comma before a closing brace: neither changes an encoding.
fn bare(tokens: TokenStream) -> TokenStream {
    let is = |token: &TokenTree, sign: char| matches!(token, TokenTree::Punct(punct) if punct.as_char() == sign);
    let mut kept: Vec<TokenTree> = Vec::new();
    for token in tokens {
        match token {
            TokenTree::Group(_) if kept.pop_if(|last| is(last, '#')).is_some() => {}
            TokenTree::Group(group) => {
                let mut inner: Vec<TokenTree> = bare(group.stream()).into_iter().collect();
                inner.pop_if(|last| group.delimiter() == Delimiter::Brace && is(last, ','));
                kept.push(Group::new(group.delimiter(), inner.into_iter().collect()).into());
            }
            other => kept.push(other),
        }
    }
    kept.into_iter().collect()
}
