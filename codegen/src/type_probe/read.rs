//! Maps the output of the probe and of rustc back to the program.

use super::TypeProbe;
use crate::program_items::Declared;
use crate::stamp::{Token, lex};
use crate::stored_names::path_of_type;
use crate::types::Types;
use std::collections::BTreeSet;
use suki_ir::{Code, Diagnostic, OperatorId, Program, Sources, Span};
use syn::visit_mut::VisitMut;

impl TypeProbe {
    /// Parses the types that the probe of `program` has printed.
    ///
    /// # Errors
    /// Types that are missing, or that generated code cannot name, at their operators.
    pub fn read(&self, program: &Program, printed: &str) -> Result<Types, Vec<Diagnostic>> {
        let mut types = Types::empty(program);
        let declared = Declared::of(program).names;
        let mut diagnostics = Vec::new();
        for line in printed.lines() {
            let mut words = line.splitn(3, ' ');
            let (Some(id), Some(what), Some(name)) = (words.next(), words.next(), words.next()) else { continue };
            let Some(id) = id.parse().ok().map(OperatorId).filter(|id| self.operators.contains(id)) else { continue };
            match syn::parse_str::<syn::Type>(name) {
                Ok(mut ty) => {
                    Renamed(&declared).visit_type_mut(&mut ty);
                    if what == "state" { types.set_state(id, ty) } else { types.set_element(id, ty) }
                }
                Err(_) => diagnostics.push(unnamed(program, id, name)),
            }
        }
        if diagnostics.is_empty() && !types.is_complete(program) {
            diagnostics.push(Diagnostic::new(Code::TypeMismatch, Span::NONE, "the probe did not print every type"));
        }
        if diagnostics.is_empty() { Ok(types.with_static_references(program)) } else { Err(diagnostics) }
    }

    /// Converts rustc's errors (one JSON object on each line, `--error-format=json`) to diagnostics of the program.
    ///
    /// Each covers a whole closure or item. [`TypeProbe::diagnostics_in`] is more precise.
    pub fn diagnostics(&self, messages: &str) -> Vec<Diagnostic> {
        self.diagnostics_in(messages, &Sources::default())
    }

    /// Converts rustc's errors to diagnostics that point at the same tokens in `sources`, from which the program was read.
    pub fn diagnostics_in(&self, messages: &str, sources: &Sources) -> Vec<Diagnostic> {
        let mut found: Vec<Diagnostic> = messages.lines().filter_map(|line| self.diagnostic(line, sources)).collect();
        found.dedup();
        found
    }

    fn diagnostic(&self, line: &str, sources: &Sources) -> Option<Diagnostic> {
        let message: serde_json::Value = serde_json::from_str(line).ok()?;
        let text = message["message"].as_str()?;
        if message["level"] != "error" || text.starts_with("aborting due to") {
            return None;
        }
        let spans = message["spans"].as_array()?;
        let primary = spans.iter().find(|span| span["is_primary"] == true);
        let place = |span: &serde_json::Value| {
            let origin = self.origin(span["line_start"].as_u64().unwrap_or(0));
            narrowed(origin, span, sources).unwrap_or(origin)
        };
        let mut diagnostic = Diagnostic::new(Code::TypeMismatch, primary.map_or(Span::NONE, place), text.to_string());
        let notes = message["children"].as_array().into_iter().flatten().filter(|child| child["level"] == "note");
        // Of functions, the label says only that they differ.
        let types = notes.filter_map(|note| note["message"].as_str()).find(|note| note.starts_with("expected fn "));
        let label = primary.and_then(|span| span["label"].as_str());
        if let Some(label) = types.or(label) {
            let lines: Vec<&str> = label.lines().map(str::trim).collect();
            diagnostic = diagnostic.label(lines.join(", "));
        }
        for span in spans.iter().filter(|span| span["is_primary"] != true) {
            let origin = place(span);
            if let (Some(label), true) = (span["label"].as_str(), origin != Span::NONE) {
                diagnostic = diagnostic.note(origin, label.to_string());
            }
        }
        if let Some(name) = primary.filter(|_| lacks_type(&message)).and_then(pointed_at) {
            return Some(Diagnostic {
                message: format!("cannot infer the type of `{name}`"),
                ..diagnostic.help(format!("annotate its declaration: `{name}: T`, or `{name}: &mut T` for state"))
            });
        }
        let help = message["children"].as_array().into_iter().flatten().find(|child| child["level"] == "help");
        if let Some(help) = help.and_then(help_text) {
            diagnostic = diagnostic.help(help);
        }
        Some(diagnostic)
    }

    /// The origin of a line, counted from 1.
    fn origin(&self, line: u64) -> Span {
        let index = usize::try_from(line).ok().and_then(|line| line.checked_sub(1));
        index.and_then(|index| self.lines.get(index)).copied().unwrap_or(Span::NONE)
    }
}

/// Returns the text of rustc's help. A similar name is added, because rustc shows it only as an edit.
fn help_text(help: &serde_json::Value) -> Option<String> {
    let text = help["message"].as_str()?;
    let name = help["spans"][0]["suggested_replacement"].as_str().filter(|_| text.ends_with("similar name exists"));
    Some(name.map_or_else(|| text.to_string(), |name| format!("{text}: `{name}`")))
}

/// Returns the tokens of `text` without attributes and visibilities, which the probe changes.
fn comparable_tokens(text: &str) -> Option<Vec<Token<'_>>> {
    let (mut tokens, _) = lex(text)?;
    let changed =
        Vec::from_iter(tokens.windows(3).filter_map(|next| match [next[0].text, next[1].text, next[2].text] {
            ["#", "[", _] | ["pub", "(", "crate" | "super" | "self" | "in"] => {
                Some(next[0].range.start..next[1].range.end)
            }
            _ => None,
        }));
    tokens.retain(|token| token.text != "pub" && !changed.iter().any(|range| range.contains(&token.range.start)));
    Some(tokens)
}

/// Finds the tokens that rustc highlights within `origin`, the closure or item that a line of the probe was printed from.
fn narrowed(origin: Span, span: &serde_json::Value, sources: &Sources) -> Option<Span> {
    let [line] = span["text"].as_array()?.as_slice() else { return None };
    let text = line["text"].as_str()?;
    let byte =
        |field: &str| Some(text.char_indices().nth(usize::try_from(line[field].as_u64()?).ok()?.checked_sub(1)?)?.0);
    let highlighted = byte("highlight_start")?..byte("highlight_end")?;
    let (file, local) = sources.locate(origin)?;
    let printed = comparable_tokens(text.strip_suffix(',').unwrap_or(text))?;
    let written = comparable_tokens(file.text.get(local.start as usize..local.end as usize)?)?;
    let written = &written[written.len().checked_sub(printed.len())?..];
    let pairs = || printed.iter().zip(written);
    if pairs().any(|(printed, written)| printed.text != written.text) {
        return None;
    }
    let tokens = pairs().filter(|(printed, _)| highlighted.contains(&printed.range.start)).map(|(_, written)| {
        let start = origin.start + written.range.start as u32;
        Span { start, end: start + written.text.len() as u32 }
    });
    tokens.reduce(Span::to)
}

/// Whether rustc asks for a type that it cannot infer.
fn lacks_type(message: &serde_json::Value) -> bool {
    matches!(message["code"]["code"].as_str(), Some("E0282" | "E0283" | "E0284"))
}

/// The name that a span of rustc is about, or the pattern.
fn pointed_at(span: &serde_json::Value) -> Option<String> {
    let line = span["text"].as_array()?.first()?;
    let [start, end] = ["highlight_start", "highlight_end"].map(|field| line[field].as_u64());
    let (start, end) = (usize::try_from(start?).ok()?, usize::try_from(end?).ok()?);
    let name: String =
        line["text"].as_str()?.chars().skip(start.checked_sub(1)?).take(end.checked_sub(start)?).collect();
    syn::parse_str::<syn::Ident>(&name).is_ok().then_some(name)
}

fn unnamed(program: &Program, id: OperatorId, name: &str) -> Diagnostic {
    let operator = program.operator(id);
    Diagnostic::new(Code::TypeMismatch, operator.span, format!("`{name}` is a type that generated code cannot name"))
        .label("elements of such a type cannot be stored or sent")
        .help("use a struct, a tuple or a collection")
}

/// Replaces printed paths by paths that can be imported.
struct Renamed<'a>(&'a BTreeSet<String>);

impl VisitMut for Renamed<'_> {
    fn visit_path_mut(&mut self, path: &mut syn::Path) {
        syn::visit_mut::visit_path_mut(self, path);
        let names: Vec<String> = path.segments.iter().map(|segment| segment.ident.to_string()).collect();
        if names.len() < 2 {
            return;
        }
        let Some(last) = path.segments.pop() else { return };
        let public = match names[0].as_str() {
            // These are `MemberId` and `ClientId`, which generated code imports.
            TypeProbe::CRATE_NAME if names[1] == "rt" => last.ident.to_string(),
            // No program imports the states of the expansion of shards, so they keep their paths.
            TypeProbe::CRATE_NAME if names.join("::").contains("::__runtime::suki_runtime::op::sharded::") => {
                format!("suki_runtime::op::sharded::{}", last.ident)
            }
            TypeProbe::CRATE_NAME => path_of_type(&last.ident.to_string()),
            "alloc" | "core" | "std" => super::standard::public_path(&names),
            // A type of another crate may be in a private module, from which the crate exports it.
            _ if self.0.contains(&last.ident.to_string()) => format!("::messages::{}", last.ident),
            _ => format!("::messages::{}", names.join("::")),
        };
        if let Ok(mut renamed) = syn::parse_str::<syn::Path>(&public) {
            if let Some(segment) = renamed.segments.last_mut() {
                segment.arguments = last.arguments;
            }
            *path = renamed;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_type_has_the_name_of_its_parameter() {
        let probe = TypeProbe { text: String::new(), lines: vec![Span { start: 4, end: 9 }], operators: Vec::new() };
        let said = |code: &str, message: &str, line: &str, highlight: [usize; 2]| {
            let text =
                serde_json::json!([{ "text": line, "highlight_start": highlight[0], "highlight_end": highlight[1] }]);
            let span =
                serde_json::json!({ "is_primary": true, "line_start": 1, "label": "must be known", "text": text });
            let message =
                serde_json::json!({ "level": "error", "message": message, "code": { "code": code }, "spans": [span] });
            let [diagnostic] = &probe.diagnostics(&message.to_string())[..] else { panic!("one error") };
            (diagnostic.message.clone(), diagnostic.help.is_some())
        };
        let needed = "type annotations needed";
        let named = said("E0282", needed, "|state, (id, _), out| out.push(state.next(id))", [2, 7]);
        assert_eq!(named, ("cannot infer the type of `state`".into(), true));
        // What has no name is said as rustc says it.
        assert_eq!(said("E0282", needed, "|_| Vec::new()", [5, 13]), (needed.into(), false));
        assert_eq!(said("E0308", "mismatched types", "|state| 1", [2, 7]), ("mismatched types".into(), false));
    }
}
