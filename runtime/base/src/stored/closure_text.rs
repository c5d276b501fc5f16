//! The comparison of a stored closure with the current one.

/// The prefix that marks the name of a type in a Rust program if it may refer to another definition than the program's.
///
/// It begins with `crate`, because any other root would make the type of that name foreign to the whole program.
pub const UNCONFIRMED: &str = "crate::__unconfirmed::";

/// Returns whether `saved` and `current` are the text of the same closure.
///
/// Rust programs of releases up to 0.1.4 saved a placeholder for some captured values, and it matches any value.
pub fn is_same_closure(saved: &str, current: &str) -> bool {
    let (saved, current) = (&*without_unconfirmed(saved), &*without_unconfirmed(current));
    let mut pieces = between_placeholders(saved).into_iter();
    let (first, last) = (pieces.next().unwrap_or_default(), pieces.next_back());
    let Some(last) = last else { return saved == current };
    let inner = current.strip_prefix(first).and_then(|rest| rest.strip_suffix(last));
    let is_value = |text: &str| text.split_whitespace().count() == 1;
    let after = |rest, piece| str::split_once(rest, piece).filter(|(value, _)| is_value(value)).map(|(_, rest)| rest);
    saved == current || inner.and_then(|inner| pieces.try_fold(inner, after)).is_some_and(is_value)
}

/// Removes the prefix [`UNCONFIRMED`], which releases up to 0.1.5 did not add. A path that the author has written stays.
pub fn without_unconfirmed(text: &str) -> String {
    text.replace(UNCONFIRMED, "")
}

/// Returns the tokens of a closure, in which each variable of its parameter is replaced by its position in the pattern.
///
/// A closure with a string keeps its names, because a format string may refer to them.
pub fn without_variable_names(text: &str) -> Vec<String> {
    let text = without_unconfirmed(text);
    let is_letter = |letter: char| letter.is_alphanumeric() || letter == '_';
    let letters = Vec::from_iter(text.chars());
    let pieces = letters.chunk_by(|one, next| is_letter(*one) && is_letter(*next)).map(String::from_iter);
    if text.contains(['"', '\'']) {
        return pieces.collect();
    }
    let tokens = Vec::from_iter(pieces.filter(|piece| !piece.trim().is_empty()));
    let token = |at: Option<usize>| at.and_then(|at| tokens.get(at)).map_or("", String::as_str);
    let (mut variables, mut open, mut bars, mut is_in_type) = (Vec::new(), Vec::new(), 0, false);
    let mut result = Vec::new();
    for (at, word) in tokens.iter().map(String::as_str).enumerate() {
        let ([earlier, before], after) = ([2, 1].map(|back| token(at.checked_sub(back))), token(Some(at + 1)));
        match word {
            "(" | "[" | "{" => open.push(word),
            ")" | "]" | "}" => drop(open.pop()),
            "|" => bars += 1,
            ":" => is_in_type |= bars == 1 && open.is_empty(),
            _ => {}
        }
        let is_member = before == "." && earlier != "." || [earlier, before] == [":"; 2];
        let is_field = open.last() == Some(&"{") && ["{", ",", "ref", "mut"].contains(&before);
        let is_label = after == ":" && (is_field || token(Some(at + 2)) == ":");
        let is_variable = word.starts_with(|it: char| it.is_lowercase() || it == '_') && !is_member && !is_label;
        let is_bound = is_variable && bars == 1 && !is_in_type && !["mut", "ref"].contains(&word);
        variables.extend(is_bound.then_some(word));
        result.push(
            match variables.iter().rposition(|it| *it == word).filter(|_| is_bound || is_variable && word != "_") {
                // The short form of a field names both the field and a variable.
                Some(position) if is_field && ["}", ","].contains(&after) => format!("{word}: ${position}"),
                Some(position) => format!("${position}"),
                None => word.into(),
            },
        );
    }
    result
}

/// Splits a closure at its placeholders: the names of floats that are not finite, and variables that occur only as the end of a range.
fn between_placeholders(text: &str) -> Vec<&str> {
    let is_letter = |letter: char| letter.is_alphanumeric() || letter == '_';
    let mut words = Vec::new();
    let mut start = 0;
    for piece in text.split_inclusive(|letter| !is_letter(letter)) {
        words.push((start, piece.trim_end_matches(|letter| !is_letter(letter))));
        start += piece.len();
    }
    let ends_range = |at: usize, word: &str| {
        text[..at].trim_end().ends_with("..") && !text[at + word.len()..].starts_with(['(', ':', '!'])
    };
    let is_placeholder = |word: &str| {
        let mut occurrences = words.iter().filter(|(_, other)| *other == word);
        let is_variable = word.starts_with(|letter: char| letter.is_lowercase() || letter == '_');
        if ["inf", "NaN"].contains(&word) {
            occurrences.all(|(at, _)| !text[..*at].ends_with('.'))
        } else {
            is_variable && occurrences.all(|(at, _)| ends_range(*at, word))
        }
    };
    let (mut pieces, mut copied) = (Vec::new(), 0);
    for (at, word) in words.iter().filter(|(_, word)| is_placeholder(word)) {
        pieces.push(text[copied..*at].trim_end());
        copied = at + word.len();
    }
    pieces.push(&text[copied..]);
    pieces
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_names_of_variables_are_ignored() {
        for (one, other, is_same) in [
            ("|(_, d)| d.account", "|(client, deposit)| deposit.account", true),
            ("|x: &Order| (x.x, key(x))", "|order: &Order| (order.x, key(order))", true),
            ("|Order { shop: s, .. }| Key { s: *s }", "|Order { shop: t, .. }| Key { s: *t }", true),
            ("|(a, b)| a.key", "|(b, a)| a.key", false),
            ("|d| d.account", "|d| d.customer", false),
            ("|a| a.a", "|b| b.b", false),
            ("|Order { shop, .. }| *shop", "|Order { user, .. }| *user", false),
            ("|Order { ref shop, .. }| *shop", "|Order { ref user, .. }| *user", false),
            ("|x: u32| x as u32", "|x: u64| x as u64", false),
            ("|x| limit(x)", "|limit| x(limit)", false),
            (r#"|(a, b)| format!("{a}")"#, r#"|(b, a)| format!("{a}")"#, false),
        ] {
            assert_eq!(without_variable_names(one) == without_variable_names(other), is_same, "`{one}` and `{other}`");
        }
    }

    #[test]
    fn only_the_placeholders_of_earlier_releases_match_a_value() {
        for (saved, current, is_same) in [
            ("|x| x.key", "|x| x.key", true),
            ("|x| x.key", "|x| x.shop", false),
            ("|x| x[..__suki_value_n].to_vec()", "|x| x[..3].to_vec()", true),
            ("|x| x[..__suki_value_n].to_vec()", "|x| x[..3].len()", false),
            ("|x| vec![(0..n).nth(*x), (1..n).nth(*x)]", "|x| vec![(0..12).nth(*x), (1..12).nth(*x)]", true),
            ("|x| x.min(inf) as u8", "|x| x.min(f64::INFINITY) as u8", true),
            ("|_| vec![0.. n]", "|_| vec![0.. 12]", true),
            ("|_| vec![0..n]", "|_| vec![0.. 12]", true),
            ("|x| Key::of(x, crate::f)", "|x| crate::__unconfirmed::Key::of(x, crate::f)", true),
            ("|x| Key::of(x)", "|x| crate::Key::of(x)", false),
            ("|x| key(x)", "|x| crate::key(x)", false),
            ("|x| my_Key::of(x)", "|x| my_crate::Key::of(x)", false),
            ("|x| x.inf", "|x| x.sup", false),
            ("|(n, x)| x[..n].to_vec()", "|(n, x)| x[..3].to_vec()", false),
            ("|x| x[..N].to_vec()", "|x| x[..3].to_vec()", false),
            ("|x| x[..half(x)].to_vec()", "|x| x[..third(x)].to_vec()", false),
            ("|x| x[..2].to_vec()", "|x| x[..3].to_vec()", false),
        ] {
            assert_eq!(is_same_closure(saved, current), is_same, "`{saved}` and `{current}`");
        }
    }
}
