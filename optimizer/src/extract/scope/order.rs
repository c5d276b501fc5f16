//! The order in which the streams of a scope are decided.
//!
//! The work of the dynamic program is exponential in the number of streams that are demanded and not yet decided. The order is
//! chosen greedily to keep that number small.

use super::{Node, Scope};
use crate::disjoint_sets::DisjointSets;
use crate::problem::{Id, Implementation, Order, SiteId};
use std::collections::BTreeSet;

/// The number of ready nodes that are compared at each step.
const LOOKAHEAD: usize = 64;

impl Scope<'_> {
    /// Returns the inputs of each stream, and the strongly connected components of that graph.
    fn components(&self) -> (Vec<Vec<u32>>, Order) {
        let mut inputs = vec![Vec::new(); self.streams as usize];
        for site in &self.sites {
            let needs = site.alternatives.iter().flat_map(|alternative| &alternative.needs);
            inputs[site.stream as usize].extend(needs.map(|need| self.sites[need.site as usize].stream));
        }
        for inputs in &mut inputs {
            inputs.sort_unstable();
            inputs.dedup();
        }
        let order = Order::near((0..inputs.len()).map(SiteId::new), inputs.len(), |stream, way| {
            (way == 0).then(|| inputs[stream.index()].iter().map(|input| SiteId::new(*input as usize)))
        });
        (inputs, order)
    }

    /// Returns the streams that define a feedback variable on a cycle within the scope.
    pub(super) fn cyclic_definitions(&self) -> BTreeSet<u32> {
        let (problem, (_, components)) = (self.metric.problem, self.components());
        let component = |stream: u32| components.group[SiteId::new(stream as usize)];
        let mut definitions = BTreeSet::new();
        for site in &self.sites {
            let refers = site.alternatives.iter();
            let refers =
                refers.filter(|it| it.fill.is_some_and(|fill| problem.means(fill.way) == Implementation::Refer));
            let read = refers.flat_map(|it| &it.needs).map(|need| self.sites[need.site as usize].stream);
            definitions.extend(read.filter(|stream| component(*stream) == component(site.stream)));
        }
        definitions
    }

    /// Groups the sites into nodes, and sorts these.
    pub(super) fn order(&mut self, roots: &[u32]) {
        let (of_streams, components) = self.components();
        let component = |stream: u32| components.group[SiteId::new(stream as usize)] as usize;
        let count = components.ends.len();
        let mut inputs = vec![BTreeSet::new(); count];
        for (stream, read) in (0..).zip(&of_streams) {
            let own = component(stream);
            inputs[own].extend(read.iter().map(|input| component(*input)).filter(|input| *input != own));
        }
        // A demand multiplies the states by about the number of classes that it may be for.
        let mut classes = vec![0u32; count];
        for (site, local) in (0..).zip(&self.sites) {
            classes[component(local.stream)] += u32::from(local.class == site && !local.alternatives.is_empty());
        }
        let weights: Vec<i64> = classes.iter().map(|classes| 1 + i64::from((*classes).min(4))).collect();
        let mut order = narrow_order(&inputs, &weights);
        if !self.metric.problem.scope_helpers.is_empty() {
            // A loop keeps several streams open, so unconnected parts of a job must not multiply each other's states.
            let mut parts = DisjointSets::new(count);
            (0..count).for_each(|node| inputs[node].iter().for_each(|input| parts.union(node, *input)));
            order.sort_by_cached_key(|node| parts.find(*node));
        }
        let mut positions = vec![0; count];
        for (position, node) in (0..).zip(order) {
            positions[node] = position;
        }
        self.nodes = vec![Node::default(); count];
        for (site, local) in (0..).zip(&mut self.sites) {
            local.node = positions[component(local.stream)];
            self.nodes[local.node as usize].sites.push(site);
        }
        roots.iter().for_each(|root| self.nodes[self.sites[*root as usize].node as usize].roots.push(*root));
    }
}

/// Sorts the nodes of an acyclic graph so that readers come first, and little weight is demanded at any time.
fn narrow_order(inputs: &[BTreeSet<usize>], weights: &[i64]) -> Vec<usize> {
    let mut readers = vec![0; inputs.len()];
    inputs.iter().flatten().for_each(|input| readers[*input] += 1);
    // Nodes are numbered in program order. One without readers counts as following its last input.
    let positions: Vec<usize> = (0..inputs.len())
        .map(|node| inputs[node].last().copied().filter(|_| readers[node] == 0).unwrap_or(node))
        .collect();
    let mut ready: BTreeSet<(usize, usize)> =
        (0..inputs.len()).filter(|node| readers[*node] == 0).map(|node| (positions[node], node)).collect();
    let (mut is_demanded, mut order) = (vec![false; inputs.len()], Vec::new());
    loop {
        let growth = |(_, node): &(usize, usize)| {
            let added = inputs[*node].iter().filter(|input| !is_demanded[**input]).map(|input| weights[*input]);
            // A node that continues the part of the graph in progress comes before one that starts another.
            let is_apart = !is_demanded[*node] && inputs[*node].iter().all(|input| !is_demanded[*input]);
            (added.sum::<i64>() - if is_demanded[*node] { weights[*node] } else { 0 }, is_apart)
        };
        let Some(next) = ready.iter().rev().take(LOOKAHEAD).copied().min_by_key(growth) else { return order };
        ready.remove(&next);
        order.push(next.1);
        for input in &inputs[next.1] {
            is_demanded[*input] = true;
            readers[*input] -= 1;
            if readers[*input] == 0 {
                ready.insert((positions[*input], *input));
            }
        }
    }
}
