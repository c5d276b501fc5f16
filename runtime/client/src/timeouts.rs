//! Decides how long a client waits before it repeats a request.
//!
//! Retries of requests that only wait in a queue would make an overloaded service slower still. Two things prevent that: the timeout
//! follows the latency of each *destination*, which is the process that a request was sent to, and retries to a destination that
//! still answers have a budget.

use super::limits::{DOUBLINGS_MAX, EARLY_FACTOR, EARLY_NS_MIN, FAILOVER_PATIENCE_NS};
use std::time::Duration;

/// The shortest and the longest time between two checks for overdue requests, in milliseconds.
const CHECK_MS: (u64, u64) = (10, 100);

/// The number of answers that earn one retry.
const ANSWERS_PER_RETRY: u32 = 10;

/// The number of retries that can be saved up. A client starts with that many.
const SAVED_RETRIES_MAX: u32 = 100;

/// The timeouts of a client, which follow the latency that it observes.
#[derive(Clone, Debug, Default)]
pub(super) struct Timeouts {
    /// A moving average of the latency of all destinations. It applies to those that have not answered yet.
    usual_ns: u64,
    destinations: Vec<Option<Destination>>,
    /// The number of answers that would restore the whole budget of retries.
    spent: u32,
}

/// A process whose requests have been answered.
#[derive(Clone, Copy, Debug)]
struct Destination {
    /// A moving average of the time from the last attempt to the answer.
    usual_ns: u64,
    /// The time of the latest answer.
    answered_ns: u64,
}

/// The last attempt at a request.
#[derive(Clone, Copy, Debug)]
pub(super) struct Attempt {
    /// The number of the link on which it was sent.
    pub destination: usize,
    pub sent_ns: u64,
    /// The number of earlier attempts that have timed out.
    pub retries: u32,
}

/// The circumstances of one check for overdue requests.
#[derive(Clone, Copy, Debug)]
pub(super) struct Check {
    /// The argument of the workload's `retry_after`.
    pub after_ms: u64,
    pub now_ns: u64,
    /// The time that is added to each timeout.
    pub extension_ns: u64,
    pub is_failing_over: bool,
}

impl Timeouts {
    /// Returns the time between two checks for overdue requests. Each wakes the client and visits all of its requests.
    pub fn check_interval(after_ms: u64, is_degraded: bool) -> Duration {
        Duration::from_millis(if is_degraded { CHECK_MS.0 } else { (after_ms / 8).clamp(CHECK_MS.0, CHECK_MS.1) })
    }

    /// Records that a request has been answered.
    #[inline]
    pub fn answered(&mut self, attempt: Attempt, now_ns: u64) {
        let usual_ns = self.usual_ns(attempt);
        // The answer may belong to an earlier attempt, so a retried request does not show that the latency has fallen.
        let elapsed_ns = now_ns.saturating_sub(attempt.sent_ns).max(if attempt.retries > 0 { usual_ns } else { 0 });
        if self.destinations.len() <= attempt.destination {
            self.destinations.resize(attempt.destination + 1, None);
        }
        let average = |usual_ns: u64| (7 * usual_ns + elapsed_ns) / 8;
        self.destinations[attempt.destination] = Some(Destination { usual_ns: average(usual_ns), answered_ns: now_ns });
        self.usual_ns = average(self.usual_ns);
        self.spent = self.spent.saturating_sub(1);
    }

    /// Returns whether a request should be retried now, and charges that retry to the budget.
    ///
    /// Without a budget, a request to a destination that answers others waits for the longest timeout, and until it is unusually
    /// late. Retries to a silent destination and during a failover are free, because their requests are probably lost.
    pub fn take_retry(&mut self, attempt: Attempt, check: &Check) -> bool {
        let since = |time_ns: u64| check.now_ns.saturating_sub(time_ns).saturating_sub(check.extension_ns);
        if since(attempt.sent_ns) < self.retry_ns(attempt, check) {
            return false;
        }
        let is_answering = self.destination(attempt).is_some_and(|it| since(it.answered_ns) < check.doubled_ns(0));
        let lost_after_ns = check.doubled_ns(DOUBLINGS_MAX).max(EARLY_FACTOR * self.usual_ns(attempt));
        if !is_answering || check.is_failing_over || since(attempt.sent_ns) >= lost_after_ns {
            return true;
        }
        let has_budget = self.spent + ANSWERS_PER_RETRY <= SAVED_RETRIES_MAX * ANSWERS_PER_RETRY;
        self.spent += if has_budget { ANSWERS_PER_RETRY } else { 0 };
        has_budget
    }

    /// Returns whether a request is so late that it should be repeated while a process is missing, which may be the one that would answer.
    pub fn is_unusually_late(&self, attempt: Attempt, check: &Check) -> bool {
        let first_timeout_ns =
            self.retry_ns(Attempt { retries: 0, ..attempt }, &Check { is_failing_over: false, ..*check });
        let early_ns = (EARLY_FACTOR * self.usual_ns(attempt)).max(EARLY_NS_MIN).min(first_timeout_ns);
        check.now_ns.saturating_sub(attempt.sent_ns) >= early_ns + check.extension_ns
    }

    /// Returns the timeout of an attempt, which is well above the usual latency.
    ///
    /// During a failover it does not double: the service drops requests until it has a new leader, and the client should notice that
    /// leader soon.
    fn retry_ns(&self, attempt: Attempt, check: &Check) -> u64 {
        let unusual_ns = EARLY_FACTOR * self.usual_ns(attempt);
        let timeout_ns = unusual_ns.max(check.doubled_ns(attempt.retries)).min(check.doubled_ns(DOUBLINGS_MAX));
        if check.is_failing_over { timeout_ns.min(unusual_ns.max(FAILOVER_PATIENCE_NS)) } else { timeout_ns }
    }

    fn usual_ns(&self, attempt: Attempt) -> u64 {
        self.destination(attempt).map_or(self.usual_ns, |destination| destination.usual_ns)
    }

    fn destination(&self, attempt: Attempt) -> Option<Destination> {
        *self.destinations.get(attempt.destination)?
    }
}

impl Check {
    /// Returns the workload's timeout, doubled so many times.
    pub fn doubled_ns(&self, times: u32) -> u64 {
        (self.after_ms * 1_000_000) << times.min(DOUBLINGS_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    fn attempt(destination: usize, sent_ms: u64) -> Attempt {
        Attempt { destination, sent_ns: sent_ms * MS, retries: 0 }
    }

    /// Returns a check under `retry_after(500ms)`.
    fn check_at(now_ms: u64) -> Check {
        Check { after_ms: 500, now_ns: now_ms * MS, extension_ns: 0, is_failing_over: false }
    }

    /// Records `count` answers that arrive at `now_ms`.
    fn answer(timeouts: &mut Timeouts, count: usize, attempt: Attempt, now_ms: u64) {
        (0..count).for_each(|_| timeouts.answered(attempt, now_ms * MS));
    }

    /// Returns the first five timeouts, in milliseconds.
    fn timeouts_ms(latency_ms: u64, is_failing_over: bool) -> [u64; 5] {
        let mut timeouts = Timeouts::default();
        answer(&mut timeouts, 200, attempt(0, 0), latency_ms);
        let check = Check { is_failing_over, ..check_at(0) };
        [0, 1, 2, 3, 4].map(|retries| timeouts.retry_ns(Attempt { retries, ..attempt(0, 0) }, &check).div_ceil(MS))
    }

    /// Returns how many of 1,000 requests that were sent to destination 0 at time 0 are retried.
    fn retried(timeouts: &mut Timeouts, check: Check) -> usize {
        (0..1_000).filter(|_| timeouts.take_retry(attempt(0, 0), &check)).count()
    }

    #[test]
    fn fast_destinations_do_not_shorten_the_timeout_of_a_slow_one() {
        let mut timeouts = Timeouts::default();
        answer(&mut timeouts, 200, attempt(0, 0), 600);
        answer(&mut timeouts, 200, attempt(1, 0), 1);
        let timeouts_ms = [0, 1, 2].map(|to| timeouts.retry_ns(attempt(to, 0), &check_at(0)).div_ceil(MS));
        assert_eq!(timeouts_ms, [2400, 500, 500]);
    }

    #[test]
    fn answers_soon_after_a_retry_do_not_shorten_the_timeout() {
        let mut timeouts = Timeouts::default();
        answer(&mut timeouts, 200, attempt(0, 0), 600);
        answer(&mut timeouts, 200, Attempt { retries: 1, ..attempt(0, 0) }, 1);
        assert_eq!(timeouts.retry_ns(attempt(0, 0), &check_at(0)).div_ceil(MS), 2400);
    }

    #[test]
    fn retries_to_a_destination_that_answers_are_a_share_of_the_answers() {
        let mut timeouts = Timeouts::default();
        answer(&mut timeouts, 1, attempt(0, 599), 600);
        assert_eq!(retried(&mut timeouts, check_at(600)), 100);
        answer(&mut timeouts, 70, attempt(0, 699), 700);
        assert_eq!(retried(&mut timeouts, check_at(700)), 7);
    }

    #[test]
    fn the_budget_does_not_hold_back_requests_that_are_probably_lost() {
        let retried_after_answer = |answer_ms, check| {
            let mut timeouts = Timeouts::default();
            answer(&mut timeouts, 1, attempt(0, answer_ms), answer_ms);
            retried(&mut timeouts, check)
        };
        assert_eq!(retried_after_answer(100, check_at(600)), 1_000, "the destination is silent");
        assert_eq!(retried_after_answer(600, Check { is_failing_over: true, ..check_at(600) }), 1_000);
        assert_eq!(retried_after_answer(4_000, check_at(4_000)), 1_000, "the longest timeout has passed");
    }

    #[test]
    fn the_budget_holds_while_a_backlog_takes_longer_than_the_longest_timeout() {
        let mut timeouts = Timeouts::default();
        answer(&mut timeouts, 200, attempt(0, 0), 10_000);
        assert_eq!(retried(&mut timeouts, check_at(10_000)), 100);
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
