//! What is needed to run a program: the operators whose results are used, in an order in which they can run, and its processes,
//! messages, timers and logs. Their positions are their numbers, whoever runs the program.

use crate::check::{late_branches, operators_that_free};
use crate::delivery::Delivery;
pub use crate::delivery::writer;
pub use crate::reach::inputs_first;
use crate::reach::marked;
use crate::{AffinityKind, Kind, LocationId, LocationKind, Op, OperatorId, Program, Stream, scope};

/// A use of a stream: its reader, and the position of the argument.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Edge {
    /// The operator that reads it.
    pub reader: OperatorId,
    /// Which of its arguments the stream is.
    pub position: usize,
}

/// The operators of a program whose results are used.
#[derive(Clone, Debug)]
pub struct Dataflow {
    /// All of them. Arguments come first, except where a result is later than its argument.
    pub order: Vec<OperatorId>,
    /// By operator: its readers among them, in textual order. However, those that only lead to a watermark come last, and a request
    /// reaches a `join` before its result.
    pub edges: Vec<Vec<Edge>>,
    /// By operator: whether a join can drop a pair after it has matched, or a quorum a key after all members have voted.
    pub frees: Vec<bool>,
}

impl Dataflow {
    /// Those of `program`, whose operators yield `streams`.
    pub fn of(program: &Program, streams: &[Stream]) -> Self {
        let live = live(program);
        let mut edges = vec![Vec::new(); program.operators.len()];
        for reader in program.operator_ids().filter(|id| live[id.index()]) {
            for (position, input) in program.operator(reader).inputs.iter().enumerate() {
                edges[input.index()].push(Edge { reader, position });
            }
        }
        let delivery = Delivery::of(program, streams);
        let branches = late_branches(program);
        for (id, edges) in program.operator_ids().zip(&mut edges) {
            let rank = |edge: &Edge| crate::barrier::rank(program, edge.reader);
            let branch = |edge: &Edge| branches.get(&(id, edge.reader));
            edges.sort_by_key(|edge| (rank(edge), delivery.is_late(id, edge.reader, edge.position), branch(edge)));
        }
        let mut order = inputs_first(program, |op| !is_later(op));
        order.retain(|id| live[id.index()]);
        let mut frees = operators_that_free(program);
        // Elements that are unique in a tick may be repeated in the next.
        let joins = program.operator_ids().filter(|id| matches!(program.operator(*id).op, Op::Join { .. }));
        joins.for_each(|id| frees[id.index()] &= streams[id.index()].clock.or(streams[id.index()].scope).is_none());
        Self { order, edges, frees }
    }
}

/// The sort key by which a process handles what has arrived for one turn: recovered elements, then the items of `source_iter`,
/// then all inputs, each in textual order.
pub fn arrival_rank(program: &Program, id: OperatorId) -> impl Ord + use<> {
    let op = &program.operator(id).op;
    (op.recovers().is_none(), !matches!(op, Op::SourceIter { .. }), id)
}

/// Hops, moves and outputs in textual order.
pub fn channels(program: &Program, order: impl Iterator<Item = OperatorId>) -> Vec<OperatorId> {
    let is_channel = |op: &Op| matches!(op.kind(), Kind::Hop | Kind::Move) || matches!(op, Op::Output { .. });
    sorted(program, order, is_channel)
}

/// Intervals and random sources in textual order.
pub fn timers(program: &Program, order: impl Iterator<Item = OperatorId>) -> Vec<OperatorId> {
    sorted(program, order, |op| matches!(op, Op::Interval { .. } | Op::Random { .. }))
}

/// Logs in textual order.
pub fn logs(program: &Program, order: impl Iterator<Item = OperatorId>) -> Vec<OperatorId> {
    sorted(program, order, |op| matches!(op, Op::PersistTo { .. }))
}

fn sorted(program: &Program, order: impl Iterator<Item = OperatorId>, wanted: impl Fn(&Op) -> bool) -> Vec<OperatorId> {
    let mut all: Vec<OperatorId> = order.filter(|id| wanted(&program.operator(*id).op)).collect();
    all.sort();
    all
}

/// Whether a location can restart after a crash, since it recovers its state from disk.
pub fn is_restartable(program: &Program, mut order: impl Iterator<Item = OperatorId>, at: LocationId) -> bool {
    order.any(|id| {
        program.operator(id).op.recovers().is_some_and(|(_, here)| program.root_of(here) == program.root_of(at))
    })
}

/// The locations of each kind of process: one, or several that are fused.
pub fn processes(program: &Program) -> Vec<Vec<LocationId>> {
    let fused = program.groups(AffinityKind::Fuse);
    let mut processes: Vec<Vec<LocationId>> = Vec::new();
    for at in program.location_ids().filter(|at| program.location(*at).kind != LocationKind::External) {
        if !processes.iter().any(|process| process.contains(&at)) {
            let group = fused.iter().find(|group| group.contains(&at));
            processes.push(group.cloned().unwrap_or_else(|| vec![at]));
        }
    }
    processes
}

/// Returns whether the channel `op` from `from` hands elements for the sending process over without encoding them.
///
/// Exchanges and keyed network operators within one location always encode. A lazy process logs, delays and replays the elements
/// for itself like any others.
pub fn hands_over_directly(program: &Program, op: &Op, from: LocationId) -> bool {
    op.kind() == Kind::Hop && !program.is_lazy(from) && (op.closures().is_empty() || op.target() != Some(from))
}

/// By operator, whether its result is used.
fn live(program: &Program) -> Vec<bool> {
    // Entries and `next_round` decide which epochs and rounds there are, even if nothing reads them.
    let enters_epoch = |op: &Op| scope::entered(op).is_some_and(|tick| program.tick_kind(tick).is_epoch());
    let lasts = |op: &Op| matches!(op.kind(), Kind::Sink | Kind::Effect) || *op == Op::NextRound || enters_epoch(op);
    let ends = program.operator_ids().filter(|id| lasts(&program.operator(*id).op));
    marked(program, ends, |id| program.operator(id).inputs.iter().copied())
}

/// Whether an operator's result is later than its argument. Every cycle has such an operator.
fn is_later(op: &Op) -> bool {
    matches!(op.kind(), Kind::Hop | Kind::Move) || matches!(op, Op::DeferTick { .. } | Op::NextRound | Op::Snapshot(_))
}
