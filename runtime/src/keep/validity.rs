//! Decides whether the entries of an old state are valid in its successor.
//!
//! They are if everything that gives them their meaning is still there: the code that computes each stored part, an input, and the
//! size of a quorum. Anything else may change, such as a step, a filter or a reader. The types are checked while the entries are read.

use super::identity::State;
use super::old_data;

/// Lists the doubts about the entries of `old`, which the user can dismiss. `is_edited` says that the program is known to be edited.
pub(super) fn doubts(old: &State, new: &State, is_edited: bool, is_same_plan: bool) -> Vec<String> {
    let Some((before, after)) = old.identities(new) else {
        let may_change = !is_same_plan && old_data::may_change_meaning(old, new, is_edited);
        let why = "the code before it has changed, and its data does not record which of that code computes its keys";
        return Vec::from_iter(may_change.then(|| why.into()));
    };
    // The closures of a printed plan may be those of a rewrite.
    if old_data::lack_identities(old, new)
        && old.hashes.is_some()
        && !old_data::may_change_meaning(old, new, true)
        && old.shares(new, |it| it.inputs)
    {
        return Vec::new();
    }
    let is_kept = |part: &String| after.meanings.get(part).is_some_and(|now| now.is_superset(&before.meanings[part]));
    let changed = Vec::from_iter(before.meanings.keys().filter(|part| !is_kept(part)).map(String::as_str));
    if !changed.is_empty() {
        return vec![format!("the inputs or the code that compute {} have changed", changed.join(" and "))];
    }
    if !after.roles.present.is_superset(&before.roles.required) {
        return vec![
            "the streams that it combines may have changed places, because their inputs or filters have changed".into(),
        ];
    }
    // Each input with shards has its own key, so another input may send a request to another shard.
    let lost = Vec::from_iter(before.ports.difference(&after.ports).map(|port| format!("`{port}`")));
    let is_fed = lost.is_empty() || old.shards.is_empty() && lost.len() < before.ports.len();
    Vec::from_iter((!is_fed).then(|| format!("it no longer reads the input {}", lost.join(" or "))))
}

/// Returns a doubt if an edit of its inputs changes whether a state frees its keys.
///
/// Keys are freed because they are unique within one version, which says nothing about the keys of another.
pub(super) fn freed_keys(old: &State, new: &State) -> Option<String> {
    let is_edited = old.hashes.and(new.hashes).is_some() && !old.shares(new, |it| it.inputs);
    let why = "only one of the two versions frees its completed keys, and the edit may let an old key return";
    (is_edited && old.frees != new.frees).then(|| why.into())
}

/// Returns the reason why no flag can keep the entries of `old`, if there is one.
pub(super) fn obstacle(old: &State, new: &State) -> Option<String> {
    let (before, after) = old.identities(new).filter(|(before, after)| before.votes != after.votes)?;
    Some(format!("it needed {} votes and now needs {} votes", before.votes, after.votes))
}

/// The name by which `--rename` confirms an edit of the key of the shards.
pub(super) const SHARDS: &str = "#[shards]";

/// An edit after which a request may belong to another shard.
pub(super) struct ShardChange {
    /// The refusal, with its remedy.
    pub why: String,
    /// Whether only the code that computes the keys has changed, so that the user can confirm that they are the same.
    pub may_confirm: bool,
}

/// Returns the change, if the programs of two states may assign a request to different shards.
pub(super) fn changed_shards(old: &State, new: &State) -> Option<ShardChange> {
    let refuse = |change: &str, remedy: &str| {
        let why = format!("{change}, and stored state cannot move between shards: {remedy}");
        Some(ShardChange { why, may_confirm: false })
    };
    const UNDO: &str = "undo that edit, or start with empty state";
    match (old.shards.is_empty(), new.shards.is_empty()) {
        (true, true) => return None,
        (true, false) => return refuse("the new version adds shards", UNDO),
        (false, true) => return refuse("the new version removes the shards", UNDO),
        (false, false) => {}
    }
    let [old_version, new_version] = [old, new].map(|state| state.shard_function.map_or(1, |it| it.version));
    if old_version != new_version {
        let remedy = match old_version {
            1 => "add `remainder` as the last argument of each `#[shards(..)]`",
            _ => "remove `remainder` from each `#[shards(..)]`",
        };
        return refuse("another function maps keys to shards", remedy);
    }
    if old.shard_function.is_some_and(|function| Some(function) != new.shard_function) {
        return refuse("the number of shards or the type of their key has changed", UNDO);
    }
    let change = match new.shards.iter().find(|(port, hash)| old.shards.get(*port).is_some_and(|it| it != *hash)) {
        Some((port, _)) => format!("the key of the input `{port}`, or code that it uses, has changed"),
        // Each state that has read a missing input is refused by itself.
        None if new.shards.keys().any(|port| old.shards.contains_key(port)) => return None,
        None => "no input has kept its name, so the shards may have changed".into(),
    };
    if old.shard_function.is_none() {
        let remedy =
            "the data does not show whether the number of shards is the same; if it is, run the unedited program once";
        return refuse(&change, remedy);
    }
    let why = format!("{change}: if each stored key keeps its value, confirm that with `--rename '{SHARDS}={SHARDS}'`");
    Some(ShardChange { why, may_confirm: true })
}
