//! Processes that survive a crash. Everything that comes in is logged, turn by turn, and nothing leaves before its turn
//! is on disk. After a crash the state is computed again from the log, with all messages that are not acknowledged. So to
//! peers and clients a crash is a broken connection.
//!
//! Each process has a [`folder`] of its own, with its last snapshot and the turns since then. These are in files of blocks:
//! first the [`Head`], then one for all turns that are written together, with a checksum of what they have said and the
//! [`Entry`]s that they have handled.

#[cfg(feature = "durable")]
mod callers;
mod entry;
#[cfg(feature = "durable")]
mod first_form;
#[cfg(feature = "durable")]
mod fleet;
mod folder;
mod head;
pub(crate) mod lazy;
#[cfg(feature = "durable")]
mod loading;
#[cfg(feature = "durable")]
mod locations;
mod log_writer;
#[cfg(feature = "durable")]
mod memory;
#[cfg(feature = "durable")]
mod names;
#[cfg(feature = "durable")]
pub(crate) mod offline;
#[cfg(feature = "durable")]
mod programs;
pub(crate) mod quarantine;
mod replay;
#[cfg(feature = "durable")]
mod sections;
#[cfg(feature = "durable")]
mod service_log;
#[cfg(feature = "durable")]
mod settle;
#[cfg(feature = "durable")]
mod snapshot;
mod start;
#[cfg(feature = "durable")]
mod succession;
#[cfg(feature = "durable")]
mod take_over;
#[cfg(all(test, feature = "durable"))]
mod tests;
#[cfg(not(feature = "durable"))]
mod unsettled;
mod writer;

use crate::disk::File;
pub(crate) use entry::Entry;
#[cfg(feature = "durable")]
pub(crate) use first_form::FirstReader;
pub(crate) use folder::Folder;
use head::Head;
#[cfg(feature = "durable")]
pub(crate) use loading::Loading;
use log_writer::LogWriter;
pub(crate) use log_writer::{Shared, Tail};
#[cfg(feature = "durable")]
use names::Names;
#[cfg(feature = "durable")]
pub(crate) use programs::keep_program;
#[cfg(feature = "durable")]
pub(crate) use sections::{Saved, Writer};
#[cfg(feature = "durable")]
use settle::Settling;
#[cfg(feature = "durable")]
pub use settle::settle;
pub(crate) use start::open;
#[cfg(feature = "durable")]
pub(crate) use take_over::{inspect, take_over};
#[cfg(not(feature = "durable"))]
use unsettled::{Settling, snapshot};
pub(crate) use writer::executable_fingerprint;
pub(crate) use writer::own_executable;

#[cfg(feature = "durable")]
pub use {
    fleet::StoredProcess,
    loading::{Outcome, StateMigration},
    locations::StoredLocation,
    take_over::{Inspection, Origin, ProcessMigration},
};

use crate::block_file::{BLOCK_HEADER_BYTES, BlockFile, advice};
use crate::limits::{READ_BYTES_MAX, UNLOGGED_BYTES_MAX};
use crate::log::Logger;
use crate::net::Net;
use crate::{Node, Plan, answers};
use std::io;
use std::sync::Arc;
use twox_hash::XxHash3_64;

/// The checksum of what a turn has said.
const SAID_BYTES: usize = size_of::<u64>();
const ROOM_BYTES: usize = BLOCK_HEADER_BYTES + SAID_BYTES;
/// Capacity that an empty buffer keeps.
const SPARE_BYTES_MAX: usize = 4 << 20;
/// Turns that follow one another without anything coming in, and are written together.
const TURNS_AT_ONCE_MAX: usize = 16;
/// The size up to which turns without any effect outside the process wait for another turn to be written.
const POSTPONED_BYTES_MAX: usize = 16 << 10;
/// The maintenance rounds for which they wait at most: five seconds.
const POSTPONED_ROUNDS_MAX: u32 = 20;

/// The log of a durable process, as its network sees it. Turns go on while others are written, and are then written together.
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
    settling: Option<Settling>,
    /// Held until the process ends.
    _lock: Option<File>,
}

impl TurnLog {
    /// Whether turns happen for the first time.
    pub fn is_live(&self) -> bool {
        self.writer.is_some()
    }

    /// What is shared with the thread that writes.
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
    fn begin(&mut self, block: &mut Vec<u8>) {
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
    fn end(&mut self, block: &mut [u8]) {
        block[BLOCK_HEADER_BYTES..ROOM_BYTES].copy_from_slice(&self.said.to_le_bytes());
        self.unlogged_bytes = block.len();
    }

    /// Moves the turns in `block`, which had no effect outside the process, back in front of the entries of the next turn.
    ///
    /// A crash loses them, which no peer or client can tell from an earlier crash.
    fn postpone(&mut self, block: &mut Vec<u8>) {
        if self.said == 0 && self.entries.is_empty() && block.len() <= POSTPONED_BYTES_MAX {
            self.entries.extend_from_slice(&block[ROOM_BYTES..]);
            Entry::Turn.append(&mut self.entries);
            block.clear();
            (self.unlogged_bytes, self.has_postponed) = (0, true);
        }
    }

    /// Makes a turn due that writes the postponed ones. Returns whether there are any.
    fn end_postponement(&mut self) -> bool {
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

    /// Goes on in a new file where this one is long, and has a snapshot made of everything before.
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
    fn start_last_snapshot(&mut self, plan: &Plan, log: &Logger) -> Result<(), String> {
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
    fn await_last_snapshot(&mut self, log: &Logger) -> Result<(), String> {
        let Some(settling) = &mut self.settling else { return Ok(()) };
        settling.wait(log);
        settling.has_snapshot().then_some(()).ok_or_else(|| "the final snapshot failed: see `no_snapshot`".into())
    }
}

/// Writes a snapshot of all turns. Another version of the program can resume from it, because it need not replay them.
///
/// # Errors
/// Fails if there is no such snapshot, although the state can be saved.
pub(crate) fn settle_last(node: &mut dyn Node, net: &mut Net) -> Result<(), String> {
    if net.durable.as_mut().is_some_and(TurnLog::end_postponement) {
        settle_turns(node, net);
    }
    let Some(log) = &mut net.durable else { return lazy::finish(node, net) };
    log.start_last_snapshot(net.plan, &net.log)?;
    save_if_pending(node, net);
    if let Some(why) = net.ended.take() {
        return Err(why.to_string());
    }
    net.durable.as_mut().map_or(Ok(()), |log| log.await_last_snapshot(&net.log))
}

/// Writes a snapshot that no second process can write. Returns whether it has tried, which may leave a turn due.
pub(crate) fn save_if_pending(node: &mut dyn Node, net: &mut Net) -> bool {
    if !net.durable.as_ref().and_then(|log| log.settling.as_ref()).is_some_and(Settling::is_pending) {
        return false;
    }
    // The state equals that of a replay only right after a turn, when every entry that has changed it is on disk.
    loop {
        settle_turns(node, net);
        match &mut net.durable {
            Some(log) if net.ended.is_none() && log.entries.is_empty() => break,
            Some(log) if net.ended.is_none() => log.is_due = true,
            _ => return true,
        }
    }
    let Some((shared, mut settling)) = net.durable.as_mut().and_then(|log| Some((log.shared()?, log.settling.take()?)))
    else {
        return true;
    };
    settling.save_live(&shared, node, net);
    if let Some(log) = &mut net.durable {
        log.settling = Some(settling);
    }
    true
}

impl Settling {
    /// Begins the next file of turns, and saves the running state as the snapshot before it. All turns must be on disk.
    fn save_live(&mut self, shared: &Shared, node: &mut dyn Node, net: &mut Net) {
        match self.next_file(net.plan) {
            Ok(file) => {
                let mut tail = shared.lock();
                (tail.file, tail.file_bytes) = (Some(file), 0);
                self.save(node, net);
            }
            Err(error) => net.fail(unwritten(&error)),
        }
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

/// Runs a turn of a durable process, if there is anything to do, and those that it asks for itself. Returns whether another
/// one is needed at once.
pub(crate) fn turn(node: &mut dyn Node, net: &mut Net) -> bool {
    let Some(shared) = net.durable.as_ref().and_then(TurnLog::shared).filter(|_| net.ended.is_none()) else {
        return false;
    };
    net.note_away();
    let mut tail = shared.lock();
    net.release_turns(&mut tail);
    for _ in 0..TURNS_AT_ONCE_MAX {
        let again = net.wants_again();
        let due = net.durable.as_mut().filter(|log| (again || log.is_due) && !log.is_behind());
        let Some(log) = due else { break };
        let has_only_timers = log.is_due_by_timers && !again && tail.block.is_empty();
        log.begin(&mut tail.block);
        net.take_again();
        answers::log();
        step(node, net);
        let answers = answers::logged();
        // If an element cannot be sent, the turn has not happened.
        if net.ended.is_some() {
            tail.block.clear();
            return false;
        }
        answers.iter().for_each(|bytes| Entry::Answer { bytes }.append(&mut tail.block));
        answers::take_unsynced(&mut tail.sinks);
        if let Some(log) = &mut net.durable {
            log.end(&mut tail.block);
        }
        net.acknowledge_all();
        let is_unseen = has_only_timers && answers.is_empty() && tail.sinks.is_empty() && net.is_silent();
        if let Some(log) = net.durable.as_mut().filter(|_| is_unseen) {
            log.postpone(&mut tail.block);
        }
    }
    shared.wake(&tail);
    drop(tail);
    net.flush_released();
    net.wants_again() && !net.durable.as_ref().is_some_and(TurnLog::is_behind)
}

/// Writes the turns so far to the log, and sends what they have said. Where there is more to do, that happens meanwhile.
pub(crate) fn write_turns(net: &mut Net, again: bool) {
    let Some(log) = net.durable.as_ref().filter(|_| net.ended.is_none()) else { return };
    let Some(shared) = log.shared() else { return };
    let mut tail = shared.lock();
    if log.is_due || again {
        return shared.hand_over(&mut tail);
    }
    shared.write(&mut tail);
    drop(tail);
    net.turns_written(false);
}

/// Runs turns until everything that has arrived is on disk. Returns whether another one is needed at once.
pub(crate) fn settle_turns(node: &mut dyn Node, net: &mut Net) -> bool {
    loop {
        let again = turn(node, net);
        while net.turns_written(true) {
            write_turns(net, false);
        }
        if !net.durable.as_ref().is_some_and(|log| log.is_due) || net.ended.is_some() {
            return again;
        }
    }
}

/// The part of a turn that is the same when it is computed again.
fn step(node: &mut dyn Node, net: &mut Net) {
    net.go_on_with_detour();
    net.announce(node);
    net.deliver_own(node);
    node.turn(net);
    net.send_notices();
    net.counters.turns += 1;
    // What the program stores is on disk with its turn.
    if net.journal.take_noted() {
        node.persisted();
        net.again();
    }
}
