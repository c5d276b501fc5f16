//! The program and its plan as machines: a box for each kind with its number and load, and arrows with the messages for
//! each request.

mod layout;

use super::number::{grouped, per_s, percent};
use layout::{HEIGHT_PX, Layout, Link, Point, WIDTH_PX};
use std::fmt::Write;
use suki_driver::machines::{MachineKind, Machines};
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
/// Between the middles of the two arrows of a connection.
const APART_PX: f64 = 18.0;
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
        let layout = Layout::of(&machines);
        let rate = per_s(Some(costed.estimate.throughput_per_s).filter(|rate| rate.is_finite()));
        let count = costed.estimate.machines;
        let plural = if count == 1 { "machine" } else { "machines" };
        let title = format!("{name}: {rate} on {} {plural}, predicted", grouped(count));
        let _ = writeln!(body, "<g transform=\"translate(0 {height:.0})\">");
        let _ = writeln!(body, "<text class=\"title\" x=\"16\" y=\"26\">{title}</text>");
        let _ = writeln!(body, "<g transform=\"translate(0 {TITLE_PX:.0})\">");
        layout.links.iter().for_each(|link| line(&mut body, &layout, link));
        machines.kinds.iter().zip(&layout.boxes).for_each(|(kind, middle)| machine(&mut body, kind, *middle));
        body.push_str("</g>\n</g>\n");
        width = width.max(layout.width);
        height += layout.height + TITLE_PX;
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

/// The arrows of a connection, one for each direction, with the number of messages.
fn line(text: &mut String, layout: &Layout, link: &Link) {
    let both = link.messages.iter().all(Option::is_some);
    for (back, messages) in link.messages.iter().enumerate() {
        let Some(messages) = messages else { continue };
        let shift = match (both, back) {
            (false, _) => 0.0,
            (true, 0) => -APART_PX / 2.0,
            (true, _) => APART_PX / 2.0,
        };
        let mut points = points(layout, link, shift);
        if back == 1 {
            points.reverse();
        }
        let seldom = *messages < SELDOM;
        let class = if seldom { "line seldom" } else { "line" };
        let _ = writeln!(text, "<path class=\"{class}\" d=\"{}\" marker-end=\"url(#tip)\"/>", curve(&points));
        if !seldom {
            let [(x0, y0), (x1, y1)] = [points[0], points[1]];
            let (x, y) = ((x0 + x1) / 2.0, (y0 + y1) / 2.0 + 4.0);
            let count = format!("{messages:.2}");
            let count = count.trim_end_matches('0').trim_end_matches('.');
            let _ = writeln!(text, "<text class=\"count\" x=\"{x:.0}\" y=\"{y:.0}\">{count}</text>");
        }
    }
}

/// From the border of one box to that of the other.
fn points(layout: &Layout, link: &Link, shift: f64) -> Vec<Point> {
    let (one, other) = (layout.boxes[link.one], layout.boxes[link.other]);
    let half = WIDTH_PX / 2.0;
    if link.one == link.other {
        // Among themselves: a loop at the lower side.
        let (x, y) = (one.0 + half - 28.0, one.1 + HEIGHT_PX / 2.0);
        return vec![(x - 16.0, y), (x, y + 16.0), (x + 16.0, y)];
    }
    if one.0 == other.0 {
        // In one column, one below the other.
        let x = one.0 + shift * 2.0;
        let down = if one.1 < other.1 { 1.0 } else { -1.0 };
        return vec![(x, one.1 + down * HEIGHT_PX / 2.0), (x, other.1 - down * HEIGHT_PX / 2.0)];
    }
    let passes = link.passes.iter().map(|(x, y)| (*x, y + shift));
    std::iter::once((one.0 + half, one.1 + shift)).chain(passes).chain([(other.0 - half, other.1 + shift)]).collect()
}

/// A smooth line through points, level at each.
fn curve(points: &[Point]) -> String {
    let mut d = format!("M{:.0} {:.0}", points[0].0, points[0].1);
    for pair in points.windows(2) {
        let [(x0, y0), (x1, y1)] = [pair[0], pair[1]];
        if x0 == x1 {
            let _ = write!(d, "L{x1:.0} {y1:.0}");
            continue;
        }
        let middle = (x0 + x1) / 2.0;
        let _ = write!(d, "C{middle:.0} {y0:.0} {middle:.0} {y1:.0} {x1:.0} {y1:.0}");
    }
    d
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}
