//! Sequences that one process sends to another, and the gaps that a crash may leave in them.
//!
//! After a crash of the sender, the receiver has a prefix. If several partitions send or receive, each channel delivers a prefix of its
//! share. That is allowed if the order is *free*: an `arrival_order` chose it and no other operator has observed it, so the program could
//! have produced these elements first.

use super::logs::reached;
use super::{Encoded, Observed};
use crate::Logical;
use crate::analyses::keys::entries;
use crate::language::Node;
use crate::language::condition::Condition;
use egg::Id;
use rustc_hash::FxHashSet;
use suki_ir::{Kind, LocationId, LocationKind, Op, OperatorId, Order};

/// A `send` of a sequence whose order is free.
pub(super) struct FreeSend {
    hop: OperatorId,
    /// The `arrival_order`, which may be at an earlier process.
    order: OperatorId,
    /// The first `scan` behind it. From there on, the elements of each key must stay in order.
    scan: Option<OperatorId>,
    /// If the receiver does not read the order: the `send`, and the stages behind it that may move to the sender.
    unread: FxHashSet<OperatorId>,
}

/// The streams and channels that free orders affect, computed after the algebraic rules.
#[derive(Default)]
pub(super) struct Gaps {
    /// The streams between the `arrival_order` and the `send`.
    free: FxHashSet<Id>,
    /// The streams between the first `scan` and the `send`.
    in_place: FxHashSet<Id>,
    /// Each process and location between which some sequence must arrive at one instance, unless its sender has the same key.
    single_channels: FxHashSet<(LocationId, LocationId)>,
}

impl Gaps {
    pub(super) fn of(encoded: &Encoded) -> Self {
        let behind = |first: fn(&FreeSend) -> Option<OperatorId>| -> FxHashSet<Id> {
            let sends = encoded.free_sends.iter();
            sends
                .filter_map(|send| Some(up_to_hop(encoded, encoded.class(first(send)?)?, send.hop)))
                .flatten()
                .collect()
        };
        let is_spread = |hop: &OperatorId| encoded.free_sends.iter().any(|it| it.hop == *hop && it.scan.is_none());
        let ends = |hop: OperatorId| Some((sender_of_sequence(encoded, hop)?, encoded.streams()[hop.index()].at));
        Self {
            free: behind(|send| Some(send.order)),
            in_place: behind(|send| send.scan),
            single_channels: encoded.program().operator_ids().filter(|id| !is_spread(id)).filter_map(ends).collect(),
        }
    }
}

/// Returns the sender, if `hop` is a needed and reliable network operator by which a process sends a sequence.
fn sender_of_sequence(encoded: &Encoded, hop: OperatorId) -> Option<LocationId> {
    let operator = encoded.program().operator(hop);
    let is_reliable = operator.op.kind() == Kind::Hop && !encoded.may_be_lost(hop) && encoded.is_needed(hop);
    let sent = &encoded.streams()[operator.inputs.first().filter(|_| is_reliable)?.index()];
    (sent.order == Order::Total && encoded.program().location(sent.at).kind == LocationKind::Process).then_some(sent.at)
}

/// Follows the sequence of `hop` back to an `arrival_order` that could have put any of its elements first.
fn free_send(encoded: &Encoded, readers: &[Vec<OperatorId>], hop: OperatorId) -> Option<FreeSend> {
    let (program, streams, subset) = (encoded.program(), encoded.streams(), encoded.graph.analysis.lineage.subset());
    let (mut id, mut scans, mut senders) = (hop, Vec::new(), Vec::new());
    loop {
        let operator = program.operator(id);
        let input = *operator.inputs.first()?;
        match &operator.op {
            // Each receiver of a `broadcast` or `demux` could have other gaps.
            Op::Send { to, .. } if id == hop || encoded.definition(id).is_none() => {
                let from = sender_of_sequence(encoded, id).filter(|from| !senders.contains(from))?;
                if !encoded.conditions.hold(Condition::GapsUnobservable) {
                    return Some(FreeSend { hop, order: input, scan: None, unread: FxHashSet::default() });
                }
                senders.push(Some(from).filter(|from| !encoded.recovers(*from) && !encoded.recovers(*to))?);
            }
            Op::ArrivalOrder if streams[input.index()].order == Order::None => break,
            Op::ArrivalOrder | Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::PersistTo { .. } => {}
            Op::FlatMap(closure) if subset.returns_option(closure.text()) => {}
            Op::Scan { step, .. } if subset.emits_at_most_one(step.text()) => scans.push(id),
            _ => return None,
        }
        id = Some(input).filter(|input| readers[input.index()].len() == 1)?;
    }
    // A scan that stays on one instance gains nothing.
    let has_tables = |scan: &OperatorId| {
        let operator = program.operator(*scan);
        let head = Logical::Scan { op: operator.op.clone(), keyed: false };
        encoded.class(operator.inputs[0]).is_some_and(|input| entries(encoded, &head, &[input]).is_some())
    };
    scans.iter().all(has_tables).then(|| FreeSend {
        hop,
        order: id,
        scan: scans.last().copied(),
        unread: FxHashSet::default(),
    })
}

/// Returns the streams from `first` to the input of `hop`, including those that the algebra has derived.
fn up_to_hop(encoded: &Encoded, first: Id, hop: OperatorId) -> FxHashSet<Id> {
    let (graph, last) = (&encoded.graph, sender_of_sequence(encoded, hop));
    reached([first], |class| {
        let continues = |node: &Node| {
            node.children.iter().any(|child| graph.find(*child) == class)
                && !matches!(encoded.logical(node), Some(Logical::Hop { from, .. }) if Some(*from) == last)
        };
        encoded.readers(class).filter(|reader| graph[*reader].nodes.iter().any(continues)).collect()
    })
}

impl Encoded {
    /// Finds the free orders of a program that has just been encoded.
    pub(super) fn find_free_sends(&mut self) {
        let hops = Vec::from_iter(self.program().operator_ids().filter(|id| sender_of_sequence(self, *id).is_some()));
        let readers = if hops.is_empty() { Vec::new() } else { self.needed_readers() };
        self.free_sends = hops.into_iter().filter_map(|hop| free_send(self, &readers, hop)).collect();
        for position in 0..self.free_sends.len() {
            let hop = self.free_sends[position].hop;
            let is_unread = self.class(hop).is_some_and(|class| *self.observed(class) == Observed::None);
            let is_stage = |id: &OperatorId| {
                self.program().operator(*id).op.kind() == Kind::Stateless
                    && self.streams()[id.index()].order == Order::Total
            };
            let stages = |id: OperatorId| readers[id.index()].iter().copied().filter(is_stage).collect();
            let unread = reached((is_unread && self.definition(hop).is_none()).then_some(hop), stages);
            self.free_sends[position].unread = unread;
        }
    }

    /// Returns whether the source sends `stream` in a free order.
    pub(crate) fn has_free_order(&self, stream: Id) -> bool {
        self.free_sends.iter().any(|send| self.is_class_of(self.program().operator(send.hop).inputs[0], stream))
    }

    /// Returns whether `received` arrives in an order that the sender may discard.
    pub(crate) fn has_unread_order(&self, received: Id) -> bool {
        self.free_sends.iter().flat_map(|send| &send.unread).any(|id| self.is_class_of(*id, received))
    }

    /// Returns whether a plan may send `stream` in shares, as far as crashes are concerned.
    pub(crate) fn may_send_shares(&self, stream: Id) -> bool {
        self.settled.gaps.free.contains(&stream)
    }

    /// Returns whether a stream must reach its `send` in the order in which each partition of a scan has produced it.
    pub(crate) fn is_sent_in_place(&self, stream: Id) -> bool {
        self.settled.gaps.in_place.contains(&stream)
    }

    /// Returns whether the sequences that `from` sends to `to` must each arrive at one instance.
    pub(crate) fn needs_single_channel(&self, from: LocationId, to: LocationId) -> bool {
        self.settled.gaps.single_channels.contains(&(from, to))
    }

    /// Returns for each operator the readers that some output needs.
    pub(crate) fn needed_readers(&self) -> Vec<Vec<OperatorId>> {
        let mut readers = self.program().consumers();
        readers.iter_mut().for_each(|readers| readers.retain(|reader| self.is_needed(*reader)));
        readers
    }
}
