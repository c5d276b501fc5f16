//! How a table is laid out: its separator, the row with the names of its columns, the sign before decimals.

use super::agreement::Agreement;
use super::number::{Decimal, decimal_sign};
use super::spaces::{Spaces, Unspaced};
use super::{Options, SAMPLE_BYTES_MAX, ascii, reader, trimmed};
use crate::text::MARK;
use crate::{listed, plain};
use csv::StringRecord;
use serde::de::value::Error;
use serde::de::{DeserializeOwned, Deserializer, Error as _, Visitor};

/// What columns are separated by, where nobody says it.
const SEPARATORS: [char; 4] = [',', ';', '\t', '|'];
/// Rows with a title, a date and the like, which may stand above the names of the columns.
const TITLE_ROWS_MAX: usize = 20;
/// Rows that tell what a table is like.
const ROWS_MAX: usize = 200;

/// Words that stand for a missing value, and never name a column.
const MISSING: [&str; 9] = ["n_a", "na", "nan", "inf", "infinity", "null", "none", "nil", "unknown"];

/// The columns of fields, by name.
type Columns = Vec<(String, usize)>;

/// A sample, the rows up to the one that names columns, and these.
type Named<'s> = (&'s Sample, usize, Columns);

/// The layout of a table.
#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
pub struct Layout {
    /// What columns are separated by.
    pub separator: u8,
    /// Where all separators have spaces.
    pub spaces: Spaces,
    /// Rows before the first element, without empty ones.
    pub before: usize,
    /// For each field of a struct its column; empty where elements take columns in order.
    pub columns: Columns,
    /// Whether the last row before the first element names the columns.
    pub has_header: bool,
    /// Whether elements are lists, so that rows may have any number of cells.
    pub is_list: bool,
    /// The sign before decimals in each column of the sample, and in any further column.
    pub decimals: Vec<Decimal>,
    pub decimal: Decimal,
    /// The cells of the header, without blank ones at its end. Without a header, those of a first element that [looks like
    /// one](apparent_header). Stored blocks fix the encoding, which therefore omits the remaining fields.
    #[serde(skip)]
    pub header: Vec<String>,
    /// The number of cells of the first element, if there is one.
    #[serde(skip)]
    pub width: Option<usize>,
    /// The columns and decimal signs of this file and the earlier ones of its directory.
    #[serde(skip)]
    pub agreement: Agreement,
}

/// Rows of a sample, as one separator makes them.
struct Sample {
    separator: char,
    spaces: Spaces,
    rows: Vec<StringRecord>,
}

impl Layout {
    /// The layout of the table that begins with `sample`, for elements of type `T`. `is_resumed`: elements were read from
    /// it before.
    ///
    /// # Errors
    /// What is missing, or could mean two things.
    pub fn of<T: DeserializeOwned>(
        sample: &[u8],
        is_whole: bool,
        options: Options,
        is_resumed: bool,
    ) -> Result<Layout, String> {
        let hint = stated_separator(sample);
        let candidates = options.separator.or(hint).map_or(SEPARATORS.to_vec(), |separator| vec![separator]);
        let mut samples: Vec<Sample> =
            candidates.into_iter().map(|separator| rows(sample, is_whole, separator)).collect();
        let (element, hints) = (element::<T>(), usize::from(hint.is_some()));
        samples.iter_mut().for_each(|sample| drop(sample.rows.drain(..hints.min(sample.rows.len()))));
        let is_empty = samples.iter().all(|sample| sample.rows.is_empty());
        let (sample, above, columns) = match element {
            // An empty result has no header.
            Element::Struct(_) if is_whole && is_empty => (unnamed::<T>(&samples)?, 0, Vec::new()),
            Element::Struct(_) if is_empty => {
                let mib = SAMPLE_BYTES_MAX >> 20;
                return Err(format!(
                    "its first row does not end: it has an unclosed quote, or is longer than {mib} MiB"
                ));
            }
            Element::Struct(fields) => {
                let (sample, above, columns) = named(&samples, fields)?;
                if !is_resumed {
                    check_titles::<T>(&sample.rows[..above], fields)?;
                }
                (sample, above, columns)
            }
            Element::List | Element::Other => {
                let sample = unnamed::<T>(&samples)?;
                (sample, usize::from(has_names::<T>(sample, is_resumed)), Vec::new())
            }
        };
        let (separator, rows) = (ascii(sample.separator)?, &sample.rows[above..]);
        let sign = |at: usize| {
            let found = || decimal_sign(rows.iter().filter_map(|row| row.get(at)), separator);
            options.decimal.map_or_else(found, Decimal::Known)
        };
        let width = rows.iter().map(StringRecord::len).max().unwrap_or(0);
        let names = sample.rows[..above].last().or_else(|| apparent_header::<T>(rows)).into_iter().flatten();
        let mut header: Vec<String> = names.map(|name| name.trim().to_string()).collect();
        while header.pop_if(|name| name.is_empty()).is_some() {}
        Ok(Layout {
            separator,
            spaces: sample.spaces,
            before: hints + above,
            columns,
            has_header: above > 0,
            is_list: matches!(element, Element::List),
            decimals: (0..width).map(sign).collect(),
            decimal: sign(width),
            header,
            width: rows.first().map(StringRecord::len),
            agreement: Agreement::default(),
        })
    }

    /// Returns whether a row has the names of the columns that are read, in any order and case. A single name must be exact, and so
    /// must an apparent header.
    #[inline]
    pub fn is_header(&self, row: &StringRecord) -> bool {
        let has = |name: &String| name.is_empty() || row.iter().any(|cell| trimmed(cell).eq_ignore_ascii_case(name));
        match &self.header[..] {
            [] => false,
            names if !self.has_header => row.iter().map(trimmed).eq(names.iter().map(String::as_str)),
            [name] => row.get(0).map(trimmed) == Some(name.as_str()),
            names if self.columns.len() < 2 => names.iter().all(has),
            names => self.columns.iter().all(|(_, at)| names.get(*at).is_some_and(has)),
        }
    }
}

/// `sep=;`, which spreadsheets write above a table.
fn stated_separator(sample: &[u8]) -> Option<char> {
    let first = sample.split(|byte| matches!(byte, b'\n' | b'\r')).next()?;
    match first.trim_ascii().strip_prefix(b"sep=")? {
        [separator] => Some(char::from(*separator)),
        b"" => Some('\t'),
        _ => None,
    }
}

/// The first rows that are not empty.
fn rows(sample: &[u8], is_whole: bool, separator: char) -> Sample {
    let separated = u8::try_from(separator).unwrap_or(b',');
    let spaces = Spaces::of(sample, separated);
    let records = reader(separated).from_reader(Unspaced::new(sample, separated, spaces)).into_byte_records();
    // What is wrong is reported when its row is read.
    let mut rows: Vec<_> =
        records.take(ROWS_MAX).map_while(Result::ok).map(StringRecord::from_byte_record_lossy).collect();
    if !is_whole && rows.len() < ROWS_MAX {
        // The sample ends within it.
        rows.pop();
    }
    rows.retain(|row| row.iter().any(|cell| !cell.trim().is_empty()));
    Sample { separator, spaces, rows }
}

/// The sample and the row that names the most fields, with their columns.
fn named<'s>(samples: &'s [Sample], fields: &'static [&'static str]) -> Result<Named<'s>, String> {
    // More fields first, then more columns; of equals the first.
    let mut best: Option<((usize, usize), Named)> = None;
    for sample in samples {
        for (at, row) in sample.rows.iter().enumerate().take(TITLE_ROWS_MAX) {
            let columns = columns(row, fields)?;
            let score = (columns.len(), row.len());
            if !columns.is_empty() && best.as_ref().is_none_or(|(found, _)| score > *found) {
                best = Some((score, (sample, at + 1, columns)));
            }
        }
    }
    if let Some((_, found)) = best {
        return Ok(found);
    }
    let widest = samples.iter().filter_map(|sample| sample.rows.first()).max_by_key(|row| row.len());
    let first = listed(widest.into_iter().flatten());
    Err(format!(
        "no header row has a column {}: the first row is {first}. Name the columns after the fields; for a table without a header, read a \
         tuple such as `(u64, String)`",
        listed(fields.iter().copied())
    ))
}

/// Checks that no element would be skipped as a title. `rows` end with the header.
///
/// That happens where exports were concatenated and a later header has more columns, or where a table was sorted with its header.
fn check_titles<T: DeserializeOwned>(rows: &[StringRecord], fields: &'static [&'static str]) -> Result<(), String> {
    let Some((last, titles)) = rows.split_last() else { return Ok(()) };
    for (at, header) in rows.iter().enumerate() {
        let columns = columns(header, fields)?;
        // If the header itself is an element, all fields are text, and any title would be one too. Only the rows behind an earlier
        // header are then known to be data.
        let titles = match is_element_by::<T>(header, &columns) {
            _ if columns.is_empty() => continue,
            true if matches!(&columns[..], [(field, at)] if header[*at].trim() != field) => continue,
            true => titles.get(at + 1..).unwrap_or_default(),
            false => titles,
        };
        let is_filled = |row: &StringRecord| 2 * row.iter().filter(|cell| !cell.trim().is_empty()).count() > row.len();
        let is_data =
            |row: &&StringRecord| row.len() == header.len() && is_filled(row) && is_element_by::<T>(row, &columns);
        if let Some(row) = titles.iter().find(is_data) {
            return Err(format!(
                "the row {} comes before the header {}. Give the table one header, above all its rows",
                listed(row.iter()),
                listed(last.iter())
            ));
        }
    }
    Ok(())
}

/// The columns that a row names: exactly, or but for capitals and signs.
fn columns(row: &StringRecord, fields: &'static [&'static str]) -> Result<Columns, String> {
    let mut found = Vec::new();
    for field in fields {
        let at = |fits: &dyn Fn(&str) -> bool| -> Vec<usize> {
            row.iter().enumerate().filter(|(_, cell)| fits(cell)).map(|(at, _)| at).collect()
        };
        let exact = at(&|cell| cell.trim() == *field);
        let alike = if exact.is_empty() { at(&|cell| plain(cell) == plain(field)) } else { exact };
        match alike.as_slice() {
            [] => {}
            [one] => found.push(((*field).to_string(), *one)),
            [first, second, ..] => {
                return Err(format!("columns {} and {} are both named `{field}`: rename one", first + 1, second + 1));
            }
        }
    }
    Ok(found)
}

/// The sample in which all rows have the same number of columns, more than one, and are elements; the first may have names.
fn unnamed<T: DeserializeOwned>(samples: &[Sample]) -> Result<&Sample, String> {
    let even = |sample: &&Sample| {
        let wide = sample.rows.first().map_or(0, StringRecord::len);
        // The start of another export is reported when it is read, and must not hide the separator.
        let unmarked = || sample.rows.iter().filter(|row| !row.as_slice().contains(MARK));
        let mut rows = unmarked().filter(|row| **row != sample.rows[0]).peekable();
        let first = sample.rows.first().filter(|_| rows.peek().is_none());
        wide > 1 && unmarked().all(|row| row.len() == wide) && rows.chain(first).all(is_element::<T>)
    };
    match samples.iter().filter(even).collect::<Vec<_>>().as_slice() {
        [one] => Ok(one),
        [first, second, ..] => Err(format!(
            "the separator could be `{}` or `{}`: specify it with `.separator({:?})`",
            first.separator, second.separator, first.separator
        )),
        [] => samples.first().ok_or_else(|| "it has no rows".into()),
    }
}

/// Whether the first row is a header: it is no element, and all its cells are words without digits.
///
/// Once elements have been read, a first row that is no element is known to have been skipped.
fn has_names<T: DeserializeOwned>(sample: &Sample, is_resumed: bool) -> bool {
    sample.rows.first().is_some_and(|first| !is_element::<T>(first) && (is_resumed || first.iter().all(is_name)))
}

fn is_name(cell: &str) -> bool {
    // Spreadsheets write errors such as `#REF!` and `#NAME?`.
    let is_error = cell.starts_with('#') && cell.ends_with(['!', '?']);
    cell.contains(char::is_alphabetic)
        && !cell.contains(|letter: char| letter.is_ascii_digit())
        && !is_error
        && !MISSING.contains(&plain(cell).as_str())
}

/// Returns the first of `rows` if it looks like a header: it has several names, of which no other row has one in the same column.
///
/// Any row is a tuple of strings, so such a row is read as an element. Only its repetition is refused.
fn apparent_header<T: DeserializeOwned>(rows: &[StringRecord]) -> Option<&StringRecord> {
    let first = rows.first().filter(|first| first.len() > 1 && first.iter().all(is_name))?;
    let shared = |row: &StringRecord| row.iter().zip(first).filter(|(cell, name)| cell.trim() == name.trim()).count();
    let counts: Vec<usize> = rows.iter().map(shared).filter(|count| *count < first.len()).collect();
    let is_text = is_element::<T>(&StringRecord::from(vec!["any name"; first.len()]));
    (is_text && !counts.is_empty() && counts.iter().all(|count| *count == 0)).then_some(first)
}

/// Whether the cells of a row, in order, are an element.
fn is_element<T: DeserializeOwned>(row: &StringRecord) -> bool {
    is_element_by::<T>(row, &Columns::new())
}

/// Whether a row is an element with its fields in these columns, whichever sign stands before decimals.
fn is_element_by<T: DeserializeOwned>(row: &StringRecord, columns: &Columns) -> bool {
    [',', '.'].into_iter().any(|decimal| {
        let (spaces, before, has_header, is_list, decimals) = Default::default();
        let (decimal, columns) = (Decimal::Known(decimal), columns.clone());
        let (header, width, agreement) = Default::default();
        let layout = Layout {
            separator: b',',
            spaces,
            before,
            columns,
            has_header,
            is_list,
            decimals,
            decimal,
            header,
            width,
            agreement,
        };
        super::cell::row::<T>(row, &layout).is_ok()
    })
}

/// How a type takes the cells of a row.
#[derive(Clone, Copy)]
enum Element {
    /// By the names of these fields.
    Struct(&'static [&'static str]),
    /// All cells, however many there are.
    List,
    /// A fixed number of cells, in order.
    Other,
}

fn element<T: DeserializeOwned>() -> Element {
    let mut element = Element::Other;
    // Only the request matters: there is no value.
    let _ = T::deserialize(Asks(&mut element));
    element
}

/// Returns the names under which the fields of `T` are read. There are none unless it is a struct.
pub fn field_names<T: DeserializeOwned>() -> &'static [&'static str] {
    if let Element::Struct(fields) = element::<T>() { fields } else { &[] }
}

/// Notes what a type asks for.
struct Asks<'f>(&'f mut Element);

impl<'de> Deserializer<'de> for Asks<'_> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
        Err(Error::custom("there is no value"))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        _: V,
    ) -> Result<V::Value, Error> {
        *self.0 = Element::Struct(fields);
        Err(Error::custom("there is no value"))
    }

    fn deserialize_seq<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
        *self.0 = Element::List;
        Err(Error::custom("there is no value"))
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option unit unit_struct tuple
        tuple_struct map enum identifier ignored_any
    }
}
