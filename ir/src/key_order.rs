//! Order by key: `x.ordered_by(key)` and `x.interleave(y)`.
//!
//! `ordered_by` is written for a `key_by` whose closure is marked `#[ordered]`, followed by `values`. The result has no [`Order`], but
//! elements with equal keys that pass the same operators stay in order, and a crash leaves a prefix of them. Processes and channels never
//! reorder, so the back ends need no code for this guarantee: it only restricts plans.
//!
//! `interleave` gives each input one constant key, and chooses an order for their union.
//!
//! [`Order`]: crate::Order

use crate::{Closure, Op, OperatorId, Program};

/// The attribute that marks the key of an `ordered_by`.
pub const ATTRIBUTE: &str = "ordered";
/// The key that keeps the whole order of a stream.
pub const WHOLE: &str = "|_| ()";

/// Returns the `key_by` with which `ordered_by(key)` begins.
pub fn key_by(key: &Closure) -> Op {
    Op::KeyBy(Closure::from_canonical(format!("#[{ATTRIBUTE}] {key}"), key.span()))
}

/// Returns the key of an `ordered_by`, if `op` is its `key_by`.
pub fn key(op: &Op) -> Option<&Closure> {
    if let Op::KeyBy(key) = op { key.has_attribute(ATTRIBUTE).then_some(key) } else { None }
}

/// Returns whether `op` is the `key_by` of an `ordered_by` whose key is `()`, as that of [`WHOLE`] is.
pub fn keeps_all(op: &Op) -> bool {
    let key = key(op).and_then(Closure::parsed);
    key.is_some_and(|key| matches!(&*key.body, syn::Expr::Tuple(unit) if unit.elems.is_empty()))
}

/// Returns the `key_by` of an `ordered_by`, if `id` is its `values`.
pub fn start(program: &Program, id: OperatorId) -> Option<OperatorId> {
    let operator = Some(program.operator(id)).filter(|operator| operator.op == Op::Values)?;
    // The checks call this for malformed programs too.
    let input = *operator.inputs.first()?;
    key(&program.operators.get(input.index())?.op).map(|_| input)
}
