//! What closures get from programs and files, which need not give the same twice.
//!
//! A durable process keeps these answers with the turn in which they came, and takes them from there when it computes that
//! turn again. The time for which closures wait counts as work of the process.

use crate::disk;
pub use crate::environment::is_simulated;
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Instant;

thread_local! {
    /// Whether the running turn lets sinks buffer their writes.
    static IS_BUFFERING: Cell<bool> = const { Cell::new(false) };
    static FLUSH: Cell<Option<fn()>> = const { Cell::new(None) };
    static IS_STOPPING: Cell<bool> = const { Cell::new(false) };
    static IS_VERIFYING: Cell<bool> = const { Cell::new(false) };
}

/// What is done with answers in the current turn.
enum Turn {
    /// They are used, and forgotten.
    Plain,
    /// They are kept for the log.
    Logged(Vec<Vec<u8>>),
    /// They come from the log.
    Repeated(VecDeque<Vec<u8>>),
}

process_local! {
    static TURN: RefCell<Turn> = const { RefCell::new(Turn::Plain) };
    static WAITED_NS: Cell<u64> = const { Cell::new(0) };
    static CALLED_NS: Cell<u64> = const { Cell::new(0) };
    static UNSYNCED: RefCell<Vec<Arc<OutputFile>>> = const { RefCell::new(Vec::new()) };
    static FINISHERS: RefCell<BTreeMap<&'static str, fn()>> = const { RefCell::new(BTreeMap::new()) };
    static ARE_EXPECTED: Cell<bool> = const { Cell::new(false) };
    static ARE_HELD: Cell<bool> = const { Cell::new(false) };
    static ROWS_MAX: Cell<Option<usize>> = const { Cell::new(None) };
    static ROWS_READ: Cell<usize> = const { Cell::new(0) };
    static IS_SOURCE_RUNNING: Cell<bool> = const { Cell::new(false) };
    static IS_QUIET: Cell<bool> = const { Cell::new(false) };
}

/// Calls a program for one element, as [`io`] does. The time that it takes also limits how much input the next turn reads.
///
/// # Panics
/// See [`io`].
pub fn answer(ask: impl FnOnce() -> Vec<u8>) -> Vec<u8> {
    let before_ns = waited_ns();
    let answer = io(ask);
    CALLED_NS.set(called_ns() + (waited_ns() - before_ns));
    answer
}

/// Polls a source or writes to a file. Returns the result of `ask`, or the logged result if this turn is being replayed.
///
/// # Panics
/// A turn that is computed again asks more often than it did then: the program has changed.
pub fn io(ask: impl FnOnce() -> Vec<u8>) -> Vec<u8> {
    crate::poison::external(|| ask_or_repeat(ask))
}

fn ask_or_repeat(ask: impl FnOnce() -> Vec<u8>) -> Vec<u8> {
    let repeated = TURN.with_borrow_mut(|turn| match turn {
        Turn::Repeated(answers) => Some(answers.pop_front()),
        Turn::Plain | Turn::Logged(_) => None,
    });
    match repeated {
        Some(Some(answer)) => return answer,
        Some(None) => panic!(
            "the program has changed: it calls external programs or reads files more often than when this turn was \
             logged. Start the version that wrote the log"
        ),
        None => {}
    }
    let start = Instant::now();
    let answer = ask();
    WAITED_NS.set(waited_ns() + start.elapsed().as_nanos() as u64);
    TURN.with_borrow_mut(|turn| {
        if let Turn::Logged(answers) = turn {
            answers.push(answer.clone());
        }
    });
    answer
}

/// Whether answers of this turn go to a log.
pub fn is_logged() -> bool {
    TURN.with_borrow(|turn| matches!(turn, Turn::Logged(_)))
}

/// Whether the current turn is replayed from the log.
pub fn is_repeated() -> bool {
    IS_QUIET.get() || TURN.with(|turn| turn.try_borrow().is_ok_and(|turn| matches!(*turn, Turn::Repeated(_))))
}

/// Replays a turn of a lazy process, whose log has no answers. Failures that the turn has logged before are not logged again.
pub(crate) fn without_reports(turn: impl FnOnce()) {
    IS_QUIET.set(true);
    turn();
    IS_QUIET.set(false);
}

/// For how long closures on this thread have waited for answers.
pub fn waited_ns() -> u64 {
    WAITED_NS.get()
}

/// The part of [`waited_ns`] that was spent in [`answer`].
pub(crate) fn called_ns() -> u64 {
    CALLED_NS.get()
}

/// An open file that a sink appends to, on the real disk or on a simulated one.
#[derive(Debug)]
pub struct OutputFile {
    /// The file.
    pub file: disk::File,
    /// Its path, for error messages.
    pub path: String,
}

impl OutputFile {
    /// Has a durable process sync the file before it logs the current turn, because replay does not repeat the turn's writes.
    pub fn sync_with_turn(self: &Arc<Self>) {
        if is_logged() {
            UNSYNCED.with_borrow_mut(|files| add_once(files, self.clone()));
        }
    }

    pub(crate) fn sync(&self) -> std::io::Result<()> {
        let named =
            |error: std::io::Error| std::io::Error::new(error.kind(), format!("cannot sync {}: {error}", self.path));
        self.file.sync_contents().map_err(named)
    }
}

/// Moves the files that have to be synced with the turn to `into`.
pub(crate) fn take_unsynced(into: &mut Vec<Arc<OutputFile>>) {
    UNSYNCED.with_borrow_mut(|files| files.drain(..).for_each(|file| add_once(into, file)));
}

fn add_once(files: &mut Vec<Arc<OutputFile>>, file: Arc<OutputFile>) {
    if !files.iter().any(|known| Arc::ptr_eq(known, &file)) {
        files.push(file);
    }
}

/// Runs `write` as a turn of a durable process without a log, for crash tests of sinks.
///
/// # Errors
/// Fails if `write` panics, or if one of its files cannot be synced.
#[cfg(any(test, feature = "simulated-disk"))]
pub fn durable_turn(write: impl FnOnce()) -> std::io::Result<()> {
    log();
    let result = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| buffering(true, write)));
    IS_BUFFERING.set(false);
    logged();
    let files = UNSYNCED.take();
    result.map_err(|panic| std::io::Error::other(panic.downcast_ref::<String>().cloned().unwrap_or_default()))?;
    files.iter().try_for_each(|file| file.sync())
}

/// Runs a turn. If it `is_allowed`, file sinks write only at its end, which precedes its log entry and its output.
#[inline]
pub(crate) fn buffering(is_allowed: bool, turn: impl FnOnce()) {
    IS_BUFFERING.set(is_allowed);
    turn();
    IS_BUFFERING.set(false);
    if let Some(flush) = FLUSH.take() {
        let start = Instant::now();
        crate::poison::external(flush);
        WAITED_NS.set(waited_ns() + start.elapsed().as_nanos() as u64);
    }
}

/// Sets the one function that writes the buffers of all file sinks at the end of this turn. Returns false if they must write at once.
pub fn flush_after_turn(flush: fn()) -> bool {
    FLUSH.set(IS_BUFFERING.get().then_some(flush));
    IS_BUFFERING.get()
}

/// Registers the function that completes the output of one `kind` of sink. It runs before a finite program reports its end.
pub fn finish_at_end(kind: &'static str, finish: fn()) {
    FINISHERS.with_borrow_mut(|all| all.insert(kind, finish));
}

/// Runs and removes the functions that were passed to [`finish_at_end`]. Replay opens no sinks, so nothing is logged.
pub(crate) fn finish_sinks() {
    FINISHERS.take().into_values().for_each(crate::poison::external);
}

/// Records that the process has been asked to stop.
pub(crate) fn note_stop() {
    IS_STOPPING.set(true);
}

/// Returns whether the process has been asked to stop, so that its sinks get time to handle their last elements.
pub fn is_stopping() -> bool {
    IS_STOPPING.get()
}

/// Says whether others cannot keep up, so that sources wait. Timers fire all the same, if rarely.
pub(crate) fn hold_sources(are_held: bool) {
    ARE_HELD.set(are_held);
}

/// Whether sources outside give nothing for now.
pub fn are_sources_held() -> bool {
    ARE_HELD.get()
}

/// Reads a file regardless of backpressure, so that no rows mean its end. `rows_max` limits the size of the piece.
pub(crate) fn read_now<T>(rows_max: Option<usize>, read: impl FnOnce() -> T) -> T {
    let were_held = ARE_HELD.replace(false);
    ROWS_MAX.set(rows_max);
    let rows = read();
    ROWS_MAX.set(None);
    ARE_HELD.set(were_held);
    rows
}

/// Runs `read`, in which sources [verify](verify_source) their input instead of reading it.
pub(crate) fn verifying(read: impl FnOnce()) {
    IS_VERIFYING.set(true);
    read();
    IS_VERIFYING.set(false);
}

/// Returns whether the source that is being read has ended before this start. It must then call [`verify_source`], and yield no rows.
pub fn is_verifying() -> bool {
    IS_VERIFYING.get()
}

/// Runs `compare`, which panics if the input of a source has changed. Unlike [`io`] it logs nothing, so replay does not depend on it.
pub fn verify_source(compare: impl FnOnce()) {
    crate::poison::external(compare);
}

/// Runs a turn that polls one source. Returns the number of its rows, and whether it is a program that has not exited.
pub(crate) fn poll_source(turn: impl FnOnce()) -> (usize, bool) {
    ROWS_READ.set(0);
    IS_SOURCE_RUNNING.set(false);
    turn();
    (ROWS_READ.get(), io(|| vec![u8::from(IS_SOURCE_RUNNING.get())]) == [1])
}

/// Reports the number of rows that a source has yielded, also during replay.
pub fn note_rows(rows: usize) {
    ROWS_READ.set(ROWS_READ.get().saturating_add(rows));
}

/// Reports that the source which is being read may yield more rows later, even if it has none now.
pub fn note_running_source() {
    IS_SOURCE_RUNNING.set(true);
}

/// Returns the number of rows that a source may yield now, if the caller has limited it.
pub fn rows_max() -> Option<usize> {
    ROWS_MAX.get()
}

/// Says that closures of this process may wait for programs: it begins with few elements for each turn.
pub fn expect() {
    ARE_EXPECTED.set(true);
}

/// Whether [`expect`] was called on this thread.
pub(crate) fn are_expected() -> bool {
    ARE_EXPECTED.get()
}

/// From now on answers are kept, until [`logged`] takes them.
pub(crate) fn log() {
    TURN.set(Turn::Logged(Vec::new()));
}

/// The answers of this turn, in order.
pub(crate) fn logged() -> Vec<Vec<u8>> {
    match TURN.replace(Turn::Plain) {
        Turn::Logged(answers) => answers,
        Turn::Plain | Turn::Repeated(_) => Vec::new(),
    }
}

/// Begins a turn whose answers come from the log; [`repeat`] adds them, and [`repeated`] ends it.
pub(crate) fn begin_repeating() {
    TURN.set(Turn::Repeated(VecDeque::new()));
}

/// Adds an answer from the log.
pub(crate) fn repeat(answer: &[u8]) {
    TURN.with_borrow_mut(|turn| {
        if let Turn::Repeated(answers) = turn {
            answers.push_back(answer.to_vec());
        }
    });
}

/// Ends the turn.
pub(crate) fn repeated() {
    TURN.set(Turn::Plain);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_turn_that_is_computed_again_gets_the_same_answers() {
        let mut asked = 0u8;
        let mut ask = || {
            answer(|| {
                asked += 1;
                vec![asked]
            })
        };
        assert_eq!(ask(), [1]);
        log();
        assert_eq!((ask(), ask()), (vec![2], vec![3]));
        let kept = logged();
        assert_eq!(kept, [[2], [3]]);
        begin_repeating();
        kept.iter().for_each(|answer| repeat(answer));
        assert_eq!((ask(), ask()), (vec![2], vec![3]));
        repeated();
        assert_eq!(ask(), [4]);
        assert!(logged().is_empty());
    }
}
