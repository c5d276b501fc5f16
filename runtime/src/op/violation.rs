//! Reports of declared facts that an operator has found to be false.
//!
//! Callers decide whether `#[unique(..)]` is true, so a violation must not stop the process: a panic would recur in every replay.
//! An operator only records it here. The process logs and counts the records at the end of its turn.

use std::cell::RefCell;
use std::collections::BTreeMap;

process_local! {
    /// The number of repeated elements that each stream has seen in this turn.
    static PENDING: RefCell<BTreeMap<String, u64>> = const { RefCell::new(BTreeMap::new()) };
}

/// The meaning of a repeated key at an input of an operator that frees its state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Repeat<'a> {
    /// The program may send a copy of an element, which has no effect.
    Allowed,
    /// It contradicts a declared fact. The text is the name of the operator's stream.
    Violation(&'a str),
}

impl Repeat<'_> {
    /// Records a repeated key, if it is a violation.
    #[cold]
    #[inline(never)]
    pub(super) fn record(self) {
        if let Repeat::Violation(stream) = self {
            PENDING.with_borrow_mut(|pending| *pending.entry(stream.into()).or_default() += 1);
        }
    }
}

/// Returns whether a violation has been recorded since the last call of [`take`].
#[inline]
pub(crate) fn is_pending() -> bool {
    PENDING.with_borrow(|pending| !pending.is_empty())
}

/// Removes the records, and returns their number for each stream.
pub(crate) fn take() -> BTreeMap<String, u64> {
    PENDING.take()
}
