//! The position of a source: how many elements it has produced, and a checksum of the rows that they came from.
//!
//! A durable process resumes a file by skipping that many rows. The checksum detects a file that was replaced meanwhile. It covers
//! the content of rows and not the bytes of the file, so rows can be appended, and line ends or the encoding can change.

use crate::directory::{Files, files};
use crate::{fail, piece_elements, type_name};
use serde::Serialize;
use serde::de::DeserializeOwned;
use suki_runtime::answers;
use suki_runtime::wire::{Codec, Wire};

/// A running checksum of rows: FNV-1a with 64 bits. It is stored, so another algorithm needs another field in the connectors.
#[derive(Clone, Copy, Debug)]
pub struct Checksum(pub u64);

impl Default for Checksum {
    fn default() -> Self {
        Checksum(0xcbf2_9ce4_8422_2325)
    }
}

impl Checksum {
    /// Adds one value.
    #[inline]
    pub fn add(&mut self, value: &[u8]) {
        self.0 = value.iter().map(|byte| u64::from(*byte)).chain([value.len() as u64]).fold(self.0, step);
    }

    /// Adds one value in steps of eight bytes, which is faster and gives another result.
    pub fn add_words(&mut self, value: &[u8]) {
        let (words, rest) = value.as_chunks::<8>();
        *self = self.with_words(words);
        self.add(rest);
    }

    /// Returns the checksum after `words`.
    pub fn with_words(self, words: &[[u8; 8]]) -> Self {
        // A multiplication carries changes only towards the high bits.
        Checksum(words.iter().fold(self.0, |sum, word| step(sum, u64::from_le_bytes(*word)).rotate_left(29)))
    }
}

fn step(sum: u64, next: u64) -> u64 {
    (sum ^ next).wrapping_mul(0x0100_0000_01b3)
}

/// A reader of a text file, or of one of its blocks.
pub trait RowReader<T> {
    /// Moves to the next row with an element, and returns whether there is one.
    fn advance(&mut self) -> bool;

    /// Adds the current row to a checksum.
    fn add_to(&self, checksum: &mut Checksum);

    /// Parses the current row, and panics if it is malformed.
    fn element(&self) -> T;

    /// Moves to the next row, and adds it to `checksum`. Returns the result, or `None` at the end.
    #[inline]
    fn advance_into(&mut self, checksum: &mut Checksum) -> Option<Checksum> {
        self.advance().then(|| self.add_to(checksum)).map(|()| *checksum)
    }
}

/// A reader of all files of a source, with the checksum of their rows so far. The `open` of its methods opens one file, given the
/// reader of the previous one.
pub struct Resumed<R> {
    rows: Option<R>,
    files: Files,
    checksum: Checksum,
}

impl<R> Resumed<R> {
    /// Skips the rows before `position`. They are not parsed, because they have been accepted already.
    pub fn at<T>(path: &str, position: Position, open: impl Fn(&str, Option<&R>) -> R) -> Box<Self>
    where
        R: RowReader<T>,
    {
        let mut reader = Resumed { rows: None, files: files(path), checksum: Checksum::default() };
        position.seek(path, || reader.advance::<T>(&open).is_some().then_some(reader.checksum));
        Box::new(reader)
    }

    /// Moves to the next row, and returns the reader of its file.
    #[inline]
    fn advance<T>(&mut self, open: impl Fn(&str, Option<&R>) -> R) -> Option<&R>
    where
        R: RowReader<T>,
    {
        while self.rows.as_mut().and_then(|rows| rows.advance_into(&mut self.checksum)).is_none() {
            self.rows = Some(open(&self.files.next()?, self.rows.as_ref()));
        }
        self.rows.as_ref()
    }

    /// Reads elements until the piece `is_full`, and returns it with the checksum after it.
    pub fn piece<T>(
        &mut self,
        open: impl Fn(&str, Option<&R>) -> R,
        mut is_full: impl FnMut(&[T]) -> bool,
    ) -> (Vec<T>, Option<u64>)
    where
        R: RowReader<T>,
    {
        let mut piece = Vec::new();
        while !is_full(&piece)
            && let Some(rows) = self.advance::<T>(&open)
        {
            piece.push(rows.element());
        }
        (piece, Some(self.checksum.0))
    }
}

/// The position of a source. Programs have no checksum, and neither have positions that were stored without one.
#[derive(Clone, Copy, Debug)]
pub struct Position {
    pub taken: u64,
    pub checksum: Option<u64>,
}

impl Position {
    /// Skips the rows before this position. `next` reads a row and returns the checksum so far, or none at the end of the file.
    ///
    /// # Panics
    /// The file has fewer rows, or other ones.
    pub fn seek(self, path: &str, mut next: impl FnMut() -> Option<Checksum>) {
        let Position { taken, checksum } = self;
        let changed = |how: &str| -> ! {
            if answers::is_verifying() {
                refuse_changed_input(path);
            }
            fail(&format!(
                "{path} has changed: {taken} rows were read from it before this start, and {how}. Restore those rows, and add \
                 new ones after them. To read another file from its start, rename the stream and upgrade with `--drop`"
            ))
        };
        let mut found = None;
        for count in 0..taken {
            found = Some(next().unwrap_or_else(|| changed(&format!("it now has only {count}"))).0);
        }
        if checksum.is_some() && found != checksum {
            changed("it now starts with different rows");
        }
    }
}

/// Ends a job whose input at `path` differs from what it has read to the end.
pub fn refuse_changed_input(path: &str) -> ! {
    fail(&format!(
        "{path} has changed since this job read it, so the results in this --data are those of the earlier input. To process the new \
         one, start again with another --data; otherwise put the earlier input back"
    ))
}

/// Returns the next elements of the file at `path` like [`advance`]. If the file has ended before this start, verifies it instead.
///
/// # Panics
/// Panics if a file that is verified has other rows, or more.
pub fn advance_file<T: Serialize + DeserializeOwned>(
    path: &str,
    taken: &mut u64,
    checksum: &mut Option<u64>,
    read: impl FnOnce(Position, usize) -> (Vec<T>, Option<u64>),
) -> Vec<T> {
    if !answers::is_verifying() {
        return advance(taken, checksum, read);
    }
    verify(path, || read(Position { taken: *taken, checksum: *checksum }, 1).0.is_empty());
    Vec::new()
}

/// Ends the job unless the input at `path` `is_unchanged`. A pipe or a device cannot be read again, and counts as unchanged.
pub fn verify(path: &str, is_unchanged: impl FnOnce() -> bool) {
    let is_stream = std::fs::metadata(path).is_ok_and(|found| !found.is_file() && !found.is_dir());
    answers::verify_source(|| {
        if !is_stream && !is_unchanged() {
            refuse_changed_input(path);
        }
    });
}

/// Returns the next elements of a source, and advances its position. During replay, both come from the log.
///
/// `read` gets the position and the largest number of elements. It returns the elements and the checksum after them.
pub fn advance<T: Serialize + DeserializeOwned>(
    taken: &mut u64,
    checksum: &mut Option<u64>,
    read: impl FnOnce(Position, usize) -> (Vec<T>, Option<u64>),
) -> Vec<T> {
    let position = Position { taken: *taken, checksum: *checksum };
    let count = match answers::rows_max() {
        Some(count) if answers::is_simulated() => count,
        limit => piece_elements().min(limit.unwrap_or(usize::MAX)),
    };
    let mut live = None;
    let logged = answers::io(|| {
        let (elements, sum) = if answers::are_sources_held() { (Vec::new(), None) } else { read(position, count) };
        let mut bytes = Vec::new();
        let encoded = match sum.filter(|_| !elements.is_empty()) {
            _ if !answers::is_logged() => Ok(()),
            Some(sum) => Wire::encode(&(&elements, sum), &mut bytes),
            None => Wire::encode(&elements, &mut bytes),
        };
        encoded.unwrap_or_else(|error| fail(&format!("an element cannot be written to the log: {error}")));
        live = Some((elements, sum));
        bytes
    });
    let (elements, sum) = live.unwrap_or_else(|| decode(&logged));
    if !elements.is_empty() {
        (*taken, *checksum) = (position.taken + elements.len() as u64, sum);
    }
    answers::note_rows(elements.len());
    elements
}

/// Decodes a log entry: the elements, which a checksum may follow.
fn decode<T: DeserializeOwned>(logged: &[u8]) -> (Vec<T>, Option<u64>) {
    let with_sum = Wire::decode::<(Vec<T>, u64)>(logged).map(|(elements, sum)| (elements, Some(sum)));
    let decoded = with_sum.or_else(|_| Wire::decode::<Vec<T>>(logged).map(|elements| (elements, None)));
    decoded.unwrap_or_else(|error| fail(&format!("the log's element type is not {}: {error}", type_name::<T>())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn log_entries_are_read_with_and_without_a_checksum() {
        let (mut plain, mut summed) = (Vec::new(), Vec::new());
        Wire::encode(&vec![1u64, 2], &mut plain).expect("they are numbers");
        Wire::encode(&(vec![1u64, 2], 9u64), &mut summed).expect("they are numbers");
        assert_eq!([decode::<u64>(&plain), decode(&summed)], [(vec![1, 2], None), (vec![1, 2], Some(9))]);
    }
}
