//! Types as the program's text writes them, from what rustc calls them.

use super::instances::{Instances, LIBRARY};
use crate::text::Definition;
use proc_macro2::{Group, TokenStream, TokenTree};
use quote::{ToTokens, format_ident};
use std::collections::BTreeMap;
use suki_ir::membership::{CHANGE, INCARNATION, RuntimeType};
use suki_ir::{LocationId, TickId};
use syn::visit_mut::{self, VisitMut};
use syn::{GenericArgument, Path, PathArguments, Type};

/// Crates whose types every program has under their own names.
const EVERYWHERE: &[&str] = &["core", "alloc", "std", "suki_runtime", "suki_runtime_base", "suki_runtime_client"];

/// Types with a hasher behind so many parameters. The text does not name hashers: generated code has its own.
const HASHED: &[(&str, usize)] =
    &[("std::collections::hash::map::HashMap", 2), ("std::collections::hash::set::HashSet", 1)];

/// Names of types and places.
#[derive(Default)]
pub(super) struct Types {
    /// By path: the name of a location in the text.
    locations: BTreeMap<&'static str, (String, LocationId)>,
    /// By path, and by the use of a protocol that declares it.
    ticks: BTreeMap<(&'static str, Option<usize>), TickId>,
    /// By path: the name of a type in the text.
    pub(super) names: BTreeMap<String, String>,
    /// By name: the path of a type of the standard library.
    pub(super) standard: BTreeMap<String, String>,
    pub(super) instances: Instances,
    /// Whether no type of the author can occur in the text.
    pub(super) has_only_library: bool,
}

impl Types {
    pub fn location(&self, path: &str) -> Option<LocationId> {
        self.locations.get(path).map(|(_, id)| *id)
    }

    pub fn declare(&mut self, path: &'static str, name: &str, id: LocationId) {
        self.locations.insert(path, (name.to_string(), id));
    }

    pub fn tick(&self, path: &'static str, by: Option<usize>) -> Option<TickId> {
        self.ticks.get(&(path, by)).copied()
    }

    pub fn declare_tick(&mut self, path: &'static str, by: Option<usize>, id: TickId) {
        self.ticks.insert((path, by), id);
    }

    /// The type that rustc calls `name`; none if it has no name in a text.
    pub fn text(&mut self, name: &str) -> Option<String> {
        let mut ty: Type = syn::parse_str(name).ok()?;
        Shortened(self).visit_type_mut(&mut ty);
        Some(suki_ir::text::tokens(ty.to_token_stream()))
    }

    /// What the type at `path` is called in the text: by its own name, unless another type is.
    fn name(&mut self, path: &str) -> String {
        let last = path.rsplit("::").next().unwrap_or(path).to_string();
        let is_everywhere = !path.contains("::") || EVERYWHERE.iter().any(|root| path.split("::").next() == Some(root));
        if let Some(ty) = runtime_type(path) {
            // The text must tell it from a type of the author's.
            let is_own = |path: &str| path.rsplit("::").next() == Some(ty.name);
            let is_taken = self.names.values().any(|name| name == ty.name)
                || !self.has_only_library && inventory::iter::<Definition>.into_iter().any(|it| is_own((it.path)()));
            self.standard.insert(last, path.to_string());
            return if is_taken { ty.long_name } else { ty.name }.to_string();
        }
        if is_everywhere {
            self.standard.insert(last.clone(), path.to_string());
            return last;
        }
        if let Some(name) = self.names.get(path) {
            return name.clone();
        }
        let name = super::names::free(&last, |name| {
            super::tables::TRUSTED.contains(&name) || self.names.values().any(|taken| taken == name)
        });
        self.names.insert(path.to_string(), name.clone());
        name
    }

    /// Whether a location is called like this in the source.
    pub fn is_place(&self, name: &str) -> bool {
        self.locations.keys().any(|path| path.rsplit("::").next() == Some(name))
    }

    /// The types that have another name in the text than in the source, as seen from `module`: by their name there.
    pub fn renamed(&self, module: &str) -> BTreeMap<String, String> {
        let own = |path: &str| path.rsplit_once("::").map(|(of, name)| (of.to_string(), name.to_string()));
        let all = self.names.iter().filter_map(|(path, name)| Some((own(path)?, name)));
        let here = all.filter(|((of, last), name)| of == module && last != *name);
        here.map(|((_, last), name)| (last, name.clone())).collect()
    }

    /// Calls locations in `MemberId<..>` as the text does.
    pub fn places(&self, tokens: TokenStream) -> TokenStream {
        let mut made: Vec<TokenTree> = Vec::new();
        // Whether the next name is in `MemberId<..>`.
        let mut is_open = false;
        for tree in tokens {
            let tree = match tree {
                TokenTree::Group(group) => TokenTree::Group(Group::new(group.delimiter(), self.places(group.stream()))),
                TokenTree::Ident(name) if is_open => {
                    let own = |path: &str| path.rsplit("::").next() == Some(&name.to_string());
                    match self.locations.iter().find(|(path, _)| own(path)) {
                        Some((_, (name, _))) => TokenTree::Ident(format_ident!("{name}")),
                        None => TokenTree::Ident(name),
                    }
                }
                other => other,
            };
            let continues = matches!(&tree, TokenTree::Punct(punct) if punct.as_char() != '>');
            is_open = matches!(&tree, TokenTree::Ident(name) if name == "MemberId" || name == CHANGE.name)
                || is_open && continues;
            made.push(tree);
        }
        made.into_iter().collect()
    }
}

/// Returns the membership type of the runtime that a path names.
pub(super) fn runtime_type(path: &str) -> Option<RuntimeType> {
    let name = path.strip_prefix("suki_runtime_base::")?.rsplit("::").next()?;
    [CHANGE, INCARNATION].into_iter().find(|ty| ty.name == name)
}

/// Writes paths as the text does.
struct Shortened<'a>(&'a mut Types);

pub(super) fn whole(path: &Path) -> String {
    path.segments.iter().map(|segment| segment.ident.to_string()).collect::<Vec<_>>().join("::")
}

impl Shortened<'_> {
    /// What is between the angles.
    fn inner(path: &Path) -> Option<Type> {
        let PathArguments::AngleBracketed(list) = &path.segments.last()?.arguments else { return None };
        match list.args.first()? {
            GenericArgument::Type(ty) => Some(ty.clone()),
            _ => None,
        }
    }

    fn location(&self, ty: &Type) -> Option<String> {
        let Type::Path(path) = ty else { return None };
        self.0.locations.get(whole(&path.path).as_str()).map(|(name, _)| name.clone())
    }
}

impl VisitMut for Shortened<'_> {
    fn visit_type_mut(&mut self, ty: &mut Type) {
        if let Type::Path(path) = ty {
            let (name, inner) = (whole(&path.path), Self::inner(&path.path));
            if let (true, Some(mut inner)) = (name.ends_with("native::data::Ref"), inner) {
                self.visit_type_mut(&mut inner);
                *ty = syn::parse_quote!(&#inner);
                return;
            }
        }
        visit_mut::visit_type_mut(self, ty);
    }

    fn visit_path_mut(&mut self, path: &mut Path) {
        let name = whole(path);
        // The library imports `Change` under its long name.
        if (name.ends_with("::MemberId") || name == CHANGE.long_name || runtime_type(&name) == Some(CHANGE))
            && let Some(location) = Self::inner(path).and_then(|inner| self.location(&inner))
        {
            let name = match runtime_type(&name) {
                Some(CHANGE) => self.0.name(&name),
                _ => name.rsplit("::").next().unwrap_or_default().to_string(),
            };
            let (name, location) = (format_ident!("{name}"), format_ident!("{location}"));
            *path = syn::parse_quote!(#name<#location>);
            return;
        }
        if name.starts_with(LIBRARY)
            && let Some(name) = self.0.instance(path)
        {
            *path = format_ident!("{name}").into();
            return;
        }
        if let Some((_, parameters)) = HASHED.iter().find(|(hashed, _)| *hashed == name)
            && let Some(PathArguments::AngleBracketed(list)) = path.segments.last_mut().map(|last| &mut last.arguments)
        {
            list.args = std::mem::take(&mut list.args).into_iter().take(*parameters).collect();
        }
        visit_mut::visit_path_mut(self, path);
        let ident = format_ident!("{}", self.0.name(&name));
        if let Some(mut last) = path.segments.pop() {
            last.ident = ident;
            *path = Path { leading_colon: None, segments: std::iter::once(last).collect() };
        }
    }
}
