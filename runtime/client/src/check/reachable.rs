//! Recognizes reads, which a specification does not mark.
//!
//! An operation that has changed nothing so far might change the state if it took effect later. A search for such an order takes
//! quadratic time in the number of concurrent operations, and never succeeds for a read. [`Reachable`] rules it out in linear time.

use super::pending::Pending;
use super::spec::Spec;
use rustc_hash::FxHashSet;

/// A set of states that contains those of all configurations, and is closed under the pending operations.
///
/// It ignores that an operation takes effect only once, so it is a superset of the states in any order, and may be infinite.
pub(super) struct Reachable<S: Spec> {
    /// `None` until it is needed, and after it has outgrown `capacity`. Rebuilding it drops the obsolete states.
    states: Option<FxHashSet<S::State>>,
    capacity: usize,
    /// The number of operations that must begin before a failed rebuild is repeated, which amortizes its cost.
    backoff: usize,
}

impl<S: Spec> Reachable<S> {
    pub fn new() -> Self {
        Self { states: None, capacity: 0, backoff: 0 }
    }

    /// Extends the set for an operation that has begun, and is among `pending`.
    pub fn invoked(&mut self, spec: &S, pending: &[Option<Pending<S>>], begun: &Pending<S>) {
        self.backoff = self.backoff.saturating_sub(1);
        if let Some(states) = self.states.take() {
            let successors = states.iter().filter_map(|state| begun.effect(spec, state)).collect();
            self.states = self.close(spec, pending, states, successors);
        }
    }

    /// Returns whether `operation` is known to change no state that `pending` can reach from the `current` ones.
    pub fn is_read_only<'a>(
        &mut self,
        spec: &S,
        pending: &[Option<Pending<S>>],
        current: impl ExactSizeIterator<Item = &'a S::State>,
        operation: &Pending<S>,
    ) -> bool {
        if self.states.is_none() && self.backoff == 0 {
            // A register has one state for each pending write. The other half is for those that begin later.
            self.capacity = 2 * (pending.len() + current.len());
            self.states = self.close(spec, pending, FxHashSet::default(), current.cloned().collect());
            self.backoff = if self.states.is_none() { pending.len() } else { 0 };
        }
        let is_unchanged = |state: &S::State| operation.effect(spec, state).is_none_or(|after| after == *state);
        self.states.as_ref().is_some_and(|states| states.iter().all(is_unchanged))
    }

    /// Adds `open` and all their successors to `states`. Returns `None` if they exceed the capacity.
    fn close(
        &self,
        spec: &S,
        pending: &[Option<Pending<S>>],
        mut states: FxHashSet<S::State>,
        mut open: Vec<S::State>,
    ) -> Option<FxHashSet<S::State>> {
        open.retain(|state| states.insert(state.clone()));
        while let Some(state) = open.pop() {
            if states.len() > self.capacity {
                return None;
            }
            let successors = pending.iter().flatten().filter_map(|operation| operation.effect(spec, &state));
            open.extend(successors.filter(|state| states.insert(state.clone())));
        }
        Some(states)
    }
}
