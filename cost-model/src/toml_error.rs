//! Line numbers and messages for errors in TOML text.

/// Returns the line number, starting at 1, and the message of a TOML error.
pub(crate) fn line_and_message(text: &str, error: &toml::de::Error) -> (usize, String) {
    (line_of(text, error.span().map_or(0, |span| span.start)), message(text, error))
}

/// Returns the message of a TOML error. If the error is at a space that TOML does not allow, it names that character instead.
pub(crate) fn message(text: &str, error: &toml::de::Error) -> String {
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
pub(crate) fn line_of(text: &str, at: usize) -> usize {
    text.as_bytes()[..at.min(text.len())].iter().filter(|byte| **byte == b'\n').count() + 1
}

#[cfg(test)]
mod tests {
    use crate::{Profile, Target};

    #[test]
    fn a_space_that_toml_forbids_is_named() {
        let check = |text: &str, expect: &str| {
            for message in [Profile::parse(text).unwrap_err().message, Target::parse(text).unwrap_err().message] {
                assert!(message.contains(expect), "{message}");
            }
        };
        check("hash_ns =\u{a0}3", "no-break space (U+00A0)");
        check("\n\u{a0}hash_ns = 3", "no-break space (U+00A0)");
        check("hash_ns = 3\u{202f}000", "U+202F");
        check("hsah_ns = \"\u{a0}\" # \u{a0}", "unknown field");
    }
}
