//! Compiles cases of the closure tier as programs of the `suki` crate, to get the text that it shows to the optimizer.

use crate::case::{Case, declared};
use crate::compiled::Scratch;
use crate::rustc::compile;
use std::collections::BTreeMap;
use std::process::Command;
use suki_ir::Op;

/// The types that are sent or are part of a state.
const DATA: [&str; 8] = ["Req", "Op", "Id", "Label", "Slot", "Point", "State", "Inner"];
/// Ends the text of each program.
const END: &str = "\n====\n";

/// Returns the cases with their lowered texts.
pub fn lowered(mut cases: Vec<Case>) -> Vec<Case> {
    let modules: BTreeMap<u64, String> = cases.iter().map(|case| (case.seed, module(case))).collect();
    let calls: String =
        cases.iter().map(|case| format!("show(suki::build(cases::case{}::service));\n", case.seed)).collect();
    let head = format!(
        "fn show(flow: Result<suki::Flow, suki::Problems>) {{\n\
         print!(\"{{}}{{}}\", flow.map_or_else(|problems| problems.to_string(), |flow| flow.program.to_string()), {END:?}) }}\n\
         fn main() {{ {calls} }}\n"
    );
    let flags = crate::artifacts::link_flags(&[]);
    let scratch = Scratch::new();
    let errors = compile(&head, &modules, &flags, &scratch.0);
    let invalid: Vec<_> = errors.iter().map(|(seed, error)| format!("{error}\n{}", modules[seed])).collect();
    assert!(invalid.is_empty(), "{}", invalid.join("\n"));
    let ended = Command::new(scratch.0.join("batch")).output().expect("it has been built");
    assert!(ended.status.success(), "{ended:?}");
    for (case, text) in cases.iter_mut().zip(String::from_utf8_lossy(&ended.stdout).split(END)) {
        case.lowered = Some(text.to_string());
    }
    cases
}

fn module(case: &Case) -> String {
    let program = suki_ir::parse(&case.statements).0;
    let scan = program.operators.iter().find(|operator| matches!(operator.op, Op::Scan { .. }));
    let closures: Vec<&str> =
        scan.expect("the case has a scan").op.closures().iter().map(|closure| closure.text()).collect();
    let item = |item: String| match declared(&item) {
        Some(("struct" | "enum", name)) if DATA.contains(&name) => format!("#[suki::data] {item}\n"),
        _ => item + "\n",
    };
    format!(
        "pub mod case{} {{\nuse suki::prelude::*;\n{}\
         #[suki::process] pub struct Server;\n#[suki::external] pub struct Clients;\n\
         #[suki::flow] pub fn service(server: Server, clients: Clients) {{\n\
         let requests = clients.input::<Req>(\"requests\").send(server);\n\
         let replies = requests.arrival_order().scan({});\n\
         clients.output(\"replies\", replies);\nclients.observe(\"replies\", suki::View::Bag);\n}}\n}}\n",
        case.seed,
        case.all_items().into_iter().map(item).collect::<String>(),
        closures.join(", ")
    )
}
