//! Group commit: a process that lacks CPU time leaves an interval between its syncs, so that more turns share the cost of each.
//!
//! The sign of that lack is that timers fire late, whether the cause is a quota, other processes or long turns. Messages then wait about
//! as long at this process anyway.

use std::time::Duration;

/// The number of maintenance rounds whose median lateness counts. A single pause of the machine therefore has no effect.
const ROUNDS: usize = 5;
/// The lateness that timers have even on an idle machine.
const LATENESS_MIN: Duration = Duration::from_millis(3);
/// The longest interval.
const INTERVAL_MAX: Duration = Duration::from_millis(50);
/// The number of received messages for each sync below which callers probably wait for each sync, so that a longer one would gain nothing.
const MESSAGES_PER_SYNC_MIN: u64 = 16;

/// The recent history from which the interval between syncs follows.
#[derive(Debug, Default)]
pub(crate) struct GroupCommit {
    /// The lateness of the last rounds, the oldest first.
    lateness: [Duration; ROUNDS],
    /// The totals at the previous round.
    messages: u64,
    syncs: u64,
}

impl GroupCommit {
    /// Records a maintenance round, with the totals of messages and syncs, and returns the least time between the starts of two syncs.
    pub fn interval(&mut self, lateness: Duration, messages: u64, syncs: u64) -> Duration {
        self.lateness.rotate_left(1);
        self.lateness[ROUNDS - 1] = lateness;
        let new_messages = messages.saturating_sub(std::mem::replace(&mut self.messages, messages));
        let new_syncs = syncs.saturating_sub(std::mem::replace(&mut self.syncs, syncs));
        let mut sorted = self.lateness;
        sorted.sort_unstable();
        let median = sorted[ROUNDS / 2];
        if median < LATENESS_MIN || new_messages < MESSAGES_PER_SYNC_MIN * new_syncs.max(1) {
            return Duration::ZERO;
        }
        (4 * median).min(INTERVAL_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the interval after each round, in milliseconds. Each round has 10 syncs.
    fn intervals<const N: usize>(lateness_ms: [u64; N], messages_per_sync: u64) -> [u128; N] {
        let (mut group, mut syncs) = (GroupCommit::default(), 0);
        lateness_ms.map(|ms| {
            syncs += 10;
            group.interval(Duration::from_millis(ms), syncs * messages_per_sync, syncs).as_millis()
        })
    }

    #[test]
    fn syncs_are_grouped_only_while_timers_stay_late() {
        assert_eq!(intervals([10, 10, 10, 40, 40, 40, 1, 1, 1], 100), [0, 0, 40, 40, 40, 50, 50, 50, 0]);
    }

    #[test]
    fn single_pauses_delay_nothing() {
        assert_eq!(intervals([1, 500, 1, 1, 500, 1, 2], 100), [0; 7]);
    }

    #[test]
    fn a_caller_that_waits_for_each_sync_is_not_delayed() {
        assert_eq!(intervals([40; 6], 5), [0; 6]);
    }
}
