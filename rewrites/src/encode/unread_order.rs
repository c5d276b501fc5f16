//! Sequences that one process sends to another, which does not read their order.
//!
//! Such an order still decides what a crash of the sender loses: the receiver has a prefix. If several partitions send, it has a
//! prefix from each. That is allowed where the program could have produced these elements first, because an `arrival_order` of the
//! sender chose the order and nothing else has seen it. Likewise, if several partitions receive, each has a prefix of its share.

use super::Encoded;
use super::logs::reached;
use super::structure::variables;
use crate::Logical;
use crate::condition::Condition;
use crate::order::observers;
use crate::placement::scan::entries;
use egg::Id;
use rustc_hash::FxHashSet;
use std::cell::LazyCell;
use suki_ir::{Kind, LocationId, LocationKind, Op, OperatorId, Order};

/// A `send` whose order may be discarded by the sender.
pub(super) struct UnreadOrder {
    hop: OperatorId,
    /// The `scan` between the `arrival_order` and the `send`.
    scan: Option<OperatorId>,
}

/// Finds these operators in a program that has just been encoded.
pub(super) fn unread_orders(encoded: &Encoded) -> Vec<UnreadOrder> {
    let (program, streams) = (encoded.program(), encoded.streams());
    let sends_sequence = |id: &OperatorId| {
        let from_process =
            |input: &OperatorId| program.location(streams[input.index()].at).kind == LocationKind::Process;
        matches!(program.operator(*id).op, Op::Send { .. })
            && streams[id.index()].order == Order::Total
            && program.operator(*id).inputs.iter().all(from_process)
            && encoded.is_needed(*id)
    };
    let hops: Vec<OperatorId> = program.operator_ids().filter(sends_sequence).collect();
    if hops.is_empty() {
        return Vec::new();
    }
    let (readers, is_variable) = (encoded.needed_readers(), variables(program, streams));
    let unread =
        hops.into_iter().filter(|hop| !is_variable[hop.index()] && observers(program, &readers, *hop).is_empty());
    match encoded.conditions.hold(Condition::GapsUnobservable) {
        true => unread.filter_map(|hop| with_free_order(encoded, &readers, hop)).collect(),
        false => unread.map(|hop| UnreadOrder { hop, scan: None }).collect(),
    }
}

/// Returns each process and location between which some sequence must arrive at one instance, because no order of arrival could
/// explain its gaps.
pub(super) fn single_channels(encoded: &Encoded) -> FxHashSet<(LocationId, LocationId)> {
    let (program, streams) = (encoded.program(), encoded.streams());
    let readers = LazyCell::new(|| encoded.needed_readers());
    let ends = |hop: OperatorId| {
        let operator = program.operator(hop);
        let is_reliable = operator.op.kind() == Kind::Hop && !encoded.may_be_lost(hop) && encoded.is_needed(hop);
        let sent = &streams[operator.inputs.first().filter(|_| is_reliable)?.index()];
        let is_sequence = sent.order == Order::Total && program.location(sent.at).kind == LocationKind::Process;
        // Each receiver of a `broadcast` or `demux` could have other gaps.
        let is_free = || {
            matches!(operator.op, Op::Send { .. })
                && with_free_order(encoded, &readers, hop).is_some_and(|free| free.scan.is_none())
        };
        (is_sequence && !is_free()).then_some((sent.at, streams[hop.index()].at))
    };
    program.operator_ids().filter_map(ends).collect()
}

/// Follows the stream of `hop` back to an `arrival_order` that could have put any of its elements first.
fn with_free_order(encoded: &Encoded, readers: &[Vec<OperatorId>], hop: OperatorId) -> Option<UnreadOrder> {
    let (program, streams) = (encoded.program(), encoded.streams());
    let (mut id, mut scan) = (program.operator(hop).inputs[0], None);
    if [id, hop].iter().any(|end| encoded.recovers(streams[end.index()].at)) {
        return None;
    }
    loop {
        let operator = program.operator(id);
        let input = *operator.inputs.first().filter(|_| readers[id.index()].len() == 1)?;
        match &operator.op {
            Op::ArrivalOrder => {
                return (streams[input.index()].order == Order::None).then_some(UnreadOrder { hop, scan });
            }
            Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::PersistTo { .. } => {}
            op @ Op::Scan { step, .. } if scan.is_none() => {
                // A scan that stays on one instance gains nothing.
                entries(encoded, &Logical::Scan { op: op.clone(), keyed: false }, &[encoded.classes[input.index()]?])?;
                scan = Some(encoded.graph.analysis.lineage.subset().emits_at_most_one(step.text()).then_some(id)?);
            }
            _ => return None,
        }
        id = input;
    }
}

/// Returns the streams between each of these scans and its `send`, including those that the algebra has derived.
pub(super) fn sent_in_place(encoded: &Encoded) -> FxHashSet<Id> {
    let graph = &encoded.graph;
    let scans = encoded.unread_orders.iter().filter_map(|unread| encoded.classes[unread.scan?.index()]);
    reached(scans.map(|class| graph.find(class)), |class| {
        let is_local = |reader: &Id| {
            let readers =
                graph[*reader].nodes.iter().filter(|node| node.children.iter().any(|it| graph.find(*it) == class));
            readers.filter_map(|node| encoded.logical(node)).any(|head| !matches!(head, Logical::Hop { .. }))
        };
        graph[class].parents().map(|parent| graph.find(parent)).filter(is_local).collect()
    })
}

impl Encoded {
    /// Returns the stream that is sent, if `received` arrives in an order that the sender may discard.
    pub(crate) fn sent_in_unread_order(&self, received: Id) -> Option<Id> {
        let class = |id: OperatorId| self.classes[id.index()].map(|class| self.graph.find(class));
        let unread = self.unread_orders.iter().find(|unread| class(unread.hop) == Some(self.graph.find(received)))?;
        class(self.program().operator(unread.hop).inputs[0])
    }

    /// Returns whether a network operator may deliver the sequence that it reads in any order.
    pub(super) fn may_reorder(&self, hop: OperatorId) -> bool {
        let (program, sent) = (self.program(), self.program().operator(hop).inputs[0]);
        match program.location(self.streams()[sent.index()].at).kind {
            LocationKind::Process => self.unread_orders.iter().any(|unread| unread.hop == hop),
            _ => !self.has_sender_order(hop),
        }
    }

    /// Returns whether a stream must reach its `send` in the order in which each partition of a scan has produced it.
    pub(crate) fn is_sent_in_place(&self, stream: Id) -> bool {
        self.settled.sent_in_place.contains(&stream)
    }

    /// Returns whether the sequences that `from` sends to `to` must each arrive at one instance.
    pub(crate) fn needs_single_channel(&self, from: LocationId, to: LocationId) -> bool {
        self.settled.single_channels.contains(&(from, to))
    }

    /// Returns for each operator the readers that some output needs.
    pub(super) fn needed_readers(&self) -> Vec<Vec<OperatorId>> {
        let mut readers = self.program().consumers();
        readers.iter_mut().for_each(|readers| readers.retain(|reader| self.is_needed(*reader)));
        readers
    }
}
