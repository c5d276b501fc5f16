//! A filter that reads only copied fields runs before an expensive map.

use crate::encode::Encoded;
use crate::encode::live_fields::{fields, parts_type};
use crate::language::Node;
use crate::limits::{COPIED_DEPTH_MAX, MAPS_PASSED_MAX};
use crate::lineage::Value;
use crate::lineage::remaining::look_before;
use crate::rule::{Apply, Derived, Rule, Side, Strength};
use crate::{Key, Logical, Sort, algebra};
use egg::Id;
use smallvec::smallvec;
use suki_ir::check::{is_determined, stage_type};
use suki_ir::{Closure, Op, Span, Ty};
use suki_subset::Passed;

pub(crate) const RULE: Rule = Rule {
    name: "filter-before-map",
    strength: Strength::Equal,
    statement: "filter(p, map(f, x)) = map(f, filter(p . f, x))",
    condition: "none; outside the theorem: p reads only fields that f copies, and f cannot panic unless the source applies it \
                to all of x",
    reason: "The filter sees the same values before the map as after it.",
    counter_example: "In reverse, map(|(a, b)| (a, b / a)) would see the elements that filter(|(a, _)| *a > 0) drops.",
    theorem: "filter_before_map",
    conditions: &[],
    armed_by: &[Sort::Stateless],
    apply: Apply::Algebra(apply),
};

fn apply(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    let Some([filter @ Op::Filter(_)]) = algebra::stages(encoded, node) else { return Vec::new() };
    if !is_expensive(encoded, node.children[0], MAPS_PASSED_MAX) {
        return Vec::new();
    }
    let (filter, mut derived) = (filter.clone(), Vec::new());
    for (map, head) in algebra::nodes(encoded, node.children[0]) {
        let Logical::Stateless(stages) = &*head else { continue };
        let Some(early) = earlier(encoded, &filter, stages, map.children[0]) else { continue };
        if algebra::is_written(encoded, node.children[0]) || encoded.are_total(stages, map.children[0]) {
            let inner = Node { head: encoded.intern(Logical::Stateless(vec![early])), children: map.children.clone() };
            let outer = Node { head: map.head, children: smallvec![encoded.graph.add(inner.clone())] };
            derived.push(Derived {
                left: Side::over(node.clone(), Side::leaf(map)),
                right: Side::over(outer, Side::leaf(inner)),
            });
        }
    }
    derived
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
    let [map @ Op::Map(f)] = stages else { return None };
    let (element, subset) = (&*encoded.graph[input].data.stream().inferred, encoded.graph.analysis.lineage.subset());
    let result = subset.over(element).result(f.text(), Passed::ByValue, &suki_subset::Value::Element);
    let result = copies(encoded, element, (&result, &stage_type(&encoded.vocabulary, map, element)), COPIED_DEPTH_MAX);
    let mut bare = filter.clone();
    bare.forget_cost();
    let cost = filter.closures()[0].text().strip_suffix(bare.closures()[0].text())?;
    let early = look_before(&result, bare.closures()[0]).filter(|_| subset.can_bind("x") && subset.clones_exactly())?;
    Some(Op::Filter(Closure::from_canonical(format!("{cost}{early}"), Span::NONE)))
}

/// Reduces a value to its fields that are copies of a field of the element, with the same type.
fn copies(encoded: &Encoded, element: &Ty, (value, ty): (&suki_subset::Value, &Ty), depth: usize) -> Value {
    if let Some(Key::Path(path)) = crate::epochs::keys::fields(value) {
        let copy = Value::Field(path);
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
