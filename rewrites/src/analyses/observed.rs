//! Observable order: the part of each stream's order that can change a result.
//!
//! The analysis runs backwards over the e-classes of the source. It needs no list of the operators that ignore order, because the
//! encoder has put a [`Logical::Forget`] before each of them.

use super::gaps::FreeSends;
use super::reached;
use super::senders::{field_before_hop, passed};
use super::view::View;
use crate::analyses::keys::entries;
use crate::analyses::{keys, lineage};
use crate::language::Node;
use crate::language::condition::Condition;
use crate::{Key, Logical};
use egg::Id;
use rustc_hash::{FxHashMap, FxHashSet};
use std::cell::LazyCell;
use suki_ir::delivery::Delivery;
use suki_ir::{Kind, LocationKind, Op, OperatorId, Order, TickId};

/// The observable part of a stream's order. The listed fields are known to be part of the key of every reader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Observed {
    /// Every path discards the order.
    None,
    /// Each reader may be partitioned by some key. The demands for the stream carry these keys, and a plan needs one that all share.
    ByKey(Vec<Key>),
    /// The stream has no order as a whole, but the order of each sender is read.
    BySender(Vec<Key>),
    /// Some reader needs the whole sequence at one instance.
    Total,
}

impl Observed {
    /// An order that is read by keys of which no field is known.
    const BY_SOME_KEY: Self = Self::ByKey(Vec::new());

    /// Returns the order that two readers observe together.
    fn and(self, other: &Self) -> Self {
        match (self, other) {
            (Self::None, other) => other.clone(),
            (own, Self::None) => own,
            (Self::Total, _) | (_, Self::Total) => Self::Total,
            (own, other) => {
                own.with_fields(|field| Vec::from_iter(other.fields().contains(field).then(|| field.clone())))
            }
        }
    }

    /// Returns the fields by which a stream may be partitioned without losing an observable order.
    pub(crate) fn fields(&self) -> &[Key] {
        match self {
            Self::ByKey(fields) | Self::BySender(fields) => fields,
            Self::None | Self::Total => &[],
        }
    }

    fn with_fields(&self, replace: impl Fn(&Key) -> Vec<Key>) -> Self {
        match self {
            Self::ByKey(fields) | Self::BySender(fields) => Self::ByKey(fields.iter().flat_map(replace).collect()),
            other => other.clone(),
        }
    }
}

/// The facts about the source that the analysis reads.
#[derive(Clone, Copy)]
pub(super) struct Inputs<'a> {
    pub delivery: &'a Delivery,
    pub free_sends: &'a FreeSends,
    /// The streams that an `ordered_by` restricts.
    pub ordered_by_key: &'a [OperatorId],
    /// For each operator, whether the rules for scopes place it.
    pub is_inside: &'a [bool],
}

/// The scans and ticks that read by key only because of a barrier, of locks or of a split.
///
/// They change how much of an order is observable, but never whether any of it is.
#[derive(Default)]
pub(super) struct Divided {
    pub scans: FxHashSet<Id>,
    pub ticks: FxHashSet<TickId>,
}

/// The observable order of each class. It is valid until classes are merged.
#[derive(Default)]
pub(crate) struct ObservedOrders(FxHashMap<Id, Observed>);

impl ObservedOrders {
    /// Returns the observable order of a stream of the source. For a derived stream it knows only [`Observed::BySender`].
    pub(crate) fn get(&self, view: View<'_>, stream: Id) -> &Observed {
        self.0.get(&view.graph.find(stream)).unwrap_or(&Observed::None)
    }

    /// Returns whether an operator of the source observes some order in its input.
    pub(crate) fn is_observer(&self, view: View<'_>, free_sends: &FreeSends, reader: OperatorId) -> bool {
        let Some(class) = view.definition(reader).or(view.classes[reader.index()]) else { return false };
        read(view, free_sends, &Divided::default(), view.graph.id_to_node(class), self.get(view, class))
            != Observed::None
    }
}

/// Each free `send` whose receiver does not read the order, and the stages behind it, which may move to the sender.
#[derive(Default)]
pub(crate) struct UnreadOrders(FxHashSet<OperatorId>);

impl UnreadOrders {
    pub(super) fn of(view: View<'_>, inputs: Inputs<'_>, readers: &[Vec<OperatorId>]) -> Self {
        let observed = LazyCell::new(|| analyze(view, inputs, &Divided::default()));
        let is_unread = |hop: &OperatorId| {
            view.class(*hop).is_some_and(|class| *observed.get(view, class) == Observed::None)
                && view.definition(*hop).is_none()
        };
        let is_stage = |id: &OperatorId| {
            view.program().operator(*id).op.kind() == Kind::Stateless
                && view.streams()[id.index()].order == Order::Total
        };
        let stages = |id: OperatorId| readers[id.index()].iter().copied().filter(is_stage).collect();
        Self(reached(inputs.free_sends.hops().filter(is_unread), stages))
    }

    /// Returns whether `received` arrives in an order that the sender may discard.
    pub(crate) fn contains(&self, view: View<'_>, received: Id) -> bool {
        self.0.iter().any(|id| view.is_class_of(*id, received))
    }
}

/// Finds the observable order of each class.
pub(super) fn analyze(view: View<'_>, given: Inputs<'_>, divided: &Divided) -> ObservedOrders {
    let (graph, by_sender) = (view.graph, by_sender(view, given.delivery));
    let mut nodes: FxHashMap<Id, Vec<&Node>> = FxHashMap::default();
    let mut open: Vec<(Id, Observed)> = read_in_time(view, given).map(|class| (class, Observed::BY_SOME_KEY)).collect();
    let of_inputs = |node: &Node, behind: &Observed| -> Vec<(Id, Observed)> {
        let inputs = match view.logical(node) {
            Some(Logical::Variable { origin }) => Vec::from_iter(view.definition(*origin)),
            _ => node.children.to_vec(),
        };
        let observed = read(view, given.free_sends, divided, node, behind);
        inputs.into_iter().map(|input| (graph.find(input), observed.clone())).collect()
    };
    for (position, node) in graph.nodes()[..view.written].iter().enumerate() {
        nodes.entry(graph.find(position.into())).or_default().push(node);
        open.extend(of_inputs(node, &Observed::None));
    }
    let mut found: FxHashMap<Id, Observed> = FxHashMap::default();
    while let Some((class, more)) = open.pop() {
        // No reader observes more order than a stream has.
        let more = match (graph[class].data.stream().order, more) {
            (Order::None, _) if !by_sender.contains(&class) => continue,
            (Order::PerKey, Observed::Total) => by_group(view, class),
            (_, more) => more,
        };
        let known = found.entry(class).or_insert(Observed::None);
        let all = known.clone().and(&more);
        if all != *known {
            open.extend(nodes.get(&class).into_iter().flatten().flat_map(|node| of_inputs(node, &all)));
            *known = all;
        }
    }
    for class in by_sender {
        let known = found.entry(class).or_insert(Observed::None);
        *known = Observed::BySender(known.fields().to_vec());
    }
    ObservedOrders(found)
}

/// Returns the order that a node observes in its inputs, if `behind` is observed in its result.
fn read(view: View<'_>, free_sends: &FreeSends, divided: &Divided, node: &Node, behind: &Observed) -> Observed {
    let input = || view.graph[node.children[0]].data.stream();
    let is_ordered = || input().order != Order::None;
    let by_some_key = || Observed::BY_SOME_KEY.and(behind);
    let Some(logical) = view.logical(node) else { return Observed::Total };
    match logical {
        Logical::Forget | Logical::Union | Logical::Keyed(_) => Observed::None,
        Logical::Whole(op) if op.kind() != Kind::Aggregate => Observed::None,
        Logical::Sink { op, .. } if !is_ordered() || !view.program().shows_order(op) => Observed::None,
        Logical::Sink { .. } => {
            view.client_key(node.children[0]).map_or(Observed::Total, |key| Observed::ByKey(vec![key]))
        }
        Logical::Variable { .. } => behind.clone(),
        // The key of a sequence is in its demands.
        Logical::Stateless(_) if is_ordered() => behind.with_fields(|_| Vec::new()),
        Logical::Stateless(stages) => behind.with_fields(|field| {
            let before = view.graph.analysis.lineage.pull_back_confirmed(field, stages, &input().element);
            before.iter().filter_map(lineage::fields).flatten().map(|path| Key::Path(path.to_vec())).collect()
        }),
        // A crash reveals the order of a process, because the receiver has a prefix.
        Logical::Hop { from, .. } if is_ordered() => {
            let is_process = view.program().location(*from).kind == LocationKind::Process;
            if is_process && !free_sends.has_free_order(view, node.children[0]) {
                Observed::Total
            } else {
                by_some_key()
            }
        }
        Logical::Hop { kind, from, .. } => {
            behind.with_fields(|field| Vec::from_iter(field_before_hop(view, field, *kind, *from)))
        }
        Logical::Effect { op: Op::Inspect(_), .. } if !is_ordered() => behind.clone(),
        Logical::Effect { op: Op::PersistTo { .. }, .. } => by_some_key(),
        Logical::ArrivalOrder { keyed: true, .. } => by_group(view, node.children[0]),
        Logical::ArrivalOrder { .. } if is_ordered() => by_some_key(),
        Logical::ArrivalOrder { .. } => behind.with_fields(|_| Vec::new()),
        Logical::Scan { .. } if *behind != Observed::Total && has_keys(view, divided, logical, node) => by_some_key(),
        Logical::Trigger { batch } | Logical::Argument { batch } => {
            let is_split = view.program().operator(*batch).op.tick().is_some_and(|tick| divided.ticks.contains(&tick));
            if is_split { Observed::BY_SOME_KEY } else { Observed::Total }
        }
        _ => Observed::Total,
    }
}

/// Returns whether the state of an unkeyed `scan` can be partitioned, with or without a barrier.
fn has_keys(view: View<'_>, divided: &Divided, scan: &Logical, node: &Node) -> bool {
    let is_divided = |class| divided.scans.contains(&class);
    view.graph.lookup(node.clone()).is_some_and(is_divided) || entries(view, scan, &node.children).is_some()
}

/// Returns the order of each key of a keyed stream.
fn by_group(view: View<'_>, stream: Id) -> Observed {
    let key = keys::has_key_at(view, stream, &["0"]).then(|| Key::Path(vec![String::from("0")]));
    Observed::ByKey(Vec::from_iter(key))
}

/// Lists the streams whose timing matters in a way that no node shows: for a scope, for a watermark, for an `ordered_by`, or to stay in step
/// with others.
fn read_in_time<'a>(view: View<'a>, given: Inputs<'a>) -> impl Iterator<Item = Id> {
    let program = view.program();
    let is_timed = move |id: &OperatorId| {
        let has_watermark = crate::analyses::combiner::has_watermark(&program.operator(*id).op);
        view.is_needed(*id) && (given.is_inside[id.index()] || has_watermark)
    };
    let inputs = program.operator_ids().filter(is_timed).flat_map(move |id| &program.operator(id).inputs);
    let bundled = given.delivery.bundles.iter().flat_map(|bundle| &bundle.streams);
    inputs.chain(bundled).chain(given.ordered_by_key).copied().filter_map(move |id| view.class(id))
}

/// Returns the streams that carry each sender's order to some state, including those that the algebra has derived.
fn by_sender(view: View<'_>, delivery: &Delivery) -> FxHashSet<Id> {
    if !view.conditions.hold(Condition::SenderOrder) {
        return FxHashSet::default();
    }
    let (graph, program) = (view.graph, view.program());
    let keeps = |id: &OperatorId| delivery.by_sender[id.index()];
    let mut streams: Vec<Id> = program.operator_ids().filter(keeps).flat_map(|id| view.classes_of(id)).collect();
    // Stages that have left a tick stand between a stream of the program and its entry.
    for node in graph.classes().filter(|_| !program.ticks.is_empty()).flat_map(|class| &class.nodes) {
        if let Some(Logical::Trigger { batch }) = view.logical(node)
            && program.operator(*batch).inputs.iter().all(keeps)
        {
            streams.push(graph.find(node.children[0]));
        }
    }
    reached(streams, |class| {
        let inputs = graph[class].nodes.iter().filter_map(|node| passed(view, node));
        inputs.filter(|input| graph[*input].data.stream().order == Order::None).collect()
    })
}
