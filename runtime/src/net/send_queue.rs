//! The send queue of a receiver, with its current connection.

use crate::counters::Counters;
use crate::session::Outbox;
use crate::transport::Writing;
use std::cell::Cell;
use std::io;
use std::rc::Rc;
use tokio::sync::Notify;
use tokio::task::AbortHandle;

/// The most slices of one write.
const SLICES_MAX: usize = 256;

/// The messages for one receiver, and the connection that they are written to.
#[derive(Debug, Default)]
pub(crate) struct SendQueue {
    pub outbox: Outbox,
    pub connection: Option<Rc<Connection>>,
    /// It is a client's, and keeps messages until they are acknowledged.
    pub has_session: bool,
    /// It will be written at the end of the turn.
    pub dirty: bool,
    /// Bytes were written, or a peer has acknowledged some, since the last maintenance round.
    pub moved: bool,
    /// Notified when everything is written.
    pub capacity_available: Rc<Notify>,
}

/// One connection, until it breaks.
#[derive(Debug)]
pub(crate) struct Connection {
    pub writing: Writing,
    /// Notified when not all bytes fit: a task then waits until the connection is writable.
    pub blocked: Notify,
    /// A write to a client has failed.
    pub is_broken: Cell<bool>,
    /// Ends the task that reads the connection.
    pub reader: AbortHandle,
}

impl Connection {
    /// A connection that is read by the task `reader`.
    pub fn new(writing: Writing, reader: AbortHandle) -> Self {
        Connection { writing, blocked: Notify::new(), is_broken: Cell::new(false), reader }
    }
}

/// The result of a flush.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Flushed {
    /// Everything was written.
    All,
    /// The rest waits until the connection is writable, or for a new connection.
    Some,
    /// The connection is broken.
    Broken,
}

impl SendQueue {
    /// Writes what fits.
    pub fn flush(&mut self, counters: &mut Counters) -> Flushed {
        let Some(connection) = &self.connection else { return Flushed::Some };
        loop {
            let (first, bytes) = (self.outbox.unwritten(), self.outbox.unwritten_bytes());
            if bytes == 0 {
                return Flushed::All;
            }
            let result = if first.len() == bytes {
                connection.writing.try_write(first)
            } else {
                let slices = self.outbox.unwritten_slices().take(SLICES_MAX).map(io::IoSlice::new);
                connection.writing.try_write_vectored(&Vec::from_iter(slices))
            };
            match result {
                Ok(count) => {
                    counters.writes += 1;
                    counters.written_bytes += count as u64;
                    self.outbox.wrote(count);
                    self.moved = true;
                }
                Err(error) => {
                    if error.kind() != io::ErrorKind::WouldBlock {
                        return Flushed::Broken;
                    }
                    connection.blocked.notify_one();
                    return Flushed::Some;
                }
            }
        }
    }

    /// Whether this is the current connection.
    pub fn uses(&self, connection: &Rc<Connection>) -> bool {
        self.connection.as_ref().is_some_and(|own| Rc::ptr_eq(own, connection))
    }

    /// Closes the connection.
    pub fn close(&mut self) {
        if let Some(connection) = self.connection.take() {
            connection.reader.abort();
        }
    }
}
