//! A running service gets another plan one fault domain at a time, under load from clients of its first plan, while processes are killed.
//!
//! The same for Paxos, two-phase commit and primary-backup, as often as `SUKI_CHANGES` says:
//!
//! ```sh
//! SUKI_CHANGES=10 cargo test --workspace --test system long_campaign_of_plan_changes -- --ignored --nocapture
//! ```

use super::{migrated, plan_of, states};
use crate::program::serve;
use crate::support::runs::{assert_all_answered, wait_until};
use crate::support::{root, run, scratch};
use fastrand::Rng;
use harness::{Child, Service, Signal, under_load};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// An example as it is written, and as it is planned for so many machines.
fn plans(example: &str, machines: &str) -> [PathBuf; 2] {
    let file = format!("examples/{example}.ir");
    let plan = plan_of(&file, machines, "\nhelper ");
    [root().join(file), scratch(&format!("{example}{machines}.ir"), plan)]
}

/// The load driver of the service's first plan.
fn driver(service: &Service, seconds: &str) -> Command {
    let mut driver = Command::new(service.run_path("bin/client"));
    driver.arg("--membership").arg(service.run_path("at"));
    driver.args(["--connections", "3", "--outstanding", "8", "--warm-up", "0", "--settle", "60", "--seconds", seconds]);
    driver
}

/// The state of a service when a load driver starts.
#[derive(Clone, Copy, PartialEq)]
enum Store {
    Empty,
    Used,
}

/// Runs the load driver, checks that each request has one right answer, and returns the report.
///
/// The driver checks its history against an empty store, so that verdict counts only for [`Store::Empty`]. Its own detection of other
/// clients does not help here: it counts the idle gateway, and processes that have changed their plan refuse its question.
#[track_caller]
fn drive(service: &Service, seconds: &str, store: Store) -> Value {
    let mut driver = driver(service, seconds);
    if store == Store::Empty {
        // A driver with a fixed identity does not ask about other clients.
        driver.args(["--identity", "1"]);
    }
    let driven = run(&mut driver);
    let report = driven.report();
    let rejects_history = report["linearizable"]["verdict"].as_str().is_some_and(|verdict| verdict != "holds");
    let code = i32::from(store == Store::Used && rejects_history);
    assert_all_answered(&report, &driven.stderr);
    driven.exits(code, "");
    report
}

/// Changes a new service over under load, while one of its processes is killed now and then. Returns the report of the first driver, which
/// runs for `seconds`, and how many were killed.
fn change(service: &Service, data: &Path, to: &Path, seconds: &str, dice: &mut Rng) -> (Value, u64) {
    let (report, kills, changed) = std::thread::scope(|scope| {
        let changing = scope.spawn(|| migrated(data, to, &["--live"]));
        let is_changing = || data.join("stage").exists();
        wait_until("the first stage", || is_changing() || changing.is_finished());
        let killer = scope.spawn(move || {
            let mut kills = 0;
            while is_changing() && kills < KILLS_MAX {
                std::thread::sleep(Duration::from_millis(dice.u64(..1_000)));
                let victim = dice.choice(service.processes("--admin"));
                kills += u64::from(victim.is_some_and(|victim| victim.signal(Signal::KILL)));
            }
            kills
        });
        let report = drive(service, seconds, Store::Empty);
        while !changing.is_finished() {
            drive(service, "1", Store::Used);
        }
        (report, killer.join().expect("no panic"), changing.join().expect("no panic"))
    });
    let said: Value = serde_json::from_str(&changed.stdout).unwrap_or_default();
    assert_eq!((changed.code, said["how"].as_str()), (0, Some("one fault domain at a time")), "{changed:?}");
    assert!(!data.join("stage").exists(), "the detour has ended");
    (report, kills)
}

/// In one change.
const KILLS_MAX: u64 = 20;

fn dice(default_seed: u64) -> Rng {
    let seed = std::env::var("SUKI_SEED").map_or(default_seed, |seed| seed.parse().expect("it is a number"));
    println!("SUKI_SEED={seed}");
    Rng::with_seed(seed)
}

/// The plan has parts at both locations, and makes votes of requests before it sends them: so participants change first.
#[test]
#[ignore = "slow: builds its own programs"]
fn a_service_changes_one_domain_at_a_time() {
    let data = states("families");
    let [source, plan] = plans("voting", "12");
    let text = std::fs::read_to_string(&plan).expect("it was written");
    assert!(text.find("Vote { id: request.id }") < text.find(".broadcast("), "{text}");
    let mut service = serve(&source, &data);
    let caller = |_, is_over: &dyn Fn() -> bool| {
        while !is_over() {
            service.call(&json!({ "payload": vec![0; 16] }));
            std::thread::sleep(Duration::from_millis(20));
        }
    };
    let (_, (_, kills)) = under_load(1, caller, || change(&service, &data, &plan, "3", &mut dice(1)));
    assert!(kills > 0);
    assert!(data.join("leader_part-0-1").exists());
    // On the way back the leader comes first. The run is killed after it, so the folder has states of both plans.
    std::thread::scope(|scope| {
        let changing = scope.spawn(|| migrated(&data, &source, &["--live"]));
        wait_until("the first stage", || data.join("stage").exists() || changing.is_finished());
        let load = Child::start(driver(&service, "60").stdout(Stdio::null()));
        wait_until("the leader", || !data.join("leader_part-0-1").exists() || changing.is_finished());
        drop(load);
        service.stop(Signal::KILL);
    });
    assert!(data.join("stage").exists(), "the change was interrupted");
    let mut service = serve(&source, &data);
    drive(&service, "0.2", Store::Used);
    assert!(!data.join("stage").exists() && !data.join("leader_part-0-1").exists());
    service.stop(Signal::INT);
}

#[test]
#[ignore = "campaign: runs as long as SUKI_CHANGES specifies"]
fn a_long_campaign_of_plan_changes() {
    let count: usize = std::env::var("SUKI_CHANGES").map_or(4, |count| count.parse().expect("it is a number"));
    let chosen = std::env::var("SUKI_PROGRAM").ok();
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("it is later than 1970").as_secs();
    let mut dice = dice(now);
    // The workload of `two_pc` has an invariant instead of a `linearizable` clause.
    let examples = [("paxos", "20", Some("holds")), ("two_pc", "20", None), ("primary_backup", "8", Some("holds"))];
    for (example, machines, verdict) in examples {
        if chosen.as_ref().is_some_and(|chosen| chosen != example) {
            continue;
        }
        let plans = plans(example, machines);
        for number in 0..count {
            // Only the first driver of a service can check its history.
            let data = states("changes");
            let mut service = serve(&plans[number % 2], &data);
            let (report, kills) = change(&service, &data, &plans[1 - number % 2], "20", &mut dice);
            assert_eq!(report["linearizable"]["verdict"].as_str(), verdict, "{report}");
            println!("{example}: {} answers, {kills} kills", report["replies"]);
            service.stop(Signal::INT);
        }
    }
}
