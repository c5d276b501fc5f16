//! Program and plan as one page for a browser: the page's frame, style and script, with the data inside.
//!
//! The page is a single file without any reference to another: it opens from disk.

mod graph;
mod steps;

use super::place::{Place, located};
use crate::report::Report;
use graph::Graph;
use serde::Serialize;
use steps::Step;
use suki_driver::front::Point;
use suki_driver::{CheckedPlan, CostedProgram};
use suki_ir::compare::twins;
use suki_ir::view::in_short;
use suki_ir::{Sources, Span};
use suki_rewrites::Rule;
use suki_rewrites::rules::rules;

/// Characters of a source line.
const LINE_CHARACTERS_MAX: usize = 160;

const FRAME: &str = include_str!("page.html");
const STYLE: &str = include_str!("style.css");
/// In one scope, in this order.
const SCRIPT: [&str; 6] = [
    include_str!("script/figures.js"),
    include_str!("script/graph.js"),
    include_str!("script/operator.js"),
    include_str!("script/steps.js"),
    include_str!("script/front.js"),
    include_str!("script/start.js"),
];
/// What all of them use.
const SCRIPT_HEAD: &str = "\
const byId = (id) => document.getElementById(id), data = JSON.parse(byId(\"data\").textContent);
const rules = new Map(data.rules.map((rule) => [rule.name, rule]));
";

/// What the script draws.
#[derive(Serialize)]
struct Data<'a> {
    report: &'a Report,
    /// What other budgets bring, by machines.
    front: &'a [Point],
    /// The diagram of machines as SVG.
    machines: String,
    sides: [Graph; 2],
    /// The source line of each operator of the program, as `FILE:LINE` and its text.
    lines: Vec<Option<[String; 2]>>,
    /// How program became plan.
    steps: Vec<Step>,
    /// The rules that the steps speak of.
    rules: Vec<&'static Rule>,
}

fn source_line(sources: &Sources, span: Span) -> Option<[String; 2]> {
    let (file, range) = located(sources, span)?;
    let line = Place::of(&file.text, range.start).line;
    Some([format!("{}:{line}", file.name), in_short(file.text.lines().nth(line - 1)?.trim(), LINE_CHARACTERS_MAX)])
}

/// The whole page. `sources` has the files of the program, unless it is written in Rust.
pub fn page(planned: &CheckedPlan, report: &Report, front: &[Point], sources: Option<&Sources>) -> String {
    let (source, plan) = (CostedProgram::source(planned), CostedProgram::plan(planned));
    let twins = twins(planned.source(), planned.program());
    let steps = steps::steps(planned, &twins);
    let used = |rule: &&Rule| steps.iter().any(|step| step.rule == rule.name);
    let data = Data {
        report,
        front,
        machines: super::machines::svg(planned),
        sides: [
            Graph::of("program", &source, &twins.forth, |_| None),
            Graph::of("plan", &plan, &twins.back, |id| planned.certificate().placements.get(id.index())),
        ],
        lines: planned.source().operators.iter().map(|it| source_line(sources?, it.span)).collect(),
        rules: rules().iter().filter(used).collect(),
        steps,
    };
    // Maps have string keys and floats are finite or null, so there is nothing to fail.
    let json = serde_json::to_string(&data).unwrap_or_default();
    // No text within the data may end the script that it stands in.
    let json = json.replace('<', "\\u003c");
    let title = report.program.replace('&', "&amp;").replace('<', "&lt;");
    let script = format!("\"use strict\";\n(() => {{\n{SCRIPT_HEAD}{}}})();", SCRIPT.concat());
    FRAME
        .replace("{{title}}", &title)
        .replace("{{style}}", STYLE)
        .replace("{{script}}", &script)
        .replace("{{data}}", &json)
}
