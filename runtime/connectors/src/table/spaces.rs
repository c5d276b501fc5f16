//! Spaces around separators, as people type them: `1, "Müller, Anna", 12.5`.
//!
//! Between a separator and a quote they are no text. Others are text, as spreadsheets have it, unless all separators of a table have
//! them.
//!
//! This scan also finds the line of each row, quotes that do not pair up and stray byte order marks: the `csv` crate accepts those
//! without an error.

use crate::ROW_BYTES_MAX;
use crate::text::MARK;
use std::collections::VecDeque;
use std::io::{self, Read};

const PIECE_BYTES: usize = 64 << 10;

const UNCLOSED: &str = "a quote opens a cell and is never closed. Close it, or remove it";
const TEXT_AFTER_QUOTE: &str = "text follows the closing quote of a cell. Put quotes around the whole cell, and write each quote \
                                within it as `\"\"`, not as `\\\"`";
const INNER_MARK: &str = "the row has a byte order mark (U+FEFF), as in concatenated exports. Put the exports into one \
                          directory, as separate files, and read that. If the mark is text, put quotes around its cell";

/// The beginning of a row.
#[derive(Clone, Copy, Debug, Default)]
pub struct RowStart {
    /// The number of bytes that [`Unspaced`] produces before the row.
    offset: u64,
    /// Its line, from 1.
    pub line: u64,
    /// A byte order mark outside quotes, or else the first mistake in its quotes.
    pub fault: Option<&'static str>,
    /// Whether it has a quoted cell.
    pub has_quotes: bool,
}

/// Where all separators of a table have spaces.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Spaces {
    pub before: bool,
    pub behind: bool,
}

impl Spaces {
    /// Those of the table that begins with `sample`.
    pub fn of(sample: &[u8], separator: u8) -> Spaces {
        let mut scanner = Scanner::new(separator, Spaces::default());
        let mut unused = Vec::new();
        sample.iter().for_each(|byte| scanner.push(*byte, &mut unused));
        Spaces { before: scanner.before == Some(true), behind: scanner.behind == Some(true) }
    }
}

/// A table without the spaces that are no text.
pub struct Unspaced<R> {
    from: R,
    scanner: Scanner,
    /// What is ready to be read, from `start` on.
    ready: Vec<u8>,
    start: usize,
    is_at_end: bool,
}

impl<R: Read> Unspaced<R> {
    pub fn new(from: R, separator: u8, spaces: Spaces) -> Self {
        Unspaced { from, scanner: Scanner::new(separator, spaces), ready: Vec::new(), start: 0, is_at_end: false }
    }

    /// Sets the number of the first line.
    pub fn starting_at(mut self, line: u64) -> Self {
        self.scanner.line = line;
        self
    }

    /// Returns the start of the row that was just read, up to the offset `end`.
    pub fn row_before(&mut self, end: u64) -> RowStart {
        let rows = &mut self.scanner.rows;
        let count = rows.iter().take_while(|row| row.offset < end).count();
        rows.drain(..count).next().unwrap_or(RowStart { line: self.scanner.line, ..RowStart::default() })
    }
}

impl<R: Read> Read for Unspaced<R> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        while self.start == self.ready.len() && !self.is_at_end {
            if self.scanner.row_bytes > ROW_BYTES_MAX {
                let mib = ROW_BYTES_MAX >> 20;
                return Err(io::Error::other(format!(
                    "the row is longer than {mib} MiB. Look for a quote that is not closed"
                )));
            }
            let mut bytes = vec![0; PIECE_BYTES];
            let count = self.from.read(&mut bytes)?;
            self.is_at_end = count == 0;
            (self.start, self.ready) = (0, Vec::with_capacity(count));
            self.scanner.push_all(&bytes[..count], &mut self.ready);
            if self.is_at_end && self.scanner.place == Place::Quoted {
                self.scanner.note(UNCLOSED);
            }
        }
        let count = out.len().min(self.ready.len() - self.start);
        out[..count].copy_from_slice(&self.ready[self.start..self.start + count]);
        self.start += count;
        Ok(count)
    }
}

/// Where in a row the last byte was.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    Row,
    Separator,
    Text,
    Quoted,
    /// At a quote in a quoted field; another one follows if it is text.
    Quote,
}

struct Scanner {
    separator: u8,
    spaces: Spaces,
    place: Place,
    /// Spaces of which the next byte says what they are.
    held: usize,
    /// Whether all separators so far had spaces before and behind them; none where only quotes, or nothing, stood beside them.
    before: Option<bool>,
    behind: Option<bool>,
    /// Rows that were scanned and not yet asked for.
    rows: VecDeque<RowStart>,
    /// Bytes that were produced in all, and scanned in the current row.
    offset: u64,
    row_bytes: usize,
    line: u64,
    is_after_cr: bool,
    /// The bytes of a byte order mark that have just been scanned outside quotes.
    mark_bytes: usize,
}

impl Scanner {
    fn new(separator: u8, spaces: Spaces) -> Self {
        let (rows, offset, row_bytes, is_after_cr) = Default::default();
        let (place, before, behind) = (Place::Row, None, None);
        Scanner {
            separator,
            spaces,
            place,
            held: 0,
            before,
            behind,
            rows,
            offset,
            row_bytes,
            line: 1,
            is_after_cr,
            mark_bytes: 0,
        }
    }

    /// Notes a fault of the current row.
    fn note(&mut self, fault: &'static str) {
        if let Some(row) = self.rows.back_mut() {
            row.fault.get_or_insert(fault);
        }
    }

    /// Pushes each byte. The rest of an unquoted word changes no state, so it is copied at once.
    fn push_all(&mut self, mut bytes: &[u8], out: &mut Vec<u8>) {
        while let [first, rest @ ..] = bytes {
            self.push(*first, out);
            bytes = rest;
            if self.place == Place::Text && self.held == 0 && self.mark_bytes == 0 {
                let ends_word = |byte: &u8| *byte == self.separator || matches!(byte, b' ' | b'\n' | b'\r' | 0xef);
                let (word, rest) = rest.split_at(rest.iter().position(ends_word).unwrap_or(rest.len()));
                out.extend_from_slice(word);
                self.offset += word.len() as u64;
                self.row_bytes += word.len();
                bytes = rest;
            }
        }
    }

    fn push(&mut self, byte: u8, out: &mut Vec<u8>) {
        let is_line_end = matches!(byte, b'\n' | b'\r');
        if self.row_bytes == 0 && !is_line_end {
            self.rows.push_back(RowStart { offset: self.offset, line: self.line, ..RowStart::default() });
        }
        let before = out.len();
        self.scan(byte, out);
        self.offset += (out.len() - before) as u64;
        self.row_bytes = if is_line_end && self.place == Place::Row { 0 } else { self.row_bytes + 1 };
        self.line += u64::from(is_line_end && !(byte == b'\n' && self.is_after_cr));
        self.is_after_cr = byte == b'\r';
        self.look_for_mark(byte);
    }

    fn look_for_mark(&mut self, byte: u8) {
        let continues = byte == MARK.as_bytes()[self.mark_bytes] && self.place != Place::Quoted;
        self.mark_bytes = if continues { self.mark_bytes + 1 } else { 0 };
        if self.mark_bytes == MARK.len() {
            self.mark_bytes = 0;
            // The `csv` crate drops a mark at the start of a file.
            if self.offset > MARK.len() as u64
                && let Some(row) = self.rows.back_mut()
            {
                row.fault = Some(INNER_MARK);
            }
        }
    }

    fn scan(&mut self, byte: u8, out: &mut Vec<u8>) {
        let place = self.place;
        match byte {
            b'"' if place == Place::Quoted => self.place = Place::Quote,
            b'"' if place == Place::Quote && self.held == 0 => self.place = Place::Quoted,
            _ if place == Place::Quoted => {}
            b' ' if self.separator != b' ' => {
                self.held += 1;
                return;
            }
            _ => self.push_behind_spaces(byte, out),
        }
        out.push(byte);
    }

    /// A byte outside quotes, before which spaces may be held.
    fn push_behind_spaces(&mut self, byte: u8, out: &mut Vec<u8>) {
        let (place, held) = (self.place, std::mem::take(&mut self.held));
        let all = |so_far: Option<bool>| Some(so_far.unwrap_or(true) && held > 0);
        let is_end = byte == self.separator || matches!(byte, b'\n' | b'\r');
        if place == Place::Quote && !is_end {
            self.note(TEXT_AFTER_QUOTE);
        }
        let is_text = match place {
            Place::Text if byte == self.separator => {
                self.before = all(self.before);
                !self.spaces.before
            }
            Place::Row | Place::Separator if byte == b'"' => false,
            Place::Separator if !is_end => {
                self.behind = all(self.behind);
                !self.spaces.behind
            }
            _ => !(place == Place::Quote && is_end),
        };
        if is_text {
            out.resize(out.len() + held, b' ');
        }
        self.place = match (byte, place) {
            _ if byte == self.separator => Place::Separator,
            (b'\n' | b'\r', _) => Place::Row,
            (b'"', Place::Row | Place::Separator) => Place::Quoted,
            _ => Place::Text,
        };
        if let (Place::Quoted, Some(row)) = (self.place, self.rows.back_mut()) {
            row.has_quotes = true;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Compares all texts of six bytes from those that the scanner tells apart.
    #[test]
    fn copying_words_equals_pushing_each_byte() {
        for number in 0..6_usize.pow(6) {
            let text: [u8; 6] = std::array::from_fn(|at| b"a, \"\n\r"[number / 6_usize.pow(at as u32) % 6]);
            let scan = |push: &dyn Fn(&mut Scanner, &mut Vec<u8>)| {
                let (mut scanner, mut out) = (Scanner::new(b',', Spaces { before: true, behind: false }), Vec::new());
                push(&mut scanner, &mut out);
                let rows: Vec<_> = scanner.rows.iter().map(|row| (row.offset, row.line, row.fault)).collect();
                (out, rows, scanner.row_bytes)
            };
            let expected = scan(&|scanner, out| text.iter().for_each(|byte| scanner.push(*byte, out)));
            assert_eq!(scan(&|scanner, out| scanner.push_all(&text, out)), expected, "{text:?}");
        }
    }

    #[test]
    fn spaces_are_text_unless_all_separators_have_them() {
        let check = |text: &str, expect: &str| {
            let table = Unspaced::new(text.as_bytes(), b',', Spaces::of(text.as_bytes(), b','));
            assert_eq!(std::io::read_to_string(table).expect("it is text"), expect, "{text:?}");
        };
        check("id, name\n1, Li\n", "id,name\n1,Li\n");
        check("id , name\n1 , Li \n", "id,name\n1,Li \n");
        check("id, name\n\"1\",\"a\"\n", "id,name\n\"1\",\"a\"\n");
        check("id,name\n1, Li\n", "id,name\n1, Li\n");
        check("id,name\n1,  \"a, b\"\n2 ,c", "id,name\n1,\"a, b\"\n2 ,c");
        check("a, \"b \"\" , c\" , d\n, e,\n", "a,\"b \"\" , c\",d\n,e,\n");
        check(" a,b \r\n c,d", " a,b \r\n c,d");
        check("5\" , x\n", "5\",x\n");
        check("\"a\"  ,b\nc,d", "\"a\",b\nc,d");
    }
}
