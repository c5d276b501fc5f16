//! The congestion window of a client whose requests are retried.
//!
//! In a replicated service one process takes a request and others answer it, so no process can hold back a burst of reads whose
//! replies are long. The client can: it starts with few calls in flight, and adds one for each answer as long as the replies to all
//! of them would fit into a budget. Programs without retries have no window, since a call may wait there for a later one.

/// Calls in flight at the start of a burst.
const CALLS_MIN: usize = 16;
/// The budget for the replies in flight.
const REPLY_BYTES_MAX: usize = 16 << 20;
/// The interval at which a window shrinks to twice its use, or doubles if nothing was answered.
const PERIOD_NS: u64 = 500_000_000;

/// The number of calls that may be in flight.
#[derive(Debug)]
pub(super) struct Window {
    calls: usize,
    /// The end of the current period, and the most calls that were in flight in it.
    until_ns: u64,
    peak: usize,
    has_answers: bool,
}

impl Window {
    pub fn new() -> Self {
        Window { calls: CALLS_MIN, until_ns: PERIOD_NS, peak: 0, has_answers: false }
    }

    /// Checks whether another call fits beside those `in_flight`.
    pub fn admits(&mut self, in_flight: usize) -> bool {
        self.peak = self.peak.max(in_flight);
        in_flight < self.calls
    }

    /// Counts an answer of so many bytes.
    pub fn answered(&mut self, bytes: usize) {
        self.calls = (self.calls + 1).min((REPLY_BYTES_MAX / bytes.max(1)).max(2));
        self.has_answers = true;
    }

    /// Ends the current period if it is over. Returns whether it was.
    pub fn tick(&mut self, in_flight: usize, now_ns: u64) -> bool {
        if now_ns < self.until_ns {
            return false;
        }
        // Calls that are never answered must not keep others out.
        let is_blocked = !self.has_answers && in_flight >= self.calls;
        let used = CALLS_MIN.max(2 * self.peak.max(in_flight));
        let calls = if is_blocked { in_flight + self.calls } else { self.calls.min(used) };
        *self = Window { calls, until_ns: now_ns + PERIOD_NS, ..Window::new() };
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_answers_open_the_window_and_long_ones_close_it() {
        let mut window = Window::new();
        assert!(window.admits(15) && !window.admits(16));
        (0..1_000).for_each(|_| window.answered(100));
        assert_eq!(window.calls, 1_016);
        window.answered(1 << 20);
        assert_eq!(window.calls, 16);
        window.answered(100 << 20);
        assert_eq!(window.calls, 2);
    }

    #[test]
    fn an_unused_window_shrinks_and_a_blocked_one_grows() {
        let mut window = Window::new();
        (0..1_000).for_each(|_| window.answered(100));
        assert!(!window.tick(0, PERIOD_NS - 1) && window.tick(0, PERIOD_NS));
        assert_eq!(window.calls, CALLS_MIN);
        window.tick(16, 2 * PERIOD_NS);
        assert!(window.admits(31) && !window.admits(32));
    }
}
