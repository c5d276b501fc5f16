//! Distributes a stateless operator over the inputs of a `union`, from where it may cross their network operators. In the other
//! direction, the rule factors a common operator out of the inputs.
//!
//! ```text
//! before:
//!     let all = bids.send(store).union(asks.send(store));
//!     let large = all.filter(|x| x.1 > 100);
//! after:
//!     let large_bids = bids.send(store).filter(|x| x.1 > 100);
//!     let large = large_bids.union(asks.send(store).filter(|x| x.1 > 100));
//! ```

use crate::analyses::Encoded;
use crate::language::condition::Condition;
use crate::language::{Children, Derived, Head, Node, Side};
use crate::limits::UNION_INPUTS_MAX;
use crate::rules::{Apply, Rule, Strength, algebra};
use crate::{Logical, Sort};
use egg::Id;
use smallvec::smallvec;
use suki_ir::Order;

pub(crate) const RULE: Rule = Rule {
    name: "stateless-before-union",
    effect: Some("stateless work moved before a union"),
    strength: Strength::Equal,
    statement: "stateless(p, union(x, y)) = union(stateless(p, x), stateless(p, y))",
    condition: "none; outside the theorem: p, x and y are closed",
    reason: "A stateless operator handles one element at a time, regardless of its origin.",
    counter_example: "No counterexample: the theorem has no condition.",
    theorem: "stateless_before_union",
    conditions: &[Condition::ClosedTypes],
    armed_by: &[Sort::Stateless, Sort::Union],
    apply: Apply::Algebra(apply),
};

fn apply(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    if encoded.logical(node) == Some(&Logical::Union) {
        return algebra::delayable(encoded, node.children[0])
            .iter()
            .filter_map(|it| delay(encoded, node, it.head))
            .collect();
    }
    let Some([stage]) = algebra::stages(encoded, node) else { return Vec::new() };
    let input = node.children[0];
    // Before the union, the operator may make a message unnecessary or smaller, or uncover the union for a barrier.
    let may_gain = || {
        encoded.graph[input].data.stream().arrives && algebra::sends_less(encoded, input, stage)
            || encoded.source_facts.motion.hides_union(encoded.view(), node)
    };
    if !algebra::has(encoded, input, |head| *head == Logical::Union) || !may_gain() || is_read_by_union(encoded, node) {
        return Vec::new();
    }
    let mut derived = Vec::new();
    for (union, head) in algebra::nodes(encoded, node.children[0]) {
        let passes = *head == Logical::Union && union.children.len() <= UNION_INPUTS_MAX;
        if !(passes && encoded.pass(node.head, node.children[0])) {
            continue;
        }
        let each = union.children.iter().map(|child| {
            let inner = Node { head: node.head, children: smallvec![*child] };
            // A barrier routes these operands by key, and so needs their types.
            let class = match encoded.source_facts.motion.hides_union(encoded.view(), node) {
                true => algebra::add_typed(encoded, inner.clone()),
                false => encoded.graph.add(inner.clone()),
            };
            (class, Some(Side::leaf(inner)))
        });
        let mut each: Vec<_> = each.collect();
        each.sort_by_key(|(class, _)| *class);
        let (children, inner) = each.into_iter().unzip();
        let right = Side { outer: Node { head: union.head, children }, inner };
        derived.push(Derived { left: Side::over(node.clone(), Side::leaf(union.clone())), right });
    }
    derived
}

/// Derives the equality from right to left, if the operator `stage` yields each input of `union`.
fn delay(encoded: &mut Encoded, union: &Node, stage: Head) -> Option<Derived> {
    let is_operand = |input: Id| {
        encoded.graph[input].data.stream().order == Order::None
            && !algebra::has(encoded, input, |head| *head == Logical::Union)
    };
    let of = |child: &Id| {
        algebra::delayable(encoded, *child).into_iter().find(|it| it.head == stage && is_operand(it.children[0]))
    };
    let stages: Vec<Node> = union.children.iter().map(of).collect::<Option<_>>()?;
    let mut children: Children = stages.iter().map(|it| encoded.graph.find(it.children[0])).collect();
    // One closure may fit several types, but a union has only one.
    let element = |input: &Id| &encoded.graph[*input].data.stream().inferred;
    let has_one_type = children.iter().all(|it| element(it) == element(&children[0]))
        && encoded.types().can_name(element(&children[0]));
    let is_free = !is_read_by_union(encoded, union)
        && !encoded.written_facts.frozen.contains(encoded.view(), encoded.graph.lookup(union.clone())?);
    (has_one_type && is_free && children.len() <= UNION_INPUTS_MAX).then_some(())?;
    children.sort();
    let early = Node { head: union.head, children };
    let left = Node { head: stage, children: smallvec![algebra::add_typed(encoded, early.clone())] };
    let right = Side { outer: union.clone(), inner: stages.into_iter().map(|it| Some(Side::leaf(it))).collect() };
    Some(Derived { left: Side::over(left, Side::leaf(early)), right })
}

/// Returns whether a union reads the stream. Nested unions are flattened into one, which would be no instance of this rule.
fn is_read_by_union(encoded: &Encoded, node: &Node) -> bool {
    let graph = &encoded.graph;
    let is_union = |reader: Id| encoded.logical(graph.id_to_node(reader)) == Some(&Logical::Union);
    graph.lookup(node.clone()).is_some_and(|class| graph[class].parents().any(is_union))
}
