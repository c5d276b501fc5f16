//! Formats a violation as text: source and plan side by side, aligned at equal observations.

use super::{Line, Segment, Violation};
use std::fmt;

/// Columns of one side, so that both fit into 120.
const SIDE_MAX: usize = 58;
/// Lines for an internal step; longer descriptions are cut off.
const UNSEEN_LINES_MAX: usize = 2;
/// Internal steps before one observation; earlier ones are only counted.
const STEPS_MAX: usize = 24;
/// Alternatives of the source that are listed.
const INSTEAD_MAX: usize = 6;

/// Explains the notation.
pub(crate) const LEGEND: &str = "c0 > p: client 0 sends to port p; c0 < p: it receives from port p";

impl Violation {
    /// The violation in one sentence.
    pub fn headline(&self) -> String {
        match &self.shown {
            Some(shown) => format!("the plan produces an output that the source cannot produce here: {shown}"),
            None => match self.source.last().and_then(|segment| segment.seen.as_ref()) {
                Some(owed) => format!("the plan produces no more output, but the source still produces: {}", owed.what),
                None => String::from("the plan is quiescent here, but the source cannot be"),
            },
        }
    }

    /// The other outputs that the source allows.
    pub(super) fn others(&self) -> Vec<String> {
        let last = self.source.last().and_then(|segment| segment.seen.as_ref()).map(|line| &line.what);
        let others: Vec<&String> = self.source_may_show.iter().filter(|other| Some(*other) != last).collect();
        let mut listed: Vec<String> = others.iter().take(INSTEAD_MAX).map(|other| format!("or {other}")).collect();
        if others.len() > INSTEAD_MAX {
            listed.push(format!("or {} others", others.len() - INSTEAD_MAX));
        }
        listed
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let segments: Vec<(WrappedSegment, WrappedSegment)> = self
            .source
            .iter()
            .zip(&self.plan)
            .map(|(source, plan)| (wrapped_segment(source), wrapped_segment(plan)))
            .collect();
        let lines = segments.iter().flat_map(|(source, _)| source.before.iter().chain(&source.seen));
        let width = lines.map(|line| line.chars().count()).max().unwrap_or(0).max("source".len());
        writeln!(f, "{}\n{LEGEND}\n", self.headline())?;
        let mut row = |source: &str, mark: &str, plan: &str| {
            writeln!(f, "{}", format!("{source:width$} {mark} {plan}").trim_end())
        };
        row("source", "|", "plan")?;
        for (number, (source, plan)) in segments.iter().enumerate() {
            for (source, plan) in beside(&source.before, &plan.before) {
                row(source, "|", plan)?;
            }
            let mark = if number < self.trace.len() { "=" } else { "≠" };
            for (line, (source, plan)) in beside(&source.seen, &plan.seen).enumerate() {
                row(source, if line == 0 { mark } else { "|" }, plan)?;
            }
        }
        self.others().iter().try_for_each(|other| row(other, "|", ""))
    }
}

/// A segment as lines of limited width.
struct WrappedSegment {
    before: Vec<String>,
    seen: Vec<String>,
}

fn wrapped_segment(segment: &Segment) -> WrappedSegment {
    let internal = |line: &Line| {
        let mut lines = wrapped(&format!("  {}  {}", line.path(), line.what), "      ");
        if lines.len() > UNSEEN_LINES_MAX {
            lines.truncate(UNSEEN_LINES_MAX);
            lines.iter_mut().skip(UNSEEN_LINES_MAX - 1).for_each(|line| line.push('…'));
        }
        lines
    };
    let seen = segment.seen.as_ref().map_or("(nothing more)", |line| &line.what);
    let earlier = segment.before.len().saturating_sub(STEPS_MAX);
    let omitted = (earlier > 0).then(|| format!("  (earlier steps: {earlier})"));
    let before = omitted.into_iter().chain(segment.before[earlier..].iter().flat_map(internal)).collect();
    WrappedSegment { before, seen: wrapped(seen, "    ") }
}

/// Wraps text to less than `SIDE_MAX` columns, at spaces if possible.
fn wrapped(text: &str, indent: &str) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in text.split_inclusive(' ') {
        let mut word = word;
        loop {
            let line = lines.last_mut().expect("there is one from the start");
            let room = (SIDE_MAX - 1).saturating_sub(line.chars().count());
            if word.trim_end().chars().count() <= room {
                line.push_str(word);
                break;
            }
            let is_fresh = line.trim().is_empty();
            if is_fresh {
                let cut = word.char_indices().nth(room).map_or(word.len(), |(at, _)| at);
                line.push_str(&word[..cut]);
                word = &word[cut..];
            }
            lines.push(indent.to_string());
        }
    }
    lines.into_iter().map(|line| line.trim_end().to_string()).collect()
}

/// Pairs the lines of both lists; the shorter one is padded with empty lines.
fn beside<'a>(source: &'a [String], plan: &'a [String]) -> impl Iterator<Item = (&'a str, &'a str)> {
    let line = |lines: &'a [String], at: usize| lines.get(at).map_or("", String::as_str);
    (0..source.len().max(plan.len())).map(move |at| (line(source, at), line(plan, at)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_texts_break_and_keep_every_letter() {
        for length in 1..2 * SIDE_MAX {
            let text = format!("{} {} end", "a".repeat(length), "b".repeat(3 * SIDE_MAX));
            let lines = wrapped(&text, "    ");
            assert!(lines.iter().all(|line| line.chars().count() < SIDE_MAX), "{lines:#?}");
            let letters = |text: &str| text.replace(' ', "");
            assert_eq!(letters(&lines.concat()), letters(&text));
        }
    }
}
