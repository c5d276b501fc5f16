//! Runs the cases in `rewrites/cases/`, each as a test of its own. `README.md` describes them.
//!
//! The tests are found at run time, so `#[test]` has no effect in this target. `main.rs` runs those of the shared modules.
#![allow(dead_code, reason = "`main.rs` and other targets use other parts of these modules")]

mod cases;
#[path = "../../../../tests/support/checker.rs"]
mod checker;
mod closures;
mod conditions;
mod expression;
mod locks;
mod observable;
mod opaque;
#[path = "../../../../optimizer/tests/support/mod.rs"]
mod optimizer;
mod place;
mod program;
mod property;
mod replay;
mod rows;
#[allow(unused_imports, reason = "its own test runs in `main.rs`")]
mod scopes;
mod select;
#[path = "../../../tests/support/mod.rs"]
mod support;

use cases::expand::{Texts, folder, load, variants};
use cases::forged::Forged;
use cases::planned::Planned;
use cases::space::Space;
use cases::{Cases, all_conditions, condition};
use conditions::{check_counterexample, check_mutant};
use libtest_mimic::{Arguments, Trial};
use observable::Observable;
use place::{Plan, Plans};
use program::{around, error, parse, read, steps};
use property::{Environment, for_all, setting};
use proptest::prelude::*;
use serde::de::DeserializeOwned;
use std::collections::BTreeSet;
use std::fmt::Display;
use std::panic::{RefUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use suki_ir::Program;
use suki_meaning::Seeded;
use suki_rewrites::language::condition::Conditions;
use suki_rewrites::rules;
use toml::Table;

/// The programs for each rule, unless `SUKI_PROGRAMS` is set.
const PROGRAMS: u32 = 8;
/// The plans for each program, and the attempts to draw them.
const PLANS: usize = 2;
const DRAWS: usize = 10;

/// Whether `--nocapture` is given. This harness cannot capture output, so its tests print only then.
static IS_VERBOSE: AtomicBool = AtomicBool::new(false);

fn note(text: impl Display) {
    if IS_VERBOSE.load(Ordering::Relaxed) {
        println!("== {text}\n");
    }
}

fn main() {
    // This harness does not know libtest's unstable flag for the time of each test.
    let arguments = Arguments::from_iter(std::env::args().filter(|argument| argument != "--report-time"));
    IS_VERBOSE.store(arguments.nocapture, Ordering::Relaxed);
    let mut tests = vec![
        test("every_rule_has_a_fragment_and_a_mutant", every_rule_has_a_fragment_and_a_mutant),
        test("every_condition_has_a_counterexample", every_condition_has_a_counterexample),
        test(
            "the_readme_lists_the_conditions_that_no_trace_refutes",
            the_readme_lists_the_conditions_that_no_trace_refutes,
        ),
    ];
    for entry in std::fs::read_dir(folder()).expect("the folder exists") {
        let name = entry.expect("the folder can be listed").file_name();
        let file = name.to_str().and_then(|name| name.strip_suffix(".toml")).expect("all its files end in `.toml`");
        // A runner that starts one process for each test needs only one file in each.
        let exact = arguments.filter.as_ref().filter(|_| arguments.exact);
        if exact.is_none_or(|name| name.starts_with(&identifier(file))) {
            tests.extend(tests_of(file));
        }
    }
    tests.sort_by(|one, other| one.name().cmp(other.name()));
    if let Some(twins) = tests.windows(2).find(|pair| pair[0].name() == pair[1].name()) {
        panic!("two cases are called {}", twins[0].name());
    }
    libtest_mimic::run(&arguments, tests).exit();
}

fn test(name: &str, check: impl FnOnce() + Send + 'static) -> Trial {
    Trial::test(name, move || {
        check();
        Ok(())
    })
}

/// Joins the words of a text with underscores.
fn identifier(text: &str) -> String {
    let text = text.replace('\'', "");
    Vec::from_iter(text.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty())).join("_")
}

/// Returns one test for each case of a file, called `FILE::KIND::NAME`.
fn tests_of(file: &str) -> Vec<Trial> {
    let mut cases: Cases = load(file);
    let name = |kind: &str, name: &str| format!("{}::{kind}::{}", identifier(file), identifier(name));
    let mut tests = Vec::new();
    for case in std::mem::take(&mut cases.mutants) {
        tests.push(test(&name("mutant", &case.mistake), move || check_mutant(&case)));
    }
    let kinds: [(&str, &[Table], CheckCase); 3] = [
        ("space", &cases.space, |case, texts| check_variants(case, texts, Space::check)),
        ("plan", &cases.plan, |case, texts| check_variants(case, texts, Planned::check)),
        ("forged", &cases.forged, |case, texts| check_variants(case, texts, Forged::check)),
    ];
    for (kind, all, check) in kinds {
        for case in all {
            let title = case.get("name").and_then(toml::Value::as_str);
            let title = title.unwrap_or_else(|| panic!("rewrites/cases/{file}.toml: a [[{kind}]] has no name"));
            let (case, texts) = (case.clone(), cases.text.clone());
            tests.push(test(&name(kind, title), move || check(&case, &texts)));
        }
    }
    let has_programs = cases.epochs || !cases.fragments.is_empty();
    if has_programs || !cases.conditions.is_empty() {
        let rule = rules().iter().find(|rule| rule.name == file);
        let rule = rule
            .unwrap_or_else(|| {
                panic!("rewrites/cases/{file}.toml has fragments or conditions, but is named for no rule")
            })
            .name;
        for case in std::mem::take(&mut cases.conditions) {
            tests.push(test(&name("condition", &case.name), move || check_counterexample(rule, &case)));
        }
        tests.extend(
            has_programs.then(|| test(&name("random", "programs"), move || check_random_programs(rule, &cases))),
        );
    }
    tests
}

type CheckCase = fn(&Table, &Texts);

/// Checks all variants of a case, and names those that fail. Their own messages have been printed by then.
fn check_variants<T: DeserializeOwned + RefUnwindSafe>(case: &Table, texts: &Texts, check: fn(&T)) {
    let mut failed = variants::<T>(case, texts);
    failed.retain(|(_, variant)| catch_unwind(|| check(variant)).is_err());
    let labels: Vec<_> = failed.into_iter().map(|(label, _)| label).collect();
    assert!(labels.is_empty(), "{} fails in: {}", case["name"], labels.join("; "));
}

fn check_random_programs(rule: &str, cases: &Cases) {
    cases.fragments.iter().for_each(|fragment| check_fragment(rule, fragment, cases));
    if cases.epochs {
        note(format!("{} plans have the results of their programs", scopes::check_plans_with(rule)));
    }
}

/// Generates programs around `fragment`. Their plans that use `rule` must refine them, even if the checker rejects them. A program counts
/// only if the checker accepts one.
fn check_fragment(rule: &str, fragment: &str, cases: &Cases) {
    let bare = read(&around(&[], fragment, &[]));
    assert!(plans_with(rule, &bare, cases, 0).next().is_some(), "`{rule}` does not fire on {fragment}");
    let programs = setting("SUKI_PROGRAMS", PROGRAMS).div_ceil(cases.fragments.len() as u32).max(1);
    let strategy = (steps(0..3), steps(0..2), Environment::any(), any::<u64>().no_shrink());
    let name = format!("`{rule}` on {fragment}");
    let counts = for_all(&name, programs, strategy, |(before, after, environment, seed), counts| {
        let source = parse(&around(&before, fragment, &after));
        let is_supported = || suki_rewrites::unsupported(&source, &suki_ir::infer(&source).0).is_none();
        prop_assume!(error(&source).is_none() && is_supported(), "the program is invalid");
        let plans: Vec<Plan> = plans_with(rule, &source, cases, seed).take(PLANS).collect();
        prop_assume!(!plans.is_empty(), "the rule does not fire");
        plans.iter().try_for_each(|plan| environment.check(&source, plan, counts))?;
        prop_assume!(plans.iter().any(|plan| plan.is_accepted), "the checker rejects the plans");
        Ok(())
    });
    note(format!("{counts}: {fragment}"));
}

/// Draws plans of `source` that use `rule`.
fn plans_with(rule: &str, source: &Program, cases: &Cases, seed: u64) -> impl Iterator<Item = Plan> {
    let (plans, mut random) = (Plans::under(source, Conditions::all(), cases.combiners), Seeded::new(seed));
    let mut targets = plans.choices_of(rule);
    if targets.is_empty() {
        // Some equalities only connect others, and so appear in certificates without adding an operator.
        targets = plans.choices(|_, _| true);
    }
    (0..DRAWS).filter_map(move |_| plans.draw_with(&targets, &mut random).filter(|plan| plan.rules.contains(rule)))
}

fn every_rule_has_a_fragment_and_a_mutant() {
    for rule in rules() {
        let cases: Cases = load(rule.name);
        assert!(cases.epochs || !cases.fragments.is_empty(), "`{}` has no fragment", rule.name);
        assert!(!cases.mutants.is_empty(), "`{}` has no mutant", rule.name);
    }
}

fn every_condition_has_a_counterexample() {
    let mut untested: BTreeSet<_> = all_conditions().collect();
    for rule in rules() {
        let tested: Vec<_> = load::<Cases>(rule.name).conditions.iter().map(|case| condition(&case.name)).collect();
        for condition in rule.conditions {
            assert!(tested.contains(condition), "`{}` has no counterexample for {condition:?}", rule.name);
        }
        untested.retain(|condition| !tested.contains(condition));
    }
    assert!(untested.is_empty(), "no rule has a counterexample for {untested:?}");
}

fn the_readme_lists_the_conditions_that_no_trace_refutes() {
    let mut expected = BTreeSet::new();
    for rule in rules() {
        let cases =
            load::<Cases>(rule.name).conditions.into_iter().filter(|case| case.observable != Observable::Traces);
        expected.extend(cases.map(|case| [format!("{:?}", case.observable), case.name, rule.name.into()]));
    }
    let readme = include_str!("README.md");
    let table = readme.lines().skip_while(|line| !line.starts_with("| observable |")).skip(2);
    let mut listed = BTreeSet::new();
    for row in table.take_while(|line| line.starts_with('|')) {
        let cells: Vec<String> = row.split('|').map(|cell| cell.trim().replace('`', "")).collect();
        listed.extend(cells[3].split(", ").map(|rule| [cells[1].clone(), cells[2].clone(), rule.into()]));
    }
    assert!(listed == expected, "README.md differs in {:?}", Vec::from_iter(&listed ^ &expected));
}
