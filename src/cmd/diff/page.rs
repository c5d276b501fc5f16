//! What differs between two programs, for each reader.

use crate::ui::number::count;
use crate::ui::{Paint, Render, json};
use serde_json::json;
use suki_ir::compare::{Change, Difference};

/// What differs between two programs.
pub struct Differences<'a> {
    /// The file of the first.
    pub before: &'a str,
    /// The file of the second.
    pub after: &'a str,
    /// What differs.
    pub found: &'a [Difference],
    /// A line that compares their predicted performance.
    pub predicted: Option<String>,
}

impl Render for Differences<'_> {
    /// For people: one line each, then how many.
    fn page(&self, paint: Paint) -> String {
        let Self { before, after, found, predicted } = self;
        if found.is_empty() {
            return format!("{before} and {after} are the same program\n");
        }
        let line = |difference: &Difference| {
            let text = self::line(difference);
            match difference.change {
                Change::Added => paint.good(&format!("+ {text}")),
                Change::Removed => paint.bad(&format!("- {text}")),
                Change::Moved => format!("> {text}"),
                Change::Changed => format!("~ {text}"),
            }
        };
        let lines: Vec<String> = found.iter().map(line).collect();
        let number = |change: Change| found.iter().filter(|difference| difference.change == change).count();
        let kinds = [Change::Added, Change::Removed, Change::Moved, Change::Changed];
        let numbers: Vec<String> = kinds.map(|change| format!("{} {}", number(change), change.as_str())).to_vec();
        let title = paint.bold(&format!("{before} -> {after}: {}", count(found.len(), "difference", "differences")));
        let predicted = predicted.as_ref().map_or(String::new(), |line| format!("{line}\n"));
        format!("{title}\n{}\n{}\n{predicted}", lines.join("\n"), numbers.join(", "))
    }

    /// One line each.
    fn lines(&self) -> String {
        self.found.iter().map(|difference| format!("{}: {}\n", difference.change.as_str(), line(difference))).collect()
    }

    /// One object each.
    fn json(&self) -> String {
        let object = |difference: &Difference| {
            let Difference { change, subject, before, after } = difference;
            json::object(&json!({
                "reason": "difference", "change": change, "subject": subject, "before": before, "after": after,
            }))
        };
        self.found.iter().map(object).collect()
    }
}

fn line(difference: &Difference) -> String {
    match (&difference.before, &difference.after) {
        (Some(before), Some(after)) => format!("{}: {before} -> {after}", difference.subject),
        (Some(words), None) | (None, Some(words)) => format!("{}: {words}", difference.subject),
        (None, None) => difference.subject.clone(),
    }
}
