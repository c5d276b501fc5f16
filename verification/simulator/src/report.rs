//! The result of a campaign, printed as JSON.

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
