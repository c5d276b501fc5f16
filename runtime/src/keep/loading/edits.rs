//! Applies an edit of the program to the states that a process loads.

use super::{Loading, is_of, old_titles, warn};
use crate::keep::handlers::PartKey;
use crate::keep::identity::{self, State};
use crate::keep::inexact::{Stored, with_omitted};
use crate::keep::pairing::{Predecessor, pair};
use crate::keep::{KeepError, SectionHeader};
use crate::stored::report::{Outcome, StateMigration};

impl Loading {
    /// Finds the saved sections that each section of this process continues. `list` describes the states of its fault domains.
    pub(in crate::keep) fn pair_states(&mut self, list: &str) -> Result<(), KeepError> {
        let (listed, is_restart) = (State::parse(list)?, self.part.is_none());
        let stored = Stored::read(&mut self.files, self.dropped.iter().any(|it| it == SectionHeader::UNLISTED))?;
        // A migration has assembled each split handler, and a restart compares its parts.
        let whole = |title: &SectionHeader| {
            let handler = PartKey::of(&title.key).and_then(PartKey::handler).filter(|_| !is_restart);
            SectionHeader { name: handler.unwrap_or(&title.name).into(), ..title.clone() }
        };
        let own = Vec::from_iter(self.taken.iter().map(|taken| whole(&taken.stream)));
        // A restart reads only the snapshot of this process, so the states of other processes are no candidates.
        let others = listed.iter().filter(|it| it.has_operator() && !is_restart).map(header);
        let titles = Vec::from_iter(others.chain(own.iter().cloned()));
        let new = with_omitted(State::of_sections(titles.iter().map(|it| (it, 0)), &listed), &listed);

        let mut found = pair(&stored.states, &new, (&self.renamed, &self.dropped), self.is_same_plan);
        stored.complete(&new, &mut found);
        self.incomplete = Some(stored.incomplete(&new, &found, self.is_same_plan));
        let refusal = |at: usize| {
            let old = found[at].position().map(|old| &stored.states[old]);
            let why = match (found[at], old) {
                (Predecessor::Ambiguous(_), Some(old)) if old.entries > 0 && new[at].op != "deal" => {
                    Some(ambiguity(old, &new[at], &stored.states, &new))
                }
                (Predecessor::Found(_), Some(old)) => freed_keys(old, &new[at]),
                _ => None,
            };
            let is_decided = self.is_same_plan || self.dropped.contains(&new[at].name);
            why.or_else(|| stored.objection(&new, &found, at)).filter(|_| !is_decided)
        };
        let refusals = Vec::from_iter((0..new.len()).map(refusal));

        let saved = old_titles(&self.files);
        (self.same_inputs, self.same_keys) = Default::default();
        for (taken, title) in self.taken.iter_mut().zip(&own) {
            let held = Vec::from_iter((0..new.len()).filter(|at| new[*at].is_stored_in(title)));
            let Some((&at, state)) = held.first().map(|at| (at, &new[*at])) else { continue };
            let old = found[at].position().map(|old| &stored.states[old]);
            let section = |old: &State| saved.iter().find(|it| old.is_stored_in(it) && it.part == title.part).cloned();
            (taken.before, taken.why) = (old.and_then(section), String::new());
            taken.outcome = Outcome::New;
            if let Some(old) = old.filter(|_| taken.before.is_some()) {
                let (is_assigned, is_equal) =
                    (matches!(found[at], Predecessor::Assigned(_)), old.has_content_of(state));
                taken.outcome = if is_equal || old.meaning == state.meaning { Outcome::Same } else { Outcome::Changed };
                let name = || taken.stream.name.clone();
                self.same_inputs.extend((is_assigned || old.shares(state, |it| it.inputs)).then(name));
                // Another flag may be needed to move the state, so only one with the new name twice confirms its key.
                let is_confirmed = self.renamed.contains(&(state.name.clone(), state.name.clone()));
                self.same_keys.extend((is_confirmed || is_equal && old.hashes.is_some()).then(name));
                changed_key_functions(old, state).iter().for_each(|warning| warn(taken, warning));
            }
            stored
                .warning(&new, &found, at)
                .iter()
                .filter(|_| title.part.is_empty())
                .for_each(|warning| warn(taken, warning));
            if self.dropped.contains(&title.name) {
                (taken.outcome, taken.why) = (Outcome::Dropped, String::new());
            } else if let Some(why) = held.iter().find_map(|at| refusals[*at].clone()) {
                (taken.outcome, taken.why, taken.has_conflicts) = (Outcome::Refused, why, true);
            }
        }
        // The supervisor passes `--drop` on only for a conflict.
        let without_sections = new.iter().zip(refusals).filter(|(state, _)| state.section.is_none());
        self.taken.extend(without_sections.filter_map(|(state, why)| {
            let (stream, outcome) = (header(state), Outcome::Refused);
            Some(StateMigration { stream, before: None, outcome, why: why?, entries: 0, has_conflicts: true })
        }));
        // Releases that wrote no list had no shards.
        let unlisted = || Vec::from_iter(stored.states.first().cloned());
        let old = State::saved(&mut self.files, identity::SECTION)?.unwrap_or_else(unlisted);
        if let Some(why) = old.first().zip(listed.first()).and_then(|(old, new)| changed_shards(old, new)) {
            let [name, op, place] = ["#[shards]", "attribute", "the inputs"].map(String::from);
            self.refuse(SectionHeader { name, op, place, ..SectionHeader::default() }, why);
            // It is the cause of any other refusal, so it is reported first.
            self.taken.rotate_right(1);
        }
        Ok(())
    }

    /// Returns whether the operators before a state are known to be those that have filled it.
    pub(in crate::keep) fn has_same_inputs(&self, title: &SectionHeader) -> bool {
        self.is_same_plan || self.same_inputs.contains(&title.name)
    }

    /// Returns whether a state [has the same inputs](Self::has_same_inputs), and the same closures.
    pub(in crate::keep) fn is_unedited(&self, title: &SectionHeader) -> bool {
        self.has_same_inputs(title) && self.taken(title).is_some_and(|it| it.outcome == Outcome::Same)
    }

    /// Refuses a join that now frees its pairs, and would discard stored elements that may still match.
    pub(in crate::keep) fn refuse_surplus(&mut self, title: &SectionHeader) {
        let found = self.taken.iter_mut().find(|taken| is_of(title, &taken.stream));
        if let Some(taken) = found.filter(|taken| taken.outcome != Outcome::Refused) {
            (taken.outcome, taken.has_conflicts) = (Outcome::Refused, true);
            taken.why = format!(
                "its keys are now unique, but several stored elements have the same key: once they have matched, and if no old \
                 key returns, use `--rename {}={1}`; `--drop {1}` starts it empty",
                taken.before.as_ref().unwrap_or(title).name,
                title.name
            );
        }
    }
}

/// Returns the header of a state that is known only from a list.
fn header(state: &State) -> SectionHeader {
    let State { name, location, op, meaning, .. } = state.clone();
    SectionHeader { name, location, op, meaning, place: "the plan".into(), ..SectionHeader::default() }
}

/// Describes why `state` may not continue its namesake `old`, and how the user can decide.
fn ambiguity(old: &State, state: &State, olds: &[State], news: &[State]) -> String {
    let (was, name) = (&old.name, &state.name);
    let heir = news.iter().find(|it| it.name != *name && it.has_kind_of(old) && it.has_content_of(old));
    let origin = olds.iter().find(|it| it.name != *was && it.has_kind_of(state) && it.has_content_of(state));
    let (cause, other) = match (heir, origin) {
        (Some(State { name: heir, .. }), _) => {
            (format!("`{heir}` has the operators that `{was}` had"), format!("{was}={heir}"))
        }
        (_, Some(State { name: origin, .. })) => {
            (format!("it has the operators that `{origin}` had"), format!("{origin}={name}"))
        }
        (None, None) => ("only a number distinguishes it from another changed state".into(), format!("OLD={name}")),
    };
    format!(
        "{cause}: keep the entries under this name with `--rename {was}={name}`, or move them with `--rename {other}`"
    )
}

/// Returns the reason for a refusal if an edit of its inputs changes whether a state frees its keys.
///
/// Keys are freed because they are unique within one version, which says nothing about the keys of another.
fn freed_keys(old: &State, new: &State) -> Option<String> {
    let is_edited = old.hashes.and(new.hashes).is_some() && !old.shares(new, |it| it.inputs);
    (is_edited && old.frees != new.frees && (old.frees || old.entries > 0)).then(|| {
        format!(
            "only one of the two versions frees its completed keys, and the edit may let an old key return: if none does, use \
             `--rename {}={1}`; `--drop {1}` starts it empty",
            old.name, new.name
        )
    })
}

/// Returns the reason for a refusal if the programs of two states may assign a key to different shards.
fn changed_shards(old: &State, new: &State) -> Option<String> {
    let (old, new) = (&old.shards, &new.shards);
    let changed = new.iter().find(|(port, hash)| old.get(*port).is_some_and(|it| it != *hash));
    let change = match (old.is_empty(), new.is_empty(), changed) {
        (true, true, _) => return None,
        (true, false, _) => "the new version adds shards".to_string(),
        (false, true, _) => "the new version removes the shards".to_string(),
        (_, _, Some((port, _))) => {
            format!(
                "the number of shards, the key of the input `{port}`, or a function or constant that it uses has changed"
            )
        }
        // An unchanged input fixes the shard of each key, also for the inputs that are new.
        _ if new.keys().any(|port| old.contains_key(port)) => return None,
        _ => "no input has kept its name, so the shards may have changed".to_string(),
    };
    Some(format!("{change}, and stored state cannot move between shards: undo that edit, or start with empty state"))
}

/// Returns a warning if the key of a state uses a function or constant that has changed.
fn changed_key_functions(old: &State, new: &State) -> Option<String> {
    let changed =
        new.key_functions.iter().filter(|(name, hash)| old.key_functions.get(*name).is_some_and(|it| it != *hash));
    let names = Vec::from_iter(changed.map(|(name, _)| format!("`{name}`")));
    (!names.is_empty())
        .then(|| format!("its key uses the changed {}, but stored entries keep their old keys", names.join(" and ")))
}
