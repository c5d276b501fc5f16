//! Draws the counterexample of a simulation as a message diagram, and writes diagrams for `--diagram`.

use super::report::Violated;
use crate::problem::Problem;
use std::path::Path;
use suki_meaning::refine::{Line, Segment, run_diagram};

/// The lines of a run that are drawn: the last ones.
const LINES_MAX: usize = 500;

/// Writes the result of `svg` to `path`, if there is a path.
pub fn write(path: Option<&Path>, svg: impl FnOnce() -> String) -> Result<(), Problem> {
    path.map_or(Ok(()), |path| std::fs::write(path, svg()).map_err(|error| Problem::cannot_write(path, &error)))
}

impl Violated {
    /// Draws the run as SVG.
    pub fn diagram(&self) -> String {
        run_diagram(&format!("{}: {}", self.oracle, self.why), &segments(&self.trace))
    }
}

/// Parses the lines `TIME ms  WHO  TEXT` of the run. What a client sends or receives ends a segment.
fn segments(trace: &[String]) -> Vec<Segment> {
    let line = |line: &String| {
        let (who, what) = line.split_once(" ms  ")?.1.split_once("  ")?;
        let (from, to) = who.split_once(" -> ").unwrap_or((who, who));
        Some(Line { from: from.into(), to: to.into(), what: what.trim_start().into() })
    };
    let lines: Vec<Line> = trace.iter().skip_while(|line| *line != "the run:").filter_map(line).collect();
    let is_seen =
        |line: &Line| line.from != line.to && [&line.from, &line.to].iter().any(|it| it.starts_with("client "));
    let segment = |lines: &[Line]| match lines.split_last() {
        Some((last, before)) if is_seen(last) => Segment { before: before.to_vec(), seen: Some(last.clone()) },
        _ => Segment { before: lines.to_vec(), seen: None },
    };
    lines[lines.len().saturating_sub(LINES_MAX)..].split_inclusive(is_seen).map(segment).collect()
}
