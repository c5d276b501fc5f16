//! Pairs the states of two plans or versions of a program.
//!
//! The header of a section does not identify its state. Its semantic hash covers only the nearest operators, so all uses of one flow may
//! share it. The names of unnamed operators are numbered in the order of the plan's text. A snapshot therefore also lists the *lineage*
//! of each state: hashes of all operators before it. Every process of a fault domain has the same list, and so finds the same pairs.
//!
//! Equal lineages do not imply equal states: two *twins* may have seen other orders of arrival, losses or random numbers. Their statements
//! or their readers must then distinguish them.
//!
//! This module finds the pairs, and refuses ambiguous ones. [`inexact`] decides about states that a plan does not store as its source
//! would, [`divergence`] about equal states with different histories, and [`unlisted`] about data without these records.

mod divergence;
mod inexact;
mod unlisted;

use super::handlers::PartKey;
use super::sections::Saved;
use super::{KeepError, SectionHeader};
use serde::Deserialize;
use std::collections::BTreeSet;

/// The name of the section with the list, as JSON.
pub(super) const SECTION: &str = "the lineage of states, version 1";

/// The name of the section that lists the *incomplete* states: those that have started empty in a migration while no result depended
/// on them. It is absent if there are none.
pub(crate) const INCOMPLETE: &str = "incomplete states, version 1";

/// The suffix with which that section also lists the *diverged* states: those that an edit has made equal to one with another history.
const DIVERGED: &str = " (diverged)";

/// The entry of that section which marks the data of a plan from 0.1.5 or earlier, for as long as that plan runs.
const UNLISTED: &str = "(unlisted)";

/// Returns the names of the [`INCOMPLETE`] states in a snapshot.
pub(crate) fn incomplete_states(file: &mut Saved) -> Result<Vec<String>, KeepError> {
    if file.find(|title| title.name == INCOMPLETE).is_some() { file.value(INCOMPLETE) } else { Ok(Vec::new()) }
}

/// The description of one stateful operator.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Lineage {
    name: String,
    location: String,
    op: String,
    meaning: u64,
    /// Whether the name is generated, and has a number if its statement has several such operators.
    is_unnamed: bool,
    /// Whether this is a join whose inputs the plan filters or projects.
    is_narrowed: bool,
    /// Whether a plan could do so without changing `meaning`.
    may_hide_stage: bool,
    /// The [`PartKey`] of a part of a split handler.
    part_key: Option<String>,
    /// `None` in a snapshot without the list, and for a split handler.
    hashes: Option<Hashes>,
    /// The hash of all operators behind it.
    readers: u64,
    /// A hash that differs between twins. It has a meaning only within one list.
    instance: u64,
    /// The states before it that some equal operator does not read.
    unshared: BTreeSet<String>,
    /// Whether this `unique` or `merge` withholds the elements that a later one has received.
    is_early_copy: bool,
    /// The locations to which another plan may have moved this `unique`.
    senders: Vec<String>,
    /// Whether it is a join or quorum that frees its completed keys.
    frees: bool,
    /// Whether a plan could merge or remove it.
    is_omissible: bool,
    /// The hash of the operators that make this state unnecessary, if there are such.
    premise: Option<u64>,
    /// Whether this is a state of the source without an operator of its own in the plan. It then has a `premise` or a `holder`.
    pub is_omitted: bool,
    /// The operator that has the entries of this omitted state, and whether that is at another location.
    holder: Option<String>,
    is_moved: bool,
    /// The name in its list, which `--rename` does not change.
    #[serde(skip)]
    listed_name: String,
    /// Whether its snapshot lists it as [`INCOMPLETE`].
    #[serde(skip)]
    is_incomplete: bool,
    /// Whether its snapshot lists it, or one of its `unshared` states, as [`DIVERGED`].
    #[serde(skip)]
    is_diverged: bool,
    /// Whether the name is one of `sums`, `sums_2` and so on, as the uses of a flow in one statement are numbered.
    #[serde(skip)]
    is_numbered: bool,
    /// Whether it has a twin, and a generated name that the twin could get.
    #[serde(skip)]
    has_twin: bool,
    /// Whether the user has chosen the name with `--rename`.
    #[serde(skip)]
    is_renamed: bool,
    /// Whether a Rust program has saved it. Its plan then had no closures other than those of its source.
    #[serde(skip)]
    is_from_rust: bool,
    /// The type of the saved entries, and their number.
    #[serde(skip)]
    entry: String,
    #[serde(skip)]
    entries: u64,
}

#[derive(Clone, Copy, Debug, Deserialize, PartialEq)]
struct Hashes {
    /// The operator with its closures.
    own: u64,
    /// All operators before it, with their closures.
    inputs: u64,
    /// The sources, joins and scans before it, without their closures.
    shape: u64,
}

impl Lineage {
    fn entries(list: &str) -> Result<Vec<Self>, KeepError> {
        serde_json::from_str(list).map_err(|error| KeepError::new(format!("`{SECTION}`: {error}")))
    }

    /// Describes the operators in `list`.
    fn parse(list: &str) -> Result<Vec<Self>, KeepError> {
        let mut all = Self::entries(list)?;
        all.retain(|it| !it.is_omitted);
        for at in 0..all.len() {
            let own = &all[at];
            let alike = Vec::from_iter(all.iter().filter(|it| it.has_kind_of(own) && it.has_stem_of(own)));
            let is_numbered = alike.len() > 1 && alike.iter().any(|it| it.name == without_number(&own.name));
            let has_twin =
                (own.is_unnamed || is_numbered) && all.iter().any(|it| it.equals(own) && !it.has_state_of(own));
            (all[at].is_numbered, all[at].has_twin) = (is_numbered, has_twin);
            all[at].listed_name = all[at].name.clone();
        }
        Ok(all)
    }

    /// Replaces the parts of each split handler by that handler, as a migration does with their sections.
    fn assembled(all: Vec<Self>) -> Vec<Self> {
        let (parts, mut all): (Vec<_>, Vec<_>) = all.into_iter().partition(|it| it.part_key.is_some());
        for part in parts {
            let handler = part.part_key.as_deref().and_then(PartKey::of).and_then(PartKey::handler).map(String::from);
            if let Some(name) = handler.filter(|name| !all.iter().any(|it| it.part_key.is_some() && it.name == *name)) {
                all.push(Self { is_unnamed: is_generated(&name, &part.op), name, hashes: None, ..part });
            }
        }
        all
    }

    /// Describes each operator that has a section in `files`.
    fn saved(files: &mut [Saved]) -> Result<Vec<Self>, KeepError> {
        let mut all: Vec<Self> = Vec::new();
        for file in files {
            let has_list = file.find(|title| title.name == SECTION).is_some();
            let listed = if has_list { Self::parse(&file.value::<String>(SECTION)?)? } else { Vec::new() };
            let incomplete = incomplete_states(file)?;
            for section in file.sections.iter().filter(|section| section.title.is_stream()) {
                if let Some(known) = all.iter_mut().find(|it| it.describes(&section.title)) {
                    known.entries += section.entries;
                    continue;
                }
                let SectionHeader { name, location, op, meaning, entry, .. } = section.title.clone();
                let original = file.original_name(&name);
                let found = listed.iter().find(|it| it.name == original.unwrap_or(&name));
                let mut found =
                    found.cloned().unwrap_or_else(|| Self { is_unnamed: is_generated(&name, &op), ..Self::default() });
                found.is_diverged = incomplete.contains(&format!("{}{DIVERGED}", found.name));
                found.is_from_rust =
                    section.title.place.rsplit_once(':').is_some_and(|(file, _)| file.ends_with(".rs"));
                let (is_renamed, is_incomplete, entries) =
                    (original.is_some(), incomplete.contains(&found.name), section.entries);
                all.push(Self { name, location, op, meaning, entry, entries, is_renamed, is_incomplete, ..found });
            }
        }
        Ok(all)
    }

    /// Returns whether a section belongs to this operator.
    pub fn describes(&self, title: &SectionHeader) -> bool {
        let part = PartKey::of(&title.key);
        let is_named = match self.part_key {
            Some(_) if self.hashes.is_none() => part.and_then(PartKey::handler) == Some(&self.name),
            _ => self.name == title.name,
        };
        is_named && self.location == title.location && self.op == title.op
    }

    /// Returns the header under which a report lists this state if it has no section.
    pub fn header(&self) -> SectionHeader {
        let Self { name, location, op, .. } = self.clone();
        SectionHeader { name, location, op, place: "the plan".into(), ..SectionHeader::default() }
    }

    /// Returns the hash of the operators before a narrowed join, which decide what it stores.
    fn narrowing(&self) -> Option<u64> {
        self.hashes.filter(|_| self.is_narrowed).map(|it| it.inputs)
    }

    /// Describes the refusal of this old state, which nothing distinguishes from `rival`.
    fn confusion_with(&self, rival: &Self) -> String {
        let fix = match self.hashes {
            None => "run the old version and plan once with this release",
            Some(_) => "first give each its own `let` under the old plan",
        };
        format!(
            "its state cannot be distinguished from that of `{}`: {fix}, or assign each with `--rename OLD=NEW`, in which both \
             names may be the same",
            rival.name
        )
    }

    fn has_kind_of(&self, other: &Self) -> bool {
        self.location == other.location && self.op == other.op
    }

    fn has_stem_of(&self, other: &Self) -> bool {
        without_number(&self.name) == without_number(&other.name)
    }

    /// Returns whether two operators of one list always have the same state, so that a plan may have one in place of both.
    fn has_state_of(&self, other: &Self) -> bool {
        let has_diverged = (self.is_diverged || other.is_diverged) && self.name != other.name;
        self.equals(other) && self.instance == other.instance && !has_diverged
    }

    /// Returns whether both have the same semantic hash, and are not known to have different sources.
    fn resembles(&self, other: &Self) -> bool {
        self.meaning == other.meaning && self.agrees(other, |it| it.shape) != Some(false)
    }

    /// Returns whether both apply the same operators to the same sources.
    fn equals(&self, other: &Self) -> bool {
        self.has_kind_of(other) && self.hashes.is_some() && self.hashes == other.hashes
    }

    /// Returns whether both have the same `hash`, or `None` if that is not known.
    fn agrees(&self, other: &Self, hash: fn(Hashes) -> u64) -> Option<bool> {
        Some(hash(self.hashes?) == hash(other.hashes?))
    }

    /// Returns whether the names differ at most in a number that depends on the plan or the version.
    fn shares_statement(&self, other: &Self) -> bool {
        let are_numbered = (self.is_numbered || other.is_numbered) && self.hashes.and(other.hashes).is_some();
        (self.is_unnamed && other.is_unnamed || are_numbered) && self.has_stem_of(other)
    }
}

/// Returns whether `name` has the form that an unnamed operator gets.
fn is_generated(name: &str, op: &str) -> bool {
    without_number(name).ends_with(&format!("_{op}"))
}

fn without_number(name: &str) -> &str {
    name.rsplit_once('_').filter(|(_, last)| last.parse::<u32>().is_ok()).map_or(name, |(stem, _)| stem)
}

/// The evidence that a new operator continues an old one, strongest first.
const EVIDENCE: [fn(&Lineage, &Lineage) -> bool; 12] = [
    |old, new| old.is_renamed && old.name == new.name,
    |old, new| old.equals(new) && old.name == new.name && !old.has_twin && !new.has_twin,
    |old, new| old.name == new.name && old.resembles(new) && !new.is_unnamed && !old.shares_statement(new),
    |old, new| old.equals(new) && old.readers == new.readers,
    Lineage::equals,
    |old, new| old.shares_statement(new) && old.agrees(new, |it| it.shape) == Some(true) && old.readers == new.readers,
    |old, new| old.shares_statement(new) && old.resembles(new),
    |old, new| match old.hashes.and(new.hashes) {
        None => old.meaning == new.meaning,
        // A filter or projection may have moved beyond the operators that the semantic hash covers.
        Some(_) if old.is_narrowed || new.is_narrowed => false,
        Some(_) => {
            old.resembles(new) && old.readers == new.readers || old.meaning == new.meaning && old.shares_statement(new)
        }
    },
    |old, new| old.shares_statement(new) && old.agrees(new, |it| it.own) == Some(true),
    |old, new| old.shares_statement(new) && old.agrees(new, |it| it.inputs) == Some(true),
    |old, new| old.shares_statement(new) && old.agrees(new, |it| it.shape) == Some(true),
    |old, new| old.shares_statement(new) && new.is_unnamed,
];

/// The states of the saved plan and of the one that loads them, as far as one process can see them.
pub(super) struct Versions {
    old: Vec<Lineage>,
    pub new: Vec<Lineage>,
    /// The states that the old and the new plan omit.
    omitted: [Vec<Lineage>; 2],
    /// Whether the old plan may omit other states, because it is from 0.1.5 or earlier.
    is_unlisted: bool,
    is_same_plan: bool,
    is_restart: bool,
}

impl Versions {
    /// Reads the old states from `files`, and the new ones from `list`.
    pub fn read(
        files: &mut [Saved],
        list: &str,
        is_same_plan: bool,
        is_restart: bool,
        lacks_first_member: bool,
    ) -> Result<Self, KeepError> {
        let (old, new) = (Lineage::saved(files)?, Lineage::parse(list)?);
        let new = if is_restart { new } else { Lineage::assembled(new) };
        let has_list = |file: &Saved| file.find(|title| title.name == SECTION).is_some();
        let mut is_unlisted = !files.is_empty() && !files.iter().any(has_list);
        let mut omitted = [Vec::new(), Lineage::entries(list)?];
        for file in files.iter_mut().filter(|file| has_list(file)) {
            is_unlisted |= incomplete_states(file)?.iter().any(|it| it == UNLISTED);
            omitted[0].extend(Lineage::entries(&file.value::<String>(SECTION)?)?);
        }
        for states in &mut omitted {
            let mut seen = BTreeSet::new();
            states.retain(|it| it.is_omitted && seen.insert(it.name.clone()));
        }
        let mut versions = Self { old, new, omitted, is_unlisted, is_same_plan, is_restart };
        versions.spread_divergence(lacks_first_member);
        Ok(versions)
    }
}

/// The old operator that each new one continues.
pub(super) struct Pairs<'a> {
    versions: &'a Versions,
    old: &'a [Lineage],
    new: &'a [Lineage],
    /// The arguments of `--drop`.
    dropped: &'a [String],
    found: Vec<Option<usize>>,
    /// The old and the new operators that no evidence has paired.
    undecided: [Vec<usize>; 2],
}

impl<'a> Pairs<'a> {
    pub fn of(versions: &'a Versions, dropped: &'a [String]) -> Self {
        let Versions { old, new, .. } = versions;
        let mut pairs =
            Self { versions, old, new, dropped, found: vec![None; new.len()], undecided: Default::default() };
        EVIDENCE.into_iter().for_each(|fits| pairs.add(fits));
        pairs.undecided = pairs.unpaired();
        pairs.add(|old, new| old.name == new.name);
        // Equal streams are one operator in some plans, and several in others.
        for (at, stream) in new.iter().enumerate() {
            let shared =
                new.iter().zip(&pairs.found).find_map(|(other, found)| found.filter(|_| other.has_state_of(stream)));
            pairs.found[at] = pairs.found[at].or(shared);
        }
        pairs
    }

    fn unpaired(&self) -> [Vec<usize>; 2] {
        let old = (0..self.old.len()).filter(|old| !self.found.contains(&Some(*old)));
        [old.collect(), (0..self.new.len()).filter(|new| self.found[*new].is_none()).collect()]
    }

    /// Pairs the remaining operators that fit each other, and no third one with another state.
    fn add(&mut self, fits: fn(&Lineage, &Lineage) -> bool) {
        let [old, new] = self.unpaired();
        let (olds, news) = (self.old, self.new);
        let fits = |old: usize, new: usize| olds[old].has_kind_of(&news[new]) && fits(&olds[old], &news[new]);
        for at in &new {
            let candidates = Vec::from_iter(old.iter().copied().filter(|old| fits(*old, *at)));
            // Of equal states, leave those that another operator may continue by name.
            let is_free = |old: usize| new.iter().all(|other| other == at || news[*other].name != olds[old].name);
            let fullest = candidates.iter().copied().max_by_key(|old| (olds[*old].entries, is_free(*old)));
            self.found[*at] = fullest.filter(|chosen| {
                candidates.iter().all(|other| other == chosen || olds[*other].has_state_of(&olds[*chosen]))
                    && new
                        .iter()
                        .all(|other| other == at || !fits(*chosen, *other) || news[*other].has_state_of(&news[*at]))
            });
        }
    }

    /// Returns whether `--drop` applies to the new operator at position `at`.
    ///
    /// If an operator is removed, another may get its generated name. The flag then refers to the removed one.
    pub fn is_dropped(&self, at: usize) -> bool {
        let name = &self.new[at].name;
        let Some(old) = self.continued(at).filter(|old| old.name != *name) else { return self.dropped.contains(name) };
        self.dropped.contains(name) && self.unpaired()[0].iter().all(|removed| self.old[*removed].name != *name)
            || self.dropped.contains(&old.name) && self.new.iter().all(|new| new.name != old.name)
    }

    /// Returns the old operator that the new one at position `at` continues.
    pub fn continued(&self, at: usize) -> Option<&Lineage> {
        self.found[at].map(|old| &self.old[old])
    }

    /// Returns the entries of the section [`INCOMPLETE`] after the migration.
    pub fn incomplete(&self) -> Vec<String> {
        let incomplete = (0..self.new.len()).filter(|at| self.is_incomplete(*at));
        let unlisted = (self.versions.is_unlisted && self.versions.is_same_plan).then(|| UNLISTED.into());
        let diverged = (0..self.new.len()).filter(|at| self.diverges(*at));
        let diverged = diverged.map(|at| format!("{}{DIVERGED}", self.new[at].name));
        incomplete.map(|at| self.new[at].name.clone()).chain(diverged).chain(unlisted).collect()
    }

    /// Returns the reason why the new operator at position `at`, which has this `header`, could get a wrong state.
    pub fn objection(&self, at: usize, header: &SectionHeader) -> Option<String> {
        self.missing_record(at, header).or_else(|| self.doubt(at)).or_else(|| self.freed_keys(at))
    }

    /// Returns the reason why the new operator at position `at` may continue another state than the one that it is paired with.
    ///
    /// Where nothing else distinguishes operators, the numbers in their names are trusted only under the same plan, or if no lineage shows
    /// a change. In that case, unnamed operators also need a restart, because a plan with other channels may number them differently.
    fn doubt(&self, at: usize) -> Option<String> {
        let Versions { is_same_plan, is_restart, .. } = *self.versions;
        let new = &self.new[at];
        let Some(chosen) = self.continued(at) else {
            let is_wider = |old: &&Lineage| {
                old.has_kind_of(new) && old.entries > 0 && old.agrees(new, |it| it.shape) != Some(false)
            };
            return self.old.iter().find(is_wider).filter(|_| new.is_narrowed).map(|Lineage { name, .. }| {
                format!("this plan filters or projects its inputs, so the elements of `{name}` do not fit it: keep the old plan, \
 or use `--drop {}` if this join is new", new.name)
            });
        };
        let loses_receiver = || self.old.iter().any(|old| old.op == new.op && self.dropped.contains(&old.name));
        if new.is_early_copy
            && !chosen.is_renamed
            && chosen.entries > 0
            && (chosen.agrees(new, |it| it.shape) == Some(false) || loses_receiver())
        {
            return Some(format!(
                "it could withhold elements that its receiver lacks: use `--drop {0}`, or keep them with `--rename {1}={0}`",
                new.name, chosen.name
            ));
        }
        let is_shared = self.versions.omitted[0].iter().any(|it| it.holder.as_ref() == Some(&chosen.listed_name));
        let is_own = new.is_early_copy || chosen.shares_statement(new) || is_shared || chosen.is_renamed;
        if chosen.is_early_copy && !is_own && chosen.entries > 0 {
            return Some(format!(
                "it would start with the elements of `{1}`, which the old plan may have added: use `--drop {0}` if it is new, or \
                 keep them with `--rename {1}={0}`",
                new.name, chosen.name
            ));
        }
        let is_rival = |other: &Lineage, of: &Lineage| {
            let is_other_use = other.shares_statement(of) || new.is_numbered && other.has_stem_of(of);
            other.name != of.name && other.has_kind_of(of) && is_other_use && !other.has_state_of(of)
        };
        let keeps_sources = |old: &Lineage, new: &Lineage| old.agrees(new, |it| it.shape) != Some(false);
        let is_remaining_use = |old: &Lineage| {
            is_rival(old, chosen)
                && old.agrees(chosen, |it| it.own) == Some(true)
                && self.new.iter().any(|it| is_rival(it, new) && keeps_sources(old, it))
        };
        let is_replaced = !keeps_sources(chosen, new) && self.old.iter().any(is_remaining_use);
        if is_replaced && !is_same_plan && !chosen.is_renamed && chosen.entries > 0 {
            return Some(format!(
                "it has other sources than `{1}` had: start it empty with `--drop {0}`, or keep that state with `--rename {1}={0}`",
                new.name, chosen.name
            ));
        }
        let mut old_rivals = self.undecided[0].iter().map(|old| &self.old[*old]).filter(|it| is_rival(it, chosen));
        let mut new_rivals = self.undecided[1].iter().map(|other| &self.new[*other]).filter(|it| is_rival(it, new));
        let rival = old_rivals.find(|it| it.entry == chosen.entry && it.entries + chosen.entries > 0);
        let rival = rival.or_else(|| {
            new_rivals
                .find(|it| chosen.entries > 0 && chosen.agrees(it, |it| it.own).unwrap_or(it.meaning == chosen.meaning))
        });
        let is_edited = match chosen.hashes.and(new.hashes) {
            Some(_) => !chosen.equals(new) || chosen.readers != new.readers,
            None => chosen.meaning != new.meaning,
        };
        let is_renumbered = !is_restart && new.is_unnamed && (chosen.has_twin || new.has_twin || !chosen.equals(new));
        let is_doubtful = !is_same_plan && self.undecided[1].contains(&at) && (is_edited || is_renumbered);
        rival.filter(|_| is_doubtful).map(|rival| chosen.confusion_with(rival))
    }

    /// Lists the old operators whose entries are lost, although an operator with the same semantic hash is continued.
    pub fn hidden_losses(&self) -> impl Iterator<Item = &Lineage> {
        let continued = || self.found.iter().flatten().map(|old| &self.old[*old]);
        self.old.iter().filter(|old| old.hashes.is_some() && old.entries > 0).filter(move |old| {
            continued().any(|other| other.has_kind_of(old) && other.meaning == old.meaning)
                && !continued().any(|other| other.has_state_of(old))
        })
    }
}

#[cfg(test)]
mod tests;
