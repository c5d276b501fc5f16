//! The items of a `source_iter` are handled before any input of their location.

use super::{Broken, Flow, Graph, reached};
use std::collections::BTreeSet;
use suki_ir::OperatorId;

/// Returns the streams that carry recovered elements or the items of a `source_iter`.
pub(super) fn first(graph: &Graph<'_>) -> BTreeSet<OperatorId> {
    carrying(graph, &[Flow::Items, Flow::Recover])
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
fn carrying(plan: &Graph<'_>, sources: &[Flow]) -> BTreeSet<OperatorId> {
    let mut carrying = BTreeSet::new();
    let mut open: Vec<OperatorId> = plan.ids().filter(|id| sources.contains(&plan.flow(*id))).collect();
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

/// Returns the operators that depend on timing, and that items reach through a move.
pub(super) fn overtaken(plan: &Graph<'_>) -> Vec<Broken> {
    let late = moved(plan, &carrying(plan, &[Flow::Items]));
    let readers = |id: OperatorId| plan.readers[id.index()].iter().copied();
    let waits =
        |id: &OperatorId| matches!(plan.flow(*id), Flow::Choice | Flow::Entry) || plan.flow(*id).has_watermark();
    let reason = "the items of a source_iter are moved, so that inputs may overtake them";
    late.into_iter().flat_map(readers).filter(waits).map(|id| (id, reason.into())).collect()
}
