//! Watermarks that are computed from the unordered results of their own operator.
//!
//! If key 7 is finished before key 5, a watermark of 7 drops the remaining elements of key 5. That happens whenever elements overtake
//! each other, and all the time if the operator has partitions. `in_order` avoids it by holding 7 back until 5 is finished.
//!
//! Other code may do the same, but no analysis can confirm that. The planner therefore trusts only `in_order`, whereas the error
//! appears only if the watermark is known to be the position of a result.

use super::closure::lineage::{Path, returned_part};
use super::graph::Graph;
use super::place::Place;
use crate::reach::reached;
use crate::slots::is_in_order;
use crate::{Code, Diagnostic, Kind, LocationId, LocationKind, Op, OperatorId, Order, Program, Stream, Ty};
use std::collections::HashSet;

/// Lists the operators whose results reach their own watermark on some path without `in_order`, and all operators before them.
///
/// A new plan gives the locations of these operators no partitions. Such a program may work as written only because of an order that it
/// does not promise, and that partitions anywhere before the watermark would change, even if they only forward elements.
pub fn unordered_watermarks(program: &Program) -> Vec<OperatorId> {
    let graph = Graph::of(program);
    reached(unordered(&graph), |id| graph.inputs(id)).into_iter().collect()
}

/// Returns the locations of the [`unordered_watermarks`], with each helper counted as its root. `streams` describes the program.
pub fn unpartitioned_locations(program: &Program, streams: &[Stream]) -> HashSet<LocationId> {
    unordered_watermarks(program).iter().map(|id| program.root_of(streams[id.index()].at)).collect()
}

/// Lists the operators whose results reach their own watermark on some path without `in_order`. The path may lead through
/// other watermarks. The program may have errors.
pub(super) fn unordered(graph: &Graph) -> Vec<OperatorId> {
    let before = |id: OperatorId| graph.inputs(id).filter(move |_| !is_in_order(&graph.op(id).op));
    graph.program.operator_ids().filter(|id| reached(watermark(graph, *id), before).contains(id)).collect()
}

/// Returns the inputs of an operator other than its watermark.
fn data<'a>(graph: &'a Graph, id: OperatorId) -> impl Iterator<Item = OperatorId> + 'a {
    let operator = graph.op(id);
    let count = operator.inputs.len().saturating_sub(usize::from(has_watermark(&operator.op)));
    (0..count).filter_map(move |position| graph.input(id, position))
}

fn has_watermark(op: &Op) -> bool {
    matches!(op, Op::Join { until: Some(_) } | Op::Quorum { until: Some(_), .. })
}

/// Returns the watermark of an operator with `until`.
pub(super) fn watermark(graph: &Graph, id: OperatorId) -> Option<OperatorId> {
    let operator = Some(graph.op(id)).filter(|operator| has_watermark(&operator.op))?;
    graph.input(id, operator.inputs.len().checked_sub(1)?)
}

/// Reports one of the [`unordered`] operators, if its watermark is the position of a result and its data has no order.
pub(super) fn check(graph: &Graph, places: &[Place], orders: &[Order], id: OperatorId) -> Option<Diagnostic> {
    // Ordered data stays ahead of any watermark that is computed from it.
    data(graph, id).find(|input| orders[input.index()] == Order::None)?;
    let (watermark, position) = (watermark(graph, id)?, position_path(&graph.op(id).op)?);
    let (mut open, mut seen) = (vec![(watermark, Path::new())], HashSet::new());
    while let Some((stream, path)) = open.pop() {
        if stream == id && path == position {
            return Some(report(graph, id, watermark));
        }
        if seen.insert(stream)
            && let Some(path) = copied_from(graph, places, stream, path)
        {
            open.extend(graph.inputs(stream).map(|input| (input, path.clone())));
        }
    }
    None
}

/// Returns the part of an operator's results that its `until` uses as their position, if the closure only selects one.
fn position_path(op: &Op) -> Option<Path> {
    match op {
        Op::Quorum { until: Some(until), .. } => returned_part(&*until.parsed()?, &[]),
        Op::Join { until: Some(until) } => {
            Some([vec![String::from("0")], returned_part(&*until.parsed()?, &[])?].concat())
        }
        _ => None,
    }
}

/// Returns the part of its inputs that an operator passes on at `path`, if it is known not to wait for other elements.
fn copied_from(graph: &Graph, places: &[Place], id: OperatorId, path: Path) -> Option<Path> {
    match &graph.op(id).op {
        Op::Map(function) => returned_part(&*function.parsed()?, &path),
        Op::Filter(_) | Op::Inspect(_) | Op::Union | Op::Unique | Op::Unordered | Op::ArrivalOrder => Some(path),
        Op::Max | Op::Batch(_) | Op::Snapshot(_) | Op::AllTicks => Some(path),
        op if op.kind() == Kind::Hop => {
            let (_, sender) = graph.root_of(places[graph.input(id, 0)?.index()].at?)?;
            let payload = |is_pair: bool| Vec::from_iter(is_pair.then(|| String::from("1")));
            let sent = path.strip_prefix(&payload(*sender != LocationKind::Process)[..])?;
            Some([&payload(matches!(op, Op::Demux { .. }))[..], sent].concat())
        }
        _ => None,
    }
}

fn report(graph: &Graph, id: OperatorId, watermark: OperatorId) -> Diagnostic {
    let results = graph.describe(id);
    let message = format!("`until` may drop unfinished keys: the watermark of {results} is its own unordered output");
    Diagnostic::new(Code::EarlyWatermark, graph.span(id), message)
        .label("a later key may be finished before an earlier one")
        .note(graph.span(watermark), "this watermark does not wait for earlier keys")
        .help(format!(
            "put the results in order before they become the watermark: `.in_order(|slot| *slot).map(|slot| slot + 1)`\n{SLOTS}"
        ))
}

/// The requirement that accompanies every hint at `in_order`.
pub(super) const SLOTS: &str = "`in_order` needs the slots 0, 1, 2 and so on, which the request IDs of clients are not.\n\
                                Number the requests in the program, as with `.arrival_order().enumerate()`.";

/// Returns the operators that make a watermark of the results of `id`, whose type is `key`, and send it back.
pub(super) fn feedback(graph: &Graph, places: &[Place], id: OperatorId, key: &Ty) -> String {
    let (position, next) = (position(key), if is_slot(key) { "|slot| slot + 1" } else { "|key| slot_of(&key) + 1" });
    let back = match places[id.index()].at.and_then(|at| graph.root_of(at)) {
        Some((at, LocationKind::Cluster { .. })) => {
            format!("map(|next| (self_id(), next)).demux({}).map(|(_, next)| next)", graph.location_name(at))
        }
        at => format!("send({})", at.map_or("..", |(at, _)| graph.location_name(at))),
    };
    format!(".in_order({position}).map({next}).{back}")
}

/// Returns the help for a `quorum` of `votes` that needs a watermark, with an example as a diff. Its keys have the type `key`.
pub(super) fn quorum_help(graph: &Graph, places: &[Place], [id, votes]: [OperatorId; 2], key: &Ty) -> String {
    let own_name = graph.op(id).name.clone();
    let name = own_name.clone().unwrap_or_else(|| unused_name(graph.program, "decided"));
    let statement = format!("let {name} = {}.quorum(..)", graph.op(votes).name.as_deref().unwrap_or("(..)"));
    let example = match own_name {
        Some(_) => format!("For example:\n- {statement};"),
        None => format!("For example, give the quorum a `let` of its own, and continue its chain from `{name}`:"),
    };
    let finished = unused_name(graph.program, "finished");
    let slot_of = if is_slot(key) { "" } else { " Here `slot_of` stands for the slot of a key." };
    format!(
        "add `.until(watermark, |key| ..)`. The watermark can be the first unfinished slot.{slot_of}\n\
         {SLOTS}\n\
         {example}\n\
         + {statement}.until({finished}, {});\n\
         + let {finished} = {name}{};",
        position(key),
        feedback(graph, places, id, key)
    )
}

/// Returns `name`, with a number if a stream, location or tick already has that name.
fn unused_name(program: &Program, name: &str) -> String {
    let streams = program.operators.iter().filter_map(|operator| operator.name.as_ref());
    let locations = program.location_ids().map(|id| &program.location(id).name);
    let used = streams.chain(locations).chain(program.ticks.iter().map(|tick| &tick.name));
    let used: HashSet<&str> = used.map(String::as_str).collect();
    crate::syntax::unused_name(name, "_", |name| used.contains(name))
}

fn is_slot(key: &Ty) -> bool {
    *key == Ty::Unknown || *key == Ty::path("u64")
}

fn position(key: &Ty) -> &'static str {
    if is_slot(key) { "|slot| *slot" } else { "|key| slot_of(key)" }
}
