//! A folder of Parquet files as a sink.
//!
//! A Parquet file can only be written as a whole. So rows are in a hidden file of JSON lines as soon as they are written, and
//! in a part of the table when there are enough of them, when the first one has waited for long, or when the process ends. What
//! a process leaves that was killed, the next one makes a part of.

use super::columns::Columns;
use super::shape::{Shape, shape};
use crate::{fail, sink};
use rustix::fs::FlockOperation;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::cell::RefCell;
use std::collections::HashMap;
use std::io::{ErrorKind, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use suki_runtime::answers::{self, OutputFile};
use suki_runtime::disk::{self, Access, File};
use suki_runtime::log::{Level, Logger};

/// A part has so many rows, or so many bytes of JSON.
const ROWS_MAX: usize = 100_000;
const BYTES_MAX: usize = 64 << 20;
/// A row that comes when the first one has waited for this long completes the part.
const AGE_MAX: Duration = Duration::from_secs(60);

thread_local! {
    static PARTS: RefCell<HashMap<String, Part>> = RefCell::default();
}

/// Adds an element to the table at `path`. Returns nothing to log.
pub fn write<T: Serialize + DeserializeOwned>(path: &str, element: &T) -> String {
    sink::once(|| {
        let mut part = PARTS.with_borrow_mut(|all| all.remove(path)).unwrap_or_else(|| {
            answers::finish_at_end("parquet", finish_all);
            let shape = shape::<T>().unwrap_or_else(|why| {
                fail(&format!("{path}: the elements have no columns: {why}. `json_lines` accepts any element"))
            });
            Part::begin(Path::new(path), &shape).unwrap_or_else(|why| fail(&format!("{path} cannot be written: {why}")))
        });
        let json = suki_runtime::json::to_string_with_non_finite(element).map_err(said);
        json.and_then(|json| part.add((json + "\n").as_bytes()))
            .unwrap_or_else(|why| fail(&format!("{path} cannot be written: {why}")));
        if !part.is_full() {
            PARTS.with_borrow_mut(|all| all.insert(path.into(), part));
        }
    })
}

/// Writes the files of all open parts. Unlike dropping them, it fails if one cannot be written.
fn finish_all() {
    for (path, mut part) in PARTS.take() {
        part.finish().unwrap_or_else(|why| fail(&format!("{path} cannot be written: {why}")));
    }
}

/// Rows on their way to a file.
struct Part {
    folder: PathBuf,
    number: u64,
    columns: Columns,
    /// The same rows as JSON lines, which nobody else touches.
    lines: Arc<OutputFile>,
    bytes: usize,
    began: Instant,
}

/// Why a row or file cannot be written.
type Result<T> = std::result::Result<T, String>;

fn said(error: impl ToString) -> String {
    error.to_string()
}

impl Part {
    /// Begins a part, after those that others have left.
    fn begin(folder: &Path, shape: &Shape) -> Result<Part> {
        if disk::is_file(folder) {
            return Err("it is a file, but rows are written to a folder: choose another name".into());
        }
        disk::create_dir_all(folder).map_err(said)?;
        // One process at a time looks for what is left.
        let lock = File::create(folder.join(".lock")).map_err(said)?;
        lock.flock(FlockOperation::LockExclusive).map_err(said)?;
        let mut last = 0;
        for entry in disk::list(folder).map_err(said)? {
            let name = entry.file_name().unwrap_or_default().to_string_lossy().into_owned();
            let part = name.trim_start_matches('.').strip_prefix("part-").and_then(|name| name.split_once('.'));
            let Some((Ok(number), ending)) = part.map(|(number, ending)| (number.parse::<u64>(), ending)) else {
                continue;
            };
            last = last.max(number);
            if ending == "jsonl" {
                Part::recover(folder, number, shape)?;
            }
        }
        let path = hidden(folder, last + 1);
        let lines = File::new(&path, Access::New).map_err(said)?;
        if answers::is_logged() {
            disk::sync_path(&disk::canonicalize(&path).map_err(said)?).map_err(said)?;
        }
        Part::of(folder, last + 1, shape, lines)
    }

    fn of(folder: &Path, number: u64, shape: &Shape, lines: File) -> Result<Part> {
        lines.flock(FlockOperation::NonBlockingLockExclusive).map_err(said)?;
        let columns = Columns::new(shape.clone());
        let lines = Arc::new(OutputFile { file: lines, path: hidden(folder, number).display().to_string() });
        Ok(Part { folder: folder.into(), number, columns, lines, bytes: 0, began: Instant::now() })
    }

    /// Makes a part of the rows that a process has left, unless it still runs.
    fn recover(folder: &Path, number: u64, shape: &Shape) -> Result<()> {
        let left = hidden(folder, number);
        let lines = match File::new(&left, Access::Update) {
            // Its process has finished it meanwhile.
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            opened => opened.map_err(said)?,
        };
        let Some(mut part) = Part::of(folder, number, shape, lines).ok().filter(|_| disk::exists(&left)) else {
            return Ok(());
        };
        if !disk::exists(&file(folder, number)) {
            // The part gets the rows only if all fit: dropping it would write them and delete the others.
            let mut columns = Columns::new(shape.clone());
            let mut text = Vec::new();
            (&part.lines.file).read_to_end(&mut text).map_err(said)?;
            // A crash may have damaged the lines that were not synced.
            let whole = text.split_inclusive(|byte| *byte == b'\n').filter(|line| line.ends_with(b"\n"));
            for row in whole.map_while(|line| serde_json::from_slice(line).ok()) {
                columns.add(&row).map_err(|why| {
                    format!(
                        "{} contains rows of a different type from an earlier run: {why}. Move it away",
                        left.display()
                    )
                })?;
            }
            part.columns = columns;
        }
        part.finish()
    }

    fn add(&mut self, line: &[u8]) -> Result<()> {
        (&self.lines.file).write_all(line).map_err(said)?;
        self.lines.sync_with_turn();
        self.bytes += line.len();
        self.columns.add(&serde_json::from_slice(line).map_err(said)?)
    }

    fn is_full(&self) -> bool {
        self.columns.rows >= ROWS_MAX || self.bytes >= BYTES_MAX || self.began.elapsed() >= AGE_MAX
    }

    /// Writes the file, which others see when it is complete.
    fn finish(&mut self) -> Result<()> {
        if std::mem::take(&mut self.columns.rows) > 0 {
            let written = self.folder.join(format!(".part-{:06}.parquet", self.number));
            self.columns.write(&written).map_err(said)?;
            disk::replace_with(&file(&self.folder, self.number), &written, || File::open(&written)).map_err(said)?;
        } else {
            // A crashed process may have left the part with an unsynced name, and the hidden file is the only other copy of its rows.
            disk::sync_directory(&self.folder).map_err(said)?;
        }
        disk::remove_file(&hidden(&self.folder, self.number)).map_err(said)
    }
}

/// A part ends when it is full, and with its process.
impl Drop for Part {
    fn drop(&mut self) {
        if self.columns.rows > 0
            && let Err(why) = self.finish()
        {
            let path = hidden(&self.folder, self.number).display().to_string();
            Logger::here().line(Level::Warn, "rows_are_left", &[("file", &path), ("why", &why)]);
        }
    }
}

/// A part for everybody.
fn file(folder: &Path, number: u64) -> PathBuf {
    folder.join(format!("part-{number:06}.parquet"))
}

/// Rows that are in no part yet. Other tools leave out files whose names begin with a dot.
fn hidden(folder: &Path, number: u64) -> PathBuf {
    folder.join(format!(".part-{number:06}.jsonl"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sink::tests::{LAST, ensure_acknowledged, write_turns};
    use suki_runtime::disk::simulated::SimulatedDisk;
    use suki_runtime::disk::simulated::scenario::{Outcome, Scenario, assert_syncs_are_needed, ensure};

    const TABLE: &str = "new/nested/table";
    /// Rows are long numbers, so that one that is cut off is valid JSON.
    const BASE: u64 = 1_000_000;

    fn run() -> Outcome {
        let written = write_turns(|number| drop(write(TABLE, &(BASE + number))));
        PARTS.take();
        written
    }

    fn recover() -> Outcome {
        // The first process ends before it has a row.
        Part::begin(Path::new(TABLE), &shape::<u64>()?)?;
        answers::durable_turn(|| drop(write(TABLE, &(BASE + LAST))))?;
        answers::durable_turn(finish_all)?;
        // Sources read the real disk.
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let copy = temporary.path().join("recovered.parquet");
        let mut rows = Vec::new();
        for part in (1..20).filter_map(|number| disk::read(&file(Path::new(TABLE), number)).ok()) {
            std::fs::write(&copy, part)?;
            crate::stop_clock();
            let read = std::panic::catch_unwind(|| crate::parquet(&copy.to_string_lossy()).read::<u64>());
            std::fs::remove_file(&copy)?;
            rows.extend(read.map_err(|_| "a part is damaged")?.into_iter().map(|row| row.wrapping_sub(BASE)));
        }
        ensure(rows.iter().all(|row| *row <= LAST), &rows)?;
        ensure_acknowledged(&rows)
    }

    #[test]
    fn acknowledged_rows_survive_power_cuts() {
        let scenario = Scenario { prepare: || Ok(()), run, recover };
        scenario.assert_recovers();
        assert_syncs_are_needed(&[scenario], &[("parquet/parts.rs", include_str!("parts.rs"))]);
    }

    #[test]
    fn non_finite_numbers_are_kept() {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let table = temporary.path().join("table").display().to_string();
        let rows = [Some(f64::INFINITY), None, Some(f64::NAN), Some(f64::NEG_INFINITY)].map(|number| (1_u64, number));
        rows.iter().for_each(|row| drop(write(&table, row)));
        finish_all();
        crate::stop_clock();
        assert_eq!(format!("{:?}", crate::parquet(&table).read::<(u64, Option<f64>)>()), format!("{rows:?}"));
    }

    #[test]
    fn left_rows_stay_if_a_later_one_has_another_type() -> Outcome {
        SimulatedDisk::default().enter(|| {
            let (left, rows) = (hidden(Path::new(TABLE), 1), "1\n\"two\"\n");
            disk::create_dir_all(Path::new(TABLE))?;
            disk::write(&left, rows)?;
            assert!(run().is_err_and(|error| error.to_string().contains("a different type")));
            assert_eq!(disk::read_to_string(&left)?, rows);
            Ok(())
        })
    }
}
