//! Parquet files, as databases and data frames save tables.

mod columns;
mod folder;
mod parts;
mod shape;
mod times;
mod value;

use crate::input_file::{CHANGED, InputFile};
use crate::position::{Checksum, Position, advance_file};
use crate::{fail, type_name};
use ::parquet::basic::ConvertedType;
use ::parquet::file::reader::{FileReader, SerializedFileReader};
use ::parquet::file::serialized_reader::ReadOptionsBuilder;
use ::parquet::record::reader::RowIter;
use ::parquet::record::{Field, Row};
use ::parquet::schema::types::SchemaDescPtr;
use folder::TableFile;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::fs::File;
use std::path::{Path, PathBuf};

/// A Parquet file, or a folder of them.
#[derive(Default, Serialize, Deserialize)]
pub struct ParquetConnector {
    path: String,
    /// Elements that were read, so that a durable process goes on behind them.
    taken: u64,
    /// The checksum of their rows.
    #[serde(default)]
    checksum: Option<u64>,
    #[serde(skip)]
    open: Option<Rows>,
}

/// The Parquet file at `path`, or the folder of such files, seen from the folder in which the process was started.
pub fn parquet(path: &str) -> ParquetConnector {
    ParquetConnector { path: path.into(), ..ParquetConnector::default() }
}

/// A table that is being read.
struct Rows {
    /// Files that come next, the last one first.
    files: Vec<TableFile>,
    /// None before the first file and behind each.
    file: Option<OpenFile>,
    checksum: Checksum,
}

struct OpenFile {
    path: PathBuf,
    /// Columns that the names of its folders add to each row.
    partition: Vec<(String, Field)>,
    schema: SchemaDescPtr,
    rows: RowIter<'static>,
    watched: InputFile,
    /// Rows that were read.
    number: u64,
}

impl ParquetConnector {
    /// The next elements; none at the end of the file. The fields of a struct are columns, by their names; those of a tuple are
    /// called `0`, `1` and so on.
    ///
    /// # Panics
    /// The file cannot be read, or a row is no `T`.
    pub fn read<T: Serialize + DeserializeOwned>(&mut self) -> Vec<T> {
        let ParquetConnector { path, taken, checksum, open } = self;
        advance_file(path, taken, checksum, |position, count| {
            let rows = open.get_or_insert_with(|| Rows::open(path, position));
            (rows.elements(count), Some(rows.checksum.0))
        })
    }

    /// Adds an element to a folder of Parquet files. Returns nothing to log.
    ///
    /// # Panics
    /// The folder cannot be written, or elements have no columns.
    pub fn write<T: Serialize + DeserializeOwned>(&self, element: &T) -> String {
        parts::write(&self.path, element)
    }
}

impl Rows {
    /// Opens a table behind its first elements.
    fn open(path: &str, position: Position) -> Rows {
        let files = folder::files(Path::new(path));
        let mut files = files.unwrap_or_else(|error| fail(&format!("{path} cannot be read: {error}")));
        files.reverse();
        let mut rows = Rows { files, file: None, checksum: Checksum::default() };
        position.seek(path, || rows.next().is_some().then_some(rows.checksum));
        rows
    }

    /// The next row, with the file that it is in.
    fn next(&mut self) -> Option<(Row, &OpenFile)> {
        loop {
            if self.file.is_none() {
                self.file = Some(OpenFile::open(self.files.pop()?));
            }
            let Some(row) = self.file.as_mut().and_then(OpenFile::next) else {
                self.file = None;
                continue;
            };
            row.get_column_iter().for_each(|(_, field)| add(&mut self.checksum, field));
            return self.file.as_ref().map(|file| (row, file));
        }
    }

    fn elements<T: DeserializeOwned>(&mut self, count: usize) -> Vec<T> {
        let mut elements = Vec::new();
        while elements.len() < count {
            let Some((row, file)) = self.next() else { break };
            elements.push(value::element(row, file.schema.root_schema()).unwrap_or_else(|why| {
                fail(&format!("{}, row {}: invalid {}: {why}", file.path.display(), file.number, type_name::<T>()))
            }));
        }
        elements
    }
}

impl OpenFile {
    fn open(TableFile { path, mut partition }: TableFile) -> OpenFile {
        let shown = path.display();
        let open = || File::open(&path).unwrap_or_else(|error| fail(&format!("{shown} cannot be read: {error}")));
        let watched = InputFile::new(open()).unwrap_or_else(|error| fail(&format!("{shown} cannot be read: {error}")));
        let mut reader = SerializedFileReader::new(open()).unwrap_or_else(|error| {
            fail(&format!(
                "{shown} is not a complete Parquet file: {error}. Write or copy it again; use `csv(..)` for text tables"
            ))
        });
        let schema = reader.metadata().file_metadata().schema_descr_ptr();
        // The reader does not know them, and would end the process without a word of the file.
        if let Some(column) = schema.columns().iter().find(|column| column.converted_type() == ConvertedType::INTERVAL)
        {
            fail(&format!("{shown}: column `{}` has intervals: store them as numbers or text", column.path()));
        }
        if let Some(raw) = times::int96_as_bytes(&schema) {
            let options = ReadOptionsBuilder::new().with_parquet_schema(raw).build();
            reader = SerializedFileReader::new_with_options(open(), options)
                .unwrap_or_else(|error| fail(&format!("{shown} cannot be read: {error}")));
        }
        // Some writers store the partition columns in the files as well.
        partition.retain(|(name, _)| schema.root_schema().get_fields().iter().all(|column| column.name() != name));
        OpenFile { path, partition, schema, rows: reader.into_iter(), watched, number: 0 }
    }

    fn next(&mut self) -> Option<Row> {
        let row = self.rows.next();
        if !matches!(row, Some(Ok(_))) && self.watched.is_modified().unwrap_or(true) {
            fail(&format!("{} cannot be read: {CHANGED}", self.path.display()));
        }
        let row = row?;
        self.number += 1;
        let (path, number) = (self.path.display(), self.number);
        let row = row.unwrap_or_else(|error| {
            let is_unknown = error.to_string().contains("Disabled feature");
            let help = if is_unknown { ". Write it with another compression: snappy, gzip, lz4 or zstd" } else { "" };
            fail(&format!("{path}, row {number} cannot be read: {error}{help}"))
        });
        let mut columns = row.into_columns();
        columns.extend_from_slice(&self.partition);
        Some(Row::new(columns))
    }
}

/// Adds a value to a checksum. The reader's own text forms are not used, because they change between its versions.
fn add(checksum: &mut Checksum, field: &Field) {
    let number: i64 = match field {
        Field::Str(text) => return checksum.add(text.as_bytes()),
        Field::Bytes(bytes) => return checksum.add(bytes.data()),
        Field::Decimal(decimal) => return checksum.add(decimal.data()),
        Field::Null => return checksum.add(&[]),
        Field::Group(row) => return row.get_column_iter().for_each(|(_, field)| add(checksum, field)),
        Field::ListInternal(list) => {
            list.elements().iter().for_each(|field| add(checksum, field));
            list.len() as i64
        }
        Field::MapInternal(map) => {
            map.entries().iter().flat_map(|(key, value)| [key, value]).for_each(|field| add(checksum, field));
            map.len() as i64
        }
        Field::Bool(value) => (*value).into(),
        Field::Byte(value) => (*value).into(),
        Field::Short(value) => (*value).into(),
        Field::UByte(value) => (*value).into(),
        Field::UShort(value) => (*value).into(),
        Field::UInt(value) => (*value).into(),
        Field::ULong(value) => *value as i64,
        Field::Int(value) | Field::Date(value) | Field::TimeMillis(value) => (*value).into(),
        Field::Long(value)
        | Field::TimeMicros(value)
        | Field::TimestampMillis(value)
        | Field::TimestampMicros(value) => *value,
        Field::Float16(value) => value.to_bits().into(),
        Field::Float(value) => value.to_bits().into(),
        Field::Double(value) => value.to_bits() as i64,
    };
    checksum.add(&number.to_le_bytes());
}

/// A copy opens the file anew.
impl Clone for ParquetConnector {
    fn clone(&self) -> Self {
        ParquetConnector { path: self.path.clone(), open: None, ..*self }
    }
}

impl fmt::Debug for ParquetConnector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "parquet({:?})", self.path)
    }
}
