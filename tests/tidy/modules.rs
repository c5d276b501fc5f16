//! The modules of `ir`, and those of the binary, use one another in one direction.

use super::{root, sources};
use std::collections::BTreeSet;

/// The modules of `ir`, and which of the others each may use. All other files there are the program as data, and use none.
const MODULES_OF_IR: [(&str, &[&str]); 10] = [
    ("text", &[]),
    ("json", &["text"]),
    // Messages quote expressions as they are printed.
    ("check", &["text"]),
    ("delivery", &[]),
    ("dataflow", &["check", "delivery"]),
    ("state", &["text"]),
    ("projection", &["check"]),
    ("reading", &["text", "check"]),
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

/// The modules of the binary, and which of the others each may use.
const MODULES_OF_THE_BINARY: [(&str, &[&str]); 7] = [
    ("text", &[]),
    ("problem", &[]),
    ("args", &[]),
    ("report", &[]),
    ("ui", &["args", "problem", "report", "text"]),
    // Completions and manuals are made from the command line itself.
    ("cmd", &["args", "problem", "report", "text", "ui", "cli"]),
    ("cli", &["args", "cmd"]),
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
        if ["lib", "main"].contains(&module.as_str()) || is_test {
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
    let in_ir = upward("ir/src", &MODULES_OF_IR, &EXPORTED_BY_IR);
    let in_the_binary = upward("src", &MODULES_OF_THE_BINARY, &[]);
    let found = [in_ir, in_the_binary].concat();
    assert!(found.is_empty(), "these lead back to a module that is above:\n{}", found.join("\n"));
}
