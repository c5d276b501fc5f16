//! Where the parts of a state come from: the snapshot of the same process, or those of another version of the program, or of
//! another plan.

mod edits;
mod losses;

use crate::keep::old_data::handlers::{self, PartKey};
use crate::keep::old_data::{has_same_key, key_closure, votes};
use crate::keep::sections::Saved;
use crate::keep::{CLIENTS_FORM, FORM, GUARDED, KeepError, SectionHeader, Stream};
use crate::msgpack;
use crate::stored::report::{Outcome, StateMigration};
use crate::wire::named::Verbatim;
use losses::{Losses, checked};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::{BTreeMap, BTreeSet};

/// The snapshots that a process loads.
#[derive(Debug, Default)]
pub struct Loading {
    files: Vec<Saved>,
    /// The part of its member that the process is; none if it loads its own snapshot, all of it.
    pub part: Option<u32>,
    /// Whether the states may be those of another program.
    is_take_over: bool,
    /// Whether the same plan has written the snapshot. It then has the same accumulators, even if it does not list them.
    pub is_same_plan: bool,
    /// The partition that restarts with an edited program, if its location has several.
    pub(crate) restarted: Option<u32>,
    /// What it takes over.
    taken: Vec<StateMigration>,
    /// The names of the states that may be discarded.
    pub dropped: Vec<String>,
    /// The old and the new name of each state that the user has assigned.
    pub(crate) renamed: Vec<(String, String)>,
    /// What the clients of the program that loads depend on.
    pub clients_form: Option<u64>,
    /// The [incomplete](super::old_data::inexact::INCOMPLETE) states, if a migration has determined them anew.
    pub(crate) incomplete: Option<Vec<String>>,
    /// The states before which no operator has changed.
    same_inputs: Vec<String>,
    /// The states whose keys have been compared or confirmed, so that the texts in their headers do not matter.
    same_keys: Vec<String>,
    /// The states of which a type may have changed.
    other_types: Vec<String>,
    /// Whether the snapshots are from before 0.1.7, and may have the types of an earlier library.
    has_old_library: bool,
    /// The names of states in reports and flags, by their location and the name of their sections.
    old_labels: BTreeMap<[String; 2], String>,
    new_labels: BTreeMap<[String; 2], String>,
    /// The values of `--rename` that have decided something.
    pub(crate) applied: BTreeSet<String>,
}

/// Takes the next entry from the input, as in [`Loading::each`], and adds to the losses if they are asked for.
type Add<'a> =
    &'a mut dyn FnMut(&mut msgpack::Input<'_>, Option<u8>, &mut Option<Losses>) -> Result<bool, msgpack::Error>;

impl Loading {
    /// Loads the snapshot of the same process.
    pub fn own(file: Saved) -> Loading {
        Loading { files: vec![file], is_same_plan: true, ..Loading::default() }
    }

    /// Loads the snapshot of the same process, which may have been another version of the program.
    pub fn earlier(file: Saved, new: &[&'static Stream]) -> Loading {
        Loading { files: vec![file], ..Loading::default() }.continued_by(new)
    }

    /// Takes over what is in several snapshots, as part `part` of a member.
    pub fn take_over(files: Vec<Saved>, part: u32, new: &[&'static Stream]) -> Loading {
        Loading { files, part: Some(part), ..Loading::default() }.continued_by(new)
    }

    /// Pairs the `new` streams with the saved ones by their headers. Both back ends then [add details](crate::keep::Parts::states).
    fn continued_by(mut self, new: &[&'static Stream]) -> Loading {
        let unpaired = |stream: &&Stream| StateMigration {
            stream: SectionHeader::from(*stream),
            before: None,
            outcome: Outcome::New,
            why: String::new(),
            entries: 0,
            has_conflicts: false,
        };
        (self.is_take_over, self.taken) = (true, new.iter().map(unpaired).collect());
        if let Err(error) = self.pair_states("[]") {
            self.refuse(SectionHeader::plain("the list of states"), error.to_string());
        }
        self
    }

    /// Whether the state is that of another program or plan.
    pub fn is_take_over(&self) -> bool {
        self.is_take_over
    }

    /// Whether a snapshot has states, but does not say of which streams: all of them would seem to be new.
    pub fn is_nameless(&self) -> bool {
        self.files.iter().any(|file| {
            file.find(|title| title.name.starts_with(FORM)).is_some()
                && file.find(|title| title.is_stream() || title.name == CLIENTS_FORM).is_none()
        })
    }

    /// Refuses a `scan` that has one state now, of which several parts had a share.
    pub fn check_whole(&mut self, title: &SectionHeader) {
        let is_divided = |taken: &&mut StateMigration| taken.entries > 1 && taken.outcome != Outcome::Refused;
        let mut all = self.taken.iter_mut().filter(is_divided);
        if let Some(taken) = all.find(|taken| title.op == "scan" && is_of(title, &taken.stream)) {
            taken.outcome = Outcome::Refused;
            taken.why =
                "it was partitioned, and the new closure does not show how to merge the partitions: migrate to a \
                         plan with one partition first"
                    .into();
        }
    }

    /// Implements [`Parts::report_service`](crate::keep::Parts::report_service).
    pub fn report_service(&mut self, name: String, keys: u64, refusal: Option<String>) {
        let outcome = match (&refusal, keys) {
            (Some(_), _) => Outcome::Refused,
            (None, 0) => Outcome::New,
            (None, _) => Outcome::Changed,
        };
        let stream = SectionHeader { name, op: SectionHeader::SERVICE.into(), ..SectionHeader::default() };
        let why = refusal.unwrap_or_default();
        self.taken.push(StateMigration { stream, before: None, outcome, why, entries: keys, has_conflicts: false });
    }

    /// Implements [`Parts::report_conversion`](crate::keep::Parts::report_conversion).
    pub fn report_conversion(&mut self, service: &str, [input, output]: [u64; 2]) {
        if let Some(StateMigration { stream, why, .. }) = self.taken.iter_mut().rfind(|it| it.stream.name == service) {
            (stream.key, stream.meaning) = (input.to_string(), output);
            if input != 0 && why.is_empty() {
                *why = "converted".into();
            }
        }
    }

    /// Reports a refusal that does not result from the entries of `stream`.
    pub fn refuse(&mut self, stream: SectionHeader, why: String) {
        let outcome = Outcome::Refused;
        self.taken.push(StateMigration { stream, before: None, outcome, why, entries: 0, has_conflicts: false });
    }

    /// Leaves a stream out of the report, unless it continues a saved one.
    pub fn omit_if_new(&mut self, title: &SectionHeader) {
        self.taken.retain(|taken| taken.before.is_some() || !is_of(title, &taken.stream));
    }

    /// Implements [`Parts::report_loss`](crate::keep::Parts::report_loss).
    pub fn report_loss(&mut self, name: String, entries: u64, why: String) {
        let has_conflicts = !self.dropped.contains(&name);
        let (outcome, why) = if has_conflicts { (Outcome::Refused, why) } else { (Outcome::Dropped, String::new()) };
        let stream = SectionHeader { name, op: SectionHeader::SERVICE.into(), ..SectionHeader::default() };
        self.taken.push(StateMigration { stream, before: None, outcome, why, entries, has_conflicts });
    }

    /// Discards the saved state that a section would continue.
    pub fn discard(&mut self, title: &SectionHeader) {
        let named = self.taken.iter_mut().filter(|taken| taken.stream.name == title.name);
        named.for_each(|taken| taken.outcome = Outcome::Dropped);
    }

    /// Returns the name of a new state in reports and flags.
    fn label(&self, title: &SectionHeader) -> String {
        label(&self.new_labels, title)
    }

    /// Returns the name of a saved state in reports and flags.
    pub fn old_label(&self, title: &SectionHeader) -> String {
        label(&self.old_labels, title)
    }

    fn taken(&self, title: &SectionHeader) -> Option<&StateMigration> {
        self.taken.iter().find(|taken| title.is_stream() && is_of(title, &taken.stream))
    }

    /// Returns the number of processes that have saved the state which `title` continues.
    pub fn saved_states(&self, title: &SectionHeader) -> usize {
        let Some(old) = self.taken(title).and_then(|taken| taken.before.as_ref()) else { return 0 };
        self.files.iter().filter(|file| file.find(|saved| is_same(saved, old)).is_some()).count()
    }

    /// Returns whether loading `title` will find saved entries, or an empty list of them.
    pub fn is_saved(&self, title: &SectionHeader) -> bool {
        !self.is_take_over || self.taken(title).is_some_and(|it| it.before.is_some() && it.outcome != Outcome::Dropped)
    }

    /// Continues `title` with the section that has the name of its `field` but no stream, if there is one and nothing better.
    pub fn adopt_unnamed(&mut self, title: &SectionHeader, field: &str) -> bool {
        let plain = SectionHeader { key: title.key.clone(), entry: title.entry.clone(), ..SectionHeader::plain(field) };
        if self.files.iter().all(|file| file.find(|saved| is_same(saved, &plain)).is_none()) {
            return false;
        }
        match self.taken.iter_mut().find(|taken| is_of(title, &taken.stream)) {
            Some(taken) if taken.outcome != Outcome::New => return false,
            Some(taken) => (taken.before, taken.outcome) = (Some(plain), Outcome::Same),
            None => {}
        }
        true
    }

    /// Whether several parts each had a share of that state, and not a copy.
    pub fn was_split(&self, title: &SectionHeader) -> bool {
        let was_copied = self.taken(title).and_then(|taken| taken.before.as_ref()?.copied).is_some();
        self.saved_states(title) > 1 && !was_copied && title.copied.is_none()
    }

    /// Whether a saved number that differs from its initial value shows a wrong plan.
    ///
    /// It does not if the closures have changed, or if guards ruled out writes: then it is the initial value of an earlier version.
    pub fn expects_initial_numbers(&self, title: &SectionHeader) -> bool {
        self.taken(title).is_some_and(|taken| taken.outcome == Outcome::Same)
            && self.files.iter().any(|file| file.find(|title| !title.is_stream() && title.name == GUARDED).is_none())
    }

    /// Reads a list about the saved state that `title` continues. `section` derives its name from that of the stream.
    pub(super) fn list<T: DeserializeOwned>(
        &mut self,
        title: &SectionHeader,
        section: fn(&str) -> String,
    ) -> Result<Vec<T>, KeepError> {
        Ok(self.record(title, section)?.unwrap_or_default())
    }

    /// Reads a section like [`Self::list`], but returns `None` if no snapshot has it.
    pub(super) fn record<T: DeserializeOwned>(
        &mut self,
        title: &SectionHeader,
        section: fn(&str) -> String,
    ) -> Result<Option<T>, KeepError> {
        let old = self.taken(title).filter(|_| self.is_saved(title)).and_then(|taken| taken.before.as_ref());
        let Some(SectionHeader { name, .. }) = old else { return Ok(None) };
        let name = section(name);
        let file = self.files.iter_mut().find(|file| file.find(|it| !it.is_stream() && it.name == name).is_some());
        file.map(|file| file.value(&name)).transpose()
    }

    /// Refuses a state for the reason `why`, unless it has been refused already.
    pub(super) fn refuse_state(&mut self, title: &SectionHeader, why: String) {
        let found = self.taken.iter_mut().find(|taken| is_of(title, &taken.stream));
        if let Some(taken) = found.filter(|taken| taken.outcome != Outcome::Refused) {
            (taken.outcome, taken.why) = (Outcome::Refused, why);
        }
    }

    /// Refuses a state if its parts have `conflicts`.
    pub fn refuse_merge(&mut self, title: &SectionHeader, conflicts: &[String]) {
        let name = self.label(title);
        let found = self.taken.iter_mut().find(|taken| is_of(title, &taken.stream));
        if let Some(taken) = found.filter(|taken| !conflicts.is_empty() && taken.outcome != Outcome::Refused) {
            (taken.outcome, taken.has_conflicts) = (Outcome::Refused, true);
            taken.why = format!(
                "a wrong plan partitioned it, and its partitions cannot be merged: {}. Nothing is lost. To keep the rest and \
                 choose the value of a shared field, rename that field, give it `#[default(VALUE)]`, and drop its old \
                 values with `--drop Type::field`. `suki-opt upgrade` with `--drop {name}` starts the whole state empty",
                conflicts.join("; ")
            );
        }
    }

    /// What does not fit.
    pub fn misfit(&self) -> Option<String> {
        let refused = || self.taken.iter().filter(|taken| taken.outcome == Outcome::Refused);
        let StateMigration { stream, why, .. } = refused().next()?;
        if stream.op == SectionHeader::SERVICE {
            return Some(refused().map(|taken| taken.why.as_str()).collect::<Vec<_>>().join("\n"));
        }
        Some(format!("`{}` ({}, {}): {why}", self.label(stream), stream.op, stream.place))
    }

    /// What does not fit, or would be lost.
    pub fn refused(&self) -> Option<String> {
        if !self.is_take_over {
            return None;
        }
        if let Some(why) = self.misfit() {
            return Some(why);
        }
        let is_taken = |title: &SectionHeader| {
            let mut before = self.taken.iter().filter_map(|taken| taken.before.as_ref());
            before.any(|before| is_same(before, title))
        };
        let sections = self.files.iter().flat_map(|file| &file.sections);
        let is_needed = |title: &SectionHeader| !title.is_obsolete(sections.clone().map(|one| &one.title));
        let filled = sections.clone().filter(|one| one.title.is_stream() && one.entries > 0);
        let mut lost = filled.filter(|one| !is_taken(&one.title) && is_needed(&one.title));
        let name = self.old_label(&lost.next()?.title);
        Some(format!("the program no longer has `{name}`: `suki-opt upgrade --drop {name}` discards its state"))
    }

    /// Returns what has become of each state, under the names that the flags of a migration take.
    pub fn into_taken(mut self) -> Vec<StateMigration> {
        for StateMigration { stream, before, .. } in &mut self.taken {
            stream.name = label(&self.new_labels, stream);
            before.iter_mut().for_each(|before| before.name = label(&self.old_labels, before));
        }
        self.taken
    }

    /// Passes all entries of a part to `add`, which says whether it can tell to whom an entry belongs. With an entry of a join it gets the
    /// side that it has had already, as a copy from another snapshot.
    pub fn each<T: Serialize + DeserializeOwned>(
        &mut self,
        title: &SectionHeader,
        is_needed: bool,
        add: &mut dyn FnMut(T, Option<u8>) -> bool,
    ) -> Result<(), KeepError> {
        self.read(title, is_needed, &mut |input, repeated, losses| Ok(add(checked(input, losses)?, repeated)))
    }

    /// Returns all entries of a section whose type may ignore a part of them.
    pub fn all<T: DeserializeOwned>(&mut self, title: &SectionHeader) -> Result<Vec<T>, KeepError> {
        let mut all = Vec::new();
        self.read(title, false, &mut |input, _, losses| {
            *losses = None;
            all.push(msgpack::decode(input)?);
            Ok(true)
        })?;
        Ok(all)
    }

    /// Returns the encoding of an initial `state`, if it is that of a handler's part which is being migrated.
    pub(super) fn initial(&self, title: &SectionHeader, state: &impl Serialize) -> Result<Option<Verbatim>, KeepError> {
        let encoded = self.part.and(PartKey::of(&title.key)).map(|_| super::verbatim::encoded(state));
        encoded.transpose().map_err(|error| KeepError::new(error.to_string()))
    }

    /// Passes each saved value of a state to `add`, like [`Self::each`]. A handler's part keeps the [`Self::initial`] value of its unused fields.
    pub(super) fn each_state<T: Serialize + DeserializeOwned>(
        &mut self,
        title: &SectionHeader,
        initial: Option<Verbatim>,
        add: &mut dyn FnMut(T) -> bool,
    ) -> Result<(), KeepError> {
        if PartKey::of(&title.key).is_some_and(|key| key.handler().is_none()) {
            self.omit_if_new(title);
        }
        self.read(title, true, &mut |input, _, losses| {
            let saved = checked(input, losses)?;
            Ok(add(match PartKey::of(&title.key).zip(initial.as_ref()) {
                Some((key, initial)) => handlers::restricted(key, &saved, initial)?,
                None => saved,
            }))
        })
    }

    fn read(&mut self, title: &SectionHeader, is_needed: bool, add: Add<'_>) -> Result<(), KeepError> {
        let name = self.label(title);
        let mut losses = self.has_other_types(title).then(Losses::default);
        let taken = self.taken.iter_mut().find(|taken| title.is_stream() && is_of(title, &taken.stream));
        let old = match &taken {
            Some(taken) if taken.outcome == Outcome::Dropped => return Ok(()),
            Some(taken) => match &taken.before {
                Some(before) => before.clone(),
                None => return Ok(()),
            },
            None => title.clone(),
        };
        let (mut entries, mut is_known, mut has_section, mut read) = (0, true, false, Ok(()));
        let mut discarded = BTreeMap::<_, u64>::new();
        for file in &mut self.files {
            let Some(position) = file.find(|saved| is_same(saved, &old)) else { continue };
            // Each partition had a copy of an adopted state.
            if has_section && taken.is_some() && !old.is_stream() {
                break;
            }
            let repeated = file.sections[position].title.copied.filter(|_| has_section);
            has_section = true;
            let mut read_section = || {
                file.each(position, &mut |input| {
                    is_known &= add(input, repeated, &mut losses)?;
                    entries += 1;
                    Ok(())
                })
            };
            let (result, seen) = match taken {
                Some(_) => msgpack::observe(&[], read_section),
                None => (read_section(), msgpack::Observations::default()),
            };
            read = read.and(result);
            let is_lost = |((owner, _), _): &(msgpack::Field, u64)| !owner.is_empty() && !seen.is_self_checked;
            for (field, count) in seen.unknown_fields.into_iter().filter(is_lost) {
                *discarded.entry(field).or_default() += count;
            }
        }
        let Some(taken) = taken else {
            return match read {
                Err(error) => Err(KeepError::new(format!("`{name}`: {error}"))),
                Ok(()) if is_needed && !has_section && !self.is_take_over => {
                    Err(KeepError::new(format!("it has no `{name}`")))
                }
                Ok(()) => Ok(()),
            };
        };
        taken.entries = entries;
        let is_confirmed = self.same_keys.contains(&title.name);
        let has_parts = [&old, &taken.stream].iter().any(|title| PartKey::of(&title.key).is_some());
        let refused = if let Err(error) = read {
            let types = if old.entry == taken.stream.entry {
                format!("`{}`", old.entry)
            } else {
                format!("`{}` is now `{}`", old.entry, taken.stream.entry)
            };
            taken.has_conflicts = true;
            Some(format!("{types}: {error}"))
        } else if has_parts && old.key != taken.stream.key && !(self.part.is_some() && old.key.is_empty()) {
            Some("its fields are now divided in another way: run `suki-opt upgrade`".into())
        } else if entries > 0 && old.op == "quorum" && votes(&old.key) != votes(&taken.stream.key) {
            taken.has_conflicts = true;
            Some(format!(
                "it needed {} and now needs {}: `--drop {name}` discards its open votes",
                votes(&old.key),
                votes(&taken.stream.key)
            ))
        } else if entries > 0 && !has_parts && !is_confirmed && !has_same_key(&old, &taken.stream) {
            taken.has_conflicts = true;
            Some(format!(
                "its key was `{}` and is now `{}`: if the stored keys keep their meaning, confirm that with \
                 `--rename {name}={name}`; `--drop {name}` starts it empty",
                key_closure(&old.key),
                key_closure(&taken.stream.key)
            ))
        } else {
            let why =
                "it cannot be partitioned: its location's partitions receive elements by a different key than its own";
            (!is_known).then(|| why.into())
        };
        if let Some(why) = refused {
            (taken.outcome, taken.why) = (Outcome::Refused, why);
        }
        let Losses { entries, fields, changes } = losses.unwrap_or_default();
        if entries > 0 {
            self.refuse_lost_entries(title, entries);
        } else {
            changes.into_values().for_each(|change| self.report_change(title, change));
        }
        discarded
            .into_iter()
            .chain(fields)
            .for_each(|((owner, field), count)| self.report_field(title, (owner, &field), count));
        Ok(())
    }
}

/// Returns the name of a section's state among `labels`. The parts of a split handler have the name of that handler.
fn label(labels: &BTreeMap<[String; 2], String>, title: &SectionHeader) -> String {
    let name = PartKey::of(&title.key).and_then(PartKey::handler).unwrap_or(&title.name);
    labels.get(&[title.location.clone(), name.into()]).map_or(name, String::as_str).into()
}

/// The titles of all streams in `files`, each once.
pub fn old_titles(files: &[Saved]) -> Vec<SectionHeader> {
    let mut titles: Vec<SectionHeader> = Vec::new();
    for section in files.iter().flat_map(|file| &file.sections).filter(|section| section.title.is_stream()) {
        if !titles.iter().any(|title| is_same(title, &section.title)) {
            titles.push(section.title.clone());
        }
    }
    titles
}

/// Whether two sections are parts of one.
pub fn is_same(one: &SectionHeader, other: &SectionHeader) -> bool {
    (&one.name, &one.part, &one.location) == (&other.name, &other.part, &other.location)
        && one.is_stream() == other.is_stream()
}

fn is_of(title: &SectionHeader, stream: &SectionHeader) -> bool {
    title.name == stream.name && title.part == stream.part
}

#[cfg(test)]
mod tests;
