//! Snapshots in their first form, which only the program that has written them can read: all parts one after the other, in
//! bincode, without names.

use crate::block_file::BlockError;
use crate::disk::File;
use crate::stored::KeepError;
use crate::stored::sections::check;
use serde::de::DeserializeOwned;
use std::io::{self, BufReader, Read};

/// "suki", and the version of the file format.
pub const MAGIC: [u8; 8] = *b"sukista1";

/// Reads a file whose checksum is right.
#[derive(Debug)]
pub struct FirstReader(BufReader<io::Take<File>>);

impl FirstReader {
    /// Begins after the magic number.
    pub fn of(mut file: File) -> Result<FirstReader, BlockError> {
        let length = check(&mut file)?;
        let mut reader = BufReader::new(file.take(length));
        reader.read_exact(&mut [0; MAGIC.len()])?;
        Ok(FirstReader(reader))
    }

    /// The next part.
    pub fn part<T: DeserializeOwned>(&mut self, name: &str) -> Result<T, KeepError> {
        bincode::deserialize_from(&mut self.0).map_err(|error| KeepError::new(format!("`{name}`: {error}")))
    }

    /// Whether all of it was read.
    pub fn is_at_end(&mut self) -> io::Result<bool> {
        Ok(self.0.read(&mut [0])? == 0)
    }
}
