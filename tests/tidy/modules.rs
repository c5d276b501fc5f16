//! The modules of `ir`, of the analyses and of the runtime use one another in one direction.

use super::{root, sources};
use std::collections::{BTreeMap, BTreeSet};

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
/// What the crate exports by its name alone, and the module that it is of.
const EXPORTED_BY_IR: [(&str, &str); 7] = [
    ("canonicalize", "text"),
    ("parse", "text"),
    ("infer", "check"),
    ("infer_whole", "check"),
    ("check", "check"),
    ("read", "reading"),
    ("Reading", "reading"),
];

/// The names that `text` takes from its own crate: those behind `crate::`, also of lists, each with what it begins with.
fn taken_from_the_crate(text: &str) -> BTreeSet<String> {
    let is_code = |line: &&str| !line.trim_start().starts_with("//");
    let code: String = text.lines().filter(is_code).flat_map(|line| [line, "\n"]).collect();
    let mut names = BTreeSet::new();
    for taken in code.split("crate::").skip(1) {
        let (mut depth, mut name) = (0, String::new());
        for sign in taken.chars() {
            match sign {
                '{' => depth += 1,
                '}' => depth -= 1,
                _ if sign.is_alphanumeric() || sign == '_' => name.push(sign),
                _ => {}
            }
            if !(sign.is_alphanumeric() || sign == '_') {
                names.extend(Some(std::mem::take(&mut name)).filter(|name| !name.is_empty()));
                if depth == 0 {
                    break;
                }
            }
        }
    }
    names
}

/// Uses in `folder` that lead back to a module above; a use is a name behind `crate::`.
fn upward(folder: &str, modules: &[(&str, &[&str])], exported: &[(&str, &str)]) -> Vec<String> {
    let below = root().join(folder);
    let mut found = Vec::new();
    for (path, text) in sources(&below) {
        let inside = path.strip_prefix(&below).expect("it is below");
        let first = inside.components().next().map(|part| part.as_os_str().to_string_lossy().replace(".rs", ""));
        let module = first.expect("it has a name");
        let is_test =
            inside.components().any(|part| ["tests", "tests.rs"].iter().any(|name| part.as_os_str() == *name));
        if module == "lib" || is_test {
            continue;
        }
        let allowed = modules.iter().find(|(name, _)| *name == module).map_or(&[][..], |(_, allowed)| allowed);
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or(&text);
        // Paths that were promised before there was a better one.
        let code = code.replace("pub use crate::reading::{Reading, read};", "");
        for name in taken_from_the_crate(&code) {
            let of = exported.iter().find(|(exported, _)| *exported == name).map(|(_, module)| *module);
            let used = of.unwrap_or(&name);
            if modules.iter().any(|(known, _)| *known == used) && used != module && !allowed.contains(&used) {
                found.push(format!("{folder}/{}: {name}", inside.display()));
            }
        }
    }
    found
}

#[test]
fn modules_use_one_another_in_one_direction() {
    let found = upward("ir/src", &MODULES_OF_IR, &EXPORTED_BY_IR);
    assert!(found.is_empty(), "these lead back to a module that is above:\n{}", found.join("\n"));
}

/// The sources of the crates of the runtime.
const RUNTIME: [&str; 3] = ["runtime/src", "runtime/base/src", "runtime/client/src"];

/// Returns the top-level modules of a crate, each with those that its code uses. Exported names count for their modules.
fn imports_of(folder: &str) -> BTreeMap<String, BTreeSet<String>> {
    let below = root().join(folder);
    let lib = std::fs::read_to_string(below.join("lib.rs")).expect("the runtime is a library");
    let mut exported = BTreeMap::new();
    for (module, names) in lib.split("\npub use ").skip(1).filter_map(|rest| rest.split(';').next()?.split_once("::")) {
        exported.extend(taken_from_the_crate(&format!("crate::{names};")).into_iter().map(|name| (name, module)));
    }
    let mut imports: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for (path, text) in sources(&below) {
        let inside = path.strip_prefix(&below).expect("it is below").with_extension("");
        if inside.iter().all(|part| part != "tests") {
            let module = inside.iter().next().expect("it has a name").to_string_lossy();
            let names = taken_from_the_crate(text.split("#[cfg(test)]\nmod tests {").next().unwrap_or(&text));
            let used = names.into_iter().map(|name| exported.get(&name).map_or(name, ToString::to_string));
            imports.entry(module.to_string()).or_default().extend(used.filter(|used| *used != module));
        }
    }
    imports
}

/// The one exception is inherent: `Net` delivers to a `Node`, which sends through `Net`.
#[test]
fn the_runtime_has_no_import_cycle() {
    let mut imports = imports_of("runtime/src");
    assert!(imports.get_mut("node").is_some_and(|used| used.remove("net")));
    let of_node = imports.remove("node").unwrap_or_default();
    imports.get_mut("net").expect("it exists").extend(of_node);
    imports.get_mut("net").expect("it exists").remove("node");
    imports.insert("node".into(), ["net".to_string()].into());
    assert_acyclic(imports);
    assert_acyclic(imports_of("runtime/base/src"));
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
    let below = root().join("rewrites/src/analyses");
    let parent = std::fs::read_to_string(below.join("mod.rs")).expect("it exists");
    let mut exported = BTreeMap::new();
    for (module, names) in parent.lines().filter_map(|line| line.split_once("use ")?.1.split_once("::")) {
        exported.extend(names.split(|sign: char| !sign.is_alphanumeric() && sign != '_').map(|name| (name, module)));
    }
    exported.retain(|_, module| parent.contains(&format!("mod {module};")));
    let mut imports: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for (path, text) in sources(&below) {
        let inside = path.strip_prefix(&below).expect("it is below");
        if USERS_OF_ENCODED.iter().any(|user| inside.as_os_str() == *user) || inside.ends_with("tests.rs") {
            continue;
        }
        let module = inside.iter().next().expect("it has a name").to_string_lossy().replace(".rs", "");
        let depth = inside.iter().count() - usize::from(inside.ends_with("mod.rs"));
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or(&text);
        let names = taken_from_the_crate(
            &code.replace("crate::analyses::", "crate::").replace(&"super::".repeat(depth), "crate::"),
        );
        let used = names.iter().map(|name| exported.get(name.as_str()).map_or(name.clone(), ToString::to_string));
        let used = BTreeSet::from_iter(used.filter(|used| *used != module));
        assert!(
            !used.contains("Encoded") && !used.contains("stages"),
            "{} must get its inputs as arguments",
            inside.display()
        );
        imports.entry(module).or_default().extend(used);
    }
    assert!(imports["barrier"].contains("observed"), "the imports were not read: {imports:#?}");
    assert_acyclic(imports);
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
    let mut files = [sources(&root().join("runtime")), sources(&root().join("deploy"))].concat();
    let mut covered = BTreeSet::new();
    for (path, text) in files.iter().filter(|(_, text)| text.contains("assert_syncs_are_needed(")) {
        let included = text.split("include_str!(\"").skip(1).filter_map(|rest| rest.split('"').next());
        covered.extend(included.filter_map(|name| path.with_file_name(name).canonicalize().ok()));
    }
    let interface = root().join("runtime/base/src/disk");
    files.retain(|(path, _)| {
        let is_exempt = path.with_extension("").starts_with(&interface) || path.ends_with("tests.rs");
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
