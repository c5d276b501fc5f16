//! The layers of the binary: its modules have no cycles at any level, and `src/cmd` holds only commands.
//!
//! The tests follow the `mod` declarations from `src/main.rs`, and resolve every path in the code. Unit tests are exempt.

use super::modules::assert_acyclic;
use super::{root, sources};
use proc_macro2::{Delimiter, Spacing, TokenStream, TokenTree};
use std::collections::{BTreeMap, BTreeSet};

/// The top-level modules, each with those that it may use. Only `cli` and `main.rs` may use commands.
const LAYERS: [(&str, &[&str]); 13] = [
    ("text", &[]),
    ("problem", &[]),
    ("args", &[]),
    ("report", &[]),
    ("ui", &["args", "problem", "report", "text"]),
    ("input", &["problem", "text", "ui"]),
    ("output", &["problem", "text", "ui"]),
    ("build", &["args", "problem", "text", "ui", "input", "output"]),
    ("simulation", &["problem", "text", "ui", "input", "build"]),
    ("planning", &["args", "problem", "report", "text", "ui", "input", "build", "simulation"]),
    ("service", &["args", "problem", "report", "text", "ui", "input", "build", "planning"]),
    (
        "cmd",
        &["args", "problem", "report", "text", "ui", "input", "output", "build", "simulation", "planning", "service"],
    ),
    ("cli", &["args", "problem", "ui", "cmd"]),
];

/// The commands that run another command, or its part inside a pod. All other shared code belongs to a lower layer.
const WRAPPERS: [[&str; 2]; 4] = [["generate", "plan"], ["tune", "bench"], ["pod", "admin"], ["pod", "deploy"]];

/// The segments of a path.
type Segments = Vec<String>;

/// The paths in the code of one module, as they are written.
#[derive(Default)]
struct Module {
    paths: Vec<Segments>,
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
                assert!(last != "*", "name the items of `{}`, so that their modules are known", path.join("::"));
                let alias = tokens.next_if(|it| it.to_string() == "as").and_then(|_| tokens.next());
                self.imports.insert(alias.map_or(last.clone(), |it| it.to_string()), path.clone());
            }
            self.paths.push(path);
        }
    }
}

/// Reads the modules of the binary, by their paths from its root.
fn modules() -> BTreeMap<Segments, Module> {
    let (mut modules, mut open) = (BTreeMap::new(), vec![Segments::new()]);
    while let Some(name) = open.pop() {
        let base = root().join("src").join(name.join("/"));
        let files = if name.is_empty() {
            vec![base.join("main.rs")]
        } else {
            vec![base.with_extension("rs"), base.join("mod.rs")]
        };
        let text = files.iter().find_map(|file| std::fs::read_to_string(file).ok()).expect("the module has a file");
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or(&text);
        for item in syn::parse_file(code).expect("it is Rust").items {
            if let syn::Item::Mod(child) = item
                && child.ident != "tests"
            {
                open.push([name.clone(), vec![child.ident.to_string()]].concat());
            }
        }
        let mut module = Module::default();
        module.scan(code.parse().expect("it is Rust"), &[], false);
        modules.insert(name, module);
    }
    modules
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
fn uses() -> BTreeSet<(Segments, Segments)> {
    let (modules, mut uses) = (modules(), BTreeSet::new());
    for (name, module) in &modules {
        let used = module.paths.iter().flat_map(|path| resolve(&modules, name.clone(), path));
        uses.extend(used.map(|used| (name.clone(), used)));
    }
    uses
}

#[test]
fn layers_use_only_lower_layers() {
    let mut found = Vec::new();
    for (user, used) in uses() {
        let (Some(upper), Some(lower)) = (user.first(), used.first()) else { continue };
        let (_, allowed) =
            LAYERS.iter().find(|(name, _)| name == upper).unwrap_or_else(|| panic!("`{upper}` is not in LAYERS"));
        if upper != lower && !allowed.contains(&lower.as_str()) {
            found.push(format!("{} uses {}", user.join("::"), used.join("::")));
        }
    }
    assert!(found.is_empty(), "move the shared items to a lower layer:\n{}", found.join("\n"));
}

/// A module counts together with all modules inside it. It may use the items of its parent, and its parent may use it.
#[test]
fn the_children_of_no_module_form_a_cycle() {
    let mut siblings: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for (user, used) in uses() {
        if let Some(level) = user.iter().zip(&used).position(|(one, other)| one != other) {
            siblings.entry(user[..=level].join("::")).or_default().insert(used[..=level].join("::"));
        }
    }
    let through_export = siblings["cmd::bench::measured"].contains("cmd::bench::cell");
    assert!(through_export, "the imports were not read: {siblings:#?}");
    assert_acyclic(siblings);
}

#[test]
fn cmd_holds_only_commands() {
    let dispatcher = std::fs::read_to_string(root().join("src/cli/verbs.rs")).expect("it exists");
    let (_, list) = dispatcher.split_once("\nverbs! {").expect("it lists the commands");
    let commands: Vec<&str> = list.lines().filter_map(|line| Some(line.split_once(':')?.0.trim())).collect();
    let cmd = root().join("src/cmd");
    for (path, _) in sources(&cmd).into_iter().filter(|(path, _)| *path != cmd.join("mod.rs")) {
        let is_command = commands.iter().any(|name| path.with_extension("").starts_with(cmd.join(name)));
        assert!(is_command, "{} belongs to no command: move it to a lower layer", path.display());
    }
}

#[test]
fn commands_share_code_only_through_lower_layers() {
    let command = |module: &Segments| module.get(1).filter(|_| module[0] == "cmd").cloned();
    let pairs = uses().into_iter().filter_map(|(user, used)| Some([command(&user)?, command(&used)?]));
    let found: BTreeSet<[String; 2]> = pairs.filter(|[user, used]| user != used).collect();
    assert_eq!(found, WRAPPERS.map(|pair| pair.map(String::from)).into(), "these commands use other commands");
}
