//! The `.plan` file of a program in Rust: the program, its plan, and the plan's metadata ([`Annex`](super::Annex)).
//!
//! The metadata has a [`Stamp`], which records that a version of the checker accepted the plan, and with which certificate. The
//! metadata is a comment, so it is no part of the plan hash.

use crate::{HASH_START, Program, hash_text};
use serde::{Deserialize, Serialize};

/// The version of the certificate checker. Raise it when the checker begins to refuse plans that it accepted before.
///
/// Version 1 wrote no stamps.
pub const CHECKER_VERSION: u32 = 7;

/// The line between the program and its plan.
const BETWEEN: &str = "// ---- The plan.\n";

/// The record that the checker accepted a plan for a program.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stamp {
    /// The version of that checker.
    pub checker: u32,
    /// The hash of the program and the plan, so that an edit of either voids the stamp.
    hash: String,
    /// The certificate, with which a later checker validates the plan again. Stamps before version 6 have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<serde_json::Value>,
}

impl Stamp {
    /// Creates the stamp for a `plan` that the current checker has accepted.
    pub fn new(source: &Program, plan: &Program) -> Self {
        let text = |program: &Program| program.without_inert_facts().to_string();
        let hash = hash_text(hash_text(HASH_START, &text(source)), &text(plan));
        Stamp { checker: CHECKER_VERSION, hash: format!("{hash:016x}"), certificate: None }
    }

    /// Whether it was made for this `plan` and this `source`.
    pub fn is_of(&self, source: &Program, plan: &Program) -> bool {
        self.hash == Stamp::new(source, plan).hash
    }
}

/// Returns the text of the plan file of the program called `name`. It omits `#[agree]` and `#[accept]`, on which no plan depends.
pub fn plan_file(name: &str, source: &Program, plan: &str) -> String {
    let source = source.without_inert_facts();
    let about = format!("// How `{name}` is spread over machines. `cargo run -- plan` has written this.");
    format!("{about}\n// Keep it with the source.\n\n{source}\n{BETWEEN}\n{plan}")
}

/// Splits a plan file into the texts of the program and of its plan.
pub fn split_plan_file(text: &str) -> Option<[&str; 2]> {
    let (source, plan) = text.split_once("\n\n")?.1.split_once(BETWEEN)?;
    Some([source.trim_start(), plan.trim_start()])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agreement_changes_neither_a_plan_file_nor_its_stamp() {
        let program = |fact: &str| crate::parse(&format!("process p; {fact} let x = p.source_iter(|| [(1, 2)]);")).0;
        let [plain, agreed] = ["", "#[agree(0 -> 1)]"].map(program);
        assert_ne!(plain, agreed);
        assert_eq!(plan_file("x", &agreed, ""), plan_file("x", &plain, ""));
        assert!(Stamp::new(&plain, &plain).is_of(&agreed, &agreed));
    }
}
