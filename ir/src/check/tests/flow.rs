//! Errors about order and cycles, doubts, and many at once.

use super::check;

#[test]
fn no_order() {
    check(
        "let _x = requests.scan(|| 0, |n, r, out| { *n += 1; out.push(*n); });",
        r#"S0010 `scan` depends on order, but `requests` is unordered
         at scan(|| 0, |n, r, out| { *n += 1; out.push(*n); }) -- expected an ordered stream
         see input::<Request>("requests") -- client input is unordered
         help: add `.arrival_order()` before `.scan(..)`"#,
    );
    check(
        "let _x = requests.key_by(|(_, r)| r.key).scan(|| 0, |n, r, out| { *n += 1; out.push(*n); }).values();",
        r#"S0010 `scan` depends on order, but `requests.key_by(..)` is unordered
         at scan(|| 0, |n, r, out| { *n += 1; out.push(*n); }) -- expected an ordered stream
         see input::<Request>("requests") -- client input is unordered
         help: add `.arrival_order()` before `.scan(..)`"#,
    );
    check(
        "let _x = requests.batch(t).last().all_ticks();",
        r#"S0010 `last` depends on order, but `requests.batch(..)` is unordered
         at last() -- expected an ordered stream
         see input::<Request>("requests") -- client input is unordered
         help: add `.arrival_order()` before `.batch(t)`, or use `.max()`, which ignores order"#,
    );
    check(
        "let _x = batch.union(batch).fold(|| 0, |n, r| *n += 1).all_ticks();",
        "S0010 `fold` depends on order, but `batch.union(..)` is unordered
         at fold(|| 0, |n, r| *n += 1) -- expected an ordered stream
         see union(batch) -- a union is unordered
         help: add `.arrival_order()` before `.batch(t)`, or add `#[commutative]` to the closure if order does not affect its result",
    );
    check(
        "let _x = sorted.union(sorted).enumerate();",
        "S0010 `enumerate` depends on order, but `sorted.union(..)` is unordered
         at enumerate() -- expected an ordered stream
         see union(sorted) -- a union is unordered
         help: write `interleave` instead of `union` to keep the order of each input; otherwise add `.arrival_order()` before `.enumerate(..)`",
    );
    check("let _x = batch.union(batch).fold(|| 0, #[commutative] |n, r| *n += 1).all_ticks();", "");
    check(
        "let _x = votes.batch(t).enumerate().map(|(i, _)| i).all_ticks();",
        r#"S0010 `enumerate` depends on order, but `votes.batch(..)` is unordered
         at enumerate() -- expected an ordered stream
         see input::<Request>("requests") -- client input is unordered
         help: add `.arrival_order()` before `.batch(t)`, or add `.sort()`"#,
    );
    check(
        "helper h of leader[2]; let _x = sorted.exchange(h, |(_, r)| r.key).gather(leader).scan(|| 0, |n, r, out| out.push(1));",
        "S0010 `scan` depends on order, but `sorted.exchange(..).gather(..)` is unordered
         at scan(|| 0, |n, r, out| out.push(1)) -- expected an ordered stream
         see gather(leader) -- the order is lost here
         help: add `.arrival_order()` before `.scan(..)`",
    );
    for parts in [1, 2] {
        let of = format!("helper h of leader[{parts}]; let _x = sorted.exchange(h, |(_, r)| r.key)");
        check(&format!("{of}.scan(|| 0, |n, r, out| out.push(1));"), "");
    }
    check("let _x = sorted.send(other).scan(|| 0, |n, r, out| out.push(1));", "");
}

#[test]
fn cycles_without_delay() {
    check(
        "let a = b.map(|x: Vote| x); let b = c.filter(|x| x.id > 0); let c = a.union(votes.map(|(_, v)| v));",
        "S0011 cycle without a delay: `a` -> `c` -> `b` -> `a`
         at map(|x: Vote| x) -- expected a network operator in this cycle
         see union(votes.map(|(_, v)| v)) -- through `c`
         see filter(|x| x.id > 0) -- through `b`
         help: feed it back as a message, even to the same location: `.send(leader)`",
    );
    check(
        "let again = again.map(|x: u64| x);",
        "S0011 cycle without a delay: `again` -> `again`
         at map(|x: u64| x) -- expected a network operator in this cycle
         help: feed it back as a message, even to the same location: `.send(..)` or `.demux(..)`",
    );
    check(
        "let n = n.map(|x| x + 1); let _x = batch.cross_singleton(n).map(|(x, _)| x).all_ticks();",
        "S0011 cycle without a delay: `n` -> `n`
         at map(|x| x + 1) -- expected a network operator in this cycle
         help: feed it back as a message, even to the same location: `.send(..)` or `.demux(..)`",
    );
    check(
        "let n = n.defer_tick(|| 0u64).map(|x| x + 1); let _x = batch.cross_singleton(n).map(|(x, _)| x).all_ticks();",
        "S0009 `defer_tick` is on a cycle that belongs to no tick
         at defer_tick(|| 0u64) -- expected a stream inside a tick
         help: let the cycle read a `batch`, `snapshot` or `first_tick` of its tick",
    );
    check(
        "let n = n.map(|x: u64| x).all_ticks().batch(t); let _x = n.all_ticks();",
        "S0011 cycle without a delay: `n` -> `n`
         at batch(t) -- expected a network operator in this cycle
         help: feed it back as a message, even to the same location: `.send(leader)`",
    );
    check("let _n = _n.map(|x: u64| x).send(leader);", "");
}

#[test]
fn doubtful() {
    check(
        "let x = requests.map(|(_, r)| r.id);",
        "S0019 unused stream `x`
         at map(|(_, r)| r.id) -- never used
         help: use it, remove it, or prefix its name with `_`",
    );
    check(
        "let x = requests.map(|(c, r)| (r.key, c)).join(requests.map(|(_, r)| (r.id, 2))); let _x = x.map(|x| x);",
        "S0020 `join` grows without bound: `requests.map(..)` may repeat a key
         at join(requests.map(|(_, r)| (r.id, 2))) -- retains every element
         see map(|(c, r)| (r.key, c)) -- the keys of `requests.map(..)` are not declared unique
         help: declare `#[unique(..)]` where the key originates, or add `.until(watermark, |key| ..)`",
    );
    check(
        "let x = requests.map(|(c, r)| (r.id, c)).join(votes.quorum(|v| v.id, 3).map(|id| (id, ()))); let _x = x.map(|x| x);",
        "",
    );
    check(
        "let x = requests.map(|(c, r)| (r.id, c)).join(votes.map(|(_, v)| (v.id, ())).unique()); let _x = x.map(|x| x);",
        "",
    );
    check(
        "#[unique(0)] let once = votes.map(|(_, v)| (v.id, ())).unique(); let x = requests.map(|(c, r)| (r.id, c)).join(once); let _x = x.map(|x| x);",
        "",
    );
    check(
        "let x = votes.quorum(|v| v.id, 2); let _x = x.map(|x| x);",
        "S0020 `quorum` grows without bound: it waits for 2 of 3 votes, and the other members of `members` vote later
         at quorum(|v| v.id, 2) -- retains every key
         help: add `.until(watermark, |key| ..)`. The watermark can be the first unfinished slot.
         `in_order` needs the slots 0, 1, 2 and so on, which the request IDs of clients are not.
         Number the requests in the program, as with `.arrival_order().enumerate()`.
         For example:
         - let x = votes.quorum(..);
         + let x = votes.quorum(..).until(finished, |slot| *slot);
         + let finished = x.in_order(|slot| *slot).map(|slot| slot + 1).send(leader);",
    );
    check(r#"let _x = requests.persist_to("log");"#, "");
}

#[test]
fn all_errors_at_once_and_none_that_follows() {
    check(
        "let a = votes.map(|v| v.idd).send(other); let b = a.union(requests).map(|(_, r)| r.nothing).values().last();",
        "S0015 `(MemberId<members>, Vote)` has no field `idd`
         at |v| v.idd
         help: destructure the tuple: `|(a, b)|`
         S0008 `a` is at `other`, but `requests` is at `leader`
         at union(requests) -- `union` needs both inputs at one location
         see send(other) -- `a` is at `other`
         see send(leader) -- `requests` is at `leader`
         help: add `.send(other)` to `requests`
         S0013 `values` takes a keyed stream, but `a.union(..).map(..)` is a collection
         at values() -- expected a keyed stream
         see map(|(_, r)| r.nothing) -- `a.union(..).map(..)` is a collection
         help: add `.key_by(..)` before it
         S0093 `last` only works inside a tick, but `a. .. .values()` is not in one
         at last() -- expected a stream inside a tick
         see values() -- `a. .. .values()` is outside ticks
         help: declare `tick t at other;` and add `.batch(t)` to `a. .. .values()`; or keep the latest element: `.reduce(|newest, x| *newest = x)`
         S0019 unused stream `b`
         at last() -- never used
         help: use it, remove it, or prefix its name with `_`",
    );
    check(
        "let a = batch.send(other).map(|(_, r)| r.id).filter(|id| id.nothing); let _b: u8 = sorted.last().map(|x| x.id);",
        "S0009 `send` only works outside ticks, but `batch` is in tick `t`
         at send(other) -- expected a stream outside ticks
         see batch(t) -- `batch` is in tick `t`
         help: add `.all_ticks()` to `batch`
         S0019 unused stream `a`
         at filter(|id| id.nothing) -- never used
         help: use it, remove it, or prefix its name with `_`
         S0093 `last` only works inside a tick, but `sorted` is not in one
         at last() -- expected a stream inside a tick
         see arrival_order() -- `sorted` is outside ticks
         help: add `.batch(t)` to `sorted`; or keep the latest element: `.reduce(|newest, x| *newest = x)`",
    );
}
