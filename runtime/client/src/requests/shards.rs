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

    /// Makes `member` the target of `shard`, and the latest target.
    #[inline]
    pub(super) fn set_target(&mut self, shard: Option<u32>, member: u32) {
        self.target = member;
        if let Some(shard) = shard {
            self.shard_targets.insert(shard, member);
        }
    }
}
