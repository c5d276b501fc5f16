//! The reference semantics of epochs and loops on small programs whose results are known.

use crate::support;
use std::collections::BTreeMap;
use suki_ir::Op;
use suki_meaning::{Choices, EvalContext, Evaluation, NativeClosures, Recorded, Seeded, Value, evaluate, known};

fn closures() -> NativeClosures {
    NativeClosures::of([
        known!(|x: lend u64| *x),
        known!(|x: lend u64| *x > 1),
        known!(|x: own u64| x / 2),
        known!(|x: own u64| x - 1),
        known!(|x: own u64| (x % 2, x)),
        known!(|x: own u64| [x].to_vec()),
        (String::from("|x| (MemberId::<c>::new((x % 2) as u32), x)"), known!(|x: own u64| (x % 2, x)).1),
    ])
}

/// Evaluates statements that read the numbers `rows` and define `out`.
fn evaluated(scopes: &str, statements: &str, rows: &[u64], choices: &mut dyn Choices) -> Result<Evaluation, String> {
    let program = support::program(&format!(
        "process p; process q; cluster c[2]; {scopes} let rows = p.read_from::<u64>(csv(\"in\")); {statements}
         let _saved = out.write_to(stdout());"
    ));
    let read = program.operator_ids().filter(|id| matches!(program.operator(*id).op, Op::Read { .. }));
    let files: BTreeMap<_, _> = read.map(|id| (id, rows.iter().copied().map(Value::number).collect())).collect();
    evaluate(&program, &files, choices, &mut EvalContext::new(&mut closures())).map_err(|error| error.to_string())
}

fn listed<'a>(values: impl Iterator<Item = &'a Value>) -> String {
    values.map(Value::to_string).collect::<Vec<_>>().join(" ")
}

/// Checks the number and the elements of `out` in each epoch.
#[track_caller]
fn check(scopes: &str, statements: &str, rows: &[u64], expect: &[(u64, &str)]) {
    let epochs = evaluated(scopes, statements, rows, &mut Recorded::default()).expect("it runs").epochs;
    let found: Vec<(u64, String)> =
        epochs.iter().map(|it| (it.number, listed(it.results.values().flatten()))).collect();
    assert_eq!(found.iter().map(|(number, rows)| (*number, rows.as_str())).collect::<Vec<_>>(), expect);
}

const WHOLE: &str = "epoch job at p: whole;";

#[test]
fn whole_has_one_epoch_even_without_elements() {
    check(WHOLE, "let out = rows.batch(job).send(q).count();", &[7, 8, 7], &[(0, "3")]);
    check(WHOLE, "let out = rows.batch(job).send(q).count();", &[], &[(0, "0")]);
}

#[test]
fn each_member_aggregates_its_complete_share() {
    let shares = "let out = rows.batch(job).map(|x| (MemberId::<c>::new((x % 2) as u32), x)).demux(c)
        .count().flat_map(|x| [x].to_vec()).send(q).sort();";
    check(WHOLE, shares, &[1, 3, 5, 2], &[(0, "(0, 1) (1, 3)")]);
}

#[test]
fn a_loop_runs_while_any_instance_has_elements_for_it() {
    let halves = "let x: u64 = rows.batch(job).batch(level).union(x.send(q).filter(|x| *x > 1).map(|x| x / 2).next_round().send(p));
        let out = x.all_ticks();";
    check("epoch job at p: whole; rounds level in job;", halves, &[8, 2], &[(0, "8 2 4 1 2 1")]);
    check("epoch job at p: whole; rounds level in job: at_most(2);", halves, &[8, 2], &[(0, "8 2 4 1")]);
}

#[test]
fn an_inner_loop_starts_from_an_empty_state_in_each_round() {
    let scopes = "epoch job at p: whole; rounds outer in job; rounds inner in outer;";
    let nested = "let x: u64 = rows.batch(job).batch(outer).union(x.filter(|x| *x > 1).map(|x| x - 1).next_round());
        let y: u64 = x.batch(inner).union(y.filter(|x| *x > 1).map(|x| x - 1).next_round());
        let out = y.persist().count().all_ticks().all_ticks();";
    check(scopes, nested, &[3], &[(0, "1 2 3 1 2 1")]);
    check(scopes, &nested.replace("y.persist().count()", "inner.number()"), &[3], &[(0, "0 1 2 0 1 0")]);
}

const PANES: &str = "epoch pane at p: windows(10ms).late_after(5ms);";

#[test]
fn an_element_is_late_once_the_watermark_reaches_the_end_of_its_window() {
    let (windowed, rows) = ("let out = rows.window(pane, |x| *x);", [3, 14, 9, 15, 8, 10, 47]);
    check(PANES, windowed, &rows, &[(0, "3 9"), (10, "14 15 10"), (40, "47")]);
    let late = evaluated(PANES, windowed, &rows, &mut Recorded::default()).expect("it runs").late;
    assert_eq!(listed(late.values().flatten()), "8");
}

#[test]
fn empty_windows_run_only_as_far_as_recent_reaches() {
    let expect = [(0, "1"), (10, "1"), (20, "1"), (50, "2"), (60, "2"), (70, "2")];
    check(PANES, "let out = rows.window(pane, |x| *x).recent(3).count();", &[1, 50, 51], &expect);
    check(PANES, "let out = rows.window(pane, |x| *x).persist().count();", &[1, 50, 51], &[(0, "1"), (50, "3")]);
}

#[test]
fn batches_partition_the_input_in_order_and_are_never_empty() {
    let mut counts = std::collections::BTreeSet::new();
    for seed in 0..40 {
        let cut = evaluated(
            "epoch atom at p: batches(1ms);",
            "let out = rows.batch(atom);",
            &[1, 2, 3],
            &mut Seeded::new(seed),
        );
        let epochs: Vec<String> =
            cut.expect("it runs").epochs.iter().map(|it| listed(it.results.values().flatten())).collect();
        assert_eq!(epochs.join(" "), "1 2 3");
        counts.insert(epochs.len());
    }
    assert_eq!(counts, [1, 2, 3].into());
}

#[test]
fn a_program_that_never_ends_is_refused() {
    let found = evaluated(WHOLE, "let out = rows.batch(job); let _x = p.interval(1s);", &[], &mut Recorded::default());
    assert_eq!(found, Err("the program is not finite".into()));
}
