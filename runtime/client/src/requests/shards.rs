//! Remembers a target for each shard, because each shard elects its own leader.

use super::Requests;
use crate::workload::{Call, Workload};

impl<W: Workload> Requests<W> {
    /// Creates the first attempt at request `i`, for the target of its shard.
    ///
    /// Only a request reveals its shard, so `create` is called again if that shard has another target than the latest one.
    #[inline]
    pub(crate) fn first_request(&self, workload: &W, i: u64, create: impl Fn(Call) -> W::Request) -> W::Request {
        let call = self.first_attempt(i);
        let request = create(call);
        if self.shard_targets.is_empty() {
            return request;
        }
        let target = self.target_of(workload.shard(&request));
        if target == call.target { request } else { create(Call { target, ..call }) }
    }

    /// Returns the target of `shard`, or the latest target if it has none.
    #[inline]
    pub(super) fn target_of(&self, shard: Option<u32>) -> u32 {
        shard.and_then(|shard| self.shard_targets.get(&shard).copied()).unwrap_or(self.target)
    }

    /// Records that `member` has answered a request that was sent at `sent_ns`.
    pub(super) fn record_answer(&mut self, member: u32, sent_ns: u64) {
        let latest_ns = self.answered_sent_ns.entry(member).or_default();
        *latest_ns = sent_ns.max(*latest_ns);
    }

    /// Forgets `member` as the target of all shards, unless it has answered a request that was sent after `sent_ns`.
    ///
    /// Call this when a request that was sent at that time has timed out. Each shard would otherwise wait for its own timeout.
    pub(super) fn leave_if_silent(&mut self, member: u32, sent_ns: u64) {
        if self.answered_sent_ns.get(&member).is_none_or(|latest_ns| *latest_ns <= sent_ns) {
            self.shard_targets.retain(|_, target| *target != member);
        }
    }

    /// Makes `member` the target of `shard`, and the latest target.
    #[inline]
    pub(super) fn set_target(&mut self, shard: Option<u32>, member: u32) {
        self.target = member;
        if let Some(shard) = shard {
            self.shard_targets.insert(shard, member);
        }
    }
}
