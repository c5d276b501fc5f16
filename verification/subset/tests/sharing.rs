//! The parts of a state that partitions can share: constants, indexed collections, and sweeps that select entries for later ones.

use suki_ir::{Item, Program, Span, Ty};
use suki_subset::Subset;

const ITEMS: &str = "
    use std::collections::{BTreeMap, BTreeSet};
    struct Tier { limit: u64, steps: Vec<u64> }
    impl Tier { fn raise(&mut self) { self.limit += 1; } fn half(&self) -> u64 { self.limit / 2 } }
    struct State { now: u64, name: String, tiers: Vec<Tier>, rates: BTreeMap<u64, u64>, own: BTreeMap<u64, u64>, other: BTreeMap<u64, u64> }
    enum Event { Use(u64), Tick(u64) }";
const INIT: &str = "|| State {
    now: 0, name: String::new(), tiers: Vec::new(), rates: BTreeMap::from([(1, 2)]), own: BTreeMap::new(), other: BTreeMap::new() }";

const READS: [&str; 9] = [
    "out.push(s.name.split(',').count() as u64)",
    "{ let State { name, .. } = s; out.push(format!(\"{name}:{k}\").len() as u64) }",
    "out.push(s.name.len() as u64)",
    "out.push(s.tiers[k as usize].limit)",
    "out.push(s.tiers[0].steps[k as usize % s.tiers.len()])",
    "out.push(s.tiers[0].half())",
    "{ let tier = &s.tiers[0]; out.push(tier.limit) }",
    "out.push(s.rates[&k])",
    "out.extend(s.rates.get(&k).copied())",
];
const WRITES: [&str; 13] = [
    "out.push(format!(\"{:?}\", s.name.pop()).len() as u64)",
    "out.push(s.name.split_off(1).len() as u64)",
    "s.name.clear()",
    "s.tiers[0].limit += 1",
    "s.tiers[0].steps[0] = k",
    "s.tiers[0].steps.push(k)",
    "s.tiers[0].raise()",
    "s.tiers[0].steps[..].rotate_left(1)",
    "{ let tier = &mut s.tiers[0]; tier.limit = k }",
    "{ let ref mut step = s.tiers[0].steps[0]; *step = k }",
    "match s.tiers[0].steps[0] { ref mut step => *step = k }",
    "out.push(s.tiers[{ s.now += 1; 0 }].limit)",
    "s.rates.insert(k, 1)",
];

fn subset() -> Subset {
    Subset::of(&Program { items: vec![Item { text: ITEMS.into(), span: Span::NONE }], ..Program::default() })
}

/// Returns a step that runs `frequent` beside accesses to both tables, or else `rare`.
fn step(frequent: &str, rare: &str) -> String {
    format!(
        "|s, event, out| match event {{
            Event::Use(k) => {{ s.own.insert(k, 1); s.other.remove(&k); {frequent}; }}
            Event::Tick(k) => {{ {rare}; }} }}"
    )
}

fn is_shared(frequent: &str, rare: &str) -> bool {
    subset().over(&Ty::path("Event")).sharing(INIT, &step(frequent, &format!("s.now += 1; {rare}"))).is_some()
}

#[test]
fn constants_beside_tables_may_only_be_read() {
    let subset = subset();
    let reader = subset.over(&Ty::path("Event"));
    for read in READS {
        assert!(
            reader.accesses(INIT, &step(read, "()")).is_ok() && reader.reads_constants(INIT, &step(read, "()")),
            "{read}"
        );
    }
    for write in WRITES {
        assert!(reader.accesses(INIT, &step(write, "()")).is_err(), "{write}");
    }
    assert!(!reader.reads_constants(INIT, &step("out.push(s.now)", "()")));
}

#[test]
fn only_rare_events_may_write_shared_items() {
    READS.into_iter().for_each(|read| assert!(is_shared(read, "()"), "{read}"));
    for write in WRITES {
        assert!(!is_shared(write, "()") && is_shared("()", write), "{write}");
        assert!(!is_shared("()", &format!("for _ in s.own.values() {{ {write}; }}")), "{write}");
    }
}

const OLD: &str = "let mut old: Vec<u64> = s.own.iter().filter(|(_, at)| **at < k).map(|(key, _)| *key).collect();";
const FILLED: &str = "let mut old = Vec::new(); for (key, at) in &s.own { if *at < k { old.push(*key); } }";

#[test]
fn a_sweep_may_continue_with_the_entries_that_another_selected() {
    for selected in [OLD, FILLED] {
        for then in [
            "for key in old { s.own.remove(&key); }",
            "for key in old { s.other.remove(&key); }",
            "for key in &old { let Some(at) = s.own.remove(key) else { continue }; out.push(at); }",
            "s.now += 1; out.extend(old.into_iter().filter_map(|key| s.own.remove(&key)))",
        ] {
            assert!(is_shared("()", &format!("{selected} {then}")), "{selected} {then}");
        }
    }
    for reset in [
        "s.own = BTreeMap::new()",
        "s.own = Default::default()",
        "s.own.retain(|key, _| s.other.remove(key).is_some())",
        &INIT.replace("||", "*s ="),
        "for (key, at) in std::mem::take(&mut s.own) { out.push(key + at); }",
        "let all = std::mem::take(&mut s.own); for (key, at) in all { s.own.insert(key, at / 2); }",
    ] {
        assert!(is_shared("()", reset), "{reset}");
    }
}

#[test]
fn a_selection_shows_nothing_of_other_entries() {
    for selected in [OLD, FILLED] {
        for then in [
            "s.now = old.len() as u64",
            "out.extend(old.first().copied())",
            "for key in old { s.own.remove(&(key + 1)); }",
            "for key in old { s.other.remove(&(key + 1)); }",
            "for key in old { s.own.remove(&k); }",
            "for mut key in old { key += 1; s.own.remove(&key); }",
            "for key in &mut old { *key += 1; s.own.remove(key); }",
            "for key in (&mut old).into_iter() { *key += 1; } for key in old { s.own.remove(&key); }",
            "for key in old { s.own.remove(&key); break; }",
            "for key in old { s.now += key; }",
            "for key in old.into_iter().take(1) { s.own.remove(&key); }",
            "for key in &old { for _ in &old { out.push(*key); } }",
            "'all: for _ in 0..2 { for key in &old { s.own.remove(key); continue 'all; } }",
            "let same = old; s.now = same.len() as u64",
        ] {
            assert!(!is_shared("()", &format!("{selected} {then}")), "{selected} {then}");
        }
    }
    for rare in [
        &format!("{FILLED} old.push(k); for key in old {{ out.push(key); }}"),
        &format!("{FILLED} for key in s.other.values() {{ old.push(*key); }} for key in old {{ s.own.remove(&key); }}"),
        &format!(
            "{FILLED} for _ in 0..2 {{ for key in &old {{ s.own.remove(key); }} for _ in s.own.keys() {{ old.push(7); }} }}"
        ),
        "let times: BTreeSet<u64> = s.own.values().copied().collect(); for at in times { out.push(at); }",
        "let next: Vec<u64> = s.own.values().copied().collect(); for key in next { s.own.remove(&key); }",
        "s.own = BTreeMap::from([(k, 1)])",
        &INIT.replace("||", "*s =").replace("own: BTreeMap::new()", "own: BTreeMap::from([(k, 1)])"),
        "s.own.retain(|_, at| s.other.remove(at).is_some())",
        "let mut n = 0u64; let mut next = || { n += 1; n }; s.own.retain(|_, at| *at < next())",
        "if k > 3 { return; } s.own.remove(&k)",
        "let 0 = k else { s.own.remove(&k); return }",
        "let mut new = BTreeMap::new(); new.insert(k, 1); s.own = new",
        "s.other = std::mem::take(&mut s.own)",
    ] {
        assert!(!is_shared("()", rare), "{rare}");
    }
}

/// The two tables are partitioned by different components, so equal keys are in different partitions.
#[test]
fn a_compound_key_of_a_sweep_stays_with_its_table() {
    let is_shared = |table: &str| {
        let step = format!(
            "|s, event, out| match event {{
                Event::Use(k) => {{ s.0.insert((k, 1u64)); s.1.insert((2u64, k)); }}
                Event::Tick(_) => {{ let all: Vec<_> = s.0.iter().copied().collect(); for key in all {{ {table}.remove(&key); }} }} }}"
        );
        let init = "|| (BTreeSet::<(u64, u64)>::new(), BTreeSet::<(u64, u64)>::new())";
        subset().over(&Ty::path("Event")).sharing(init, &step).is_some()
    };
    assert!(is_shared("s.0") && !is_shared("s.1"));
}
