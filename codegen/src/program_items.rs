//! The Rust items of a program, and the names that they define.

use crate::stored_names::path_of_type;
use crate::types::{SCALARS, arguments};
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::Program;
use suki_ir::check::Vocabulary;
use suki_ir::membership::RuntimeNames;
pub(crate) use suki_ir::state::items;
use syn::visit_mut::{self, VisitMut};

/// The types that need no import, either in a program or in generated code.
const PRELUDE: [&str; 8] = ["Option", "Result", "Vec", "String", "Box", "str", "MemberId", "ClientId"];
/// The further types that need no import in a program.
const LATTICES: [&str; 6] = ["Max", "Min", "SetUnion", "MapUnion", "Pair", "Lww"];
/// The crates that every generated crate can name.
const CRATES: [&str; 4] = ["std", "core", "suki_runtime", "messages"];

/// The names that a program defines or imports.
pub(crate) struct Declared {
    /// Types that can be named without a path.
    pub names: BTreeSet<String>,
    /// The program's own types and locations, each with the number of its type parameters.
    own: BTreeMap<String, usize>,
    imports: BTreeSet<String>,
    /// Types that derive `Copy`.
    pub copies: BTreeSet<String>,
    /// The names of the runtime's membership types, if the program uses them.
    pub runtime: Option<RuntimeNames>,
}

impl Declared {
    pub fn of(program: &Program) -> Self {
        let mut own = BTreeMap::from_iter(program.locations.iter().map(|location| (location.name.clone(), 0)));
        let (mut imports, mut copies) = (BTreeSet::new(), BTreeSet::new());
        for item in items(program) {
            let (ident, attributes, generics) = match &item {
                syn::Item::Struct(item) => (&item.ident, &item.attrs, &item.generics),
                syn::Item::Enum(item) => (&item.ident, &item.attrs, &item.generics),
                syn::Item::Type(item) => (&item.ident, &item.attrs, &item.generics),
                syn::Item::Use(item) => {
                    imported(&item.tree, &mut imports);
                    continue;
                }
                _ => continue,
            };
            own.insert(ident.to_string(), generics.type_params().count());
            if derives(attributes).iter().any(|(name, _)| name == "Copy") {
                copies.insert(ident.to_string());
            }
        }
        let mut names = BTreeSet::from_iter(own.keys().chain(&imports).cloned());
        names.extend(PRELUDE.into_iter().chain(LATTICES).map(String::from));
        let runtime = Vocabulary::of(program).runtime_names();
        names.extend(runtime.into_iter().flat_map(RuntimeNames::types).map(|(_, name)| name.to_string()));
        copies.extend(runtime.map(|names| names.incarnation.to_string()));
        Self { names, own, imports, copies, runtime }
    }

    /// Returns whether the program defines a type or a location with this name.
    pub fn is_own(&self, name: &str) -> bool {
        self.own.contains_key(name)
    }

    /// Converts a type of the program to one that generated code can use without importing the program's items.
    pub fn qualified(&self, mut ty: syn::Type) -> syn::Type {
        Qualify(self).visit_type_mut(&mut ty);
        ty
    }
}

struct Qualify<'a>(&'a Declared);

impl VisitMut for Qualify<'_> {
    fn visit_qself_mut(&mut self, qself: &mut syn::QSelf) {
        visit_mut::visit_qself_mut(self, qself);
        // The path of the trait is about to get one more segment.
        qself.position += usize::from(qself.position > 0);
    }

    fn visit_path_mut(&mut self, path: &mut syn::Path) {
        visit_mut::visit_path_mut(self, path);
        let Some(first) = path.segments.first().filter(|_| path.leading_colon.is_none()) else { return };
        let (name, Declared { own, imports, .. }) = (first.ident.to_string(), self.0);
        let is_standard = match path.segments.len() {
            // Inference also finds types that the text does not name, such as the `Option` of `Some(1)`.
            1 if PRELUDE.contains(&name.as_str()) || SCALARS.contains(&name.as_str()) => {
                own.get(&name) != Some(&arguments(first).count()) && !imports.contains(&name)
            }
            1 => false,
            _ => CRATES.contains(&name.as_str()),
        };
        if path.get_ident().is_some() && own.contains_key(&name) {
            *path = syn::parse_str(&path_of_type(&name)).expect("it is a path");
        } else if !is_standard {
            *path = syn::parse_quote!(::messages::#path);
        }
    }
}

/// Returns the paths in an item's `#[derive(..)]` attributes with their last segments, in the order of those.
pub(crate) fn derives(attributes: &[syn::Attribute]) -> Vec<(String, syn::Path)> {
    let mut found = Vec::new();
    for attribute in attributes.iter().filter(|attribute| attribute.path().is_ident("derive")) {
        // Invalid derives are reported by rustc.
        let _ = attribute.parse_nested_meta(|meta| {
            found.extend(meta.path.segments.last().map(|last| (last.ident.to_string(), meta.path.clone())));
            Ok(())
        });
    }
    found.sort_by(|(one, _), (other, _)| one.cmp(other));
    found
}

fn imported(tree: &syn::UseTree, names: &mut BTreeSet<String>) {
    match tree {
        syn::UseTree::Path(path) => imported(&path.tree, names),
        syn::UseTree::Group(group) => group.items.iter().for_each(|item| imported(item, names)),
        syn::UseTree::Name(name) => {
            names.insert(name.ident.to_string());
        }
        syn::UseTree::Rename(rename) => {
            names.insert(rename.rename.to_string());
        }
        syn::UseTree::Glob(_) => {}
    }
}
