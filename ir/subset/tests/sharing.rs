//! The parts of a state that partitions can share: constants, indexed collections, and sweeps that select entries for later ones.

use suki_ir::{Item, Program, Span, Ty};
use suki_subset::{Subset, Value};

const ITEMS: &str = "
    use std::collections::{BTreeMap, BTreeSet};
    struct Tier { limit: u64, steps: Vec<u64> }
    impl Tier { fn raise(&mut self) { self.limit += 1; } fn half(&self) -> u64 { self.limit / 2 } }
    struct State { now: u64, name: String, tiers: Vec<Tier>, rates: BTreeMap<u64, u64>, own: BTreeMap<u64, u64>, other: BTreeMap<u64, u64> }
    impl State {
        fn due(&self) -> Vec<u64> { self.own.keys().copied().collect() }
        fn expire(&mut self) -> Vec<u64> {
            if self.now == 0 { return vec![]; }
            let mut gone = Vec::new();
            for key in self.due() { self.own.remove(&key); gone.push(key); }
            return gone;
        }
        fn due_or(&self, k: u64) -> Vec<u64> { if self.now == 0 { return vec![k]; } self.due() }
        fn count(&self) -> Vec<u64> { vec![self.due().len() as u64] }
        fn leak(&mut self) -> Vec<u64> { self.now = (|| -> Vec<u64> { return self.due(); })().len() as u64; Vec::new() }
    }
    enum Mode { On, Off }
    impl Mode { fn is_on(&self) -> bool { matches!(self, Mode::On) } fn stop(&mut self) { *self = Mode::Off; } }
    fn size(all: &[u64]) -> usize { all.len() }
    fn grow(all: &mut Vec<u64>) { all.push(1); }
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
        "s.other = std::mem::take(&mut s.own)",
        "std::mem::swap(&mut s.other, &mut s.own)",
        "s.own = s.own.split_off(&k)",
        "out.extend(s.expire())",
        "let mut due = s.due(); due.sort(); out.append(&mut due)",
        "s.due().iter().for_each(|key| { s.other.remove(key); })",
        "s.own.remove(&k)",
        "if let Some(at) = s.own.remove(&k) { out.push(at); }",
        "while let Some((key, _)) = s.own.pop_first() { out.push(key); }",
        "for (_, at) in s.own.range_mut(..k) { loop { *at /= 2; if *at < 9 { break; } } }",
        "let name = s.name.clone(); s.own.retain(|_, at| *at < name.len() as u64)",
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
        "if k > 3 { return; } s.own.insert(k, 1)",
        "let 0 = k else { s.own.insert(k, 1); return }",
        "let mut new = BTreeMap::new(); new.insert(k, 1); s.own = new",
        "s.rates = std::mem::take(&mut s.own)",
        "std::mem::swap(&mut s.rates, &mut s.own)",
        "out.extend(s.due_or(k))",
        "out.extend(s.count())",
        "out.extend(s.leak())",
        "out.push(s.due())",
        "out.extend(s.own.remove(&k).or(Some(0)))",
        "if let Some(at) = s.own.remove(&k) { s.now = at; }",
        "if let Some(at) = s.own.remove(&k) { out.push(at); } else { out.push(0); }",
        "for i in 0..2u64 { if let Some(_) = s.own.get(&i) { continue; } s.now += 1; }",
        "while let Some((key, 0)) = s.own.pop_first() { out.push(key); }",
        "while let Some((key, _)) = s.own.pop_first() { if key > k { break; } }",
        "'all: for at in s.own.values() { loop { break 'all; } }",
        "let mut name = s.name.clone(); s.own.retain(|_, _| name.pop().is_some())",
        "let name = &mut s.name; s.own.retain(|_, _| name.pop().is_some())",
    ] {
        assert!(!is_shared("()", rare), "{rare}");
    }
}

/// Returns whether a scan over an index `s.0` of `(time, key)`, a set `s.1` of `(key, time)` and a set `s.2` of keys can be
/// partitioned by the key.
fn is_indexed(set: &str, rare: &str) -> bool {
    let step = format!(
        "|s, event, out| match event {{
            Event::Use(k) => {{ s.0.insert((1u64, k)); s.1.insert((k, 2u64)); s.2.insert(k); }}
            Event::Tick(now) => {{ {rare} }} }}"
    );
    let init = format!("|| ({set}::<(u64, u64)>::new(), BTreeSet::<(u64, u64)>::new(), BTreeSet::<u64>::new())");
    let key = Value::Payload(Value::Element.into(), "Event::Use".into(), "0".into());
    subset().over(&Ty::path("Event")).sharing(&init, &step).is_some_and(|it| it.accesses.are_separated_by(&key).is_ok())
}

#[test]
fn a_sweep_reaches_other_tables_only_by_the_partitioning_key() {
    let sweep =
        |body: &str| format!("let all: Vec<_> = s.0.iter().copied().collect(); for (time, key) in all {{ {body}; }}");
    for body in ["s.0.remove(&(time, key))", "s.0.insert((now, key))", "s.1.remove(&(key, time))", "s.2.remove(&key)"] {
        assert!(is_indexed("BTreeSet", &sweep(body)), "{body}");
    }
    for body in ["s.0.insert((key, time))", "s.1.remove(&(time, key))", "s.2.remove(&time)", "s.2.remove(&(key + 1))"] {
        assert!(!is_indexed("BTreeSet", &sweep(body)), "{body}");
    }
    // The order of one key's entries in a hash table depends on the other entries.
    assert!(!is_indexed("std::collections::HashSet", &sweep("if s.2.remove(&key) { out.push(time) }")));
    assert!(!is_indexed("BTreeSet", "s.0 = std::mem::take(&mut s.1);"));
}

#[test]
fn a_sorted_index_may_be_drained_up_to_a_fixed_limit() {
    let drains = |stop: &str, more: &str| {
        let body = format!("if {stop} {{ break; }} s.0.pop_first(); s.2.remove(&key); {more}");
        is_indexed("BTreeSet", &format!("while let Some(&(time, key)) = s.0.first() {{ {body} }}"))
    };
    assert!(drains("time > now", "") && drains("now <= time", "out.push(key);"));
    for stop in ["time < now", "key > now", "time > key", "time % 7 > now", "time == now"] {
        assert!(!drains(stop, ""), "{stop}");
    }
    assert!(!drains("time > now", "s.0.pop_first();") && !drains("time > now", "break;"));
}

#[test]
fn signatures_and_types_show_which_uses_only_read() {
    let reads = |constant: &str, usage: &str| {
        let step = format!("|(table, it), k, out| {{ table.insert(k); {usage}; }}");
        subset().over(&Ty::path("u64")).accesses(&format!("|| (BTreeSet::<u64>::new(), {constant})"), &step).is_ok()
    };
    assert!(reads("Mode::On", "it.is_on()") && !reads("Mode::On", "it.stop()"));
    assert!(reads("Vec::<u64>::new()", "size(it)") && !reads("Vec::<u64>::new()", "grow(it)"));
    assert!(reads("Vec::<std::collections::HashSet<u64>>::new()", "it.first()"));
    assert!(!reads("Vec::<std::cell::Cell<u64>>::new()", "it.first()"));
}
