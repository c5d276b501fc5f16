//! Which tick groups are stutter invariant: a tick in which nothing comes yields nothing and leaves the state alone.

use super::remainder::{Remainder, remainders};
use crate::analyses::lineage::Memo;
use petgraph::algo::toposort;
use petgraph::graph::{DiGraph, NodeIndex};
use suki_ir::{Kind, Op, OperatorId, Program, Shape, Stream, TickId};

/// What an operator yields in a tick in which nothing comes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Idle {
    Nothing,
    /// What it yielded in the tick before.
    Same,
    /// What this `defer_tick` yields.
    Kept(OperatorId),
    /// Something else, perhaps.
    Other,
}

/// Whether the group of `tick` is stutter invariant.
pub fn is_stutter_invariant(program: &Program, streams: &[Stream], lineage: &Memo, tick: TickId) -> bool {
    let is_inside = |id: &OperatorId| streams[id.index()].group() == Some(tick);
    let mut graph = DiGraph::<OperatorId, ()>::new();
    for id in program.operator_ids() {
        graph.add_node(id);
    }
    for id in program.operator_ids() {
        let operator = program.operator(id);
        // What goes round is kept for the next tick, and is asked for at the end.
        let inputs = operator.inputs.iter().filter(|_| !matches!(operator.op, Op::DeferTick { .. }));
        for input in inputs.filter(|input| is_inside(input)) {
            graph.add_edge(NodeIndex::new(input.index()), NodeIndex::new(id.index()), ());
        }
    }
    let Ok(order) = toposort(&graph, None) else { return false };
    let leaves = |id: &OperatorId| program.operator(*id).inputs.iter().any(is_inside);
    let remainders = remainders(program, streams, lineage, |id| is_inside(&id));
    let mut found = vec![Idle::Other; program.operators.len()];
    for id in order.into_iter().map(|node| graph[node]).filter(|id| is_inside(id) || leaves(id)) {
        let operator = program.operator(id);
        let inputs: Vec<Idle> = operator.inputs.iter().map(|input| found[input.index()]).collect();
        let shape = |id: OperatorId| streams[id.index()].shape;
        let of_value = operator.inputs.iter().any(|input| shape(*input) == Shape::Singleton);
        // Nothing has come to what was found incomplete.
        let waits = |is: fn(&Remainder) -> OperatorId| {
            remainders.iter().find(|known| is(known) == id && found[known.open.index()] == Idle::Kept(known.defer))
        };
        let remains = waits(|known| known.remaining).filter(|known| found[known.leaving.index()] == Idle::Nothing);
        found[id.index()] = match (&operator.op, idle(&operator.op, shape(id), &inputs)) {
            (Op::DeferTick { .. }, _) => Idle::Kept(id),
            _ if waits(|known| known.complete).is_some() => Idle::Nothing,
            (_, Some(_)) if remains.is_some() => remains.map_or(Idle::Other, |known| Idle::Kept(known.defer)),
            // The elements of a value are there in the first tick, even if nothing comes, and in none before.
            (Op::FlatMap(_), Some(_)) if of_value => Idle::Other,
            (_, Some(idle)) => idle,
            (_, None) => return false,
        };
    }
    // An idle tick must hand on to the next one what it has got from the one before.
    let hands_on = |id: OperatorId| {
        let operator = program.operator(id);
        !matches!(operator.op, Op::DeferTick { .. }) || found[operator.inputs[0].index()] == Idle::Kept(id)
    };
    program.operator_ids().filter(is_inside).all(hands_on)
}

/// What an operator yields, by what its inputs do; none when an idle tick shows outside or later.
fn idle(op: &Op, shape: Shape, inputs: &[Idle]) -> Option<Idle> {
    let all = |what| inputs.iter().all(|input| *input == what);
    let if_nothing = |then| (inputs[0] == Idle::Nothing).then_some(then);
    // What an operator makes of its first input.
    let changed = match inputs.first() {
        Some(Idle::Kept(_)) | None => Idle::Other,
        Some(idle) => *idle,
    };
    // With nothing on one of these sides there is no result.
    let product = |decisive: &[Idle]| match decisive.contains(&Idle::Nothing) {
        true => Idle::Nothing,
        false if all(Idle::Same) => Idle::Same,
        false => Idle::Other,
    };
    match op {
        Op::Batch(_) => Some(Idle::Nothing),
        Op::Snapshot(_) => Some(Idle::Other),
        Op::AllTicks | Op::Scan { .. } => if_nothing(Idle::Nothing),
        op if op.kind() == Kind::Effect => if_nothing(Idle::Nothing),
        Op::Persist => if_nothing(Idle::Same),
        Op::Delta => (inputs[0] == Idle::Same).then_some(Idle::Nothing),
        Op::Union if all(Idle::Nothing) => Some(Idle::Nothing),
        Op::Union if matches!(inputs, [Idle::Kept(_), Idle::Nothing]) => Some(inputs[0]),
        Op::Union if matches!(inputs, [Idle::Nothing, Idle::Kept(_)]) => Some(inputs[1]),
        Op::AntiJoin if matches!(inputs, [Idle::Kept(_), Idle::Nothing]) => Some(inputs[0]),
        Op::Union | Op::UnwrapOr => Some(if all(Idle::Same) { Idle::Same } else { Idle::Other }),
        Op::Join { .. } | Op::CrossProduct | Op::CrossSingleton | Op::FilterIfSome => Some(product(inputs)),
        Op::AntiJoin | Op::FilterIfNone => Some(product(&inputs[..1])),
        // There is a value even when there is no element.
        op if op.kind() == Kind::Aggregate && shape == Shape::Singleton && inputs[0] == Idle::Nothing => {
            Some(Idle::Other)
        }
        Op::Sort | Op::Unique | Op::Enumerate | Op::First | Op::Last => Some(changed),
        op if matches!(op.kind(), Kind::Stateless | Kind::Aggregate) => Some(changed),
        _ => None,
    }
}
