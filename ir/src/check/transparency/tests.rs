//! Tests which types survive encoding.

use super::*;

/// Expects the declarations that `ty` relies on, or the reason why it is opaque.
#[track_caller]
fn check(items: &str, ty: &str, expect: &str) {
    let program = crate::text::tests::sound(&format!("{items} external c; let x = c.input::<{ty}>(\"in\");"));
    let vocabulary = Vocabulary::of(&program);
    let found =
        Transparency::of(&program, &vocabulary).check_channel(&vocabulary.ty(&syn::parse_str(ty).expect("a type")));
    assert_eq!(found.map_or_else(|opaque| opaque.to_string(), |names| Vec::from_iter(names).join(" ")), expect);
}

#[test]
fn derived_codecs_of_plain_data_are_transparent() {
    check("", "(u64, Option<Vec<String>>, [f64; 40], std::time::Duration)", "");
    check("use std::collections::BTreeMap as Map; struct A<T> { m: Map<u8, T> }", "A<bool>", "");
    check("struct A { #[was(n)] #[default] m: u8, #[serde(rename = \"b\", default)] k: u8 }", "A", "");
    check("enum Ordering { First }", "Ordering", "");
}

#[test]
fn a_lossy_part_is_found_at_any_depth() {
    let (skip, found) = ("struct S { #[serde(skip)] n: u8 }", "`S` has `#[serde(skip)]`");
    check(skip, "Vec<(u8, S)>", found);
    check(&format!("{skip} type A = B; type B = Option<S>; enum E {{ V(A) }}"), "E", found);
    check(&format!("{skip} struct G<T>(T);"), "G<S>", found);
    check(&format!("{skip} struct G<T = S>(T);"), "G", found);
    check(&format!("{skip} type A<T> = (T, S); struct W(A<u8>);"), "W", found);
    check("enum E { #[serde(other)] V }", "E", "`E` has `#[serde(other)]`");
    check("#[serde(from = \"u8\")] struct S(u8);", "S", "`S` has `#[serde(from = \"u8\")]`");
    check("struct S(#[cfg_attr(all(), serde(skip))] u8);", "S", "`S` has `#[cfg_attr(all(), serde(skip))]`");
    check("struct S(u8); impl serde::Serialize for S {}", "S", "`S` has a custom encoding");
}

#[test]
fn types_that_cannot_be_sent_are_opaque() {
    check("use std::cmp::Ordering;", "Ordering", "the encoding of `Ordering` is not known");
    check("", "std::rc::Rc<u8>", "the encoding of `Rc` is not known");
    check("", "&'static str", "`&str` cannot be sent");
    check("", "Box<[u8; 64]>", "`Box<[u8; 64]>` cannot be sent");
    check("struct S(std::collections::HashSet<u8>);", "S", "a channel changes the iteration order of a `HashSet`");
    let wide = format!("({})", ["u8"; 13].join(", "));
    check("", &wide, &format!("`{wide}` cannot be sent"));
    check("", "std::fmt::Result", "`Result` cannot be sent");
    check("struct S(std::thread::Result<u8>);", "(S, Result<u8, u8>)", "`Result<u8>` cannot be sent");
    check("", "Vec<()>", "`Vec<()>` cannot be sent");
    check("struct L(Option<Box<L>>);", "L", "`L` cannot be sent");
    check("", "Vec<_>", "its type is not known");
}

#[test]
fn foreign_types_are_listed_or_declared() {
    let uuid = |features| format!("#[dependency(\"1\", features = [{features}])] extern crate uuid;");
    check(&uuid("\"serde\""), "uuid::Uuid", "");
    check(&uuid(""), "uuid::Uuid", "the encoding of `Uuid` is not known");
    check("use other::Duration;", "Duration", "the encoding of `Duration` is not known");
    check("use other::*;", "Duration", "the encoding of `Duration` is not known");
    check("struct Id(u8);", "other::Id", "the encoding of `Id` is not known");
    check("#[transparent] use other::{Id, List as L};", "L<Id>", "Id List");
    check("#[transparent] use other::List;", "List<&'static str>", "`&str` cannot be sent");
    check("#[transparent] struct S(#[serde(with = \"m\")] u8);", "S", "S");
}
