//! Line numbers and messages for errors in TOML text. `suki-cost-model` includes this file too.

/// Returns the line number, starting at 1, and the message of a TOML error.
pub fn line_and_message(text: &str, error: &toml::de::Error) -> (usize, String) {
    (line_of(text, error.span().map_or(0, |span| span.start)), message(text, error))
}

/// Returns the message of a TOML error. If the error is at a space that TOML does not allow, it names that character instead.
pub fn message(text: &str, error: &toml::de::Error) -> String {
    let line = text.lines().nth(line_of(text, error.span().map_or(0, |span| span.start)) - 1).unwrap_or_default();
    // Strings and comments may contain any character.
    let code = String::from_iter(line.split(['"', '\'']).step_by(2));
    let is_odd =
        |letter: &char| !letter.is_ascii() && letter.is_whitespace() || ['\u{200b}', '\u{2060}'].contains(letter);
    match code.chars().take_while(|letter| *letter != '#').find(is_odd) {
        Some('\u{a0}') => "this line has a no-break space (U+00A0); replace it with an ordinary space".into(),
        Some(odd) => {
            format!("this line has the space character U+{:04X}; replace it with an ordinary space", odd as u32)
        }
        None => error.message().to_string(),
    }
}

/// Returns the line number, starting at 1, of the byte offset `at`.
pub fn line_of(text: &str, at: usize) -> usize {
    text.as_bytes()[..at.min(text.len())].iter().filter(|byte| **byte == b'\n').count() + 1
}
