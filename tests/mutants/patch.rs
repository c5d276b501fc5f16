//! Seeded bugs as patches of source files. All bugs of a crate are compiled in at once; a variable switches one of them on.

#![allow(dead_code, reason = "each test target uses only a part of this file")]

use serde::Deserialize;
use std::path::Path;

/// The variable that has the number of the bug that is switched on.
pub const VARIABLE: &str = "SUKI_MUTANT";

/// The crates with bugs that an ordinary test has to kill.
pub const CRATES: [&str; 7] = [
    "verification/semantics",
    "runtime",
    "runtime/base",
    "runtime/client",
    "verification/simulator",
    "verification",
    "codegen/physical",
];

/// What patches ask, at the end of each crate that has some.
const SWITCH: &str = r#"
/// Whether the seeded bug with this number is switched on.
pub(crate) fn mutant(number: usize) -> bool {
    static ON: std::sync::OnceLock<Option<usize>> = std::sync::OnceLock::new();
    *ON.get_or_init(|| std::env::var("SUKI_MUTANT").ok()?.parse().ok()) == Some(number)
}
"#;

#[derive(Deserialize)]
struct Table {
    mutant: Vec<Mutant>,
}

/// One patch of one file.
#[derive(Deserialize)]
pub struct Mutant {
    /// The file, below the folder of all crates.
    pub file: String,
    /// What is wrong then.
    pub bug: String,
    find: String,
    replace: String,
    /// What sees it: a target of the crate, and a test in it.
    pub test: String,
    /// The folder of the crate with that test, if it is not the patched one.
    pub tested_in: Option<String>,
    /// For the differential campaign: skeletons or productions, each of which must show the bug.
    #[serde(default)]
    pub only: Vec<String>,
}

impl Mutant {
    /// The folder of its crate.
    pub fn package(&self) -> &str {
        self.file.split_once("/src/").expect("a file of a crate").0
    }

    /// Returns whether the patch changes a generated file, and not one of the repository.
    pub fn is_in_generated_code(&self) -> bool {
        !CRATES.contains(&self.package()) && !self.is_differential()
    }

    /// Returns whether the differential campaign has to kill the bug.
    pub fn is_differential(&self) -> bool {
        self.test.starts_with("differential::")
    }
}

/// All of them; a bug is called by its position.
pub fn all(root: &Path) -> Vec<Mutant> {
    let text = std::fs::read_to_string(root.join("tests/mutants/mutants.toml")).expect("it is there");
    let table: Table = toml::from_str(&text).expect("it is a table of mutants");
    table.mutant
}

/// A file with all of its bugs, switched off.
pub fn with_bugs(file: &str, mut text: String, mutants: &[Mutant]) -> String {
    for (number, mutant) in mutants.iter().enumerate().filter(|(_, mutant)| mutant.file == file) {
        assert_eq!(text.matches(&mutant.find).count(), 1, "{file} does not have this once: {}", mutant.find);
        text = text.replace(&mutant.find, &mutant.replace.replace("mutant()", &format!("crate::mutant({number})")));
    }
    let has_bugs = |package| mutants.iter().any(|mutant| mutant.package() == package);
    if file.strip_suffix("/src/lib.rs").is_some_and(has_bugs) { text + SWITCH } else { text }
}
