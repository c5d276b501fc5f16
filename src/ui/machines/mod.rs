//! The program and its plan as machines: a box for each kind with its number and load, and arrows with the messages for
//! each request.

mod arrows;
mod layout;

use super::number::{grouped, per_s, percent};
use arrows::Arrow;
use layout::{HEIGHT_PX, MARGIN_PX, Point, WIDTH_PX};
use std::fmt::Write;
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
/// Messages for each request below which there is no arrow: elections, heartbeats.
const SELDOM: f64 = 0.02;
/// Load from which on a bar is that of the bottleneck.
const HOT: f64 = 0.995;

/// Both, one below the other, as SVG.
pub fn svg(plan: &CheckedPlan) -> String {
    let sides = [("as written", CostedProgram::source(plan)), ("planned", CostedProgram::plan(plan))];
    let (mut width, mut height, mut body) = (0.0_f64, 0.0, String::new());
    for (name, costed) in &sides {
        let machines = Machines::of(costed).without_rare(SELDOM);
        let boxes = layout::boxes(&machines);
        let arrows = arrows::route(&boxes, &machines.messages);
        let rate = per_s(Some(costed.estimate.throughput_per_s).filter(|rate| rate.is_finite()));
        let count = costed.estimate.machines;
        let plural = if count == 1 { "machine" } else { "machines" };
        let title = format!("{name}: {rate} on {} {plural}, predicted", grouped(count));
        let _ = writeln!(body, "<g transform=\"translate(0 {height:.0})\">");
        let _ = writeln!(body, "<text class=\"title\" x=\"16\" y=\"26\">{title}</text>");
        let _ = writeln!(body, "<g transform=\"translate(0 {TITLE_PX:.0})\">");
        machines.kinds.iter().zip(&boxes).for_each(|(kind, middle)| machine(&mut body, kind, *middle));
        connections(&mut body, &arrows, &machines.messages);
        body.push_str("</g>\n</g>\n");
        let corners = boxes.iter().map(|(x, y)| (x + WIDTH_PX / 2.0, y + HEIGHT_PX / 2.0));
        let extremes = corners.chain(arrows.iter().map(|arrow| arrow.at(0.5)));
        let (right, bottom) = extremes.fold((0.0, 0.0), |(right, bottom), (x, y)| (x.max(right), y.max(bottom)));
        width = width.max(right + MARGIN_PX);
        height += bottom + MARGIN_PX + TITLE_PX;
    }
    let (width, legend) = (width.max(430.0), "numbers: messages per request (rare ones omitted); bars: load");
    let _ = writeln!(body, "<text class=\"what\" x=\"16\" y=\"{:.0}\">{legend}</text>", height + 10.0);
    height += 24.0;
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width:.0} {height:.0}\" width=\"{width:.0}\" \
         height=\"{height:.0}\">\n<style>{STYLE}</style>\n<defs><marker id=\"tip\" viewBox=\"0 0 8 8\" refX=\"7\" refY=\"4\" \
         markerUnits=\"userSpaceOnUse\" markerWidth=\"9\" markerHeight=\"9\" orient=\"auto\"><path d=\"M0 0L8 4L0 8z\" \
         fill=\"#7d8a9b\"/></marker></defs>\n{body}</svg>\n"
    )
}

/// A box: name, number, load.
fn machine(text: &mut String, kind: &MachineKind, (x, y): Point) {
    let (left, top) = (x - WIDTH_PX / 2.0, y - HEIGHT_PX / 2.0);
    let class = if kind.helps.is_some() { "box new" } else { "box" };
    let _ = writeln!(
        text,
        "<rect class=\"{class}\" rx=\"8\" x=\"{left:.0}\" y=\"{top:.0}\" width=\"{WIDTH_PX:.0}\" height=\"{HEIGHT_PX:.0}\"/>"
    );
    let name = escaped(&suki_ir::view::in_short(&kind.name, 24));
    let _ = writeln!(text, "<text class=\"name\" x=\"{:.0}\" y=\"{:.0}\">{name}</text>", left + 12.0, top + 23.0);
    let what = match (kind.count, &kind.helps) {
        (None, _) => "outside".to_string(),
        (Some(0), _) => "on a helper's machine".to_string(),
        (Some(1), None) => "1 machine".to_string(),
        (Some(1), Some(of)) => format!("1 machine for {of}"),
        (Some(count), None) => format!("{} machines", grouped(count)),
        (Some(count), Some(of)) => format!("{} machines for {of}", grouped(count)),
    };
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

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}
