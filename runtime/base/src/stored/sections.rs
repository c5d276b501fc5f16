//! The file of a snapshot: a magic number, sections, and a checksum of everything before it.
//!
//! A section is the `u32` length of its title, the title, and blocks of entries: a `u64` length, a `u32` count, the entries. A
//! block of length 0 ends it, and a title of length 0 the file. Titles and entries are MessagePack; integers are little-endian.

use crate::block_file::BlockError;
use crate::disk::File;
use crate::msgpack::{self, Input, Output};
use crate::stored::{KeepError, SectionHeader};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::io::{self, BufReader, Read, Seek, SeekFrom, Write};
use std::path::Path;
use twox_hash::XxHash3_64;

/// "suki", and the version of the file format.
pub const MAGIC: [u8; 8] = *b"sukista2";
/// The checksum is computed piece by piece.
const PIECE_BYTES: usize = 1 << 20;
const SUM_BYTES: usize = size_of::<u64>();
/// Length at which a block ends.
const BLOCK_BYTES: u64 = 64 << 10;
/// The size of the length and the count that precede the entries of a block.
const BLOCK_HEAD_BYTES: usize = 12;

/// Writes a file with a checksum. It needs little memory, also for a large entry.
#[derive(Debug)]
pub struct Writer {
    output: Output,
    /// The title of a section that is no stream's, until it has an entry.
    title: Vec<u8>,
    /// The position of the open block, and its number of entries; 0 if no block is open.
    block: u64,
    count: u32,
}

impl Writer {
    /// Creates the file at `path`, or truncates it.
    pub fn new(path: &Path) -> io::Result<Writer> {
        Ok(Writer::to(Some(File::create(path)?)))
    }

    /// One that writes to memory, and ends with [`Writer::into_bytes`].
    pub fn in_memory() -> Writer {
        Writer::to(None)
    }

    fn to(file: Option<File>) -> Writer {
        let mut output = Output::new(file);
        output.buffer.extend(MAGIC);
        Writer { output, title: Vec::new(), block: 0, count: 0 }
    }

    /// Begins a section. One that is no stream's is left out if it stays empty.
    pub fn begin(&mut self, title: &SectionHeader) -> Result<(), KeepError> {
        let mut bytes = Vec::new();
        msgpack::encode(title, &mut bytes).map_err(unwritten)?;
        self.title = [&(bytes.len() as u32).to_le_bytes(), &bytes[..]].concat();
        if title.is_stream() {
            self.output.buffer.append(&mut self.title);
        }
        Ok(())
    }

    /// Adds an entry to the section.
    pub fn entry<T: Serialize + ?Sized>(&mut self, entry: &T) -> Result<(), KeepError> {
        if self.count == 0 {
            self.output.buffer.append(&mut self.title);
            self.block = self.output.position();
            self.output.buffer.extend([0; BLOCK_HEAD_BYTES]);
        }
        msgpack::encode_to(entry, &mut self.output).map_err(unwritten)?;
        self.count += 1;
        if self.block_bytes() < BLOCK_BYTES { Ok(()) } else { self.end_block().map_err(unwritten) }
    }

    fn block_bytes(&self) -> u64 {
        self.output.position() - self.block - BLOCK_HEAD_BYTES as u64
    }

    fn end_block(&mut self) -> io::Result<()> {
        let head = [&self.block_bytes().to_le_bytes()[..], &self.count.to_le_bytes()].concat();
        self.count = 0;
        self.output.patch(self.block, &head)?;
        self.output.spill()
    }

    /// Ends a section.
    pub fn end(&mut self) -> Result<(), KeepError> {
        if self.count > 0 {
            self.end_block().map_err(unwritten)?;
        } else if !self.title.is_empty() {
            self.title.clear();
            return Ok(());
        }
        self.output.buffer.extend(0_u64.to_le_bytes());
        Ok(())
    }

    /// A section with one value.
    pub fn value<T: Serialize>(&mut self, name: &str, value: &T) -> Result<(), KeepError> {
        self.begin(&SectionHeader::plain(name))?;
        self.entry(value)?;
        self.end()
    }

    /// Copies the section at `position` of another file, without decoding its entries.
    pub fn copy(&mut self, from: &mut Saved, position: usize) -> Result<(), BlockError> {
        self.begin(&from.sections[position].title)?;
        self.output.buffer.append(&mut self.title);
        from.file.seek(SeekFrom::Start(from.sections[position].at))?;
        while let Some((length, count)) = from.block()? {
            self.output.buffer.extend(length.to_le_bytes().into_iter().chain(count.to_le_bytes()));
            for start in (0..length).step_by(PIECE_BYTES) {
                let mut piece = vec![0; (length - start).min(PIECE_BYTES as u64) as usize];
                from.file.read_exact(&mut piece)?;
                self.output.append(&piece)?;
                self.output.spill()?;
            }
        }
        Ok(self.end()?)
    }

    /// Writes the end and the checksum. Returns the file, which is not synced yet.
    pub fn finish(mut self) -> io::Result<File> {
        self.output.buffer.extend(0_u32.to_le_bytes());
        let length = self.output.position();
        let mut file = self.output.into_file()?.ok_or(io::ErrorKind::Unsupported)?;
        // Lengths are filled in after their contents, so the checksum needs a pass of its own.
        let sum = checksum(&mut file, length)?;
        file.write_all(&sum)?;
        Ok(file)
    }

    /// Returns the bytes that were written to memory, without a checksum.
    pub fn into_bytes(mut self) -> Vec<u8> {
        self.output.buffer.extend(0_u32.to_le_bytes());
        self.output.buffer
    }
}

fn unwritten(error: impl ToString) -> KeepError {
    KeepError::new(error.to_string())
}

/// Reads the first `length` bytes of a file, and returns their checksum.
pub fn checksum(file: &mut File, length: u64) -> io::Result<[u8; SUM_BYTES]> {
    let (mut rest, mut sum, mut piece) = (length, 0, vec![0; PIECE_BYTES]);
    file.rewind()?;
    while rest > 0 {
        piece.truncate(rest.min(PIECE_BYTES as u64) as usize);
        file.read_exact(&mut piece)?;
        sum = XxHash3_64::oneshot_with_seed(sum, &piece);
        rest -= piece.len() as u64;
    }
    Ok(sum.to_le_bytes())
}

/// Checks the sum of a file; returns the length of what is before it.
pub fn check(file: &mut File) -> Result<u64, BlockError> {
    let length = file.length()?.checked_sub(SUM_BYTES as u64).ok_or(BlockError::Damaged)?;
    let (sum, mut expected) = (checksum(file, length)?, [0; SUM_BYTES]);
    file.read_exact(&mut expected)?;
    file.rewind()?;
    if expected == sum { Ok(length) } else { Err(BlockError::Damaged) }
}

/// A file, or its bytes in memory.
pub trait Source: Read + Seek + std::fmt::Debug {}

impl<T: Read + Seek + std::fmt::Debug> Source for T {}

/// A file whose checksum is right.
#[derive(Debug)]
pub struct Saved {
    file: BufReader<Box<dyn Source>>,
    /// The sections, in the order of the file.
    pub sections: Vec<Section>,
}

/// A section, and where its first block is.
#[derive(Debug)]
pub struct Section {
    /// The header that identifies the section.
    pub title: SectionHeader,
    at: u64,
    /// The number of its entries.
    pub entries: u64,
}

impl Saved {
    /// Finds the sections of a file that [`check`] has accepted.
    pub fn of(file: impl Source + 'static) -> Result<Saved, BlockError> {
        let mut saved = Saved { file: BufReader::new(Box::new(file)), sections: Vec::new() };
        let mut at = saved.file.seek(SeekFrom::Start(MAGIC.len() as u64))?;
        loop {
            let length = u32::from_le_bytes(saved.array()?);
            if length == 0 {
                return Ok(saved);
            }
            let mut title = vec![0; length as usize];
            saved.file.read_exact(&mut title)?;
            let title = msgpack::decode(&mut Input::new(&mut &title[..]))
                .map_err(|error| BlockError::Refused(error.to_string()))?;
            at += 4 + u64::from(length);
            let (begin, mut entries) = (at, 0);
            while let Some((bytes, count)) = saved.block()? {
                saved.file.seek_relative(bytes as i64)?;
                entries += u64::from(count);
                at += BLOCK_HEAD_BYTES as u64 + bytes;
            }
            at += 8;
            saved.sections.push(Section { title, at: begin, entries });
        }
    }

    fn array<const N: usize>(&mut self) -> io::Result<[u8; N]> {
        let mut bytes = [0; N];
        self.file.read_exact(&mut bytes)?;
        Ok(bytes)
    }

    /// The length of the next block, and how many entries it has.
    fn block(&mut self) -> io::Result<Option<(u64, u32)>> {
        match u64::from_le_bytes(self.array()?) {
            0 => Ok(None),
            length => Ok(Some((length, u32::from_le_bytes(self.array()?)))),
        }
    }

    /// The position of a section.
    pub fn find(&self, is_it: impl Fn(&SectionHeader) -> bool) -> Option<usize> {
        self.sections.iter().position(|section| is_it(&section.title))
    }

    /// Passes all entries of the section at `position` to `add`, which takes each from the input.
    pub fn each(
        &mut self,
        position: usize,
        add: &mut dyn FnMut(&mut Input<'_>) -> Result<(), msgpack::Error>,
    ) -> Result<(), KeepError> {
        let mut read = || {
            self.file.seek(SeekFrom::Start(self.sections[position].at))?;
            while let Some((length, count)) = self.block()? {
                let mut block = self.file.by_ref().take(length);
                let mut input = Input::new(&mut block);
                (0..count).try_for_each(|_| add(&mut input)).map_err(io::Error::other)?;
                let unread = block.limit();
                self.file.seek_relative(unread as i64)?;
            }
            io::Result::Ok(())
        };
        read().map_err(unwritten)
    }

    /// The value of the section called `name`.
    pub fn value<T: DeserializeOwned>(&mut self, name: &str) -> Result<T, KeepError> {
        let mut value = None;
        if let Some(position) = self.find(|title| !title.is_stream() && title.name == name) {
            self.each(position, &mut |input| {
                value = Some(msgpack::decode(input)?);
                Ok(())
            })?;
        }
        value.ok_or_else(|| KeepError::new(format!("it has no section `{name}`")))
    }
}
