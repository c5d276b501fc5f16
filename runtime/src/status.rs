//! The state of a replicated log, as its closures report it for monitoring: leadership, and the progress of a replica.
//!
//! The reports are stored for the thread, and no closure can read them, so they do not affect the program. A client obtains them
//! with a handshake for a role that no plan has, and the process answers in place of a welcome. Processes of earlier releases refuse
//! that handshake.

use crate::wire::hello::Welcome;
use std::any::TypeId;
use std::cell::{Cell, RefCell};

/// The most sequences of one log whose progress is stored.
const ORDERS_MAX: u64 = 1_024;

process_local! {
    static LEADS: RefCell<Vec<(TypeId, bool)>> = const { RefCell::new(Vec::new()) };
    static APPLIED: RefCell<Vec<(TypeId, Vec<u64>)>> = const { RefCell::new(Vec::new()) };
    pub(crate) static DIVERGED: Cell<Option<u64>> = const { Cell::new(None) };
    pub(crate) static IS_OUTVOTED: Cell<bool> = const { Cell::new(false) };
}

/// Reports that no majority of the nodes has the state of this one. The process then stops, and does not start again.
pub fn outvoted() {
    IS_OUTVOTED.set(true);
}

/// Reports the number of shards of a service in which this node differs from another one.
pub fn diverged(shards: usize) {
    DIVERGED.set(Some(shards as u64));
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
pub(crate) struct Status {
    /// Whether it leads some log; `None` if it cannot lead any.
    pub is_leader: Option<bool>,
    /// The number of commands that it has applied; `None` if it is no replica.
    pub applied: Option<u64>,
}

impl Status {
    /// The bits in the first word of the answer.
    const CAN_LEAD: u64 = 1;
    const LEADS: u64 = 2;
    const APPLIES: u64 = 4;

    /// Returns the reports of the process on this thread.
    pub fn here() -> Status {
        let total = |(_, counts): &(TypeId, Vec<u64>)| counts.iter().copied().fold(0, u64::saturating_add);
        Status {
            is_leader: LEADS.with_borrow(|all| all.iter().map(|(_, is_leader)| *is_leader).max()),
            applied: APPLIED.with_borrow(|all| all.iter().map(total).reduce(u64::saturating_add)),
        }
    }

    /// Combines the reports of two processes of one member.
    pub fn and(self, other: Status) -> Status {
        let applied = self.applied.into_iter().chain(other.applied).reduce(u64::saturating_add);
        Status { is_leader: self.is_leader.max(other.is_leader), applied }
    }

    pub fn encode(self) -> Welcome {
        let leads = self.is_leader.map_or(0, |is_leader| Self::CAN_LEAD | if is_leader { Self::LEADS } else { 0 });
        Welcome { incarnation: leads | self.applied.map_or(0, |_| Self::APPLIES), received: self.applied.unwrap_or(0) }
    }

    pub fn decode(Welcome { incarnation: bits, received }: Welcome) -> Status {
        Status {
            is_leader: (bits & Self::CAN_LEAD != 0).then_some(bits & Self::LEADS != 0),
            applied: (bits & Self::APPLIES != 0).then_some(received),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_is_summed_over_orders_and_logs() {
        let reported = || Status::decode(Status::here().encode());
        assert_eq!(reported(), Status::default());
        [4, 9, 8].into_iter().for_each(|next| applied::<u8>(next, 4));
        applied::<u16>(10, 1);
        leads::<u8>(false);
        assert_eq!(reported(), Status { is_leader: Some(false), applied: Some(14) });
        leads::<u16>(true);
        assert_eq!(reported().is_leader, Some(true));
    }
}
