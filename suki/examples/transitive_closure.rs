//! Reachability while the graph grows: a client adds an edge and asks which nodes are connected.

use suki::prelude::*;
const CHAIN: u64 = 8;

/// Adds the edge and asks for a path from `from` to the edge's end.
#[suki::data]
struct Link { id: u64, tail: u64, head: u64, from: u64 }

#[suki::process]
pub struct Graph;
#[suki::external]
pub struct Clients;

/// Reachability while the graph grows: a client adds an edge and asks which nodes are connected.
///
/// The closure is recursive and monotone: a path and an edge that continues it make a longer path. A
/// reachable node stays reachable, so a reply needs no coordination: it is sent as soon as the path exists.
/// The program retains all paths, because computing them is its purpose.
#[suki::flow]
pub fn transitive_closure(graph: Graph, clients: Clients) {
    #[unique(id)]
    let links = clients.input::<Link>("links").send(graph);
    let edges = links.map(|(_, link)| (link.tail, link.head)).unique();

    let (longer, define_longer) = later::<Stream<(u64, u64), Graph>>();
    // Each round of the recursion is a message from the process to itself.
    #[rate(4.5)]                                         // a chain of 8 edges has 36 paths
    let paths = edges.union(longer.send(graph)).unique();
    #[rate(3.5)]
    let longer = define_longer.is(paths.map(|(start, end)| (end, start)).join(edges).map(|(_, (start, end))| (start, end)));

    let asked = links.map(|(client, link)| ((link.from, link.head), (client, link.id)));
    #[rate(1.0)]
    let answers = asked.join(paths.map(|path| (path, ()))).map(|(_, (answer, ()))| answer);
    clients.output("answers", answers);

    // Chains of CHAIN edges. Each request adds an edge, and asks for the path from the start of its chain.
    clients.drive("links", |i, rng| {
        let node = i / CHAIN * (CHAIN + 1) + i % CHAIN;
        Link { id: i, tail: node, head: node + 1, from: node - i % CHAIN }
    });
    clients.answer("links", "answers", |link: &Link, id: &u64| link.id == *id);
    clients.observe("answers", View::Bag);
}
