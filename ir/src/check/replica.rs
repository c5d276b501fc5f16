//! Members of a cluster that are asked to confirm what only the sender keeps.

use super::graph::Graph;
use super::place::Place;
use crate::{Code, Diagnostic, Kind, Op, OperatorId, is_enumerate};
use std::collections::BTreeSet;

/// Reports broadcasts whose receivers answer and keep nothing, while the sender keeps a state made of the same elements.
pub(super) fn check(graph: &Graph, places: &[Place]) -> Vec<Diagnostic> {
    graph.program.operator_ids().filter_map(|id| keeps_nothing(graph, places, id)).collect()
}

fn keeps_nothing(graph: &Graph, places: &[Place], id: OperatorId) -> Option<Diagnostic> {
    let Op::Broadcast { to, .. } = &graph.op(id).op else { return None };
    let there = forward(graph, graph.consumers(id).iter().copied());
    let only_answers = |id: &OperatorId| matches!(graph.op(*id).op.kind(), Kind::Stateless | Kind::Move | Kind::Hop);
    if there.is_empty() || !there.iter().all(only_answers) {
        return None;
    }
    let answers = there.iter().filter(|id| graph.op(**id).op.kind() == Kind::Hop);
    let counted = forward(graph, answers.flat_map(|id| graph.consumers(*id).iter().copied()));
    if !counted.iter().any(|id| matches!(graph.op(*id).op, Op::Quorum { .. })) {
        return None;
    }
    let sent = graph.input(id, 0)?;
    let store = forward(graph, backward(graph, sent)).into_iter().find(|id| stores(&graph.op(*id).op))?;
    let (members, sender) = (graph.location_name(*to), graph.location_name(places[sent.index()].at?));
    Some(
        Diagnostic::new(
            Code::KeepsNothing,
            graph.span(id),
            format!("the members of `{members}` acknowledge elements of {} without storing them", graph.describe(sent)),
        )
        .label("they only reply")
        .note(graph.span(store), format!("only `{sender}` has this state"))
        .help("store them at the members before they reply, with `.scan(..)` or `.persist_to(\"log\")`"),
    )
}

/// Whether an operator keeps what a replica is for.
fn stores(op: &Op) -> bool {
    matches!(op, Op::Scan { .. } | Op::Fold { .. } | Op::Reduce(_) | Op::Merge | Op::Persist | Op::PersistTo { .. })
        && !is_enumerate(op)
}

/// All that is made of the results of `from` in the same fault domain, hops to others included.
fn forward(graph: &Graph, from: impl IntoIterator<Item = OperatorId>) -> BTreeSet<OperatorId> {
    crate::reach::reached(from, |id| {
        graph.consumers(id).iter().copied().filter(move |_| graph.op(id).op.kind() != Kind::Hop)
    })
}

/// What `id` is made of in the same fault domain, without the hops by which it comes.
fn backward(graph: &Graph, id: OperatorId) -> BTreeSet<OperatorId> {
    let mut found = BTreeSet::new();
    let mut reached = vec![id];
    while let Some(id) = reached.pop() {
        if graph.op(id).op.kind() == Kind::Hop {
            found.extend(graph.consumers(id));
        } else if found.insert(id) {
            reached.extend(graph.inputs(id));
        }
    }
    found
}
