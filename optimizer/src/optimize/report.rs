//! The rule counts and assumptions that are reported with a plan.

use crate::outcome::RuleUse;
use rustc_hash::FxHashSet;
use std::collections::BTreeSet;
use suki_cost_model::{Assumption, Estimate};
use suki_ir::barrier::Step;
use suki_ir::check::transparency;
use suki_ir::{Op, Program, Stream};
use suki_rewrites::limits::RAISES_RATE;
use suki_rewrites::{Certificate, rules};

/// The relative difference up to which two figures count as equal.
pub(super) const SAME: f64 = 1e-6;

/// Raises a bound to the throughput of a plan that exceeds it slightly.
///
/// A plan states rates for named streams only, so its estimate can miss a little of the work within one `let`.
pub(super) fn unrounded(bound_per_s: f64, per_s: f64) -> f64 {
    const ROUNDED: f64 = 0.02;
    if per_s <= bound_per_s * (1.0 + ROUNDED) { bound_per_s.max(per_s) } else { bound_per_s }
}

/// Counts the uses of each rule in a certificate, in the order of the rule table.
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

/// Returns the assumption that types declared `#[transparent]` really are, if the plan relies on it.
pub(super) fn declarations(plan: &Program, streams: &[Stream]) -> Option<Assumption> {
    let channels = transparency::declared_channels(plan, streams);
    let names = transparency::listed(channels.values().flatten().collect::<BTreeSet<_>>());
    let sentence = format!("values of {names} survive encoding, as #[transparent] declares; `simulate` checks it");
    Some(Assumption { operator: *channels.keys().next()?, sentence })
}

/// Returns the assumed rate of changes, if a plan shares a maximum behind a barrier.
pub(super) fn raises(plan: &Program) -> Option<Assumption> {
    let operator = plan.operator_ids().find(|id| plan.operator(*id).op == Op::Barrier(Step::Raise))?;
    let sentence = format!("the maximum behind a barrier is assumed to change {RAISES_RATE} times per request");
    Some(Assumption { operator, sentence })
}

/// Returns the assumptions of `before`, followed by those of `after` whose text is new. Only one list of closures is kept,
/// because a plan has the closures of its source under other names.
pub(super) fn assumptions(before: &Estimate, after: &Estimate) -> Vec<Assumption> {
    let mut seen: FxHashSet<String> = before.assumptions.iter().map(ToString::to_string).collect();
    let has_closures = before.assumptions.iter().any(Assumption::lists_closures);
    let new =
        after.assumptions.iter().filter(|it| !(has_closures && it.lists_closures()) && seen.insert(it.to_string()));
    before.assumptions.iter().chain(new).cloned().collect()
}
