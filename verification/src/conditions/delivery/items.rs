//! Recovered elements and the items of a `source_iter` are handled before any input of their location, and a replay repeats the original order.

use super::{Broken, Flow, Graph, reached};
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::{OperatorId, Shape};

/// Returns the streams that carry recovered elements or the items of a `source_iter`.
pub(super) fn first(graph: &Graph<'_>) -> BTreeSet<OperatorId> {
    carrying(graph, graph.ids().filter(|id| matches!(graph.flow(*id), Flow::Items | Flow::Recover)))
}

/// Returns the streams of a plan that get such elements through a move, and so no longer before other input.
pub(super) fn late(plan: &Graph<'_>) -> BTreeSet<OperatorId> {
    moved(plan, &first(plan))
}

fn moved(plan: &Graph<'_>, carrying: &BTreeSet<OperatorId>) -> BTreeSet<OperatorId> {
    let moves = carrying.iter().copied().filter(|id| plan.flow(*id) == Flow::Move);
    reached(moves, |id| plan.readers[id.index()].iter().copied().filter(|reader| carrying.contains(reader)))
}

/// Returns the streams that have elements of these `sources` before the location handles any input.
fn carrying(plan: &Graph<'_>, sources: impl IntoIterator<Item = OperatorId>) -> BTreeSet<OperatorId> {
    let mut carrying = BTreeSet::new();
    let mut open = Vec::from_iter(sources);
    while let Some(id) = open.pop() {
        if carrying.insert(id) {
            open.extend(plan.readers[id.index()].iter().filter(|reader| match plan.flow(**reader) {
                Flow::Hop | Flow::Entry => false,
                // A pair exists at the start only if both of its halves do.
                Flow::Pairs | Flow::PairsUntil => plan.inputs(**reader)[..2].iter().all(|side| carrying.contains(side)),
                _ => true,
            }));
        }
    }
    carrying
}

/// Returns the operators that depend on timing, and that the [`first`] elements reach through a move.
pub(super) fn overtaken(plan: &Graph<'_>) -> Vec<Broken> {
    let readers = |id: OperatorId| plan.readers[id.index()].iter().copied();
    let waits =
        |id: &OperatorId| plan.fixes_order(*id) || plan.flow(*id) == Flow::Entry || plan.flow(*id).has_watermark();
    let reason = "recovered elements or the items of a source_iter are moved, so that inputs may overtake them";
    late(plan).into_iter().flat_map(readers).filter(waits).map(|id| (id, reason.into())).collect()
}

/// Returns each `arrival_order`, sink and `batch` that gets the replay of a log, and gets its new elements through a move.
pub(super) fn out_of_log_order(plan: &Graph<'_>) -> Vec<Broken> {
    let chooses = |id: &OperatorId| {
        (plan.fixes_order(*id) || plan.flow(*id) == Flow::Entry)
            && matches!(plan.view.streams[plan.inputs(*id)[0].index()].shape, Shape::Collection | Shape::Keyed)
    };
    let choices =
        |streams: BTreeSet<OperatorId>| streams.into_iter().flat_map(|id| plan.local_readers(id)).filter(chooses);
    // All entries of a tick make one choice.
    let choice = |id: OperatorId| plan.view.streams[id.index()].group().ok_or(id);
    let reason = "new elements may reach a recovered state in another order than their log has";
    let mut broken = Vec::new();
    let first = first(plan);
    for (recover, writer) in plan.ids().filter_map(|id| Some((id, plan.writer(id)?))) {
        let replayed = Vec::from_iter(choices(behind(plan, &first, recover)).map(choice));
        let reordered =
            choices(moved(plan, &behind(plan, &first, writer))).filter(|id| replayed.contains(&choice(*id)));
        broken.extend(reordered.map(|id| (id, reason.into())));
    }
    broken
}

/// Returns the streams that get the elements of `start` without waiting for other input than the [`first`] elements.
fn behind(plan: &Graph<'_>, first: &BTreeSet<OperatorId>, start: OperatorId) -> BTreeSet<OperatorId> {
    let carrying = carrying(plan, first.iter().copied().chain([start]));
    reached([start], |id| plan.local_readers(id).filter(|reader| carrying.contains(reader)))
}

/// Returns the operators that depend on timing, and get two logs or two `source_iter`s in another order than in the source.
pub(super) fn reversed(plan: &Graph<'_>) -> Vec<Broken> {
    let waits = |id: &OperatorId| plan.fixes_order(*id) || plan.flow(*id).has_watermark();
    let mut broken = Vec::new();
    for flow in [Flow::Recover, Flow::Items] {
        let mut previous = BTreeMap::new();
        for id in plan.ids().filter(|id| plan.flow(*id) == flow) {
            let Some(rank) = plan.view.origins[id.index()] else { continue };
            for reader in reached([id], |it| plan.local_readers(it)).into_iter().filter(waits) {
                if previous.insert(reader, rank).is_some_and(|earlier| earlier > rank) {
                    broken.push((reader, "two logs or lists of items are handled in the opposite order".into()));
                }
            }
        }
    }
    broken
}

/// Returns the partitioned operators that the elements of a log pass before a channel behind which a replay issues IDs.
pub(super) fn renumbered(plan: &Graph<'_>) -> Vec<Broken> {
    let (program, mut broken) = (plan.view.program, Vec::new());
    let scans = suki_ir::unique_ids::scans(program);
    let domain = |id: OperatorId| program.location(program.root_of(plan.view.streams[id.index()].at));
    let behind = |start: OperatorId| {
        let is_rebuilt = |id: &OperatorId| plan.flow(*id) != Flow::Hop || !domain(*id).wishes.durable;
        reached([start], |id| plan.readers[id.index()].iter().copied().filter(is_rebuilt))
    };
    for (recover, writer) in plan.ids().filter_map(|id| Some((id, plan.writer(id)?))) {
        let issuers = &behind(recover) & &scans;
        for carrying in [recover, writer].map(behind) {
            let inputs = |id| plan.inputs(id).iter().copied().filter(|input| carrying.contains(input));
            let hops = reached(issuers.iter().copied(), inputs).into_iter().filter(|id| plan.flow(*id) == Flow::Hop);
            let sent = reached(hops.flat_map(inputs), inputs);
            let spread = sent.into_iter().filter(|id| program.parts(plan.view.streams[id.index()].at) > 1);
            broken.extend(spread.map(|id| (id, "a replay could issue its IDs in another order".into())));
        }
    }
    broken
}
