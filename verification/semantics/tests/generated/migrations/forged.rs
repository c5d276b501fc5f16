//! Plans that behave like their source, but that the checker must refuse for durable processes.

use super::program;
use crate::checker::check;
use crate::place::Plans;
use suki_ir::Program;
use suki_meaning::Seeded;
use suki_verification::{Permissions, check_states};

/// Returns the objections to a valid `plan` that has the certificate of itself as written, except for its names.
fn objections(source: &Program, plan: &Program) -> String {
    let certificate = suki_optimizer::certificate_as_written(source, &suki_ir::infer(source).0);
    assert_eq!(check(source, plan, &certificate).err(), None);
    let refusals = check_states(source, plan, &certificate, &Permissions::default()).err().unwrap_or_default();
    refusals.iter().map(ToString::to_string).collect()
}

#[test]
fn each_state_keeps_its_name_and_its_readers() {
    let text = r#"let one = x.unique(); let two = x.unique(); let other = y.unique();
        let all = one.union(other); clients.output("more", two.map(|x| (ClientId::new(0), x)));"#;
    let source = program(text);
    let with_names = |names: [&str; 3]| {
        let mut plan = source.clone();
        let states = plan.operators.iter_mut().filter(|it| it.op == suki_ir::Op::Unique);
        states.zip(names).for_each(|(state, name)| state.name = Some(name.into()));
        objections(&source, &plan)
    };
    assert_eq!(with_names(["one", "two", "other"]), "");
    assert!(with_names(["one", "two", "third"]).contains("`other` has no operator of its own"));
    assert!(with_names(["other", "two", "one"]).contains("has other elements"));
    assert!(with_names(["two", "one", "other"]).contains("lacks a reader"));
}

/// The planner excludes a rule by its property, and the checker by the terms of its instance.
#[test]
fn the_checker_refuses_a_plan_exactly_if_it_merges_states_or_a_rule_changes_one() {
    let changing =
        Vec::from_iter(suki_rewrites::rules::rules().iter().filter(|it| !it.keeps_states()).map(|it| it.name));
    for (statements, rule) in [
        ("let all = x.unordered().send(b).unique();", "unique-early"),
        ("let all = x.unique().filter(|x| x.0 > 1).unique();", "unique-elimination"),
        ("let all = x.join(z).filter(|x| x.1.0 > 1);", "filter-before-join"),
        (
            "let all = x.map(|x| (x.0, x)).join(z.map(|x| (x.1, x))).map(|x| (x.0, (x.1.0.1, x.1.1.0))).map(|x| x.1);",
            "project-before-join",
        ),
        ("let all = x.unique().union(x.unique().filter(|x| x.0 > 1));", ""),
    ] {
        let source = program(statements);
        let plans = Plans::of(&source);
        let targets = if rule.is_empty() { plans.choices(|_, _| true) } else { plans.choices_of(rule) };
        let mut drawn = (0..40).filter_map(|seed| plans.draw_with(&targets, &mut Seeded::new(seed)));
        let plan = drawn.find(|it| it.is_accepted && (rule.is_empty() || it.rules.contains(rule))).expect(statements);
        assert!(rule.is_empty() || changing.contains(&rule), "{rule}");
        let refusals = check_states(&source, &plan.program, &plan.certificate, &Permissions::default());
        assert!(refusals.is_err_and(|all| all.iter().any(|it| it.to_string().contains(rule))), "{}", plan.program);
        assert!((0..20).any(|seed| Plans::exact(&source).draw(&mut Seeded::new(seed)).is_some()), "{statements}");
    }
}
