//! The stateless branches of a fork behind a recovered log reach each choice of an order as they do in the source.
//!
//! A process serves the readers of a stream in textual order. If a plan changed that order, a replay would rebuild another state.

use super::{Broken, Flow, Graph, reached};
use crate::operators::{TermKind, properties};
use suki_ir::{Op, OperatorId};

/// The most operators that are visited on the routes between two streams.
const STEPS_MAX: usize = 10_000;

/// The operators that change an element on its way.
type Route<'a> = Vec<&'a Op>;

/// Returns each `arrival_order`, sink and `batch` that may get the results of one replayed or logged element in another order.
pub(super) fn reordered(source: &Graph<'_>, plan: &Graph<'_>) -> Vec<Broken> {
    let mut broken = Vec::new();
    for recover in plan.ids().filter(|id| plan.flow(*id) == Flow::Recover) {
        let Some(origin) = plan.view.origins[recover.index()] else { continue };
        let starts = [Some((origin, recover)), source.writer(origin).zip(plan.writer(recover))];
        let behind = reached([recover], |id| plan.local_readers(id));
        for end in behind.into_iter().filter(|id| plan.fixes_order(*id) || plan.flow(*id) == Flow::Entry) {
            let Some(written_end) = plan.view.origins[end.index()] else { continue };
            let is_kept = |(written, planned)| {
                routes(source, written, written_end).is_some_and(|written| {
                    written.len() < 2 || routes(plan, planned, end).is_some_and(|planned| extend(&planned, &written))
                })
            };
            if !starts.into_iter().flatten().all(is_kept) {
                broken.push((end, "the branches of a fork behind a log may arrive in another order".into()));
            }
        }
    }
    broken
}

/// Returns whether the `planned` routes are the `written` ones, all followed by the same operators, such as those moved out of a tick.
fn extend(planned: &[Route<'_>], written: &[Route<'_>]) -> bool {
    let mut added = planned.iter().zip(written).map(|(planned, written)| planned.strip_prefix(&written[..]));
    planned.len() == written.len() && added.next().flatten().is_some_and(|first| added.all(|it| it == Some(first)))
}

/// Lists the routes from `start` to `end` that have no state and no delay, in the order in which an element takes them. Returns `None`
/// if there are too many.
fn routes<'a>(graph: &Graph<'a>, start: OperatorId, end: OperatorId) -> Option<Vec<Route<'a>>> {
    let is_stage = |id: OperatorId| properties(graph.op(id)).term == TermKind::Stateless;
    let passes =
        |id: &OperatorId| is_stage(*id) || matches!(graph.flow(*id), Flow::Union | Flow::Inspect | Flow::Choice);
    let leading = reached([end], |id| graph.local_inputs(id).filter(passes));
    let (mut found, mut open) = (Vec::new(), vec![(start, Vec::new())]);
    for _ in 0..STEPS_MAX {
        let Some((id, mut route)) = open.pop() else { return Some(found) };
        if id == end {
            found.push(route);
            continue;
        }
        route.extend((is_stage(id) && graph.flow(id) != Flow::Unordered).then(|| graph.op(id)));
        let readers = Vec::from_iter(graph.local_readers(id).filter(|reader| leading.contains(reader)));
        open.extend(readers.into_iter().rev().map(|reader| (reader, route.clone())));
    }
    None
}
