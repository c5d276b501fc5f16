//! Elements as the columns of a Parquet file.

use super::shape::Shape;
use ::parquet::basic::{Compression, ConvertedType, Repetition, Type as Physical};
use ::parquet::data_type::{BoolType, ByteArray, ByteArrayType, DataType, DoubleType, FloatType, Int32Type, Int64Type};
use ::parquet::errors::{ParquetError, Result};
use ::parquet::file::properties::WriterProperties;
use ::parquet::file::writer::{SerializedColumnWriter, SerializedFileWriter};
use ::parquet::schema::types::{Type, TypePtr};
use serde_json::Value;
use std::path::Path;
use std::sync::Arc;
use suki_runtime::disk::File;

/// Rows that are not in a file yet.
pub struct Columns {
    shape: Shape,
    /// Whether elements are no structs or tuples, and have one column.
    is_single: bool,
    columns: Vec<Column>,
    pub rows: usize,
}

/// The values of one column, and where they are in their rows.
struct Column {
    values: Values,
    /// How many options and lists around a value are there, and in which of the lists it goes on.
    defined: Vec<i16>,
    repeated: Vec<i16>,
}

enum Values {
    Bool(Vec<bool>),
    Int32(Vec<i32>),
    Int64(Vec<i64>),
    Float(Vec<f32>),
    Double(Vec<f64>),
    Text(Vec<ByteArray>),
}

/// Where a value is in its row.
#[derive(Clone, Copy, Default)]
struct Level {
    defined: i16,
    repeated: i16,
    /// Lists around it.
    lists: i16,
}

impl Columns {
    /// None yet; an element that is no struct is in a column `0`.
    pub fn new(shape: Shape) -> Self {
        let (is_single, mut columns) = (!matches!(shape, Shape::Fields(_)), Vec::new());
        shape.columns(&mut columns);
        Columns { shape, is_single, columns, rows: 0 }
    }

    /// Adds an element.
    ///
    /// # Errors
    /// It has another shape.
    pub fn add(&mut self, element: &Value) -> std::result::Result<(), String> {
        self.rows += 1;
        self.shape.add(element, Level::default(), &mut self.columns)
    }

    /// Writes a file of all rows, which other tools can read.
    ///
    /// # Errors
    /// It cannot be written.
    pub fn write(&self, path: &Path) -> Result<()> {
        let fields = match self.shape.schema("0", Repetition::REQUIRED)? {
            single if self.is_single => vec![Arc::new(single)],
            fields => fields.get_fields().to_vec(),
        };
        let schema = Type::group_type_builder("element").with_fields(fields).build()?;
        let properties = WriterProperties::builder().set_compression(Compression::SNAPPY).build();
        let mut file = SerializedFileWriter::new(File::create(path)?, Arc::new(schema), Arc::new(properties))?;
        let mut rows = file.next_row_group()?;
        for column in &self.columns {
            let next = rows.next_column()?;
            let mut next = next.ok_or_else(|| ParquetError::General("there are more columns than fields".into()))?;
            column.write(&mut next)?;
            next.close()?;
        }
        rows.close()?;
        file.close().map(drop)
    }
}

impl Shape {
    fn columns(&self, all: &mut Vec<Column>) {
        let values = match self {
            Shape::Fields(fields) => return fields.iter().for_each(|(_, shape)| shape.columns(all)),
            Shape::Optional(inner) | Shape::List(inner) => return inner.columns(all),
            Shape::Bool => Values::Bool(Vec::new()),
            Shape::Integer { bits: 64, .. } => Values::Int64(Vec::new()),
            Shape::Integer { .. } => Values::Int32(Vec::new()),
            Shape::Float => Values::Float(Vec::new()),
            Shape::Double => Values::Double(Vec::new()),
            Shape::Text => Values::Text(Vec::new()),
        };
        all.push(Column { values, defined: Vec::new(), repeated: Vec::new() });
    }

    fn count(&self) -> usize {
        match self {
            Shape::Fields(fields) => fields.iter().map(|(_, shape)| shape.count()).sum(),
            Shape::Optional(inner) | Shape::List(inner) => inner.count(),
            _ => 1,
        }
    }

    fn schema(&self, name: &str, repetition: Repetition) -> Result<Type> {
        let group = |repetition, fields: Vec<TypePtr>| {
            Type::group_type_builder(name).with_repetition(repetition).with_fields(fields)
        };
        let (physical, converted) = match self {
            Shape::Optional(inner) => return inner.schema(name, Repetition::OPTIONAL),
            Shape::List(inner) => {
                let element = Arc::new(inner.schema("element", Repetition::REQUIRED)?);
                let list = Type::group_type_builder("list").with_repetition(Repetition::REPEATED);
                let list = Arc::new(list.with_fields(vec![element]).build()?);
                return group(repetition, vec![list]).with_converted_type(ConvertedType::LIST).build();
            }
            Shape::Fields(fields) => {
                let fields = fields.iter().map(|(name, shape)| shape.schema(name, Repetition::REQUIRED).map(Arc::new));
                return group(repetition, fields.collect::<Result<_>>()?).build();
            }
            Shape::Bool => (Physical::BOOLEAN, ConvertedType::NONE),
            Shape::Integer { bits, is_signed } => match (bits, is_signed) {
                (8, true) => (Physical::INT32, ConvertedType::INT_8),
                (16, true) => (Physical::INT32, ConvertedType::INT_16),
                (32, true) => (Physical::INT32, ConvertedType::INT_32),
                (_, true) => (Physical::INT64, ConvertedType::INT_64),
                (8, false) => (Physical::INT32, ConvertedType::UINT_8),
                (16, false) => (Physical::INT32, ConvertedType::UINT_16),
                (32, false) => (Physical::INT32, ConvertedType::UINT_32),
                (_, false) => (Physical::INT64, ConvertedType::UINT_64),
            },
            Shape::Float => (Physical::FLOAT, ConvertedType::NONE),
            Shape::Double => (Physical::DOUBLE, ConvertedType::NONE),
            Shape::Text => (Physical::BYTE_ARRAY, ConvertedType::UTF8),
        };
        let leaf = Type::primitive_type_builder(name, physical);
        leaf.with_repetition(repetition).with_converted_type(converted).build()
    }

    /// Adds a value to the columns of this shape.
    fn add(&self, value: &Value, at: Level, columns: &mut [Column]) -> std::result::Result<(), String> {
        let inner = Level { defined: at.defined + 1, ..at };
        match (self, value) {
            (Shape::Optional(_), Value::Null) => columns.iter_mut().for_each(|column| column.note(at)),
            (Shape::Optional(shape), value) => shape.add(value, inner, columns)?,
            (Shape::List(shape), Value::Array(items)) => {
                if items.is_empty() {
                    columns.iter_mut().for_each(|column| column.note(at));
                }
                let lists = at.lists + 1;
                for (nth, item) in items.iter().enumerate() {
                    let repeated = if nth == 0 { at.repeated } else { lists };
                    shape.add(item, Level { repeated, lists, ..inner }, columns)?;
                }
            }
            (Shape::Fields(fields), value) => {
                let mut columns = columns;
                for (nth, (name, shape)) in fields.iter().enumerate() {
                    let field = match value {
                        Value::Array(items) => items.get(nth),
                        Value::Object(fields) => fields.get(name),
                        _ => None,
                    };
                    let (own, others) = columns.split_at_mut(shape.count());
                    shape.add(field.unwrap_or(&Value::Null), at, own).map_err(|why| format!("`{name}`: {why}"))?;
                    columns = others;
                }
            }
            (_, value) => {
                let Some(column) = columns.first_mut() else { return Ok(()) };
                column.note(at);
                column
                    .values
                    .push(value)
                    .ok_or_else(|| format!("`{value}` has a different type, or more than 64 bits"))?;
            }
        }
        Ok(())
    }
}

impl Values {
    /// Adds a value; none if it is of another type.
    fn push(&mut self, value: &Value) -> Option<()> {
        let decimal = || match value {
            Value::String(text) => text.parse().ok().filter(|number: &f64| !number.is_finite()),
            // Hidden files of release 0.1.7 have this for each number that JSON lacks.
            Value::Null => Some(f64::NAN),
            _ => value.as_f64(),
        };
        let integer = || value.as_i64().or_else(|| value.as_u64().map(u64::cast_signed));
        match self {
            Values::Bool(all) => all.push(value.as_bool()?),
            // The bits of those without a sign.
            Values::Int32(all) => all.push(integer()? as i32),
            Values::Int64(all) => all.push(integer()?),
            Values::Float(all) => all.push(decimal()? as f32),
            Values::Double(all) => all.push(decimal()?),
            // A number that no field of 64 bits holds has lost its last digits as JSON.
            Values::Text(_) if value.is_f64() => return None,
            Values::Text(all) => {
                let text = value.as_str().map_or_else(|| value.to_string(), str::to_string);
                all.push(ByteArray::from(text.into_bytes()));
            }
        }
        Some(())
    }
}

impl Column {
    fn note(&mut self, at: Level) {
        self.defined.push(at.defined);
        self.repeated.push(at.repeated);
    }

    fn write(&self, to: &mut SerializedColumnWriter) -> Result<()> {
        match &self.values {
            Values::Bool(all) => self.write_as::<BoolType>(all, to),
            Values::Int32(all) => self.write_as::<Int32Type>(all, to),
            Values::Int64(all) => self.write_as::<Int64Type>(all, to),
            Values::Float(all) => self.write_as::<FloatType>(all, to),
            Values::Double(all) => self.write_as::<DoubleType>(all, to),
            Values::Text(all) => self.write_as::<ByteArrayType>(all, to),
        }
    }

    fn write_as<T: DataType>(&self, all: &[T::T], to: &mut SerializedColumnWriter) -> Result<()> {
        to.typed::<T>().write_batch(all, Some(&self.defined), Some(&self.repeated)).map(drop)
    }
}
