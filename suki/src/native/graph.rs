//! A checked program with what all of its processes need to know of it.

use std::collections::{BTreeMap, BTreeSet};
use suki_ir::check::transparency::declared_channels;
pub(super) use suki_ir::dataflow::Edge;
use suki_ir::dataflow::{self, Dataflow};
use suki_ir::{Kind, LocationId, LocationKind, Op, OperatorId, Program, Shape, Stream, TickId, Ty};

/// A program, and tables derived from it.
pub(super) struct Graph {
    pub program: Program,
    pub streams: Vec<Stream>,
    edges: Vec<Vec<Edge>>,
    /// Operators whose results are used: arguments come first, except where a result is later than its argument.
    pub order: Vec<OperatorId>,
    /// By operator: whether a join may forget a pair after it has matched, or a quorum a completed key.
    pub frees: Vec<bool>,
    /// The channels whose elements are transparent by a declaration, with the declared types.
    pub declared: BTreeMap<OperatorId, BTreeSet<String>>,
    /// Hops, moves and outputs: the position is the channel's number.
    pub channels: Vec<OperatorId>,
    /// Intervals and random sources, by number.
    pub timers: Vec<OperatorId>,
    /// Logs, by number.
    pub logs: Vec<OperatorId>,
    /// By operator: whether its result in one tick has all of that in the tick before, and new elements.
    grows: Vec<bool>,
    /// By operator: whether all that has been is read to make its result in a tick.
    reads_all: Vec<bool>,
}

impl Graph {
    pub fn of(program: &Program) -> Self {
        let streams = suki_ir::infer(program).0;
        let Dataflow { order, edges, frees } = Dataflow::of(program, &streams);
        let operators = || order.iter().copied();
        let channels = dataflow::channels(program, operators());
        let timers = dataflow::timers(program, operators());
        let logs = dataflow::logs(program, operators());
        let (program, no) = (program.clone(), vec![false; program.operators.len()]);
        let (grows, reads_all) = (no.clone(), no);
        let declared = declared_channels(&program, &streams);
        let mut graph =
            Graph { program, streams, edges, order, frees, declared, channels, timers, logs, grows, reads_all };
        for id in graph.order.clone() {
            let op = graph.op(id);
            let passes = op.kind() == Kind::Stateless || matches!(op, Op::Unique) || is_join_like(op);
            let all_grow = || graph.inputs(id).iter().all(|input| graph.grows[input.index()]);
            graph.grows[id.index()] =
                graph.clock(id).is_some() && (matches!(op, Op::Persist) || (passes && all_grow()));
            graph.reads_all[id.index()] = graph.clock(id).is_some() && graph.needs_all(id);
        }
        graph
    }

    /// The channel of a hop, a move or an output.
    pub fn channel(&self, id: OperatorId) -> u16 {
        number(self.channels.iter().position(|channel| *channel == id))
    }

    /// The log of a `persist_to`, or the one that is recovered.
    pub fn log(&self, id: OperatorId) -> u16 {
        let writer = dataflow::writer(&self.program, &self.streams, id).unwrap_or(id);
        number(self.logs.iter().position(|log| *log == writer))
    }

    pub fn op(&self, id: OperatorId) -> &Op {
        &self.program.operator(id).op
    }

    pub fn inputs(&self, id: OperatorId) -> &[OperatorId] {
        &self.program.operator(id).inputs
    }

    /// The readers of a stream whose results are used, in textual order.
    pub fn edges(&self, id: OperatorId) -> &[Edge] {
        &self.edges[id.index()]
    }

    /// The location of the operator's result.
    pub fn at(&self, id: OperatorId) -> LocationId {
        self.streams[id.index()].at
    }

    /// The location of its argument: for a hop or move that of the sender.
    pub fn from(&self, id: OperatorId) -> LocationId {
        self.at(self.inputs(id)[0])
    }

    pub fn clock(&self, id: OperatorId) -> Option<TickId> {
        self.streams[id.index()].clock
    }

    /// Whether there is one value at most in each tick.
    pub fn is_value(&self, id: OperatorId) -> bool {
        matches!(self.streams[id.index()].shape, Shape::Singleton | Shape::Optional)
    }

    pub fn is_external(&self, at: LocationId) -> bool {
        self.program.location(at).kind == LocationKind::External
    }

    /// Whether elements from there arrive with their sender.
    pub fn is_tagged(&self, from: LocationId) -> bool {
        let family = &self.program.location(self.program.family(from)).kind;
        matches!(family, LocationKind::Cluster { .. } | LocationKind::External)
    }

    /// Whether a stream only grows from tick to tick.
    pub fn grows(&self, id: OperatorId) -> bool {
        self.grows[id.index()]
    }

    /// Whether the result in a tick needs more than what is new.
    pub fn reads_all(&self, id: OperatorId) -> bool {
        self.reads_all[id.index()]
    }

    fn needs_all(&self, id: OperatorId) -> bool {
        if matches!(self.op(id), Op::Batch(_) | Op::DeferTick { .. }) {
            return false;
        }
        let reads = |(position, input): (usize, &OperatorId)| {
            let is_kept = self.grows(*input) && self.takes_new(Edge { reader: id, position });
            let is_looked_up = matches!(self.op(id), Op::Join { .. } | Op::AntiJoin)
                && self.build_side(id) == position
                && self.inputs(*input).first().is_some_and(|table| self.is_table(*table));
            !is_kept && !is_looked_up && self.reads_all(*input)
        };
        self.grows(id) || self.is_table(id) || self.inputs(id).iter().enumerate().any(reads)
    }

    /// The argument of a join in a tick that is complete before elements of the other one are looked up in it: the one
    /// that is there already.
    pub fn build_side(&self, id: OperatorId) -> usize {
        let is_there = |position: usize| {
            let input = self.inputs(id)[position];
            self.grows(input) || (matches!(self.op(input), Op::Entries) && self.is_table(self.inputs(input)[0]))
        };
        usize::from(!(is_join_like(self.op(id)) && is_there(0) && !is_there(1)))
    }

    /// Whether a stream is a table of values by key.
    pub fn is_table(&self, id: OperatorId) -> bool {
        let is_keyed = matches!(self.streams[id.index()].shape, Shape::Keyed | Shape::RunningKeyed);
        is_keyed && (self.op(id).kind() == Kind::Aggregate || matches!(self.op(id), Op::Snapshot(_)))
    }

    /// Whether a reader remembers what it needs of a growing stream, so that it gets the new elements only.
    pub fn takes_new(&self, Edge { reader, position }: Edge) -> bool {
        let op = self.op(reader);
        match op {
            Op::Delta | Op::First | Op::Last => true,
            Op::Join { .. } | Op::CrossProduct | Op::AntiJoin => self.build_side(reader) == position,
            _ => op.kind() == Kind::Aggregate,
        }
    }

    /// How many members can vote in a quorum.
    pub fn voters(&self, id: OperatorId) -> u32 {
        let votes = &self.streams[self.inputs(id)[0].index()].element;
        let Ty::Tuple(items) = votes else { return u32::MAX };
        let Some(Ty::Path(_, of)) = items.first() else { return u32::MAX };
        let name = of.first().map(ToString::to_string).unwrap_or_default();
        self.program.location_named(&name).map_or(u32::MAX, |at| self.program.members(at))
    }
}

/// A position as the runtime has it.
pub(super) fn number(position: Option<usize>) -> u16 {
    position.and_then(|position| u16::try_from(position).ok()).unwrap_or(u16::MAX)
}

/// Whether an operator combines elements of two inputs.
fn is_join_like(op: &Op) -> bool {
    matches!(op, Op::Join { until: None } | Op::CrossProduct)
}
