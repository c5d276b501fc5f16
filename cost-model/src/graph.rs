//! Strongly connected components and orderings of a dependency graph.

use petgraph::Directed;
use petgraph::algo::kosaraju_scc;
use petgraph::graph::Graph;
use std::collections::BTreeMap;

/// Returns the strongly connected components of the graph in which node `i` depends on `dependencies[i]`.
///
/// Each component follows those that it depends on, and lists its nodes in ascending order.
pub(crate) fn components(dependencies: &[Vec<usize>]) -> Vec<Vec<usize>> {
    let edges =
        || dependencies.iter().enumerate().flat_map(|(node, needs)| needs.iter().map(move |need| (node, *need)));
    let mut graph = Graph::<(), (), Directed, usize>::with_capacity(dependencies.len(), edges().count());
    dependencies.iter().for_each(|_| _ = graph.add_node(()));
    graph.extend_with_edges(edges());
    // petgraph implements Tarjan's algorithm recursively, so a long chain of operators could overflow the stack.
    let mut found: Vec<Vec<usize>> =
        kosaraju_scc(&graph).into_iter().map(|nodes| nodes.into_iter().map(|node| node.index()).collect()).collect();
    found.iter_mut().for_each(|component| component.sort_unstable());
    found
}

/// Orders `nodes` so that each follows its dependencies, except for those that close a cycle.
///
/// This is the reverse postorder of a depth-first search that prefers earlier nodes.
pub(crate) fn forward_order(nodes: &[usize], dependencies: &[Vec<usize>]) -> Vec<usize> {
    let mut unvisited: BTreeMap<usize, Vec<usize>> = nodes.iter().map(|node| (*node, Vec::new())).collect();
    for node in nodes.iter().rev() {
        for need in &dependencies[*node] {
            unvisited.entry(*need).and_modify(|dependents| dependents.push(*node));
        }
    }
    let mut order = Vec::new();
    for root in nodes {
        let mut path: Vec<_> = unvisited.remove_entry(root).into_iter().collect();
        while let Some((node, dependents)) = path.last_mut() {
            if let Some(next) = dependents.pop() {
                path.extend(unvisited.remove_entry(&next));
            } else {
                order.push(*node);
                path.pop();
            }
        }
    }
    order.reverse();
    order
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dependencies_come_first() {
        let check = |dependencies: &[&[usize]], expect: &[&[usize]]| {
            let dependencies: Vec<Vec<usize>> = dependencies.iter().map(|list| list.to_vec()).collect();
            assert_eq!(components(&dependencies), expect);
        };
        check(&[], &[]);
        check(&[&[1], &[2], &[]], &[&[2], &[1], &[0]]);
        check(&[&[], &[0, 3], &[1], &[2], &[3]], &[&[0], &[1, 2, 3], &[4]]);
        check(&[&[0]], &[&[0]]);
        check(&[&[1, 2], &[0], &[3], &[2]], &[&[2, 3], &[0, 1]]);
    }
}
