//! Detects an input file that is truncated or overwritten while it is read.

use flate2::{Crc, CrcReader};
use std::fs::{File, Metadata};
use std::io::{self, Read, Seek};

/// The cause and the fix in the error for such a file.
pub const CHANGED: &str = "it has changed while it was read, so the results may be wrong. Replace an input only by renaming \
                           another file, and run again";

/// A file whose last read fails unless it still has all bytes that it had, or that were read. It may grow.
pub struct InputFile {
    file: File,
    /// The metadata when it was opened or last verified.
    known: Metadata,
    length_read: u64,
    checksum: Crc,
}

impl InputFile {
    pub fn new(file: File) -> io::Result<Self> {
        Ok(InputFile { known: file.metadata()?, file, length_read: 0, checksum: Crc::new() })
    }

    /// Returns whether a regular file has been written since it was opened or last verified.
    pub fn is_modified(&self) -> io::Result<bool> {
        let now = self.file.metadata()?;
        Ok(now.is_file() && (now.len(), now.modified()?) != (self.known.len(), self.known.modified()?))
    }

    /// Reads the file again up to the current position, and compares it.
    fn verify(&mut self) -> io::Result<()> {
        let now = self.file.metadata()?;
        self.file.rewind()?;
        let mut again = CrcReader::new((&self.file).take(self.length_read));
        let length = io::copy(&mut again, &mut io::sink())?;
        if length < self.length_read.max(self.known.len()) || again.crc().sum() != self.checksum.sum() {
            return Err(io::Error::other(CHANGED));
        }
        self.known = now;
        Ok(())
    }
}

impl Read for InputFile {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        let count = self.file.read(out)?;
        self.checksum.update(&out[..count]);
        self.length_read += count as u64;
        if count == 0 && !out.is_empty() && self.is_modified()? {
            self.verify()?;
        }
        Ok(count)
    }
}
