//! Calls a store over HTTP, and checks that the history is linearizable.
//!
//! Each key has one writer, which writes 1, 2, 3 and so on, and one reader. Such a history is linearizable exactly if each write
//! returns the number before it, and each read returns a number that is at least the last one acknowledged or read before it began,
//! and at most the last one sent before it ended.

use harness::{Gateway, under_load, wait_within};
use serde_json::{Value, json};
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::time::{Duration, Instant};

const KEYS: usize = 4;
const PAUSE: Duration = Duration::from_millis(5);
/// The time in which every key must get a further write.
const PROGRESS_MAX: Duration = Duration::from_secs(30);

/// The numbers of each key. They outlast restarts of the service.
#[derive(Default)]
pub struct Load {
    sent: [AtomicU64; KEYS],
    acknowledged: [AtomicU64; KEYS],
    longest_us: AtomicU64,
}

impl Load {
    /// Calls the service behind `gateway` while `scenario` runs, and for one more write of each key. Returns the longest latency.
    pub fn during(&self, gateway: &Gateway, scenario: impl FnOnce()) -> Duration {
        let client = |number: u64, is_over: &dyn Fn() -> bool| {
            let (key, mut seen) = (number as usize / 2, 0);
            while !is_over() {
                match number % 2 {
                    0 => self.write(gateway, key),
                    _ => seen = self.read(gateway, key, seen),
                }
                std::thread::sleep(PAUSE);
            }
        };
        under_load(2 * KEYS as u64, client, || {
            self.progress();
            // The first requests wait for the first election.
            self.longest_us.store(0, SeqCst);
            scenario();
            self.progress();
        });
        Duration::from_micros(self.longest_us.load(SeqCst))
    }

    /// Waits until every key has acknowledged a write that was sent after this call.
    #[track_caller]
    pub fn progress(&self) {
        let before = self.sent.each_ref().map(|sent| sent.load(SeqCst));
        wait_within(PROGRESS_MAX, "a write", || (0..KEYS).all(|key| self.acknowledged[key].load(SeqCst) > before[key]));
    }

    fn write(&self, gateway: &Gateway, key: usize) {
        let number = self.sent[key].fetch_add(1, SeqCst) + 1;
        assert_eq!(
            self.call(gateway, key, &json!({ "Write": number.to_string() })),
            number - 1,
            "a write to key {key}"
        );
        self.acknowledged[key].store(number, SeqCst);
    }

    fn read(&self, gateway: &Gateway, key: usize, seen: u64) -> u64 {
        let least = self.acknowledged[key].load(SeqCst).max(seen);
        let number = self.call(gateway, key, &json!("Read"));
        assert!((least..=self.sent[key].load(SeqCst)).contains(&number), "key {key} has {number} after {least}");
        number
    }

    fn call(&self, gateway: &Gateway, key: usize, op: &Value) -> u64 {
        let began = Instant::now();
        let reply = gateway.call(&json!({ "key": key.to_string(), "op": op }));
        self.longest_us.fetch_max(began.elapsed().as_micros() as u64, SeqCst);
        reply["value"].as_str().map_or(0, |text| text.parse().expect("it is a number"))
    }
}
