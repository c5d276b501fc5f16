//! Handwritten plans with certificates that prove them. Each is the first variant of a `[[forged]]` case of the target `rules`.
#![allow(dead_code, missing_docs)]

#[path = "../../semantics/tests/generated/cases/expand.rs"]
mod expand;
#[path = "../../semantics/tests/generated/cases/forged.rs"]
mod forged;

use crate::support::Case;

#[derive(serde::Deserialize)]
struct File {
    text: expand::Texts,
    forged: Vec<toml::Table>,
}

fn load(file: &str, name: &str) -> Case {
    let File { text, forged } = expand::load(file);
    let case = forged.iter().find(|case| case["name"].as_str() == Some(name));
    let case = case.unwrap_or_else(|| panic!("rewrites/cases/{file}.toml has no case `{name}`"));
    let case = expand::variants::<forged::Forged>(case, &text)[0].1.case();
    case.accepted();
    case
}

pub fn all() -> Vec<(&'static str, Case)> {
    vec![
        ("voting", voting()),
        ("two_pc", load("placements", "two-phase commit")),
        ("kvs", load("placements", "key-value store")),
        ("push-down", push_down()),
        ("forget-early", load("forget-early", "a join reads a sequence from partitions")),
        ("tick at a helper", tick()),
        ("watermark", load("implement-quorum", "a watermark is replicated")),
        ("dependency", load("implement-quorum", "a dependency partitions a quorum")),
    ]
}

pub fn voting() -> Case {
    load("placements", "voting")
}

pub fn push_down() -> Case {
    load("push-down", "the sender makes the votes")
}

pub fn tick() -> Case {
    load("implement-region", "a whole tick group moves to a helper")
}
