//! Whole processes under simulated power cuts, full and stalled disks, broken connections, clock steps and upgrades.
//!
//! Each program has a test with a few seeds, and a long campaign with 10,000. `SUKI_FLAGS` adds flags of `simulate` to both:
//!
//! ```sh
//! SUKI_FLAGS='--first-seed 10000 --seeds 500' cargo test --release -p suki-examples --test faults long_campaign -- --ignored --nocapture
//! ```

#![allow(missing_docs, clippy::redundant_closure, reason = "programs are written as in their `.ir` files")]

mod flows;
mod services;

use suki::native::Executable;
use suki::{Flow, Protocol};
use suki_examples::ask::inventory;
use suki_examples::{primary_backup, store};
use suki_simulator::{Companions, Report, SimulatedProgram};

/// A program with the plan and the companions that it is simulated with.
struct Subject {
    flow: Flow,
    executable: Executable,
    callees: Vec<SimulatedProgram>,
    successor: Option<SimulatedProgram>,
}

impl Subject {
    /// Plans a program for a number of `machines`, or takes it as written.
    fn new<Places>(program: impl Protocol<Places>, machines: Option<u32>) -> Subject {
        let flow = suki::build(program).unwrap_or_else(|problems| panic!("{problems}"));
        let planned = machines.map(|machines| {
            let mut options = suki_driver::Options::default().within(machines);
            options.goal.keeps_closures = true;
            suki_driver::plan(&flow.program, &options).expect("it has a plan").program().clone()
        });
        assert!(
            planned.as_ref().is_none_or(|plan| plan.locations.len() > flow.program.locations.len()),
            "it has no helper"
        );
        let plan = planned.as_ref().unwrap_or(&flow.program);
        let executable =
            Executable::planned(&flow.name, plan, &flow.program, &flow.makes).expect("it has the closures");
        let executable =
            executable.with_annex(suki_codegen::compiled_annex(plan, suki_codegen::Source { name: "a.ir", text: "" }));
        Subject { flow, executable, callees: Vec::new(), successor: None }
    }

    fn asking(self, callee: &Subject) -> Subject {
        Subject { callees: vec![callee.executable.simulated()], ..self }
    }

    fn followed_by(self, successor: &Subject) -> Subject {
        Subject { successor: Some(successor.executable.simulated()), ..self }
    }

    fn run(&self, flags: &str) -> Report {
        let companions = Companions { callees: &self.callees, successor: self.successor.as_ref() };
        let flags = ["--level", "processes"].into_iter().chain(flags.split_whitespace()).map(String::from);
        suki::campaign(&self.flow, &self.executable, companions, flags).expect("the flags are valid").0
    }

    fn check(&self, seeds: u64) {
        let report = self.run(&format!("--seeds {seeds} {}", std::env::var("SUKI_FLAGS").unwrap_or_default()));
        report.trace.iter().for_each(|line| println!("{line}"));
        println!("{}: {} seeds, {} steps, {:?}", self.flow.name, report.seeds, report.steps, report.faults);
        if let Some(failed) = report.violations.first() {
            panic!("{}\nseed {} fails: {}", failed.trace.join("\n"), failed.seed, failed.why);
        }
        assert!(report.faults["power"] > 0 && report.faults.get("upgrade") != Some(&0));
    }
}

/// Declares a module for each subject, with a test of so many seeds and a long campaign.
macro_rules! campaigns {
    ($($name:ident, $seeds:literal: $subject:expr;)*) => {$(
        mod $name {
            use super::*;

            #[test]
            fn survives_faults() {
                $subject.check($seeds);
            }

            #[test]
            #[ignore = "campaign: simulates 10,000 seeds of whole processes"]
            fn long_campaign() {
                $subject.check(10_000);
            }
        }
    )*};
}

fn backed_up(machines: Option<u32>) -> Subject {
    Subject::new(primary_backup::primary_backup, machines)
}

fn upgraded(machines: Option<u32>) -> Subject {
    Subject::new(services::first::services(), machines)
        .followed_by(&Subject::new(services::second::services(), machines))
}

campaigns! {
    a_store, 5: Subject::new(store::store, None);
    separate_roles, 3: Subject::new(flows::roles, None);
    an_upgraded_service, 5: upgraded(None);
    a_planned_service, 3: upgraded(Some(9));
    an_ask_pair, 10: Subject::new(flows::tickets, None).asking(&Subject::new(inventory::inventory, Some(3)));
    a_growing_plan, 10: backed_up(None).followed_by(&backed_up(Some(9)));
    a_shrinking_plan, 10: backed_up(Some(9)).followed_by(&backed_up(None));
}

#[test]
fn a_seed_of_a_service_gives_the_same_trace_again() {
    let subject = upgraded(None);
    let trace = || subject.run("--first-seed 1 --seeds 1 --trace yes").trace;
    let first = trace();
    assert!(first.iter().any(|line| line.contains("version 1")) && first == trace());
}

/// This seed isolates the leader for eight seconds. It must stop confirming itself before its sessions end.
#[test]
fn an_isolated_leader_is_not_ready() {
    assert_eq!(Subject::new(store::store, None).run("--first-seed 5455 --seeds 1").violations, []);
}
