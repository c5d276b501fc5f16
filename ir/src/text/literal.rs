//! Strings and durations.

use super::cursor::Cursor;
use super::lex::Lexical;
use crate::{Code, Diagnostic, Span};

/// Reads a duration in whole milliseconds.
///
/// # Errors
/// When it is no duration, zero, or too long to count.
pub(super) fn duration_ms(cursor: &mut Cursor) -> Result<u64, Diagnostic> {
    let Some((Lexical::Literal, literal)) = cursor.next() else {
        return Err(bad_duration(cursor.span(), &format!("expected a duration, found {}", cursor.found())));
    };
    let duration = milliseconds(literal, cursor.span())?;
    cursor.advance(1);
    Ok(duration)
}

fn bad_duration(span: Span, message: &str) -> Diagnostic {
    Diagnostic::new(Code::BadDuration, span, message).help("write it as `20ms` or `1s`")
}

/// The milliseconds that a literal at `span` means.
///
/// # Errors
/// As for [`duration_ms`].
pub(super) fn milliseconds(literal: &str, span: Span) -> Result<u64, Diagnostic> {
    let error = |message| bad_duration(span, message);
    let Ok(syn::Lit::Int(literal)) = syn::parse_str(literal) else {
        return Err(error("a duration must be a whole number of `ms`, `s`, `min` or `h`"));
    };
    let unit_ms = match literal.suffix() {
        "ms" => 1,
        "s" => 1_000,
        "min" => 60_000,
        "h" => 3_600_000,
        "" => return Err(error("a duration needs a unit, `ms`, `s`, `min` or `h`")),
        _ => return Err(error("the unit of a duration must be `ms`, `s`, `min` or `h`")),
    };
    let duration = literal.base10_digits().parse::<u64>().ok().and_then(|count| count.checked_mul(unit_ms));
    match duration {
        Some(0) => Err(error("a duration must be greater than 0")),
        Some(duration) => Ok(duration),
        None => Err(error("this duration is too long")),
    }
}

/// Reads a string.
pub(super) fn text(cursor: &mut Cursor) -> Option<String> {
    let (Lexical::Literal, literal) = cursor.next()? else { return None };
    let text = unquoted(literal)?;
    cursor.advance(1);
    Some(text)
}

/// What a string literal means; none for literals of other sorts and those with a suffix.
pub(super) fn unquoted(literal: &str) -> Option<String> {
    if let Some(plain) = literal.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'))
        && !plain.contains(['\\', '\r'])
    {
        return Some(plain.to_string());
    }
    let Ok(syn::Lit::Str(text)) = syn::parse_str(literal) else { return None };
    text.suffix().is_empty().then(|| text.value())
}
