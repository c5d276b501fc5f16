//! The cost of an incremental plan in each slot, with an undo log.

use crate::problem::{Problem, SiteId, SlotId, WayId};
use crate::score::Tally;

/// A tally whose uncommitted changes can be undone.
pub(super) struct UndoableTally {
    pub(super) tally: Tally,
    /// The previous values of the slots that uncommitted changes have touched.
    touched: Vec<(SlotId, [f64; 2])>,
    /// The sites that uncommitted changes have filled (`true`) or emptied (`false`).
    changed: Vec<(SiteId, bool)>,
}

impl UndoableTally {
    pub(super) fn new(problem: &Problem) -> Self {
        Self { tally: Tally::new(problem), touched: Vec::new(), changed: Vec::new() }
    }

    /// Adds the cost of filling `site` with `way`, or subtracts it if `is_filled` is false.
    pub(super) fn change(&mut self, problem: &Problem, (site, way): (SiteId, WayId), is_filled: bool) {
        self.changed.push((site, is_filled));
        self.tally.count(problem, site, is_filled);
        let sign = if is_filled { 1.0 } else { -1.0 };
        let Tally { hottest_ns, total_ns, .. } = &mut self.tally;
        for amount in problem.amounts(way) {
            let (hottest_ns, total_ns) = (&mut hottest_ns[amount.slot], &mut total_ns[amount.slot]);
            self.touched.push((amount.slot, [*hottest_ns, *total_ns]));
            *hottest_ns += sign * amount.hottest_ns;
            *total_ns += sign * amount.total_ns;
        }
    }

    /// Returns the slots that have changed since the last commit, possibly with duplicates.
    pub(super) fn touched(&self) -> impl Iterator<Item = SlotId> + '_ {
        self.touched.iter().map(|(slot, _)| *slot)
    }

    /// Commits all changes, so that they can no longer be undone.
    pub(super) fn settle(&mut self) {
        self.touched.clear();
        self.changed.clear();
    }

    /// Undoes all changes since the last commit. It restores the saved values, so no rounding error remains.
    pub(super) fn undo(&mut self, problem: &Problem) {
        while let Some((site, is_filled)) = self.changed.pop() {
            self.tally.count(problem, site, !is_filled);
        }
        while let Some((slot, [hottest_ns, total_ns])) = self.touched.pop() {
            (self.tally.hottest_ns[slot], self.tally.total_ns[slot]) = (hottest_ns, total_ns);
        }
    }
}
