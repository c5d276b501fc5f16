//! Moves a `filter` or `filter_map` across `batch`, so that it can run outside the tick. Dropped elements then trigger no tick, so the
//! group must be stutter invariant.
//!
//! ```text
//! before:
//!     tick round at server;
//!     let large = orders.batch(round).filter(|order| order.amount > 100);
//! after:
//!     tick round at server;
//!     let large = orders.filter(|order| order.amount > 100).batch(round);
//! ```

use crate::Sort;
use crate::analyses::Encoded;
use crate::language::condition::Condition;
use crate::language::{Derived, Node};
use crate::rules::{Apply, Rule, Strength};
use suki_ir::Op;

pub(crate) const RULE: Rule = Rule {
    name: "filter-across-batch",
    effect: Some("filters moved before a tick"),
    strength: Strength::Equal,
    statement: "filter_map(f, batch(x)) => batch(filter_map(f, x))",
    condition: "the stream is a sequence or a bag; in a tick without input, the group emits nothing and its state is unchanged",
    reason: "A dropped element can only trigger a tick, and no output reveals whether it did.",
    counter_example: "A tick that counts the remaining elements emits 0 for a dropped element, but nothing if that \
         element never arrives.",
    theorem: "filter_across_batch",
    conditions: &[Condition::StutterInvariant],
    armed_by: &[Sort::InTick, Sort::Trigger],
    apply: Apply::Algebra(apply),
};

fn apply(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    super::tick_entry::move_before_batch(encoded, node, |op| matches!(op, Op::Filter(_) | Op::FilterMap(_)))
}
