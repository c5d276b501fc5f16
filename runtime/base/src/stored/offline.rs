//! Access to the files of a durable process without its program, for backups and for printing state.
//!
//! Only the executable that wrote a log can replay it. [`close_log`] prepares a private copy of a process's directory for that
//! executable, and [`Snapshot`] reads the result.

mod replicas;
mod snapshot;

pub use replicas::compare_replicas;
pub use snapshot::{Snapshot, check_sessions};

use crate::block_file::{self, BLOCK_HEADER_BYTES, BlockError, BlockFile};
use crate::disk::{self, Access, File};
use crate::folder::Folder;
use crate::stored::head::Head;
use crate::stored::log_file::{MAGIC, program, refused};
use crate::stored::sections;
use crate::{ProcessArgs, ServeError};
use std::io;
use std::path::{Path, PathBuf};

/// Returns the files from which the process with the directory `dir` would recover: its latest snapshot if it has one, then the log
/// files in order. Only the last file can grow. The list is empty if `dir` has no durable state.
///
/// # Errors
/// Fails if a file is missing. That can also be transient, while a running process replaces its snapshot.
pub fn state_files(dir: &Path) -> Result<Vec<PathBuf>, ServeError> {
    let folder = Folder::at(dir);
    let extent = folder.extent()?;
    let logs = extent.closed().chain([extent.last]).map(|number| folder.turns(number));
    let files: Vec<_> = extent.snapshot.map(|number| folder.state(number)).into_iter().chain(logs).collect();
    Ok(if extent.snapshot.is_none() && extent.last == 0 && !disk::exists(&files[0]) { Vec::new() } else { files })
}

/// A directory whose last log file has no turns.
#[derive(Debug)]
pub struct ClosedLog {
    /// The name of the process.
    pub process: String,
    /// The file name of the executable that wrote the log, in `programs` of the data directory.
    pub executable: String,
    /// The snapshot of all turns. If it does not exist yet, the executable writes it when it is run with [`replay_args`].
    pub snapshot: PathBuf,
    /// The last log file, which has only a header.
    pub empty_log: PathBuf,
}

/// Drops an incomplete write from the end of the log in `dir`, and begins an empty log file. No process may use `dir`.
///
/// # Errors
/// Fails if a file is damaged or missing, or cannot be written.
pub fn close_log(dir: &Path) -> Result<ClosedLog, ServeError> {
    let folder = Folder::at(dir);
    let extent = folder.extent()?;
    let path = folder.turns(extent.last);
    let failed = |error: BlockError| refused(&path, error);
    let Some((head, has_turns)) = trim(&path).map_err(failed)? else {
        if extent.closed().is_empty() {
            return Err(failed(BlockError::Refused("the start of the log is missing".into())));
        }
        // The process was just beginning this file.
        disk::remove_file(&path).map_err(|error| failed(error.into()))?;
        return close_log(dir);
    };
    let last = extent.last + u64::from(has_turns || extent.last == 0);
    if last > extent.last {
        // The header keeps its bytes, because it must still describe the executable that wrote the file.
        let mut first = [&[0; BLOCK_HEADER_BYTES], &head[..]].concat();
        BlockFile::begin(&folder.turns(last), MAGIC, &mut first).map_err(|error| failed(error.into()))?;
    }
    let head = Head::decode(&head).map_err(|why| failed(BlockError::Refused(why)))?;
    Ok(ClosedLog {
        process: head.process().into(),
        executable: program(dir, &head).file_name().unwrap_or_default().to_string_lossy().into_owned(),
        snapshot: folder.state(last),
        empty_log: folder.turns(last),
    })
}

/// Adds another empty file behind a closed log that has its snapshot. A replay then loads that snapshot, and saves it again.
///
/// # Errors
/// Fails if the file cannot be written.
pub fn extend_log(log: &ClosedLog) -> Result<ClosedLog, ServeError> {
    let folder = Folder::at(log.empty_log.parent().unwrap_or(&log.empty_log));
    let next = folder.extent()?.last + 1;
    let (snapshot, empty_log) = (folder.state(next), folder.turns(next));
    disk::copy(&log.empty_log, &empty_log).map_err(|error| refused(&empty_log, error.into()))?;
    Ok(ClosedLog { process: log.process.clone(), executable: log.executable.clone(), snapshot, empty_log })
}

/// Truncates a log file after its last whole block. Returns its first block, and whether others follow.
fn trim(path: &Path) -> Result<Option<(Vec<u8>, bool)>, BlockError> {
    let file = File::new(path, Access::Update)?;
    let (mut first, mut blocks) = (None, 0_u64);
    let found = block_file::read(&file, MAGIC, false, &mut |block| {
        first.get_or_insert(block);
        blocks += 1;
        Ok(())
    })?;
    file.set_len(found.map_or(0, |found| found.end))?;
    Ok(first.map(|first| (first, blocks > 1)))
}

/// Returns the arguments that make an executable replay the closed log of the process `args`, write a snapshot and exit.
///
/// It opens no connection, fires no timer and calls no external program.
pub fn replay_args(args: &ProcessArgs) -> Vec<String> {
    [vec![crate::flags::SETTLE.into()], args.to_args()].concat()
}

/// Makes `dir` the directory of a process that starts from `snapshot`, without the sessions of its clients. Moves `empty_log` there.
///
/// Clients have seen replies that the snapshot does not know, so they must not resume.
///
/// # Errors
/// Fails if the snapshot is damaged, or a file cannot be written.
pub fn reinstate(snapshot: &Path, empty_log: &Path, dir: &Path) -> Result<(), ServeError> {
    let folder = Folder::at(dir);
    let mut snapshot = Snapshot::open(snapshot)?;
    let mut write = || -> Result<(), BlockError> {
        let _lock = block_file::lock(&folder.lock())?;
        snapshot.write_without_clients(&folder.state(1))?;
        Ok(disk::rename(empty_log, &folder.turns(1))?)
    };
    write().map_err(|error| refused(dir, error))
}

/// Returns the length and the checksum of a file. The checksum is stored, so its definition never changes.
///
/// # Errors
/// Fails if the file cannot be read.
pub fn checksum(path: &Path) -> io::Result<(u64, u64)> {
    let mut file = File::open(path)?;
    let length = file.length()?;
    Ok((length, u64::from_le_bytes(sections::checksum(&mut file, length)?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A copy of a running process can end anywhere, also within the header of a new file.
    #[test]
    fn a_log_of_any_length_is_closed_after_its_last_whole_block() {
        for missing in 0.. {
            let temporary = tempfile::tempdir().expect("a temporary directory");
            let dir = temporary.path();
            let (folder, head) =
                (Folder::at(dir), crate::stored::log_file::first_block(&Head::default()).expect("a head"));
            let write = |number| {
                let mut file = BlockFile::begin(&folder.turns(number), MAGIC, &mut head.clone()).expect("it is new");
                let without_turns = file.length();
                file.write(&mut [7; 2 * BLOCK_HEADER_BYTES]).expect("there is room");
                [without_turns, file.length()]
            };
            assert_eq!(state_files(dir).expect("it is empty"), Vec::<PathBuf>::new());
            let [_, [without_turns, whole]] = [0, 1].map(write);
            let file = File::new(&folder.turns(1), Access::Update).expect("it is there");
            file.set_len(whole - missing).expect("it is ours");
            let closed = close_log(dir).expect("it can be closed");
            let last = if missing == 0 { 2 } else { 1 };
            assert_eq!(closed.snapshot, folder.state(last), "{missing} bytes are missing");
            assert_eq!(checksum(&closed.empty_log).expect("it is there").0, without_turns);
            assert_eq!(state_files(dir).expect("it is complete").len() as u64, last + 1);
            if missing == whole {
                break;
            }
        }
    }
}
