//! Finiteness: the streams that the end of input reaches.

use super::{is_finite_source, of_operators, readers};
use crate::connectors::READ_MS;
use crate::op::Ticks;
use crate::{Fact, Kind, Op, OperatorId, Program, Stream, TickId};

/// Returns the text of the connector, if `op` is a `read_from` that is written out as a `scan` behind a timer.
pub fn polled_source(op: &Op) -> Option<&str> {
    crate::connectors::polled(op).map(|(_, connector, _)| connector)
}

/// Returns whether the operator `id`, which has these `readers`, is the timer of a [`polled_source`].
pub fn is_poll_timer(program: &Program, id: OperatorId, readers: &[OperatorId]) -> bool {
    matches!(program.operator(id).op, Op::Interval { period_ms: READ_MS, .. })
        && matches!(readers, [scan] if polled_source(&program.operator(*scan).op).is_some())
}

/// Returns by operator whether its stream ends once all files are read and all source programs have exited.
///
/// A stream ends with its inputs, and all streams of a tick or epoch end together. The end does not pass a cycle outside these,
/// `persist_to`, or a channel that may lose elements.
pub fn ends(program: &Program) -> Vec<bool> {
    let (readers, count) = (readers(program), program.operators.len());
    let groups = groups(program, &readers);
    let node = |id: OperatorId| groups[id.index()].map_or(id.index(), |tick| count + tick.index());
    let forgets = program.location_ids().any(|at| program.rejoins(at))
        || program.operators.iter().any(|it| it.op.recovers().is_some());
    let nodes = count + program.ticks.len();
    let (mut awaited, mut followers) = (vec![0_usize; nodes], vec![Vec::new(); nodes]);
    for id in program.operator_ids() {
        let (operator, is_grouped) = (program.operator(id), groups[id.index()].is_some());
        awaited[node(id)] += usize::from(match operator.op.kind() {
            Kind::Source => !is_finite_source(&operator.op) && !is_poll_timer(program, id, &readers[id.index()]),
            Kind::Hop | Kind::Move => !is_grouped && (forgets || operator.facts.contains(&Fact::Lossy)),
            _ => matches!(operator.op, Op::PersistTo { .. }),
        });
        // Late elements never enter the epoch.
        let window = operator.inputs.first().filter(|_| operator.op == Op::Late);
        let inputs = &window.and_then(|it| program.operators.get(it.index())).unwrap_or(operator).inputs;
        for input in inputs.iter().filter(|input| input.index() < count && !(is_grouped && node(**input) == node(id))) {
            awaited[node(id)] += 1;
            followers[node(*input)].push(node(id));
        }
    }
    let mut ended: Vec<usize> = (0..nodes).filter(|node| awaited[*node] == 0).collect();
    while let Some(node) = ended.pop() {
        for follower in &followers[node] {
            awaited[*follower] -= 1;
            ended.extend((awaited[*follower] == 0).then_some(*follower));
        }
    }
    program.operator_ids().map(|id| awaited[node(id)] == 0).collect()
}

/// Returns by operator the epoch or the local tick that contains its result.
fn groups(program: &Program, readers: &[Vec<OperatorId>]) -> Vec<Option<TickId>> {
    let mut groups: Vec<_> = of_operators(program).into_iter().map(|scope| Some(program.epoch_of(scope?))).collect();
    let named =
        |id: OperatorId| Some((id, program.operator(id).op.tick().filter(|it| it.index() < program.ticks.len())?));
    let stays =
        |id: &&OperatorId| !matches!(program.operator(**id).op.properties().ticks, Ticks::Leave | Ticks::LeaveAtomic);
    let mut open: Vec<(OperatorId, TickId)> = program.operator_ids().filter_map(named).collect();
    while let Some((id, tick)) = open.pop() {
        if groups[id.index()].is_none() {
            groups[id.index()] = Some(tick);
            open.extend(readers[id.index()].iter().filter(stays).map(|reader| (*reader, tick)));
        }
    }
    groups
}

/// Returns whether the program ends by itself: it has an epoch and no output port, and each of its streams [`ends`].
pub fn is_finite(program: &Program, _streams: &[Stream]) -> bool {
    program.has_scopes()
        && program.operators.iter().all(|it| it.op.kind() != Kind::Sink)
        && !ends(program).contains(&false)
}
