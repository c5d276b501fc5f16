//! What a formatter would change, line by line.

use super::paint::Paint;
use crate::text::Text;
use serde_json::json;
use similar::{Algorithm, Change, ChangeTag, capture_diff_slices_deadline};
use std::time::{Duration, Instant};

/// The time after which a longer difference than the shortest one is accepted.
const SEARCH_TIME_MAX: Duration = Duration::from_secs(2);
/// Equal lines shown around what differs.
const CONTEXT_LINES: usize = 2;

/// For people: what differs, with the lines around it; empty when nothing does.
pub fn lines(source: &Text, formatted: &str, paint: Paint) -> String {
    if source.text == formatted {
        return String::new();
    }
    let edits = edits(&source.text, formatted);
    let changed: Vec<usize> = (0..edits.len()).filter(|at| edits[*at].tag() != ChangeTag::Equal).collect();
    let mut text = String::new();
    let mut shown_to = 0;
    let mut number = 1;
    let numbers: Vec<usize> = edits
        .iter()
        .map(|edit| {
            let own = number;
            number += usize::from(edit.tag() != ChangeTag::Insert);
            own
        })
        .collect();
    for at in changed {
        let from = at.saturating_sub(CONTEXT_LINES).max(shown_to);
        let to = (at + CONTEXT_LINES + 1).min(edits.len());
        if from > shown_to || shown_to == 0 {
            text.push_str(&paint.bold(&format!("{}:{}:", source.name, numbers.get(from).unwrap_or(&1))));
            text.push('\n');
        }
        for edit in edits.get(from..to).unwrap_or_default() {
            text.push_str(&match edit.tag() {
                ChangeTag::Equal => format!(" {}", edit.value()),
                ChangeTag::Delete => paint.bad(&format!("-{}", edit.value())),
                ChangeTag::Insert => paint.good(&format!("+{}", edit.value())),
            });
            text.push('\n');
        }
        shown_to = to.max(shown_to);
    }
    if text.is_empty() { format!("{}: the line endings differ\n", source.name) } else { text }
}

/// For tools: one object; empty when nothing differs.
pub fn object(source: &Text, formatted: &str) -> String {
    if source.text == formatted {
        return String::new();
    }
    json!({ "reason": "unformatted", "file": source.name, "formatted": formatted }).to_string() + "\n"
}

/// The shortest way from one text to the other, in lines.
fn edits<'a>(old: &'a str, new: &'a str) -> Vec<Change<&'a str>> {
    let (old, new): (Vec<&str>, Vec<&str>) = (old.lines().collect(), new.lines().collect());
    let steps = capture_diff_slices_deadline(Algorithm::Myers, &old, &new, Some(Instant::now() + SEARCH_TIME_MAX));
    steps.iter().flat_map(|step| step.iter_changes(&old, &new)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_that_differ_are_shown_with_those_around() {
        let old: String = (0..12).map(|i| format!("{i}\n")).collect();
        let new = old.replace("\n3\n", "\nthree\n").replace("\n11\n", "\n11\nlast\n");
        let source = Text::new("x.ir", old);
        let shown = lines(&source, &new, Paint::new(false));
        assert_eq!(shown, "x.ir:2:\n 1\n 2\n-3\n+three\n 4\n 5\nx.ir:11:\n 10\n 11\n+last\n");
        assert_eq!(lines(&source, &source.text, Paint::new(false)), "");
        assert!(lines(&source, &source.text.replace('\n', "\r\n"), Paint::new(false)).contains("line endings"));
    }
}
