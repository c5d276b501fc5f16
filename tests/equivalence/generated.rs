//! Builds `.ir` programs with the code generator.
//!
//! The crates of each generated workspace become modules. Only their paths change, and all programs share one copy of each
//! type, so that the codecs and tables for it are compiled once.

use crate::build::Build;
use crate::campaign::{Trial, advance, compile};
use crate::generator::Case;
use crate::planning::Planned;
use quote::ToTokens;
use std::collections::BTreeSet;
use suki_codegen::{Source, TypeProbe, Types, type_probe};
use suki_ir::Program;

const VERSIONS: [&str; 3] = ["source", "plan", "larger"];
/// The copies of libraries in a workspace.
const EMBEDDED: [&str; 5] = ["runtime", "runtime/base", "runtime/client", "simulator", "connectors"];
/// Separates the output of the type probes of a program.
const SEPARATOR: &str = "====";

/// Generates and compiles the sources and plans of `trials`.
pub fn build(trials: &mut [Trial]) -> Build {
    let (probes, mut head) = (Build::new(), String::new());
    let mut all = std::collections::BTreeMap::new();
    advance(trials, |number, trial| {
        let versions = trial.planned().itinerary(&trial.case)?;
        let own = Vec::from_iter(versions.iter().map(|(program, _)| type_probe(program)));
        for (name, probe) in VERSIONS.iter().zip(&own) {
            let (shared, own) = probe.text.split_once("\nmod program {").expect("a probe has this module");
            probes.write(&format!("case{number}/{name}.rs"), &format!("pub mod program {{{own}"));
            head = shared.into();
        }
        let names = &VERSIONS[..versions.len()];
        let calls = names.join(&format!("::program::__main(); println!({SEPARATOR:?}); "));
        let main = format!("mod {}; pub fn main() {{ {calls}::program::__main(); }}", names.join("; mod "));
        probes.write(&format!("case{number}/mod.rs"), &main);
        all.insert(number, (versions, own));
        Ok(())
    });
    compile(trials, &probes, TypeProbe::CRATE_NAME, &head);
    let (build, mut shared) = (Build::new(), BTreeSet::new());
    advance(trials, |number, trial| {
        let (versions, own) = &all[&number];
        let types = types(trial.planned(), versions, own, &probes.run(number, &trial.case)?)?;
        for ((name, version), types) in VERSIONS.iter().zip(versions).zip(types) {
            write_workspace(&build, &format!("case{number}/{name}"), &trial.case, version, types, &mut shared);
        }
        let [modules, subjects] = ["; mod ", "::subject(), "].map(|between| VERSIONS[..versions.len()].join(between));
        let main = format!("mod {modules}; pub fn main() {{ harness::compare(vec![{subjects}::subject()]) }}");
        build.write(&format!("case{number}/mod.rs"), &main);
        Ok(())
    });
    let imports =
        "use serde::{Deserialize, Serialize}; use std::collections::*; use suki_runtime::{ClientId, UniqueIds};";
    compile(trials, &build, "batch", &format!("mod types {{ {imports} {} }}", String::from_iter(shared)));
    build
}

/// Reads the output of all probes, and checks that the plan changes no type.
fn types(
    planned: &Planned,
    versions: &[(Program, String)],
    probes: &[TypeProbe],
    printed: &str,
) -> Result<Vec<Types>, String> {
    let outputs = probes.iter().zip(versions).zip(printed.split(SEPARATOR));
    let types = outputs.map(|((probe, (program, _)), printed)| probe.read(program, printed));
    let types: Vec<Types> =
        types.collect::<Result<_, _>>().map_err(|errors| format!("untyped: {}", errors[0].message))?;
    match planned.equated.iter().find_map(|(id, original)| types[1].difference(*id, &types[0], *original)) {
        Some([planned, written]) => Err(format!("types differ: `{written}` becomes `{planned}`")),
        None => Ok(types),
    }
}

/// Writes a simulation workspace as a module with a function `subject`.
fn write_workspace(
    build: &Build,
    directory: &str,
    case: &Case,
    (program, text): &(Program, String),
    probed: Types,
    shared: &mut BTreeSet<String>,
) {
    let types = Types::inferred(program).unwrap_or(probed);
    let files = suki_codegen::simulation(program, &types, Source { name: "case.ir", text }).expect("it has results");
    let crates = files.keys().filter_map(|path| path.strip_suffix("/src/lib.rs"));
    let crates = Vec::from_iter(crates.filter(|name| !EMBEDDED.contains(name)));
    let module = format!("crate::{}", directory.replace('/', "::"));
    for (path, text) in &files {
        let Some((name, file)) = path.split_once("/src/").filter(|(name, _)| crates.contains(name)) else { continue };
        let mut text = match (name, file) {
            ("messages", _) => share_types(text, shared),
            ("simulated", "lib.rs") => return_program(text),
            _ => text.clone(),
        };
        for (name, before) in crates.iter().flat_map(|name| " (<[&".chars().map(move |before| (name, before))) {
            text = text.replace(&format!("{before}::{name}::"), &format!("{before}{module}::{name}::"));
        }
        if !case.has("unsaved") {
            text = text.replace("#[cfg(feature = \"durable\")]", "");
        }
        let file = file.replace("lib.rs", "mod.rs");
        build.write(&format!("{directory}/{name}/{file}"), &format!("{text}\nuse {module}::{{closures, messages}};"));
    }
    let writes = if case.has("two-inputs") { "\"writes\" => client::ClientInput::Writes(row)," } else { "" };
    let send = format!(
        "let row = suki_runtime::wire::decode(bytes).unwrap();
         let request = match port {{ {writes} _ => client::ClientInput::Requests(row) }};
         suki_runtime::client::program::Program::send(&client::Clients, id, &request, out)"
    );
    let text = format!(
        "mod {};
         pub fn subject() -> harness::Subject {{
             harness::Subject {{ program: simulated::main(), send: Box::new(|port, id, bytes, out| {{ {} }}) }}
         }}",
        crates.join("; mod "),
        if case.has("epoch") { "" } else { &send },
    );
    build.write(&format!("{directory}/mod.rs"), &text);
}

/// Moves the structs and enums of a `messages` crate to `shared`, with their codecs.
fn share_types(text: &str, shared: &mut BTreeSet<String>) -> String {
    let items = syn::parse_file(text).expect("generated code is Rust").items;
    let moved = items.iter().map(|item| match item {
        syn::Item::Struct(syn::ItemStruct { ident, .. }) | syn::Item::Enum(syn::ItemEnum { ident, .. }) => {
            shared.insert(item.to_token_stream().to_string());
            format!("pub use crate::types::{ident};\n")
        }
        syn::Item::Macro(call) if call.mac.path.segments.last().is_some_and(|it| it.ident == "inlined_codec") => {
            shared.insert(item.to_token_stream().to_string());
            String::new()
        }
        _ => format!("{}\n", item.to_token_stream()),
    });
    moved.collect()
}

/// Makes the `main` of a simulation return its program instead of running it.
fn return_program(text: &str) -> String {
    let (head, _) = text.rsplit_once("fn main(").expect("only the calls of the simulator follow");
    format!("{head}fn main() -> SimulatedProgram {{ program() }}")
}
