//! Order is forgotten as early as it can be.

use crate::Sort;
use crate::analyses::Encoded;
use crate::rules::algebra::{Match, equalities};
use crate::rules::{Apply, Rule, Strength};

pub(crate) const RULE: Rule = Rule {
    name: "forget-early",
    strength: Strength::Equal,
    statement: "forget(stateless(p, x)) => stateless(p, forget(x))",
    condition: "none",
    reason: "A stateless operator maps each element independently, so it treats a bag and a sequence alike.",
    counter_example: "No counterexample: the theorem has no condition.",
    theorem: "forget_early",
    conditions: &[],
    armed_by: &[Sort::Forget],
    apply: Apply::Algebra(|encoded, node| equalities::apply("forget-early", encoded, node)),
};

/// No operator of a plan changes, but a plan could compute the stream both with and without its order.
pub(crate) fn may_be_computed_twice(encoded: &Encoded, found: &mut Match) -> bool {
    !encoded.constraints(found.input()).is_single
}
