//! All examples under faults, as they are written and as they are planned, a thousand seeds each: some minutes.
//!
//! `SUKI_SEEDS=1000 cargo test --workspace --test programs campaign:: -- --ignored --nocapture`

use super::PROGRAMS;
use super::paxos::{Acceptors, Proposers, Replicas};
use super::take_over::{plan_of, write_plan};
use std::process::Command;
use std::time::Instant;
use suki::{Place, Simulation};

/// Names the program that this process simulates.
const VARIABLE: &str = "SUKI_TEST_CAMPAIGN";
const SEEDS: u64 = 1_000;

fn simulation(name: &str) -> Simulation {
    macro_rules! find {
        ($($program:ident)*) => {
            match name {
                $(stringify!($program) => suki::simulate(super::$program::$program),)*
                other => panic!("there is no program `{other}`"),
            }
        };
    }
    let simulation = find!(cart documents echo gossip_membership jobs kvs lock_service locks paxos primary_backup
        registers reliable_broadcast settings shop store token_ring total_order transitive_closure two_pc voting who_leads
        word_count);
    if name != "paxos" {
        return simulation;
    }
    simulation.survives(Proposers::given(), 1).survives(Acceptors::given(), 1).survives(Replicas::given(), 1)
}

/// Simulates one program, where the variable says which; its plan, where there is one.
#[test]
fn one() {
    let Ok(name) = std::env::var(VARIABLE) else { return };
    let seeds = std::env::var("SUKI_SEEDS").ok().and_then(|seeds| seeds.parse().ok()).unwrap_or(SEEDS);
    let simulation = simulation(&name).seeds(seeds);
    if std::env::var_os("SUKI_PLAN").is_some() { simulation.planned() } else { simulation }.check();
}

#[test]
#[ignore = "campaign: simulates 1,000 seeds of each program and plan"]
fn a_long_campaign_finds_nothing_in_programs_or_plans() {
    let mut wrong = Vec::new();
    for (name, build) in PROGRAMS {
        let program = build().unwrap_or_else(|problems| panic!("{name}:\n{problems}")).program;
        let path = format!("{}/campaign-{name}.plan", env!("CARGO_TARGET_TMPDIR"));
        write_plan(&path, &program, plan_of(&program, 12));
        for is_planned in [false, true] {
            let mut command = Command::new(std::env::current_exe().expect("it is this program"));
            command.args(["--exact", "campaign::one", "--nocapture"]).env(VARIABLE, name).env("RUST_BACKTRACE", "0");
            if is_planned {
                command.env("SUKI_PLAN", &path);
            }
            let began = Instant::now();
            let ended = harness::run(&mut command);
            let which = if is_planned { "as planned" } else { "as written" };
            println!("{name}, {which}: {:.0} s", began.elapsed().as_secs_f64());
            if ended.code != 0 {
                println!("{}", ended.text());
                wrong.push(format!("{name}, {which}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:?}");
}
