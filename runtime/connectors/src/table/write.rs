//! Elements as rows of a table.

use super::{Options, ascii, reader};
use crate::{fail, listed, plain, sink};
use csv::{QuoteStyle, Writer, WriterBuilder};
use serde::Serialize;
use std::cell::{Cell, RefCell};
use std::io::{self, Read};

/// The first characters of a cell that spreadsheets evaluate.
const FORMULA_SIGNS: [char; 8] = ['=', '+', '-', '@', '\u{ff1d}', '\u{ff0b}', '\u{ff0d}', '\u{ff20}'];
/// The initial buffer of the writer, which is created for each row.
const BUFFER_BYTES: usize = 256;

/// Appends an element to the table at `path`. Returns nothing to log.
pub fn row(path: &str, options: Options, element: &(impl Serialize + ?Sized)) -> String {
    let encode = |has_header: bool| encoded(path, options, element, has_header);
    sink::to_file(path, &Table { separator: separator(path, options), encode: &encode }, encode)
}

/// A table to which a row is appended.
struct Table<'a> {
    separator: u8,
    /// Returns the row, with or without the header.
    encode: &'a dyn Fn(bool) -> Vec<u8>,
}

/// No row counts as torn, because one that was cut off looks like a last row without a line break.
impl sink::Syntax for Table<'_> {
    fn header(&self) -> Vec<u8> {
        let both = (self.encode)(true);
        both[..both.len() - (self.encode)(false).len()].to_vec()
    }

    fn check(&self, file: &mut dyn Read) -> Result<(), String> {
        check_header(file, &self.header(), self.separator)
    }

    fn has_open_quote(&self, file: &mut dyn Read) -> io::Result<bool> {
        // The added line is a row of its own unless it is within quotes.
        let mut rows = reader(self.separator).from_reader(file.chain(&b"\n\x80"[..]));
        let (mut row, mut is_open) = (csv::ByteRecord::new(), false);
        while rows.read_byte_record(&mut row)? {
            is_open = row.as_slice() != b"\x80";
        }
        Ok(is_open)
    }
}

/// Returns the separator of a table that is written, and fails if the table has options that apply only to reading.
fn separator(path: &str, options: Options) -> u8 {
    if options.decimal == Some(',') || options.is_windows_1252 {
        fail(&format!("{path}: tables are always written with decimal points, in UTF-8; remove the options"));
    }
    ascii(options.separator.unwrap_or(',')).unwrap_or_else(|why| fail(&format!("{path}: {why}")))
}

/// Returns the row of an element, after the names of its fields if it `has_header`.
pub fn encoded(path: &str, options: Options, element: &(impl Serialize + ?Sized), has_header: bool) -> Vec<u8> {
    let (separator, mut builder) = (separator(path, options), WriterBuilder::new());
    builder.delimiter(separator).has_headers(has_header).flexible(true);
    let mut capacity = BUFFER_BYTES;
    let mut encode = |quotes| loop {
        let mut writer = builder.quote_style(quotes).buffer_capacity(capacity).from_writer(Output::default());
        let written = writer.serialize(element).and_then(|()| Ok(writer.flush()?));
        match (written, writer.get_ref().0.take()) {
            (Ok(()), text) => return text,
            (Err(_), text) if !text.is_empty() => capacity *= 4,
            (Err(error), _) => {
                fail(&format!("{path}: an element is not a table row: {error}. `json_lines` accepts any element"))
            }
        }
    };
    let text = encode(QuoteStyle::Necessary);
    // Readers skip a blank row that has no quotes.
    let text = if ends_with_blank_row(&text, separator) { encode(QuoteStyle::Always) } else { text };
    if options.allows_formulas { text } else { without_formulas(&text, separator) }
}

/// The output of a [`Writer`], which lends it only by a shared reference.
///
/// It accepts only one buffer for each row. The writer scans the rest of a quoted cell for each buffer, which would take quadratic time.
#[derive(Default)]
struct Output(RefCell<Vec<u8>>);

impl io::Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let row = self.0.get_mut();
        if row.is_empty() { row.write(bytes) } else { Err(io::ErrorKind::StorageFull.into()) }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Appends the row of an element without creating a writer. Returns false if it needs [`encoded`], as it may be blank, long or invalid.
pub fn append_plain(path: &str, options: Options, element: &(impl Serialize + ?Sized), out: &mut Vec<u8>) -> bool {
    thread_local!(static LAST: Cell<Option<(u8, Box<Writer<Output>>)>> = const { Cell::new(None) });
    let separator = separator(path, options);
    let create =
        || WriterBuilder::new().delimiter(separator).has_headers(false).flexible(true).from_writer(Output::default());
    let mut writer = LAST.take().filter(|last| last.0 == separator).map_or_else(|| Box::new(create()), |last| last.1);
    if writer.serialize(element).is_err() || writer.flush().is_err() {
        return false;
    }
    let mut row = writer.get_ref().0.borrow_mut();
    let is_blank = row.first().is_none_or(|first| !first.is_ascii_graphic() || *first == separator);
    if !is_blank {
        let has_signs = row.iter().any(|byte| !byte.is_ascii() || FORMULA_SIGNS.contains(&char::from(*byte)));
        if has_signs && !options.allows_formulas {
            out.extend(without_formulas(&row, separator))
        } else {
            out.extend_from_slice(&row)
        }
    }
    row.clear();
    drop(row);
    LAST.set(Some((separator, writer)));
    !is_blank
}

/// Returns whether the last line has only separators and white space.
fn ends_with_blank_row(rows: &[u8], separator: u8) -> bool {
    let last = rows.rsplit(|byte| *byte == b'\n').nth(1).unwrap_or_default();
    String::from_utf8_lossy(last).chars().all(|letter| letter.is_whitespace() || letter == char::from(separator))
}

/// Checks that an existing table begins with the columns in `header`. Elements without field names have an empty one.
fn check_header(existing: &mut dyn Read, header: &[u8], separator: u8) -> Result<(), String> {
    let first_row = |text: &mut dyn Read| -> Result<Vec<String>, String> {
        let row = reader(separator).from_reader(text).into_byte_records().next().transpose();
        let row = row.map_err(|error| error.to_string())?.unwrap_or_default();
        Ok(row.iter().map(|cell| String::from_utf8_lossy(cell).into_owned()).collect())
    };
    let (found, wanted) = (first_row(&mut { existing })?, first_row(&mut { header })?);
    if wanted.is_empty() || found.iter().map(|name| plain(name)).eq(wanted.iter().map(|name| plain(name))) {
        return Ok(());
    }
    let [found, wanted] = [found, wanted].map(|names| listed(names.iter().map(String::as_str)));
    Err(format!(
        "its columns are {found}, but the elements have {wanted}. Move the file away, or give it these columns in this \
         order, separated by `{}`",
        char::from(separator)
    ))
}

/// Puts an apostrophe before the text of each cell that a spreadsheet would evaluate. Numbers stay as they are.
fn without_formulas(rows: &[u8], separator: u8) -> Vec<u8> {
    let (mut out, mut start, mut is_quoted) = (Vec::with_capacity(rows.len()), 0, false);
    for (at, byte) in rows.iter().enumerate() {
        is_quoted ^= *byte == b'"';
        if is_quoted || (*byte != separator && *byte != b'\n') {
            continue;
        }
        let quotes = usize::from(rows[start] == b'"');
        let text = String::from_utf8_lossy(&rows[start + quotes..at - quotes]);
        out.extend(&rows[start..start + quotes]);
        if text.trim_start().starts_with(FORMULA_SIGNS) && text.parse::<f64>().is_err() {
            out.push(b'\'');
        }
        out.extend(&rows[start + quotes..=at]);
        start = at + 1;
    }
    out
}
