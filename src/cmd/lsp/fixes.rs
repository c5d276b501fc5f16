//! What the author could state so that there is a better plan, as edits.

use super::documents::Documents;
use super::plans::Plans;
use super::position::range;
use crate::report::{Edit, Suggestion};
use lsp_types::{CodeAction, CodeActionKind, CodeActionParams, TextEdit, WorkspaceEdit};
use std::collections::HashMap;

/// The edits that bring most, where they touch the lines that the editor asks about.
pub fn fixes(documents: &Documents, plans: &Plans, asked: &CodeActionParams) -> Vec<CodeAction> {
    let found = || {
        let uri = &asked.text_document.uri;
        let reading = documents.read(uri)?;
        let (plan, alternative) = plans.fix(&reading.program)?;
        let Suggestion { alternative, words, how, edits, .. } =
            Suggestion::best(&plan, &|| Some(reading.sources.clone()), vec![alternative]).into_iter().next()?;
        let file = reading.sources.files().first()?;
        let in_this_file = |edit: Edit| {
            (edit.file == file.name).then(|| TextEdit { range: range(&file.text, edit.bytes), new_text: edit.text })
        };
        let edits: Vec<TextEdit> = edits.into_iter().map(in_this_file).collect::<Option<_>>()?;
        let is_asked =
            |edit: &TextEdit| (asked.range.start.line..=asked.range.end.line).contains(&edit.range.start.line);
        if !edits.iter().any(is_asked) {
            return None;
        }
        let gain = alternative.gain;
        // The protocol's type; its keys are not changed while they are in it.
        #[allow(clippy::mutable_key_type)]
        let changes = HashMap::from([(uri.clone(), edits)]);
        Some(CodeAction {
            title: format!("{gain:.1}x with {how}, if {words}"),
            kind: Some(CodeActionKind::QUICKFIX),
            edit: Some(WorkspaceEdit { changes: Some(changes), ..WorkspaceEdit::default() }),
            ..CodeAction::default()
        })
    };
    found().into_iter().collect()
}
