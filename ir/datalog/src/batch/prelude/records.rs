//! Records, which are stored as strings so that recursive types need no table of values.
//!
//! Equal records have equal strings, and the strings sort by their fields. `nil` is `!`, and any other record is its fields between
//! `[` and `]`. A numeric field is `i`, `u` or `f` with 16 hexadecimal digits. A symbol is `s`, its escaped text and a NUL.

use super::{float_column, float_key, parse_integer, read_symbol};

/// Encodes a record with these encoded fields.
pub fn record_of(fields: Vec<String>) -> String {
    format!("[{}]", fields.concat())
}

/// Encodes a `number` field.
pub fn pack_number(value: i64) -> String {
    format!("i{:016x}", value ^ i64::MIN)
}

/// Encodes an `unsigned` field.
pub fn pack_unsigned(value: u64) -> String {
    format!("u{value:016x}")
}

/// Encodes a `float` field.
pub fn pack_float(key: i64) -> String {
    format!("f{:016x}", key ^ i64::MIN)
}

/// Encodes a `symbol` field.
pub fn pack_symbol(text: &str) -> String {
    format!("s{}\0", text.replace('\u{1}', "\u{1}b").replace('\0', "\u{1}a"))
}

/// Decodes an `unsigned` field.
pub fn unpack_unsigned(field: &str) -> u64 {
    u64::from_str_radix(&field[1..], 16).expect("the field is numeric")
}

/// Decodes a `number` or `float` field.
pub fn unpack_number(field: &str) -> i64 {
    unpack_unsigned(field) as i64 ^ i64::MIN
}

/// Decodes a `symbol` field.
pub fn unpack_symbol(field: &str) -> String {
    field[1..field.len() - 1].replace("\u{1}a", "\0").replace("\u{1}b", "\u{1}")
}

/// Returns the bracket, `nil` or scalar field at the start of `rest`.
pub fn record_token(rest: &str) -> &str {
    match rest.as_bytes()[0] {
        b'i' | b'u' | b'f' => &rest[..17],
        b's' => rest.split_inclusive('\0').next().unwrap_or(rest),
        _ => &rest[..1],
    }
}

/// Returns an encoded field of a record that is not `nil`.
pub fn record_field(record: &str, position: usize) -> &str {
    let (mut start, mut end, mut depth) = (1, 1, 0);
    for _ in 0..=position {
        start = end;
        while end == start || depth > 0 {
            let token = record_token(&record[end..]);
            depth += i64::from(token == "[") - i64::from(token == "]");
            end += token.len();
        }
    }
    &record[start..end]
}

/// Formats a record as in `[1, [a, nil]]`.
pub fn record_column(record: &str) -> String {
    let (mut text, mut rest, mut last) = (String::new(), record, "[");
    while !rest.is_empty() {
        let token = record_token(rest);
        text += if last == "[" || token == "]" { "" } else { ", " };
        text += &match &token[..1] {
            "i" => unpack_number(token).to_string(),
            "u" => unpack_unsigned(token).to_string(),
            "f" => float_column(unpack_number(token)),
            "s" => unpack_symbol(token),
            "!" => "nil".to_string(),
            _ => token.to_string(),
        };
        (rest, last) = (&rest[token.len()..], token);
    }
    text
}

/// Returns a record column of a line of a file. See `parse_record` for `schema`.
pub fn read_record(text: &str, delimiter: &str, column: usize, file: &str, line: u64, schema: &str) -> String {
    let field = read_symbol(text, delimiter, column, file, line);
    let value = parse_record(&field, schema);
    value.unwrap_or_else(|| panic!("{file}:{}: column {} is {field:?}, not a record of its type", line + 1, column + 1))
}

/// Parses a record. `schema` is a grammar whose productions are separated by `;`. A number refers to one, and the last is the start.
pub fn parse_record(text: &str, schema: &str) -> Option<String> {
    let (mut record, mut rest, mut expected) = (String::new(), text, vec![schema.rsplit(';').next()?]);
    while let Some(part) = expected.pop() {
        rest = rest.trim_ascii_start();
        let (word, after) = rest.split_at(rest.find([',', ']']).unwrap_or(rest.len()));
        let (token, after) = match part {
            "[" | "]" | "," => (part.replace(',', ""), rest.strip_prefix(part)?),
            "number" => (pack_number(i64::try_from(parse_integer(word.trim())?).ok()?), after),
            "unsigned" => (pack_unsigned(u64::try_from(parse_integer(word.trim())?).ok()?), after),
            "float" => (pack_float(float_key(word.trim().parse().ok()?)), after),
            "symbol" if rest.starts_with('"') => {
                let (mut symbol, mut letters) = (String::new(), rest[1..].chars());
                while let Some(letter) = letters.next().filter(|letter| *letter != '"') {
                    symbol.push(if letter == '\\' { letters.next()? } else { letter });
                }
                (pack_symbol(&symbol), letters.as_str())
            }
            "symbol" => (pack_symbol(word), after),
            _ if word.trim() == "nil" => ("!".to_string(), after),
            _ => {
                expected.extend(schema.split(';').nth(part.parse().ok()?)?.split_whitespace().rev());
                continue;
            }
        };
        record += &token;
        rest = after;
    }
    rest.trim().is_empty().then_some(record)
}
