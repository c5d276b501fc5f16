//! The destination of encoded values.

use crate::disk::File;
use std::io::{self, Write};

/// The size at which the buffer is written to the file.
const BUFFER_BYTES: usize = 1 << 20;

/// A buffer, optionally in front of a file. With a file, encoding a large value needs little memory.
#[derive(Debug)]
pub struct Output {
    /// The bytes that are not in the file yet.
    pub buffer: Vec<u8>,
    /// Whether the next byte string is an encoded value. See [`RAW`](super::RAW).
    pub(super) is_raw: bool,
    file: Option<File>,
    file_bytes: u64,
    /// The size at which the buffer is written to the file. Without a file, reaching it is an error.
    buffer_max: usize,
    is_exceeded: bool,
    has_gaps: bool,
}

impl Default for Output {
    #[inline]
    fn default() -> Self {
        Output::bounded(usize::MAX)
    }
}

impl Output {
    /// Creates an output that writes to an empty `file`, or stays in memory.
    pub fn new(file: Option<File>) -> Output {
        let buffer_max = if file.is_some() { BUFFER_BYTES } else { usize::MAX };
        Output { file, ..Output::bounded(buffer_max) }
    }

    /// Creates an output in memory that stops the encoder soon after `buffer_max` bytes.
    #[inline]
    pub fn bounded(buffer_max: usize) -> Output {
        Output {
            buffer: Vec::new(),
            is_raw: false,
            file: None,
            file_bytes: 0,
            buffer_max,
            is_exceeded: false,
            has_gaps: false,
        }
    }

    /// Returns whether the value has reached the size of a [bounded](Self::bounded) output.
    pub fn is_exceeded(&self) -> bool {
        self.is_exceeded || self.buffer.len() >= self.buffer_max
    }

    /// Returns whether a [bounded](Self::bounded) output lacks an element of a collection, because its serialization has failed.
    pub fn has_gaps(&self) -> bool {
        self.has_gaps
    }

    /// Handles the error of an element. A bounded output continues, so that its size does not depend on the order of a hash table.
    #[cold]
    pub(super) fn skip<E>(&mut self, error: E) -> Result<(), E> {
        if self.file.is_some() || self.buffer_max == usize::MAX || self.is_exceeded() {
            return Err(error);
        }
        // The byte bounds the number of such elements.
        self.buffer.push(0);
        self.has_gaps = true;
        Ok(())
    }

    /// Returns the number of bytes so far.
    pub fn position(&self) -> u64 {
        self.file_bytes + self.buffer.len() as u64
    }

    /// Returns the index in the buffer of the byte at `position`, unless that is in the file.
    pub fn index(&self, position: u64) -> Option<usize> {
        position.checked_sub(self.file_bytes).map(|index| index as usize)
    }

    /// Overwrites a placeholder, which was appended in one piece at `position`.
    pub fn patch(&mut self, position: u64, bytes: &[u8]) -> io::Result<()> {
        match self.index(position) {
            Some(index) => self.buffer[index..index + bytes.len()].copy_from_slice(bytes),
            None => self.file.iter().try_for_each(|file| file.write_all_at(bytes, position))?,
        }
        Ok(())
    }

    /// Appends `bytes`. If they exceed the buffer, they go directly to the file.
    #[inline]
    pub fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        if bytes.len() < self.buffer_max {
            self.buffer.extend_from_slice(bytes);
            return Ok(());
        }
        self.flush()?;
        self.file_bytes += bytes.len() as u64;
        self.file.iter_mut().try_for_each(|file| file.write_all(bytes))
    }

    /// Writes the buffer to the file if it is full.
    #[inline]
    pub fn spill(&mut self) -> io::Result<()> {
        if self.buffer.len() < self.buffer_max { Ok(()) } else { self.flush() }
    }

    fn flush(&mut self) -> io::Result<()> {
        let Some(file) = &mut self.file else {
            self.is_exceeded = true;
            return Err(io::ErrorKind::FileTooLarge.into());
        };
        file.write_all(&self.buffer)?;
        self.file_bytes += self.buffer.len() as u64;
        self.buffer.clear();
        Ok(())
    }

    /// Writes the rest of the buffer, and returns the file.
    pub fn into_file(mut self) -> io::Result<Option<File>> {
        if self.file.is_some() { self.flush().map(|()| self.file) } else { Ok(None) }
    }
}
