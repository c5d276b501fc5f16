//! What verifying has shown; tools rely on its fields.

use super::clauses::Clauses;
use super::processes::Generated;
use crate::simulation;
use serde::Serialize;
use suki_meaning::Verdict;
use suki_meaning::refine::{Coverage, Replayed, Violation};

/// What was shown.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Report {
    /// The program's name.
    pub program: String,
    /// The hash of the plan.
    pub plan_hash: String,
    /// The value of `--rates` that gives this plan; null if the plan was supplied.
    pub rates: Option<&'static str>,
    /// The value of `--seed`.
    pub seed: u64,
    /// The parts of the plan that the random schedules have reached.
    pub coverage: Coverage,
    /// The place and the message of a panic. The check that has found it has the run.
    pub panic: Option<String>,
    /// What the independent checker says of the plan.
    pub certificate: Certificate,
    /// Whether the source satisfies the `linearizable` and `invariant` clauses of its workload. The timer events and crashes are those
    /// of `refinement`.
    pub clauses: Clauses,
    /// Whether what the plan does is something that the source does.
    pub refinement: Refinement,
    /// Whether generated code does what the program means.
    pub generated: Generated,
    /// Whether the generated code of the plan does what the plan means.
    pub generated_plan: Generated,
    /// What simulations of source and plan have shown; none where they were left out.
    pub simulation: Option<Vec<simulation::Report>>,
    /// The reason why there are no simulations.
    pub simulation_skipped: Option<&'static str>,
    /// Where to declare agreement, if the source seems to replicate a log without doing so.
    pub suggestion: Option<String>,
    /// Whether the plan is the source itself, and so needs no proof.
    #[serde(skip)]
    pub is_plan_source: bool,
    /// Whether the source has a timer or a random source, to which `--beats` applies.
    #[serde(skip)]
    pub has_timers: bool,
    /// Whether the workload has an `answer` clause. Otherwise any output counts as an answer.
    #[serde(skip)]
    pub expects_answers: bool,
}

/// A certificate.
#[derive(Clone, Copy, Debug, Default, Serialize)]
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
    #[default]
    Absent,
}

/// What a refinement check has come to.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Refinement {
    /// The property that the verdict is about. It does not imply that the source is correct.
    pub property: &'static str,
    /// `proven`: all that the plan does within the bounds was looked at; `sampled`: some of it. Both imply that every schedule has
    /// matched. Otherwise it is `inconclusive`, `violated` or `skipped`.
    pub verdict: &'static str,
    /// States of the plan that were looked at, each with what the source may be in by then.
    pub states: usize,
    /// Whether all states within the bounds were explored, but no run among them has a reply. That proves nothing, so it is `sampled`.
    pub lacks_replies: bool,
    /// Schedules that were drawn besides, and in which the source can do the same to their end.
    pub schedules: usize,
    /// Schedules that were drawn besides, and of which that is not known.
    pub undecided: usize,
    /// The limit that has left the schedules undecided.
    pub limit: Option<String>,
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
    /// Marks the check as skipped.
    pub fn skip(&mut self, why: impl Into<String>) {
        (self.verdict, self.skipped) = ("skipped", Some(why.into()));
    }

    /// Records the result of the model check, for a number of request `sets`.
    pub fn add_explored(&mut self, verdict: &Verdict, sets: usize, lacks_replies: bool) {
        self.verdict = if lacks_replies { "sampled" } else { verdict.name() };
        (self.sets, self.lacks_replies) = (sets, lacks_replies);
        match verdict {
            Verdict::Proven { pairs } | Verdict::Sampled { pairs, .. } => self.states = *pairs,
            Verdict::Violated(violation) => self.add_violation(violation, ""),
        }
    }

    /// Records the result of the random schedules.
    pub fn add_replayed(&mut self, found: &Replayed) {
        (self.schedules, self.undecided, self.limit) = (found.matched, found.undecided, found.limit.clone());
        if let Some(violation) = &found.violation {
            let note = "note: the source differs under the plan's choices and under similar ones; not all of its runs were tried\n";
            self.add_violation(violation, if found.is_exhaustive { "" } else { note });
        } else if found.undecided > 0 || found.matched == 0 && self.verdict != "proven" {
            self.verdict = "inconclusive";
            self.limit.get_or_insert("--schedules is 0".into());
        }
    }

    fn add_violation(&mut self, violation: &Violation, note: &str) {
        self.trace = violation.trace.iter().cloned().chain(violation.shown.clone()).collect();
        (self.verdict, self.violation) = ("violated", Some(format!("{violation}{note}")));
    }
}

impl Report {
    /// Returns the first difference between generated code and the interpreter.
    pub fn code_difference(&self) -> Option<&String> {
        self.generated.difference.as_ref().or(self.generated_plan.difference.as_ref())
    }

    /// Marks the checks that have no verdict as skipped, because an earlier one has failed.
    pub fn skip_remaining(&mut self) {
        let why = "an earlier check has failed";
        self.skip_interpreter(why);
        self.simulation_skipped = Some(why);
    }

    /// Marks the interpreter's checks that have no verdict as skipped.
    pub fn skip_interpreter(&mut self, why: &str) {
        if self.clauses.verdict.is_empty() {
            self.clauses = Clauses::default().skip(why);
        }
        if self.refinement.verdict.is_empty() {
            self.refinement.skip(why);
        }
        for (plan, code) in [("source", &mut self.generated), ("optimised", &mut self.generated_plan)] {
            if code.verdict.is_empty() {
                *code = Generated::skipped(plan, why.into());
            }
        }
    }

    /// Returns the first seed that has failed in a simulation.
    pub fn failed_seed(&self) -> Option<&simulation::Violated> {
        self.simulation.iter().flatten().find_map(|report| report.shown.violations.first())
    }
}
