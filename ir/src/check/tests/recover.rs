//! What a restart finds again, and what it forgets.

use super::check;

#[test]
fn logs() {
    check(r#"let _log = sorted.persist_to("log"); let _x = leader.recover::<(ClientId, Request)>("log");"#, "");
    check(
        r#"let _log = sorted.persist_to("log"); let _x = leader.recover::<Request>("log");"#,
        r#"
            S0029 "log" is recovered as `Request`, but written as `(ClientId, Request)`
            at Request -- expected `(ClientId, Request)`
            see persist_to("log") -- this writes `(ClientId, Request)`
            help: write `recover::<(ClientId, Request)>("log")`
        "#,
    );
    check(
        r#"let _log = sorted.persist_to("log"); let _x = leader.recover::<(ClientId, Request)>("lgo");"#,
        r#"
            S0028 `leader` does not write a log named "lgo"
            at recover::<(ClientId, Request)>("lgo") -- expected the name of a log
            help: did you mean "log"?
        "#,
    );
    check(
        r#"let _log = sorted.persist_to("log"); let _x = other.recover::<(ClientId, Request)>("log");"#,
        r#"
            S0028 `other` does not write a log named "log"
            at recover::<(ClientId, Request)>("log") -- expected the name of a log
            see persist_to("log") -- `leader` writes it
            help: a log is recovered where it is written: use `leader.recover`
        "#,
    );
    check(
        r#"let _x = leader.recover::<u64>("log");"#,
        r#"
            S0028 `leader` does not write a log named "log"
            at recover::<u64>("log") -- expected the name of a log
            help: write it with `x.persist_to("log")`
        "#,
    );
}

#[test]
fn state_that_a_restart_forgets() {
    check(
        r#"let _log = sorted.persist_to("log"); let old = leader.recover::<(ClientId, Request)>("log"); let _x = old.union(sorted).unique().count().snapshot(t); let seen = sorted.unique(); clients.output("seen", seen);"#,
        r#"
            S0020 `unique` grows with each request: the elements of `sorted` are distinct, except for retries
            at unique() -- retains every element
            help: free old elements with `.unique().until(watermark, |element| ..)`, or prefix the name of the `let` with `_`
            S0030 `unique` loses its state when `leader` restarts
            at unique() -- receives no recovered elements
            see recover::<(ClientId, Request)>("log") -- `leader` can restart, because it recovers a log
            help: feed it the recovered elements
        "#,
    );
    check(
        r#"let _log = sorted.persist_to("log"); let old = leader.recover::<(ClientId, Request)>("log"); let _x = old.map(|(_, r)| r.id).max().snapshot(t); let gone = batch.count().defer_tick(|| 0u64).all_ticks().map(|n| (ClientId(0), n)); clients.output("gone", gone);"#,
        r#"
            S0030 `defer_tick` loses its state when `leader` restarts
            at defer_tick(|| 0u64) -- receives no recovered elements
            see recover::<(ClientId, Request)>("log") -- `leader` can restart, because it recovers a log
            help: feed it the recovered elements
            S0038 deferred elements of `batch.count()` may wait forever
            at defer_tick(|| 0u64) -- `t` runs again only when more input arrives
            help: let a timer run the tick: add `.union(leader.interval(10ms).batch(t).filter_map(|()| None))` to a collection in it
        "#,
    );
    check(
        r#"let _log = sorted.persist_to("log"); let old = leader.recover::<(ClientId, Request)>("log"); let _x = old.union(sorted); #[accept(S0030)] let _seen = sorted.unique();"#,
        "",
    );
}

#[test]
fn ids_that_a_replay_issues_get_a_warning() {
    let warns = |input: &str, state: &str| {
        let (program, _) = crate::parse(&format!(
            r#"#[derive(Default)] struct Store {{ ids: UniqueIds }} process p; external clients;
            process q; #[durable] process saved;
            let new = clients.input::<u64>("in").send(p).persist_to("log");
            let all = p.recover::<(ClientId, u64)>("log").union(new);
            let _ids = {input}.arrival_order().scan(|| {state}, #[idempotent] |_, x, out| out.push(x));"#
        ));
        crate::check(&program).iter().any(|it| it.message.contains("`UniqueIds`"))
    };
    assert!(warns("all", "UniqueIds::new()") && warns("all", "Store::default()"));
    assert!(warns("all.send(q)", "UniqueIds::new()") && !warns("all.send(saved)", "UniqueIds::new()"));
    assert!(
        !warns("new", "Store::default()") && !warns("all", "0") && !warns("all.key_by(|x| x.1)", "Store::default()")
    );
}
