//! The Rust items of a program, and the names that they define.

use std::collections::BTreeSet;
pub(crate) use suki_calls::items;
use suki_ir::Program;
use suki_ir::check::Vocabulary;
use suki_ir::membership::RuntimeNames;

/// Names that need no import.
const PRELUDE: &[&str] = &[
    "Option", "Result", "Vec", "String", "Box", "str", "MemberId", "ClientId", "Max", "Min", "SetUnion", "MapUnion",
    "Pair", "Lww",
];

/// The names that a program defines or imports.
pub(crate) struct Declared {
    /// Types that can be named without a path.
    pub names: BTreeSet<String>,
    /// The names of the program's own items and locations.
    pub own: BTreeSet<String>,
    /// The names of its functions.
    pub functions: BTreeSet<String>,
    /// Types that derive `Copy`.
    pub copies: BTreeSet<String>,
    /// The names of the runtime's membership types, if the program uses them.
    pub runtime: Option<RuntimeNames>,
}

impl Declared {
    pub fn of(program: &Program) -> Self {
        let mut names: BTreeSet<String> = PRELUDE.iter().map(ToString::to_string).collect();
        let mut own: BTreeSet<String> = program.locations.iter().map(|location| location.name.clone()).collect();
        let (mut functions, mut copies) = (BTreeSet::new(), BTreeSet::new());
        for item in items(program) {
            let (ident, attributes) = match &item {
                syn::Item::Struct(item) => (&item.ident, &item.attrs),
                syn::Item::Enum(item) => (&item.ident, &item.attrs),
                syn::Item::Type(item) => (&item.ident, &item.attrs),
                syn::Item::Use(item) => {
                    imported(&item.tree, &mut names);
                    continue;
                }
                syn::Item::Fn(item) => {
                    functions.insert(item.sig.ident.to_string());
                    continue;
                }
                _ => continue,
            };
            own.insert(ident.to_string());
            if derives(attributes).iter().any(|(name, _)| name == "Copy") {
                copies.insert(ident.to_string());
            }
        }
        names.extend(own.iter().cloned());
        let runtime = Vocabulary::of(program).runtime_names();
        names.extend(runtime.into_iter().flat_map(RuntimeNames::types).map(|(_, name)| name.to_string()));
        copies.extend(runtime.map(|names| names.incarnation.to_string()));
        Self { names, own, functions, copies, runtime }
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
