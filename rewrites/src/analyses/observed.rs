//! Observable order: the part of each stream's order that can change a result.
//!
//! The analysis runs backwards over the e-classes of the source. It needs no list of the operators that ignore order, because the
//! encoder has put a [`Logical::Forget`] before each of them.

use super::Encoded;
use super::logs::reached;
use crate::analyses::keys::entries;
use crate::analyses::{keys, lineage};
use crate::language::Node;
use crate::language::condition::Condition;
use crate::{HopKind, Key, Logical};
use egg::Id;
use rustc_hash::{FxHashMap, FxHashSet};
use suki_ir::{Kind, LocationId, LocationKind, Op, OperatorId, Order};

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

impl Encoded {
    /// Returns the observable order of a stream of the source. For a derived stream it knows only [`Observed::BySender`].
    pub(crate) fn observed(&self, stream: Id) -> &Observed {
        let all = self.settled.observed.get_or_init(|| analyze(self));
        all.get(&self.graph.find(stream)).unwrap_or(&Observed::None)
    }

    /// Returns the order that an operator of the source observes in its input.
    pub(crate) fn observed_by(&self, reader: OperatorId) -> Observed {
        let Some(class) = self.definition(reader).or(self.classes[reader.index()]) else { return Observed::None };
        read(self, self.graph.id_to_node(class), self.observed(class))
    }

    /// Returns whether a stream must keep the order of each sender.
    pub(crate) fn keeps_senders(&self, stream: Id) -> bool {
        matches!(self.observed(stream), Observed::BySender(_))
    }

    /// Returns the field of a sent element that arrives as `field`. The ID of the sender has none.
    pub(crate) fn field_before_hop(&self, field: &Key, kind: HopKind, from: LocationId) -> Option<Key> {
        let Key::Path(path) = field else { return None };
        let payload = |is_pair: bool| Vec::from_iter(is_pair.then(|| String::from("1")));
        let received = payload(self.program().location(from).kind != LocationKind::Process);
        Some(Key::Path([&payload(kind == HopKind::Demux)[..], path.strip_prefix(&received[..])?].concat()))
    }
}

fn analyze(encoded: &Encoded) -> FxHashMap<Id, Observed> {
    let (graph, by_sender) = (&encoded.graph, by_sender(encoded));
    let mut nodes: FxHashMap<Id, Vec<&Node>> = FxHashMap::default();
    let mut open: Vec<(Id, Observed)> = read_in_time(encoded).map(|class| (class, Observed::BY_SOME_KEY)).collect();
    let of_inputs = |node: &Node, behind: &Observed| -> Vec<(Id, Observed)> {
        let inputs = match encoded.logical(node) {
            Some(Logical::Variable { origin }) => Vec::from_iter(encoded.definition(*origin)),
            _ => node.children.to_vec(),
        };
        let observed = read(encoded, node, behind);
        inputs.into_iter().map(|input| (graph.find(input), observed.clone())).collect()
    };
    for (position, node) in graph.nodes()[..encoded.written].iter().enumerate() {
        nodes.entry(graph.find(position.into())).or_default().push(node);
        open.extend(of_inputs(node, &Observed::None));
    }
    let mut found: FxHashMap<Id, Observed> = FxHashMap::default();
    while let Some((class, more)) = open.pop() {
        // No reader observes more order than a stream has.
        let more = match (graph[class].data.stream().order, more) {
            (Order::None, _) if !by_sender.contains(&class) => continue,
            (Order::PerKey, Observed::Total) => by_group(encoded, class),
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
    found
}

/// Returns the order that a node observes in its inputs, if `behind` is observed in its result.
fn read(encoded: &Encoded, node: &Node, behind: &Observed) -> Observed {
    let input = || encoded.graph[node.children[0]].data.stream();
    let is_ordered = || input().order != Order::None;
    let by_some_key = || Observed::BY_SOME_KEY.and(behind);
    let Some(logical) = encoded.logical(node) else { return Observed::Total };
    match logical {
        Logical::Forget | Logical::Union | Logical::Keyed(_) => Observed::None,
        Logical::Whole(op) if op.kind() != Kind::Aggregate => Observed::None,
        Logical::Sink { op, .. } if !is_ordered() || !encoded.program().shows_order(op) => Observed::None,
        Logical::Sink { .. } => {
            encoded.client_key(node.children[0]).map_or(Observed::Total, |key| Observed::ByKey(vec![key]))
        }
        Logical::Variable { .. } => behind.clone(),
        // The key of a sequence is in its demands.
        Logical::Stateless(_) if is_ordered() => behind.with_fields(|_| Vec::new()),
        Logical::Stateless(stages) => behind.with_fields(|field| {
            let before = encoded.graph.analysis.lineage.pull_back_confirmed(field, stages, &input().element);
            before.iter().filter_map(lineage::fields).flatten().map(|path| Key::Path(path.to_vec())).collect()
        }),
        // A crash reveals the order of a process, because the receiver has a prefix.
        Logical::Hop { from, .. } if is_ordered() => {
            let is_process = encoded.program().location(*from).kind == LocationKind::Process;
            if is_process && !encoded.has_free_order(node.children[0]) { Observed::Total } else { by_some_key() }
        }
        Logical::Hop { kind, from, .. } => {
            behind.with_fields(|field| Vec::from_iter(encoded.field_before_hop(field, *kind, *from)))
        }
        Logical::Effect { op: Op::Inspect(_), .. } if !is_ordered() => behind.clone(),
        Logical::Effect { op: Op::PersistTo { .. }, .. } => by_some_key(),
        Logical::ArrivalOrder { keyed: true, .. } => by_group(encoded, node.children[0]),
        Logical::ArrivalOrder { .. } if is_ordered() => by_some_key(),
        Logical::ArrivalOrder { .. } => behind.with_fields(|_| Vec::new()),
        Logical::Scan { .. } if *behind != Observed::Total && has_keys(encoded, logical, node) => by_some_key(),
        Logical::Trigger { batch } | Logical::Argument { batch } => {
            let is_split =
                encoded.program().operator(*batch).op.tick().is_some_and(|tick| !encoded.splits(tick).is_empty());
            if is_split { Observed::BY_SOME_KEY } else { Observed::Total }
        }
        _ => Observed::Total,
    }
}

/// Returns whether the state of an unkeyed `scan` can be partitioned, with or without a barrier.
fn has_keys(encoded: &Encoded, scan: &Logical, node: &Node) -> bool {
    let is_divided = |class| encoded.shared_scan(class).is_some() || encoded.locks(class).is_some();
    encoded.graph.lookup(node.clone()).is_some_and(is_divided) || entries(encoded, scan, &node.children).is_some()
}

/// Returns the order of each key of a keyed stream.
fn by_group(encoded: &Encoded, stream: Id) -> Observed {
    let key = keys::has_key_at(encoded, stream, &["0"]).then(|| Key::Path(vec![String::from("0")]));
    Observed::ByKey(Vec::from_iter(key))
}

/// Lists the streams whose timing matters in a way that no node shows: for a scope, for a watermark, for an `ordered_by`, or to stay in step
/// with others.
fn read_in_time(encoded: &Encoded) -> impl Iterator<Item = Id> + '_ {
    let program = encoded.program();
    let is_timed = move |id: &OperatorId| {
        let has_watermark = crate::analyses::combiner::has_watermark(&program.operator(*id).op);
        encoded.is_needed(*id) && (encoded.is_inside[id.index()] || has_watermark)
    };
    let inputs = program.operator_ids().filter(is_timed).flat_map(move |id| &program.operator(id).inputs);
    let bundled = encoded.source_facts.delivery.bundles.iter().flat_map(|bundle| &bundle.streams);
    inputs.chain(bundled).copied().chain(encoded.ordered_by_key()).filter_map(move |id| encoded.class(id))
}

/// Returns the streams that carry each sender's order to some state, including those that the algebra has derived.
fn by_sender(encoded: &Encoded) -> FxHashSet<Id> {
    if !encoded.conditions.hold(Condition::SenderOrder) {
        return FxHashSet::default();
    }
    let (graph, program) = (&encoded.graph, encoded.program());
    let keeps = |id: &OperatorId| encoded.source_facts.delivery.by_sender[id.index()];
    let mut streams: Vec<Id> = program.operator_ids().filter(keeps).flat_map(|id| encoded.classes_of(id)).collect();
    // Stages that have left a tick stand between a stream of the program and its entry.
    for node in graph.classes().filter(|_| !program.ticks.is_empty()).flat_map(|class| &class.nodes) {
        if let Some(Logical::Trigger { batch }) = encoded.logical(node)
            && program.operator(*batch).inputs.iter().all(keeps)
        {
            streams.push(graph.find(node.children[0]));
        }
    }
    reached(streams, |class| {
        let inputs = graph[class].nodes.iter().filter_map(|node| encoded.passed(node));
        inputs.filter(|input| graph[*input].data.stream().order == Order::None).collect()
    })
}
