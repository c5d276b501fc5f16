//! The verdict on a run, from the report of its load driver and the warnings of its processes.

use crate::Warning;
use serde_json::Value;

/// The checks that a run has not passed.
#[derive(Debug, Default)]
pub struct Findings {
    /// The failures.
    pub wrong: Vec<String>,
    /// The names of the checks that could not be decided.
    pub undecided: Vec<&'static str>,
    /// Examples and reasons.
    pub notes: Vec<String>,
}

impl Findings {
    /// Evaluates the `report` of a load driver, which is null after a script.
    pub fn of(report: &Value, warnings: &[Warning]) -> Self {
        let mut found = Findings::default();
        for name in ["lost", "duplicated", "wrong"].into_iter().filter(|name| report[name].as_u64() > Some(0)) {
            found.wrong.push(format!("{} {name}", report[name]));
        }
        let examples = report["examples"].as_array().into_iter().flatten();
        found.notes.extend(examples.filter_map(Value::as_str).map(String::from));
        for (check, failure) in
            [("linearizable", "the history is not linearizable"), ("atomic", "the logs do not agree")]
        {
            match report[check]["verdict"].as_str() {
                Some("violated") => found.wrong.push(failure.into()),
                Some("unknown") => found.undecided.push(check),
                Some(_) | None => {}
            }
            found.notes.extend(report[check]["why"].as_str().map(String::from));
        }
        if warnings.iter().any(|warning| warning.lost) {
            found.wrong.push("messages between processes or to clients were lost".into());
            found.notes.extend(warnings.iter().filter(|warning| warning.lost).map(Warning::describe));
        }
        found
    }
}
