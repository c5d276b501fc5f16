//! The search for a quoted expression in the text of a program. The analysis of closures records no positions.

use suki_ir::Sources;

/// Returns the file and the line, from 1, at which the abbreviated `expression` begins, if it occurs on only one line.
pub fn only_line<'a>(sources: &'a Sources, expression: &str) -> Option<(&'a str, usize)> {
    // An abbreviation omits code at `..`, and the arguments after a key.
    let start = expression.split("..").next()?.trim_end_matches(')');
    let wanted = Vec::from_iter(tokens(start).map(|(token, _)| token));
    let is_description = ["the ", "a "].iter().any(|article| expression.starts_with(article));
    if is_description || !start.contains(char::is_alphabetic) || wanted.is_empty() {
        return None;
    }
    let mut found = Vec::new();
    for file in sources.files() {
        let all = Vec::from_iter(tokens(&file.text));
        let matches = all.windows(wanted.len()).filter(|window| window.iter().map(|(token, _)| token).eq(&wanted));
        found.extend(matches.map(|window| (file.name.as_str(), window[0].1)));
    }
    found.dedup();
    if let [only] = found[..] { Some(only) } else { None }
}

/// Lists the words and punctuation marks outside line comments, each with its line.
fn tokens(text: &str) -> impl Iterator<Item = (&str, usize)> {
    let is_mark = |letter: char| !letter.is_alphanumeric() && letter != '_';
    text.lines().zip(1..).flat_map(move |(line, number)| {
        let code = line.split_once("//").map_or(line, |(code, _)| code);
        let pieces = code.split_inclusive(is_mark).flat_map(move |piece| {
            let word = piece.trim_end_matches(is_mark);
            [word, piece[word.len()..].trim()]
        });
        pieces.filter(|token| !token.is_empty()).map(move |token| (token, number))
    })
}
