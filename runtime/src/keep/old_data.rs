//! Pairs and compares the states of which one has no [identity](super::identity::Identity), as in the data of 0.1.7 and earlier.
//!
//! Only the names of their sections are known. An expansion may have numbered those, or given them to the first use of a flow, so
//! such a name decides alone only if the author has written it. The same rules relate a printed plan to its source.

pub(crate) mod handlers;
pub(crate) mod inexact;

use super::SectionHeader;
use super::identity::{Identity, State};
use crate::stored::closure_text::without_variable_names;
use crate::stored::old_data::is_same_closure;

/// The fields that the library has removed from its states since the first release. None of them holds data of the program.
const REMOVED_FIELDS: [(&str, &str); 9] = [
    ("Entry", "ballot"),
    ("Mark", "stuck"),
    ("Marks", "last"),
    ("Promise", "ballot"),
    ("Reign", "leads"),
    ("Reign", "reports"),
    ("Replica", "applied"),
    ("Replica", "arriving"),
    ("Vote", "ballot"),
];

/// Returns whether the field of a type belongs to an earlier version of the library. A second use of a flow numbers its types.
pub(super) fn is_removed_field(owner: &str, field: &str) -> bool {
    REMOVED_FIELDS.contains(&(owner.trim_end_matches(|it: char| it.is_ascii_digit()), field))
}

/// Returns whether two states can be related only by their sections.
pub(super) fn lack_identities(old: &State, new: &State) -> bool {
    old.identities(new).is_none_or(|(old, new)| old.is_plan || new.is_plan)
}

/// Returns whether `new` has the section and the content of `old`. Equal states with generated names must also have the same readers.
pub(super) fn is_unchanged(old: &State, new: &State, versions: [&[State]; 2]) -> bool {
    lack_identities(old, new)
        && old.name == new.name
        && old.has_content_of(new)
        && (has_written_name(new, versions) || !has_twin(old, versions) || old.has_readers_of(new))
}

/// Returns whether the edited state `new` continues `old`, whose section it has.
pub(super) fn is_edited(old: &State, new: &State, versions: [&[State]; 2]) -> bool {
    let [olds, news] = versions;
    // Before 0.1.7, the hashes of an unedited program change with the library. An added use of a flow shows that it has been edited.
    let is_added = |it: &State| it.has_kind_of(new) && olds.iter().all(|old| old.name != it.name);
    let inner =
        |it: &State| it.identity.as_ref().filter(|it| it.statement.len() > 1).map(|it| it.statement[1..].to_vec());
    let has_added_use = || inner(new).is_some() && news.iter().any(|it| is_added(it) && inner(it) == inner(new));
    old.identities(new).is_none()
        && old.name == new.name
        && (has_written_name(new, versions)
            || !old.has_source_hashes && !is_numbered(new, versions) && !has_added_use())
}

/// Returns whether an old state without an identity shares its content with another state that may have had its generated name.
pub(super) fn has_twin(old: &State, versions: [&[State]; 2]) -> bool {
    let is_twin = |it: &&State| {
        it.has_content_of(old) && (old.has_source_hashes && it.has_kind_of(old) || are_relatives(it, old))
    };
    old.identity.as_ref().is_none_or(|it| it.is_plan)
        && versions.iter().any(|all| all.iter().filter(is_twin).count() > 1)
}

/// Returns whether the hashes of 0.1.7 fail to show that the stored parts of a state keep their meaning.
///
/// Earlier releases have only the text of the nearest key, which [`has_same_key`] compares.
pub(super) fn may_change_meaning(old: &State, new: &State, is_edited: bool) -> bool {
    let Some(identity) = new.identity.as_ref() else {
        return old.identity.as_ref().is_some_and(|it| !it.meanings.is_empty()) && !old.has_content_of(new);
    };
    let has_step = ["scan", "fold", "reduce"].contains(&identity.op.as_str());
    let is_equal = old.shares(new, |it| it.inputs) && (has_step || old.shares(new, |it| it.own));
    let is_compared = old.has_source_hashes && new.hashes.is_some() && !identity.meanings.is_empty();
    is_compared && (!is_equal || is_edited && identity.has_unlisted_code)
}

/// Returns whether the section of a state has a name that the author has written, or that of its statement and operator.
fn has_written_name(state: &State, versions: [&[State]; 2]) -> bool {
    let is_written = |identity: &Identity| {
        let statement = identity.label.split(':').next().unwrap_or_default();
        identity.among.is_none() && (state.name == statement || state.name == format!("{statement}_{}", identity.op))
    };
    // A printed plan spells numbered names out, so such a `let` need not be the author's.
    !is_numbered(state, versions) && state.identity.as_ref().is_none_or(is_written)
}

/// Returns whether the name of `state` is one of a numbered series in either of the two `versions`.
fn is_numbered(state: &State, versions: [&[State]; 2]) -> bool {
    versions.iter().any(|all| all.iter().filter(|it| are_relatives(it, state)).count() > 1)
}

/// Returns whether the names of two states of one kind differ at most in a number.
fn are_relatives(one: &State, other: &State) -> bool {
    one.has_kind_of(other) && stem(&one.name) == stem(&other.name)
}

/// Returns a name without a number at the end.
fn stem(name: &str) -> &str {
    name.rsplit_once('_').filter(|(_, last)| last.parse::<u32>().is_ok()).map_or(name, |(stem, _)| stem)
}

/// Returns whether the section of a state is named after its statement and operator.
pub(super) fn is_unnamed(state: &State) -> bool {
    stem(&state.name).strip_suffix(&state.op).is_some_and(|rest| rest.is_empty() || rest.ends_with('_'))
}

/// Returns the closure in the `key` of a header, without the mark for an exchange behind it.
pub(super) fn key_closure(key: &str) -> &str {
    key.strip_prefix("exchanged ").unwrap_or(key)
}

/// Returns the size in the `key` of a quorum, as in `2 votes`.
pub(super) fn votes(key: &str) -> &str {
    key.rsplit_once(", ").map_or("", |(_, votes)| votes)
}

/// Returns whether a state keeps its key.
///
/// Releases up to 0.1.5 stored no text for a key before an exchange, but the semantic hash still covers it.
pub(super) fn has_same_key(old: &SectionHeader, new: &SectionHeader) -> bool {
    let is_hidden = |key: &str| key.is_empty() || key_closure(key) != key;
    let [saved, current] = [old, new].map(|title| key_closure(&title.key));
    is_same_closure(saved, current)
        || without_variable_names(saved) == without_variable_names(current)
        || old.key.is_empty() && is_hidden(&new.key)
        || old.meaning == new.meaning && (is_hidden(&old.key) || is_hidden(&new.key))
}
