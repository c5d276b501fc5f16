//! Text files with one `String` on each line.

use crate::blocks::{self, Cutter, Extent, FileCutter, Prefix, Source};
use crate::position::{Checksum, Resumed, RowReader, advance_file};
use crate::text::{Bytes, Text, unmarked};
use crate::{ROW_BYTES_MAX, excerpt, fail, sink, stdout};
use serde::{Deserialize, Serialize};
use std::any::Any;
use std::fmt;
use std::io::{BufRead, BufReader, Read};
use suki_runtime::answers;
use suki_runtime::staged::{Format, Target};

/// The text that is read in one turn. Its elements then stay in the cache on their way through the operators.
const PIECE_BYTES: usize = 64 << 10;

/// A text file whose lines are elements.
#[derive(Default, Serialize, Deserialize)]
pub struct LinesConnector {
    path: String,
    /// The number of lines that have been read, after which a durable process resumes.
    taken: u64,
    /// The checksum of these lines.
    checksum: Option<u64>,
    /// The position while partitions parse the file.
    #[serde(default)]
    prefix: Option<Prefix>,
    #[serde(skip)]
    open: Option<Box<Resumed<Reader>>>,
    #[serde(skip)]
    cutter: Option<Box<Cutter<()>>>,
}

/// Returns the text file at `path`, which is relative to the working directory.
pub fn lines(path: &str) -> LinesConnector {
    LinesConnector { path: path.into(), ..LinesConnector::default() }
}

impl LinesConnector {
    /// Returns the next lines without their line ends. There are none at the end of the file.
    ///
    /// # Panics
    /// Panics if the file cannot be read, if a line is not valid text, or if `T` is not `String`.
    pub fn read<T: 'static>(&mut self) -> Vec<T> {
        let LinesConnector { path, taken, checksum, prefix, open, cutter } = self;
        let reader = |path: &str, text, extent, ()| Reader::new(path, Text::decoded(text), extent);
        let split = blocks::read(Source { path, taken, checksum, prefix, cutter }, &FileCutter::of_lines, reader);
        let lines = split.unwrap_or_else(|| {
            advance_file(path, taken, checksum, |position, count| {
                let (whole, mut bytes) =
                    (|path: &str, _: Option<&Reader>| Reader::new(path, Text::open(path, false), Extent::default()), 0);
                open.get_or_insert_with(|| Resumed::at(path, position, whole)).piece(whole, |piece: &[String]| {
                    bytes += piece.last().map_or(0, String::len);
                    piece.len() >= count || bytes >= PIECE_BYTES
                })
            })
        });
        let lines: Box<dyn Any> = Box::new(lines);
        *lines
            .downcast()
            .unwrap_or_else(|_| fail(&format!("{path}: `lines` yields `String`s; use `csv` or `json_lines`")))
    }

    /// Appends an element as a line. Returns nothing to log.
    ///
    /// # Panics
    /// Panics if the element contains a line break, or if the file cannot be written.
    pub fn write(&self, element: &(impl Serialize + ?Sized)) -> String {
        // A panic within `to_file` would count as a fault of the file, and not of the message with this element.
        let mut line = Vec::new();
        self.encode(element, false, &mut line);
        sink::to_file(&self.path, self, |_| line)
    }
}

impl sink::Syntax for LinesConnector {}

impl Format for LinesConnector {
    fn target(&self) -> Target {
        Target::Files { path: self.path.clone(), extension: "txt".into() }
    }

    fn encode<T: Serialize + ?Sized>(&self, element: &T, _: bool, out: &mut Vec<u8>) {
        let start = out.len();
        stdout::append_line(element, out);
        let text = &out[start..out.len() - 1];
        // A logged turn must replay as it has run.
        if memchr::memchr2(b'\n', b'\r', text).is_some() && !answers::is_repeated() {
            let escaped = String::from_utf8_lossy(text).replace('\n', "\\n").replace('\r', "\\r");
            fail(&format!(
                "{}: the element `{}` contains a line break, so it would become several lines. Write it with `json_lines`, or replace \
                 its line breaks",
                self.path,
                excerpt(escaped.as_bytes())
            ));
        }
    }
}

/// A file that is being read.
struct Reader {
    path: String,
    /// None at its end.
    file: Option<BufReader<Text<Bytes>>>,
    number: u64,
    /// Whether the file continues behind this text.
    is_continued: bool,
    line: Vec<u8>,
}

impl Reader {
    fn new(path: &str, text: Text<Bytes>, Extent { lines_before: number, is_continued }: Extent) -> Self {
        let file = Some(BufReader::with_capacity(PIECE_BYTES, text));
        Reader { path: path.into(), file, number, is_continued, line: Vec::new() }
    }

    fn refuse(&self, why: &str) -> ! {
        fail(&format!("{}, line {}: {why}", self.path, self.number))
    }
}

impl RowReader<String> for Reader {
    fn advance(&mut self) -> bool {
        let Some(file) = &mut self.file else { return false };
        self.line.clear();
        self.number += 1;
        match file.take(ROW_BYTES_MAX as u64 + 1).read_until(b'\n', &mut self.line) {
            Ok(_) if unmarked(&self.line).is_empty() => self.file = None,
            Ok(bytes) if bytes > ROW_BYTES_MAX => {
                self.refuse(&format!("it is longer than {} MiB. Split it into shorter lines", ROW_BYTES_MAX >> 20))
            }
            Ok(_) => {
                if self.line.pop_if(|last| *last == b'\n').is_some() {
                    self.line.pop_if(|last| *last == b'\r');
                }
                // In a file with several LFs, a CR is part of the text.
                if self.number == 1
                    && !self.is_continued
                    && self.line.contains(&b'\r')
                    && file.fill_buf().is_ok_and(<[u8]>::is_empty)
                {
                    self.refuse("lines end with CR alone. Save the file with LF or CRLF line ends");
                }
            }
            Err(error) => self.refuse(&error.to_string()),
        }
        self.file.is_some()
    }

    fn add_to(&self, checksum: &mut Checksum) {
        checksum.add_words(&self.line);
    }

    fn element(&self) -> String {
        let line = std::str::from_utf8(unmarked(&self.line)).unwrap_or_else(|_| {
            self.refuse(&format!(
                "`{}` is not valid UTF-8. Convert the file, for example with `iconv`",
                excerpt(&self.line)
            ))
        });
        if line.contains('\u{feff}') {
            self.refuse(
                "it contains a byte order mark (U+FEFF), as when a file without a final line break is joined to another. Put the \
                 files into one directory and read that, or remove the mark",
            );
        }
        line.to_string()
    }
}

/// A copy opens the file again.
impl Clone for LinesConnector {
    fn clone(&self) -> Self {
        LinesConnector { path: self.path.clone(), open: None, cutter: None, ..*self }
    }
}

impl fmt::Debug for LinesConnector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "lines({:?})", self.path)
    }
}
