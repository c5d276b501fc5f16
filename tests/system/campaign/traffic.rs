//! Kills a service while long values, bursts, short-lived clients and panicking requests pass through it.
//!
//! One driver runs against both back ends, with a single durable process and with `replicated_by_key`. Each write appends a
//! unique ID or adds 1 to a counter, so the final state shows a lost or repeated write. The first half of the traffic runs without
//! kills, because a restart would hide a leak. Each process must then be back at its first memory use. The second half runs under
//! kills, after which a process may also hold the sessions that clients could not close, until these expire.
//! Kills of the gateway come last, because the session of a killed client holds its replies until it expires.
//!
//! The full size has 100,000 clients, and takes minutes for each of the four services:
//!
//! ```sh
//! SUKI_CAMPAIGN=full cargo test --workspace --test system campaign::traffic -- --ignored --nocapture --test-threads 1
//! ```

use super::notebook::{BackEnd, Notebook, answer};
use harness::Signal;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde_json::Value;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::thread::sleep;
use std::time::{Duration, Instant};

/// The keys that the workload of the programs counts on.
const COUNTERS: Range<u64> = 0..500;
/// The keys to which IDs are appended.
const LISTS: Range<u64> = 1_000..1_008;
/// The key of the 80 kB value that bursts read.
const SHARED: u64 = 2_000;
/// The first key for values. Each value has its own, because a write without an answer may still arrive later.
const VALUES: u64 = 3_000;
const VALUE_BYTES: [usize; 6] = [0, 1, 80_000, 1 << 20, 3_000_000, 16_000_000];
/// Requests that take every shard of the replicated log past a checkpoint, at which acceptors drop their entries.
const CHECKPOINT_REQUESTS: u64 = 6_000;
/// Memory that may stay with the allocator: the heap that 1,000 connections have needed is about 12 MiB, and does not shrink.
const SLACK_MIB: u64 = 24;
/// Further memory that a restarted process may keep after replaying its log. Up to 9 MiB have been observed.
const REPLAY_MIB: u64 = 16;
/// The memory of a session without a connection, and the most such sessions that a process keeps.
const SESSION_KIB: u64 = 2;
const SESSIONS_MAX: u64 = 20_000;
/// The time within which a request must succeed, in any number of attempts.
const PATIENCE: Duration = Duration::from_secs(300);

/// The traffic of one half.
#[derive(Clone, Copy)]
struct Size {
    /// Values, whose sizes cycle through [`VALUE_BYTES`].
    values: usize,
    /// Bursts of 1,000 requests.
    bursts: u64,
    /// Runs of the load driver, and the clients of each.
    visits: u64,
    clients: u64,
    panics: u64,
}

const SMALL: Size = Size { values: 5, bursts: 1, visits: 2, clients: 100, panics: 1 };
const FULL: Size = Size { values: 18, bursts: 5, visits: 100, clients: 500, panics: 5 };

/// The outcome of a write as its caller knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    /// It was acknowledged as the write with this number on its key, counted from 1.
    Applied(u64),
    /// It must have had no effect.
    Refused,
    /// It may have had its effect, at most once.
    Unknown,
}

struct Campaign {
    notebook: Notebook,
    /// The outcome of each append, by its ID.
    writes: Mutex<BTreeMap<u64, Outcome>>,
    ids: AtomicU64,
    values: AtomicU64,
    /// The sum that the counters must have.
    counted: AtomicU64,
    /// Requests that were not answered in time, although the gateway lived.
    timeouts: AtomicU64,
}

/// Returns a text in which any two pieces of 1 MiB differ.
fn text(bytes: usize, key: u64) -> String {
    let mut text = format!("{key} abcdefghijklmnopqrstuvwxyz").repeat(bytes / 26 + 1);
    text.truncate(bytes);
    text
}

fn list_of(id: u64) -> u64 {
    LISTS.start + id % (LISTS.end - LISTS.start)
}

impl Campaign {
    /// Checks that an error is one that kills and overload may cause.
    fn excuse(&self, status: u16) -> Outcome {
        assert!([0, 503, 504].contains(&status), "status {status}");
        self.timeouts.fetch_add(u64::from(status != 0), Relaxed);
        if status == 503 { Outcome::Refused } else { Outcome::Unknown }
    }

    /// Repeats an idempotent request until it is answered.
    fn call(&self, key: u64, op: &str) -> Value {
        let began = Instant::now();
        loop {
            match answer(self.notebook.send(key, op)) {
                Ok(value) => return value,
                Err(status) => self.excuse(status),
            };
            assert!(began.elapsed() < PATIENCE, "key {key} is not served");
            sleep(Duration::from_millis(100));
        }
    }

    fn put(&self, key: u64, text: &str) {
        self.call(key, &format!("{{\"Put\": \"{text}\"}}"));
    }

    fn record(&self, id: u64, outcome: Outcome) {
        self.writes.lock().expect("no thread has panicked").insert(id, outcome);
    }

    fn write_and_read_values(&self, count: usize) {
        for bytes in VALUE_BYTES.into_iter().cycle().take(count) {
            let key = VALUES + self.values.fetch_add(1, Relaxed);
            let text = text(bytes, key);
            self.put(key, &text);
            assert!(self.call(key, "\"Read\"")["text"] == text, "a value of {bytes} bytes comes back changed");
            self.put(key, "");
        }
    }

    /// Sends 500 appends and 500 reads of 80 kB before it reads any response.
    fn burst(&self) {
        let send = |_| {
            let id = self.ids.fetch_add(1, Relaxed);
            let append = self.notebook.send(list_of(id), &format!("{{\"Append\": {id}}}"));
            (id, append, self.notebook.send(SHARED, "\"Read\""))
        };
        let shared = text(80_000, SHARED);
        for (id, append, read) in (0..500).map(send).collect::<Vec<_>>() {
            let applied = |value: Value| Outcome::Applied(value["count"].as_u64().expect("a number"));
            self.record(id, answer(append).map_or_else(|status| self.excuse(status), applied));
            match answer(read) {
                Ok(value) => assert!(value["text"] == shared, "a value of 80 kB comes back changed"),
                Err(status) => drop(self.excuse(status)),
            }
        }
    }

    fn visit(&self, clients: u64, requests: u64) {
        self.notebook.visit(clients, requests);
        self.counted.fetch_add(requests, Relaxed);
    }

    /// Sends a request that appends its ID and then panics, until it has reached the program.
    fn poison(&self) {
        // A replicated state is guarded. A single process puts the request in quarantine, and its caller times out.
        let expected = if self.notebook.is_replicated { 500 } else { 504 };
        let began = Instant::now();
        loop {
            let id = self.ids.fetch_add(1, Relaxed);
            self.record(id, Outcome::Refused);
            match answer(self.notebook.send(list_of(id), &format!("{{\"Divide\": [{id}, 0]}}"))) {
                Err(status) if status == expected => return,
                Err(status) => self.excuse(status),
                Ok(value) => panic!("a division by zero is answered with {value}"),
            };
            assert!(began.elapsed() < PATIENCE, "a panic is never reported with status {expected}");
        }
    }

    /// Runs all kinds of traffic at once, and `meanwhile` on this thread. Its argument checks whether the traffic has ended.
    fn traffic<T>(&self, size: Size, meanwhile: impl FnOnce(&dyn Fn() -> bool) -> T) -> T {
        std::thread::scope(|scope| {
            let threads = [
                scope.spawn(|| self.write_and_read_values(size.values)),
                scope.spawn(|| (0..size.bursts).for_each(|_| self.burst())),
                scope.spawn(|| (0..size.visits).for_each(|_| self.visit(size.clients, size.clients))),
                scope.spawn(|| (0..size.panics).for_each(|_| self.poison())),
            ];
            meanwhile(&|| threads.iter().all(|thread| thread.is_finished()))
        })
    }

    /// Kills one, several or all processes again and again. Returns the number of kills.
    fn kill_until(&self, has_gateway: bool, is_over: &dyn Fn() -> bool) -> usize {
        let (mut dice, mut kills) = (fastrand::Rng::with_seed(1), 0);
        for round in 0.. {
            // The pauses grow, so that a slow machine finishes too.
            let due = Instant::now() + Duration::from_millis(dice.u64(50..250) + 200 * round);
            while Instant::now() < due {
                if is_over() {
                    return kills;
                }
                sleep(Duration::from_millis(20));
            }
            let mut processes = self.notebook.service.processes(if has_gateway { "" } else { "--member " });
            let victims = [processes.len(), 1, processes.len().div_ceil(2), 1][round as usize % 4];
            for _ in 0..victims.min(processes.len()) {
                kills += usize::from(processes.swap_remove(dice.usize(..processes.len())).signal(Signal::KILL));
            }
        }
        unreachable!("the loop has no end")
    }

    /// Compares the final state with the outcomes that callers have seen.
    fn verify(&self) {
        let count = |key| self.call(key, "\"Read\"")["count"].as_u64().expect("a number");
        assert_eq!(COUNTERS.map(count).sum::<u64>(), self.counted.load(Relaxed), "the writes of short-lived clients");
        let mut found = BTreeMap::new();
        for key in LISTS {
            let ids: Vec<u64> = serde_json::from_value(self.call(key, "\"Read\"")["ids"].take()).expect("a list");
            for (number, id) in (1..).zip(ids) {
                assert_eq!(found.insert(id, number), None, "write {id} is repeated");
            }
        }
        for (id, outcome) in self.writes.lock().expect("no thread has panicked").iter() {
            let actual = found.remove(id).map_or(Outcome::Refused, Outcome::Applied);
            assert!(
                *outcome == Outcome::Unknown || actual == *outcome,
                "write {id} was {outcome:?}, and is {actual:?}"
            );
        }
        assert!(found.is_empty(), "nobody has sent {found:?}");
    }

    /// Empties the values, and waits until each process uses at most `slack_mib` more memory than `before`. Returns the memory of
    /// the processes, and whether it has returned in time.
    fn settled_memory(&self, before: &[u64], slack_mib: u64) -> (Vec<u64>, bool) {
        (0..self.values.load(Relaxed)).for_each(|value| self.put(VALUES + value, ""));
        if self.notebook.is_replicated {
            self.visit(50, CHECKPOINT_REQUESTS);
        }
        // Buffers shrink in the next maintenance rounds.
        let deadline = Instant::now() + Duration::from_secs(30);
        loop {
            sleep(Duration::from_secs(1));
            let after = self.notebook.memory_mib();
            let has_returned = after.len() == before.len()
                && before.iter().zip(&after).all(|(before, after)| *after <= before + slack_mib);
            if has_returned || Instant::now() > deadline {
                return (after, has_returned);
            }
        }
    }

    fn count(&self, is_counted: impl Fn(Outcome) -> bool) -> usize {
        self.writes.lock().expect("no thread has panicked").values().filter(|outcome| is_counted(**outcome)).count()
    }
}

fn check(back_end: BackEnd, is_replicated: bool) {
    let size = if std::env::var("SUKI_CAMPAIGN").is_ok_and(|size| size == "full") { FULL } else { SMALL };
    let maximum = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }).expect("the hard limit is allowed");
    let (writes, ids, values, counted, timeouts) = Default::default();
    let mut campaign =
        Campaign { notebook: Notebook::start(back_end, is_replicated), writes, ids, values, counted, timeouts };
    let (began, name) =
        (Instant::now(), format!("{back_end:?}, {}", if is_replicated { "replicated" } else { "single" }));
    campaign.put(SHARED, &text(80_000, SHARED));
    let before = campaign.notebook.memory_mib();

    let survivors = campaign.notebook.service.processes("");
    // The quarantine restarts a process.
    campaign.traffic(Size { panics: if is_replicated { size.panics } else { 0 }, ..size }, |_| ());
    campaign.verify();
    let (after, has_returned) = campaign.settled_memory(&before, SLACK_MIB);
    let timeouts = campaign.timeouts.swap(0, Relaxed);
    println!("{name}: no kills, {timeouts} timeouts, {:.0?}; MiB before {before:?}, after {after:?}", began.elapsed());
    assert_eq!(campaign.notebook.service.processes(""), survivors, "a process has ended without a kill");
    assert!(has_returned, "memory has not returned");

    let kills = campaign.traffic(size, |is_over| campaign.kill_until(false, is_over));
    campaign.verify();
    let sessions = SESSIONS_MAX.min(kills as u64 * size.clients);
    let slack_mib = SLACK_MIB + REPLAY_MIB + (sessions * SESSION_KIB).div_ceil(1024);
    let (after, has_returned) = campaign.settled_memory(&before, slack_mib);
    let applied = campaign.count(|outcome| matches!(outcome, Outcome::Applied(_)));
    println!(
        "{name}: {kills} kills, {} timeouts, {:.0?}; MiB {after:?}; in all {} clients, {applied} appends acknowledged, {} unknown",
        campaign.timeouts.load(Relaxed),
        began.elapsed(),
        2 * size.visits * size.clients,
        campaign.count(|outcome| outcome == Outcome::Unknown),
    );
    assert!(kills > 0 && applied > 0);
    assert!(has_returned, "memory has not returned after the kills");

    let last = Size { values: size.values.min(VALUE_BYTES.len()), bursts: 2, visits: 1, panics: 0, ..size };
    assert!(campaign.traffic(last, |is_over| campaign.kill_until(true, is_over)) > 0);
    campaign.verify();
    assert!(campaign.notebook.service.stop(Signal::INT).success());
}

#[test]
#[ignore = "slow: sends heavy traffic for up to a minute"]
fn a_rust_process_loses_no_write_and_no_memory() {
    check(BackEnd::Rust, false);
}

#[test]
#[ignore = "slow: sends heavy traffic for up to a minute"]
fn a_replicated_rust_service_loses_no_write_and_no_memory() {
    check(BackEnd::Rust, true);
}

#[test]
#[ignore = "slow: sends heavy traffic for up to a minute"]
fn a_generated_process_loses_no_write_and_no_memory() {
    check(BackEnd::Generated, false);
}

#[test]
#[ignore = "slow: sends heavy traffic for up to a minute"]
fn a_replicated_generated_service_loses_no_write_and_no_memory() {
    check(BackEnd::Generated, true);
}
