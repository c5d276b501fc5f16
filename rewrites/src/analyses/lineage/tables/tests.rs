use crate::analyses::lineage::Memo;
use suki_ir::{Closure, Span, Ty};

const ITEMS: &str = "
    use std::collections::{BTreeMap, BTreeSet, HashMap};
    struct Ask { a: u64, b: u64, name: String, days: Vec<u32>, maybe: Option<u64>, op: Op, loose: Loose, size: f64 }
    enum Op { Put { key: u64 }, Get(u8, u64), Ping }
    struct Slot { tenant: u64, day: u32 }
    struct Loose(u64);
    impl PartialEq for Loose { fn eq(&self, _: &Self) -> bool { true } }
    struct Store { heads: HashMap<u64, u64>, texts: HashMap<(u64, u64), u64> }";

/// Returns the confirmed keys of a scan, each with its positions in the tables, or else the reason why there is none.
fn keys(init: &str, step: &str) -> String {
    let (memo, ask) = (Memo::of(&suki_ir::parse(ITEMS).0), Ty::path("Ask"));
    let [init, step] = [format!("|| {init}"), format!("|m, x, out| {{ {step} }}")]
        .map(|text| Closure::from_canonical(text, Span::NONE));
    if let Some(unknown) = memo.why_whole(&init, &step, &ask, false) {
        return unknown.to_string();
    }
    let found = memo.table_keys(&init, &step, &ask);
    let confirmed = found.keys.iter().filter(|entry| memo.separates(&entry.key, &init, &step, &ask));
    let shown = confirmed.map(|entry| {
        let positions: Vec<String> = entry.tables.iter().map(|(_, position)| position.join(".")).collect();
        format!("{} at [{}]", entry.key, positions.join(", "))
    });
    shown.collect::<Vec<_>>().join("; ")
}

#[track_caller]
fn check(step: &str, expect: &str) {
    assert_eq!(keys("BTreeMap::new()", step), expect, "{step}");
}

#[test]
fn unknown_components_leave_the_others_usable() {
    check("for day in &x.days { m.insert((x.a, *day), 1); }", "a at [0]");
    check("for day in x.b..x.b + 3 { m.insert((day, x.a), 1); }", "a at [1]");
    check("m.insert((x.a, 0), 1);", "a at [0]");
    check("for day in &x.days { m.insert((*day, (*day, x.a)), 1); }", "a at [1.1]");
    check("for day in &x.days { m.insert(Slot { tenant: x.a, day: *day }, 1); }", "a at [tenant]");
    let versions = "let head = m.heads.entry(x.a).or_insert(0); *head += 1; m.texts.insert((x.a, *head), 1);";
    assert_eq!(keys("Store { heads: Default::default(), texts: Default::default() }", versions), "a at [, 0]");
}

#[test]
fn a_component_with_its_own_equality_is_never_the_key() {
    check("m.insert((Loose(x.a), x.b), 1);", "b at [1]");
    check(
        "m.insert((x.loose, x.size), 1);",
        "`m.insert((x.loose, x.size))` is not a type whose equal values have equal encodings",
    );
}

#[test]
fn ranges_keep_the_components_that_both_bounds_start_with() {
    check("m.insert((x.a, x.b), 1); m.range((x.a, 0)..=(x.a, u64::MAX));", "a at [0]");
    check("m.insert((1u8, x.a, x.b), 1); m.range_mut((1, x.a, 0)..(1, x.a, x.b));", "a at [1]");
    for range in ["(x.a, 0)..(x.b, 0)", "(0, x.a)..(9, x.a)", "(x.a, 0)..", "x.a..x.a"] {
        check(&format!("m.range({range});"), "`m.range(..)` may cover the entries of several keys");
    }
}

#[test]
fn elements_without_an_access_are_routed_by_any_field() {
    check(
        "match x.op { Op::Put { key } | Op::Get(_, key) => drop(m.remove(&key)), Op::Ping => {} }",
        "|x| match &x.op { Op::Put { key: y0, .. } => y0.clone(), Op::Get(_, y1, ..) => y1.clone(), \
         Op::Ping { .. } => x.a.clone() } at []",
    );
    check(
        "if let Some(id) = x.maybe { m.insert(id as u32, 1); }",
        "|x| match &x.maybe { Option::Some(y0, ..) => y0.clone() as u32, Option::None { .. } => 0u32 } at []",
    );
}

#[test]
fn independent_tables_may_have_keys_of_different_types() {
    let keys = |more: &str| {
        let step = format!(
            "match x.op {{ Op::Put {{ key }} => {{ m.0.insert(key, 1); {more} }} Op::Get(_, key) => drop(m.1.remove(&(key as u8))), _ => {{}} }}"
        );
        keys("(BTreeMap::new(), BTreeMap::new())", &step)
    };
    assert!(keys("").contains("Op::Get(_, y1, ..) => suki_runtime::route::any_key(y1.clone() as u8)"), "{}", keys(""));
    assert!(keys("m.1.insert(key as u8, 1);").contains("access two tables with different keys"));
}

#[test]
fn computed_keys_are_printed() {
    let first = |step: &str| keys("BTreeMap::new()", step).split("; ").next().map(String::from);
    for (key, expect) in [
        ("x.a.min(x.b)", "|x| x.a.clone().min(x.b.clone()) at []"),
        ("if x.a < 9 { x.b } else { x.a }", "|x| if x.a.clone() < 9u64 { x.b.clone() } else { x.a.clone() } at []"),
        ("Slot { day: 1, tenant: x.a }", "|x| Slot { tenant: x.a.clone(), day: 1u32 } at []"),
    ] {
        assert_eq!(first(&format!("m.insert({key}, 1);")).as_deref(), Some(expect));
    }
}

#[test]
fn the_accesses_that_rule_out_every_key_are_named() {
    check(
        "m.remove(&x.a); m.insert(x.b, 1);",
        "`m.remove(&x.a)` and `m.insert(x.b)` access one table with different keys",
    );
    check(
        "for day in &x.days { m.insert((x.a + *day as u64, *day), 1); }",
        "`for .. in &x.days` is not determined by the element alone",
    );
}

#[test]
fn the_name_of_an_alias_hides_no_table_and_no_position() {
    for (bound, used) in [("alias", "alias"), ("r#alias", "alias"), ("Alias", "Alias")] {
        let two = format!("m.0.insert(x.a, 1); let {bound} = &mut m.1; {used}.insert((x.b, x.a), 1);");
        assert_eq!(keys("(BTreeMap::new(), BTreeMap::new())", &two), "a at [, 1]", "{bound}");
        let one = format!("m.insert((x.a, x.a), 1); let {bound} = &mut *m; {used}.remove(&(x.b, x.a));");
        assert_eq!(keys("BTreeMap::new()", &one), "a at [1]", "{bound}");
        let both = format!("m.insert((x.a, x.a, x.b), 1); let {bound} = &mut *m; {used}.remove(&(0, x.a, x.b));");
        assert_eq!(keys("BTreeMap::new()", &both), "a at [1]; b at [2]", "{bound}");
    }
}
