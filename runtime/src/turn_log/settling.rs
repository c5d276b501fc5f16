//! Snapshots. A second process of the same program replays the complete turns and writes the state after them, while the first one
//! keeps serving. If that copy of the state does not fit into memory, the first process pauses and writes its own state instead.

mod worker;

use super::{Head, MAGIC, first_block, refused};
use crate::block_file::{self, BlockError, BlockFile, FILE_HEADER_BYTES};
use crate::file_lock::FileLock;
use crate::folder::{Extent, Folder};
use crate::log::{Level, Logger};
use crate::{Plan, ServeError, disk};
use std::io;
use std::path::PathBuf;
use std::process::Command;
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::time::Instant;
use worker::{Progress, Worker};

/// How long it waits for another one before it looks again.
const ATTEMPT: Duration = Duration::from_millis(10);

/// Has snapshots made.
#[derive(Debug)]
pub(crate) struct Settling {
    folder: Folder,
    head: Head,
    /// The number of the file that turns are written to.
    number: u64,
    /// Makes the command that starts the second process.
    command: Option<fn() -> Command>,
    /// The process, and when it was started.
    running: Option<(Box<dyn Worker>, Instant)>,
    /// Whether this process has to write the next snapshot itself.
    is_pending: bool,
    /// Length of the log that is kept beside snapshots.
    log_bytes: u64,
    /// Length of the last snapshot.
    snapshot_bytes: u64,
    /// Removes old files.
    tidying: Option<JoinHandle<()>>,
}

impl Settling {
    pub fn new(
        folder: Folder,
        extent: Extent,
        head: Head,
        command: Option<fn() -> Command>,
        log_bytes: u64,
    ) -> Option<Settling> {
        let mut settling = Settling {
            folder,
            head,
            number: extent.last,
            command,
            running: None,
            is_pending: false,
            log_bytes,
            snapshot_bytes: 0,
            tidying: None,
        };
        settling.tidy(extent.snapshot);
        Some(settling)
    }

    /// Whether turns should go on in a new file. Half of the log is for those that come while a snapshot is made.
    pub fn is_due(&self, file_bytes: u64) -> bool {
        let is_long = file_bytes > self.snapshot_bytes.max(self.log_bytes / 2);
        // A snapshot from before the first turn would lack the elements of initial sources.
        self.running.is_none() && !self.is_pending && is_long && !(self.number == 0 && self.is_empty(file_bytes))
    }

    /// Begins the next file of turns. All turns before are on disk.
    ///
    /// # Errors
    /// It cannot be written. Nobody knows then what is on disk.
    pub fn next_file(&mut self, plan: &Plan) -> io::Result<BlockFile> {
        let (path, mut block) = self.next_header(plan)?;
        BlockFile::begin(&path, MAGIC, &mut block)
    }

    /// Returns the path and the first block of the next file of turns, which the caller must begin.
    ///
    /// # Errors
    /// Fails if the head cannot be encoded.
    pub fn next_header(&mut self, plan: &Plan) -> io::Result<(PathBuf, Vec<u8>)> {
        let block = first_block(&self.head.next(plan)).map_err(io::Error::other)?;
        self.number += 1;
        Ok((self.folder.turns(self.number), block))
    }

    /// Starts the second process, or leaves the snapshot to [`Settling::save`]. After a failure, the log grows until the next attempt.
    pub fn start(&mut self, log: &Logger) {
        match worker::start(self.command) {
            Ok(None) => self.is_pending = true,
            Ok(Some(worker)) => self.running = Some((worker, Instant::now())),
            Err(error) => log.line(Level::Warn, "no_snapshot", &[("why", &error)]),
        }
    }

    /// Returns whether a snapshot waits for [`Settling::save`].
    pub fn is_pending(&self) -> bool {
        self.is_pending
    }

    /// Writes the state of this process as the snapshot that precedes the current file, which must have no turns.
    pub fn save(&mut self, log: &Logger, write: impl FnOnce(&Folder, u64, &Head) -> Result<(), BlockError>) {
        self.is_pending = false;
        let started = Instant::now();
        let saved = lock(&self.folder, || true).and_then(|_lock| {
            write(&self.folder, self.number, &self.head)
                .map_err(|error| refused(&self.folder.state(self.number), error))
        });
        self.finish(saved.map_err(|error| error.to_string()), started, true, log);
    }

    /// Whether a file of this length has no turns.
    pub fn is_empty(&self, file_bytes: u64) -> bool {
        first_block(&self.head).is_ok_and(|block| file_bytes <= (FILE_HEADER_BYTES + block.len()) as u64)
    }

    /// Whether all turns before the current file are in a snapshot.
    pub fn has_snapshot(&self) -> bool {
        self.number == 0 || disk::exists(&self.folder.state(self.number))
    }

    /// Waits until the second process is done.
    pub fn wait(&mut self, log: &Logger) {
        self.running.iter_mut().for_each(|(worker, _)| worker.finish());
        self.check(log);
        if let Some(tidying) = self.tidying.take() {
            let _ = tidying.join();
        }
    }

    /// Checks whether the second process is done. Kills it if memory is running out, and leaves the snapshot to [`Settling::save`].
    pub fn check(&mut self, log: &Logger) {
        let Some((worker, started)) = &mut self.running else { return };
        let ended = match worker.check() {
            Progress::Running => return,
            Progress::Killed => return (self.running, self.is_pending) = (None, true),
            Progress::Ended(Ok(())) if !disk::exists(&self.folder.state(self.number)) => {
                Err("the snapshot process wrote no file".into())
            }
            Progress::Ended(result) => result,
        };
        let started = *started;
        self.running = None;
        self.finish(ended, started, false, log);
    }

    /// Logs the result of a snapshot, and removes the files that it replaces.
    fn finish(&mut self, result: Result<(), String>, started: Instant, has_paused: bool, log: &Logger) {
        let took_ms = started.elapsed().as_millis();
        match result {
            Ok(()) => {
                self.tidy(Some(self.number));
                let event = if has_paused { "paused_for_snapshot" } else { "snapshot" };
                log.line(Level::Info, event, &[("bytes", &self.snapshot_bytes), ("took_ms", &took_ms)]);
            }
            Err(why) => log.line(Level::Warn, "no_snapshot", &[("why", &why)]),
        }
    }

    /// Removes what is older than a snapshot, which may take long.
    fn tidy(&mut self, snapshot: Option<u64>) {
        let Some(number) = snapshot else { return };
        self.snapshot_bytes = disk::metadata(&self.folder.state(number)).map_or(0, |found| found.length);
        let folder = self.folder.clone();
        self.tidying = disk::in_background("tidy", move || {
            // What stays is removed after the next snapshot.
            let _ = folder.remove_before(number);
        });
    }
}

/// Takes the lock for writing snapshots, and removes unfinished ones. Returns `None` if `is_wanted` ends the wait.
///
/// The lock is held by another process if that was started before a crash, and is still writing its snapshot.
pub(crate) fn lock(folder: &Folder, is_wanted: impl Fn() -> bool) -> Result<Option<FileLock>, ServeError> {
    let path = folder.settle_lock();
    let lock = loop {
        match block_file::lock(&path) {
            Err(BlockError::Locked) if is_wanted() => std::thread::sleep(ATTEMPT),
            Err(BlockError::Locked) => return Ok(None),
            opened => break opened.map_err(|error| refused(&path, error))?,
        }
    };
    folder.remove_parts().map_err(|error| refused(&path, error.into()))?;
    Ok(Some(lock))
}
