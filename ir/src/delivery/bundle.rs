//! Paths that fork from one stream and meet again at state that depends on timing.

use super::{Graph, reached};
use crate::{Kind, Op, OperatorId};
use std::collections::{BTreeMap, BTreeSet};

/// Paths from one stream to a tick, or to the data and the watermark of an operator with `until`.
///
/// A process pushes each element through all of these paths before it takes the next. A channel on one of them would let later
/// elements overtake earlier ones on another.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Bundle {
    /// The operator with `until`, or the `batch` and `snapshot` operators, at which the paths end.
    pub ends: Vec<OperatorId>,
    /// The streams on the paths, from the forks on.
    pub streams: BTreeSet<OperatorId>,
    /// The streams that reach an end without a hop. Only a watermark may take a way through other locations.
    pub local: BTreeSet<OperatorId>,
    /// The local streams by which elements enter the bundle.
    pub roots: BTreeSet<OperatorId>,
    /// See [`Self::data`].
    data: BTreeSet<OperatorId>,
    /// Edges that lead from the data only to the watermark: stream, reader and argument position.
    pub(super) late: BTreeSet<(OperatorId, OperatorId, usize)>,
}

impl Bundle {
    /// Returns the local streams that must stay ahead of the watermark. The bundle of a tick has none.
    pub fn data(&self) -> &BTreeSet<OperatorId> {
        &self.data
    }
}

pub(super) fn bundles(graph: &Graph, by_sender: &[bool]) -> Vec<Bundle> {
    let mut entries: Vec<Vec<OperatorId>> = vec![Vec::new(); graph.program.ticks.len()];
    let mut found = Vec::new();
    for id in graph.program.operator_ids() {
        match graph.op(id) {
            Op::Batch(tick) if graph.program.tick_kind(*tick).is_scope() => {}
            Op::Batch(tick) | Op::Snapshot(tick) => entries[tick.index()].push(id),
            op if has_watermark(op) => found.extend(of_watermark(graph, id)),
            _ => {}
        }
    }
    for entries in entries.iter().filter(|entries| entries.len() > 1) {
        found.extend(of_tick(graph, by_sender, entries));
    }
    found
}

fn has_watermark(op: &Op) -> bool {
    matches!(op, Op::Join { until: Some(_) } | Op::Quorum { until: Some(_), .. })
}

fn is_channel(graph: &Graph, id: OperatorId) -> bool {
    matches!(graph.op(id).kind(), Kind::Hop | Kind::Move)
}

/// The inputs whose elements an operator handles without a channel and without giving up their order explicitly.
fn data_inputs<'a>(graph: &'a Graph, id: OperatorId) -> &'a [OperatorId] {
    let inputs = graph.inputs(id);
    if is_channel(graph, id) || *graph.op(id) == Op::Unordered {
        return &[];
    }
    &inputs[..inputs.len().saturating_sub(usize::from(has_watermark(graph.op(id))))]
}

/// The bundle of an operator whose watermark is derived from a stream that also feeds its data.
fn of_watermark(graph: &Graph, end: OperatorId) -> Option<Bundle> {
    let (watermark, inputs) = graph.inputs(end).split_last()?;
    let before = |id: OperatorId| if id == end { &[][..] } else { graph.inputs(id) };
    let data = reached(inputs.iter().copied(), |id| data_inputs(graph, id).iter().copied());
    let mut marks = reached([*watermark], |id| before(id).iter().copied());
    let is_feedback = marks.remove(&end);
    let forks = |id: &OperatorId| {
        let leads_to_data = |reader| data.contains(reader) && data_inputs(graph, *reader).contains(id);
        graph.readers[id.index()].iter().any(|reader| *reader == end || leads_to_data(reader) != marks.contains(reader))
    };
    let forks = data.intersection(&marks).copied().filter(forks);
    // A watermark that is made of the operator's own results follows its inputs, too.
    let ordered = inputs.iter().copied().filter(|input| is_feedback && graph.is_ordered(*input));
    let on_path = |id: &OperatorId| *id != end && (data.contains(id) || marks.contains(id));
    let streams = reached(forks.chain(ordered), |id| graph.readers[id.index()].iter().copied().filter(on_path));
    let near = reached([*watermark], |id| before(id).iter().copied().filter(move |_| !is_channel(graph, id)));
    let local: BTreeSet<OperatorId> =
        streams.iter().copied().filter(|id| data.contains(id) || near.contains(id)).collect();
    let is_root = |id: &OperatorId| is_channel(graph, *id) || !graph.inputs(*id).iter().any(|id| local.contains(id));
    let roots = local.iter().copied().filter(is_root).collect();
    let mut late = BTreeSet::new();
    for reader in streams.difference(&data).copied().chain([end]) {
        for (position, input) in graph.inputs(reader).iter().enumerate() {
            if data.contains(input) && local.contains(input) && (reader != end || position == inputs.len()) {
                late.insert((*input, reader, position));
            }
        }
    }
    let data = &data & &local;
    (!streams.is_empty()).then(|| Bundle { ends: vec![end], streams, local, roots, data, late })
}

/// The bundles of the entries of one tick: each has the entries that are fed by one stream with an order.
fn of_tick(graph: &Graph, by_sender: &[bool], entries: &[OperatorId]) -> Vec<Bundle> {
    let is_outside = |id: &OperatorId| graph.streams[id.index()].group().or(graph.streams[id.index()].scope).is_none();
    let passes = |id: OperatorId| match graph.op(id) {
        Op::ArrivalOrder | Op::Scan { .. } => true,
        // Elements wait for the disk here, so that those on other paths overtake them anyway.
        Op::PersistTo { .. } => false,
        _ => graph.keeps_order(id) && !is_channel(graph, id),
    };
    let chain = |entry: &OperatorId| -> Vec<OperatorId> {
        let before = |id: &OperatorId| graph.first(*id).filter(|_| passes(*id));
        std::iter::successors(graph.first(*entry).filter(is_outside), before).take(graph.streams.len()).collect()
    };
    let chains: Vec<Vec<OperatorId>> = entries.iter().map(chain).collect();
    let mut passing: BTreeMap<OperatorId, usize> = BTreeMap::new();
    chains.iter().flatten().for_each(|id| *passing.entry(*id).or_default() += 1);
    let mut found: BTreeMap<OperatorId, Bundle> = BTreeMap::new();
    for (entry, chain) in entries.iter().zip(&chains) {
        let is_fork = |at: &usize| {
            let (id, below) = (chain[*at], at.checked_sub(1).map_or(1, |below| passing[&chain[below]]));
            let has_order = graph.is_ordered(id) || by_sender[id.index()];
            passing[&id] > below && has_order && !graph.streams[id.index()].shape.is_running()
        };
        let Some(top) = (0..chain.len()).rfind(is_fork) else { continue };
        let bundle = found.entry(chain[top]).or_default();
        bundle.ends.push(*entry);
        bundle.roots.insert(chain[top]);
        bundle.streams.extend(&chain[..=top]);
        bundle.local.extend(&chain[..=top]);
    }
    found.into_values().collect()
}
