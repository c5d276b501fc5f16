//! Types of keys and messages.

use super::check;

#[test]
fn keys() {
    check(
        "let _x = sorted.map(|(_, r)| 1.5f64).unique();",
        r#"
            S0032 `unique` compares elements by `f64`, but `f64` has no reliable equality
            at unique() -- expected a key type
            help: use an integer, or convert the `f64` with `x.to_bits()`
        "#,
    );
    check(
        "struct Price { cents: f32 } let _x = sorted.map(|(_, r)| (Price { cents: 1.5 }, r)).join(sorted.map(|(c, _)| (Price { cents: 1.5 }, c))).until(requests.map(|(_, r)| r.id), |_| 0u64);",
        r#"
            S0032 `join` compares elements by `Price`, but `f32` has no reliable equality
            at join(sorted.map(|(c, _)| (Price { cents: 1.5 }, c))).until(requests.map(|(_, r)| r.id), |_| 0u64) -- expected a key type
            help: use an integer, or convert the `f32` with `x.to_bits()`
        "#,
    );
    check(
        "struct Name { text: String } impl PartialEq for Name { fn eq(&self, other: &Self) -> bool { true } } let _x = sorted.key_by(|(_, r)| Name { text: String::new() }).values();",
        r#"
            S0032 `key_by` compares elements by `Name`, but `Name` implements equality by hand
            at key_by(|(_, r)| Name { text: String::new() }) -- expected a key type
            help: remove the `impl` so that it is derived, or use the relevant fields of `Name`
        "#,
    );
    check(
        "let _x = votes.quorum(|v| Some(2.5f64), 3);",
        r#"
            S0032 `quorum` compares elements by `Option<f64>`, but `f64` has no reliable equality
            at quorum(|v| Some(2.5f64), 3) -- expected a key type
            help: use an integer, or convert the `f64` with `x.to_bits()`
        "#,
    );
    check(
        "let _x = sorted.map(|(_, r)| 1.5f64).max().snapshot(t);",
        r#"
            S0032 `max` orders values of `f64`, but `f64` has no total order
            at max() -- expected a type that implements `Ord`
            help: convert it with `float_key` of `std::analytics`, which also has `float_sums`
        "#,
    );
    check(
        "struct Score { value: f64 } impl Ord for Score { fn cmp(&self, other: &Self) -> std::cmp::Ordering { self.value.total_cmp(&other.value) } } let _x = sorted.map(|(_, r)| Score { value: 1.5 }).max().snapshot(t);",
        "",
    );
    check(
        "struct Index { by_id: HashMap<u64, u64> } let _x = sorted.map(|(_, r)| Index { by_id: HashMap::new() }).batch(t).sort().all_ticks();",
        r#"
            S0032 `sort` orders values of `Index`, but `HashMap<u64, u64>` has no total order
            at sort() -- expected a type that implements `Ord`
            help: use a `BTreeMap`, a `BTreeSet` or a sorted `Vec`
        "#,
    );
}

#[test]
fn messages() {
    check(
        r#"struct Tree { left: Option<Box<Tree>>, value: u64 } let _x = clients.input::<Tree>("trees").send(leader);"#,
        r#"
            S0033 the message type `Tree` is recursive: decoding it may overflow the stack
            at input::<Tree>("trees") -- has type `Tree`
            help: send its nodes in a flat `Vec`, with indices instead of boxes
        "#,
    );
    check(
        r#"enum Expr { Number(u64), Sum(Vec<Pair2>) } struct Pair2 { left: Box<Expr> } let _x = clients.input::<Expr>("trees").send(leader); let _y = _x.send(other);"#,
        r#"
            S0033 the message type `Pair2` is recursive: decoding it may overflow the stack
            at input::<Expr>("trees") -- has type `Expr`
            help: send its nodes in a flat `Vec`, with indices instead of boxes
        "#,
    );
    for ty in ["Vec<Unit>", "BTreeMap<(), ()>"] {
        let error = format!(
            r#"S0034 `{ty}` has zero-sized elements: a short message could claim any length
             at input::<{ty}>("units") -- has type `{ty}`
             help: send the number of elements as a `u64`"#
        );
        check(&format!(r#"struct Unit; let _x = clients.input::<{ty}>("units").send(leader);"#), &error);
    }
    check(r#"let _x = clients.input::<Vec<Option<()>>>("options").send(leader);"#, "");
    check(
        r#"let _x = requests.map(|(c, _)| (c, "yes")).send(other);"#,
        r#"
            S0035 `&str` is a reference, which cannot be sent to another process
            at send(other) -- has type `(ClientId, &str)`
            help: convert it to a `String`: `.to_string()`
        "#,
    );
    check(
        r#"use std::rc::Rc; struct Shared { value: Rc<u64> } let _x = clients.input::<Shared>("shared").send(leader);"#,
        r#"
            S0035 `Rc<u64>` cannot be sent to another process
            at input::<Shared>("shared") -- has type `Shared`
            help: send the value that it refers to
        "#,
    );
    check(
        r#"struct Table { rows: HashMap<u64, u64> } let _x = clients.input::<Table>("tables").send(leader); let _y = _x.send(other);"#,
        r#"
            S0036 `HashMap<u64, u64>` is encoded in a different order in every run
            at input::<Table>("tables") -- has type `Table`
            help: use `BTreeMap`, whose encoding is deterministic
        "#,
    );
}

/// Compares the attribute for which sending a `Sent` is refused.
#[track_caller]
fn check_attribute(items: &str, expect: Option<&str>) {
    let said = super::said(&format!(
        "{items} process p; external c; c.output(\"out\", c.input::<Vec<Sent>>(\"in\").send(p));"
    ));
    let found = said.first().map(|line| line.split("#[serde(").nth(1).unwrap_or(line).trim_end_matches(")]`"));
    assert_eq!(found, expect, "{items}");
}

#[test]
fn serde_attributes_that_need_field_names_are_refused() {
    let flat = "struct Inner { n: u8 } struct Flat { #[serde(flatten)] inner: Inner }";
    check_attribute(&format!("{flat} enum Sent {{ One(Option<Flat>) }}"), Some("flatten"));
    check_attribute("#[serde(untagged)] enum Sent { A(u8) }", Some("untagged"));
    check_attribute("#[cfg_attr(all(), serde(untagged))] enum Sent { A(u8) }", Some("untagged"));
    check_attribute("#[cfg_attr(test, serde(untagged))] enum Sent { A(u8) }", None);
    let converted = r#"#[serde(from = "I", into = "I")] struct Sent(u8); #[serde(untagged)] enum I { A(u8) }"#;
    check_attribute(converted, Some("untagged"));
    check_attribute("enum Sent { A(u8), #[serde(untagged)] B(u8) }", Some("untagged"));
    check_attribute(r#"#[serde(tag = "t")] enum Sent { A { n: u8 } }"#, Some("tag"));
    check_attribute(r#"#[serde(tag = "t", content = "c")] enum Sent { A(u8) }"#, Some("tag"));
    check_attribute(
        r#"struct Sent { #[serde(default, skip_serializing_if = "f")] n: u8 }"#,
        Some("skip_serializing_if"),
    );
    check_attribute("struct Sent { #[serde(skip_serializing)] n: u8 }", Some("skip_serializing"));
    check_attribute("enum Sent { #[serde(skip)] A, B }", Some("skip"));
    check_attribute("enum Sent { #[serde(skip)] A, #[serde(skip_serializing)] B, C }", Some("skip"));
}

#[test]
fn serde_attributes_that_work_are_accepted() {
    let flat = "struct Inner { n: u8 } struct Flat { #[serde(flatten)] inner: Inner }";
    check_attribute(&format!("{flat} struct Sent(u8);"), None);
    check_attribute(&format!("{flat} struct Sent(u8, #[serde(skip)] Flat);"), None);
    check_attribute(&format!("{flat} struct Sent(#[serde(with = \"json\")] Flat);"), None);
    check_attribute(&format!("{flat} #[serde(from = \"u8\", into = \"u8\")] struct Sent(Flat);"), None);
    check_attribute("struct Sent(u8, #[serde(skip_serializing, skip_deserializing)] u8);", None);
    check_attribute("enum Sent { A, #[serde(skip)] B }", None);
    check_attribute("enum Sent { A, #[serde(skip)] B, #[serde(skip_serializing)] C }", None);
    check_attribute(r#"#[serde(from = "u8")] struct Sent(u8, #[serde(skip_serializing)] u8);"#, None);
    check_attribute(r#"#[serde(into = "u8")] struct Sent(u8, #[serde(skip_deserializing)] u8);"#, None);
    check_attribute(r#"struct Sent(u8, #[serde(skip_serializing, deserialize_with = "f")] u8);"#, None);
    check_attribute(r#"struct Sent(u8, #[serde(skip_deserializing, serialize_with = "f")] u8);"#, None);
}

#[test]
fn values_of_self_describing_formats_are_refused() {
    let is_refused = |items: &str, ty: &str| {
        let said = super::said(&format!(
            r#"#[dependency("1")] extern crate serde_json; #[dependency("1")] extern crate other; {items}
            process p; external c; c.output("out", c.input::<{ty}>("in").send(p));"#
        ));
        assert!(said.first().is_none_or(|line| line.starts_with("S0035 `serde_json::")), "{said:?}");
        !said.is_empty()
    };
    assert!(is_refused("", "(u64, serde_json::Value)"));
    assert!(is_refused("use serde_json::{Map, Value};", "Map<String, Value>"));
    assert!(is_refused("use serde_json::value::Value as Json; struct Sent { body: Vec<Json> }", "Sent"));
    assert!(is_refused("use serde_json as json;", "json::Number"));
    assert!(is_refused("use serde_json::*;", "Value"));
    assert!(is_refused("use serde_json::value;", "value::Value"));
    assert!(is_refused("type Json = serde_json::Value; type Documents = Vec<Json>;", "Documents"));
    assert!(is_refused("type List<T> = Vec<(T, serde_json::Value)>; struct Sent(List<u8>);", "Sent"));
    assert!(!is_refused("type Value = u8; type Json = serde_json::Value; struct Sent(Value);", "Sent"));
    let local = "fn parse() -> serde_json::Value { Default::default() }";
    assert!(!is_refused(local, "other::Value") && !is_refused(&format!("{local} struct Value(u8);"), "Value"));
    assert!(!is_refused(r#"struct Sent(#[serde(with = "text")] serde_json::Value);"#, "Sent"));
}
