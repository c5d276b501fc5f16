//! Finiteness: the streams that the end of input reaches.

use super::{entered, is_finite_source, of_operators, upstream};
use crate::connectors::{READ_MS, polled_file};
use crate::op::Ticks;
use crate::{Fact, Kind, Op, OperatorId, Program, Stream, TickId, TickKind};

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
    let EndGraph { nodes, ends, .. } = end_graph(program);
    nodes.into_iter().map(|node| ends[node]).collect()
}

/// Returns an operator at which the end of finite sources stops, although an epoch or the end of the program depends on it.
pub fn end_obstacle(program: &Program) -> Option<OperatorId> {
    let EndGraph { nodes, followers, ends } = program.has_scopes().then(|| end_graph(program))?;
    let sources = program.operator_ids().filter(|id| program.operator(*id).op.kind() == Kind::Source);
    let mut endless: Vec<usize> = sources.map(|id| nodes[id.index()]).filter(|node| !ends[*node]).collect();
    let (should_end, mut is_stuck) = (endless.is_empty(), ends.iter().map(|ends| !ends).collect::<Vec<_>>());
    while let Some(node) = endless.pop() {
        if std::mem::take(&mut is_stuck[node]) {
            endless.extend(&followers[node]);
        }
    }
    let mut causes = vec![None; ends.len()];
    for node in (0..ends.len()).filter(|node| is_stuck[*node]) {
        followers[node].iter().for_each(|follower| causes[*follower] = Some(node));
    }
    let is_entry = |op: &Op| entered(op).is_some_and(|tick| program.tick_kind(tick).is_epoch());
    let inputs = program.operators.iter().filter(|it| is_entry(&it.op)).flat_map(|entry| &entry.inputs);
    let mut awaited = inputs.filter_map(|id| nodes.get(id.index())).chain(nodes.iter().filter(|_| should_end));
    let mut node = *awaited.find(|node| is_stuck[**node])?;
    while let Some(cause) = causes[node].take() {
        node = cause;
    }
    program.operator_ids().find(|id| nodes[id.index()] == node)
}

/// Explains why a scope of `windows` would never write its last results: only files feed an entry, but their end does not reach it.
pub fn unclosed_windows(program: &Program) -> Option<String> {
    let (ends, readers, op) = (ends(program), program.consumers(), |id: &OperatorId| &program.operator(*id).op);
    let is_file = |id: &OperatorId| matches!(op(id), Op::Read { .. }) || polled_file(op(id)).is_some();
    let is_live = |id: &OperatorId| match op(id).kind() {
        Kind::Source => !is_finite_source(op(id)) && !is_poll_timer(program, *id, &readers[id.index()]),
        _ => polled_source(op(id)).is_some() && !is_file(id),
    };
    program.operator_ids().find_map(|id| {
        let scope = program.tick(entered(op(&id))?);
        let is_stuck = matches!(scope.kind, TickKind::Windows { idle_after_ms: None, .. })
            && !ends[program.operator(id).inputs[0].index()];
        let causes = is_stuck.then(|| upstream(program, id, |_| true))?;
        let obstacle = end_obstacle(program).filter(|_| causes.iter().any(is_file) && !causes.iter().any(is_live))?;
        let (name, obstacle) = (&scope.name, op(&obstacle).name());
        Some(format!(
            "the last windows of `{name}` would never close, because the end of its files stops at a `{obstacle}`"
        ))
    })
}

/// The paths of the end of input. A tick or epoch is one node, and so is each operator outside these.
struct EndGraph {
    /// By operator.
    nodes: Vec<usize>,
    /// By node: those that read it.
    followers: Vec<Vec<usize>>,
    /// By node.
    ends: Vec<bool>,
}

fn end_graph(program: &Program) -> EndGraph {
    let (readers, count) = (program.consumers(), program.operators.len());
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
    EndGraph {
        nodes: program.operator_ids().map(node).collect(),
        followers,
        ends: awaited.iter().map(|it| *it == 0).collect(),
    }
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
