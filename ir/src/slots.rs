//! The `scan` that `x.in_order(slot)` ends in: it reads `(slot, element)`, and releases elements by slot, without gaps.

use crate::{Op, Quoted, Span};

/// The next slot, and the elements of later ones.
const INIT: &str = "|| (0u64, std::collections::BTreeMap::new())";
const STEP: &str = "#[idempotent] |(next, waiting), (slot, element), out| { \
    if slot > *next { waiting.entry(slot).or_insert(element); } \
    else if slot == *next { out.push(element); *next += 1; \
    while let Some(later) = waiting.remove(&*next) { out.push(later); *next += 1; } } }";

/// The `scan`, with its closures at `span`.
pub fn in_order(span: Span) -> Op {
    Op::Scan { init: Quoted::from_canonical(INIT, span), step: Quoted::from_canonical(STEP, span) }
}

/// Returns whether `op` is this `scan`.
pub fn is_in_order(op: &Op) -> bool {
    matches!(op, Op::Scan { init, step } if init.text() == INIT && step.with_cost_ns(None).text() == STEP)
}
