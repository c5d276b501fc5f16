//! JSON schemas of the program's types, in the form in which serde reads and writes them.
//!
//! This module resolves types to definitions, and names the components of the document. `derived` describes structs and enums, and
//! `known` the types of the standard library and of common crates.

mod derived;
mod known;
#[cfg(test)]
mod tests;

use crate::attributes::pascal_case;
use crate::{Parameter, items};
use quote::ToTokens;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::Program;
use suki_ir::syntax::type_arguments;
use syn::visit_mut::{self, VisitMut};
use syn::{Generics, Ident, Item, Type, UseTree};

/// The start of a reference to a component.
const COMPONENTS: &str = "#/components/schemas/";
/// The deepest nesting of definitions that is described. It fits the stack of a thread in an unoptimized build.
const DEPTH_MAX: usize = 32;
/// The most nested brackets in a generic instance that is described. A generic type can contain ever larger instances of itself.
const INSTANCE_DEPTH_MAX: usize = 10;
/// The longest text of a generic instance that is described, for the same reason.
const INSTANCE_BYTES_MAX: usize = 1_024;
/// The most generic instances that are described.
const INSTANCES_MAX: usize = 4_096;

/// The schemas of types that others refer to.
#[derive(Debug)]
pub struct Schemas {
    /// The definitions of the program, by name.
    items: BTreeMap<String, Item>,
    /// The definitions of the library types that derive their codec.
    standard: BTreeMap<String, Item>,
    /// The segments of each imported path, by its name in the program.
    imports: BTreeMap<String, Vec<String>>,
    /// The components, by name.
    found: BTreeMap<String, Value>,
    /// The name of each type's component, by the text of the type.
    components: BTreeMap<String, String>,
    /// The names of components and titles that no definition has.
    invented: BTreeSet<String>,
    /// The components that are being described, and whether each contains itself.
    open: Vec<(String, bool)>,
}

impl Schemas {
    /// Prepares for the types that a program declares.
    pub fn of(program: &Program) -> Self {
        Self::new(items(program))
    }

    /// Prepares for the types that `items` define or import. Of two definitions with one name, the later one counts.
    pub fn new(items: Vec<Item>) -> Self {
        let mut imports = BTreeMap::new();
        for item in &items {
            if let Item::Use(used) = item {
                add_imports(&used.tree, &[], &mut imports);
            }
        }
        let by_name = |items: Vec<Item>| -> BTreeMap<String, Item> {
            items.into_iter().filter_map(|item| Some((header(&item)?.0.to_string(), item))).collect()
        };
        let (items, standard) = (by_name(items), by_name(known::definitions()));
        let (found, components, invented, open) = Default::default();
        Self { items, standard, imports, found, components, invented, open }
    }

    /// Returns the schemas of all types of the program that were asked for, by name.
    pub fn all(self) -> BTreeMap<String, Value> {
        self.found
    }

    /// Returns the schema of a type. That of an unknown type allows everything.
    pub fn of_type(&mut self, ty: &Type) -> Value {
        match ty {
            Type::Paren(inner) => self.of_type(&inner.elem),
            Type::Group(inner) => self.of_type(&inner.elem),
            Type::Reference(inner) => self.of_type(&inner.elem),
            Type::Tuple(tuple) if tuple.elems.is_empty() => json!({ "type": "null" }),
            Type::Tuple(types) => tuple(types.elems.iter().map(|ty| self.of_type(ty)).collect()),
            Type::Slice(slice) => json!({ "type": "array", "items": self.of_type(&slice.elem) }),
            Type::Array(array) => {
                let mut schema = json!({ "type": "array", "items": self.of_type(&array.elem) });
                if let Ok(length) = array.len.to_token_stream().to_string().parse::<u64>() {
                    (schema["minItems"], schema["maxItems"]) = (length.into(), length.into());
                }
                schema
            }
            Type::Path(path) if path.qself.is_none() => self.of_path(&path.path),
            _ => json!({}),
        }
    }

    /// Returns the schema of an object with these fields.
    pub fn object(&mut self, fields: Vec<(String, &Type)>) -> Value {
        let parameters: Vec<_> = fields.into_iter().map(|(name, ty)| Parameter::new(&name, ty.clone())).collect();
        self.of_parameters(&parameters)
    }

    /// Returns the schema of a request body.
    pub(crate) fn of_parameters(&mut self, parameters: &[Parameter]) -> Value {
        let mut object = derived::object([]);
        for parameter in parameters.iter().filter(|parameter| !parameter.is_skipped) {
            let schema = if parameter.has_own_codec { json!({}) } else { self.of_type(&parameter.ty) };
            let schema = described(schema, &parameter.docs);
            derived::add_property(&mut object, &parameter.key, schema, !parameter.is_optional());
        }
        object
    }

    /// Returns the schema of a path segment that is parsed as a `ty`: its own if that is an integer or a string, else any string.
    pub(crate) fn of_key(&mut self, ty: &Type) -> Value {
        let own = self.of_type(ty);
        if own["type"] == "integer" || own["type"] == "string" { own } else { json!({ "type": "string" }) }
    }

    /// Adds a component that describes no type of the program, and returns the reference to it.
    pub(crate) fn add(&mut self, name: &str, schema: Value) -> Value {
        let name = self.invent(name);
        self.found.insert(name.clone(), schema);
        reference(&name)
    }

    /// Returns a name like `wanted` that nothing else in the document has. Generators make a class of each.
    pub(crate) fn invent(&mut self, wanted: &str) -> String {
        let wanted: String = wanted.chars().map(|it| if it.is_ascii_alphanumeric() { it } else { '_' }).collect();
        let is_free = |name: &String| !self.items.contains_key(name) && !self.invented.contains(name);
        let numbered = (2..).map(|number| format!("{wanted}{number}"));
        let name = std::iter::once(wanted.clone()).chain(numbered).find(is_free).unwrap_or_default();
        self.invented.insert(name.clone());
        name
    }

    /// Returns the definition that the program has for `name`.
    pub(crate) fn item(&self, name: &str) -> Option<&Item> {
        self.items.get(name)
    }

    fn of_path(&mut self, path: &syn::Path) -> Value {
        let mut segments: Vec<String> = path.segments.iter().map(|segment| segment.ident.to_string()).collect();
        let arguments: Vec<&Type> = path.segments.last().into_iter().flat_map(type_arguments).collect();
        let is_defined = matches!(&segments[..], [name] if self.items.contains_key(name));
        if let Some(imported) = segments.first().and_then(|first| self.imports.get(first)).filter(|_| !is_defined) {
            segments.splice(..1, imported.iter().cloned());
        }
        let (root, name) = match &segments[..] {
            [] => return json!({}),
            [name] => ("", name),
            [root, .., name] => (root.as_str(), name),
        };
        if let Some(item) = self.items.get(name).filter(|_| ["", "crate", "self"].contains(&root)).cloned() {
            return self.of_definition(item, &arguments, false);
        }
        match self.standard.get(name).filter(|_| known::is_standard(root)).cloned() {
            Some(item) => self.of_definition(item, &arguments, true),
            None => self.of_known(root, name, &arguments),
        }
    }

    /// Returns the reference to the component of `item` with these type `arguments`.
    fn of_definition(&mut self, mut item: Item, arguments: &[&Type], is_standard: bool) -> Value {
        let Some((ident, generics)) = header(&item) else { return json!({}) };
        let given = |(at, parameter): (usize, &syn::TypeParam)| {
            let argument = arguments.get(at).copied().or(parameter.default.as_ref().map(|(_, ty)| ty))?;
            Some((parameter.ident.to_string(), argument.clone()))
        };
        let bound: Vec<(String, Type)> = generics.type_params().enumerate().filter_map(given).collect();
        let (own, types) = (ident.to_string(), bound.iter().map(|(_, ty)| ty).collect::<Vec<_>>());
        let text = quote::quote!(#is_standard #ident<#(#types),*>).to_string();
        if let Some(name) = self.components.get(&text) {
            self.open.iter_mut().for_each(|(open, is_recursive)| *is_recursive |= open == name);
            return reference(name);
        }
        let is_large = text.len() > INSTANCE_BYTES_MAX || bracket_depth(&text) > INSTANCE_DEPTH_MAX;
        if is_large || self.open.len() >= DEPTH_MAX || self.invented.len() > INSTANCES_MAX {
            return json!({});
        }
        let name = match types.iter().map(|ty| label(ty)).collect::<Vec<_>>().join("And") {
            labels if !labels.is_empty() => self.invent(&format!("{own}Of{labels}")),
            _ if is_standard || !own.is_ascii() => self.invent(&own),
            _ => own,
        };
        self.components.insert(text, name.clone());
        let itself = syn::parse_quote!(#ident<#(#types),*>);
        let itself = (!is_standard).then(|| ("Self".to_string(), itself));
        Substitution(bound.iter().cloned().chain(itself).collect()).visit_item_mut(&mut item);
        self.open.push((name.clone(), false));
        let mut schema = self.of_item(&name, &item);
        if let Some((_, true)) = self.open.pop() {
            self.hoist_variants(&mut schema);
        }
        self.found.insert(name.clone(), schema);
        reference(&name)
    }

    /// Makes a component of each variant of a recursive enum. Generators resolve a cycle only through a named object.
    fn hoist_variants(&mut self, schema: &mut Value) {
        let unions = schema.as_object_mut().into_iter().flatten().filter(|(key, _)| key.ends_with("Of"));
        for variant in unions.filter_map(|(_, variants)| variants.as_array_mut()).flatten() {
            if let Some(name) = variant["title"].as_str().filter(|_| variant["type"] == "object").map(String::from) {
                self.found.insert(name.clone(), std::mem::replace(variant, reference(&name)));
            }
        }
    }

    /// Follows references to finished components.
    fn resolved(&self, schema: &Value) -> Value {
        let target = |schema: &Value| self.found.get(schema["$ref"].as_str()?.strip_prefix(COMPONENTS)?).cloned();
        std::iter::successors(Some(schema.clone()), target).take(DEPTH_MAX).last().unwrap_or_default()
    }
}

fn reference(name: &str) -> Value {
    json!({ "$ref": format!("{COMPONENTS}{name}") })
}

/// Returns the schema of a tuple. It also has `items`, for generators that do not know `prefixItems`.
fn tuple(items: Vec<Value>) -> Value {
    let common = items.first().filter(|first| items.iter().all(|item| item == *first)).cloned().unwrap_or(json!({}));
    json!({ "type": "array", "prefixItems": items, "items": common, "minItems": items.len(), "maxItems": items.len() })
}

/// Adds a doc comment to a schema.
fn described(mut schema: Value, docs: &str) -> Value {
    if !docs.is_empty() {
        schema["description"] = docs.into();
    }
    schema
}

/// Names a type argument within the name of a component, without the modules of its paths.
fn label(ty: &Type) -> String {
    match ty {
        Type::Tuple(tuple) if tuple.elems.is_empty() => "Unit".into(),
        Type::Tuple(tuple) => tuple.elems.iter().map(label).collect(),
        Type::Path(path) => {
            let last = path.path.segments.last().into_iter();
            last.flat_map(|last| [pascal_case(&last.ident)].into_iter().chain(type_arguments(last).map(label)))
                .collect()
        }
        other => pascal_case(other),
    }
}

/// Returns the deepest nesting of brackets in the text of a type.
fn bracket_depth(text: &str) -> usize {
    let depths = text.chars().scan(0_usize, |depth, letter| {
        *depth = (*depth + usize::from("<([".contains(letter))).saturating_sub(usize::from(">)]".contains(letter)));
        Some(*depth)
    });
    depths.max().unwrap_or(0)
}

/// Returns the name and the parameters of a type definition.
fn header(item: &Item) -> Option<(&Ident, &Generics)> {
    match item {
        Item::Struct(item) => Some((&item.ident, &item.generics)),
        Item::Enum(item) => Some((&item.ident, &item.generics)),
        Item::Type(item) => Some((&item.ident, &item.generics)),
        _ => None,
    }
}

fn add_imports(tree: &UseTree, prefix: &[String], imports: &mut BTreeMap<String, Vec<String>>) {
    let below = |ident: &Ident| [prefix, &[ident.to_string()]].concat();
    match tree {
        UseTree::Path(path) => add_imports(&path.tree, &below(&path.ident), imports),
        UseTree::Name(name) => drop(imports.insert(name.ident.to_string(), below(&name.ident))),
        UseTree::Rename(name) => drop(imports.insert(name.rename.to_string(), below(&name.ident))),
        UseTree::Group(group) => group.items.iter().for_each(|tree| add_imports(tree, prefix, imports)),
        UseTree::Glob(_) => {}
    }
}

/// Replaces type parameters by their arguments.
struct Substitution(BTreeMap<String, Type>);

impl VisitMut for Substitution {
    fn visit_type_mut(&mut self, ty: &mut Type) {
        let name = if let Type::Path(path) = &*ty { path.path.get_ident() } else { None };
        match name.and_then(|name| self.0.get(&name.to_string())) {
            Some(argument) => *ty = argument.clone(),
            None => visit_mut::visit_type_mut(self, ty),
        }
    }
}
