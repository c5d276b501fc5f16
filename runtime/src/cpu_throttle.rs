//! CPU quotas that need no privileges: between two steps of its work, a process sleeps until its CPU time is paid for.
//!
//! The throttle imitates the quota of a control group, so that both give batches of the same size. A process runs at full speed until it
//! has used the CPU time of one period, and then sleeps for the rest of the period. The processes of one emulated machine share a quota
//! through a [`CpuAccount`].
//!
//! The kernel stops a running process only at its next tick, and makes it pay for the excess later. With a tick of 4 ms and a quota of
//! 1 ms, a busy process therefore runs for 3 ms at a time on average. The throttle allows that excess on every kernel, because the length
//! of a burst decides the size of batches, and so the measured gain.
//!
//! Latencies under such a quota are mostly waits for the next burst. To measure latencies, the throttle imitates a slow core instead: a
//! process sleeps before it writes, until that core would have finished its work.

use crate::cpu_time::{CpuAccount, SLOW_CORE_VARIABLE, monotonic_ns, process_cpu_ns};
use std::io;
use std::time::Duration;

/// The shortest period.
const PERIOD_NS_MIN: u64 = 20_000_000;

/// The least CPU time in a period, as in the kernel. Smaller shares have longer periods.
const SLICE_NS_MIN: u64 = 1_000_000;

/// The time by which a burst exceeds the quota: half a tick at 250 Hz.
const EXCESS_NS: u64 = 2_000_000;

/// The shortest sleep of a slow core. A smaller debt is paid later, because a sleep takes CPU time too.
const SLOW_CORE_SLEEP_NS_MIN: f64 = 100_000.0;

/// The longest sleep before a process checks whether its debt was canceled.
const SLEEP_NS_MAX: u64 = 100_000_000;

/// Limits the CPU time of this process, with all its threads.
#[derive(Debug)]
pub struct CpuThrottle {
    share: f64,
    /// The CPU time between two sleeps: that of one period, and the mean excess.
    slice_ns: u64,
    /// The CPU time that has been charged.
    charged_ns: u64,
    /// The earliest time at which one thread can have used up the slice. The CPU clock needs a system call, so it is not read before.
    next_check_ns: u64,
    /// The time at which all charges are paid for.
    paid_at_ns: u64,
    account: Option<CpuAccount>,
    /// Whether it imitates a slow core, which has no bursts.
    is_slow_core: bool,
    /// The time by which the last sleep of a slow core was too long. It pays for the next work.
    overslept_ns: u64,
}

impl CpuThrottle {
    /// Limits the process to `share` of a core, which is above 0 and at most 1. If [`CpuAccount::VARIABLE`] names an account, the limit
    /// applies to the sum of all processes that use it.
    pub fn new(share: f64) -> Self {
        let account = std::env::var_os(CpuAccount::VARIABLE).and_then(|path| {
            let warn = |error: &io::Error| {
                crate::log::plain(&format!("warning: cannot share the CPU quota in {}: {error}", path.display()));
            };
            CpuAccount::open(path.as_ref()).inspect_err(warn).ok()
        });
        let is_slow_core = std::env::var_os(SLOW_CORE_VARIABLE).is_some();
        let slice_ns = match is_slow_core {
            true => (SLOW_CORE_SLEEP_NS_MIN * share) as u64,
            false => SLICE_NS_MIN.max((PERIOD_NS_MIN as f64 * share) as u64) + EXCESS_NS,
        };
        let charged_ns = used_ns();
        CpuThrottle {
            share,
            slice_ns,
            charged_ns,
            next_check_ns: 0,
            paid_at_ns: 0,
            account,
            is_slow_core,
            overslept_ns: 0,
        }
    }

    /// Sleeps until a slow core would have computed the messages that are about to be written.
    pub(crate) fn before_write(&mut self) {
        if self.is_slow_core {
            self.throttle();
        }
    }

    /// Sleeps if the process has used up its quota. Only the calling thread sleeps, so it must be the one that gives the others their work.
    pub fn throttle(&mut self) {
        let now_ns = monotonic_ns();
        if now_ns < self.next_check_ns {
            return;
        }
        let unpaid_ns = used_ns().saturating_sub(self.charged_ns);
        if unpaid_ns < self.slice_ns {
            self.next_check_ns = now_ns + (self.slice_ns - unpaid_ns);
            return;
        }
        self.charged_ns += unpaid_ns;
        let charge = |paid_at_ns| self.paid_at(paid_at_ns, unpaid_ns, now_ns);
        self.paid_at_ns = match &self.account {
            Some(account) => account.update(charge).unwrap_or(0),
            None => charge(self.paid_at_ns),
        };
        self.sleep();
        if self.is_slow_core {
            self.overslept_ns = monotonic_ns().saturating_sub(self.paid_at_ns.max(now_ns));
            // A slow core would not have spent CPU time on the sleep.
            self.charged_ns = used_ns();
        }
    }

    /// Returns the time at which `unpaid_ns` of CPU time is paid for, given the time at which earlier charges are.
    ///
    /// Time spent waiting, also for a shared core, pays for at most one period. An idle process therefore cannot save up its quota.
    fn paid_at(&self, earlier_ns: u64, unpaid_ns: u64, now_ns: u64) -> u64 {
        let cost_ns = |cpu_ns: u64| (cpu_ns as f64 / self.share) as u64;
        let start_ns =
            earlier_ns.max(now_ns.saturating_sub(unpaid_ns + self.overslept_ns).saturating_sub(cost_ns(self.slice_ns)));
        start_ns.saturating_add(cost_ns(unpaid_ns))
    }

    /// Sleeps until the charges of this process are paid for or canceled.
    fn sleep(&self) {
        loop {
            let left_ns = self.paid_at_ns.saturating_sub(monotonic_ns());
            std::thread::sleep(Duration::from_nanos(left_ns.min(SLEEP_NS_MAX)));
            let is_canceled = |account: &CpuAccount| account.read() < Some(self.paid_at_ns);
            if left_ns <= SLEEP_NS_MAX || self.account.as_ref().is_some_and(is_canceled) {
                return;
            }
        }
    }
}

/// Returns the CPU time of this process, and the time for which this thread has waited for other programs, which run on its machine.
fn used_ns() -> u64 {
    process_cpu_ns() + crate::answers::waited_ns()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    /// Checks when a process has paid for `used_ms`, if it is charged at 1,000 ms.
    #[track_caller]
    fn check(share: f64, earlier_ms: u64, used_ms: u64, expect_ms: u64) {
        let throttle = CpuThrottle::new(share);
        let throttle = CpuThrottle { slice_ns: throttle.slice_ns - EXCESS_NS, ..throttle };
        assert_eq!(throttle.paid_at(earlier_ms * MS, used_ms * MS, 1_000 * MS), expect_ms * MS);
    }

    #[test]
    fn a_burst_depends_only_on_the_share() {
        assert_eq!([0.01, 0.05, 0.5].map(|share| CpuThrottle::new(share).slice_ns), [3 * MS, 3 * MS, 12 * MS]);
    }

    #[test]
    fn waiting_for_the_core_does_not_lower_the_quota() {
        check(0.05, 999, 1, 1_019);
        check(0.05, 985, 1, 1_005);
    }

    #[test]
    fn an_idle_process_saves_up_one_period_at_most() {
        check(0.05, 0, 1, 999);
        check(0.05, 0, 10, 1_170);
    }

    #[test]
    fn a_slow_core_takes_its_time_for_work_after_a_pause() {
        let paid_at = |overslept_ns| {
            CpuThrottle { slice_ns: 0, overslept_ns, ..CpuThrottle::new(0.05) }.paid_at(0, MS, 1_000 * MS) / MS
        };
        assert_eq!([0, 3 * MS].map(paid_at), [1_019, 1_016]);
    }

    #[test]
    fn a_charge_is_added_to_the_debt_of_the_machine() {
        check(0.05, 1_019, 1, 1_039);
    }

    #[test]
    fn one_thread_never_exceeds_a_whole_core() {
        check(1.0, 500, 500, 1_000);
    }
}
