//! The invariants of ARCHITECTURE.md, as far as the text of the sources shows them.

mod closure_text;
mod commands;
mod defaults;
mod documentation;
mod imports;
mod layers;
mod modules;
mod mutants;
mod operators;
mod packages;
mod protocols;
mod trusted;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// Lines of one source file.
const LINES_MAX: usize = 500;

/// Every crate, and which of ours it may depend on.
const ARROWS: [(&str, &[&str]); 27] = [
    ("ir/names", &[]),
    ("ir", &["suki-names"]),
    ("ir/certificate", &["suki-ir"]),
    ("ir/datalog", &["suki-ir"]),
    ("ir/subset", &["suki-ir"]),
    ("rewrites", &["suki-ir", "suki-certificate", "suki-subset"]),
    ("cost-model", &["suki-ir", "suki-subset"]),
    ("optimizer", &["suki-ir", "suki-rewrites", "suki-cost-model"]),
    ("verification", &["suki-ir", "suki-certificate", "suki-subset"]),
    (
        "optimizer/driver",
        &[
            "suki-ir",
            "suki-rewrites",
            "suki-cost-model",
            "suki-optimizer",
            "suki-verification",
            "suki-physical",
            "suki-subset",
        ],
    ),
    ("verification/semantics", &["suki-ir"]),
    ("codegen/calls", &["suki-ir"]),
    ("codegen/physical", &["suki-ir", "suki-names", "suki-calls"]),
    ("codegen", &["suki-ir", "suki-rewrites", "suki-subset", "suki-calls", "suki-physical", "suki-runtime-base"]),
    ("runtime/base", &[]),
    ("runtime/client", &["suki-runtime-base"]),
    ("runtime", &["suki-runtime-base", "suki-runtime-client"]),
    ("verification/simulator", &["suki-runtime"]),
    ("runtime/gateway", &["suki-runtime"]),
    ("runtime/connectors", &["suki-runtime"]),
    (
        "suki",
        &[
            "suki-macros",
            "suki-names",
            "suki-ir",
            "suki-calls",
            "suki-runtime",
            "suki-simulator",
            "suki-gateway",
            "suki-connectors",
            "suki-physical",
            "suki-supervisor",
        ],
    ),
    ("suki/macros", &["suki-names"]),
    ("suki/examples", &[]),
    ("runtime/supervisor", &["suki-physical", "suki-runtime-base"]),
    ("runtime/deploy", &["suki-supervisor", "suki-runtime-base", "suki-codegen", "suki-ir", "suki-cost-model"]),
    ("benches", &["suki-physical", "suki-runtime-base", "suki-supervisor"]),
    ("benches/baselines", &["suki-benches"]),
];

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// All Rust files below `folder`, with their text, in order.
fn sources(folder: &Path) -> Vec<(PathBuf, String)> {
    sources_of(folder, "rs")
}

fn sources_of(folder: &Path, kind: &str) -> Vec<(PathBuf, String)> {
    let mut found = Vec::new();
    let mut folders = vec![folder.to_path_buf()];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(&folder).into_iter().flatten().flatten() {
            let path = entry.path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|extension| extension == kind) {
                found.push((path.clone(), std::fs::read_to_string(&path).expect("sources are UTF-8")));
            }
        }
    }
    found.sort();
    found
}

/// The sources of all crates and of the binary.
fn all_sources() -> Vec<(PathBuf, String)> {
    let crates = ARROWS.iter().flat_map(|(name, _)| sources(&root().join(name).join("src")));
    crates.chain(sources(&root().join("src"))).collect()
}

/// Complains about every line of code that contains one of `words`, outside of tests.
fn forbid(files: &[(PathBuf, String)], words: &[&str], why: &str) {
    let mut found = Vec::new();
    for (path, text) in files.iter().filter(|(path, _)| !path.components().any(|part| part.as_os_str() == "tests")) {
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or(text);
        for (number, line) in code.lines().enumerate().filter(|(_, line)| !line.trim_start().starts_with("//")) {
            for word in words.iter().filter(|word| line.contains(**word)) {
                found.push(format!("{}:{}: {word}", path.display(), number + 1));
            }
        }
    }
    assert!(found.is_empty(), "{why}:\n{}", found.join("\n"));
}

fn manifest(krate: &str) -> String {
    std::fs::read_to_string(root().join(krate).join("Cargo.toml")).expect("every crate has a manifest")
}

/// The names under `[dependencies]`.
fn dependencies(krate: &str) -> BTreeSet<String> {
    let text = manifest(krate);
    let section = text.split("\n[dependencies]\n").nth(1).unwrap_or_default();
    let lines = section.lines().take_while(|line| !line.starts_with('['));
    let name = |line: &str| line.split(['.', '=', ' ']).next().map(str::to_string);
    lines.filter(|line| !line.trim().is_empty() && !line.starts_with('#')).filter_map(name).collect()
}

#[test]
fn arrows_lead_to_the_left() {
    for (krate, allowed) in ARROWS {
        let ours: Vec<String> = dependencies(krate).into_iter().filter(|name| name.starts_with("suki-")).collect();
        assert!(ours.iter().all(|name| allowed.contains(&name.as_str())), "{krate} depends on {ours:?}");
    }
    for linked in ["runtime", "runtime/base", "runtime/client", "verification/simulator"] {
        assert!(!manifest(linked).contains("suki-ir"), "generated code is the only bridge between {linked} and ir");
    }
    assert!(!manifest("cost-model").contains("egg"), "the cost model knows no e-graph");
}

/// A mistake in the physical plan affects both back ends, so the reference and the checker must not reach it by any path.
#[test]
fn the_witnesses_do_not_depend_on_the_physical_plan() {
    let folder = |name: &str| {
        let is_named = |krate: &&str| manifest(krate).contains(&format!("[package]\nname = \"{name}\"\n"));
        ARROWS.iter().map(|(krate, _)| *krate).find(is_named)
    };
    let mut open = vec!["verification", "verification/semantics"];
    while let Some(krate) = open.pop() {
        assert_ne!(krate, "codegen/physical");
        let ours = dependencies(krate).into_iter().filter(|name| name.starts_with("suki-"));
        open.extend(ours.map(|name| folder(&name).unwrap_or_else(|| panic!("{name} is not in ARROWS"))));
    }
}

#[test]
fn the_list_of_crates_is_complete() {
    let workspace = std::fs::read_to_string(root().join("Cargo.toml")).expect("it is there");
    let members = workspace.lines().find(|line| line.starts_with("members")).expect("it has members");
    assert_eq!(members.matches('"').count() / 2 - members.matches("\"tests/").count(), ARROWS.len());
    for (krate, _) in ARROWS {
        assert!(members.contains(&format!("\"{krate}\"")), "{krate}");
        assert!(manifest(krate).contains("[lints]\nworkspace = true"), "{krate} does not have the lints of all");
    }
}

#[test]
fn only_ui_prints() {
    let printers = [
        "src/ui",
        "src/cmd/new/rust/examples",
        "src/cmd/new/service/examples",
        "runtime/base/src/log.rs",
        "runtime/src/value/pipes.rs",
        "benches/baselines/src/bin",
        "benches/baselines/src/main.rs",
    ];
    let printers = printers.map(|file| root().join(file));
    let is_printer = |path: &Path| printers.iter().any(|printer| path.starts_with(printer));
    let files: Vec<_> = all_sources().into_iter().filter(|(path, _)| !is_printer(path)).collect();
    let words = ["println!", "print!(", "dbg!", "io::stdout", "stdout().", "stderr()"];
    forbid(&files, &words, "only src/ui, the logs of the runtime, and what measures print");
}

#[test]
fn only_the_binary_the_runtime_and_the_benches_do_io() {
    let outside = [
        "src",
        "runtime/src",
        "runtime/base/src",
        "runtime/client/src",
        "runtime/gateway/src",
        "runtime/connectors/src",
        "runtime/supervisor/src",
        "runtime/deploy/src",
        "benches/src",
        "benches/baselines/src",
        "suki/src/command",
        // A macro gets only the tokens of its own function, so it reads the other modules of the crate itself.
        "suki/macros/src/definitions.rs",
        // Only the command line of rustc shows whether it checks for overflow.
        "suki/macros/src/overflow.rs",
        // This file only lists the names of clocks.
        "suki/macros/src/service/nondeterminism.rs",
    ]
    .map(|folder| root().join(folder));
    let is_outside = |path: &Path| outside.iter().any(|folder| path.starts_with(folder));
    let files: Vec<_> = all_sources().into_iter().filter(|(path, _)| !is_outside(path)).collect();
    // An exit code is a number: generated mains return one.
    let process = ["std::process::Command", "std::process::exit", "std::process::{"];
    let words = ["std::fs", "std::io", "std::net", "std::env::", "SystemTime::now", "Instant::now"];
    forbid(&files, &[&process[..], &words[..]].concat(), "libraries do no I/O and read no clock");
}

#[test]
fn nothing_is_left_open() {
    forbid(&all_sources(), &["todo!", "unimplemented!", "TODO", "FIXME"], "nothing pretends");
}

/// A `..` would hide the fields of a `syn` node that the subset does not interpret, and a visitor would accept any node.
#[test]
fn the_subset_names_every_field_that_it_lowers() {
    let lowering = sources(&root().join("ir/subset/src/lower"));
    assert!(lowering.len() > 3);
    forbid(&lowering, &[", .. }", ", ..)"], "the lowering names every field");
    assert!(lowering.iter().all(|(_, text)| text.lines().all(|line| line.trim() != "..")));
    forbid(&sources(&root().join("ir/subset/src")), &["syn::visit"], "the subset has no default traversal");
}

/// Lines that are neither blank nor comments.
fn lines_of_code<'a>(files: impl IntoIterator<Item = &'a (PathBuf, String)>) -> usize {
    let is_code = |line: &&str| !line.trim().is_empty() && !line.trim_start().starts_with("//");
    let without_tests = |text: &'a str| text.split("#[cfg(test)]\nmod tests {").next().unwrap_or(text);
    files.into_iter().map(|(_, text)| without_tests(text).lines().filter(is_code).count()).sum()
}

#[test]
fn every_crate_documents_its_scope() {
    for (krate, _) in ARROWS {
        let read = |file| std::fs::read_to_string(root().join(krate).join(file));
        let text = read("src/lib.rs").or_else(|_| read("lib.rs")).expect("every crate is a library");
        for words in ["**Scope**", "**Out of scope**"] {
            assert!(text.contains(words), "the `lib.rs` of {krate} does not say {words}");
        }
    }
}

#[test]
fn files_are_small() {
    let generated = root().join("suki/src/protocols/generated");
    for (path, text) in all_sources().into_iter().filter(|(path, _)| !path.starts_with(&generated)) {
        assert!(text.lines().count() < LINES_MAX, "{} has {LINES_MAX} lines or more", path.display());
    }
}

#[test]
fn the_layers_of_the_rewrites_depend_one_way() {
    let layers = ["language", "analyses", "rules", "decode"];
    for (position, layer) in layers.iter().enumerate() {
        for (path, text) in sources(&root().join("rewrites/src").join(layer)) {
            let code = text.lines().filter(|line| !line.trim_start().starts_with("//")).collect::<String>();
            let imports = code.split("crate::").skip(1).map(|rest| match rest.strip_prefix('{') {
                Some(list) => list.split(';').next().unwrap_or_default(),
                None => rest.split([':', ';', '(']).next().unwrap_or_default(),
            });
            let names: BTreeSet<&str> = imports.flat_map(|it| it.split([',', ' ', ':', '{', '}'])).collect();
            // The root exports these types of the second layer.
            let types = if position == 0 { &["Encoded", "Rejection", "encode"][..] } else { &[] };
            let above = layers[position + 1..].iter().chain(types).find(|name| names.contains(*name));
            assert_eq!(above, None, "{} imports from a later layer", path.display());
        }
    }
}

#[test]
fn a_rule_exists_only_in_the_rule_table() {
    let rules = suki_rewrites::rules();
    let names: BTreeSet<&str> = rules.iter().map(|rule| rule.name).collect();
    assert_eq!(names.len(), rules.len(), "two rules have one name");
    let written = sources(&root().join("rewrites/src"));
    let written: usize = written.iter().map(|(_, text)| text.matches("RULE: Rule = Rule {").count()).sum();
    assert_eq!(written, rules.len(), "a rule is written and not in the table, or the other way round");
}

/// The equivalence test compiles many programs as one crate, in which they share their types and functions.
#[test]
fn fragments_agree_on_their_definitions() {
    let files = sources_of(&root().join("tests/equivalence/fragments"), "txt");
    let mut definitions = std::collections::BTreeMap::new();
    for line in files.iter().flat_map(|(_, text)| text.lines()).filter(|line| !line.starts_with("//")) {
        let mut words = line.split([' ', '(', '<']).skip_while(|word| !["struct", "enum", "fn"].contains(word));
        if let Some(name) = words.nth(1) {
            assert_eq!(*definitions.entry(name).or_insert(line), line, "two fragments define `{name}` differently");
        }
    }
    assert!(definitions.contains_key("digest"), "the fragments were not read");
}
