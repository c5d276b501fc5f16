//! Runs of stateless operators are lists.

use crate::Sort;
use crate::analyses::Encoded;
use crate::rules::algebra::{Match, equalities};
use crate::rules::{Apply, Rule, Strength, algebra};

pub(crate) const RULE: Rule = Rule {
    name: "fuse-stateless",
    strength: Strength::Equal,
    statement: "stateless(b, stateless(a, x)) => stateless(a ++ b, x)",
    condition: "none",
    reason: "Consecutive stateless operators are a composition of functions on elements.",
    counter_example: "No counterexample: the theorem has no condition.",
    theorem: "fuse_stateless",
    conditions: &[],
    armed_by: &[Sort::Stateless],
    apply: Apply::Algebra(|encoded, node| equalities::apply("fuse-stateless", encoded, node)),
};

/// Two at a time: what runs of three are equal to follows, and each pair is one node however long the run is.
pub(crate) fn defines_both(encoded: &Encoded, found: &mut Match) -> bool {
    found.define("both", [found.inner(), found.root()].map(|node| algebra::ops(encoded, node)).concat())
}
