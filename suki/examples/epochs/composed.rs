//! Scopes that feed each other.

use suki::prelude::*;
use suki::protocols::{float_sums, sessions, top};

#[suki::data]
struct Row {
    key: u64,
    value: u64,
}

#[suki::process]
pub struct A;
#[suki::process]
pub struct B;
#[suki::epoch(B, windows(1min))]
pub struct Minute;
#[suki::epoch(A, windows(1s))]
pub struct Second;
#[suki::epoch(B, whole)]
pub struct Job;

/// Runs several queries over the times in `first.jsonl`, and those that `feed.sh` prints.
#[suki::flow]
pub fn composed(a: A, b: B, minute: Minute, second: Second, job: Job) {
    // A table, whose end passes a stateful operator, two channels and an epoch.
    let table = a.read_from::<(u64, u64)>(suki::csv("table.csv")).unique().send(b).batch(job);
    let _none = table.filter(|x| x.0 > 9).map(|x| Row { key: x.0, value: x.1 }).write_to(suki::csv("none.csv"));
    let known = table.all_ticks().send(a).window(second, |_| 0);
    let first = a.read_from::<u64>(suki::json_lines("first.jsonl"));
    #[accept(S0110)]
    let times = a.read_from::<u64>(suki::program("sh feed.sh")).union(first).window(second, |time| *time);
    let _joined = times.map(|time| (time % 3, time)).join(known.persist()).map(|x| x.1).write_to(suki::csv("joined"));

    // Windows of windows.
    let counts = times.count().write_to(suki::csv("counts"));
    #[accept(S0110)]
    let starts =
        counts.cross_singleton(second.number()).map(|x| *x.1).all_ticks().send(b).window(minute, |start| *start);
    let _busy = starts.count().write_to(suki::csv("busy"));

    // Queries that need different numbers of empty windows.
    let keys = times.map(|time| time % 3).send(b);
    let _fresh = keys.unique().delta().write_to(suki::csv("fresh"));
    let _recent = keys
        .key_by(|key| *key)
        .count()
        .entries()
        .recent(5)
        .key_by(|x| x.0)
        .max()
        .values()
        .write_to(suki::csv("recent"));
    let (held, define_held) = later::<Stream<(u64, bool), In<Second, B>>>();
    let held = define_held.is(times
        .send(b)
        .union(held.filter(|x| !x.1).map(|x| x.0).defer_tick())
        .cross_singleton(second.number())
        .map(|x| (x.0, x.0 > 0 && x.0 + 7_000 <= *x.1)));
    let _due = held.filter(|x| x.1).map(|x| x.0).write_to(suki::csv("due"));
    let _late = times.late().union(known.late().map(|x| x.0)).send(b).union(starts.late());

    // The flows of the library.
    let events = times.map(|time| (time % 3, time, time % 2));
    let visits = sessions(events, second, 2500);
    let _visits = visits.map(|x| (x.0, x.1[0].0, x.1.len())).write_to(suki::csv("visits"));
    let _latest = top(times, 2).enumerate().write_to(suki::csv("latest"));
    let shares = times.map(|time| (time % 2, 1.0 / time as f64));
    let _sums = float_sums(shares).map(|x| (x.0, x.1.to_bits())).write_to(suki::csv("sums"));
}
