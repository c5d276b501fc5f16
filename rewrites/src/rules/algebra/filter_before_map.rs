//! Moves a `filter` before an expensive `map` if it reads only fields that the map copies.
//!
//! ```text
//! before:
//!     let scored = orders.map(#[cost_ns(5000)] |order| (order.key, score(&order)));
//!     let even = scored.filter(|(key, _)| key % 2 == 0);
//! after:
//!     let even_orders = orders.filter(|order| order.key % 2 == 0);
//!     let even = even_orders.map(#[cost_ns(5000)] |order| (order.key, score(&order)));
//! ```

use crate::Sort;
use crate::analyses::Encoded;
use crate::analyses::lineage::Value;
use crate::analyses::lineage::remaining::look_before;
use crate::analyses::live_fields::{fields, parts_type};
use crate::limits::{COPIED_DEPTH_MAX, MAPS_PASSED_MAX};
use crate::rules::algebra::Match;
use crate::rules::algebra::equalities::{self, Patterns, is_closed, may_bypass, patterns};
use crate::rules::{Apply, Rule, Strength, algebra};
use egg::Id;
use suki_ir::check::{is_determined, stage_type};
use suki_ir::{Op, Ty};

pub(crate) const RULE: Rule = Rule {
    name: "filter-before-map",
    effect: Some("filters moved before a map"),
    strength: Strength::Equal,
    statement: "filter(p, map(f, x)) => map(f, filter(p . f, x))",
    condition: "none; outside the theorem: p reads only fields that f copies, and f cannot panic unless the source applies it \
                to all of x",
    reason: "The filter sees the same values before the map as after it.",
    counter_example: "In reverse, map(|(a, b)| (a, b / a)) would see the elements that filter(|(a, _)| *a > 0) drops.",
    theorem: "filter_before_map",
    conditions: &[],
    armed_by: &[Sort::Stateless],
    apply: Apply::Algebra(|encoded, node| equalities::apply(&PATTERNS, encoded, node)),
};

static PATTERNS: Patterns = patterns! {
    "(filter (map ?x))" => "(map (early ?x))"
        if is_closed, may_bypass, saves_work, defines_early, adds_no_panic;
};

pub(crate) fn saves_work(encoded: &Encoded, found: &mut Match) -> bool {
    is_expensive(encoded, found.input(), MAPS_PASSED_MAX)
}

pub(crate) fn defines_early(encoded: &Encoded, found: &mut Match) -> bool {
    let [filter, map] = [found.root(), found.inner()].map(|node| algebra::ops(encoded, node));
    found.define("early", earlier(encoded, &filter[0], map, found.inner().children[0]))
}

/// Returns whether the map may see all elements. An equality holds in both directions, so a plan may apply the map before the filter.
pub(crate) fn adds_no_panic(encoded: &Encoded, found: &mut Match) -> bool {
    algebra::is_written(encoded, found.input())
        || encoded.types().are_total(algebra::ops(encoded, found.inner()), found.inner().children[0])
}

/// Returns whether one of the last `depth` maps before a stream has a declared or measured cost. Other maps are not worth passing.
fn is_expensive(encoded: &Encoded, stream: Id, depth: usize) -> bool {
    depth > 0
        && encoded.graph[stream].nodes.iter().any(|node| match algebra::stages(encoded, node) {
            Some([map @ Op::Map(_)]) => map.states_cost() || is_expensive(encoded, node.children[0], depth - 1),
            _ => false,
        })
}

/// Returns the filter of `input` that selects the same elements as `filter` does after `stages`, which must be one map.
fn earlier(encoded: &Encoded, filter: &Op, stages: &[Op], input: Id) -> Option<Op> {
    let [map @ Op::Map(_)] = stages else { return None };
    let (element, subset) = (&*encoded.graph[input].data.stream().inferred, encoded.graph.analysis.lineage.subset());
    let result = encoded.graph.analysis.lineage.output(map, element);
    let result = copies(encoded, element, (&*result, &stage_type(&encoded.vocabulary, map, element)), COPIED_DEPTH_MAX);
    let mut bare = filter.clone();
    bare.forget_cost();
    let early = look_before(&result, bare.closures()[0]).filter(|_| subset.can_bind("x") && subset.clones_exactly())?;
    Some(Op::Filter(early.with_cost_ns(filter.closures()[0].cost_ns())))
}

/// Reduces a value to its fields that are copies of a field of the element, with the same type.
fn copies(encoded: &Encoded, element: &Ty, (value, ty): (&suki_subset::Value, &Ty), depth: usize) -> Value {
    if let copy @ Value::Field(_) = Value::from(value) {
        return if is_determined(ty) && parts_type(&encoded.vocabulary, element, &copy) == *ty {
            copy
        } else {
            Value::Unknown
        };
    }
    let fields = fields(&encoded.vocabulary, ty).filter(|_| depth > 0).into_iter().flatten();
    let fields =
        fields.map(|(name, ty)| (name.clone(), copies(encoded, element, (&value.field(&name), &ty), depth - 1)));
    Value::Made { name: String::new(), fields: fields.collect() }
}
