//! Counts the elements that the checks have seen, because a check without elements has shown nothing.

use serde::Serialize;
use std::cell::RefCell;
use std::collections::BTreeMap;

/// The counts of one or more simulations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Evidence {
    /// The replies that have answered a request.
    pub answers: u64,
    /// The elements that clients have received, by the number of their channel.
    pub outputs: BTreeMap<u16, u64>,
    /// The elements that were checked against each declared fact, by its name.
    pub facts: BTreeMap<&'static str, u64>,
    /// The records of logs that were compared.
    pub records: u64,
    /// The times that the lattice values of observers were compared.
    pub convergences: u64,
}

thread_local! {
    static CURRENT: RefCell<Evidence> = RefCell::default();
}

/// Updates the counts of the simulation on this thread.
pub(crate) fn note(update: impl FnOnce(&mut Evidence)) {
    CURRENT.with_borrow_mut(update);
}

/// Returns the counts of this thread, and resets them.
pub(crate) fn take() -> Evidence {
    CURRENT.take()
}

impl Evidence {
    /// Adds the counts of other simulations.
    pub(crate) fn add(&mut self, other: Evidence) {
        other.outputs.into_iter().for_each(|(channel, count)| *self.outputs.entry(channel).or_default() += count);
        other.facts.into_iter().for_each(|(fact, count)| *self.facts.entry(fact).or_default() += count);
        self.answers += other.answers;
        self.records += other.records;
        self.convergences += other.convergences;
    }
}
