//! Tracks the states that have equal lineages, but may have different entries, so that no plan merges them.
//!
//! Two states *diverge* if an edit makes them equal after they have seen different elements. They then emit different elements, so the
//! equal states behind them diverge too, even those that start empty together.

use super::{Lineage, Pairs, Versions};

impl Versions {
    /// Marks the old states behind a diverged one.
    ///
    /// The record of an earlier state may be in a snapshot that this process does not read. That state then counts as diverged, unless
    /// the decision is made elsewhere: by a later migration if the inputs stay separate, or by the first member if this migration
    /// merges the states. That member reads the snapshots of all locations, at least in the dry run. It decides nothing if it is lost.
    pub(super) fn spread_divergence(&mut self, lacks_first_member: bool) {
        let inherits = |old: &Lineage| {
            let is_successor = |new: &&Lineage| new.has_kind_of(old) && (new.name == old.name || old.is_unnamed);
            let stays_separate = || self.new.iter().filter(is_successor).any(|new| new.unshared == old.unshared);
            let is_merged = || {
                !self.is_restart
                    && !lacks_first_member
                    && self.omitted[1].iter().filter(is_successor).any(|it| it.holder.is_some())
            };
            old.unshared.iter().any(|name| match self.old.iter().find(|it| it.listed_name == *name) {
                Some(earlier) => earlier.is_diverged,
                None => !(self.is_same_plan || stays_separate() || is_merged()),
            })
        };
        let inherited = Vec::from_iter(self.old.iter().map(inherits));
        for (old, inherits) in self.old.iter_mut().zip(inherited) {
            old.is_diverged |= inherits;
            old.has_twin |= old.is_diverged && (old.is_unnamed || old.is_numbered);
        }
    }
}

impl Pairs<'_> {
    /// Returns whether a plan could merge the new operator at position `at` with one that continues another state.
    pub(super) fn diverges(&self, at: usize) -> bool {
        let history = |at: usize| self.continued(at).filter(|_| !self.is_dropped(at));
        let mut equal = (0..self.new.len()).filter(|other| self.new[*other].has_state_of(&self.new[at]));
        equal.any(|other| match (history(at), history(other)) {
            (Some(one), Some(other)) if one.hashes.is_none() => one.meaning != other.meaning,
            (Some(one), Some(other)) => !one.has_state_of(other),
            (one, other) => one.is_some() != other.is_some(),
        })
    }
}
