//! What is asked when an operator is new.

use super::defaults::defaults;
use super::{forbid, root, sources, sources_of};
use std::collections::BTreeSet;

/// Where no default may decide by the operator.
const ASKED: [&str; 12] = [
    "ir/src/op.rs",
    "ir/src/guarantees",
    "ir/src/check",
    "verification/src",
    "rewrites/src/analyses/dependency.rs",
    "ir/certificate/src/logical.rs",
    "rewrites/src/analyses/mod.rs",
    "rewrites/src/analyses/encode/encoder.rs",
    "rewrites/src/analyses/encode/structure.rs",
    "rewrites/src/analyses/facts.rs",
    "rewrites/src/analyses/ticks/idle.rs",
    "rewrites/src/analyses/ticks/split.rs",
];

/// Functions there that have one all the same, and why it is right for an operator that is new.
const SOUND_DEFAULTS: [(&str, &[&str]); 3] = [
    (
        "They ask for an operator by its name, for its own parameters.",
        &[
            "ir/src/check/bound.rs::passes_copies",
            "ir/src/check/bound.rs::quorum_frees",
            "ir/src/check/bound.rs::streams_with_copies",
            "verification/src/states.rs::persists_partial_results",
            "verification/src/states.rs::readers",
            "verification/src/states.rs::unmatched",
            "ir/src/check/bound.rs::redundant_uniques",
            "ir/src/check/connector.rs::lines",
            "ir/src/check/request_order.rs::order_of_replay",
            "ir/src/check/request_order.rs::ranks",
            "rewrites/src/analyses/facts.rs::logical_facts",
            "rewrites/src/analyses/ticks/split.rs::candidates",
            "rewrites/src/analyses/ticks/split.rs::find",
            "verification/src/conditions/membership.rs::of",
            "ir/src/check/requests.rs::request_paths",
            "ir/src/check/constraint.rs::behind",
            "ir/src/check/constraint.rs::constraints",
            "ir/src/check/constraint.rs::producer",
            "ir/src/check/cycle.rs::without_tick",
            "ir/src/check/element.rs::result",
            "ir/src/check/encoding.rs::check",
            "ir/src/check/order.rs::check",
            "ir/src/check/order.rs::check_ordered_by",
            "ir/src/check/expect.rs::clock",
            "ir/src/check/expect.rs::first_value",
            "ir/src/check/expect.rs::location",
            "ir/src/check/expect.rs::mixed_union",
            "ir/src/check/expect.rs::monotone",
            "ir/src/check/fact.rs::at_least_once",
            "ir/src/check/hint.rs::step_has_attribute",
            "ir/src/check/log.rs::check",
            "ir/src/check/observation.rs::check",
            "ir/src/check/order.rs::is_late_in_file",
            "ir/src/check/order.rs::keyed_hop",
            "ir/src/op.rs::recovers",
            "ir/src/check/recover.rs::of",
            "ir/src/check/recover.rs::recovered",
            "ir/src/check/rejoin.rs::lazy_state",
            "ir/src/check/rejoin.rs::quorum",
            "ir/src/check/rejoin.rs::versions",
            "ir/src/check/scope.rs::entry",
            "ir/src/check/scope.rs::late",
            "ir/src/check/scope/whole.rs::check",
            "ir/src/check/timer.rs::away_from_root",
            "ir/src/check/timer.rs::check",
            "ir/src/check/timer.rs::guards",
            "ir/src/check/type_error.rs::quorum_too_large",
            "ir/src/check/unused.rs::check",
            "ir/src/check/watermark.rs::copied_from",
            "ir/src/check/watermark.rs::has_watermark",
            "ir/src/check/watermark.rs::position_path",
            "ir/src/check/workload.rs::check",
            "verification/src/algebra/mod.rs::new",
            "verification/src/barrier.rs::hold",
            "verification/src/conditions/delivery/commits.rs::of",
            "verification/src/conditions/dependency.rs::votes",
            "verification/src/conditions/layout.rs::layout",
            "verification/src/packing.rs::recognize",
            "verification/src/ticks/idle.rs::opens_value",
            "verification/src/ticks/remainder.rs::remainder",
            "rewrites/src/analyses/ticks/idle.rs::observer_of_idle_ticks",
            "verification/src/ticks/remainder.rs::reads_only_group",
            "rewrites/src/analyses/ticks/split.rs::keeps_key_order",
        ],
    ),
    (
        "They choose the words of a message, or warn.",
        &[
            "ir/src/check/agreement.rs::line_for",
            "ir/src/check/agreement.rs::missing_agreement",
            "ir/src/check/constraint.rs::declared_constraints",
            "ir/src/check/bound.rs::ignores_copies",
            "ir/src/check/bound.rs::is_own_growth",
            "ir/src/check/bound.rs::join_frees",
            "ir/src/check/bound.rs::keeps_all",
            "ir/src/check/bound.rs::unbounded",
            "ir/src/check/expect.rs::at_clients",
            "ir/src/check/expect.rs::must_enter",
            "ir/src/check/expect.rs::must_leave",
            "ir/src/check/expect.rs::wrong_shape",
            "ir/src/check/expect.rs::wrong_tick_location",
            "ir/src/check/fact.rs::selectivity",
            "ir/src/check/graph.rs::arguments",
            "ir/src/check/graph.rs::describe",
            "ir/src/check/growth/mod.rs::check",
            "ir/src/check/growth/mod.rs::is_finite",
            "ir/src/check/growth/mod.rs::keys",
            "ir/src/check/key_type.rs::unknown",
            "ir/src/check/order.rs::blame",
            "ir/src/check/order.rs::suggestion",
            "ir/src/check/replica.rs::keeps_nothing",
            "ir/src/check/replica.rs::stores",
            "ir/src/check/retries.rs::blame",
            "ir/src/check/retries.rs::check",
            "ir/src/check/scope.rs::of_local_tick",
            "ir/src/check/scope.rs::outside_only",
            "ir/src/check/scope/whole.rs::unread_late",
            "ir/src/check/stalled.rs::check",
            "ir/src/check/stalled.rs::filled_when_idle",
            "ir/src/check/stalled.rs::drops_all",
            "ir/src/check/stalled.rs::holds_results",
            "ir/src/check/stalled.rs::is_woken",
            "ir/src/check/stalled.rs::outputs",
            "ir/src/check/stalled.rs::releases_by_tick",
            "ir/src/check/type_error.rs::two_types",
            "verification/src/operators.rs::decides_type",
            "verification/src/promises/encoding.rs::check_encoding",
            "verification/src/promises/memory.rs::freed_inputs",
            "verification/src/promises/types.rs::check_types",
            "verification/src/promises/types.rs::context",
        ],
    ),
    (
        "Of other operators they know nothing, refuse them, or pass them on to a function that asks.",
        &[
            "ir/src/check/requests.rs::is_local",
            "rewrites/src/analyses/ticks/split.rs::has_observable_input_order",
            "verification/src/conditions/groups.rs::heard_in_order",
            "ir/src/check/closure/copies.rs::may_disclose_input",
            "ir/src/check/closure/mod.rs::stage_type",
            "verification/src/conditions/delivery/claims.rs::has_one_result",
            "ir/src/check/element.rs::told_by_readers",
            "ir/src/check/retries.rs::retried_by_clients",
            "ir/src/check/scope.rs::applies",
            "ir/src/check/scope.rs::operator",
            "rewrites/src/analyses/facts.rs::inferred",
            "verification/src/promises/panics.rs::check_panics",
            "verification/src/promises/panics.rs::result",
            "verification/src/algebra/function.rs::unfolded",
            "verification/src/algebra/unique.rs::keys",
            "verification/src/combiner/hoist.rs::is_stage",
            "verification/src/combiner/hoist.rs::union_behind",
            "verification/src/combiner/operand.rs::behind_union",
            "verification/src/conditions/barrier.rs::barrier",
            "verification/src/conditions/barrier.rs::is_read_as_bag",
            "verification/src/conditions/barrier.rs::shared_scan",
            "verification/src/conditions/barrier/tick.rs::entry",
            "verification/src/conditions/barrier/tick.rs::flow",
            "verification/src/conditions/barrier/tick.rs::flows",
            "verification/src/conditions/barrier/tick.rs::keyed_behind_barrier",
            "verification/src/conditions/barrier/tick.rs::reads_value",
            "verification/src/conditions/barrier/tick.rs::shared_tick",
            "verification/src/conditions/barrier/tick.rs::raises_without_order",
            "verification/src/conditions/dependency.rs::before",
            "verification/src/conditions/gaps.rs::discards_order",
            "verification/src/conditions/gaps.rs::order_of",
            "verification/src/conditions/groups.rs::of_group",
            "verification/src/encode/mod.rs::hop",
            "verification/src/scopes.rs::follows_file",
            "verification/src/scopes.rs::has_ordered_keys",
            "verification/src/scopes.rs::keeps_epoch",
            "verification/src/scopes.rs::may_be_sent",
            "verification/src/scopes/partitions.rs::distribution",
            "verification/src/locks.rs::check",
            "verification/src/ticks/idle.rs::hands_on",
            "verification/src/ticks/mod.rs::across_all_ticks",
            "verification/src/ticks/mod.rs::check",
            "verification/src/well_formed.rs::shape",
            "rewrites/src/analyses/dependency.rs::keys_image",
            "rewrites/src/analyses/encode/encoder.rs::ordered",
            "rewrites/src/analyses/encode/encoder.rs::term",
            "rewrites/src/analyses/encode/structure.rs::root_op",
            "rewrites/src/analyses/encode/structure.rs::comes_from_partitionable_scan",
            "rewrites/src/analyses/facts.rs::is_projected",
            "rewrites/src/analyses/facts.rs::kept_keys",
            "rewrites/src/analyses/facts.rs::keys",
            "ir/certificate/src/logical.rs::of",
            "rewrites/src/analyses/facts.rs::stateless_facts",
            "rewrites/src/analyses/ticks/idle.rs::idle",
            "rewrites/src/analyses/ticks/split.rs::before",
            "rewrites/src/analyses/ticks/split.rs::has_group_key",
            "rewrites/src/analyses/ticks/split.rs::is_keyed",
        ],
    ),
];

/// Where soundness rests on what an operator does, operators are asked one by one: a new one must not compile unasked.
#[test]
fn operators_have_no_silent_defaults() {
    let known: BTreeSet<&str> = SOUND_DEFAULTS.iter().flat_map(|(_, functions)| *functions).copied().collect();
    let mut found = BTreeSet::new();
    for folder in ASKED {
        let files = if folder.ends_with(".rs") {
            vec![(root().join(folder), std::fs::read_to_string(root().join(folder)).expect("it is there"))]
        } else {
            sources(&root().join(folder))
        };
        for (path, text) in files.iter().filter(|(path, _)| !path.components().any(|part| part.as_os_str() == "tests"))
        {
            let path = path.strip_prefix(root()).expect("it is below").display().to_string();
            found.extend(defaults(text).into_keys().map(|function| format!("{path}::{function}")));
        }
    }
    let new: Vec<&String> = found.iter().filter(|function| !known.contains(function.as_str())).collect();
    assert!(new.is_empty(), "name all operators, or say in SOUND_DEFAULTS why others need no answer:\n{new:#?}");
    let old: Vec<&&str> = known.iter().filter(|function| !found.contains(**function)).collect();
    assert!(old.is_empty(), "these have no default any more:\n{old:#?}");
}

/// What no compiler asks for when an operator is new.
#[test]
fn every_operator_is_read_and_described() {
    let read = |path: &str| std::fs::read_to_string(root().join(path)).expect("it is there");
    let table = read("ir/src/op/table.rs");
    let rows = table.lines().filter(|row| row.starts_with("    Op::"));
    let mut names: Vec<&str> = rows.filter_map(|row| row.split('"').nth(1)).collect();
    names.extend(suki_ir::op::BUILTIN_AGGREGATES.iter().map(|row| row.properties.name));
    assert!(names.len() > 50, "{names:?}");
    let pages =
        sources_of(&root().join("book/src/language"), "md").into_iter().map(|(_, text)| text).collect::<String>();
    let places = [
        ("ir/src/text/operators.rs", suki_ir::text::operator_names().collect::<Vec<_>>().join(" ")),
        ("ir/GRAMMAR.md", read("ir/GRAMMAR.md")),
        ("ir/schema/program-v1.json", read("ir/schema/program-v1.json")),
        ("editors/vscode/ir.tmLanguage.json", read("editors/vscode/ir.tmLanguage.json")),
    ];
    for (place, text) in places {
        let words: BTreeSet<&str> = text.split(|c: char| !c.is_alphanumeric() && c != '_').collect();
        let missing: Vec<&&str> = names.iter().filter(|name| !words.contains(**name)).collect();
        assert!(missing.is_empty(), "{place} does not have {missing:?}");
    }
    let row = |name: &str| table.lines().find(|row| row.contains(&format!("\"{name}\""))).unwrap_or_default();
    let is_move = |name: &str| row(name).split_whitespace().any(|cell| cell == "Move");
    // Moves and barriers stand in plans only, which nobody writes.
    let missing =
        names.iter().filter(|name| !pages.contains(**name) && !is_move(name) && !name.starts_with("barrier_"));
    assert_eq!(missing.collect::<Vec<_>>(), Vec::<&&str>::new(), "book/src/language does not have them");
}

/// The checker and the reference interpreter list aggregates themselves, so that a new one is a compile error there.
#[test]
fn the_witnesses_do_not_use_the_table_of_aggregates() {
    let words = ["builtin_aggregate", "BUILTIN_AGGREGATES"];
    for folder in ["verification/src", "verification/semantics/src"] {
        forbid(&sources(&root().join(folder)), &words, "name each aggregate in `any_aggregate!`");
    }
}

#[test]
fn silent_defaults_are_found() {
    let defaults_in = |body: &str| defaults(&format!("fn f(op: &Op) -> bool {{ {body} }}")).len();
    for silent in [
        "match op { Op::Scan { .. } => true, _ => false }",
        "match (op, 1) { (Op::Scan { .. }, 1) => true, (other, _) => false }",
        "matches!(op, Op::First | Op::Last)",
        "if let Op::Sort = op { true } else { false }",
        "let Op::Map(f) = op else { return false }; true",
        "*op == Op::Sort",
        "match op { builtin_aggregate!() => true, _ => false }",
        "matches!(op, any_aggregate!())",
    ] {
        assert_eq!(defaults_in(silent), 1, "{silent}");
    }
    for asked in [
        "match op { Op::Scan { .. } => true, Op::Sort | Op::First => false }",
        "match op { Op::Scan { .. } => Ok(true), _ => Err(\"not known\") }",
        "match op.kind() { Kind::Sink => true, _ => false }",
        "matches!(unary, UnOp::Deref(_))",
    ] {
        assert_eq!(defaults_in(asked), 0, "{asked}");
    }
}
