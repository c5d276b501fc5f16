//! Compiles a batch of cases as one crate, and runs it.

use crate::case::LIBRARY;
use crate::compiled::{Scratch, link_harness, rustc};
use crate::translate::PLANS;
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;

const WORKLOAD: &str = include_str!("harness/workload.rs");
const HARNESS_FILES: [(&str, &str); 6] = [
    ("lib.rs", include_str!("harness/lib.rs")),
    ("dataflow.rs", include_str!("harness/dataflow.rs")),
    ("random.rs", include_str!("harness/random.rs")),
    ("split.rs", include_str!("harness/split.rs")),
    ("splitmix.rs", include_str!("harness/splitmix.rs")),
    ("stream.rs", include_str!("harness/stream.rs")),
];

/// The flag that links the harness, which is reused until its text or the compiler changes.
static HARNESS: LazyLock<String> = LazyLock::new(|| {
    let version = rustc().arg("-vV").output().expect("rustc starts").stdout;
    link_harness(&HARNESS_FILES, &[], version)
});

/// Runs the modules of cases, given by seed. Returns the difference of each case that has one.
///
/// A module that does not compile is reported, and the batch is compiled again without it.
pub fn execute(modules: BTreeMap<u64, String>) -> BTreeMap<u64, String> {
    execute_after(&format!("{LIBRARY}{WORKLOAD}"), modules)
}

/// Runs modules like [`execute`], in a crate whose shared items are those of `prelude`.
pub fn execute_after(prelude: &str, mut modules: BTreeMap<u64, String>) -> BTreeMap<u64, String> {
    let scratch = Scratch::new();
    let mut differences = BTreeMap::new();
    let flags = [HARNESS.clone(), "-Coverflow-checks=true".into()];
    while !modules.is_empty() {
        let cases: String = modules.keys().map(|seed| format!("({seed}, cases::case{seed}::run), ")).collect();
        let head = format!("use harness::*;\n{prelude}fn main() {{ run(&[{cases}]) }}\n");
        let errors = compile(&head, &modules, &flags, &scratch.0);
        if errors.is_empty() {
            let ended = Command::new(scratch.0.join("batch")).output().expect("it has been built");
            let printed = String::from_utf8_lossy(&ended.stdout);
            assert_eq!(printed.lines().count(), modules.len(), "{ended:?}");
            let verdicts =
                printed.lines().filter_map(|line| line.split_once(' ')).filter(|(_, verdict)| *verdict != "ok");
            differences.extend(verdicts.map(|(seed, verdict)| (seed.parse().expect("a seed"), verdict.to_string())));
            break;
        }
        modules.retain(|seed, _| !errors.contains_key(seed));
        differences.extend(errors);
    }
    differences
}

/// Builds the program `batch` in `folder`, from `head` and the modules. Returns the first error of each module.
pub fn compile(head: &str, modules: &BTreeMap<u64, String>, flags: &[String], folder: &Path) -> BTreeMap<u64, String> {
    let mut text = format!("{head}mod cases {{\n");
    // By offset in the text: the case, and the kind of fault that an error there is.
    let mut sections = BTreeMap::new();
    for (seed, module) in modules {
        sections.insert(text.len(), (*seed, "invalid"));
        sections.extend(module.find(PLANS).map(|offset| (text.len() + offset, (*seed, "compile"))));
        text.push_str(module);
    }
    std::fs::write(folder.join("batch.rs"), text + "}\n").expect("it is writable");
    let mut rustc = rustc();
    rustc.current_dir(folder).args(["batch.rs", "--cap-lints=allow", "--error-format=json", "-Cstrip=debuginfo"]);
    let ended = rustc.args(flags).output().expect("rustc starts");
    let printed = String::from_utf8_lossy(&ended.stderr);
    let mut errors = BTreeMap::new();
    for error in printed.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok()) {
        let spans = error["spans"].as_array().into_iter().flatten();
        let primary = spans.filter(|span| span["is_primary"] == true && span["file_name"] == "batch.rs");
        let section =
            primary.filter_map(|span| sections.range(..=span["byte_start"].as_u64()? as usize).next_back()).next();
        if let Some((_, (seed, kind))) = section {
            errors.entry(*seed).or_insert(format!("{kind}: {}", error["message"].as_str().unwrap_or_default()));
        }
    }
    assert_eq!(ended.status.success(), errors.is_empty(), "{printed}");
    errors
}
