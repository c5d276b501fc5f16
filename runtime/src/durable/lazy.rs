//! Lazy durability: a process logs only the elements of its logged channels, and does not wait for the disk.
//!
//! It uses the files and snapshots of a durable process. Each block begins with the incarnation that ran its turns. A replay drops all
//! output, and no session survives it, so the process comes back as a new generation with the state after a prefix of its input.
//!
//! A block is synced as soon as a synced element waits for it, and otherwise in the next maintenance round. A sync that nothing waits for
//! would delay the next one that something does wait for.

use super::replay::CHANGED_STORAGE;
use crate::counters::Counters;
use crate::limits::LAZY_BLOCK_BYTES;
use crate::net::Net;
use crate::rejoin::set_self_incarnation;
use crate::turn::step;
use crate::turn_log::{Entry, MAGIC, SAID_BYTES, TurnLog, unwritten};
use crate::watchdog::overdue;
use crate::{Flush, Node};

/// Runs a turn, logs its elements, and sends what need not wait for them.
pub(crate) fn turn(node: &mut dyn Node, net: &mut Net) {
    step(node, net);
    net.clients.acknowledge_all(&mut net.cx);
    // If an element cannot be sent, the turn has not happened.
    let Some(lazy) = net.cx.storage.lazy_mut().filter(|_| net.cx.ended.is_none()) else { return };
    if let Some(bytes) = &overdue::take_found() {
        lazy.log.note(Entry::Answer { bytes }, true);
    }
    let is_logged = std::mem::take(&mut lazy.logs_next) || lazy.log.is_due();
    if let Some(shared) = lazy.log.shared().filter(|_| is_logged || !lazy.is_idle()) {
        let mut tail = shared.lock();
        if is_logged {
            lazy.log.append_turn(&mut tail.block);
        }
        let is_awaited = lazy.end_turn(tail.begun + u64::from(!tail.block.is_empty()));
        if is_awaited || tail.block.len() > LAZY_BLOCK_BYTES {
            shared.hand_over(&mut tail);
        }
        let written = tail.written;
        drop(tail);
        release(net, written);
    }
    net.flush();
}

/// Queues the elements whose turns are on disk, and resumes reading if it had to wait.
fn release(net: &mut Net, written: u64) {
    let was_behind = net.cx.storage.lazy().is_some_and(|lazy| lazy.is_behind());
    net.release_synced(written);
    if was_behind {
        net.cx.capacity_available.notify_waiters();
    }
}

/// Handles the progress of the writer: sends the elements that have waited, and keeps the log short.
pub(crate) fn written(net: &mut Net) {
    let Some(lazy) = net.cx.storage.lazy_mut() else { return };
    let Some(shared) = lazy.log.shared() else { return };
    let mut tail = shared.lock();
    if let Some(error) = &tail.error {
        return net.fail(unwritten(error));
    }
    if lazy.is_behind() {
        net.cx.capacity_available.notify_waiters();
    }
    lazy.log.follow(&tail);
    let is_rotated = lazy.is_rotating && tail.has_rotated();
    if let Some(settling) = lazy.log.settling.as_mut().filter(|it| !lazy.is_rotating && it.is_due(tail.file_bytes)) {
        match settling.next_header(net.cx.plan) {
            Ok((path, header)) => shared.rotate(&mut tail, path, MAGIC, header),
            Err(error) => return net.fail(unwritten(&error)),
        }
        lazy.is_rotating = true;
    }
    let written = tail.written;
    drop(tail);
    if let Some(settling) = lazy.log.settling.as_mut().filter(|_| is_rotated) {
        lazy.is_rotating = false;
        settling.start(&net.cx.log);
    }
    net.cx.counters.syncs = written;
    release(net, written);
    net.flush();
}

/// Runs a maintenance round: syncs the log, and looks after snapshots.
pub(crate) fn maintain(node: &mut dyn Node, net: &mut Net) {
    let Some(lazy) = net.cx.storage.lazy_mut() else { return };
    if let Some(shared) = lazy.log.shared() {
        shared.hand_over(&mut shared.lock());
    }
    lazy.log.check_settling(&net.cx.log);
    save_if_pending(node, net);
}

/// Runs the turn that logged elements wait for, and blocks until the whole log is on disk.
fn sync(node: &mut dyn Node, net: &mut Net) {
    if net.cx.storage.lazy().is_some_and(|lazy| lazy.log.is_due()) {
        turn(node, net);
    }
    let Some(shared) = net.cx.storage.lazy().and_then(|lazy| lazy.log.shared()) else { return };
    loop {
        shared.hand_over(&mut shared.lock());
        drop(shared.lock_at_rest());
        written(net);
        if net.cx.ended.is_some() || net.cx.storage.lazy().is_none_or(|lazy| !lazy.is_rotating) {
            return;
        }
    }
}

/// Writes a snapshot that no second process can write. This pauses the process.
fn save_if_pending(node: &mut dyn Node, net: &mut Net) {
    if !net.cx.storage.lazy().is_some_and(|lazy| lazy.log.is_snapshot_pending()) {
        return;
    }
    sync(node, net);
    if net.cx.ended.is_none() {
        super::save_live(node, net);
    }
}

/// Syncs the log of a process that stops, and writes a snapshot of all turns.
///
/// # Errors
/// Fails if the log cannot be written, or if there is no such snapshot although the state can be saved.
pub(crate) fn finish(node: &mut dyn Node, net: &mut Net) -> Result<(), String> {
    sync(node, net);
    if let Some(lazy) = net.cx.storage.lazy_mut().filter(|_| net.cx.ended.is_none()) {
        lazy.log.start_last_snapshot(net.cx.plan, &net.cx.log)?;
        save_if_pending(node, net);
    }
    if let Some(why) = net.cx.ended.take() {
        return Err(why.to_string());
    }
    net.cx.storage.lazy_mut().map_or(Ok(()), |lazy| lazy.log.await_last_snapshot(&net.cx.log))
}

/// Ends the replay. `is_empty`: it has found no state.
pub(super) fn go_live(net: &mut Net, log: TurnLog, is_empty: bool, message_bytes: usize) {
    if let Some(lazy) = net.cx.storage.lazy_mut() {
        (lazy.log, lazy.logs_next) = (log, is_empty);
    }
    net.members.set_history(!is_empty);
    net.peers.mute(false);
    // No peer may take this process for the one that wrote the log.
    net.cx.incarnation = crate::ids::random_id();
    (net.cx.flush, net.cx.message_limit) = (Flush::Turn, Some(message_bytes));
    net.cx.counters = Counters::new(net.cx.plan.channels.len());
}

/// Runs the turns of a block again, and drops their output.
pub(super) fn replay(node: &mut dyn Node, net: &mut Net, block: &[u8]) -> Result<(), String> {
    let mut entries = block.get(SAID_BYTES..).ok_or("it is incomplete")?;
    let Some(Entry::Incarnation(incarnation)) = Entry::take(&mut entries) else { return Err(CHANGED_STORAGE.into()) };
    set_self_incarnation(incarnation);
    while !entries.is_empty() {
        match Entry::take(&mut entries) {
            Some(Entry::Element { channel, sender, payload }) => {
                node.receive(channel, sender, payload).map_err(|error| error.to_string())?;
            }
            Some(Entry::Answer { bytes }) => overdue::replay(bytes)?,
            Some(Entry::Turn) => replay_turn(node, net)?,
            _ => return Err("it has an unknown entry".into()),
        }
    }
    replay_turn(node, net)
}

fn replay_turn(node: &mut dyn Node, net: &mut Net) -> Result<(), String> {
    crate::answers::without_reports(|| step(node, net));
    drop((net.take_own(), net.cx.take_again()));
    if let Some(lazy) = net.cx.storage.lazy_mut() {
        lazy.discard();
    }
    net.cx.ended.take().map_or(Ok(()), |why| Err(why.to_string()))
}
