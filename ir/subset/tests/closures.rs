//! The subset on small closures: which are the same function, which states may be partitioned, and which are total.

use suki_ir::{Item, Program, Span, Ty};
use suki_subset::{Passed, Subset, Value};

const ITEMS: &str = r#"
    use std::collections::{BTreeMap, BTreeSet, HashMap};
    const WIDTH: u64 = 60;
    const SHARDS: usize = 2 * 4;
    const MINUS: i64 = -1;
    const ZERO: u64 = 256u64 as u8 as u64;
    struct Loud { n: u64 }
    impl Drop for Loud { fn drop(&mut self) { panic!() } }
    type Key = u64;
    struct Id { raw: u64, low: u64 }
    impl std::ops::Deref for Id { type Target = u64; fn deref(&self) -> &u64 { &self.low } }
    struct Loose(u64);
    impl PartialEq for Loose { fn eq(&self, _: &Self) -> bool { true } }
    struct Copied { n: u64 }
    impl Clone for Copied { fn clone(&self) -> Self { Copied { n: 0 } } }
    enum Event { Put(u64, Key), Get { id: u64, key: u64 }, Drop(u64) }
    struct Ask {
        a: u64, b: u64, small: u32, signed: i64, name: String, id: Id, loose: Loose, copied: Copied, event: Event,
        items: Vec<u64>, bytes: [u8; 4], maybe: Option<u64>, set: BTreeSet<u64>, hashed: HashMap<u64, u64>, size: f64,
    }
    impl Ask {
        fn first(&self) -> u64 { self.a }
        fn max(&self) -> u64 { self.a }
        fn lower(mut self, names: &mut BTreeSet<String>) { self.name.make_ascii_lowercase(); names.insert(self.name); }
        fn store(self, names: &mut BTreeSet<String>) { names.insert(self.name); }
    }
    #[derive(Default)]
    struct Store { stock: BTreeMap<u64, u64>, held: BTreeMap<(u64, u64), u64>, next: u64 }
    impl Store {
        fn new() -> Self { Self { stock: BTreeMap::new(), held: BTreeMap::new(), next: 0 } }
        fn hold(&mut self, by: u64, key: u64) { self.held.insert((key, by), 1); self.stock.remove(&key); }
        fn turned(&mut self, by: u64, key: u64) { self.held.insert((key, by), 1); self.held.remove(&(by, key)); }
        fn number(&mut self, key: u64) { self.next += 1; self.stock.insert(key, self.next); }
        fn table(&mut self) -> &mut BTreeMap<u64, u64> { &mut self.stock }
    }
    fn same(n: u64) -> u64 { n }
    fn lent(n: &u64) -> u64 { *n }
    fn owned(bytes: &[u8]) -> Vec<u8> { bytes.to_owned() }
    fn network(from: u64) -> u64 { let mask: u32 = !0 << 8; from & mask as u64 }
    fn window<const WIDTH: u64>(time: u64) -> u64 { time / WIDTH }
    fn bucket(n: u64, of: u64) -> u64 { n % of }
    fn hash(text: &str) -> u64 { let mut hash = 7u64; for byte in text.bytes() { hash = hash * 33 + byte as u64; } hash }
    fn head(items: &[u64]) -> u64 { let mut sum = 0; sum += items[0]; sum }
    fn early(n: u64) -> u64 { if n > 3 { return 0; } n }
    fn around(n: u64) -> u64 { around(n) }
    fn fresh(next: &mut u64) -> u64 { *next += 1; *next }
    fn any<T>(_: &mut T) {}
    #[cfg(test)]
    fn tested(n: u64) -> u64 { n }"#;

fn subset(more: &str) -> Subset {
    let item = Item { text: format!("{ITEMS} {more}"), span: Span::NONE };
    Subset::of(&Program { items: vec![item], ..Program::default() })
}

fn value(subset: &Subset, body: &str) -> Value {
    subset.over(&Ty::path("Ask")).result(&format!("|x| {body}"), Passed::ByReference, &Value::Element)
}

#[test]
fn one_function_has_one_value() {
    let subset = subset("");
    for (one, other) in [
        ("x.a", "{ let Ask { a, .. } = x; *a }"),
        ("x.a", "(x.b, &x.a).1.clone()"),
        ("x.a", "x.first()"),
        ("x.a", "lent(&same(x.a))"),
        ("x.a", "if x.b > 3 { x.a } else { x.r#a }"),
        ("x.a", "match Event::Put(x.b, x.a) { Event::Drop(n) => n, Event::Put(_, key) => key, _ => 0 }"),
        ("x.a", "{ let mut sum = 0; for n in &x.items { sum += n; } assert!(sum > 3, \"{sum}\"); x.a }"),
        ("x.a", "{ let caf\u{e9} = x.b; let cafe\u{301} = x.a; caf\u{e9} }"),
        ("x.a", "{ let n = x.b; let r#n = x.a; n }"),
        ("x.name", "x.name.as_str().to_string()"),
        ("x.a % 16", "{ let n = 0x10; x.a % n }"),
        ("x.a % 16u64", "bucket(x.a, 16)"),
        ("network(x.a)", "x.a & (!0u32 << 8) as u64"),
        ("hash(&x.name)", "{ let name = x.name.clone(); hash(name.as_str()) }"),
        ("early(x.a)", "early(same(x.a))"),
        ("format!(\"n-{}\", x.name)", "{ let name = &x.name; format!(\"n-{name}\") }"),
        ("u64::from(x.small)", "x.small as u64"),
    ] {
        let (a, b) = (value(&subset, one), value(&subset, other));
        assert!(a.is_known() && a == b, "{one} and {other}:\n{a:?}\n{b:?}");
    }
}

#[test]
fn other_functions_have_other_values() {
    let subset = subset("");
    for (one, other) in [
        ("network(x.a)", "x.a & (!0u64 << 8)"),
        ("x.a.to_string()", "x.a"),
        ("owned(&x.bytes)", "x.bytes"),
        ("x.name.trim_matches('.')", "x.name.trim_matches('/')"),
        ("format!(\"{:3}\", x.a)", "format!(\"{}\", x.a)"),
        ("match x.a { 0 => x.b, _ => x.a }", "match x.a { 1 => x.b, _ => x.a }"),
        ("match x.a { WIDTH => x.b, _ => x.a }", "x.b"),
        ("match x.a { 0..3 => x.b, _ => x.a }", "match x.a { 0..=3 => x.b, _ => x.a }"),
    ] {
        let (a, b) = (value(&subset, one), value(&subset, other));
        assert!(a.is_known() && b.is_known() && a != b, "{one} and {other}:\n{a:?}\n{b:?}");
    }
}

#[test]
fn an_unknown_value_names_its_expression() {
    let subset = subset("extern crate other; use other::vec;");
    for (body, expected) in [
        ("*x.id", "`*x.id` may call an `impl Deref`"),
        ("lent(&x.id)", "may call an `impl Deref`"),
        ("{ let n: &u64 = &x.id; *n }", "may call an `impl Deref`"),
        ("*(if x.a > 3 { &x.b } else { &x.id })", "may call an `impl Deref`"),
        ("{ let mut n = x.a; n += 1; n }", "`n` may change after it is bound"),
        ("match x.a { ref mut n => *n }", "`n` may change after it is bound"),
        ("x.a & (!0 << 8) as u64", "`0` has an ambiguous type"),
        ("window::<3_600>(x.a)", "`fn window` is generic"),
        ("{ #[cfg(test)] let x = (); x.a }", "`#[cfg]` may change which code is compiled"),
        ("(#[cfg(test)] x.a, x.b).0", "`#[cfg]` may change which code is compiled"),
        ("tested(x.a)", "`tested(..)` is not a listed operation"),
        ("{ fn same(_: u64) -> u64 { 0 } same(x.a) }", "is not part of the subset"),
        ("{ let same = |_| 0; same(x.a) }", "`0` has an ambiguous type"),
        ("{ rebind!(x); x.a }", "`rebind!(..)` is a macro"),
        ("(leave!(), x.a).1", "`leave!(..)` is a macro"),
        ("vec![x.a]", "`vec!(..)` is a macro"),
        ("{ if x.b > 3 { return 0; } x.a }", "`return` exits the function early"),
        ("'a: { if x.b > 3 { break 'a 0; } x.a }", "exits the function early"),
        ("match (x.a, x.b) { (n, _) | (_, n) if n > 3 => n, _ => x.a }", "is not determined by the element"),
        ("match x.a { OTHER => x.b, _ => x.a }", "is not a listed operation"),
        ("x.max()", "`x.max()` is not a listed operation"),
        ("head(&x.items)", "`sum` may change"),
        ("around(x.a)", "`around(..)` may not terminate"),
        ("x.loose == x.loose", "is not a listed operation"),
        ("format!(\"{:p}\", &x.a)", "`format!(..)`"),
        ("format!(\"{n} {}\", n = x.a)", "`format!(..)`"),
        ("self_id()", "`self_id()` is not a listed operation"),
        (&vec!["x.a"; 300].join(" + "), "exceeds a limit"),
        (&format!("{{ let n = x.a; {} n }}", "let n = (n, n);".repeat(40)), "exceeds a limit"),
    ] {
        let found = value(&subset, body).known().expect_err(body).to_string();
        assert!(found.contains(expected), "{body}: {found}");
    }
}

#[test]
fn only_derived_types_are_keys() {
    let is_key = |more: &str, body: &str| {
        let subset = subset(more);
        subset.over(&Ty::path("Ask")).hashable(&value(&subset, body)).is_ok()
    };
    for body in ["x.a", "x.id.clone()", "x.event.clone()", "(&x.name, &x.set)", "x.loose.0", "x.bytes"] {
        assert!(is_key("", body), "{body}");
    }
    for body in ["x.size", "x.loose.clone()", "x.copied.n", "x.hashed.clone()", "x.id.missing"] {
        assert!(!is_key("", body), "{body}");
    }
    for hidden in [
        "fn f() { impl Id { fn clone(&self) -> u64 { 0 } } }",
        "impl crate::Id { fn clone(&self) -> u64 { 0 } }",
        "type Same = Id; impl Same { fn clone(&self) -> u64 { 0 } }",
        "extern crate other; fn f(_: other::Ask) {}",
    ] {
        assert!(!is_key(hidden, "x.id.clone()"), "{hidden}");
    }
    assert!(!is_key("extern crate other; use other::*;", "x.name.clone()"));
    assert!(!is_key("extern crate other; use other::Text as String;", "x.name.clone()"));
}

/// Returns why `key` does not separate the entries that `step` accesses; an empty text if it does.
fn split(init: &str, step: &str, key: &str) -> String {
    let subset = subset("");
    let accesses = subset.over(&Ty::path("Ask")).accesses(&format!("|| {init}"), step);
    let separated = accesses.and_then(|accesses| accesses.are_separated_by(&value(&subset, key)));
    separated.err().map(|unknown| unknown.to_string()).unwrap_or_default()
}

const BY_VARIANT: &str =
    "match &x.event { Event::Put(_, y) => *y, Event::Get { key: y, .. } => *y, Event::Drop(y) => *y }";

#[test]
fn states_that_are_partitioned() {
    let (map, pair) = ("BTreeMap::new()", "(HashMap::new(), 10u64)");
    for (init, step, key) in [
        (map, "|m, x, out| { *m.entry(x.a).or_default() += 1; out.push(m[&x.a]); }", "x.a"),
        (map, "|m, x, out| { let m = m.entry(x.id).or_insert(0); *m += 1; }", "x.id.raw"),
        (map, "|m, x, out| { m.insert((x.a, 0), 1); m.remove(&(x.a, x.b)); }", "x.a"),
        (map, "|m, x, out| { m.insert(hash(&x.name), 1); }", "hash(&x.name)"),
        (
            map,
            "|m, x, out| match x.event { Event::Put(_, k) => drop(m.insert(k, 1)), Event::Get { key: k, .. } | Event::Drop(k) => drop(m.remove(&k)) }",
            BY_VARIANT,
        ),
        ("BTreeSet::new()", "|names, x, out| x.store(names)", "x.name"),
        ("Store::new()", "|store, x, out| store.hold(x.b, x.a)", "x.a"),
        (
            "Store::default()",
            "|s, x, out| { let Store { stock, next, .. } = s; stock.insert(x.a, same(*next)); }",
            "x.a",
        ),
        ("Store::new()", "|s, x, out| { let mut n = s.next; n += 1; s.stock.insert(x.a, s.next.min(n)); }", "x.a"),
        (pair, "|(m, limit), x, out| { m.insert(x.a, x.b.min(*limit)); }", "x.a"),
    ] {
        assert_eq!(split(init, step, key), "", "{step}");
    }
}

#[test]
fn a_number_in_the_state_is_only_copied() {
    for change in [
        "s.next += 1",
        "(s.next, _) = (1, 2)",
        "[s.next] = [1]",
        "Id { raw: s.next, .. } = x.id",
        "Loose(s.next) = x.loose",
        "fresh(&mut s.next)",
        "{ let Store { next, .. } = s; fresh(next) }",
        "{ let Store { next, .. } = s; next.min(&mut 3) }",
        "{ let ref mut n = s.next; }",
        "match s.next { ref mut n => *n += 1 }",
        "if let ref mut n @ 1.. = s.next {}",
        "matches!(s.next, ref mut n)",
        "s.next.borrow_mut()",
        "s.next.abs()",
        "s.next.clone_from(&x.b)",
        "write!(s.next, \"\")",
        "(|| s.next = 1)()",
        "s.number(x.a)",
    ] {
        let found = split("Store::new()", &format!("|s, x, out| {{ s.stock.remove(&x.a); {change}; }}"), "x.a");
        assert!(found.ends_with("may change a value that all keys share"), "{change}: {found}");
    }
}

/// Returns whether a state can be shared although a frequent event runs `frequent`, and a rare one `rare`.
fn is_shared(frequent: &str, rare: &str) -> bool {
    let step = format!(
        "|s, x, out| {{ let Store {{ stock, next, .. }} = s; let mut low = 0u64; match x {{
            Event::Put(k) => {{ stock.insert(k, 1); {frequent}; }}
            Event::Drop(k) => {{ *next = k; {rare}; }} }} }}"
    );
    // `ITEMS` declares a method `max`, which alone would make each call of that name unknown.
    let text = "use std::collections::BTreeMap; struct Store { stock: BTreeMap<u64, u64>, next: u64 } enum Event { Put(u64), Drop(u64) }";
    let subset =
        Subset::of(&Program { items: vec![Item { text: text.into(), span: Span::NONE }], ..Program::default() });
    subset.over(&Ty::path("Event")).sharing("|| Store { stock: BTreeMap::new(), next: 0 }", &step).is_some()
}

#[test]
fn a_reference_is_not_a_copy_behind_a_barrier() {
    for read in ["(*next).max(k)", "next.saturating_sub(k)", "next.clone()", "k.min(*next)"] {
        assert!(is_shared(read, "()"), "{read}");
        assert!(is_shared("()", &format!("let n = {read}; stock.retain(|_, v| *v < n)")), "{read}");
    }
    for reference in [
        "next.max(&mut low)",
        "next.min(&mut low)",
        "next.clamp(&mut low, &mut 9)",
        "(&mut *next).max(&mut low)",
        "(&mut low).max(next)",
        "std::cmp::max(next, &mut low)",
        "next.into()",
        "next.borrow_mut()",
    ] {
        for change in
            [format!("*{reference} += 1"), format!("*{reference} = k"), format!("let n = {reference}; *n += 1")]
        {
            assert!(!is_shared(&change, "()"), "{change}");
        }
        assert!(
            !is_shared("()", &format!("let n = {reference}; stock.retain(|_, v| {{ *n += 1; *v < *n }})")),
            "{reference}"
        );
    }
    let sweep = "stock.retain(|_, v| { *n += 1; *v < *n })";
    for rare in [
        format!("let mut all = [0u64]; for n in &mut all {{ {sweep}; }}"),
        format!("let mut all = [0u64]; (&mut all).into_iter().all(|n| {{ {sweep}; true }})"),
        format!("for a in [next] {{ for b in [&mut low] {{ let n = a.max(b); {sweep}; }} }}"),
    ] {
        assert!(!is_shared("()", &rare), "{rare}");
    }
    assert!(is_shared("()", "for n in [k, 1u64] { stock.retain(|_, v| *v != n); }"));
}

#[test]
fn a_table_is_used_one_entry_at_a_time() {
    for (usage, expected) in [
        ("s.stock.len()", "`s.stock.len()` uses the state other than through one entry"),
        ("s.stock.contains(&x.a)", "other than through one entry"),
        ("s.stock.get::<Id>(&x.a)", "other than through one entry"),
        ("format!(\"{s:?}\")", "other than through one entry"),
        ("println!(\"\\x7bs:?}\")", "other than through one entry"),
        ("*s = Store::new()", "other than through one entry"),
        ("s.table().clear()", "other than through one entry"),
        ("{ let t: &mut BTreeMap<u64, u64> = s; }", "other than through one entry"),
        ("out.push(show!(r#s))", "`show!(..)` is a macro"),
        ("any(s)", "other than through one entry"),
        ("s.stock.remove(&x.b)", "`s.stock.remove(&x.b)` uses a different key"),
        ("s.stock.remove(&3)", "uses a different key"),
        ("s.stock.get(&x.id)", "is not a type whose equal values"),
        ("s.turned(x.b, x.a)", "uses a different key"),
        ("for n in &x.items { s.stock.remove(n); }", "is not determined by the element alone"),
    ] {
        let found = split("Store::new()", &format!("|s, x, out| {{ s.stock.remove(&x.a); {usage}; }}"), "x.a");
        assert!(found.contains(expected), "{usage}: {found}");
    }
    for init in ["Vec::new()", "other::BTreeMap::new()", "BTreeMap::from([(1, 2)])", "-> Lru { HashMap::new() }"] {
        let found = split(init, "|m, x, out| { m.insert(x.a, 1); }", "x.a");
        assert!(found.contains("not a table that partitions could divide"), "{init}: {found}");
    }
    assert!(split("BTreeSet::new()", "|names, x, out| x.lower(names)", "x.name").contains("`self` may change"));
    let by_id =
        "|m, x, out| match x.event { Event::Put(k, _) | Event::Get { id: k, .. } | Event::Drop(k) => m.remove(&k) }";
    assert!(split("BTreeMap::new()", by_id, BY_VARIANT).contains("uses a different key"));
}

/// The text of a program in Rust does not show the `Ord` that such a type must have.
#[test]
fn an_order_that_cannot_be_derived_is_not_total() {
    let is_total = |field: &str| {
        let subset = subset(&format!("struct Price({field}); struct Quote {{ prices: Vec<Price> }}"));
        subset.over(&Ty::path("Quote")).total("|x| x.prices.iter().max().is_some()", Passed::ByReference).is_ok()
    };
    assert!(is_total("u64") && !is_total("f64"));
}

#[test]
fn total_closures() {
    let subset = subset("");
    let total =
        |body: &str| subset.over(&Ty::path("Ask")).total_except_overflow(&format!("|x| {body}"), Passed::ByReference);
    for body in [
        "x.a / WIDTH + x.b % SHARDS as u64",
        "bucket(x.a, 16)",
        "hash(&x.name)",
        "x.size / x.size > 1.0",
        "x.name.bytes().fold(5381, |hash, byte| (hash * 33 + byte as u64) % 1_000_000_007)",
        "x.items.iter().filter(|n| **n > 3).map(|n| n * 2).collect::<Vec<_>>()",
        "x.name.parse::<u8>().unwrap_or(0)",
        "{ let n = x.maybe?; (n > 3 && x.name == \"a\").then_some(Event::Drop(n)) }",
        "matches!(x.event, Event::Drop(1..=3))",
    ] {
        assert_eq!(total(body), Ok(()), "{body}");
    }
    for body in [
        "x.a / x.b",
        "x.a % 0",
        "x.name.repeat(18446744073709551615)",
        "x.a % ZERO",
        "{ let _loud = Loud { n: 1 }; }",
        "[x.id].into_iter().sum::<u64>()",
        "[x.id].into_iter().collect::<Vec<u64>>()",
        "x.signed / MINUS",
        "x.a / (256 as u8) as u64",
        "bucket(x.a, x.b)",
        "x.items[0]",
        "head(&x.items)",
        "x.maybe.unwrap()",
        "x.items.iter().map(|n| 1 / n).count()",
        "x.items.iter().copied().map(around).count()",
        "x.name.repeat(x.a as usize)",
        "vec![0; x.a as usize]",
        "(0..x.a).count()",
        "{ while x.a > 0 {} }",
        "around(x.a)",
        "{ assert!(x.a > 0); }",
        "x.loose == x.loose",
        "x.hashed.keys().next()",
        "lent(&x.id)",
    ] {
        assert!(total(body).is_err(), "{body}");
    }
    let checked = |body| subset.over(&Ty::path("Ask")).total(body, Passed::ByValue).is_ok();
    assert!(checked("|x| (x.a.wrapping_add(1) >> 3) % 7"));
    assert!(!["|x| x.a + 1", "|x| -x.signed", "|x| x.a << x.b", "|x| hash(&x.name)"].into_iter().any(checked));
}

#[test]
fn the_stable_hash_of_a_total_key_is_total() {
    let items = "struct Ask { a: u64, b: u64, size: f64 } fn first(ask: &Ask) -> u64 { ask.a }";
    let is_total = |more: &str, key: &str| {
        let item = Item { text: format!("{items} {more}"), span: Span::NONE };
        let subset = Subset::of(&Program { items: vec![item], ..Program::default() });
        let closure = format!("|x| suki_runtime::route::stable_hash(x, {key}) % 32");
        subset.over(&Ty::path("Ask")).total(&closure, Passed::ByReference).is_ok()
    };
    assert!(["|ask| ask.a", "(|ask| (ask.a % 3, ask.b))", "first"].iter().all(|key| is_total("", key)));
    assert!(!["|ask| ask.a / ask.b", "|ask| ask.size", "unknown", "|_| loop {}"].iter().any(|key| is_total("", key)));
    let deref = "impl std::ops::Deref for Ask { type Target = u64; fn deref(&self) -> &u64 { &self.b } }";
    assert!(!is_total(deref, "|_| 1u64"));
}

/// The manual is the specification, so it must name every listed method and state every limit.
#[test]
fn the_manual_lists_the_methods_and_limits() {
    use suki_subset::limits::*;
    let manual = include_str!("../../../book/src/closures.md");
    let library = include_str!("../src/eval/library.rs");
    let rows = library
        .split("total(\"")
        .skip(1)
        .chain(library.split("needing(Needs::").skip(2).filter_map(|row| Some(row.split_once('"')?.1)));
    let methods: Vec<&str> = rows.filter_map(|row| row.split('"').next()).flat_map(str::split_whitespace).collect();
    assert!(methods.len() > 100);
    for method in methods {
        assert!(manual.contains(&format!("`{method}`")) || manual.contains(&format!("`{method}::")), "{method}");
    }
    for limit in [DEPTH_MAX as usize, CALLS_MAX, FUEL, VALUE_MAX, CASES_MAX, LENGTH_MAX as usize] {
        assert!(manual.replace(',', "").contains(&format!(" {limit} ")), "{limit}");
    }
}
