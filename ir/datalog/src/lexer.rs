//! The tokens of Datalog, as Soufflé's scanner has them.

use super::syntax::{Fault, fault};

/// A token.
#[derive(Clone, Debug, PartialEq)]
pub enum Token {
    /// A word.
    Name(String),
    /// A whole number.
    Integer(u64),
    /// A whole number with the suffix `u`.
    Unsigned(u64),
    /// A number with a decimal point.
    Float(f64),
    /// A string, without its quotes and escapes.
    Symbol(String),
    /// Anything else.
    Sign(&'static str),
}

/// Signs, longer ones first.
const SIGNS: [&str; 28] = [
    ":-", "<:", "!=", "<=", ">=", "(", ")", "[", "]", "{", "}", ",", ";", ".", ":", "=", "<", ">", "!", "|", "+", "-",
    "*", "/", "%", "^", "$", "@",
];

/// All tokens with their lines.
pub fn tokens(text: &str) -> Result<Vec<(usize, Token)>, Fault> {
    let (mut found, mut rest, mut line) = (Vec::new(), text, 1);
    let is_word = |letter: char| letter.is_alphanumeric() || letter == '_' || letter == '?';
    while let Some(letter) = rest.chars().next() {
        let word_from = |at: usize| rest[at..].find(|letter| !is_word(letter)).map_or(rest.len(), |end| at + end);
        let (token, length) = if letter.is_whitespace() {
            (None, letter.len_utf8())
        } else if rest.starts_with("//") {
            (None, rest.find('\n').unwrap_or(rest.len()))
        } else if let Some(comment) = rest.strip_prefix("/*") {
            let Some(end) = comment.find("*/") else { return fault(line, "unterminated comment") };
            (None, end + 4)
        } else if letter == '"' {
            let (symbol, length) = symbol(rest).map_err(|message| Fault { line, message })?;
            (Some(Token::Symbol(symbol)), length)
        } else if letter.is_ascii_digit() {
            let whole = word_from(0);
            let has_fraction =
                rest[whole..].strip_prefix('.').is_some_and(|it| it.starts_with(|it: char| it.is_ascii_digit()));
            let end = if has_fraction { word_from(whole + 1) } else { whole };
            (Some(number(&rest[..end]).map_err(|message| Fault { line, message })?), end)
        } else if is_word(letter) {
            let end = word_from(0);
            (Some(Token::Name(rest[..end].into())), end)
        } else if letter == '#' {
            return fault(line, "preprocessor directives are not supported: expand them first, with `cpp -P`");
        } else if let Some(sign) = SIGNS.into_iter().find(|sign| rest.starts_with(sign)) {
            (Some(Token::Sign(sign)), sign.len())
        } else {
            return fault(line, format!("unexpected character `{letter}`"));
        };
        found.extend(token.map(|token| (line, token)));
        line += rest[..length].matches('\n').count();
        rest = &rest[length..];
    }
    Ok(found)
}

/// `12`, `0x1f`, `0b101`, `1.5`, and `12u`, which is unsigned.
fn number(word: &str) -> Result<Token, String> {
    if word.contains('.') {
        let value = word.parse::<f64>().ok().filter(|value| value.is_finite());
        return value.map(Token::Float).ok_or_else(|| format!("`{word}` is not a number"));
    }
    let digits = word.strip_suffix('u').unwrap_or(word);
    let value = match (digits.strip_prefix("0x"), digits.strip_prefix("0b")) {
        (Some(digits), _) => u64::from_str_radix(digits, 16),
        (_, Some(digits)) => u64::from_str_radix(digits, 2),
        _ => digits.parse(),
    };
    value
        .map(if digits == word { Token::Integer } else { Token::Unsigned })
        .map_err(|_| format!("`{word}` is not a 64-bit integer"))
}

/// The text at the start of `rest`, and its length there.
fn symbol(rest: &str) -> Result<(String, usize), String> {
    let (mut text, mut letters) = (String::new(), rest.char_indices().skip(1));
    while let Some((at, letter)) = letters.next() {
        match letter {
            '"' => return Ok((text, at + 1)),
            '\n' => break,
            '\\' => text.push(match letters.next() {
                Some((_, 'a')) => '\u{7}',
                Some((_, 'b')) => '\u{8}',
                Some((_, 'f')) => '\u{c}',
                Some((_, 'n')) => '\n',
                Some((_, 'r')) => '\r',
                Some((_, 't')) => '\t',
                Some((_, 'v')) => '\u{b}',
                Some((_, letter @ ('"' | '\'' | '\\'))) => letter,
                Some((_, other)) => return Err(format!("unknown escape sequence `\\{other}`")),
                None => break,
            }),
            _ => text.push(letter),
        }
    }
    Err("unterminated string".into())
}
