//! The definitions of a program's types with their attributes, from which the OpenAPI document is derived.
//!
//! The text of a program omits the attributes, and the types that only the methods of a service use. `#[suki::data]` records both.

use crate::Flow;
use crate::text::{Definition, Source};
use quote::{ToTokens, format_ident};
use std::collections::{BTreeMap, BTreeSet};
use suki_calls::Schemas;
use syn::visit_mut::{self, VisitMut};
use syn::{Item, Path, Type};

/// Collects definitions, each under a name of its own.
#[derive(Default)]
pub(crate) struct Catalog {
    /// The name of each type, by its path.
    names: BTreeMap<String, String>,
    /// The paths whose definitions have been added.
    defined: BTreeSet<&'static str>,
    items: Vec<Item>,
}

impl Catalog {
    /// Starts with the types in the text of `flow`, under the names that they have there.
    pub fn of(flow: &Flow) -> Self {
        let (names, items) = (flow.type_names.clone(), suki_ir::state::items(&flow.program));
        let mut catalog = Catalog { names, items, defined: BTreeSet::new() };
        for (path, name) in &flow.type_names {
            match definitions().find(|definition| (definition.path)() == path) {
                Some(definition) => drop(catalog.define(definition)),
                // The text imports it without naming its crate.
                None => catalog.items.extend(syn::parse_str::<Item>(&format!("use {path} as {name};")).ok()),
            }
        }
        catalog
    }

    /// Adds the type that rustc calls `name`, with all that it contains. Returns it as the definitions spell it.
    pub fn add(&mut self, name: &str) -> Type {
        let mut ty = syn::parse_str(name).unwrap_or(syn::parse_quote!(_));
        Resolver { catalog: self, module: None, parameters: &[] }.visit_type_mut(&mut ty);
        ty
    }

    pub fn into_schemas(self) -> Schemas {
        Schemas::new(self.items)
    }

    /// Adds a definition unless it is there, and returns its name.
    fn define(&mut self, definition: &'static Definition) -> String {
        let path = (definition.path)();
        let (module, own) = path.rsplit_once("::").unwrap_or(("", path));
        let mut candidates = std::iter::once(own.to_string()).chain((2..).map(|number| format!("{own}{number}")));
        let free = candidates.find(|name| !self.names.values().any(|taken| taken == name)).unwrap_or_default();
        let name = self.names.entry(path.into()).or_insert(free).clone();
        if !self.defined.insert(path) {
            return name;
        }
        let source = inventory::iter::<Source>.into_iter().find(|source| (source.path)() == path);
        let Ok(mut item) = syn::parse_str::<Item>(source.map_or(definition.text, |source| source.text)) else {
            return name;
        };
        let (ident, generics, fields): (_, _, Vec<&mut syn::Field>) = match &mut item {
            Item::Struct(item) => (&mut item.ident, &item.generics, item.fields.iter_mut().collect()),
            Item::Enum(item) => {
                (&mut item.ident, &item.generics, item.variants.iter_mut().flat_map(|it| &mut it.fields).collect())
            }
            _ => return name,
        };
        *ident = format_ident!("{name}");
        let constants = generics.const_params().map(|parameter| parameter.ident.to_string());
        let parameters: Vec<String> = generics.type_params().map(|it| it.ident.to_string()).chain(constants).collect();
        // rustc names the types of the fields that mention no parameter.
        let mut named = (definition.fields)().into_iter();
        for field in fields {
            let text = field.ty.to_token_stream().to_string();
            let mut words = text.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
            match (!words.any(|word| parameters.iter().any(|it| it == word))).then(|| named.next()).flatten() {
                Some(name) => field.ty = self.add(name),
                None => Resolver { catalog: self, module: Some(module), parameters: &parameters }
                    .visit_type_mut(&mut field.ty),
            }
        }
        self.items.push(item);
        name
    }
}

fn definitions() -> impl Iterator<Item = &'static Definition> {
    inventory::iter::<Definition>.into_iter()
}

/// Replaces the paths of defined types by their names, and adds their definitions.
struct Resolver<'a> {
    catalog: &'a mut Catalog,
    /// The module to which paths are relative; `None` if they come from rustc.
    module: Option<&'a str>,
    parameters: &'a [String],
}

impl Resolver<'_> {
    /// Finds the definition that a path names. Imports are unknown, so a relative path means the nearest type of that name.
    fn find(&self, path: &Path) -> Option<&'static Definition> {
        let segments: Vec<String> = path.segments.iter().map(|segment| segment.ident.to_string()).collect();
        let Some(module) = self.module else {
            let path = segments.join("::");
            return definitions().find(|definition| (definition.path)() == path);
        };
        let name = format!("::{}", segments.last().filter(|_| !self.parameters.contains(&segments[0]))?);
        let nearness = |path: &str| path.split("::").zip(module.split("::")).take_while(|(a, b)| a == b).count();
        let rank = |path: &'static str| (nearness(path), std::cmp::Reverse((path.len(), path)));
        let named = definitions().filter(|it| (it.path)().ends_with(&name) && nearness((it.path)()) > 0);
        named.max_by_key(|definition| rank((definition.path)()))
    }
}

impl VisitMut for Resolver<'_> {
    fn visit_path_mut(&mut self, path: &mut Path) {
        visit_mut::visit_path_mut(self, path);
        if let (Some(definition), Some(last)) = (self.find(path), path.segments.last()) {
            let (name, arguments) = (format_ident!("{}", self.catalog.define(definition)), &last.arguments);
            *path = syn::parse_quote!(#name #arguments);
        }
    }
}
