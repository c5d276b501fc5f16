//! The result of a simulation. Tools rely on its JSON fields.

use super::checks::{Checks, Evidence};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The report of a simulation. Tools rely on its fields.
#[derive(Clone, Debug, Serialize)]
pub struct Report {
    /// The program's name.
    pub program: String,
    /// `source` or `optimised`.
    pub plan: &'static str,
    /// The checked and the unchecked properties.
    #[serde(flatten)]
    pub checks: Checks,
    /// All that the simulation says.
    #[serde(flatten)]
    pub shown: Shown,
    /// Whether the source of this plan has failed the same check, so that people need no second counterexample.
    #[serde(skip)]
    pub fails_like_source: bool,
    /// Whether the workload has an `answer` clause.
    #[serde(skip)]
    pub expects_answers: bool,
}

/// The output of the simulation executable.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Shown {
    /// Seeds that were simulated.
    pub seeds: u64,
    /// Events of all of them.
    pub steps: u64,
    /// How often each kind of fault struck.
    pub faults: BTreeMap<String, u64>,
    /// The number of seeds whose linearizability could not be decided after a burst.
    #[serde(default)]
    pub undecided: u64,
    /// The replies that clients have received at the level of elements.
    #[serde(default)]
    pub replies: Option<Replies>,
    /// The elements that the checks have seen. Tools get the resulting lists of checks instead.
    #[serde(default, skip_serializing)]
    pub evidence: Evidence,
    /// The violations that were found.
    pub violations: Vec<Violated>,
    /// The events of the first seed, if a trace was requested.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub trace: Vec<String>,
}

/// The replies of all seeds.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Replies {
    /// The elements of all outputs.
    pub outputs: u64,
    /// The elements that have answered a request.
    pub answers: u64,
}

impl Report {
    /// Returns whether a request was answered. Without an `answer` clause any output counts, and so do the files of a job.
    pub fn has_results(&self) -> bool {
        let Evidence { answers, outputs, .. } = &self.shown.evidence;
        let has_replies = if self.expects_answers { *answers > 0 } else { !outputs.is_empty() };
        has_replies || self.checks.checked.iter().any(|check| check == "files")
    }
}

/// A seed that fails.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Violated {
    /// The seed.
    pub seed: u64,
    /// Who says that something is wrong.
    pub oracle: String,
    /// Why, in words.
    pub why: String,
    /// Steps of the seed, and of the smallest simulation found that fails alike.
    pub steps: [u64; 2],
    /// The counterexample: the requests and replies that matter, the run, and a last line with the violation.
    pub trace: Vec<String>,
}
