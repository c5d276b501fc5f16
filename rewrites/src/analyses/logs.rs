//! Recovered logs: the logs that may be partitioned by key, and the streams that must stay in the process that computes them.

use super::types::Types;
use super::view::View;
use super::{dependences, reached, variables};
use crate::Logical;
use egg::Id;
use petgraph::graph::NodeIndex;
use rustc_hash::{FxHashMap, FxHashSet};
use std::collections::BTreeSet;
use suki_ir::connectors::is_write;
use suki_ir::guarantees::{Disturbance, Guarantees};
use suki_ir::{Kind, Op, OperatorId, Order, dataflow, key_order, unique_ids};

/// The classes that recovered logs restrict.
#[derive(Default)]
pub(crate) struct Logs {
    /// For each `recover` of a log that may be split, the stream of its `persist_to`.
    writers: FxHashMap<OperatorId, Id>,
    /// The streams that carry the recovered or the new elements of a log to an operator that chooses an order.
    in_log_order: FxHashSet<Id>,
}

impl Logs {
    pub(super) fn of(view: View<'_>, types: Types<'_>, guarantees: &Guarantees) -> Self {
        let (program, streams) = (view.program(), view.streams());
        let is_recovered = |id: &OperatorId| program.operator(*id).op.recovers().is_some() && view.is_needed(*id);
        let recovers: Vec<OperatorId> = program.operator_ids().filter(is_recovered).collect();
        if recovers.is_empty() {
            return Self::default();
        }
        let class = |id| view.class(id);
        // A `recover` is placed after its `persist_to`, which therefore cannot wait for it.
        let graph = dependences(program, streams, &variables(program, streams), true);
        let behind = reached(recovers.iter().map(|id| NodeIndex::new(id.index())), |at| graph.neighbors(at).collect());
        let readers = program.consumers();
        let numbered = before_remote_ids(view, &recovers);
        let writers = recovers.iter().filter_map(|recover| {
            let writer = dataflow::writer(program, streams, *recover)?;
            let splits = !behind.contains(&NodeIndex::new(writer.index()))
                && !has_observable_order(view, guarantees, &readers, writer)
                && !numbered.contains(recover)
                && !is_exported(view, &readers, *recover);
            let written = class(writer)?;
            (splits && types.is_routable(written)).then_some((*recover, written))
        });
        let written = |id: &OperatorId| dataflow::writer(program, streams, *id).and_then(class);
        let ordered = recovers.iter().filter_map(|id| Some(in_log_order(view, class(*id)?, written(id))));
        let in_log_order = ordered.flatten().chain(numbered.iter().flat_map(|id| view.classes_of(*id))).collect();
        Self { writers: writers.collect(), in_log_order }
    }

    /// Returns the stream that is written to the log of a `recover`, if that log may be partitioned.
    pub(crate) fn split_log(&self, recover: OperatorId) -> Option<Id> {
        self.writers.get(&recover).copied()
    }

    /// Returns whether the stream is written to a log that may be partitioned.
    pub(crate) fn is_split_log(&self, stream: Id) -> bool {
        self.writers.values().any(|writer| *writer == stream)
    }

    /// Returns whether a log forbids exchanging the stream.
    ///
    /// Recovered elements must precede all others, which could overtake them on a channel. New elements must reach the same state
    /// in the order in which a restart will replay them. The place of a `persist_to` stream determines where its `recover` finds the log.
    pub(crate) fn stays_with_log(&self, stream: Id) -> bool {
        self.in_log_order.contains(&stream) || self.is_split_log(stream)
    }
}

/// Returns the streams that carry the elements of a log to a channel behind which a replay issues IDs, which depend on their order.
fn before_remote_ids(view: View<'_>, recovers: &[OperatorId]) -> BTreeSet<OperatorId> {
    let program = view.program();
    let carrying = |start: OperatorId| unique_ids::replaying(program, &[start]);
    let before = |from: Vec<OperatorId>, within: &BTreeSet<OperatorId>| {
        reached(from, |id| program.operator(id).inputs.iter().copied().filter(|it| within.contains(it)).collect())
    };
    let (scans, mut found) = (unique_ids::scans(program), BTreeSet::new());
    for recover in recovers.iter().filter(|_| !scans.is_empty()) {
        let issuers = Vec::from_iter(&carrying(*recover) & &scans);
        for start in dataflow::writer(program, view.streams(), *recover).into_iter().chain([*recover]) {
            let within = carrying(start);
            let hops =
                before(issuers.clone(), &within).into_iter().filter(|id| program.operator(*id).op.kind() == Kind::Hop);
            found.extend(before(hops.map(|id| program.operator(id).inputs[0]).collect(), &within));
        }
    }
    found
}

/// Returns whether a sink gets the replay of a log without a keyed state in between. All partitions would write to the same file.
fn is_exported(view: View<'_>, readers: &[Vec<OperatorId>], recover: OperatorId) -> bool {
    let op = |id: OperatorId| &view.program().operator(id).op;
    let passes =
        |id: &OperatorId| matches!(op(*id).kind(), Kind::Stateless | Kind::Effect) || *op(*id) == Op::ArrivalOrder;
    let behind = reached([recover], |id| readers[id.index()].iter().copied().filter(passes).collect());
    behind.into_iter().any(|id| is_write(op(id)))
}

/// Returns whether the log is a sequence whose order other operators may observe.
///
/// A crash leaves a prefix of each partition's log, and therefore gaps in the sequence.
fn has_observable_order(
    view: View<'_>,
    guarantees: &Guarantees,
    readers: &[Vec<OperatorId>],
    writer: OperatorId,
) -> bool {
    let op = |id| &view.program().operator(id).op;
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

/// Returns the streams that lead from `recovered` to an `arrival_order`, a tick or a sink of its location, or from `written` to the same one.
fn in_log_order(view: View<'_>, recovered: Id, written: Option<Id>) -> FxHashSet<Id> {
    let graph = view.graph;
    let inputs = |class: Id, is: fn(&Logical) -> bool| -> Vec<Id> {
        let nodes = graph[class].nodes.iter().filter(|node| view.logical(node).is_some_and(is));
        nodes.flat_map(|node| &node.children).map(|child| graph.find(*child)).collect()
    };
    let local = |class| inputs(class, |logical| !matches!(logical, Logical::Hop { .. }));
    let readers = |class| view.readers(class).filter(|reader| local(*reader).contains(&class)).collect();
    let carrying = reached([recovered], readers);
    let chooses = |logical: &Logical| {
        logical.fixes_order() || matches!(logical, Logical::Trigger { .. } | Logical::Region { .. })
    };
    let ends = || carrying.iter().flat_map(|class| inputs(*class, chooses));
    // A running aggregate depends on an order only through an `arrival_order` before it.
    let passes_order = |logical: &Logical| match logical {
        Logical::Whole(op) => op.kind() != Kind::Aggregate,
        other => !matches!(other, Logical::Hop { .. }),
    };
    let new = &reached(ends(), |class| inputs(class, passes_order)) & &reached(written, readers);
    &(&reached(ends(), local) & &carrying) | &new
}
