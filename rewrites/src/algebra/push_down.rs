//! Stateless operators cross a hop, so that less is sent.

use crate::condition::Condition;
use crate::encode::{Constraints, Encoded};
use crate::language::Node;
use crate::limits::HOPS_PER_STREAM_MAX;
use crate::rule::{Apply, Derived, Rule, Side, Strength};
use crate::{HopKind, Logical, Sort, algebra};
use smallvec::smallvec;
use suki_ir::check::Closedness;
use suki_ir::membership::SELF_INCARNATION;
use suki_ir::op::ResultOrder;
use suki_ir::{LocationKind, Op, Order};

pub(crate) const RULE: Rule = Rule {
    name: "push-down",
    strength: Strength::Equal,
    statement: "stateless(p, hop(x)) = hop(stateless(p, x))",
    condition: "the sender is a process, the network operator is send or broadcast, every stage emits at most one element \
                per input, and no closure reads its member's ID; outside the theorem: p cannot panic, the types \
                before and after p are transparent, and p discards an order only where forget-before-hop may",
    reason: "A process sends its elements unchanged, and entering a fault domain commutes with operators that emit at \
             most one element per input: either way, a prefix arrives before a crash.",
    counter_example: "flat_map(x -> [x, x]) moved to the sender: the receiver crashes between the two copies and outputs \
                      only one, which the source never does.",
    theorem: "push_down",
    conditions: &[
        Condition::OneOutputPerInput,
        Condition::OwnIdStays,
        Condition::TransparentTypes,
        Condition::TotalClosures,
    ],
    armed_by: &[Sort::Stateless],
    apply: Apply::Algebra(apply),
};

fn apply(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    // A run crosses one by one, the first first.
    let Some(Logical::Stateless(stages)) = encoded.logical(node) else { return Vec::new() };
    let [stage] = stages.as_slice() else { return Vec::new() };
    // A process sends elements as they are, so an annotation decides the type from behind the hop, too.
    let closedness = encoded.closedness(stage);
    if !algebra::has(encoded, node.children[0], |head| matches!(head, Logical::Hop { .. })) || !crosses(encoded, stage)
    {
        return Vec::new();
    }
    if repeats(encoded, node) {
        return Vec::new();
    }
    let class = encoded.graph.lookup(node.clone());
    let annotated = class.filter(|_| closedness == Closedness::Annotated);
    let is_transparent = match annotated {
        Some(class) => encoded.is_transparent(class) && encoded.is_transparent(node.children[0]),
        None => closedness == Closedness::Closed && algebra::is_transparent(encoded, node),
    };
    if !is_transparent || encoded.reads_open(node) || !encoded.are_total(stages, node.children[0]) {
        return Vec::new();
    }
    // Without its order the stream may be spread over the sender's partitions, and then a crash leaves gaps.
    let is_ordered = encoded.graph[node.children[0]].data.stream().order != Order::None;
    let discards_order = is_ordered && stage.properties().order == ResultOrder::None;
    let unread = encoded.sent_in_unread_order(node.children[0]);
    let pared = class.is_some_and(|class| algebra::is_pared(encoded, class));
    let mut derived = Vec::new();
    for (hop, head) in algebra::nodes(encoded, node.children[0]) {
        let Logical::Hop { kind: HopKind::Send | HopKind::Broadcast, from, .. } = *head else { continue };
        if !matches!(encoded.program().location(from).kind, LocationKind::Process) {
            continue;
        }
        if discards_order && unread != Some(encoded.graph.find(hop.children[0])) {
            continue;
        }
        let inner = Node { head: node.head, children: hop.children.clone() };
        let sent = algebra::add(encoded, inner.clone(), pared);
        if let Some(class) = annotated {
            let element = encoded.graph[class].data.stream().element.clone();
            algebra::update(encoded, sent, |facts| facts.element = element);
            encoded.constrain(sent, Constraints { closedness: Closedness::Open, ..Constraints::default() });
        }
        let outer = Node { head: hop.head, children: smallvec![sent] };
        derived.push(Derived {
            left: Side::over(node.clone(), Side::leaf(hop)),
            right: Side::over(outer, Side::leaf(inner)),
        });
    }
    derived
}

/// Returns whether the node's input is known to be its own result, or is sent in too many ways already.
///
/// If `f(x) = x` behind a hop, then `x` is also the hop of `f(y)`, of `f(f(y))`, and so on without end.
fn repeats(encoded: &Encoded, node: &Node) -> bool {
    let (graph, input) = (&encoded.graph, encoded.graph.find(node.children[0]));
    let is_same = |other: &Node| other.head == node.head && graph.find(other.children[0]) == input;
    let is_hop = |other: &&Node| matches!(encoded.logical(other), Some(Logical::Hop { .. }));
    graph[input].nodes.iter().any(is_same) || graph[input].nodes.iter().filter(is_hop).count() > HOPS_PER_STREAM_MAX
}

/// Whether a stage may be executed on either side of a hop.
pub(super) fn crosses(encoded: &Encoded, stage: &Op) -> bool {
    let one_output = match stage {
        Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) => true,
        Op::Values | Op::Keys | Op::Entries | Op::Unordered => true,
        Op::FlatMap(f) => {
            !encoded.conditions.hold(Condition::OneOutputPerInput)
                || encoded.graph.analysis.lineage.subset().returns_option(f.text())
        }
        _ => false,
    };
    let own_id = stage
        .closures()
        .iter()
        .any(|closure| ["self_id", SELF_INCARNATION].iter().any(|own| closure.text().contains(own)));
    one_output && !(own_id && encoded.conditions.hold(Condition::OwnIdStays))
}
