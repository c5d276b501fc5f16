//! The sections of snapshots that earlier releases have described in another way, or that no program has any more.

use super::SectionHeader;
use super::closure_text::without_unconfirmed;

impl SectionHeader {
    /// Checks whether this is state that `std::replicated` no longer has, so that a migration may discard it. `saved` are the sections
    /// of the same member.
    ///
    /// It concerns only the ballot that was current when the service stopped, and a new one begins after the migration.
    pub fn is_obsolete<'a>(&self, mut saved: impl Iterator<Item = &'a SectionHeader>) -> bool {
        let is = |header: &SectionHeader, (name, entry): (&str, &str)| {
            header.location == self.location && header.name.contains(name) && header.entry.contains(entry)
        };
        [("known", "Option<Slots"), ("fresh", "Slots"), ("chosen_scan", "Tally")].into_iter().any(|it| is(self, it))
            && saved.any(|header| is(header, ("shifts", "Reign")))
    }
}

/// Returns whether `saved` and `current` are the text of the same closure.
///
/// Rust programs of releases up to 0.1.4 saved a placeholder for some captured values, and it matches any value.
pub fn is_same_closure(saved: &str, current: &str) -> bool {
    let saved = &*without_unconfirmed(saved);
    let current = &*without_unconfirmed(current);
    let mut pieces = between_placeholders(saved).into_iter();
    let first = pieces.next().unwrap_or_default();
    let last = pieces.next_back();
    let Some(last) = last else { return saved == current };
    let inner = current.strip_prefix(first).and_then(|rest| rest.strip_suffix(last));
    let is_value = |text: &str| text.split_whitespace().count() == 1;
    let after = |rest, piece| str::split_once(rest, piece).filter(|(value, _)| is_value(value)).map(|(_, rest)| rest);
    saved == current || inner.and_then(|inner| pieces.try_fold(inner, after)).is_some_and(is_value)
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
    let mut pieces = Vec::new();
    let mut copied = 0;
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
