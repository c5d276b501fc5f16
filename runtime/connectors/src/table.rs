//! Tables as spreadsheets, databases and people save them.
//!
//! What is certain is read: the separator, the row with the names of the columns, the sign before decimals. What could mean
//! two things is refused, with the line, the value, and the word that decides.

mod agreement;
mod cell;
pub(crate) mod layout;
mod number;
mod spaces;
mod unquoted;
mod write;

use crate::blocks::{self, Context, Cutter, Extent, FileCutter, Prefix, Source};
use crate::fail;
use crate::position::{Checksum, Resumed, RowReader, advance_file};
use crate::text::{Bytes, Text};
use csv::{ReaderBuilder, StringRecord};
use layout::Layout;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use spaces::{RowStart, Spaces, Unspaced};
use std::fmt;
use std::io::{Chain, Cursor, Read};
use std::ops::RangeInclusive;
use suki_runtime::log::{Level, Logger};
use suki_runtime::staged::{Format, Target};
use unquoted::Unquoted;

/// Text at the beginning of a file that its layout follows from.
const SAMPLE_BYTES: u64 = 64 << 10;
/// The sample grows to this size until it has a header and a row.
const SAMPLE_BYTES_MAX: usize = 4 << 20;

/// The fix for a table of strings whose first row may be a header.
const READ_A_STRUCT: &str = "A tuple of strings takes a header for data. Read a struct, and give each export its own file with one header, \
                             also if this row is data";

/// A file with a table of columns.
#[derive(Default, Serialize, Deserialize)]
pub struct CsvConnector {
    path: String,
    options: Options,
    /// Elements that were read, so that a durable process goes on behind them.
    taken: u64,
    /// The checksum of their rows.
    #[serde(default)]
    checksum: Option<u64>,
    /// The position while partitions parse the file.
    #[serde(default)]
    prefix: Option<Prefix>,
    #[serde(skip)]
    open: Option<Box<Resumed<Rows>>>,
    #[serde(skip)]
    cutter: Option<Box<Cutter<Preamble>>>,
}

/// What its reader knows of a file.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Options {
    separator: Option<char>,
    decimal: Option<char>,
    is_windows_1252: bool,
    #[serde(default)]
    allows_formulas: bool,
    /// Whether rows of quoted blank cells are elements. False in stored positions that did not count such rows.
    #[serde(default)]
    reads_quoted_blanks: bool,
}

/// The table at `path`, seen from the folder in which the process was started.
///
/// ```no_run
/// #[derive(serde::Serialize, serde::Deserialize)]
/// struct Order { id: u64, price: f64 }
/// let orders: Vec<Order> = suki_connectors::csv("orders.csv").decimal_comma().read();
/// ```
pub fn csv(path: &str) -> CsvConnector {
    let options = Options { reads_quoted_blanks: true, ..Options::default() };
    CsvConnector { path: path.into(), options, ..CsvConnector::default() }
}

impl CsvConnector {
    /// Columns are separated by this sign.
    pub fn separator(mut self, separator: char) -> Self {
        self.options.separator = Some(separator);
        self
    }

    /// Decimals follow a comma: `1.234,5` is a bit more than a thousand.
    pub fn decimal_comma(mut self) -> Self {
        self.options.decimal = Some(',');
        self
    }

    /// Decimals follow a point: `1,234.5` is a bit more than a thousand.
    pub fn decimal_point(mut self) -> Self {
        self.options.decimal = Some('.');
        self
    }

    /// The file is in the encoding of older Windows programs, which files do not say.
    pub fn windows_1252(mut self) -> Self {
        self.options.is_windows_1252 = true;
        self
    }

    /// Writes text that begins with `=`, `+`, `-` or `@` unchanged. By default it gets an apostrophe in front, because
    /// spreadsheets evaluate such text as a formula.
    pub fn allow_formulas(mut self) -> Self {
        self.options.allows_formulas = true;
        self
    }

    /// The next elements; none at the end of the file. The fields of a struct are columns, by their names; tuples take
    /// columns in order.
    ///
    /// # Panics
    /// The file cannot be read, or a row is no `T`, or could be several.
    pub fn read<T: Serialize + DeserializeOwned>(&mut self) -> Vec<T> {
        let CsvConnector { path, options, taken, checksum, prefix, open, cutter } = self;
        // The position in a directory does not show which of its files have been accepted.
        let resumed = (*taken > 0).then_some(path.as_str());
        let open_cutter = |path: &str, previous: Option<&Preamble>| {
            let previous = previous.map(|preamble| &preamble.layout);
            let (sample, text, preamble) = Preamble::open::<T>(path, *options, resumed == Some(path), previous);
            FileCutter::new(path, sample, text, Some(preamble.layout.separator), preamble)
        };
        let reader = |path: &str, text, extent, preamble| {
            let mut rows = Rows::new(path, Vec::new(), Text::decoded(text), extent, preamble);
            rows.skip_header(true);
            rows
        };
        blocks::read(Source { path, taken, checksum, prefix, cutter }, &open_cutter, reader).unwrap_or_else(|| {
            advance_file(path, taken, checksum, |position, count| {
                let whole = |path: &str, previous: Option<&Rows>| {
                    Rows::open::<T>(path, *options, resumed == Some(path), previous)
                };
                open.get_or_insert_with(|| Resumed::at::<T>(path, position, whole))
                    .piece(whole, |piece| piece.len() >= count)
            })
        })
    }

    /// Appends an element as a row. An empty file gets the names of the columns first. Returns nothing to log.
    ///
    /// # Panics
    /// The file cannot be written or has other columns, or the element has lists or structs in it.
    pub fn write(&self, element: &(impl Serialize + ?Sized)) -> String {
        write::row(&self.path, self.options, element)
    }
}

impl Format for CsvConnector {
    fn target(&self) -> Target {
        Target::Files { path: self.path.clone(), extension: "csv".into() }
    }

    fn encode<T: Serialize + ?Sized>(&self, element: &T, is_first: bool, out: &mut Vec<u8>) {
        if is_first || !write::append_plain(&self.path, self.options, element, out) {
            out.extend(write::encoded(&self.path, self.options, element, is_first));
        }
    }

    fn header(&self, fields: &[&str]) -> Vec<u8> {
        if fields.is_empty() { Vec::new() } else { write::encoded(&self.path, self.options, fields, false) }
    }
}

/// What was read to find out the layout, and the rest.
type Content = Unspaced<Chain<Cursor<Vec<u8>>, Text<Bytes>>>;

/// The state that the first rows of a table give its reader.
#[derive(Clone, Serialize, Deserialize)]
struct Preamble {
    /// Its `before` counts only the rows that have yet to be skipped.
    layout: Layout,
    widths: Option<RangeInclusive<usize>>,
    reads_quoted_blanks: bool,
}

impl Preamble {
    /// Opens a table. Returns the sample that shows its layout, the rest of its text, and the state at its start.
    ///
    /// `previous` is the layout of the previous file of its directory.
    fn open<T: DeserializeOwned>(
        path: &str,
        options: Options,
        is_resumed: bool,
        previous: Option<&Layout>,
    ) -> (Vec<u8>, Text<Bytes>, Self) {
        let mut text = Text::open(path, options.is_windows_1252);
        let (sample, is_whole) =
            sample(&mut text).unwrap_or_else(|error| fail(&format!("{path} cannot be read: {error}")));
        let layout = Layout::of::<T>(&sample, is_whole, options, is_resumed);
        let layout = layout.and_then(|layout| agreement::join(path, layout, previous));
        let layout = layout.unwrap_or_else(|why| fail(&format!("{path}: {why}")));
        (sample, text, Preamble { layout, widths: None, reads_quoted_blanks: options.reads_quoted_blanks })
    }
}

impl<T: DeserializeOwned> Context<T> for Preamble {
    /// Parses blocks up to the header or the first element, after which the state no longer changes.
    fn skip(&mut self, path: &str, text: &[u8], extent: Extent) {
        if self.widths.is_none() {
            let mut rows = Rows::new(path, Vec::new(), Text::decoded(text.to_vec()), extent, self.clone());
            rows.skip_header(false);
            RowReader::<T>::advance(&mut rows);
            (self.layout, self.widths) = (rows.layout, rows.widths);
        }
    }

    fn header(&mut self) -> Option<&mut Vec<String>> {
        Some(&mut self.layout.header)
    }
}

/// A file or a block that is being read.
struct Rows {
    path: String,
    layout: Layout,
    /// The fast reader, and the general one that follows it. Neither exists at the end.
    unquoted: Option<Unquoted>,
    rows: Option<csv::Reader<Content>>,
    row: StringRecord,
    /// The line on which `row` begins, and any fault in its text.
    start: RowStart,
    /// Whether `row` is the first one of a file without a header.
    is_first: bool,
    /// The numbers of cells that a row may have; none before the header or the first row.
    widths: Option<RangeInclusive<usize>>,
    reads_quoted_blanks: bool,
}

impl Rows {
    /// Creates a reader of the bytes in `first`, followed by `text`.
    fn new(path: &str, first: Vec<u8>, text: Text<Bytes>, extent: Extent, preamble: Preamble) -> Rows {
        let Preamble { layout, widths, reads_quoted_blanks } = preamble;
        let (unquoted, (row, start)) = (Some(Unquoted::new(first, text, extent.lines_before)), Default::default());
        let mut rows = Rows {
            path: path.into(),
            layout,
            unquoted,
            rows: None,
            row,
            start,
            is_first: false,
            widths,
            reads_quoted_blanks,
        };
        if rows.layout.spaces != Spaces::default() {
            rows.start_general_reader();
        }
        rows
    }

    #[cold]
    fn start_general_reader(&mut self) {
        let Some(Unquoted { mut rest, text, line, .. }) = self.unquoted.take() else { return };
        if line > 0 {
            // The `csv` crate would drop a byte order mark at the start of its input.
            rest.insert(0, b'\n');
        }
        let content = Unspaced::new(Cursor::new(rest).chain(text), self.layout.separator, self.layout.spaces);
        self.rows = Some(reader(self.layout.separator).from_reader(content.starting_at(line.max(1))));
    }

    #[inline]
    fn is_blank(&self) -> bool {
        trimmed(self.row.as_slice()).is_empty()
    }

    /// Opens a file, and skips its header.
    fn open<T: DeserializeOwned>(path: &str, options: Options, is_resumed: bool, previous: Option<&Rows>) -> Rows {
        let (sample, text, preamble) =
            Preamble::open::<T>(path, options, is_resumed, previous.map(|rows| &rows.layout));
        let mut rows = Rows::new(path, sample, text, Extent::default(), preamble);
        rows.skip_header(is_resumed);
        rows
    }

    /// Skips the rows before the first element, as far as this text has them. The header is checked unless it `is_accepted`.
    fn skip_header(&mut self, is_accepted: bool) {
        while self.layout.before > 0 && self.next(|_| false) {
            self.layout.before -= 1;
            if self.layout.before == 0 && self.layout.has_header {
                self.check_header(is_accepted);
            }
        }
    }

    fn check_header(&mut self, is_accepted: bool) {
        // Rows may leave out the cells at the end that have no name.
        let named = (0..self.row.len()).rfind(|at| !self.row[*at].trim().is_empty()).map_or(0, |at| at + 1);
        self.widths = Some(named..=self.row.len());
        if is_accepted {
            return;
        }
        if let Some(fault) = self.start.fault {
            self.refuse(fault);
        }
        if self.layout.columns.is_empty() {
            let names = crate::listed(self.row.iter());
            Logger::here().line(Level::Info, "first_row_is_header", &[("file", &self.path), ("row", &names)]);
        }
    }

    /// Reads the next row, and returns whether there is one. Skips each row of blank cells unless `is_wanted` holds for it.
    fn next(&mut self, is_wanted: impl Fn(&Self) -> bool) -> bool {
        while let Some(unquoted) = &mut self.unquoted {
            self.start.line = unquoted.line + 1;
            match unquoted.read(self.layout.separator, &mut self.row) {
                Ok(false) if unquoted.rest.is_empty() => self.unquoted = None,
                Ok(false) => self.start_general_reader(),
                Ok(true) if self.is_blank() => {}
                Ok(true) => return true,
                Err(error) => self.refuse(error),
            }
        }
        while let Some(rows) = &mut self.rows {
            let read = rows.read_record(&mut self.row);
            let end = rows.position().byte();
            self.start = rows.get_mut().row_before(end);
            let is_blank = self.start.fault.is_none() && self.is_blank();
            match read {
                Ok(true) if is_blank && !is_wanted(self) => {}
                Ok(true) => return true,
                Ok(false) => self.rows = None,
                Err(error) => self.unreadable(&error),
            }
        }
        false
    }

    /// Returns whether a row of blank cells is an element. Quotes tell it from the padding that spreadsheets write.
    fn is_blank_element<T: DeserializeOwned>(&self) -> bool {
        let fits = self.layout.is_list || self.widths.as_ref().is_none_or(|widths| widths.contains(&self.row.len()));
        self.reads_quoted_blanks && self.start.has_quotes && fits && cell::row::<T>(&self.row, &self.layout).is_ok()
    }

    /// Refuses a row that begins another export, or whose cells may be in the wrong columns.
    fn check_row(&self) {
        if let Some(fault) = self.start.fault {
            self.refuse(fault);
        }
        if !self.is_first && self.layout.is_header(&self.row) {
            let cells = crate::listed(self.row.iter());
            self.refuse(match self.layout.has_header {
                true => format!(
                    "the row {cells} repeats the header, as in concatenated exports. Put the exports into one directory, as \
                     separate files, and read that. If the row is data, add `_` to the names in the header"
                ),
                false => format!("the row {cells} repeats the first row, which looks like a header. {READ_A_STRUCT}"),
            });
        }
        let cells = self.row.len();
        let Some(widths) = self.widths.as_ref().filter(|widths| !widths.contains(&cells) && !self.layout.is_list)
        else {
            return;
        };
        let (columns, separator) = (widths.end(), char::from(self.layout.separator).escape_default());
        let first = if self.layout.has_header { "the header" } else { "the first row" };
        let fix = match cells > *columns {
            true => format!("Put quotes around each cell that contains `{separator}`, or remove the extra cells"),
            false => format!("The row may be truncated; empty cells also need their `{separator}`"),
        };
        self.refuse(format!("the number of cells is {cells} in this row and {columns} in {first}. {fix}"));
    }

    fn refuse(&self, why: impl fmt::Display) -> ! {
        fail(&format!("{}, line {}: {why}", self.path, self.start.line))
    }

    fn unreadable(&self, error: &csv::Error) -> ! {
        let csv::ErrorKind::Utf8 { err, .. } = error.kind() else { self.refuse(error) };
        let (path, line, column) = (&self.path, self.start.line, err.field() + 1);
        fail(&format!(
            "{path}, line {line}, column {column}: invalid UTF-8. Save the file as UTF-8, or write \
             `csv({path:?}).windows_1252()`"
        ))
    }
}

impl<T: DeserializeOwned> RowReader<T> for Rows {
    #[inline]
    fn advance(&mut self) -> bool {
        let is_there = self.next(Self::is_blank_element::<T>);
        if is_there {
            self.is_first = self.widths.is_none();
            self.widths.get_or_insert(self.row.len()..=self.row.len());
        }
        is_there
    }

    #[inline]
    fn add_to(&self, checksum: &mut Checksum) {
        self.row.iter().for_each(|cell| checksum.add(trimmed(cell).as_bytes()));
    }

    #[inline]
    fn element(&self) -> T {
        self.check_row();
        cell::row(&self.row, &self.layout).unwrap_or_else(|why| self.refuse(why))
    }
}

/// Removes the white space around a text. Most cells have none, which two bytes show.
#[inline]
fn trimmed(text: &str) -> &str {
    match text.as_bytes() {
        [first, .., last] if first.is_ascii_graphic() && last.is_ascii_graphic() => text,
        _ => text.trim(),
    }
}

/// Reads the beginning of a table. Also returns whether that is all of it.
fn sample(text: &mut impl Read) -> std::io::Result<(Vec<u8>, bool)> {
    let (mut sample, mut line_ends) = (Vec::new(), 0);
    // Two lines may have four such bytes.
    while line_ends < 4 && sample.len() < SAMPLE_BYTES_MAX {
        let count = text.by_ref().take(SAMPLE_BYTES).read_to_end(&mut sample)?;
        if (count as u64) < SAMPLE_BYTES {
            return Ok((sample, true));
        }
        line_ends += sample[sample.len() - count..].iter().filter(|byte| matches!(byte, b'\n' | b'\r')).count();
    }
    Ok((sample, false))
}

/// Returns a separator as a byte.
fn ascii(separator: char) -> Result<u8, String> {
    let byte = u8::try_from(separator).ok().filter(u8::is_ascii);
    byte.ok_or_else(|| format!("`{separator}` cannot separate columns: it is not an ASCII character"))
}

/// How rows are read, whatever they are separated by.
fn reader(separator: u8) -> ReaderBuilder {
    let mut reader = ReaderBuilder::new();
    reader.delimiter(separator).has_headers(false).flexible(true);
    reader
}

/// A copy opens the file anew.
impl Clone for CsvConnector {
    fn clone(&self) -> Self {
        CsvConnector { path: self.path.clone(), open: None, cutter: None, ..*self }
    }
}

impl fmt::Debug for CsvConnector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "csv({:?})", self.path)
    }
}
