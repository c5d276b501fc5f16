//! Applies an edit of the program to the states that a process loads.

use super::{Loading, is_of, old_titles};
use crate::keep::identity::{self, State};
use crate::keep::old_data::handlers::PartKey;
use crate::keep::old_data::inexact::{Stored, with_omitted};
use crate::keep::pairing::{Predecessor, have_one_statement, moves, needless_exchanges, pair};
use crate::keep::validity::{SHARDS, ShardChange};
use crate::keep::{KeepError, SectionHeader, old_data, validity};
use crate::msgpack::Change;
use crate::stored::report::{Outcome, StateMigration, within};

/// The decision about one new state.
#[derive(Default)]
struct Verdict {
    refusal: Option<String>,
    /// Whether `--drop` applies to it, even if it is not refused.
    may_drop: bool,
    /// Whether `--rename` with its name twice has confirmed that its entries are valid.
    is_confirmed: bool,
}

impl Loading {
    /// Finds the saved sections that each section of this process continues. `list` describes the states of its fault domains.
    pub(in crate::keep) fn pair_states(&mut self, list: &str) -> Result<(), KeepError> {
        let (listed, is_restart) = (State::parse(list)?, self.part.is_none());
        let stored = Stored::read(&mut self.files, &self.dropped)?;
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

        let mut found = pair(&stored.states, &new, &self.renamed, self.is_same_plan);
        stored.complete(&new, &mut found);
        self.applied.clear();
        let mut verdicts = Vec::from_iter((0..new.len()).map(|at| self.verdict(&stored, &new, &mut found, at)));
        for (at, verdict) in verdicts.iter_mut().enumerate().filter(|_| !self.is_same_plan) {
            verdict.refusal = verdict.refusal.take().or_else(|| stored.objection(&new, &found, at));
        }
        if !self.renamed.is_empty() {
            let plain = pair(&stored.states, &new, &[], self.is_same_plan);
            for at in needless_exchanges(&plain, &found) {
                verdicts[at].refusal = Some(
                    "it continues its own state, which `--rename` would exchange with another: remove the flags if the migration is \
                     done, and otherwise exchange the names in a migration without other edits".into(),
                );
            }
        }
        self.incomplete = Some(stored.incomplete(&new, &found, self.is_same_plan));

        let saved = old_titles(&self.files);
        (self.same_inputs, self.same_keys, self.other_types) = Default::default();
        self.has_old_library = stored.states.iter().all(|it| !it.has_source_hashes);
        self.old_labels = stored.states.iter().filter_map(State::labeled).collect();
        self.new_labels = new.iter().filter_map(State::labeled).collect();
        for (taken, title) in self.taken.iter_mut().zip(&own) {
            let held = Vec::from_iter((0..new.len()).filter(|at| new[*at].is_stored_in(title)));
            let Some((&at, state)) = held.first().map(|at| (at, &new[*at])) else { continue };
            let old = found[at].position().map(|old| &stored.states[old]);
            let section = |old: &State| saved.iter().find(|it| old.is_stored_in(it) && it.part == title.part).cloned();
            (taken.before, taken.why) = (old.and_then(section), String::new());
            (taken.outcome, taken.has_conflicts) = (Outcome::New, verdicts[at].may_drop);
            if let Some(old) = old.filter(|_| taken.before.is_some()) {
                let is_equal = old.has_content_of(state);
                let is_same = match old.identities(state).filter(|_| !old_data::lack_identities(old, state)) {
                    Some((old, new)) => old.content == new.content,
                    None => is_equal || old.meaning == state.meaning,
                };
                taken.outcome = if is_same { Outcome::Same } else { Outcome::Changed };
                let name = || taken.stream.name.clone();
                let is_assigned = matches!(found[at], Predecessor::Assigned(_));
                self.same_inputs.extend((is_assigned || old.shares(state, |it| it.inputs)).then(name));
                let is_compared = old.identities(state).is_some() || is_equal && old.hashes.is_some();
                self.same_keys.extend((verdicts[at].is_confirmed || is_compared).then(name));
                let has_other_types = old
                    .identities(state)
                    .map_or(old.has_source_hashes && !is_equal, |(old, new)| old.types != new.types);
                self.other_types.extend(has_other_types.then(name));
            }
            if self.dropped.iter().any(|it| it == state.label()) {
                taken.outcome = Outcome::Dropped;
            } else if let Some(why) = held.iter().find_map(|at| verdicts[*at].refusal.clone()) {
                (taken.outcome, taken.why, taken.has_conflicts) = (Outcome::Refused, why, true);
            }
        }
        // The supervisor passes `--drop` on only for a conflict.
        let is_open = |state: &State| state.section.is_none() && self.dropped.iter().all(|it| it != state.label());
        let without_sections = new.iter().zip(verdicts).filter(|(state, _)| is_open(state));
        let refused = Vec::from_iter(without_sections.filter_map(|(state, verdict)| {
            let (stream, outcome) = (header(state), Outcome::Refused);
            Some(StateMigration {
                stream,
                before: None,
                outcome,
                why: verdict.refusal?,
                entries: 0,
                has_conflicts: true,
            })
        }));
        self.taken.extend(refused);
        // Releases that wrote no list had no shards.
        let unlisted = || Vec::from_iter(stored.states.first().cloned());
        let old = State::saved(&mut self.files, identity::SECTION)?.unwrap_or_else(unlisted);
        let change = old.first().zip(listed.first()).and_then(|(old, new)| validity::changed_shards(old, new));
        let Some(ShardChange { why, may_confirm }) = change else { return Ok(()) };
        if may_confirm && self.renamed.iter().any(|(from, to)| from == SHARDS && to == SHARDS) {
            self.applied.extend([format!("{SHARDS}={SHARDS}")]);
        } else {
            let [name, op, place] = [SHARDS, "attribute", "the inputs"].map(String::from);
            self.refuse(SectionHeader { name, op, place, ..SectionHeader::default() }, why);
            // It is the cause of any other refusal, so it is reported first.
            self.taken.rotate_right(1);
        }
        Ok(())
    }

    /// Decides whether the new state at position `at` may get the entries of its predecessor, and records the flags that decide it.
    fn verdict(&mut self, stored: &Stored, new: &[State], found: &mut [Predecessor], at: usize) -> Verdict {
        let Some(position) = found[at].position() else { return Verdict::default() };
        let (old, state) = (&stored.states[position], &new[at]);
        let is_assigned = matches!(found[at], Predecessor::Assigned(_));
        let mut doubts = Vec::new();
        if matches!(found[at], Predecessor::Ambiguous(_)) && state.op != "deal" {
            doubts.push(ambiguity(old, state, &stored.states, new));
        }
        doubts.extend(validity::doubts(old, state, stored.is_edited, self.is_same_plan));
        let freed = validity::freed_keys(old, state).filter(|_| !is_assigned);
        // A state that has freed its keys lacks them, even if it is empty.
        let has_entries = old.entries > 0 || old.frees && freed.is_some();
        doubts.extend(freed);
        doubts.extend(stored.doubt(new, found, at));

        // Other refusals that the flag prevents arise while the entries are read, or from the stored plan.
        let may_be_refused = !doubts.is_empty()
            || is_assigned && old.label() == state.label()
            || state.frees && !old.shares(state, |it| it.inputs)
            || old.identities(state).is_none() && (!old.has_content_of(state) || stored.is_edited)
            || stored.objection(new, found, at).is_some();
        let confirms = |(from, to): &(String, String)| from == to && within(state.label(), to).is_some();
        let is_confirmed = self.renamed.iter().any(confirms);
        let applied =
            self.renamed.iter().filter(|it| confirms(it) && may_be_refused || is_assigned && moves(it, old, state));
        self.applied.extend(applied.map(|(from, to)| format!("{from}={to}")));
        if is_confirmed {
            found[at] = Predecessor::Assigned(position);
        }

        let name = state.label();
        let obstacle = validity::obstacle(old, state);
        let is_renamed = old.label() != name && old.label() != state.name && !have_one_statement(old, state);
        let may_drop = obstacle.is_some() || !is_confirmed && (!doubts.is_empty() || is_renamed && !is_assigned);
        let doubt = (!is_confirmed && !doubts.is_empty()).then(|| {
            let doubts = doubts.join("; ");
            format!("{doubts}: if its entries keep their meaning, confirm that with `--rename {name}={name}`; `--drop {name}` starts it empty")
        });
        let obstacle = obstacle.map(|why| format!("{why}: `--drop {name}` discards its open votes"));
        Verdict { refusal: obstacle.or(doubt).filter(|_| has_entries), may_drop, is_confirmed }
    }

    /// Returns whether the operators before a state are known to be those that have filled it.
    pub(in crate::keep) fn has_same_inputs(&self, title: &SectionHeader) -> bool {
        self.is_same_plan || self.same_inputs.contains(&title.name)
    }

    /// Returns whether a state [has the same inputs](Self::has_same_inputs), and the same closures.
    pub(in crate::keep) fn is_unedited(&self, title: &SectionHeader) -> bool {
        self.has_same_inputs(title) && self.taken(title).is_some_and(|it| it.outcome == Outcome::Same)
    }

    /// Returns whether the types of a state may have changed, so that two stored keys may now be equal.
    pub(in crate::keep) fn has_other_types(&self, title: &SectionHeader) -> bool {
        let before = self.taken(title).and_then(|it| it.before.as_ref());
        self.other_types.contains(&title.name)
            || !self.has_old_library && before.is_some_and(|it| it.entry != title.entry)
    }

    /// Refuses a join that now frees its pairs, and would discard stored elements that may still match.
    pub(in crate::keep) fn refuse_surplus(&mut self, title: &SectionHeader) {
        let name = self.label(title);
        self.refuse_unless_dropped(title, format!(
            "its keys are now unique, but several stored elements have the same key: once they have matched, and if no old key \
             returns, use `--rename {name}={name}`; `--drop {name}` starts it empty"
        ));
    }

    /// Refuses a state whose tables would have fewer entries than were saved.
    pub(in crate::keep) fn refuse_lost_entries(&mut self, title: &SectionHeader, count: u64) {
        let name = self.label(title);
        self.refuse_unless_dropped(title, format!(
            "its new types make different keys equal, so it would lose entries ({count} in one process): keep the old types; \
             `--drop {name}` starts it empty"
        ));
    }

    /// Refuses a `scan` whose freed keys would get another value, unless `--rename` confirms that.
    pub(in crate::keep) fn doubt_initial_value(&mut self, title: &SectionHeader) {
        let name = self.label(title);
        let confirming = self.renamed.iter().filter(|(from, to)| from == to && within(&name, to).is_some());
        let flags = Vec::from_iter(confirming.map(|(from, to)| format!("{from}={to}")));
        if flags.is_empty() {
            self.refuse_unless_dropped(title, format!(
                "its initial value has changed, and every key that is at the old one would get the new one: confirm that with \
                 `--rename {name}={name}`; `--drop {name}` starts it empty"
            ));
        }
        self.applied.extend(flags);
    }

    fn refuse_unless_dropped(&mut self, title: &SectionHeader, why: String) {
        let found = self.taken.iter_mut().find(|taken| is_of(title, &taken.stream));
        if let Some(taken) = found.filter(|taken| taken.outcome != Outcome::Refused) {
            (taken.outcome, taken.why, taken.has_conflicts) = (Outcome::Refused, why, true);
        }
    }

    /// Reports the `count` values of a stored field that the type `owner` no longer has.
    pub(super) fn report_field(&mut self, title: &SectionHeader, (owner, field): (&str, &str), count: u64) {
        if self.has_old_library && old_data::is_removed_field(owner, field) {
            return;
        }
        // Serde does not name a tagged, untagged or flattened type.
        let state = self.label(title);
        let name = format!("{}::{field}", if owner.is_empty() { &state } else { owner });
        let why = format!(
            "`{state}` has values for it, which would be lost: mark a renamed field with `#[was({field})]`; `--drop {name}` discards them"
        );
        self.refuse_loss(title, name, why, count);
    }

    /// Reports stored values that their new type accepts, but changes.
    pub(super) fn report_change(&mut self, title: &SectionHeader, Change { field, count, why }: Change) {
        let name = format!("{}{}/values", self.label(title), field.map(|it| format!(".{it}")).unwrap_or_default());
        let why = format!(
            "the new type changes stored values, and {why}: keep the old type; `--drop {name}` accepts the change"
        );
        self.refuse_loss(title, name, why, count as u64);
    }

    /// Refuses the loss of `count` values, unless `--drop` has its `name`.
    fn refuse_loss(&mut self, title: &SectionHeader, name: String, why: String, count: u64) {
        let is_dropped = self.dropped.contains(&name);
        let (outcome, why) = if is_dropped { (Outcome::Dropped, String::new()) } else { (Outcome::Refused, why) };
        let (op, location, place) = (SectionHeader::FIELD.into(), title.location.clone(), title.place.clone());
        let stream = SectionHeader { name, op, location, place, ..SectionHeader::default() };
        self.taken.push(StateMigration { stream, before: None, outcome, why, entries: count, has_conflicts: true });
    }
}

/// Returns the header of a state that is known only from a list.
fn header(state: &State) -> SectionHeader {
    let State { name, location, op, meaning, .. } = state.clone();
    SectionHeader { name, location, op, meaning, place: "the plan".into(), ..SectionHeader::default() }
}

/// Describes why `state` may not continue its namesake `old`.
fn ambiguity(old: &State, state: &State, olds: &[State], news: &[State]) -> String {
    let (was, name) = (old.label(), state.label());
    let heir = news.iter().find(|it| it.name != state.name && it.has_kind_of(old) && it.has_content_of(old));
    let origin = olds.iter().find(|it| it.name != old.name && it.has_kind_of(state) && it.has_content_of(state));
    match (heir.map(State::label), origin.map(State::label), &old.identity) {
        (Some(heir), ..) => {
            format!("`{heir}` has the operators that `{was}` had, and `--rename {was}={heir}` moves the entries there")
        }
        (_, Some(origin), _) => {
            format!("it has the operators that `{origin}` had, and `--rename {origin}={name}` moves those entries here")
        }
        (None, None, Some(identity)) if identity.among.is_some() => {
            "its statement has changed, and has several such states without a `let` of their own".into()
        }
        (None, None, Some(_)) => "it has changed, and has moved to another statement with the same name".into(),
        (None, None, None) => {
            format!("it has changed, and the stored `{was}` has a generated name that may be another state's")
        }
    }
}
