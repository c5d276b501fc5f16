//! Timers where they must not be, and what nobody uses.

use super::check;

#[test]
fn timers_in_parts() {
    check(
        "helper fan of leader[3]; let _x = fan.interval(1s);",
        r#"
            S0039 `interval` cannot run at the helper `fan`, which may have several partitions
            at interval(1s) -- expected a process or cluster
            help: write `leader.interval(..)`: sources run at the root process
        "#,
    );
    check("helper fan of leader[3]; let _x = leader.interval(1s).exchange(fan, |x| 1);", "");
}

#[test]
fn timers_that_guard() {
    check(
        r#"let late = leader.interval(1s).batch(t).persist().count().filter(|n| *n > 3); let answers = batch.filter_if_none(late); clients.output("answers", answers.all_ticks());"#,
        r#"
            S0040 a timer decides, through `late`, whether clients get a reply
            at filter_if_none(late) -- plans do not preserve the timing bounds that this may rely on
            see filter(|n| *n > 3) -- `late` depends on timer events
            help: ask a quorum before replying; if a stale reply after a late timer is acceptable, ignore this warning
        "#,
    );
    check(
        r#"let late = leader.interval(1s).batch(t).persist().count().filter(|n| *n > 3); let answers = batch.filter_if_none(late); clients.output("answers", answers.all_ticks()); workload { redirect("answers", |r| (0, 0)); }"#,
        "",
    );
    check(
        r#"let late = leader.interval(1s).batch(t).persist().count().filter(|n| *n > 3); let asked = batch.filter_if_none(late).all_ticks().send(other); clients.output("asked", asked);"#,
        "",
    );
}

#[test]
fn nobody_there() {
    check(
        "process idle; cluster many[3]; tick never at idle;",
        r#"
            S0037 unused location `idle`
            at idle -- never used
            help: use it, remove it, or prefix its name with `_`
            S0037 unused location `many`
            at many -- never used
            help: use it, remove it, or prefix its name with `_`
            S0037 unused tick `never`
            at never -- never used
            help: use it, remove it, or prefix its name with `_`
        "#,
    );
    check("process _idle; process busy; separate(busy, leader); let _x = busy.source_iter(|| vec![1]);", "");
    check(
        "let _x = requests.map(|(_, r)| r.id).deal(pool); cluster pool[3];",
        r#"
            S0010 `deal` depends on order, but `requests.map(..)` is unordered
            at deal(pool) -- expected an ordered stream
            see input::<Request>("requests") -- client input is unordered
            help: add `.arrival_order()` before it
        "#,
    );
}

#[test]
fn dead_cycles() {
    check(
        "let ping = leader.interval(1s).union(pong); let pong = ping.send(other).send(leader);",
        r#"
            S0038 no output depends on `ping`
            at union(pong) -- its results never leave the cycle
            help: output, inspect or log a stream of the cycle, or remove the cycle
        "#,
    );
    check(
        r#"let ping = leader.interval(1s).union(pong); let pong = ping.send(other).send(leader); let _x = ping.inspect(|_| format!("ping"));"#,
        "",
    );
}

#[test]
fn state_without_bound() {
    check(
        "let x = sorted.cross_product(votes); let _x = x.map(|x| x);",
        r#"
            S0020 `cross_product` grows without bound
            at cross_product(votes) -- retains every element of both inputs
            help: compute the product in a tick, or `join` by a key
        "#,
    );
    check("let ids = batch.map(|(c, r)| (r.key, c)); let _x = ids.join(ids).all_ticks();", "");
    check("let _x = batch.cross_product(batch).all_ticks();", "");
}
