//! The IDs that the steps of a `scan` take from a `UniqueIds`.
//!
//! The language leaves their values open. A run of a plan therefore records the IDs that it issues, and its source is offered the same.

use crate::{Store, ValueId};

/// The IDs that one step has issued.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Issue {
    /// The input of the step.
    pub element: ValueId,
    /// The list of IDs.
    pub ids: ValueId,
}

/// The IDs of the current step of a machine.
#[derive(Debug, Default)]
pub(crate) struct IdSupply {
    /// The IDs that steps have issued, if they are recorded.
    pub issued: Option<Vec<Issue>>,
    /// The IDs that steps take instead of their own. Each entry is used once.
    pub offered: Vec<Issue>,
    /// The number of better offers that the next issuing step passes over.
    pub skipped: usize,
}

impl IdSupply {
    /// Removes the offer for a step with this input, and returns its IDs. Prefers those that the plan has issued for the same input.
    pub fn take(&mut self, element: ValueId, store: &Store) -> Option<ValueId> {
        let mut order: Vec<usize> = (0..self.offered.len()).collect();
        order.sort_by_cached_key(|at| {
            let other = self.offered[*at].element;
            (other != element, !store.are_similar(other, element))
        });
        order.get(std::mem::take(&mut self.skipped)).map(|at| self.offered.remove(*at).ids)
    }
}
