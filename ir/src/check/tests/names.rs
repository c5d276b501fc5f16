//! Names in closures, types and items that nothing declares, and all those that something does.

use super::check;

#[test]
fn names_in_closures() {
    check(
        "const STEP: u64 = 2; let _x = requests.map(|(_, r)| r.id + STEPP);",
        "S0044 cannot find `STEPP` in this scope
         at |(_, r)| r.id + STEPP
         help: did you mean `STEP`?",
    );
    check(
        "fn double(x: u64) -> u64 { 2 * x } let _x = requests.map(|(_, r)| doubled(r.id));",
        "S0044 cannot find `doubled` in this scope
         at |(_, r)| doubled(r.id)
         help: did you mean `double`?",
    );
    check(
        "let _x = requests.map(|(_, r)| sorted);",
        "S0044 cannot find `sorted` in this scope
         at |(_, r)| sorted
         help: a closure can only use its parameters and the program's items; to read a stream, use `join` or `cross_singleton`",
    );
}

#[test]
fn a_variable_may_have_the_name_of_a_location_or_type_beside_it() {
    check("fn f(_: MemberId<leader>, n: u64) -> u64 { let (leader, u64) = (n, 1); leader + u64 }", "");
}

#[test]
fn types_and_variants() {
    check(
        "let _x = clients.input::<Requst>(\"more\").send(leader);",
        "S0045 unknown type `Requst`
         at Requst
         help: did you mean `Request`?",
    );
    check(
        "let _x: VecDeque<u64> = requests.map(|(_, r)| None);",
        "S0045 unknown type `VecDeque`
         at VecDeque<u64>
         help: add `use std::collections::VecDeque;` at the top",
    );
    check(
        "let _x = votes.map(|(m, _): (MemberId<member>, Vote)| m);",
        "S0045 unknown location `member`
         at |(m, _): (MemberId<member>, Vote)| m
         help: did you mean `members`?",
    );
    check(
        "enum Op { Get, Put(u64) } let _x = requests.map(|(_, r)| Op::Pot(r.id));",
        "S0046 `Op` has no variant `Pot`
         at |(_, r)| Op::Pot(r.id)
         help: did you mean `Put`?",
    );
    check(
        "struct Log { of: Entry }",
        "S0045 unknown type `Entry`
         at struct Log { of: Entry }
         help: declare it, or import it: `use ..;`",
    );
}

#[test]
fn everything_that_is_bound_is_there() {
    check(
        "use std::cmp::{Reverse, max as larger}; type Id = u64; struct Wrap(u64); struct Unit; const LIMIT: usize = 3;
         enum Op { Get, Put { key: u64 }, All(Vec<u64>) }
         impl Op { const LEAST: u64 = 1; fn key(&self) -> u64 { match self { Self::Put { key } => *key, _ => Self::LEAST } } }
         struct Table<K, const N: usize> { rows: [K; N] }
         impl<K: Copy, const N: usize> Table<K, N> { fn first(&self) -> Option<K> { self.rows.first().copied() } }
         fn fold<T, F: Fn(T) -> T>(x: T, f: F) -> T { fn inner() -> u64 { 1 } const ONE: u64 = 1; let _ = inner() + ONE; f(x) }
         let _x = requests.map(|(client, r)| {
             let Request { id, .. } = r;
             let [first, .., last] = [id, 2, 3];
             let mut seen = vec![first];
             for (at, one) in seen.clone().iter().enumerate() { if at > LIMIT { seen.push(*one); } }
             while let Some(top) = seen.pop() { if top == last { break; } }
             let twice = |n: Id| n * 2;
             let Some(key) = Some(id) else { return (client, 0, Reverse(0), Unit) };
             let wrapped @ Wrap(inner) = Wrap(larger(key, fold(id, twice)));
             let op = match id { 0 => Op::Get, key @ 1..=3 => Op::Put { key }, n if n > 9 => Op::All(vec![n]), _ => Op::Get };
             drop(wrapped);
             (client, op.key() + Op::LEAST + u64::MAX.min(inner), Reverse(1), Unit)
         });",
        "",
    );
    check("use std::cmp::*; let _x = requests.map(|(_, r)| min(r.id, anything));", "");
}

#[test]
fn an_associated_constant_is_not_a_missing_variant() {
    check("enum E { A } impl E { const B: E = E::A; } let _x = requests.map(|_| E::B);", "");
}

#[test]
fn a_name_has_one_spelling() {
    check(
        "let _x = requests.map(|pair| r#pair);",
        "S0044 cannot find `r#pair` in this scope
         at |pair| r#pair
         help: write `r#` in every use of a name, or in none",
    );
}

#[test]
fn type_arguments_may_be_omitted() {
    check("let _x: std::fmt::Result = requests.map(|_| Ok(()));", "");
    check("let _x: std::io::Result<u64> = requests.map(|(_, r)| Ok(r.id));", "");
    check("struct G<T = u64> { x: T } let _x: G = requests.map(|(_, r)| G { x: r.id });", "");
}

#[test]
fn names_that_generated_code_has() {
    check(
        "use serde_json::Value; let _x = requests.map(|(_, r)| r.id);",
        "S0045 crate `serde_json` is not a dependency
         at use serde_json::Value;
         help: declare it: `#[dependency(\"1.0\")] extern crate serde_json;`",
    );
    check(
        "struct Serialize { id: u64 } let _x = requests.map(|(_, r)| r.id);",
        "S0060 `Serialize` is a built-in type
         at struct Serialize { id: u64 }
         help: choose another name",
    );
    check(
        "process messages; let _x = requests.map(|(_, r)| r.id).send(messages);",
        "S0060 `messages` is the name of a crate in generated code
         at messages
         help: rename the location",
    );
    check("enum Kind { A, B } use Kind::*; use std::{cmp::Reverse, time::Duration}; let _x = requests.map(|_| A);", "");
}

#[test]
fn programs_and_files() {
    let check = |connector: &str, expect: &str| {
        check(&format!("let _x = leader.read_from::<Request>({connector});"), expect);
    };
    check("csv(\"a.csv\").separator(';').decimal_comma()", "");
    check("program(\"zcat a.gz\").cpu(2).memory_mib(512)", "");
    check(
        "program(\"cat a.png\").cpu(2).bytes()",
        "S0006 a program with `.bytes()` writes `Vec<u8>` or `String`, not `Request`
         at program(\"cat a.png\").cpu(2).bytes()
         help: remove `.bytes()` to use JSON, or convert the bytes to `Request` afterwards",
    );
    check(
        "csv(\"a.csv\").seperator(';')",
        "S0006 `csv(..)` has no option `seperator`
         at csv(\"a.csv\").seperator(';')
         help: did you mean `separator`?",
    );
    check(
        "csv(\"a.csv\").separator(\";\")",
        "S0006 invalid argument for `separator`
         at csv(\"a.csv\").separator(\";\")
         help: write it as `.separator(';')`",
    );
    for wish in ["0", "-1"] {
        check(
            &format!("program(\"zcat a.gz\").memory_mib({wish})"),
            &format!(
                "S0006 invalid argument for `memory_mib`
         at program(\"zcat a.gz\").memory_mib({wish})
         help: write it as `.memory_mib(512)`"
            ),
        );
    }
    check(
        "json_lines()",
        "S0006 `json_lines(..)` needs a file
         at json_lines()
         help: write it as `json_lines(\"orders.jsonl\")`",
    );
    check(
        "program(\" \")",
        "S0006 `program(..)` needs a command
         at program(\" \")
         help: write it as `program(\"python3 classify.py\")`",
    );
    let raw = "let _x = requests.map(|(_, r)| program(\"cat\").bytes().call::<Vec<u8>>(&vec![r.id as u8]));";
    super::check(raw, "");
    super::check(
        &raw.replace("Vec<u8>", "u64"),
        "S0006 a program with `.bytes()` writes `Vec<u8>` or `String`, not `u64`
         at |(_, r)| program(\"cat\").bytes().call::<u64>(&vec![r.id as u8])
         help: remove `.bytes()` to use JSON, or convert the bytes to `u64` afterwards",
    );
}
