//! Draws runs as sequence diagrams in SVG: one run alone, or that of a source above that of its plan.

use super::side_by_side::LEGEND;
use super::{Line, Segment, Violation};
use std::fmt::Write;
use suki_ir::view::in_short;

/// Pixels between two rows.
const ROW: usize = 30;
/// Pixels around everything.
const MARGIN: usize = 24;
/// Pixels between two lifelines.
const GAP_MIN: usize = 110;
const GAP_MAX: usize = 210;
/// The largest gap in a diagram of one run.
const GAP_ALONE_MAX: usize = 270;
/// Pixels of one character.
const LETTER: usize = 7;
/// Pixels between the two lines of a label.
const LABEL_LINE: usize = 11;
/// The most lines of one part of a headline.
const HEADLINE_LINES_MAX: usize = 3;
/// The smallest width of a diagram, which leaves room for its headline.
const WIDTH_MIN: usize = 640;

const STYLE: &str = "\
text{font:11px ui-monospace,Menlo,Consolas,\"DejaVu Sans Mono\",monospace;fill:#1c2430;paint-order:stroke;stroke:#fff;stroke-width:3px}\
.head{font-size:14px;font-weight:700}.who,.seen{font-weight:700}.seen{stroke:none}.faint{fill:#667284}.middle{text-anchor:middle}.life{stroke:#c3cad4}.way{stroke:#7d8a9b;fill:#7d8a9b}\
.both{fill:#e3edfb}.good{fill:#dcf3e4}.bad{fill:#fbdcda}\
@media(prefers-color-scheme:dark){svg{background:#12161c}text{fill:#dbe2ea;stroke:#12161c}.life{stroke:#3d4959}\
.way{stroke:#8c9aac;fill:#8c9aac}.both{fill:#1d3049}.good{fill:#173d28}.bad{fill:#5a2321}.faint{fill:#8d99a9}}";

/// The diagram of one run.
struct RunDiagram<'a> {
    name: &'static str,
    /// The instances, each with the position of its lifeline.
    lifelines: Vec<(&'a str, usize)>,
    right: usize,
}

impl Violation {
    /// Draws both runs with a lifeline for each instance and a row for each step. Equal observations have one colour,
    /// the violation another.
    pub fn diagram(&self) -> String {
        let groups = groups(self.source.iter().chain(&self.plan));
        let source = RunDiagram::new("source", &self.source, &groups, GAP_MAX);
        let plan = RunDiagram::new("plan", &self.plan, &groups, GAP_MAX);
        let mut body = String::new();
        let mut y = MARGIN + 4;
        let width = (source.right.max(plan.right) + MARGIN).max(WIDTH_MIN);
        y = heading(&mut body, y, "head", &self.headline(), width);
        text(&mut body, (MARGIN, y), "faint", LEGEND, usize::MAX);
        let mut lifelines = String::new();
        for (run, segments, last, others) in
            [(&source, &self.source, "good", Vec::from_iter(self.others())), (&plan, &self.plan, "bad", Vec::new())]
        {
            text(&mut body, (MARGIN, y + ROW), "head", run.name, usize::MAX);
            let (names, room) = (y + 2 * ROW, run.right - MARGIN);
            y = names + ROW;
            for (number, segment) in segments.iter().enumerate() {
                for line in &segment.before {
                    run.step(&mut body, y, line, "");
                    y += ROW;
                }
                let (mark, class) = if number < self.trace.len() { ("=", "both") } else { ("≠", last) };
                run.highlight(&mut body, y, class);
                match &segment.seen {
                    Some(line) => run.step(&mut body, y, line, "seen"),
                    None => text(&mut body, (MARGIN + 8, y), "seen", "(nothing more)", room),
                }
                text(&mut body, (run.right + MARGIN / 2 - 4, y), "head", mark, usize::MAX);
                y += ROW;
            }
            lifelines += &run.draw_lifelines(names, y - ROW + 8);
            for other in others {
                text(&mut body, (MARGIN + 8, y), "seen", &other, room);
                y += ROW / 2;
            }
        }
        document((width, y), &(lifelines + &body))
    }
}

/// Draws one run below a `headline`. Observable events are highlighted, and the last one as the violation if it ends the run.
pub fn run_diagram(headline: &str, segments: &[Segment]) -> String {
    let run = RunDiagram::new("run", segments, &groups(segments.iter()), GAP_ALONE_MAX);
    let (mut body, mut y) = (String::new(), MARGIN + 4);
    let width = (run.right + MARGIN).max(WIDTH_MIN);
    for (number, part) in headline.split("; ").enumerate() {
        y = heading(&mut body, y, if number == 0 { "head" } else { "" }, part, width);
    }
    let names = y + ROW / 2;
    y = names + ROW;
    for (number, segment) in segments.iter().enumerate() {
        let is_drawn = number > 0 && immediate_delivery(segments, number - 1).is_some();
        for line in segment.before.iter().skip(usize::from(is_drawn)) {
            run.step(&mut body, y, line, "");
            y += ROW;
        }
        if let Some(line) = &segment.seen {
            run.highlight(&mut body, y, if number + 1 == segments.len() { "bad" } else { "both" });
            run.step(&mut body, y, immediate_delivery(segments, number).unwrap_or(line), "seen");
            y += ROW;
        }
    }
    document((width, y), &(run.draw_lifelines(names, y - ROW + 8) + &body))
}

/// Returns the delivery of the request that ends segment `number`, if it is the very next step. One arrow then shows both.
fn immediate_delivery(segments: &[Segment], number: usize) -> Option<&Line> {
    let (sent, next) = (segments[number].seen.as_ref()?, segments.get(number + 1)?.before.first()?);
    let is_request = sent.what.split(' ').nth(1) == Some(">");
    (is_request && next.from == sent.from).then_some(next)
}

/// Writes a part of the headline in a diagram of `width` pixels, and returns the position of the next line.
fn heading(svg: &mut String, y: usize, class: &str, words: &str, width: usize) -> usize {
    // The font of a headline has 14 pixels instead of 11.
    let lines = wrap(words, (width - 2 * MARGIN) * 11 / 14, HEADLINE_LINES_MAX);
    let pitch = ROW / 2 + 2;
    paragraph(svg, (MARGIN, y), class, words, &lines, pitch);
    y + lines.len() * pitch
}

/// Wraps `body` in an SVG document.
fn document((width, height): (usize, usize), body: &str) -> String {
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width} {height}\" width=\"{width}\" height=\"{height}\" \
         style=\"max-width:100%;height:auto\">\n<style>{STYLE}</style>\n{body}</svg>\n"
    )
}

impl<'a> RunDiagram<'a> {
    fn new(name: &'static str, segments: &'a [Segment], groups: &[&str], gap_max: usize) -> Self {
        let lines = || lines(segments.iter());
        let mut names: Vec<&str> = Vec::new();
        for name in lines().flat_map(|line| [line.from.as_str(), line.to.as_str()]) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        names.sort_by_key(|name| (groups.iter().position(|other| *other == group(name)), name.len(), *name));
        let at = |name: &str| names.iter().position(|other| *other == name).unwrap_or(0);
        // The gap fits the names, and the text of messages between neighbours in two lines.
        let next = names.iter().skip(1).chain([&""]);
        let mut gaps: Vec<usize> =
            names.iter().zip(next).map(|(name, next)| GAP_MIN.max((pixels(name) + pixels(next)) / 2 + 16)).collect();
        for line in lines() {
            let (from, to) = (at(&line.from), at(&line.to));
            // An event at a client has its whole row.
            let is_at_client = from == to && group(&line.from) == "client";
            if from.abs_diff(to) < 2 && !is_at_client {
                let gap = &mut gaps[from.min(to)];
                *gap = (*gap).max(pixels(&line.what) / 2 + 70).min(gap_max);
            }
        }
        let mut x = MARGIN + names.first().map_or(0, |name| pixels(name) / 2 + 8);
        let mut lifelines = Vec::new();
        for (name, gap) in names.iter().zip(gaps) {
            lifelines.push((*name, x));
            x += gap;
        }
        RunDiagram { name, lifelines, right: x.max(MARGIN + GAP_MIN) }
    }

    /// Draws the names of the instances at the height `names`, and their lifelines down to `end`.
    fn draw_lifelines(&self, names: usize, end: usize) -> String {
        let mut svg = String::new();
        for (name, x) in &self.lifelines {
            let _ = writeln!(svg, "<path class=\"life\" d=\"M{x} {}V{end}\"/>", names + 6);
            text(&mut svg, (*x, names), "who middle", name, usize::MAX);
        }
        svg
    }

    /// Colors the background of a row.
    fn highlight(&self, svg: &mut String, y: usize, class: &str) {
        let (x, top, width, height) = (MARGIN, y + 8 - ROW, self.right - MARGIN, ROW - 2);
        let _ = writeln!(
            svg,
            "<rect class=\"{class}\" x=\"{x}\" y=\"{top}\" width=\"{width}\" height=\"{height}\" rx=\"4\"/>"
        );
    }

    /// Draws a row: an arrow between two lifelines, or a dot on one.
    fn step(&self, svg: &mut String, y: usize, line: &Line, class: &str) {
        let at = |name: &str| self.lifelines.iter().find(|(other, _)| *other == name).map_or(MARGIN, |(_, x)| *x);
        let (from, to) = (at(&line.from), at(&line.to));
        if from == to {
            // Observations have a row of their own, without lifelines.
            let next =
                self.lifelines.iter().map(|(_, x)| *x).find(|x| *x > from && class != "seen").unwrap_or(self.right);
            let _ = writeln!(svg, "<circle class=\"way\" cx=\"{from}\" cy=\"{}\" r=\"3\"/>", y - 4);
            label(svg, (from + 8, y - 3), class, &line.what, next - from - 12);
        } else {
            let back = if from < to { -7 } else { 7 };
            let _ = writeln!(svg, "<path class=\"way\" d=\"M{from} {0}H{to}l{back} -4v8l{1} -4\"/>", y + 2, -back);
            label(svg, (from.midpoint(to), y - 3), &format!("{class} middle"), &line.what, from.abs_diff(to) - 16);
        }
    }
}

fn lines<'a>(segments: impl Iterator<Item = &'a Segment>) -> impl Iterator<Item = &'a Line> {
    segments.flat_map(|segment| segment.before.iter().chain(&segment.seen))
}

/// The location of an instance.
fn group(name: &str) -> &str {
    name.split(['[', '.', ' ', '/']).next().unwrap_or(name)
}

/// All locations: clients first, then in the order in which messages reach them.
fn groups<'a>(segments: impl Iterator<Item = &'a Segment> + Clone) -> Vec<&'a str> {
    let reached = lines(segments.clone()).filter(|line| line.from != line.to);
    let mut groups = vec!["client"];
    for name in reached.chain(lines(segments)).flat_map(|line| [&line.from, &line.to]) {
        if !groups.contains(&group(name)) {
            groups.push(group(name));
        }
    }
    groups
}

/// The width of a text.
fn pixels(words: &str) -> usize {
    words.chars().count() * LETTER
}

/// Breaks a text at spaces into lines of `room` pixels. The last of `lines_max` lines takes the rest, shortened.
fn wrap(words: &str, room: usize, lines_max: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in words.split(' ') {
        let is_last = lines.len() == lines_max;
        match lines.last_mut() {
            Some(line) if is_last || pixels(line.as_str()) + LETTER + pixels(word) <= room => {
                line.push(' ');
                line.push_str(word);
            }
            _ => lines.push(word.to_string()),
        }
    }
    lines.iter().map(|line| in_short(line, room / LETTER)).collect()
}

/// Writes the text of a step in one or two lines, of which the last is at `y`.
fn label(svg: &mut String, (x, y): (usize, usize), class: &str, words: &str, room: usize) {
    let lines = wrap(words, room, 2);
    paragraph(svg, (x, y - (lines.len() - 1) * LABEL_LINE), class, words, &lines, LABEL_LINE);
}

/// Writes a text in one line, shortened to `room` pixels.
fn text(svg: &mut String, at: (usize, usize), class: &str, words: &str, room: usize) {
    paragraph(svg, at, class, words, &wrap(words, room, 1), 0);
}

/// Writes `lines`, `pitch` pixels apart. Each has the full text `words` as a tooltip, unless it shows all of it.
fn paragraph(svg: &mut String, (x, top): (usize, usize), class: &str, words: &str, lines: &[String], pitch: usize) {
    let escape = |words: &str| words.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    for (number, line) in lines.iter().enumerate() {
        let y = top + number * pitch;
        let title = if line == words { String::new() } else { format!("<title>{}</title>", escape(words)) };
        let _ = writeln!(svg, "<text class=\"{class}\" x=\"{x}\" y=\"{y}\">{}{title}</text>", escape(line.as_str()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(from: &str, to: &str, what: &str) -> Line {
        Line { from: from.into(), to: to.into(), what: what.into() }
    }

    #[test]
    fn long_texts_are_wrapped_and_then_shortened() {
        assert_eq!(wrap("one two", 7 * LETTER, 2), ["one two"]);
        assert_eq!(wrap("one two three four", 7 * LETTER, 2), ["one two", "three …"]);
    }

    #[test]
    fn long_labels_do_not_widen_a_diagram() {
        let long = "a < b ".repeat(50);
        let svg = run_diagram(&long, &[Segment { before: vec![line("p", "q", &long)], seen: None }]);
        assert!(svg.contains("viewBox=\"0 0 640 ") && svg.contains("max-width:100%"), "{svg}");
        assert!(svg.contains(&format!("<title>{}</title>", "a &lt; b ".repeat(50))), "{svg}");
    }

    #[test]
    fn a_request_is_drawn_twice_only_if_it_is_delayed() {
        let check = |before: Vec<Line>, expect: usize| {
            let sent = Segment { before: Vec::new(), seen: Some(line("client 0", "client 0", "c0 > in: Get")) };
            let svg = run_diagram("why", &[sent, Segment { before, seen: None }]);
            assert_eq!(svg.matches("Get").count(), expect, "{svg}");
        };
        check(vec![line("client 0", "p", "in: Get")], 1);
        check(vec![line("p", "p", "timer"), line("client 0", "p", "in: Get")], 2);
    }
}
