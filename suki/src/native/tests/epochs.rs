//! Compiled operators in scopes, beside the reference semantics and under crashes.

#![allow(missing_docs, clippy::all, reason = "the flow is written as in its `.ir` file")]

use super::reference::Compiled;
use crate::native::Executable;
use crate::prelude::*;
use std::collections::BTreeMap;
use suki_ir::{Op, TickKind};
use suki_meaning::{EvalContext, Recorded, Value, evaluate};
use suki_simulator::epochs::{Files, files, simulate};

#[suki::process]
struct A;
#[suki::process]
struct B;
#[suki::cluster(2)]
struct Workers;
#[suki::epoch(A, whole)]
struct Job;
#[suki::rounds(Job)]
struct Level;
#[suki::rounds(Level, at_most(3))]
struct Inner;
#[suki::epoch(A, windows(10ms).late_after(3ms))]
struct Pane;
#[suki::rounds(Pane)]
struct Step;

#[rustfmt::skip]
#[suki::flow]
fn conformance(a: A, b: B, workers: Workers, job: Job, level: Level, inner: Inner, pane: Pane, step: Step) {
    let rows = a.read_from::<(u64, u64)>(suki::json_lines("../tests/epochs/rows.jsonl"));

    let all = rows.batch(job);
    let addressed: Stream<(MemberId<Workers>, (u64, u64)), _> = all.map(|x| (MemberId::new((x.1 % 2) as u32), x));
    let counts = addressed.demux(workers).key_by(|x| x.1).count().entries().send(a).map(|x| x.1);
    let _counts = counts.write_to(suki::csv("counts"));
    let most = all.map(|x| x.1).max();
    let _shifted = counts.cross_singleton(most).map(|(x, most)| (x.0, x.1 + *most)).write_to(suki::csv("shifted"));

    let edges = all.map(|x| (x.0 % 11, x.1)).send(b).batch(level).persist();
    let start = a.source_iter(|| vec![(0u64, 0u64)]).batch(job).batch(level);
    let (found, define_found) = later::<Stream<(u64, u64), In<Level, A>>>();
    let seen = found.map(|x| x.0).defer_tick().persist();
    let further = found.send(b).join(edges).map(|x| (x.1.1, x.1.0 + 1)).send(a);
    let found = define_found.is(start.union(further.next_round()).unique().anti_join(seen));
    let _found = found.all_ticks().write_to(suki::csv("found"));
    let (grown, define_grown) = later::<Stream<(u64, u64), In<Inner, A>>>();
    let grown = define_grown.is(found.batch(inner).union(grown.send(b).map(|x| (x.0, x.1 + 1)).send(a).next_round()));
    let sizes = grown.persist().count().cross_singleton(inner.number()).map(|(n, round)| (*round, n));
    let _sizes = sizes.all_ticks().all_ticks().write_to(suki::csv("sizes"));

    let timed = rows.window(pane, |x| x.0);
    let _late = timed.late();
    let copies = timed.broadcast(workers).send(b).map(|x| x.1);
    let _recent = copies.recent(3).key_by(|x| x.1).count().entries().write_to(suki::csv("recent"));
    let (total, define_total) = later::<Singleton<u64, In<Pane, B>>>();
    let total = define_total.is(copies.count().cross_singleton(total.defer_tick(|| 0u64)).map(|(n, before)| n + *before));
    let _total = total.cross_singleton(pane.number()).map(|(n, start)| (*start, n)).write_to(suki::csv("total"));
    let _sums = copies.sort().scan(|| 0u64, |sum, x: (u64, u64), out: &mut Vec<(u64, u64)>| {
        *sum += x.1;
        out.push((x.0, *sum));
    }).write_to(suki::csv("sums"));
    let keys = timed.map(|x| (x.1, 0u64)).unique();
    let _fresh = keys.delta().write_to(suki::csv("fresh"));
    let _known = keys.persist().unique().join(copies.send(a).map(|x| (x.1, x.0))).map(|x| (x.0, x.1.1)).write_to(suki::csv("known"));

    let values = copies.map(|x| x.1 + 1);
    let least = values.filter(|v| *v > 8).min();
    let chosen = least.defer_tick().unwrap_or(values.count()).flat_map(|v| [(0u64, v)]);
    let ranks = values.unique().sort().enumerate().filter(|x| x.0 == 1).map(|x| (1u64, x.1));
    let ends = values.sort().last().flat_map(|v| [(2u64, v)]);
    let lows = values.filter_if_none(least).map(|v| (3u64, v));
    let folded = values.key_by(|v| *v % 2).fold(|| 0u64, #[commutative] |sum: &mut u64, v: u64| *sum += v);
    let before = folded.defer_tick().entries().map(|x| (4 + x.0, x.1));
    let history = timed.map(|x| x.1 % 3).persist();
    let length = history.count().flat_map(|v| [(6u64, v)]);
    let back = chosen.union(ranks).union(ends).union(lows).union(before).send(a);
    let pairs = history.unique().cross_product(back.filter(|x| x.0 == 2)).map(|x| (7 + x.0, x.1.1));
    let echoed = timed.send(a).filter_if_some(timed.filter(|x| x.1 == 9).max()).map(|x| (10u64, x.0));
    let _mixed = back.union(length).union(pairs).union(echoed).write_to(suki::csv("mixed"));

    let odd: Stream<(MemberId<Workers>, (u64, u64)), _> = timed.map(|x| (MemberId::new((x.1 % 2) as u32), x));
    let (down, define_down) = later::<Stream<(u64, u64), In<Step, Workers>>>();
    let down = define_down.is(odd.demux(workers).batch(step).union(down.filter(|x| x.1 > 2).map(|x| (x.0, x.1 - 3)).next_round()));
    let _down = down.send(b).map(|x| x.1).unique().all_ticks().write_to(suki::csv("down"));
}

const GOLDEN: &str = "../tests/epochs/conformance.txt";

fn flow() -> crate::Flow {
    crate::build(conformance).unwrap_or_else(|problems| panic!("{problems}"))
}

/// Returns the certified plan that moves the most operators to helpers, and with `sends_late` also to senders.
pub fn widest_plan(source: &suki_ir::Program, sends_late: bool) -> suki_ir::Program {
    let (streams, vocabulary) = (suki_ir::infer(source).0, suki_ir::check::Vocabulary::of(source).open());
    let space = suki_rewrites::analyses::epochs::Space::of(source, &streams, &vocabulary, true);
    let draft = space.draft(&space.widest(source.location_ids().collect(), sends_late), &|_| 2);
    let (plan, certificate) = draft.finish(&suki_optimizer::certificate_as_written(source, &streams));
    let layouts = suki_rewrites::layouts(&plan, &suki_ir::infer(&plan).0);
    assert_eq!(
        suki_verification::check(source, &plan, &certificate, &layouts, &Default::default()).err(),
        None,
        "{plan}"
    );
    assert!(plan.is_placed(), "{plan}");
    plan
}

/// Returns the flow as it is written, with the helpers of its `.ir` file, and under two certified plans.
fn executables() -> [Executable; 4] {
    // These tests run in `suki/examples`.
    let text = include_str!("../../../tests/epochs/conformance.ir").replace("\"tests/", "\"../tests/");
    let (flow, plan) = (flow(), suki_ir::parse(&text).0);
    assert_eq!(suki_ir::check(&plan).into_iter().filter(suki_ir::Diagnostic::is_error).collect::<Vec<_>>(), []);
    let planned = |plan| Executable::planned("conformance", plan, &flow.program, &flow.makes);
    let [split, early] = [false, true].map(|sends_late| widest_plan(&flow.program, sends_late));
    [&flow.program, &plan, &split, &early].map(|plan| planned(plan).expect("all code is there"))
}

/// Formats files as in the golden: a line for each, with its sorted rows.
fn listing(files: &Files) -> String {
    let line = |(path, rows): (&String, &String)| {
        let mut rows: Vec<&str> = rows.lines().collect();
        rows.sort_unstable();
        format!("{path}: {}\n", rows.join(" "))
    };
    files.iter().map(line).collect()
}

fn reference() -> Files {
    let (flow, pair) = (flow(), |(x, y): (u64, u64)| Value::pair(Value::number(x), Value::number(y)));
    let rows =
        include_str!("../../../tests/epochs/rows.jsonl").lines().map(|row| serde_json::from_str(row).expect("a pair"));
    let source = flow.program.operator_ids().find(|id| matches!(flow.program.operator(*id).op, Op::Read { .. }));
    let inputs = BTreeMap::from([(source.expect("it reads a file"), rows.map(pair).collect())]);
    let mut closures = Compiled::new(&flow.makes);
    let evaluation = evaluate(&flow.program, &inputs, &mut Recorded::default(), &mut EvalContext::new(&mut closures));
    let evaluation = evaluation.expect("it can be evaluated");
    assert!(evaluation.late.values().any(|late| !late.is_empty()));
    let mut files = Files::new();
    for epoch in evaluation.epochs {
        for (id, rows) in epoch.results.iter().filter(|(_, rows)| !rows.is_empty()) {
            let name = flow.program.operator(*id).name.as_deref().expect("it has a name").trim_start_matches('_');
            let is_whole = flow.program.tick_kind(epoch.scope) == TickKind::Whole;
            let path = if is_whole { name.to_string() } else { format!("{name}/{}.csv", epoch.number) };
            files.insert(path, rows.iter().map(|row| row.to_string().replace(['(', ')', ' '], "") + "\n").collect());
        }
    }
    files
}

#[test]
fn all_plans_publish_what_the_program_means() {
    let expected = listing(&reference());
    if std::env::var_os("SUKI_BLESS").is_some() {
        std::fs::write(GOLDEN, &expected).expect("the golden can be written");
    }
    assert_eq!(std::fs::read_to_string(GOLDEN).expect("the golden exists"), expected);
    for executable in executables() {
        assert_eq!(files(&executable.simulated()).map(|files| listing(&files)), Ok(expected.clone()));
    }
}

pub fn assert_survives_crashes(executable: &Executable, seeds: &str) {
    for (level, kinds) in [("elements", ["pause", "delay"]), ("processes", ["power", "reset"])] {
        let flags = ["--seeds", seeds, "--level", level].map(String::from);
        let report = simulate(&executable.simulated(), flags.into_iter()).expect("the flag is valid");
        if let Some(failed) = report.violations.first() {
            panic!("seed {}: {}: {}\n{}", failed.seed, failed.oracle, failed.why, failed.trace.join("\n"));
        }
        assert!(kinds.iter().all(|kind| report.faults[kind] > 10), "{report:?}");
    }
}

/// Under crashes, no epoch is early, lost or repeated.
mod crashes {
    use super::{assert_survives_crashes, executables};

    #[test]
    fn as_written() {
        assert_survives_crashes(&executables()[0], "40");
    }

    #[test]
    fn with_handwritten_helpers() {
        assert_survives_crashes(&executables()[1], "40");
    }

    #[test]
    fn under_the_first_plan() {
        assert_survives_crashes(&executables()[2], "40");
    }

    #[test]
    fn under_the_second_plan() {
        assert_survives_crashes(&executables()[3], "40");
    }
}

#[test]
#[ignore = "campaign: many seeds"]
fn long_campaign_of_epochs_under_crashes() {
    executables().iter().for_each(|executable| assert_survives_crashes(executable, "3000"));
}

#[suki::flow]
fn lossy_results(a: A, b: B, job: Job) {
    #[lossy]
    let sent = a.source_iter(|| vec![1u64]).batch(job).write_to(suki::csv("all")).all_ticks().send(b);
    let _seen = sent.inspect(|x| x.to_string());
}

/// A supervisor that is stopped exits with 0 if all processes have finished, although elements may be in flight here.
#[test]
fn work_behind_a_blocked_end_is_never_reported_as_finished() {
    let flow = crate::build(lossy_results).unwrap_or_else(|problems| panic!("{problems}"));
    let executable =
        Executable::planned("lossy", &flow.program, &flow.program, &flow.makes).expect("all code is there");
    assert_eq!(files(&executable.simulated()).map_err(|why| why.ends_with("cannot finish")), Err(true));
}
