//! The turns of a process.

use super::Core;
use crate::cpu_throttle::CpuThrottle;
use crate::durable;
use crate::limits::{READ_BYTES_MIN, TURN_BYTES_MAX, TURN_MS_MAX};
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, Instant};

const TURN_TIME_MAX: Duration = Duration::from_millis(TURN_MS_MAX);

/// Runs a turn whenever something has arrived, forever.
pub async fn turns(core: Rc<Core>) {
    let mut slow_cpu = core.options.slow_cpu.map(CpuThrottle::new);
    loop {
        core.turn.notified().await;
        family_answers(&core).await;
        let mut again = turn(&core);
        core.pacing.turned(core.net.borrow().counters.read_bytes);
        if core.net.borrow().durable.is_some() {
            // What is there by now is read first.
            tokio::task::yield_now().await;
            let mut net = core.net.borrow_mut();
            durable::write_turns(&mut net, again);
            again |= durable::save_if_pending(&mut **core.node.borrow_mut(), &mut net);
        }
        if let Some(slow_cpu) = &mut slow_cpu {
            slow_cpu.throttle();
        }
        if again {
            core.turn.notify_one();
            // Lets other tasks run: connections are read between any two turns.
            tokio::task::yield_now().await;
        }
    }
}

/// Sends what turns of a durable or lazy process have said, whenever they are on disk.
pub async fn logged_turns(core: Rc<Core>, log: Arc<durable::Shared>) {
    loop {
        log.done.notified().await;
        let mut net = core.net.borrow_mut();
        net.turns_written(false);
        durable::lazy::written(&mut net);
        if net.durable.is_some() || net.wants_again() {
            core.turn.notify_one();
        }
    }
}

/// Waits while a process of the family is silent.
async fn family_answers(core: &Core) {
    while core.net.borrow().peers.family_waits() {
        let capacity_available = core.net.borrow().capacity_available.clone();
        capacity_available.notified().await;
    }
}

/// Turns that take long handle less, so that the process soon answers others, too.
fn next_turn_bytes(bytes: usize, taken: Duration) -> usize {
    if taken > TURN_TIME_MAX {
        (bytes / 2).max(READ_BYTES_MIN)
    } else if taken < TURN_TIME_MAX / 4 {
        (bytes * 2).min(TURN_BYTES_MAX)
    } else {
        bytes
    }
}

/// In a durable process, waits until everything that has arrived is on disk. A hello may say then that it has.
pub fn settle(core: &Core) {
    let is_durable = core.net.borrow().durable.is_some();
    if is_durable && durable::settle_turns(&mut **core.node.borrow_mut(), &mut core.net.borrow_mut()) {
        core.turn.notify_one();
    }
}

/// Runs the node, writes messages, and syncs logs. Returns whether another turn is needed at once.
fn turn(core: &Core) -> bool {
    let mut node = core.node.borrow_mut();
    let mut net = core.net.borrow_mut();
    if net.durable.is_some() {
        return durable::turn(&mut **node, &mut net);
    }
    if net.members.is_some() {
        if net.awaits_incarnation() {
            return false;
        }
        net.take_again();
        if net.lazy.is_some() {
            let start = Instant::now();
            durable::lazy::turn(&mut **node, &mut net);
            core.turn_bytes.set(next_turn_bytes(core.turn_bytes.get(), start.elapsed()));
            return net.take_again();
        }
        net.announce(&mut **node);
    }
    net.deliver_own(&mut **node);
    let start = Instant::now();
    node.turn(&mut net);
    net.send_notices();
    core.turn_bytes.set(next_turn_bytes(core.turn_bytes.get(), start.elapsed()));
    net.counters.turns += 1;
    net.flush();
    match net.journal.sync() {
        Ok(false) => {}
        Ok(true) => {
            net.counters.syncs += 1;
            node.persisted();
            net.again();
        }
        Err(error) => net.fail(error.to_string()),
    }
    net.take_again()
}
