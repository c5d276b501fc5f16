//! Connections that have not said yet what they want. If there are too many, the oldest one goes: whoever says nothing
//! keeps nobody out.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use tokio::task::AbortHandle;

/// Such connections, with the tasks that wait for them.
#[derive(Debug, Default)]
pub struct Pending {
    next: Cell<u64>,
    /// By number, so the oldest first.
    all: RefCell<BTreeMap<u64, AbortHandle>>,
}

impl Pending {
    /// The number of the next connection.
    pub fn number(&self) -> u64 {
        self.next.set(self.next.get() + 1);
        self.next.get()
    }

    /// Adds a connection, of which there may be `count_max`. Returns whether another one was closed for it.
    pub fn add(&self, number: u64, task: AbortHandle, count_max: usize) -> bool {
        let mut all = self.all.borrow_mut();
        all.insert(number, task);
        let oldest = if all.len() > count_max { all.pop_first() } else { None };
        oldest.inspect(|(_, task)| task.abort()).is_some()
    }

    /// A connection has said what it wants, or has ended.
    pub fn remove(&self, number: u64) {
        self.all.borrow_mut().remove(&number);
    }
}
