//! An application's view of one process: the link to it, and why it is unreachable.

use crate::link::Link;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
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
    /// Whether the link has carried requests that expect no answer. No retry replaces those.
    pub has_one_way: bool,
}

impl Remote {
    pub fn new(now: Instant) -> Self {
        Self { link: Link::new(), unwritten: Arc::default(), failure: None, away_since: now, has_one_way: false }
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
    }

    /// Empties the queue if the process has been unreachable for longer than `age`. Its calls have been retried elsewhere, and their
    /// service may no longer recognize them as copies.
    pub fn drop_calls_older_than(&mut self, age: Duration, now: Instant) {
        if !self.is_connected() && !self.has_one_way && now - self.away_since > age {
            self.link.clear();
            self.away_since = now;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_calls_leave_the_queue_of_an_unreachable_process() {
        let is_queued_after = |seconds, has_one_way| {
            let start = Instant::now();
            let (mut remote, now) =
                (Remote { has_one_way, ..Remote::new(start) }, start + Duration::from_secs(seconds));
            remote.link.put(3, b"call");
            remote.lost("it is down".into(), now);
            remote.drop_calls_older_than(Duration::from_secs(60), now);
            remote.link.waiting_bytes() > 0
        };
        assert!(!is_queued_after(61, false));
        assert!(is_queued_after(60, false) && is_queued_after(61, true));
    }
}
