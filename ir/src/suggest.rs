//! Proposes the known name that is closest to a misspelled one.

/// Names longer than this get no suggestion: nobody mistypes them.
const SUGGESTED_CHARS_MAX: usize = 40;

/// The candidate closest to `name`, when one is close; the first in order among equals.
///
/// ```
/// assert_eq!(suki_ir::closest("reuqests", ["replies", "requests"]), Some("requests"));
/// ```
pub fn closest<'a>(name: &str, candidates: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let length = name.chars().count();
    if length > SUGGESTED_CHARS_MAX {
        return None;
    }
    let distance_max = (length / 3).max(1);
    candidates
        .into_iter()
        .filter(|candidate| candidate.chars().count().abs_diff(length) <= distance_max && *candidate != name)
        .map(|candidate| (strsim::osa_distance(name, candidate), candidate))
        .filter(|(distance, candidate)| *distance <= distance_max && *distance < candidate.chars().count())
        .min()
        .map(|(_, candidate)| candidate)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_closest_name() {
        let known = ["requests", "replies", "votes", "map", "max"];
        let check = |name: &str, expect: Option<&str>| assert_eq!(closest(name, known), expect, "{name}");
        check("reqests", Some("requests"));
        check("reuqests", Some("requests"));
        check("vote", Some("votes"));
        check("mx", Some("max"));
        check("leader", None);
        check("x", None);
        check("", None);
    }
}
