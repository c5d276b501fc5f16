//! A fast reader for the start of a table, as far as it has only valid UTF-8 and no quotes, CRs or byte order marks.
//!
//! Each LF then ends a row, and each separator a cell. The general reader continues with the first piece that has anything else.

use crate::text::{Bytes, MARK, Text};
use csv::StringRecord;
use memchr::{memchr2, memmem, memrchr};
use std::io::{self, Read};

const PIECE_BYTES: u64 = 64 << 10;

pub struct Unquoted {
    /// Whole lines, of which those from `start` on have not been read.
    piece: String,
    start: usize,
    /// The bytes between the piece and `text`.
    pub rest: Vec<u8>,
    pub text: Text<Bytes>,
    /// The number of the last line that was read.
    pub line: u64,
}

impl Unquoted {
    /// Creates a reader of the bytes in `first`, followed by `text`.
    pub fn new(first: Vec<u8>, text: Text<Bytes>, lines_before: u64) -> Self {
        Unquoted { piece: String::new(), start: 0, rest: first, text, line: lines_before }
    }

    /// Reads the next line into `row`. Returns false if the general reader has to continue.
    #[inline]
    pub fn read(&mut self, separator: u8, row: &mut StringRecord) -> io::Result<bool> {
        if self.start == self.piece.len() && !self.fill()? {
            return Ok(false);
        }
        row.clear();
        let (lines, mut cell) = (&self.piece[self.start..], 0);
        for (at, byte) in lines.bytes().enumerate().filter(|(_, byte)| *byte == separator || *byte == b'\n') {
            row.push_field(&lines[cell..at]);
            cell = at + 1;
            if byte == b'\n' {
                break;
            }
        }
        (self.start, self.line) = (self.start + cell, self.line + 1);
        Ok(true)
    }

    /// Loads the next piece, and returns whether this reader can handle it.
    fn fill(&mut self) -> io::Result<bool> {
        self.text.by_ref().take(PIECE_BYTES).read_to_end(&mut self.rest)?;
        let lines = &self.rest[..memrchr(b'\n', &self.rest).map_or(0, |last| last + 1)];
        let is_simple = |lines: &&str| {
            memchr2(b'"', b'\r', lines.as_bytes()).is_none()
                && memmem::find(lines.as_bytes(), MARK.as_bytes()).is_none()
        };
        str::from_utf8(lines).ok().filter(is_simple).unwrap_or_default().clone_into(&mut self.piece);
        self.rest.drain(..self.piece.len());
        self.start = 0;
        Ok(!self.piece.is_empty())
    }
}
