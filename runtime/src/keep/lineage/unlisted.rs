//! Refusals for data of releases up to 0.1.5, whose snapshots have no lineages and whose plans do not list their omitted states.
//!
//! Such data cannot show that a program is unedited, unless its plan is the same. A state is therefore refused if the missing records
//! could change the decision about it.

use super::{Lineage, Pairs, without_number};
use crate::keep::SectionHeader;

impl Lineage {
    /// Describes how this old state may differ from that of its source, although `new` continues it.
    fn hidden_change(&self, new: &Self) -> Option<&'static str> {
        let is_changed =
            self.agrees(new, |it| it.inputs).map_or(self.meaning != new.meaning || new.may_hide_stage, |it| !it);
        let may_be_copy = self.hashes.is_none() && self.is_unnamed && self.entries > 0;
        match self.op.as_str() {
            _ if self.is_renamed => None,
            // The rules that narrow a join need new closures, so no release has used them for a Rust program.
            "join" if is_changed && !self.is_from_rust => Some("discarded elements or fields before this join"),
            "unique" | "merge" if may_be_copy && !new.is_early_copy && !self.has_stem_of(new) => {
                Some("added the state that this one would continue")
            }
            _ => None,
        }
    }
}

impl<'a> Pairs<'a> {
    /// Returns the reason why the new operator at position `at`, which has this `header`, needs a record that the data lacks.
    pub(super) fn missing_record(&self, at: usize, header: &SectionHeader) -> Option<String> {
        let new = Some(&self.new[at]).filter(|_| !self.versions.is_same_plan)?;
        match self.continued(at) {
            Some(old) => self.known_by_number(old, new),
            None => self
                .possibly_renamed(new)
                .or_else(|| self.possibly_moved(new))
                .or_else(|| self.possibly_omitted(new, header)),
        }
    }

    /// Lists the new states that are right only if the program is unedited, each with the reason for its refusal.
    ///
    /// A supervisor waives these refusals if the directory has a `plan.ir`, because `suki-opt` has then compared the two programs.
    pub fn unverified(&self) -> Vec<(&'a Lineage, String)> {
        if !self.versions.is_unlisted || self.versions.is_same_plan {
            return Vec::new();
        }
        let stored = self.new.iter().enumerate().filter(|(at, _)| !self.is_dropped(*at));
        let stored = stored.map(|(at, new)| (new, self.continued(at)));
        let removed = self.versions.omitted[1].iter().filter(|it| it.premise.is_some()).map(|new| (new, None));
        let describe = |(new, old): (&'a Lineage, Option<&Lineage>)| {
            let name = &new.name;
            let (risk, flag) = match old {
                Some(old) => (old.hidden_change(new)?, format!("--rename {}={name}", old.name)),
                None => (self.hidden_omission(new)?, format!("--drop {name}")),
            };
            let why = format!(
                "the data is from 0.1.5 or earlier, whose plan may have {risk}. That is harmless unless the program is edited: \
                 to accept it, migrate all processes at once with `{flag}`"
            );
            Some((new, why))
        };
        stored.chain(removed).filter_map(describe).collect()
    }

    /// Describes how the old plan may have omitted a state that the new one does not continue.
    fn hidden_omission(&self, new: &Lineage) -> Option<&'static str> {
        if new.premise.is_some() {
            return Some("removed this `unique`, so that it lacks the old elements");
        }
        let could_hold = |old: &Lineage| old.has_kind_of(new) && old.entries > 0;
        (new.is_omissible && self.possibly_renamed(new).is_none() && self.old.iter().any(could_hold))
            .then_some("merged this state with another, so that it starts empty")
    }

    /// Refuses a pair if only a number in a name distinguishes one of its states from another.
    fn known_by_number(&self, old: &Lineage, new: &Lineage) -> Option<String> {
        let rival = [(old, self.old), (new, self.new)].into_iter().find_map(|(own, all)| {
            let is_numbered = all.iter().any(|it| it.name == without_number(&own.name));
            let mut alike =
                all.iter().filter(|it| it.has_kind_of(own) && it.has_stem_of(own) && it.meaning == own.meaning);
            alike.find(|it| is_numbered && it.name != own.name && !it.has_state_of(own) && it.entries + old.entries > 0)
        });
        rival
            .filter(|_| old.hashes.is_none() && new.hashes.is_some() && !old.is_renamed)
            .map(|rival| old.confusion_with(rival))
    }

    fn possibly_renamed(&self, new: &Lineage) -> Option<String> {
        // A plan that has moved a filter before a join has changed its semantic hash, and often its name.
        let may_be_narrowed = self.versions.is_unlisted && new.op == "join";
        let is_alike = |old: &&Lineage| {
            let is_equal = old.hashes.is_none() && old.meaning == new.meaning;
            old.entries > 0 && old.has_kind_of(new) && (is_equal || may_be_narrowed)
        };
        let candidates = Vec::from_iter(self.unpaired()[0].iter().map(|old| &self.old[*old]).filter(is_alike));
        let Lineage { name, .. } = candidates.first()?;
        Some(match candidates.len() {
            1 => format!("it may continue `{name}`: if so, move that state with `--rename {name}={}`", new.name),
            _ => format!("it may continue `{name}`: assign each state with `--rename OLD=NEW`"),
        })
    }

    /// Refuses to start a `unique` empty that `unique-early` may have moved. This also covers new data of a plan that 0.1.5 has saved.
    ///
    /// Its entries may be at other members than the one whose snapshots this process reads, so an empty state proves nothing.
    fn possibly_moved(&self, new: &Lineage) -> Option<String> {
        let has_moved = |old: &&Lineage| {
            let is_at_sender = new.senders.contains(&old.location) && old.agrees(new, |it| it.shape) != Some(false);
            // A copy at the sender may start empty, because its receiver still has all elements.
            let is_receiver = new.is_early_copy && old.senders.contains(&new.location);
            [&old.op, &new.op] == ["unique"; 2]
                && !is_receiver
                && old.location != new.location
                && (old.hashes == new.hashes || is_at_sender)
        };
        let Lineage { name, location, .. } = self.old.iter().find(has_moved)?;
        Some(format!(
            "`{name}` at `{location}` may hold its elements: keep the old plan, write the `unique` at `{location}`, or use \
             `--drop {}` if it is new",
            new.name
        ))
    }

    /// Refuses to start a state empty that the old plan may have removed, or merged with one of the same type.
    fn possibly_omitted(&self, new: &Lineage, header: &SectionHeader) -> Option<String> {
        let could_hold = |old: &Lineage| old.has_kind_of(new) && old.entries > 0 && old.entry == header.entry;
        let is_suspect = self.versions.is_unlisted && new.is_omissible && new.premise.is_none();
        (is_suspect && (new.op == "unique" || self.old.iter().any(could_hold))).then(|| {
            format!(
                "the data is from 0.1.5 or earlier, whose plan may have merged or removed this state: if it is new, confirm \
                 that with `--drop {}`; otherwise first migrate the unedited program with `--plan source`",
                new.name
            )
        })
    }
}
