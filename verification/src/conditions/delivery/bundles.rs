//! Paths that fork from one stream and meet again at a tick, or at the data and the watermark of an operator with `until`.
//!
//! The source pushes each element through all of these paths before it takes the next. So the plan must have the same paths, from
//! one copy of the stream and without a move.

use super::{Broken, Classes, Flow, Graph, reached};
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::{OperatorId, TickId};

/// An operator of the source, and the operator of the plan that stands for it.
type Twins = (OperatorId, OperatorId);

/// Such paths in the source.
#[derive(Default)]
pub(super) struct Bundle {
    /// The operator with `until`, or the entries of the tick.
    pub(super) ends: Vec<OperatorId>,
    /// The streams on the paths.
    pub(super) streams: BTreeSet<OperatorId>,
    /// The streams that reach an end without a hop.
    pub(super) local: BTreeSet<OperatorId>,
    has_watermark: bool,
}

/// Finds the bundles of the source, in which `senders` have an order for each sender.
pub(super) fn of(source: &Graph<'_>, senders: &BTreeSet<OperatorId>) -> Vec<Bundle> {
    let mut entries: BTreeMap<Option<TickId>, Vec<OperatorId>> = BTreeMap::new();
    for id in source.ids().filter(|id| source.flow(*id) == Flow::Entry) {
        entries.entry(source.op(id).tick()).or_default().push(id);
    }
    let watermarks = source.ids().filter(|id| source.flow(*id).has_watermark()).map(|id| of_watermark(source, id));
    let ticks = entries.values().flat_map(|entries| of_tick(source, senders, entries));
    watermarks.chain(ticks).filter(|bundle| !bundle.streams.is_empty()).collect()
}

/// The inputs that reach an operator's result as data, at the same instance and without `unordered`.
fn data_inputs<'a>(source: &Graph<'a>, id: OperatorId) -> &'a [OperatorId] {
    match (source.flow(id), source.inputs(id)) {
        (Flow::Hop | Flow::Move | Flow::Unordered, _) => &[],
        (Flow::PairsUntil | Flow::VotesUntil, [data @ .., _]) => data,
        (_, all) => all,
    }
}

fn of_watermark(source: &Graph<'_>, end: OperatorId) -> Bundle {
    let (inputs, watermark) = (data_inputs(source, end), source.inputs(end).last().copied());
    let before = |id: OperatorId| source.inputs(id).iter().copied().filter(move |_| id != end);
    let data = reached(inputs.iter().copied(), |id| data_inputs(source, id).iter().copied());
    let mut marks = reached(watermark, before);
    let is_feedback = marks.remove(&end);
    let readers = |id: OperatorId| source.readers[id.index()].iter().copied();
    let is_fork = |id: &OperatorId| {
        let as_data = |reader| data.contains(&reader) && data_inputs(source, reader).contains(id);
        readers(*id).any(|reader| reader == end || as_data(reader) != marks.contains(&reader))
    };
    // A watermark that is made of the operator's own results follows its inputs, too.
    let ordered = inputs.iter().copied().filter(|input| is_feedback && source.is_ordered(*input));
    let forks = data.intersection(&marks).copied().filter(is_fork).chain(ordered);
    let streams = reached(forks, |id| readers(id).filter(|id| *id != end && (data.contains(id) || marks.contains(id))));
    let near = reached(watermark, |id| before(id).filter(move |_| !source.flow(id).is_channel()));
    let local = streams.iter().copied().filter(|id| data.contains(id) || near.contains(id)).collect();
    Bundle { ends: vec![end], streams, local, has_watermark: true }
}

/// One bundle for each stream with an order that feeds several entries of a tick.
fn of_tick(source: &Graph<'_>, senders: &BTreeSet<OperatorId>, entries: &[OperatorId]) -> Vec<Bundle> {
    let chain = |entry: &OperatorId| -> Vec<OperatorId> {
        let passes =
            |id| matches!(source.flow(id), Flow::Each | Flow::Inspect | Flow::Running | Flow::Choice | Flow::Scan);
        let first = source.inputs(*entry).first().copied().filter(|id| source.is_outside_ticks(*id));
        let chain = std::iter::successors(first, |id| passes(*id).then(|| source.inputs(*id)[0]));
        chain.take(source.readers.len()).collect()
    };
    let chains: Vec<Vec<OperatorId>> = entries.iter().map(chain).collect();
    let mut passing: BTreeMap<OperatorId, usize> = BTreeMap::new();
    chains.iter().flatten().for_each(|id| *passing.entry(*id).or_default() += 1);
    let mut found: BTreeMap<OperatorId, Bundle> = BTreeMap::new();
    for (entry, chain) in entries.iter().zip(&chains) {
        let is_fork = |at: &usize| {
            let (id, below) = (chain[*at], at.checked_sub(1).map_or(1, |below| passing[&chain[below]]));
            passing[&id] > below && source.flow(id) != Flow::Running && (source.is_ordered(id) || senders.contains(&id))
        };
        let Some(top) = (0..chain.len()).rfind(is_fork) else { continue };
        let bundle = found.entry(chain[top]).or_default();
        bundle.ends.push(*entry);
        bundle.streams.extend(&chain[..=top]);
        bundle.local.extend(&chain[..=top]);
    }
    found.into_values().collect()
}

impl Bundle {
    /// The ends of the bundle with their twins, once for each time that the plan has them.
    pub(super) fn ends_in(&self, plan: &Graph<'_>, classes: &Classes) -> Vec<Vec<Twins>> {
        if let ([end], true) = (&self.ends[..], self.has_watermark) {
            let twins = plan.ids().filter(|id| plan.flow(*id).has_watermark() && classes.are_equal(*end, *id));
            return twins.map(|twin| vec![(*end, twin)]).collect();
        }
        let twins = plan.ids().filter_map(|id| Some((plan.view.origins[id.index()]?, id)));
        vec![twins.filter(|(origin, _)| self.ends.contains(origin)).collect()]
    }

    /// Follows the paths backwards from their ends, in both programs. Returns the streams by which elements enter them.
    pub(super) fn follow(
        &self,
        (source, plan): (&Graph<'_>, &Graph<'_>),
        classes: &Classes,
        mut open: Vec<Twins>,
    ) -> Result<Vec<Twins>, Broken> {
        let overtaken = |id| {
            let reason = if self.has_watermark {
                "a watermark may overtake earlier data"
            } else {
                "one sender's elements may enter a tick out of order, over paths that are no longer synchronized"
            };
            (id, String::from(reason))
        };
        let (mut seen, mut copies, mut roots) = (BTreeSet::new(), BTreeMap::new(), Vec::new());
        while let Some((written, planned)) = open.pop() {
            if !seen.insert((written, planned)) {
                continue;
            }
            let is_local = self.local.contains(&written) || self.ends.contains(&written);
            let is_split = plan.view.program.parts(plan.view.streams[planned.index()].at) > 1;
            if is_local && (*copies.entry(written).or_insert(planned) != planned || is_split && self.has_watermark) {
                return Err(overtaken(planned));
            }
            if self.is_root(source, written) {
                roots.push((written, planned));
            }
            let mut inputs = operands(source, written, |id| self.streams.contains(&id));
            inputs.retain(|input| self.streams.contains(&input.made));
            let planned = behind_moves(plan, planned);
            if !inputs.is_empty() && source.op(written).name() != plan.op(planned).name() {
                return Err(overtaken(planned));
            }
            let is_union = source.flow(written) == Flow::Union && source.is_outside_ticks(written);
            let mut twins = operands(plan, planned, |_| true);
            for input in inputs {
                let in_step = is_local && source.flow(written) != Flow::Hop && self.local.contains(&input.made);
                // A root may be moved before its paths fork.
                let next = |twin: &Operand| if in_step { twin.read } else { twin.made };
                let is_twin = |twin: &Operand| {
                    (is_union || twin.position == input.position) && classes.are_equal(input.made, next(twin))
                };
                let twin = twins.remove(twins.iter().position(is_twin).ok_or(overtaken(planned))?);
                if in_step && (twin.is_in_moved_union || twin.read != twin.made && !self.is_root(source, input.made)) {
                    return Err(overtaken(planned));
                }
                open.push((input.made, next(&twin)));
            }
        }
        Ok(roots)
    }

    /// Whether elements enter the local paths by this stream.
    fn is_root(&self, source: &Graph<'_>, id: OperatorId) -> bool {
        let is_first = || !source.inputs(id).iter().any(|input| self.local.contains(input));
        self.local.contains(&id) && (source.flow(id) == Flow::Hop || is_first())
    }
}

/// An argument of an operator.
struct Operand {
    position: usize,
    /// The operator that is read.
    read: OperatorId,
    /// The operator that makes the stream, behind all moves.
    made: OperatorId,
    /// Whether it is read by a nested union whose result is moved.
    is_in_moved_union: bool,
}

fn behind_moves(graph: &Graph<'_>, id: OperatorId) -> OperatorId {
    let before = |id: &OperatorId| (graph.flow(*id) == Flow::Move).then(|| graph.inputs(*id)[0]);
    std::iter::successors(Some(id), before).take(graph.readers.len()).last().unwrap_or(id)
}

/// The arguments of an operator. Outside ticks, those of a union include those of the nested unions that `opens`.
fn operands(graph: &Graph<'_>, id: OperatorId, opens: impl Fn(OperatorId) -> bool) -> Vec<Operand> {
    let is_union = |id| graph.flow(id) == Flow::Union && graph.is_outside_ticks(id);
    let (mut open, mut found) = (vec![(id, false)], Vec::new());
    while let Some((reader, is_in_moved_union)) = open.pop() {
        for (position, read) in graph.inputs(reader).iter().copied().enumerate() {
            let made = behind_moves(graph, read);
            if is_union(id) && is_union(made) && opens(made) {
                open.push((made, is_in_moved_union || made != read));
            } else {
                found.push(Operand { position, read, made, is_in_moved_union });
            }
        }
    }
    found
}
