//! Generic types of protocols. The text has each under a name of its own, with the types that it was used with, as the language
//! has those of its library.

use super::closure::printed;
use super::names::free;
use super::types::{Types, whole};
use crate::text::Definition;
use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};
use quote::{ToTokens, format_ident};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use syn::visit_mut::{self, VisitMut};
use syn::{GenericArgument, Path, PathArguments, Type};

/// Where the protocols are.
pub(super) const LIBRARY: &str = "suki::protocols::";
/// Methods of requests that are fields in the text.
const FIELDS: [&str; 5] = ["seq", "acked", "attempt", "id", "key"];

/// A generic type with its arguments.
struct Instance {
    /// What the protocol calls it, and the text.
    names: [String; 2],
    /// Those in its fields.
    inner: Vec<String>,
    definition: String,
}

/// All of them, by what rustc calls them.
#[derive(Default)]
pub(super) struct Instances {
    all: BTreeMap<String, Instance>,
    /// Those that were asked for since somebody began to listen.
    asked: Vec<String>,
    /// By what the protocol calls it: what the text calls the one that was asked for last.
    meant: BTreeMap<String, String>,
}

impl Instances {
    /// Names of the protocols and of the text.
    pub fn names(&self) -> impl Iterator<Item = &String> {
        self.all.values().flat_map(|one| &one.names)
    }

    /// What rustc calls them.
    pub fn paths(&self) -> impl Iterator<Item = &String> {
        self.all.keys()
    }

    pub fn definitions(&self) -> impl Iterator<Item = &String> {
        self.all.values().map(|one| &one.definition)
    }

    fn mean(&mut self, key: &str) {
        let Some(Instance { names: [own, name], inner, .. }) = self.all.get(key) else { return };
        self.meant.insert(own.clone(), name.clone());
        for key in inner.clone() {
            self.mean(&key);
        }
    }

    /// A closure of a protocol as the language writes it.
    pub fn closure(&self, tokens: TokenStream) -> TokenStream {
        let trees: Vec<TokenTree> = tokens.into_iter().collect();
        let is = |at: Option<usize>, sign: char| matches!(at.and_then(|at| trees.get(at)), Some(TokenTree::Punct(punct)) if punct.as_char() == sign);
        let mut made: Vec<TokenTree> = Vec::new();
        let mut at = 0;
        while let Some(tree) = trees.get(at) {
            let before = at.checked_sub(1);
            let is_inner = is(before, ':') && is(at.checked_sub(2), ':');
            at += 1;
            match tree {
                TokenTree::Group(group) => {
                    made.push(TokenTree::Group(Group::new(group.delimiter(), self.closure(group.stream()))));
                }
                TokenTree::Ident(name) if is(before, '.') && FIELDS.iter().any(|field| name == field) => {
                    made.push(tree.clone());
                    let is_call = |tree: &&TokenTree| matches!(tree, TokenTree::Group(group) if group.delimiter() == Delimiter::Parenthesis);
                    at += usize::from(trees.get(at).filter(is_call).is_some());
                }
                TokenTree::Ident(name) if !is_inner && self.meant.contains_key(&name.to_string()) => {
                    made.push(TokenTree::Ident(format_ident!("{}", self.meant[&name.to_string()])));
                    // The text's type has no parameters.
                    let mut open = 0;
                    while is(Some(at), '<') || open > 0 && at < trees.len() {
                        open += i32::from(is(Some(at), '<')) - i32::from(is(Some(at), '>'));
                        at += 1;
                        if open == 0 {
                            break;
                        }
                    }
                }
                other => made.push(other.clone()),
            }
        }
        made.into_iter().collect()
    }
}

/// Whether a type is a protocol's own and has parameters.
pub(super) fn is_generic(definition: &Definition) -> bool {
    let path = (definition.path)();
    let name = path.rsplit("::").next().unwrap_or(path);
    path.starts_with(LIBRARY) && definition.text.contains(&format!("{name} <"))
}

impl Types {
    /// What the text calls a generic type of a protocol; none if it is something else.
    pub fn instance(&mut self, path: &Path) -> Option<String> {
        let base = whole(path);
        let PathArguments::AngleBracketed(arguments) = &path.segments.last()?.arguments else { return None };
        let definition = Definition::at(&base)?;
        if !is_generic(definition) {
            return None;
        }
        let key = path.to_token_stream().to_string().replace(' ', "");
        if !self.instances.all.contains_key(&key) {
            let own = base.rsplit("::").next().unwrap_or(&base).to_string();
            let name = free(&own, |name| self.names.values().any(|taken| taken == name));
            self.names.insert(key.clone(), name.clone());
            let instance = Instance { names: [own, name.clone()], inner: Vec::new(), definition: String::new() };
            self.instances.all.insert(key.clone(), instance);
            let outer = std::mem::take(&mut self.instances.asked);
            let types = arguments.args.iter().filter_map(|one| match one {
                GenericArgument::Type(ty) => Some(ty.clone()),
                _ => None,
            });
            let text = self.defined(definition, &name, types.collect()).unwrap_or_default();
            let inner = std::mem::replace(&mut self.instances.asked, outer);
            if let Some(instance) = self.instances.all.get_mut(&key) {
                (instance.inner, instance.definition) = (inner, text);
            }
        }
        self.instances.mean(&key);
        let name = self.instances.all.get(&key).map(|instance| instance.names[1].clone());
        self.instances.asked.push(key);
        name
    }

    /// The definition with these arguments.
    fn defined(&mut self, definition: &Definition, name: &str, arguments: Vec<Type>) -> Option<String> {
        let mut item: syn::Item = syn::parse_str(definition.text).ok()?;
        let (ident, generics, fields): (_, _, Vec<&mut syn::Field>) = match &mut item {
            syn::Item::Struct(item) => (&mut item.ident, &mut item.generics, item.fields.iter_mut().collect()),
            syn::Item::Enum(item) => {
                let fields = item.variants.iter_mut().flat_map(|variant| variant.fields.iter_mut());
                (&mut item.ident, &mut item.generics, fields.collect())
            }
            _ => return None,
        };
        let parameters = generics.type_params().map(|parameter| parameter.ident.to_string()).zip(arguments).collect();
        let module = (definition.path)().rsplit_once("::")?.0;
        let mut resolved = Resolved { parameters, module };
        for field in fields {
            resolved.visit_type_mut(&mut field.ty);
            let text = self.text(&field.ty.to_token_stream().to_string())?;
            field.ty = syn::parse_str(&text).ok()?;
        }
        *ident = format_ident!("{name}");
        *generics = syn::Generics::default();
        Some(printed(item.to_token_stream()))
    }
}

/// Writes types as rustc does, from the module of a definition.
struct Resolved {
    parameters: BTreeMap<String, Type>,
    module: &'static str,
}

impl VisitMut for Resolved {
    fn visit_type_mut(&mut self, ty: &mut Type) {
        if let Type::Path(path) = ty
            && let Some(argument) = path.path.get_ident().and_then(|name| self.parameters.get(&name.to_string()))
        {
            *ty = argument.clone();
            return;
        }
        visit_mut::visit_type_mut(self, ty);
        let Type::Path(path) = ty else { return };
        let Some(last) = path.path.segments.last().filter(|_| path.path.segments.len() == 1).cloned() else { return };
        let (own, imported) = (format!("{}::{}", self.module, last.ident), format!("::{}", last.ident));
        // Several protocols may call a type alike. An import means one from nearby, and with parameters if it gets any.
        let has_arguments = matches!(last.arguments, PathArguments::AngleBracketed(_));
        let near = |path: &str| path.split("::").zip(self.module.split("::")).take_while(|(a, b)| a == b).count();
        let rank = |one: &&Definition| {
            let path = (one.path)();
            (path == own, is_generic(one) == has_arguments, near(path), Reverse(path))
        };
        let known = inventory::iter::<Definition>.into_iter().filter(|one| {
            let path = (one.path)();
            path == own || path.starts_with(LIBRARY) && path.ends_with(&imported)
        });
        let module = match known.max_by_key(rank).and_then(|one| (one.path)().rsplit_once("::")) {
            Some((module, _)) => module,
            None if ["MemberId", "Change", "Incarnation"].iter().any(|name| last.ident == name) => "suki_runtime_base",
            None => return,
        };
        if let Ok(mut whole) = syn::parse_str::<Path>(module) {
            whole.segments.push(last);
            path.path = whole;
        }
    }
}
