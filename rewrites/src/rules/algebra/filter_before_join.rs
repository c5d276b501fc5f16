//! Moves a `filter` before a `join` if it reads only the key and one side's value. The join then neither stores nor matches the dropped
//! elements.
//!
//! ```text
//! before:
//!     let pairs = bids.join(asks);
//!     let large = pairs.filter(|(_, (bid, _))| *bid > 100);
//! after:
//!     let large_bids = bids.filter(|(_, bid)| *bid > 100);
//!     let large = large_bids.join(asks);
//! ```

use crate::Sort;
use crate::analyses::Encoded;
use crate::analyses::lineage::Value;
use crate::analyses::lineage::remaining::look;
use crate::language::condition::Condition;
use crate::rules::algebra::Match;
use crate::rules::algebra::equalities::{self, Patterns, is_closed, is_total, may_bypass, patterns};
use crate::rules::{Apply, Rule, Strength, algebra};
use suki_ir::Op;

pub(crate) const RULE: Rule = Rule {
    name: "filter-before-join",
    effect: Some("filters moved before a join"),
    strength: Strength::Equal,
    statement: "filter(p, join(x, y)) => join(filter(q, x), y), and the same for y",
    condition: "p reads only the key and one side's value, as q does; outside the theorem: p cannot panic, and the join \
                does not free its pairs",
    reason: "If p drops an element with one partner, it drops it with every partner.",
    counter_example: "filter(|(_, (bid, ask))| bid >= ask): whether a bid passes depends on its partner.",
    theorem: "filter_before_join",
    conditions: &[Condition::ClosedTypes, Condition::StateIsFreed, Condition::TotalClosures],
    armed_by: &[Sort::Stateless],
    apply: Apply::Algebra(|encoded, node| equalities::apply(&PATTERNS, encoded, node)),
};

static PATTERNS: Patterns = patterns! {
    "(filter (join ?x ?y))" => "(join (early ?x) ?y)"
        if is_closed, may_bypass, retains_pairs, is_total, defines_early::<0>;
    "(filter (join ?x ?y))" => "(join ?x (early ?y))"
        if is_closed, may_bypass, retains_pairs, is_total, defines_early::<1>;
};

/// Returns whether the join retains its pairs. If it freed them, the partners of dropped elements would stay forever.
pub(crate) fn retains_pairs(encoded: &Encoded, found: &mut Match) -> bool {
    !encoded.constraints(found.input()).frees_pairs
}

/// Defines the filter for the input `SIDE`, if that is the first one with all fields that the filter reads.
pub(crate) fn defines_early<const SIDE: usize>(encoded: &Encoded, found: &mut Match) -> bool {
    let [Op::Filter(f)] = algebra::ops(encoded, found.root()) else { return false };
    (0..SIDE).all(|side| look(&element(side), f).is_none())
        && found.define("early", look(&element(SIDE), f).map(Op::Filter))
}

/// Returns the element of one input, expressed in the fields of the join's result `(K, (A, B))`.
pub(super) fn element(side: usize) -> Value {
    let value = Value::argument().field("1").field(&side.to_string());
    Value::Tuple(vec![Value::argument().field("0"), value])
}
