//! Turns that handle only timer events are synced only when they have an effect outside the process.

use super::*;
use crate::turn_log::{Entry, POSTPONED_ROUNDS_MAX};

/// A timer whose events are only counted.
const SILENT: u16 = 0;
/// Timers whose events also send the count to a peer, store it, or call an external program.
const EFFECTS: [u16; 3] = [1, 2, 3];

/// Counts the turns that have timer events.
#[derive(Default)]
struct Clock {
    fired: Option<u16>,
    turns: u64,
}

impl Node for Clock {
    fn receive(&mut self, _: u16, _: Sender, _: &[u8]) -> Result<(), WireError> {
        Ok(())
    }

    fn fire(&mut self, timer: u16) {
        self.fired = Some(timer);
    }

    fn turn(&mut self, net: &mut Net) {
        let Some(timer) = self.fired.take() else { return };
        self.turns += 1;
        match timer {
            1 => net.send(2, Instance::new(LISTENER, 0, 0), &self.turns),
            2 => net.persist(0, &self.turns),
            3 => drop(crate::answers::answer(Vec::new)),
            _ => {}
        }
    }

    fn keep(&mut self, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        parts.form(7)?;
        crate::keep!(parts, self, turns);
        Ok(())
    }
}

impl Running<Clock> {
    /// Starts a process that writes its own snapshots. The sync of its first turn is not counted.
    fn clock(folder: &Folder) -> Self {
        let options = Options { settle: None, ..folder.options() };
        let mut running = Self::with(&PLAN, &options).expect("the folder is intact");
        running.net.again();
        running.rest();
        running.net.cx.counters.syncs = 0;
        running
    }

    /// Fires a timer so many times, with a turn for each.
    fn fire(&mut self, timer: u16, count: u64) {
        for number in 0..count {
            self.net.cx.storage.note(Entry::Timer { timer, number }, true);
            self.node.fire(timer);
            self.rest();
        }
    }

    /// Crashes and recovers.
    fn crash(self, folder: &Folder) -> Self {
        drop(self);
        Self::clock(folder)
    }
}

#[test]
fn silent_timer_turns_are_synced_with_the_next_effect() {
    let folder = Folder::roomy("timers");
    let mut running = Running::clock(&folder);
    for (timer, expected) in EFFECTS.into_iter().zip([11, 22, 33]) {
        running.fire(SILENT, 10);
        assert_eq!(running.net.cx.counters.syncs, 0);
        running.fire(timer, 1);
        running.fire(SILENT, 5);
        assert_eq!(running.net.cx.counters.syncs, 1, "timer {timer}");
        running = running.crash(&folder);
        assert_eq!(running.node.turns, expected, "timer {timer}");
    }
}

#[test]
fn a_request_is_synced_although_a_timer_shares_its_turn() {
    for is_timer_first in [false, true] {
        let folder = Folder::roomy("request-and-timer");
        let mut running = Running::clock(&folder);
        // Without a session there is no acknowledgement, which would be synced anyway.
        let request = Entry::Client { role: CLIENTS, client: ClientId::new(1), frames: &[] };
        let mut entries = [request, Entry::Timer { timer: SILENT, number: 0 }];
        entries.rotate_left(usize::from(is_timer_first));
        entries.into_iter().for_each(|entry| running.net.cx.storage.note(entry, true));
        running.rest();
        assert_eq!(running.net.cx.counters.syncs, 1);
    }
}

#[test]
fn postponed_turns_are_bounded() {
    let folder = Folder::roomy("many-timers");
    let mut running = Running::clock(&folder);
    running.fire(SILENT, 3_000);
    assert_eq!(running.net.cx.counters.syncs, 2);
    let recovered = running.crash(&folder).node.turns;
    assert!((2_700..3_000).contains(&recovered), "{recovered}");
}

#[test]
fn postponed_turns_are_synced_after_some_time() {
    let folder = Folder::roomy("old-timers");
    let mut running = Running::clock(&folder);
    running.fire(SILENT, 1);
    for round in 1..=3 * POSTPONED_ROUNDS_MAX {
        running.net.cx.check_settling();
        running.rest();
        assert_eq!(running.net.cx.counters.syncs, u64::from(round >= POSTPONED_ROUNDS_MAX));
    }
    assert_eq!(running.crash(&folder).node.turns, 1);
}

#[test]
fn a_graceful_stop_loses_no_postponed_turn() {
    let folder = Folder::roomy("last-timers");
    let mut running = Running::clock(&folder);
    running.fire(SILENT, 3);
    assert_eq!(settle_last(&mut running.node, &mut running.net), Ok(()));
    assert_eq!(running.crash(&folder).node.turns, 3);
}

#[test]
fn a_snapshot_by_the_process_includes_postponed_turns_once() {
    let folder = Folder::new("timer-snapshots");
    let mut running = Running::clock(&folder);
    let is_saved = (0..100).any(|_| {
        running.fire(EFFECTS[0], 1);
        running.fire(SILENT, 3);
        save_if_pending(&mut running.node, &mut running.net)
    });
    assert!(is_saved);
    running.fire(EFFECTS[0], 1);
    let expected = running.node.turns;
    assert_eq!(running.crash(&folder).node.turns, expected);
}
