//! Finds the name at a position of a document, and its declaration.

use super::documents::Documents;
use super::names::{Name, declaration, names};
use super::position::byte;
use lsp_types::{Position, Uri};
use suki_ir::Reading;

/// A name with the text that it stands in, and where it is declared.
pub struct Found {
    /// The program that the editor's text is, with its files.
    pub reading: Reading,
    /// The byte that was pointed at.
    pub byte: usize,
    /// The name there, if there is one.
    pub name: Option<Name>,
    /// The file that declares it, by its place among the files, and the declaration.
    pub declared: Option<(usize, Name)>,
}

/// Returns the item at a position in an open document.
pub fn find(documents: &Documents, uri: &Uri, position: Position) -> Option<Found> {
    let reading = documents.read(uri)?;
    let text = reading.sources.files().first()?.text.clone();
    let byte = byte(&text, position);
    let all = names(&text);
    let at = all.iter().position(|name| name.bytes.start <= byte && byte <= name.bytes.end);
    let declared = at.and_then(|at| {
        if let Some(own) = declaration(&all, at) {
            return Some((0, all[own].clone()));
        }
        elsewhere(&reading, &all[at])
    });
    Some(Found { byte, name: at.map(|at| all[at].clone()), declared, reading })
}

/// The declaration of a name in the files that a text uses.
pub fn elsewhere(reading: &Reading, name: &Name) -> Option<(usize, Name)> {
    for (file, source) in reading.sources.files().iter().enumerate().skip(1) {
        let mut all = names(&source.text);
        all.push(Name { flow: None, declares: None, ..name.clone() });
        if let Some(at) = declaration(&all, all.len() - 1) {
            return Some((file, all[at].clone()));
        }
    }
    None
}
