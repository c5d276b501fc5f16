//! The text files of a source whose path may be a directory.
//!
//! A position runs through all files, so its checksum also detects one that was added or removed before it.

use crate::fail;
use std::io;
use std::path::Path;

/// The paths of the files that have yet to be opened.
pub type Files = std::vec::IntoIter<String>;

/// Returns the file at `path`, or the files of that directory in the order in which they are read.
///
/// # Panics
/// Panics if the directory cannot be listed, or has subdirectories or files of several types.
pub fn files(path: &str) -> Files {
    let found = if Path::new(path).is_dir() { list(Path::new(path)) } else { Ok(vec![path.into()]) };
    found.unwrap_or_else(|why| fail(&format!("the directory {path} cannot be read: {why}"))).into_iter()
}

fn list(directory: &Path) -> io::Result<Vec<String>> {
    let names = directory.read_dir()?.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()));
    let mut names = names.collect::<io::Result<Vec<String>>>()?;
    // Writers hide incomplete files and metadata in this way.
    names.retain(|name| !name.starts_with(['.', '_']));
    names.sort_by_cached_key(|name| (with_padded_numbers(name), name.clone()));
    let refuse =
        |why: String| io::Error::other(format!("{why}. Move what is not input away, or begin its name with `_`"));
    if let Some(name) = names.iter().find(|name| directory.join(name).is_dir()) {
        return Err(refuse(format!("it has the subdirectory {name}")));
    }
    if let Some(other) = names.iter().find(|name| !extension(name).eq_ignore_ascii_case(extension(&names[0]))) {
        return Err(refuse(format!("{} and {other} have different extensions", names[0])));
    }
    Ok(names.iter().map(|name| directory.join(name).display().to_string()).collect())
}

/// Returns a key by which `2000.csv` precedes `10000.csv`.
fn with_padded_numbers(name: &str) -> Vec<u8> {
    const DIGITS_MAX: usize = 20;
    let runs = name.as_bytes().chunk_by(|x, y| x.is_ascii_digit() == y.is_ascii_digit());
    let padding = |run: &[u8]| if run[0].is_ascii_digit() { DIGITS_MAX.saturating_sub(run.len()) } else { 0 };
    runs.flat_map(|run| std::iter::repeat_n(&b'0', padding(run)).chain(run)).copied().collect()
}

/// Returns the extension that shows the type of a file: `log` for `access.log.2.gz`.
fn extension(name: &str) -> &str {
    let suffixes = name.split_once('.').unwrap_or_default().1;
    suffixes.rsplit('.').find(|suffix| *suffix != "gz" && suffix.chars().all(char::is_alphabetic)).unwrap_or_default()
}
