//! Repeats the requests that have waited too long for their answer.

use super::{Requests, Waiting};
use crate::timeouts::{Attempt, Check, Timeouts};
use crate::workload::Workload;

impl<W: Workload> Requests<W> {
    /// Repeats all requests that have waited for too long, for another member; `patience_ns` gives the timeout by the
    /// number of retries. Returns their slots.
    pub fn overdue(&mut self, workload: &W, patience_ns: impl Fn(u32) -> u64, now_ns: u64) -> Vec<usize> {
        self.retry_if(workload, |it| now_ns.saturating_sub(it.sent_ns) >= patience_ns(it.retries), now_ns)
    }

    /// Repeats the requests that `timeouts` finds late, and returns their slots. `is_degraded` states that a process is missing.
    ///
    /// The timeout of a request starts only when it has left the client, because a copy would wait behind it. `is_queued` takes the
    /// link of a request and its position there.
    pub(crate) fn retry_late(
        &mut self,
        workload: &W,
        timeouts: &mut Timeouts,
        check: &Check,
        is_degraded: bool,
        mut is_queued: impl FnMut(usize, u64) -> bool,
    ) -> Vec<usize> {
        for waiting in self.slots.iter_mut().flatten() {
            if is_queued(waiting.destination as usize, waiting.position) {
                waiting.sent_ns = check.now_ns;
            }
        }
        let mut late = self.retry_if(workload, |it| timeouts.take_retry(it, check), check.now_ns);
        if is_degraded {
            late.extend(self.repeat_early_if(workload, |it| timeouts.is_unusually_late(it, check), check.now_ns));
        }
        late
    }

    /// Repeats the requests whose last attempt `is_late`, for another member. Returns their slots.
    fn retry_if(&mut self, workload: &W, mut is_late: impl FnMut(Attempt) -> bool, now_ns: u64) -> Vec<usize> {
        let slots = self.awaited_slots(|waiting| is_late(waiting.last_attempt()));
        for slot in &slots {
            let Some(waiting) = &mut self.slots[*slot] else { continue };
            waiting.redirects = 0;
            waiting.retries += 1;
            let (shard, tried, sent_ns) = (waiting.shard, waiting.target, waiting.sent_ns);
            let mut target = self.target_of(shard);
            if target == tried {
                // No member has answered yet, so the next one is tried.
                target = self.failover.next(tried + 1, workload.targets());
            }
            self.leave_if_silent(tried, sent_ns);
            self.set_target(shard, target);
        }
        self.repeat_lost(workload, slots, now_ns)
    }

    /// Repeats requests that were sent once, at least `patience_ns` ago, for the same member: another process may answer the
    /// repetition. Returns their slots.
    pub fn repeat_early(&mut self, workload: &W, patience_ns: u64, now_ns: u64) -> Vec<usize> {
        self.repeat_early_if(workload, |it| now_ns.saturating_sub(it.sent_ns) >= patience_ns, now_ns)
    }

    /// Repeats the requests whose only attempt `is_late`, for the same member. Returns their slots.
    fn repeat_early_if(&mut self, workload: &W, is_late: impl Fn(Attempt) -> bool, now_ns: u64) -> Vec<usize> {
        let slots = self.awaited_slots(|waiting| waiting.attempt == 0 && is_late(waiting.last_attempt()));
        self.repeat_lost(workload, slots, now_ns)
    }

    /// Returns the slots of the selected requests among those that must be answered.
    fn awaited_slots(&self, mut is_selected: impl FnMut(&Waiting<W::Request>) -> bool) -> Vec<usize> {
        let selected = |slot: &usize| self.slots[*slot].as_ref().is_some_and(|it| !it.is_optional && is_selected(it));
        (0..self.slots.len()).filter(selected).collect()
    }

    /// Repeats the requests in `slots`, whose last attempts may still be in flight. Returns the slots.
    pub(super) fn repeat_lost(&mut self, workload: &W, slots: Vec<usize>, now_ns: u64) -> Vec<usize> {
        self.has_lost_attempts |= !slots.is_empty();
        slots.iter().for_each(|slot| self.repeat(workload, *slot, now_ns));
        slots
    }
}
