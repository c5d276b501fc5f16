use super::{Closure, Span, entries};
use crate::analyses::lineage::Functions;
use suki_ir::{Item, Program};

const ITEMS: &str = "
    use std::collections::{BTreeMap, BTreeSet};
    enum Event { Put(u64, Put), Get { id: u64, key: u64 }, Drop(u64) }
    enum Part { One(u64), None }
    struct Put { key: u64, value: u64 }
    struct At { x: u64, y: u64 }
    const SIDE: u64 = 10;
    struct Line { text: String }
    fn hash(text: &str) -> u64 { let mut hash = 5381u64; for byte in text.bytes() { hash = hash * 33 + byte as u64; } hash }
    fn first(text: &str) -> u8 { let mut byte = 0; for _ in 0..1 { byte = text.as_bytes()[0]; } byte }
    impl At { fn square(&self) -> (u64, u64) { (self.x / SIDE, self.y / SIDE) } }
    struct Store { stock: BTreeMap<u64, u64>, held: BTreeMap<(u64, u64), u64>, next: u64, most: u64 }
    impl Store {
        fn new(most: u64) -> Self { Store { stock: BTreeMap::new(), held: BTreeMap::new(), next: 0, most } }
        fn count(&self, key: u64) -> u64 { self.stock.get(&key).copied().unwrap_or(0).min(self.most) }
        fn put(&mut self, put: Put) -> u64 {
            if self.count(put.key) > self.most { return 0; }
            self.stock.insert(put.key, put.value);
            put.value
        }
        fn hold(&mut self, by: u64, key: u64) { self.held.insert((key, by), 1); self.stock.remove(&key); }
        fn turned(&mut self, by: u64, key: u64) { self.held.insert((key, by), 1); self.held.remove(&(by, key)); }
        fn number(&mut self, key: u64) -> u64 { self.next += 1; self.stock.insert(key, self.next); self.next }
        fn raise(&mut self, key: u64) { self.stock.remove(&key); let most = &mut self.most; *most += 1; }
        fn all(&self) -> u64 { self.stock.len() as u64 }
        fn both(&mut self, from: u64, to: u64) { self.stock.remove(&from); self.stock.insert(to, 1); }
        fn round(&mut self, key: u64) { self.stock.remove(&key); self.round(key); }
    }
    #[derive(Default)] struct Lists { open: BTreeSet<u64>, done: BTreeSet<u64>, limit: u64 }
    fn moved(lists: &mut Lists, id: u64) { if lists.open.remove(&id) { lists.done.insert(id); } }";

/// Checks the comma-separated keys that determine the entries which `step` accesses. `-` means that there is none.
#[track_caller]
fn check(init: &str, step: &str, expect: &str) {
    let item = Item { text: ITEMS.into(), span: Span::NONE };
    let functions = Functions::of(&Program { items: vec![item], ..Program::default() });
    let closure = |text: &str| Closure::from_canonical(text, Span::NONE);
    let found = entries(&functions, &closure(init), &closure(step)).keys;
    let found: Vec<String> = found.iter().map(|entry| entry.key.to_string()).collect();
    assert_eq!(if found.is_empty() { "-".into() } else { found.join(", ") }, expect, "{step}");
}

#[test]
fn accesses_to_one_table_must_share_a_key() {
    let map = |step: &str, expect: &str| check("|| BTreeMap::<u64, u64>::new()", step, expect);
    map("|map, (client, put), out| out.push((client, map.insert(put.key, put.value)))", "1.key");
    map("|map, x, out| { *map.entry(x.1).or_default() += 1; out.push(map[&x.1]); }", "1");
    map("|map, x, out| { let k = x.1.key; if let Some(y) = map.get(&k) { out.push(*y); } map.remove(&k); }", "1.key");
    map(
        "|m, x, out| match m.get(&x.1) { Some(y) if *y > 3 => out.push(*y), None => { m.remove(&x.1); } _ => {} }",
        "1",
    );
    map("|m, x, out| { let x = x.2; m.insert(x, 1); }", "2");
    map("|m, x, out| { m.insert((x.0, x.1.key), 1); }", "(0, 1.key), 0, 1.key");
    map("|m, x, out| { m.insert((x.0, x.1), 1); m.remove(&(x.1, x.0)); }", "-");
    map("|m, (from, to), out| { m.remove(&from); m.insert(to, 1); }", "-");
    map("|m, x, out| { m.insert(x.1, 1); out.push(m.len()); }", "-");
    map("|m, x, out| { m.insert(x.1, 1); out.extend(m.clone()); }", "-");
    map("|m, x, out| { m.insert(x.1, 1); out.push(format!(\"{m:?}\")); }", "-");
    map("|m, x, out| { m.insert(x.1, 1); out.push(format!(\"{}\", m)); }", "-");
    map("|m, x, out| for x in x.all { m.insert(x, 1); }", "-");
    map("|m, mut x, out| { x.1 = 3; m.insert(x.1, 1); }", "-");
    map("|m, x, out| { let mut k = x.1; k += 1; m.insert(k, 1); }", "-");
    map("|m, x, out| out.push(x)", "-");
    map("|m, x, out| { m.insert(0, x.1); }", "-");
    check("|| Vec::new()", "|list, x, out| { list.insert(x.1, 1); }", "-");
    check("|| HashMap::with_capacity(9)", "|m, x, out| { m.insert(x.1, 1); }", "1");
    check(
        "|| HashSet::<(u64, u64)>::new()",
        "|seen, x, out| if seen.insert((x.0, x.1)) { out.push(x) }",
        "(0, 1), 0, 1",
    );
}

#[test]
fn accesses_to_several_tables_must_share_a_key() {
    let store = |step: &str, expect: &str| check("|| Store::new(7)", step, expect);
    store("|store, (client, put), out| out.push((client, store.put(put)))", "1.key");
    store("|store, x, out| store.hold(x.0, x.1)", "1");
    store("|store, x, out| { let stock = &mut store.stock; stock.insert(x.1, 1); }", "1");
    store("|store, x, out| Store::hold(store, x.0, x.1)", "1");
    store("|store, x, out| store.turned(x.0, x.1)", "-");
    store("|store, x, out| out.push(store.number(x.1))", "-");
    store("|store, x, out| store.raise(x.1)", "-");
    store("|store, x, out| { store.hold(x.0, x.1); out.push(store.all()); }", "-");
    store("|store, x, out| store.both(x.0, x.1)", "-");
    store("|store, x, out| store.round(x.1)", "-");
    store("|store, x, out| { *store = Store::new(3); store.hold(x.0, x.1); }", "-");
    store("|store, x, out| { std::mem::take(&mut store.held); store.stock.insert(x.1, 1); }", "-");
    check("|| Lists::default()", "|lists, x, out| moved(lists, x.1)", "1");
    check(
        "|| (BTreeMap::new(), BTreeSet::new())",
        "|(sums, seen), x, out| if seen.insert(x.1) { sums.insert(x.1, 1); }",
        "1",
    );
}

/// Each variant of the element may compute the key of its entry differently.
#[test]
fn each_variant_may_have_its_own_key() {
    let map = |step: &str, expect: &str| check("|| BTreeMap::<u64, u64>::new()", step, expect);
    map(
        "|map, event, out| match event { Event::Put(_, put) => { map.insert(put.key, 1); } \
         Event::Get { id, .. } | Event::Drop(id) => { let k = id; map.remove(&k); } }",
        "|x| match &x { Event::Put(_, y, ..) => y.key.clone(), Event::Get { id: y, .. } => y.clone(), \
         Event::Drop(y, ..) => y.clone() }",
    );
    map(
        "|m, (client, x), out| match x { Event::Put(n, put) => { m.insert((put.key, n), 1); } \
         Event::Get { id, key } => { m.get(&(key, id)); } Event::Drop(id) => { m.remove(&(id, 0)); } }",
        "|x| match &x.1 { Event::Put(y1, y, ..) => (y.key.clone(), y1.clone()), \
         Event::Get { key: y, id: y1, .. } => (y.clone(), y1.clone()), Event::Drop(y, ..) => (y.clone(), 0) }, \
         |x| match &x.1 { Event::Put(_, y, ..) => y.key.clone(), Event::Get { key: y, .. } => y.clone(), \
         Event::Drop(y, ..) => y.clone() }",
    );
    map("|m, x, out| match x { Event::Put(k, _) => { m.insert(k, 1); } Event::Get { .. } => m.clear(), _ => {} }", "-");
    map("|m, x, out| match x { Part::One(k) => { m.insert(k, 1); } Part::None => {} }", "-");
    map("|m, x, out| match x { Other::Put(k) => { m.insert(k, 1); } }", "-");
}

#[test]
fn computed_entry_keys_become_closures() {
    let map = |step: &str, expect: &str| check("|| BTreeMap::new()", step, expect);
    map("|m, x, out| { m.insert(x.1.text.to_string(), 1); m.remove(x.1.text.as_str()); }", "1.text");
    map(
        "|m, x, out| { m.insert(x.1.trim().to_lowercase(), 1); }",
        "|x| (x.1.clone().trim().to_owned()).to_lowercase()",
    );
    map("|m, x, out| { m.get(x.1.trim_end_matches('.')); }", "|x| x.1.clone().trim_end_matches('.').to_owned()");
    map("|m, x, out| { m.insert(x.1.key.to_string(), 1); }", "|x| x.1.key.clone().to_string()");
    map("|m, x, out| { m.insert(x.1.shorten(), 1); }", "-");
    map(
        "|m, x, out| { let k = x.1; m.insert(format!(\"k-{k}/{}\", x.0), 1); }",
        "|x| format!(\"k-{}/{}\", x.1.clone(), x.0.clone())",
    );
    map("|m, x, out| { m.insert(format!(\"{:3}\", x.0), 1); }", "-");
    check("|| Store::new(SIDE)", "|s, x, out| s.hold(x.0, s.next)", "-");
    check("|| Store::new(SIDE)", "|s, x, out| { s.stock.insert(x.1, s.most); }", "1");
    map("|m, x, out| { m.insert(hash(&x.1), 1); m.get(&hash(&x.1)); }", "|x| hash(&x.1.clone())");
    map("|m, x, out| { m.insert(first(&x.1), 1); }", "-");
    map("|m, x, out| { m.insert(x.1.key % 16, 1); }", "|x| x.1.key.clone() % 16");
    map("|m, (_, at), out| { m.entry(At { x: 1, y: 2 }.square()); m.entry(at.square()); }", "-");
    map(
        "|m, (_, at), out| { m.entry(at.square()); }",
        "|x| (x.1.x.clone() / SIDE, x.1.y.clone() / SIDE), |x| x.1.x.clone() / SIDE, |x| x.1.y.clone() / SIDE",
    );
}
