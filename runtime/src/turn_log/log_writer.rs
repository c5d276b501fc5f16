//! Writes and syncs the log of turns, block after block. Where there is more to do, a thread does it, and the process goes on
//! meanwhile. Where there is not, the process does it itself: waking a thread takes long on a busy machine.

#[cfg(feature = "simulation")]
mod simulated;

use super::SPARE_BYTES_MAX;
use crate::answers::OutputFile;
use crate::block_file::BlockFile;
use crate::disk::{self, File};
use crate::file_lock;
use crate::limits::{BACKUP_PAUSE_MS_MAX, READ_BYTES_MAX};
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use tokio::sync::Notify;

/// The time between two checks whether a backup has ended its pause.
const PAUSE_POLL: Duration = Duration::from_micros(500);

/// The end of a log.
#[derive(Debug, Default)]
pub struct Tail {
    /// None while a block is being written: there is one write at a time, see [`BlockFile`].
    pub file: Option<BlockFile>,
    /// The block that is written next, after room for its header; empty if there is none.
    pub block: Vec<u8>,
    /// An empty buffer, which becomes `block` when the thread takes that.
    spare: Vec<u8>,
    /// The files that the turns in `block` have written to.
    pub sinks: Vec<Arc<OutputFile>>,
    /// Blocks whose writing has begun.
    pub begun: u64,
    /// Blocks that are on disk.
    pub written: u64,
    /// The length of the file after the last write.
    pub file_bytes: u64,
    /// Whether the thread writes the blocks.
    is_handed_over: bool,
    /// Whether the thread writes only the blocks that are handed over, and not also those that follow them.
    pub is_lazy: bool,
    /// The path, the magic number and the first block of a file that the thread begins before it writes the next block.
    next_file: Option<(PathBuf, [u8; 8], Vec<u8>)>,
    /// Whether that file is still to be begun.
    is_rotating: bool,
    /// The process needs the file itself: the next block waits.
    pub is_wanted: bool,
    /// The least time between the starts of two writes of the thread. See [`GroupCommit`](super::GroupCommit).
    pub interval: Duration,
    /// Why nothing is written any more.
    pub error: Option<io::Error>,
    is_over: bool,
}

impl Tail {
    /// Whether all blocks are on disk.
    pub fn is_idle(&self) -> bool {
        self.block.is_empty() && self.file.is_some()
    }

    /// Frees the spare memory of the buffers.
    pub fn trim(&mut self) {
        self.block.shrink_to(READ_BYTES_MAX);
        self.spare.shrink_to(READ_BYTES_MAX);
    }

    /// Whether the thread has something to write.
    fn has_next(&self) -> bool {
        let has_block = self.is_handed_over && !self.block.is_empty() && !self.is_wanted;
        (has_block || self.next_file.is_some()) && self.error.is_none()
    }

    /// Returns whether the file of the last call of [`Shared::rotate`] has been begun.
    pub fn has_rotated(&self) -> bool {
        !self.is_rotating
    }

    /// Takes the file and the next work of the thread, if there is any.
    fn begin_job(&mut self) -> Option<(BlockFile, Job)> {
        if !self.has_next() || self.is_over {
            return None;
        }
        let file = self.file.take()?;
        if let Some((path, magic, first)) = self.next_file.take() {
            return Some((file, Job::Rotate { path, magic, first }));
        }
        self.is_handed_over &= !self.is_lazy;
        self.begun += 1;
        let block = std::mem::replace(&mut self.block, std::mem::take(&mut self.spare));
        Some((file, Job::Append { block, sinks: std::mem::take(&mut self.sinks) }))
    }

    /// Notes how a write has ended.
    fn end_write(&mut self, file: BlockFile, written: io::Result<()>) {
        self.file_bytes = file.length();
        self.file = Some(file);
        match written {
            Ok(()) => self.written += 1,
            Err(error) => self.error = Some(error),
        }
    }
}

/// One step of the thread, during which the tail is not locked.
#[derive(Debug)]
enum Job {
    Rotate { path: PathBuf, magic: [u8; 8], first: Vec<u8> },
    Append { block: Vec<u8>, sinks: Vec<Arc<OutputFile>> },
}

/// What the process and the thread share.
#[derive(Debug, Default)]
pub struct Shared {
    tail: Mutex<Tail>,
    /// Notified when there is something for the other one.
    changed: Condvar,
    /// Notified when a block is written.
    pub done: Notify,
    /// The folder of the log. A backup locks it to pause the writes.
    folder: Option<File>,
    #[cfg(feature = "simulation")]
    task: simulated::Task,
}

impl Shared {
    /// While it is locked, no block begins to be written.
    pub fn lock(&self) -> MutexGuard<'_, Tail> {
        // Whoever panics ends the process.
        self.tail.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Has everything written while the process goes on.
    pub fn hand_over(&self, tail: &mut Tail) {
        tail.is_handed_over |= !tail.block.is_empty();
        self.wake(tail);
    }

    /// Has the thread continue in a new file, which begins with the block `first`.
    pub fn rotate(&self, tail: &mut Tail, path: PathBuf, magic: [u8; 8], first: Vec<u8>) {
        (tail.next_file, tail.is_rotating) = (Some((path, magic, first)), true);
        self.wake(tail);
    }

    /// Lets the thread go on, if it can.
    pub fn wake(&self, tail: &Tail) {
        if tail.file.is_some() && tail.has_next() {
            on_simulated_machine!(_machine => return self.task.wake());
            self.changed.notify_all();
        }
    }

    /// Writes the next block, unless the thread does so.
    pub fn write(&self, tail: &mut Tail) {
        if tail.is_handed_over || tail.block.is_empty() || tail.error.is_some() {
            return;
        }
        if let Some(mut file) = tail.file.take() {
            tail.begun += 1;
            let written = self.append(&mut file, &mut tail.block, std::mem::take(&mut tail.sinks));
            tail.block.clear();
            tail.block.shrink_to(SPARE_BYTES_MAX);
            tail.end_write(file, written);
        }
    }

    /// Locks the tail once the thread writes nothing and is not about to.
    pub fn lock_at_rest(&self) -> MutexGuard<'_, Tail> {
        on_simulated_machine!(_machine => simulated::finish_jobs(self));
        self.wait_while(self.lock(), |tail| tail.error.is_none() && (tail.file.is_none() || tail.has_next()))
    }

    fn wait_while<'a>(&self, tail: MutexGuard<'a, Tail>, is_so: impl Fn(&Tail) -> bool) -> MutexGuard<'a, Tail> {
        self.changed.wait_while(tail, |tail| is_so(tail)).unwrap_or_else(PoisonError::into_inner)
    }

    fn write_all(&self) {
        let mut tail = self.lock();
        loop {
            let Some(job) = self.wait_while(tail, |tail| !tail.has_next() && !tail.is_over).begin_job() else { return };
            let began = Instant::now();
            tail = self.perform(job);
            self.changed.notify_all();
            if let Some(rest) = tail.interval.checked_sub(began.elapsed()) {
                // The turns of this time join the next block. Waiting for `changed` instead would cost a wake-up for each of them.
                drop(tail);
                std::thread::sleep(rest);
                tail = self.lock();
            }
        }
    }

    /// Performs a job, and returns the tail with its result.
    fn perform(&self, (mut file, job): (BlockFile, Job)) -> MutexGuard<'_, Tail> {
        let mut tail;
        match job {
            Job::Rotate { path, magic, mut first } => {
                let begun = BlockFile::begin(&path, magic, &mut first);
                drop(file);
                tail = self.lock();
                match begun {
                    Ok(next) => (tail.file, tail.file_bytes, tail.is_rotating) = (Some(next), 0, false),
                    Err(error) => tail.error = Some(error),
                }
            }
            Job::Append { mut block, sinks } => {
                let written = self.append(&mut file, &mut block, sinks);
                block.clear();
                block.shrink_to(SPARE_BYTES_MAX);
                tail = self.lock();
                tail.spare = block;
                tail.end_write(file, written);
                tail.is_handed_over &= !tail.block.is_empty();
            }
        }
        self.done.notify_one();
        tail
    }

    /// Syncs the sinks, and only then logs their turns: replay does not write the elements of a logged turn again.
    fn append(&self, file: &mut BlockFile, block: &mut [u8], sinks: Vec<Arc<OutputFile>>) -> io::Result<()> {
        sinks.iter().try_for_each(|sink| sink.sync())?;
        self.folder.iter().for_each(yield_to_backup);
        file.append(block)
    }
}

/// Waits for a limited time while a backup has locked `folder`.
///
/// The backup checks that no log has grown during its pause, so a write that slips through only costs it another attempt.
fn yield_to_backup(folder: &File) {
    let mut began = None;
    while file_lock::has_owner(folder) {
        if began.get_or_insert_with(Instant::now).elapsed() >= Duration::from_millis(BACKUP_PAUSE_MS_MAX) {
            return;
        }
        std::thread::sleep(PAUSE_POLL);
    }
}

/// Writes a log until it is dropped. What is not on disk by then is lost.
#[derive(Debug)]
pub struct LogWriter {
    pub shared: Arc<Shared>,
    thread: Option<JoinHandle<()>>,
}

impl LogWriter {
    /// Continues `file`, which is in the directory `folder`.
    ///
    /// # Errors
    /// There is no thread.
    pub fn new(file: BlockFile, folder: Option<File>) -> io::Result<LogWriter> {
        let shared = Arc::new(Shared { folder, ..Shared::default() });
        {
            let mut tail = shared.lock();
            tail.file_bytes = file.length();
            tail.file = Some(file);
        }
        let writes = shared.clone();
        on_simulated_machine!(machine => {
            tokio::task::spawn_local(simulated::write_all(writes, machine));
            return Ok(LogWriter { shared, thread: None });
        });
        let thread = disk::spawn("log", move || writes.write_all())?;
        Ok(LogWriter { shared, thread: Some(thread) })
    }
}

/// The file is closed, and not locked any more, when its process has ended.
impl Drop for LogWriter {
    fn drop(&mut self) {
        self.shared.lock().is_over = true;
        self.shared.changed.notify_all();
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
        self.shared.lock().file = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answers;
    use crate::block_file::BLOCK_HEADER_BYTES;

    /// A pipe cannot be synced, which shows both that the sync happens and that it comes first.
    #[test]
    fn a_turn_is_not_logged_before_its_sinks_are_synced() {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let path = temporary.path().join("log");
        let file = BlockFile::begin(&path, *b"sukitest", &mut [0; BLOCK_HEADER_BYTES]).expect("it is new");
        let (length, writer) = (file.length(), LogWriter::new(file, None).expect("there is a thread"));
        let pipe = std::os::fd::OwnedFd::from(io::pipe().expect("there is a pipe").1);
        answers::log();
        Arc::new(OutputFile { file: std::fs::File::from(pipe).into(), path: "out.csv".into() }).sync_with_turn();
        let mut tail = writer.shared.lock();
        answers::take_unsynced(&mut tail.sinks);
        tail.block = vec![0; 2 * BLOCK_HEADER_BYTES];
        writer.shared.write(&mut tail);
        assert!(tail.error.as_ref().is_some_and(|error| error.to_string().starts_with("cannot sync out.csv")));
        assert_eq!((tail.written, tail.file_bytes), (0, length));
    }

    #[test]
    fn the_thread_leaves_the_interval_between_two_writes() {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let path = temporary.path().join("log");
        let file = BlockFile::begin(&path, *b"sukitest", &mut [0; BLOCK_HEADER_BYTES]).expect("it is new");
        let (writer, interval) = (LogWriter::new(file, None).expect("there is a thread"), Duration::from_millis(300));
        writer.shared.lock().interval = interval;
        let began = Instant::now();
        for written in 1..=2 {
            let mut tail = writer.shared.lock();
            tail.block = vec![0; 2 * BLOCK_HEADER_BYTES];
            writer.shared.hand_over(&mut tail);
            drop(tail);
            assert_eq!(writer.shared.lock_at_rest().written, written);
        }
        assert!(began.elapsed() >= interval);
    }

    #[test]
    fn a_backup_that_hangs_delays_a_write_only_for_the_limit() {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let dir = temporary.path();
        let file = BlockFile::begin(&dir.join("log"), *b"sukitest", &mut [0; BLOCK_HEADER_BYTES]).expect("it is new");
        let writer = LogWriter::new(file, File::open(dir).ok()).expect("there is a thread");
        let write = || {
            let mut tail = writer.shared.lock();
            tail.block = vec![0; 2 * BLOCK_HEADER_BYTES];
            writer.shared.write(&mut tail);
            tail.written
        };
        assert_eq!(write(), 1);
        let (backup, began) = (File::open(dir).expect("it is there"), Instant::now());
        file_lock::try_lock(&backup).expect("the writer holds no lock between writes");
        assert_eq!(write(), 2);
        assert!(began.elapsed() >= Duration::from_millis(BACKUP_PAUSE_MS_MAX));
    }
}
