//! Sequences that one process sends to another, and the gaps that a crash may leave in them.
//!
//! After a crash of the sender, the receiver has a prefix. If several partitions send or receive, each channel delivers a prefix of its
//! share. That is allowed if the order is *free*: the guarantees of its stream say so, and no other operator has observed it.
//! The program could then have produced these elements first.

use super::reached;
use super::view::View;
use crate::Logical;
use crate::analyses::keys::entries;
use crate::language::Node;
use crate::language::condition::Condition;
use egg::Id;
use rustc_hash::FxHashSet;
use suki_ir::guarantees::Guarantees;
use suki_ir::{Kind, LocationId, LocationKind, Op, OperatorId, Order};

/// A `send` of a sequence whose order is free.
struct FreeSend {
    hop: OperatorId,
    /// The `arrival_order`, which may be at an earlier process.
    order: OperatorId,
    /// The first `scan` behind it. From there on, the elements of each key must stay in order.
    scan: Option<OperatorId>,
}

/// The `send` operators of the source whose order is free.
#[derive(Default)]
pub(crate) struct FreeSends(Vec<FreeSend>);

impl FreeSends {
    /// Finds the free orders of a program that has just been encoded.
    pub(super) fn of(view: View<'_>, guarantees: &Guarantees, readers: &[Vec<OperatorId>]) -> Self {
        Self(view.program().operator_ids().filter_map(|hop| free_send(view, guarantees, readers, hop)).collect())
    }

    /// Lists the operators.
    pub(super) fn hops(&self) -> impl Iterator<Item = OperatorId> {
        self.0.iter().map(|send| send.hop)
    }

    /// Returns whether the source sends `stream` in a free order.
    pub(crate) fn has_free_order(&self, view: View<'_>, stream: Id) -> bool {
        self.hops().any(|hop| view.is_class_of(view.program().operator(hop).inputs[0], stream))
    }
}

/// The streams and channels that free orders affect, computed after the algebraic rules.
#[derive(Default)]
pub(crate) struct Gaps {
    /// The streams between the `arrival_order` and the `send`.
    free: FxHashSet<Id>,
    /// The streams between the first `scan` and the `send`.
    in_place: FxHashSet<Id>,
    /// Each process and location between which some sequence must arrive at one instance, unless its sender has the same key.
    single_channels: FxHashSet<(LocationId, LocationId)>,
}

impl Gaps {
    pub(super) fn of(view: View<'_>, free: &FreeSends) -> Self {
        let behind = |first: fn(&FreeSend) -> Option<OperatorId>| -> FxHashSet<Id> {
            let sends = free.0.iter();
            sends.filter_map(|send| Some(up_to_hop(view, view.class(first(send)?)?, send.hop))).flatten().collect()
        };
        let is_spread = |hop: &OperatorId| free.0.iter().any(|it| it.hop == *hop && it.scan.is_none());
        let ends = |hop: OperatorId| Some((sender_of_sequence(view, hop)?, view.streams()[hop.index()].at));
        Self {
            free: behind(|send| Some(send.order)),
            in_place: behind(|send| send.scan),
            single_channels: view.program().operator_ids().filter(|id| !is_spread(id)).filter_map(ends).collect(),
        }
    }

    /// Returns whether a plan may send `stream` in shares, as far as crashes are concerned.
    pub(crate) fn may_send_shares(&self, stream: Id) -> bool {
        self.free.contains(&stream)
    }

    /// Returns whether a stream must reach its `send` in the order in which each partition of a scan has produced it.
    pub(crate) fn is_sent_in_place(&self, stream: Id) -> bool {
        self.in_place.contains(&stream)
    }

    /// Returns whether the sequences that `from` sends to `to` must each arrive at one instance.
    pub(crate) fn needs_single_channel(&self, from: LocationId, to: LocationId) -> bool {
        self.single_channels.contains(&(from, to))
    }
}

/// Returns the sender, if `hop` is a needed and reliable network operator by which a process sends a sequence.
fn sender_of_sequence(view: View<'_>, hop: OperatorId) -> Option<LocationId> {
    let operator = view.program().operator(hop);
    let is_reliable = operator.op.kind() == Kind::Hop && !view.may_be_lost(hop) && view.is_needed(hop);
    let sent = &view.streams()[operator.inputs.first().filter(|_| is_reliable)?.index()];
    (sent.order == Order::Total && view.program().location(sent.at).kind == LocationKind::Process).then_some(sent.at)
}

fn free_send(
    view: View<'_>,
    guarantees: &Guarantees,
    readers: &[Vec<OperatorId>],
    hop: OperatorId,
) -> Option<FreeSend> {
    let program = view.program();
    let (op, input) = (|id| &program.operator(id).op, |id| program.operator(id).inputs[0]);
    let mut senders = FxHashSet::from_iter([sender_of_sequence(view, hop)?]);
    if !view.conditions.hold(Condition::GapsUnobservable) {
        return matches!(op(hop), Op::Send { .. }).then(|| FreeSend { hop, order: input(hop), scan: None });
    }
    let order = guarantees[hop].free_order?;
    let path = Vec::from_iter(std::iter::successors(Some(input(hop)), |id| (*id != order).then(|| input(*id))));
    let is_private = path.iter().all(|id| readers[id.index()].len() == 1);
    let is_acyclic = path.iter().filter(|id| op(**id).kind() == Kind::Hop).all(|id| {
        view.definition(*id).is_none() && sender_of_sequence(view, *id).is_some_and(|from| senders.insert(from))
    });
    let scans = Vec::from_iter(path.into_iter().filter(|id| matches!(op(*id), Op::Scan { .. })));
    // A scan that stays on one instance gains nothing.
    let has_tables = |scan: &OperatorId| {
        let operator = program.operator(*scan);
        let head = Logical::Scan { op: operator.op.clone(), keyed: false };
        view.class(operator.inputs[0]).is_some_and(|input| entries(view, &head, &[input]).is_some())
    };
    (is_private && is_acyclic && scans.iter().all(has_tables)).then(|| FreeSend {
        hop,
        order,
        scan: scans.last().copied(),
    })
}

/// Returns the streams from `first` to the input of `hop`, including those that the algebra has derived.
fn up_to_hop(view: View<'_>, first: Id, hop: OperatorId) -> FxHashSet<Id> {
    let (graph, last) = (view.graph, sender_of_sequence(view, hop));
    reached([first], |class| {
        let continues = |node: &Node| {
            node.children.iter().any(|child| graph.find(*child) == class)
                && !matches!(view.logical(node), Some(Logical::Hop { from, .. }) if Some(*from) == last)
        };
        view.readers(class).filter(|reader| graph[*reader].nodes.iter().any(continues)).collect()
    })
}
