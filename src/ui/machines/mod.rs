//! The program and its plan as machines: a box for each kind with its number and load, and arrows with the messages for
//! each request.

mod arrows;
mod layout;

use super::chart::escaped;
use super::number::{count, cpu, per_s, percent};
use crate::report::MachineGroup;
use arrows::Arrow;
use layout::{HEIGHT_PX, MARGIN_PX, Point, WIDTH_PX};
use std::fmt::Write;
use suki_cost_model::Isolation;
use suki_driver::machines::{MachineKind, Machines, Messages};
use suki_driver::{CheckedPlan, CostedProgram};

const STYLE: &str = "\
text{font:13px system-ui,-apple-system,Segoe UI,Helvetica,Arial,sans-serif;fill:#1c2430}\
.title{font-size:16px;font-weight:600}.name{font-weight:600}.what{font-size:12px;fill:#5b6675}\
.box{fill:#fff;stroke:#b8c1cd}.new{stroke:#1f5fbf;stroke-width:1.8}.bar{fill:#e6eaf0}.load{fill:#5c93e6}.hot{fill:#e0702f}\
.line{fill:none;stroke:#7d8a9b;stroke-width:1.5}.seldom{stroke-dasharray:3 4;opacity:.6}\
.count{font-weight:600;text-anchor:middle;paint-order:stroke;stroke:#fff;stroke-width:5px}\
@media(prefers-color-scheme:dark){svg{background:#12161c}text{fill:#dbe2ea}.what{fill:#9aa6b5}.box{fill:#1e2530;stroke:#3d4959}\
.new{stroke:#7fb0ff}.bar{fill:#2c3542}.line{stroke:#8c9aac}.count{stroke:#12161c}}";

/// Height of a title.
const TITLE_PX: f64 = 34.0;
/// The height of a line that lists the processes of a machine.
const LINE_PX: f64 = 18.0;
/// The mean width of a character in such a line.
const CHARACTER_PX: f64 = 7.0;
/// Messages for each request below which there is no arrow: elections, heartbeats.
const SELDOM: f64 = 0.02;
/// Load from which on a bar is that of the bottleneck.
const HOT: f64 = 0.995;

/// Both, one below the other, as SVG.
pub fn svg(plan: &CheckedPlan) -> String {
    let sides = [("as written", CostedProgram::source(plan)), ("planned", CostedProgram::plan(plan))];
    let (mut width, mut height, mut body) = (0.0_f64, 0.0, String::new());
    let target = &plan.options().target;
    for (name, costed) in &sides {
        let machines = Machines::of(costed).without_rare(SELDOM);
        let boxes = layout::boxes(&machines);
        let arrows = arrows::route(&boxes, &machines.messages);
        let rate = per_s(Some(costed.estimate.throughput_per_s).filter(|rate| rate.is_finite()));
        let title =
            format!("{name}: {rate} on {}, predicted", count(costed.estimate.machines as usize, "machine", "machines"));
        let _ = writeln!(body, "<g transform=\"translate(0 {height:.0})\">");
        let _ = writeln!(body, "<text class=\"title\" x=\"16\" y=\"26\">{title}</text>");
        let (groups, mut top) = (MachineGroup::all(costed, target), TITLE_PX);
        for group in &groups {
            let line = format!("{}: {group}", count(group.machines as usize, "machine", "machines"));
            let _ = writeln!(body, "<text x=\"16\" y=\"{:.0}\">{}</text>", top + 12.0, escaped(&line));
            (top, width) = (top + LINE_PX, width.max(2.0 * MARGIN_PX + CHARACTER_PX * line.len() as f64));
        }
        let _ = writeln!(body, "<g transform=\"translate(0 {top:.0})\">");
        for (kind, middle) in machines.kinds.iter().zip(&boxes) {
            let role = costed.estimate.roles.iter().find(|role| role.name == kind.name).filter(|_| !groups.is_empty());
            machine(&mut body, kind, role.map(|role| u64::from(role.members) * u64::from(role.parts)), *middle);
        }
        connections(&mut body, &arrows, &machines.messages);
        body.push_str("</g>\n</g>\n");
        let corners = boxes.iter().map(|(x, y)| (x + WIDTH_PX / 2.0, y + HEIGHT_PX / 2.0));
        let extremes = corners.chain(arrows.iter().map(|arrow| arrow.at(0.5)));
        let (right, bottom) = extremes.fold((0.0, 0.0), |(right, bottom), (x, y)| (x.max(right), y.max(bottom)));
        width = width.max(right + MARGIN_PX);
        height += bottom + MARGIN_PX + top;
    }
    let (width, legend) = (width.max(430.0), "numbers: messages per request (rare ones omitted); bars: load");
    let _ = writeln!(body, "<text class=\"what\" x=\"16\" y=\"{:.0}\">{legend}</text>", height + 10.0);
    if target.isolation == Isolation::Machine {
        height += LINE_PX;
        let machine = format!("a machine of {} has {}", escaped(&target.name), cpu(&target.machine));
        let _ = writeln!(body, "<text class=\"what\" x=\"16\" y=\"{:.0}\">{machine}</text>", height + 10.0);
    }
    height += 24.0;
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width:.0} {height:.0}\" width=\"{width:.0}\" \
         height=\"{height:.0}\">\n<style>{STYLE}</style>\n<defs><marker id=\"tip\" viewBox=\"0 0 8 8\" refX=\"7\" refY=\"4\" \
         markerUnits=\"userSpaceOnUse\" markerWidth=\"9\" markerHeight=\"9\" orient=\"auto\"><path d=\"M0 0L8 4L0 8z\" \
         fill=\"#7d8a9b\"/></marker></defs>\n{body}</svg>\n"
    )
}

/// Draws a box with a name and a load. It shows the number of machines, or that of the `processes` if machines are shared.
fn machine(text: &mut String, kind: &MachineKind, processes: Option<u64>, (x, y): Point) {
    let (left, top) = (x - WIDTH_PX / 2.0, y - HEIGHT_PX / 2.0);
    let class = if kind.helps.is_some() { "box new" } else { "box" };
    let _ = writeln!(
        text,
        "<rect class=\"{class}\" rx=\"8\" x=\"{left:.0}\" y=\"{top:.0}\" width=\"{WIDTH_PX:.0}\" height=\"{HEIGHT_PX:.0}\"/>"
    );
    let name = escaped(&suki_ir::view::in_short(&kind.name, 24));
    let _ = writeln!(text, "<text class=\"name\" x=\"{:.0}\" y=\"{:.0}\">{name}</text>", left + 12.0, top + 23.0);
    let amount = match (processes, kind.count) {
        (Some(processes), _) => count(processes as usize, "process", "processes"),
        (None, None) => "outside".to_string(),
        (None, Some(0)) => "on a helper's machine".to_string(),
        (None, Some(machines)) => count(machines as usize, "machine", "machines"),
    };
    let what = kind.helps.as_ref().map_or(amount.clone(), |of| format!("{amount} for {of}"));
    let what = escaped(&suki_ir::view::in_short(&what, 28));
    let _ = writeln!(text, "<text class=\"what\" x=\"{:.0}\" y=\"{:.0}\">{what}</text>", left + 12.0, top + 41.0);
    if kind.count.is_none() {
        return;
    }
    let (bar, y) = (WIDTH_PX - 64.0, top + 52.0);
    let hot = if kind.load >= HOT { "hot" } else { "load" };
    for (class, width) in [("bar", bar), (hot, bar * kind.load.clamp(0.0, 1.0))] {
        let x = left + 12.0;
        let _ = writeln!(
            text,
            "<rect class=\"{class}\" rx=\"3\" x=\"{x:.0}\" y=\"{y:.0}\" width=\"{width:.1}\" height=\"8\"/>"
        );
    }
    let _ = writeln!(
        text,
        "<text class=\"what\" x=\"{:.0}\" y=\"{:.0}\">{}</text>",
        left + bar + 18.0,
        y + 8.0,
        percent(kind.load)
    );
}

/// Draws the arrows, and then their numbers of messages. A number moves along its arrow to avoid the others.
fn connections(text: &mut String, arrows: &[Arrow], messages: &[Messages]) {
    for (arrow, between) in arrows.iter().zip(messages) {
        let class = if between.per_request < SELDOM { "line seldom" } else { "line" };
        let [start, first, second, end] = arrow.0.map(|(x, y)| format!("{x:.0} {y:.0}"));
        let _ =
            writeln!(text, "<path class=\"{class}\" d=\"M{start}C{first} {second} {end}\" marker-end=\"url(#tip)\"/>");
    }
    let mut taken: Vec<Point> = Vec::new();
    for (arrow, between) in arrows.iter().zip(messages).filter(|(_, between)| between.per_request >= SELDOM) {
        let is_free =
            |(x, y): &Point| taken.iter().all(|other| (x - other.0).abs() > 28.0 || (y - other.1).abs() > 14.0);
        let places = [0.5, 0.3, 0.7, 0.15].map(|t| arrow.at(t));
        let (x, y) = places.into_iter().find(is_free).unwrap_or(places[0]);
        taken.push((x, y));
        let count = format!("{:.2}", between.per_request);
        let count = count.trim_end_matches('0').trim_end_matches('.');
        let _ = writeln!(text, "<text class=\"count\" x=\"{x:.0}\" y=\"{:.0}\">{count}</text>", y + 4.0);
    }
}
