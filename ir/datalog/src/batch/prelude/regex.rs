//! Regular expressions for `match`: ECMAScript syntax over bytes, without backreferences and lookahead.
//!
//! Patterns may be data, so they are interpreted while they are parsed. Each function consumes a part of the pattern, and maps the set
//! of positions at which that part may start to the set at which it may end. There is no backtracking.

use std::collections::BTreeSet;

/// Returns whether all of `text` matches, or stops the program if the pattern is invalid.
pub fn is_match(pattern: &str, text: &str, line: u64) -> bool {
    regex_match(pattern, text)
        .unwrap_or_else(|why| panic!("the rule in line {line} matches {pattern:?}, which has {why}"))
}

/// Returns whether all of `text` matches. An error depends only on the pattern.
pub fn regex_match(pattern: &str, text: &str) -> Result<bool, &'static str> {
    let mut rest = pattern.as_bytes();
    let ends = regex_alternatives(&mut rest, text.as_bytes(), &BTreeSet::from([0]), 0)?;
    if rest.is_empty() { Ok(ends.contains(&text.len())) } else { Err("an unmatched `)`") }
}

/// Consumes `prefix` if it comes next.
pub fn regex_takes(rest: &mut &[u8], prefix: &str) -> bool {
    rest.strip_prefix(prefix.as_bytes()).map(|after| *rest = after).is_some()
}

/// Matches sequences between `|`.
pub fn regex_alternatives(
    rest: &mut &[u8],
    text: &[u8],
    starts: &BTreeSet<usize>,
    depth: usize,
) -> Result<BTreeSet<usize>, &'static str> {
    let (mut all, mut ends) = (BTreeSet::new(), starts.clone());
    let is_word = |at: usize| text.get(at).is_some_and(|byte| byte.is_ascii_alphanumeric() || *byte == b'_');
    while rest.first().is_some_and(|byte| *byte != b')') {
        match ["|", "^", "$", "\\b", "\\B"].into_iter().find(|sign| regex_takes(rest, sign)) {
            Some("|") => all.extend(std::mem::replace(&mut ends, starts.clone())),
            Some("^") => ends.retain(|at| *at == 0),
            Some("$") => ends.retain(|at| *at == text.len()),
            Some(sign) => ends.retain(|at| (is_word(at.wrapping_sub(1)) != is_word(*at)) == (sign == "\\b")),
            None => ends = regex_repetition(rest, text, &ends, depth)?,
        }
    }
    Ok(&all | &ends)
}

/// Matches an atom and its quantifier.
pub fn regex_repetition(
    rest: &mut &[u8],
    text: &[u8],
    starts: &BTreeSet<usize>,
    depth: usize,
) -> Result<BTreeSet<usize>, &'static str> {
    let atom = *rest;
    let mut ends = regex_atom(rest, text, starts, depth)?;
    let (least, most) = match ["*", "+", "?", "{"].into_iter().find(|sign| regex_takes(rest, sign)) {
        None => return Ok(ends),
        Some("*") => (0, usize::MAX),
        Some("+") => (1, usize::MAX),
        Some("?") => (0, 1),
        Some(_) => regex_counts(rest).ok_or("an invalid count in braces")?,
    };
    // Laziness does not change whether the whole text matches.
    regex_takes(rest, "?");
    let mut all = if least == 0 { starts.clone() } else { BTreeSet::new() };
    for count in 1..=most {
        // More repetitions than bytes include an empty one, which can be repeated at will.
        if count >= least || count > text.len() {
            ends.retain(|at| all.insert(*at));
        }
        if ends.is_empty() || count == most || text.is_empty() {
            break;
        }
        ends = regex_atom(&mut &*atom, text, &ends, depth)?;
    }
    Ok(all)
}

/// Parses the rest of `{2}`, `{2,}` or `{2,5}`.
pub fn regex_counts(rest: &mut &[u8]) -> Option<(usize, usize)> {
    let end = rest.iter().position(|byte| !byte.is_ascii_digit() && *byte != b',')?;
    let counts = std::str::from_utf8(&rest[..end]).ok()?;
    *rest = rest[end..].strip_prefix(b"}")?;
    let (least, most) = counts.split_once(',').unwrap_or((counts, counts));
    let (least, most) = (least.parse().ok()?, if most.is_empty() { usize::MAX } else { most.parse().ok()? });
    (least <= most).then_some((least, most))
}

/// Matches a group or one byte.
pub fn regex_atom(
    rest: &mut &[u8],
    text: &[u8],
    starts: &BTreeSet<usize>,
    depth: usize,
) -> Result<BTreeSet<usize>, &'static str> {
    let sign = ["(?:", "(?", "(", "[^", "[", ".", "*", "+", "?", "{"].into_iter().find(|sign| regex_takes(rest, sign));
    let ranges = match sign {
        Some("(?") => return Err("an unsupported kind of group"),
        Some("(" | "(?:") if depth == 48 => return Err("groups that are nested more than 48 deep"),
        Some("(" | "(?:") => {
            let ends = regex_alternatives(rest, text, starts, depth + 1)?;
            return if regex_takes(rest, ")") { Ok(ends) } else { Err("an unmatched `(`") };
        }
        Some("[" | "[^") => regex_class(rest)?,
        Some(".") => b"\n\n\r\r".to_vec(),
        Some(_) => return Err("a quantifier with nothing to repeat"),
        None => regex_ranges(rest)?,
    };
    let is_negated = sign == Some("[^") || sign == Some(".");
    let fits = |byte: &u8| ranges.chunks(2).any(|range| (range[0]..=range[1]).contains(byte)) != is_negated;
    Ok(starts.iter().filter(|at| text.get(**at).is_some_and(fits)).map(|at| at + 1).collect())
}

/// Parses the rest of a class in brackets. Returns the first and the last byte of each of its ranges.
pub fn regex_class(rest: &mut &[u8]) -> Result<Vec<u8>, &'static str> {
    let mut all = Vec::new();
    while !regex_takes(rest, "]") {
        let first = regex_ranges(rest)?;
        if rest.starts_with(b"-]") || !regex_takes(rest, "-") {
            all.extend(first);
            continue;
        }
        match [first, regex_ranges(rest)?].concat()[..] {
            [a, b, c, d] if a == b && b <= c && c == d && d.is_ascii() => all.extend([a, d]),
            _ => return Err("a range that is not ascending or not ASCII"),
        }
    }
    Ok(all)
}

/// Parses a byte, an escape or a named class. Returns the first and the last byte of each of its ranges.
pub fn regex_ranges(rest: &mut &[u8]) -> Result<Vec<u8>, &'static str> {
    let named: [(&str, &[u8]); 23] = [
        ("\\d", b"09"),
        ("\\D", b"\0/:\xff"),
        ("\\s", b"\t\r  "),
        ("\\S", b"\0\x08\x0e\x1f!\xff"),
        ("\\w", b"09AZ__az"),
        ("\\W", b"\0/:@[^``{\xff"),
        ("\\f", b"\x0c\x0c"),
        ("\\n", b"\n\n"),
        ("\\r", b"\r\r"),
        ("\\t", b"\t\t"),
        ("\\v", b"\x0b\x0b"),
        ("[:alnum:]", b"09AZaz"),
        ("[:alpha:]", b"AZaz"),
        ("[:blank:]", b"\t\t  "),
        ("[:cntrl:]", b"\0\x1f\x7f\x7f"),
        ("[:digit:]", b"09"),
        ("[:graph:]", b"!~"),
        ("[:lower:]", b"az"),
        ("[:print:]", b" ~"),
        ("[:punct:]", b"!/:@[`{~"),
        ("[:space:]", b"\t\r  "),
        ("[:upper:]", b"AZ"),
        ("[:xdigit:]", b"09AFaf"),
    ];
    if let Some((_, ranges)) = named.iter().find(|(name, _)| regex_takes(rest, name)) {
        return Ok(ranges.to_vec());
    }
    let (byte, length) = match **rest {
        [] => return Err("an unmatched `[`"),
        [b'[', b':' | b'.' | b'=', ..] => return Err("an unsupported named class"),
        [b'\\', byte, ..] if !byte.is_ascii_alphanumeric() => (byte, 2),
        [b'\\', ..] => return Err("an unsupported escape or a backreference"),
        [byte, ..] => (byte, 1),
    };
    *rest = &rest[length..];
    Ok(vec![byte, byte])
}
