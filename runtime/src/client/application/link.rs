//! The connection of an application to one process, and what is to be written to it.

use crate::ClientId;
use crate::client::session::Session;
use crate::transport::Writing;
use crate::wire::WireError;
use crate::wire::hello::{From, Refusal, Welcome};
use crate::wire::message::{self, Message};
use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::Notify;

/// What a process does with the requests that it has received.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Keeping {
    /// It has not been asked yet.
    Unknown,
    /// It writes them to disk before it acknowledges them: until then, they are sent again on each connection.
    Durable,
    /// A crash loses them: nothing is sent again that was written once.
    Volatile,
}

/// A connection, with the requests that are not delivered yet.
pub(super) struct Link {
    keeping: Keeping,
    /// Only its outbox is used if the process is not durable.
    session: Session,
    /// Unless the process is durable: positions at which frames end that are not written in full.
    ends: VecDeque<u64>,
    /// The end of the last frame.
    end: u64,
    written: u64,
    writing: Option<Arc<Writing>>,
    /// Notified when there is something to write.
    pub unwritten: Arc<Notify>,
    /// Why there is no connection.
    pub away: Option<String>,
    /// Whether an attempt to connect has failed, or a connection has ended.
    pub has_failed: bool,
    /// When the last connection ended, or the queue was begun.
    away_since: Instant,
    /// Whether it has carried requests that expect no answer. No retry replaces those.
    pub has_one_way: bool,
}

impl Link {
    pub fn new() -> Self {
        Self {
            keeping: Keeping::Unknown,
            session: Session::new(),
            ends: VecDeque::new(),
            end: 0,
            written: 0,
            writing: None,
            unwritten: Arc::new(Notify::new()),
            away: Some("it has not responded yet".into()),
            has_failed: false,
            away_since: Instant::now(),
            has_one_way: false,
        }
    }

    /// Whether there is a connection.
    pub fn is_connected(&self) -> bool {
        self.writing.is_some()
    }

    /// Bytes of requests that are not delivered yet.
    pub fn waiting_bytes(&self) -> usize {
        self.session.outbox.stream_bytes()
    }

    /// How the client introduces itself.
    pub fn hello(&self, role: u16, client: ClientId) -> From {
        if self.keeping == Keeping::Volatile {
            return From::Client { role, client };
        }
        self.session.hello(role, client)
    }

    /// There is a new connection. False if the process continues elsewhere than this client: both begin anew then.
    pub fn connected(&mut self, writing: Writing, welcome: Welcome) -> bool {
        if self.keeping == Keeping::Volatile {
            self.written = self.session.outbox.acknowledged();
            // A stream can always resume at its acknowledged position.
            let _ = self.session.outbox.resume(self.written);
        } else {
            (self.keeping, self.ends) = (Keeping::Durable, VecDeque::new());
            if !self.session.resume(welcome) {
                return false;
            }
        }
        (self.writing, self.away) = (Some(Arc::new(writing)), None);
        self.unwritten.notify_one();
        true
    }

    /// Ends the session and the connection.
    pub fn close(&mut self) {
        if let Link { session, writing: Some(writing), .. } = std::mem::replace(self, Link::new()) {
            session.close(&writing);
        }
    }

    /// The process has refused the handshake. True if another one is worth a try at once.
    pub fn refused(&mut self, refusal: Refusal) -> bool {
        match (refusal, self.keeping) {
            // Only durable processes have sessions.
            (Refusal::Stranger, Keeping::Unknown) => self.keeping = Keeping::Volatile,
            (Refusal::Stranger, Keeping::Durable) => self.begin_anew(Keeping::Volatile),
            // It does not know the session any more: what it has not answered is lost.
            (Refusal::Resume, Keeping::Durable) => self.session.restart(),
            (Refusal::Resume, _) => self.begin_anew(self.keeping),
            _ => {
                (self.away, self.has_failed) = (Some(format!("it refused the connection: {refusal}")), true);
                return false;
            }
        }
        true
    }

    fn begin_anew(&mut self, keeping: Keeping) {
        let unwritten = Arc::clone(&self.unwritten);
        *self = Self { keeping, unwritten, ..Self::new() };
    }

    /// There is no connection any more.
    pub fn lost(&mut self, why: String) {
        if self.is_connected() {
            self.away_since = Instant::now();
        }
        (self.writing, self.away, self.has_failed) = (None, Some(why), true);
    }

    /// Empties the queue if the process has been unreachable for longer than `age`. Its calls have been retried elsewhere, and their
    /// service may no longer recognize them as copies.
    pub fn drop_calls_older_than(&mut self, age: Duration) {
        if !self.is_connected() && !self.has_one_way && self.away_since.elapsed() > age {
            let away = self.away.take();
            self.begin_anew(self.keeping);
            self.away = away;
        }
    }

    /// Frees the spare memory of the queue.
    pub fn trim(&mut self) {
        self.session.outbox.trim();
    }

    /// Appends an encoded request.
    pub fn put(&mut self, channel: u16, payload: &[u8]) {
        let bytes = message::append_payload(self.session.outbox.end(), channel, payload);
        if self.keeping != Keeping::Durable {
            self.end += bytes as u64;
            self.ends.push_back(self.end);
        }
        self.unwritten.notify_one();
    }

    /// Counts a received message.
    pub fn received(&mut self, message: &Message<'_>) -> Result<(), WireError> {
        if self.keeping == Keeping::Durable {
            self.session.received(message)?;
            if self.session.acknowledge() {
                self.unwritten.notify_one();
            }
        }
        Ok(())
    }

    /// Writes what fits; the connection, if there is more.
    pub fn write(&mut self) -> Option<Arc<Writing>> {
        let writing = Arc::clone(self.writing.as_ref()?);
        while !self.session.outbox.unwritten().is_empty() {
            match writing.try_write(self.session.outbox.unwritten()) {
                Ok(count) => self.wrote(count),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Some(writing),
                // The reading half notices the end of the connection as well.
                Err(_) => break,
            }
        }
        None
    }

    fn wrote(&mut self, count: usize) {
        self.session.outbox.wrote(count);
        if self.keeping == Keeping::Durable {
            return;
        }
        self.written += count as u64;
        let whole = self.ends.partition_point(|end| *end <= self.written);
        if let Some(end) = self.ends.drain(..whole).next_back() {
            // These bytes were written.
            let _ = self.session.outbox.acknowledge(end);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::frame;
    use std::time::Duration;
    use tokio::io::AsyncReadExt;
    use tokio::net::UnixStream;
    use tokio::time::timeout;

    const REQUESTS: u8 = 6;

    /// The numbers of all whole frames.
    fn numbers(mut bytes: &[u8]) -> Vec<u8> {
        let mut found = Vec::new();
        while let Ok(Some(frame)) = frame::first(bytes) {
            found.push(frame.payload[0]);
            bytes = &bytes[frame.bytes()..];
        }
        found
    }

    /// Connects `link`; what it writes until `is_over`.
    async fn written(link: &mut Link, mut is_over: impl FnMut(bool) -> bool) -> Vec<u8> {
        let (near, mut far) = UnixStream::pair().expect("a pair of sockets");
        let (_reading, writing) = near.into_split();
        assert!(link.connected(Writing::Unix(writing), Welcome { incarnation: 1, received: 0 }));
        let (mut bytes, mut part) = (Vec::new(), [0; 10_000]);
        while !is_over(link.write().is_none()) {
            // The socket may be writable again without anything to read.
            if let Ok(count) = timeout(Duration::from_millis(5), far.read(&mut part)).await {
                bytes.extend_from_slice(&part[..count.expect("it is open")]);
            }
        }
        link.lost("it is enough".into());
        far.read_to_end(&mut bytes).await.expect("it is closed");
        bytes
    }

    #[test]
    fn old_calls_leave_the_queue_of_an_unreachable_process() {
        let queued_after = |age, has_one_way| {
            let mut link = Link { has_one_way, ..Link::new() };
            link.put(3, b"call");
            std::thread::sleep(Duration::from_millis(2));
            link.lost("it is down".into());
            link.drop_calls_older_than(age);
            link.waiting_bytes() > 0
        };
        let (short, long) = (Duration::from_millis(1), Duration::from_secs(60));
        assert_eq!(
            [queued_after(short, false), queued_after(long, false), queued_after(short, true)],
            [false, true, true]
        );
    }

    #[test]
    fn what_was_not_written_in_full_is_sent_again() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("an event loop");
        runtime.block_on(async {
            let mut link = Link::new();
            assert!(link.refused(Refusal::Stranger), "the process is not durable");
            for number in 0..REQUESTS {
                link.put(3, &vec![number; 128 << 10]);
            }
            let first = written(&mut link, |_| true).await;
            let rest = written(&mut link, |is_all| is_all).await;
            let (before, after) = (numbers(&first), numbers(&rest));
            assert!(!before.is_empty() && !after.is_empty(), "the first connection takes some of it: {before:?}");
            assert_eq!([before, after].concat(), (0..REQUESTS).collect::<Vec<_>>());
        });
    }
}
