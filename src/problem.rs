//! What ends a run: exit codes, and errors with their place and how to fix them.

use std::path::Path;
use suki_ir::{Sources, Span};
use suki_supervisor::reason;

/// How a run ends, as the process says it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// What was asked for is there.
    Done = 0,
    /// The program has errors, there is no plan for it, or a check failed.
    Failed = 1,
    /// The command could not run: arguments, files.
    CouldNotRun = 2,
}

/// What ends a run early.
#[derive(Debug)]
pub struct Problem {
    /// How the run ends.
    pub exit: Exit,
    /// What is wrong.
    pub message: String,
    /// The line it concerns, in a file that is no program.
    pub line: Option<Box<Line>>,
    /// More of it, one line each.
    pub notes: Vec<String>,
    /// How to fix it.
    pub help: Option<String>,
}

/// A line of a file that is no program.
#[derive(Clone, Debug)]
pub struct Line {
    /// The file.
    pub path: String,
    /// All of it.
    pub text: String,
    /// The line, from 1.
    pub number: usize,
}

impl Line {
    /// The line of a text in which the byte at `offset` is.
    pub fn at(path: &str, text: &str, offset: usize) -> Self {
        let before = text.bytes().take(offset);
        Self { path: path.into(), text: text.into(), number: before.filter(|byte| *byte == b'\n').count() + 1 }
    }
}

impl Problem {
    /// A problem of the program, or of what was found for it.
    pub fn failed(message: impl Into<String>) -> Self {
        Self { exit: Exit::Failed, message: message.into(), line: None, notes: Vec::new(), help: None }
    }

    /// A problem of the command itself.
    pub fn could_not_run(message: impl Into<String>) -> Self {
        Self { exit: Exit::CouldNotRun, ..Self::failed(message) }
    }

    /// Reports that `path` could not be written.
    pub fn cannot_write(path: &Path, error: &std::io::Error) -> Self {
        Self::could_not_run(format!("could not write {}: {}", path.display(), reason(error)))
    }

    /// Points at a line.
    pub fn at(mut self, line: Line) -> Self {
        self.line = Some(Box::new(line));
        self
    }

    /// Points at the line of a program in which `span` begins, if it has one.
    pub fn at_span(self, sources: &Sources, span: Span) -> Self {
        let Some((file, local)) = sources.locate(span) else { return self };
        self.at(Line::at(&file.name, &file.text, local.start as usize))
    }

    /// Says more.
    pub fn notes(mut self, notes: Vec<String>) -> Self {
        self.notes = notes;
        self
    }

    /// Adds the fix.
    pub fn help(mut self, help: impl Into<String>) -> Self {
        self.help = Some(help.into());
        self
    }
}
