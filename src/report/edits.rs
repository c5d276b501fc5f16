//! Suggested changes as edits of a program's text, which are checked and planned before they are shown.

use super::words::{parts, statement};
use serde::Serialize;
use similar::TextDiff;
use std::ops::Range;
use suki_driver::CheckedPlan;
use suki_driver::alternatives::{Alternative, Change};
use suki_ir::{OperatorId, Program, SourceFile, Sources};

/// The attribute that makes clients send to one address.
const FIXED_ADDRESS: &str = "#[fixed_address]";
/// The share of the predicted throughput that the edited text must reach. Its search may end at a slightly different plan.
const THROUGHPUT_SHARE_MIN: f64 = 0.95;

/// The replacement of some bytes of a source file.
#[derive(Clone, Debug, PartialEq)]
pub struct Edit {
    /// The name of the file.
    pub file: String,
    pub bytes: Range<usize>,
    pub text: String,
}

/// A line of a source file after a suggested edit.
#[derive(Debug, PartialEq, Serialize)]
pub struct EditedLine {
    /// The name of the file.
    pub file: String,
    /// The number of the line in the edited file, from 1.
    pub line: usize,
    /// The text of the line, without its indentation.
    pub text: String,
}

/// The result of trying a change on the text of a program.
pub enum Edited {
    /// The edited text passes the checks, and its plan has the predicted throughput.
    Confirmed(Vec<Edit>),
    /// No way to write the change does so, for example because the operator belongs to the library.
    Refuted,
    /// The change is no edit of the text, or its place is not known.
    Untried,
}

/// Writes `alternative` into the `sources` of a plan's program, and checks and plans the result.
pub fn try_edits(plan: &CheckedPlan, sources: &Sources, alternative: &Alternative) -> Edited {
    let changes = parts(&alternative.change);
    // The spans of the plan's source may be those of an earlier text, which differs in its comments.
    let ops = |program: &Program| Vec::from_iter(program.operators.iter().map(|operator| operator.op.clone()));
    let Some(program) = read_edited(sources, &[]).filter(|it| ops(it) == ops(plan.source())) else {
        return Edited::Untried;
    };
    if plan.goal().fixed_addresses && changes.iter().any(|change| matches!(change, Change::Routed { .. })) {
        return Edited::Untried;
    }
    // Only one use of the flow has been analyzed.
    if changes
        .iter()
        .any(|it| matches!(it, Change::Unordered { operator } if copies(&program, sources, *operator).count() > 1))
    {
        return Edited::Refuted;
    }
    let mut result = Edited::Untried;
    // An attribute such as `#[selectivity]` describes the last operator of its statement, so `unordered()` may need a new one.
    for adds_statements in [false, true] {
        let edits = changes.iter().map(|change| edits(&program, sources, change, adds_statements));
        let Some(edits) = edits.collect::<Option<Vec<_>>>().map(|all| all.concat()) else { break };
        if throughput_with(plan, sources, &edits) >= Some(THROUGHPUT_SHARE_MIN * alternative.throughput_per_s) {
            return Edited::Confirmed(edits);
        }
        result = Edited::Refuted;
    }
    result
}

/// Checks and plans the edited program with the options of `plan`, and returns its throughput. Every suggested edit is tried in this way.
pub(super) fn throughput_with(plan: &CheckedPlan, sources: &Sources, edits: &[Edit]) -> Option<f64> {
    Some(suki_driver::plan(&read_edited(sources, edits)?, plan.options()).ok()?.after().throughput_per_s)
}

/// Lists the operators that an edit of `id` changes: there is one for each use of its flow.
pub(super) fn copies(program: &Program, sources: &Sources, id: OperatorId) -> impl Iterator<Item = OperatorId> {
    let place = |id: OperatorId| {
        let operator = program.operator(id);
        sources.locate(operator.span).map(|(file, span)| (&file.name, span.start, span.end, operator.op.name()))
    };
    let own = place(id);
    program.operator_ids().filter(move |other| *other == id || own.is_some() && place(*other) == own)
}

/// Returns the edits for one change. With `adds_statements`, an `unordered()` at the end of a `let` gets its own statement.
pub(super) fn edits(program: &Program, sources: &Sources, change: &Change, adds_statements: bool) -> Option<Vec<Edit>> {
    let (Change::Routed { operator, .. } | Change::Balanced { operator } | Change::Unordered { operator }) = *change
    else {
        return None;
    };
    let (file, span) = sources.locate(program.operator(operator).span)?;
    let (text, end) = (file.text.as_str(), span.end as usize);
    let edit = |bytes: Range<usize>, new: &str| Edit { file: file.name.clone(), bytes, text: new.into() };
    let declared = || declaration(text.get(..end)?, program, operator);
    match change {
        Change::Routed { .. } => {
            let start = text[..declared()?.0].rfind(FIXED_ADDRESS)?;
            let space = text[start + FIXED_ADDRESS.len()..].find(|letter: char| !letter.is_whitespace())?;
            Some(vec![edit(start..start + FIXED_ADDRESS.len() + space, "")])
        }
        Change::Balanced { .. } => declared().map(|(start, _)| vec![edit(start..start, "#[balanced] ")]),
        _ if adds_statements && program.operator(operator).name.is_some() => {
            let (start, name) = declared()?;
            let annotation = text[name.end..].split('=').next()?.trim_end();
            let after = end + text[end..].find(';')? + 1;
            let indentation =
                text[..start].rsplit('\n').next()?.split(|letter: char| !letter.is_whitespace()).next()?;
            let own = &text[name.clone()];
            let added = format!("\n{indentation}let {own}{annotation} = {own}_in_order.unordered();");
            Some(vec![edit(name.end..name.end, "_in_order"), edit(after..after, &added)])
        }
        _ => Some(vec![edit(end..end, ".unordered()")]),
    }
}

/// Finds the `let` statement of an operator at the end of `text`, and returns its start and the bytes of its name.
pub(super) fn declaration(text: &str, program: &Program, operator: OperatorId) -> Option<(usize, Range<usize>)> {
    let statement = statement(program, operator);
    let name = statement.strip_prefix("let ")?;
    let is_word = |letter: char| letter.is_alphanumeric() || letter == '_';
    let mut starts = text.rmatch_indices(&statement).map(|(start, _)| start);
    let start = starts.find(|start| !text[start + statement.len()..].starts_with(is_word))?;
    Some((start, start + statement.len() - name.len()..start + statement.len()))
}

/// Returns the text of the file `name` after `edits`, and the position of each edit in that text.
fn apply(name: &str, text: &str, edits: &[Edit]) -> (String, Vec<Range<usize>>) {
    let mut edits: Vec<&Edit> = edits.iter().filter(|edit| edit.file == name).collect();
    edits.sort_by_key(|edit| edit.bytes.start);
    let (mut result, mut positions, mut copied) = (String::new(), Vec::new(), 0);
    for edit in edits {
        result += &text[copied..edit.bytes.start.max(copied)];
        positions.push(result.len()..result.len() + edit.text.len());
        result += &edit.text;
        copied = edit.bytes.end.max(copied);
    }
    (result + &text[copied..], positions)
}

/// Returns the edited program, unless it has errors.
pub(super) fn read_edited(sources: &Sources, edits: &[Edit]) -> Option<Program> {
    let mut edited = |name: &str| {
        let file = sources.files().iter().find(|file| file.name == name).ok_or("it is no part of the program")?;
        Ok(apply(name, &file.text, edits).0)
    };
    let name = &sources.files().first()?.name;
    let reading = suki_ir::read(name, &edited(name).ok()?, &mut edited);
    (!reading.diagnostics.iter().any(suki_ir::Diagnostic::is_error)).then_some(reading.program)
}

/// Returns `edits` as a unified diff, which is empty if there are none.
pub fn unified_diff(sources: &Sources, edits: &[Edit]) -> String {
    let of_file = |file: &SourceFile| {
        // `patch` ends a name at the first space, unless a tab follows the name.
        let name = if file.name.contains(' ') { format!("{}\t", file.name) } else { file.name.clone() };
        let edited = apply(&file.name, &file.text, edits).0;
        // `similar` takes a lone carriage return for the end of a line, which `patch` does not.
        let end = |line: &str| if line.ends_with('\n') { "" } else { "\n\\ No newline at end of file\n" };
        let lines = |text: &str| Vec::from_iter(text.split_inclusive('\n').map(|line| format!("{line}{}", end(line))));
        let texts = [lines(&file.text), lines(&edited)];
        let [old, new] = texts.each_ref().map(|lines| Vec::from_iter(lines.iter().map(String::as_str)));
        let diff = TextDiff::configure().newline_terminated(true).diff_slices(&old, &new);
        diff.unified_diff().context_radius(1).header(&name, &name).to_string()
    };
    sources.files().iter().map(of_file).collect()
}

/// Lists the lines that `edits` change or add.
pub fn edited_lines(sources: &Sources, edits: &[Edit]) -> Vec<EditedLine> {
    let mut lines = Vec::new();
    for file in sources.files() {
        let (text, positions) = apply(&file.name, &file.text, edits);
        // The removal of a whole line leaves no line to show.
        let is_visible = |it: &Range<usize>| !it.is_empty() || !text[it.end..].starts_with(['\n', '\r']);
        lines.extend(positions.into_iter().filter(is_visible).map(|position| {
            // A new statement begins with a line break, and an attribute ends with one, so the last visible text matters.
            let end = position.start + text[position].trim_end().len();
            let index = text[..end].matches('\n').count();
            let line = text.lines().nth(index).unwrap_or_default().trim();
            EditedLine { file: file.name.clone(), line: index + 1, text: line.into() }
        }));
    }
    lines.dedup();
    lines
}
