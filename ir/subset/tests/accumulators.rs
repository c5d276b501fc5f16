//! Accumulators and aggregates of tables: the numbers that frequent events may update, and what rare events may do with them.

use suki_ir::{Item, LocationId, Program, Span, Ty};
use suki_subset::{Sharing, Subset, Unknown, Value};

const ITEMS: &str = "
    use std::collections::BTreeMap;
    #[derive(Clone, Copy, Default)] struct Stats { hits: u64, misses: u64 }
    impl Stats { fn hit(&mut self) { self.hits += 1; } fn all(&self) -> u64 { self.hits + self.misses } }
    #[derive(Default)]
    struct State { limit: u64, n: u64, last: u64, small: u32, signed: i64, real: f64, seen: bool, stats: Stats, own: BTreeMap<u64, u64> }
    impl State { fn report(&self) -> Out { Out::Two(self.n, self.own.len() as u64) } }
    enum Out { One(u64), Two(u64, u64), Some(Option<u64>), Stats(Stats), Flag(bool), Real(f64) }
    fn one(n: u64) -> Out { Out::One(n) }
    fn halved(n: u64) -> Out { Out::One(n / 2) }
    fn hidden(n: u64) -> u64 { let m = n; unknown!(m); 1 }
    struct Deferred<F: FnMut(u64)>(F, u64);
    impl<F: FnMut(u64)> Drop for Deferred<F> { fn drop(&mut self) { (self.0)(self.1) } }
    enum Event { Use(u64), Report(u64) }";
const INIT: &str = "|| State { limit: 9, ..State::default() }";

fn subset() -> Subset {
    Subset::of(&Program { items: vec![Item { text: ITEMS.into(), span: Span::NONE }], ..Program::default() })
}

fn step(frequent: &str, rare: &str) -> String {
    format!(
        "|s, event, out| match event {{ Event::Use(k) => {{ s.own.insert(k, 1); {frequent}; }} Event::Report(k) => {{ {rare}; }} }}"
    )
}

fn event(variant: &str) -> [Value; 1] {
    [Value::Made(format!("Event::{variant}"), Vec::new())]
}

/// Applies `read` to the division in which `Use` is frequent and `Report` is rare.
fn with_sharing<T>(frequent: &str, rare: &str, read: impl FnOnce(Sharing<'_>) -> T) -> Option<T> {
    let (subset, step) = (subset(), step(frequent, rare));
    let mut all = subset.over(&Ty::path("Event")).sharings_for(INIT, &step, &event("Use"));
    all.find(|sharing| sharing.fits(&event("Use"), &event("Report"))).map(read)
}

#[track_caller]
fn check_accumulators(frequent: &str, rare: &str, expect: Option<&str>) {
    let listed = |sharing: Sharing<'_>| {
        Vec::from_iter(sharing.accumulators().iter().map(|it| format!("{} {}", it.monoid.name(), it.field))).join(", ")
    };
    assert_eq!(with_sharing(frequent, rare, listed).as_deref(), expect, "{frequent} / {rare}");
}

#[test]
fn frequent_events_update_numbers_by_one_monoid() {
    for (frequent, expect) in [
        ("s.n += k", "sum n"),
        ("if k > s.limit { s.n -= 1 } else { s.n = k + s.n }", "sum n"),
        ("s.n = s.n.wrapping_add(k)", "sum n"),
        ("s.n = s.n.saturating_add(k)", "saturating sum n"),
        ("s.limit = s.limit.min(k)", "min limit"),
        ("s.n = std::cmp::max(k, s.n)", "max n"),
        ("if k > s.n { s.n = k; }", "max n"),
        ("if s.limit >= k { s.limit = k }", "min limit"),
        ("s.seen = true; s.n |= k", "or n, or seen"),
        ("s.stats.hit()", "sum stats.hits"),
        ("let State { n, .. } = s; *n += 1", "sum n"),
    ] {
        check_accumulators(frequent, "s.last = k", Some(expect));
    }
}

#[test]
fn other_uses_by_frequent_events_are_refused() {
    for frequent in [
        "s.n += 1; out.push(one(s.n))",
        "s.n += s.n",
        "s.n += 1; s.n = s.n.max(k)",
        "s.stats.hit(); out.push(Out::Stats(s.stats))",
        "s.stats.hit(); let copy = s.stats; out.push(one(copy.all()))",
        "s.n = k",
        "s.n = k - s.n",
        "s.n *= 2",
        "s.n = s.n.saturating_sub(1)",
        "s.signed = s.signed.saturating_add(1)",
        "s.real += 0.1",
        "s.limit += 1",
        "if k > s.n { s.n = s.last }",
        "if k > s.n { s.n = k; out.push(one(k)); }",
    ] {
        check_accumulators(frequent, "s.last = k", None);
    }
}

#[test]
fn sweeps_and_partial_values_make_accumulators() {
    for (rare, expect) in [
        ("s.n += 1", ""),
        ("s.own.retain(|_, v| { s.n += *v; *v > k })", "sum n"),
        ("let before = s.own.len(); s.own.retain(|_, v| *v > k); s.n += (before - s.own.len()) as u64", "sum n"),
        ("let mut gone = 0; s.own.retain(|_, _| { gone += 1; false }); s.n += gone", "sum n"),
        ("out.push(one(s.own.len() as u64 + s.n)); s.own.clear()", "none"),
    ] {
        check_accumulators("()", rare, Some(expect).filter(|it| *it != "none"));
    }
    check_accumulators("s.n += 1", "s.last = s.n; s.n = 0", Some("sum last, sum n"));
}

const COUNTS: &str = "s.n += 1; s.small += 1; s.last = s.last.max(k); s.stats.hits += 1; s.stats.misses += k";

/// Returns the operation of each merge in the closure that gathers the results of `rare`.
fn merges(rare: &str) -> Option<String> {
    let gathering = with_sharing(COUNTS, rare, |sharing| sharing.gathering(&event("Report")))??;
    let operators = gathering.operators(&Ty::path("Out"), LocationId(0), 2);
    let text = operators.iter().flat_map(|it| it.op.closures()).last()?.text().to_string();
    let words = [("+= *part", "sum"), ("*part > ", "max"), ("if *part < ", "min"), ("is_some", "least"), ("&=", "and")];
    let operation = |merge: &str| words.iter().find(|(code, _)| merge.contains(code)).map(|(_, name)| *name);
    Some(Vec::from_iter(text.split("if let (1").filter_map(operation)).join(" "))
}

#[test]
fn rare_events_emit_partial_values() {
    for (rare, expect) in [
        ("out.push(Out::Two(s.n, s.last))", "sum max"),
        ("out.push(Out::Two(s.limit, s.n)); s.n = 0; s.last = k", "sum"),
        ("out.push(one(std::mem::take(&mut s.n)))", "sum"),
        ("out.push(Out::Stats(std::mem::take(&mut s.stats)))", "sum sum"),
        ("let old = s.stats.clone(); s.stats = Stats::default(); out.push(one(old.misses))", "sum"),
        ("out.push(s.report()); *s = State::default()", "sum sum"),
        ("out.extend([one(s.stats.all()), Out::Two(k, s.last)])", "sum max"),
        ("let (a, b) = (s.n * k, s.last); out.push(if k > 1 { Out::Two(a, b) } else { Out::Two(0, 7) })", "sum max"),
        ("out.push(Out::Two(s.own.values().sum(), s.own.keys().filter(|key| **key > k).count() as u64))", "sum sum"),
        ("out.push(one(s.own.values().copied().max().unwrap_or(0)))", "max"),
        ("out.push(one(*s.own.keys().min().unwrap_or(&u64::MAX)))", "min"),
        ("out.push(Out::Some(s.own.values().min().copied()))", "least"),
        ("out.push(Out::Flag(s.own.is_empty()))", "and"),
        (
            "let mut sum = 0; let mut top = 0; for v in s.own.values() { sum += v; top = top.max(*v); } out.push(Out::Two(sum, top))",
            "sum max",
        ),
    ] {
        assert_eq!(merges(rare).as_deref(), Some(expect), "{rare}");
    }
}

#[test]
fn a_partial_value_decides_nothing() {
    for rare in [
        "out.push(one(s.n + 1))",
        "out.push(one(s.n / 2))",
        "out.push(one(s.n * s.n))",
        "out.push(one(s.n + s.last))",
        "out.push(halved(s.n))",
        "out.push(Out::Two(s.n, hidden(s.n)))",
        "out.push(one(s.small as u64))",
        "out.push(one(s.last as u8 as u64))",
        "out.push(Out::Real(s.n as f64))",
        "out.push(Out::Real(s.own.values().map(|v| *v as f64).sum()))",
        "out.push(one(s.own.values().copied().min().unwrap_or(0)))",
        "out.push(one(s.own.values().copied().max().unwrap_or(1)))",
        "if s.n > 9 { out.push(one(s.n)) }",
        "let n = s.n; if n > 9 { out.push(one(n)) }",
        "match s.n { 0 => {} n => out.push(one(n)) }",
        "let n @ 1.. = s.n else { return }; out.push(one(n))",
        "let mut n = s.n; n /= 2; out.push(one(n))",
        "let n = s.n; out.push(one(n)); s.own.retain(|_, v| *v < n)",
        "out.push(one(s.n)); s.own.retain(|_, v| *v < s.n)",
        "out.push(one(s.n)); s.limit = s.own.len() as u64 / 2",
        "out.push(one(s.n)); out.push(one(s.last))",
        "out.push(one(s.n)); out.push(one(k))",
        "out.push(one(s.n)); out.extend(s.own.keys().map(|key| one(*key)))",
        "out.push(one(s.n)); s.n = 1",
        "out.push(one(s.n)); s.n += 1",
        "out.push(one(s.n)); s.n /= 2",
        "out.push(one(std::mem::replace(&mut s.n, 1)))",
        "out.push(one(s.n)); s.stats = Stats { hits: 1, misses: 0 }",
        "let mut sum = 1; for v in s.own.values() { sum += v; } out.push(one(sum))",
        "let mut sum = 0; for v in s.own.values_mut() { sum += *v; *v = sum; } out.push(one(sum))",
    ] {
        assert_eq!(merges(rare), None, "{rare}");
    }
}

/// Returns the reason why a step whose frequent event [`COUNTS`] has no division.
#[track_caller]
fn refusal(rare: &str) -> Unknown {
    assert!(with_sharing(COUNTS, rare, |_| ()).is_none(), "{rare}");
    let subset = subset();
    subset.over(&Ty::path("Event")).why_not_shared(INIT, &step(COUNTS, rare), &event("Use")).expect("it has a reason")
}

/// In most of these expressions, the value simplifies to `TEST` itself, although `TEST` also decides whether the limit changes.
#[test]
fn only_a_shared_value_chooses_which_code_runs() {
    for flag in [
        "if TEST { s.limit = k; true } else { false }",
        "if TEST { if k > 1 { return; } true } else { false }",
        "if TEST { out.push(one(k)); true } else { false }",
        "(if TEST { s.limit = k; (true, k) } else { (false, k) }).0",
        "{ let test = TEST; if test { s.limit = k; true } else { false } }",
        "match k { _ if TEST => { s.limit = k; true } _ => false }",
        "match TEST { true => { s.limit = k; true } false => false }",
        "if let true = TEST { s.limit = k; true } else { false }",
        "{ let true = TEST else { return }; true }",
        "TEST && { s.limit = k; true }",
        "TEST || { s.limit = k; false }",
        "matches!(TEST.then(|| s.limit = k), Some(_))",
        "{ while TEST { s.limit = k; break; } true }",
        "{ for test in [TEST] { s.limit = k; } true }",
        "(|| -> Option<u64> { let test = Some(TEST)?; s.limit = k; None })().is_some()",
    ] {
        let rare =
            |test: &str| format!("s.limit += 1; let flag = {}; out.push(Out::Flag(flag))", flag.replace("TEST", test));
        assert!(with_sharing(COUNTS, &rare("(s.limit > k)"), |_| ()).is_some(), "{flag}");
        let why = refusal(&rare("s.own.is_empty()"));
        assert!(why.reason.starts_with("decides which code runs"), "{flag}: {why}");
    }
    assert_eq!(refusal("match s.n { 0 => s.limit = k, _ => {} }").expression, "s.n");
    assert_eq!(merges("out.push(Out::Flag(k > 1 && s.own.is_empty()))").as_deref(), Some("and"));
}

#[test]
fn a_destructor_gets_no_partial_value() {
    assert!(with_sharing(COUNTS, "let later = Deferred(|n: u64| s.limit = n, k)", |_| ()).is_some());
    let why = refusal("let later = Deferred(|n: u64| s.limit = n, s.n)");
    assert!(why.reason.contains("`impl Drop`"), "{why}");
}

#[test]
fn only_unsigned_additions_overflow_where_the_source_does() {
    for (frequent, expect) in [
        ("s.n += k", false),
        ("s.n -= k", true),
        ("s.signed += 1", true),
        ("s.signed = s.signed.wrapping_add(1)", false),
    ] {
        assert_eq!(with_sharing(frequent, "s.last = k", |sharing| sharing.may_overflow()), Some(expect), "{frequent}");
    }
}

#[test]
fn only_a_table_that_cannot_grow_has_a_safe_difference_of_lengths() {
    const SWEEP: &str = "s.own.retain(|_, v| *v > k)";
    for (between, difference, expect) in [
        (SWEEP, "before - s.own.len()", false),
        ("s.own.clear(); let after = s.own.len()", "before - after", false),
        (SWEEP, "s.own.len() - before", true),
        (SWEEP, "before - s.own.values().filter(|v| **v > 9).count()", true),
        ("s.own = std::mem::take(&mut s.own)", "before - s.own.len()", true),
    ] {
        let rare = format!("let before = s.own.len(); {between}; s.n += ({difference}) as u64");
        assert_eq!(with_sharing("()", &rare, |sharing| sharing.may_overflow()), Some(expect), "{rare}");
    }
}

#[test]
fn a_partial_sum_that_has_wrapped_around_may_overflow() {
    for (frequent, rare, expect) in [
        ("s.n = s.n.wrapping_sub(k)", "out.push(one(s.n))", false),
        ("s.n += 2; s.n = s.n.wrapping_sub(k)", "out.push(one(s.n))", true),
        ("s.n = s.n.wrapping_add(k)", "out.push(one(s.n * 2))", true),
        ("s.n = s.n.wrapping_add(k)", "for v in s.own.values() { s.n += v; }", true),
    ] {
        assert_eq!(with_sharing(frequent, rare, |sharing| sharing.may_overflow()), Some(expect), "{frequent} / {rare}");
    }
}

#[test]
fn the_use_of_a_partial_value_is_blamed() {
    let (subset, step) = (subset(), step("s.n += 1", "out.push(one(s.n / 2))"));
    let why = subset.over(&Ty::path("Event")).why_not_shared(INIT, &step, &[]).expect("it has no division");
    assert!(why.expression == "s.n" && why.fix.contains("in a later `map`"), "{why}");
}
