//! The comparison of a stored closure with the current one.

/// The prefix that marks the name of a type in a Rust program if it may refer to another definition than the program's.
///
/// It begins with `crate`, because any other root would make the type of that name foreign to the whole program.
pub const UNCONFIRMED: &str = "crate::__unconfirmed::";

/// Removes the prefix [`UNCONFIRMED`], which a stored closure may lack. A path that the author has written stays.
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
}
