//! Parquet files. Their reader takes long to compile, so this runs on request:
//! `cargo test -p suki-connectors --features parquet --test parquet`.

#![cfg(feature = "parquet")]

use parquet::data_type::{
    ByteArray, ByteArrayType, DataType, DoubleType, FixedLenByteArrayType, Int32Type, Int64Type, Int96Type,
};
use parquet::file::writer::SerializedFileWriter;
use parquet::schema::parser::parse_message_type;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use suki_connectors::ParquetConnector;

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Order {
    id: u64,
    name: String,
    price: f64,
}

#[test]
fn rows_are_elements() {
    let path = format!("{}/orders.parquet", env!("CARGO_TARGET_TMPDIR"));
    let schema = "message order { required int64 id; required binary name (UTF8); required double price; }";
    let schema = Arc::new(parse_message_type(schema).expect("it is a schema"));
    let file = std::fs::File::create(&path).expect("the folder can be written");
    let mut writer = SerializedFileWriter::new(file, schema, Arc::default()).expect("it can be written");
    for group in 0..2i64 {
        let mut rows = writer.next_row_group().expect("there may be another");
        let ids: Vec<i64> = (0..100).map(|row| 100 * group + row).collect();
        let mut column = rows.next_column().expect("as the schema says").expect("there are three");
        column.typed::<Int64Type>().write_batch(&ids, None, None).expect("it can be written");
        column.close().expect("it can be written");
        let names = vec![ByteArray::from("Müller"); 100];
        let mut column = rows.next_column().expect("as the schema says").expect("there are three");
        column.typed::<ByteArrayType>().write_batch(&names, None, None).expect("it can be written");
        column.close().expect("it can be written");
        let prices: Vec<f64> = ids.iter().map(|id| *id as f64 / 2.0).collect();
        let mut column = rows.next_column().expect("as the schema says").expect("there are three");
        column.typed::<DoubleType>().write_batch(&prices, None, None).expect("it can be written");
        column.close().expect("it can be written");
        rows.close().expect("it can be written");
    }
    writer.close().expect("it can be written");

    let mut source = suki_connectors::parquet(&path);
    let mut orders: Vec<Order> = source.read();
    assert!(!orders.is_empty());
    // As a durable process does that starts again.
    orders.extend(rest::<Order>(source.clone()));
    let expected = (0..200).map(|id| Order { id, name: "Müller".into(), price: id as f64 / 2.0 });
    assert_eq!(orders, expected.collect::<Vec<_>>());
    let wrong = std::panic::catch_unwind(|| suki_connectors::parquet("/nowhere").read::<Order>());
    assert!(wrong.is_err());
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Cell<T> {
    x: T,
}

/// What is read of a file with one value in a column that a schema describes.
fn read<D: DataType, T: Serialize + DeserializeOwned>(column: &str, value: D::T) -> T {
    // Concurrent tests use the same schemas, so each call needs its own file.
    static FILES: AtomicUsize = AtomicUsize::new(0);
    let path = format!("{}/cell-{}.parquet", env!("CARGO_TARGET_TMPDIR"), FILES.fetch_add(1, Ordering::Relaxed));
    let schema = Arc::new(parse_message_type(&format!("message m {{ required {column}; }}")).expect("it is a schema"));
    let file = std::fs::File::create(&path).expect("the folder can be written");
    let mut writer = SerializedFileWriter::new(file, schema, Arc::default()).expect("it can be written");
    let mut rows = writer.next_row_group().expect("there may be one");
    let mut next = rows.next_column().expect("as the schema says").expect("there is one");
    next.typed::<D>().write_batch(&[value], None, None).expect("it can be written");
    next.close().expect("it can be written");
    rows.close().expect("it can be written");
    writer.close().expect("it can be written");
    suki_connectors::parquet(&path).read::<Cell<T>>().remove(0).x
}

/// What a reader says who gives up.
#[track_caller]
fn refused<T>(read: impl FnOnce() -> T) -> String {
    let panic = std::panic::catch_unwind(std::panic::AssertUnwindSafe(read)).err().expect("it must be refused");
    panic.downcast_ref::<String>().cloned().expect("it has a message")
}

#[test]
fn a_column_is_what_its_field_asks_for() {
    let bytes = |bytes: &[u8]| ByteArray::from(bytes.to_vec());
    assert_eq!(read::<ByteArrayType, String>("binary x", bytes("é".as_bytes())), "é");
    assert_eq!(read::<ByteArrayType, Vec<u8>>("binary x", bytes(&[0, 255])), [0, 255]);
    assert_eq!(read::<Int32Type, f64>("int32 x (DECIMAL(4,2))", -1234), -12.34);
    assert_eq!(read::<Int32Type, i64>("int32 x (DECIMAL(4,2))", 1200), 12);
    assert_eq!(read::<Int32Type, String>("int32 x (DECIMAL(2,2))", -5), "-0.05");
    assert_eq!(read::<Int64Type, String>("int64 x (DECIMAL(18,0))", -5), "-5");
    assert_eq!(read::<Int32Type, String>("int32 x (DATE)", 1), "1970-01-02");
    let time = "int64 x (TIMESTAMP(NANOS,true))";
    assert_eq!(read::<Int64Type, String>(time, 1), "1970-01-01 00:00:00.000000001 +00:00");
    assert_eq!(read::<Int64Type, i64>(time, 1), 1);
    assert_eq!(read::<Int64Type, i64>("int64 x (TIMESTAMP(MILLIS,true))", 1), 1_000_000);
    assert_eq!(read::<Int64Type, String>("int64 x (TIME(NANOS,true))", 1), "00:00:00.000000001");
    assert!(read::<DoubleType, Option<f64>>("double x", f64::NAN).is_some_and(f64::is_nan));
    assert_eq!(read::<Int64Type, i64>("int64 X", 5), 5, "as for tables of text");
    let id = read::<FixedLenByteArrayType, String>("fixed_len_byte_array (16) x (UUID)", vec![16; 16].into());
    assert_eq!(id, "10101010-1010-1010-1010-101010101010");
}

#[test]
fn what_is_no_element_is_refused_with_its_column() {
    let check = |said: String, expect: &str| assert!(said.contains(expect), "{said}");
    let latin = || read::<ByteArrayType, String>("binary x", ByteArray::from(vec![0xe9]));
    check(
        refused(latin),
        "row 1: invalid Cell<String>: column `x`: the bytes are not valid UTF-8: read them as a `Vec<u8>`",
    );
    check(refused(|| read::<Int32Type, i64>("int32 x (DECIMAL(3,2))", 150)), "column `x`: `1.50` is not an integer");
    check(refused(|| read::<Int64Type, u64>("int64 x", -1)), "column `x`: invalid value: integer `-1`, expected u64");
    check(refused(|| read::<Int64Type, u64>("int64 y", 1)), "no column is named `x`; the columns are `y`");
    check(refused(|| read::<Int64Type, String>("int64 x (TIMESTAMP(MILLIS,true))", i64::MAX)), "is out of range");
    let path = format!("{}/cut.parquet", env!("CARGO_TARGET_TMPDIR"));
    std::fs::write(&path, "PAR1 and no more").expect("the folder can be written");
    check(refused(|| suki_connectors::parquet(&path).read::<u64>()), "cut.parquet is not a complete Parquet file");
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Kind {
    Card,
    Cash,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Shop {
    Town,
    Web { page: u64 },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Place {
    city: String,
    at: (f64, f64),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Sale {
    id: u64,
    change: i32,
    kind: Kind,
    note: Option<String>,
    pixels: Vec<u8>,
    lines: Vec<(u64, Option<i64>)>,
    place: Option<Place>,
}

fn sale(id: u64) -> Sale {
    let place = Place { city: "Łódź".into(), at: (51.77, 19.46) };
    Sale {
        id: u64::MAX - id,
        change: -(id as i32),
        kind: if id.is_multiple_of(2) { Kind::Card } else { Kind::Cash },
        note: id.is_multiple_of(3).then(|| format!("note {id}")),
        pixels: (0..id as u8 % 4).collect(),
        lines: (0..id % 3).map(|line| (line, (line == 1).then_some(-1))).collect(),
        place: (!id.is_multiple_of(4)).then_some(place),
    }
}

/// Returns the elements that `source` has not read yet.
fn rest<T: Serialize + DeserializeOwned>(mut source: ParquetConnector) -> Vec<T> {
    std::iter::repeat_with(|| source.read::<T>()).take_while(|piece| !piece.is_empty()).flatten().collect()
}

/// All elements of a table.
fn all<T: Serialize + DeserializeOwned>(path: &str) -> Vec<T> {
    rest(suki_connectors::parquet(path))
}

/// Writes `elements` on a new thread, which is a process as far as the table knows.
fn write_all<T: Serialize + DeserializeOwned + Sync>(path: &str, elements: &[T]) {
    let write = || elements.iter().for_each(|element| drop(suki_connectors::parquet(path).write(element)));
    std::thread::scope(|scope| scope.spawn(write).join()).expect("they can be written");
}

fn folder(name: &str) -> String {
    let path = format!("{}/{name}", env!("CARGO_TARGET_TMPDIR"));
    // It may be there from an earlier run.
    let _ = std::fs::remove_dir_all(&path);
    path
}

#[test]
fn what_is_written_is_read_again() {
    let sales: Vec<Sale> = (0..300).map(sale).collect();
    let path = folder("sales.parquet");
    sales.chunks(100).for_each(|piece| write_all(&path, piece));
    assert_eq!(std::fs::read_dir(&path).expect("it is there").count(), 4, "three parts and a lock");
    assert_eq!(all::<Sale>(&path), sales);
    let path = folder("maps.parquet");
    let mixed = (std::collections::BTreeMap::from([(1u64, 2.5)]), Shop::Web { page: 3 }, 7u128, Shop::Town);
    write_all(&path, std::slice::from_ref(&mixed));
    assert_eq!(all::<(std::collections::BTreeMap<u64, f64>, Shop, u128, Shop)>(&path), [mixed]);
    let large = || suki_connectors::parquet(&folder("large.parquet")).write(&(1, u128::MAX));
    assert!(refused(large).contains("or more than 64 bits"));
    let path = folder("numbers.parquet");
    write_all(&path, &[7u64]);
    assert_eq!(all::<u64>(&path), [7]);
    let path = folder("pairs.parquet");
    let pairs = [(7u64, "a".to_string()), (8, "b".to_string())];
    write_all(&path, &pairs);
    assert_eq!(all::<(u64, String)>(&path), pairs);
}

#[test]
fn integers_and_times_keep_all_digits() {
    assert_eq!(read::<DoubleType, Option<i64>>("double X", 5.0), Some(5));
    for inexact in [5.5, 1e17] {
        assert!(refused(|| read::<DoubleType, i64>("double X", inexact)).contains("column `X`"));
    }
    let time = |nanoseconds: u32| parquet::data_type::Int96::from(vec![nanoseconds, 0, 2_440_589]);
    assert_eq!(read::<Int96Type, i64>("int96 x", time(1_234_567)), 86_400_001_234_567);
    assert_eq!(read::<Int96Type, String>("int96 x", time(1_234_567)), "1970-01-02 00:00:00.001234567 +00:00");
    assert_eq!(read::<Int96Type, String>("int96 x", time(1_000_000)), "1970-01-02 00:00:00.001 +00:00");
}

#[test]
fn partitioned_folders_are_read_with_their_columns() {
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Row {
        x: u64,
        year: Option<u64>,
        city: String,
    }
    let path = folder("partitioned.parquet");
    let write = |partition: &str, x: u64| write_all(&format!("{path}/{partition}"), &[Cell { x }]);
    write("plain", 0);
    assert!(refused(|| all::<Row>(&path)).contains("plain is neither a .parquet file nor a partition folder"));
    write("year=2025/city=S%C3%A3o Paulo", 1);
    write("year=__HIVE_DEFAULT_PARTITION__/city=007", 2);
    let part = format!("{path}/year=2025/city=S%C3%A3o Paulo");
    std::fs::rename(format!("{part}/part-000001.parquet"), format!("{part}/000000_0")).expect("it is there");
    let mut source = suki_connectors::parquet(&path);
    let row = |x, year, city: &str| Row { x, year, city: city.into() };
    suki_connectors::stop_clock();
    assert_eq!(source.read::<Row>(), [row(1, Some(2025), "São Paulo"), row(2, None, "007")]);
    assert_eq!(source.clone().read::<Row>(), []);
    write("year=2024/city=Bern", 3);
    assert!(refused(|| source.clone().read::<Row>()).contains("it now starts with different rows"));
}

/// Writes until it is killed; `SUKI_WRITES` is where.
#[test]
fn writes() {
    let Ok(path) = std::env::var("SUKI_WRITES") else { return };
    for id in 0..u64::MAX {
        suki_connectors::parquet(&path).write(&sale(id));
        println!("written {id}");
    }
}

#[test]
fn a_writer_that_is_killed_loses_nothing() {
    use std::io::BufRead;
    let path = folder("killed.parquet");
    let mut writer = std::process::Command::new(std::env::current_exe().expect("it is this program"))
        .args(["--exact", "writes", "--nocapture"])
        .env("SUKI_WRITES", &path)
        .stdout(std::process::Stdio::piped())
        .spawn()
        .expect("it is this program");
    let lines = std::io::BufReader::new(writer.stdout.take().expect("it was asked for")).lines().map_while(Result::ok);
    let told = lines.filter_map(|line| line.split("written ").nth(1)?.parse::<u64>().ok()).nth(500).expect("it writes");
    writer.kill().expect("it is ours");
    writer.wait().expect("it is ours");
    assert_eq!(all::<Sale>(&path), [], "no part is complete");
    let last = sale(1_000_000);
    write_all(&path, std::slice::from_ref(&last));
    let found = all::<Sale>(&path);
    assert!(found.len() as u64 >= told + 2, "{} of {told}", found.len());
    let before = found.len() - 1;
    assert_eq!(found[..before], (0..before as u64).map(sale).collect::<Vec<_>>());
    assert_eq!(found[before], last);
}
