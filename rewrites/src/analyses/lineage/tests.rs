//! Tests that pull a key of a closure's result back to a key of its argument. A wrong `Some` causes wrong plans, whereas a `None`
//! only loses an optimization.

use super::{Absent, Memo, Value, call, fields, key_of, prefixed, pull_back, result, substitute};
use crate::Key;
use suki_ir::{Closure, Op, Span, Ty};

fn closure(text: &str) -> Closure {
    Closure::from_canonical(text, Span::NONE)
}

/// Parses a key such as `1.slot` or `(0, 1)`. The empty string is the element itself.
fn key(text: &str) -> Key {
    let path = |text: &str| Key::Path(text.split('.').filter(|name| !name.is_empty()).map(str::to_string).collect());
    match text.strip_prefix('(').and_then(|text| text.strip_suffix(')')) {
        Some(items) => Key::Tuple(items.split(", ").map(path).collect()),
        None => path(text),
    }
}

const UNKNOWN: &str = "?";

#[track_caller]
fn check(stage: Op, of: &str, expect: &str) {
    let expect = (expect != UNKNOWN).then(|| key(expect));
    assert_eq!(pull_back(&key(of), &stage), expect, "{of} of {}", stage.closures()[0].text());
}

#[track_caller]
fn map(text: &str, of: &str, expect: &str) {
    check(Op::Map(closure(text)), of, expect);
}

#[track_caller]
fn filter_map(text: &str, of: &str, expect: &str) {
    check(Op::FilterMap(closure(text)), of, expect);
}

#[test]
fn keys_follow_tuple_fields() {
    map("|x| x", "", "");
    map("|x| x", "1.slot", "1.slot");
    map("|(a, b)| (b, a)", "0", "1");
    map("|(a, b)| (b, a)", "", "(1, 0)");
    map("|(a, b)| a", "", "0");
    map("|x| x.1", "slot", "1.slot");
    map("|x| (x.1.slot, x)", "0", "1.slot");
    map("|x| (x.1.slot, x)", "1.0", "0");
    map("|(a, b)| ((a, b), b)", "0", "(0, 1)");
    map("|(a, b)| ((a, b), b)", "0.1", "1");
    map("|(a, _)| (a,)", "0", "0");
    map("|((a, b), (c, d))| (d, b)", "0", "1.1");
    map("|((a, b), (c, d))| (d, b)", "1", "0.1");
    map("|(a, b)| a", "1", "0.1");
    map("|(a, b)| (a, b)", "7", UNKNOWN);
}

#[test]
fn positions_after_a_rest_pattern_are_unknown() {
    map("|(a, ..)| a", "", "0");
    map("|(.., b)| b", "", UNKNOWN);
    map("|(a, .., c)| (a, c)", "1", UNKNOWN);
    map("|(a, (.., c))| (a, c)", "0", "0");
}

#[test]
fn keys_follow_struct_fields() {
    map("|request| Vote { id: request.id }", "id", "id");
    map("|id| Vote { id }", "id", "");
    map("|Vote { id }| id", "", "id");
    map("|Vote { id, .. }| (id, 1)", "0", "id");
    map("|Vote { id: other, .. }| other", "", "id");
    map("|(client, Vote { id, ballot: Ballot { num, .. } })| (id, num)", "1", "1.ballot.num");
    map("|x| Vote { id: x.0, ..x.1 }", "id", "0");
    map("|x| Vote { id: x.0 }", "", UNKNOWN);
    map("|x| Pair(x.1, x.0)", "0", "1");
    map("|Pair(a, b)| (b, a)", "0", "1");
    map("|x| protocol::Vote { id: x.id }", "id", UNKNOWN);
    map("|r#type| Vote { id: r#type.0 }", "id", "0");
}

#[test]
fn computed_values_are_unknown() {
    map("|x| x as u32", "", UNKNOWN);
    map("|x| x + 1", "", UNKNOWN);
    map("|(a, b)| (a + b, b)", "0", UNKNOWN);
    map("|(a, b)| (a + b, b)", "1", "1");
    map("|(a, b)| (a + b, b)", "", UNKNOWN);
    map("|x| !x", "", UNKNOWN);
    map("|x| (7, x)", "0", UNKNOWN);
    map("|x| LIMIT", "", UNKNOWN);
    map("|x| x.items[0]", "", UNKNOWN);
    map("|x| hash(x)", "", UNKNOWN);
    map("|x| x.id.to_string()", "", UNKNOWN);
    map("|x| x.name.to_lowercase()", "", UNKNOWN);
    map("|x| Vote::of(x)", "id", UNKNOWN);
    map("|x| matches!(x, Vote { .. })", "", UNKNOWN);
    map("|x| [x.0, x.1]", "0", UNKNOWN);
}

#[test]
fn keys_follow_references_and_clones() {
    map("|x| x.id.clone()", "", "id");
    map("|x| (x.clone(), x.id)", "0", "");
    map("|x| &x.id", "", "id");
    // A value of an unknown type may have its own `Deref`.
    map("|x| *x.0", "", UNKNOWN);
    map("|x: (Box<u64>, u8)| *x.0", "", "0");
    map("|&(a, b)| b", "", "1");
    map("|(a, ref b)| b.clone()", "", "1");
    map("|(a, b): (u64, u64)| b", "", "1");
    map("|x| (*x.0, (&x.1).id)", "1", "1.id");
    map("|x| x.name.to_owned()", "", "name");
}

#[test]
fn keys_follow_let_bindings() {
    map("|x| { let id = x.1.id; (id, x) }", "0", "1.id");
    map("|x| { let Vote { id, .. } = x; id }", "", "id");
    map("|x| { let y = x.0; let y = (x.1, y); y.1 }", "", "0");
    map("|(a, b)| { let a = b; a }", "", "1");
    map("|(a, b)| { let a = a + 1; (a, b) }", "0", UNKNOWN);
    map("|(a, b)| { let a = a + 1; (a, b) }", "1", "1");
    map("|x| { log(x); x.0 }", "", "0");
    map("|(a, b)| { let mut sum = 0; for c in b { sum += c; } (a, sum) }", "0", "0");
    map("|(a, b)| { let mut sum = 0; for c in b { sum += c; } (a, sum) }", "1", UNKNOWN);
    map("|x| { assert!(x.1 > 3, \"{x:?}\"); x.0 }", "", "0");
    map("|x| { ensure!(x.1 > 3); x.0 }", "", UNKNOWN);
    map("|x| { fn id(x: u64) -> u64 { x } x.0 }", "", "0");
    map("|x| { x.0; }", "0", UNKNOWN);
    map("|x| { let y; y = x.0; y }", "", UNKNOWN);
}

/// A mutable variable may no longer hold the field that it was bound to.
#[test]
fn mutation_is_unknown() {
    map("|mut x| { x.key = 0; x }", "key", UNKNOWN);
    map("|mut x| { x.key = 0; x }", "other", UNKNOWN);
    map("|x| { let mut y = x; y.key = 0; y }", "key", UNKNOWN);
    map("|mut x| { bump(&mut x.key); x }", "key", UNKNOWN);
    map("|(mut a, b)| { let old = std::mem::replace(&mut a, 0); (a, old) }", "0", UNKNOWN);
    map("|(mut a, b)| { let old = std::mem::replace(&mut a, b); (old, b) }", "1", "1");
    map("|mut x| { let first = x.ids.pop(); (x.ids, first) }", "0", UNKNOWN);
    map("|x| { let mut y = x.0; let z = { y += 1; 0 }; (y, z) }", "0", UNKNOWN);
    map("|(a, b)| { let mut a = a; let c = &mut a; a }", "", UNKNOWN);
    map("|(a, ref mut b)| { let c = bump(b); (a, b) }", "1", UNKNOWN);
}

/// An early exit may return another value than the last expression.
#[test]
fn early_returns_must_agree_with_the_result() {
    map("|x| { let y = if x.0 > 3 { return (x.1, x.0) } else { x.0 }; (x.0, y) }", "0", UNKNOWN);
    map("|x| 'out: { let y = if x.0 > 3 { break 'out (x.1, x.0) } else { x.0 }; (x.0, y) }", "0", UNKNOWN);
    map("|x| { let Some(y) = x.2 else { return (x.1, x.0) }; (x.0, y) }", "0", UNKNOWN);
    filter_map("|x| { let Some(y) = x.2 else { return Some((x.1, x.0)) }; Some((x.0, y)) }", "0", UNKNOWN);
    filter_map("|x| { let Some(y) = x.2 else { return None }; Some((x.0, y)) }", "0", "0");
    filter_map("|x| { let y = x.2?; Some((x.0, y)) }", "0", "0");
    filter_map("|x| { let y = x.2?; Some((x.0, y)) }", "1", UNKNOWN);
    filter_map("|x| if x.0 > 3 { return Some((x.1, x.0)) } else { Some((x.0, x.1)) }", "0", UNKNOWN);
}

#[test]
fn branches_must_agree() {
    map("|(a, b)| if a > b { (a, b) } else { (a, a) }", "0", "0");
    map("|(a, b)| if a > b { (a, b) } else { (a, a) }", "1", UNKNOWN);
    map("|(a, b)| if a > b { (a, b) } else { (b, a) }", "0", UNKNOWN);
    map("|(a, b)| match b { 0 => (a, 1), n => (a, n) }", "0", "0");
    map("|(a, b)| match b { 0 => (a, 1), n => (a, n) }", "1", UNKNOWN);
    map("|(a, b)| match b { 0 => a, _ => unreachable!() }", "", "0");
    map("|(a, b)| match (a, b) { (x, y) if x > y => (y, x), (x, y) => (y, x) }", "0", "1");
    map("|(a, b)| match (a, b) { (x, y) if x > y => (y, x), (x, y) => (x, y) }", "0", UNKNOWN);
    map("|(a, b)| match (a, b) { (x, y) => (y, x), (x, z) => (x, z) }", "0", "1");
    map("|(a, b)| match a { n @ 1..=3 => n, _ => a }", "", "0");
}

#[test]
fn bindings_in_conditions_shadow_outer_variables() {
    map("|(a, b)| if let Some(a) = b { (a, 1) } else { (a, 2) }", "0", UNKNOWN);
    map("|(a, b)| if let Some(c) = b { (a, c) } else { (a, 2) }", "0", "0");
    map("|(a, b, c)| if let Some(a) = b && c > 3 { (a, c) } else { (c, c) }", "0", UNKNOWN);
    map("|(a, b, c)| if c > 3 && let Some(a) = b { (a, c) } else { (a, c) }", "0", UNKNOWN);
    map("|(a, b, c)| if c > 3 && let Some(d) = b { (a, d) } else { (a, c) }", "0", "0");
    map("|(a, b)| match b { a => a }", "", "1");
}

#[test]
fn keys_follow_constructed_variants() {
    filter_map("|x| Some((x.1, x.0))", "0", "1");
    filter_map("|x| if x.0 > 3 { Some(x.1) } else { None }", "", "1");
    filter_map("|x| match x.0 { 0 => None, n => Some((x.1, n)) }", "0", "1");
    filter_map("|x| (x.0 > 3).then_some((x.1, x.0))", "0", "1");
    filter_map("|x| (x.0 > 3).then(|| x.1)", "", "1");
    filter_map("|x| if let Event::Put(k, v) = x { Some((k, v)) } else { None }", "0", UNKNOWN);
    filter_map("|x| x.maybe", "", UNKNOWN);
    filter_map("|x| x.maybe.map(|y| (x.id, y))", "0", UNKNOWN);
    filter_map("|x| if x.0 { Some(x.1) } else { Some(x.2) }", "", UNKNOWN);
    // The variant of a constructed value is known.
    map("|x| match Event::Put(x.1, x.0) { Event::Get(k) => k, Event::Put(k, _) => k }", "", "1");
    map("|x| match Some(x.1) { None => x.0, Some(y) => y }", "", "1");
}

/// A variant or constant that is in scope by its own name looks like a struct or a variable.
#[test]
fn a_lone_name_may_be_a_variant_or_a_constant() {
    map("|x| match x { Put(k, v) => (k, v), Get(v, k) => (k, v) }", "0", UNKNOWN);
    map("|x| if let Put(k, v) = x { (k, v) } else { (x.0, x.1) }", "0", UNKNOWN);
    map("|x| match x { Vote { id, .. } => id }", "", "id");
    map("|x| match (Point { x: x.0, y: x.1 }) { ORIGIN => x.1, p => p.x }", "", UNKNOWN);
    map("|x| match (Vote { id: x.0 }) { Alias { id: 7 } => x.1, Vote { id } => id }", "", UNKNOWN);
    map("|x| match x.0 { LIMIT => x.1, n => n }", "", UNKNOWN);
}

#[test]
fn or_patterns_must_bind_one_field() {
    map("|x| match Event::Put(x.1, x.0) { Event::Get(k) | Event::Put(k, _) => k }", "", "1");
    map("|x| match x { Event::Get(k) | Event::Put(k, _) => k }", "", UNKNOWN);
    map("|x| { let (Left(a) | Right(a)) = x; a }", "", UNKNOWN);
    map("|(a, b)| match (a, b) { (0, k) | (k, _) => k }", "", UNKNOWN);
}

#[test]
fn unsupported_closure_forms_are_unknown() {
    map("|x, y| x", "", UNKNOWN);
    map("|| 3", "", UNKNOWN);
    map("|[a, b]| a", "", UNKNOWN);
    map("|x @ (a, b)| (a, x)", "0", "0");
    map("|x| self_id()", "", UNKNOWN);
    map("|x| loop { break x.0 }", "", UNKNOWN);
    map("|x| { let f = |y| y; f(x) }", "", UNKNOWN);
}

#[test]
fn keys_pass_filter_values_and_key_by() {
    assert_eq!(pull_back(&key("1.slot"), &Op::Filter(closure("|x| x.0 > 3"))), Some(key("1.slot")));
    assert_eq!(pull_back(&key("0"), &Op::FlatMap(closure("|x| vec![(x.0, 1)]"))), None);
    assert_eq!(pull_back(&key("slot"), &Op::Values), Some(key("1.slot")));
    let by = |text: &str| Op::KeyBy(closure(text));
    assert_eq!(pull_back(&key("0"), &by("|x| x.slot")), Some(key("slot")));
    assert_eq!(pull_back(&key("0.1"), &by("|x| (x.ballot, x.slot)")), Some(key("slot")));
    assert_eq!(pull_back(&key("1.slot"), &by("|x| x.ballot")), Some(key("slot")));
    // A closure that cannot be analyzed is still a function of the element.
    assert_eq!(pull_back(&key("0"), &by("|x| x.slot % 7")), Some(Key::Closure(closure("|x| x.slot % 7"))));
    assert_eq!(pull_back(&key("0.1"), &by("|x| x.pair()")), None);
}

#[test]
fn closure_keys_pass_only_stages_that_copy_their_input() {
    let modulo = Key::Closure(closure("|x| x.slot % 7"));
    assert_eq!(pull_back(&modulo, &Op::Filter(closure("|x| x.slot > 3"))), Some(modulo.clone()));
    assert_eq!(pull_back(&modulo, &Op::Map(closure("|x| x"))), Some(modulo.clone()));
    assert_eq!(pull_back(&modulo, &Op::Map(closure("|x| x.1"))), None);
    assert_eq!(prefixed(&modulo, "1"), None);
    assert_eq!(fields(&modulo), None);
    assert_eq!(key_of(&closure("|x| x.slot % 7")), modulo);
    let chosen = Key::Closure(closure("|e| match e { Event::Get(k) | Event::Put(k, _) => *k }"));
    assert_eq!(pull_back(&chosen, &Op::Map(closure("|x| Event::Put(x.1, x.0)"))), Some(key("1")));
    assert_eq!(pull_back(&chosen, &Op::Map(closure("|x| x.event"))), None);
}

#[test]
fn key_closures_that_select_fields_become_paths() {
    assert_eq!(key_of(&closure("|vote| (vote.ballot, vote.slot)")), key("(ballot, slot)"));
    assert_eq!(key_of(&closure("|(_, vote)| vote.slot")), key("1.slot"));
    assert_eq!(key_of(&closure("|x| x.clone()")), Key::whole());
    assert_eq!(prefixed(&key("(ballot, slot)"), "1"), Some(key("(1.ballot, 1.slot)")));
}

#[test]
fn flat_map_results_are_unknown() {
    assert_eq!(result(&Op::FlatMap(closure("|x| x.items"))), Value::Unknown);
}

#[test]
fn closures_are_called_without_a_program() {
    let field = |name: &str| Value::argument().field(name);
    let vote = Value::Made { name: "Vote".into(), fields: vec![("id".into(), field("slot"))] };
    assert_eq!(substitute(&Key::Closure(closure("|Vote { id }| *id")), &vote), Some(key("slot")));
    let sometimes = closure("|x| if x.0 { Some(x.1) } else { None }").closure();
    let some = Value::Made { name: "Some".into(), fields: vec![("0".into(), field("1"))] };
    assert_eq!(call(&sometimes, &Value::argument(), Absent::LeavesNothing), some);
    assert_eq!(call(&sometimes, &Value::argument(), Absent::Counts), Value::Unknown);
}

const ITEMS: &str = "
    struct Add { counter: u64, by: u64 }
    impl Add {
        fn key(&self) -> u64 { self.counter }
        fn both(&self) -> (u64, u64) { let by = self.by; (by, self.key()) }
        fn max(&self) -> u64 { self.by }
    }
    fn of(add: &Add) -> u64 { add.counter }
    fn swap((a, b): (u64, u64)) -> (u64, u64) { (b, a) }
    fn early(add: &Add) -> u64 { if add.by > 3 { return 0; } add.counter }
    fn spoilt(mut add: Add) -> u64 { add.counter += 1; add.counter }
    fn around(add: &Add) -> u64 { around(add) }
    struct Put { key: u64, kind: u8 }
    enum Event { Old(u64), New { by: u8, n: u64 }, Beat }
    impl Event { fn key(&self) -> u64 { match self { Event::Old(n) | Event::New { n, .. } => n % 8, Event::Beat => 0 } } }
    enum Ack { Seen { value: u64, id: u64, round: u8 }, Stored { round: u8, at: u64, id: u64 }, Other(u8, u64) }
    enum Outer { Inner(Ack), Plain { id: u64 } }";

fn memo(items: &str) -> Memo {
    let item = suki_ir::Item { text: items.into(), span: Span::NONE };
    Memo::of(&suki_ir::Program { items: vec![item], ..Default::default() })
}

/// Returns a tuple of named types, or the only one.
fn ty(names: &[&str]) -> Ty {
    match names {
        [name] => Ty::path(name),
        _ => Ty::Tuple(names.iter().map(|name| Ty::path(name)).collect()),
    }
}

/// Checks the text of the key that `key` of the output of `stages` is for an `element`.
#[track_caller]
fn typed(element: &[&str], stages: &[Op], key: Key, expect: &str) {
    let found = memo(ITEMS).routing_key(&key, stages, &ty(element));
    assert_eq!(found.map_or(UNKNOWN.into(), |key| key.to_string()), expect, "{key} of {stages:?}");
}

#[test]
fn keys_follow_calls_of_program_functions() {
    let check = |f: &str, expect: &str| typed(&["u64", "Add"], &[Op::Map(closure(f))], Key::whole(), expect);
    check("|(_, add)| of(&add)", "1.counter");
    check("|(_, add)| add.key()", "1.counter");
    check("|(_, add)| Add::key(&add)", "1.counter");
    check("|(_, add)| add.both()", "(1.by, 1.counter)");
    check("|(n, add)| swap((n, add.by))", "(1.by, 0)");
    for unknown in ["around(&add)", "early(&add)", "spoilt(add)", "add.max(add)", "missing(add)"] {
        check(&format!("|(_, add)| {unknown}"), UNKNOWN);
    }
}

#[test]
fn each_stage_gets_the_type_of_its_input() {
    let stages = [Op::Map(closure("|x| x.1")), Op::KeyBy(closure("|add| add.key()"))];
    let keys = memo(ITEMS).keys_before(&key("0"), &stages, &ty(&["u64", "Add"]));
    assert_eq!(keys, Some(["1.counter", "counter", "0"].map(key).to_vec()));
}

#[track_caller]
fn computed(map: &str, key: &str, expect: &str) {
    typed(&["u8", "u64"], &[Op::Map(closure(map))], Key::Closure(closure(key)), expect);
}

#[test]
fn computed_keys_pass_maps_that_wrap() {
    let modulo = "|x| x.1.clone() % 8u64";
    computed("|(_, n)| (None, n)", "|e| e.1 % 8", modulo);
    computed("|(_, key)| Put { key, kind: 0 }", "|e| e.key % 8", modulo);
    computed("|(a, n)| (n, a / 0)", "|(n, _)| n % 8", modulo);
    // A log is written and recovered by one key, although its elements are wrapped in two ways.
    computed("|(_, old)| Event::Old(old)", "|event| event.key()", modulo);
    computed("|(by, n)| Event::New { by, n }", "|event| event.key()", modulo);
}

#[test]
fn computed_keys_do_not_pass_computations_or_constants() {
    computed("|(a, n)| (a, n + 1)", "|e| e.1 % 8", UNKNOWN);
    computed("|(a, _)| (a, 3)", "|e| e.1 % 8", UNKNOWN);
    computed("|(a, _)| (a, None)", "|e| (e.0 % 8, e.1)", UNKNOWN);
    computed("|_| Event::Beat", "|event| event.key()", UNKNOWN);
}

#[track_caller]
fn by_variant(element: &str, arms: &str, expect: &str) {
    typed(&[element], &[Op::FilterMap(closure(&format!("|x| match x {{ {arms}, _ => None }}")))], Key::whole(), expect);
}

#[test]
fn dropped_variants_are_routed_by_a_field_with_the_same_name_or_type() {
    let by_id = "|x| match &x { Ack::Seen { id: y0, .. } => y0.clone(), Ack::Stored { id: y1, .. } => y1.clone(), \
                 Ack::Other(_, y2, ..) => y2.clone() }";
    by_variant("Ack", "Ack::Seen { id, .. } => Some(id)", by_id);
    by_variant("Ack", "Ack::Stored { id, round, .. } if round > 3 => Some(id)", by_id);
    by_variant("Ack", "Ack::Seen { id, .. } | Ack::Stored { id, .. } => Some(id)", by_id);
    by_variant(
        "Ack",
        "Ack::Seen { round, value, .. } => Some((round, value))",
        "|x| match &x { Ack::Seen { round: y0, value: y1, .. } => (y0.clone(), y1.clone()), \
         Ack::Stored { round: y2, at: y3, .. } => (y2.clone(), y3.clone()), Ack::Other(y4, y5, ..) => (y4.clone(), y5.clone()) }",
    );
    by_variant(
        "Outer",
        "Outer::Inner(Ack::Seen { id, .. }) => Some(id)",
        "|x| match &x { Outer::Inner(y0, ..) => match &y0 { Ack::Seen { id: y1, .. } => y1.clone(), \
         Ack::Stored { id: y2, .. } => y2.clone(), Ack::Other(_, y3, ..) => y3.clone() }, Outer::Plain { id: y4, .. } => y4.clone() }",
    );
}

#[test]
fn only_copies_are_followed_into_variants() {
    by_variant("Ack", "Ack::Seen { id, .. } => Some(id + 1)", UNKNOWN);
    by_variant("Ack", "Ack::Seen { id, value, .. } => Some(if id > 3 { id } else { value })", UNKNOWN);
    by_variant("Event", "Event::Old(n) => Some(n)", UNKNOWN);
}

/// Conditions on order compare keys of all elements, so they get none that is arbitrary for some.
#[test]
fn only_routing_chooses_keys_for_dropped_variants() {
    let seen = [Op::FilterMap(closure("|x| match x { Ack::Seen { id, .. } => Some(id), _ => None }"))];
    assert_eq!(memo(ITEMS).pull_back_confirmed(&Key::whole(), &seen, &ty(&["Ack"])), None);
}

/// The items that the examples in the book use.
const BOOK: &str = "
    struct Request { id: u64, slot: u64, ballot: u64, name: String, command: String, items: Vec<u64>, maybe: Option<u64> }
    struct Vote { id: u64, yes: bool }
    struct Pair(u64, u64);
    enum Event { Put(u64, u64), Get(u64) }
    fn id_of(request: &Request) -> u64 { request.id }";

/// Checks each row of the book's table: an operator, a field of its output, and the field of its input.
#[test]
fn lineage_matches_the_table_in_the_book() {
    let page = include_str!("../../../../book/src/closures.md");
    let page =
        page.split("### Following a key").nth(1).and_then(|rest| rest.split("\n## ").next()).expect("the section");
    let rows = page.lines().filter_map(|line| line.strip_prefix("| `")?.strip_suffix(" |"));
    let memo = memo(BOOK);
    let mut count = 0;
    for row in rows {
        let row = row.replace("\\|", "\u{1}");
        let cells: Vec<String> = row.split(" | ").map(|cell| cell.replace('\u{1}', "|").replace('`', "")).collect();
        let [operator, of, from] = cells.as_slice() else { panic!("{row}") };
        let (name, f) = operator.strip_suffix(')').and_then(|text| text.split_once('(')).expect("an operator");
        let stage = match name {
            "map" => Op::Map(closure(f)),
            "filter" => Op::Filter(closure(f)),
            "filter_map" => Op::FilterMap(closure(f)),
            "flat_map" => Op::FlatMap(closure(f)),
            "key_by" => Op::KeyBy(closure(f)),
            other => panic!("{other} has no closure"),
        };
        let path = |text: &str| if text == "the element" { String::new() } else { text.to_string() };
        let element = match f {
            _ if f.contains("Event::") => ty(&["Event"]),
            _ if f.contains("(a, b)") || f.contains("x.0") => ty(&["u64", "u64"]),
            _ if f.contains(", request)") || f.contains(", Request") || f.contains("x.1") => {
                ty(&["ClientId", "Request"])
            }
            _ => ty(&["Request"]),
        };
        match memo.routing_key(&key(&path(of)), &[stage], &element) {
            Some(Key::Closure(_)) => assert!(from.starts_with("by variant: "), "{row}"),
            Some(found) => assert_eq!(found, key(&path(from)), "{row}"),
            None => assert!(from.starts_with("unknown: "), "{row}"),
        }
        count += 1;
    }
    assert!(count > 25, "{count} rows");
}
