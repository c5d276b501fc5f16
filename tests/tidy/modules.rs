//! The modules of `ir`, of the analyses and of the runtime use one another in one direction.

use super::imports::{Segments, assert_acyclic, module_name, modules, uses};
use super::{root, sources};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// The modules of `ir`, and which of the others each may use. All other files there are the program as data, and use none.
const MODULES_OF_IR: [(&str, &[&str]); 17] = [
    ("text", &[]),
    ("json", &["text"]),
    // Messages quote expressions as they are printed.
    ("check", &["text", "locks", "unique_ids"]),
    ("delivery", &[]),
    ("locks", &["text"]),
    ("dataflow", &["check", "delivery"]),
    ("machines", &["dataflow"]),
    ("placed", &["machines"]),
    ("state", &["text"]),
    ("unique_ids", &["state"]),
    ("omitted", &["check", "state"]),
    ("blocks", &["check"]),
    ("projection", &["check"]),
    ("sharding", &["text", "check", "unique_ids"]),
    ("reading", &["text", "check", "sharding"]),
    ("view", &["text", "check"]),
    ("compare", &["text", "check", "view"]),
];

#[test]
fn modules_use_one_another_in_one_direction() {
    let mut found = Vec::new();
    for (user, used) in uses("ir/src") {
        let (Some(upper), Some(lower)) = (user.first(), used.first()) else { continue };
        let allowed =
            |module: &str| MODULES_OF_IR.iter().find(|(name, _)| *name == module).map(|(_, allowed)| *allowed);
        // `parse` returns a program with its shards expanded, which needs the checks.
        let expands_shards = user == ["text"] && used == ["reading"];
        let is_allowed =
            upper == lower || expands_shards || allowed(upper).unwrap_or_default().contains(&lower.as_str());
        if allowed(lower).is_some() && !is_allowed {
            found.push(format!("{} uses {}", user.join("::"), used.join("::")));
        }
    }
    assert!(found.is_empty(), "these lead back to a module that is above:\n{}", found.join("\n"));
}

/// The sources of the crates of the runtime.
const RUNTIME: [&str; 3] = ["runtime/src", "runtime/base/src", "runtime/client/src"];

/// Returns the modules directly inside `parent`, each with the others that it uses.
fn imports_within(parent: &[&str], uses: BTreeSet<(Segments, Segments)>) -> BTreeMap<String, BTreeSet<String>> {
    let child = |module: &Segments| module.get(parent.len()).filter(|_| module[..parent.len()] == *parent).cloned();
    let pairs = uses.iter().filter_map(|(user, used)| child(user).zip(child(used)));
    let mut imports: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for (user, used) in pairs.filter(|(user, used)| user != used) {
        imports.entry(user).or_default().insert(used);
    }
    imports
}

/// The one exception is inherent: `Net` delivers to a `Node`, which sends through `Net`.
#[test]
fn the_runtime_has_no_import_cycle() {
    let mut imports = imports_within(&[], uses("runtime/src"));
    assert!(imports.get_mut("node").is_some_and(|used| used.remove("net")));
    let of_node = imports.remove("node").unwrap_or_default();
    imports.get_mut("net").expect("it exists").extend(of_node);
    imports.get_mut("net").expect("it exists").remove("node");
    imports.insert("node".into(), ["net".to_string()].into());
    assert_acyclic(imports);
    assert_acyclic(imports_within(&[], uses("runtime/base/src")));
}

/// The files of `rewrites/src/analyses` that define `Encoded`, fill it, or work on the finished e-graph. All others are analyses.
const USERS_OF_ENCODED: [&str; 11] = [
    "mod.rs",
    "stages.rs",
    "queries.rs",
    "demands.rs",
    "encode/mod.rs",
    "combiner/alternatives.rs",
    "epochs/classes.rs",
    "ticks/mod.rs",
    "siblings/choices.rs",
    "space.rs",
    "spread.rs",
];

/// An analysis that got `Encoded` could read the result of any other. Without it, its imports show all of its inputs.
#[test]
fn the_analyses_have_no_cycle() {
    let exempt = USERS_OF_ENCODED.map(|file| module_name(&Path::new("analyses").join(file)));
    let is_analysis = |name: &Segments| name.first().is_some_and(|first| first == "analyses") && !exempt.contains(name);
    for (name, module) in modules("rewrites/src").iter().filter(|(name, _)| is_analysis(name)) {
        let takes_all = module.paths.iter().flatten().any(|segment| segment == "Encoded");
        assert!(!takes_all, "{} must get its inputs as arguments", name.join("::"));
    }
    let mut uses = uses("rewrites/src");
    uses.retain(|(user, _)| is_analysis(user));
    let imports = imports_within(&["analyses"], uses);
    for (name, used) in &imports {
        assert!(!used.contains("stages"), "{name} must get its inputs as arguments");
    }
    assert!(imports["barrier"].contains("observed"), "the imports were not read: {imports:#?}");
    assert_acyclic(imports);
}

/// A part of the network gets the parts below it as arguments, so its signatures show what it can change.
#[test]
fn the_parts_of_the_network_know_only_those_below() {
    let parts = [
        ("context", "Context"),
        ("peers", "Peers"),
        ("clients", "Clients"),
        ("members", "Members"),
        ("detour", "Detour"),
        ("", "Net"),
    ];
    let below = root().join("runtime/src/net");
    for (path, text) in sources(&below).into_iter().filter(|(path, _)| !path.ends_with("tests.rs")) {
        let is_in = |(part, _): &(&str, &str)| path.with_extension("").starts_with(below.join(part));
        let level = parts.iter().position(is_in).expect("the last part has all other files");
        let code =
            text.lines().take_while(|line| *line != "mod tests {").filter(|line| !line.trim_start().starts_with("//"));
        let words: BTreeSet<&str> = code.flat_map(|line| line.split(|sign: char| !sign.is_alphanumeric())).collect();
        for (_, above) in &parts[level + 1..] {
            assert!(!words.contains(above), "{} uses {above}", path.display());
        }
    }
}

#[test]
fn the_runtime_has_one_turn_sequence() {
    let mut files = sources(&root().join("runtime/src"));
    files.retain(|(path, _)| !path.ends_with("src/turn.rs"));
    super::forbid(&files, &["node.turn("], "only `turn::step` calls `Node::turn`");
}

#[test]
fn only_the_disk_interface_syncs_and_renames() {
    let crates = [RUNTIME, ["runtime/supervisor/src", "runtime/connectors/src", "runtime/gateway/src"]].concat();
    let mut files: Vec<_> = crates.iter().flat_map(|folder| sources(&root().join(folder))).collect();
    files.retain(|(path, _)| !["src/disk.rs", "disk/file.rs", "tests.rs"].iter().any(|end| path.ends_with(end)));
    let calls = ["sync_all", "sync_data", "fsync(", "fdatasync(", "syncfs(", "fs::rename"];
    super::forbid(&files, &calls, "use `suki_runtime::disk`, so that crash tests see the operation");
}

/// A limit on lines alone would split files without splitting their state.
#[test]
fn no_type_of_the_runtime_spreads_over_many_files() {
    let crates = RUNTIME.map(|folder| root().join(folder));
    let mut files_of: BTreeMap<(String, String), BTreeSet<_>> = BTreeMap::new();
    for (path, text) in crates.iter().flat_map(|below| sources(below)) {
        let inside =
            crates.iter().find_map(|below| path.strip_prefix(below).ok()).expect("it is below").with_extension("");
        let module = inside.iter().next().expect("it has a name").to_string_lossy().into_owned();
        let items = syn::parse_file(&text).map_or(Vec::new(), |file| file.items);
        for item in items.into_iter().filter(|_| inside.iter().all(|part| part != "tests")) {
            if let syn::Item::Impl(syn::ItemImpl { trait_: None, self_ty, .. }) = item
                && let syn::Type::Path(ty) = *self_ty
                && let Some(name) = ty.path.segments.last()
            {
                files_of.entry((module.clone(), name.ident.to_string())).or_default().insert(inside.clone());
            }
        }
    }
    // `Net` is the interface of generated code to all parts of the network.
    files_of.retain(|(_, name), files| files.len() > if name == "Net" { 11 } else { 8 });
    assert!(files_of.is_empty(), "move a part of the state of these types into a type of its own: {files_of:#?}");
}

/// `assert_syncs_are_needed` omits each sync of the files that it gets, so it must get all files that sync.
#[test]
fn crash_tests_cover_every_file_that_syncs() {
    let mut files = sources(&root().join("runtime"));
    let mut covered = BTreeSet::new();
    for (path, text) in files.iter().filter(|(_, text)| text.contains("assert_syncs_are_needed(")) {
        let included = text.split("include_str!(\"").skip(1).filter_map(|rest| rest.split('"').next());
        covered.extend(included.filter_map(|name| path.with_file_name(name).canonicalize().ok()));
    }
    let interface = root().join("runtime/base/src/disk");
    files.retain(|(path, _)| {
        // These write with `tar` and `std::fs`, which the simulated disk does not see, and then sync the whole file system.
        let copies_trees =
            ["deploy/src/archive.rs", "supervisor/src/migration/files.rs"].iter().any(|it| path.ends_with(it));
        let is_exempt = path.with_extension("").starts_with(&interface) || path.ends_with("tests.rs") || copies_trees;
        !is_exempt && !covered.contains(&path.canonicalize().expect("it was read"))
    });
    let calls = [
        ".sync_contents(",
        ".sync_with_metadata(",
        "sync_directory(",
        "sync_name(",
        "sync_path(",
        "sync_ancestors(",
        "sync_file_system(",
        "disk::replace",
    ];
    super::forbid(&files, &calls, "pass these files to `assert_syncs_are_needed`");
}
