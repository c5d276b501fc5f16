//! The layers of the binary: its modules have no cycles at any level, and `src/cmd` holds only commands.

use super::imports::{Segments, assert_acyclic, modules, uses};
use super::{root, sources};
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

#[test]
fn layers_use_only_lower_layers() {
    let mut paths = modules("src").into_values().flat_map(|module| module.paths);
    let glob = paths.find(|path| path.last().is_some_and(|last| last == "*"));
    assert_eq!(glob, None, "name the items of this import, so that their modules are known");
    let mut found = Vec::new();
    for (user, used) in uses("src") {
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
    for (user, used) in uses("src") {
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
    let pairs = uses("src").into_iter().filter_map(|(user, used)| Some([command(&user)?, command(&used)?]));
    let found: BTreeSet<[String; 2]> = pairs.filter(|[user, used]| user != used).collect();
    assert_eq!(found, WRAPPERS.map(|pair| pair.map(String::from)).into(), "these commands use other commands");
}
