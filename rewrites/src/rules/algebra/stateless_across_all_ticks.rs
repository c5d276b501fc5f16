//! Moves a stateless operator from the end of a tick to after `all_ticks`, where it may run in another process.
//!
//! ```text
//! before:
//!     tick round at server;
//!     let ids = orders.batch(round).unique().map(|order| order.id).all_ticks();
//! after:
//!     tick round at server;
//!     let ids = orders.batch(round).unique().all_ticks().map(|order| order.id);
//! ```

use crate::analyses::{Encoded, ticks};
use crate::rules::algebra::Match;
use crate::rules::algebra::equalities::{self, Patterns, may_bypass, patterns};
use crate::rules::{Apply, Rule, Strength};
use crate::{Logical, Sort};

pub(crate) const RULE: Rule = Rule {
    name: "stateless-across-all-ticks",
    effect: Some("stateless work moved after a tick"),
    strength: Strength::Equal,
    statement: "all_ticks(stateless(p, x)) => stateless(p, all_ticks(x))",
    condition: "none",
    reason: "The output is the concatenation of the ticks, and a stateless operator cannot observe their boundaries.",
    counter_example: "Counting in each of two ticks gives 1 and 1; counting outside gives 2.",
    theorem: "stateless_across_all_ticks",
    conditions: &[],
    armed_by: &[Sort::Project],
    apply: Apply::Algebra(|encoded, node| equalities::apply(&PATTERNS, encoded, node)),
};

static PATTERNS: Patterns = patterns! {
    "(all_ticks (in_tick ?x))" => "(outside (all_ticks ?x))"
        if may_bypass, defines_outside;
};

/// Defines the operator outside the tick, if it is the next one that may leave.
pub(crate) fn defines_outside(encoded: &Encoded, found: &mut Match) -> bool {
    let (Some(Logical::Project { output }), Some(Logical::InTick(op))) =
        (encoded.logical(found.root()), encoded.logical(found.inner()))
    else {
        return false;
    };
    let next = ticks::left(encoded, *output, found.input()).first();
    next.is_some_and(|next| encoded.program().operator(*next).op == *op) && found.define("outside", [op.clone()])
}
