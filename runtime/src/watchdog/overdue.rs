//! The writes of a service that have exceeded the time limit in this process.
//!
//! They are stored in the file `overdue` of its folder, so that the next start suspends their shard instead of running them. A turn
//! that does so logs the write. A replay, also that of a backup, therefore computes the same state without the file.

use crate::disk;
use crate::rejoin::Wanted;
use serde::{Deserialize, Serialize};
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

const FILE: &str = "overdue";
/// The writes in each list of the file, at most.
const WRITES_MAX: usize = 256;

thread_local! {
    /// The folder of the process on this thread, once it has replayed its log.
    static FOLDER: RefCell<Option<PathBuf>> = const { RefCell::new(None) };
    static KNOWN: RefCell<Record> = RefCell::default();
    /// The writes that [`find`] has returned in this turn.
    static FOUND: RefCell<Vec<Write>> = const { RefCell::new(Vec::new()) };
    static WANTED: RefCell<Wanted> = RefCell::default();
}

/// The place of a call in the history of a service.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Write {
    /// The shard.
    pub shard: u8,
    /// The position of the shard before the command, which may make several calls.
    pub start: u64,
    /// The position of the call.
    pub position: u64,
}

#[derive(Default, Serialize, Deserialize)]
enum Format {
    #[default]
    V1,
}

/// The contents of the file, as JSON.
#[derive(Default, Serialize, Deserialize)]
struct Record {
    format: Format,
    overdue: Vec<Write>,
    /// The slow writes that have returned, and so may have been acknowledged.
    returned: Vec<Write>,
}

fn read(folder: &Path) -> io::Result<Record> {
    match disk::read(&folder.join(FILE)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Record::default()),
        json => {
            serde_json::from_slice(&json?).map_err(|error| io::Error::other(format!("invalid file `{FILE}`: {error}")))
        }
    }
}

/// Adds a write to the file, durably.
pub(super) fn record(folder: &Path, write: Write, has_returned: bool) -> io::Result<()> {
    let mut record = read(folder)?;
    let writes = if has_returned { &mut record.returned } else { &mut record.overdue };
    writes.insert(0, write);
    writes.truncate(WRITES_MAX);
    disk::replace(&folder.join(FILE), &folder.join(FILE).with_extension("new"), &serde_json::to_vec(&record)?)?;
    KNOWN.set(record);
    Ok(())
}

/// Loads the file, and puts the writes on this thread under the time limit.
pub(crate) fn open(folder: &Path) -> io::Result<()> {
    KNOWN.set(read(folder)?);
    FOUND.take();
    FOLDER.set(Some(folder.into()));
    Ok(())
}

#[inline]
pub(super) fn with_folder<T>(run: impl FnOnce(Option<&Path>) -> T) -> T {
    FOLDER.with_borrow(|folder| run(folder.as_deref()))
}

/// Makes an overdue write known to this thread, without storing it.
pub fn add(write: Write) {
    KNOWN.with_borrow_mut(|known| known.overdue.push(write));
}

/// Returns the first position that `is_undecided`, among the overdue writes of the command that begins at `start`.
#[inline]
pub fn find(shard: u8, start: u64, is_undecided: impl Fn(u64) -> bool) -> Option<u64> {
    let matches = |write: &&Write| write.start == start && write.shard == shard && is_undecided(write.position);
    let write =
        KNOWN.with_borrow(|known| known.overdue.iter().filter(matches).min_by_key(|it| it.position).copied())?;
    FOUND.with_borrow_mut(|found| found.push(write));
    Some(write.position)
}

/// Returns whether a slow write is known to have returned in this process, even if a crash has lost its effect.
pub fn has_returned(shard: u8, position: u64) -> bool {
    KNOWN.with_borrow(|known| known.returned.iter().any(|write| (write.shard, write.position) == (shard, position)))
}

/// Returns the log entry for the writes that this turn has found, if any.
#[inline]
pub(crate) fn take_found() -> Option<Vec<u8>> {
    if FOUND.with_borrow(Vec::is_empty) { None } else { serde_json::to_vec(&FOUND.take()).ok() }
}

/// Inverts [`take_found`] before a turn is replayed.
pub(crate) fn replay(entry: &[u8]) -> Result<(), String> {
    serde_json::from_slice::<Vec<Write>>(entry).map_err(|error| error.to_string())?.into_iter().for_each(add);
    Ok(())
}

/// Follows the membership, for [`voters`].
pub(crate) fn follow(wanted: &Wanted) {
    if WANTED.with_borrow(|known| known.version <= wanted.version) {
        WANTED.set(wanted.clone());
    }
}

/// Returns the slots of all members, which must agree before a write is skipped.
pub fn voters(founders: u32) -> BTreeSet<u32> {
    let listed: BTreeSet<u32> = WANTED.with_borrow(|wanted| wanted.clusters.values().flatten().copied().collect());
    if listed.is_empty() { (0..founders).collect() } else { listed }
}
