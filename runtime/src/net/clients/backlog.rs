//! The limits on replies that clients have not taken yet.

use super::Client;
use crate::limits::{
    ACKNOWLEDGE_EVERY_BYTES, BACKLOG_ROUNDS_MAX, CLIENT_QUEUE_BYTES_MAX, CLIENT_QUEUES_BYTES_CEILING,
    CLIENT_QUEUES_BYTES_MAX,
};
use crate::net::{Clients, Context};
use crate::turn_log::TurnLog;

/// The trend of a client's undelivered replies.
#[derive(Debug, Default)]
pub(crate) struct Backlog {
    /// Their length at the start of the current period of [`BACKLOG_ROUNDS_MAX`] rounds.
    bytes: usize,
    rounds: u32,
    /// They have not become fewer during the last period.
    is_stuck: bool,
}

impl Backlog {
    /// Ends a maintenance round in which `bytes` are undelivered.
    fn end_round(&mut self, bytes: usize) {
        self.rounds += 1;
        // A client that keeps up leaves a few bytes unacknowledged.
        if bytes as u64 <= 2 * ACKNOWLEDGE_EVERY_BYTES {
            *self = Backlog::default();
        } else if self.bytes == 0 || self.rounds >= BACKLOG_ROUNDS_MAX {
            *self = Backlog { bytes, rounds: 0, is_stuck: self.bytes > 0 && bytes >= self.bytes };
        } else if bytes < self.bytes {
            self.is_stuck = false;
        }
    }
}

impl Clients {
    /// Records the last `bytes` in the queue of a client, which are a message of the current turn.
    #[inline]
    pub fn replied(&mut self, cx: &mut Context, at: usize, bytes: usize) {
        let Some(Client { id, queue, .. }) = self.get_mut(at) else { return };
        if queue.has_session {
            let overflows = queue.outbox.stream_bytes() > CLIENT_QUEUE_BYTES_MAX;
            cx.storage.record_output(!id.number(), queue, bytes);
            if overflows && cx.message_limit.is_none() {
                self.remove(at);
            }
        } else if cx.storage.durable().is_some_and(TurnLog::is_live) {
            queue.outbox.hold(bytes);
        }
    }

    /// Drops clients that do not take their replies, those with the most first, until the others fit into memory. A client whose
    /// backlog shrinks is kept, however long that backlog is.
    pub fn check_backlogs(&mut self, cx: &mut Context) {
        let (mut stuck, mut silent) = (Vec::new(), Vec::new());
        for at in self.positions() {
            let Some(client) = self.get_mut(at) else { continue };
            let bytes = client.queue.outbox.kept_bytes();
            client.backlog.end_round(bytes);
            stuck.extend(client.backlog.is_stuck.then_some((bytes, at)));
            silent.extend((!std::mem::take(&mut client.queue.moved) && bytes > 0).then_some((bytes, at)));
        }
        self.drop_largest(cx, stuck, CLIENT_QUEUES_BYTES_MAX);
        self.drop_largest(cx, silent, CLIENT_QUEUES_BYTES_CEILING);
    }

    /// Drops clients, given by their backlog and position, until at most `bytes_max` are left.
    fn drop_largest(&mut self, cx: &mut Context, mut clients: Vec<(usize, usize)>, bytes_max: usize) {
        clients.retain(|(_, at)| self.get(*at).is_some());
        let mut total: usize = clients.iter().map(|(bytes, _)| bytes).sum();
        if total > bytes_max {
            clients.sort_unstable();
        }
        while let Some((bytes, at)) = clients.pop().filter(|_| total > bytes_max) {
            total -= bytes;
            let number = self.number(at);
            cx.counters.clients_overflowed += 1;
            cx.log.refusal("client_does_not_read", &[("client", &number), ("bytes", &bytes)]);
            self.end(cx, at);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks whether a backlog counts as stuck after two periods, given its length in MiB for each round.
    fn is_stuck(mib: impl Fn(usize) -> usize) -> bool {
        let mut backlog = Backlog::default();
        (0..=2 * BACKLOG_ROUNDS_MAX as usize).for_each(|round| backlog.end_round(mib(round) << 20));
        backlog.is_stuck
    }

    #[test]
    fn only_backlogs_that_do_not_shrink_are_stuck() {
        assert!(is_stuck(|_| 600) && is_stuck(|round| 1 + round));
        assert!(!is_stuck(|round| 4_000 - round) && !is_stuck(|_| 0));
        assert!(!is_stuck(|round| if round > 70 { 600 } else { 0 }), "a burst has time to drain");
    }
}
