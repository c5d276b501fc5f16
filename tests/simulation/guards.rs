//! Wrong plans, run as programs, stop at a guard before they answer wrongly. All but `keyed` were printed by an earlier release.

use crate::{UNCHANGED, files, violation};
use std::path::PathBuf;

const CHANGED_NUMBER: &str = "a step changed";
const FOREIGN_KEY: &str = "which belongs to part";

/// Each plan, with its stream and the cause that the guard reports.
const WRONG: [(&str, &str, &str); 9] = [
    ("counter_helper", "ids", "a step changed `1` from 0 to 1"),
    ("pair_assign", "records", CHANGED_NUMBER),
    ("ref_mut", "tickets", "a step changed `left` from 3 to 2"),
    ("borrow_counter", "numbers", CHANGED_NUMBER),
    ("mut_self", "granted", FOREIGN_KEY),
    ("typed_mask", "greetings", FOREIGN_KEY),
    ("const_generic", "firsts", FOREIGN_KEY),
    ("cfg_let", "granted", FOREIGN_KEY),
    ("keyed", "counted", FOREIGN_KEY),
];

/// Returns the files of the wrong plans.
pub fn wrong_plans() -> Vec<PathBuf> {
    files("tests/simulation/programs/wrong", &WRONG.map(|(name, ..)| name))
}

#[test]
fn wrong_splits_stop_at_a_guard() {
    for (name, stream, cause) in WRONG {
        let report = UNCHANGED.source(name).run(&["--seeds", "50", "--faults", "none"]);
        let why = report["violations"][0]["why"].as_str().unwrap_or_default();
        let expected = [&format!("wrong plan: `{stream}` (scan, {name}.ir:"), cause, "`--plan source` is safe"];
        assert!(expected.iter().all(|part| why.contains(part)), "{name}: {:?}", violation(&report));
    }
}

#[test]
fn repeated_votes_emit_a_key_once() {
    UNCHANGED.source("votes_again").passes(&["--seeds", "50"]);
}
