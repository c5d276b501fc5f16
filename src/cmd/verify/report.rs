//! What verifying has shown; tools rely on its fields.

use super::clauses::Clauses;
use super::processes::Generated;
use crate::cmd::simulate;
use serde::Serialize;
use suki_meaning::Verdict;

/// The error for a violated clause, and the reason why the later checks are skipped.
pub const SOURCE_IS_WRONG: &str = "the source violates its workload";

/// What was shown.
#[derive(Clone, Debug, Serialize)]
pub struct Report {
    /// The program's name.
    pub program: String,
    /// What the independent checker says of the plan.
    pub certificate: Certificate,
    /// Whether the source satisfies the `linearizable` and `invariant` clauses of its workload. The timer events and crashes are those
    /// of `refinement`.
    pub clauses: Clauses,
    /// Whether what the plan does is something that the source does.
    pub refinement: Refinement,
    /// Whether generated code does what the program means.
    pub generated: Generated,
    /// What simulations of source and plan have shown; none where they were left out.
    pub simulation: Option<Vec<simulate::Report>>,
    /// The reason why there are no simulations.
    pub simulation_skipped: Option<&'static str>,
    /// Whether the source has a timer or a random source, to which `--beats` applies.
    #[serde(skip)]
    pub has_timers: bool,
}

/// A certificate.
#[derive(Clone, Copy, Debug, Serialize)]
#[serde(tag = "verdict", rename_all = "lowercase")]
pub enum Certificate {
    /// It proves that the plan may replace the source.
    Accepted {
        /// Instances of algebraic rules.
        instances: usize,
        /// Operators that may be where they are.
        placements: usize,
    },
    /// The plan came without one.
    Absent,
}

/// What a refinement check has come to.
#[derive(Clone, Debug, Serialize)]
pub struct Refinement {
    /// The property that the verdict is about. It does not imply that the source is correct.
    pub property: &'static str,
    /// `proven`: all that the plan does within the bounds was looked at; `sampled`: some of it; `violated`; `skipped`.
    pub verdict: &'static str,
    /// States of the plan that were looked at, each with what the source may be in by then.
    pub states: usize,
    /// Schedules that were drawn besides, and in which the source can do the same to their end.
    pub schedules: usize,
    /// Schedules that were drawn besides, and of which that is not known.
    pub undecided: usize,
    /// The number of request sets that the verdict covers.
    pub sets: usize,
    /// Elements that clients sent.
    pub requests: u32,
    /// How often each timer fired at most.
    pub beats: u32,
    /// The processes and members that may crash.
    pub crashes: Vec<String>,
    /// Why nothing was looked at, if it was skipped.
    pub skipped: Option<String>,
    /// What is seen of the plan, up to what the source never does.
    pub trace: Vec<String>,
    /// Both sides of that, in words.
    pub violation: Option<String>,
}

impl Refinement {
    /// Nothing was looked at, for this reason.
    pub fn skipped(why: String, requests: u32, beats: u32) -> Self {
        Refinement {
            property: "the plan refines the source",
            verdict: "skipped",
            states: 0,
            schedules: 0,
            undecided: 0,
            sets: 0,
            requests,
            beats,
            crashes: Vec::new(),
            skipped: Some(why),
            trace: Vec::new(),
            violation: None,
        }
    }

    /// Of a verdict under these bounds.
    pub fn of(verdict: &Verdict, requests: u32, beats: u32) -> Self {
        let none =
            Refinement { verdict: verdict.name(), skipped: None, ..Self::skipped(String::new(), requests, beats) };
        match verdict {
            Verdict::Proven { pairs: 1 } if requests == 0 => {
                Self::skipped("there are no requests; it needs a workload and --requests above 0".into(), 0, beats)
            }
            Verdict::Proven { pairs } => Refinement { states: *pairs, ..none },
            Verdict::Sampled { pairs, schedules, undecided } => {
                Refinement { states: *pairs, schedules: *schedules, undecided: *undecided, ..none }
            }
            Verdict::Violated(violation) => Refinement {
                trace: violation.trace.iter().cloned().chain(violation.shown.clone()).collect(),
                violation: Some(violation.to_string()),
                ..none
            },
        }
    }
}

impl Report {
    /// Returns whether any check has run the program or its plan.
    pub fn has_checked_behavior(&self) -> bool {
        [&self.clauses.skipped, &self.refinement.skipped, &self.generated.skipped].contains(&&None)
            || self.simulation.is_some()
    }

    /// What is wrong, if anything is.
    pub fn wrong(&self) -> Option<&'static str> {
        if self.clauses.violation.is_some() {
            return Some(SOURCE_IS_WRONG);
        }
        if self.refinement.violation.is_some() {
            return Some("the plan has a behavior that the source does not have");
        }
        if self.generated.difference.is_some() {
            return Some("the generated code differs from the reference interpreter");
        }
        self.failed_seed().map(|_| "a simulation found a violation")
    }

    /// Returns the first seed that has failed in a simulation.
    pub fn failed_seed(&self) -> Option<&simulate::Violated> {
        self.simulation.iter().flatten().find_map(|report| report.shown.violations.first())
    }
}
