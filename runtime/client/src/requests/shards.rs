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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::View;
    use crate::rng::Rng;
    use crate::workload::Meaning;

    /// A request is its target and its number, whose last digit is its shard. A reply is a number, and a member if it redirects.
    struct Digits;

    impl Workload for Digits {
        type Request = (u32, u64);
        type Reply = (u64, Option<u32>);

        fn request(&self, call: &Call, _: &mut Rng) -> (u32, u64) {
            (call.target, call.i)
        }
        fn meaning(&self, &(i, member): &Self::Reply) -> Meaning {
            member.map_or(Meaning::Answer(Some(i)), |member| Meaning::Redirect { i, member })
        }
        fn key(&self, request: &Self::Request) -> Option<u64> {
            Some(request.1)
        }
        fn shard(&self, request: &Self::Request) -> Option<u32> {
            Some((request.1 % 10) as u32)
        }
        fn answers(&self, request: &Self::Request, reply: &Self::Reply) -> bool {
            request.1 == reply.0
        }
        fn view(&self, _: &Self::Reply) -> View {
            View::Bag
        }
        fn targets(&self) -> u32 {
            3
        }
        fn retry_after_ms(&self) -> Option<u64> {
            Some(1)
        }
    }

    /// Returns a client that has learned that member 1 leads shard 1, and then that member 2 leads shard 2.
    fn with_two_leaders() -> Requests<Digits> {
        let mut requests = Requests::new(0);
        for leader in [1_u32, 2] {
            let i = u64::from(leader);
            requests.issue(&Digits, i, 0, 0, 0);
            requests.reply(&Digits, &(i, Some(leader)), b"", 0);
            assert_eq!(requests.awaited(i), Some(&(leader, i)));
            requests.reply(&Digits, &(i, None), b"", 0);
        }
        requests
    }

    /// Issues request `i` at the time `i`, and returns its target.
    fn issue(requests: &mut Requests<Digits>, i: u64) -> u32 {
        requests.issue(&Digits, i, 0, i, i).expect("few requests are outstanding").0
    }

    #[test]
    fn a_shard_keeps_its_leader_and_a_new_one_begins_with_the_latest() {
        let mut requests = with_two_leaders();
        assert_eq!([11, 12, 13].map(|i| issue(&mut requests, i)), [1, 2, 2]);
    }

    #[test]
    fn timeouts_move_their_own_shard_by_one_member() {
        let mut requests = with_two_leaders();
        assert_eq!([12, 22, 31].map(|i| issue(&mut requests, i)), [2, 2, 1]);
        assert_eq!(requests.overdue(&Digits, |_| 10, 35).len(), 2);
        assert_eq!([12, 22, 31].map(|i| requests.awaited(i).map(|request| request.0)), [Some(0), Some(0), Some(1)]);
        assert_eq!([41, 42].map(|i| issue(&mut requests, i)), [1, 0]);
    }

    #[test]
    fn a_shard_leaves_a_member_that_is_away() {
        let mut requests = with_two_leaders();
        assert_eq!(issue(&mut requests, 11), 1);
        assert_eq!(requests.members_changed(&Digits, vec![false, true, false], 12).len(), 1);
        assert_eq!(requests.awaited(11), Some(&(2, 11)));
    }
}
