//! The files of a table, which may be partitioned into folders such as `year=2026/month=12`.

use ::parquet::record::Field;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use suki_runtime::log::{Level, Logger};

/// The first bytes of a Parquet file.
const MAGIC: [u8; 4] = *b"PAR1";
/// The value in the name of a folder whose rows have no value in that column.
const NULL: &str = "__HIVE_DEFAULT_PARTITION__";

/// A file of a table.
pub struct TableFile {
    pub path: PathBuf,
    /// The columns whose values are in the names of its folders.
    pub partition: Vec<(String, Field)>,
}

/// Returns the file at `path`, or the files of the folder in the order in which they are read. Logs whatever else is there.
///
/// # Errors
/// A folder cannot be read, has only other content, or is a table whose files may include deleted rows.
pub fn files(path: &Path) -> io::Result<Vec<TableFile>> {
    if !path.is_dir() {
        return Ok(vec![TableFile { path: path.into(), partition: Vec::new() }]);
    }
    if let Some(log) = ["_delta_log", ".hoodie"].into_iter().find(|log| path.join(log).is_dir()) {
        let why =
            format!("only its `{log}` records which of its files are current. Export the table as plain Parquet files");
        return Err(io::Error::other(why));
    }
    let (mut files, mut others) = (Vec::new(), Vec::new());
    collect(path, &[], &mut files, &mut others)?;
    if let (true, Some(other)) = (files.is_empty(), others.first()) {
        return Err(io::Error::other(format!(
            "it has no Parquet files: {} is neither a .parquet file nor a partition folder such as `year=2026`. Pass the \
             folder that contains the files",
            other.display()
        )));
    }
    for other in others {
        Logger::here().line(Level::Warn, "not_part_of_table", &[("path", &other.display())]);
    }
    // Stored positions count the rows of these files first.
    files.sort_by_key(|file| !(file.partition.is_empty() && has_extension(&file.path)));
    Ok(files)
}

fn collect(
    folder: &Path,
    partition: &[(String, Field)],
    files: &mut Vec<TableFile>,
    others: &mut Vec<PathBuf>,
) -> io::Result<()> {
    let mut paths = std::fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<PathBuf>>>()?;
    paths.sort();
    for path in paths {
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        match name.split_once('=').filter(|_| path.is_dir() && !name.starts_with('.')) {
            Some((column, value)) => {
                let value = if value == NULL { Field::Null } else { Field::Str(unescaped(value)) };
                collect(&path, &[partition, &[(unescaped(column), value)]].concat(), files, others)?;
            }
            // Writers hide incomplete files and metadata in this way.
            None if name.starts_with(['.', '_']) => {}
            None if path.is_dir() && has_extension(&path) => collect(&path, partition, files, others)?,
            None if has_extension(&path) || has_magic(&path)? => {
                files.push(TableFile { path, partition: partition.to_vec() });
            }
            None => others.push(path),
        }
    }
    Ok(())
}

fn has_extension(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "parquet")
}

fn has_magic(path: &Path) -> io::Result<bool> {
    let mut first = Vec::new();
    if path.is_file() {
        File::open(path)?.take(MAGIC.len() as u64).read_to_end(&mut first)?;
    }
    Ok(first == MAGIC)
}

/// Removes percent-encoding.
fn unescaped(text: &str) -> String {
    let mut pieces = text.split('%');
    let mut bytes = pieces.next().unwrap_or_default().as_bytes().to_vec();
    for piece in pieces {
        let code = piece.get(..2).filter(|code| code.bytes().all(|digit| digit.is_ascii_hexdigit()));
        match code.and_then(|code| u8::from_str_radix(code, 16).ok()) {
            Some(byte) => bytes.extend([byte].into_iter().chain(piece[2..].bytes())),
            None => bytes.extend("%".bytes().chain(piece.bytes())),
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}
