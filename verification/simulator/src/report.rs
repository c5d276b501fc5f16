//! The result of a campaign, printed as JSON.

use crate::evidence::Evidence;
use serde::Serialize;
use std::collections::BTreeMap;

/// The result of a campaign.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Report {
    /// Number of simulated seeds.
    pub seeds: u64,
    /// Events of all seeds: arrivals, turns, timers, requests, faults.
    pub steps: u64,
    /// How often each kind of fault occurred.
    pub faults: BTreeMap<&'static str, u64>,
    /// The seed that failed, if one did.
    pub violations: Vec<FailedSeed>,
    /// The trace of the first seed, if it was asked for.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub trace: Vec<String>,
}

/// A report, and what it leaves unverified.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Findings {
    #[serde(flatten)]
    pub report: Report,
    /// The number of seeds whose linearizability could not be decided after a burst.
    pub undecided: u64,
    /// The replies at the level of elements, if that was simulated.
    pub replies: Option<Replies>,
    /// The elements that the checks have seen, at both levels.
    pub evidence: Evidence,
}

/// The numbers of elements that clients have received.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct Replies {
    /// The elements of all outputs.
    pub outputs: u64,
    /// The elements that have answered a request.
    pub answers: u64,
}

impl Replies {
    /// Returns the replies that `evidence` has counted.
    pub fn of(evidence: &Evidence) -> Self {
        Replies { outputs: evidence.outputs.values().sum(), answers: evidence.answers }
    }
}

impl Findings {
    /// Returns the report, after a warning on standard error if it has undecided seeds.
    pub fn into_report(self) -> Report {
        if self.undecided > 0 {
            let seeds = self.undecided;
            suki_runtime::log::plain(&format!(
                "warning: linearizability is undecided after a burst, for {seeds} of the seeds"
            ));
        }
        self.report
    }
}

/// A seed that fails.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct FailedSeed {
    /// The seed.
    pub seed: u64,
    /// The name of the check that has failed.
    pub oracle: &'static str,
    /// A description.
    pub why: String,
    /// Steps of this seed, and of the smallest simulation found that fails in the same way.
    pub steps: [u64; 2],
    /// The smallest simulation as text: the requests and replies that matter, the run, and the violation.
    pub trace: Vec<String>,
}
