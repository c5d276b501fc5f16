//! Programs and files as parts of a dataflow: what closures of generated programs, and of programs in Rust, call.
//!
//! **Scope**: [`program`] programs that read and write lines of JSON, or `raw` bytes (`form`); [`lines()`], [`json_lines`], `csv` and `parquet` files as
//! sources and sinks; standard output; `text` what files are encoded in; `position` where a source resumes; `blocks` files that partitions parse.
//! **Out of scope**: the language, which has operators that become these calls (`ir/src/connectors.rs`), and the log in
//! which durable processes keep the answers (`suki_runtime::answers`).
//!
//! Closures have no way to return an error: whatever makes an answer impossible ends the process, with a message that names
//! the element, the line and the fix.

mod blocks;
mod command;
mod directory;
mod feed;
mod form;
mod gzip;
mod input_file;
mod json_lines;
mod limits;
mod lines;
#[cfg(feature = "parquet")]
mod parquet;
mod position;
mod program;
mod raw;
mod running;
mod sink;
mod stdout;
#[cfg(feature = "csv")]
mod table;
mod text;

pub use json_lines::{JsonLinesConnector, json_lines};
pub use lines::{LinesConnector, lines};
#[cfg(feature = "parquet")]
pub use parquet::{ParquetConnector, parquet};
pub use program::{ProgramConnector, program};
pub use stdout::{StdoutConnector, stdout};
#[cfg(feature = "csv")]
pub use table::layout::field_names;
#[cfg(feature = "csv")]
pub use table::{CsvConnector, csv};

use serde::Serialize;
use std::cell::Cell;
use suki_runtime::answers;

/// Time for all that follows from the elements of a source in one turn.
const TURN_NS_MAX: u64 = 20_000_000;
const TURN_NS_QUICK: u64 = TURN_NS_MAX / 4;

thread_local! {
    /// For how long closures had waited when a source was last read, and how many elements it might give.
    static PIECE: Cell<(u64, usize)> = const { Cell::new((0, 16)) };
    static IS_CLOCK_STOPPED: Cell<bool> = const { Cell::new(false) };
}

/// Makes the sources of this thread size their pieces as if no time passed, so that a test gets the same pieces on a busy machine.
pub fn stop_clock() {
    IS_CLOCK_STOPPED.set(true);
}

/// How many elements a source may give now: fewer where programs take long to handle them.
fn piece_elements() -> usize {
    let waited_ns = if IS_CLOCK_STOPPED.get() { 0 } else { answers::waited_ns() };
    let (before_ns, last) = PIECE.get();
    // Simulated processes share this thread, but each has its own total.
    let next = match waited_ns.saturating_sub(before_ns) {
        0..TURN_NS_QUICK => (4 * last).min(PIECE_ELEMENTS_MAX),
        TURN_NS_QUICK..TURN_NS_MAX => last,
        _ => (last / 4).max(1),
    };
    PIECE.set((waited_ns, next));
    next
}

/// Elements that a source gives in one turn.
const PIECE_ELEMENTS_MAX: usize = 4_096;

/// The longest row of a table or line of JSON.
const ROW_BYTES_MAX: usize = 64 << 20;

/// Ends the process: a closure cannot return an error.
#[track_caller]
fn fail(why: &str) -> ! {
    panic!("{why}")
}

/// The start of a text, short enough for a message.
fn excerpt(text: &[u8]) -> String {
    const SHOWN_CHARS_MAX: usize = 200;
    let text = String::from_utf8_lossy(text);
    let short: String = text.trim_end().chars().take(SHOWN_CHARS_MAX).collect();
    if short.len() < text.trim_end().len() { format!("{short}…") } else { short }
}

/// Names in a message.
#[cfg(any(feature = "csv", feature = "parquet"))]
fn listed<'n>(names: impl Iterator<Item = &'n str>) -> String {
    const SHOWN_MAX: usize = 12;
    let names: Vec<String> = names.map(|name| format!("`{}`", name.trim())).collect();
    let more = if names.len() > SHOWN_MAX { ", .." } else { "" };
    format!("{}{more}", names[..names.len().min(SHOWN_MAX)].join(", "))
}

/// A name in small letters, with one `_` for all signs between words.
#[cfg(any(feature = "csv", feature = "parquet"))]
fn plain(name: &str) -> String {
    let words = name.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty());
    words.map(str::to_lowercase).collect::<Vec<_>>().join("_")
}

/// The name of a type without its path.
fn type_name<T>() -> String {
    let name = std::any::type_name::<T>();
    if name.contains('<') || name.starts_with('(') {
        return name
            .split_inclusive(['<', ',', '(', ' ', '['])
            .map(|part| part.rsplit("::").next().unwrap_or(part))
            .collect();
    }
    name.rsplit("::").next().unwrap_or(name).to_string()
}

/// An element as a line of JSON.
fn line_of(element: &(impl Serialize + ?Sized)) -> Vec<u8> {
    match suki_runtime::json::to_string(element) {
        Ok(json) => (json + "\n").into_bytes(),
        Err(error) => fail(&format!("an element cannot be written as JSON: {error}")),
    }
}
