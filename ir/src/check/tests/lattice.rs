//! Lattice streams: what they are made of, and who may read them.

use super::check;

/// Checks that merging `value`, which has type `ty`, is refused because of `culprit`. `own` is the start of the help.
fn check_no_lattice(items: &str, value: &str, ty: &str, culprit: &str, own: &str) {
    check(
        &format!("{items} let _x = votes.map(|(_, v)| {value}).merge();"),
        &format!(
            "S0025 `merge` takes lattice values, but `{culprit}` is not a lattice
             at merge() -- expected a lattice, found `{ty}`
             see map(|(_, v)| {value}) -- `votes.map(..)` has type `{ty}`
             help: {own}map it to `Max<_>`, `Min<_>`, `SetUnion<_>`, `MapUnion<_, _>`, `Pair<_, _>` or `Lww<_>`"
        ),
    );
}

#[test]
fn what_has_a_join() {
    check_no_lattice("", "v.id", "u64", "u64", "");
    check_no_lattice("", "Pair(Max(v.id), v)", "Pair<Max<u64>, Vote>", "Vote", "write `impl Lattice for Vote`, or ");
    check_no_lattice("", "MapUnion::from_one(v.id, 7u64)", "MapUnion<u64, u64>", "u64", "");
    let own = "struct Max { top: u64 }";
    check_no_lattice(own, "Max { top: v.id }", "Max", "Max", "write `impl Lattice for Max`, or ");
    check("let _x = votes.map(|(_, v)| SetUnion::from_one(v.id)).merge();", "");
    check("let _x = votes.map(|(_, v)| Pair(Max(v.id), Min(v.id))).merge();", "");
    check(
        "let _x: SetUnion<u8> = votes.map(|(_, v)| SetUnion(BTreeSet::<u64>::new())).merge();
         let _y: MapUnion<u8, Max<u8>> = votes.map(|(_, v)| MapUnion(BTreeMap::<u8, Max<u64>>::new())).merge();",
        r#"
            S0086 `_x` is annotated as `SetUnion<u8>`, but has type `SetUnion<u64>`
            at SetUnion<u8> -- expected `SetUnion<u64>`
            see merge() -- this yields `SetUnion<u64>`
            help: write `SetUnion<u64>`, or remove the annotation
            S0086 `_y` is annotated as `MapUnion<u8, Max<u8>>`, but has type `MapUnion<u8, Max<u64>>`
            at MapUnion<u8, Max<u8>> -- expected `MapUnion<u8, Max<u64>>`
            see merge() -- this yields `MapUnion<u8, Max<u64>>`
            help: write `MapUnion<u8, Max<u64>>`, or remove the annotation
        "#,
    );
    check(
        "struct Seen { top: u64 } impl Lattice for Seen { fn merge(&mut self, other: Seen) -> bool { let grew = other.top > self.top; self.top = self.top.max(other.top); grew } } let _x = votes.map(|(_, v)| Seen { top: v.id }).merge();",
        "",
    );
    check(
        "struct Seen { top: u64 } impl Lattice for Seen { fn merge(&mut self, other: u64) {} } let _x = votes.map(|(_, v)| Seen { top: v.id }).merge();",
        r#"
            S0025 `impl Lattice for Seen` has no `merge` with the right signature
            at merge() -- expected a lattice, found `Seen`
            see map(|(_, v)| Seen { top: v.id }) -- `votes.map(..)` has type `Seen`
            help: write `fn merge(&mut self, other: Self) -> bool`, which returns whether `self` grew
        "#,
    );
    check(
        "let all = votes.map(|(_, v)| Max(v.id)).merge(); let _x = all.broadcast(members).send(leader).merge();",
        r#"
            S0025 `merge` takes lattice values, but `all.broadcast(..).send(..)` has type `(MemberId<members>, Max<u64>)`, which includes the sender
            at merge() -- expected a lattice, found `(MemberId<members>, Max<u64>)`
            see send(leader) -- `all.broadcast(..).send(..)` has type `(MemberId<members>, Max<u64>)`
            help: drop the sender: `.map(#[monotone] |(_, point)| point)`
        "#,
    );
}

#[test]
fn who_may_read_them() {
    let all = "let all = votes.map(|(_, v)| Max(v.id)).merge();";
    let check = |text: &str, expect: &str| check(&format!("{all} {text}"), expect);
    for (reader, call, expected) in [
        ("filter", "filter(|top| top.0 > 3)", "an unkeyed stream"),
        ("count", "count()", "a collection or a keyed stream"),
        ("batch", "batch(t)", "a collection"),
    ] {
        let error = format!(
            "S0024 `{reader}` cannot read the lattice stream `all`: its result may not hold for a larger value
             at {call} -- expected {expected}
             see merge() -- `all` is a lattice stream
             help: read it with `.snapshot(tick)`, or apply a `#[monotone]` closure with `.map(..)`"
        );
        check(&format!("let _x = all.{call};"), &error);
    }
    check(
        "let _x = all.map(|top| top.0);",
        r#"
            S0024 `map` reads the lattice stream `all`, but its closure is not declared monotone
            at map(|top| top.0) -- a larger input might give a smaller result
            see merge() -- `all` is a lattice stream
            help: add `#[monotone]` to the closure if a larger input never gives a smaller result, or read the stream with `.snapshot(tick)`
        "#,
    );
    check("let _x = all.map(#[monotone] |top| Max(top.0 + 1)).merge();", "");
    check("let _x = all.filter_map(#[monotone] |top| (top.0 > 3).then(|| top)).snapshot(t);", "");
    check(
        "let _x = all.union(votes.map(|(_, v)| Max(v.id)));",
        r#"
            S0024 `union` mixes the lattice stream `all` with the collection `votes.map(..)`
            at union(votes.map(|(_, v)| Max(v.id))) -- expected two lattice streams
            see merge() -- `all` is a lattice stream
            see map(|(_, v)| Max(v.id)) -- `votes.map(..)` is a collection
            help: add `.merge()` to `votes.map(..)`, or read `all` with `.snapshot(tick)` first
        "#,
    );
}

#[test]
fn observation() {
    check(
        r#"let all = votes.map(|(_, v)| (ClientId(0), Max(v.id))); let _y = all.map(|(_, x)| x).merge(); clients.output("top", _y.map(#[monotone] |top| (ClientId(0), top)));"#,
        r#"
            S0041 "top" sends lattice values, so only the join of `_y.map(..)` is well defined
            at output("top", _y.map(#[monotone] |top| (ClientId(0), top))) -- expected to be observed as a lattice
            see map(#[monotone] |top| (ClientId(0), top)) -- `_y.map(..)` is a lattice stream
            help: add `observe("top", lattice);` to the workload
        "#,
    );
    check(
        r#"let all = votes.map(|(_, v)| Max(v.id)).merge(); clients.output("top", all.map(#[monotone] |top| (ClientId(0), top))); workload { observe("top", lattice); }"#,
        "",
    );
    check(
        r#"let all = votes.map(|(_, v)| Max(v.id)).merge(); clients.output("top", all.map(#[monotone] |top| (ClientId(0), top))); workload { observe("top", bag); }"#,
        r#"
            S0041 "top" sends lattice values, so only the join of `all.map(..)` is well defined
            at output("top", all.map(#[monotone] |top| (ClientId(0), top))) -- expected to be observed as a lattice
            see map(#[monotone] |top| (ClientId(0), top)) -- `all.map(..)` is a lattice stream
            help: add `observe("top", lattice);` to the workload
        "#,
    );
    check(
        r#"workload { observe("replies", lattice); }"#,
        r#"
            S0041 "replies" is observed as a lattice, but `requests` is a collection
            at output("replies", requests) -- expected a lattice stream
            see send(leader) -- `requests` is a collection
            help: add `.merge()` to it, or observe a `bag` or a `set`
        "#,
    );
    check(
        r#"workload { observe("replies", sequence); }"#,
        r#"
            S0041 "replies" is observed as a sequence, but `requests` is unordered
            at output("replies", requests) -- expected an ordered stream
            see send(leader) -- `requests` is unordered
            help: add `.arrival_order()` to it, or observe a `bag`
        "#,
    );
    check(r#"clients.output("sorted", sorted); workload { observe("sorted", sequence); }"#, "");
}
