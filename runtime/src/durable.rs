//! Processes that survive a crash. Everything that comes in is logged, turn by turn, and nothing leaves before its turn
//! is on disk. After a crash the state is computed again from the log, with all messages that are not acknowledged. So to
//! peers and clients a crash is a broken connection.
//!
//! Each process has a [`folder`](crate::folder) of its own, with its last snapshot and the turns since then. These are in files of blocks:
//! first the [`Head`](crate::turn_log::Head), then one for all turns that are written together, with a checksum of what they have said and the
//! [`Entry`]s that they have handled.

#[cfg(feature = "durable")]
mod callers;
#[cfg(feature = "durable")]
mod fleet;
pub(crate) mod lazy;
#[cfg(feature = "durable")]
mod locations;
#[cfg(feature = "durable")]
mod programs;
mod replay;
pub(crate) mod screening;
#[cfg(feature = "durable")]
mod settle;
#[cfg(not(feature = "durable"))]
#[path = "durable/no_snapshot.rs"]
mod snapshot;
#[cfg(feature = "durable")]
mod snapshot;
mod start;
#[cfg(feature = "durable")]
mod succession;
#[cfg(feature = "durable")]
mod take_over;
#[cfg(all(test, feature = "durable"))]
mod tests;

use crate::net::Net;
#[cfg(feature = "durable")]
use crate::stored::names::Names;
use crate::turn::step;
use crate::turn_log::{Entry, TurnLog, unwritten};
use crate::{Node, answers};
#[cfg(feature = "durable")]
pub(crate) use programs::keep_program;
#[cfg(feature = "durable")]
pub use settle::settle;
pub(crate) use start::open;
#[cfg(feature = "durable")]
pub(crate) use take_over::{has_other_meanings, inspect, take_over};

/// Turns that follow one another without anything coming in, and are written together.
const TURNS_AT_ONCE_MAX: usize = 16;

/// Writes a snapshot of all turns. Another version of the program can resume from it, because it need not replay them.
///
/// # Errors
/// Fails if there is no such snapshot, although the state can be saved.
pub(crate) fn settle_last(node: &mut dyn Node, net: &mut Net) -> Result<(), String> {
    if net.cx.storage.durable_mut().is_some_and(TurnLog::end_postponement) {
        settle_turns(node, net);
    }
    let Some(log) = net.cx.storage.durable_mut() else { return lazy::finish(node, net) };
    log.start_last_snapshot(net.cx.plan, &net.cx.log)?;
    save_if_pending(node, net);
    if let Some(why) = net.cx.ended.take() {
        return Err(why.to_string());
    }
    net.cx.storage.durable_mut().map_or(Ok(()), |log| log.await_last_snapshot(&net.cx.log))
}

/// Writes a snapshot that no second process can write. Returns whether it has tried, which may leave a turn due.
pub(crate) fn save_if_pending(node: &mut dyn Node, net: &mut Net) -> bool {
    if !net.cx.storage.durable().is_some_and(TurnLog::is_snapshot_pending) {
        return false;
    }
    // The state equals that of a replay only right after a turn, when every entry that has changed it is on disk.
    loop {
        settle_turns(node, net);
        match net.cx.storage.durable_mut() {
            Some(log) if net.cx.ended.is_none() && !log.has_entries() => break,
            Some(log) if net.cx.ended.is_none() => log.ask_for_turn(),
            _ => return true,
        }
    }
    save_live(node, net);
    true
}

/// Begins the next file of turns, and saves the running state as the snapshot before it. All turns must be on disk.
fn save_live(node: &mut dyn Node, net: &mut Net) {
    let Some((shared, mut settling)) =
        net.cx.storage.log_mut().and_then(|log| Some((log.shared()?, log.settling.take()?)))
    else {
        return;
    };
    match settling.next_file(net.cx.plan) {
        Ok(file) => {
            let mut tail = shared.lock();
            debug_assert!(tail.is_idle(), "a snapshot contains only turns that are on disk");
            (tail.file, tail.file_bytes) = (Some(file), 0);
            settling.save(&net.cx.log, |folder, number, head| {
                snapshot::save(folder, number, &head.next(net.cx.plan), node, net)
            });
        }
        Err(error) => net.fail(unwritten(&error)),
    }
    if let Some(log) = net.cx.storage.log_mut() {
        log.settling = Some(settling);
    }
}

/// Runs a turn of a durable process, if there is anything to do, and those that it asks for itself. Returns whether another
/// one is needed at once.
pub(crate) fn turn(node: &mut dyn Node, net: &mut Net) -> bool {
    let Some(shared) = net.cx.storage.durable().and_then(TurnLog::shared).filter(|_| net.cx.ended.is_none()) else {
        return false;
    };
    net.peers.note_away(&mut net.cx);
    let mut tail = shared.lock();
    net.release_turns(&mut tail);
    for _ in 0..TURNS_AT_ONCE_MAX {
        let again = net.cx.wants_again();
        let due = net.cx.storage.durable_mut().filter(|log| (again || log.is_due()) && !log.is_behind());
        let Some(log) = due else { break };
        let has_only_timers = log.is_due_by_timers() && !again && tail.block.is_empty();
        log.begin(&mut tail.block);
        net.cx.take_again();
        answers::log();
        step(node, net);
        let answers = answers::logged();
        // If an element cannot be sent, the turn has not happened.
        if net.cx.ended.is_some() {
            tail.block.clear();
            return false;
        }
        answers.iter().for_each(|bytes| Entry::Answer { bytes }.append(&mut tail.block));
        answers::take_unsynced(&mut tail.sinks);
        if let Some(log) = net.cx.storage.durable_mut() {
            log.end(&mut tail.block);
        }
        net.peers.acknowledge_all(&mut net.cx);
        net.clients.acknowledge_all(&mut net.cx);
        let is_unseen = has_only_timers && answers.is_empty() && tail.sinks.is_empty() && net.cx.is_silent();
        if let Some(log) = net.cx.storage.durable_mut().filter(|_| is_unseen) {
            log.postpone(&mut tail.block);
        }
    }
    shared.wake(&tail);
    drop(tail);
    net.flush_released();
    net.cx.wants_again() && !net.cx.storage.durable().is_some_and(TurnLog::is_behind)
}

/// Writes the turns so far to the log, and sends what they have said. Where there is more to do, that happens meanwhile.
pub(crate) fn write_turns(net: &mut Net, again: bool) {
    let Some(log) = net.cx.storage.durable().filter(|_| net.cx.ended.is_none()) else { return };
    let Some(shared) = log.shared() else { return };
    let mut tail = shared.lock();
    if log.is_due() || again || !tail.interval.is_zero() {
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
        if !net.cx.storage.durable().is_some_and(|log| log.is_due()) || net.cx.ended.is_some() {
            return again;
        }
    }
}
