//! Records, components and `match`.

use super::{check, prelude};

#[test]
fn records_are_built_and_matched() {
    let lists =
        ".type L = [head: number, tail: L] .decl l(x: L) l(nil). l([-1, nil]). l([2, [2, nil]]). l([2, [3, nil]]).";
    let check = |columns, rules, expect: &[&str]| check(columns, &format!("{lists} {rules}"), expect);
    check("L", "out(x) :- l(x).", &["nil", "[-1, nil]", "[2, [2, nil]]", "[2, [3, nil]]"]);
    check("number", "out(x) :- l([x, _]).", &["-1", "2"]);
    check("number", "out(x) :- l([x, [x, _]]).", &["2"]);
    check("number", "out(y) :- l([y - 1, [y, nil]]).", &["3"]);
    check("L", "out(t) :- e(x, _), l(r), [x + 1, t] = r.", &["[2, nil]", "[3, nil]"]);
    check("number", "out(y) :- e(x, y), !l([x, [y, nil]]), y > 2.", &["3"]);
    check("number", "out(b) :- e(x, y), r = [x, y], r = [2, b].", &["3"]);
    check("number number", "out(x, n) :- l([x, _]), n = count : l([x, _]).", &["-1 1", "2 2"]);
    check("L", "out([2, nil]). out([y, r]) :- out(r), r = [x, _], e(x, y).", &["[2, nil]", "[3, [2, nil]]"]);
}

#[test]
fn any_symbol_survives_in_a_record() {
    for symbol in ["", "]", "[!", "\0", "\u{1}a", "\u{1}\0b", "é"] {
        let inner = prelude::record_of(vec![prelude::pack_symbol(symbol)]);
        let record = prelude::record_of(vec![inner, prelude::pack_symbol(symbol)]);
        assert_eq!(prelude::unpack_symbol(prelude::record_field(&record, 1)), symbol);
    }
}

#[test]
fn malformed_records_are_rejected() {
    let parse = |text| prelude::parse_record(text, "[ symbol , unsigned , 0 ];0").map(|it| prelude::record_column(&it));
    assert_eq!(parse(r#" ["a,\"]" ,1,[b c, 2 , nil] ] "#).as_deref(), Some(r#"[a,"], 1, [b c, 2, nil]]"#));
    for text in
        ["", "[a, 1]", "[a, -1, nil]", "[a, 1, nil", "[a, 1, nil, nil]", "[a, 1, nil]x", "[\"a, 1, nil]", "nile"]
    {
        assert_eq!(parse(text), None, "{text}");
    }
}

#[test]
fn components_are_instantiated() {
    let base = ".comp B<T> { .decl r, e(x: T) overridable r(1). e(x + 1) :- r(x). }";
    let check = |rules, expect: &[&str]| check("number", &format!("{base} {rules}"), expect);
    check(".init a = B<number> .init b = B<number> a.r(5). b.r(7). out(x) :- a.e(x).", &["2", "6"]);
    check(".comp C<U> : B<U> { r(3). } .init c = C<number> out(x) :- c.e(x).", &["2", "4"]);
    check(".comp C : B<number> { .override r r(3). } .init c = C out(x) :- c.e(x).", &["4"]);
    check(".comp C<K> { .init k = K<number> out(y) :- k.e(x), e(x, y). } .init c = C<B>", &["3"]);
    check(".comp C { .comp B { out(9). } } .comp D : C { .init b = B } .init d = D", &["9"]);
    check(".comp C { .type N <: number .init b = B<N> } .init c = C out(as(sum x : c.b.e(x), c.N)).", &["2"]);
}

#[test]
fn patterns_match_whole_symbols() {
    for (pattern, matching, other) in [
        ("a.*", "abc", "ba"),
        ("a|bc|", "", "abc"),
        ("(?:ab){2,3}?c", "abababc", "abc"),
        ("(a?){9}", "aa", "aaaaaaaaaa"),
        (r"^[^\d-]\w+\b-$", "ab_1-", "1b-"),
        (r"[[:upper:]a-c]+\.", "Xb.", "Xd."),
        ("..", "é", "a\n"),
        ("(a*)*b", "b", &"a".repeat(100)),
    ] {
        assert_eq!(
            [matching, other].map(|text| prelude::regex_match(pattern, text)),
            [Ok(true), Ok(false)],
            "{pattern}"
        );
    }
    for pattern in
        ["(", "a)", "[b-a]", "*", "a{2,1}", "a{x}", r"(a)\1", "(?=a)", "\\", "[[:word:]]", &"(".repeat(9_999)]
    {
        assert!(prelude::regex_match(pattern, "").is_err(), "{pattern}");
    }
    check("number", r#"out(y) :- e(x, y), !match(cat(to_string(x + 1), "+"), to_string(y))."#, &["3"]);
}

#[test]
#[should_panic(expected = "the rule in line 5 matches \"a(\", which has an unmatched `(`")]
fn an_invalid_pattern_in_the_data_names_its_rule() {
    check("", r#"out() :- p = "a(", match(p, "a")."#, &[]);
}
