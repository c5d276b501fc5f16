//! The link from a client to one process: its send queue and its session, across connections.
//!
//! Applications and the load driver share this state machine. It opens no socket, reads no clock and never waits:
//! `dial` supplies its connections, and its owner decides when to write.

use super::session::{self, Session};
use crate::ClientId;
use crate::transport::Writing;
use crate::wire::hello::{From, Refusal, Welcome};
use crate::wire::message::{self, Message};
use crate::wire::{WireError, frame};
use std::io;
use std::sync::Arc;

/// The result of a handshake.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Greeting {
    /// The link has a connection.
    Connected,
    /// The link has changed its hello, and needs another handshake at once.
    Again,
    /// The process accepts no connection for now.
    Refused(Refusal),
}

/// A link to one process.
///
/// With a session, requests are resent on each connection until the process has them on disk. Without one, a request is resent only
/// if no connection has taken all of it. In both cases the owner can [request an acknowledgement](Self::request_acknowledgement).
///
/// A *position* counts the bytes that were ever queued on the link. Unlike the offsets on the wire, it continues when a new stream
/// begins, as it does with each session, and with each connection that has none.
pub struct Link {
    /// Without a session, only the outbox is used.
    session: Session,
    /// True until the process refuses a session, because it is not durable.
    has_session: bool,
    /// Without a session: the offset of a message boundary in the unwritten bytes, at most one message ahead.
    boundary: usize,
    writing: Option<Arc<Writing>>,
    message_bytes: Option<usize>,
    /// Whether the process on the last connection acknowledges on request.
    confirms: bool,
    /// The positions at the end of the queue, of the last acknowledgement, and of the last request for one.
    end: u64,
    acknowledged: u64,
    awaited: u64,
    /// The largest position up to which [`Self::is_queued`] has found the queue written, and when it first did.
    written: u64,
    written_ns: u64,
}

impl Default for Link {
    fn default() -> Self {
        Self::new()
    }
}

impl Link {
    /// Creates a link to a process that may be durable.
    pub fn new() -> Self {
        Self {
            session: Session::new(),
            has_session: true,
            boundary: 0,
            writing: None,
            message_bytes: None,
            confirms: false,
            end: 0,
            acknowledged: 0,
            awaited: 0,
            written: 0,
            written_ns: 0,
        }
    }

    /// Returns whether the link has a connection.
    #[inline]
    pub fn is_connected(&self) -> bool {
        self.writing.is_some()
    }

    /// Returns whether the link has a session.
    #[inline]
    pub fn has_session(&self) -> bool {
        self.has_session
    }

    /// Returns the size limit that the process announced last, or `None` if it has never accepted a connection.
    #[inline]
    pub fn message_bytes(&self) -> Option<usize> {
        self.message_bytes
    }

    /// Returns the size of the requests that are not delivered yet.
    #[inline]
    pub fn waiting_bytes(&self) -> usize {
        self.session.outbox.stream_bytes()
    }

    /// Returns the position after the last request.
    #[inline]
    pub fn end(&self) -> u64 {
        self.end
    }

    /// Returns whether the request that ends at `position` still waits for its turn on a connection that has taken some bytes
    /// within `patience_ns`.
    #[inline]
    pub fn is_queued(&mut self, position: u64, now_ns: u64, patience_ns: u64) -> bool {
        let written = self.end.saturating_sub(self.session.outbox.unwritten_bytes() as u64);
        if position <= written || !self.is_connected() {
            return false;
        }
        if written > self.written {
            self.written = written;
            self.written_ns = now_ns;
        }
        now_ns.saturating_sub(self.written_ns) < patience_ns
    }

    /// Returns whether the link is connected to a process of a release that cannot acknowledge on request.
    pub fn lacks_acknowledgements(&self) -> bool {
        self.is_connected() && !self.confirms
    }

    /// Returns the position at which the current stream begins. No request before it is resent or acknowledged any more.
    pub fn stream_start(&self) -> u64 {
        self.end - self.session.outbox.end_position()
    }

    /// Returns the position of the last acknowledgement. It covers only the requests of its own stream.
    pub fn acknowledged(&self) -> u64 {
        self.acknowledged
    }

    /// Returns the bytes between the last acknowledgement and the last request for one.
    pub fn unacknowledged_bytes(&self) -> u64 {
        self.awaited.saturating_sub(self.acknowledged)
    }

    /// Asks the process to acknowledge the requests so far, now or on the next connection. Returns the position at their end.
    pub fn request_acknowledgement(&mut self) -> u64 {
        self.awaited = self.end;
        self.queue_confirm();
        self.awaited
    }

    fn queue_confirm(&mut self) {
        if self.is_connected() && self.confirms && self.awaited > self.acknowledged.max(self.stream_start()) {
            self.put(frame::CONFIRM, &[]);
        }
    }

    /// Records that the process has acknowledged the current stream up to `offset`.
    fn note_acknowledged(&mut self, offset: u64) {
        if offset > 0 {
            self.acknowledged = self.acknowledged.max(self.stream_start() + offset);
        }
    }

    /// Returns the client's part of the next handshake.
    pub fn hello(&self, role: u16, client: ClientId) -> From {
        if self.has_session { self.session.hello(role, client) } else { From::Client { role, client } }
    }

    /// Handles the process's answer to [`hello`](Self::hello).
    pub fn greeted(&mut self, writing: Writing, answer: Result<Welcome, Refusal>) -> Greeting {
        match answer {
            Ok(welcome) => {
                self.message_bytes = Some(session::message_bytes(welcome));
                if !self.has_session || self.session.resume(welcome) {
                    self.writing = Some(Arc::new(writing));
                    self.confirms = welcome.terms.is_some_and(|terms| terms.confirms);
                    self.note_acknowledged(if self.has_session { welcome.received } else { 0 });
                    self.queue_confirm();
                    return Greeting::Connected;
                }
            }
            // Only durable processes have sessions.
            Err(Refusal::Stranger) if self.has_session => self.end_session(),
            Err(Refusal::Resume) if self.has_session => self.session.restart(),
            Err(refusal) => return Greeting::Refused(refusal),
        }
        Greeting::Again
    }

    /// Continues without a session, with the requests that were never sent. The link must have no connection.
    pub fn end_session(&mut self) {
        self.session.restart();
        self.has_session = false;
    }

    /// Drops all requests, and abandons the session. The link must have no connection.
    pub fn clear(&mut self) {
        self.session = Session::new();
    }

    /// Drops the connection, if there is one.
    pub fn disconnect(&mut self) {
        if self.writing.take().is_some() && !self.has_session {
            self.session.outbox.restart();
            self.boundary = 0;
        }
    }

    /// Writes what fits, and ends the session and the connection.
    pub fn close(&mut self) {
        if self.has_session {
            self.session.close();
        }
        self.write();
        *self = Link::new();
    }

    /// Frees the spare memory of the queue.
    pub fn trim(&mut self) {
        self.session.outbox.trim();
    }

    /// Appends an encoded request.
    #[inline]
    pub fn put(&mut self, channel: u16, payload: &[u8]) {
        self.end += message::append_payload(self.session.outbox.end(), channel, payload) as u64;
    }

    /// Counts a received message. Fails if it acknowledges bytes that were never sent.
    #[inline]
    pub fn received(&mut self, message: &Message<'_>) -> Result<(), WireError> {
        if self.has_session {
            self.session.received(message)?;
        }
        if message.channel == frame::ACKNOWLEDGE {
            // The outbox has dropped the bytes that a session has acknowledged, or that were written without one.
            let offset = <[u8; 8]>::try_from(&*message.payload).ok().map(u64::from_le_bytes);
            let offset = offset.filter(|offset| *offset <= self.session.outbox.acknowledged());
            self.note_acknowledged(offset.ok_or(WireError::Control)?);
        }
        Ok(())
    }

    /// Queues an acknowledgement of the received messages if one is due. Returns whether it was.
    #[inline]
    pub fn acknowledge(&mut self) -> bool {
        self.has_session && self.session.acknowledge()
    }

    /// Writes what fits. Returns the connection if it is full: call this again when it is writable.
    pub fn write(&mut self) -> Option<Arc<Writing>> {
        while !self.session.outbox.unwritten().is_empty() {
            match self.writing.as_ref()?.try_write(self.session.outbox.unwritten()) {
                Ok(count) if self.has_session => self.session.outbox.wrote(count),
                Ok(count) => self.drop_whole_messages(count),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return self.writing.clone(),
                // The reading half notices the end of the connection as well.
                Err(_) => break,
            }
        }
        None
    }

    /// Counts `written` bytes, and drops the messages that they complete.
    fn drop_whole_messages(&mut self, written: usize) {
        let outbox = &mut self.session.outbox;
        let bytes = outbox.unwritten();
        let (mut whole, mut next) = (0, if written == bytes.len() { written } else { self.boundary });
        while next <= written {
            whole = next;
            let Ok(Some((_, length))) = message::peek(&bytes[next..]) else { break };
            next += length;
        }
        if whole > 0 {
            outbox.wrote(whole);
            outbox.forget_written();
        }
        if whole < written {
            outbox.wrote(written - whole);
        }
        self.boundary = next - written;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::transport::memory::Pipe;
    use suki_runtime_base::limits::FRAME_BYTES_MAX;

    const WELCOME: Welcome = Welcome { terms: None, received: 0 };

    fn refuse(link: &mut Link, refusal: Refusal) -> Greeting {
        link.greeted(Writing::Memory(Pipe::new(0)), Err(refusal))
    }

    /// Lets one connection take `capacity` bytes in each of `rounds`. Returns the channels of the messages that arrive whole.
    fn transfer(link: &mut Link, capacity: usize, rounds: usize) -> Vec<u16> {
        let (pipe, mut bytes) = (Pipe::new(capacity), Vec::new());
        assert_eq!(link.greeted(Writing::Memory(pipe.clone()), Ok(WELCOME)), Greeting::Connected);
        for _ in 0..rounds {
            link.write();
            bytes.extend(pipe.take(pipe.deliver(usize::MAX)));
        }
        let waiting = link.waiting_bytes();
        link.disconnect();
        assert_eq!(link.waiting_bytes(), waiting, "delivered requests leave the queue at once");
        let (mut channels, mut at) = (Vec::new(), 0);
        while let Some(message) = message::first(&bytes[at..]).expect("the frames are valid") {
            channels.push(message.channel);
            at += message.bytes;
        }
        channels
    }

    #[test]
    fn a_request_is_queued_until_it_is_written_or_its_connection_is_stuck() {
        let pipe = Pipe::new(150);
        let mut link = Link::new();
        assert_eq!(link.greeted(Writing::Memory(pipe.clone()), Ok(WELCOME)), Greeting::Connected);
        let [first, _, _, last] = [0; 4].map(|channel| {
            link.put(channel, &[7; 100]);
            link.end()
        });
        link.write();
        assert!(!link.is_queued(first, 0, 10));
        assert_eq!([0, 9, 10].map(|now_ns| link.is_queued(last, now_ns, 10)), [true, true, false]);
        pipe.take(pipe.deliver(usize::MAX));
        link.write();
        assert!(link.is_queued(last, 50, 10), "the connection moves again");
    }

    #[test]
    fn without_a_session_each_request_arrives_once_wherever_the_connection_breaks() {
        let short = (1..50).map(|capacity| (capacity, 9));
        for (capacity, length) in short.chain([(FRAME_BYTES_MAX * 2 / 3, FRAME_BYTES_MAX * 3 / 2)]) {
            for rounds in 0..6 {
                let mut link = Link::new();
                (0..).zip([length, 0, 3, length]).for_each(|(channel, length)| link.put(channel, &vec![7; length]));
                assert_eq!(refuse(&mut link, Refusal::Stranger), Greeting::Again);
                let arrived = [rounds, rounds, 100].map(|rounds| transfer(&mut link, capacity, rounds));
                assert_eq!(arrived.concat(), [0, 1, 2, 3], "{rounds} writes of {capacity} bytes");
                assert_eq!(link.waiting_bytes(), 0);
            }
        }
    }

    #[test]
    fn a_refused_session_keeps_only_the_requests_that_were_never_sent() {
        for refusal in [Refusal::Resume, Refusal::Stranger] {
            let mut link = Link::new();
            link.put(0, b"sent");
            assert_eq!([(); 2].map(|()| transfer(&mut link, 100, 1)), [[0], [0]]);
            link.put(1, b"queued");
            assert_eq!(refuse(&mut link, refusal), Greeting::Again);
            assert_eq!(transfer(&mut link, 100, 1), [1]);
        }
    }

    #[test]
    fn a_refusal_that_no_hello_avoids_is_reported() {
        let mut link = Link::new();
        assert_eq!(refuse(&mut link, Refusal::Full), Greeting::Refused(Refusal::Full));
        link.end_session();
        for refusal in [Refusal::Resume, Refusal::Stranger] {
            assert_eq!(refuse(&mut link, refusal), Greeting::Refused(refusal));
        }
    }
}
