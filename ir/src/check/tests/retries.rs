//! Streams that may repeat or lose elements.

use super::check;

#[test]
fn who_counts() {
    let again = r#"#[at_least_once] let again = clients.input::<u64>("again").send(leader);"#;
    let check = |text: &str, expect: &str| check(&format!("{again} {text}"), expect);
    check(
        "let _x = again.count().snapshot(t);",
        r#"
            S0026 `count` is sensitive to duplicates, but `again` may contain them
            at count() -- expected a stream without duplicates
            see send(leader) -- clients may retry these elements
            help: add `.unique()` before it
        "#,
    );
    check("let _x = again.unique().count().snapshot(t);", "");
    check(
        "let _x = again.map(|(_, x)| x).arrival_order().scan(|| 0u64, |n, x, out| { *n += x; out.push(*n); });",
        r#"
            S0026 `scan` is sensitive to duplicates, but `again.map(..).arrival_order()` may contain them
            at scan(|| 0u64, |n, x, out| { *n += x; out.push(*n); }) -- expected a stream without duplicates
            see send(leader) -- clients may retry these elements
            help: add `.unique()` before it, or add `#[idempotent]` to the closure if duplicates have no effect
        "#,
    );
    check(
        "let _x = again.map(|(_, x)| x).arrival_order().scan(|| 0u64, #[idempotent] |n, x, out| { *n = x; out.push(*n); });",
        "",
    );
    check("let _x = again.map(|(_, x)| x).max().snapshot(t);", "");
    check(
        "let _x = again.arrival_order().batch(t).last().all_ticks();",
        r#"
            S0026 `last` is sensitive to duplicates, but `again.arrival_order().batch(..)` may contain them
            at last() -- expected a stream without duplicates
            see send(leader) -- clients may retry these elements
            help: add `.unique()` before it
        "#,
    );
    check(
        r#"clients.output("again", again); workload { observe("again", bag); }"#,
        r#"
            S0041 "again" is observed as a bag, but `again` may contain duplicates
            at output("again", again) -- expected a stream without duplicates
            see send(leader) -- `again` may contain duplicates
            help: add `.unique()` to it, or observe a `set`
        "#,
    );
    check(r#"clients.output("again", again); workload { observe("again", set); }"#, "");
    super::check(
        "#[at_least_once] let _x = requests.map(|(_, r)| r);",
        r#"
            S0088 `#[at_least_once]` applies to client inputs, but `_x` is not one
            at map(|(_, r)| r) -- expected an input, or the network operator that follows it
            help: put it on `let x = clients.input::<T>("port").send(..);`
        "#,
    );
}

#[test]
fn who_needs_every_element() {
    check("#[lossy] let far = requests.map(|(_, r)| r.id).send(other); let _x = far.map(|x| x).unique();", "");
    check(
        r#"#[lossy] let far = requests.map(|(_, r)| r).send(other); let _x = far.filter(|r| r.id > 0).persist_to("log");"#,
        r#"
            S0031 `persist_to` needs every element, but `far` may lose some
            at persist_to("log") -- a lost element never arrives here
            see send(other) -- this channel may lose elements
            help: retry until acknowledged and read with `.unique()`, `.quorum(..)` or `.merge()`, or remove `#[lossy]`
        "#,
    );
    check(
        "#[lossy] let far = requests.map(|(_, r)| r.id).send(other); let _x = far.arrival_order().scan(|| 0u64, #[idempotent] |n, x, out| { *n = x; out.push(*n); });",
        "",
    );
    check(
        r#"#[lossy] let far = requests.broadcast(members); clients.output("far", far);"#,
        r#"
            S0031 `output` needs every element, but `far` may lose some
            at output("far", far) -- a lost element never arrives here
            see broadcast(members) -- this channel may lose elements
            help: retry until acknowledged and read with `.unique()`, `.quorum(..)` or `.merge()`, or remove `#[lossy]`
        "#,
    );
    for fact in ["lossy", "piggyback"] {
        check(
            &format!("#[{fact}] let _x = requests.map(|(_, r)| r.id);"),
            &format!(
                "S0088 `#[{fact}]` applies to network operators, but `_x` is not one
                 at map(|(_, r)| r.id) -- expected `send`, `broadcast` or `demux`
                 help: put it on `let x = y.send(..);`"
            ),
        );
    }
}
