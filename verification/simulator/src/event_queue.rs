//! Future events, ordered by time and then by insertion.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// An event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Event {
    /// An unordered message arrives.
    Arrival(u32),
    /// The first message of an ordered link arrives.
    OrderedArrival(u32),
    /// A process takes a turn, unless it has crashed meanwhile.
    Turn { place: u32, epoch: u32 },
    /// Log records of a process have reached its disk.
    Synced { place: u32, epoch: u32 },
    /// A timer fires.
    Fire { place: u32, epoch: u32, timer: u16 },
    /// A client may send its next request.
    Request(u32),
    /// A client checks for requests that have waited too long.
    RetryCheck(u32),
    /// A fault begins.
    Fault(u32),
    /// Crashed processes restart.
    Restart(u32),
    /// Two fault domains begin a session.
    Connect(u32, u32),
    /// A fault domain notices that it has no session with another one.
    Expire { observer: u32, other: u32 },
    /// The sessions that are blocked now end.
    Timeout,
    /// A fault domain sees its next change of members, unless it has crashed meanwhile.
    Change { domain: u32, epoch: u32 },
    /// The first turns of a lazy log have reached the disk; all for a periodic sync.
    LazySync { place: u32, epoch: u32, turns: Option<u32> },
    /// A member that has been replaced stops.
    Fence(u32),
    /// The operator checks whether a change of members is complete.
    Poll,
    /// A period of waiting ends.
    Wake,
}

impl Event {
    /// Returns whether the event recurs by itself.
    pub fn is_timer(self) -> bool {
        matches!(self, Event::Fire { .. } | Event::RetryCheck(_))
    }

    /// Returns whether the event follows from an earlier one after a time that a [script](crate::script) may not change.
    #[inline]
    pub fn is_consequence(self) -> bool {
        use Event::{Arrival, Fault, OrderedArrival, Request, Turn};
        !self.is_timer() && !matches!(self, Arrival(_) | OrderedArrival(_) | Turn { .. } | Request(_) | Fault(_))
    }
}

/// The numbers of entries differ, so their events are never compared.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Entry {
    at_us: u64,
    number: u64,
    event: Event,
}

/// A priority queue of events.
#[derive(Debug, Default)]
pub struct EventQueue {
    entries: BinaryHeap<Reverse<Entry>>,
    pushed: u64,
    /// The last entry inserted before the current round, and how many entries of the round are left.
    round: (u64, usize),
}

impl EventQueue {
    /// Adds an event.
    #[inline]
    pub fn push(&mut self, at_us: u64, event: Event) {
        self.pushed += 1;
        self.entries.push(Reverse(Entry { at_us, number: self.pushed, event }));
    }

    /// Returns the time of the earliest event.
    pub fn next_us(&self) -> Option<u64> {
        self.entries.peek().map(|Reverse(entry)| entry.at_us)
    }

    /// Removes the earliest event, and returns its time.
    #[inline]
    pub fn pop(&mut self) -> Option<(u64, Event)> {
        let Reverse(entry) = self.entries.pop()?;
        if entry.number <= self.round.0 {
            self.round.1 -= 1;
        }
        Some((entry.at_us, entry.event))
    }

    /// Begins a round. It ends when every event that is in the queue now has happened: every message under way has
    /// arrived, and every timer has fired.
    pub fn begin_round(&mut self) {
        self.round = (self.pushed, self.entries.len());
    }

    /// Whether the current round has ended.
    pub fn is_round_over(&self) -> bool {
        self.round.1 == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_come_by_time_then_as_noted() {
        let mut event_queue = EventQueue::default();
        for (at_us, client) in [(5, 0), (3, 1), (5, 2), (3, 3)] {
            event_queue.push(at_us, Event::Request(client));
        }
        let all: Vec<(u64, Event)> = std::iter::from_fn(|| event_queue.pop()).collect();
        assert_eq!(
            all,
            [(3, Event::Request(1)), (3, Event::Request(3)), (5, Event::Request(0)), (5, Event::Request(2))]
        );
    }

    #[test]
    fn a_round_waits_for_all_that_was_noted_before_it() {
        let mut event_queue = EventQueue::default();
        event_queue.push(5, Event::Request(0));
        event_queue.push(9, Event::Request(1));
        event_queue.begin_round();
        let mut count = 0;
        while !event_queue.is_round_over() {
            let (at_us, _) = event_queue.pop().expect("the round is not over");
            event_queue.push(at_us + 3, Event::Request(2));
            count += 1;
        }
        assert_eq!(count, 3, "5, 8 and 9");
    }
}
