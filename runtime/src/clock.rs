//! The time on which the nodes of a service agree.
//!
//! Replicated time never decreases, so one reading of a wrong clock would stay in the state. Root processes therefore exchange their wall
//! clocks in pings, take the median, and pass it on to their helpers. Each clock is stored as its *offset* from the local monotonic clock,
//! so the agreed time continues between pings, and no step of the local wall clock moves it.

use crate::environment::wall_clock_ms;
use std::cell::Cell;
use std::sync::LazyLock;
use std::time::Instant;

/// The distance from the agreed time up to which a process uses its own clock, which has no network delay.
pub(crate) const TOLERANCE_MS: u64 = 1_000;
/// The distance up to which two clocks confirm each other.
pub const SPREAD_MS_MAX: u64 = 60_000;
/// The time for which a reading outweighs lower ones, at least.
const WINDOW_MS: i64 = 2_000;
/// The variable with which the operator allows stored time to be set back. A node cannot tell whether it is the clocks that are wrong.
pub const REWIND: &str = "SUKI_REWIND_TIME";

process_local! {
    pub(crate) static AGREEMENT: Cell<Agreement> = const { Cell::new(Agreement::Unneeded) };
}

/// The agreed time of the process on this thread.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Agreement {
    /// It is no node of a service.
    Unneeded,
    Pending,
    Offset(i64),
}

/// Returns the agreed time in milliseconds since 1970, or `None` if no peer has confirmed a time since the start of this process.
pub fn now_ms() -> Option<u64> {
    let own = wall_clock_ms();
    match AGREEMENT.get() {
        Agreement::Unneeded => Some(own),
        Agreement::Pending => None,
        Agreement::Offset(offset) => {
            let agreed = offset.saturating_add(monotonic_ms()).max(0).cast_unsigned();
            Some(if own.abs_diff(agreed) <= TOLERANCE_MS { own } else { agreed })
        }
    }
}

/// Returns whether the operator has set [`REWIND`] to 1.
pub fn may_rewind() -> bool {
    crate::environment::variable(REWIND).is_some_and(|value| value == "1")
}

/// Returns the milliseconds since an arbitrary instant. They never decrease.
pub fn monotonic_ms() -> i64 {
    static ORIGIN: LazyLock<Instant> = LazyLock::new(Instant::now);
    on_simulated_machine!(machine => return machine.world.now_ms().cast_signed());
    ORIGIN.elapsed().as_millis() as i64
}

/// Returns the offset of a clock that shows `time_ms` now.
pub(crate) fn offset(time_ms: u64) -> i64 {
    time_ms.cast_signed().saturating_sub(monotonic_ms())
}

/// Returns the highest offset that a majority has reached, if a majority is close to it.
pub(crate) fn median(mut offsets: Vec<i64>) -> Option<i64> {
    offsets.sort_unstable();
    let median = offsets[offsets.len().checked_sub(1)? / 2];
    let close = offsets.iter().filter(|offset| offset.abs_diff(median) <= SPREAD_MS_MAX).count();
    (2 * close > offsets.len()).then_some(median)
}

/// The clock of a peer. A delayed ping understates it, so the highest reading of the last two windows counts.
#[derive(Debug, Default)]
pub(crate) struct PeerClock {
    highest: [Option<i64>; 2],
    window_ends_ms: i64,
}

impl PeerClock {
    /// Adds a reading that has arrived at the monotonic time `at_ms`.
    pub fn add(&mut self, offset: i64, at_ms: i64) {
        if at_ms >= self.window_ends_ms {
            *self = PeerClock { highest: [None, self.highest[0]], window_ends_ms: at_ms + WINDOW_MS };
        }
        self.highest[0] = self.highest[0].max(Some(offset));
    }

    pub fn offset(&self) -> Option<i64> {
        self.highest[0].max(self.highest[1])
    }
}
