//! The structure of a program that the encoder needs: tick boundaries, feedback variables and the dependence graph.

use crate::analyses::facts::Context;
use petgraph::graph::{DiGraph, NodeIndex};
use rustc_hash::FxHashSet;
use std::rc::Rc;
use suki_ir::op::{Ticks, Timing};
use suki_ir::{Kind, Op, OperatorId, Program, Stream, Ty};

/// The boundary operators of one tick, each list in ascending order.
#[derive(Clone, Debug, Default)]
pub(super) struct TickOperators {
    pub batches: Vec<OperatorId>,
    pub outputs: Vec<OperatorId>,
    pub deferred: Vec<OperatorId>,
}

/// The role of an operator at the boundary of a tick group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Crossing {
    /// It brings a stream into the tick.
    Enters,
    /// It yields a result of an earlier tick.
    Kept,
    /// It takes a stream out of the tick.
    Leaves,
}

/// Returns the role of the operator at the boundary of a tick group, if it has one.
pub(crate) fn crossing(program: &Program, streams: &[Stream], id: OperatorId) -> Option<Crossing> {
    let operator = program.operator(id);
    let properties = operator.op.properties();
    match properties.ticks {
        Ticks::Enter => Some(Crossing::Enters),
        // A value of the tick's own atomic region is computed by the earlier ticks.
        Ticks::Read => match streams[operator.inputs[0].index()].atomic {
            Some(tick) if operator.op.tick() == Some(tick) => Some(Crossing::Kept),
            _ => Some(Crossing::Enters),
        },
        Ticks::Leave | Ticks::EndAtomic => Some(Crossing::Leaves),
        Ticks::Inside => (properties.timing == Timing::Later).then_some(Crossing::Kept),
        Ticks::Any | Ticks::Both | Ticks::Outside | Ticks::LeaveAtomic => None,
    }
}

/// Returns the boundary operators of each tick.
pub(super) fn ticks(program: &Program, streams: &[Stream]) -> Vec<TickOperators> {
    let mut ticks = vec![TickOperators::default(); program.ticks.len()];
    for id in program.operator_ids() {
        let Some(crossing) = crossing(program, streams, id) else { continue };
        let tick = match crossing {
            Crossing::Enters | Crossing::Kept => streams[id.index()].clock,
            Crossing::Leaves => streams[program.operator(id).inputs[0].index()].group(),
        };
        let Some(tick) = tick.map(|tick| &mut ticks[tick.index()]) else { continue };
        match crossing {
            Crossing::Enters => tick.batches.push(id),
            Crossing::Kept => tick.deferred.push(id),
            Crossing::Leaves => tick.outputs.push(id),
        }
    }
    ticks
}

/// Returns for each operator whether it is encoded as a variable.
///
/// A network operator is a variable if it may lose elements, because the delivered elements are a nondeterministic choice, or if it lies on
/// a cycle. Cycles of operators are cut first. Then the remaining cycles through ticks are cut, because each result of a tick depends on all
/// of its inputs.
pub fn variables(program: &Program, streams: &[Stream]) -> Vec<bool> {
    let count = program.operators.len();
    let mut cut: Vec<bool> = program.operator_ids().map(|id| program.may_lose(streams, id)).collect();
    for through_ticks in [false, true] {
        let graph = dependences(program, streams, &cut, through_ticks);
        for component in petgraph::algo::kosaraju_scc(&graph) {
            if component.len() > 1 || graph.contains_edge(component[0], component[0]) {
                // The nodes from `count` on represent ticks.
                for index in component.into_iter().map(|node| node.index()).filter(|index| *index < count) {
                    cut[index] |= program.operators[index].op.kind() == Kind::Hop;
                }
            }
        }
    }
    cut
}

/// Builds the dependence graph of a program, without the edges into the operators that are `cut`.
///
/// The nodes are the operators, followed by the ticks. With `through_ticks`, each tick depends on all of its inputs, each of its outputs
/// depends on the tick, and an operator that carries values to the next tick has no incoming edge.
pub(crate) fn dependences(program: &Program, streams: &[Stream], cut: &[bool], through_ticks: bool) -> DiGraph<(), ()> {
    let count = program.operators.len();
    let mut graph = DiGraph::new();
    let nodes: Vec<NodeIndex> = (0..count + program.ticks.len()).map(|_| graph.add_node(())).collect();
    for id in program.operator_ids() {
        let crossing = crossing(program, streams, id);
        let waits = crossing == Some(Crossing::Kept);
        let enters = waits || crossing == Some(Crossing::Enters);
        for input in &program.operator(id).inputs {
            if !(cut[id.index()] || through_ticks && waits) {
                graph.add_edge(nodes[input.index()], nodes[id.index()], ());
            }
            let entered = streams[id.index()].group().filter(|_| through_ticks && enters);
            if let Some(tick) = entered {
                graph.add_edge(nodes[input.index()], nodes[count + tick.index()], ());
            }
            let leaves = through_ticks && crossing == Some(Crossing::Leaves);
            if let Some(tick) = streams[input.index()].group().filter(|_| leaves) {
                graph.add_edge(nodes[count + tick.index()], nodes[id.index()], ());
            }
        }
    }
    graph
}

/// Returns the operator as the source program has it: helpers are replaced by their fault domain, and routing keys are removed.
pub(in crate::analyses) fn root_op(program: &Program, op: &Op) -> Op {
    match op {
        Op::Send { to, .. } => Op::Send { to: program.root_of(*to), key: None },
        Op::Broadcast { to, .. } => Op::Broadcast { to: program.root_of(*to), key: None },
        Op::Demux { to, .. } => Op::Demux { to: program.root_of(*to), key: None },
        Op::RecoverPart { element, log, at, .. } => {
            Op::Recover { element: element.clone(), log: log.clone(), at: program.root_of(*at) }
        }
        other => other.clone(),
    }
}

/// Interns a type, so that all streams share one copy.
pub(in crate::analyses) fn shared(types: &mut FxHashSet<Rc<Ty>>, ty: Ty) -> Rc<Ty> {
    types.get(&ty).cloned().unwrap_or_else(|| {
        let ty = Rc::new(ty);
        types.insert(ty.clone());
        ty
    })
}

/// Returns whether the stream comes, through only stateless operators, from a scan whose state may be partitioned or shared.
pub(in crate::analyses) fn comes_from_partitionable_scan(context: &Context, mut id: OperatorId) -> bool {
    for _ in 0..context.program.operators.len() {
        let operator = context.program.operator(id);
        match (&operator.op, operator.inputs.first()) {
            (Op::Scan { init, step }, Some(input)) => {
                let ordered = context.program.operator(*input);
                let may_share =
                    ordered.op == Op::ArrivalOrder && context.program.operator(ordered.inputs[0]).op == Op::Union;
                return may_share
                    || !context
                        .lineage
                        .table_keys(init, step, &context.streams[input.index()].element)
                        .keys
                        .is_empty();
            }
            (op, Some(input)) if op.kind() == Kind::Stateless && *op != Op::Union => id = *input,
            _ => return false,
        }
    }
    false
}
