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
    /// The latest of the earlier semantics under which an operator of this thread would have acted differently.
    pub(crate) static ALTERNATIVE: Cell<Option<Semantics>> = const { Cell::new(None) };
}

impl Semantics {
    /// Returns whether operators have this difference from the current semantics.
    #[inline]
    pub(super) fn applies(self) -> bool {
        SEMANTICS.get() >= self
    }

    /// Records that an operator would have acted differently under these semantics.
    #[cold]
    pub(super) fn would_differ(self) {
        if !self.applies() {
            ALTERNATIVE.set(Some(ALTERNATIVE.get().map_or(self, |other| other.min(self))));
        }
    }
}
