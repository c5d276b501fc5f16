//! Repeats a `unique` or a lattice `merge` at the senders, so that they send less. The receiver keeps its own operator, which combines
//! the elements of different senders.
//!
//! ```text
//! before:
//!     let received = sightings.send(server).map(|(_, id)| id);
//!     let distinct = received.unique();
//! after:
//!     let received = sightings.unique().send(server).map(|(_, id)| id);
//!     let distinct = received.unique();
//! ```

use crate::analyses::lineage::Value;
use crate::analyses::lineage::remaining::{keep, picks};
use crate::analyses::{Encoded, keys};
use crate::language::condition::Condition;
use crate::language::{Derived, Head, Node, Side};
use crate::limits::COMBINED_DEPTH_MAX;
use crate::rules::{Apply, Rule, Strength, algebra};
use crate::{HopKind, Logical, Sort};
use egg::Id;
use smallvec::smallvec;
use suki_ir::{Closure, LocationId, LocationKind, Op, Order, Span, Ty};

pub(crate) const RULE: Rule = Rule {
    name: "combine-early",
    effect: Some("streams also combined at the sender"),
    strength: Strength::Equal,
    statement: "combine(p(hop(x))) => combine(p(hop(combine(x))))",
    condition: "combine is unique or merge; p only drops the sender's ID, or does nothing (the theorem needs this only \
                for merge); the network operator is send or broadcast, not from clients, and neither end recovers; \
                outside the theorem: the type is transparent, and the receiver is durable if the sender is",
    reason: "A receiver that deduplicates or merges its input gets the same result if the senders have already done so.",
    counter_example: "Merging set sizes: two sets each have size one, but their union has size two.",
    theorem: "combine_early",
    conditions: &[Condition::TransparentTypes, Condition::StateIsFreed],
    armed_by: &[Sort::Keyed, Sort::Whole],
    apply: Apply::Algebra(apply),
};

/// Handles `merge` for processes and clusters, but `unique` only for clusters: `unique-early` covers processes.
fn apply(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    let found = match encoded.logical(node) {
        Some(Logical::Keyed(Op::Unique)) if encoded.graph[node.children[0]].data.stream().arrives => {
            deduplicated(encoded, node.head, node.children[0], COMBINED_DEPTH_MAX)
        }
        Some(Logical::Whole(Op::Merge)) if !join_may_grow(encoded, node) && !may_panic(encoded, node) => {
            merged(encoded, node.head, node.children[0])
        }
        _ => None,
    };
    let derived = found.map(|(left, right)| {
        let outer = Node { head: node.head, children: smallvec![encoded.graph.add(right.outer.clone())] };
        Derived { left: Side::over(node.clone(), left), right: Side::over(outer, right) }
    });
    derived.into_iter().collect()
}

/// Matches stateless operators after a network operator from a cluster. Returns that term, and the one in which each member deduplicates.
fn deduplicated(encoded: &mut Encoded, unique: Head, stream: Id, depth: usize) -> Option<(Side, Side)> {
    let depth = depth.checked_sub(1)?;
    // After any other stage the receiver may keep few elements of many, and the senders would keep them all.
    let is_free = !encoded.conditions.hold(Condition::StateIsFreed);
    let keeps_as_many = |stage: &Op| is_free || depth + 1 == COMBINED_DEPTH_MAX && drops_sender(stage);
    algebra::nodes(encoded, stream).into_iter().find_map(|(node, head)| match &*head {
        Logical::Hop { from, .. } if is_cluster(encoded, *from) => {
            let has_copies = encoded.graph[node.children[0]].data.stream().keys.is_empty();
            if has_copies { combined(encoded, unique, node, &head) } else { None }
        }
        Logical::Stateless(stages) if stages.len() == 1 && keeps_as_many(&stages[0]) => {
            let (left, right) = deduplicated(encoded, unique, node.children[0], depth)?;
            let outer = Node { head: node.head, children: smallvec![encoded.graph.add(right.outer.clone())] };
            Some((Side::over(node, left), Side::over(outer, right)))
        }
        _ => None,
    })
}

/// Matches lattice values that arrive by a network operator. Returns that term, and the one in which each sender merges them first.
fn merged(encoded: &mut Encoded, merge: Head, stream: Id) -> Option<(Side, Side)> {
    algebra::nodes(encoded, stream).into_iter().find_map(|(node, head)| match &*head {
        Logical::Hop { from, .. } if !is_cluster(encoded, *from) => combined(encoded, merge, node, &head),
        Logical::Stateless(stages) => {
            if !matches!(stages.as_slice(), [stage] if drops_sender(stage)) {
                return None;
            }
            let value = Value::argument().field("1");
            let hops = algebra::nodes(encoded, node.children[0]);
            let (left, right) = hops.into_iter().find_map(|(hop, head)| match &*head {
                Logical::Hop { from, .. } if is_cluster(encoded, *from) => combined(encoded, merge, hop, &head),
                _ => None,
            })?;
            // The results of `merge` may feed only monotone closures.
            let drop = Closure::from_canonical(format!("{MONOTONE}{}", keep(&value)?.text()), Span::NONE);
            let head = encoded.intern(Logical::Stateless(vec![Op::Map(drop)]));
            let outer = Node { head, children: smallvec![encoded.graph.add(right.outer.clone())] };
            Some((Side::over(node, left), Side::over(outer, right)))
        }
        _ => None,
    })
}

/// Returns whether a stage maps `(MemberId, T)` to `T`.
fn drops_sender(stage: &Op) -> bool {
    matches!(stage, Op::Map(f) if picks(&without_monotone(f)) == Some(Value::argument().field("1")))
}

const MONOTONE: &str = "#[monotone] ";

/// Returns the closure without its `#[monotone]` attribute.
fn without_monotone(f: &Closure) -> Closure {
    Closure::from_canonical(f.text().trim_start_matches(MONOTONE), Span::NONE)
}

/// Returns the terms `hop(x)` and `hop(combine(x))`, or `None` if the sender may not combine `x` or already does.
fn combined(encoded: &mut Encoded, combine: Head, hop: Node, head: &Logical) -> Option<(Side, Side)> {
    let Logical::Hop { kind: HopKind::Send | HopKind::Broadcast, from, to } = head else { return None };
    let sent = encoded.graph[hop.children[0]].data.stream();
    let from_clients = encoded.program().location(*from).kind == LocationKind::External;
    let recovers = [from, to].iter().any(|end| encoded.view().restarts(**end));
    let is_combined = encoded.graph[hop.children[0]].nodes.iter().any(|node| node.head == combine);
    if from_clients
        || recovers
        || encoded.may_outlast(*from, *to)
        || is_combined
        || sent.order != Order::None
        || !encoded.types().is_transparent(hop.children[0])
    {
        return None;
    }
    let inner = Node { head: combine, children: hop.children.clone() };
    let outer = Node { head: hop.head, children: smallvec![encoded.graph.add(inner.clone())] };
    Some((Side::leaf(hop), Side::over(outer, Side::leaf(inner))))
}

/// Returns whether the join of many lattice values may be larger than one of them. A set would be sent whole each time it grows.
fn join_may_grow(encoded: &Encoded, merge: &Node) -> bool {
    fn grows(encoded: &Encoded, point: &Ty) -> bool {
        match point {
            Ty::Path(name, _) if ["Max", "Min", "Lww"].contains(&name.as_str()) => false,
            Ty::Path(name, sides) if name == "Pair" => sides.iter().any(|side| grows(encoded, side)),
            // A user-defined lattice has a fixed size if it consists of numbers and similar types.
            other => !keys::is_key(encoded.view(), other),
        }
    }
    let class = encoded.graph.lookup(merge.clone());
    class.is_none_or(|class| grows(encoded, &encoded.graph[class].data.stream().element))
}

/// Returns whether merging calls code of the author, which may panic at the sender.
fn may_panic(encoded: &Encoded, merge: &Node) -> bool {
    let point = &encoded.graph[merge.children[0]].data.stream().inferred;
    encoded.conditions.hold(Condition::TotalClosures) && encoded.vocabulary.has_own_merge(point)
}

fn is_cluster(encoded: &Encoded, location: LocationId) -> bool {
    matches!(encoded.program().location(location).kind, LocationKind::Cluster { .. })
}
