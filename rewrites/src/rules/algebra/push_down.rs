//! Moves a stateless operator across a network operator whose sender is a process. At the sender it may reduce the traffic; in the
//! other direction, the receiver does its work.
//!
//! ```text
//! before:
//!     let received = orders.send(store);
//!     let large = received.filter(|order| order.amount > 100);
//! after:
//!     let sent = orders.filter(|order| order.amount > 100);
//!     let large = sent.send(store);
//! ```

use crate::analyses::{Constraints, Encoded};
use crate::language::condition::Condition;
use crate::language::{Derived, Node};
use crate::limits::HOPS_PER_STREAM_MAX;
use crate::rules::algebra::Match;
use crate::rules::algebra::equalities::{self, Patterns, is_from_process, is_total, may_bypass, patterns};
use crate::rules::{Apply, Rule, Strength, algebra};
use crate::{HopKind, Logical, Sort};
use egg::Id;
use suki_ir::check::Closedness;
use suki_ir::membership::SELF_INCARNATION;
use suki_ir::op::ResultOrder;
use suki_ir::{LocationKind, Op, Order};

pub(crate) const RULE: Rule = Rule {
    name: "push-down",
    effect: Some("stateless work moved to the sender"),
    strength: Strength::Equal,
    statement: "stateless(p, hop(x)) = hop(stateless(p, x))",
    condition: "the sender is a process, the network operator is send or broadcast, every stage emits at most one element \
                per input, and no closure reads its member's ID; outside the theorem: p cannot panic, the types \
                before and after p are transparent, and p discards an order only where forget-before-hop may; p moves to the \
                receiver only if its results contain its input, or it has #[public_input]",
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
    armed_by: &[Sort::Stateless, Sort::Hop],
    apply: Apply::Algebra(apply),
};

static PATTERNS: Patterns = patterns! {
    "(stage (hop ?x))" => "(hop (stage ?x))"
        if is_from_process, may_bypass, may_cross, is_new, keeps_types, is_total, leaves_no_gaps => annotate("stage");
};

/// Derives the equality from either side. From the right, it adds the left side, and checks the conditions there.
fn apply(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    let Some(Logical::Hop { kind, from, .. }) = encoded.logical(node) else {
        return equalities::apply(&PATTERNS, encoded, node);
    };
    if *kind == HopKind::Demux || encoded.program().location(*from).kind != LocationKind::Process {
        return Vec::new();
    }
    let mut derived = Vec::new();
    for stage in algebra::delayable_across(encoded, node) {
        if let Some((_, arrived)) = algebra::send_instead(encoded, node, stage.children[0]) {
            let left = Node { head: stage.head, children: [arrived].into_iter().collect() };
            derived.extend(equalities::apply(&PATTERNS, encoded, &left));
        }
    }
    derived
}

pub(crate) fn may_cross(encoded: &Encoded, found: &mut Match) -> bool {
    crosses(encoded, &algebra::ops(encoded, found.root())[0])
}

/// Returns whether the stage has the same types at the sender, and both survive encoding.
pub(crate) fn keeps_types(encoded: &Encoded, found: &mut Match) -> bool {
    let node = found.root();
    let is_transparent = match annotated(encoded, node) {
        Some(class) => encoded.types().is_transparent(class) && encoded.types().is_transparent(found.input()),
        None => encoded.types().is_closed(node) && algebra::is_transparent(encoded, node),
    };
    is_transparent && !encoded.types().reads_open(node)
}

/// Returns whether a crash of the sender still leaves a prefix. A stream without its order may be partitioned there, which leaves gaps.
pub(crate) fn leaves_no_gaps(encoded: &Encoded, found: &mut Match) -> bool {
    encoded.graph[found.input()].data.stream().order == Order::None
        || algebra::ops(encoded, found.root())[0].properties().order != ResultOrder::None
        || super::forget_before_hop::is_order_unread(encoded, found)
}

/// Returns the stream of a stage whose type an annotation decides.
fn annotated(encoded: &Encoded, stage: &Node) -> Option<Id> {
    encoded
        .graph
        .lookup(stage.clone())
        .filter(|_| encoded.types().closedness(&algebra::ops(encoded, stage)[0]) == Closedness::Annotated)
}

/// Copies an annotated type to the sent stream. A process sends elements unchanged, so the receiver's annotation decides that type too.
pub(crate) fn annotate(encoded: &mut Encoded, found: &Match, sent: Id) {
    algebra::inherit_projected(encoded, found, sent);
    if let Some(class) = annotated(encoded, found.root()) {
        let element = encoded.graph[class].data.stream().element.clone();
        crate::analyses::update(encoded, sent, |facts| facts.element = element);
        encoded.constrain(sent, Constraints { closedness: Closedness::Open, ..Constraints::default() });
    }
}

/// Returns whether the stage's input is neither known to be its own result, nor sent in too many ways already.
///
/// If `f(x) = x` for `x = hop(y)`, then `x` also equals `hop(f(y))`, `hop(f(f(y)))`, and so on without end.
pub(crate) fn is_new(encoded: &Encoded, found: &mut Match) -> bool {
    let (graph, node, input) = (&encoded.graph, found.root(), encoded.graph.find(found.input()));
    let is_same = |other: &Node| other.head == node.head && graph.find(other.children[0]) == input;
    let is_hop = |other: &&Node| matches!(encoded.logical(other), Some(Logical::Hop { .. }));
    !graph[input].nodes.iter().any(is_same) && graph[input].nodes.iter().filter(is_hop).count() <= HOPS_PER_STREAM_MAX
}

/// Returns whether a stage may run on either side of a network operator.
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
    let own_id =
        stage.closures().iter().any(|closure| ["self_id", SELF_INCARNATION].iter().any(|own| closure.mentions(own)));
    one_output && !(own_id && encoded.conditions.hold(Condition::OwnIdStays))
}
