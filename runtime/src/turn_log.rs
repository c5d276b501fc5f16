//! The write-ahead log of a durable or lazy process: its entries, the writer of its blocks, and the schedule of its snapshots.
//!
//! It knows neither the node nor the network. [`crate::durable`] runs and replays the turns that it records.

mod entry;
mod group_commit;
mod log_writer;
#[cfg(feature = "durable")]
pub(crate) mod memory;
#[cfg(feature = "durable")]
pub(crate) mod settling;
#[cfg(not(feature = "durable"))]
#[path = "turn_log/unsettled.rs"]
mod settling;

pub(crate) use crate::stored::head::Head;
pub(crate) use crate::stored::log_file::{MAGIC, first_block, refused};
pub(crate) use crate::stored::writer;
pub(crate) use entry::Entry;
pub(crate) use group_commit::GroupCommit;
pub(crate) use log_writer::{LogWriter, Shared, Tail};
pub(crate) use settling::Settling;
pub(crate) use writer::{executable_fingerprint, own_executable};

use crate::Plan;
use crate::block_file::{BLOCK_HEADER_BYTES, BlockFile, advice};
use crate::disk::File;
use crate::limits::{READ_BYTES_MAX, UNLOGGED_BYTES_MAX};
use crate::log::Logger;
use crate::rejoin::self_incarnation;
use std::io;
use std::sync::Arc;
use twox_hash::XxHash3_64;

/// The checksum of what a turn has said.
pub(crate) const SAID_BYTES: usize = size_of::<u64>();

const ROOM_BYTES: usize = BLOCK_HEADER_BYTES + SAID_BYTES;

/// Capacity that an empty buffer keeps.
const SPARE_BYTES_MAX: usize = 4 << 20;

/// The size up to which turns without any effect outside the process wait for another turn to be written.
const POSTPONED_BYTES_MAX: usize = 16 << 10;

/// The maintenance rounds for which they wait at most: five seconds.
pub(crate) const POSTPONED_ROUNDS_MAX: u32 = 20;

/// The log of a durable process, as its network sees it. Turns continue while others are written, and are then written together.
#[derive(Debug, Default)]
pub(crate) struct TurnLog {
    /// None while earlier turns are computed again.
    writer: Option<LogWriter>,
    /// Entries since the last turn.
    entries: Vec<u8>,
    /// Whether one of them needs a turn.
    is_due: bool,
    /// Whether all that need one are timer events.
    is_due_by_timers: bool,
    /// Whether they begin with turns that have run, and the maintenance rounds since these were last written for their age.
    has_postponed: bool,
    postponed_rounds: u32,
    /// The checksum of everything that the turns in the next block have said.
    said: u64,
    /// Bytes of the turns that are not being written yet.
    unlogged_bytes: usize,
    /// Keeps the log short; none if the state cannot be saved.
    pub settling: Option<Settling>,
    /// Held until the process ends.
    _lock: Option<File>,
}

impl TurnLog {
    /// Creates a live log, which holds `lock` until it is dropped. The default log is that of a replay, and records nothing.
    pub fn new(writer: LogWriter, settling: Option<Settling>, lock: File) -> TurnLog {
        TurnLog { writer: Some(writer), settling, _lock: Some(lock), ..TurnLog::default() }
    }

    /// Moves the entries of a lazy turn to the next block.
    pub fn append_turn(&mut self, block: &mut Vec<u8>) {
        if block.is_empty() {
            block.resize(ROOM_BYTES, 0);
            Entry::Incarnation(self_incarnation()).append(block);
        } else {
            Entry::Turn.append(block);
        }
        block.append(&mut self.entries);
        (self.is_due, self.unlogged_bytes) = (false, block.len());
    }

    /// Returns whether only timer events wait for a turn.
    pub fn is_due_by_timers(&self) -> bool {
        self.is_due_by_timers
    }

    /// Returns whether there are entries that no block contains yet.
    pub fn has_entries(&self) -> bool {
        !self.entries.is_empty()
    }

    /// Returns the checksum of the output since the last call, for a replay to compare with that in the block.
    pub fn take_checksum(&mut self) -> [u8; SAID_BYTES] {
        std::mem::take(&mut self.said).to_le_bytes()
    }

    /// Records how much the writer has left in the next block.
    pub fn follow(&mut self, tail: &Tail) {
        self.unlogged_bytes = tail.block.len();
    }

    /// Returns whether this process has to write a snapshot itself.
    pub fn is_snapshot_pending(&self) -> bool {
        self.settling.as_ref().is_some_and(Settling::is_pending)
    }

    /// Whether turns happen for the first time.
    pub fn is_live(&self) -> bool {
        self.writer.is_some()
    }

    /// Returns the state that is shared with the writer thread.
    pub fn shared(&self) -> Option<Arc<Shared>> {
        self.writer.as_ref().map(|writer| writer.shared.clone())
    }

    /// Adds an entry for the next turn.
    #[inline]
    pub fn note(&mut self, entry: Entry<'_>, is_due: bool) {
        if self.is_live() {
            entry.append(&mut self.entries);
            if is_due {
                self.is_due_by_timers = matches!(entry, Entry::Timer { .. }) && (self.is_due_by_timers || !self.is_due);
                self.is_due = true;
            }
        }
    }

    /// The current turn sends `frame`.
    #[inline]
    pub fn say(&mut self, to: u64, frame: &[u8]) {
        self.said = (self.said ^ to ^ XxHash3_64::oneshot(frame)).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(29);
    }

    /// Makes a turn due for the entries so far.
    pub fn ask_for_turn(&mut self) {
        self.is_due |= self.is_live();
        self.is_due_by_timers = false;
    }

    /// Checks whether an entry waits for a turn.
    pub fn is_due(&self) -> bool {
        self.is_due
    }

    /// Whether everything that has come in is on disk.
    pub fn is_idle(&self) -> bool {
        !self.is_due && self.writer.as_ref().is_none_or(|writer| writer.shared.lock().is_idle())
    }

    /// Whether so much waits for the disk that nothing more should come in.
    pub fn is_behind(&self) -> bool {
        self.unlogged_bytes > 0 && self.unlogged_bytes + self.entries.len() > UNLOGGED_BYTES_MAX
    }

    /// Begins a turn in the next block. It handles the entries so far.
    pub fn begin(&mut self, block: &mut Vec<u8>) {
        (self.is_due, self.is_due_by_timers, self.has_postponed) = (false, false, false);
        if block.is_empty() {
            self.said = 0;
            block.resize(ROOM_BYTES, 0);
        } else {
            Entry::Turn.append(block);
        }
        block.append(&mut self.entries);
        self.entries.shrink_to(SPARE_BYTES_MAX);
    }

    /// Frees the memory that long messages have left in the buffers.
    pub fn trim(&mut self) {
        self.entries.shrink_to(READ_BYTES_MAX);
        self.writer.iter().for_each(|writer| writer.shared.lock().trim());
    }

    /// Ends a turn.
    pub fn end(&mut self, block: &mut [u8]) {
        block[BLOCK_HEADER_BYTES..ROOM_BYTES].copy_from_slice(&self.said.to_le_bytes());
        self.unlogged_bytes = block.len();
    }

    /// Moves the turns in `block`, which had no effect outside the process, back in front of the entries of the next turn.
    ///
    /// A crash loses them, which no peer or client can tell from an earlier crash.
    pub fn postpone(&mut self, block: &mut Vec<u8>) {
        if self.said == 0 && self.entries.is_empty() && block.len() <= POSTPONED_BYTES_MAX {
            self.entries.extend_from_slice(&block[ROOM_BYTES..]);
            Entry::Turn.append(&mut self.entries);
            block.clear();
            (self.unlogged_bytes, self.has_postponed) = (0, true);
        }
    }

    /// Makes a turn due that writes the postponed ones. Returns whether there are any.
    pub fn end_postponement(&mut self) -> bool {
        if self.has_postponed {
            (self.is_due, self.is_due_by_timers, self.postponed_rounds) = (true, false, 0);
        }
        self.has_postponed
    }

    /// Ends a maintenance round: checks whether a snapshot is complete, and whether postponed turns have waited long enough.
    pub fn check_settling(&mut self, log: &Logger) {
        self.postponed_rounds += u32::from(self.has_postponed);
        if self.postponed_rounds >= POSTPONED_ROUNDS_MAX {
            self.end_postponement();
        }
        if let Some(settling) = &mut self.settling {
            settling.check(log);
        }
    }

    /// Rotates a long log file, and requests a snapshot of all earlier turns.
    ///
    /// # Errors
    /// Nobody knows what is on disk.
    pub fn shorten(&mut self, tail: &mut Tail, plan: &Plan, log: &Logger) -> Result<(), String> {
        self.unlogged_bytes = tail.block.len();
        let Some(settling) = &mut self.settling else { return Ok(()) };
        tail.is_wanted = settling.is_due(tail.file_bytes);
        match tail.file.as_mut().filter(|_| tail.is_wanted) {
            // The error is final, because a second attempt would leave a gap in the numbers of the files.
            Some(file) => {
                go_on_in_next(file, settling, plan, log).map_err(|error| unwritten(tail.error.insert(error)))?
            }
            None => return Ok(()),
        }
        (tail.is_wanted, tail.file_bytes) = (false, 0);
        Ok(())
    }

    /// Starts a snapshot of all turns, unless there is one.
    pub fn start_last_snapshot(&mut self, plan: &Plan, log: &Logger) -> Result<(), String> {
        let (Some(shared), Some(settling)) = (self.shared(), &mut self.settling) else { return Ok(()) };
        let mut tail = shared.lock_at_rest();
        shared.write(&mut tail);
        if let Some(error) = &tail.error {
            return Err(unwritten(error));
        }
        let file = tail.file.as_mut().ok_or("the log is still being written")?;
        settling.wait(log);
        if !settling.is_empty(file.length()) {
            go_on_in_next(file, settling, plan, log).map_err(|error| unwritten(&error))?;
        } else if !settling.has_snapshot() {
            settling.start(log);
        }
        Ok(())
    }

    /// Waits for the snapshot of [`TurnLog::start_last_snapshot`].
    pub fn await_last_snapshot(&mut self, log: &Logger) -> Result<(), String> {
        let Some(settling) = &mut self.settling else { return Ok(()) };
        settling.wait(log);
        settling.has_snapshot().then_some(()).ok_or_else(|| "the final snapshot failed: see `no_snapshot`".into())
    }
}

/// Begins the next file of turns, and has a snapshot made of everything before.
fn go_on_in_next(file: &mut BlockFile, settling: &mut Settling, plan: &Plan, log: &Logger) -> io::Result<()> {
    *file = settling.next_file(plan)?;
    settling.start(log);
    Ok(())
}

/// Why a process cannot go on after an error of its disk.
pub(crate) fn unwritten(error: &io::Error) -> String {
    format!("the write-ahead log: {error}{}", advice(error))
}
