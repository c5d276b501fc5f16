//! Divides the cases of a `scan` between two scans, if neither uses a field that the other changes. Both run the unchanged step.
//!
//! ```text
//! before:
//!     let effects = requests.union(votes).arrival_order().scan(|| Leader::new(), |leader, event, out| ..).unordered();
//! after:
//!     let effects_front = requests.unordered().arrival_order().scan(|| Leader::new(), |leader, event, out| ..);
//!     let effects_back = votes.unordered().arrival_order().scan(|| Leader::new(), |leader, event, out| ..);
//!     let effects = effects_front.union(effects_back);
//! ```

use crate::rules::{Apply, Rule, Strength};
use suki_ir::handler_part::SplitRule;

pub(crate) const RULE: Rule = Rule {
    name: SplitRule::Independent.name(),
    effect: Some("handlers divided into two scans that share no changed field"),
    strength: Strength::Refines,
    statement: "scan(arrival_order(union(x, y))) => union(scan(arrival_order(x)), scan(arrival_order(y)))",
    condition: "no step for x uses a field that a step for y changes, or the reverse; outside the theorem: the events have no \
                order and no siblings, and no reader observes the order of the results",
    reason: "Each step sees the same fields in both programs, so the order in which the steps really run is a run of the source.",
    counter_example: "A vote is compared with the ballot, which only the other scan raises.",
    theorem: "split_handler",
    conditions: &[],
    armed_by: &[],
    apply: Apply::Process,
};
