//! Words that have a meaning: facts, attributes of closures, and the one that somebody who writes another may mean.

use proc_macro2::Span;
use syn::Attribute;

/// The facts that a `let` can have.
const FACTS: &[&str] = &[
    "rate",
    "selectivity",
    "bytes",
    "in_flight",
    "fd",
    "agree",
    "unique",
    "routed",
    "fixed_address",
    "balanced",
    "at_least_once",
    "lossy",
    "piggyback",
    "keys",
    "hot_key",
    "synced",
    "volatile",
    ACCEPT,
];
/// The attribute that accepts a predicted loss. It applies to a whole statement.
pub const ACCEPT: &str = "accept";
/// What can be said of a closure.
const HINTS: &[&str] = &["commutative", "idempotent", "monotone", "cost_ns", "weight", "public_input"];
/// What says that a program is a function.
pub const PURE: &str = "pure";
/// What can be said of a program that a stream goes through.
const PROGRAM_HINTS: &[&str] = &[PURE, "commutative", "idempotent", "monotone", "cost_ns"];
/// Attributes that are rustc's affair, also with a path.
const RUST: &[&str] = &["allow", "warn", "deny", "expect", "forbid", "cfg", "cfg_attr", "doc", "rustfmt", "clippy"];

/// Takes the facts out of the attributes of a statement.
pub fn facts(attributes: &mut Vec<Attribute>) -> syn::Result<Vec<Attribute>> {
    taken(attributes, FACTS, "a stream")
}

/// Takes the hints out of the attributes of a closure.
pub fn hints(attributes: &mut Vec<Attribute>) -> syn::Result<Vec<Attribute>> {
    taken(attributes, HINTS, "a closure")
}

/// Takes the hints out of the attributes of a program or file.
pub fn connector_hints(attributes: &mut Vec<Attribute>, is_through: bool) -> syn::Result<Vec<Attribute>> {
    if is_through {
        taken(attributes, PROGRAM_HINTS, "a program")
    } else {
        taken(attributes, HINTS, "a source or sink")
    }
}

fn taken(attributes: &mut Vec<Attribute>, known: &[&str], what: &str) -> syn::Result<Vec<Attribute>> {
    let first = |attribute: &Attribute| attribute.path().segments.first().map(|name| name.ident.to_string());
    let is_rust = |attribute: &Attribute| first(attribute).is_some_and(|name| RUST.contains(&name.as_str()));
    let (others, ours): (Vec<_>, Vec<_>) = std::mem::take(attributes).into_iter().partition(is_rust);
    *attributes = others;
    for attribute in &ours {
        let name = first(attribute).unwrap_or_default();
        if name == "shards" {
            let message = "`#[shards]` needs an `.ir` program, because it creates new closures; keep a state for each shard in a `scan`";
            return Err(syn::Error::new_spanned(attribute.path(), message));
        }
        if attribute.path().get_ident().is_none() || !known.contains(&name.as_str()) {
            let message = format!("unknown attribute `{name}` on {what}{}", suggestion(&name, known));
            return Err(syn::Error::new_spanned(attribute.path(), message));
        }
    }
    Ok(ours)
}

/// The word that is meant, or all of them.
pub fn suggestion(word: &str, known: &[&str]) -> String {
    let near = known.iter().map(|known| (strsim::levenshtein(word, known), known)).min();
    match near {
        Some((distance, near)) if distance <= 1 + near.len() / 4 => format!("; did you mean `{near}`?"),
        _ => {
            format!("; expected one of {}", known.iter().map(|word| format!("`{word}`")).collect::<Vec<_>>().join(", "))
        }
    }
}

/// `snake_case` for `CamelCase`.
pub fn snake(name: &str) -> String {
    let letters: Vec<char> = name.chars().collect();
    let mut text = String::new();
    for (at, letter) in letters.iter().enumerate() {
        let begins = letter.is_uppercase()
            && at > 0
            && (!letters[at - 1].is_uppercase() || letters.get(at + 1).is_some_and(|next| next.is_lowercase()));
        if begins && letters[at - 1] != '_' {
            text.push('_');
        }
        text.extend(letter.to_lowercase());
    }
    text
}

/// An error at one place.
pub fn error<T>(span: Span, message: impl std::fmt::Display) -> syn::Result<T> {
    Err(syn::Error::new(span, message))
}

#[cfg(test)]
mod tests {
    use super::{snake, suggestion};

    #[test]
    fn names_of_places_are_those_of_texts() {
        let names = ["Leader", "TwoPhase", "KVStore", "Kvs", "Old_Node"].map(snake);
        assert_eq!(names, ["leader", "two_phase", "kv_store", "kvs", "old_node"]);
    }

    #[test]
    fn near_words_are_suggested() {
        assert_eq!(suggestion("selectivty", super::FACTS), "; did you mean `selectivity`?");
        assert_eq!(
            suggestion("frequency", super::HINTS),
            "; expected one of `commutative`, `idempotent`, `monotone`, `cost_ns`, `weight`, `public_input`"
        );
    }
}
