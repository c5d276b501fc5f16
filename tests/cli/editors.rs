//! Colours in editors: the grammar in `editors/vscode` knows what the parser knows.

use crate::support::{names_in, read, read_json};
use crate::textmate::{Grammar, Token};
use std::collections::BTreeSet;
use suki_ir::{Op, parse};

const FOLDER: &str = "editors/vscode";
/// Scopes of operators.
const OPERATORS: [&str; 2] = ["support.function.operator", "keyword.control.network"];

fn grammar() -> Grammar {
    Grammar::new(&read(format!("{FOLDER}/ir.tmLanguage.json")))
}

fn is_operator(token: &&Token) -> bool {
    OPERATORS.contains(&token.scope.as_str())
}

/// Counts the operators that the parser creates for `tokens`, except for the `deal` of a `round_robin`.
fn operators(tokens: &[Token]) -> usize {
    let count = |token: &Token| match &*token.text {
        "until" | "deal" => 0,
        "in_order" => 4,
        _ => 1,
    };
    tokens.iter().filter(is_operator).map(count).sum()
}

/// The grammar finds each operator that the parser finds, none within closures, and every bracket its end.
#[test]
#[ignore = "slow: highlights every example"]
fn examples_have_the_colours_that_the_parser_would_give() {
    let grammar = grammar();
    for folder in ["examples", "tests/golden"] {
        for name in names_in(folder, ".ir") {
            let path = format!("{folder}/{name}.ir");
            let text = read(&path);
            let (tokens, open) = grammar.tokens(&text);
            assert_eq!(open, 0, "{path}: something does not end");
            let (program, _) = parse(&text);
            // The operators of a flow have their spans in its expansions, after the text.
            let here = program.operators.iter().filter(|operator| operator.span.end as usize <= text.len());
            let written = here.filter(|operator| !matches!(operator.op, Op::Deal { .. })).count();
            let flows = text.split("\nflow ").skip(1).filter_map(|rest| rest.split_once("\n}\n"));
            let in_flows = flows.map(|(flow, _)| operators(&grammar.tokens(&format!("flow {flow}\n}}\n")).0));
            assert_eq!(operators(&tokens), written + in_flows.sum::<usize>(), "{path}");
            let places: BTreeSet<&str> = program.locations.iter().map(|location| location.name.as_str()).collect();
            let named = tokens.iter().filter(|token| token.scope == "entity.name.type.location");
            assert_eq!(named.map(|token| token.text.as_str()).collect::<BTreeSet<_>>(), places, "{path}");
        }
    }
}

#[test]
fn every_operator_of_the_grammar_has_a_colour() {
    let (grammar, book) = (grammar(), read("ir/GRAMMAR.md"));
    let operators =
        book.split("\n## Operators").nth(1).and_then(|rest| rest.split("\n## ").next()).expect("it is there");
    // `x.map(..)`, and at a location or tick `leader.interval(20ms)`.
    let names: BTreeSet<&str> = operators
        .split('`')
        .skip(1)
        .step_by(2)
        .flat_map(|code| code.split('.').skip(1))
        .filter_map(|word| word.split_once(['(', ':']).map(|(name, _)| name))
        .filter(|name| !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_'))
        .collect();
    assert!(names.len() > 50, "{names:?}");
    for name in names {
        let (tokens, _) = grammar.tokens(&format!("let a = x.{name}(|x| x.{name}(1), y);"));
        let found: Vec<&Token> = tokens.iter().filter(is_operator).collect();
        assert!(found.len() == 1 && found[0].text == name, "{name}: {tokens:?}");
    }
}

#[test]
fn words_have_their_meaning_from_where_they_stand() {
    let grammar = grammar();
    let check = |text: &str, expected: &[(&str, &str)]| {
        let (tokens, open) = grammar.tokens(text);
        assert_eq!(open, 0, "{text}: {tokens:?}");
        for (word, scope) in expected {
            let found = tokens.iter().find(|token| token.text.trim() == *word);
            assert_eq!(found.map(|token| token.scope.as_str()), Some(*scope), "{word} in {text}: {tokens:?}");
        }
    };
    check("process leader;", &[("process", "keyword.other.location"), ("leader", "entity.name.type.location")]);
    check("let tick = process.map(|x| x);", &[("tick", "variable.other.definition"), ("map", OPERATORS[0])]);
    check("let (a, b): (u64, u8) = f(x);", &[("b", "variable.other.definition"), ("u64", "storage.type.primitive")]);
    check(
        "let a = x.scan(|| BTreeMap::<u64, u64>::new(), |m, x, out| out.push(m.len())).send(leader);",
        &[("BTreeMap", "entity.name.type"), ("push", "entity.name.function"), ("send", OPERATORS[1])],
    );
    check("let a = p.interval(20ms);", &[("20ms", "constant.numeric.duration")]);
    check("fn f() -> &'static str { r#\"a \" }\"# }\nprocess p;", &[("p", "entity.name.type.location")]);
    check("struct A { x: u64 } // tail\nlet a = b.keys();", &[("// tail", "comment.line.double-slash")]);
    check("workload { observe(\"a\", bag); }", &[("bag", "constant.language.observation")]);
    check("#[fd((a, b) -> c)] let a = b.keys();", &[("fd", "entity.other.attribute-name")]);
}

#[test]
fn the_extension_names_files_that_are_there() {
    let manifest = read_json(format!("{FOLDER}/package.json"));
    let adds = &manifest["contributes"];
    let files = [&manifest["main"], &adds["languages"][0]["configuration"], &adds["grammars"][0]["path"]];
    for file in files {
        read(format!("{FOLDER}/{}", file.as_str().expect("it is a path")));
    }
    let grammar = read_json(format!("{FOLDER}/ir.tmLanguage.json"));
    assert_eq!(grammar["scopeName"], adds["grammars"][0]["scopeName"]);
}
