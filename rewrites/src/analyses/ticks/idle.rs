//! Stutter invariance: a tick group has this property if an *idle* tick, one without input, emits nothing and changes no state.
//!
//! The analysis evaluates the group's operators in topological order over the abstract values of [`Idle`].

use super::remainder::{Remainder, remainders};
use crate::analyses::lineage::Memo;
use petgraph::algo::toposort;
use petgraph::graph::{DiGraph, NodeIndex};
use suki_ir::{Kind, Op, OperatorId, Program, Shape, Stream, TickId};

/// The result of an operator in an idle tick.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Idle {
    Nothing,
    /// Its own result of the previous tick.
    Same,
    /// The result of this `defer_tick`.
    Kept(OperatorId),
    /// An unknown result.
    Other,
}

/// Returns an operator through which an idle tick may be observable, or `None` if the group of `tick` is stutter invariant.
pub fn observer_of_idle_ticks(
    program: &Program,
    streams: &[Stream],
    lineage: &Memo,
    tick: TickId,
) -> Option<OperatorId> {
    let is_inside = |id: &OperatorId| streams[id.index()].group() == Some(tick);
    let mut graph = DiGraph::<OperatorId, ()>::new();
    for id in program.operator_ids() {
        graph.add_node(id);
    }
    for id in program.operator_ids() {
        let operator = program.operator(id);
        // The input of a `defer_tick` is used only in the next tick, so it is checked at the end.
        let inputs = operator.inputs.iter().filter(|_| !matches!(operator.op, Op::DeferTick { .. }));
        for input in inputs.filter(|input| is_inside(input)) {
            graph.add_edge(NodeIndex::new(input.index()), NodeIndex::new(id.index()), ());
        }
    }
    let order = match toposort(&graph, None) {
        Ok(order) => order,
        Err(cycle) => return Some(graph[cycle.node_id()]),
    };
    let leaves = |id: &OperatorId| program.operator(*id).inputs.iter().any(is_inside);
    let remainders = remainders(program, streams, lineage, |id| is_inside(&id));
    let mut found = vec![Idle::Other; program.operators.len()];
    for id in order.into_iter().map(|node| graph[node]).filter(|id| is_inside(id) || leaves(id)) {
        let operator = program.operator(id);
        let inputs: Vec<Idle> = operator.inputs.iter().map(|input| found[input.index()]).collect();
        let shape = |id: OperatorId| streams[id.index()].shape;
        let of_value = operator.inputs.iter().any(|input| shape(*input) == Shape::Singleton);
        // The groups that were incomplete in the previous tick have received no new elements.
        let waits = |is: fn(&Remainder) -> OperatorId| {
            remainders.iter().find(|known| is(known) == id && found[known.open.index()] == Idle::Kept(known.defer))
        };
        let remains = waits(|known| known.remaining).filter(|known| found[known.leaving.index()] == Idle::Nothing);
        found[id.index()] = match (&operator.op, idle(&operator.op, shape(id), &inputs)) {
            (Op::DeferTick { .. }, _) => Idle::Kept(id),
            _ if waits(|known| known.complete).is_some() => Idle::Nothing,
            (_, Some(_)) if remains.is_some() => remains.map_or(Idle::Other, |known| Idle::Kept(known.defer)),
            // A singleton has a value even in an idle first tick, so its elements may be new.
            (Op::FlatMap(_), Some(_)) if of_value => Idle::Other,
            (_, Some(idle)) => idle,
            (_, None) => return Some(id),
        };
    }
    // An idle tick must pass the deferred elements on unchanged.
    let preserves_deferred = |id: OperatorId| {
        let operator = program.operator(id);
        !matches!(operator.op, Op::DeferTick { .. }) || found[operator.inputs[0].index()] == Idle::Kept(id)
    };
    program.operator_ids().filter(is_inside).find(|id| !preserves_deferred(*id))
}

/// Returns the result of an operator in an idle tick, given those of its inputs.
///
/// Returns `None` if the idle tick may be observable outside the group or in a later tick.
fn idle(op: &Op, shape: Shape, inputs: &[Idle]) -> Option<Idle> {
    let all = |what| inputs.iter().all(|input| *input == what);
    let if_nothing = |then| (inputs[0] == Idle::Nothing).then_some(then);
    // The result of an operator that transforms its first input.
    let changed = match inputs.first() {
        Some(Idle::Kept(_)) | None => Idle::Other,
        Some(idle) => *idle,
    };
    // If one of the `decisive` inputs is empty, so is the result.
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
