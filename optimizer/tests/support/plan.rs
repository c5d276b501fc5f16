//! Plans, queried by the names of their `let`s.

use super::{example, read};
use crate::checker::optimize;
use suki_cost_model::{Estimate, Flush, Isolation, Profile, Target, estimate};
use suki_ir::check::Vocabulary;
use suki_ir::{Kind, LocationId, LocationKind, Op, OperatorId, Program, Stream};
use suki_optimizer::{Failure, Goal, Outcome};
use suki_rewrites::Certificate;

/// What is asked of the optimizer.
#[derive(Clone)]
pub struct Ask {
    pub target: &'static str,
    pub machines: Option<u32>,
    pub colocate: Vec<Vec<String>>,
    pub prove: bool,
    pub keeps_closures: bool,
    pub flush: Flush,
}

impl Ask {
    pub fn machines(machines: u32) -> Ask {
        Ask {
            target: "emulated-cluster",
            machines: Some(machines),
            colocate: Vec::new(),
            prove: false,
            keeps_closures: false,
            flush: Flush::Each,
        }
    }

    /// One write for each turn, in place of one for each message.
    pub fn per_turn(machines: u32) -> Ask {
        Ask { flush: Flush::Turn, ..Ask::machines(machines) }
    }

    /// Whole cores, to which a message costs no more than fifty operators.
    pub fn whole_cores(machines: u32) -> Ask {
        Ask { target: "gcp-n2-standard-4", ..Ask::machines(machines) }
    }

    pub fn loopback() -> Ask {
        Ask { target: "loopback", machines: None, ..Ask::machines(1) }
    }

    pub fn colocate(mut self, names: &[&str]) -> Ask {
        self.colocate.push(names.iter().map(ToString::to_string).collect());
        self
    }

    pub fn target(&self) -> Target {
        let mut target = super::target(self.target);
        // These tests count processes. `tests/cli/cores.rs` has plans that share machines.
        if target.isolation == Isolation::Machine {
            target.machine.cores = 1.0;
        }
        target
    }

    pub fn goal(&self) -> Goal {
        Goal {
            machines_max: self.machines,
            flush: self.flush,
            colocate: self.colocate.clone(),
            prove: self.prove,
            keeps_closures: self.keeps_closures,
            ..Goal::default()
        }
    }

    pub fn try_of(&self, text: &str) -> Result<Outcome, Failure> {
        let (program, _) = read(text);
        let outcome = optimize(&program, &Profile::default(), &self.target(), &self.goal())?;
        let (per_s, bound) = (outcome.after.throughput_per_s, outcome.extraction.bound_throughput_per_s);
        assert!(per_s <= bound, "{per_s}/s exceeds the bound {bound}/s\n{}", outcome.plan);
        Ok(outcome)
    }

    #[track_caller]
    pub fn of(&self, text: &str) -> Outcome {
        self.try_of(text).unwrap_or_else(|failure| panic!("no plan: {failure}"))
    }

    /// Returns the plan, which the checker must accept.
    #[track_caller]
    pub fn checked(&self, text: &str) -> Outcome {
        let outcome = self.of(text);
        assert_accepted(text, &outcome);
        outcome
    }

    #[track_caller]
    pub fn example(&self, name: &str) -> Outcome {
        self.of(&example(name))
    }
}

/// The examples with the budgets that they are promised for.
pub fn promised() -> [(&'static str, u32); 4] {
    [("voting", 20), ("two_pc", 46), ("kvs", 10), ("paxos", 20)]
}

/// Returns the goal of so many machines, with one write for each turn.
pub fn within(machines: u32) -> Goal {
    Ask::per_turn(machines).goal()
}

/// Plans a program without a profile.
#[track_caller]
pub fn optimized(text: &str, target: &Target, goal: &Goal) -> Outcome {
    let found = optimize(&read(text).0, &Profile::default(), target, goal);
    found.unwrap_or_else(|failure| panic!("no plan: {failure}"))
}

/// Estimates a program as it is written, with one write for each turn.
pub fn predict(text: &str, target: &Target) -> Estimate {
    let (program, streams) = read(text);
    estimate(&program, &streams, &Vocabulary::of(&program), &Profile::default(), target, Flush::Turn)
}

/// Counts the uses of a rule in a plan.
pub fn uses(outcome: &Outcome, rule: &str) -> usize {
    outcome.rules.iter().filter(|used| used.name == rule).map(|used| used.times).sum()
}

pub fn gain(outcome: &Outcome) -> f64 {
    outcome.after.throughput_per_s / outcome.before.throughput_per_s
}

pub fn helpers(plan: &Program) -> Vec<LocationId> {
    let helper = |id: &LocationId| matches!(plan.location(*id).kind, LocationKind::Helper { .. });
    plan.location_ids().filter(helper).collect()
}

#[track_caller]
pub fn named(plan: &Program, name: &str) -> OperatorId {
    let named = |id: &OperatorId| plan.operator(*id).name.as_deref() == Some(name);
    plan.operator_ids().find(named).unwrap_or_else(|| panic!("nothing is called {name} in\n{plan}"))
}

/// Where an operator runs: where its first input is, or its result for sources.
pub fn runs_at(plan: &Program, streams: &[Stream], id: OperatorId) -> LocationId {
    let operator = plan.operator(id);
    match operator.op.kind() {
        Kind::Hop | Kind::Move | Kind::Sink => streams[operator.inputs[0].index()].at,
        _ => streams[id.index()].at,
    }
}

/// The operators of a kind of work that run at a location.
pub fn operators_at(outcome: &Outcome, at: LocationId, fits: impl Fn(&Op) -> bool) -> Vec<OperatorId> {
    let (plan, streams) = (&outcome.plan, &outcome.streams);
    let here = |id: &OperatorId| fits(&plan.operator(*id).op) && runs_at(plan, streams, *id) == at;
    plan.operator_ids().filter(here).collect()
}

/// Plans a program for so many machines with one write for each turn, and requires that the checker accepts the plan.
#[track_caller]
pub fn checked(text: &str, machines: u32) -> Outcome {
    Ask::per_turn(machines).checked(text)
}

/// Returns the checked plan for 20 machines, after asserting that it survives printing and stays below its bound.
pub fn planned(text: &str, keeps_closures: bool) -> Outcome {
    let outcome = Ask { keeps_closures, ..Ask::per_turn(20) }.checked(text);
    assert_eq!(read(&outcome.plan.to_string()).0, outcome.plan);
    outcome
}

#[track_caller]
pub fn assert_gains(text: &str, least: f64) -> Outcome {
    let outcome = planned(text, false);
    assert!(gain(&outcome) >= least, "{}x\n{}", gain(&outcome), outcome.plan);
    outcome
}

/// Requires that the checker accepts a plan of the program `text`, with its layouts of state.
#[track_caller]
pub fn assert_accepted(text: &str, Outcome { plan, certificate, .. }: &Outcome) {
    let verdict = crate::checker::check(&read(text).0, plan, certificate);
    assert_eq!(verdict.err(), None, "\n{text}\n{plan}");
}

/// Requires that the checker refuses a plan, and that some refusal contains `reason`.
#[track_caller]
pub fn assert_refused(source: &Program, plan: &Program, certificate: &Certificate, reason: &str) {
    let refusals = crate::checker::check(source, plan, certificate).expect_err(reason);
    assert!(refusals.iter().any(|it| it.to_string().contains(reason)), "{reason}: {refusals:#?}\n{plan}");
}
