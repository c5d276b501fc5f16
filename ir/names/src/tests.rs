use crate::{Code, Edits, Event, free_names, walk};

/// Checks the free names of an expression.
#[track_caller]
fn check(text: &str, expect: &str) {
    let names = free_names(Code::Expression(&syn::parse_str(text).expect("it is an expression")));
    assert_eq!(Vec::from_iter(names).join(" "), expect, "{text}");
}

#[test]
fn a_variable_is_visible_only_after_its_declaration_and_within_its_block() {
    check("|a| { let b = b + a; let c = 1; b + c }", "b");
    check("({ let a = 1; a }, a, |b| b, b)", "a b");
    check("{ let [a] = x else { return a }; }", "a x");
    check("if let [a] = x && let [b] = a && b { a + b } else { b }", "b x");
    check("(while let [a] = x { a }, for b in b { b }, for c in x { c })", "b x");
    check("match x { [a] if a => a, b @ [c] => b + c, _ => c }", "c x");
    check("|r#a| a", "");
}

#[test]
fn items_are_visible_in_their_whole_block() {
    check("{ f(A); fn f<T, const N: usize>(a: T) -> [T; N] { g::<N>(a) } const A: u8 = B; }", "B g u8 usize");
    check("{ use m::{self, f, g as h}; use E::*; f(g, h) }", "E g");
    check("|m| m::f(m)", "m");
}

#[test]
fn capitals_in_a_refutable_pattern_are_constants() {
    check("match x { A => 1, B..=c => 2, E::V(d) | S { d } => d }", "A B E S c x");
    check("|N, Unit| N", "Unit");
}

#[test]
fn arguments_of_standard_macros_are_code() {
    check("vec![(0..a).b; u64::MAX]", "a u64");
    check("|| (matches!(a, [b, C] if b > d), stringify!(e))", "C a d");
    check("vec![|a| a, S { b: c, d }]", "S c d");
}

#[test]
fn format_strings_capture_names() {
    check(r#"format!("{{a}} {{{b}}} {0} {c:0d$.e$} {f:>1$} {g}", 1, g = h)"#, "b c d e f h");
    check(r#"assert_eq!("{a}", b == c, r"{d}", "{e}")"#, "b c d");
    check(r#"vec!["{a}"]"#, "");
}

#[test]
fn other_macros_are_read_as_far_as_possible() {
    check(r#"json!({ "a": b, c: [d.e, { "f": g.map(|h| h) }] })"#, "b c d g");
    check(r#"log::info!(target: a, b = %c, "{d}")"#, "a c d");
    check("{ macro_rules! m { ($a:expr) => { $a + b } } }", "b expr");
}

#[test]
fn substitution_preserves_fields_imports_and_placeholders() {
    let text = r#"|S { ref a }, T { a }| { use m::a; (S { a }, format!("{a}{a}"), format!("{a}", )) }"#;
    let mut edits = Edits::default();
    walk(Code::Expression(&syn::parse_str(text).expect("it is an expression")), &mut |event, _| match event {
        Event::Name(name) if name.ident == "a" => edits.substitute(name, "b"),
        _ => {}
    });
    let expect = r#"|S { a: ref b }, T { a: b }| { use m::a as b; (S { a: b }, format!("{a}{a}", a = b), format!("{a}",  a = b,)) }"#;
    assert_eq!(edits.apply(text), expect);
}
