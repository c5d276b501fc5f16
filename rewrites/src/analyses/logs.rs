//! Logs that are recovered: which of them may be split by a key, and which streams stay where they are made.

use super::{Encoded, dependences, variables};
use crate::Logical;
use egg::Id;
use petgraph::graph::NodeIndex;
use rustc_hash::{FxHashMap, FxHashSet};
use std::hash::Hash;
use suki_ir::{Kind, Op, OperatorId, Order, dataflow};

#[derive(Default)]
pub(super) struct Logs {
    /// For each `recover` of a log that may be split, the stream of its `persist_to`.
    writers: FxHashMap<OperatorId, Id>,
    /// Streams that carry recovered elements to where an order is chosen.
    first: FxHashSet<Id>,
}

impl Logs {
    pub(super) fn of(encoded: &Encoded) -> Self {
        let (program, streams) = (encoded.program(), encoded.streams());
        let is_recovered = |id: &OperatorId| program.operator(*id).op.recovers().is_some() && encoded.is_needed(*id);
        let recovers: Vec<OperatorId> = program.operator_ids().filter(is_recovered).collect();
        if recovers.is_empty() {
            return Self::default();
        }
        let class = |id: OperatorId| encoded.classes[id.index()].map(|class| encoded.graph.find(class));
        // A `recover` is placed after its `persist_to`, which therefore cannot wait for it.
        let graph = dependences(program, streams, &variables(program, streams), true);
        let behind = reached(recovers.iter().map(|id| NodeIndex::new(id.index())), |at| graph.neighbors(at).collect());
        let readers = program.consumers();
        let writers = recovers.iter().filter_map(|recover| {
            let writer = dataflow::writer(program, streams, *recover)?;
            let splits = !behind.contains(&NodeIndex::new(writer.index())) && !is_known(encoded, &readers, writer);
            let written = class(writer)?;
            (splits && encoded.is_routable(written)).then_some((*recover, written))
        });
        Self { writers: writers.collect(), first: first(encoded, recovers.iter().filter_map(|id| class(*id))) }
    }
}

impl Encoded {
    /// The stream that is written to the log of a `recover`, if that log may be split.
    pub(crate) fn split_log(&self, recover: OperatorId) -> Option<Id> {
        self.settled.logs.writers.get(&recover).copied()
    }

    /// Whether it is such a stream.
    pub(crate) fn is_split_log(&self, stream: Id) -> bool {
        self.settled.logs.writers.values().any(|writer| *writer == stream)
    }

    /// Whether a log keeps the stream where it is made. Recovered elements come before all others, which could overtake them on a
    /// channel. The stream of a `persist_to` tells its `recover` where the log is.
    pub(crate) fn stays_with_log(&self, stream: Id) -> bool {
        self.settled.logs.first.contains(&stream) || self.is_split_log(stream)
    }
}

/// Whether the log is a sequence whose order others may know. A crash leaves a prefix of each part's log, and so gaps in the sequence.
fn is_known(encoded: &Encoded, readers: &[Vec<OperatorId>], writer: OperatorId) -> bool {
    let operator = |id: OperatorId| encoded.program().operator(id);
    let is_sequence = |id: OperatorId| encoded.streams()[id.index()].order == Order::Total;
    let is_stateless = |id: OperatorId| operator(id).op.kind() == Kind::Stateless;
    if !is_sequence(writer) {
        return false;
    }
    let mut start = operator(writer).inputs[0];
    while is_stateless(start) {
        start = operator(start).inputs[0];
    }
    let next = |id: OperatorId| if id != writer && is_sequence(id) { readers[id.index()].clone() } else { Vec::new() };
    let reads_order = |id: &OperatorId| ![start, writer].contains(id) && !is_stateless(*id);
    operator(start).op != Op::ArrivalOrder || reached([start], next).iter().any(reads_order)
}

/// The streams between those that are `recovered` and an order of arrival or a tick of the same location.
fn first(encoded: &Encoded, recovered: impl Iterator<Item = Id>) -> FxHashSet<Id> {
    let graph = &encoded.graph;
    let inputs = |class: Id, is: fn(&Logical) -> bool| -> Vec<Id> {
        let nodes = graph[class].nodes.iter().filter(|node| encoded.logical(node).is_some_and(is));
        nodes.flat_map(|node| &node.children).map(|child| graph.find(*child)).collect()
    };
    let local = |class| inputs(class, |logical| !matches!(logical, Logical::Hop { .. }));
    let carrying =
        reached(recovered, |class| encoded.readers(class).filter(|reader| local(*reader).contains(&class)).collect());
    let chooses = |logical: &Logical| matches!(logical, Logical::ArrivalOrder { .. } | Logical::Trigger { .. });
    &reached(carrying.iter().flat_map(|class| inputs(*class, chooses)), local) & &carrying
}

/// `from`, and all that `next` leads to.
pub(crate) fn reached<T: Copy + Eq + Hash>(
    from: impl IntoIterator<Item = T>,
    next: impl Fn(T) -> Vec<T>,
) -> FxHashSet<T> {
    let (mut found, mut open) = (FxHashSet::default(), Vec::from_iter(from));
    while let Some(at) = open.pop() {
        if found.insert(at) {
            open.extend(next(at));
        }
    }
    found
}
