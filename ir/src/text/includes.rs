//! `use "cells/q.ir";` and `use std::replicated;`: finds all files of a program. Files are read by whoever calls; nothing
//! here does I/O.

use super::groups::Tokens;
use super::lex::Lexical;
use super::literal::unquoted;
use super::split::{self, Head, Statement, statements};
use crate::limits::{FILES_BYTES_MAX, FILES_MAX};
use crate::source::Sources;
use crate::{Code, Diagnostic, LIBRARY, LibraryModule, Span};
use std::collections::HashMap;

/// Gives the text of the file of that name, or says why there is none.
pub type Load<'a> = dyn FnMut(&str) -> Result<String, String> + Send + 'a;

/// All files that the first of `sources` uses, and those that they use, each once.
pub(super) fn load(sources: &mut Sources, load: &mut Load, report: &mut dyn FnMut(Diagnostic)) {
    let first = sources.files()[0].name.clone();
    let mut loader = Loader { sources, load, report, known: HashMap::from([(first, 0)]), path: vec![0] };
    loader.uses_of(0);
}

struct Loader<'a, 'l> {
    sources: &'a mut Sources,
    load: &'a mut Load<'l>,
    report: &'a mut dyn FnMut(Diagnostic),
    known: HashMap<String, usize>,
    /// The files that lead to the one being read.
    path: Vec<usize>,
}

impl Loader<'_, '_> {
    /// Recursion is bounded by the number of files.
    fn uses_of(&mut self, file: usize) {
        let mut first: HashMap<String, Span> = HashMap::new();
        for (used, span) in uses(&self.sources.files()[file].text, self.sources.base(file)) {
            let path = match used {
                Used::File(path) => path,
                Used::Library(module) => {
                    self.library(module, span, &mut first);
                    continue;
                }
            };
            let name = match resolved(&self.sources.files()[file].name, &path) {
                Ok(name) => name,
                Err(reason) => {
                    let error = Diagnostic::new(Code::UnknownFile, span, format!("{path:?} is not an import path"));
                    (self.report)(error.label(reason).help("use a relative path, such as \"cells/quorum.ir\""));
                    continue;
                }
            };
            if let Some(before) = first.insert(name.clone(), span) {
                self.twice(&format!("{path:?}"), span, before);
                continue;
            }
            match self.known.get(&name).copied() {
                Some(known) if self.path.contains(&known) => self.cycle(known, &path, span),
                Some(_) => {}
                None => self.file(name, &path, span),
            }
        }
    }

    /// Takes a module of the library, whose texts use one another without cycles.
    fn library(&mut self, module: &LibraryModule, span: Span, first: &mut HashMap<String, Span>) {
        let name = format!("std::{}", module.name);
        if let Some(before) = first.insert(name.clone(), span) {
            self.twice(&format!("`{name}`"), span, before);
            return;
        }
        if !self.known.contains_key(&name) {
            let number = self.sources.files().len();
            let text =
                if self.sources.has_earlier_flows { module.text_with_earlier_flows() } else { module.text.into() };
            self.sources.push_library(name.clone(), text);
            self.known.insert(name, number);
            self.uses_of(number);
        }
    }

    fn twice(&mut self, what: &str, span: Span, before: Span) {
        let error = Diagnostic::new(Code::DuplicateUse, span, format!("{what} is imported twice"));
        (self.report)(
            error.label("imported again here").note(before, "first imported here").help("remove one of them"),
        );
    }

    fn file(&mut self, name: String, path: &str, span: Span) {
        let limit = |message: String| Diagnostic::new(Code::Limit, span, message);
        if self.sources.files().len() >= FILES_MAX {
            (self.report)(limit(format!("the program has more than {FILES_MAX} files")));
            return;
        }
        let text = match (self.load)(&name) {
            Ok(text) => text,
            Err(reason) => {
                let error = Diagnostic::new(Code::UnknownFile, span, format!("could not read {path:?}: {reason}"));
                (self.report)(error.label("cannot be read").help("paths are relative to the file that contains them"));
                return;
            }
        };
        if self.sources.bytes() + text.len() > FILES_BYTES_MAX {
            (self.report)(limit(format!("the program's files have more than {FILES_BYTES_MAX} bytes in total")));
            return;
        }
        let number = self.sources.files().len();
        self.sources.push(name.clone(), text);
        self.known.insert(name, number);
        self.path.push(number);
        self.uses_of(number);
        self.path.pop();
    }

    fn cycle(&mut self, known: usize, path: &str, span: Span) {
        let from = self.path.iter().position(|file| *file == known).unwrap_or(0);
        let mut names: Vec<&str> =
            self.path[from..].iter().map(|file| self.sources.files()[*file].name.as_str()).collect();
        names.push(&self.sources.files()[known].name);
        let error =
            Diagnostic::new(Code::CyclicUse, span, format!("circular import of {path:?}: {}", names.join(" -> ")));
        (self.report)(
            error.label("this file imports the current one").help("move the shared definitions to a third file"),
        );
    }
}

/// What a text may use.
pub(super) enum Used {
    /// A file, by its path as written.
    File(String),
    /// A module of the library.
    Library(&'static LibraryModule),
}

/// The files that a text uses, with where it says so.
fn uses(text: &str, base: u32) -> Vec<(Used, Span)> {
    // Nearly all texts use no other: only the others are worth reading twice.
    let mut words = text.split("use").skip(1);
    if !words.any(|after| after.trim_start().starts_with('"'))
        && !LIBRARY.iter().any(|module| text.contains(module.name))
    {
        return Vec::new();
    }
    let tokens = Tokens::of(text, base, &mut |_| {}, &mut Vec::new());
    let all = statements(&tokens, 0, tokens.list.len(), &mut |_| {});
    all.iter().filter(|statement| statement.head == Head::Use).filter_map(used).collect()
}

/// What a `use "file";` or `use std::NAME;` names, with its place; none when it is written otherwise.
pub(super) fn used(statement: &Statement) -> Option<(Used, Span)> {
    let mut cursor = statement.body();
    cursor.advance(1);
    if let Some(module) = split::library(cursor.tokens(), cursor.range().start, cursor.range().end) {
        return Some((Used::Library(module), cursor.rest_span()));
    }
    let span = cursor.span();
    let (kind, text) = cursor.next()?;
    cursor.advance(1);
    if kind != Lexical::Literal || !cursor.is_empty() {
        return None;
    }
    Some((Used::File(unquoted(text)?), span))
}

/// The name of the file that `from` calls `path`.
fn resolved(from: &str, path: &str) -> Result<String, &'static str> {
    if path.starts_with('/') || path.contains(['\\', '\0', ':']) {
        return Err("expected a relative path, with `/` as the separator");
    }
    if !path.ends_with(".ir") {
        return Err("expected a name that ends with `.ir`");
    }
    let folder = from.rsplit_once('/').map_or("", |(folder, _)| folder);
    let rooted = from.starts_with('/');
    let mut parts: Vec<&str> = folder.split('/').filter(|part| !part.is_empty()).collect();
    for part in path.split('/') {
        match part {
            "" | "." => {}
            ".." if parts.last().is_some_and(|last| *last != "..") => {
                parts.pop();
            }
            part => parts.push(part),
        }
    }
    Ok(format!("{}{}", if rooted { "/" } else { "" }, parts.join("/")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_begin_at_the_file_that_uses_them() {
        let check = |from: &str, path: &str, expect: &str| assert_eq!(resolved(from, path).as_deref(), Ok(expect));
        check("a.ir", "b.ir", "b.ir");
        check("x/a.ir", "b.ir", "x/b.ir");
        check("x/a.ir", "cells/./b.ir", "x/cells/b.ir");
        check("x/a.ir", "../b.ir", "b.ir");
        check("a.ir", "../b.ir", "../b.ir");
        check("/x/a.ir", "y/b.ir", "/x/y/b.ir");
        check("<stdin>", "b.ir", "b.ir");
        for wrong in ["/etc/passwd", "b", "c:\\b.ir", "..\\b.ir", "b.txt"] {
            assert!(resolved("a.ir", wrong).is_err(), "{wrong}");
        }
    }
}
