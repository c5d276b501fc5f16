//! The destination of encoded values.

use crate::disk::File;
use std::io::{self, Write};

/// The size at which the buffer is written to the file.
const BUFFER_BYTES: usize = 1 << 20;

/// A buffer, optionally in front of a file. With a file, encoding a large value needs little memory.
#[derive(Debug, Default)]
pub struct Output {
    /// The bytes that are not in the file yet.
    pub buffer: Vec<u8>,
    file: Option<File>,
    file_bytes: u64,
}

impl Output {
    /// Creates an output that writes to an empty `file`, or stays in memory.
    pub fn new(file: Option<File>) -> Output {
        Output { file, ..Output::default() }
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
        if bytes.len() < BUFFER_BYTES || self.file.is_none() {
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
        if self.buffer.len() < BUFFER_BYTES { Ok(()) } else { self.flush() }
    }

    fn flush(&mut self) -> io::Result<()> {
        let Some(file) = &mut self.file else { return Ok(()) };
        file.write_all(&self.buffer)?;
        self.file_bytes += self.buffer.len() as u64;
        self.buffer.clear();
        Ok(())
    }

    /// Writes the rest of the buffer, and returns the file.
    pub fn into_file(mut self) -> io::Result<Option<File>> {
        self.flush().map(|()| self.file)
    }
}
