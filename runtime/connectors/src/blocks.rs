//! Cuts a text into blocks of whole rows, which partitions parse independently. See [`suki_runtime::staged::blocks`].
//!
//! The position of such a source is a [`Prefix`] of its text, whereas one reader counts rows. After a change of plan, the first read
//! converts one into the other.

use crate::directory::{Files, files};
use crate::position::{Checksum, Position, RowReader, refuse_changed_input, verify};
use crate::text::{Bytes, Text};
use crate::{ROW_BYTES_MAX, fail};
use memchr::{memchr, memchr_iter, memchr2};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize};
use std::io::Read;
use suki_runtime::answers;
use suki_runtime::staged::blocks::{self, BlockSize, append_trailer, split_trailer};

/// The bytes that are read beyond the least size of a block, to find the end of its last row.
const LOOKAHEAD_BYTES: usize = 1 << 10;
/// The size of the blocks in which a prefix is read again.
const REREAD_BYTES: u64 = 64 << 10;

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

    /// Returns the header of a table, which is not part of the encoding of this type.
    fn header(&mut self) -> Option<&mut Vec<String>> {
        None
    }
}

impl<T> Context<T> for () {}

/// The text that has been cut. It does not depend on the sizes of the blocks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Prefix {
    bytes: u64,
    /// The checksum of its words of eight bytes.
    checksum: u64,
    /// The bytes after the last whole word.
    tail: u64,
}

impl Prefix {
    fn extend(&mut self, text: &[u8]) {
        let (head, aligned) = text.split_at(text.len().min((self.bytes.wrapping_neg() % 8) as usize));
        let (words, tail) = aligned.as_chunks::<8>();
        head.iter().for_each(|byte| self.push(*byte));
        self.checksum = Checksum(self.checksum).with_words(words).0;
        self.bytes += 8 * words.len() as u64;
        tail.iter().for_each(|byte| self.push(*byte));
    }

    fn push(&mut self, byte: u8) {
        (self.tail, self.bytes) = (self.tail << 8 | u64::from(byte), self.bytes + 1);
        if self.bytes.is_multiple_of(8) {
            self.checksum = Checksum(self.checksum).with_words(&[std::mem::take(&mut self.tail).to_be_bytes()]).0;
        }
    }
}

/// The description that follows the text of a block.
#[derive(Clone, Serialize, Deserialize)]
struct Trailer<C> {
    /// The file that contains the block.
    path: String,
    /// The text up to the end of the block.
    prefix: Prefix,
    extent: Extent,
    context: C,
    /// The number of its rows that an earlier plan has read.
    rows_taken: u64,
    /// See [`Context::header`]. A block in a snapshot may end before this field.
    #[serde(deserialize_with = "or_empty")]
    header: Vec<String>,
}

fn or_empty<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<String>, D::Error> {
    Ok(Vec::deserialize(from).unwrap_or_default())
}

type Block<C> = (Vec<u8>, Trailer<C>);

/// A function that opens one file of a source, given the context of the previous one.
type Open<'a, C> = &'a dyn Fn(&str, Option<&C>) -> FileCutter<C>;

/// The files of a source that is being cut. No block spans two of them.
pub struct Cutter<C> {
    current: Option<FileCutter<C>>,
    files: Files,
    prefix: Prefix,
}

/// A file that is being cut.
pub struct FileCutter<C> {
    path: String,
    text: Text<Bytes>,
    /// Bytes that have been read, from the start of a row on.
    buffer: Vec<u8>,
    /// The separator of a table, in which quoted cells may have line breaks.
    separator: Option<u8>,
    context: C,
    lines: u64,
}

/// The fields of a connector with its position. A `prefix` takes precedence over the rows that were `taken`.
pub struct Source<'a, C> {
    pub path: &'a str,
    pub taken: &'a mut u64,
    pub checksum: &'a mut Option<u64>,
    pub prefix: &'a mut Option<Prefix>,
    pub cutter: &'a mut Option<Box<Cutter<C>>>,
}

/// Implements the `read` of a connector, if its file is split. Otherwise returns `None`, and leaves a position that counts rows.
pub fn read<T, C: Context<T>, R: RowReader<T>>(
    Source { path, taken, checksum, prefix, cutter }: Source<'_, C>,
    open: Open<'_, C>,
    reader: impl Fn(&str, Vec<u8>, Extent, C) -> R,
) -> Option<Vec<T>> {
    if answers::is_verifying() {
        let prefix = (*prefix)?;
        verify(path, || {
            let mut cutter = Cutter::new(path);
            cutter.skip_prefix::<T>(path, open, prefix, drop);
            cutter.next_block::<T>(open, 1).is_none()
        });
        return Some(Vec::new());
    }
    let rows_of = |(text, mut trailer): Block<C>| {
        if let Some(header) = trailer.context.header() {
            *header = trailer.header;
        }
        reader(&trailer.path, text, trailer.extent, trailer.context)
    };
    let cut = |size: BlockSize| {
        let block = answers::io(|| {
            let (is_open, cutter) = (cutter.is_some(), cutter.get_or_insert_with(|| Box::new(Cutter::new(path))));
            if let Some(prefix) = prefix.filter(|_| !is_open) {
                cutter.skip_prefix::<T>(path, open, prefix, drop);
            }
            let block = match prefix.is_none() && *taken > 0 {
                true => cutter.skip_rows(path, open, Position { taken: *taken, checksum: *checksum }, size, rows_of),
                false => cutter.next_block::<T>(open, size(cutter.prefix.bytes)),
            };
            block.map_or_else(Vec::new, |(text, trailer)| joined(text, &trailer))
        });
        *prefix = split_trailer::<Trailer<C>>(&block).map(|(_, trailer)| trailer.prefix).or(*prefix);
        block
    };
    let served = blocks::serve(cut, |block| {
        let (text, trailer) = separated::<Trailer<C>>(path, block);
        let (rows_taken, mut rows) = (trailer.rows_taken, rows_of((text, trailer)));
        (0..rows_taken).for_each(|_| _ = rows.advance());
        std::iter::from_fn(|| rows.advance().then(|| rows.element())).collect()
    });
    if let Some(prefix) = prefix.take_if(|_| served.is_none()) {
        let logged = answers::io(|| {
            let (mut count, mut sum) = (0_u64, Checksum::default());
            Cutter::new(path).skip_prefix::<T>(path, open, prefix, |block| {
                let mut rows = rows_of(block);
                count += std::iter::from_fn(|| rows.advance_into(&mut sum)).count() as u64;
            });
            joined(Vec::new(), &(count, (count > 0).then_some(sum.0)))
        });
        (*taken, *checksum) = separated(path, logged).1;
    }
    served
}

fn joined(mut text: Vec<u8>, trailer: &impl Serialize) -> Vec<u8> {
    append_trailer(&mut text, trailer);
    text
}

fn separated<T: DeserializeOwned>(path: &str, mut block: Vec<u8>) -> (Vec<u8>, T) {
    let (text, trailer) = split_trailer(&block).unwrap_or_else(|| fail(&format!("a block of {path} is damaged")));
    block.truncate(text.len());
    (block, trailer)
}

impl FileCutter<()> {
    /// Opens a file in which each LF ends a row.
    pub fn of_lines(path: &str, _previous: Option<&()>) -> Self {
        FileCutter::new(path, Vec::new(), Text::open(path, false), None, ())
    }
}

impl<C> Cutter<C> {
    fn new(path: &str) -> Self {
        Cutter { current: None, files: files(path), prefix: Prefix::default() }
    }

    /// Passes the text that was cut before a restart to `visit`, and fails if it has changed.
    fn skip_prefix<T>(&mut self, path: &str, open: Open<'_, C>, prefix: Prefix, mut visit: impl FnMut(Block<C>))
    where
        C: Context<T>,
    {
        while self.prefix.bytes < prefix.bytes
            && let Some(block) = self.next_block::<T>(open, REREAD_BYTES.min(prefix.bytes - self.prefix.bytes) as usize)
        {
            visit(block);
        }
        if self.prefix != prefix {
            if answers::is_verifying() {
                refuse_changed_input(path);
            }
            fail(&format!(
                "{path} has changed in the part that was read before this start. Restore it, or start again with another --data"
            ));
        }
    }

    /// Skips the rows that one reader has taken, and returns the block with the last of them.
    fn skip_rows<T, R: RowReader<T>>(
        &mut self,
        path: &str,
        open: Open<'_, C>,
        position: Position,
        size: BlockSize,
        rows_of: impl Fn(Block<C>) -> R,
    ) -> Option<Block<C>>
    where
        C: Context<T>,
    {
        let (mut current, mut sum) = (None::<(R, Block<C>)>, Checksum::default());
        position.seek(path, || {
            loop {
                if let Some((rows, (_, trailer))) = &mut current
                    && rows.advance_into(&mut sum).is_some()
                {
                    trailer.rows_taken += 1;
                    return Some(sum);
                }
                let block = self.next_block::<T>(open, size(self.prefix.bytes))?;
                current = Some((rows_of(block.clone()), block));
            }
        });
        current.map(|(_, block)| block)
    }

    /// Returns the next block, which has at least `size` bytes unless it is the last one of its file.
    fn next_block<T>(&mut self, open: Open<'_, C>, size: usize) -> Option<Block<C>>
    where
        C: Context<T>,
    {
        loop {
            if let Some(block) = self.current.as_mut().and_then(|file| file.cut::<T>(size, &mut self.prefix)) {
                return Some(block);
            }
            self.current = Some(open(&self.files.next()?, self.current.as_ref().map(|file| &file.context)));
        }
    }
}

impl<C> FileCutter<C> {
    /// Creates a cutter for the bytes in `buffer`, followed by `text`.
    pub fn new(path: &str, buffer: Vec<u8>, text: Text<Bytes>, separator: Option<u8>, context: C) -> Self {
        FileCutter { path: path.into(), text, buffer, separator, context, lines: 0 }
    }

    /// Returns the next block, and adds it to `prefix`.
    fn cut<T>(&mut self, size: usize, prefix: &mut Prefix) -> Option<Block<C>>
    where
        C: Context<T>,
    {
        let path = self.path.clone();
        let end =
            self.fill(size).unwrap_or_else(|why| fail(&format!("{path}, from line {} on: {why}", self.lines + 1)));
        let rest = self.buffer.split_off(end);
        let text = Some(std::mem::replace(&mut self.buffer, rest)).filter(|text| !text.is_empty())?;
        let extent = Extent { lines_before: self.lines, is_continued: !self.buffer.is_empty() };
        let mut context = self.context.clone();
        let header = context.header().map(std::mem::take).unwrap_or_default();
        self.context.skip(&path, &text, extent);
        prefix.extend(&text);
        let lone_returns = |_| memchr_iter(b'\r', &text).filter(|at| text.get(at + 1) != Some(&b'\n')).count();
        self.lines += (memchr_iter(b'\n', &text).count() + self.separator.map_or(0, lone_returns)) as u64;
        Some((text, Trailer { path, prefix: *prefix, extent, context, rows_taken: 0, header }))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_block_without_a_header_can_be_read() {
        let stored = joined(b"1\n".to_vec(), &("a.csv", Prefix::default(), Extent::default(), (), 7_u64));
        let (text, trailer) = separated::<Trailer<()>>("a.csv", stored);
        assert_eq!((&text[..], trailer.rows_taken, trailer.header.len()), (&b"1\n"[..], 7, 0));
    }
}
