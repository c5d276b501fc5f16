//! Prepares an existing text file for more rows, after a crash may have interrupted the last writes.
//!
//! A kill can cut off the last row. A power failure can also leave *holes*: unsynced sectors that read as zeros, perhaps before
//! intact ones. Only text that cannot be a whole row is removed, because the file does not show which rows were acknowledged.
//! A file whose last row may or may not be whole is refused.

use std::io::{self, BufReader, Read, Seek};
use std::path::Path;
use suki_runtime::disk::File;
use suki_runtime::log::{Level, Logger};

/// The smallest unit that a disk writes.
pub const SECTOR_BYTES: usize = 512;
/// The length of the end of a file that is searched for damage, unless the last line is longer.
const SEARCHED_BYTES: u64 = 16 << 20;

const UTF_16: &str = "it is UTF-16, but rows are written as UTF-8. Convert it, or move it away";
const UNENDED: &str = "its last row may be incomplete, because it lacks a line break or a closing quote. \
    If a crash has cut that row off, remove it; otherwise end it with a line break";

/// The rules of a format. The defaults allow any text.
pub trait Syntax {
    /// Returns the text with which a new file begins.
    fn header(&self) -> Vec<u8> {
        Vec::new()
    }

    /// Returns whether a last line without a line break is the remains of an interrupted write.
    fn is_torn(&self, _line: &[u8]) -> bool {
        false
    }

    /// Returns whether a last line without a line break, which is not torn, cannot be the start of a longer row.
    fn is_whole(&self, _line: &[u8]) -> bool {
        false
    }

    /// Returns whether a line with zeros is always invalid, and readers skip it once it is blank.
    fn can_blank_holes(&self) -> bool {
        false
    }

    /// Fails with the reason if rows cannot be appended to the file, which is not empty.
    fn check(&self, _file: &mut dyn Read) -> Result<(), String> {
        Ok(())
    }

    /// Returns whether the file ends within quotes, which would enclose all later rows.
    fn has_open_quote(&self, _file: &mut dyn Read) -> io::Result<bool> {
        Ok(false)
    }
}

/// Checks and repairs a file, which the caller has locked, and moves its cursor. Returns the text that ends its last row.
///
/// # Errors
/// Fails on an error of the disk, or if the file is refused. A refused file is unchanged.
pub fn repair(file: &File, path: &Path, syntax: &dyn Syntax) -> io::Result<&'static str> {
    let read = |length| { file }.rewind().map(|()| BufReader::new(file.take(length)));
    if matches!(io::BufRead::fill_buf(&mut read(2)?)?, [0xff, 0xfe] | [0xfe, 0xff]) {
        return Err(io::Error::other(UTF_16));
    }
    let (offset, tail) = read_tail(file)?;
    let (start, end) = (line_start(&tail), tail.iter().rposition(|byte| *byte != 0).map_or(0, |at| at + 1));
    // Zeros that begin within a sector follow the former end of the file, so the text before them was not cut.
    let is_cut = end < tail.len() && end.is_multiple_of(SECTOR_BYTES);
    let header = syntax.header();
    let is_torn = is_cut || syntax.is_torn(&tail[start..]) || (start == 0 && header.starts_with(&tail));
    let kept = &tail[..if is_torn { start } else { end }];
    let (length, holes) = (offset + kept.len() as u64, holes(kept));
    let is_unended = kept.len() > start && !syntax.is_whole(&kept[start..]);
    // Finding the quotes takes a pass over the whole file, so a long one needs a sign of damage.
    let is_suspect = offset == 0 || start < tail.len() || !holes.is_empty() || tail.len().is_multiple_of(SECTOR_BYTES);
    if is_unended || (is_suspect && syntax.has_open_quote(&mut read(length)?)?) {
        return Err(io::Error::other(UNENDED));
    }
    for hole in holes.iter().filter(|_| !syntax.can_blank_holes()) {
        let why = "zeros, as a power failure leaves them in place of unacknowledged rows; remove that row";
        let byte = offset + *hole as u64;
        Logger::here().line(Level::Warn, "sink_damaged", &[("file", &path.display()), ("byte", &byte), ("why", &why)]);
    }
    if offset == 0 && holes.first() == Some(&0) && kept.starts_with(&vec![0; header.len()]) {
        file.write_all_at(&header, 0)?;
    } else if length > 0 {
        syntax.check(&mut read(length)?).map_err(io::Error::other)?;
    }
    if kept.len() < tail.len() {
        file.set_len(length)?;
    }
    if suki_runtime::answers::is_logged() {
        // A power failure must not mix new rows with the bytes that this repair, or an interrupted one, has removed.
        file.sync_contents()?;
    }
    if syntax.can_blank_holes() && !holes.is_empty() {
        blank_lines(file, offset, kept)?;
    }
    Ok(if kept.len() > start { "\n" } else { "" })
}

/// Returns the offset of a sector and all bytes from there, which include the whole last line.
fn read_tail(file: &File) -> io::Result<(u64, Vec<u8>)> {
    let (length, mut wanted) = (file.length()?, SEARCHED_BYTES);
    loop {
        let offset = length.saturating_sub(wanted).next_multiple_of(SECTOR_BYTES as u64);
        let mut tail = vec![0; (length - offset) as usize];
        file.read_exact_at(&mut tail, offset)?;
        // A hole in the first line needs the start of that line.
        if offset == 0 || tail.iter().find(|byte| matches!(byte, 0 | b'\n')) == Some(&b'\n') {
            return Ok((offset, tail));
        }
        // Zeros as data must not make this read the whole file.
        if tail.contains(&b'\n') && holes(&tail[..line_start(&tail)]).is_empty() {
            return Ok((offset, tail));
        }
        wanted *= 2;
    }
}

fn line_start(text: &[u8]) -> usize {
    text.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1)
}

/// Returns the start of each hole. A hole begins with a line or a sector, and ends with a sector. If `text` has any other zeros, all
/// are taken for data.
fn holes(text: &[u8]) -> Vec<usize> {
    let (mut holes, mut end) = (Vec::new(), 0);
    while text[end..].contains(&0) {
        let start = end + text[end..].iter().take_while(|byte| **byte != 0).count();
        end = start + text[start..].iter().take_while(|byte| **byte == 0).count();
        if !(end.is_multiple_of(SECTOR_BYTES) && (start.is_multiple_of(SECTOR_BYTES) || text[start - 1] == b'\n')) {
            return Vec::new();
        }
        holes.push(start);
    }
    holes
}

/// Overwrites each line of `text` that has zeros with spaces. The zeros go last, so that an interrupted repair is repeated.
fn blank_lines(file: &File, offset: u64, text: &[u8]) -> io::Result<()> {
    for zero in [0, b' '] {
        let mut at = offset;
        for line in text.split(|byte| *byte == b'\n') {
            if line.contains(&0) {
                let blank: Vec<u8> = line.iter().map(|byte| if *byte == 0 { zero } else { b' ' }).collect();
                file.write_all_at(&blank, at)?;
            }
            at += line.len() as u64 + 1;
        }
        file.sync_contents()?;
    }
    Ok(())
}
