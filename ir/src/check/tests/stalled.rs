//! Ticks that never run, and deferred elements that may wait forever.

/// Compares the warnings about a tick `t` whose statements define `out`. `x` is a batch of it.
#[track_caller]
fn check(statements: &str, expect: &[&str]) {
    let batch = if statements.contains("x.") { "let x = numbers.batch(t);" } else { "" };
    let said = super::said(&format!(
        "process p; external c; tick t at p;
         let numbers = c.input::<u64>(\"in\").send(p).map(|(_, n)| n).arrival_order(); {batch} {statements}
         c.output(\"out\", out.all_ticks().map(|n| (ClientId(0), n)));"
    ));
    let is_headline = |line: &&str| line.starts_with("S0") && !["S0019", "S0020"].iter().any(|it| line.starts_with(it));
    assert_eq!(said.iter().map(String::as_str).filter(is_headline).collect::<Vec<_>>(), expect, "{statements}");
}

#[test]
fn a_tick_that_no_source_starts_is_reported() {
    let never = ["S0037 tick `t` never runs"];
    check("let out = t.first_tick().flat_map(|()| [7u64]);", &never);
    check("let out: u64 = t.first_tick().flat_map(|()| [7u64]).union(out.all_ticks().send(p).batch(t));", &never);
    check("let out = x.filter_if_some(t.first_tick());", &[]);
    check("let out = p.source_iter(|| [()]).batch(t).map(|()| 7u64);", &[]);
    check("let out = numbers.count().snapshot(t).flat_map(|n| [n]);", &[]);
}

#[test]
fn results_that_need_another_tick_are_reported() {
    let waits = |name: &str| format!("S0038 deferred elements of `{name}` may wait forever");
    check("let out = x.defer_tick().cross_singleton(x.count()).map(|(n, _)| n);", &[&waits("x")]);
    let woken = "let wake = p.interval(10ms).batch(u).filter_map(|()| None); let y = numbers.batch(u).union(wake);";
    check(&format!("tick u at p; {woken} let z = y.all_ticks().batch(t); let out = z.defer_tick();"), &[&waits("z")]);
    check("let out = x.defer_tick();", &[&waits("x")]);
    check("let n = x.count(); let out = n.defer_tick(|| 0u64).flat_map(|n| [n]);", &[&waits("n")]);
    let queue = "let all: u64 = x.union(rest.defer_tick());";
    let countdown = "let rest: u64 = all.filter(|n| *n > 0).map(|n| n - 1); let out = all.filter(|n| *n == 0);";
    check(&format!("{queue} {countdown}"), &[&waits("rest")]);
    let one_per_tick =
        "let placed = all.sort().enumerate(); let rest: u64 = placed.filter(|(i, _)| *i > 0).map(|(_, n)| n);
        let out = placed.filter(|(i, _)| *i == 0).map(|(_, n)| n);";
    check(&format!("{queue} {one_per_tick}"), &[&waits("rest")]);
    let threshold = "let both = all.cross_singleton(numbers.count().snapshot(t)).map(|(n, limit)| (n, *limit));
        let rest: u64 = both.filter(|(n, limit)| n > limit).map(|(n, _)| n); let out = both.filter(|(n, limit)| n <= limit);";
    check(&format!("{queue} {threshold}"), &[&waits("rest")]);
}

#[test]
fn a_timer_or_an_underscore_removes_the_warning() {
    check("let out = x.defer_tick().union(p.interval(10ms).batch(t).filter_map(|()| None));", &[]);
    check("let _late = x.defer_tick(); let out = _late.map(|n| n);", &[]);
    check("let wake = x.all_ticks().send(p).batch(t).filter(|_| false); let out = x.defer_tick().union(wake);", &[]);
}

#[test]
fn carried_state_is_not_reported() {
    check("let out = x.union(x.defer_tick());", &[]);
    check("let out = x.map(|n| (n, ())).anti_join(x.defer_tick().persist());", &[]);
    check("let out = x.cross_singleton(x.count().defer_tick(|| 0u64)).map(|(n, before)| n + *before);", &[]);
    check(
        "let top = x.union(old).max(); let old: u64 = top.flat_map(|n| [n]).defer_tick(); let out = top.flat_map(|n| [n]);",
        &[],
    );
    let votes = "let open: u64 = x.union(rest);
        let out = open.key_by(|n| *n).count().entries().filter(|(_, votes)| *votes >= 3).map(|(n, _)| n);
        let rest: u64 = open.map(|n| (n, ())).anti_join(out).map(|(n, ())| n).defer_tick();";
    check(votes, &[]);
}
