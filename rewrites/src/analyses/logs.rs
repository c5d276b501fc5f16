//! Recovered logs: the logs that may be partitioned by key, and the streams that must stay in the process that computes them.

use super::{Encoded, dependences, variables};
use crate::Logical;
use egg::Id;
use petgraph::graph::NodeIndex;
use rustc_hash::{FxHashMap, FxHashSet};
use std::hash::Hash;
use suki_ir::guarantees::Disturbance;
use suki_ir::{Kind, Op, OperatorId, Order, dataflow, key_order};

#[derive(Default)]
pub(super) struct Logs {
    /// For each `recover` of a log that may be split, the stream of its `persist_to`.
    writers: FxHashMap<OperatorId, Id>,
    /// The streams that carry recovered elements to an operator that chooses an order.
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
            let splits =
                !behind.contains(&NodeIndex::new(writer.index())) && !has_observable_order(encoded, &readers, writer);
            let written = class(writer)?;
            (splits && encoded.is_routable(written)).then_some((*recover, written))
        });
        Self { writers: writers.collect(), first: first(encoded, recovers.iter().filter_map(|id| class(*id))) }
    }
}

impl Encoded {
    /// Returns the stream that is written to the log of a `recover`, if that log may be partitioned.
    pub(crate) fn split_log(&self, recover: OperatorId) -> Option<Id> {
        self.settled.logs.writers.get(&recover).copied()
    }

    /// Returns whether the stream is written to a log that may be partitioned.
    pub(crate) fn is_split_log(&self, stream: Id) -> bool {
        self.settled.logs.writers.values().any(|writer| *writer == stream)
    }

    /// Returns whether a log forbids exchanging the stream.
    ///
    /// Recovered elements must precede all others, which could overtake them on a channel. The place of a `persist_to` stream determines
    /// where its `recover` finds the log.
    pub(crate) fn stays_with_log(&self, stream: Id) -> bool {
        self.settled.logs.first.contains(&stream) || self.is_split_log(stream)
    }
}

/// Returns whether the log is a sequence whose order other operators may observe.
///
/// A crash leaves a prefix of each partition's log, and therefore gaps in the sequence.
fn has_observable_order(encoded: &Encoded, readers: &[Vec<OperatorId>], writer: OperatorId) -> bool {
    let (guarantees, op) = (&encoded.source_facts.guarantees, |id| &encoded.program().operator(id).op);
    let next = |id: OperatorId| {
        if id != writer && guarantees[id].order != Order::None { readers[id.index()].clone() } else { Vec::new() }
    };
    let reads_order = |id: OperatorId| {
        key_order::key(op(id)).is_some()
            || id != writer && op(id).kind() != Kind::Stateless && *op(id) != Op::ArrivalOrder
    };
    !guarantees.tolerates(writer, Disturbance::Gaps)
        || reached(guarantees[writer].free_order, next).into_iter().any(reads_order)
}

/// Returns the streams between the `recovered` ones and an `arrival_order` or a tick of the same location.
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

/// Returns all items that are reachable from `from` through `next`, including `from` itself.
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
