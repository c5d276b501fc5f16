//! Collects the logs of the processes of a run into one text, which outlives the run's directory.

use std::fmt::Write;
use std::fs;
use std::path::PathBuf;

/// Returns the contents of each log under the name of its process. A log that cannot be read is left out.
#[must_use]
pub fn collect<'a>(logs: impl IntoIterator<Item = (&'a str, PathBuf)>) -> String {
    let mut text = String::new();
    for (name, path) in logs {
        if let Ok(bytes) = fs::read(path) {
            let _ = writeln!(text, "==> {name} <==\n{}", String::from_utf8_lossy(&bytes));
        }
    }
    text
}
