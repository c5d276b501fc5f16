//! For tools: one JSON object on one line, each with a `reason`; the plan is an object of its own.

use super::level;
use super::place::{Place, located};
use crate::problem::Problem;
use serde::Serialize;
use serde_json::{Value, json};
use suki_ir::{Diagnostic, Sources, Span};

/// A product that is one object.
pub fn object(report: &impl Serialize) -> String {
    // Maps have string keys and floats are finite or null, so there is nothing to fail.
    serde_json::to_string(report).unwrap_or_default() + "\n"
}

/// An error or a warning about a program.
pub fn diagnostic(sources: &Sources, diagnostic: &Diagnostic) -> String {
    let notes: Vec<Value> = diagnostic
        .notes
        .iter()
        .map(|(span, message)| {
            let file = located(sources, *span).filter(|_| *span != Span::NONE).map(|(file, _)| file.name.as_str());
            let place = if *span == Span::NONE { Value::Null } else { span_json(sources, *span) };
            json!({ "message": message, "file": file, "span": place })
        })
        .collect();
    json!({
        "reason": "diagnostic",
        "level": level(diagnostic.severity),
        "code": diagnostic.code.as_str(),
        "message": diagnostic.message,
        "file": located(sources, diagnostic.span).map(|(file, _)| file.name.as_str()),
        "span": span_json(sources, diagnostic.span),
        "label": diagnostic.label,
        "notes": notes,
        "help": diagnostic.help,
    })
    .to_string()
}

fn span_json(sources: &Sources, span: Span) -> Value {
    let Some((file, range)) = located(sources, span) else { return Value::Null };
    let text = &file.text;
    let (start, end) = (Place::of(text, range.start), Place::of(text, range.end));
    json!({
        "line": start.line, "column": start.column, "line_end": end.line, "column_end": end.column,
        "byte": range.start, "byte_end": range.end,
    })
}

/// What ends a run.
pub fn problem(problem: &Problem) -> String {
    json!({
        "reason": "problem",
        "level": "error",
        "exit": problem.exit as u8,
        "message": problem.message,
        "file": problem.line.as_ref().map(|line| &line.path),
        "line": problem.line.as_ref().map(|line| line.number),
        "notes": problem.notes,
        "help": problem.help,
    })
    .to_string()
}

/// Something doubtful without a place.
pub fn warning(message: &str, help: &str) -> String {
    json!({ "reason": "warning", "level": "warning", "message": message, "help": help }).to_string()
}
