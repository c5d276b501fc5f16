//! Compares the meaning of names and constants in both front ends with the same code, compiled as plain Rust functions.
//!
//! Parameters, items and local variables of a case take their names from one small set. Each test compiles all its cases as one crate.

mod grammar;

use crate::build::Build;
use crate::compiled::checked;
use crate::random::Random;
use grammar::{ITEMS, Kind, NUMBERS, Scope, constant, expression};
use std::collections::BTreeMap;

/// The elements with which closures are called.
const INPUTS: &str = "[0u64, 1, 2, 3, 5, 14]";
/// The operators of a program that only its declarations distinguish.
const ECHO: &str = r#"process server; clients.output("out", clients.input::<u64>("n").send(server));"#;

/// A generated program, and the module that checks it or the reason why there is none.
struct Case {
    text: String,
    module: Result<String, String>,
}

/// Runs the cases of `count` seeds from `SUKI_FIRST_SEED` on. `SUKI_PROGRAMS` replaces `count`.
fn check(count: u64, head: &str, generate: fn(&mut Random) -> Case) {
    let (count, first) = crate::count_and_first_seed(count);
    let seeds = (first as usize..).take(count as usize);
    let cases: BTreeMap<usize, Case> = seeds.map(|seed| (seed, generate(&mut Random::new(seed as u64)))).collect();
    let (build, mut failures) = (Build::new(), BTreeMap::new());
    for (seed, case) in &cases {
        match &case.module {
            Ok(module) => build.write(&format!("case{seed}/mod.rs"), module),
            Err(why) => drop(failures.insert(*seed, why.clone())),
        }
    }
    let open = |failures: &BTreeMap<usize, String>| -> Vec<usize> {
        cases.keys().copied().filter(|seed| !failures.contains_key(seed)).collect()
    };
    failures.extend(build.compile("names", head, open(&failures)));
    for seed in open(&failures) {
        failures.extend(build.run_with(seed, &[]).err().map(|why| (seed, why)));
    }
    let report: String =
        failures.iter().map(|(seed, why)| format!("\nseed {seed}: {why}\n{}\n", cases[seed].text)).collect();
    assert!(failures.is_empty(), "{} of {} cases fail:{report}", failures.len(), cases.len());
}

/// Returns the names that every case declares at its top level.
fn globals() -> Scope {
    let functions = ["k", "w", "double"].map(|name| (name, Kind::Function));
    [functions.as_slice(), &[("K", Kind::Constant), ("LIMIT", Kind::Constant)]].concat()
}

/// Declares the [`globals`]. They have other values for another `offset`.
fn global_items(offset: u64) -> String {
    format!(
        "{ITEMS}\nconst K: u64 = 1 + {offset};\nconst LIMIT: u64 = 4 + {offset};\nfn k(n: u64) -> u64 {{ n + 30 + {offset} }}\n\
         fn w(n: u64) -> u64 {{ n + 50 + {offset} }}\nfn double(n: u64) -> u64 {{ 2 * n + {offset} }}\n"
    )
}

/// Generates a flow that is used twice, once through another flow whose parameters have the same names in another order.
fn ir_flow(random: &mut Random) -> Case {
    let items = *random.pick(&[
        "",
        "const LIMIT: u64 = K + 1;",
        "const LIMIT: u64 = OWN + 1; const OWN: u64 = K;",
        "const LIMIT: u64 = K + LIMIT_2; const LIMIT_2: u64 = 1;",
        "fn double(n: u64) -> u64 { let k = n + K; k }",
    ]);
    let scope = [globals(), vec![("k", Kind::Number), ("n", Kind::Number)]].concat();
    let body = expression(random, &scope, &[], 3);
    let mut arguments = || {
        let number = *random.pick(&["3", "K", "LIMIT + 1", "(double(2))"]);
        let function = *random.pick(&["double", "k", "|n: u64| double(n) + LIMIT", "|w: u64| k(w) + K"]);
        [number, function, *random.pick(&["2", "5", "LIMIT", "K + 2"])]
    };
    let uses = [arguments(), arguments()];
    let ([first, [number, function, constant]], globals) = (uses, global_items(0));
    let flows = format!(
        "flow inner(x, k, w, K) {{ {items} x.map(|(client, n)| (client, {body})) }}\n\
         flow outer(x, K, k, w) {{ x.inner(K, k, w) }}\n\
         let first = numbers.inner({});\nlet second = numbers.outer({number}, {function}, {constant});",
        first.join(", ")
    );
    let text = format!(
        "{globals}process server; external clients;\nlet numbers = clients.input::<u64>(\"n\").send(server);\n{flows}\n\
         clients.output(\"first\", first); clients.output(\"second\", second);"
    );
    let module = checked(&text).map(|program| {
        let mut expanded: String = program.items.iter().map(|item| item.text.as_str()).collect();
        let (mut plain, mut main) = (String::new(), String::new());
        for (name, [number, function, constant]) in ["first", "second"].into_iter().zip(uses) {
            let operator = program.operators.iter().find(|operator| operator.name.as_deref() == Some(name));
            let closure = operator.expect("the stream has its name").op.closures()[0].text();
            expanded += &format!("pub const {name}: fn(((), u64)) -> ((), u64) = {closure};\n");
            plain += &format!(
                "const K_{name}: u64 = {constant};\n\
                 fn {name}(k: u64, w: fn(u64) -> u64, n: u64) -> u64 {{ const K: u64 = K_{name}; {items} {body} }}\n"
            );
            main += &format!(
                "assert_eq!({INPUTS}.map(|n| expanded::{name}(((), n)).1), {INPUTS}.map(|n| {name}({number}, {function}, n)));\n"
            );
        }
        format!("{globals}{plain}mod expanded {{ {expanded} }}\npub fn main() {{ {main} }}")
    });
    Case { text: flows, module }
}

/// Generates a constant that is the size of a cluster.
fn ir_constant(random: &mut Random) -> Case {
    let ty = *random.pick(&["i64", "f32", "f64"]);
    let text = format!("{NUMBERS} const SIZE: usize = {} as i64 as usize % 9973 + 1;", constant(random, ty, 3));
    let module = checked(&format!("{text} cluster members[SIZE]; external clients; {ECHO}")).map(|program| {
        let members = program.members(program.location_named("members").expect("it is declared"));
        let analyzed = suki_ir::check::Vocabulary::of(&program).constants.get("SIZE").copied();
        format!("{text} pub fn main() {{ assert_eq!(({members}, {analyzed:?}), (SIZE, Some(SIZE as u64))); }}")
    });
    Case { text, module }
}

#[test]
#[ignore = "slow: compiles the cases"]
fn ir_flows_and_constants_mean_what_rustc_says() {
    check(400, "", |random| if random.below(4) == 0 { ir_constant(random) } else { ir_flow(random) });
}

/// Generates a flow function that two modules declare with the same text. Each is called with two arguments. Where the first one names
/// its imported data type `Rate`, the second one names the crate's type `Rate`.
///
/// The optimizer identifies closures by their text, so operators with different results must have different texts.
fn rust_flow(random: &mut Random) -> Case {
    let prelude = *random.pick(&["", "", "let k = k + 1;", "fn double(n: u64) -> u64 { n + K }"]);
    let scope = [globals(), vec![("k", Kind::Number), ("n", Kind::Number)]].concat();
    let leaves = ["CONFIG.w", "LEASE.as_secs()", "7u64.scaled()", "offset!()", "hidden!()", "self::LIMIT"];
    let depth = random.below(3) as u32;
    let body = expression(random, &scope, &leaves, depth);
    let body = if random.below(4) == 0 { format!("Rate::of({body})") } else { body };
    let hidden = if body.contains("hidden") { "macro_rules! hidden { () => { k } }" } else { "" };
    let prelude = format!("{prelude} {hidden}");
    let text = format!(
        "#[suki::flow] pub fn flow(x: Numbers, k: u64) -> Numbers {{ {prelude} x.map(move |(client, n)| (client, {body})) }}"
    );
    let module = |name: &str, offset: u64| {
        let [text, body] =
            [&text, &body].map(|it| it.replace("Rate", if offset == 0 { "Rate" } else { "crate::Rate" }));
        format!(
            "mod {name} {{ use super::{{Duration, Numbers}}; use crate::rates::Rate;\n{}\
             const CONFIG: Both = Both {{ k: 0, w: {offset} }}; const LEASE: Duration = Duration::from_secs({offset});\n\
             trait Scaled {{ fn scaled(self) -> u64; }} impl Scaled for u64 {{ fn scaled(self) -> u64 {{ self * {offset} }} }}\n\
             macro_rules! offset {{ () => {{ {offset}u64 }} }}\n\
             {text}\npub fn plain(k: u64, n: u64) -> u64 {{ {prelude} {body} }} }}\n",
            global_items(offset)
        )
    };
    let module = format!(
        "{}{}const INPUTS: [u64; 6] = {INPUTS};\n{}",
        module("east", 0),
        module("west", 2),
        include_str!("harness/names.rs")
    );
    Case { text, module: Ok(module) }
}

#[test]
#[ignore = "slow: compiles the cases"]
fn rust_flows_mean_what_rustc_says() {
    let head = "#[suki::process] pub struct Server; #[suki::external] pub struct Clients;
        type Numbers = suki::Stream<(suki::ClientId, u64), Server>;
        pub struct Rate; impl Rate { pub fn of(n: u64) -> u64 { n / 2 } }
        mod rates { #[suki::data] pub struct Rate; impl Rate { pub fn of(n: u64) -> u64 { n / 3 } } }";
    check(60, head, rust_flow);
}
