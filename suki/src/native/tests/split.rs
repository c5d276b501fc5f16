//! Partitions parse and format files, and run loops and sorted groups. The files must not change by a byte.

#![allow(missing_docs, clippy::all, reason = "the flow is written as an `.ir` file would be")]

use super::epochs::{assert_survives_crashes, widest_plan};
use crate::native::Executable;
use crate::prelude::*;
use suki_simulator::epochs::files;

#[suki::process]
struct A;
#[suki::epoch(A, whole)]
struct Job;
#[suki::rounds(Job, at_most(3))]
struct Step;
#[suki::epoch(A, windows(10ms).late_after(3ms))]
struct Pane;
#[suki::epoch(A, windows(50ms))]
struct Period;

#[rustfmt::skip]
#[suki::flow]
fn jobs(a: A, job: Job, step: Step, pane: Pane, period: Period) {
    let rows = a.read_from::<(u64, u64)>(suki::json_lines("../tests/epochs/rows.jsonl"));

    let edges = rows.map(|x| (x.0 % 11, x.1)).batch(job);
    let (next, define_next) = later::<Stream<(u64, u64), In<Step, A>>>();
    let ranks = edges.batch(step).union(next.next_round());
    let shares = ranks.join(edges.batch(step).persist()).map(|x| (x.1.1, x.1.0));
    let next = define_next.is(shares.sort().key_by(|x| x.0).fold(|| 0u64, |all: &mut u64, x: (u64, u64)| *all = (*all * 3 + x.1) % 101).entries());
    let _ranks = next.cross_singleton(step.number()).map(|(x, round)| (*round, x.0, x.1)).all_ticks().sort().write_to(suki::csv("ranks"));

    let timed = rows.window(pane, |x| x.0);
    // The late times of this file ascend.
    let _late = timed.late().scan(|| 0u64, |last, x: (u64, u64), out: &mut Vec<u64>| {
        out.push(x.0.checked_sub(*last).expect("late elements keep their order"));
        *last = x.0;
    }).inspect(|gap| gap.to_string());
    let _sums = timed.recent(2).sort().key_by(|x| x.1).scan(|| 0u64, |all, x: (u64, u64), out: &mut Vec<u64>| {
        *all = (*all * 3 + x.0) % 101;
        out.push(*all);
    }).entries().sort().write_to(suki::csv("sums"));

    let longer = rows.filter(|x| x.1 > 1).window(period, |x| x.0);
    let others = a.read_from::<(u64, u64)>(suki::json_lines("../tests/epochs/rows.jsonl")).window(period, |x| x.0 * 2);
    let _dropped = longer.late();
    let _also_dropped = others.late();
    let _ones = longer.union(others).map(|_| 1u64).write_to(suki::csv("ones"));
}

#[test]
fn split_files_have_the_same_bytes_and_survive_crashes() {
    let flow = crate::build(jobs).unwrap_or_else(|problems| panic!("{problems}"));
    let plan = widest_plan(&flow.program, false);
    assert_eq!(plan.to_string().matches("#[split]").count(), 5, "{plan}");
    let [written, planned] = [&flow.program, &plan]
        .map(|plan| Executable::planned("jobs", plan, &flow.program, &flow.makes).expect("all code is there"));
    let expected = files(&written.simulated()).expect("it finishes");
    assert!(expected.len() > 10 && expected.values().all(|rows| !rows.is_empty()), "{expected:?}");
    assert_eq!(files(&planned.simulated()), Ok(expected));
    assert_survives_crashes(&planned, "20");
}
