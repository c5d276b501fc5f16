//! Errors and warnings about a program, with their positions in the Rust source.

use std::fmt::{self, Display, Formatter};
use std::panic::Location;
use suki_ir::{Code, Severity};

/// A position in a Rust source file.
pub type Place = &'static Location<'static>;

/// One error or warning about a program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// The error code, if the program violates a rule of the language. `suki-opt explain S0010` describes a code.
    pub code: Option<Code>,
    /// A one-line description.
    pub message: String,
    /// Source positions with their labels. The first is the primary position.
    pub places: Vec<(Place, String)>,
    /// The word to highlight at the primary position.
    pub word: Option<String>,
    /// A suggested fix.
    pub help: Option<String>,
}

impl Problem {
    /// Creates an error with one source position.
    pub(crate) fn new(at: Place, message: impl Into<String>, help: impl Into<String>) -> Self {
        let help = Some(help.into()).filter(|help| !help.is_empty());
        Self { code: None, message: message.into(), places: vec![(at, String::new())], word: None, help }
    }

    /// Returns `true` for an error, and `false` for a warning.
    pub fn is_error(&self) -> bool {
        self.code.is_none_or(|code| code.severity() == Severity::Error)
    }
}

/// Formats the problem as `src/main.rs:12:20: error: ..`, followed by the suggested fix.
impl Display for Problem {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let word = if self.is_error() { "error" } else { "warning" };
        match self.places.first() {
            Some((at, _)) => write!(f, "{at}: {word}: {}", self.message)?,
            None => write!(f, "{word}: {}", self.message)?,
        }
        self.help.as_ref().map_or(Ok(()), |help| write!(f, "\n  {help}"))
    }
}

/// All problems found in a program.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Problems(pub Vec<Problem>);

impl Display for Problems {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        for (at, problem) in self.0.iter().enumerate() {
            write!(f, "{}{problem}", if at > 0 { "\n" } else { "" })?;
        }
        Ok(())
    }
}

impl std::error::Error for Problems {}
