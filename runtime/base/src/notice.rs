//! Notices from closures to clients, which need no output port.
//!
//! A closure has no access to the network, so notices wait in a queue of the thread until the process sends them.

pub use crate::wire::notice::{Kind, Notice};
use std::cell::RefCell;

process_local! {
    static PENDING: RefCell<Vec<Notice>> = const { RefCell::new(Vec::new()) };
}

/// Queues a notice.
pub fn post(notice: Notice) {
    PENDING.with_borrow_mut(|pending| pending.push(notice));
}

/// Counts the queued notices.
#[inline]
pub fn pending() -> usize {
    PENDING.with_borrow(Vec::len)
}

/// Withdraws all notices but the first `count`.
pub fn truncate(count: usize) {
    PENDING.with_borrow_mut(|pending| pending.truncate(count));
}

/// Takes the queued notices.
#[inline]
pub fn take() -> Vec<Notice> {
    PENDING.take()
}
