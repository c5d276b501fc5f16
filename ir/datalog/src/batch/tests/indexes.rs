//! Union-find and ordered indexes give the rows of the plain rules that they replace.

use super::{prelude, run, to_job};
use std::collections::BTreeMap;
use suki_meaning::{Choices, Seeded};

/// Checks on random rows of `e` and `f` that two sets of rules derive the same `out`, and that only `fast` has the text `marker`.
#[track_caller]
fn check_same(fast: &str, plain: &str, marker: &str) {
    let program = |rules| format!(".decl e, f, out(a: number, b: number) .input e, f .output out {rules}");
    let programs = [fast, plain].map(program);
    assert_eq!(programs.each_ref().map(|text| to_job(text).expect(text).contains(marker)), [true, false], "{fast}");
    let mut rows = 0;
    for seed in 0..3 {
        let facts = |name: &str| {
            let mut random = Seeded::new(256 * seed + u64::from(name.as_bytes()[0]));
            (0..7).map(|_| format!("{}\t{}", random.choose(7), random.choose(12))).collect::<Vec<_>>().join("\n")
        };
        let [found, expected] = programs.each_ref().map(|text| run(text, facts));
        assert_eq!(found, expected, "{fast}");
        rows += found["out.csv"].len();
    }
    assert!(rows > 0, "{fast}");
}

#[test]
fn union_find_agrees_with_the_closure_rules() {
    for rules in [
        "out(x, y) :- s(x, y).",
        "out(x, 0) :- s(x, 3). out(x, 1) :- s(x, x). out(x, 2) :- s(_, x).",
        "out(x, y) :- e(x, y), !s(x, y).",
        "out(x, count : s(x, _)), out(-x, min y : s(x, y)) :- e(x, _).",
        "s(x, y) :- s(a, b), e(a, x), e(b, y). out(x, y) :- s(x, y).",
    ] {
        let with = |closure| format!(".decl s(a: number, b: number) {closure} .input s {rules}");
        check_same(&with("eqrel"), &with("s(y, x) :- s(x, y). s(x, z) :- s(x, y), s(y, z)."), "unite_classes");
    }
}

#[test]
fn a_chain_of_links_has_a_linear_number_of_rows() {
    let (mut classes, mut rows) = (BTreeMap::new(), Vec::new());
    for n in 0..1_000 {
        prelude::unite_classes(&mut classes, if n % 2 == 0 { (n, n + 1) } else { (n + 1, n) }, &mut rows);
    }
    assert_eq!(rows.len(), 2_001);
}

/// `Z` stands for `z`, or for `z + 0`, which no index evaluates.
#[test]
fn range_lookups_agree_with_filters() {
    for (rules, wanted) in [
        ("out(x, z) :- e(x, _), f(_, z), x >= Z.", "all"),
        ("out(x, w) :- e(x, y), f(w, z), Z > x, Z < y.", "all"),
        ("out(x, z) :- e(x, y), f(x, z), x <= Z, Z <= y + 3, Z > 1.", "all"),
        ("out(x, count : { f(z, _), Z > x, Z < x }) :- e(x, _).", "all"),
        ("out(x, count : { f(z, _), Z >= x, Z <= x }) :- e(x, _).", "all"),
        ("out(x, sum z : { e(x, y), f(z, _), Z < y }) :- e(x, _).", "all"),
        ("out(x, min z : { f(_, z), x < Z }) :- e(x, _).", "min"),
        ("out(x, max z : { f(x, z), Z <= y }) :- e(x, y).", "max"),
        ("out(x, min z : { f(_, z), Z > x, z % 2 = 0 }) :- e(x, _).", "all"),
        ("out(x, min w : { f(w, z), Z > x }) :- e(x, _).", "all"),
        ("out(0, 0). out(n + 1, min z : { f(_, z), Z > x }) :- out(n, x).", "min"),
        ("out(x, y) :- e(x, y). out(x, w) :- out(x, y), out(z, w), Z > y + 0, Z < y + 2.", "all"),
    ] {
        check_same(&rules.replace('Z', "z"), &rules.replace('Z', "z + 0"), &format!("], {wanted:?})"));
    }
}
