//! No name of a program has a meaning in the generator's own code.
//!
//! The tests collect the identifiers of a generated workspace, give them to the program's streams, ports, types and variants, and
//! compile the result. `pairs` also runs such programs.

use crate::build::Build;
use crate::workspace;
use std::collections::BTreeSet;
use suki_codegen::{Files, Options, Source, Types};
use suki_ir::{Op, Program};

/// The features of generated crates. The tests only check types, which is enough to find a captured name that has another type.
const CHECK: [&str; 2] = ["--emit=metadata", "--cfg=feature=\"durable\""];

/// The names that no type of a program can have. The checks refuse the first four, and serde's derives need the primitive types.
const BUILT_IN: &str =
    "ClientId MemberId Serialize Deserialize bool char str u8 u16 u32 u64 u128 usize i8 i16 i32 i64 isize f32 f64";

/// Programs for the code that no pair of operators has: epochs, files, logs, members, barriers, locks and all clauses of workloads.
const PROGRAMS: [&str; 9] = [
    "tests/simulation/programs/feed.ir",
    "tests/golden/multipaxos.plan.ir",
    "tests/golden/lock_service.plan.ir",
    "tests/golden/two_pc.plan.ir",
    "tests/golden/store.plan.ir",
    "tests/simulation/soundness/certified/listing.ir",
    "examples/epochs/bfs.ir",
    "examples/epochs/nexmark.ir",
    "examples/ask/cart.ir",
];

/// The kind of item that is named after each identifier.
#[derive(Clone, Copy)]
pub enum Items {
    /// A unit struct hides a type, and turns a variable into a pattern.
    Structs,
    /// Variants are imported with a glob.
    Variants,
}

fn is_built_in(name: &str) -> bool {
    BUILT_IN.split(' ').any(|other| other == name)
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
    words.filter(|word| syn::parse_str::<syn::Ident>(word).is_ok() && !word.starts_with("__"))
}

/// Returns the identifiers in the generated Rust files, without those of the copied libraries.
pub fn identifiers(files: &Files) -> BTreeSet<String> {
    let is_generated = |path: &str| {
        let manifest = path.split_once("/src/").and_then(|(name, _)| files.get(&format!("{name}/Cargo.toml")));
        manifest.is_some_and(|text| text.contains("version = \"0.0.0\""))
    };
    let lines = files.iter().filter(|(path, _)| is_generated(path)).flat_map(|(_, text)| text.lines());
    let code = BTreeSet::from_iter(lines.map(str::trim).filter(|line| !line.starts_with("//")));
    code.into_iter().flat_map(words).map(String::from).collect()
}

/// Returns the text of `program` with new names and items, which change none of its results.
///
/// Every second stream is named after an identifier that the generator has derived from the stream before it, if there is one. The other
/// streams and the outputs take the remaining `identifiers` in turn, from `start` on.
pub fn disguised(program: &Program, identifiers: &BTreeSet<String>, items: Items, start: usize) -> String {
    let (text, mut program) = (program.to_string(), program.clone());
    let own = BTreeSet::from_iter(words(&text));
    let streams = BTreeSet::from_iter(program.operators.iter().filter_map(|operator| operator.name.clone()));
    let is_derived = |name: &str| name.split('_').any(|part| part.ends_with(|letter: char| letter.is_ascii_digit()));
    let fixed = Vec::from_iter(identifiers.iter().filter(|name| !is_derived(name) && !streams.contains(*name)));
    let places = program.locations.iter().map(|it| &it.name).chain(program.ticks.iter().map(|it| &it.name));
    let mut taken = BTreeSet::from_iter(places.chain(&streams).cloned());
    let in_turn = || fixed.iter().copied().cycle().skip(start % fixed.len()).take(fixed.len());
    let (mut names, mut ports, mut previous) = (in_turn(), in_turn(), None::<String>);
    for operator in &mut program.operators {
        if let Op::Output { port, .. } = &mut operator.op {
            *port =
                ports.next().filter(|it| !own.contains(&***it) && program.workload.is_none()).unwrap_or(port).clone();
        } else if let Some(name) = &mut operator.name {
            let derived = previous.take().and_then(|stem| {
                let part = format!("{stem}_");
                let all = Vec::from_iter(identifiers.iter().filter(|it| it.contains(&part)));
                all.get(start % all.len().max(1)).copied()
            });
            match derived.into_iter().chain(names.by_ref()).find(|it| taken.insert(it.to_string())) {
                Some(new) => name.clone_from(new),
                None => previous = Some(name.clone()),
            }
        }
    }
    let free = fixed.iter().map(|name| name.as_str()).filter(|name| !own.contains(name) && !is_built_in(name));
    let items = match items {
        Items::Structs => String::from_iter(free.map(|name| format!("struct {name};\n"))),
        Items::Variants => format!("enum Disguise {{ {} }}\nuse Disguise::*;\n", Vec::from_iter(free).join(", ")),
    };
    format!("{program}\n{items}")
}

/// Parses and checks a program.
pub fn checked(text: &str) -> Program {
    let reading = suki_ir::read("case.ir", text, &mut |_| Err("the tests have no files".into()));
    // Generated programs lose elements on purpose.
    let errors =
        Vec::from_iter(reading.diagnostics.iter().filter(|it| it.is_error() && !it.code.is_loss()).map(|it| {
            format!("{}: {}", it.message, text.get(it.span.start as usize..it.span.end as usize).unwrap_or_default())
        }));
    assert!(errors.is_empty(), "{errors:#?}");
    reading.program
}

/// Returns each kind of workspace for a program.
fn workspaces(text: &str, types: impl Fn(&Program) -> Types) -> Vec<Files> {
    let (program, source) = (checked(text), Source { name: "case.ir", text });
    let (types, options) = (types(&program), Options { source, library: false });
    let served = suki_codegen::served_with_load_driver(&program, &types, &options);
    let simulation = suki_codegen::simulation(&program, &types, source);
    let closures = (!program.has_scopes()).then(|| suki_codegen::closures(&program, &types, source));
    [served].into_iter().chain(simulation).chain(closures).collect()
}

fn all_identifiers(text: &str) -> BTreeSet<String> {
    workspaces(text, workspace::probed_types).iter().flat_map(identifiers).collect()
}

fn assert_compiles(text: &str, types: impl Fn(&Program) -> Types) {
    workspaces(text, types).iter().for_each(|files| workspace::compile(&Build::new(), files, &CHECK));
}

/// Each of `PROGRAMS` compiles with the names of its generated code.
mod examples {
    use super::{Items, PROGRAMS, all_identifiers, assert_compiles, checked, disguised};
    use crate::{read, with_large_stack, workspace};

    cases!(check: feed multipaxos lock_service two_pc store listing bfs nexmark cart);
    const _: () = assert!(NAMES.len() == PROGRAMS.len());

    fn check(name: &str) {
        let number = PROGRAMS.iter().position(|path| path.contains(&format!("/{name}."))).expect("it is listed");
        with_large_stack(move || {
            let (text, items) = (read(PROGRAMS[number]), [Items::Structs, Items::Variants][number % 2]);
            let text = disguised(&checked(&text), &all_identifiers(&text), items, number * 37);
            assert_compiles(&text, workspace::probed_types);
        });
    }
}

/// Returns a program in which each name is the type of a stream, and the name of that stream, of two ports and of a field.
fn program_of(names: &[&str]) -> String {
    let (mut text, mut clauses) = (String::from("process server_0; external clients_0;\n"), String::new());
    for name in names {
        text += &format!(
            "struct {name} {{ id: u64, {name}_: u64 }}
             let {name} = clients_0.input::<{name}>(\"{name}\").send(server_0).unique();
             clients_0.output(\"{name}!\", {name});\n"
        );
        clauses += &format!(
            "drive(\"{name}\", |i, _| {name} {{ id: i, {name}_: i }});
             answer(\"{name}\", \"{name}!\", |x_0, y_0| x_0.id == y_0.id);\n"
        );
    }
    format!("{text}workload {{ {clauses} }}")
}

/// Types and ports may have the names of generated code. Each test takes an equal share of those names.
mod types_and_ports {
    use super::{all_identifiers, assert_compiles, is_built_in, program_of};
    use crate::{with_large_stack, workspace};
    use suki_codegen::Types;

    cases!(check: share_0 share_1 share_2 share_3 share_4 share_5);

    fn check(name: &str) {
        let share = NAMES.iter().position(|other| *other == name).expect("it is listed");
        with_large_stack(move || {
            let names = all_identifiers(&program_of(&["Type_0"]));
            let free = names.iter().map(String::as_str).filter(|name| !name.contains('0') && !is_built_in(name));
            let mut names = Vec::from_iter(free.skip(share).step_by(NAMES.len()));
            assert_compiles(&program_of(&names), workspace::probed_types);
            // Inference leaves a `Result` without arguments to the probe.
            names.retain(|name| *name != "Result");
            let text = program_of(&names);
            assert_compiles(&text, |program| Types::inferred(program).expect("the program states its types"));
        });
    }
}

#[test]
#[ignore = "slow: compiles generated workspaces"]
fn ports_may_be_any_text() {
    let ports = [
        "orders/{id}",
        "}{",
        "a-b",
        "a_b",
        "a_b_2",
        "log",
        "connect",
        "call_connect",
        "*/ \\\" \\r\\n \\u{202e}",
        "名前",
        "号",
    ];
    let mut text = String::from("process p; external clients;\n");
    for port in ports {
        let echo = format!("clients.input::<u64>(\"{port}\").send(p).inspect(|x| format!(\"{{x:?}}\"))");
        text += &format!("clients.output(\"{port}\", {echo});\n");
    }
    assert_compiles(&text, workspace::probed_types);
}

#[test]
#[ignore = "slow: compiles generated workspaces"]
fn locations_may_have_the_names_of_crates_and_types() {
    let names = [
        "zähler",
        "zöhler",
        "r#type",
        "connectors",
        "suki_gateway",
        "deploy",
        "client",
        "client_location",
        "Vec",
        "Result",
        "a",
        "b",
        "a_b",
    ];
    let hops = String::from_iter(names.map(|name| format!(".send({name})")));
    let processes = String::from_iter(names.map(|name| format!("process {name}; ")));
    let text = format!(
        "{processes} external clients; fuse(a, b); clients.output(\"out\", clients.input::<u64>(\"in\"){hops});"
    );
    assert_compiles(&text, workspace::probed_types);
}

#[test]
#[ignore = "slow: compiles generated workspaces"]
fn closures_keep_their_meaning_in_a_function() {
    let text = "const LIMIT: u64 = 3; fn twice(x: u64) -> u64 { 2 * x }
        struct Odd { id: u64 } impl Odd { fn clone(&self) {} }
        enum Call { One }
        process p; external clients;
        workload { drive(\"in\", |i, _| { use Call::*; Odd { id: i + One as u64 } }); }
        let drop = clients.input::<Odd>(\"in\").send(p).map(|(client, odd)| (client, Odd { id: self::twice(odd.id) }));
        let ClientId = drop.map(|(_, odd)| odd);
        let odd = ClientId.filter(|odd| if odd.id > 1 { 1 } else { 2 } == odd.id);
        clients.output(\"a\", odd.map(|odd| { drop(odd); (ClientId::new(0), self::LIMIT) }));
        clients.output(\"b\", odd.map(|odd| (ClientId::new(0), odd)));
        clients.output(\"c\", odd.map(|_| {
            use Call::*;
            mod inner { fn one() -> u64 { 1 } pub fn two() -> u64 { 2 * self::one() } }
            (ClientId::new(inner::two()), One as u64)
        }));";
    assert_compiles(text, workspace::probed_types);
}

/// Snapshots are refused unless these numbers, which release 0.1.6 generates, stay the same.
#[test]
#[ignore = "slow: compiles a type probe"]
fn stored_fingerprints_do_not_depend_on_variables_or_paths() {
    let text = "struct Value { id: u64 } struct Ask { id: u64 } cluster c[2]; external clients;
        let first = clients.input::<Ask>(\"a\").broadcast(c).map(|(_, ask)| ask).broadcast(c);
        let second = first.map(|(_, ask)| Value { id: ask.id }).broadcast(c);
        let state = second.arrival_order().scan(|| (self_id(), 0u64), |seen, (_, value), out| { seen.1 += 1; out.push(value) });
        clients.output(\"b\", state.unique().map(|value| (ClientId::new(0), value)));";
    let files = &workspaces(text, workspace::probed_types)[0];
    assert!(files["c/src/lib.rs"].contains("parts.form(13301460840970255163)"));
    assert!(files["manifest.json"].contains("\"forms\": \"82fe2e544fda0d95\""));
}
