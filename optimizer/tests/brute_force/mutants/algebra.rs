//! Wrong variants of the algebraic rules.

use suki_ir::{Closure, LocationKind, Op, Span};
use suki_rewrites::Logical;
use suki_rewrites::analyses::Encoded;
use suki_rewrites::language::{Derived, Head, Node, Side};

/// The stages of a node of one stage, and the nodes that its child is.
fn below(encoded: &Encoded, node: &Node) -> Option<(Op, Vec<(Node, Logical)>)> {
    let Some(Logical::Stateless(stages)) = encoded.logical(node) else { return None };
    let [stage] = stages.as_slice() else { return None };
    Some((stage.clone(), nodes(encoded, node.children[0])))
}

/// Lists the logical nodes of a class, each with its operator.
fn nodes(encoded: &Encoded, class: egg::Id) -> Vec<(Node, Logical)> {
    let nodes = encoded.graph[class].nodes.iter();
    nodes.filter_map(|node| Some((node.clone(), encoded.logical(node)?.clone()))).collect()
}

pub(super) fn swapped(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    let Some((outer, below)) = below(encoded, node) else { return Vec::new() };
    let mut found = Vec::new();
    for (inner, logical) in below {
        let Logical::Stateless(stages) = logical else { continue };
        let [stage] = stages.as_slice() else { continue };
        let first = encoded.intern(Logical::Stateless(vec![outer.clone()]));
        let second = encoded.intern(Logical::Stateless(vec![stage.clone()]));
        let first = encoded.graph.add(Node { head: first, children: inner.children.clone() });
        let right = Side::leaf(unary(second, first));
        found.push(Derived { left: Side::over(node.clone(), Side::leaf(inner)), right });
    }
    found
}

/// `node` of `below` as `below` of `node`.
fn exchanged(encoded: &mut Encoded, node: &Node, below: Node) -> Derived {
    let inner = Node { head: node.head, children: below.children.clone() };
    let first = encoded.graph.add(inner.clone());
    let outer = unary(below.head, first);
    Derived { left: Side::over(node.clone(), Side::leaf(below)), right: Side::over(outer, Side::leaf(inner)) }
}

pub(super) fn crossing(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    let Some((Op::FlatMap(_), below)) = below(encoded, node) else { return Vec::new() };
    let hops = below.into_iter().filter(|(_, logical)| matches!(logical, Logical::Hop { .. }));
    hops.map(|(hop, _)| exchanged(encoded, node, hop)).collect()
}

fn stage(encoded: &mut Encoded, op: fn(Closure) -> Op, closure: &str) -> Head {
    encoded.intern(Logical::Stateless(vec![op(Closure::from_canonical(closure, Span::NONE))]))
}

fn unary(head: Head, child: egg::Id) -> Node {
    Node { head, children: [child].into_iter().collect() }
}

fn over(encoded: &mut Encoded, head: Head, child: egg::Id) -> (Node, egg::Id) {
    let node = unary(head, child);
    (node.clone(), encoded.graph.add(node))
}

pub(super) fn doubled(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    let Some((Op::FlatMap(_), below)) = below(encoded, node) else { return Vec::new() };
    let hops = below.into_iter().filter(|(_, logical)| matches!(logical, Logical::Hop { .. }));
    let (twice, value) = (stage(encoded, Op::FlatMap, "|x| vec![x, x]"), stage(encoded, Op::Map, "|x| x.1"));
    let mut found = Vec::new();
    for (hop, _) in hops {
        let (inner, sent) = over(encoded, twice, hop.children[0]);
        let (arrives, class) = over(encoded, hop.head, sent);
        let outer = unary(value, class);
        let right = Side::over(outer, Side::over(arrives, Side::leaf(inner)));
        found.push(Derived { left: Side::over(node.clone(), Side::leaf(hop)), right });
    }
    found
}

pub(super) fn misread(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    const SWAP: &str = "|(client, (k, v))| (client, (v, k))";
    match below(encoded, node) {
        Some((Op::Map(f), _)) if f.text() != SWAP => {}
        _ => return Vec::new(),
    }
    let swap = stage(encoded, Op::Map, SWAP);
    if encoded.graph[node.children[0]].nodes.iter().any(|node| node.head == swap) {
        return Vec::new();
    }
    let (inner, parts) = over(encoded, swap, node.children[0]);
    let outer = unary(node.head, parts);
    vec![Derived { left: Side::leaf(node.clone()), right: Side::over(outer, Side::leaf(inner)) }]
}

/// A join with another right side.
pub(super) fn joined<const FILTERED: u8>(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    if !matches!(encoded.logical(node), Some(Logical::Keyed(Op::Join { .. }))) {
        return Vec::new();
    }
    let other = match FILTERED {
        0 => stage(encoded, Op::Map, "|(k, v)| (k, v + 1)"),
        _ => stage(encoded, Op::Filter, "|(k, _)| *k > 3"),
    };
    if encoded.graph[node.children[1]].nodes.iter().any(|node| node.head == other) {
        return Vec::new();
    }
    let (inner, class) = over(encoded, other, node.children[1]);
    let mut outer = node.clone();
    outer.children[1] = class;
    let right = Side { outer, inner: vec![None, Some(Side::leaf(inner))] };
    vec![Derived { left: Side::leaf(node.clone()), right }]
}

pub(super) fn uniqued(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    if encoded.logical(node) != Some(&Logical::Keyed(Op::Unique)) {
        return Vec::new();
    }
    let mut found = Vec::new();
    for union in encoded.graph[node.children[0]].nodes.clone() {
        if encoded.logical(&union) != Some(&Logical::Union) {
            continue;
        }
        let mut each: Vec<_> = union.children.iter().map(|child| over(encoded, node.head, *child)).collect();
        each.sort_by_key(|(_, class)| *class);
        let outer = Node { head: union.head, children: each.iter().map(|(_, class)| *class).collect() };
        let inner = each.into_iter().map(|(node, _)| Some(Side::leaf(node))).collect();
        found.push(Derived { left: Side::over(node.clone(), Side::leaf(union)), right: Side { outer, inner } });
    }
    found
}

/// Members combine what they make of their elements instead of these.
pub(super) fn changed_first(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    if encoded.logical(node) != Some(&Logical::Keyed(Op::Unique)) {
        return Vec::new();
    }
    let half = stage(encoded, Op::Map, "|(client, n)| (client, n / 2)");
    let mut found = Vec::new();
    for run in encoded.graph[node.children[0]].nodes.clone() {
        if !matches!(encoded.logical(&run), Some(Logical::Stateless(_))) {
            continue;
        }
        for hop in encoded.graph[run.children[0]].nodes.clone() {
            let is_combined = || encoded.graph[hop.children[0]].nodes.iter().any(|sent| sent.head == node.head);
            let Some(Logical::Hop { from, .. }) = encoded.logical(&hop) else { continue };
            let from_members = matches!(encoded.program().location(*from).kind, LocationKind::Cluster { .. });
            if !from_members || is_combined() {
                continue;
            }
            let (halves, sent) = over(encoded, half, hop.children[0]);
            let (once, sent) = over(encoded, node.head, sent);
            let (arrives, class) = over(encoded, hop.head, sent);
            let (made, class) = over(encoded, run.head, class);
            let outer = unary(node.head, class);
            let sent = Side::over(once, Side::leaf(halves));
            let left = Side::over(node.clone(), Side::over(run.clone(), Side::leaf(hop)));
            found.push(Derived { left, right: Side::over(outer, Side::over(made, Side::over(arrives, sent))) });
        }
    }
    found
}

/// Nobody looks for copies, wherever they come from.
pub(super) fn doubting(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    if encoded.logical(node) != Some(&Logical::Keyed(Op::Unique)) {
        return Vec::new();
    }
    let same = stage(encoded, Op::Map, "|x| x");
    let (right, _) = over(encoded, same, node.children[0]);
    vec![Derived { left: Side::leaf(node.clone()), right: Side::leaf(right) }]
}

/// Moves a `Forget` before each operator below it that satisfies `is`.
fn forgotten_before(encoded: &mut Encoded, node: &Node, is: fn(&Logical) -> bool) -> Vec<Derived> {
    if encoded.logical(node) != Some(&Logical::Forget) {
        return Vec::new();
    }
    let below = nodes(encoded, node.children[0]).into_iter().filter(|(_, logical)| is(logical));
    below.map(|(below, _)| exchanged(encoded, node, below)).collect()
}

/// Discards the order of the input of a `scan`.
pub(super) fn unordered(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    forgotten_before(encoded, node, |logical| matches!(logical, Logical::Scan { .. }))
}

/// Every sequence is sent as a bag, wherever its order comes from.
pub(super) fn gapped(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    forgotten_before(encoded, node, |logical| matches!(logical, Logical::Hop { .. }))
}

/// A filter moves before a map with its closure unchanged.
pub(super) fn unadapted(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    let Some((Op::Filter(_), below)) = below(encoded, node) else { return Vec::new() };
    let maps = below.into_iter().filter(|(_, logical)| matches!(logical, Logical::Stateless(_)));
    maps.map(|(map, _)| exchanged(encoded, node, map)).collect()
}

/// `join(join(x, x), z)` becomes `join(join(z, x), x)`, whose values stay where they are.
pub(super) fn ungrouped(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    let is_inner = |inner: &&Node| inner.head == node.head && inner.children.get(1) == inner.children.first();
    let inner = node.children.first().and_then(|first| encoded.graph[*first].nodes.iter().find(is_inner));
    let Some(inner) = inner.cloned() else { return Vec::new() };
    let join = |inputs: [egg::Id; 2]| Node { head: node.head, children: inputs.into_iter().collect() };
    let early = join([node.children[1], inner.children[0]]);
    let late = join([encoded.graph.add(early.clone()), inner.children[0]]);
    let (same, triples) = (stage(encoded, Op::Map, "|x| x"), encoded.graph.add(late.clone()));
    let right = Side::over(over(encoded, same, triples).0, Side::over(late, Side::leaf(early)));
    vec![Derived { left: Side::over(node.clone(), Side::leaf(inner)), right }]
}

/// Moves a `flat_map`, which can yield several results for one element, before its tick.
pub(super) fn flat_map_before(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    before(encoded, node, |op| matches!(op, Op::FlatMap(_)))
}

/// Moves a filter before a tick that has an output even if no element passes.
pub(super) fn filter_before(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    before(encoded, node, |op| matches!(op, Op::Filter(_)))
}

fn before(encoded: &mut Encoded, node: &Node, is: fn(&Op) -> bool) -> Vec<Derived> {
    let Some(logical) = encoded.logical(node).cloned() else { return Vec::new() };
    let stage = encoded.program().operators.iter().find(|operator| is(&operator.op));
    let op = stage.expect("the program has one").op.clone();
    let is_outside = |logical: &Logical| matches!(logical, Logical::Stateless(stages) if stages[..] == [op.clone()]);
    let mut derived = Vec::new();
    let mut enter = |encoded: &mut Encoded, entry: &Node, inner: Option<Node>| {
        let head = encoded.intern(Logical::Stateless(vec![op.clone()]));
        let (stage, stream) = over(encoded, head, entry.children[0]);
        let outer = unary(entry.head, stream);
        let left = inner.map_or_else(|| Side::leaf(node.clone()), |inner| Side::over(node.clone(), Side::leaf(inner)));
        derived.push(Derived { left, right: Side::over(outer, Side::leaf(stage)) });
    };
    match logical {
        Logical::Trigger { .. } if !nodes(encoded, node.children[0]).iter().any(|(_, x)| is_outside(x)) => {
            enter(encoded, node, None);
        }
        Logical::InTick(inside) if inside == op => {
            for (argument, head) in nodes(encoded, node.children[0]) {
                if matches!(head, Logical::Argument { .. }) {
                    enter(encoded, &argument, Some(argument.clone()));
                }
            }
        }
        _ => {}
    }
    derived
}

/// Moves a `unique`, which observes where a tick ends, behind that tick.
pub(super) fn unique_after(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    if !matches!(encoded.logical(node), Some(Logical::Project { .. })) {
        return Vec::new();
    }
    let mut derived = Vec::new();
    for (inside, _) in nodes(encoded, node.children[0]).into_iter().filter(|(_, x)| *x == Logical::InTick(Op::Unique)) {
        let inner = Node { head: node.head, children: [inside.children[0], node.children[1]].into_iter().collect() };
        let left = encoded.graph.add(inner.clone());
        let outer = unary(encoded.intern(Logical::Stateless(vec![Op::Unique])), left);
        derived.push(Derived {
            left: Side::over(node.clone(), Side::leaf(inside)),
            right: Side::over(outer, Side::leaf(inner)),
        });
    }
    derived
}
