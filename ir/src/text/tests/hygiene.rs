//! Arguments of flows follow Rust's scopes, and constants have rustc's values.

use super::{PRELUDE, round_trip, sound};
use crate::{Fact, LocationId, parse};

const ITEMS: &str = "const LIMIT: u64 = 100; fn double(n: u64) -> u64 { 2 * n }";

fn program(flow: &str, arguments: &str) -> String {
    format!(
        "{PRELUDE}{ITEMS} flow f(x, k, K) {{ {flow} }} let first = requests.f(1, 1); let last = requests.f({arguments});"
    )
}

/// Checks the closure that the second use of `flow f(x, k, K)` yields.
#[track_caller]
fn check(flow: &str, arguments: &str, expect: &str) {
    let program = sound(&program(flow, arguments));
    round_trip(&program);
    assert_eq!(program.operators.last().expect("it has operators").op.closures()[0].text(), expect);
}

#[track_caller]
fn check_error(flow: &str, arguments: &str, expect: &str) {
    let messages: Vec<String> = parse(&program(flow, arguments)).1.into_iter().map(|error| error.message).collect();
    assert_eq!(messages.last().map(String::as_str), Some(expect));
}

#[test]
fn a_variable_shadows_a_parameter_only_within_its_scope() {
    check("x.map(|n| { let k = k(n); k })", "double, 2", "|n| { let k = double(n); k }");
    check("x.map(|n| (|k| k, vec![|k| k], k))", "7, 2", "|n| (|k| k, vec![|k| k], 7)");
}

#[test]
fn a_local_declaration_does_not_capture_a_name_in_an_argument() {
    check("x.map(|double| k(double))", "double, 2", "|double_2| double(double_2)");
    check("x.map(|S { double }| k(double))", "|n| double(n), 2", "|S { double: double_2 }| (|n| double(n))(double_2)");
    check(
        "x.map(|n| { const LIMIT: u8 = 1; K + LIMIT })",
        "1, LIMIT",
        "|n| { const LIMIT_2: u8 = 1; LIMIT + LIMIT_2 }",
    );
    check("x.map(|n| k(n))", "|n| n + 1, 2", "|n| (|n| n + 1)(n)");
}

#[test]
fn format_strings_capture_parameters_and_items() {
    check(r#"x.map(|n| format!("{n:k$} {K}"))"#, "7, 2", r#"|n| format!("{n:k$} {K}", K = 2, k = 7)"#);
    check(r#"const T: u64 = k; x.map(|n| format!("{T}"))"#, "7, 2", r#"|n| format!("{T}", T = T_2)"#);
    let message = "cannot tell whether a macro reads `k` from the string with `{k}`";
    check_error(r#"x.map(|n| anyhow!("{k}"))"#, "7, 2", message);
}

#[test]
fn a_parameter_in_capitals_is_a_constant_pattern() {
    check("x.map(|n| matches!(n, K))", "1, LIMIT", "|n| matches!(n, LIMIT)");
    check("x.map(|n| match n { K => 1, k => k })", "1, F + 1", "|n| match n { 2 => 1, k => k }");
    let message = "`K` is used as a pattern, but its argument `(double(1))` is not one";
    check_error("x.map(|n| matches!(n, K))", "1, (double(1))", message);
}

#[test]
fn a_parameter_may_be_a_const_argument() {
    check("x.map(|n| g::<K>(n))", "1, 4", "|n| g::<4>(n)");
}

#[test]
fn items_are_renamed_in_any_order_and_only_in_their_namespace() {
    check("const A: u64 = B; const B: u64 = k; x.map(|n| A)", "7, 2", "|n| A_2");
    check("const LIMIT: u64 = k; const LIMIT_2: u64 = 0; x.map(|n| LIMIT)", "7, 2", "|n| LIMIT_4");
    check("fn mem() {} x.map(|n| mem::take(mem))", "7, 2", "|n| mem::take(mem_2)");
    check("enum E { A } x.map(|n| { use E::*; A })", "7, 2", "|n| { use E_2::*; A }");
}

#[test]
fn a_parameter_does_not_shadow_a_name_in_the_definition_of_a_constant() {
    let text = "const N: usize = 2; const M: usize = N + 1; process p;
        flow f(x, N) { #[keys(M * N)] let y = x.unique(); y } let z = p.interval(1s).f(10);";
    assert_eq!(sound(text).operators[1].facts, [Fact::Keys(30)]);
}

#[test]
#[allow(clippy::unnecessary_cast, reason = "rustc and the evaluator get the same text")]
fn constants_have_the_values_that_rustc_computes() {
    macro_rules! check {
        ($($value:expr),*) => { $(
            let text = format!("{ALIASES} const N: usize = {}; cluster c[N];", stringify!($value));
            assert_eq!(sound(&text).members(LocationId(0)) as usize, $value, "{text}");
        )* };
    }
    const ALIASES: &str = "use std::ffi::{c_uchar as Small, c_uint}; type Byte = u8;";
    use std::ffi::{c_uchar as Small, c_uint};
    type Byte = u8;
    check!(
        3_u64 as c_uint as usize,
        300_u32 as Small as usize,
        65_540_u32 as std::os::raw::c_short as usize,
        (200_u8 as std::ffi::c_char as i32 + 60) as usize,
        (5_u8 as f64 / 3_u8 as f64 * 2_u8 as f64) as usize,
        300_u32 as Byte as usize,
        (200_u8 as i8 + 60) as usize,
        999.9 as u8 as usize,
        (16_777_217_u32 as f32 - 16_777_210.0) as usize,
        (1_f32 / 3.0 * 9.0) as usize,
        u8::MAX as usize - 5,
        300_u32 as std::primitive::u8 as usize
    );
}

#[test]
fn a_cast_may_take_the_type_of_its_constant() {
    assert_eq!(sound("const A: u32 = 3; const N: usize = A as _; cluster c[N];").members(LocationId(0)), 3);
}

#[test]
fn an_item_of_a_flow_does_not_hide_a_name_of_the_standard_library() {
    let first = |import: &str, item: &str| {
        let program = sound(&format!("{PRELUDE}{import} flow f(x) {{ {item} x.map(|n| n) }} let y = requests.f();"));
        program.items.last().expect("the flow has an item").text.clone()
    };
    assert!(first("", "enum Result { A }").contains("Result2"));
    assert!(first("use std::cmp::*;", "fn max() {}").contains("max_2"));
    assert!(first("", "fn max() {}").contains("max()"));
}

#[test]
fn attributes_name_the_items_and_arguments_of_their_own_use() {
    let last = |flow: &str| sound(&program(&format!("{flow} x.map(|n| n)"), "7, 2")).items.pop().expect("items").text;
    assert!(last(r#"fn d() -> u64 { k } struct M { #[serde(skip, default = "d")] a: u64 }"#).contains(r#""d_2""#));
    for attribute in
        [r#"cfg_attr(all(), serde(default = "d"))"#, r#"cfg_attr(unix, cfg_attr(all(), serde(default = "d")))"#]
    {
        assert!(last(&format!("fn d() -> u64 {{ k }} struct M {{ #[{attribute}] a: u64 }}")).contains(r#""d_2""#));
    }
    assert!(last(r#"struct I; #[serde(from = "I", into = "I")] struct M;"#).contains(r#"from = "I_2", into = "I_2""#));
    assert!(last(r#"enum E { #[error("{} {k}", K)] A { k: u8 } }"#).contains(r#""{} {k}", 2"#));
    let message = "cannot tell whether a macro reads `K` from the string with `{K}`";
    check_error(r#"enum E { #[error("{K}")] A } x.map(|n| n)"#, "7, 2", message);
}

#[test]
fn a_glob_import_that_may_hide_a_parameter_or_its_argument_is_refused() {
    let flow = "enum E { LIMIT, B } x.map(|n| { use E::*; (B, k) })";
    check(flow, "7, 2", "|n| { use E_2::*; (B, 7) }");
    check_error(flow, "LIMIT, 2", "a glob import may hide `LIMIT`");
}

#[test]
fn a_constant_without_a_known_value_is_refused() {
    let error = |text| parse(text).1.remove(0).message;
    assert_eq!(
        error("const N: u8 = (200 + 100) / 2; cluster c[N];"),
        "`N`: this expression divides by zero or overflows"
    );
    assert!(error("const A: u8 = 200; const N: usize = (A * 2) as usize; cluster c[N];").ends_with("overflows"));
    assert!(error("cluster c[3 as Wide];").starts_with("not a constant"));
}
