//! Divides the cases of a `scan` although the back reads fields that the front changes. The front sends a copy after each case that
//! may change them, and a third `scan` holds its results back until the copy has arrived. If a plan partitions the back, each copy is a
//! rare event behind a barrier.
//!
//! ```text
//! before:
//!     let effects = others.union(votes).arrival_order().scan(|| Leader::new(), |leader, event, out| ..).unordered();
//! after:
//!     let effects_front = others.unordered().arrival_order().scan(|| Leader::new(), |..| out.push(Progress::Handled(copy, results)));
//!     let effects_back = votes.union(copies.ordered_by(|_| ())).arrival_order().scan(|| Leader::new(), |..| ..).unordered();
//!     let effects_hold = effects_front.ordered_by(|_| ()).union(confirmations).arrival_order().scan(..);
//!     let effects = effects_hold.union(effects_back.filter_map(|result| result));
//! ```

use crate::rules::{Apply, Rule, Strength};
use suki_ir::handler_part::SplitRule;

pub(crate) const RULE: Rule = Rule {
    name: SplitRule::Copies.name(),
    effect: Some("handlers divided into two scans, one with a copy of some fields"),
    strength: Strength::Refines,
    statement: "scan(arrival_order(union(x, y))) => union(hold(f), scan(arrival_order(union(copies of f, y)))) for f = scan(arrival_order(x))",
    condition: "no step for x uses a field that a step for y changes; outside the theorem: otherwise as for split-handler",
    reason: "A step of the front takes effect when the back has its copy, and its results are not seen before.",
    counter_example: "A proposal for a new ballot leaves before the back has that ballot, which then ignores the votes.",
    theorem: "split_with_copies",
    conditions: &[],
    armed_by: &[],
    apply: Apply::Process,
};
