//! Random programs with epochs: their plans pass the checker and have the same results, and hops in a scope change no result.

use crate::checker::optimize;
use crate::closures::Evaluated;
use crate::program::read;
use crate::property::setting;
use std::collections::{BTreeMap, BTreeSet};
use suki_cost_model::{Profile, Target};
use suki_ir::check::Vocabulary;
use suki_ir::{Op, Program};
use suki_meaning::{Choices, EvalContext, Recorded, Seeded, Value, evaluate};
use suki_optimizer::{Goal, certificate_as_written};
use suki_rewrites::analyses::epochs::Space;

/// Statements in an epoch. `X` and `Y` are earlier streams, `N` is the new one, and `R` a loop. `HOP` stands for a round trip or
/// for nothing.
const STEPS: [&str; 15] = [
    "N = X HOP.map(|x| (x.1, x.0));",
    "N = X.union(Y HOP).unique();",
    "N = X HOP.join(Y).map(|x| (x.1.0, x.1.1)).unique();",
    "N = X.anti_join(Y.filter(|x| x.1 > 0).map(|x| x.0) HOP);",
    "N = X HOP.key_by(|x| x.0).count().entries();",
    "N = X.recent(2) HOP.persist().unique();",
    "N = X HOP.filter(|x| x.1 > 0).key_by(|x| x.1).max().values();",
    "N = X.recent(2) HOP.key_by(|x| x.0).fold(|| 0u64, #[commutative] |sum, x| *sum += x.1).entries();",
    "N = X HOP.count().flat_map(|partial| [partial]).map(|x| (x, x));",
    "N = X HOP.cross_singleton(pane.number()).map(|x| (x.0.0, *x.1));",
    "N_all: (u64, u64) = X.batch(R).union(N_all.filter(|x| x.1 < 2) HOP.map(|x| (x.0, x.1 + 2)).next_round()); let N = N_all.all_ticks();",
    "N = X HOP.sort().key_by(|x| x.0).scan(|| 0, |sum, x, out| { *sum = (*sum * 3 + x.1) % 7; out.push((x.0, *sum)); }).values();",
    "N = X.anti_join(Y HOP.map(|x| (x.1, x.0)).map(|x| x.0).defer_tick().persist());",
    "N = X HOP.map(|x| (x.1, x.0)).delta();",
    "N_all: (u64, u64) = X.batch(R).union(N_new.next_round()).unique().anti_join(N_all.map(|x| x.0).defer_tick().persist());
     let N_new = N_all HOP.join(Y.batch(R).persist()).map(|x| (x.1.0, x.1.1)); let N = N_all.all_ticks();",
];

/// Returns a program of these steps, each with the number of its row and of its second input.
pub fn text(steps: &[(usize, usize)], hop: &str) -> String {
    let mut text = String::from(
        "process a; process b; epoch pane at a: windows(2ms);
         let s0 = a.read_from::<(u64, u64)>(csv(\"in.csv\")).window(pane, |x| x.0); let _late = s0.late();\n",
    );
    for (number, (row, other)) in steps.iter().enumerate() {
        let names = [("X", number), ("Y", other % (number + 1)), ("N", number + 1)];
        let step = STEPS[row % STEPS.len()].replace(" HOP", hop).replace('R', &format!("r{number}"));
        let step = names.iter().fold(step, |step, (name, stream)| step.replace(name, &format!("s{stream}")));
        text += &format!("rounds r{number} in pane; let {step}\n");
    }
    text + &format!("let _saved = s{}.sort().write_to(stdout());", steps.len())
}

/// Returns a program with every step.
pub fn with_all_steps() -> String {
    text(&(0..STEPS.len()).map(|row| (row, 0)).collect::<Vec<_>>(), "")
}

/// Returns the results of each epoch, if each file has these `rows`.
pub fn results(program: &Program, rows: &[Value]) -> Vec<Vec<Value>> {
    let source = program.operator_ids().filter(|id| matches!(program.operator(*id).op, Op::Read { .. }));
    let files: BTreeMap<_, _> = source.map(|id| (id, rows.to_vec())).collect();
    let evaluation =
        evaluate(program, &files, &mut Recorded::default(), &mut EvalContext::new(&mut Evaluated::default()));
    evaluation.expect("it runs").epochs.into_iter().flat_map(|epoch| epoch.results.into_values()).collect()
}

/// Draws the steps of a program, and the rows of its file.
fn generate(random: &mut Seeded) -> (Vec<(usize, usize)>, Vec<Value>) {
    let steps: Vec<_> = (0..4).map(|_| (random.choose(STEPS.len()), random.choose(4))).collect();
    let rows: Vec<Value> =
        (0..8).map(|at| Value::pair(Value::number(at / 2), Value::number(random.choose(3) as u64))).collect();
    (steps, rows)
}

/// Checks random plans of random programs with epochs, and returns the number of those that use `rule`.
pub fn check_plans_with(rule: &str) -> usize {
    let mut random = Seeded::new((rule.bytes().map(u64::from).sum::<u64>() << 32) | u64::from(setting("SUKI_SEED", 1)));
    let (mut rules, mut uses) = (BTreeSet::new(), 0);
    for number in 0..setting("SUKI_PROGRAMS", 20).max(20) {
        let (steps, rows) = generate(&mut random);
        let spread = read(&text(&steps, ".send(b).send(a)"));
        let (expected, streams) = (results(&spread, &rows), suki_ir::infer(&spread).0);
        let written = certificate_as_written(&spread, &streams);
        let space = Space::of(&spread, &streams, &Vocabulary::of(&spread).open(), false);
        let (mut choice, retreats) = (space.widest(spread.location_ids().collect(), number % 2 == 0), space.retreats());
        for parts in 2..5 {
            let (plan, certificate) = space.draft(&choice, &|_| parts).finish(&written);
            assert_eq!(crate::checker::check(&spread, &plan, &certificate).err(), None, "{plan}");
            assert_eq!(results(&plan, &rows), expected, "{plan}");
            uses += usize::from(certificate.placements.iter().any(|placement| placement.rule == rule));
            rules.extend(certificate.placements.into_iter().map(|placement| placement.rule));
            for _ in 0..12 {
                choice = space.after(&choice, retreats[random.choose(retreats.len())]).unwrap_or(choice);
            }
        }
    }
    let expected = [rule, "combine-before-send", "push-down", "partition", "gather"];
    assert!(expected.iter().all(|rule| rules.contains(*rule)), "{rules:?}");
    uses
}

#[test]
fn plans_with_epochs_have_the_results_of_their_programs() {
    let (target, mut with_rows) = (Target::shipped("emulated-cluster").expect("it is shipped"), 0);
    for seed in 0..40 {
        let (steps, rows) = generate(&mut Seeded::new(seed));
        let [local, spread] = ["", ".send(b).send(a)"].map(|hop| read(&text(&steps, hop)));
        let expected = results(&local, &rows);
        assert_eq!(results(&spread, &rows), expected, "{spread}");
        with_rows += usize::from(!expected.concat().is_empty());

        let outcome = optimize(&spread, &Profile::default(), &target, &Goal::default()).expect("it has a plan");
        assert_eq!(crate::checker::check(&spread, &outcome.plan, &outcome.certificate).err(), None);
        assert_eq!(results(&outcome.plan, &rows), expected, "{}", outcome.plan);
        let streams = suki_ir::infer(&spread).0;
        let written = certificate_as_written(&spread, &streams);
        let check = |plan: &Program| crate::checker::check(&spread, plan, &written);
        assert!(check(&spread).is_ok(), "{:?}", check(&spread));
        for (old, new) in [
            ("windows(2ms)", "windows(3ms)"),
            ("window(pane, |x| x.0)", "window(pane, |x| x.1)"),
            ("process b;", "process b; process c;"),
            ("process b;", "process b; fuse(a, b);"),
        ] {
            let changed = read(&text(&steps, ".send(b).send(a)").replace(old, new));
            assert!(check(&changed).is_err(), "{new}");
        }
    }
    assert!(with_rows > 20, "{with_rows}");
}
