//! The closure reader: what a closure makes of an element, as a normal form, or *unknown*, never a guess.
//!
//! A closure is followed through tuples, fields, constructors, `let`, `if`, `match` and blocks. Where branches differ
//! every branch that may be taken counts. References, dereferences and clones do not count: values are compared.

mod branch;
mod call;
mod entry;
mod leaves;
mod library;
mod looks;
mod pattern;
mod read;
mod tables;
mod value;

use crate::items::Items;
use crate::limits;
pub use leaves::{Leaves, leaves};
use std::cell::{Cell, RefCell};
use suki_ir::Ty;
use suki_rewrites::Key;
pub use value::Value;

/// Reads closures over the items of one program.
pub struct Lineage<'a> {
    items: &'a Items,
    fuel: Cell<u32>,
    /// Whether some condition of the closure that is being read was unknown.
    blind: Cell<bool>,
    /// The `if`s and `match`es that lead to its results, inner ones first, each with the number of its branches.
    forks: RefCell<Vec<(Value, usize)>>,
    /// Calls of functions around what is being read.
    calls: Cell<u32>,
    /// The type of [`Value::Element`]: methods are those of a type.
    element: RefCell<Ty>,
}

impl<'a> Lineage<'a> {
    /// A reader that knows `items`.
    pub fn new(items: &'a Items) -> Self {
        let (fuel, blind, calls) = (Cell::new(0), Cell::new(false), Cell::new(0));
        Self { items, fuel, blind, forks: RefCell::default(), calls, element: RefCell::new(Ty::Unknown) }
    }

    /// From now on elements are of type `element`.
    pub fn over(&self, element: &Ty) {
        self.element.replace(element.clone());
    }

    /// Everything that `closure` may yield for `argument`.
    pub fn results(&self, closure: &str, argument: &Value) -> Vec<Value> {
        self.leaving(closure, argument, Leaves::AtTheEnd)
    }

    /// The same, for a closure that may leave as `allowed`: an early exit yields what no tail position shows.
    fn leaving(&self, closure: &str, argument: &Value, allowed: Leaves) -> Vec<Value> {
        self.fuel.set(limits::LINEAGE_FUEL);
        self.blind.set(false);
        self.forks.take();
        self.calls.set(0);
        let closure = match syn::parse_str::<syn::Expr>(closure) {
            Ok(syn::Expr::Closure(closure)) if !self.items.is_opaque() => closure,
            _ => return vec![Value::Unknown],
        };
        let left = leaves(&closure.body);
        if left != Leaves::AtTheEnd && left != allowed {
            return vec![Value::Unknown];
        }
        self.applied(&closure, argument.clone(), limits::LINEAGE_DEPTH_MAX)
    }

    /// What `closure` yields for `argument`, as one value.
    pub fn result(&self, closure: &str, argument: &Value) -> Value {
        let results = self.results(closure, argument);
        match results.split_first() {
            Some((first, rest)) if rest.iter().all(|other| other == first) => first.clone(),
            Some(_) if !self.blind.get() && results.iter().all(Value::is_known) => {
                // Forks that account for all results are the whole choice, whichever closure makes it.
                let (forks, branches): (Vec<Value>, Vec<usize>) = self.forks.take().into_iter().unzip();
                let is_whole = branches.iter().sum::<usize>() + 1 == results.len() + forks.len();
                let (text, argument) = if is_whole { ("", Value::Tuple(forks)) } else { (closure, argument.clone()) };
                Value::Choice { text: text.to_string(), argument: Box::new(argument), results }
            }
            _ => Value::Unknown,
        }
    }

    /// What a filtering closure lets through: the payloads of every `Some` that it may yield.
    pub fn payloads(&self, closure: &str, argument: &Value) -> Vec<Value> {
        let payload = |result: Value| match result {
            Value::Made { name, .. } if name == "Option::None" => None,
            Value::Made { ref name, .. } if name == "Option::Some" => Some(result.field("0")),
            Value::Unknown => Some(Value::Unknown),
            other => Some(pattern::payload(&other, "Option::Some", "0")),
        };
        self.leaving(closure, argument, Leaves::EarlyWithNone).into_iter().filter_map(payload).collect()
    }

    /// The key of `element`.
    pub fn key(&self, key: &Key, element: &Value) -> Value {
        match key {
            Key::Path(path) => path.iter().fold(element.clone(), |value, name| value.field(name)),
            Key::Tuple(keys) => Value::Tuple(keys.iter().map(|key| self.key(key, element)).collect()),
            Key::Closure(closure) => self.result(closure.text(), element),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use suki_ir::{Program, Quoted, Span};

    fn program(items: &str) -> Program {
        let item = suki_ir::Item { text: items.into(), span: Span::NONE };
        Program { items: vec![item], ..Program::default() }
    }

    const ITEMS: &str = "const F: usize = 1; struct Vote { id: u64, slot: u64 } struct Pair(u64, u64);
        enum Event { Prepare(u64, u64), Release { id: u64, key: u64 }, Beat }";

    /// What a closure makes of an element, compared with a key of it; `None` for unknown.
    fn check(closure: &str, expected: Option<&str>) {
        let items = Items::of(&suki_ir::check::items(&program(ITEMS)));
        let lineage = Lineage::new(&items);
        let found = lineage.result(closure, &Value::Element);
        match expected {
            None => assert!(!found.is_known(), "{closure}: {found:?}"),
            Some(path) => {
                let path = path.split('.').filter(|name| !name.is_empty()).map(String::from).collect();
                assert_eq!(found, lineage.key(&Key::Path(path), &Value::Element), "{closure}");
            }
        }
    }

    #[test]
    fn closures_that_can_be_read() {
        check("|x| x", Some(""));
        check("|x| x.1.slot.clone()", Some("1.slot"));
        check("|(_, vote)| vote.id", Some("1.id"));
        check("|(_, Vote { id, .. })| *id", Some("1.id"));
        check("|x: &(u64, Vote)| { let (a, b) = x; let c = &b.slot; (c, a).0 }", Some("1.slot"));
        check("|x| (x.0, x.1).1", Some("1"));
        check("|x| Vote { id: x.a, slot: x.b }.slot", Some("b"));
        check("|x| Pair(x.a, x.b).1", Some("b"));
        check("|x| match (x.a, 3) { (n, _) => n }", Some("a"));
        check("|x| if x.b { x.a } else { x.a }", Some("a"));
        check(
            "|x| match Event::Prepare(x.a, x.b) { Event::Prepare(_, k) => k, Event::Beat => x.c, _ => 0 }",
            Some("b"),
        );
        check("|x| (|y| y.id)(x.1)", Some("1.id"));
        check("|x| if let Some(y) = Some(x.a) { y } else { 0 }", Some("a"));
        check("|x @ (a, _)| a", Some("0"));
        check("|x| (self_id(), x).1", Some(""));
        check("|x| { let y = x.id; touch(y); y }", Some("id"));
        check("|x| { let mut sum = 0; for y in x.a { sum += y; } (sum, x).1 }", Some(""));
        check("|x| { assert!(x.id > 3, \"{x:?}\"); x.id }", Some("id"));
    }

    /// Methods are those of the type of their receiver.
    #[test]
    fn functions_of_the_program() {
        let items = Items::of(&suki_ir::check::items(&program(
            "struct Add { counter: u64, by: u64 } struct Other { add: Add, name: String }
             impl Add {
                 fn key(&self) -> u64 { self.counter }
                 fn both(&self) -> (u64, u64) { (self.by, self.key()) }
                 fn next(&mut self) -> u64 { self.by }
                 fn max(&self) -> u64 { self.by }
                 fn len(&self) -> u64 { self.by }
             }
             struct Beats(u64); impl Iterator for Beats { type Item = u64; fn next(&mut self) -> Option<u64> { None } }
             impl Beats { fn count(&self) -> u64 { self.0 } }
             fn of(add: &Add) -> u64 { add.counter }
             fn early(add: &Add) -> u64 { if add.by > 3 { return 0; } add.counter }
             fn spoilt(mut add: Add) -> u64 { add.counter += 1; add.counter }
             fn around(add: &Add) -> u64 { around(add) }
             fn any<T: Keyed>(x: T) -> u64 { x.key() } fn some(x: impl Keyed) -> u64 { x.key() }
             fn a(x: u64) -> u64 { b(x) } fn b(x: u64) -> u64 { c(x) } fn c(x: u64) -> u64 { d(x) }
             fn d(x: u64) -> u64 { x } fn e(x: u64) -> u64 { a(x) }",
        )));
        let lineage = Lineage::new(&items);
        let check = |element: &str, f: &str, expect: &str| {
            lineage.over(&Ty::path(element));
            let found = lineage.result(f, &Value::Element);
            let path = expect.split('.').filter(|name| !name.is_empty());
            let expect = match expect.strip_suffix("()") {
                Some(_) => Some(Value::Operation(expect.into(), vec![Value::Element])),
                None => (expect != "?").then(|| path.fold(Value::Element, |value, name| value.field(name))),
            };
            assert_eq!(Some(found).filter(Value::is_known), expect, "{f}");
        };
        check("Add", "|x| of(&x)", "counter");
        check("Add", "|x| x.key()", "counter");
        check("Add", "|x| Add::key(x)", "counter");
        check("Add", "|x| x.both().1", "counter");
        check("Other", "|x| x.add.len()", "add.by");
        check("u64", "|x| a(x)", "");
        check("Other", "|x| x.name.len()", "?");
        check("Other", "|x| x.key()", "?");
        check("Add", "|x| x.next()", "?");
        check("Add", "|x| x.max()", "?");
        check("Beats", "|x| x.count()", "?");
        check("Add", "|x| early(x)", "?");
        // Not read, and yet a function of what it is given.
        check("Add", "|x| spoilt(x)", "spoilt()");
        check("Add", "|x| around(x)", "?");
        check("Add", "|of| of(of)", "?");
        check("u64", "|x| e(x)", "d()");
        check("Add", "|x| any(x)", "?");
        check("Add", "|x| some(x)", "?");
    }

    #[test]
    fn closures_that_cannot() {
        check("|x| hash(x.id)", None);
        check("|mut x| x.id", None);
        check("|x| { x.id += 1; x.id }", None);
        check("|x| { let y = x.id; bump(&mut y); y }", None);
        check("|x| { ensure!(x.ok); x.id }", None);
        check("|x| { let y = x.id; { fn y() {} } y }", None);
        check("|x| { x.key = 0; x }", None);
        check("|mut x| { x.key = 0; x }", None);
        check("|x| if x.b { return 3 } else { x.a }", None);
        check("|x| if random() { x.a } else { x.b }", None);
        check("|x| if x.ok && let Some(a) = x.a { a } else { x.b }", None);
        check("|x| match x { [a, ..] => a, _ => 0 }", None);
        check("|x| x.take()?", None);
        check("|x| self_id()", None);
        check("|x| x.id.max(3)", None);
        check("|a, b| a", None);
        check("|x| Unheard::Of(x).0", None);
        check("|(.., a)| a", None);
        check(&format!("|x| {}x.id{}", "(".repeat(60), ")".repeat(60)), Some("id"));
        check(&format!("|x| {}", vec!["x.id"; 300].join(" + ")), None);
    }

    #[test]
    fn a_choice_is_one_key_whatever_it_is_applied_to() {
        let items = Items::of(&suki_ir::check::items(&program(ITEMS)));
        let lineage = Lineage::new(&items);
        let text = "|e| match e { Event::Prepare(_, key) | Event::Release { key, .. } => *key, Event::Beat => 0 }";
        let key = Key::Closure(Quoted::from_canonical(text, Span::NONE));
        let made = lineage.results("|t| Event::Release { id: t.id, key: t.key }", &Value::Element);
        assert_eq!(lineage.key(&key, &made[0]), Value::Element.field("key"));
        let whole = lineage.key(&key, &Value::Element);
        assert!(matches!(whole, Value::Choice { .. }), "{whole:?}");
        assert!(!whole.is_determined_by_first());
        let first = lineage.key(&key, &Value::Element.field("0"));
        assert!(first.is_determined_by_first());
        assert_eq!(whole.ty(&items, &suki_ir::Ty::path("Event")), suki_ir::Ty::path("u64"));
    }

    #[test]
    fn choices_are_equal_if_they_fork_alike() {
        let items = Items::of(&suki_ir::check::items(&program(ITEMS)));
        let check = |one: &str, other: &str, expect: bool| {
            let [one, other] = [one, other].map(|text| Lineage::new(&items).result(text, &Value::Element));
            assert!(one.is_known() && other.is_known() && (one == other) == expect, "{one:?}\n{other:?}");
        };
        let (matches, tests) = ("|x| match x.0 { 0 => x.1, _ => x.2 }", "|x| if x.0 { x.1 } else { x.2 }");
        check(matches, "|(a, b, c)| match a { 0 => b, _ => c }", true);
        check(matches, "|x| match x.3 { 0 => x.1, _ => x.2 }", false);
        check(matches, "|x| match x.0 { 1 => x.1, _ => x.2 }", false);
        check(tests, "|x| { let (a, b, c) = x; if a { b } else { c } }", true);
        check(tests, "|x| if x.3 { x.1 } else { x.2 }", false);
        check(tests, "|x| { let _ = if x.0 { 1 } else { 2 }; if x.3 { x.1 } else { x.2 } }", false);
        check(
            "|x| if x.0 { if x.1 { 1 } else { 2 } } else { 3 }",
            "|x| if x.0 { 1 } else if x.1 { 2 } else { 3 }",
            false,
        );
        check("|x| x.0.then_some(x.2)", "|x| x.1.then_some(x.2)", false);
    }

    /// Whatever the book says that the optimizer reads, this reader reads as well.
    #[test]
    fn the_book_says_what_is_read() {
        let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../book/src/closures.md");
        let page = std::fs::read_to_string(page).expect("read the page");
        let items = Items::of(&suki_ir::check::items(&program(
            "struct Vote { id: u64, yes: bool } struct Request { id: u64 } struct Pair(u64, u64);
             fn id_of(request: &Request) -> u64 { request.id }",
        )));
        let lineage = Lineage::new(&items);
        let mut count = 0;
        for row in page.lines().filter_map(|line| line.strip_prefix("| `")?.strip_suffix("` |")) {
            let row = row.replace("\\|", "\u{1}");
            let cells: Vec<String> = row.split(" | ").map(|cell| cell.replace('\u{1}', "|").replace('`', "")).collect();
            let [operator, of, from] = cells.as_slice() else { panic!("{row}") };
            let (name, f) = operator.strip_suffix(')').and_then(|text| text.split_once('(')).expect("an operator");
            let results = match name {
                "filter" => vec![Value::Element],
                "filter_map" => lineage.payloads(f, &Value::Element),
                "key_by" => vec![Value::Tuple(vec![lineage.result(f, &Value::Element), Value::Element])],
                _ => lineage.results(f, &Value::Element),
            };
            let path = |text: &str| {
                let names = text.split('.').filter(|_| text != "the element");
                Key::Path(names.map(String::from).collect())
            };
            for result in results {
                assert_eq!(lineage.key(&path(of), &result), lineage.key(&path(from), &Value::Element), "{operator}");
            }
            count += 1;
        }
        assert!(count > 15, "{count} rows");
    }

    #[test]
    fn what_a_filter_lets_through() {
        let items = Items::of(&suki_ir::check::items(&program(ITEMS)));
        let lineage = Lineage::new(&items);
        let payload = |closure: &str| lineage.payloads(closure, &Value::Element);
        let field = |name: &str| Value::Element.field(name);
        assert_eq!(payload("|x| (x.a > x.b).then_some(x.a)"), [field("a")]);
        assert_eq!(payload("|x| if x.ok { Some((x.a, 1)) } else { None }")[0].field("0"), field("a"));
        assert_eq!(payload("|x| x.a").len(), 1);
        assert_eq!(payload("|x| find(x)"), [Value::Unknown]);
        assert_eq!(payload("|x| { let y = x.maybe?; Some((x.a, y)) }")[0].field("0"), field("a"));
        assert_eq!(
            payload("|x| { let Some(y) = x.maybe else { return None }; Some((x.a, y)) }")[0].field("0"),
            field("a")
        );
        assert_eq!(payload("|x| { if x.ok { return Some(x.b); } Some(x.a) }"), [Value::Unknown]);
        assert_eq!(payload("|x| { let y = (|z| Some(z?))(x.maybe); Some(x.a) }"), [Value::Unknown]);
    }
}
