//! Backups of two-phase commit, Paxos and the lazily durable store under load, each restored under another plan.
//!
//! `SUKI_BACKUPS` sets the number of backups of each program in the campaign (100).

use super::{lines, tool};
use crate::support::runs::{runner, wait_until};
use harness::{Folder, Service, Signal, under_load};
use serde_json::{Value, json};
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::time::Instant;

/// The number of concurrent callers.
const CALLERS: u64 = 4;

/// The progress of each caller, which only grows.
type Progress = [u64; CALLERS as usize];

/// An example with its workload.
struct Protocol {
    name: &'static str,
    /// The budget of the plan to restore for.
    machines: &'static str,
    /// Sends the next requests of a caller with the given progress, and returns its new progress.
    step: fn(&Service, u64, u64) -> u64,
    /// Checks the invariants of a restored service with this data directory, and returns the progress that it has retained.
    retained: fn(&Service, &str) -> Progress,
}

/// Commits a transaction on `key`, and returns the number of earlier commits on it, unless it is aborted.
fn commit(service: &Service, key: u64) -> Option<u64> {
    service.call(&json!({ "key": key }))["turn"].as_u64()
}

/// Two callers compete for each key, so that transactions also abort. Their progress is the number of commits on it.
const TWO_PC: Protocol = Protocol {
    name: "two_pc",
    machines: "10",
    step: |service, caller, progress| commit(service, caller / 2).map_or(progress, |turn| turn + 1),
    retained: |service, data| {
        let mut commits = [0; 2];
        for (key, commits) in (0..).zip(&mut commits) {
            // A commit needs the same count from all participants, and no lock that a lost message has left behind.
            wait_until("a commit", || commit(service, key).inspect(|turn| *commits = *turn).is_some());
        }
        let locks = lines(&tool(&["state", data]).succeeds().stdout);
        let locks: Vec<&Value> = locks.iter().map(|line| &line["entry"]).filter(|it| it[1]["turn"].is_u64()).collect();
        assert_eq!(locks.len(), 3 * commits.len(), "{locks:?}");
        for lock in locks {
            let turn = commits[lock[0].as_u64().expect("a key") as usize] + 1;
            assert_eq!((&lock[1]["turn"], &lock[1]["holder"]), (&json!(turn), &Value::Null), "{lock}");
        }
        std::array::from_fn(|caller| commits[caller / 2])
    },
};

/// Returns the value of the register before the operation.
pub fn register(service: &Service, op: Value) -> u64 {
    service.call(&json!({ "op": op }))["value"].as_u64().unwrap_or(0)
}

/// Each caller writes its progress to one key and then to another, so the second can never be ahead.
const PAXOS: Protocol = Protocol {
    name: "paxos",
    machines: "12",
    step: |service, caller, progress| {
        for key in [caller, caller + CALLERS] {
            assert_eq!(register(service, json!({ "Put": [key, progress + 1] })), progress);
        }
        progress + 1
    },
    retained: |service, _| written_pairs(|key| register(service, json!({ "Get": key }))),
};

/// Returns the progress of callers that write two keys in turn.
fn written_pairs(read: impl Fn(u64) -> u64) -> Progress {
    std::array::from_fn(|caller| {
        let [second, first] = [CALLERS, 0].map(|key| read(key + caller as u64));
        assert!(first == second || first == second + 1, "caller {caller} wrote {first} and {second}");
        second
    })
}

/// Writes a number to `examples/store.ir`.
pub fn write(service: &Service, key: u64, value: u64) {
    let request = json!({ "key": key.to_string(), "op": { "Write": value.to_string() } });
    service.call(&request);
}

/// Reads a number from `examples/store.ir`; 0 if there is none.
pub fn read(service: &Service, key: u64) -> u64 {
    let reply = service.call(&json!({ "key": key.to_string(), "op": "Read" }));
    reply["value"].as_str().map_or(0, |value| value.parse().expect("a number"))
}

/// The workload is that of Paxos.
const STORE: Protocol = Protocol {
    name: "store",
    machines: "9",
    step: |service, caller, progress| {
        [caller, caller + CALLERS].into_iter().for_each(|key| write(service, key, progress + 1));
        progress + 1
    },
    retained: |service, _| written_pairs(|key| read(service, key)),
};

/// Takes backups of the program as written while it serves, and then checks each under another plan.
fn check(protocol: &Protocol, backups: usize) {
    let Protocol { name, machines, step, retained } = protocol;
    let (dirs, file) = (Folder::new(), format!("examples/{name}.ir"));
    let serve = |flags: &[&str]| Service::of(runner(&[&file, "--http", "0"]).args(flags));
    // Short logs make the processes replace their snapshots during the backups.
    let mut service = serve(&["--data", &dirs.at("data"), "--plan", "source", "--log-bytes", "200000"]);
    let progress = [0; CALLERS as usize].map(AtomicU64::new);
    let (now, slowest_us) = (|| progress.each_ref().map(|one| one.load(SeqCst)), AtomicU64::new(0));
    let advance = || {
        let before = now();
        wait_until("progress", || now().iter().zip(before).all(|(now, before)| *now > before + 1));
    };
    let call = |caller: u64, is_over: &dyn Fn() -> bool| {
        while !is_over() {
            let (own, started) = (&progress[caller as usize], Instant::now());
            own.store(step(&service, caller, own.load(SeqCst)), SeqCst);
            slowest_us.fetch_max(started.elapsed().as_micros() as u64, SeqCst);
        }
    };
    let (_, acknowledged): (_, Vec<Progress>) = under_load(CALLERS, call, || {
        // The first requests wait for an election.
        advance();
        slowest_us.store(0, SeqCst);
        let take = |number| {
            advance();
            let before = now();
            tool(&["backup", &dirs.at("data"), &dirs.at(&format!("out-{number}"))]).succeeds();
            before
        };
        (0..backups).map(take).collect()
    });
    println!("{name}: the slowest step of a caller during {backups} backups took {slowest_us:?} us");
    service.stop(Signal::KILL);
    for (number, acknowledged) in acknowledged.into_iter().enumerate() {
        let (out, data) = (dirs.at(&format!("out-{number}")), dirs.at("restored"));
        let plan = ["--to", &file, "--max-machines", machines, "--build", "dev"];
        let report = tool(&[&["restore", &out, "--data", &data], &plan[..]].concat()).succeeds().stdout;
        assert!(report.contains("state migration"), "the plan must differ: {report}");
        let mut service = serve(&["--data", &data]);
        let found = retained(&service, &data);
        assert!(found.iter().zip(acknowledged).all(|(found, it)| *found >= it), "{found:?} lacks {acknowledged:?}");
        service.stop(Signal::KILL);
        [out, data].iter().for_each(|dir| std::fs::remove_dir_all(dir).expect("it is ours"));
    }
}

#[test]
#[ignore = "slow: builds two plans"]
fn two_pc_is_restored_under_another_plan() {
    check(&TWO_PC, 2);
}

#[test]
#[ignore = "slow: builds two plans"]
fn paxos_is_restored_under_another_plan() {
    check(&PAXOS, 2);
}

#[test]
#[ignore = "slow: builds two plans"]
fn the_store_is_restored_under_another_plan() {
    check(&STORE, 2);
}

#[test]
#[ignore = "campaign: restores 100 backups of each program"]
fn long_campaign_of_backups() {
    let backups = std::env::var("SUKI_BACKUPS").map_or(100, |count| count.parse().expect("SUKI_BACKUPS is a number"));
    [TWO_PC, PAXOS, STORE].iter().for_each(|protocol| check(protocol, backups));
}
