//! Discards an order before a stateless operator instead of after it, so that the operator may run at partitions. The e-graph has a
//! `forget` node wherever a reader ignores an order; the example writes it as `unordered()`.
//!
//! ```text
//! before:
//!     let sequence = orders.arrival_order();
//!     let amounts = sequence.map(|order| order.amount).unordered();
//! after:
//!     let sequence = orders.arrival_order();
//!     let amounts = sequence.unordered().map(|order| order.amount);
//! ```

use crate::Sort;
use crate::analyses::Encoded;
use crate::rules::algebra::Match;
use crate::rules::algebra::equalities::{self, Patterns, patterns};
use crate::rules::{Apply, Rule, Strength};

pub(crate) const RULE: Rule = Rule {
    name: "forget-early",
    effect: Some("order discarded before work that does not need it"),
    strength: Strength::Equal,
    statement: "forget(stateless(p, x)) => stateless(p, forget(x))",
    condition: "none",
    reason: "A stateless operator maps each element independently, so it treats a bag and a sequence alike.",
    counter_example: "No counterexample: the theorem has no condition.",
    theorem: "forget_early",
    conditions: &[],
    armed_by: &[Sort::Forget],
    apply: Apply::Algebra(|encoded, node| equalities::apply(&PATTERNS, encoded, node)),
};

static PATTERNS: Patterns = patterns! {
    "(forget (stage ?x))" => "(stage (forget ?x))"
        if may_be_computed_twice;
};

/// Returns whether the stream may be duplicated. No operator changes, but a plan could compute it both with and without its order.
pub(crate) fn may_be_computed_twice(encoded: &Encoded, found: &mut Match) -> bool {
    !encoded.constraints(found.input()).is_single
}
