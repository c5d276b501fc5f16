//! The turns of a process.

use super::Core;
use crate::limits::{READ_BYTES_MAX, READ_BYTES_MIN, TURN_BYTES_MAX, TURN_MS_MAX};
use crate::net::{Net, Storage};
use crate::turn::step;
use crate::turn_log::Shared;
use crate::{Node, durable};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

const TURN_TIME_MAX: Duration = Duration::from_millis(TURN_MS_MAX);

/// Runs a turn whenever something has arrived, forever.
pub async fn turns(core: Rc<Core>) {
    loop {
        core.turn.notified().await;
        domain_answers(&core).await;
        let mut again = turn(&core);
        core.pacing.turned(core.net.borrow().cx.counters.read_bytes);
        if core.net.borrow().cx.storage.is_durable() {
            // What is there by now is read first.
            tokio::task::yield_now().await;
            let mut net = core.net.borrow_mut();
            durable::write_turns(&mut net, again);
            again |= durable::save_if_pending(&mut **core.node.borrow_mut(), &mut net);
        }
        core.throttle();
        if again {
            core.turn.notify_one();
            // Lets other tasks run: connections are read between any two turns.
            tokio::task::yield_now().await;
        }
    }
}

/// Sends what turns of a durable or lazy process have said, whenever they are on disk.
pub async fn logged_turns(core: Rc<Core>, log: Arc<Shared>) {
    loop {
        log.done.notified().await;
        let mut net = core.net.borrow_mut();
        net.turns_written(false);
        durable::lazy::written(&mut net);
        if net.cx.storage.is_durable() || net.cx.wants_again() {
            core.turn.notify_one();
        }
    }
}

/// Waits while a process of the fault domain is silent.
async fn domain_answers(core: &Core) {
    while core.net.borrow().peers.domain_waits() {
        let capacity_available = core.net.borrow().cx.capacity_available.clone();
        capacity_available.notified().await;
    }
}

/// Returns how long work of this duration takes with a `share` of the core.
fn slowed(work: Duration, share: f64) -> Duration {
    Duration::try_from_secs_f64(work.as_secs_f64() / share).unwrap_or(Duration::MAX)
}

/// Turns that take long handle less, so that the process soon answers others, too.
fn next_turn_bytes(bytes: usize, taken: Duration, bytes_max: usize) -> usize {
    if taken > TURN_TIME_MAX {
        (bytes / 2).max(READ_BYTES_MIN)
    } else if taken < TURN_TIME_MAX / 4 {
        (bytes * 2).min(bytes_max)
    } else {
        bytes
    }
}

/// In a durable process, waits until everything that has arrived is on disk. A hello may say then that it has.
pub fn settle(core: &Core) {
    let is_durable = core.net.borrow().cx.storage.is_durable();
    if is_durable && durable::settle_turns(&mut **core.node.borrow_mut(), &mut core.net.borrow_mut()) {
        core.turn.notify_one();
    }
}

/// Runs a turn, and commits it as the storage requires. Returns whether another turn is needed at once.
fn turn(core: &Core) -> bool {
    let (node, net) = (&mut **core.node.borrow_mut(), &mut *core.net.borrow_mut());
    match net.cx.storage {
        Storage::Durable(_) => return durable::turn(node, net),
        _ if net.members.awaits_incarnation() => return false,
        Storage::Lazy(_) => {
            net.cx.take_again();
            timed(core, TURN_BYTES_MAX, || durable::lazy::turn(node, net));
        }
        Storage::None | Storage::Hosted => {
            if net.members.exist() {
                net.cx.take_again();
            }
            // Only a sync is worth a turn whose elements no longer fit into the processor's cache.
            let bytes_max = if net.cx.counters.syncs > 0 { TURN_BYTES_MAX } else { READ_BYTES_MAX };
            timed(core, bytes_max, || step(node, net));
            core.throttle_writes();
            net.flush();
            sync_journal(node, net);
            if net.cx.ended.is_none() && net.clients.acknowledge_all(&mut net.cx) {
                net.flush();
            }
        }
    }
    net.cx.take_again()
}

/// Runs `turn`, and adapts the input of the next one to its duration, up to `bytes_max` for each connection.
fn timed(core: &Core, bytes_max: usize, turn: impl FnOnce()) {
    on_simulated_machine!(_machine => return turn());
    let start = std::time::Instant::now();
    turn();
    // A process that throttles itself sleeps after the turn, and cannot respond during that time either.
    let taken = start.elapsed();
    let taken = core.options.slow_cpu.map_or(taken, |share| slowed(taken, share));
    core.turn_bytes.set(next_turn_bytes(core.turn_bytes.get(), taken, bytes_max));
}

/// Syncs the elements that the turn has passed to [`Net::persist`].
fn sync_journal(node: &mut dyn Node, net: &mut Net) {
    match net.journal.sync() {
        Ok(false) => {}
        Ok(true) => {
            net.cx.counters.syncs += 1;
            node.persisted();
            net.again();
        }
        Err(error) => net.fail(error.to_string()),
    }
}
