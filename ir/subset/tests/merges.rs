//! Steps whose partial results can be merged. Each has a near miss whose partial results cannot.

use suki_ir::{Item, Program, Span, Ty};
use suki_subset::Subset;

const ITEMS: &str = "
    use std::collections::{BTreeMap, BTreeSet};
    #[derive(Default)]
    struct S {
        a: u64, b: u64, signed: i64, real: f64, flag: bool, low: Option<u64>, pair: (u64, u64), bins: [u64; 4],
        map: BTreeMap<u64, u64>, nested: BTreeMap<u64, ([u64; 2], u64)>, set: BTreeSet<u64>,
    }
    fn plus(a: u64, b: u64) -> u64 { a + b }
    fn reset(a: u64, b: u64) -> u64 { if b == 0 { return 0; } a + b }";

fn subset(more: &str) -> Subset {
    Subset::of(&Program {
        items: vec![Item { text: format!("{ITEMS} {more}"), span: Span::NONE }],
        ..Program::default()
    })
}

/// Describes the merges of a `fold` that starts with `fields` and defaults. The text is empty if there are none.
fn merges(items: &str, fields: &str, body: &str) -> String {
    let (init, step) = (format!("|| S {{ {fields} ..Default::default() }}"), format!("|s, (k, v)| {{ {body}; }}"));
    let merges = subset(items).fold_merges(&init, &step, &Ty::path("S")).unwrap_or_default();
    Vec::from_iter(merges.iter().map(|(path, combine)| format!("{} {combine:?}", path.concat()))).join(", ")
}

#[test]
fn a_write_combines_its_own_place_with_free_values() {
    for (accepted, expected, refused) in [
        ("s.a = v + s.a", "a Add", "s.a = v + s.b"),
        ("s.a += v", "a Add", "s.real += v as f64"),
        ("s.signed = s.signed - 1", "signed Add", "s.signed = 1 - s.signed"),
        ("s.a = s.a.wrapping_sub(v)", "a WrappingAdd", "s.a -= v"),
        ("s.a = s.a.saturating_add(v)", "a SaturatingAdd", "s.signed = s.signed.saturating_add(v as i64)"),
        ("s.a = plus(s.a, v)", "a Add", "s.a = reset(s.a, v)"),
        ("s.a = if k > 1 { s.a + v } else { s.a }", "a Add", "s.a = if k > 1 { s.a + v } else { 0 }"),
        ("let old = s.a; s.b ^= 1; s.a = old + v", "a Add, b Xor", "let old = s.a; s.a += 1; s.b += old"),
        ("for n in 0..v { s.a += n }", "a Add", "for _ in 0..s.b { s.a += 1 }"),
        ("if v == 0 { return } s.a += 1", "a Add", "if v < s.a { return } s.a += 1"),
        ("let mut add = |n| s.a += n; add(v)", "a Add", "let get = || s.a; s.b += Some(1).map_or_else(get, |n| n)"),
        ("if v / 2 < s.a { s.a = v / 2 }", "a Min", "if v / 2 < s.a { s.a = v / 3 }"),
        ("s.a = if s.a < v { s.a } else { v }", "a Min", "if v > s.a { let v = k; s.a = v }"),
        (
            "if v > s.a { s.a = v } if v < s.b { s.b = v }",
            "a Max, b Min",
            "if v > s.a { s.a = v } else if v < s.b { s.b = v }",
        ),
        ("if (v, k) > s.pair { s.pair = (v, k) }", "pair Max", "if v > s.pair.0 { s.pair = (v, k) }"),
        (
            "let n = v * 2; let more = n > s.a; if more { s.a = n }",
            "a Max",
            "let mut n = v; let more = n > s.a; n += 1; if more { s.a = n }",
        ),
        ("s.pair = (s.pair.0 + 1, s.pair.1)", "pair0 Add", "s.pair = s.pair.max((k, v)); s.pair.0 += 1"),
        ("if v > 3 { s.flag = true }", "flag Or", "if v > 3 { s.flag = true } else { s.flag = false }"),
        ("s.flag = s.flag || v > 3", "flag Or", "s.flag = s.flag || 9 / v > 3"),
        ("s.low = Some(s.low.map_or(v, |n| n.min(v)))", "low? Min", "s.low = Some(s.low.map_or(k, |n| n.min(v)))"),
        ("s.bins[0] += v; s.bins[1] |= v", "bins[0] Add, bins[1] Or", "s.bins[k as usize] += v; s.bins[1] |= v"),
        (
            "let at = k as usize; s.bins[at] = s.bins[at] + 1",
            "bins[] Add",
            "s.bins[k as usize] = s.bins[v as usize] + 1",
        ),
        ("*s.map.entry(k).or_insert(0) += v", "map{} Add", "*s.map.entry(k).or_insert(1) += v"),
        (
            "*s.map.entry(k).or_insert(7) |= v",
            "map{} Or",
            "*s.map.entry(k).or_insert(7) |= v; s.map.entry(v).or_default()",
        ),
        ("*s.map.entry(k).or_default() |= 1", "map{} Or", "*s.map.entry(k).or_insert(v) |= 1"),
        (
            "s.map.entry(k).and_modify(|n| *n += v).or_insert(v)",
            "map{} Add",
            "s.map.entry(k).and_modify(|n| *n += v).or_insert(0)",
        ),
        (
            "s.map.entry(k).and_modify(|n| { *n += 1; }).or_insert(1)",
            "map{} Add",
            "s.map.entry(k).and_modify(|n| *n += 1)",
        ),
        (
            "s.map.insert(k, s.map.get(&k).unwrap_or(&0) + 1)",
            "map{} Add",
            "s.map.insert(k, s.map.get(&v).unwrap_or(&0) + 1)",
        ),
        ("s.nested.entry(k).or_default().0[1] += 1", "nested{}0[1] Add", "s.nested.entry(s.a).or_default().0[1] += 1"),
        ("s.set.insert(v)", "set Union", "if s.set.insert(v) { s.a += 1 }"),
    ] {
        assert_eq!(merges("", "", accepted), expected, "{accepted}");
        assert_eq!(merges("", "", refused), "", "{refused}");
    }
}

#[test]
fn initial_values_and_items_can_prevent_a_merge() {
    for (items, fields, body) in [
        ("", "bins: [1; 4],", "s.bins[0] += v"),
        ("", "bins: [0, 0, 1, 0],", "s.bins[k as usize] += v"),
        ("", "map: BTreeMap::from([(1, 2)]),", "*s.map.entry(k).or_default() += 1"),
        ("", "low: Some(1),", "s.low = Some(s.low.map_or(v, |n| n + v))"),
        ("struct V; impl V { fn max(self, n: u64) -> u64 { n / 2 } }", "", "s.a = v.max(s.a)"),
        (
            "struct V; impl std::ops::Add<u64> for V { type Output = u64; fn add(self, n: u64) -> u64 { n / 2 } }",
            "",
            "s.a = v + s.a",
        ),
        (
            "struct V; impl std::ops::AddAssign<V> for u64 { fn add_assign(&mut self, _: V) { *self /= 2 } }",
            "",
            "s.a += v",
        ),
        ("fn max(a: u64, b: u64) -> u64 { a * b }", "", "s.a = max(s.a, v)"),
    ] {
        assert_ne!(merges("", "", body), "", "{body}");
        assert_eq!(merges(items, fields, body), "", "{items} {fields} {body}");
    }
}

#[test]
fn a_reduce_treats_both_arguments_alike() {
    let is_associative = |body| subset("").is_associative(&format!("|s, t| {{ {body}; }}"), &Ty::path("S"), None);
    for (accepted, refused) in [
        ("let S { a, .. } = t; s.a = plus(a, s.a)", "let S { b: a, .. } = t; s.a = plus(a, s.a)"),
        ("s.a += t.a; s.set.extend(t.set)", "s.a += t.a; s.a += t.a"),
        ("s.a += t.a", "if t.flag { s.a += t.a }"),
        ("s.a |= t.a", "assert!(t.a < 9); s.a += t.a"),
        ("s.signed += t.signed", "s.signed -= t.signed"),
        ("if t.a > s.a { *s = t }", "if t.real > s.real { *s = t }"),
        ("if s.pair >= t.pair { *s = t }", "s.b += t.b; if t.a > s.a { *s = t }"),
    ] {
        assert!(is_associative(accepted), "{accepted}");
        assert!(!is_associative(refused), "{refused}");
    }
}

#[test]
fn only_plain_records_are_merged_through_serde() {
    let is_data = |fields: &str| {
        subset(&format!("struct N(u8); struct R {{ {fields} }}")).merges_as_data("|r, _| r.n += 1", &Ty::path("R"))
    };
    assert!(is_data("n: u64, more: [Option<i8>; 3]"));
    for fields in ["n: i64", "n: u64, more: [u8; 3]", "n: u64, more: N", "n: u64, more: Vec<u64>"] {
        assert!(!is_data(fields), "{fields}");
    }
}

#[test]
fn a_fold_is_total_if_it_only_combines_fields() {
    let pair = Ty::Tuple(vec![Ty::path("u64"), Ty::Array(Box::new(Ty::path("u64")), Some(2))]);
    for (init, body, is_total) in [
        ("0", "s.0 += v", true),
        ("0", "s.0 = s.0.max(v)", true),
        ("0", "s.0 += 1", true),
        ("0", "s.0 += 8 / v", false),
        ("0", "s.0 += check(v)", false),
        ("0", "assert!(v > 0)", false),
        ("0", "s.1[v as usize] += 1", false),
        ("None.unwrap()", "s.0 = s.0.max(v)", false),
    ] {
        let (init, step) = (format!("|| ({init}, [0, 0])"), format!("|s, v| {{ {body}; }}"));
        assert_eq!(subset("").is_total_fold(&init, &step, &pair), is_total, "{init}, {step}");
    }
}
