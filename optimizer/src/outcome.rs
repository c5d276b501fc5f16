//! The result of optimizing a program.

use crate::goal::Objective;
use crate::optimize::uses;
use crate::saturate::Coverage;
use crate::stop::Stop;
use serde::Serialize;
use suki_cost_model::{Assumption, Estimate};
use suki_ir::{Program, Stream};
use suki_rewrites::Certificate;

/// A plan with its certificate, estimates and search statistics.
pub struct Outcome {
    /// The plan, a program with helpers and exchanges.
    pub plan: Program,
    /// The inferred streams of the plan.
    pub streams: Vec<Stream>,
    /// The estimate of the source program.
    pub before: Estimate,
    /// The estimate of the plan.
    pub after: Estimate,
    /// The evidence that the plan preserves the semantics of the source. This crate does not check it; `suki-verification` does.
    pub certificate: Certificate,
    /// The objective that was optimized.
    pub objective: Objective,
    /// The machine budget.
    pub machines_max: u32,
    /// The number of uses of each rule, in the order of the rule table. Unused rules are omitted.
    pub rules: Vec<RuleUse>,
    /// The statistics of saturation.
    pub egraph: EGraphReport,
    /// The bounds that extraction found.
    pub extraction: ExtractionReport,
    /// The assumptions about values that are neither declared nor measured, for the source and for the plan.
    pub assumptions: Vec<Assumption>,
}

impl Outcome {
    /// Replaces the certificate with a smaller one that proves the same plan, and recounts the rules.
    pub fn slice_to(&mut self, certificate: Certificate) {
        let fused = self.rules.iter().filter(|rule| rule.name == "fuse").map(|rule| rule.times).sum();
        self.rules = uses(&certificate, fused);
        self.certificate = certificate;
    }
}

/// The number of uses of one rule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RuleUse {
    /// The name of the rule.
    pub name: &'static str,
    /// The number of its instances in the certificate.
    pub times: usize,
}

/// Statistics of the saturated e-graph.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct EGraphReport {
    /// The number of e-nodes.
    pub nodes: usize,
    /// The number of e-classes.
    pub classes: usize,
    /// The reason why saturation ended.
    pub stop: Stop,
    /// The extent to which the streams of each location were explored.
    pub coverage: Vec<Coverage>,
}

/// The bounds that extraction found, and the distance of the plan from them.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct ExtractionReport {
    /// An upper bound on the throughput of all plans in the e-graph that fit the budget.
    pub bound_throughput_per_s: f64,
    /// A bound on the objective, for all plans in the e-graph that meet the constraints. Its unit depends on the objective: units
    /// of workload per second, nanoseconds of latency, or machines.
    pub bound: f64,
    /// The relative distance of the plan from that bound, from 0 to 1.
    pub gap: f64,
    /// The reason why the search ended.
    pub stop: Stop,
}
