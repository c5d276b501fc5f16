//! Decides whether a state that a plan does not store exactly may cross an edit of the program.
//!
//! A state of the source is *exact* if one operator at its location stores all of its entries, and stores them for no other state.
//! Any other state is right only for the version that was planned. One rule covers all of these: **an inexact state is accepted only
//! if the other version has a state with the same [`Content`].** If it has none, then every unexplained state with the same operator and
//! location may be its edited form, whatever its name, and is refused.

use super::{Lineage, Pairs, is_generated};

/// The origin of the entries of a state of the source.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Content {
    /// The sections of the old operator at this position.
    Stored(usize),
    /// No section.
    Empty,
    /// Some entries are not stored, because the operators with this hash make them unnecessary.
    Implied(u64),
    /// An operator of another process, which makes its own decision.
    Elsewhere,
}

/// A state of the old or the new source.
#[derive(Clone, Copy)]
struct SourceState<'a> {
    state: &'a Lineage,
    /// The position of the operator that has its entries.
    holder: Option<usize>,
    content: Content,
}

impl<'a> SourceState<'a> {
    /// Lists the states of the source for a plan with these `operators`, each of which has the given `content`.
    fn all(operators: &'a [Lineage], omitted: &'a [Lineage], content: impl Fn(usize) -> Content) -> Vec<Self> {
        let describe = |state: &'a Lineage| {
            let holder = operators.iter().position(|it| state.holder.as_ref() == Some(&it.listed_name));
            let content = holder.map(&content).or(state.premise.map(Content::Implied)).unwrap_or(Content::Elsewhere);
            Self { state, holder, content }
        };
        let mut all = Vec::from_iter(omitted.iter().map(describe));
        for (at, state) in operators.iter().enumerate() {
            if all.iter().all(|it| it.holder != Some(at)) {
                all.push(Self { state, holder: Some(at), content: content(at) });
            }
        }
        all
    }

    fn is_exact(&self) -> bool {
        !self.state.is_omitted && !matches!(self.content, Content::Implied(_))
    }

    fn continues(&self, old: &Self) -> bool {
        let is_at_sender = self.content == Content::Elsewhere && self.state.is_moved && old.state.is_moved;
        self.state.has_kind_of(old.state) && (self.content == old.content || is_at_sender)
    }
}

/// Removes the states that both versions have with the same content, and returns the others.
fn unexplained<'a>(mut old: Vec<SourceState<'a>>, mut new: Vec<SourceState<'a>>) -> [Vec<SourceState<'a>>; 2] {
    for may_rename in [false, true] {
        old.retain(|old| {
            let Lineage { name, op, .. } = old.state;
            let is_name_free = is_generated(name, op) || new.iter().all(|it| it.state.name != *name);
            let is_named = |new: &SourceState<'_>| {
                new.state.name == *name || may_rename && (is_name_free || old.is_exact() && new.is_exact())
            };
            new.iter().position(|new| new.continues(old) && is_named(new)).map(|at| new.remove(at)).is_none()
        });
    }
    [old, new]
}

/// The reason why a migration cannot provide the entries of a state.
pub(in crate::keep) struct Refusal<'a> {
    /// The state whose name `--drop` takes.
    pub state: &'a Lineage,
    /// The position of the new operator that would get wrong entries.
    pub holder: Option<usize>,
    pub why: String,
}

impl<'a> Pairs<'a> {
    /// Applies the rule of this module to all states.
    pub fn refusals(&self) -> Vec<Refusal<'a>> {
        let old = SourceState::all(self.old, &self.versions.omitted[0], |at| self.old_content(at));
        let new = SourceState::all(self.new, &self.versions.omitted[1], |at| self.new_content(at));
        let [mut lost, mut gained] = unexplained(old.clone(), new);
        for states in [&mut lost, &mut gained] {
            states.retain(|it| !self.versions.is_same_plan && !self.dropped.contains(&it.state.name));
        }
        let refusal = |new: &SourceState<'a>| {
            let suspects = lost.iter().filter(|old| self.may_be_edit(old, new));
            let (state, why) = match suspects.max_by_key(|old| old.state.name == new.state.name) {
                Some(old) => (if old.is_exact() { old.state } else { new.state }, self.advice(old, new)),
                None => (new.state, self.foreign_entries(new, &old, &lost)?),
            };
            Some(Refusal { state, holder: new.holder, why })
        };
        gained.iter().filter_map(refusal).collect()
    }

    /// Returns the content of the old operator at position `at`, or of the first one that has the same entries.
    fn stored(&self, at: usize) -> Content {
        let own = &self.old[at];
        let is_equal = |it: &Lineage| match own.hashes {
            Some(_) => it.has_state_of(own),
            None => it.has_kind_of(own) && (it.meaning, it.entries) == (own.meaning, own.entries),
        };
        Content::Stored(self.old.iter().position(is_equal).unwrap_or(at))
    }

    fn old_content(&self, at: usize) -> Content {
        let old = &self.old[at];
        let narrowing = old.narrowing().filter(|_| !old.frees || old.entries > 0);
        let premise = old.premise.filter(|_| old.is_incomplete).or(narrowing).filter(|_| !old.is_renamed);
        premise.map_or_else(|| self.stored(at), Content::Implied)
    }

    fn new_content(&self, at: usize) -> Content {
        let new = &self.new[at];
        // Plans of 0.1.5 do not mark their narrowed joins.
        let is_kept = |old: &Lineage| old.is_renamed || !old.is_narrowed && (old.hashes.is_none() || old.equals(new));
        let narrowing = new.narrowing().filter(|_| !self.continued(at).is_some_and(is_kept));
        match (new.premise.filter(|_| self.is_incomplete(at)).or(narrowing), self.found[at]) {
            (Some(premise), _) => Content::Implied(premise),
            (None, Some(old)) => self.stored(old),
            (None, None) => Content::Empty,
        }
    }

    /// Returns whether the new operator at position `at` is a redundant `unique` that may lack elements which its source has seen.
    pub(super) fn is_incomplete(&self, at: usize) -> bool {
        let new = &self.new[at];
        let is_removed = |old: &Lineage| old.has_kind_of(new) && old.premise.is_some();
        let may_lack = match self.continued(at) {
            Some(old) => old.is_incomplete && !old.is_renamed,
            None => self.versions.is_unlisted || self.versions.omitted[0].iter().any(is_removed),
        };
        may_lack && new.premise.is_some() && !self.is_dropped(at)
    }

    /// Returns whether `new` may be the edited form of `old`, and would then have other entries than in the source.
    fn may_be_edit(&self, old: &SourceState<'_>, new: &SourceState<'_>) -> bool {
        let is_empty = |content| matches!(content, Content::Stored(at) if self.old[at].entries == 0);
        // The entries of a moved state may be at other members than the one whose snapshots this process reads.
        // Those members may also be unable to see that a state before this one has diverged.
        let decides_for_all = old.state.is_moved || old.state.is_diverged && !old.state.unshared.is_empty();
        let was_empty = is_empty(old.content) && !decides_for_all;
        let starts_empty = is_empty(new.content) || matches!(new.content, Content::Empty | Content::Implied(_));
        // An exact state is reported as removed, unless an operator continues an equal one.
        let is_reported = old.is_exact() && self.found.iter().flatten().all(|at| self.stored(*at) != old.content);
        let is_decided = is_reported && (new.is_exact() || new.state.is_moved || new.content == Content::Elsewhere);
        old.state.has_kind_of(new.state) && !(is_decided || was_empty && starts_empty)
    }

    /// Describes the refusal of an edit from `old` to `new`, with a way to make it.
    fn advice(&self, old: &SourceState<'_>, new: &SourceState<'_>) -> String {
        let (was, name) = (&old.state.name, &new.state.name);
        let is_shared = new.state.holder.is_some();
        let or_drop = if is_shared { String::new() } else { format!(", or start it empty with `--drop {name}`") };
        match (old.content, new.content) {
            _ if old.is_exact() && new.is_exact() => format!(
                "it may have become `{name}`: `--rename {was}={name}` moves its state, and `--drop {was}` discards it"
            ),
            (_, Content::Stored(other)) if old.is_exact() => format!(
                "this plan merges it with `{0}`, which has another history: `--plan source` keeps both, and `--drop {was}` \
                 replaces its state by that of `{0}`",
                self.old[other].name
            ),
            _ if old.is_exact() => {
                format!(
                    "this plan does not store its entries: `--plan source` keeps them, and `--drop {was}` discards them"
                )
            }
            (Content::Implied(_), _) => {
                let flags = match (is_shared, old.state.is_omitted || new.state.is_omitted) {
                    (true, _) => format!("`--plan source --drop {name}`"),
                    (false, true) => format!("`--drop {name}`"),
                    (false, false) => format!("`--rename {was}={name}`{or_drop}"),
                };
                format!(
                    "a plan has not stored all elements of `{was}`, and the operators that made them unnecessary may have \
                     changed: keep these operators, or accept the missing elements with {flags}"
                )
            }
            _ if old.state.is_moved => format!(
                "the old plan keeps `{was}` at its sender: first migrate a version whose only edit is to write that `unique` \
                 before the `send`{or_drop}"
            ),
            _ => format!(
                "the old plan has no separate state for `{was}`: first migrate the unedited program with `--plan source`{or_drop}"
            ),
        }
    }

    /// Returns the reason for a refusal if the added state `new` would get entries that the source has only at another location.
    fn foreign_entries(
        &self,
        new: &SourceState<'_>,
        old: &[SourceState<'_>],
        lost: &[SourceState<'_>],
    ) -> Option<String> {
        let Content::Stored(at) = new.content else { return None };
        let owners = || old.iter().filter(|it| it.content == new.content).map(|it| it.state);
        let is_written_at_sender = !new.state.is_moved && lost.iter().any(|it| it.content == new.content);
        let is_own = is_written_at_sender || owners().any(|it| it.has_kind_of(new.state));
        let stored = Some(&self.old[at]).filter(|it| it.entries > 0 && !it.is_renamed && !self.versions.is_unlisted)?;
        let Lineage { name, location, .. } = owners().next().filter(|_| !is_own)?;
        Some(format!(
            "it would start with the elements of `{name}` at `{location}`: put `.inspect(|_| String::new())` before it, or \
             accept them with `--rename {}={}`",
            stored.name, self.new[new.holder?].name
        ))
    }

    /// Returns whether the operators before the new one at position `at` are known to be unchanged, or the user vouches for its state.
    pub fn has_same_inputs(&self, at: usize) -> bool {
        let is_same = |old: &Lineage| old.is_renamed || old.agrees(&self.new[at], |it| it.inputs) == Some(true);
        self.versions.is_same_plan || self.continued(at).is_some_and(is_same)
    }

    /// Returns the reason for a refusal if an edit of its inputs changes whether the new operator at position `at` frees its keys.
    ///
    /// Keys are freed because they are unique within one version, which says nothing about the keys of another.
    pub(super) fn freed_keys(&self, at: usize) -> Option<String> {
        let (old, new) = (self.continued(at).filter(|old| old.hashes.is_some())?, &self.new[at]);
        let is_affected = old.frees != new.frees && (old.frees || old.entries > 0) && !self.has_same_inputs(at);
        is_affected.then(|| {
            format!(
                "only one of the two versions frees its completed keys, and the edit may let an old key return: if none does, \
                 use `--rename {}={1}`; `--drop {1}` starts it empty",
                old.name, new.name
            )
        })
    }
}
