//! The state of a replicated log, as its closures report it for monitoring: leadership, and the progress of a replica.
//!
//! The reports are stored for the thread, and no closure can read them, so they do not affect the program. A client obtains them
//! as the answer to a handshake.

use crate::wire::hello::Answer;
use std::any::TypeId;
use std::cell::{Cell, RefCell};

/// The most sequences of one log whose progress is stored.
const ORDERS_MAX: u64 = 1_024;

process_local! {
    static LEADS: RefCell<Vec<(TypeId, bool)>> = const { RefCell::new(Vec::new()) };
    static APPLIED: RefCell<Vec<(TypeId, Vec<u64>)>> = const { RefCell::new(Vec::new()) };
    /// The number of shards in which this node differs from others, once it has reported one.
    pub static DIVERGED: Cell<Option<u64>> = const { Cell::new(None) };
    /// The slots of the members whose state differs, as bits: the last report, and the one that is stored in the identity.
    pub static DIFFERS_FROM: Cell<[u32; 2]> = const { Cell::new([0; 2]) };
    /// The suspended shards, as bits.
    static SUSPENDED: Cell<u32> = const { Cell::new(0) };
    /// Whether a majority of the nodes has another state than this one.
    pub static IS_OUTVOTED: Cell<bool> = const { Cell::new(false) };
}

/// Reports that no majority of the nodes has the state of this one. The process then stops, and does not start again.
pub fn outvoted() {
    IS_OUTVOTED.set(true);
}

/// Reports the number of shards of a service in which this node differs from others, and their `slots` as bits.
pub fn diverged(shards: usize, slots: u32) {
    DIVERGED.set(Some(shards as u64));
    DIFFERS_FROM.set([slots, DIFFERS_FROM.get()[1]]);
}

/// Reports whether one of the 32 shards of a service waits for the verdict on an overdue write. The process stays ready.
pub fn suspended(shard: u8, is_suspended: bool) {
    SUSPENDED.set(SUSPENDED.get() & !(1 << shard) | u32::from(is_suspended) << shard);
}

/// Reports whether this process leads a log and reaches a majority. The type `Log` tells the logs of a process apart.
pub fn leads<Log: 'static>(is_leader: bool) {
    LEADS.with_borrow_mut(|all| *entry(all, TypeId::of::<Log>()) = is_leader);
}

/// Reports the `next` slot that this process will apply in one of `orders` interleaved sequences of a log.
#[inline]
pub fn applied<Log: 'static>(next: u64, orders: u64) {
    set_applied(TypeId::of::<Log>(), next, orders.clamp(1, ORDERS_MAX));
}

fn set_applied(log: TypeId, next: u64, orders: u64) {
    APPLIED.with_borrow_mut(|all| {
        let counts = entry(all, log);
        if counts.len() != orders as usize {
            *counts = vec![0; orders as usize];
        }
        counts[(next % orders) as usize] = next / orders;
    });
}

fn entry<T: Default>(all: &mut Vec<(TypeId, T)>, log: TypeId) -> &mut T {
    let at = all.iter().position(|(own, _)| *own == log).unwrap_or(all.len());
    if at == all.len() {
        all.push((log, T::default()));
    }
    &mut all[at].1
}

/// The reports of one process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Status {
    /// Whether it leads some log; `None` if it cannot lead any.
    pub is_leader: Option<bool>,
    /// The number of commands that it has applied; `None` if it is no replica.
    pub applied: Option<u64>,
    /// Whether it has a suspended shard.
    pub is_suspended: bool,
}

impl Status {
    /// The bits in the first word of the answer.
    const CAN_LEAD: u64 = 1;
    const LEADS: u64 = 2;
    const APPLIES: u64 = 4;
    const IS_SUSPENDED: u64 = 8;

    /// Returns the reports of the process on this thread.
    pub fn here() -> Status {
        let total = |(_, counts): &(TypeId, Vec<u64>)| counts.iter().copied().fold(0, u64::saturating_add);
        Status {
            is_leader: LEADS.with_borrow(|all| all.iter().map(|(_, is_leader)| *is_leader).max()),
            applied: APPLIED.with_borrow(|all| all.iter().map(total).reduce(u64::saturating_add)),
            is_suspended: SUSPENDED.get() != 0,
        }
    }

    /// Combines the reports of two processes of one member.
    pub fn and(self, other: Status) -> Status {
        let applied = self.applied.into_iter().chain(other.applied).reduce(u64::saturating_add);
        let is_suspended = self.is_suspended || other.is_suspended;
        Status { is_leader: self.is_leader.max(other.is_leader), applied, is_suspended }
    }
}

impl Answer for Status {
    fn to_words(self) -> [u64; 2] {
        let leads = self.is_leader.map_or(0, |is_leader| Self::CAN_LEAD | if is_leader { Self::LEADS } else { 0 });
        let replica =
            self.applied.map_or(0, |_| Self::APPLIES) | if self.is_suspended { Self::IS_SUSPENDED } else { 0 };
        [leads | replica, self.applied.unwrap_or(0)]
    }

    fn from_words([bits, applied]: [u64; 2]) -> Status {
        Status {
            is_leader: (bits & Self::CAN_LEAD != 0).then_some(bits & Self::LEADS != 0),
            applied: (bits & Self::APPLIES != 0).then_some(applied),
            is_suspended: bits & Self::IS_SUSPENDED != 0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_is_summed_over_orders_and_logs() {
        let reported = || Status::from_words(Status::here().to_words());
        assert_eq!(reported(), Status::default());
        [4, 9, 8].into_iter().for_each(|next| applied::<u8>(next, 4));
        applied::<u16>(10, 1);
        leads::<u8>(false);
        assert_eq!(reported(), Status { is_leader: Some(false), applied: Some(14), is_suspended: false });
        leads::<u16>(true);
        assert_eq!(reported().is_leader, Some(true));
    }

    #[test]
    fn a_member_is_suspended_while_any_shard_of_any_process_is() {
        let reports = [(0, true), (31, true), (0, false), (31, false)].map(|(shard, is_suspended)| {
            suspended(shard, is_suspended);
            Status::default().and(Status::from_words(Status::here().to_words())).is_suspended
        });
        assert_eq!(reports, [true, true, true, false]);
    }
}
