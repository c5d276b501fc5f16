//! The semantics that operators had in earlier releases, which are selected only to replay a log that such a release wrote.

use std::cell::Cell;

/// The semantics of operators. Each variant includes the differences of those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Semantics {
    Current,
    /// A join that frees its pairs ignores a repeated key, as up to release 0.1.7.
    JoinsIgnoreRepeats,
    /// Every quorum of all members forgets its completed keys.
    QuorumsForget,
}

thread_local! {
    /// The semantics with which this thread runs operators.
    pub(crate) static SEMANTICS: Cell<Semantics> = const { Cell::new(Semantics::Current) };
    /// Whether a quorum has ignored a vote that [`Semantics::QuorumsForget`] would have counted.
    pub(crate) static IGNORED_A_VOTE: Cell<bool> = const { Cell::new(false) };
}

impl Semantics {
    /// Returns whether operators have this difference from the current semantics.
    #[inline]
    pub(super) fn applies(self) -> bool {
        SEMANTICS.get() >= self
    }

    /// Selects these semantics for this thread, unless it has earlier ones.
    pub(crate) fn select(self) {
        SEMANTICS.set(SEMANTICS.get().max(self));
    }
}
