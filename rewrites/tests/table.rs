//! The rule table, and the conditions that it names.
#![allow(missing_docs)]

use std::collections::BTreeSet;
use suki_rewrites::language::condition::{Condition, Conditions};
use suki_rewrites::rules;
use suki_rewrites::rules::{Apply, Strength};

#[test]
fn every_rule_has_complete_and_consistent_metadata() {
    for rule in rules() {
        let texts = [rule.name, rule.statement, rule.condition, rule.reason, rule.counter_example, rule.theorem];
        assert!(texts.iter().all(|text| !text.trim().is_empty()), "{} leaves something out", rule.name);
        assert_eq!(rule.theorem, rule.name.replace('-', "_"), "a theorem is called as its rule");
        // A rule that only refines must not merge classes of the e-graph.
        let merges = matches!(rule.apply, Apply::Algebra(_));
        assert!(rule.strength == Strength::Equal || !merges, "{}", rule.name);
        let distinct: BTreeSet<_> = rule.conditions.iter().collect();
        assert_eq!(distinct.len(), rule.conditions.len(), "{} names a condition twice", rule.name);
        assert!(rule.conditions.iter().all(|condition| Condition::ALL.contains(condition)), "{}", rule.name);
        assert!(rule.conditions.is_empty() || rule.condition != "none", "{} has conditions and says none", rule.name);
    }
}

#[test]
fn names_are_unique_and_algebra_comes_first() {
    let names: BTreeSet<_> = rules().iter().map(|rule| rule.name).collect();
    assert_eq!(names.len(), rules().len());
    let algebra: Vec<bool> = rules().iter().map(|rule| matches!(rule.apply, Apply::Algebra(_))).collect();
    assert!(algebra.is_sorted_by(|before, after| before >= after), "{algebra:?}");
}

#[test]
fn every_condition_is_used_by_a_rule_or_the_encoder() {
    for condition in Condition::ALL {
        let named = rules().iter().any(|rule| rule.conditions.contains(&condition));
        // The facts of a feedback variable are decided during encoding, not by a rule.
        assert!(named || condition == Condition::InductiveFacts, "no rule needs {condition:?}");
    }
}

#[test]
fn conditions_are_dropped_one_by_one() {
    for dropped in Condition::ALL {
        let held = Conditions::all().without(dropped);
        for condition in Condition::ALL {
            assert_eq!(held.hold(condition), condition != dropped, "{condition:?} without {dropped:?}");
        }
    }
    assert!(Condition::ALL.iter().all(|condition| Conditions::default().hold(*condition)));
}

#[test]
fn only_rules_that_run_in_both_directions_are_written_as_equations() {
    let equations = rules().iter().filter(|rule| !rule.statement.contains(" => "));
    let equations: Vec<_> = equations.map(|rule| (rule.name, rule.statement.contains(" = "))).collect();
    assert_eq!(equations, [("push-down", true), ("push-down-tagged", true), ("stateless-before-union", true)]);
}

#[test]
fn exactly_the_rules_of_the_algebra_group_unite_logical_classes() {
    for rule in rules() {
        assert_eq!(rule.group() == Some("algebra"), matches!(rule.apply, Apply::Algebra(_)), "{}", rule.name);
    }
}
