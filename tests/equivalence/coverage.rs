//! The rules, operators, attributes and fragments that the fixed seeds must execute.
//!
//! The lists come from the tables of the compiler, so a new feature is required as soon as it exists.

use crate::edits::EDITS;
use crate::fragments::FRAGMENTS;
use crate::generator::Case;
use crate::read;
use std::collections::BTreeSet;
use suki_driver::CheckedPlan;
use suki_ir::barrier::Step;
use suki_ir::{Kind, Op, Operator, OperatorId, Program};
use suki_rewrites::Distribution;

/// A test for an operator of a plan.
type Mark = fn(&Program, &Operator) -> bool;

/// A test for a whole plan.
type Shape = fn(&Program) -> bool;

/// The kinds of barriers, each with an operator that only its plans have.
const BARRIERS: [(&str, Mark); 6] = [
    ("with results of rare events", |_, it| it.op == Op::Barrier(Step::Mute)),
    ("with results of sweeps too", |plan, it| {
        it.op == Op::Barrier(Step::End) && plan.operator(it.inputs[0]).op.name() == "filter"
    }),
    ("with totals", |_, it| it.name.as_ref().is_some_and(|name| name.starts_with("barrier_merged"))),
    ("with results that leave a tick", |_, it| it.op == Op::Barrier(Step::Once)),
    ("with several rare inputs", |plan, it| {
        it.op.tick().is_some_and(|id| plan.tick(id).name.starts_with("sequencer_"))
    }),
    ("with a maximum", |_, it| it.op == Op::Barrier(Step::Raise)),
];

/// The transformations that a certificate does not name, each with a test for a plan.
const SHAPES: [(&str, Shape); 6] = [
    ("rule exchange in blocks", |plan| {
        plan.operators.iter().flat_map(|it| it.op.closures()).any(|key| suki_ir::blocks::block_field(key).is_some())
    }),
    ("rule lock-keys beside a barrier", |plan| suki_ir::locks::are_used(plan) && suki_ir::barrier::has_barrier(plan)),
    ("rule implement-scan with unique IDs", |plan| {
        let issues = |it: &Operator| it.op.closures().iter().any(|closure| closure.text().contains("UniqueIds"));
        let streams = suki_ir::check::infer(plan).0;
        plan.operators.iter().zip(streams).any(|(it, stream)| issues(it) && plan.parts(stream.at) > 1)
    }),
    ("rule decouple with three helpers", |plan| {
        let singles =
            |at| plan.location_ids().filter(|it| *it != at && plan.root_of(*it) == at && plan.parts(*it) == 1).count();
        plan.location_ids().any(|at| singles(at) >= 3)
    }),
    ("rule combine-before-send before a union", |plan| {
        plan.operators.iter().flat_map(|it| &it.name).any(|name| name.contains("_partial_"))
    }),
    ("rule push-down from right to left", |plan| {
        let widens = |it: &&Operator| it.op.closures().iter().any(|closure| closure.text().contains("; 25]; 20]"));
        plan.operators
            .iter()
            .filter(widens)
            .any(|it| plan.operator(it.inputs[0]).op.kind() == Kind::Hop && it.name.is_none())
    }),
];

/// Returns the names of all operators.
pub fn operators() -> BTreeSet<String> {
    let tables = read("ir/src/op/table.rs") + &read("ir/src/op.rs");
    let rows = tables.lines().filter_map(|line| line.split_once("=>")?.1.trim_start().strip_prefix('"'));
    rows.map(|row| word(row).into()).collect()
}

/// Returns all features.
pub fn required() -> BTreeSet<String> {
    let operators = operators().into_iter().map(|name| format!("operator {name}"));
    let parser = read("ir/src/text/attributes.rs");
    let constants = parser.split("\nconst ").skip(1).filter_map(|rest| Some(rest.split_once(";\n")?.0));
    let names = constants.flat_map(|list| list.split('"')).filter(|name| !name.is_empty() && word(name) == *name);
    let attributes = names.chain([suki_ir::check::transparency::ATTRIBUTE]).map(|name| format!("attribute {name}"));
    let rules = suki_rewrites::rules().iter().map(|rule| format!("rule {}", rule.name));
    let fragments = FRAGMENTS.iter().flat_map(|it| if it.role == "table" { it.lines.clone() } else { vec![it.name] });
    let fragments = fragments.chain(EDITS.iter().map(|edit| edit.name)).map(|name| format!("fragment {name}"));
    let barriers = BARRIERS.map(|(kind, _)| format!("barrier {kind}"));
    operators
        .chain(attributes)
        .chain(rules)
        .chain(barriers)
        .chain(SHAPES.map(|(name, _)| name.into()))
        .chain(fragments)
        .collect()
}

/// Returns whether a feature is a rule or a kind of barrier, and so describes the planner.
pub fn is_transformation(feature: &str) -> bool {
    feature.starts_with("rule ") || feature.starts_with("barrier ")
}

/// Returns the features of a source and its plan.
pub fn features(case: &Case, checked: &CheckedPlan, versions: &[(Program, String); 2]) -> BTreeSet<String> {
    let mut found =
        BTreeSet::from_iter(case.fragments.iter().chain(&case.substitutions).map(|name| format!("fragment {name}")));
    found.extend(checked.outcome().rules.iter().map(|rule| format!("rule {}", rule.name)));
    // These two rules add no operator, so a certificate does not name them.
    let placements = &checked.certificate().placements;
    let is_hashed = |id: &OperatorId| matches!(placements[id.index()].distribution, Distribution::Hash(_));
    let widens = checked.program().operators.iter().zip(placements).any(|(operator, placement)| {
        operator.op.kind() == Kind::Stateless
            && placement.distribution == Distribution::Any
            && operator.inputs.iter().any(is_hashed)
    });
    found.extend(widens.then(|| "rule widen".into()));
    found.extend(checked.certificate().variables.first().map(|_| "rule refer".into()));
    let plan = checked.program();
    let barriers = BARRIERS.iter().filter(|(_, is_mark)| plan.operators.iter().any(|it| is_mark(plan, it)));
    found.extend(barriers.map(|(kind, _)| format!("barrier {kind}")));
    found.extend(SHAPES.iter().filter(|(_, is_shape)| is_shape(plan)).map(|(name, _)| name.to_string()));
    for (program, text) in versions {
        found.extend(program.operators.iter().map(|operator| format!("operator {}", operator.op.name())));
        found.extend(text.split("#[").skip(1).map(|rest| format!("attribute {}", word(rest))));
    }
    found
}

/// Returns the identifier at the start of `text`.
fn word(text: &str) -> &str {
    text.split(|letter: char| !letter.is_ascii_lowercase() && letter != '_').next().unwrap_or(text)
}

#[test]
fn every_table_of_the_compiler_is_read() {
    let operators = ["input", "count", "barrier_hold", "next_round"].map(|name| format!("operator {name}"));
    let attributes = ["synced", "rejoin", "with_root", "monotone"].map(|name| format!("attribute {name}"));
    let required = required();
    operators.iter().chain(&attributes).for_each(|name| assert!(required.contains(name), "{name}"));
}
