//! Breadth-first search from node 0, with one timestamp for each level. Node `n` belongs to worker `n % peers`.

use crate::files::{self, Input, Rows};
use foldhash::{HashMap, HashSet};
use std::collections::BTreeMap;
use std::mem::take;
use timely::dataflow::channels::pact::{Exchange, Pipeline};
use timely::dataflow::operators::{Capability, Concat, ConnectLoop, Feedback, Operator, ToStream};
use timely::worker::Worker;

/// Writes the distance of each node that is reachable over the edges in `edges.csv`.
pub fn search(worker: &mut Worker) {
    let (mut input, start) = (Input::new(), (worker.index() == 0).then_some(0));
    worker.dataflow(|scope| {
        let (next_round, further) = scope.feedback(1);
        let found = first_visits(start.to_stream(scope).concat(further));
        with_successors(found.clone(), input.to_stream(scope), |_, _| (), |to, ()| to).connect_loop(next_round);
        files::write(found, 0);
    });
    files::read(worker, input, "edges.csv", |line| edge(line).expect("a line is not a pair of numbers"));
}

/// Parses a line of `edges.csv`.
pub fn edge(line: &str) -> Option<(u32, u32)> {
    let (from, to) = line.split_once(',')?;
    Some((from.parse().ok()?, to.parse().ok()?))
}

/// Emits each node once, with the first level at which it occurs.
fn first_visits(nodes: Rows<'_, u32>) -> Rows<'_, (u32, u32)> {
    nodes.unary_frontier(Exchange::new(|node: &u32| u64::from(*node)), "FirstVisits", |_, _| {
        let mut seen = HashSet::default();
        let mut waiting: BTreeMap<u32, (Capability<u32>, Vec<Vec<u32>>)> = BTreeMap::new();
        move |(input, frontier), output| {
            input.for_each(|time, nodes| {
                let Some(capability) = time.retain_least(output.output_index()) else { return };
                waiting.entry(*capability.time()).or_insert((capability, Vec::new())).1.push(take(nodes));
            });
            // A level can proceed as soon as all earlier ones are complete.
            while let Some(first) = waiting.first_entry().filter(|first| !frontier.less_than(first.key())) {
                let (level, (capability, batches)) = first.remove_entry();
                let mut session = output.session(&capability);
                batches
                    .into_iter()
                    .flatten()
                    .filter(|node| seen.insert(*node))
                    .for_each(|node| session.give((node, level)));
            }
        }
    })
}

/// Emits an element for each successor of the nodes in `found`, once all edges have arrived. `share` gets a node's value and degree.
pub fn with_successors<'scope, V: Copy + 'static, S: Copy, T: Clone + 'static>(
    found: Rows<'scope, (u32, V)>,
    edges: Rows<'scope, (u32, u32)>,
    share: impl Fn(V, u64) -> S + 'static,
    element: impl Fn(u32, S) -> T + Copy + 'static,
) -> Rows<'scope, T> {
    let by_source = Exchange::new(|(from, _): &(u32, u32)| u64::from(*from));
    found.binary_frontier(edges, Pipeline, by_source, "Neighbors", |_, _| {
        let (mut successors, mut waiting) = (HashMap::<u32, Vec<u32>>::default(), Vec::new());
        move |(found, _), (edges, edges_frontier), output| {
            edges.for_each(|_, edges| {
                edges.drain(..).for_each(|(from, to)| successors.entry(from).or_default().push(to))
            });
            found.for_each(|time, nodes| {
                waiting.extend(time.retain_least(output.output_index()).map(|capability| (capability, take(nodes))));
            });
            if !edges_frontier.is_empty() {
                return;
            }
            for (capability, nodes) in waiting.drain(..) {
                let lists = nodes.iter().filter_map(|(node, value)| {
                    let list = successors.get(node)?;
                    let share = share(*value, list.len() as u64);
                    Some(list.iter().map(move |to| element(*to, share)))
                });
                output.session(&capability).give_iterator(lists.flatten());
            }
        }
    })
}
