//! Random queries over windows with gaps, beside a naive evaluation that runs every window.
//!
//! Each query must publish the naive rows, omit only windows that repeat them, and be the same alone, beside others and in a plan.

#![allow(missing_docs, reason = "the marker types are private to the tests")]

use super::epochs::widest_plan;
use super::reference::Compiled;
use crate::Flow;
use crate::native::Executable;
use crate::prelude::*;
use std::cell::RefCell;
use std::collections::BTreeMap;
use suki_ir::{Op, OperatorId, Program, TickId};
use suki_meaning::{Choices, Epoch, Epochs, EvalContext, Recorded, Seeded, Value, evaluate};
use suki_simulator::epochs::files;

#[suki::process]
struct A;
#[suki::process]
struct B;
#[suki::epoch(A, windows(10ms))]
struct Pane;

type Numbers = Stream<u64, In<Pane, B>>;
/// The sorted rows of one query, by the start of their window.
type Rows = BTreeMap<u64, Vec<String>>;

thread_local! {
    static TIMES: RefCell<Vec<u64>> = const { RefCell::new(Vec::new()) };
    /// The steps of the query under test, and of its neighbor.
    static QUERIES: RefCell<[Vec<usize>; 2]> = RefCell::default();
}

const STEPS: usize = 12;
/// The steps below this number emit nothing some time after their last input, so no row of theirs may be omitted.
const FINITE_STEPS: usize = 6;

#[rustfmt::skip]
#[suki::flow]
fn step(x: Numbers, pane: Pane, kind: usize) -> Numbers {
    match kind {
        0 => x.recent(3),
        1 => x.unique().delta(),
        2 => x.sort().scan(|| 0u64, |sum: &mut u64, v: u64, out: &mut Vec<u64>| { *sum += v; out.push(*sum % 7); }),
        // A countdown, which does not read the time.
        3 => {
            let (held, define) = later::<Stream<(u64, u64), In<Pane, B>>>();
            let held = define.is(x.map(|v| (v, v % 5)).union(held.filter(|h| h.1 > 0).map(|h| (h.0, h.1 - 1)).defer_tick()));
            held.filter(|h| h.1 == 0).map(|h| h.0)
        }
        // A timeout, whose state does not change while it waits.
        4 => {
            let (open, define) = later::<Stream<(u64, u64), In<Pane, B>>>();
            let new = x.cross_singleton(pane.number()).map(|(v, now)| (v, *now + 40));
            let held = new.union(open.defer_tick()).cross_singleton(pane.number()).map(|(h, now)| (h, h.1 <= *now));
            let _ = define.is(held.filter(|h| !h.1).map(|h| h.0));
            held.filter(|h| h.1).map(|h| h.0.0)
        }
        // A queue that releases one element in each window.
        5 => {
            let (rest, define) = later::<Numbers>();
            let ranked = x.unique().union(rest.defer_tick()).sort().enumerate();
            let _ = define.is(ranked.filter(|r| (1..5).contains(&r.0)).map(|r| r.1));
            ranked.filter(|r| r.0 == 0).map(|r| r.1)
        }
        6 => x.count().flat_map(|n| [n]),
        7 => x.persist().count().flat_map(|n| [n]),
        // A level that decays.
        8 => {
            let (level, define) = later::<Singleton<u64, In<Pane, B>>>();
            define.is(x.count().cross_singleton(level.defer_tick(|| 0u64)).map(|(n, old)| 9 * n + *old / 2)).flat_map(|n| [n])
        }
        // A set that only grows.
        9 => {
            let (all, define) = later::<Numbers>();
            define.is(x.union(all.defer_tick()).unique())
        }
        10 => x.persist().unique().cross_singleton(pane.number()).filter_map(|(v, now)| (*now / 10 % 7 == v).then_some(v)),
        _ => x.cross_singleton(pane.number().defer_tick(|| 0u64)).map(|(v, before)| (v + *before) % 7),
    }
}

fn times() -> Vec<u64> {
    TIMES.with_borrow(Vec::clone)
}

#[suki::flow]
fn queries(a: A, b: B, pane: Pane) {
    let timed = a.source_iter(|| times().into_iter()).window(pane, |time| *time);
    let _late = timed.late();
    let mut ends = [timed.unordered().map(|time| time % 7).send(b); 2];
    for (end, steps) in ends.iter_mut().zip(QUERIES.with_borrow(Clone::clone)) {
        for kind in steps {
            *end = step(*end, pane, kind);
        }
    }
    let _own = ends[0].write_to(suki::csv("own"));
    let _other = ends[1].write_to(suki::csv("other"));
}

fn flow(own: &[usize], other: &[usize]) -> Flow {
    QUERIES.set([own.to_vec(), other.to_vec()]);
    crate::build(queries).unwrap_or_else(|problems| panic!("{problems}"))
}

fn first(flow: &Flow, is_wanted: fn(&Op) -> bool) -> OperatorId {
    flow.program.operator_ids().find(|id| is_wanted(&flow.program.operator(*id).op)).expect("the flow has one")
}

fn sorted(rows: impl Iterator<Item = impl ToString>) -> Vec<String> {
    let mut rows: Vec<String> = rows.map(|row| row.to_string()).collect();
    rows.sort_unstable();
    rows
}

fn rows_of(flow: &Flow, epochs: impl IntoIterator<Item = Epoch>) -> Rows {
    let own = first(flow, |op| matches!(op, Op::Write(_)));
    epochs.into_iter().map(|it| (it.number, sorted(it.results[&own].iter()))).filter(|it| !it.1.is_empty()).collect()
}

fn published(flow: &Flow, plan: &Program) -> Result<Rows, String> {
    let executable = Executable::planned("queries", plan, &flow.program, &flow.makes).expect("all code is there");
    let start = |path: &str| path.strip_prefix("own/")?.strip_suffix(".csv")?.parse().ok();
    Ok(files(&executable.simulated())?
        .iter()
        .filter_map(|(path, rows)| Some((start(path)?, sorted(rows.lines()))))
        .collect())
}

fn interpreted(flow: &Flow) -> Rows {
    let (mut closures, files) = (Compiled::new(&flow.makes), BTreeMap::new());
    let evaluation = evaluate(&flow.program, &files, &mut Recorded::default(), &mut EvalContext::new(&mut closures));
    rows_of(flow, evaluation.expect("it runs").epochs)
}

/// Runs every window that starts before `end`.
fn naive(flow: &Flow, end: u64) -> Rows {
    let (mut closures, entry) = (Compiled::new(&flow.makes), first(flow, |op| matches!(op, Op::Window { .. })));
    let mut context = EvalContext::new(&mut closures);
    let mut epochs = Epochs::new(&flow.program, &mut context).expect("it is valid");
    let window = |start: u64| {
        let elements = times().into_iter().filter(|time| time / 10 * 10 == start).map(Value::number).collect();
        epochs.run(TickId(0), start, &[(entry, vec![elements])].into(), &mut context).expect("it runs")
    };
    rows_of(flow, (0..end).step_by(10).map(window))
}

#[test]
fn composed_queries_have_the_results_of_every_window() {
    for seed in 0..STEPS * STEPS {
        let mut random = Seeded::new(seed as u64);
        let own = [random.choose(FINITE_STEPS), seed / STEPS, seed % STEPS];
        // A timed cycle that gets elements in every window never drains, and would run to the limit.
        if matches!(own, [_, 6..=10, 4] | [_, 10, 3 | 5]) {
            continue;
        }
        let own = &own[random.choose(2)..];
        let other = [[0, 0], [6, 2], [4, 3]][random.choose(3)];
        let next = |time: &u64| Some(time + [1, 4, 10, 23, 60, 250][random.choose(6)]);
        TIMES.set(std::iter::successors(Some(3), next).take(6).collect());
        let (last, case) = (times()[5], format!("seed {seed}: {own:?} beside {other:?} over {:?}", times()));

        let (alone, shared) = (flow(own, &[]), flow(own, &other));
        let found = published(&alone, &alone.program).expect("it runs");
        let expected = naive(&alone, last + 400);
        assert!(found.iter().all(|(start, rows)| expected.get(start) == Some(rows)), "{case}: {found:?}, {expected:?}");
        for (start, rows) in expected.iter().filter(|(start, _)| !found.contains_key(start)) {
            assert!(own.iter().any(|kind| *kind >= FINITE_STEPS), "{case}: {start} is missing");
            let Some(next) = times().into_iter().find(|time| time >= start).map(|time| time / 10 * 10) else {
                continue;
            };
            let repeats = (*start..next).step_by(10).all(|later| expected.get(&later) == Some(rows));
            assert!(*start < next && repeats, "{case}: {start} is missing");
        }
        assert_eq!(interpreted(&shared), found, "{case}");
        let plan = if seed % 5 == 0 { widest_plan(&shared.program, false) } else { shared.program.clone() };
        assert_eq!(published(&shared, &plan), Ok(found), "{case}");
    }
}

#[test]
fn a_huge_gap_is_skipped_at_a_fixed_point_and_refused_without_one() {
    TIMES.set(vec![3, 1 << 50]);
    let (decaying, counting) = (flow(&[4, 9, 8], &[]), flow(&[6, 2], &[]));
    assert_eq!(published(&decaying, &decaying.program), Ok(interpreted(&decaying)));
    let refusal = published(&counting, &counting.program).expect_err("the gap is too long");
    assert!(refusal.contains("needs every window of `pane`"), "{refusal}");
}

#[test]
fn times_that_jump_are_windowed_as_in_the_interpreter() {
    let flow = flow(&[], &[]);
    TIMES.set(vec![1, u64::MAX, 2, 13]);
    assert_eq!(interpreted(&flow).values().map(Vec::len).collect::<Vec<_>>(), [2, 1, 1]);
    for mut random in (0..40).map(Seeded::new) {
        TIMES.set((0..8).map(|_| [0, 0, 990, 2_000, 9_000][random.choose(5)] + random.choose(30) as u64).collect());
        assert_eq!(published(&flow, &flow.program), Ok(interpreted(&flow)), "{:?}", times());
    }
}
