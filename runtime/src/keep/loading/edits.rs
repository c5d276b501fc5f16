//! Applies the decisions of [`lineage`](crate::keep::lineage) to the states that a process loads.

use super::{Loading, is_of, old_titles, outcome};
use crate::keep::handlers::PartKey;
use crate::keep::lineage::{Lineage, Pairs, Versions};
use crate::keep::{KeepError, SectionHeader};
use crate::stored::report::{Outcome, StateMigration};

impl Loading {
    /// Finds the saved states of the operators in `list` by their lineage, and no longer by their headers alone.
    pub(in crate::keep) fn follow_lineages(&mut self, list: &str) -> Result<(), KeepError> {
        let (is_restart, titles, dropped) = (self.part.is_none(), old_titles(&self.files), self.dropped.clone());
        let mut versions =
            Versions::read(&mut self.files, list, self.is_same_plan, is_restart, self.lacks_first_member)?;
        let streams = Vec::from_iter(self.taken.iter().map(|taken| taken.stream.clone()));
        let is_loaded = |new: &Lineage| streams.iter().any(|it| new.describes(it));
        // A restart reads only the snapshot of this process, so the operators of other processes are no candidates.
        versions.new.retain(|it| !is_restart || is_loaded(it));
        let pairs = Pairs::of(&versions, &dropped);
        self.incomplete = Some(pairs.incomplete());
        // A restart compares the division of a handler by the headers of its parts.
        for taken in self.taken.iter_mut().filter(|it| !is_restart || PartKey::of(&it.stream.key).is_none()) {
            let Some(at) = versions.new.iter().position(|it| it.describes(&taken.stream)) else { continue };
            let section = |old: &Lineage| titles.iter().find(|it| old.describes(it) && it.part == taken.stream.part);
            taken.before = pairs.continued(at).and_then(section).cloned();
            self.same_inputs.extend(pairs.has_same_inputs(at).then(|| taken.stream.name.clone()));
            match pairs.objection(at, &taken.stream) {
                _ if pairs.is_dropped(at) => taken.outcome = Outcome::Dropped,
                Some(why) => (taken.outcome, taken.why, taken.has_conflicts) = (Outcome::Refused, why, true),
                None => taken.outcome = outcome(taken.before.as_ref(), taken.stream.meaning),
            }
        }
        for refusal in pairs.refusals().into_iter().filter(|it| it.holder.is_none_or(|at| is_loaded(&versions.new[at])))
        {
            let title = streams.iter().chain(&titles).find(|it| refusal.state.describes(it));
            self.refuse_unless_dropped(title.cloned().unwrap_or_else(|| refusal.state.header()), refusal.why);
        }
        for (state, why) in pairs.unverified() {
            // The process that has the operator knows its place, and may have a more specific refusal.
            let own = streams.iter().find(|it| state.describes(it)).cloned();
            let Some(title) = own.or_else(|| state.is_omitted.then(|| state.header())) else { continue };
            self.refuse_unless_dropped(SectionHeader { part: SectionHeader::UNVERIFIED.into(), ..title }, why);
        }
        for title in pairs.hidden_losses().filter_map(|old| titles.iter().find(|it| old.describes(it))) {
            let why = format!("the new program does not have this stream: `--drop {}` discards its state", title.name);
            self.refuse_unless_dropped(title.clone(), why);
        }
        Ok(())
    }

    /// Reports a refusal as a conflict, because the supervisor passes `--drop` on only for those.
    fn refuse_unless_dropped(&mut self, stream: SectionHeader, why: String) {
        if !self.dropped.contains(&stream.name) {
            let outcome = Outcome::Refused;
            self.taken.push(StateMigration { stream, before: None, outcome, why, entries: 0, has_conflicts: true });
        }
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
