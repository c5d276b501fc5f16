//! One property test for each rule, with the name of the rule.

use crate::cases::{Cases, all_conditions, condition};
use crate::conditions::{check_counterexample, check_mutant};
use crate::observable::Observable;
use crate::place::{Plan, Plans};
use crate::program::{around, error, parse, read, steps};
use crate::property::{Environment, for_all, setting};
use crate::scopes;
use proptest::prelude::*;
use std::collections::BTreeSet;
use suki_ir::Program;
use suki_meaning::Seeded;
use suki_rewrites::language::condition::Conditions;
use suki_rewrites::rules;

/// The programs for each rule, unless `SUKI_PROGRAMS` is set.
const PROGRAMS: u32 = 8;
/// The plans for each program, and the attempts to draw them.
const PLANS: usize = 2;
const DRAWS: usize = 10;

macro_rules! tests {
    ($($rule:ident,)*) => {
        const TESTED: &[&str] = &[$(stringify!($rule)),*];
        $(
            #[test]
            fn $rule() {
                check(&stringify!($rule).replace('_', "-"));
            }
        )*
    };
}

tests! {
    combine_before_send,
    combine_early,
    decouple,
    enter,
    filter_across_batch,
    filter_before_join,
    filter_before_map,
    forget_before_hop,
    forget_early,
    fuse,
    fuse_stateless,
    gather,
    gather_together,
    implement_arrival_order,
    implement_cross_replicated,
    implement_inspect,
    implement_join,
    implement_join_replicated,
    implement_persist,
    implement_quorum,
    implement_region,
    implement_running,
    implement_scan,
    implement_sink,
    implement_source,
    implement_stateless,
    implement_union,
    implement_unique,
    implement_whole,
    lock_keys,
    map_across_batch,
    order_by_key,
    partition,
    partition_together,
    project_before_join,
    project_early,
    push_down,
    push_down_tagged,
    refer,
    reorder_joins,
    replicate,
    send_by_key,
    split_behind_barrier,
    split_by_key,
    split_counter,
    split_epoch,
    split_file,
    split_handler,
    split_log,
    split_merge,
    split_stateless_tick,
    split_with_copies,
    stateless_across_all_ticks,
    stateless_before_union,
    unique_early,
    unique_elimination,
    widen,
}

fn check(rule: &str) {
    let cases = Cases::of(rule);
    cases.conditions.iter().for_each(|case| check_counterexample(rule, case));
    cases.mutants.iter().for_each(check_mutant);
    cases.fragments.iter().for_each(|fragment| check_fragment(rule, fragment, &cases));
    if cases.handlers {
        crate::handlers::check(rule);
    }
    if cases.epochs {
        println!("== {} plans have the results of their programs\n", scopes::check_plans_with(rule));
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
    println!("== {counts}: {fragment}\n");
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

#[test]
fn every_rule_has_a_test() {
    for rule in rules() {
        assert!(TESTED.contains(&rule.name.replace('-', "_").as_str()), "add `{}` to {}", rule.name, file!());
        let cases = Cases::of(rule.name);
        assert!(cases.epochs || cases.handlers || !cases.fragments.is_empty(), "`{}` has no fragment", rule.name);
        assert!(cases.handlers || !cases.mutants.is_empty(), "`{}` has no mutant", rule.name);
    }
    let files = std::fs::read_dir(Cases::folder()).expect("it exists").count();
    assert_eq!([TESTED.len(), files], [rules().len(); 2], "a test or a file belongs to no rule");
}

#[test]
fn every_condition_has_a_counterexample() {
    let mut untested: BTreeSet<_> = all_conditions().collect();
    for rule in rules() {
        let tested: Vec<_> = Cases::of(rule.name).conditions.iter().map(|case| condition(&case.name)).collect();
        for condition in rule.conditions {
            assert!(tested.contains(condition), "`{}` has no counterexample for {condition:?}", rule.name);
        }
        untested.retain(|condition| !tested.contains(condition));
    }
    assert!(untested.is_empty(), "no rule has a counterexample for {untested:?}");
}

#[test]
fn the_readme_lists_the_conditions_that_no_trace_refutes() {
    let mut expected = BTreeSet::new();
    for rule in rules() {
        let cases = Cases::of(rule.name).conditions.into_iter().filter(|case| case.observable != Observable::Traces);
        expected.extend(cases.map(|case| [format!("{:?}", case.observable), case.name, rule.name.into()]));
    }
    let readme = std::fs::read_to_string(Cases::folder().with_file_name("README.md")).expect("it exists");
    let table = readme.lines().skip_while(|line| !line.starts_with("| observable |")).skip(2);
    let mut listed = BTreeSet::new();
    for row in table.take_while(|line| line.starts_with('|')) {
        let cells: Vec<String> = row.split('|').map(|cell| cell.trim().replace('`', "")).collect();
        listed.extend(cells[3].split(", ").map(|rule| [cells[1].clone(), cells[2].clone(), rule.into()]));
    }
    assert!(listed == expected, "README.md differs in {:?}", Vec::from_iter(&listed ^ &expected));
}
