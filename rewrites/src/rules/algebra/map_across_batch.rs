//! Moves a `map` across `batch`, so that it can run outside the tick, and thus in another process.
//!
//! ```text
//! before:
//!     tick round at server;
//!     let amounts = orders.batch(round).map(|order| order.amount);
//! after:
//!     tick round at server;
//!     let amounts = orders.map(|order| order.amount).batch(round);
//! ```

use crate::Sort;
use crate::analyses::Encoded;
use crate::language::{Derived, Node};
use crate::rules::{Apply, Rule, Strength};
use suki_ir::Op;

pub(crate) const RULE: Rule = Rule {
    name: "map-across-batch",
    effect: Some("maps moved before a tick"),
    strength: Strength::Equal,
    statement: "map(f, batch(x)) => batch(map(f, x))",
    condition: "the stream is a sequence or a bag",
    reason: "Each element has one result, in the same tick as the element, so the group ticks as before.",
    counter_example: "With flat_map outside, two results of one element may arrive in two ticks, each of which counts one.",
    theorem: "map_across_batch",
    conditions: &[],
    armed_by: &[Sort::InTick, Sort::Trigger],
    apply: Apply::Algebra(apply),
};

fn apply(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    super::tick_entry::move_before_batch(encoded, node, |op| matches!(op, Op::Map(_)))
}
