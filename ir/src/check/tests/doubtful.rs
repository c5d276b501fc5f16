//! Warnings about what costs gain or grows, each beside what is meant.

use super::check;

#[test]
fn unique_grows_with_requests_and_not_with_values() {
    let grows = "S0020 `unique` grows with each request: the elements of `requests` are distinct, except for retries
         at unique() -- retains every element
         help: free old elements with `.unique().until(watermark, |element| ..)`, or prefix the name of the `let` with `_`";
    check(r#"let once = requests.unique(); clients.output("once", once);"#, grows);
    check(
        r#"let once = requests.map(|(_, r)| r.id).unique().map(|id| (ClientId(0), id)); clients.output("once", once);"#,
        &grows.replace("`requests`", "`requests.map(..)`"),
    );
    let right = [
        // Values, which may be few.
        "let once = requests.map(|(_, r)| r.key).unique().map(|key| (ClientId(0), key));",
        // What is meant, what has an end, and what has the end of its tick.
        "let _once = requests.unique(); let once = requests.filter(|_| true);",
        "let once = requests.unique().until(requests.map(|(_, r)| r.id), |(_, r)| r.id);",
        "let once = batch.unique().all_ticks();",
        // What flows round must know all that has been round.
        "let once = requests.union(again).unique(); let again = once.filter(|(_, r)| r.key > 0).send(leader);",
    ];
    for text in right {
        check(&format!(r#"{text} clients.output("once", once.map(|x| x));"#), "");
    }
}

#[test]
fn keys_have_types() {
    let check = |text: &str, expect: &str| check(&format!("{text} clients.output(\"out\", out);"), expect);
    check(
        "let out = requests.key_by(|(_, r)| r.id.count_ones()).values();",
        "S0097 cannot infer the key type of `key_by`
         at key_by(|(_, r)| r.id.count_ones()) -- its state cannot be partitioned by this key
         help: annotate the closure: `|element| -> T { .. }`",
    );
    check("let out = requests.key_by(|(_, r)| -> u32 { r.id.count_ones() }).values();", "");
    check(
        "let halves = requests.map(|(c, r)| (r.id.isqrt(), c)); let out = halves.join(halves).map(|(n, (c, _))| (c, n));",
        "S0020 `join` grows without bound: `halves` may repeat a key
         at join(halves) -- retains every element
         see map(|(c, r)| (r.id.isqrt(), c)) -- the keys of `halves` are not declared unique
         help: declare `#[unique(..)]` where the key originates, or add `.until(watermark, |key| ..)`
         S0097 cannot infer the key type of `join`
         at join(halves) -- its state cannot be partitioned by this key
         help: annotate `halves`: `let name: (T, ..) = ..`",
    );
}

#[test]
fn replicas_keep_something() {
    let store = r#"#[unique(0)] let stored: (u64, ClientId) = sorted.scan(|| 0, |n, (c, r), out| { *n += r.key; out.push((r.id, c)); });"#;
    let check = |kept: &str, expect: &str| {
        let asked =
            format!("let safe = stored.map(|(id, _)| id).broadcast(members){kept}.send(leader).quorum(|id| *id, 3);");
        let told = r#"clients.output("told", stored.join(safe.map(|id| (id, ()))).map(|(id, (c, ()))| (c, id)));"#;
        check(&format!("{store} {asked} {told}"), expect);
    };
    check(
        ".filter(|id| *id > 0)",
        "S0098 the members of `members` acknowledge elements of `stored.map(..)` without storing them
         at broadcast(members) -- they only reply
         see scan(|| 0, |n, (c, r), out| { *n += r.key; out.push((r.id, c)); }) -- only `leader` has this state
         help: store them at the members before they reply, with `.scan(..)` or `.persist_to(\"log\")`",
    );
    check(r#".persist_to("log")"#, "");
    check(".scan(|| 0, |n, id, out| { *n += id; out.push(id); })", "");
}

#[test]
fn a_written_out_enumerate_is_no_state_to_replicate() {
    let text = r#"process leader; cluster members[3]; external clients;
        let slots = clients.input::<u64>("in").send(leader).arrival_order().enumerate().map(|(slot, _)| slot);
        let votes = slots.broadcast(members).send(leader);
        let _chosen = votes.quorum(|slot| *slot, 2);
        clients.output("out", _chosen.map(|slot| (ClientId::new(0), slot)));"#;
    assert_eq!(crate::check(&crate::parse(text).0), []);
}

#[test]
fn an_underscore_allows_any_state_in_its_statement_to_grow() {
    let pairs = "requests.map(|(c, r)| (r.key, c))";
    let long = ".map(|x| x)".repeat(150);
    for state in
        [format!("{pairs}.join({pairs})"), "sorted.cross_product(votes)".into(), "votes.quorum(|v| v.id, 2)".into()]
    {
        for rest in ["", ".map(|x| x).filter(|_| true)", &long] {
            check(&format!("let _x = {state}{rest};"), "");
        }
    }
}

#[test]
fn a_quorum_of_all_frees_only_keys_that_cannot_be_noticed_twice() {
    let frees = |text: &str| {
        let again = "requests.map(|(_, r)| r.key).broadcast(members).send(leader)";
        let program = crate::text::tests::sound(&format!("{}let again = {again}; {text}", super::PRELUDE));
        crate::check::operators_that_free(&program) != crate::check::joins_that_free(&program)
    };
    let joined = "again.quorum(|key| *key, 3).map(|key| (key, ()))";
    assert!(frees("let _x = votes.quorum(|v| v.id, 3);"));
    assert!(frees(&format!("let _x = requests.map(|(c, r)| (r.id, c)).join({joined});")));
    let retained = [
        "again.quorum(|key| *key, 3)".into(),
        "votes.quorum(|v| v.id % 2, 3)".into(),
        "votes.quorum(|v| v.id, 2)".into(),
        format!("requests.map(|(c, r)| (r.key, c)).join({joined})"),
        format!("{joined}.join({joined})"),
        "requests.map(|(_, r)| r.key).broadcast(members).batch(m).unique().all_ticks().send(leader).quorum(|k| *k, 3)"
            .to_string(),
    ];
    for text in retained {
        assert!(!frees(&format!(r#"clients.output("x", {text}.map(|x| (ClientId(0), x)));"#)), "{text}");
    }
    check(
        r#"let all = votes.quorum(|v| v.id % 2, 3); clients.output("all", all.map(|x| (ClientId(0), x)));"#,
        "S0020 `quorum` grows without bound: a member of `members` may vote twice for a key
         at quorum(|v| v.id % 2, 3) -- retains every key
         help: declare `#[unique(..)]` where the key originates, or add `.until(watermark, |key| ..)`",
    );
}
