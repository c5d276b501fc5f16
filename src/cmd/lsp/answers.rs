//! What is answered to an editor's requests.

use super::documents::Documents;
use super::found::{Found, elsewhere, find};
use super::hover;
use super::names::{Declared, Name, declaration, names};
use super::plans::Plans;
use super::position::range;
use super::uri::uri;
use lsp_types::{
    DocumentFormattingParams, GotoDefinitionParams, GotoDefinitionResponse, Hover, HoverContents, HoverParams,
    Location, MarkupContent, MarkupKind, PrepareRenameResponse, RenameParams, TextDocumentPositionParams, TextEdit,
    Uri, WorkspaceEdit,
};
use std::collections::HashMap;
use suki_ir::Reading;
use suki_ir::text::format as laid_out;

/// What is known of what stands there.
pub fn hover(documents: &Documents, plans: &Plans, asked: &HoverParams) -> Option<Hover> {
    let TextDocumentPositionParams { text_document, position } = &asked.text_document_position_params;
    let found = find(documents, &text_document.uri, *position)?;
    let value = hover::words(&found, plans.last().as_deref())?;
    let text = &found.reading.sources.files().first()?.text;
    let range = found.name.as_ref().map(|name| range(text, name.bytes.clone()));
    Some(Hover { contents: HoverContents::Markup(MarkupContent { kind: MarkupKind::Markdown, value }), range })
}

/// Where a name is declared.
pub fn definition(documents: &Documents, asked: &GotoDefinitionParams) -> Option<GotoDefinitionResponse> {
    let TextDocumentPositionParams { text_document, position } = &asked.text_document_position_params;
    let found = find(documents, &text_document.uri, *position)?;
    let (file, name) = found.declared?;
    let source = found.reading.sources.files().get(file)?;
    let range = range(&source.text, name.bytes);
    Some(GotoDefinitionResponse::Scalar(Location { uri: uri(&source.name)?, range }))
}

/// Whether what stands there can have another name.
pub fn prepare_rename(
    documents: &Documents,
    asked: &TextDocumentPositionParams,
) -> Result<PrepareRenameResponse, String> {
    let found = find(documents, &asked.text_document.uri, asked.position).ok_or("the document is not open")?;
    let (name, _) = renamed(&found)?;
    let text = &found.reading.sources.files()[0].text;
    Ok(PrepareRenameResponse::RangeWithPlaceholder {
        range: range(text, name.bytes.clone()),
        placeholder: name.text.clone(),
    })
}

/// The name, and what declares it, when it is one that can be renamed.
fn renamed(found: &Found) -> Result<(&Name, &(usize, Name)), String> {
    let name = found.name.as_ref().ok_or("no name at this position")?;
    let declared = found.declared.as_ref().ok_or(format!("`{}` is not declared", name.text))?;
    match declared.1.declares {
        Some(Declared::Item) => Err(format!("`{}` is a Rust name, and cannot be renamed", name.text)),
        _ => Ok((name, declared)),
    }
}

/// Renames a declaration in all programs that use its file. Fails if one of them would get an error.
pub fn rename(documents: &Documents, asked: &RenameParams) -> Result<WorkspaceEdit, String> {
    let TextDocumentPositionParams { text_document, position } = &asked.text_document_position;
    let found = find(documents, &text_document.uri, *position).ok_or("the document is not open")?;
    let (name, declared) = renamed(&found)?;
    let new = asked.new_name.as_str();
    let is_name = |character: char| character.is_alphanumeric() || character == '_';
    if !new.starts_with(|first: char| first.is_alphabetic() || first == '_') || !new.chars().all(is_name) {
        return Err(format!("`{new}` is not a valid name"));
    }
    // The protocol's type; its keys are not changed while they are in it.
    #[allow(clippy::mutable_key_type)]
    let mut edits: HashMap<Uri, Vec<TextEdit>> = HashMap::new();
    let mut changed: HashMap<String, String> = HashMap::new();
    let declaring = &found.reading.sources.files()[declared.0].name;
    let others = if declared.1.flow.is_none() { documents.users(declaring, &name.text) } else { Vec::new() };
    let readings = || std::iter::once(&found.reading).chain(&others);
    for reading in readings() {
        let files = reading.sources.files();
        let Some(home) = files.iter().position(|source| source.name == *declaring) else { continue };
        for (file, source) in files.iter().enumerate() {
            let uses = uses(reading, file, &(home, declared.1.clone()));
            let Some(uri) = uri(&source.name).filter(|_| !uses.is_empty()) else { continue };
            let edit = |bytes: &std::ops::Range<usize>| TextEdit {
                range: range(&source.text, bytes.clone()),
                new_text: new.into(),
            };
            edits.insert(uri, uses.iter().map(edit).collect());
            let mut text = source.text.clone();
            uses.iter().rev().for_each(|bytes| text.replace_range(bytes.clone(), new));
            changed.insert(source.name.clone(), text);
        }
    }
    let mut load = |name: &str| match changed.get(name) {
        Some(text) => Ok(text.clone()),
        None => documents.source(name),
    };
    let errors = |reading: &Reading| reading.diagnostics.iter().filter(|it| it.is_error()).count();
    for before in readings() {
        let root = &before.sources.files()[0];
        let after = suki_ir::read(&root.name, changed.get(&root.name).unwrap_or(&root.text), &mut load);
        if errors(&after) > errors(before) {
            let first = after.diagnostics.iter().find(|it| it.is_error()).map_or("", |it| it.message.as_str());
            return Err(format!("cannot rename `{}` to `{new}` in {}: {first}", name.text, root.name));
        }
    }
    Ok(WorkspaceEdit { changes: Some(edits), ..WorkspaceEdit::default() })
}

/// Where a file says the name of a declaration, in order.
fn uses(reading: &Reading, file: usize, declared: &(usize, Name)) -> Vec<std::ops::Range<usize>> {
    let all = names(&reading.sources.files()[file].text);
    let is_meant = |at: usize| match declaration(&all, at) {
        Some(own) => file == declared.0 && all[own].bytes == declared.1.bytes,
        None => {
            let global = declared.1.flow.is_none() && all[at].text == declared.1.text;
            global
                && elsewhere(reading, &all[at])
                    .is_some_and(|other| other.0 == declared.0 && other.1.bytes == declared.1.bytes)
        }
    };
    (0..all.len()).filter(|at| is_meant(*at)).map(|at| all[at].bytes.clone()).collect()
}

/// The text in its canonical layout; nothing when it has none.
pub fn format(documents: &Documents, asked: &DocumentFormattingParams) -> Option<Vec<TextEdit>> {
    let text = documents.text(&asked.text_document.uri)?;
    let formatted = laid_out(text).ok()?;
    if formatted == text {
        return Some(Vec::new());
    }
    Some(vec![TextEdit { range: range(text, 0..text.len()), new_text: formatted }])
}
