//! Think times of clients.

use super::rng::Rng;
use std::time::Duration;

/// How often think times, timeouts and the end of a run are checked. All requests that are due by then are sent in one
/// write.
pub(super) const TICK: Duration = Duration::from_millis(5);

/// The number of ticks within the longest think time at which requests become due. Each costs a write to every process.
const BURSTS_MAX: usize = 8;

/// The requests that clients will send after their think time: a timer wheel.
#[derive(Debug)]
pub(super) struct ThinkTimes {
    /// By slot and client; `next` is the slot of the next tick.
    slots: Vec<Vec<u32>>,
    next: usize,
    /// By client: requests in all slots.
    waiting: Vec<u32>,
    rng: Rng,
}

impl ThinkTimes {
    /// No pending requests. No think time exceeds `longest`, rounded up to whole ticks.
    pub fn new(clients: u32, longest: Duration, seed: u64) -> Self {
        let slots = longest.as_nanos().div_ceil(TICK.as_nanos()) as usize;
        let idle = vec![0; clients as usize];
        Self { slots: vec![idle.clone(); slots], next: 0, waiting: idle, rng: Rng::new(seed, 0, 0) }
    }

    /// Number of pending requests of a client.
    pub fn of(&self, client: u32) -> usize {
        self.waiting[client as usize] as usize
    }

    /// Starts the think time of a request. If there is none, the request is due at once.
    pub fn begin(&mut self, client: u32) {
        if !self.slots.is_empty() {
            let stride = self.slots.len().div_ceil(BURSTS_MAX);
            let slot = stride * self.rng.below(self.slots.len().div_ceil(stride) as u64) as usize;
            self.slots[slot][client as usize] += 1;
            self.waiting[client as usize] += 1;
        }
    }

    /// Advances by one tick; returns whether any request became due.
    pub fn tick(&mut self) -> bool {
        let Some(slot) = self.slots.get_mut(self.next) else { return false };
        let is_any = slot.iter().any(|ready| *ready > 0);
        for (waiting, ready) in self.waiting.iter_mut().zip(slot) {
            *waiting -= std::mem::take(ready);
        }
        self.next = (self.next + 1) % self.slots.len();
        is_any
    }
}

#[cfg(test)]
mod tests {
    use super::{TICK, ThinkTimes};
    use std::time::Duration;

    #[test]
    fn answers_that_come_together_are_taken_apart() {
        let mut think_times = ThinkTimes::new(2, 4 * TICK, 7);
        (0..1_000).for_each(|_| think_times.begin(1));
        let mut left = vec![think_times.of(1)];
        for _ in 0..4 {
            assert!(think_times.tick());
            left.push(think_times.of(1));
        }
        let ready: Vec<usize> = left.windows(2).map(|pair| pair[0] - pair[1]).collect();
        assert!(left[0] == 1_000 && left[4] == 0 && ready.iter().all(|ready| (200..300).contains(ready)), "{ready:?}");
        assert_eq!(think_times.of(0), 0);
    }

    #[test]
    fn who_has_no_time_does_not_think() {
        let mut think_times = ThinkTimes::new(1, Duration::ZERO, 0);
        think_times.begin(0);
        assert_eq!((think_times.of(0), think_times.tick()), (0, false));
    }
}
