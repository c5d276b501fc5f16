//! Line numbers for errors in TOML text.

/// Returns the line number, starting at 1, and the message of a TOML error.
pub(crate) fn line_and_message(text: &str, error: &toml::de::Error) -> (usize, String) {
    (line_of(text, error.span().map_or(0, |span| span.start)), error.message().to_string())
}

/// Returns the line number, starting at 1, of the byte offset `at`.
pub(crate) fn line_of(text: &str, at: usize) -> usize {
    text.as_bytes()[..at.min(text.len())].iter().filter(|byte| **byte == b'\n').count() + 1
}
