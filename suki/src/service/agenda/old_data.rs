//! Completes an agenda that an earlier release has stored.

use super::Agenda;

impl Agenda {
    /// Completes the state of a release that did not mark results. Any timer that was due at its last command may be one.
    #[inline]
    pub fn mark_immediate(&mut self, last_ms: u64) {
        let due = || self.timers.all().range(..=(last_ms, u64::MAX)).map(|((_, number), _)| *number).collect();
        self.immediate.get_or_insert_with(due);
    }
}
