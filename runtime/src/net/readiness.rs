//! The definition of *ready*, which `/ready`, `/members` and the metrics share.
//!
//! Only the program knows its quorums, so its `ready` sink decides whether a member has caught up. `std::replicated` repeats that report
//! while a leader has a majority, and the member has applied and synced everything up to the last loss of messages. There, a report is a
//! lease. No condition depends on clients or on the readiness of a peer, so processes that start together cannot wait for each other.

use crate::limits::{MAINTENANCE_MS, READY_ROUNDS_MAX};
use crate::rejoin::Obstacle;
use crate::status::Status;
use crate::{Place, Plan};
use std::collections::BTreeSet;

/// The flag in a ping with which a lazy process reports to its fault domain that its disk hangs.
pub(super) const STALLED: u8 = 2;

/// The streams by which acceptors and replicas of `std::replicated` are recognized. Both back ends name their channels after these.
const INPUTS: [[&str; 3]; 2] = [["pings", "probes", "marked"], ["committed", "hints", "pieces"]];

/// Returns whether the reports of this process are leases. An acceptor has no [`Status`], and that of a replica may be at a helper.
pub(super) fn is_replicated(plan: &Plan, me: Place) -> bool {
    let is_own = |role: u16| plan.roles_at(me).any(|(_, own)| own.domain == plan.roles[usize::from(role)].domain);
    let receives = |name: &&str| plan.channels.iter().any(|it| it.name.contains(name) && is_own(it.to));
    Status::here() != Status::default() || INPUTS.iter().any(|names| names.iter().all(receives))
}

/// The timeouts of readiness, in maintenance rounds.
#[derive(Debug, Default)]
pub(crate) struct Readiness {
    /// The rounds for which the last report to the `ready` sink remains valid.
    lease_rounds: u32,
    /// The number of the block that is being written, and the rounds that this has taken.
    write: Option<(u64, u32)>,
    /// The positions of the other processes of this member whose disks hang.
    stalled: BTreeSet<usize>,
}

impl Readiness {
    pub fn renew_lease(&mut self) {
        self.lease_rounds = READY_ROUNDS_MAX;
    }

    pub fn is_stalled(&self) -> bool {
        self.write.is_some_and(|(_, rounds)| rounds >= READY_ROUNDS_MAX)
    }

    /// Takes the flags of a ping from the process at `index`.
    pub fn pinged(&mut self, index: usize, flags: u8) {
        self.stalled.remove(&index);
        self.stalled.extend((flags & STALLED != 0).then_some(index));
    }

    /// Ends a round in which this block is being written, if any.
    pub(super) fn end_round(&mut self, writing: Option<u64>) {
        self.lease_rounds = self.lease_rounds.saturating_sub(1);
        let earlier = self.write.filter(|(block, _)| Some(*block) == writing);
        self.write = writing.map(|block| (block, earlier.map_or(0, |(_, rounds)| rounds.saturating_add(1))));
    }

    /// Returns the seconds for which the current write has waited for the disk.
    pub fn sync_wait_s(&self) -> u64 {
        self.write.map_or(0, |(_, rounds)| u64::from(rounds) * MAINTENANCE_MS / 1_000)
    }

    /// `has_reported` is `None` if the process need not report to a `ready` sink.
    pub(super) fn obstacle(&self, has_reported: Option<bool>, is_replicated: bool) -> Option<Obstacle> {
        match has_reported {
            _ if self.is_stalled() || !self.stalled.is_empty() => Some(Obstacle::Stalled),
            Some(false) => Some(Obstacle::Behind),
            Some(true) if is_replicated && self.lease_rounds == 0 => Some(Obstacle::Behind),
            Some(true) | None => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_long_write_stalls_a_process_but_a_busy_disk_does_not() {
        let mut readiness = Readiness::default();
        (0..100).for_each(|block| readiness.end_round(Some(block)));
        assert_eq!(readiness.obstacle(None, false), None);
        (0..READY_ROUNDS_MAX).for_each(|_| readiness.end_round(Some(99)));
        assert_eq!((readiness.obstacle(None, false), readiness.sync_wait_s()), (Some(Obstacle::Stalled), 5));
        readiness.end_round(None);
        assert_eq!(readiness.obstacle(None, false), None);
    }

    #[test]
    fn a_member_is_stalled_while_one_of_its_helpers_is() {
        let mut readiness = Readiness::default();
        let obstacles = [(1, STALLED), (2, 0), (1, 1)].map(|(index, flags)| {
            readiness.pinged(index, flags);
            readiness.obstacle(None, false)
        });
        assert_eq!(obstacles, [Some(Obstacle::Stalled), Some(Obstacle::Stalled), None]);
    }

    #[test]
    fn a_report_expires_only_in_a_replicated_log() {
        let mut readiness = Readiness::default();
        readiness.renew_lease();
        assert_eq!(readiness.obstacle(Some(false), true), Some(Obstacle::Behind), "the report is not on disk");
        assert_eq!(readiness.obstacle(Some(true), true), None);
        (0..READY_ROUNDS_MAX).for_each(|_| readiness.end_round(None));
        assert_eq!(readiness.obstacle(Some(true), true), Some(Obstacle::Behind));
        assert_eq!(readiness.obstacle(Some(true), false), None);
    }
}
