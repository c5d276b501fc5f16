//! Plans of programs with epochs: what they gain, what stays at root processes, and the forged plans that the checker rejects.

use crate::checker::check;
use crate::support::plan::{assert_refused, checked, gain, named, planned};
use crate::support::read;
use suki_ir::check::Vocabulary;
use suki_ir::{Op, Program};
use suki_optimizer::certificate_as_written;
use suki_rewrites::analyses::epochs::Space;
use suki_rewrites::{Certificate, Distribution, Key};

const WORD_COUNT: &str = include_str!("../../../examples/epochs/word_count.ir");
const NEXMARK: &str = include_str!("../../../examples/epochs/nexmark.ir");

#[test]
fn word_count_scales_until_its_reader_is_the_bottleneck() {
    let within = |machines| checked(WORD_COUNT, machines);
    let gains: Vec<f64> = (2..12).map(|machines| gain(&within(machines))).collect();
    assert_eq!(within(8).after.machines, 8, "the root process that deals the file is one of them");
    assert!(gains.is_sorted(), "{gains:?}");
}

#[test]
fn nexmark_is_limited_by_its_source() {
    assert_eq!(planned(NEXMARK, false).after.bottleneck, "source");
}

const GRAPH: &str = include_str!("../../../benches/jobs/graph.ir");

#[test]
fn rates_in_a_loop_grow_with_its_rounds() {
    let rate = |text: &str, name: &str| {
        let (program, streams) = read(text);
        suki_cost_model::rates(&program, &streams, &Vocabulary::of(&program), &Default::default())
            .of(named(&program, name))
            .total
    };
    let looped = program("let x: (u64, u64) = rows.batch(level).union(x.next_round()); let out = x.all_ticks();");
    assert_eq!([rate(&looped, "x"), rate(&looped.replace("in pane", "in pane: at_most(5000)"), "x")], [10.0, 5000.0]);
    assert_eq!([rate(GRAPH, "shares"), rate(&GRAPH.replace("(21)", "(2000)"), "shares")], [21.0, 2000.0]);
}

fn program(statements: &str) -> String {
    format!(
        "struct Hidden {{ id: u64, #[serde(skip)] n: u64 }}
         process a; process b; epoch pane at a: windows(2s); rounds level in pane;
         let timed = a.read_from::<(u64, u64)>(csv(\"in\")).window(pane, |x| x.0); let _late = timed.late();
         let rows = timed.unordered().send(b);
         {statements} let _saved = out.write_to(csv(\"out\"));"
    )
}

/// Returns the plan that moves the most, which the checker accepts.
fn widest(statements: &str, sends_late: bool) -> (Program, Certificate) {
    let (source, streams) = read(&program(statements));
    let space = Space::of(&source, &streams, &Vocabulary::of(&source).open(), false);
    let draft = space.draft(&space.widest(source.location_ids().collect(), sends_late), &|_| 2);
    let (plan, certificate) = draft.finish(&certificate_as_written(&source, &streams));
    assert_eq!(check(&source, &plan, &certificate).err(), None, "{plan}");
    (plan, certificate)
}

/// Returns the locations of the operators called `op` in the widest plan.
fn places(statements: &str, op: &str) -> Vec<String> {
    let (plan, _) = widest(statements, true);
    let streams = suki_ir::infer(&plan).0;
    let found = plan.operator_ids().filter(|id| plan.operator(*id).op.name() == op);
    found.map(|id| plan.location(streams[id.index()].at).name.clone()).collect()
}

const SORTED_GROUPS: &str =
    "let out = rows.sort().key_by(|x| x.0).fold(|| 0u64, |all, x| *all = *all / 2 + x.1).entries();";

#[test]
fn traps_are_not_rewritten() {
    let check =
        |statements: &str, op: &str, expected: &[&str]| assert_eq!(places(statements, op), expected, "{statements}");
    // A filter goes to the sender, but not before the `window`, whose watermark it would change.
    check("let out = rows.filter(|x| x.1 > 0);", "filter", &["a_helper"]);
    check("let out = rows.filter(|x| x.1 > 0);", "window", &["a_helper"]);
    check("let out = rows.filter(|x| 7 / x.1 > 0);", "filter", &["b_helper"]);
    check("let out = timed.filter(|x| x.1 > 0);", "filter", &["a"]);
    check("let out = timed.filter(|x| x.1 > 0);", "read_from", &["a"]);
    check("let out = rows.union(timed.late().window(pane, |x| x.1).send(b));", "read_from", &["a"]);
    check("let out = rows.sort();", "sort", &["b"]);
    check("let out = rows.sort();", "write_to", &["b"]);
    check("let out = rows.unique().persist().unique();", "unique", &["b_helper", "b"]);
    check("let out = rows.cross_singleton(pane.number()).map(|(x, n)| x.0 + *n);", "map", &["b_helper"]);
    check("let out = rows.cross_singleton(rows.count()).map(|(x, n)| x.0 + *n);", "map", &["b"]);
    // A history is never sent, so it cannot be partitioned by two keys.
    check("let out = rows.join(rows.persist());", "persist", &["b_helper"]);
    check("let all = rows.persist(); let out = rows.join(all).join(all.map(|x| (x.1, x.0)));", "persist", &["b"]);
    check(SORTED_GROUPS, "sort", &["b_helper"]);
    check(&SORTED_GROUPS.replace("|x| x.0)", "|x| x.0 % 4)"), "sort", &["b"]);
    check(&SORTED_GROUPS.replace("rows.sort()", "timed"), "fold", &["a_helper"]);
    check(&SORTED_GROUPS.replace("rows.sort()", "timed"), "read_from", &["a"]);
    check("let out = rows.map(|x| Hidden { id: x.0, n: x.1 }).sort();", "map", &["b"]);
    check("let out = rows.reduce(#[commutative] |a, b| a.1 += b.1);", "reduce", &["a_helper", "b"]);
    check("let out = rows.reduce(#[commutative] |a, b| { a.0 += 1; a.1 += b.1; });", "reduce", &["b"]);
    check("let out = rows.fold(|| 0u64, #[commutative] |n, x| *n += 7 / x.1);", "fold", &["b_helper", "b"]);
    let looped = "let x: (u64, u64) = rows.batch(level).union(x.next_round()).unique(); let out = x.all_ticks();";
    check(looped, "unique", &["b_helper"]);
}

/// Makes the same replacement in a source and in its widest plan, and expects a refusal.
#[track_caller]
fn assert_forged(statements: &str, sends_late: bool, [old, new]: [&str; 2], reason: &str) {
    let (plan, certificate) = widest(statements, sends_late);
    assert!(plan.to_string().contains(old), "{plan}");
    let [source, plan] = [program(statements), plan.to_string()].map(|text| suki_ir::parse(&text.replace(old, new)).0);
    assert_refused(&source, &plan, &certificate, reason);
}

#[test]
fn forged_plans_are_rejected() {
    let filter = "let out = rows.filter(|x| x.1 > 0);";
    assert_forged(filter, true, ["x.1 > 0", "7 / x.1 > 0"], "cannot move");
    assert_forged(filter, true, [".unordered()", ".filter(|x| x.1 < 9)"], "observes an order");
    assert_forged("let out = rows.unique();", false, ["unique()", "sort()"], "observes an order");
    assert_forged(SORTED_GROUPS, false, ["key_by(|x| x.0)", "key_by(|x| x.1)"], "pulled back");
    assert_forged(filter, false, ["csv(\"in\")", "parquet(\"in\")"], "cannot be split");
    assert_forged(filter, false, ["filter(|x| x.1 > 0)", "inspect(|x| x.1.to_string())"], "needs all of an epoch");
    let ordered = "let out = timed.key_by(|x| x.0).fold(|| 0u64, #[commutative] |all, x| *all += x.1).entries();";
    assert_forged(ordered, false, ["#[commutative] |all", "|all"], "observes an order");
    let hidden = "let out = rows.map(|x| Shown { id: x.0, n: x.1 }); struct Shown { id: u64, n: u64 }";
    assert_forged(hidden, false, ["Shown { id: x.0", "Hidden { id: x.0"], "cannot be sent");
    let sum = "let out = rows.reduce(#[commutative] |a, b| a.1 += b.1);";
    assert_forged(sum, true, ["a.1 += b.1", "a.1 += 1"], "the step is not known");
    let count = "let out = rows.key_by(|x| x.0).count().entries();";
    assert_forged(count, true, ["*merged += partial", "*merged += 1"], "does not merge");
    let swapped = "let out = rows.map(|x| (x.1, x.0)).join(rows);";
    assert_forged(swapped, false, ["(x.1, x.0)", "(x.0, x.1)"], "pulled back");
}

#[test]
fn inputs_that_are_partitioned_by_another_key_are_rejected() {
    let steps = ["join(rows.sort())", "anti_join(rows.sort().map(|x| x.1))"];
    for statements in steps.map(|step| format!("let out = rows.{step};")) {
        let (mut plan, mut certificate) = widest(&statements, false);
        let keyed = plan.operators.iter().position(|it| matches!(it.op, Op::Join { .. } | Op::AntiJoin));
        let channel = plan.operators[keyed.expect("it has the operator")].inputs[0].index();
        let key = Key::Path(vec!["1".into()]);
        *plan.operators[channel].op.closures_mut()[0] =
            suki_ir::Closure::from_canonical(key.to_closure_text(), suki_ir::Span::NONE);
        certificate.placements[channel].distribution = Distribution::Hash(key);
        assert_refused(&read(&program(&statements)).0, &plan, &certificate, "on one side");
    }
}
