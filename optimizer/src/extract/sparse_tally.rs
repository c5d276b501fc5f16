//! A compact form of tallies, for those that a search keeps by the thousand.

use crate::problem::{IdVec, Problem, SlotId};
use crate::score::Tally;

/// A [`Tally`] without its empty slots. A large program has slots for every pair of hosts, and a plan uses few of them.
pub(super) struct SparseTally {
    /// Each used slot with its time at the busiest member and at all members.
    slots: Box<[(SlotId, f64, f64)]>,
    /// The tally without any slots.
    rest: Tally,
}

impl SparseTally {
    pub fn of(mut tally: Tally) -> Self {
        let (hottest_ns, total_ns) = (std::mem::take(&mut tally.hottest_ns), std::mem::take(&mut tally.total_ns));
        let slots = hottest_ns.entries().map(|(slot, hottest_ns)| (slot, *hottest_ns, total_ns[slot]));
        let slots = slots.filter(|(_, hottest_ns, total_ns)| *hottest_ns != 0.0 || *total_ns != 0.0).collect();
        Self { slots, rest: tally }
    }

    pub fn expand(&self, problem: &Problem) -> Tally {
        let empty = || IdVec::filled(0.0, problem.slots.len());
        let mut tally = Tally { hottest_ns: empty(), total_ns: empty(), ..self.rest.clone() };
        for &(slot, hottest_ns, total_ns) in &self.slots {
            (tally.hottest_ns[slot], tally.total_ns[slot]) = (hottest_ns, total_ns);
        }
        tally
    }
}
