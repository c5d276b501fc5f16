//! Name resolution: the item, if any, that a path certainly refers to.

use crate::lower::{is_harmless, name};
use proc_macro2::{TokenStream, TokenTree};
use rustc_hash::{FxHashMap, FxHashSet};

/// Crates whose items the subset knows by their last name.
const STANDARD: [&str; 4] = ["std", "core", "alloc", "suki_runtime"];
/// Modules of these crates that hold the known items.
const MODULES: &str =
    "boxed btree_map btree_set cmp collections default hash_map hash_set mem option primitive string vec vec_deque";
/// Imports and aliases that one path may pass through.
const STEPS_MAX: usize = 16;

/// The meaning of a path, spelled with `::`.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Resolved {
    /// An item of the program, such as `Event::Put`.
    Own(String),
    /// An item of the standard library or the runtime without its modules, such as `BTreeMap::new`.
    Std(String),
    /// Anything else.
    Other,
}

/// The names that the items of a program declare and import.
#[derive(Debug, Default)]
pub(crate) struct Names {
    own: FxHashSet<String>,
    /// The functions among them.
    functions: FxHashSet<String>,
    imports: FxHashMap<String, Vec<String>>,
    /// Crates, and names whose declaration has an attribute such as `cfg` or occurs twice.
    other: FxHashSet<String>,
    /// The modules and enums of `use ..::*`.
    globs: Vec<Vec<String>>,
    /// Whether a glob import may hide the prelude.
    is_open: bool,
    /// Names that also end a path to another type. The types of streams keep only the last segment of a path.
    ambiguous: FxHashSet<String>,
}

impl Names {
    /// Reads the names of `items`. `texts` are all pieces of Rust in the program.
    pub fn of(items: &[&syn::Item], texts: &[TokenStream]) -> Self {
        let mut names = Self::default();
        items.iter().for_each(|item| names.declare(item));
        for glob in names.globs.clone() {
            let variants = items.iter().find_map(|item| match item {
                syn::Item::Enum(item) if glob == [name(&item.ident)] => Some(&item.variants),
                _ => None,
            });
            for variant in variants.into_iter().flatten().map(|variant| name(&variant.ident)) {
                names.import(variant.clone(), [glob.as_slice(), &[variant]].concat());
            }
            names.is_open |= variants.is_none() && !glob.first().is_some_and(|root| STANDARD.contains(&root.as_str()));
        }
        names
            .other
            .extend(names.own.iter().filter(|own| names.imports.contains_key(*own)).cloned().collect::<Vec<_>>());
        for path in names.imports.values().cloned().collect::<Vec<_>>() {
            names.note_path(&path);
        }
        texts.iter().for_each(|text| names.note_paths(text.clone()));
        names
    }

    /// Assumes that nothing hides the prelude.
    pub fn closed(self) -> Self {
        Self { is_open: false, ..self }
    }

    fn declare(&mut self, item: &syn::Item) {
        let (ident, attributes) = match item {
            syn::Item::Const(item) => (&item.ident, &item.attrs),
            syn::Item::Enum(item) => (&item.ident, &item.attrs),
            syn::Item::Fn(item) => (&item.sig.ident, &item.attrs),
            syn::Item::Struct(item) => (&item.ident, &item.attrs),
            syn::Item::Type(item) => (&item.ident, &item.attrs),
            syn::Item::Use(item) => return self.read_use(&item.tree, &[], item.attrs.iter().all(is_harmless)),
            syn::Item::ExternCrate(item) => {
                self.other.insert(name(item.rename.as_ref().map_or(&item.ident, |(_, rename)| rename)));
                return;
            }
            syn::Item::Impl(_) => return,
            _ => return self.is_open = true,
        };
        self.functions.extend(matches!(item, syn::Item::Fn(_)).then(|| name(ident)));
        if !self.own.insert(name(ident)) || !attributes.iter().all(is_harmless) {
            self.other.insert(name(ident));
        }
    }

    fn read_use(&mut self, tree: &syn::UseTree, before: &[String], is_certain: bool) {
        let within =
            |ident: &syn::Ident| if ident == "self" { before.to_vec() } else { [before, &[name(ident)]].concat() };
        let (local, path) = match tree {
            syn::UseTree::Path(path) => return self.read_use(&path.tree, &within(&path.ident), is_certain),
            syn::UseTree::Group(group) => {
                return group.items.iter().for_each(|tree| self.read_use(tree, before, is_certain));
            }
            syn::UseTree::Glob(_) => {
                self.is_open |= !is_certain;
                return self.globs.push(before.to_vec());
            }
            syn::UseTree::Name(last) => (within(&last.ident).pop().unwrap_or_default(), within(&last.ident)),
            syn::UseTree::Rename(last) => (name(&last.rename), within(&last.ident)),
        };
        self.other.extend((!is_certain).then(|| local.clone()));
        self.import(local, path);
    }

    fn import(&mut self, local: String, path: Vec<String>) {
        if self.imports.insert(local.clone(), path.clone()).is_some_and(|known| known != path) {
            self.other.insert(local);
        }
    }

    fn note_paths(&mut self, tokens: TokenStream) {
        let (mut path, mut colons) = (Vec::new(), 0);
        for token in tokens {
            match token {
                TokenTree::Punct(sign) if sign.as_char() == ':' => colons += 1,
                TokenTree::Ident(ident) if std::mem::take(&mut colons) == 2 && !path.is_empty() => {
                    path.push(name(&ident));
                    self.note_path(&path);
                }
                TokenTree::Ident(ident) => path = vec![name(&ident)],
                TokenTree::Group(group) => self.note_paths(group.stream()),
                TokenTree::Punct(_) | TokenTree::Literal(_) => (path, colons) = (Vec::new(), 0),
            }
        }
    }

    fn note_path(&mut self, path: &[String]) {
        let Some(last) = path.last() else { return };
        let is_ambiguous = match self.resolve(path) {
            Resolved::Own(_) => false,
            Resolved::Std(known) => known == *last && self.own.contains(last),
            // `Foreign::Variant` is no type, but `module::Type` is.
            Resolved::Other => path.len() > 1 && !path[path.len() - 2].starts_with(char::is_uppercase),
        };
        self.ambiguous.extend(is_ambiguous.then(|| last.clone()));
    }

    /// Resolves a path whose first segment is no local variable.
    pub fn resolve(&self, path: &[String]) -> Resolved {
        let mut path = path.to_vec();
        for _ in 0..STEPS_MAX {
            let Some((first, rest)) = path.split_first().filter(|(first, _)| !self.other.contains(*first)) else {
                break;
            };
            if let Some(imported) = self.imports.get(first) {
                path = [imported, rest].concat();
            } else if self.own.contains(first) {
                return Resolved::Own(path.join("::"));
            } else if STANDARD.contains(&first.as_str()) {
                let is_module = |segment: &&String| MODULES.split(' ').any(|module| module == *segment);
                return Resolved::Std(rest.iter().skip_while(is_module).cloned().collect::<Vec<_>>().join("::"));
            } else {
                let is_primitive = first.starts_with(char::is_lowercase)
                    && crate::types::Type::standard(first, Vec::new()) != crate::types::Type::Other;
                let is_prelude = !self.is_open && (rest.is_empty() || first.starts_with(char::is_uppercase));
                return if is_primitive || is_prelude { Resolved::Std(path.join("::")) } else { Resolved::Other };
            }
        }
        Resolved::Other
    }

    /// Resolves the name of a type as stream inference reports it: the last segment of its path, with aliases expanded.
    pub(crate) fn resolve_inferred(&self, name: &str) -> Resolved {
        if self.ambiguous.contains(name) { Resolved::Other } else { self.resolve(&[name.to_string()]) }
    }

    /// Returns whether `name!` is the macro of the standard library. Macros have a namespace of their own.
    pub(crate) fn is_standard_macro(&self, name: &str) -> bool {
        let is_standard = |path: &Vec<String>| path.len() == 2 && path[0] == "std" && path[1] == name;
        self.imports.get(name).is_none_or(is_standard)
    }

    /// Returns whether an item other than a function declares or imports a name.
    pub fn is_taken(&self, name: &str) -> bool {
        let is_own = self.own.contains(name) && !self.functions.contains(name);
        is_own || self.other.contains(name) || self.imports.contains_key(name)
    }

    /// Returns whether any item declares or imports a name.
    pub fn is_declared(&self, name: &str) -> bool {
        self.own.contains(name) || self.is_taken(name)
    }

    /// Returns whether `name` is a standard collection that the program has not imported.
    pub(crate) fn needs_path(&self, name: &str) -> bool {
        let has_glob = self.globs.iter().any(|glob| glob.last().is_some_and(|module| module == "collections"));
        ["BTreeMap", "BTreeSet", "VecDeque"].contains(&name) && !self.is_taken(name) && !has_glob
    }

    /// Returns whether a name in a pattern may be a constant or variant that is declared elsewhere.
    pub(crate) fn may_be_constant(&self, name: &str) -> bool {
        let from_crate = |path: &Vec<String>| path.first().is_some_and(|root| self.other.contains(root));
        name.starts_with(char::is_uppercase)
            || self.other.contains(name)
            || self.imports.get(name).is_some_and(from_crate)
    }
}
