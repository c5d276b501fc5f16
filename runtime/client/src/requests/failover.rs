//! Steers requests away from `#[rejoin]` members that the client has no connection with.

use super::{Requests, Waiting};
use crate::limits::FAILOVER_NS;
use crate::workload::Workload;

/// The members that requests cannot go to.
#[derive(Default)]
pub(super) struct Failover {
    /// By member.
    away: Vec<bool>,
    /// The end of the time in which the service may be adapting to a member that has come or gone.
    until_ns: u64,
}

impl Failover {
    pub fn is_away(&self, member: u32) -> bool {
        self.away.get(member as usize) == Some(&true)
    }

    /// Returns the first of `count` members from `from` on, cyclically, that is not away. If all are, it is `from`.
    pub fn next(&self, from: u32, count: u32) -> u32 {
        let count = count.max(1);
        (from..from + count).map(|member| member % count).find(|member| !self.is_away(*member)).unwrap_or(from % count)
    }
}

impl<W: Workload> Requests<W> {
    /// Notes that a `#[rejoin]` member has come or gone. `away` states for each [target](Workload::targets) whether it is unreachable.
    ///
    /// If the workload retries, the requests that wait for such a target are repeated for another one. Returns their slots.
    pub fn members_changed(&mut self, workload: &W, away: Vec<bool>, now_ns: u64) -> Vec<usize> {
        // The first connections are no change, and they should not decide the first target.
        let has_asked = self.end > 0;
        self.failover = Failover { away, until_ns: if has_asked { now_ns + FAILOVER_NS } else { 0 } };
        self.target = self.failover.next(if has_asked { self.target } else { 0 }, workload.targets());
        self.shard_targets.retain(|_, target| !self.failover.is_away(*target));
        if workload.retry_after_ms().is_none() || self.failover.is_away(self.target) {
            return Vec::new();
        }
        let is_stranded = |waiting: &Waiting<W::Request>| !waiting.is_optional && self.failover.is_away(waiting.target);
        let slots = (0..self.slots.len()).filter(|slot| self.slots[*slot].as_ref().is_some_and(is_stranded)).collect();
        self.repeat_lost(workload, slots, now_ns)
    }

    /// Returns whether the service may still be adapting to a member that has come or gone.
    pub fn is_failing_over(&self, now_ns: u64) -> bool {
        now_ns < self.failover.until_ns
    }
}
