//! Wrong variants of the rules at the boundary of ticks.

use smallvec::smallvec;
use suki_ir::Op;
use suki_rewrites::analyses::Encoded;
use suki_rewrites::language::{Demand, Derived, Head, Implementation, Node, Offer, Side};
use suki_rewrites::{Distribution, Key, Logical};

/// Two results of one element are counted in its tick; one copy of an element of a tick is enough.
pub const COUNTS: &str = r#"
    process a; external clients; tick t at a;
    let x = clients.input::<u64>("in").send(a);
    let twice = x.batch(t).flat_map(|(client, n)| vec![(client, n), (client, n)]);
    let counted = twice.cross_singleton(twice.count()).map(|((client, _), n)| (client, *n));
    clients.output("out", counted.unique().all_ticks());
"#;

/// In each tick it is said how many large numbers there are: 0 is said as well.
pub const SAYS: &str = r#"
    process a; external clients; tick t at a;
    let x = clients.input::<u64>("in").send(a);
    let large = x.batch(t).filter(|(_, n)| *n > 5);
    clients.output("out", large.count().map(|n| (ClientId::new(0), n)).all_ticks());
"#;

/// What meets in a tick, or is kept for it, has the same key.
pub const PAIRS: &str = r#"
    process a; external clients; tick t at a;
    let x = clients.input::<(u64, u64)>("in").send(a);
    let puts = x.batch(t).map(|(client, (k, v))| (k, (client, v)));
    let pairs = puts.join(puts.persist()).map(|(k, ((client, v), (_, w)))| (client, (k, v + w)));
    clients.output("out", pairs.all_ticks());
"#;

/// `node` of the one stage `op`, which is now applied outside.
fn outside(encoded: &mut Encoded, op: Op, to: egg::Id) -> Node {
    Node { head: encoded.intern(Logical::Stateless(vec![op])), children: [to].into_iter().collect() }
}

fn nodes(encoded: &Encoded, class: egg::Id) -> Vec<(Node, Logical)> {
    let nodes = encoded.graph[class].nodes.iter();
    nodes.filter_map(|node| Some((node.clone(), encoded.logical(node)?.clone()))).collect()
}

/// What yields two results for one element is applied before the tick.
pub fn flat_map_before(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    before(encoded, node, |op| matches!(op, Op::FlatMap(_)))
}

/// A filter is applied before a tick that speaks also when nothing is left.
pub fn filter_before(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    before(encoded, node, |op| matches!(op, Op::Filter(_)))
}

fn before(encoded: &mut Encoded, node: &Node, is: fn(&Op) -> bool) -> Vec<Derived> {
    let Some(logical) = encoded.logical(node).cloned() else { return Vec::new() };
    let stage = encoded.program().operators.iter().find(|operator| is(&operator.op));
    let op = stage.expect("the program has one").op.clone();
    let is_outside = |logical: &Logical| matches!(logical, Logical::Stateless(stages) if stages[..] == [op.clone()]);
    let mut derived = Vec::new();
    let mut enter = |encoded: &mut Encoded, entry: &Node, inner: Option<Node>| {
        let stage = outside(encoded, op.clone(), entry.children[0]);
        let stream = encoded.graph.add(stage.clone());
        let outer = Node { head: entry.head, children: [stream].into_iter().collect() };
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

/// What sees where a tick ends is applied after it.
pub fn unique_after(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    if !matches!(encoded.logical(node), Some(Logical::Project { .. })) {
        return Vec::new();
    }
    let mut derived = Vec::new();
    for (inside, _) in nodes(encoded, node.children[0]).into_iter().filter(|(_, x)| *x == Logical::InTick(Op::Unique)) {
        let inner = Node { head: node.head, children: [inside.children[0], node.children[1]].into_iter().collect() };
        let left = encoded.graph.add(inner.clone());
        let outer = outside(encoded, Op::Unique, left);
        derived.push(Derived {
            left: Side::over(node.clone(), Side::leaf(inside)),
            right: Side::over(outer, Side::leaf(inner)),
        });
    }
    derived
}

/// What enters a part of a tick group is spread by who has sent it.
pub fn by_client(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    if !demand.place.role.is_split() {
        return Vec::new();
    }
    let by_client = Distribution::Hash(Key::Path(vec!["0".to_string()]));
    let need = |stream| encoded.need(demand.place.role, by_client.clone(), stream);
    let entries = encoded.graph[demand.stream].nodes.iter().filter_map(|node| match node.head {
        Head::Logical(id) if matches!(encoded.logical(node), Some(Logical::Trigger { .. })) => {
            Some(Offer { means: Implementation::Execute(id), needs: smallvec![need(node.children[0])] })
        }
        _ => None,
    });
    entries.collect()
}

/// Runs any tick group at each partition, on whichever elements that has.
pub fn at_every_partition(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let nodes = encoded.graph[demand.stream].nodes.iter().filter(|_| demand.place.distribution == Distribution::Any);
    let offers = nodes.filter_map(|node| {
        let needs = match encoded.logical(node)? {
            Logical::Project { .. } => &node.children[1..],
            Logical::Region { .. } | Logical::Trigger { .. } => &node.children[..],
            _ => return None,
        };
        let Head::Logical(id) = node.head else { return None };
        Some(Offer {
            means: Implementation::Execute(id),
            needs: needs.iter().map(|stream| demand.beside(*stream)).collect(),
        })
    });
    offers.collect()
}
