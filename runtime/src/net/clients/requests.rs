//! Flow control for the requests of a client.
//!
//! A short request can have a long reply, so a process does not take all requests that have arrived. It takes one batch for each
//! turn, and none while the client has a backlog of replies. The batch doubles while replies are short, and shrinks when they
//! are long. A burst of reads of a large value therefore waits in the connection instead of filling memory with replies.

use crate::limits::{CLIENT_BACKLOG_BYTES, REQUEST_BATCH_MIN};
use crate::net::{Clients, Context};
use std::rc::Rc;
use tokio::sync::Notify;

/// The number of requests that a client may contribute to a turn.
#[derive(Debug)]
pub(crate) struct Batch {
    size: usize,
    /// The turn that the current batch precedes, its requests so far, and the end of the client's replies at its start.
    turn: u64,
    taken: usize,
    position: u64,
    /// The largest batch since the last maintenance round.
    peak: usize,
}

impl Default for Batch {
    fn default() -> Self {
        Batch { size: REQUEST_BATCH_MIN, turn: 0, taken: 0, position: 0, peak: 0 }
    }
}

impl Batch {
    /// Returns how many more requests fit before the next turn. `position` is the end of all replies so far.
    fn left(&mut self, turn: u64, position: u64) -> usize {
        if turn != self.turn {
            let replied_bytes = position.saturating_sub(self.position) as usize;
            if self.taken > 0 && replied_bytes > CLIENT_BACKLOG_BYTES {
                self.size = (self.taken * CLIENT_BACKLOG_BYTES / replied_bytes).max(1);
            } else if self.taken >= self.size {
                self.size *= 2;
            }
            (self.turn, self.taken, self.position) = (turn, 0, position);
        }
        self.size.saturating_sub(self.taken)
    }

    pub fn count(&mut self, requests: usize) {
        self.taken += requests;
        self.peak = self.peak.max(self.taken);
    }

    /// Ends a maintenance round. The next burst of a client that has become quiet starts small.
    pub fn end_round(&mut self) {
        self.size = self.size.min(REQUEST_BATCH_MIN.max(2 * std::mem::take(&mut self.peak)));
    }
}

/// The state of a client's flow control.
#[derive(Debug)]
pub(crate) enum Gate {
    /// So many requests may be taken.
    Open(usize),
    /// The batch for the next turn is full.
    Turn,
    /// The client has a backlog of replies. Notified when all of them are written.
    Backlog(Rc<Notify>),
}

impl Clients {
    /// Decides whether requests of a client are taken. Unless its acknowledgements can be read, replies count as delivered once
    /// they are written.
    pub fn gate(&mut self, cx: &Context, at: usize, reads_acknowledgements: bool) -> Gate {
        let Some(client) = self.get_mut(at) else { return Gate::Open(0) };
        let outbox = &client.queue.outbox;
        let backlog = if reads_acknowledgements { outbox.kept_bytes() } else { outbox.waiting_bytes() };
        match client.batch.left(cx.counters.turns, outbox.end_position()) {
            _ if backlog > CLIENT_BACKLOG_BYTES => Gate::Backlog(client.queue.capacity_available.clone()),
            0 => Gate::Turn,
            left => Gate::Open(left),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Fills a batch for each of these reply sizes, and returns the batch sizes.
    fn sizes(batch: &mut Batch, reply_bytes: &[usize]) -> Vec<usize> {
        let mut position = batch.position;
        let fill = |bytes: &usize| {
            let size = batch.left(batch.turn + 1, position);
            batch.count(size);
            assert_eq!(batch.left(batch.turn, position), 0);
            position += (size * bytes) as u64;
            size
        };
        reply_bytes.iter().map(fill).collect()
    }

    #[test]
    fn batches_follow_the_size_of_replies() {
        assert_eq!(sizes(&mut Batch::default(), &[10, 10, 1 << 20, 16 << 20, 10, 10]), [8, 16, 32, 4, 1, 2]);
    }

    #[test]
    fn a_quiet_client_starts_with_a_small_batch() {
        let mut batch = Batch::default();
        assert_eq!(sizes(&mut batch, &[10; 8]).last(), Some(&1_024));
        batch.left(batch.turn + 1, batch.position);
        (0..2).for_each(|_| batch.end_round());
        assert_eq!(sizes(&mut batch, &[10]), [REQUEST_BATCH_MIN]);
    }
}
