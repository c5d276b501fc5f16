//! Shows that each condition of a rule is necessary, by refuting a plan that violates it.

use crate::cases::{Counterexample, Mutant, condition};
use crate::note;
use crate::observable::{Observable, without_order_claims};
use crate::place::{Plan, Plans};
use crate::program::{LOCATIONS, around, error, parse, read};
use crate::select::{self, ChoiceIndex};
use std::collections::BTreeSet;
use suki_meaning::Seeded;
use suki_rewrites::analyses::space::Selection;
use suki_rewrites::language::condition::Conditions;

/// The attempts to draw a plan without the condition.
const DRAWS: usize = 60;
/// The plans that must pass with the condition.
const CONTROLS: usize = 6;

/// Saturates a program with and without a condition. A plan with a choice of `rule` that only the latter has must be refuted, and
/// rejected by the checker. The plans of the former must pass the same comparison.
pub fn check_counterexample(rule: &str, case: &Counterexample) {
    let Counterexample { name, observable, .. } = case;
    let source = read(&around(&[], &case.fragment, &[]));
    let (bounds, mut random) = (case.run.bounds(&source), Seeded::new(1));
    let held = case.also_without.iter().map(|name| condition(name)).fold(Conditions::all(), Conditions::without);
    let [with, without] = [held, held.without(condition(name))].map(|held| Plans::under(&source, held, false));
    let compare = |plan: Plan| {
        let program = without_order_claims(plan.program);
        let is_comparable = *observable == Observable::Validity || error(&program).is_none();
        is_comparable.then(|| (observable.difference(&source, &program, &bounds), Plan { program, ..plan }))
    };

    let targets = [with.choices_of(rule), with.choices(|_, _| true)];
    let controls = (0..DRAWS).filter_map(|draw| with.draw_with(&targets[draw % 2], &mut random));
    let controls: Vec<_> = controls.filter_map(compare).take(CONTROLS).collect();
    assert_eq!(controls.len(), CONTROLS, "{name}: the program has too few plans");
    if let Some((Some(difference), plan)) = controls.iter().find(|(difference, _)| difference.is_some()) {
        panic!("{name} does not prevent a wrong plan: {difference}\n{}", plan.program);
    }

    let selections = selections(&without, &without.choices_beyond(&with), rule, &mut random);
    let plans = selections.iter().filter_map(|selection| without.extract(selection, &mut random));
    let mut compared = plans.filter_map(compare).peekable();
    assert!(compared.peek().is_some(), "without {name}, `{rule}` yields no further valid plan of\n{source}");
    match (compared.find_map(|(difference, plan)| Some((difference?, plan))), observable) {
        (None, Observable::Nothing) => note(format!("without {name}: no plan is refuted")),
        (None, _) => panic!("without {name}, no plan is refuted of\n{source}"),
        (Some((difference, plan)), _) => {
            note(format!("without {name}: {difference}\n{}", plan.program));
            assert_ne!(*observable, Observable::Nothing, "{name} has an observable effect");
            assert!(!plan.is_accepted, "the checker accepts the wrong plan without {name}");
        }
    }
}

/// Draws selections with one of the `new` choices of `rule`. Those with the fewest other new choices come first, so that a refutation
/// is due to this rule.
fn selections(plans: &Plans, new: &BTreeSet<ChoiceIndex>, rule: &str, random: &mut Seeded) -> Vec<Selection> {
    let targets: Vec<_> = plans.choices_of(rule).into_iter().filter(|choice| new.contains(choice)).collect();
    let mut selections: Vec<_> =
        (0..DRAWS).filter_map(|_| select::with_one_of(plans.space(), &targets, random)).collect();
    selections.sort_by_cached_key(|selection| {
        let used = new.iter().filter(|(site, choice)| selection.chosen[*site] == Some(*choice));
        (used.count(), selection.sites().count())
    });
    selections
}

/// Checks that the right plan passes, and that the wrong plan is refuted.
pub fn check_mutant(mutant: &Mutant) {
    const COMMON: &str =
        r#"let x = clients.input::<u64>("in").send(a).map(|x| x.1); clients.output("out", z.map(|x| (0, x)));"#;
    let Mutant { mistake, observable, .. } = mutant;
    let common = mutant.common.as_deref().unwrap_or(COMMON);
    let [source, right, wrong] = [&mutant.source, &mutant.right, &mutant.wrong]
        .map(|rest| parse(&format!("{LOCATIONS}process c;\n{common}\n{rest}")));
    let bounds = mutant.run.bounds(&source);
    if let Some(difference) = observable.difference(&source, &right, &bounds) {
        panic!("{mistake}: the right plan is refuted: {difference}");
    }
    let difference = observable.difference(&source, &wrong, &bounds);
    note(format!("if {mistake}: {}", difference.unwrap_or_else(|| panic!("{mistake}: the wrong plan is not refuted"))));
}
