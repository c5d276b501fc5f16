//! Runs imported programs in the reference semantics, and compares their files with known results.

mod closures;
mod indexes;
mod language;

use super::prelude;
use crate::to_job;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use suki_ir::{Op, connectors};
use suki_meaning::{Choices, EvalContext, Recorded, Seeded, Value, evaluate};

/// The lines of each file.
type Files = BTreeMap<String, Vec<String>>;

/// Imports a program, which must then have no warning, and returns the files that it writes.
fn run(datalog: &str, read: impl Fn(&str) -> String) -> Files {
    let text = to_job(datalog).unwrap_or_else(|fault| panic!("{fault:?}"));
    let reading = suki_ir::read("imported.ir", &text, &mut |_| Err("no imports".into()));
    assert!(reading.diagnostics.is_empty(), "{:#?}\n{text}", reading.diagnostics);
    let program = reading.program;
    let path = |op: &Op| connectors::uses_of(op).remove(0).argument.unwrap_or("stdout".into());
    let sources = program.operator_ids().filter(|id| matches!(program.operator(*id).op, Op::Read { .. }));
    let rows = |id| read(&path(&program.operator(id).op)).lines().map(|line| Value::Text(line.into())).collect();
    let inputs = sources.map(|id| (id, rows(id))).collect();
    let mut closures = closures::Evaluated::default();
    let evaluation = evaluate(&program, &inputs, &mut Recorded::default(), &mut EvalContext::new(&mut closures));
    let mut files = Files::new();
    for (id, rows) in &evaluation.expect("it runs").epochs[0].results {
        let text = |row: &Value| if let Value::Text(text) = row { text.clone() } else { panic!("{row} is not a line") };
        let lines = rows.iter().flat_map(|row| text(row).split('\n').map(str::to_string).collect::<Vec<_>>());
        let file = path(&program.operator(*id).op);
        assert!(
            file == "stdout" || rows.iter().all(|row| !text(row).contains('\n')),
            "`lines` refuses a row of {file}"
        );
        files.entry(file).or_default().extend(lines);
    }
    files
}

/// Each program in `tests/datalog` has its input files and its expected output files in comments: `/* NAME`, lines, `*/`.
#[test]
fn programs_write_their_known_results() {
    let folder =
        fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/datalog")).expect("the folder exists");
    let paths: Vec<_> = folder.map(|entry| entry.expect("it can be listed").path()).collect();
    assert!(paths.len() >= 10);
    for path in paths {
        let text = fs::read_to_string(&path).expect("it can be read");
        let comments = text.split("\n/* ").skip(1).filter_map(|comment| comment.split_once("*/")?.0.split_once('\n'));
        let given: BTreeMap<&str, &str> = comments.collect();
        let results = given.iter().filter(|(name, _)| name.ends_with(".csv"));
        let expected: Files =
            results.map(|(name, rows)| (name.to_string(), rows.lines().map(Into::into).collect())).collect();
        assert_eq!(run(&text, |name| given[name].to_string()), expected, "{}", path.display());
    }
}

/// Checks the rows of `out`, a relation with these `columns`. The relation `e` has the rows (1, 2), (1, 3) and (2, 3).
#[track_caller]
fn check(columns: &str, rules: &str, expect: &[&str]) {
    let columns: Vec<String> = columns.split_whitespace().enumerate().map(|(at, ty)| format!("c{at}: {ty}")).collect();
    let head = format!(".decl out({})\n.output out\n", columns.join(", "));
    let text = format!("{head}.decl e(a: number, b: number)\ne(1, 2). e(1, 3). e(2, 3).\n{rules}");
    let rows = run(&text, |name| panic!("{name} is read")).remove("out.csv").expect("it is written");
    assert_eq!(rows.iter().map(|row| row.replace('\t', " ")).collect::<Vec<_>>(), expect, "{rules}");
}

#[test]
fn aggregates_follow_the_scoping_rules_of_souffle() {
    check("number number", "out(x, n) :- e(_, x), n = count : e(x, _).", &["2 1", "3 0"]);
    check("number number", "out(x, sum y : e(x, y)) :- e(_, x).", &["2 3", "3 0"]);
    check("number number", "out(x, n) :- e(_, x), n = min y : e(x, y).", &["2 3"]);
    check("number number", "out(x, n) :- n = max y : e(x, y).", &["1 3", "2 3"]);
    check("number", "out(n) :- e(y, 3), n = sum y : e(_, y).", &["8"]);
    check("number", "out(n) :- n = sum n : e(_, n).", &["8"]);
    check("number number", "out(k, n) :- e(k, _), n = sum k * y : { e(_, y), y > 2 }.", &["1 6", "2 12"]);
    check("number number", "out(a, b) :- a = count : e(x, _), b = count : { e(x, _), x > 1 }.", &["3 1"]);
    check("number", "out(n) :- n = count : { e(x, _), e(x, _) }.", &["5"]);
    check("number", "out(n) :- n = sum x : { e(x, _), e(x, _) }.", &["3"]);
    check("number", "out(n) :- n = max c : { e(x, _), c = count : e(x, _) }.", &["2"]);
    check("number number", "out(x, y) :- e(x, y), y = max y : e(x, y).", &["1 3", "2 3"]);
    check("number number", "out(x, d) :- e(x, _), d = min y - x : { e(_, y), y > x }.", &["1 1", "2 1"]);
    check("number number", "out(count : e(7, _), sum y : e(7, y)).", &["0 0"]);
    check("number", "out(x) :- e(x, _), count : e(x, _) > 1.", &["1"]);
    check("number", "out(n) :- n = count : { e(x, _), !e(_, x) }.", &["2"]);
    check("number", "out(n) :- n = sum y : { e(x, y), e(x, 3) }.", &["8"]);
    check("number number", "out(a, b) :- a = min y : e(_, y), b = count : { e(_, y), y > a }.", &["2 2"]);
    check("number number", "out(x, y) :- _ = min x + y : e(x, y).", &["1 2"]);
    check("number", "out(x) :- e(x, count : e(_, 3)).", &["1"]);
    check("float", "out(m) :- m = mean to_float(y) : e(1, y).", &["2.5"]);
    check("float", "out(m) :- m = mean to_float(y) : e(7, y).", &[]);
    check("number", "out(1). out(x + n) :- out(x), n = count : e(x, _), x < 9.", &["1", "3"]);
    check("number", "out(1). out(x + n) :- out(x), n = count : e(_, _), x < 5.", &["1", "4", "7"]);
}

#[test]
fn arithmetic_is_that_of_souffle() {
    check("number number number number", "out(-7 / 2, -7 % 2, -2 ^ 2, 2 ^ 3 ^ 2).", &["-3 -1 -4 512"]);
    check("number unsigned", "out(9223372036854775807 + 1, 0 - 1).", &["-9223372036854775808 18446744073709551615"]);
    check("number number number", "out(1 + 2 * 3 bshl 1, -8 bshr 1, 6 band 3 bor 8 bxor 1).", &["14 -4 11"]);
    check("number number number", "out(2 land 0 lor 5, lnot 3, max(1, 7, 3) - min(4, 2)).", &["1 0 5"]);
    check("float float symbol", "out(1 / 4, 0.1, to_string(-1.5)).", &["0.25 0.10000000000000001 -1.500000"]);
    check(
        "symbol number",
        r#"out(cat("a", "b", to_string(3)) + substr("hello", 3, 9), to_number("0x1f") + strlen("é"))."#,
        &["ab3lo 33"],
    );
    check("number", "out(x) :- x = range(5, 0, -2).", &["1", "3", "5"]);
    check("number", "out(y) :- y = 6 / (x - 1), e(x, _), x != 1.", &["6"]);
}

#[test]
fn formulas_are_normalized() {
    check("number", "out(x) :- e(x, y), !(y = 2 ; x > 1).", &["1"]);
    check("number", "out(x), out(y) :- e(x, y), (x + 1) = y, (x = 2 ; false).", &["2", "3"]);
    check("", "out() :- !e(3, _).", &["()"]);
    check("", "out() :- !e(_, _).", &[]);
    check("number", "out(x) :- e(_, x), !e(x - 1, x), true.", &[]);
    check("number", ".decl none(a: number) out(X) :- e(X, x), !none(X), x = 2.", &["1"]);
    check(
        &"number ".repeat(14),
        &format!("out({}y) :- e(x, y), y < 3.", "x, ".repeat(13)),
        &[&("1 ".repeat(13) + "2")],
    );
}

#[test]
#[should_panic(expected = "the rule in line 5 divides by zero")]
fn division_by_zero_names_its_rule() {
    check("number", "out(1 / (x - 1)) :- e(x, _).", &[]);
}

#[test]
#[should_panic(expected = "the rule in line 5 splits a character of \"é\"")]
fn substr_never_returns_a_part_of_a_character() {
    check("symbol", "out(substr(\"é\", 0, 1)).", &[]);
}

#[test]
fn an_expression_that_can_fail_is_guarded_and_still_a_join_key() {
    let rules = ".decl zero(a: number) zero(0). out(y) :- e(x, _), e(2 / (x - 1), y), zero(z), x - 1 != z.";
    check("number", rules, &["3"]);
    let text = to_job(".decl e(a: number, b: number) .output e e(1, y) :- e(x, 1), e(6 / x, y).");
    let text = text.expect("it is valid");
    assert!(text.find("nonzero(") < text.find(".join("), "{text}");
}

#[test]
fn names_and_comments_do_not_interfere() {
    check("number number", "out(?x, q_x) :- e(?x, q_x), ?x = 2.", &["2 3"]);
    check("number", "/*/ out(1). */ out(2). // out(3).", &["2"]);
    check("symbol", r#"out("// a"). out("/* \"b\" */"). out("lines(c)")."#, &["/* \"b\" */", "// a", "lines(c)"]);
    let words = "type fn self Self solver job epoch rounds process tick flow union lines stdout float power unit keys rows \
                 row key String None vec i64 format main _x x_ Out window late batch suki core colocate fuse x1 of at";
    for word in words.split_whitespace() {
        let rules = format!(
            ".decl {word}({word}: number) {word}(1). {word}({word}) :- {word}(x), e(x, {word}).
             out({word}, n) :- {word}({word}), n = count : e({word}, _), !e(_, {word})."
        );
        check("number number", &rules, &["1 2"]);
    }
}

#[test]
#[should_panic(expected = "in.facts:3: column 2 is \"x\", not a `number`")]
fn a_malformed_row_names_its_place() {
    run(".decl in(a: number, b: number) .input in .output in", |_| "1\t2\n\n3\tx\n".into());
}

#[test]
fn standard_output_has_the_format_of_souffle() {
    let files = run(".decl a(x: number) a(2). a(1). .output a(IO=stdout) .printsize a", |_| String::new());
    assert_eq!(files["stdout"], ["---------------", "a", "===============", "1", "2", "===============", "a\t2"]);
}

#[test]
fn errors_have_a_line_and_a_cause() {
    let check = |rules: &str, words: &str| {
        let text = format!(".decl e(a: number, b: number)\n.decl p(a: number)\n.decl q(a: number)\n.output p\n{rules}");
        let fault = to_job(&text).expect_err(rules);
        assert!(fault.line == 5 && fault.message.contains(words), "{rules}: {fault:?}");
    };
    check("p(x) :- e(x, _), !p(x).", "not stratifiable: `p` reads itself through negation");
    check("p(n) :- n = count : q(_).\nq(x) :- p(x).", "`p` reads `q`, which depends on `p`, through an aggregate");
    check("p(x) :- e(y, _).", "`x` is unbound");
    check("q(x) :- e(x, _), !e(x, y).", "`y` is unbound");
    check("p(x) :- e(x + 1, _).", "`x` is unbound");
    check("p(x).", "`x` is unbound");
    check("p(x) :- n = count : e(x, _).", "`x` is bound only inside `count`");
    check("p(n) :- n = count : { e(1, _) ; e(2, _) }.", "must be a conjunction");
    check("p(\"a\").", "expected `number` for the column `a` of `p`, but this value is `symbol`");
    check("p(x) :- e(x, _), strlen(x) > 1.", "expected `symbol` for `strlen`, but `x` is `number`");
    check("p(9223372036854775808).", "outside the range of `number`");
    check(".decl u(a: unsigned) u(x + -1) :- u(x).", "-1 is outside the range of `unsigned`");
    check(".decl u(a: unsigned) p(as(x, number)) :- u(x).", "`as`, which converts nothing");
    check("p(1.5).", "but this value is `float`");
    check("p(autoinc()).", "`autoinc` is not supported");
    check("p(x) :- x = [1, 2].", "but `x` is a record");
    let records = ".type R = [a: number, b: R] .type S = [a: number, b: S] .decl r(x: R) .decl s(x: S)";
    for (rule, words) in [
        ("r([1]).", "`R` has 2 fields, not 1"),
        ("r([1, [\"a\", nil]]).", "expected `number` for field 1 of `R`, but it is `symbol`"),
        ("r(x) :- s(x).", "expected `R` for the column `x` of `r`, but `x` is `S`"),
        ("r([_, nil]).", "`_` is unbound"),
        ("p(x) :- q(x), !r([x, _]).", "`_` is unbound"),
        ("p(1) :- x < y, r(x), r(y).", "a number or a symbol"),
        ("r(min x : r(x)).", "a number or a symbol"),
        ("p(to_number(x)) :- r(x).", "a number or a symbol"),
        ("p(y) :- x = [1, 2], x = [y].", "a record has 2 fields, not 1"),
        ("p(sum x : { r([x, _]), q(x) }).", "name the field"),
        (".input r(delimiter=\",\")", "separate the columns by tabs"),
    ] {
        check(&format!("{records} {rule}"), words);
    }
    check(".decl c(a: number) choice-domain a", "`choice-domain`");
    check(".limitsize p(n=3)", "`.limitsize` is not supported");
    check(".pragma \"fact-dir\" \"facts\"", "`filename`");
    check(".input e(rfc4180=true) p(x) :- e(x, _).", "`rfc4180=\"true\"` is not supported");
    check("p(x, x) :- q(x).", "has 1 columns, not 2");
    check("p(_) :- q(1).", "`_` is unbound");
    check("p(x) :- r(x).", "`r` has no .decl");
    check("p(1) :- match(\"a[\", \"ab\").", "has an unmatched `[`");
    check("p(ord(\"a\")).", "`ord` is not supported");
    check("p(@f(1)).", "user-defined functors");
    check("p(x) <= p(y) :- x < y.", "subsumption");
    check(".init c = C", "unknown component `C`");
    check(".comp C {", "expected `}`");
    check(".comp C<T> { } .init c = C", "has 1 parameters, not 0");
    check(".comp C { .init c = C } .init c = C", "itself");
    check(".comp C : C { } .init c = C", "itself");
    check(".comp B { .decl r() } .comp C : B { .override r } .init c = C", "`overridable`");
    let doubling: Vec<_> = (0..30).map(|n| format!(".comp C{} : C{n}, C{n} {{ }}", n + 1)).collect();
    check(&format!(".comp C0 {{ }} {} .init c = C30", doubling.join(" ")), "more than 100000 steps");
    check(".decl s(a: number, b: number) eqrel s(x, y) :- e(x, y), !s(y, x).", "`s` reads itself");
    check(".type T = A {} | B {}", "algebraic data types");
    check("#define N 3", "cpp -P");
    check(".output q(IO=sqlite)", "`IO=\"sqlite\"` is not supported");
    check(".output q(filename=\"p.csv\")", "two outputs write `p.csv`");
    check(&format!("p({}1).", "1 + ".repeat(99)), "nested more than");
    check(&format!("p(1) :- {}true.", "(q(1) ; q(2)), ".repeat(11)), "more than 1000 alternatives");
    assert!(to_job(".decl p(a: number)").is_err_and(|fault| fault.message.contains("no output")));
}

#[test]
fn floats_keep_their_order_and_print_as_in_c() {
    let values = [f64::NEG_INFINITY, -1e20, -0.5, 0.0, 1e-5, 3.0, 1e17];
    let keys = values.map(prelude::float_key);
    assert!(keys.is_sorted() && keys.map(prelude::float) == values);
    assert_eq!(
        keys.map(prelude::float_column),
        ["-inf", "-1e+20", "-0.5", "0", "1.0000000000000001e-05", "3", "1e+17"]
    );
}

/// Filters, joins, negations and records must agree on which floats are equal.
#[test]
fn floats_have_one_equality_and_one_order() {
    for (v, w, order) in [
        ("-0.0", "0.0", "="),
        ("0.0 * -1.0", "0.0", "="),
        ("0.0 / 0.0", "-(0.0 / 0.0)", "="),
        ("-(0.0 / 0.0)", "1.0 / 0.0", ">"),
        ("-1.5", "-0.0", "<"),
    ] {
        let rules = format!(
            r#".type R = [x: float] .decl v(x: float) .decl w(x: float) v({v}). w({w}).
            .decl r(x: R) r([x]) :- w(x).
            out("=") :- v(x), w(y), x = y.   out("!=") :- v(x), w(y), x != y.
            out("<") :- v(x), w(y), x < y.   out(">") :- v(x), w(y), x > y.
            out("in") :- v(x), w(x).         out("not in") :- v(x), !w(x).
            out("literal") :- v(_), v({w}).  out("record") :- v(x), r([x])."#
        );
        let expected = if order == "=" { vec!["=", "in", "literal", "record"] } else { vec!["!=", order, "not in"] };
        check("symbol", &rules, &expected);
    }
}

/// An atom of a random program: its relation, its two variables (3 stands for `_`), and whether it is negated.
type RandomAtom = (usize, [usize; 2], bool);
type Relation = BTreeSet<[usize; 2]>;

/// Random stratified programs over three values give the same rows as trying all assignments until nothing changes.
#[test]
fn random_programs_agree_with_naive_evaluation() {
    for seed in 0..60 {
        let mut random = Seeded::new(seed);
        // Relation 0 has facts. Relations 1 and 2 form the first stratum, and 3 and 4 the second.
        let mut rows = vec![Relation::new(); 5];
        rows[0] = (0..4).map(|_| [random.choose(3), random.choose(3)]).collect();
        let mut text: String = (0..5).map(|at| format!(".decl r{at}(a: number, b: number) .output r{at}\n")).collect();
        text.extend(rows[0].iter().map(|[a, b]| format!("r0({a}, {b}).\n")));
        for first in [1, 3] {
            let mut rules: Vec<(RandomAtom, Vec<RandomAtom>)> = Vec::new();
            for _ in 0..5 {
                let mut body = vec![
                    (random.choose(first + 2), [0, 1], false),
                    (random.choose(first + 2), [random.choose(4), 2], false),
                ];
                let is_negated = random.choose(2) == 0;
                let third = (
                    random.choose(if is_negated { first } else { first + 2 }),
                    [random.choose(4), random.choose(3)],
                    is_negated,
                );
                body.extend((random.choose(2) == 0).then_some(third));
                rules.push(((first + random.choose(2), [random.choose(3), random.choose(3)], false), body));
            }
            let written = |(at, [a, b], is_negated): &RandomAtom| {
                let [a, b] = [a, b].map(|variable| ["x", "y", "z", "_"][*variable]);
                format!("{}r{at}({a}, {b})", if *is_negated { "!" } else { "" })
            };
            for (head, body) in &rules {
                text += &format!("{} :- {}.\n", written(head), body.iter().map(written).collect::<Vec<_>>().join(", "));
            }
            // Each pass before the fixpoint adds one of 18 rows.
            for ((head, [a, b], _), body) in rules.iter().cycle().take(19 * rules.len()) {
                for values in (0..27).map(|n| [n % 3, n / 3 % 3, n / 9]) {
                    let holds = |(at, variables, is_negated): &RandomAtom| {
                        let fits = |row: &[usize; 2]| {
                            variables.iter().zip(row).all(|(v, x)| values.get(*v).is_none_or(|it| it == x))
                        };
                        rows[*at].iter().any(fits) != *is_negated
                    };
                    if body.iter().all(holds) {
                        rows[*head].insert([values[*a], values[*b]]);
                    }
                }
            }
        }
        let lines = |rows: &Relation| rows.iter().map(|[a, b]| format!("{a}\t{b}")).collect();
        let expected: Files = rows.iter().enumerate().map(|(at, rows)| (format!("r{at}.csv"), lines(rows))).collect();
        assert_eq!(run(&text, |_| String::new()), expected, "{text}");
    }
}

/// Runs one case of Soufflé's own test suite: a folder with `NAME.dl`, `facts/` and the expected `.csv` files.
///
/// `SUKI_DATALOG=$PWD/souffle/tests/evaluation/aggregates cargo test -p suki-datalog long_campaign -- --ignored`
#[test]
#[ignore = "campaign: needs a case of Soufflé's test suite in SUKI_DATALOG"]
fn a_long_campaign_agrees_with_a_case_of_souffle() {
    let folder = std::path::PathBuf::from(std::env::var("SUKI_DATALOG").expect("SUKI_DATALOG is set"));
    let read =
        |path: std::path::PathBuf| fs::read_to_string(&path).unwrap_or_else(|_| panic!("missing {}", path.display()));
    let program = read(folder.join(folder.file_name().expect("a name")).with_extension("dl"));
    for (name, rows) in run(&program, |name| read(folder.join("facts").join(name))).iter().filter(|it| it.0 != "stdout")
    {
        let expected = read(folder.join(name));
        assert_eq!(rows.iter().map(String::as_str).collect::<BTreeSet<_>>(), expected.lines().collect(), "{name}");
    }
}
