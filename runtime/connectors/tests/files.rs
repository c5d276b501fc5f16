//! Tables and lines of JSON as people, Windows and spreadsheets save them.

#![cfg(feature = "csv")]

use serde::{Deserialize, Serialize};
use std::path::PathBuf;
use suki_connectors::{CsvConnector, csv, json_lines};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Order {
    id: u64,
    name: String,
    price: f64,
    note: Option<String>,
}

fn order(id: u64, name: &str, price: f64) -> Order {
    Order { id, name: name.into(), price, note: None }
}

/// Writes a file. Also stops the clock of this thread's sources, so that one `read` returns all rows of a small file.
fn file(name: &str, content: impl AsRef<[u8]>) -> String {
    suki_connectors::stop_clock();
    let path = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(name);
    std::fs::write(&path, content).expect("the folder can be written");
    path.display().to_string()
}

/// What a reader says who gives up.
#[track_caller]
fn refused<T>(read: impl FnOnce() -> T) -> String {
    let panic = std::panic::catch_unwind(std::panic::AssertUnwindSafe(read)).err().expect("it must be refused");
    panic.downcast_ref::<String>().cloned().expect("it has a message")
}

#[test]
fn tables_are_read_whatever_saved_them() {
    let expected = [order(1, "Müller, Anna", 12.5), order(2, "Li", 1234.56)];
    let check = |name: &str, text: &str| {
        let units: Vec<u8> = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        let all =
            [text.as_bytes().to_vec(), format!("\u{feff}{text}").into(), units, text.replace('\n', "\r\n").into()];
        for (number, bytes) in all.into_iter().enumerate() {
            let path = file(&format!("{name}-{number}.csv"), bytes);
            assert_eq!(csv(&path).read::<Order>(), expected, "{name} {number}");
        }
    };
    check("plain", "id,name,price\n1,\"Müller, Anna\",12.5\n2,Li,1234.56\n");
    check("semicolons", "id;name;price\n1;Müller, Anna;12,50\n2;Li;1.234,56\n");
    check("tabs", "id\tname\tprice\n1\tMüller, Anna\t12.5\n2\tLi\t1,234.56\n");
    check("stated", "sep=;\nid;name;price\n1;Müller, Anna;12,5\n2;Li;1234,56");
    check("titled", "Orders of June;;\n;;\nID ;Name;Price;other\n1;Müller, Anna;12,5;x\n;;;\n2;Li;1234,56;y\n;;;\n");
    check("typed", "id, name, price\n1,\"Müller, Anna\", 12.5\n2, Li, 1234.56\n");
    check("quotes behind a space", "id,name,price\n1, \"Müller, Anna\" ,12.5\n2,Li,1234.56\n");
    check("aligned", "id | name         | price\n1  | Müller, Anna | 12.5\n2  | Li           | 1234.56\n");
    check("other order", "price|note|name|id\n12.5||Müller, Anna|1\n1234.56||Li|2\n");
}

#[test]
fn slow_turns_do_not_shrink_pieces_while_the_clock_is_stopped() {
    let path = file("slow.csv", "1\n2\n");
    for _ in 0..5 {
        suki_runtime::answers::io(|| {
            std::thread::sleep(std::time::Duration::from_millis(25));
            Vec::new()
        });
        assert_eq!(csv(&path).read::<u64>(), [1, 2]);
    }
}

#[test]
fn a_space_in_one_cell_is_text() {
    let path = file("space.csv", "id,name,price\n1, a,2\n2,b ,3\n");
    assert_eq!(csv(&path).read::<Order>(), [order(1, " a", 2.0), order(2, "b ", 3.0)]);
}

#[test]
fn what_is_ambiguous_is_refused_with_its_fix() {
    let check = |text: &str, mend: fn(CsvConnector) -> CsvConnector, expect: &str| {
        let path = file(&format!("refused-{}.csv", text.len()), text);
        let said = refused(|| mend(csv(&path)).read::<Order>());
        assert!(said.contains(expect), "{text:?}: {said}");
    };
    let same: fn(CsvConnector) -> CsvConnector = |table| table;
    check("id;name;price\n1;a;7\n2;b;1.234\n", same, "line 3: column `price`: `1.234` could mean 1234 or 1.234: add");
    check("id,name,price\n1,a,\n", same, "line 2: column `price`: it is empty");
    check("id,name,price\n1,a,many\n", same, "column `price`: `many` is not a number");
    check("id,name,price\n1,a,1e999\n", same, "column `price`: `1e999` is too large for an f64");
    check("1,a,2\nid,name,price\n2,b,3\n", same, "the row `1`, `a`, `2` comes before the header `id`, `name`, `price`");
    check("id,name,price\n1,a,2\nid,name,price,note\n2,b,3,x\n", same, "the row `1`, `a`, `2` comes before");
    check("id,name\n1,a\n", same, "no column is named `price`");
    check("a,b\n1,2\n", same, "no header row has a column `id`, `name`, `price`, `note`: the first row is `a`, `b`");
    check("id,name,price,price\n1,a,2,3\n", same, "columns 3 and 4 are both named `price`");
    check("id;name;price\n1;a;12,5\n", CsvConnector::decimal_point, "with decimals after `.`");
    let path = file("latin.csv", b"id,name,price\n1,M\xfcller,2\n");
    assert!(refused(|| csv(&path).read::<Order>()).contains("line 2, column 2: invalid UTF-8"));
    assert_eq!(csv(&path).windows_1252().read::<Order>(), [order(1, "Müller", 2.0)]);
    let path = file("thousands.csv", "id;name;price\n1;a;1.234\n");
    assert_eq!(csv(&path).decimal_comma().read::<Order>(), [order(1, "a", 1234.0)]);
    assert_eq!(csv(&path).decimal_point().read::<Order>(), [order(1, "a", 1.234)]);
    assert!(refused(|| csv("/nowhere.csv").read::<Order>()).contains("/nowhere.csv cannot be read"));
    assert!(refused(|| csv(&file("book.xlsx", b"PK\x03\x04")).read::<Order>()).contains("save the sheet as CSV"));
}

#[test]
fn tuples_take_columns_in_order() {
    let path = file("pairs.csv", "7;1,5\n8;2,25\n");
    assert_eq!(csv(&path).read::<(u64, f64)>(), [(7, 1.5), (8, 2.25)]);
    let path = file("named.csv", "n,square\n2,4\n3,9\n");
    assert_eq!(csv(&path).read::<(u64, u64)>(), [(2, 4), (3, 9)]);
    let path = file("decimals.csv", "1,5;2,5\n3,5;4,5\n");
    assert_eq!(csv(&path).read::<(f64, f64)>(), [(1.5, 2.5), (3.5, 4.5)]);
    let path = file("open.csv", "a,b;c\nd,e;f\n");
    assert!(refused(|| csv(&path).read::<(String, String)>()).contains("could be `,` or `;`"));
    assert_eq!(csv(&path).separator(';').read::<(String, String)>()[1], ("d,e".into(), "f".into()));
}

#[test]
fn large_files_come_in_pieces_and_go_on_where_they_were() {
    let text: String = (0..20_000).map(|id| format!("{id},{}\n", id * 2)).collect();
    let mut table = csv(&file("large.csv", format!("id,double\n{text}")));
    let first = table.read::<(u64, u64)>();
    assert!((1..20_000).contains(&first.len()), "{}", first.len());
    // As a durable process does that starts again.
    let mut again = table.clone();
    let rest = std::iter::repeat_with(|| again.read::<(u64, u64)>()).take_while(|piece| !piece.is_empty()).flatten();
    let all: Vec<(u64, u64)> = first.into_iter().chain(rest).collect();
    assert!(all == (0..20_000).map(|id| (id, id * 2)).collect::<Vec<_>>());
}

#[test]
fn lines_of_json() {
    let mut orders = json_lines(&file(
        "orders.jsonl",
        "\u{feff}{\"id\":1,\"name\":\"a\",\"price\":2.5}\r\n\r\n{\"id\":2,\"name\":\"b\",\"price\":3}",
    ));
    assert_eq!(orders.read::<Order>(), [order(1, "a", 2.5), order(2, "b", 3.0)]);
    assert!(orders.read::<Order>().is_empty());
    let path = file("wrong.jsonl", "1\n2\n\"three\"\n");
    assert!(refused(|| json_lines(&path).read::<u64>()).contains("line 3: `\"three\"` is not a valid u64 in JSON"));
    let path = file("list.json", "[{\"id\":1},\n{\"id\":2}]");
    assert!(refused(|| json_lines(&path).read::<Order>()).contains("jq -c '.[]'"));
}

#[test]
fn what_is_written_is_read_again() {
    let all = [order(1, "a, \"b\"", 2.5), order(2, "Ä\n;", 0.1)];
    for name in ["written.csv", "written.jsonl"] {
        let path = file(name, "");
        for order in &all {
            let said = if name.ends_with("csv") { csv(&path).write(order) } else { json_lines(&path).write(order) };
            assert_eq!(said, "");
        }
        let read = if name.ends_with("csv") { csv(&path).read::<Order>() } else { json_lines(&path).read::<Order>() };
        assert_eq!(read, all);
    }
    let text = std::fs::read_to_string(file("unused", "").replace("unused", "written.csv")).expect("it is there");
    assert!(text.starts_with("id,name,price,note\n") && text.matches("id,").count() == 1, "{text}");
    let path = file("nested.csv", "");
    let map = std::collections::BTreeMap::from([("a", 1)]);
    assert!(refused(|| csv(&path).write(&map)).contains("`json_lines` accepts any"));
}

#[test]
fn a_number_format_comes_from_its_own_column() {
    let read = |name: &str, text: &str| csv(&file(name, text)).read::<Order>()[0].price;
    assert_eq!(read("host.csv", "id,name,price,host\n1,Li,1.234,192.168.100.200\n"), 1.234);
    assert_eq!(read("list.csv", "id,name,price,note\n1,Li,1.125,\"3,4\"\n"), 1.125);
    assert_eq!(read("own.csv", "id;name;price;note\n1;Li;1.234;2.1\n2;Bo;0,5;2.2\n"), 1234.0);
    for text in ["id;name;price;note\n1;Li;1.234;2.1\n", "id,name,price,note\n1,Li,\"1,234\",2.1\n"] {
        assert!(refused(|| read("version.csv", text)).contains("could mean 1234 or 1.234"), "{text}");
    }
}

#[test]
fn damaged_rows_are_refused_with_their_line() {
    let check = |rows: &str, expect: &str| {
        for end in ["\n", "\r\n", "\r"] {
            let path = file("damaged.csv", format!("id,name,price,note\n\n0,\"a\nb\",1,\n{rows}").replace('\n', end));
            let said = refused(|| csv(&path).read::<Order>());
            assert!(said.contains(&format!("line 5: {expect}")), "{rows:?} {end:?}: {said}");
        }
    };
    check("1,Li,1,234.50,x\n", "the number of cells is 5 in this row and 4 in the header");
    check("1,Li,1,234.50,\n", "the number of cells is 5");
    check("1,Li,3", "the number of cells is 3");
    check("1,Li,2.5,\"urgent\n2,Bo,3.5,x\n", "a quote opens a cell and is never closed");
    check("1,Li,2.5,\"urgent\n2,Bo,3.5,\"x\"\n", "text follows the closing quote");
    check("1,\"a \\\"b\\\" c\",2.5,x\n", "text follows the closing quote");
    let header = file("header.csv", "id,name,price,\"note\n1,Li,2.5,x\n");
    assert!(refused(|| csv(&header).read::<Order>()).contains("line 1: a quote opens"));
    let header = file("header.csv", b"id,name,price,gr\xf6\xdfe\n1,Li,2.5,1\n");
    assert!(refused(|| csv(&header).read::<Order>()).contains("line 1, column 4: invalid UTF-8"));
    let header = file("header.csv", format!("id,name,price,{}\n1,Li,2.5,1\n", "x".repeat(70_000)));
    assert_eq!(csv(&header).read::<Order>(), [order(1, "Li", 2.5)]);
    assert_eq!(csv(&file("ragged.csv", "1,2\n3\n")).read::<Vec<u64>>(), [vec![1, 2], vec![3]]);
}

#[test]
fn a_first_row_with_a_missing_value_is_no_header() {
    for text in ["Li,\nBo,2\n", "Li,n/a\nBo,2\n", "Li,-\nBo,2\n", "Li,inf\nBo,2\n", "Li,#REF!\nBo,2\n"] {
        let path = file("first.csv", text);
        assert!(refused(|| csv(&path).read::<(String, u64)>()).contains("line 1: column 2"), "{text}");
    }
    let path = file("hint.csv", "sep=;\nLi;a\n");
    assert_eq!(csv(&path).read::<(String, String)>(), [("Li".into(), "a".into())]);
}

/// A clone has the position and no open file, like a connector that is loaded from a snapshot.
#[test]
fn a_source_resumes_only_in_the_same_rows() {
    let (mut table, mut lines) = (csv(&file("resumed.csv", "1\n2\n")), json_lines(&file("resumed.jsonl", "1\n2\n")));
    assert_eq!([table.read::<u64>(), lines.read()], [[1, 2]; 2]);
    let write = |text: &str| drop(["resumed.csv", "resumed.jsonl"].map(|name| file(name, text)));
    write("1\r\n2\r\n3\r\n");
    assert_eq!([table.clone().read::<u64>(), lines.clone().read()], [[3]; 2]);
    for (text, expect) in [("7\n8\n9\n", "it now starts with different rows"), ("1\n", "it now has only 1")] {
        write(text);
        for said in [refused(|| table.clone().read::<u64>()), refused(|| lines.clone().read::<u64>())] {
            assert!(said.contains("2 rows were read") && said.contains(expect), "{said}");
        }
    }
}

/// These rows were accepted when the position was stored: the first as a header, the second despite its extra cell.
#[test]
fn a_position_without_a_checksum_is_resumed() {
    let path = file("stored.csv", "Li,\nBo,2,x\nAl,3\n");
    let options = serde_json::json!({ "separator": null, "decimal": null, "is_windows_1252": false });
    let stored = serde_json::json!({ "path": path, "options": options, "taken": 1 });
    let mut table: CsvConnector = serde_json::from_value(stored).expect("it has all fields that are needed");
    assert_eq!(table.read::<(String, u64)>(), [("Al".into(), 3)]);
    assert_eq!(table.clone().read::<(String, u64)>(), []);
}

#[test]
fn a_sink_continues_an_existing_file_or_refuses_it() {
    let path = file("continued.csv", "\u{feff}ID,Name,Price,Note\n9,Bo,1.5,\n");
    csv(&path).write(&order(1, "Li", 2.5));
    assert_eq!(csv(&path).read::<Order>(), [order(9, "Bo", 1.5), order(1, "Li", 2.5)]);
    let path = file("unended.jsonl", "[9]");
    json_lines(&path).write(&[1]);
    assert_eq!(json_lines(&path).read::<[u64; 1]>(), [[9], [1]]);
    for before in ["price,id,note,name\n", "id;name;price;note\n", "id,name,price\n"] {
        let path = file("reordered.csv", before);
        assert!(refused(|| csv(&path).write(&order(1, "Li", 2.5))).contains("its columns are"), "{before}");
        assert_eq!(std::fs::read_to_string(path).expect("it is there"), before);
    }
}

#[test]
fn a_sink_refuses_a_last_row_that_may_be_incomplete() {
    let check = |before: &str, write: fn(&str) -> String| {
        let path = file("doubtful.txt", before);
        assert!(refused(|| write(&path)).contains("its last row may be incomplete"), "{before:?}");
        assert_eq!(std::fs::read_to_string(path).expect("it is there"), before);
    };
    for before in ["6,1\n7,12", "7,12\0\0", "7,\"a, ", "7,\"a\n"] {
        check(before, |path| csv(path).write(&(8, 1)));
    }
    check("1\n12", |path| suki_connectors::lines(path).write(&8));
    check("1\n12", |path| json_lines(path).write(&8));
}

#[test]
fn a_sink_removes_a_json_line_that_a_kill_has_cut_off() {
    for torn in ["{\"id\":2,\"na".to_string(), format!("[\"{}", "x".repeat(10_000))] {
        let path = file(&format!("torn-{}.jsonl", torn.len()), format!("9\n{torn}"));
        json_lines(&path).write(&1);
        assert_eq!(std::fs::read_to_string(path).expect("it is there"), "9\n1\n");
    }
}

/// A limit on the size of files stands in for a full disk. It holds for a whole process, so the test runs itself under it.
#[test]
fn a_failed_write_leaves_no_partial_row() {
    if std::env::var_os("HAS_SIZE_LIMIT").is_none() {
        let mut limited = std::process::Command::new("sh");
        limited.args(["-c", "trap '' XFSZ; ulimit -f 8; exec \"$0\" a_failed_write_leaves_no_partial_row"]);
        let output = limited.arg(std::env::current_exe().expect("it runs")).env("HAS_SIZE_LIMIT", "yes").output();
        let printed = String::from_utf8(output.expect("there is a shell").stdout).expect("it is text");
        return assert!(printed.contains("ok. 1 passed"), "{printed}");
    }
    let long = order(2, &"x".repeat(100_000), 1.0);
    let (table, lines) = (file("full.csv", ""), file("full.jsonl", "9\n"));
    csv(&table).write(&order(1, "Li", 2.5));
    assert!(refused(|| csv(&table).write(&long)).contains("cannot be written"));
    assert!(refused(|| json_lines(&lines).write(&long)).contains("cannot be written"));
    assert_eq!(std::fs::read_to_string(table).expect("it is there"), "id,name,price,note\n1,Li,2.5,\n");
    assert_eq!(std::fs::read_to_string(lines).expect("it is there"), "9\n");
}

#[test]
fn formulas_are_written_only_on_request() {
    let row = ("=1+1", "@SUM(A1,A2)", "\t-x", "+49 30", -2.5, "-7", "a,=\"b\"", "");
    let written = |name: &str, options: fn(CsvConnector) -> CsvConnector| {
        let path = file(name, "");
        options(csv(&path)).write(&row);
        std::fs::read_to_string(path).expect("it is there")
    };
    let safe = "'=1+1,\"'@SUM(A1,A2)\",'\t-x,'+49 30,-2.5,-7,\"a,=\"\"b\"\"\",\n";
    assert_eq!(written("safe.csv", |table| table), safe);
    assert_eq!(written("formulas.csv", CsvConnector::allow_formulas), safe.replace('\'', ""));
}

/// Run alone, `cargo test -p suki-connectors`, this has the features that generated programs have.
#[test]
fn doubles_keep_all_digits() {
    assert_eq!(json_lines(&file("double.jsonl", "945.2706955539223")).read::<f64>(), [945.270_695_553_922_3]);
}

#[test]
fn blank_elements_are_read_back() {
    fn check<T: Serialize + serde::de::DeserializeOwned + PartialEq + std::fmt::Debug>(name: &str, elements: &[T]) {
        let path = file(name, "");
        elements.iter().for_each(|element| drop(csv(&path).write(element)));
        assert_eq!(csv(&path).read::<T>(), elements, "{name}");
    }
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Note {
        id: Option<u64>,
        text: String,
    }
    check("blank-strings.csv", &["", "a", " ", "\u{a0}", "b", ""].map(String::from));
    check("blank-options.csv", &[Some(1_u64), None, Some(3)]);
    check("blank-pairs.csv", &[(None, String::new()), (Some(1_u64), "a".into()), (None, " ".into())]);
    check("blank-structs.csv", &[None, Some(1), None].map(|id| Note { id, text: String::new() }));
    check::<Order>("no-rows.csv", &[]);
}

#[test]
fn blank_rows_that_are_not_elements_are_skipped() {
    let quoted = file("quoted-padding.csv", "\"id\",\"name\",\"price\"\n\"\",\"\",\"\"\n\"1\",\"a\",\"2\"\n");
    assert_eq!(csv(&quoted).read::<Order>(), [order(1, "a", 2.0)]);
    let padded = file("padding.csv", "a,b\n,\n\"\"\nc,d\n");
    assert_eq!(csv(&padded).read::<(String, String)>().len(), 2);
}

#[test]
fn a_stored_position_that_did_not_count_blank_rows_stays_valid() {
    let path = file("old-position.csv", "a\n\"\"\nb\nc\n");
    let options = serde_json::json!({ "separator": null, "decimal": null, "is_windows_1252": false });
    let stored = serde_json::json!({ "path": path, "options": options, "taken": 2 });
    assert_eq!(serde_json::from_value::<CsvConnector>(stored).expect("it is a position").read::<String>(), ["c"]);
}

fn gzip(text: &str) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    std::io::Write::write_all(&mut encoder, text.as_bytes()).expect("it writes to memory");
    encoder.finish().expect("it writes to memory")
}

#[test]
fn all_members_of_a_gzip_file_are_read() {
    let path = file("members.gz", [gzip("\u{feff}1\r\n2"), gzip("3\n"), vec![0; 512]].concat());
    assert_eq!(json_lines(&path).read::<u64>(), [1, 23]);
    assert_eq!(csv(&path).read::<u64>(), [1, 23]);
    assert_eq!(suki_connectors::lines(&path).read::<String>(), ["1", "23"]);
}

#[test]
fn a_damaged_gzip_file_is_refused() {
    let whole = gzip(&(0..40_000).map(|number| format!("{number}\n")).collect::<String>());
    let mut flipped = whole.clone();
    flipped[whole.len() - 6] ^= 1;
    for (damaged, cause) in [
        (&whole[..5], "truncated"),
        (&whole[..whole.len() * 3 / 4], "truncated"),
        (&whole[..whole.len() - 1], "truncated"),
        (&flipped[..], "checksum"),
        (&[&whole[..], &[0], &whole[..]].concat()[..], "other data"),
    ] {
        let path = file("damaged.gz", damaged);
        let (mut json, mut table, mut lines) = (json_lines(&path), csv(&path), suki_connectors::lines(&path));
        for why in [
            refused(|| while !json.read::<u64>().is_empty() {}),
            refused(|| while !table.read::<u64>().is_empty() {}),
            refused(|| while !lines.read::<String>().is_empty() {}),
        ] {
            assert!(why.contains("damaged.gz") && why.contains(cause), "{why}");
        }
    }
}

#[test]
fn non_finite_floats_and_long_quoted_cells_are_read_as_written() {
    let (long, mut text) = ("1,a\n".repeat(1 << 16), Vec::new());
    let rows = [order(1, "a", f64::NAN), order(2, "b", f64::INFINITY), order(3, &long, f64::NEG_INFINITY)];
    rows.iter().for_each(|row| suki_runtime::staged::Format::encode(&csv(""), row, row.id == 1, &mut text));
    let found = csv(&file("non-finite.csv", text)).read::<Order>();
    assert!(found[0].price.is_nan() && found[1..] == rows[1..]);
}

#[test]
fn a_file_may_grow_or_be_replaced_while_it_is_read_but_not_be_overwritten() {
    const ROWS: usize = 30_000;
    type Reader = Box<dyn FnMut() -> usize>;
    fn reader<C: 'static, T: 'static>(mut connector: C, read: fn(&mut C) -> Vec<T>) -> Reader {
        Box::new(move || read(&mut connector).len())
    }
    let formats: [fn(&str) -> Reader; 3] = [
        |path| reader(suki_connectors::lines(path), |it| it.read::<String>()),
        |path| reader(json_lines(path), |it| it.read::<u64>()),
        |path| reader(csv(path), |it| it.read::<(u64,)>()),
    ];
    let rows = |digit: &str, count: usize| format!("{}\n", digit.repeat(14)).repeat(count);
    for open in formats {
        let count = |new: String, is_renamed: bool| {
            let path = file("changing.txt", rows("1", ROWS));
            std::fs::File::open(&path).and_then(|it| it.set_modified(std::time::UNIX_EPOCH)).expect("it is ours");
            let mut read = open(&path);
            let first = read();
            std::fs::rename(file(if is_renamed { "changed.txt" } else { "changing.txt" }, new), path)
                .expect("it is ours");
            first + std::iter::repeat_with(read).take_while(|count| *count > 0).sum::<usize>()
        };
        assert_eq!([count(rows("1", ROWS + 5), false), count(rows("2", 1), true)], [ROWS + 5, ROWS]);
        for new in [rows("1", 1), rows("1", ROWS - 1), rows("2", ROWS), rows("2", 2 * ROWS)] {
            let error = refused(|| count(new, false));
            assert!(error.contains("changing.txt") && error.contains("has changed while it was read"), "{error}");
        }
    }
}

#[test]
fn lines_refuses_an_element_with_a_line_break() {
    use suki_runtime::staged::Format;
    let path = file("broken-lines.txt", "");
    let sink = suki_connectors::lines(&path);
    for (text, shown) in [("a\nb", "a\\nb"), ("a\rb", "a\\rb"), ("a\r\n", "a\\r\\n")] {
        let expect = format!("broken-lines.txt: the element `{shown}` contains a line break");
        for error in [refused(|| sink.write(text)), refused(|| sink.encode(text, true, &mut Vec::new()))] {
            assert!(error.contains(&expect) && error.contains("`json_lines`"), "{error}");
        }
    }
    sink.write("a\tb");
    assert_eq!(std::fs::read_to_string(&path).expect("it exists"), "a\tb\n");
}

#[test]
fn json_lines_refuses_a_number_that_json_lacks() {
    let path = file("non-finite.jsonl", "");
    let error = refused(|| json_lines(&path).write(&order(1, "a", f64::INFINITY)));
    assert!(error.contains("it contains the number inf"), "{error}");
    assert_eq!(std::fs::read_to_string(&path).expect("it exists"), "");
}
