//! Finds which modules of a crate use which, by resolving every path in its code. Unit tests are exempt.

use super::{root, sources};
use proc_macro2::{Delimiter, Spacing, TokenStream, TokenTree};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// The segments of a path.
pub type Segments = Vec<String>;

/// The paths in the code of one module, as they are written.
#[derive(Default)]
pub struct Module {
    pub paths: Vec<Segments>,
    /// The paths of its `use` declarations, by the names that they bind.
    imports: BTreeMap<String, Segments>,
}

impl Module {
    /// Records the paths in `tokens`, including those in macro calls. Within a grouped import, `prefix` precedes each of them.
    fn scan(&mut self, tokens: TokenStream, prefix: &[String], mut is_import: bool) {
        let mut tokens = tokens.into_iter().peekable();
        while let Some(token) = tokens.next() {
            let mut path = prefix.to_vec();
            match token {
                TokenTree::Ident(word) if word == "use" => is_import = true,
                // The paths in an inline module count for the file around it.
                TokenTree::Ident(word) if word == "mod" => {
                    let Some(TokenTree::Group(body)) = tokens.nth(1) else { continue };
                    let mut inner = Module::default();
                    inner.scan(body.stream(), &[], false);
                    let outer = |path: &Segments| path.strip_prefix(&["super".to_string()]).unwrap_or(path).to_vec();
                    self.paths.extend(inner.paths.iter().map(outer));
                    continue;
                }
                TokenTree::Ident(first) => path.extend((first != "self").then(|| first.to_string())),
                TokenTree::Group(group) => self.scan(group.stream(), &[], false),
                TokenTree::Punct(sign) if matches!(sign.as_char(), ';' | '<') => is_import = false,
                _ => continue,
            }
            let is_separator = |it: &TokenTree| matches!(it, TokenTree::Punct(it) if it.as_char() == ':' && it.spacing() == Spacing::Joint);
            while tokens.next_if(is_separator).is_some() {
                match tokens.nth(1) {
                    Some(TokenTree::Group(group)) if group.delimiter() == Delimiter::Brace => {
                        self.scan(group.stream(), &std::mem::take(&mut path), is_import);
                    }
                    segment => path.extend(segment.map(|it| it.to_string())),
                }
            }
            let Some(last) = path.last() else { continue };
            if is_import {
                let alias = tokens.next_if(|it| it.to_string() == "as").and_then(|_| tokens.next());
                self.imports.insert(alias.map_or(last.clone(), |it| it.to_string()), path.clone());
            }
            self.paths.push(path);
        }
    }
}

/// Reads the modules of the crate whose sources are in `folder`, by their paths from its root.
pub fn modules(folder: &str) -> BTreeMap<Segments, Module> {
    let (below, mut modules) = (root().join(folder), BTreeMap::new());
    for (path, text) in sources(&below) {
        let name = module_name(path.strip_prefix(&below).expect("it is below"));
        if name.iter().all(|segment| segment != "tests") {
            let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or(&text);
            let module: &mut Module = modules.entry(name).or_default();
            module.scan(code.parse().expect("it is Rust"), &[], false);
        }
    }
    // A file without a parent module is a template.
    let names: BTreeSet<Segments> = modules.keys().cloned().collect();
    modules.retain(|name, _| name.split_last().is_none_or(|(_, parent)| names.contains(parent)));
    modules
}

/// Returns the module in `file`, which is relative to the sources of its crate.
pub fn module_name(file: &Path) -> Segments {
    let mut name: Segments = file.with_extension("").iter().map(|part| part.to_string_lossy().into_owned()).collect();
    if file.ends_with("mod.rs") || name == ["lib"] || name == ["main"] {
        name.pop();
    }
    name
}

/// Returns the module to which `path` leads from the module `at`. If that one only imports the item, the modules behind it follow.
fn resolve(modules: &BTreeMap<Segments, Module>, mut at: Segments, path: &[String]) -> Vec<Segments> {
    for (position, segment) in path.iter().enumerate() {
        let child = [&at[..], std::slice::from_ref(segment)].concat();
        match segment.as_str() {
            "crate" => at.clear(),
            "super" => at.truncate(at.len() - 1),
            _ if modules.contains_key(&child) => at = child,
            _ => {
                let import = modules[&at].imports.get(segment).filter(|import| import[0] != *segment);
                let behind = import.map(|it| resolve(modules, at.clone(), &[it, &path[position + 1..]].concat()));
                return [vec![at], behind.unwrap_or_default()].concat();
            }
        }
    }
    vec![at]
}

/// Returns each pair of a module and a module that it uses.
pub fn uses(folder: &str) -> BTreeSet<(Segments, Segments)> {
    let (modules, mut uses) = (modules(folder), BTreeSet::new());
    for (name, module) in &modules {
        let used = module.paths.iter().flat_map(|path| resolve(&modules, name.clone(), path));
        uses.extend(used.map(|used| (name.clone(), used)));
    }
    uses
}

/// Fails if the modules, each given with those that it uses, form a cycle.
pub fn assert_acyclic(mut imports: BTreeMap<String, BTreeSet<String>>) {
    // A module is on no cycle if it uses none of the remaining ones, or if none of them uses it.
    loop {
        let before = imports.clone();
        imports.retain(|module, used| {
            used.retain(|name| before.contains_key(name));
            !used.is_empty() && before.values().any(|others| others.contains(module))
        });
        if imports == before {
            break;
        }
    }
    assert!(imports.is_empty(), "these modules import one another: {imports:#?}");
}
