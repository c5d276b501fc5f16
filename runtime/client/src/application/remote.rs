//! An application's view of one process: the link to it, and why it is unreachable.

use crate::link::Link;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, oneshot};
use tokio::time::Instant;

/// A process that an application calls.
pub(super) struct Remote {
    pub link: Link,
    /// Notified when there is something to write.
    pub unwritten: Arc<Notify>,
    /// Why the last connection has ended, or the last attempt has failed.
    pub failure: Option<String>,
    /// When the last connection ended, or the queue was begun.
    away_since: Instant,
    /// The sends that wait for an acknowledgement, in the order of their positions on the link.
    sends: VecDeque<(u64, oneshot::Sender<()>)>,
}

impl Remote {
    pub fn new(now: Instant) -> Self {
        Self { link: Link::new(), unwritten: Arc::default(), failure: None, away_since: now, sends: VecDeque::new() }
    }

    pub fn is_connected(&self) -> bool {
        self.link.is_connected()
    }

    /// Returns the reason why there is no connection.
    pub fn away(&self) -> Option<String> {
        (!self.is_connected()).then(|| self.failure.as_deref().unwrap_or("it has not responded yet").into())
    }

    /// Records that the connection has ended, or that an attempt to connect has failed.
    pub fn lost(&mut self, why: String, now: Instant) {
        if self.is_connected() {
            self.away_since = now;
        }
        self.link.disconnect();
        self.failure = Some(why);
        self.finish_sends();
    }

    /// Requests an acknowledgement of the queued requests. The receiver fails if none can come any more.
    pub fn request_acknowledgement(&mut self) -> oneshot::Receiver<()> {
        let (sender, receiver) = oneshot::channel();
        self.sends.push_back((self.link.request_acknowledgement(), sender));
        receiver
    }

    /// Completes the sends that are acknowledged, and fails those whose stream has ended.
    #[inline]
    pub fn finish_sends(&mut self) {
        let link = &self.link;
        let is_over = |(position, _): &mut (u64, _)| *position <= link.acknowledged().max(link.stream_start());
        while let Some((position, sender)) = self.sends.pop_front_if(is_over) {
            if position > link.stream_start() {
                // The caller may have gone.
                let _ = sender.send(());
            }
        }
    }

    /// Ends the session and the connection, and fails all sends.
    pub fn close(&mut self) {
        self.link.close();
        self.sends.clear();
    }

    /// Empties the queue if the process has been unreachable for longer than `age`. Its calls have been retried elsewhere, and their
    /// service may no longer recognize them as copies. The sends among them fail.
    pub fn drop_calls_older_than(&mut self, age: Duration, now: Instant) {
        if !self.is_connected() && now - self.away_since > age {
            self.link.clear();
            self.away_since = now;
            self.finish_sends();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::sync::oneshot::error::TryRecvError;

    #[test]
    fn old_calls_leave_the_queue_of_an_unreachable_process() {
        let start = Instant::now();
        let mut remote = Remote::new(start);
        remote.link.put(3, b"input");
        let mut acknowledgement = remote.request_acknowledgement();
        remote.lost("it is down".into(), start);
        for (seconds, is_queued, expected) in [(60, true, TryRecvError::Empty), (61, false, TryRecvError::Closed)] {
            remote.drop_calls_older_than(Duration::from_secs(60), start + Duration::from_secs(seconds));
            assert_eq!((remote.link.waiting_bytes() > 0, acknowledgement.try_recv()), (is_queued, Err(expected)));
        }
    }
}
