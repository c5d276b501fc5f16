//! How much is read before a turn where closures wait for other programs.
//!
//! A turn handles all that has arrived, and meanwhile the process answers nobody. So as much is read for each turn, from all
//! connections together, as the programs can handle in the time that a turn should take. The limit grows again while
//! turns fill it without calling a program, so a process that calls none is soon not limited at all. Files and sources do not count.

use super::Core;
use crate::answers;
use crate::limits::{MAINTENANCE_MS, TURN_BYTES_MAX, TURN_BYTES_MIN, TURN_MS_MAX};
use std::cell::Cell;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::timeout;

/// A turn without a connection to read from, after which a little is read in any case: others of the fault domain may wait for it.
const TURN_AWAITED_MAX: Duration = Duration::from_millis(MAINTENANCE_MS);

/// The factor by which the limit may grow in one turn.
const GROWTH: usize = 4;

/// What is known of the time that bytes take.
#[derive(Debug)]
pub struct Pacing {
    /// Bytes for a turn; none where nobody waits for programs.
    turn_bytes: Cell<Option<usize>>,
    /// Bytes that were read, and the time that closures had waited, at the end of the last turn.
    read_bytes: Cell<u64>,
    waited_ns: Cell<u64>,
    turned: Notify,
}

impl Pacing {
    /// Begins with little if the program has said that it calls others.
    pub fn new() -> Self {
        Pacing {
            turn_bytes: Cell::new(answers::are_expected().then_some(TURN_BYTES_MIN)),
            read_bytes: Cell::new(0),
            waited_ns: Cell::new(answers::called_ns()),
            turned: Notify::new(),
        }
    }

    /// Bytes that may be read from a connection now, of `most`; waits for the next turn if there are none.
    pub async fn admitted(&self, core: &Core, most: usize) -> usize {
        while let Some(turn_bytes) = self.turn_bytes.get() {
            let read_bytes = core.net.borrow().cx.counters.read_bytes - self.read_bytes.get();
            match turn_bytes.saturating_sub(read_bytes as usize) {
                0 if timeout(TURN_AWAITED_MAX, self.turned.notified()).await.is_err() => return TURN_BYTES_MIN,
                0 => {}
                left => return left.min(most),
            }
        }
        most
    }

    /// A turn has ended, before which so many bytes had been read in all.
    pub fn turned(&self, read_bytes: u64) {
        let handled = read_bytes - self.read_bytes.replace(read_bytes);
        let waited_ns = answers::called_ns();
        let taken_ns = waited_ns - self.waited_ns.replace(waited_ns);
        let before = self.turn_bytes.get();
        if taken_ns > 0 {
            self.turn_bytes.set(Some(next_bytes(before, handled, taken_ns)));
        } else if let Some(bytes) = before.filter(|bytes| handled >= *bytes as u64) {
            self.turn_bytes.set(Some(bytes * GROWTH).filter(|bytes| *bytes <= TURN_BYTES_MAX));
        }
        if before.is_some() {
            self.turned.notify_waiters();
        }
    }
}

/// Bytes that fit into a turn when `handled` ones have taken that long. Elements may be in several pieces, of which only the last
/// takes time, so it grows step by step.
fn next_bytes(before: Option<usize>, handled: u64, taken_ns: u64) -> usize {
    let fits = u128::from(handled.max(1)) * u128::from(TURN_MS_MAX * 1_000_000) / u128::from(taken_ns);
    let most = before.map_or(TURN_BYTES_MAX, |before| before * GROWTH).min(TURN_BYTES_MAX);
    usize::try_from(fits).unwrap_or(most).clamp(TURN_BYTES_MIN, most.max(TURN_BYTES_MIN))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_calls_of_programs_limit_a_process() {
        answers::expect();
        let (pacing, mut read_bytes) = (Pacing::new(), 0);
        let slowly = || {
            std::thread::sleep(Duration::from_millis(TURN_MS_MAX));
            Vec::new()
        };
        pacing.turned(read_bytes);
        assert_eq!(pacing.turn_bytes.get(), Some(TURN_BYTES_MIN), "an idle turn shows nothing");
        for _ in 0..10 {
            read_bytes += pacing.turn_bytes.get().unwrap_or(0) as u64;
            pacing.turned(read_bytes);
        }
        assert_eq!(pacing.turn_bytes.get(), None);
        answers::io(slowly);
        pacing.turned(read_bytes);
        assert_eq!(pacing.turn_bytes.get(), None);
        answers::answer(slowly);
        pacing.turned(read_bytes + 10);
        assert_eq!(pacing.turn_bytes.get(), Some(TURN_BYTES_MIN));
    }

    #[test]
    fn a_turn_has_as_much_as_programs_can_handle() {
        const MS: u64 = 1_000_000;
        assert_eq!(next_bytes(None, 64 << 10, 1_000 * MS), (64 << 10) / 50);
        assert_eq!(next_bytes(Some(1 << 10), 1 << 10, MS), 4 << 10);
        assert_eq!(next_bytes(Some(1 << 10), 100, 500 * MS), TURN_BYTES_MIN);
        assert_eq!(next_bytes(Some(TURN_BYTES_MAX), u64::MAX / 2, 1), TURN_BYTES_MAX);
    }
}
