//! Faults drawn by chance against durable processes under load, with a supervisor that starts again whatever has ended.
//! Nothing acknowledged may be lost or done twice, and the service has to be back by itself within ten seconds of the last
//! fault.
//!
//! Many of them, for the optimised Paxos, two-phase commit, a store and a lock service:
//!
//! ```sh
//! SUKI_FAULTS=300 cargo test --workspace --test system long_campaign_of_faults -- --ignored --nocapture
//! ```
//!
//! `SUKI_FAULTS` says how many faults strike each program, `SUKI_SEED` repeats a campaign whose seed was printed. Full and
//! slow disks need root and `strace`.

mod faults;
mod notebook;
pub mod processes;
mod proxies;
mod traffic;

use crate::support::runs::assert_all_answered;
use fastrand::Rng;
use faults::Fault;
use processes::{Processes, Programs};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// How long a program is under load before its answers are checked; less where there are few faults.
const EPISODE: Duration = Duration::from_secs(15);
const SHORT_EPISODE: Duration = Duration::from_secs(7);
/// Nothing strikes in the last part of it.
const CALM: Duration = Duration::from_secs(2);

fn variable(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|value| value.parse().expect("it is a number"))
}

/// Strikes `program` with `count` faults of these kinds, and checks its answers after each `time`.
fn campaign(name: &str, program: &[&str], count: u64, time: Duration, kinds: &[Fault], default_seed: u64) {
    let seed = variable("SUKI_SEED").unwrap_or(default_seed);
    println!("{name}: SUKI_SEED={seed}");
    let programs = Programs::build(program);
    let (mut struck, mut episode) = (0, 0);
    while struck < count {
        let mut dice = Rng::with_seed(seed.wrapping_add(episode));
        let mut processes = Processes::start(&programs, kinds.contains(&Fault::FullDisk));
        let mut client = processes.drive(time);
        let started = Instant::now();
        let mut told = Vec::new();
        while started.elapsed() + CALM < time && struck < count {
            processes.pass(Duration::from_millis(dice.u64(..1_000)));
            let together = dice.u64(1..=2);
            for _ in 0..together {
                let fault = kinds[dice.usize(..kinds.len())];
                told.push(format!(
                    "{:.1} s: {}",
                    started.elapsed().as_secs_f64(),
                    fault.begin(&mut processes, &mut dice)
                ));
            }
            struck += together;
            processes.pass(Duration::from_millis(dice.u64(..3_000)));
            processes.heal();
        }
        let report = processes.finish(&mut client);
        let told = told.join("\n");
        assert_all_answered(&report, &format!("{name}, {episode}:\n{told}"));
        for check in ["linearizable", "atomic"] {
            let verdict = report[check]["verdict"].as_str().unwrap_or("holds");
            assert_eq!(verdict, "holds", "{name}, {episode}, {check}: {report}\n{told}");
        }
        println!("{name}: {struck} faults, {} answers in episode {episode}", report["replies"]);
        episode += 1;
    }
}

#[test]
#[ignore = "slow: injects faults into a service under load"]
fn a_few_faults() {
    let kinds = [Fault::Kill, Fault::Pause, Fault::Cut, Fault::Reset, Fault::SecondStart];
    campaign("few-faults", &["examples/two_pc.ir", "--plan", "source"], 6, SHORT_EPISODE, &kinds, 1);
}

#[test]
#[ignore = "campaign: takes an hour for hundreds of faults"]
fn a_long_campaign_of_faults() {
    let count = variable("SUKI_FAULTS").unwrap_or(100);
    let programs: [(&str, &[&str]); 4] = [
        ("paxos", &["examples/paxos.ir", "--max-machines", "12"]),
        ("two-pc", &["examples/two_pc.ir", "--max-machines", "6"]),
        ("kvs", &["examples/kvs.ir", "--max-machines", "3"]),
        ("locks", &["examples/lock_service.ir", "--plan", "source"]),
    ];
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("it is later than 1970").as_secs();
    let chosen = std::env::var("SUKI_PROGRAM").ok();
    for (name, program) in programs.iter().filter(|(name, _)| chosen.as_deref().is_none_or(|chosen| chosen == *name)) {
        campaign(name, program, count, EPISODE, &Fault::ALL, now);
    }
}
