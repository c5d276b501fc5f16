//! A file that is cut into blocks yields the elements and the errors that one reader finds.

#![cfg(feature = "csv")]

#[path = "../../../verification/semantics/src/splitmix.rs"]
mod splitmix;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::fmt::Debug;
use std::panic::{AssertUnwindSafe, catch_unwind};
use suki_connectors::{CsvConnector, JsonLinesConnector, LinesConnector, csv, json_lines, lines};
use suki_runtime::staged::blocks::{self, BlockSize};

const SIZES: [BlockSize; 3] = [|_| 1, |_| 7, |_| 5_000];

fn saved(name: &str, bytes: &[u8]) -> String {
    let path = format!("{}/blocks-{name}", env!("CARGO_TARGET_TMPDIR"));
    std::fs::write(&path, bytes).expect("the folder can be written");
    path
}

/// Returns all pieces joined, or the message of the refusal.
fn outcome<T>(next: impl FnMut() -> Option<Vec<T>>) -> Result<Vec<T>, String> {
    let all = catch_unwind(AssertUnwindSafe(|| std::iter::from_fn(next).flatten().collect()));
    all.map_err(|panic| *panic.downcast().expect("it has a message"))
}

/// Returns all elements. One `read` may return fewer, because pieces shrink on a busy machine.
fn to_end<C, T>(mut connector: C, read: fn(&mut C) -> Vec<T>) -> Vec<T> {
    std::iter::from_fn(|| Some(read(&mut connector)).filter(|piece| !piece.is_empty())).flatten().collect()
}

/// Compares both ways of reading and an alternation of them, and returns whether the file is valid.
///
/// With `restarts`, each block comes from a resumed connector.
#[track_caller]
fn check<C: Clone, T: Debug + PartialEq>(connector: &C, read: fn(&mut C) -> Vec<T>, restarts: bool) -> bool {
    let mut whole = connector.clone();
    let expected = outcome(|| Some(read(&mut whole)).filter(|piece| !piece.is_empty()));
    for size in SIZES {
        let mut cutter = connector.clone();
        let found = outcome(|| {
            if restarts {
                cutter = cutter.clone();
            }
            let block = Some(blocks::cut(size, || drop(read(&mut cutter)))).filter(|block| !block.is_empty())?;
            Some(blocks::parse(block, || read(&mut connector.clone())))
        });
        assert_eq!(found, expected);
        let (mut source, mut turns) = (connector.clone(), 0);
        let migrated = outcome(|| {
            (source, turns) = (source.clone(), turns + 1);
            if turns % 3 == 0 {
                return Some(read(&mut source)).filter(|piece| !piece.is_empty());
            }
            let block = Some(blocks::cut(size, || drop(read(&mut source)))).filter(|block| !block.is_empty())?;
            Some(blocks::parse(block, || read(&mut connector.clone())))
        });
        assert_eq!(migrated, expected);
    }
    expected.is_ok()
}

#[test]
#[ignore = "slow: checks many or large cases"]
fn quoted_line_breaks_stay_in_their_rows() {
    let pieces = ["a", ",", " ", "\"", "\n", "\r", "\r\n", "\"b\n\"\"\n\",", "\u{feff}"];
    let (mut seed, mut valid) = (1_u64, 0);
    let mut piece = || pieces[splitmix::next(&mut seed) as usize % pieces.len()];
    for _ in 0..500 {
        let text: String = std::iter::once("x\n").chain((0..8).map(|_| piece())).collect();
        let table = csv(&saved("quotes", text.as_bytes())).separator(',');
        valid += usize::from(check(&table, CsvConnector::read::<Vec<String>>, false));
    }
    assert!((100..450).contains(&valid), "{valid}");
}

#[test]
fn later_blocks_have_the_layout_of_the_first() {
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Sale {
        name: String,
        price: f64,
    }
    let text = format!("sep=;\nSales;\n\nPrice;Name\n1,5;\"{}\"\n1.234;b", "long\n".repeat(900));
    let wide: Vec<u8> = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let is_valid = |bytes: &[u8]| check(&csv(&saved("layout", bytes)), CsvConnector::read::<Sale>, true);
    assert!(is_valid(text.as_bytes()) && is_valid(&wide) && is_valid(b""));
    assert!(!is_valid(format!("{text}\n1;c;d\n").as_bytes()));
    assert!(!check(&csv(&saved("layout", b"\n\n1,2\n3,4,5\n")), CsvConnector::read::<(u8, u8)>, true));
}

#[test]
fn lines_keep_their_numbers() {
    for text in [&b"1\r\n\n22\n3"[..], b"", b"1\r2\r", b"1\r2\n3\n", b"1\n\n2\n\xff\n"] {
        let path = saved("lines", text);
        check(&json_lines(&path), JsonLinesConnector::read::<u64>, true);
        check(&lines(&path), LinesConnector::read::<String>, true);
    }
}

#[test]
fn one_reader_can_stop_within_a_block() {
    let text: String = (0..9_000).map(|row| format!("{row}\n")).collect();
    let (mut source, mut rows) = (csv(&saved("long", format!("n\n{text}").as_bytes())), Vec::new());
    for _ in 0..2 {
        rows.extend(source.read::<u64>());
        let block = blocks::cut(SIZES[2], || drop(source.read::<u64>()));
        rows.extend(blocks::parse(block, || source.clone().read::<u64>()));
        source = source.clone();
    }
    assert!(rows.len() > 2_000 && rows.iter().copied().eq(0..rows.len() as u64), "{rows:?}");
}

#[test]
fn a_file_that_changes_before_a_restart_is_refused() {
    let mut cutter = lines(&saved("changed", b"a\nb\n"));
    blocks::cut(SIZES[0], || drop(cutter.read::<String>()));
    saved("changed", b"c\n");
    let resumed = || Some(blocks::cut(SIZES[0], || drop(cutter.clone().read::<String>()))).filter(|it| !it.is_empty());
    assert!(outcome(resumed).is_err_and(|why| why.contains("has changed")));
}

/// A CR in the first line leaves the whole file to the general reader.
#[test]
fn rows_without_quotes_are_read_alike_by_both_readers() {
    let pieces = ["a", ",", " ", "\n", "\u{a0}"];
    for number in 0..pieces.len().pow(4) {
        let text: String = (0..4).map(|at| pieces[number / pieces.len().pow(at) % pieces.len()]).collect();
        let [fast, general] = ["\n", "\r\n"].map(|end| {
            let mut table = csv(&saved("unquoted", format!("x,y{end}{text}\n{text}").as_bytes())).separator(',');
            outcome(|| Some(table.read::<(String, String)>()).filter(|piece| !piece.is_empty()))
        });
        assert_eq!(fast, general, "{text:?}");
    }
}

fn directory(name: &str, files: &[(&str, &str)]) -> String {
    let path = format!("{}/blocks-{name}", env!("CARGO_TARGET_TMPDIR"));
    let _ = std::fs::remove_dir_all(&path);
    std::fs::create_dir(&path).expect("the folder can be written");
    files.iter().for_each(|(file, text)| drop(saved(&format!("{name}/{file}"), text.as_bytes())));
    path
}

#[test]
fn a_directory_is_read_in_the_order_of_its_numbers() {
    let files = [("10.csv", "n;m\n3;4\n"), ("9.csv", "n,m\n1,2"), ("0.csv", ""), ("_SUCCESS", "x"), (".3.part", "x")];
    let table = csv(&directory("parts", &files));
    assert_eq!(to_end(table.clone(), CsvConnector::read::<(u8, u8)>), [(1, 2), (3, 4)]);
    assert!(check(&table, CsvConnector::read::<(u8, u8)>, true));
    let path = directory("parts", &[("a.log.1", "1\n2"), ("a.log.2", "\u{feff}3\n")]);
    assert_eq!(to_end(json_lines(&path), JsonLinesConnector::read::<u8>), [1, 2, 3]);
    assert!(check(&lines(&path), LinesConnector::read::<String>, true));
    assert!(csv(&directory("parts", &[])).read::<u8>().is_empty());
}

#[test]
fn a_restart_accepts_only_valid_files_behind_its_position() {
    for (added, expected) in [
        (("6.csv", "n\n6\n"), "Ok([6])"),
        (("4.csv", "4\n"), "has changed"),
        (("6.csv", "6x\n7\n"), "6.csv, line 1"),
        (("README.md", "6\n"), "different extensions"),
    ] {
        let mut whole = csv(&directory("grown", &[("5.csv", "5\n")]));
        let mut split = whole.clone();
        whole.read::<u8>();
        blocks::cut(SIZES[0], || drop(split.read::<u8>()));
        directory("grown", &[("5.csv", "5\n"), added]);
        for mut resumed in [whole.clone(), split.clone()] {
            let found = outcome(|| Some(resumed.read::<u8>()).filter(|piece| !piece.is_empty()));
            assert!(format!("{found:?}").contains(expected), "{found:?}");
        }
    }
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Visit {
    page: String,
    country: Option<String>,
}

/// Checks that one reader and the partitions agree on a directory, and that the outcome contains `expected`.
#[track_caller]
fn check_directory<T: Debug + PartialEq + Serialize + DeserializeOwned>(name: &str, texts: &[&str], expected: &str) {
    let files: Vec<_> = ["1.csv", "2.csv", "3.csv"].into_iter().zip(texts.iter().copied()).collect();
    let mut table = csv(&directory(name, &files));
    check(&table, CsvConnector::read::<T>, true);
    let found = format!("{:?}", outcome(|| Some(table.read::<T>()).filter(|piece| !piece.is_empty())));
    assert!(found.contains(expected), "{texts:?}: {found}");
}

#[test]
fn the_files_of_a_directory_agree_on_their_columns() {
    let pairs = |texts: &[&str], expected| check_directory::<(u8, u8)>("columns", texts, expected);
    pairs(&["from,to\n1,2\n", "to,from\n4,3\n"], "2.csv: its columns are `to`, `from`, but");
    pairs(&["from,to\n", "1,2\n", "to,from\n4,3\n"], "3.csv: its columns are");
    pairs(&["1,2\n", "9,3,4\n"], "2.csv: the number of columns is 3 here and 2 in");
    pairs(&["from,to\n1,2\n", "", "From;To\n3;4\n"], "Ok([(1, 2), (3, 4)])");
    let visits = |texts: &[&str], expected| check_directory::<Visit>("columns", texts, expected);
    visits(&["page\n/a\n", "country,page\nDE,/b\n", "page,country,n\n/c,FR,1\n"], "Ok(");
    visits(&["page,country\n/a,DE\n", "page,land\n/b,FR\n"], "2.csv: its columns are");
    visits(&["page,land\n/b,FR\n", "page,country\n/a,DE\n"], "2.csv: its columns are");
}

#[test]
fn the_files_of_a_directory_agree_on_their_decimal_sign() {
    let (comma, open) = ("a,\"1.250,5\"\nb,1.250\n", "c,1.250\n");
    let amounts = |texts: &[&str], expected| check_directory::<(String, f64)>("signs", texts, expected);
    amounts(&[comma, open], "2.csv, line 1: column 2: `1.250` could mean");
    amounts(&[open, comma], "2.csv, line 1: column 2: `1.250,5` is not a number");
    amounts(&[comma, "c,7\n", "d,2.5\n"], "an earlier one was read with `,`");
    amounts(&[comma, "c,7\n", comma], "Ok(");
    check_directory::<(String, String)>("signs", &[comma, open], "Ok(");
    let unsettled = "c;1,250\nd;4\n";
    amounts(&["a;2,5\nb;3\n", unsettled], r#"("c", 1.25)"#);
    amounts(&["a;7\n", unsettled], "2.csv, line 1: column 2: `1,250` could mean");
    amounts(&["a,2.5\n", unsettled], "2.csv, line 1: column 2: `1,250` could mean");
}

#[test]
fn a_repeated_header_is_refused() {
    let visits = |text: &str, expected| check_directory::<Visit>("headers", &[text], expected);
    for header in ["page,country", "\"Country\", Page", "page,country\r"] {
        visits(&format!("page,country\n/a,DE\n{header}\n/b,FR\n"), "line 3: the row `");
    }
    visits("page,country,n\n/a,DE,1\npage,country,m\n", "repeats the header");
    visits("page,country\n/a,DE\npage,country,n\n/b,FR,1\n", "comes before the header");
    visits("page\n/a\npage,country\n/b,FR\n", "comes before the header");
    visits("Page\nMarch\npage,country\n/b,FR\n", "Ok([Visit");
    visits("page\n/a\npage\n", "repeats the header");
    visits("page_,country_\npage,country\n", "Ok([Visit");
    visits("page,country\npage,DE\n", "Ok([Visit");
    check_directory::<(String, u8)>("headers", &["k;n\na;1\nk;n\nb;2\n"], "line 3: the row `k`, `n` repeats");
}

#[test]
fn a_repeated_header_is_refused_among_tuples_of_strings() {
    let pairs = |texts: &[&str], expected| check_directory::<(String, String)>("strings", texts, expected);
    pairs(&["page,country\n/a,DE\npage,country\n/b,FR\n"], "line 3: the row `page`, `country` repeats the first row");
    pairs(&["page,country\n/a,DE\n", "Country,Page\nFR,/b\n"], "2.csv: its first row `Country`, `Page` looks like");
    for data in ["ann,bo\nann,cy\nann,bo\n", "ann,bo\nbo,ann\n", "ann,bo\nann,bo\n", "u1,bo\nu2,cy\nu1,bo\n"] {
        pairs(&[data, "di,ed\nfy,gil\n"], "Ok(");
    }
}

#[test]
fn an_inner_byte_order_mark_is_not_data() {
    for text in ["\u{feff}a,1\n\u{feff}a,2\n", "a;1\r\n\u{feff}\"a\";2\r\n", "a;1\nb;2\u{feff}c;3\n"] {
        check_directory::<(String, u8)>("marks", &[text], "line 2: the row has a byte order mark");
    }
    for text in ["a\u{feff}b\n", "\"a\"\u{feff}\"b\"\n", "a,b\u{feff}c,d\n"] {
        check_directory::<Vec<String>>("marks", &[text], "line 1: the row has a byte order mark");
    }
    for text in ["a,1\n\u{feff}", "a,1\u{feff}", "a,\"1\"\u{feff}\u{feff}", "\u{feff}\u{feff}a,1\n"] {
        check_directory::<(String, u8)>("marks", &[text], r#"Ok([("a", 1)])"#);
    }
    check_directory::<(String, u8)>("marks", &["\"a\u{feff}\",1\n"], "Ok([(");
    let mut joined = lines(&saved("joined", "a\nb\u{feff}c\n".as_bytes()));
    let found = outcome(|| Some(joined.read::<String>()).filter(|piece| !piece.is_empty()));
    assert!(found.is_err_and(|why| why.contains("line 2: it contains a byte order mark")));
    let path = saved("marked", "\u{feff}1\n\u{feff}\u{feff}2\n\u{feff}".as_bytes());
    assert_eq!(to_end(lines(&path), LinesConnector::read::<String>), ["1", "2"]);
    assert_eq!(to_end(json_lines(&path), JsonLinesConnector::read::<u8>), [1, 2]);
    assert!(check(&lines(&path), LinesConnector::read::<String>, true));
    assert!(check(&json_lines(&path), JsonLinesConnector::read::<u8>, true));
}
