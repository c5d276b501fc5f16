//! Cuts a text into blocks of whole rows, which partitions parse independently. See [`suki_runtime::staged::blocks`].
//!
//! The position of such a source is the number of its blocks, and their checksum.

use crate::position::Checksum;
use crate::text::{Bytes, Text};
use crate::{ROW_BYTES_MAX, fail};
use memchr::{memchr, memchr_iter, memchr2};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::io::Read;
use suki_runtime::answers;
use suki_runtime::staged::blocks::{self, BlockSize, append_trailer, split_trailer};

/// The bytes that are read beyond the least size of a block, to find the end of its last row.
const LOOKAHEAD_BYTES: usize = 1 << 10;

/// The place of a block in its file. The default describes a whole file.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Extent {
    pub lines_before: u64,
    /// Whether another block follows.
    pub is_continued: bool,
}

/// The information that a parser needs from the text before its block.
pub trait Context<T>: Clone + Serialize + DeserializeOwned {
    /// Moves past a block.
    fn skip(&mut self, _path: &str, _text: &[u8], _extent: Extent) {}
}

impl<T> Context<T> for () {}

/// A file that is being cut.
pub struct Cutter<C> {
    text: Text<Bytes>,
    /// Bytes that have been read, from the start of a row on.
    buffer: Vec<u8>,
    /// The separator of a table, in which quoted cells may have line breaks.
    separator: Option<u8>,
    context: C,
    offset: u64,
    lines: u64,
    checksum: Checksum,
}

/// Implements the `read` of a connector, if its file is split. Returns `None` otherwise.
pub fn read<T, C: Context<T>>(
    path: &str,
    (taken, checksum, cutter): (&mut u64, &mut Option<u64>, &mut Option<Box<Cutter<C>>>),
    open: impl FnOnce() -> Cutter<C>,
    parse: impl FnOnce(Vec<u8>, Extent, C) -> Vec<T>,
) -> Option<Vec<T>> {
    let cut = |size: BlockSize| {
        let block = answers::io(|| {
            let resume = || Box::new(open().resumed::<T>(path, size, *taken, *checksum));
            cutter.get_or_insert_with(resume).next_block::<T>(path, size)
        });
        if let Some((_, (sum, ..))) = split_trailer::<(u64, Extent, C)>(&block) {
            (*taken, *checksum) = (*taken + 1, Some(sum));
        }
        block
    };
    blocks::serve(cut, |mut block| {
        let parts = split_trailer::<(u64, Extent, C)>(&block).map(|(text, trailer)| (text.len(), trailer));
        let (length, (_, extent, context)) = parts.unwrap_or_else(|| fail(&format!("a block of {path} is damaged")));
        block.truncate(length);
        parse(block, extent, context)
    })
}

impl Cutter<()> {
    /// Opens a file in which each LF ends a row.
    pub fn of_lines(path: &str) -> Self {
        Cutter::new(Vec::new(), Text::open(path, false), None, ())
    }
}

impl<C> Cutter<C> {
    /// Creates a cutter for the bytes in `buffer`, followed by `text`.
    pub fn new(buffer: Vec<u8>, text: Text<Bytes>, separator: Option<u8>, context: C) -> Self {
        Cutter { text, buffer, separator, context, offset: 0, lines: 0, checksum: Checksum::default() }
    }

    /// Skips the blocks that were cut before a restart, and fails if they have changed.
    fn resumed<T>(mut self, path: &str, size: BlockSize, taken: u64, checksum: Option<u64>) -> Self
    where
        C: Context<T>,
    {
        (0..taken).for_each(|_| drop(self.next_block::<T>(path, size)));
        if checksum.is_some_and(|sum| sum != self.checksum.0) {
            fail(&format!(
                "{path} has changed in the part that was read before this start. Restore it, or start again with another --data"
            ));
        }
        self
    }

    /// Returns the next block with its trailer, or nothing at the end of the file.
    fn next_block<T>(&mut self, path: &str, size: BlockSize) -> Vec<u8>
    where
        C: Context<T>,
    {
        let end = self.fill(size(self.offset)).unwrap_or_else(|why| {
            fail(&format!("{path}, from line {} on: {why}", self.lines + 1));
        });
        let rest = self.buffer.split_off(end);
        let mut text = std::mem::replace(&mut self.buffer, rest);
        if text.is_empty() {
            return text;
        }
        let extent = Extent { lines_before: self.lines, is_continued: !self.buffer.is_empty() };
        let context = self.context.clone();
        self.context.skip(path, &text, extent);
        self.checksum.add_words(&text);
        let lone_returns = |_| memchr_iter(b'\r', &text).filter(|at| text.get(at + 1) != Some(&b'\n')).count();
        self.lines += (memchr_iter(b'\n', &text).count() + self.separator.map_or(0, lone_returns)) as u64;
        self.offset += end as u64;
        append_trailer(&mut text, &(self.checksum.0, extent, context));
        text
    }

    /// Reads until the buffer has a block of at least `size` bytes and a byte behind it, or the rest of the file. Returns its length.
    fn fill(&mut self, size: usize) -> Result<usize, String> {
        let mut lookahead = LOOKAHEAD_BYTES;
        loop {
            let missing = (size + lookahead).saturating_sub(self.buffer.len());
            self.buffer.reserve(missing);
            let read = self.text.by_ref().take(missing as u64).read_to_end(&mut self.buffer);
            let is_at_end = read.map_err(|error| error.to_string())? < missing;
            match row_end(&self.buffer, size, self.separator) {
                Some(end) if end < self.buffer.len() => return Ok(end),
                _ if is_at_end => return Ok(self.buffer.len()),
                _ if lookahead > ROW_BYTES_MAX => {
                    let mib = ROW_BYTES_MAX >> 20;
                    return Err(format!(
                        "a row is longer than {mib} MiB. Look for a missing line break or closing quote"
                    ));
                }
                _ => lookahead *= 2,
            }
        }
    }
}

/// Returns the length of the fewest whole rows that have at least `size` bytes. It follows the quoting rules of `table/spaces.rs`.
fn row_end(text: &[u8], size: usize, separator: Option<u8>) -> Option<usize> {
    let Some(separator) = separator else { return Some(size + memchr(b'\n', text.get(size - 1..)?)?) };
    let line_end = |from: usize| Some(from + memchr2(b'\n', b'\r', text.get(from..)?)?);
    let (mut at, mut end) = (0, line_end(size - 1)?);
    while let Some(quote) = memchr(b'"', &text[at..end]).map(|distance| at + distance) {
        let before = text[..quote].iter().rfind(|byte| **byte != b' ' || separator == b' ');
        at = quote + 1;
        // A quote within a word is text, and so is a doubled one in a quoted cell.
        let mut is_quoted = before.is_none_or(|byte| [separator, b'\n', b'\r'].contains(byte));
        while is_quoted {
            at += memchr(b'"', &text[at..])? + 1;
            is_quoted = *text.get(at)? == b'"';
            at += usize::from(is_quoted);
        }
        if at > end {
            end = line_end(at)?;
        }
    }
    Some(end + 1 + usize::from(text[end..].starts_with(b"\r\n")))
}
