//! Represents two consecutive stateless operators as one e-node, so that other rules can match them together. Both operators still
//! appear in the plan.
//!
//! ```text
//! before:
//!     let large = orders.filter(|order| order.amount > 100); // two e-nodes
//!     let ids = large.map(|order| order.id);
//! after:
//!     let ids = orders
//!         .filter(|order| order.amount > 100).map(|order| order.id); // one e-node with two stages
//! ```

use crate::Sort;
use crate::analyses::Encoded;
use crate::rules::algebra::Match;
use crate::rules::algebra::equalities::{self, Patterns, is_closed, may_bypass, patterns};
use crate::rules::{Apply, Rule, Strength, algebra};

pub(crate) const RULE: Rule = Rule {
    name: "fuse-stateless",
    effect: Some("consecutive stateless operators fused"),
    strength: Strength::Equal,
    statement: "stateless(b, stateless(a, x)) => stateless(a ++ b, x)",
    condition: "none",
    reason: "Consecutive stateless operators are a composition of functions on elements.",
    counter_example: "No counterexample: the theorem has no condition.",
    theorem: "fuse_stateless",
    conditions: &[],
    armed_by: &[Sort::Stateless],
    apply: Apply::Algebra(|encoded, node| equalities::apply(&PATTERNS, encoded, node)),
};

static PATTERNS: Patterns = patterns! {
    "(stage (earlier ?x))" => "(both ?x)"
        if is_closed, may_bypass, defines_both;
};

/// Defines the chain of both stages. Only pairs are fused: longer chains follow from them, and the number of nodes stays linear.
pub(crate) fn defines_both(encoded: &Encoded, found: &mut Match) -> bool {
    found.define("both", [found.inner(), found.root()].map(|node| algebra::ops(encoded, node)).concat())
}
