//! Builds the pairs for the native back end.
//!
//! That back end connects compiled operators as a plan specifies. So one flow has each operator once for each type of its inputs, and the
//! programs of pairs are run as its plans.

use super::HARNESS;
use super::enumerate::Case;
use super::program::{FUNCTIONS, Stream, Text};
use crate::build::Build;
use std::collections::BTreeSet;

const HEAD: &str = "use suki::prelude::*;
use suki::lattice::Max;
use std::time::Duration;
#[suki::process] struct P;
#[suki::process] struct Q;
#[suki::cluster(2)] struct C;
#[suki::external] struct Clients;
#[suki::tick(P)] struct AtP;
#[suki::tick(P)] struct After;
#[suki::tick(Q)] struct AtQ;
#[suki::tick(C)] struct AtC;";

const MAIN: &str = "fn main() {
    let flow = suki::build(operators).unwrap_or_else(|problems| panic!(\"{problems}\"));
    let program = &suki_ir::parse(&std::fs::read_to_string(\"case.ir\").unwrap()).0;
    let built = suki::native::Executable::planned(\"case\", program, &flow.program, &flow.makes);
    let built = built.unwrap_or_else(|unbound| panic!(\"{unbound:#?}\"));
    let (channels, timers) = ([built.channels(), built.logs()].concat(), built.timers().to_vec());
    let node = &|place| built.node(place, suki_runtime::host::random);
    pairs::compare(&pairs::Subject { program, plan: built.plan(), node, channels, timers });
}";

/// Parts of `.ir` statements, and their forms in Rust. Only plans have helpers, so their operators run at the helper's location.
const SPELLINGS: [(&str, &str); 10] = [
    ("10ms", "Duration::from_millis(10)"),
    (".unique().until(", ".unique_until("),
    (").until(", ", "),
    ("at_h", "at_p"),
    ("at_g", "at_c"),
    ("(h, |x| x.clone())", "(p)"),
    ("(g, |x| x.clone())", "(c)"),
    (".exchange(p)", ""),
    (".replicate(h)", ""),
    (".gather(p)", ""),
];

/// Adds the operators of `stream` to `text`, unless it has them for the same inputs.
fn add(stream: &Stream, text: &mut Text, seen: &mut BTreeSet<String>) {
    stream.inputs.iter().for_each(|input| add(input, text, seen));
    let inputs = stream.inputs.iter().map(|it| (&it.description.element, it.description.shape));
    let sender = stream.inputs.first().filter(|input| input.description.at != stream.description.at);
    // Outside ticks, `enumerate` stands for a `scan`.
    let tick = stream.description.clock.filter(|_| stream.step.contains("enumerate")).is_some();
    if seen.insert(format!(
        "{} {tick} {:?} {:?}",
        stream.step,
        Vec::from_iter(inputs),
        sender.map(|it| it.description.at)
    )) {
        text.shared(stream);
    }
}

/// Compiles an executable that compares the native operators of `case.ir` with the interpreter.
pub fn build(cases: &[Case]) -> Build {
    let (mut text, mut seen) = (Text::default(), BTreeSet::new());
    cases.iter().flat_map(|case| case.replies.iter().flatten()).for_each(|it| add(it, &mut text, &mut seen));
    compile(&text)
}

/// Compiles an executable that can run the operators of `text`, for the types that they have there.
pub fn compile(text: &Text) -> Build {
    let statement = |line: &String| {
        let has_watermark = line.contains(").until(");
        let line = SPELLINGS.iter().fold(line.clone(), |line, (ir, rust)| line.replace(ir, rust));
        if has_watermark { line.replace(".join(", ".join_until(").replace(".quorum(", ".quorum_until(") } else { line }
    };
    let body = Vec::from_iter(text.statements.iter().map(statement)).join("\n");
    let flow = format!(
        "#[suki::flow]
         fn operators(p: P, q: Q, c: C, clients: Clients, at_p: AtP, after: After, at_q: AtQ, at_c: AtC) {{
             {body}
             clients.output(\"out\", clients.input::<u64>(\"echo\").send(p));
         }}"
    );
    let build = Build::new();
    build.write("main.rs", &[HEAD, HARNESS, &FUNCTIONS.replace("<c>", "<C>"), &flow, MAIN].join("\n"));
    build.compile_crate("batch", &["main.rs", "--cap-lints=allow"]);
    build
}
