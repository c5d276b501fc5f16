//! Decides how long a client waits before it repeats a request.

use super::limits::{DOUBLINGS_MAX, EARLY_FACTOR, EARLY_NS_MIN, FAILOVER_PATIENCE_NS};
use std::time::Duration;

/// The shortest and the longest time between two checks for overdue requests, in milliseconds.
const CHECK_MS: (u64, u64) = (10, 100);

/// The timeouts of a client, which follow the latency that it observes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Timeouts {
    /// A moving average of the time from the last attempt to the answer.
    usual_ns: u64,
}

impl Timeouts {
    /// Returns the time between two checks for overdue requests. Each wakes the client and visits all of its requests.
    pub fn check_interval(after_ms: u64, is_degraded: bool) -> Duration {
        Duration::from_millis(if is_degraded { CHECK_MS.0 } else { (after_ms / 8).clamp(CHECK_MS.0, CHECK_MS.1) })
    }

    /// Records that an answer arrived `elapsed_ns` after the last attempt.
    pub fn answered(&mut self, elapsed_ns: u64) {
        self.usual_ns = (7 * self.usual_ns + elapsed_ns) / 8;
    }

    /// Returns the timeout of a request that has timed out `retries` times, if the workload has `retry_after(after_ms)`.
    ///
    /// The timeout is well above the usual latency, because retries of requests that only wait in a queue would make an overloaded
    /// service slower still. During a failover it does not double: the service drops requests until it has a new leader, and the
    /// client should notice that leader soon.
    pub fn retry_ns(self, after_ms: u64, retries: u32, is_failing_over: bool) -> u64 {
        let doubled = |times: u32| (after_ms * 1_000_000) << times.min(DOUBLINGS_MAX);
        let unusual_ns = EARLY_FACTOR * self.usual_ns;
        let timeout_ns = unusual_ns.max(doubled(retries)).min(doubled(DOUBLINGS_MAX));
        if is_failing_over { timeout_ns.min(unusual_ns.max(FAILOVER_PATIENCE_NS)) } else { timeout_ns }
    }

    /// Returns the time after which a request is first repeated while a process is missing.
    pub fn early_ns(self, after_ms: u64) -> u64 {
        (EARLY_FACTOR * self.usual_ns).max(EARLY_NS_MIN).min(self.retry_ns(after_ms, 0, false))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    /// Returns the first five timeouts under `retry_after(500ms)`, in milliseconds.
    fn timeouts_ms(latency_ms: u64, is_failing_over: bool) -> [u64; 5] {
        let mut timeouts = Timeouts::default();
        (0..200).for_each(|_| timeouts.answered(latency_ms * MS));
        [0, 1, 2, 3, 4].map(|retries| timeouts.retry_ns(500, retries, is_failing_over).div_ceil(MS))
    }

    #[test]
    fn the_timeout_doubles_three_times() {
        assert_eq!(timeouts_ms(1, false), [500, 1000, 2000, 4000, 4000]);
    }

    #[test]
    fn a_slow_service_gets_no_retries_of_requests_that_take_the_usual_time() {
        assert_eq!(timeouts_ms(600, false), [2400, 2400, 2400, 4000, 4000]);
        assert_eq!(timeouts_ms(600, true), [2400; 5]);
    }

    #[test]
    fn earlier_slow_answers_delay_a_retry_by_a_bounded_time() {
        assert_eq!(timeouts_ms(60_000, false), [4000; 5]);
    }

    #[test]
    fn the_timeout_does_not_double_during_a_failover() {
        assert_eq!(timeouts_ms(1, true), [FAILOVER_PATIENCE_NS / MS; 5]);
    }
}
