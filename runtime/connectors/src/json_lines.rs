//! Files with a JSON value on each line.

use crate::blocks::{self, Cutter, Extent, FileCutter, Prefix, Source};
use crate::position::{Checksum, Resumed, RowReader, advance_file};
use crate::text::{Bytes, Text, unmarked};
use crate::{ROW_BYTES_MAX, excerpt, fail, line_of, sink, type_name};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::io::{BufRead, BufReader, Read};
use suki_runtime::staged::{Format, Target};

/// A file with a JSON value on each line.
#[derive(Default, Serialize, Deserialize)]
pub struct JsonLinesConnector {
    path: String,
    /// Elements that were read, so that a durable process goes on behind them.
    taken: u64,
    /// The checksum of their rows.
    #[serde(default)]
    checksum: Option<u64>,
    /// The position while partitions parse the file.
    #[serde(default)]
    prefix: Option<Prefix>,
    #[serde(skip)]
    open: Option<Box<Resumed<Lines>>>,
    #[serde(skip)]
    cutter: Option<Box<Cutter<()>>>,
}

/// The file at `path`, seen from the folder in which the process was started.
pub fn json_lines(path: &str) -> JsonLinesConnector {
    JsonLinesConnector { path: path.into(), ..JsonLinesConnector::default() }
}

/// A file that is being read.
struct Lines {
    path: String,
    /// None at its end.
    file: Option<BufReader<Text<Bytes>>>,
    number: u64,
    line: Vec<u8>,
}

impl JsonLinesConnector {
    /// The next elements; none at the end of the file.
    ///
    /// # Panics
    /// The file cannot be read, or a line is no `T`.
    pub fn read<T: Serialize + DeserializeOwned>(&mut self) -> Vec<T> {
        let JsonLinesConnector { path, taken, checksum, prefix, open, cutter } = self;
        let reader = |path: &str, text, extent, ()| Lines::new(path, Text::decoded(text), extent);
        let split = blocks::read(Source { path, taken, checksum, prefix, cutter }, &FileCutter::of_lines, reader);
        split.unwrap_or_else(|| {
            advance_file(path, taken, checksum, |position, count| {
                let whole =
                    |path: &str, _: Option<&Lines>| Lines::new(path, Text::open(path, false), Extent::default());
                open.get_or_insert_with(|| Resumed::at::<T>(path, position, whole)).piece(whole, |it| it.len() >= count)
            })
        })
    }

    /// Appends an element. Returns nothing to log.
    ///
    /// # Panics
    /// Panics if the element has no JSON form, or if the file cannot be written.
    pub fn write(&self, element: &(impl Serialize + ?Sized)) -> String {
        // A panic within `to_file` would count as a fault of the file, and not of the message with this element.
        let line = line_of(element);
        sink::to_file(&self.path, self, |_| line)
    }
}

impl sink::Syntax for JsonLinesConnector {
    fn is_torn(&self, line: &[u8]) -> bool {
        is_torn(line)
    }

    fn is_whole(&self, line: &[u8]) -> bool {
        // Only a number stays valid when it is cut off.
        !line.last().is_some_and(u8::is_ascii_digit)
    }

    fn can_blank_holes(&self) -> bool {
        true
    }
}

/// Returns whether a last line without a line break is the remains of an interrupted write.
fn is_torn(line: &[u8]) -> bool {
    // A power failure can leave zeros in place of the appended bytes.
    let length = line.iter().rposition(|byte| *byte != 0).map_or(0, |at| at + 1);
    serde_json::from_slice::<serde::de::IgnoredAny>(&line[..length])
        .map_or_else(|why| why.is_eof(), |_| length < line.len())
}

impl Format for JsonLinesConnector {
    fn target(&self) -> Target {
        Target::Files { path: self.path.clone(), extension: "jsonl".into() }
    }

    fn encode<T: Serialize + ?Sized>(&self, element: &T, _: bool, out: &mut Vec<u8>) {
        out.extend(line_of(element));
    }
}

impl Lines {
    fn new(path: &str, text: Text<Bytes>, extent: Extent) -> Lines {
        let (file, number) = (Some(BufReader::new(text)), extent.lines_before);
        Lines { path: path.into(), file, number, line: Vec::new() }
    }

    /// Reads the next line that is not empty. Whether there is one.
    fn next(&mut self) -> bool {
        while let Some(file) = &mut self.file {
            self.line.clear();
            match file.take(ROW_BYTES_MAX as u64 + 1).read_until(b'\n', &mut self.line) {
                Ok(0) => self.file = None,
                Ok(bytes) if bytes > ROW_BYTES_MAX => {
                    let (path, number, mib) = (&self.path, self.number + 1, ROW_BYTES_MAX >> 20);
                    fail(&format!(
                        "{path}, line {number}: it is longer than {mib} MiB. Write each element on its own line"
                    ))
                }
                Ok(_) => self.number += 1,
                Err(error) => fail(&format!("{}, line {}: {error}", self.path, self.number + 1)),
            }
            self.line.drain(..self.line.len() - unmarked(&self.line).len());
            if !self.line.trim_ascii().is_empty() {
                return true;
            }
        }
        false
    }

    fn refuse<T>(&self, error: &serde_json::Error) -> ! {
        let (path, number, line) = (&self.path, self.number, excerpt(&self.line));
        if number == 1 && matches!(line.as_str(), "[" | "{") || line.starts_with("[{") {
            fail(&format!(
                "{path} is a JSON array or a multi-line value: write each element on its own line, for example with `jq \
                 -c '.[]' {path}`"
            ));
        }
        if self.line.trim_ascii().contains(&b'\r') {
            fail(&format!("{path}, line {number}: lines end with CR alone. Save the file with LF or CRLF line ends"));
        }
        fail(&format!("{path}, line {number}: `{line}` is not a valid {} in JSON: {error}", type_name::<T>()))
    }
}

impl<T: DeserializeOwned> RowReader<T> for Lines {
    fn advance(&mut self) -> bool {
        self.next()
    }

    fn add_to(&self, checksum: &mut Checksum) {
        checksum.add(self.line.trim_ascii());
    }

    fn element(&self) -> T {
        serde_json::from_slice(&self.line).unwrap_or_else(|error| self.refuse::<T>(&error))
    }
}

/// A copy opens the file anew.
impl Clone for JsonLinesConnector {
    fn clone(&self) -> Self {
        JsonLinesConnector { path: self.path.clone(), open: None, cutter: None, ..*self }
    }
}

impl fmt::Debug for JsonLinesConnector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "json_lines({:?})", self.path)
    }
}

#[cfg(test)]
mod tests {
    use super::is_torn;

    #[test]
    fn trailing_zeros_are_an_interrupted_write() {
        for line in ["\0\0", "[1,\0", "12\0", "[1,"] {
            assert!(is_torn(line.as_bytes()), "{line:?}");
        }
        for line in ["[1]", "text", "text\0"] {
            assert!(!is_torn(line.as_bytes()), "{line:?}");
        }
    }
}
