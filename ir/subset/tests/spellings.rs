//! Generics, conversions, local items and local closures. Each accepted spelling has a near miss that means something else.

use suki_ir::{Item, Program, Span, Ty};
use suki_subset::{Passed, Subset, Value};

const DEREF: &str = "impl std::ops::Deref for Ask { type Target = Id; fn deref(&self) -> &Id { &self.id } }";

fn subset(more: &str) -> Subset {
    let text = format!(
        "struct Id {{ a: u64 }} enum Op {{ Put(u64), Get {{ key: u64 }}, Ping }}
        struct Ask {{ a: u64, b: u64, id: Id, op: Op, maybe: Option<u64>, other: Option<Id>, size: f64 }} {more}"
    );
    Subset::of(&Program { items: vec![Item { text, span: Span::NONE }], ..Program::default() })
}

/// Returns whether `body` is known to be `x.a`.
fn is_a(items: &str, body: &str) -> bool {
    let result =
        subset(items).over(&Ty::path("Ask")).result(&format!("|x| {{ {body} }}"), Passed::ByReference, &Value::Element);
    result == Value::Element.field("a")
}

#[test]
fn names_mean_what_is_in_scope() {
    for (same, other) in [
        ("let n = x.a; let f = || n; let n = x.b; f()", "let n = x.b; let f = || n; let n = x.a; f()"),
        ("fn first(a: u64, _: u64) -> u64 { a } first(x.a, x.b)", "fn of(n: u64) -> u64 { of(n) } of(x.a)"),
        ("let n = x.a; let f = move || n; f()", "let mut n = x.a; let mut f = move || { n += 1; n }; f()"),
        (
            "use Op::*; match Put(x.a) { Ping => x.b, Put(n) => n, _ => 0 }",
            "use Op::*; match Put(1) { Ping => x.a, _ => x.b }",
        ),
        ("let n = x.a; { use std::cmp::max; n }", "let max = |a, _| a; { use std::cmp::max; max(x.a, x.b) }"),
        ("const ON: bool = true; if ON { x.a } else { x.b }", "const on: u64 = 1; match x.b { on => x.a, _ => x.b }"),
        ("let Some(n) = Some(x.a) else { return x.b }; n", "let Some(_) = x.maybe else { return x.b }; x.a"),
    ] {
        assert!(is_a("", same), "{same}");
        assert!(!is_a("", other), "{other}");
    }
}

#[test]
fn items_can_change_what_a_spelling_means() {
    let from = "impl From<u64> for Id { fn from(a: u64) -> Id { Id { a } } }";
    let (same, wrap) = ("fn same<T: Clone>(t: &T) -> T { t.clone() }", "struct Wrap<T> { a: u64, t: T }");
    let method = "impl Ask { fn key(&self) -> u64 { self.a } } extern crate other;";
    for (body, accepted, refused) in [
        ("let id: Id = x.a.into(); id.a", from, from.replace("{ a }", "{ a: a / 2 }")),
        ("let id: Id = x.a.into(); id.a", from, from.replace("u64", "u32")),
        ("Id::from(x.a).a", from, format!("{from} impl Id {{ fn from(_: u64) -> Id {{ Id {{ a: 0 }} }} }}")),
        ("same(x).a", same, format!("{same} {DEREF}")),
        ("let f = |it| it; f(x).a", "", DEREF.into()),
        ("Wrap { a: x.a, t: 1 }.a", wrap, format!("{wrap} {DEREF}")),
        (
            "of(x)",
            &format!("{method} fn of(t: &Ask) -> u64 {{ t.key() }}"),
            format!("{method} fn of<T: other::Key>(t: &T) -> u64 {{ t.key() }}"),
        ),
        ("use Op::*; x.a", "", "fn Get() {}".into()),
    ] {
        assert!(is_a(accepted, body), "{body}");
        assert!(!is_a(&refused, body), "{body} with {refused}");
    }
}

#[test]
fn listed_methods_are_total_only_under_their_conditions() {
    let subset = subset(
        "impl Id { const ONE: u64 = 1; const ZERO: u64 = 0; }
        impl Default for Id { fn default() -> Id { panic!() } } fn inverse(n: u64) -> u64 { 1 / n }",
    );
    let is_total = |body| subset.over(&Ty::path("Ask")).total(&format!("|x| {body}"), Passed::ByValue).is_ok();
    for (total, partial) in [
        ("x.maybe.unwrap_or_default()", "x.other.unwrap_or_default()"),
        ("x.a % Id::ONE", "x.a % Id::ZERO"),
        ("x.a.clamp(0, 9)", "x.a.clamp(9, 1)"),
        ("x.a.clamp(1, 1)", "x.a.clamp(x.b, 9)"),
        ("(0.0..1.0).contains(&x.size)", "(0..9 / x.b).contains(&x.a)"),
        ("x.maybe.map(u64::count_ones)", "x.maybe.map(inverse)"),
        ("{ let f = |n: u64| x.a / n; f(2) }", "{ let f = |n: u64| x.a / n; f(2) + f(x.b) }"),
    ] {
        assert!(is_total(total), "{total}");
        assert!(!is_total(partial), "{partial}");
    }
}

#[test]
fn only_the_standard_option_has_at_most_one_item() {
    assert!(subset("").returns_option("|x| if x.a > 1 { Some(x) } else { None }"));
    assert!(!subset("").returns_option("|x| Some(x).into_iter().chain(Some(x))"));
    assert!(!subset("fn Some(n: u64) -> [u64; 2] { [n, n] }").returns_option("|x| Some(x.a)"));
}

#[test]
fn a_mutable_struct_keeps_the_fields_that_nothing_changes() {
    let keeps = |change: &str| is_a("", &format!("let mut y = x.clone(); let n = &y.a + y.a.clone(); {change}; y.a"));
    for change in [
        "y.a += 1",
        "(y.a, _) = (1, 2)",
        "Id { a: y.a } = x.id",
        "y.a.clone_from(&1)",
        "change(&mut y.a)",
        "let ref mut n = y.a",
        "if let ref mut n = y.a {}",
        "match y.a { ref mut n => {} }",
        "(|| y.a = 1)()",
        "write!(y.a, \"\")",
    ] {
        assert!(keeps(&change.replace("y.a", "y.b")) && !keeps(change), "{change}");
    }
    for change in
        ["y = other()", "y.reset()", "y.behind_deref = 1", "*y = 1", "y[0] = 1", "let Ask { ref mut a, .. } = y"]
    {
        assert!(!keeps(change), "{change}");
    }
}

#[test]
fn the_variant_of_a_scans_results_is_known_only_if_all_have_it() {
    let is_put = |more: &str| {
        let emitted = subset("").emitted(&format!("|s, x, out| {{ out.push(Op::Put(x)); {more}; }}"));
        matches!(emitted, Value::Made(variant, _) if variant == "Op::Put")
    };
    assert!(is_put("if x > 1 { out.push(Op::Put(*s)) }"));
    for more in ["if x > 1 { out.push(Op::Ping) }", "out.extend(s.take())", "out[0] = Op::Ping", "other(out)"] {
        assert!(!is_put(more), "{more}");
    }
}
