//! The keys by which streams must already be partitioned, because no channel may carry them.
//!
//! A `join` behind a `persist` thus moves its exchange before the `persist`, and a keyed `fold` behind a `sort` before the `sort`.

use super::graph::Graph;
use super::{Choice, Space, keys};
use crate::Key;
use suki_ir::{Kind, Op};

/// Returns for each node the key that a reader demands of its result.
///
/// # Errors
/// Returns the position of a split node that cannot have its input or its result partitioned as required.
pub(crate) fn of(space: &Space<'_>, choice: &Choice, graph: &Graph) -> Result<Vec<Option<Key>>, usize> {
    let (mut demands, mut has_changed) = (vec![None; graph.positions()], true);
    for (id, key) in choice.keys.iter().filter(|(id, _)| graph[id.index()].place.is_split) {
        demands[id.index()] = Some(key.clone());
    }
    while std::mem::take(&mut has_changed) {
        for (position, node) in graph.nodes().rev().filter(|(_, node)| node.place.is_split) {
            if matches!(node.operator.op, Op::Unique | Op::Delta) && !graph[node.inputs[0].from].can_send {
                demands[position].get_or_insert_with(Key::whole);
            }
            let own: Option<Key> = demands[position].clone();
            if own.is_some()
                && (node.inputs.is_empty() || group_key(graph, position, 0).is_some() && own != Some(keys::first()))
            {
                return Err(position);
            }
            for (input, edge) in node.inputs.iter().enumerate() {
                match input_key(space, graph, (position, input), own.as_ref()) {
                    None if own.is_some() => return Err(position),
                    Some(key) if !graph[edge.from].can_send => {
                        has_changed |= demands[edge.from].is_none();
                        if *demands[edge.from].get_or_insert_with(|| key.clone()) != key {
                            return Err(position);
                        }
                    }
                    _ => {}
                }
            }
        }
    }
    Ok(demands)
}

/// Returns the key that an input of a node needs: the one that the node groups by, or else the one that gives its result the key `own`.
pub(crate) fn input_key(
    space: &Space<'_>,
    graph: &Graph,
    (position, input): (usize, usize),
    own: Option<&Key>,
) -> Option<Key> {
    let node = &graph[position];
    let element = &graph[node.inputs[input].from].stream.element;
    group_key(graph, position, input).or_else(|| keys::pulled_back(space, &node.operator.op, element, own?))
}

/// Returns the key by which a node groups an input, if it does. Its result then has that key as its first component.
pub(crate) fn group_key(graph: &Graph, position: usize, input: usize) -> Option<Key> {
    key_of(&graph[position].operator.op, input).filter(|_| !graph[position].is_partial)
}

/// Returns the key by which an operator groups an input, if it does.
pub(crate) fn key_of(op: &Op, input: usize) -> Option<Key> {
    match op {
        Op::AntiJoin if input == 1 => Some(Key::whole()),
        Op::Join { .. } | Op::AntiJoin | Op::Scan { .. } => Some(keys::first()),
        op => (op.kind() == Kind::Aggregate).then(keys::first),
    }
}
