//! Builds programs as Rust functions with `#[suki::flow]`, and plans the text that the `suki` crate lowers them to.

use crate::build::Build;
use crate::campaign::{Trial, advance, compile};
use crate::generator::Case;
use std::collections::BTreeSet;
use suki_codegen::{Source, compiled_annex};

const HEAD: &str = "use suki::prelude::*;
    fn row(bytes: &[u8]) -> Box<dyn std::any::Any> { Box::new(suki_runtime::wire::decode::<Row>(bytes).unwrap()) }";
/// Expressions of `.ir` programs, and their forms in Rust.
const SPELLINGS: [(&str, &str); 6] = [
    ("MemberId<c", "MemberId<C"),
    ("(200ms)", "(Duration::from_millis(200))"),
    ("json_lines(", "suki::json_lines("),
    (", bag);", ", View::Bag);"),
    (", sequence);", ", View::Sequence);"),
    (", lattice);", ", View::Lattice);"),
];

/// Compiles and plans `trials`.
pub fn build(trials: &mut [Trial]) -> Build {
    let (build, mut items) = (Build::new(), BTreeSet::new());
    advance(trials, |number, trial| {
        build.write(&format!("case{number}/mod.rs"), &module(&trial.case));
        let is_type =
            |item: &str| ["struct", "enum", "#[derive", "#[serde"].iter().any(|start| item.starts_with(start));
        items.extend(
            trial.case.items.iter().map(|it| if is_type(it) { format!("#[suki::data] {it}") } else { it.clone() }),
        );
        Ok(())
    });
    compile(trials, &build, "batch", &format!("{HEAD}{}", String::from_iter(items)));
    advance(trials, |number, trial| {
        trial.plan(build.run(number, &trial.case)?)?;
        let versions = trial.planned.as_ref().map(|planned| planned.itinerary(&trial.case)).transpose()?;
        for (version, (plan, text)) in versions.iter().flatten().enumerate() {
            let annex = compiled_annex(plan, Source { name: "case.ir", text });
            build.write(&format!("{number}.{version}.plan"), &annex.appended_to(text));
        }
        Ok(())
    });
    build
}

fn module(case: &Case) -> String {
    let (mut markers, mut parameters, mut body) = (Vec::new(), Vec::new(), Vec::new());
    for line in &case.lines {
        if let Some((name, attribute)) = declaration(line) {
            markers.push(format!("#[suki::{attribute}] struct {};\n", marker(name)));
            parameters.push(format!("{name}: {}", marker(name)));
        } else {
            body.push(statement(line));
        }
    }
    let (markers, parameters, body) = (markers.concat(), parameters.join(", "), body.join("\n"));
    format!(
        "use crate::*;\nuse suki::{{colocate, separate}};\n{markers}#[suki::flow]\nfn case({parameters}) {{\n{body}\n}}\n\
         pub fn main() {{ harness::compare_native(suki::build(case), row) }}"
    )
}

fn marker(name: &str) -> String {
    name[..1].to_uppercase() + &name[1..]
}

/// Returns the name and the Rust attribute of a location, tick or epoch.
fn declaration(line: &str) -> Option<(&str, String)> {
    let (attributes, words): (Vec<_>, Vec<_>) =
        line.trim_end_matches(';').split(' ').partition(|it| it.starts_with("#["));
    Some(match words[..] {
        [kind @ ("process" | "external"), name] => (name, kind.into()),
        ["tick", name, "at", at] => (name, format!("tick({})", marker(at))),
        ["epoch", name, "at", at, kind] => (name, format!("epoch({}, {kind})", marker(at.trim_end_matches(':')))),
        ["cluster", sized] => {
            let (name, size) = sized.trim_end_matches(']').split_once('[')?;
            let options = attributes.concat().replace("#[", ", ").replace('(', " = ").replace([')', ']'], "");
            (name, format!("cluster({size}{options})"))
        }
        _ => return None,
    })
}

fn statement(line: &str) -> String {
    let clause = line.strip_prefix("workload { ").and_then(|rest| rest.strip_suffix(" }"));
    let line = clause.map_or_else(|| line.to_string(), |clause| format!("clients.{clause}"));
    let mut line = SPELLINGS.iter().fold(line, |line, (ir, rust)| line.replace(ir, rust));
    if let Some((binding, value)) = line.split_once(" = ")
        && let Some((name, element)) = binding.split_once(": ")
    {
        line = format!("{name}: Stream<{element}, _> = {value}");
    }
    if line.contains(").until(") {
        line = line.replace("().until(", "_until(").replace(").until(", ", ");
        line = line.replace(".join(", ".join_until(").replace(".quorum(", ".quorum_until(");
    }
    // Fragments lose elements on purpose.
    if ["let ", "#[", "clients.output("].iter().any(|start| line.starts_with(start)) {
        let accepted = suki_ir::Code::LOSSES.map(|code| format!("#[accept({})] ", code.as_str()));
        line.insert_str(0, &accepted.concat());
    }
    line
}
