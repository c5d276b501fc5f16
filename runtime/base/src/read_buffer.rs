//! The read buffer of a connection. It holds received bytes until a whole frame or message can be handled.

use crate::limits::{CLIENT_BUFFERS_BYTES_MAX, FRAME_BYTES_MAX, READ_BYTES_MAX, READ_BYTES_MIN};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use tokio::io::{AsyncRead, AsyncReadExt};

/// A read buffer.
pub struct ReadBuffer {
    /// The first `end` bytes are filled.
    space: Vec<u8>,
    end: usize,
    /// Size of the last read.
    fresh: usize,
    /// The total size of the buffers that share a limit.
    shared: Option<Arc<AtomicUsize>>,
}

impl ReadBuffer {
    /// An empty buffer. Those with a shared count have [`CLIENT_BUFFERS_BYTES_MAX`] together.
    pub fn new(shared: Option<Arc<AtomicUsize>>) -> Self {
        ReadBuffer { space: vec![0; READ_BYTES_MIN], end: 0, fresh: 0, shared }
    }

    /// The bytes that were read and not consumed.
    #[inline]
    pub fn bytes(&self) -> &[u8] {
        &self.space[..self.end]
    }

    /// Size of the last read.
    pub fn fresh_bytes(&self) -> u64 {
        self.fresh as u64
    }

    /// Reads once, at most so many bytes; returns 0 at the end of the connection. The buffer grows when it is full, so its
    /// size follows the received bytes. Cancelling the read loses nothing.
    ///
    /// # Errors
    /// `OutOfMemory` if the shared limit is exceeded, else the error of the system.
    pub async fn fill(&mut self, reading: &mut (impl AsyncRead + Unpin), bytes_max: usize) -> io::Result<usize> {
        if self.end == self.space.len() || (self.fresh == self.space.len() && self.fresh < READ_BYTES_MAX) {
            self.resize(self.space.len() + self.space.len().min(FRAME_BYTES_MAX))?;
        }
        let end = self.space.len().min(self.end + bytes_max);
        self.fresh = reading.read(&mut self.space[self.end..end]).await?;
        self.end += self.fresh;
        Ok(self.fresh)
    }

    /// Removes the first `count` bytes.
    #[inline]
    pub fn consume(&mut self, count: usize) {
        if count == 0 {
            return;
        }
        self.space.copy_within(count..self.end, 0);
        self.end -= count;
        if self.space.len() > READ_BYTES_MAX && self.end <= READ_BYTES_MAX {
            self.shrink();
        }
    }

    #[cold]
    fn shrink(&mut self) {
        if let Some(shared) = &self.shared {
            shared.fetch_sub(self.space.len() - READ_BYTES_MAX, Relaxed);
        }
        self.space.truncate(READ_BYTES_MAX);
        self.space.shrink_to_fit();
        self.fresh = 0;
    }

    fn resize(&mut self, bytes: usize) -> io::Result<()> {
        if let Some(shared) = &self.shared {
            let all_bytes = shared.load(Relaxed) + bytes - self.space.len();
            if all_bytes > CLIENT_BUFFERS_BYTES_MAX {
                return Err(io::ErrorKind::OutOfMemory.into());
            }
            shared.store(all_bytes, Relaxed);
        }
        self.space.resize(bytes, 0);
        Ok(())
    }
}

impl Drop for ReadBuffer {
    fn drop(&mut self) {
        if let Some(shared) = &self.shared {
            shared.fetch_sub(self.space.len() - READ_BYTES_MIN, Relaxed);
        }
    }
}
