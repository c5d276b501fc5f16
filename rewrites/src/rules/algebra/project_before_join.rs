//! Moves a projection before a `join`, so that the join does not store fields that are dropped afterwards.
//!
//! ```text
//! before:
//!     let by_key = orders.map(|order| (order.key, order));
//!     let priced = by_key.join(prices).map(|(key, (order, price))| (key, (order.amount, price)));
//! after:
//!     let by_key = orders.map(|order| (order.key, order));
//!     let priced = by_key.map(|(key, order)| (key, order.amount)).join(prices);
//! ```

use super::filter_before_join::element;
use super::project_early::project;
use crate::analyses::lineage::Value;
use crate::analyses::lineage::remaining::within;
use crate::analyses::{Constraints, Encoded};
use crate::language::{Derived, Node, Side};
use crate::rules::{Apply, Rule, Strength, algebra};
use crate::{Logical, Sort};
use suki_ir::Op;

pub(crate) const RULE: Rule = Rule {
    name: "project-before-join",
    effect: Some("unused fields dropped before a join"),
    strength: Strength::Equal,
    statement: "map(f, join(x, y)) => join(map(g, x), map(h, y))",
    condition: "f preserves the key, and keeps the same fields of each side's value as g and h",
    reason: "Only the keys determine which elements are joined.",
    counter_example: "An element that loses its key matches different partners, or none.",
    theorem: "project_before_join",
    conditions: &[],
    armed_by: &[Sort::Stateless],
    apply: Apply::Algebra(apply),
};

fn apply(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    let Some([Op::Map(f)]) = algebra::stages(encoded, node) else { return Vec::new() };
    if !algebra::has(encoded, node.children[0], |head| matches!(head, Logical::Keyed(Op::Join { .. }))) {
        return Vec::new();
    }
    let Some(sides) = encoded.graph.analysis.lineage.picks(f).and_then(|picked| sides(&picked)) else {
        return Vec::new();
    };
    let mut derived = Vec::new();
    for (join, head) in algebra::nodes(encoded, node.children[0]) {
        let Logical::Keyed(Op::Join { .. }) = *head else { continue };
        let (mut outer, mut inner) = (join.clone(), Vec::new());
        for (side, kept) in sides.iter().enumerate() {
            let projected = kept.as_ref().and_then(|kept| project(encoded, join.children[side], kept));
            if let Some((_, class)) = &projected {
                outer.children[side] = *class;
            }
            inner.push(projected.map(|(node, _)| Side::leaf(node)));
        }
        if encoded.constraints(node.children[0]).frees_pairs {
            let projected = encoded.graph.add(outer.clone());
            encoded.constrain(projected, Constraints { frees_pairs: true, ..Constraints::default() });
        }
        derived.push(Derived { left: Side::over(node.clone(), Side::leaf(join)), right: Side { outer, inner } });
    }
    derived
}

/// Returns the projection of each input's `(K, V)`, which is `None` for an input that is kept whole.
///
/// Returns `None` if `picked` changes the key or the shape `(K, (A, B))`, or projects neither input.
fn sides(picked: &Value) -> Option<[Option<Value>; 2]> {
    let Value::Tuple(pair) = picked else { return None };
    let [key, Value::Tuple(values)] = pair.as_slice() else { return None };
    let [left, right] = values.as_slice() else { return None };
    let of = |side: usize, value: &Value| {
        let kept = within(&element(side), &Value::Tuple(vec![key.clone(), value.clone()]))?;
        let whole = Value::Tuple(["0", "1"].map(|name| Value::argument().field(name)).to_vec());
        Some((kept != whole).then_some(kept))
    };
    let sides = [of(0, left)?, of(1, right)?];
    (*key == Value::argument().field("0") && sides.iter().any(Option::is_some)).then_some(sides)
}
