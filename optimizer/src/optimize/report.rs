//! What is said of a plan that was found.

use crate::extract::Extracted;
use crate::goal::Objective;
use crate::outcome::RuleUse;
use rustc_hash::FxHashSet;
use std::collections::BTreeSet;
use suki_cost_model::{Assumption, Estimate};
use suki_ir::check::transparency;
use suki_ir::{Program, Stream};
use suki_rewrites::{Certificate, rules};

/// What counts as the same figure.
pub(super) const SAME: f64 = 1e-6;

/// The bound of a plan that does so much. The search counts a little for wide keys, the cost model does not.
pub(super) fn unrounded(bound_per_s: f64, per_s: f64) -> f64 {
    const ROUNDED: f64 = 1e-4;
    if per_s <= bound_per_s * (1.0 + ROUNDED) { bound_per_s.max(per_s) } else { bound_per_s }
}

/// How far the figure that counts is from its bound, as a part of the bound.
pub(super) fn gap(found: &Extracted, objective: Objective) -> f64 {
    let score = &found.score;
    let figure = match objective {
        Objective::Throughput => score.per_s,
        Objective::Latency => score.latency_ns,
        Objective::Machines | Objective::Price => score.machines as f64,
    };
    let worse = if objective == Objective::Throughput { found.bound - figure } else { figure - found.bound };
    if found.bound > 0.0 && found.bound.is_finite() { (worse / found.bound).max(0.0) } else { 0.0 }
}

/// How often each rule is used in a certificate, in the order of the rule table.
pub(crate) fn uses(certificate: &Certificate, fused: usize) -> Vec<RuleUse> {
    let algebra = certificate.instances.iter().map(|instance| instance.rule.as_str());
    let placement = certificate.placements.iter().map(|placement| placement.rule.as_str());
    let fusion = std::iter::repeat_n("fuse", fused);
    let used: Vec<&str> = algebra.chain(placement).chain(fusion).collect();
    let counts = rules()
        .iter()
        .map(|rule| RuleUse { name: rule.name, times: used.iter().filter(|name| **name == rule.name).count() });
    counts.filter(|rule| rule.times > 0).collect()
}

/// The types that a plan takes to be transparent because the author declares them.
pub(super) fn declarations(plan: &Program, streams: &[Stream]) -> Option<Assumption> {
    let channels = transparency::declared_channels(plan, streams);
    let names = transparency::listed(channels.values().flatten().collect::<BTreeSet<_>>());
    let sentence = format!("values of {names} survive encoding, as #[transparent] declares; `simulate` checks it");
    Some(Assumption { operator: *channels.keys().next()?, sentence })
}

/// What both estimates assume, each in its words once.
pub(super) fn assumptions(before: &Estimate, after: &Estimate) -> Vec<Assumption> {
    let mut said: FxHashSet<String> = before.assumptions.iter().map(ToString::to_string).collect();
    let new = after.assumptions.iter().filter(|assumption| said.insert(assumption.to_string()));
    before.assumptions.iter().chain(new).cloned().collect()
}
