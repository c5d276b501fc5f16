//! Running values, and the regions that belong to a tick.

use super::{PRELUDE, check};

#[test]
fn only_snapshots_read_running_values() {
    check(
        "let total = sorted.fold(|| 0u64, |sum, (_, r)| *sum += r.id); let _x = total.map(|sum| sum + 1);",
        r#"
            S0023 `map` cannot read `total`: only `snapshot` can read a running value
            at map(|sum| sum + 1) -- expected an unkeyed stream
            see fold(|| 0u64, |sum, (_, r)| *sum += r.id) -- `total` is a running value
            help: read it with `.snapshot(tick)`, which gives its value at the start of a tick; for a final value, aggregate in an `epoch`
        "#,
    );
    for (reader, call) in [("send", "send(other)"), ("batch", "batch(t)")] {
        let error = format!(
            "S0023 `{reader}` cannot read `votes.count()`: only `snapshot` can read a running value
             at {call} -- expected a collection
             see count() -- `votes.count()` is a running value
             help: read it with `.snapshot(tick)`, which gives its value at the start of a tick; for a final value, aggregate in an `epoch`"
        );
        check(&format!("let _x = votes.count().{call};"), &error);
    }
    check(
        r#"clients.output("counts", sorted.key_by(|(_, r)| r.key).count());"#,
        r#"
            S0023 `output` cannot read `sorted.key_by(..).count()`: only `snapshot` can read a running value
            at output("counts", sorted.key_by(|(_, r)| r.key).count()) -- expected a collection
            see count() -- `sorted.key_by(..).count()` is a running value per key
            help: read it with `.snapshot(tick)`, which gives its value at the start of a tick; for a final value, aggregate in an `epoch`
        "#,
    );
    check(
        "let _x = votes.snapshot(t);",
        r#"
            S0013 `snapshot` takes a running value or a lattice stream, but `votes` is a collection
            at snapshot(t) -- expected a running value or a lattice stream
            see send(leader) -- `votes` is a collection
            help: aggregate it first with `.fold(..)`, `.count()` or `.max()`; a collection enters a tick with `.batch(tick)`
        "#,
    );
    check(
        "let _x = votes.count().all_ticks();",
        r#"
            S0093 `all_ticks` only works inside a tick, but `votes.count()` is not in one
            at all_ticks() -- expected a stream inside a tick
            see count() -- `votes.count()` is outside ticks
            help: remove `.all_ticks()`
        "#,
    );
    check(
        "let _x = votes.count().snapshot(m);",
        r#"
            S0008 `votes.count()` is at `leader`, but tick `m` is at `members`
            at snapshot(m) -- expected a stream at `members`
            see count() -- this is at `leader`
            see m -- tick `m` is at `members`
            help: add `.broadcast(members)` or `.demux(members)` before aggregating the elements
        "#,
    );
}

#[test]
fn what_aggregates_need() {
    for (stream, shown, aggregate, arguments) in [
        ("votes", "votes", "fold", "|| 0u64, |sum, (_, v)| *sum += v.id"),
        ("votes", "votes", "reduce", "|a, b| *a = b"),
        ("votes.key_by(|(m, _)| *m)", "votes.key_by(..)", "reduce", "|a, b| *a = b"),
    ] {
        let error = format!(
            r#"S0010 `{aggregate}` depends on order, but `{shown}` is unordered
             at {aggregate}({arguments}) -- expected an ordered stream
             see input::<Request>("requests") -- client input is unordered
             help: add `.arrival_order()` before `.{aggregate}(..)`, or add `#[commutative]` to the closure if order does not affect its result"#
        );
        check(&format!("let _x = {stream}.{aggregate}({arguments}).snapshot(t);"), &error);
    }
    check("let _x = votes.fold(|| 0u64, #[commutative] |sum, (_, v)| *sum += v.id).snapshot(t);", "");
    check("let _x = sorted.key_by(|(c, _)| *c).reduce(|a, b| *a = b).snapshot(t);", "");
    check(
        "let _x = votes.batch(t).first().all_ticks();",
        r#"
            S0010 `first` depends on order, but `votes.batch(..)` is unordered
            at first() -- expected an ordered stream
            see input::<Request>("requests") -- client input is unordered
            help: add `.arrival_order()` before `.batch(t)`, or use `.min()`, which ignores order
        "#,
    );
    check(
        "let _x = votes.map(|(_, v)| v).round_robin(members);",
        r#"
            S0010 `deal` depends on order, but `votes.map(..)` is unordered
            at round_robin(members) -- expected an ordered stream
            see input::<Request>("requests") -- client input is unordered
            help: add `.arrival_order()` before it
        "#,
    );
    check(
        "let _x = batch.unordered().last().all_ticks();",
        r#"
            S0010 `last` depends on order, but `batch.unordered()` is unordered
            at last() -- expected an ordered stream
            see unordered() -- the order is discarded here
            help: add `.arrival_order()` before `.batch(t)`, or use `.max()`, which ignores order
        "#,
    );
}

#[test]
fn atomic_regions() {
    for (receiver, operator, arguments) in [
        ("let _x = done", "scan", "|| 0, |n, _, out| { *n += 1; out.push(*n); }"),
        ("let _x = done", "send", "other"),
        ("clients", "output", r#""done", done"#),
    ] {
        let error = format!(
            "S0027 `{operator}` cannot be in the atomic region of tick `t`
             at {operator}({arguments}) -- expected an element-wise operator or a running value
             see all_ticks_atomic() -- `done` is in the region
             help: insert `.end_atomic()` between `done` and this operator"
        );
        check(&format!("let done = batch.all_ticks_atomic(); {receiver}.{operator}({arguments});"), &error);
    }
    check(
        "let done = batch.all_ticks_atomic(); let _x = done.count().snapshot(u);",
        r#"
            S0027 `done.count()` belongs to tick `t`, so another tick cannot read it
            at snapshot(u) -- expected `.snapshot(t)`
            see count() -- `done.count()` is in the atomic region of `t`
            help: write `.snapshot(t)`, or end the region before the running value: `.end_atomic()`
        "#,
    );
    check(
        "let _x = sorted.end_atomic();",
        r#"
            S0027 `sorted` is not in an atomic region
            at end_atomic() -- expected a stream after `.all_ticks_atomic()`
            see arrival_order() -- `sorted` is outside any atomic region
            help: remove `.end_atomic()`
        "#,
    );
    check(
        "let _x = batch.end_atomic();",
        r#"
            S0027 `batch` is not in an atomic region
            at end_atomic() -- expected a stream after `.all_ticks_atomic()`
            see batch(t) -- `batch` is outside any atomic region
            help: write `.all_ticks()`, or `.all_ticks_atomic()` before it
        "#,
    );
    check(
        "let done = batch.all_ticks_atomic(); let _x = done.union(sorted);",
        r#"
            S0094 `done` is in the atomic region of `t`, but `sorted` is outside ticks
            at union(sorted) -- `union` needs both inputs in the same scope
            see all_ticks_atomic() -- `done` is in the atomic region of `t`
            see arrival_order() -- `sorted` is outside ticks
            help: insert `.end_atomic()` between `done` and this operator
        "#,
    );
    check(
        "let _x = sorted.all_ticks_atomic();",
        r#"
            S0093 `all_ticks_atomic` only works inside a tick, but `sorted` is not in one
            at all_ticks_atomic() -- expected a stream inside a tick
            see arrival_order() -- `sorted` is outside ticks
            help: add `.batch(t)` to `sorted`
        "#,
    );
}

#[test]
fn snapshots_delay() {
    check(
        "let total = sorted.map(|(_, r)| r.id).union(again).count(); let again = total.snapshot(t).filter(|n| *n > 3).all_ticks(); let _x = again.map(|n| n);",
        "",
    );
    check(
        "let _a = sorted.map(|(_, r)| Max(r.id)).union(_b).merge(); let _b = _a.map(#[monotone] |x| x);",
        r#"
            S0024 `union` mixes the lattice stream `_b` with the collection `sorted.map(..)`
            at union(_b) -- expected two lattice streams
            see map(#[monotone] |x| x) -- `_b` is a lattice stream
            see map(|(_, r)| Max(r.id)) -- `sorted.map(..)` is a collection
            help: add `.merge()` to `sorted.map(..)`, or read `_b` with `.snapshot(tick)` first
            S0011 cycle without a delay: `_a` -> `_b` -> `_a`
            at merge() -- expected a network operator in this cycle
            see map(#[monotone] |x| x) -- through `_b`
            help: feed it back as a message, even to the same location: `.send(leader)`
        "#,
    );
}

#[test]
fn places_outside_ticks() {
    check("let _x = sorted.enumerate().filter(|(n, (_, r))| *n < r.id);", "");
    check("let _x = sorted.key_by(|(_, r)| r.key).enumerate().values().map(|(n, (_, r))| n + r.id);", "");
    let text = format!("{PRELUDE}let _x = requests.enumerate();");
    let reading = crate::read("a.ir", &text, &mut |_| Err(String::new()));
    let said: Vec<&str> = reading.diagnostics.iter().map(|one| one.message.as_str()).collect();
    assert_eq!(
        said,
        ["`enumerate` depends on order, but `requests` is unordered"],
        "it is called what the text calls it"
    );
    check(
        "let _x = batch.key_by(|(_, r)| r.key).enumerate();",
        "S0013 `enumerate` takes a collection, but `batch.key_by(..)` is a keyed stream
         at enumerate() -- expected a collection
         see key_by(|(_, r)| r.key) -- `batch.key_by(..)` is a keyed stream
         help: apply it before `.key_by(..)`; or add `.values()` before it, or `.entries()` for pairs `(key, value)`",
    );
}
