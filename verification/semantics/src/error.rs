//! Errors of the interpreter.

use std::fmt;

/// An error that ends the interpretation: a closure that fails, an unsupported construct, a limit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InterpretError {
    words: String,
    needs_compiled_code: bool,
    /// For a panic, the steps that lead to it.
    run: Option<Vec<String>>,
}

impl InterpretError {
    /// Creates an error with this message.
    pub fn new(words: impl Into<String>) -> Self {
        InterpretError { words: words.into(), needs_compiled_code: false, run: None }
    }

    /// An error about what the program defines in Rust, and the interpreter cannot call.
    pub(crate) fn needing_compiled_code(words: impl Into<String>) -> Self {
        InterpretError { needs_compiled_code: true, ..Self::new(words) }
    }

    /// Creates the error of a closure that has panicked. The text begins with the place, followed by `: ` and the message.
    pub fn panic(words: impl Into<String>) -> Self {
        InterpretError { run: Some(Vec::new()), ..Self::new(words) }
    }

    /// Returns whether a closure has panicked.
    pub fn is_panic(&self) -> bool {
        self.run.is_some()
    }

    /// Returns the run that leads to a panic, with one line for each step. It is empty for other errors.
    pub fn run(&self) -> &[String] {
        self.run.as_deref().unwrap_or_default()
    }

    /// Attaches a run if this is a panic.
    pub(crate) fn with_run(self, lines: Vec<String>) -> Self {
        InterpretError { run: self.run.map(|_| lines), ..self }
    }

    /// Whether nothing is wrong with the program, only the interpreter cannot run it.
    pub fn needs_compiled_code(&self) -> bool {
        self.needs_compiled_code
    }
}

impl fmt::Display for InterpretError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.words)
    }
}

impl std::error::Error for InterpretError {}
