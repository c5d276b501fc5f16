//! Notices from closures to clients, which need no output port.
//!
//! A closure has no access to the network, so notices wait in a queue of the thread until the process sends them.

use crate::ClientId;
use crate::wire::frame;
use std::cell::RefCell;

thread_local! {
    static PENDING: RefCell<Vec<Notice>> = const { RefCell::new(Vec::new()) };
}

/// The meaning of a notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// See [`poison::fail`](crate::poison::fail).
    Failed,
    /// See [`release::expect`](crate::release::expect).
    Retained,
    /// See [`release::not_retained`](crate::release::not_retained).
    NotRetained,
}

impl Kind {
    /// Returns the channel on which clients receive it.
    pub fn channel(self) -> u16 {
        match self {
            Kind::Failed => frame::FAILED,
            Kind::Retained => frame::RETAINED,
            Kind::NotRetained => frame::NOT_RETAINED,
        }
    }

    /// Inverts [`Self::channel`].
    pub fn of(channel: u16) -> Option<Kind> {
        [Kind::Failed, Kind::Retained, Kind::NotRetained].into_iter().find(|kind| kind.channel() == channel)
    }
}

/// A notice about request number `seq` of `client`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Notice {
    pub kind: Kind,
    pub client: ClientId,
    pub seq: u64,
}

/// Queues a notice.
pub(crate) fn post(notice: Notice) {
    PENDING.with_borrow_mut(|pending| pending.push(notice));
}

/// Counts the queued notices.
#[inline]
pub(crate) fn pending() -> usize {
    PENDING.with_borrow(Vec::len)
}

/// Withdraws all notices but the first `count`.
pub(crate) fn truncate(count: usize) {
    PENDING.with_borrow_mut(|pending| pending.truncate(count));
}

/// Takes the queued notices.
#[inline]
pub(crate) fn take() -> Vec<Notice> {
    PENDING.take()
}
